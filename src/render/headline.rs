//! A plan in one line.

use super::words::count;
use crate::diff::Change;
use crate::plan::{Plan, Summary};
use std::fmt::Write as _;

/// `logs: 3 changes on 3 hosts; 1 to restart, 1 file to write`.
pub(super) fn headline(plan: &Plan) -> String {
    let Summary { hosts, unobserved, instances, changes, .. } = plan.summary;
    let mut line = format!("{}: ", plan.cluster);
    if let Some(purge_data) = plan.destroys() {
        let what = if purge_data { "the whole platform and its data" } else { "the whole platform" };
        let (instances, hosts) = (count(plan.summary.leaves, "instance"), count(hosts, "host"));
        _ = write!(line, "destroys {what}: {instances} on {hosts}");
        line.extend(refusals(plan).map(|refusals| format!("; {refusals}")));
        return line;
    }
    let nothing_to_do = changes == 0 && plan.steps.is_empty();
    let failed = plan.failed_changes();
    // Unlike `unobserved`, this counts the hosts that `--without` leaves out.
    let left_out = plan.changes.iter().filter(|change| matches!(change, Change::Unobserved { .. })).count();
    if nothing_to_do && failed > 0 {
        _ = write!(line, "not as declared, {} held", count(failed, "failed change"));
    } else if nothing_to_do && plan.may_lack_steps() {
        line.push_str("no known change, but not all settings could be read");
    } else if nothing_to_do && unobserved > 0 {
        _ = write!(line, "no known change on {}", count(hosts, "host"));
    } else if nothing_to_do && left_out > 0 {
        _ = write!(line, "nothing to do on {}, {left_out} left out", count(hosts, "host"));
    } else if nothing_to_do {
        let held = plan.changes.iter().filter(|change| matches!(change, Change::Held { .. })).count();
        let (hosts, instances) = (count(hosts, "host"), count(instances.saturating_sub(held), "instance"));
        _ = write!(line, "nothing to do, {hosts} and {instances} are as declared");
        line.extend((held > 0).then(|| format!(", {held} held")));
    } else {
        _ = write!(line, "{} on {}", count(changes, "change"), count(hosts, "host"));
    }
    if unobserved > 0 {
        _ = write!(line, ", {unobserved} not observed");
    }
    if !nothing_to_do {
        _ = write!(line, "; {}", effects(plan));
    }
    if let Some(refusals) = refusals(plan) {
        _ = write!(line, "; {refusals}");
    }
    line
}

/// What the plan does to instances and files: `6 to restart, 6 files to write`.
pub(super) fn effects(plan: &Plan) -> String {
    let Summary { starts, restarts, reloads, stops, files, leaves, .. } = plan.summary;
    let counts = [
        (starts, "to start"),
        (restarts, "to restart"),
        (reloads, "to reload"),
        (stops, "to stop"),
        (leaves, "to remove"),
    ];
    let mut parts: Vec<String> =
        counts.iter().filter(|(number, _)| *number > 0).map(|(number, verb)| format!("{number} {verb}")).collect();
    if files > 0 {
        parts.push(format!("{} to write", count(files, "file")));
    }
    let effects = match (parts.is_empty(), plan.steps.is_empty()) {
        (false, _) => parts.join(", "),
        (true, false) => "no instance is stopped or started".to_owned(),
        (true, true) => "no step is possible now".to_owned(),
    };
    if plan.deletes_data() { format!("{effects}; deletes data") } else { effects }
}

/// `2 refusals`; `None` when the plan can be applied.
pub(super) fn refusals(plan: &Plan) -> Option<String> {
    let refusals = plan.standing_refusals().count();
    (refusals > 0).then(|| count(refusals, "refusal"))
}
