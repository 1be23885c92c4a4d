//! What steps do altogether: the hosts and instances that they concern, and the counts for the first and last line.

use crate::desired::DesiredHost;
use crate::diff::Change;
use crate::model::{HostName, InstanceId};
use crate::plan::sequence::StepDraft;
use crate::plan::{Action, LaterRound, PlanInput, Roll, Step, StepKind, Summary};
use std::collections::BTreeSet;

/// Hosts on which an instance is switched or removed.
pub(in crate::plan) fn switched(drafts: &[StepDraft]) -> BTreeSet<HostName> {
    let rolls = drafts.iter().flat_map(|draft| draft.kind.rolls());
    rolls.filter(|roll| roll.switches() || roll.removes()).map(|roll| roll.instance.host.clone()).collect()
}

/// Instances that are surely started or removed. Of candidates that may be left out nothing is sure.
pub(in crate::plan) fn moved(drafts: &[StepDraft]) -> BTreeSet<InstanceId> {
    let certain = drafts.iter().filter(|draft| draft.kind.completes_all_rolls());
    let rolls = certain.flat_map(|draft| draft.kind.rolls());
    rolls.filter(|roll| roll.starts() || roll.removes()).map(|roll| roll.instance.clone()).collect()
}

/// Instances that may be changed.
pub(in crate::plan) fn touched(drafts: &[StepDraft]) -> BTreeSet<InstanceId> {
    drafts.iter().flat_map(|draft| draft.kind.rolls()).map(|roll| roll.instance.clone()).collect()
}

/// How many such rolls the steps do; of candidates, at most those that a step takes.
fn count_rolls(steps: &[Step], is_counted: impl Fn(&Roll) -> bool) -> usize {
    let in_step = |step: &Step| {
        let count = step.kind.rolls().iter().filter(|roll| is_counted(roll)).count();
        match &step.kind {
            StepKind::PickNext { take, .. } => usize::try_from(*take).unwrap_or(count).min(count),
            _ => count,
        }
    };
    steps.iter().map(in_step).sum()
}

/// Counts what a plan is about and does.
pub(in crate::plan) fn count(
    input: &PlanInput<'_>,
    changes: &[Change],
    later: &[LaterRound],
    steps: &[Step],
) -> Summary {
    let changes = || changes.iter().chain(later.iter().flat_map(|later| &later.changes));
    let (observed, unobserved): (Vec<&DesiredHost>, Vec<&DesiredHost>) =
        planned_hosts(input).partition(|host| input.host(&host.name).is_some());
    let is_held = |roll: &Roll| roll.has(Action::holds_stopped);
    let restarts = count_rolls(steps, |roll| roll.stops() && !roll.removes() && !is_held(roll));
    Summary {
        hosts: observed.len(),
        unobserved: unobserved.len(),
        instances: input.platform.declared.len(),
        changes: changes().filter(|change| !change.only_shown()).count(),
        starts: count_rolls(steps, Roll::starts).saturating_sub(restarts),
        restarts,
        leaves: count_rolls(steps, Roll::removes),
        stops: count_rolls(steps, |roll| roll.stops() && is_held(roll)),
        reloads: count_rolls(steps, |roll| roll.has(Action::is_reload)),
        files: count_files(input, changes(), steps),
    }
}

/// Hosts with declared or removed instances that are not planned without.
fn planned_hosts<'a>(input: &PlanInput<'a>) -> impl Iterator<Item = &'a DesiredHost> {
    let (platform, options) = (input.platform, input.options);
    platform.hosts.values().filter(move |host| {
        let has_removed = || platform.removed.keys().any(|id| id.host == host.name);
        !options.without.contains(&host.name) && (!host.idle || has_removed())
    })
}

/// Files that differ, of the instances that the steps write.
fn count_files<'a>(input: &PlanInput<'_>, changes: impl Iterator<Item = &'a Change>, steps: &[Step]) -> usize {
    let written: BTreeSet<&InstanceId> = steps.iter().flat_map(|step| step.kind.instances()).collect();
    let files_of = |id: &InstanceId| input.platform.declared.get(id).map_or(0, |instance| instance.files.len());
    let written_changes = changes.filter(|change| change.instance().is_some_and(|id| written.contains(id)));
    let files = written_changes.map(|change| match change {
        Change::NewInstance { instance } | Change::Stranger { instance, .. } => files_of(instance),
        Change::File { .. } | Change::Mode { .. } => 1,
        _ => 0,
    });
    files.sum()
}
