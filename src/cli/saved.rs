//! Plans in files. They have their author and the end of their validity, and are checked before they are applied.

use super::claim::{rfc3339, user_at_machine};
use super::error::CliError;
use super::exit::Exit;
use super::planning::Planned;
use crate::check::check;
use crate::diff::Change;
use crate::inventory::{claim_name, printable};
use crate::plan::{BadPlan, Plan, Provenance, Saved, Stale};
use crate::render::count;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;
use std::time::{Duration, SystemTime};

/// Largest saved plan, in bytes.
const PLAN_LIMIT: u64 = 1 << 30;

/// Most changes of one host that an error lists.
const CHANGES_OF_HOST: usize = 5;

/// Most hosts that an error lists.
const HOSTS: usize = 20;

const MAKE_NEW_PLAN: &str = "make a new plan: esplan --out FILE";

/// Until when a plan can be applied, as typed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotAfter {
    /// So long after it was made.
    In(Duration),
    /// At this time.
    At(SystemTime),
}

impl NotAfter {
    /// Reads `4h` or `2026-01-31T18:00:00Z`.
    ///
    /// # Errors
    /// What was expected.
    pub fn parse(text: &str) -> Result<Self, String> {
        if let Some(millis) = crate::config::duration(text) {
            return Ok(Self::In(Duration::from_millis(millis)));
        }
        let expected = "expected a duration or a time, e.g. 4h or 2026-01-31T18:00:00Z";
        humantime::parse_rfc3339(text).map(Self::At).map_err(|_| expected.to_owned())
    }
}

/// Writes a plan to a file.
pub(crate) fn write(path: &Path, planned: &Planned, not_after: Option<NotAfter>) -> Result<(), CliError> {
    let now = SystemTime::now();
    let not_after = not_after.map(|end| match end {
        NotAfter::In(duration) => now.checked_add(duration).unwrap_or(now),
        NotAfter::At(time) => time,
    });
    if not_after.is_some_and(|end| end <= now) {
        return Err(CliError::with_help("--not-after: this time is in the past", "give a later time, e.g. 4h"));
    }
    let made = Provenance { by: user_at_machine(), at: rfc3339(now), not_after: not_after.map(rfc3339) };
    let text = planned.plan.to_json_with(Some(&made), &planned.report.open_ports);
    crate::artifact::write_whole(path, text.as_bytes()).map_err(|error| CliError::new(error.to_string()))
}

/// Reads a saved plan and refuses one that is damaged or expired, before any host is contacted.
pub(crate) fn read(path: &Path) -> Result<Saved, CliError> {
    let shown = path.display();
    let meta = std::fs::metadata(path).map_err(|cause| CliError::new(format!("{shown}: {cause}")))?;
    if meta.len() > PLAN_LIMIT {
        return Err(CliError::new(format!("{shown} is too large to be a plan")));
    }
    let text = std::fs::read_to_string(path).map_err(|cause| CliError::new(format!("{shown}: {cause}")))?;
    let saved = Saved::from_json(&text).map_err(|bad| unusable(&shown.to_string(), &bad))?;
    if let Some(made) = &saved.made {
        check_not_expired(path, made)?;
    }
    Ok(saved)
}

/// Refuses a saved plan when its files or hosts have changed since it was made, or when it breaks a rule of
/// [`crate::check`]. `planned` is a plan of now.
pub(crate) fn check_still_holds(path: &Path, saved: &Plan, planned: &Planned) -> Result<(), CliError> {
    let shown = path.display();
    if saved.cluster != planned.plan.cluster || saved.inputs != planned.plan.inputs {
        let message =
            format!("cluster.kdl, the modules, cluster.lock or cluster.secrets have changed since {shown} was made");
        return Err(CliError::with_help(format!("{message}; nothing was changed"), MAKE_NEW_PLAN).exiting(Exit::Stale));
    }
    if let Some(stale) = saved.stale(&planned.inventory) {
        return Err(hosts_changed(&shown.to_string(), &stale));
    }
    match check(saved, &planned.platform, &planned.inventory).first() {
        None => Ok(()),
        Some(violation) => Err(edited(&shown.to_string(), violation)),
    }
}

/// The claims of the instances that a plan takes for removed. Approving a saved plan approves its removals.
pub(crate) fn accepted_claims(plan: &Plan) -> BTreeSet<String> {
    let claim = |change: &Change| match change {
        Change::Leaving { instance, service, .. } => Some(claim_name(service, &instance.host)),
        _ => None,
    };
    plan.changes.iter().filter_map(claim).collect()
}

/// Refuses a plan after its `--not-after`, or with one that can't be read.
pub(crate) fn check_not_expired(path: &Path, made: &Provenance) -> Result<(), CliError> {
    let Some(not_after) = &made.not_after else { return Ok(()) };
    let now = SystemTime::now();
    let problem = match humantime::parse_rfc3339(not_after) {
        Ok(end) if now <= end => return Ok(()),
        Ok(end) => {
            let late = Duration::from_secs(now.duration_since(end).unwrap_or_default().as_secs());
            format!("expired {} ago", humantime::format_duration(late))
        }
        Err(_) => "has an end that is not a time".to_owned(),
    };
    let message = format!("{} {problem}: {}; nothing was changed", path.display(), provenance(made));
    Err(CliError::with_help(message, MAKE_NEW_PLAN).exiting(Exit::Stale))
}

/// A line with the author of a plan, its date, and the end of its validity.
pub(crate) fn about(made: &Provenance) -> String {
    provenance(made) + "\n"
}

fn provenance(made: &Provenance) -> String {
    let (by, at) = (printable(&made.by, 80), printable(&made.at, 40));
    let end = made.not_after.as_ref().map(|end| format!(", not to be applied after {}", printable(end, 40)));
    format!("made by {by} at {at}{}", end.unwrap_or_default())
}

fn unusable(shown: &str, bad: &BadPlan) -> CliError {
    match bad {
        BadPlan::Edited { .. } => edited(shown, bad),
        _ => CliError::with_help(format!("{shown} is not a plan that can be applied: {bad}"), MAKE_NEW_PLAN),
    }
}

/// A plan that esplan would not have written.
fn edited(shown: &str, problem: &dyn std::fmt::Display) -> CliError {
    let help = format!("plans can't be edited by hand; {MAKE_NEW_PLAN}");
    CliError::with_help(format!("{shown} is refused: {problem}; nothing was changed"), help).exiting(Exit::Refused)
}

/// Lists what has changed since a plan was made, host by host.
fn hosts_changed(shown: &str, stale: &Stale) -> CliError {
    if stale.changed.is_empty() {
        let list: Vec<String> = stale.unseen.iter().map(|(host, why)| format!("{host}: {why}")).collect();
        let message =
            format!("{shown} relies on hosts that can't be observed; nothing was changed\n  {}", list.join("\n  "));
        return CliError::with_help(message, "make them reachable, or plan without them: --without HOST")
            .exiting(Exit::Unobserved);
    }
    let mut message = format!("{shown} is stale; nothing was changed. Since it was made:");
    for (host, changes) in stale.changed.iter().take(HOSTS) {
        for change in changes.iter().take(CHANGES_OF_HOST) {
            _ = write!(message, "\n  {host}: {change}");
        }
        if changes.len() > CHANGES_OF_HOST {
            _ = write!(message, "\n  {host}: {} more", changes.len() - CHANGES_OF_HOST);
        }
    }
    if stale.changed.len() > HOSTS {
        _ = write!(message, "\n  {}", count(stale.changed.len() - HOSTS, "more host"));
    }
    CliError::with_help(message, MAKE_NEW_PLAN).exiting(Exit::Stale)
}
