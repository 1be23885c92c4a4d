//! How long a plan will take, estimated from earlier runs. It is shown below the plan and is not part of it.

use super::style::{Style, Tone, wrapped};
use super::text_writer::{Detail, TextOptions};
use super::words::{self, count};
use crate::history::{Forecast, StepProgress, TimeLeft, instances};
use crate::inventory::Durations;
use crate::plan::{Plan, StepKind};
use std::fmt::Write as _;
use std::time::Duration;

/// Most roles that are listed.
const ROLES: usize = 20;

/// The estimate in one sentence; `None` for a plan without steps.
pub fn takes(plan: &Plan, durations: &Durations) -> Option<String> {
    let unknown = || "unknown: the hosts have no journal of a similar run".to_owned();
    (!plan.steps.is_empty()).then(|| estimate(plan, durations).unwrap_or_else(unknown))
}

/// The same; `None` if no step has a known time.
pub(super) fn estimate(plan: &Plan, durations: &Durations) -> Option<String> {
    let waiting = |forecast: Forecast| forecast.left(durations, |_| StepProgress::Waiting);
    let TimeLeft { known, unknown, steps } = waiting(Forecast::new(plan));
    if plan.steps.is_empty() || (unknown == steps && steps > 0) {
        return None;
    }
    let has_waves = plan.steps.iter().any(|step| matches!(step.kind, StepKind::PickNext { together: Some(_), .. }));
    let one_by_one = has_waves.then(|| waiting(Forecast::one_by_one(plan)).known).filter(|longer| *longer > known);
    let one_by_one = one_by_one.map(|time| format!(" ({} one by one)", words::duration(rounded(time))));
    let time = words::duration(rounded(known)) + &one_by_one.unwrap_or_default();
    Some(if unknown == 0 {
        format!("about {time}, judging by earlier runs")
    } else {
        format!("at least {time}, judging by earlier runs; no earlier time for {unknown} of {}", count(steps, "step"))
    })
}

/// Rounds up to seconds, and from five minutes on to ten seconds.
pub(super) fn rounded(time: Duration) -> Duration {
    let seconds = time.as_millis().div_ceil(1000).max(1);
    let seconds = u64::try_from(seconds).unwrap_or(u64::MAX);
    Duration::from_secs(if seconds < 300 { seconds } else { (seconds / 10).saturating_mul(10) })
}

/// The estimate, and in the full form how long one instance of each role takes.
pub fn takes_text(plan: &Plan, durations: &Durations, options: &TextOptions) -> String {
    let Some(sentence) = takes(plan, durations) else { return String::new() };
    let style = Style { colour: options.colour };
    let label = style.paint(Tone::Strong, "Time:");
    let mut text = format!("{label} {}\n", wrapped(&sentence, 6, 4, options.width.max(40)));
    let roles = instances(plan, durations);
    if options.detail == Detail::Brief || roles.values().all(Option::is_none) {
        return text;
    }
    let width = roles.keys().map(|role| role.as_str().chars().count()).max().unwrap_or(0);
    for (role, known) in roles.iter().take(ROLES) {
        let estimate = match known {
            None => "unknown".to_owned(),
            Some((took, 0)) => format!("{} per instance", words::duration(rounded(*took))),
            Some((took, restarts)) => {
                let restarts = count(usize::try_from(*restarts).unwrap_or(usize::MAX), "restart");
                format!("{} per instance, from {restarts}", words::duration(rounded(*took)))
            }
        };
        let role = role.as_str();
        _ = writeln!(text, "    {role:<width$}  {estimate}");
    }
    if roles.len() > ROLES {
        _ = writeln!(text, "    ... {}", count(roles.len() - ROLES, "more role"));
    }
    text
}
