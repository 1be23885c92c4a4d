//! The order of all steps. [`AllRounds`] owns the steps of the rounds so far: everything is staged before the first
//! instance is disturbed, then one round comes after the other, then hosts remove what they do not use.

pub(super) mod backups;
pub(super) mod deletions;
pub(super) mod descriptions;
mod network;
pub(super) mod provide;
pub(super) mod releases;
pub(super) mod round;
mod staging;
pub(super) mod summary;
pub(super) mod unfinished_destroy;

use super::known::Known;
use super::rules::Safety;
use super::sequence::{Sequence, StepDraft};
use super::service::removal;
use super::{Note, PlanInput, Reason, Step, StepKind};
use crate::diff::{Change, Round, is_change_held_back};
use crate::model::{HostName, InstanceId, ServiceName};
use round::RoundSteps;
use std::collections::BTreeSet;

/// The steps of the rounds so far.
#[derive(Debug, Default)]
pub(super) struct AllRounds {
    staging: Sequence,
    disturbing: Sequence,
    /// Hosts that get new files or software.
    written: BTreeSet<HostName>,
    /// Instances that restart, or are removed.
    moved: BTreeSet<InstanceId>,
    /// Whether a hold keeps the declared files from some instances, so that hosts keep their description.
    keeps_description: bool,
}

impl AllRounds {
    /// Adds a round after those before it, with the staging that it needs. Returns the services that it completes.
    pub(super) fn add(&mut self, known: &Known<'_>, steps: RoundSteps) -> BTreeSet<ServiceName> {
        let drafts = steps.sequence.drafts();
        let staged = staging::stage(known, &summary::touched(drafts));
        self.written.extend(staged.written);
        self.written.extend(summary::switched(drafts));
        self.moved.extend(summary::moved(drafts));
        self.keeps_description |= is_change_held_back(known.input.platform, &known.changes);
        self.staging.append(staged.sequence);
        self.disturbing.append(steps.sequence);
        steps.completed
    }

    /// The steps of all rounds.
    pub(super) fn finish(self, input: &PlanInput<'_>, changes: &[Change], safety: &mut Safety) -> Vec<Step> {
        let mut written = self.written;
        let mut sequence = Sequence::default();
        sequence.group(unfinished_destroy::cancel(input));
        sequence.group(provide::packages(input, changes));
        sequence.group(network::try_paths(input, self.disturbing.drafts(), safety));
        sequence.append(self.staging);
        let is_described = self.keeps_description
            || descriptions::leaves_former_host(input, &self.moved)
            || (descriptions::is_staged(input)
                && sequence.group(descriptions::write(input, sequence.drafts())).is_some());
        sequence.group(provide::kernel(input, changes));
        let obsolete_holds = releases::obsolete(input, changes, self.disturbing.drafts());
        sequence.append(self.disturbing);
        sequence.group(obsolete_holds);
        let (retired, hosts) = staging::retired(input, changes, &self.moved);
        sequence.group(retired);
        written.extend(hosts);
        sequence.group(removal::purge(input, &self.moved, safety));
        if !is_described {
            sequence.group(descriptions::write(input, sequence.drafts()));
        }
        let collect = |host: HostName| {
            let kind = StepKind::Collect { host: host.clone() };
            StepDraft::new(format!("collect {host}"), kind, vec![Reason::Follows])
        };
        sequence.group(written.into_iter().map(collect).collect());
        sequence.finish()
    }
}

/// The services that go on with the phases of a round: those that have completed the round before it.
pub(super) fn continued_services(
    round: &Round<'_>,
    completed: &BTreeSet<ServiceName>,
    is_command: bool,
    notes: &mut Vec<Note>,
) -> BTreeSet<ServiceName> {
    let mut continued = BTreeSet::new();
    // A CA's services go on together, and only in a plain run.
    let is_left = round.ca_phase.as_ref().is_some_and(|phase| is_command || !phase.services.is_subset(completed));
    for (service, phase) in round.names() {
        if completed.contains(service) && !is_left {
            continued.insert(service.clone());
        } else {
            notes.push(Note::PhaseLeft { service: service.clone(), phase: phase.clone() });
        }
    }
    continued
}
