//! How long actions took in earlier runs.

use super::PastRun;
use crate::inventory::{Durations, Typical};
use crate::plan::ActionKind;
use std::collections::BTreeMap;
use std::time::Duration;

/// How many of the newest times of an action count.
const COUNTED: usize = 10;

/// The median duration of each action. Actions that failed or never ended don't count. `runs` has the newest run first.
pub fn durations(runs: &[PastRun]) -> Durations {
    let mut times: BTreeMap<(String, ActionKind), Vec<Duration>> = BTreeMap::new();
    for step in runs.iter().flat_map(|run| &run.steps) {
        for entry in step.entries.iter().filter(|entry| entry.failed.is_none()) {
            let Some((took, action)) = entry.took.zip(entry.kind()) else { continue };
            let about = about(&step.step, &entry.subject, action).to_owned();
            let known = times.entry((about, action)).or_default();
            if known.len() < COUNTED {
                known.push(took);
            }
        }
    }
    let mut durations = Durations::default();
    for ((about, action), times) in times {
        if let Some(typical) = typical(&times) {
            durations.note(about, action.to_string(), typical);
        }
    }
    durations
}

/// The median; of an even number of times the longer one of the two in the middle.
pub fn typical(times: &[Duration]) -> Option<Typical> {
    let mut sorted = times.to_vec();
    sorted.sort_unstable();
    let median = sorted.get(sorted.len() / 2)?;
    let millis = u64::try_from(median.as_millis()).unwrap_or(u64::MAX);
    Some(Typical { millis, of: u32::try_from(times.len()).unwrap_or(u32::MAX) })
}

/// Durations are kept by role, by software, or by service. Those of actions on a whole host are kept together: the
/// result is empty.
pub fn about<'a>(step: &'a str, subject: &'a str, action: ActionKind) -> &'a str {
    match action {
        ActionKind::Fetch | ActionKind::Assemble => software(step.split(' ').nth(1).unwrap_or_default()),
        ActionKind::Prepare
        | ActionKind::Supervise
        | ActionKind::Retire
        | ActionKind::Describe
        | ActionKind::Collect
        | ActionKind::Undo => "",
        _ => subject.split_once('@').map_or(subject, |(role, _)| role),
    }
}

/// The name of a software without its version, from the name of its folder, `NAME-VERSION-HASH`.
fn software(folder: &str) -> &str {
    let (rest, _) = folder.rsplit_once('-').unwrap_or((folder, ""));
    rest.rsplit_once('-').map_or(rest, |(name, _)| name)
}
