//! One entry of the order in which a plan changes things. All formats show these entries.

use super::actions::{actions, gates};
use super::deletions;
use super::step_reason::reason;
use super::waves::ZoneLine;
use crate::model::{InstanceId, Name, ServiceName};
use crate::plan::{Deletion, GateKind, Roll, Step, Wave};

/// Consecutive steps that are shown as one entry.
#[derive(Debug)]
pub(super) struct StepGroup<'a> {
    pub(super) kind: GroupKind,
    /// The first of its steps; `None` for an entry about all hosts.
    pub(super) step: Option<&'a Step>,
    /// The headline: `rest coord@node[2-3], one after the other`.
    pub(super) head: String,
    /// The actions on each instance, in order: `stop (30s)`.
    pub(super) actions: Vec<String>,
    /// The gates among these actions: `healthy 10m`.
    pub(super) gates: Vec<String>,
    /// Its waves by zone.
    pub(super) zones: Vec<ZoneLine>,
    /// Further lines.
    pub(super) notes: Vec<String>,
    /// Why, as a sentence.
    pub(super) reason: Option<String>,
    /// Whether the previous version can't run again after it.
    pub(super) no_return: bool,
    /// What is deleted after it.
    pub(super) deletes: Vec<&'a Deletion>,
    /// The phase of its service.
    pub(super) phase: Option<&'a Name>,
    /// The service that it changes or waits for.
    pub(super) service: Option<&'a ServiceName>,
    /// The instances that change, or the candidates for it.
    pub(super) instances: Vec<&'a InstanceId>,
    /// How many of the instances change.
    pub(super) take: usize,
    pub(super) pace: Pace,
    /// Whether the leader changes last.
    pub(super) leader_last: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum GroupKind {
    /// Changes instances.
    Roll(Option<Wave>),
    /// Waits for a service.
    Gate(GateKind),
    /// Checks the rules that must hold before a phase begins.
    Before,
    /// Takes a backup of a service.
    Backup,
    /// Restores or repairs a setting of a service.
    Setting,
    /// Stops unused supervisors.
    Retire,
    /// Deletes data.
    Purge,
}

/// How many instances change at the same time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pace {
    One,
    Some(u32),
    /// In so many waves.
    Waves(usize),
    All,
}

/// The meaning of a point of no return for instances.
const NO_RETURN: &str = "its previous version can't run again after this step";

/// Its meaning in a phase.
const NO_RETURN_PHASE: &str = "once one instance has finished this phase, the service can't go back";

impl<'a> StepGroup<'a> {
    /// An entry that changes no instance.
    pub(super) fn without_instances(
        kind: GroupKind,
        head: String,
        service: Option<&'a ServiceName>,
        note: String,
    ) -> Self {
        Self {
            kind,
            step: None,
            head,
            actions: Vec::new(),
            gates: Vec::new(),
            zones: Vec::new(),
            notes: vec![note],
            reason: None,
            no_return: false,
            deletes: Vec::new(),
            phase: None,
            service,
            instances: Vec::new(),
            take: 0,
            pace: Pace::One,
            leader_last: false,
        }
    }

    /// An entry that changes the instances of some alike rolls. Its headline is still empty.
    pub(super) fn of_rolls(step: &'a Step, rolls: &'a [Roll]) -> Self {
        let first = rolls.first();
        Self {
            kind: GroupKind::Roll(step.wave),
            step: Some(step),
            head: String::new(),
            actions: first.map_or_default(actions),
            gates: first.map_or_default(gates),
            zones: Vec::new(),
            notes: Vec::new(),
            reason: reason(step),
            no_return: step.no_return && rolls.iter().all(|roll| roll.rollback.is_none()),
            deletes: step.deletes.iter().collect(),
            phase: step.phase.as_ref(),
            service: first.map(|roll| &roll.service),
            instances: rolls.iter().map(|roll| &roll.instance).collect(),
            take: rolls.len(),
            pace: Pace::One,
            leader_last: false,
        }
    }

    /// Why it is a point of no return, a sentence for each reason.
    pub(super) fn points_of_no_return(&self) -> Vec<String> {
        Self::points_of_no_return_in(std::slice::from_ref(self))
    }

    /// The same for several entries of one phase together.
    pub(super) fn points_of_no_return_in(groups: &[Self]) -> Vec<String> {
        let meaning = |group: &Self| if group.phase.is_some() { NO_RETURN_PHASE } else { NO_RETURN };
        let of_version = groups.iter().find(|group| group.no_return).map(|group| meaning(group).to_owned());
        let deleted = groups.iter().flat_map(|group| group.deletes.iter().copied());
        of_version.into_iter().chain(deletions::sentences(deleted)).collect()
    }
}

/// A wave as one word for style sheets.
pub(super) const fn wave_style(wave: Option<Wave>) -> &'static str {
    if matches!(wave, Some(Wave::Recreate)) { "recreate" } else { wave_name(wave) }
}

/// A wave in a word or two.
pub(super) const fn wave_name(wave: Option<Wave>) -> &'static str {
    match wave {
        Some(Wave::Bootstrap) => "bootstrap",
        Some(Wave::Repair) => "repair",
        Some(Wave::Canary) => "canary",
        Some(Wave::Rest) => "rest",
        Some(Wave::Recreate) => "stop all",
        Some(Wave::Leave) => "remove",
        Some(Wave::Stop) => "stop",
        Some(Wave::Destroy) => "destroy",
        None => "change",
    }
}
