//! The steps of a plan as entries for people, in order. Rolls that differ only in their host are one entry.

use super::destroy_steps;
use super::fold;
use super::lanes;
use super::service_steps;
use super::staged_steps::is_staged;
use super::step_group::{GroupKind, Pace, StepGroup, wave_name};
use super::words;
use crate::model::{InstanceId, Name, RoleId};
use crate::plan::{Action, HeartbeatGate, Plan, Roll, Step, StepKind, Wave};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::mem::discriminant;

/// Rolls with the same key are one entry.
#[derive(Debug, Clone, PartialEq, Eq)]
struct RollKey {
    role: RoleId,
    wave: Option<Wave>,
    actions: Vec<String>,
    reason: Option<String>,
    no_return: bool,
    deletes: bool,
    phase: Option<Name>,
}

impl RollKey {
    fn new(group: &StepGroup<'_>, step: &Step, roll: &Roll) -> Self {
        Self {
            role: roll.instance.role.clone(),
            wave: step.wave,
            actions: group.actions.clone(),
            reason: group.reason.clone(),
            no_return: group.no_return,
            deletes: !group.deletes.is_empty(),
            phase: step.phase.clone(),
        }
    }
}

/// The entry that the next roll may belong to.
struct OpenGroup {
    key: RollKey,
    /// Whether its rolls run in parallel; `None` while there is only one.
    parallel: Option<bool>,
}

/// Instances that can't go back to their previous version after this plan.
pub(super) fn instances_without_return(plan: &Plan) -> BTreeSet<&InstanceId> {
    let groups = step_groups(plan);
    // The canary and the rest of a role may have the same candidates.
    groups.iter().filter(|group| group.no_return).flat_map(|group| group.instances.iter().copied()).collect()
}

/// All entries in order, except for the staged steps.
pub(super) fn step_groups(plan: &Plan) -> Vec<StepGroup<'_>> {
    let mut groups = grouped(plan);
    let mut beside = lanes::started_beside(plan);
    for group in &mut groups {
        let started = group.service.filter(|_| group.kind == GroupKind::Roll(Some(Wave::Bootstrap)));
        if let Some(others) = started.and_then(|service| beside.remove(service)).filter(|others| !others.is_empty()) {
            let others: Vec<String> = others.iter().map(ToString::to_string).collect();
            group.notes.push(format!("does not wait for the start of {}", words::and(&others)));
        }
        if group.head.is_empty() {
            group.head = roll_headline(group);
        }
        if let Some(phase) = group.phase {
            _ = write!(group.head, " ({phase})");
        }
    }
    groups
}

fn grouped(plan: &Plan) -> Vec<StepGroup<'_>> {
    let mut groups: Vec<StepGroup<'_>> = Vec::new();
    let mut open: Option<OpenGroup> = None;
    let mut previous: Option<&Step> = None;
    for step in plan.steps.iter().filter(|step| !is_staged(&step.kind)) {
        let parallel = previous.is_some_and(|previous| previous.after == step.after);
        let repeats = previous.is_some_and(|previous| discriminant(&previous.kind) == discriminant(&step.kind));
        previous = Some(step);
        match &step.kind {
            StepKind::Roll(roll) => {
                let group = with_heartbeats(StepGroup::of_rolls(step, std::slice::from_ref(roll)), plan, step);
                add_roll(&mut groups, &mut open, RollKey::new(&group, step, roll), group, parallel);
            }
            kind => {
                open = None;
                match kind {
                    // One entry has all of them.
                    StepKind::Retire { .. }
                    | StepKind::BeginDestroy { .. }
                    | StepKind::CancelDestroy { .. }
                    | StepKind::Destroy { .. }
                        if repeats => {}
                    StepKind::Retire { .. } => groups.push(service_steps::retire(plan)),
                    _ => {
                        let group = destroy_steps::group(plan, kind).or_else(|| service_steps::group(step));
                        groups.extend(group.map(|group| with_heartbeats(group, plan, step)));
                    }
                }
            }
        }
    }
    groups
}

/// Adds the wait for heartbeats at the end of a step to its entry.
fn with_heartbeats<'a>(mut group: StepGroup<'a>, plan: &Plan, step: &Step) -> StepGroup<'a> {
    let wait = match plan.heartbeat_gate(step) {
        None => return group,
        Some(HeartbeatGate::Canary) => "heartbeats arrive",
        Some(HeartbeatGate::CanaryIfReversible) => "heartbeats arrive, if the setting can be put back",
        Some(HeartbeatGate::Carried) => "its heartbeats arrive",
    };
    if group.actions.is_empty() {
        group.notes.push(format!("then waits until {wait}"));
    } else {
        group.actions.push(wait.to_owned());
        group.gates.push("heartbeats".to_owned());
    }
    group
}

/// Adds a roll to the open group, or begins a new one. Parallel and consecutive rolls are not in one group.
fn add_roll<'a>(
    groups: &mut Vec<StepGroup<'a>>,
    open: &mut Option<OpenGroup>,
    key: RollKey,
    group: StepGroup<'a>,
    parallel: bool,
) {
    let same_group =
        open.as_mut().filter(|open| open.key == key && open.parallel.is_none_or(|known| known == parallel));
    if let (Some(open), Some(last)) = (same_group, groups.last_mut()) {
        open.parallel = Some(parallel);
        last.pace = if parallel { Pace::All } else { Pace::One };
        last.instances.extend(group.instances);
        last.deletes.extend(group.deletes);
        last.take += 1;
    } else {
        *open = Some(OpenGroup { key, parallel: None });
        groups.push(group);
    }
}

/// `rest coord@node[2-3], one after the other`.
fn roll_headline(group: &StepGroup<'_>) -> String {
    let pace = match (group.instances.len(), group.pace) {
        (0 | 1, _) => "",
        (_, Pace::All) => ", together",
        _ => ", one after the other",
    };
    let names = fold::instances(group.instances.iter().copied());
    let joins =
        group.step.is_some_and(|step| step.kind.rolls().iter().any(|roll| roll.actions.contains(&Action::Join)));
    let wave = match group.kind {
        GroupKind::Roll(_) if joins => "add",
        GroupKind::Roll(wave) => wave_name(wave),
        _ => "change",
    };
    format!("{wave} {names}{pace}")
}
