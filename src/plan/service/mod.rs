//! The steps of one service: starts, waves, settings and removals. [`Service`] owns the state of the service while they
//! are planned, such as the instances that are up at each point. Read `steps.rs` first.

pub(super) mod after_clients;
pub(super) mod after_rollout;
pub(super) mod joins;
pub(super) mod majority;
pub(super) mod membership;
pub(super) mod outage;
pub(super) mod overrides;
pub(super) mod recreate;
pub(super) mod removal;
pub(super) mod roll;
pub(super) mod settings;
mod starts;
mod steps;
mod wave_size;
pub(super) mod waves;

use super::known::Known;
use super::known::facts::{ChangeLevel, Facts};
use super::rules::Safety;
use super::rules::budget::Budget;
use super::sequence::{Sequence, StepDraft};
use super::{GateKind, Members, Note, Reason, StepKind};
use crate::desired::DesiredService;
use crate::graph::Stage;
use crate::model::{InstanceId, OnFailure};
use crate::plan::known::removed;
use roll::RollOptions;
use std::collections::BTreeSet;

/// What planning one service reads and adds to.
pub(super) struct Service<'p, 'a> {
    pub(super) known: &'p Known<'a>,
    pub(super) declared: &'a DesiredService,
    /// Its tiers, in the order of the steps that are planned now.
    pub(super) tiers: Vec<&'p Stage>,
    /// Instances that are up when the next step begins.
    pub(super) up: BTreeSet<InstanceId>,
    pub(super) sequence: &'p mut Sequence,
    pub(super) safety: &'p mut Safety,
    pub(super) notes: &'p mut Vec<Note>,
}

/// How far the changes of a service are planned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ServiceProgress {
    /// There was nothing to do.
    Untouched,
    /// Everything that may be done is planned.
    Complete,
    /// Some changes are left to a later run on purpose.
    Partial,
}

impl<'p, 'a> Service<'p, 'a> {
    /// Its instances, by name.
    pub(super) fn instances(&self) -> impl Iterator<Item = &'p Facts<'a>> + use<'p, 'a> {
        let known = self.known;
        self.declared.instances.iter().filter_map(move |id| known.instances.get(id))
    }

    /// Its selected instances that need something.
    pub(super) fn work(&self) -> impl Iterator<Item = &'p Facts<'a>> + use<'p, 'a> {
        let known = self.known;
        self.instances().filter(move |facts| facts.level != ChangeLevel::Nothing && known.selects(facts))
    }

    pub(super) fn has_work(&self) -> bool {
        self.work().next().is_some()
    }

    /// The instances that are up now.
    pub(super) fn members(&self) -> Members {
        Members::of(self.up.iter().cloned())
    }

    /// How many instances may go together where no safety rule judges them, by the `rollout` of the cluster.
    pub(super) fn batch(&self) -> usize {
        let (batch, instances) = (self.known.input.platform.rollout.batch, &self.declared.instances);
        let most = batch.most(instances.len());
        if batch.asks_rules() { most.min(Budget::new(&self.declared.module.rolling, instances).allowed) } else { most }
    }

    /// How its instances are rolled, by the `rollout` of the cluster.
    pub(super) fn manner(&self) -> RollOptions {
        let no_rollback = self.known.input.platform.rollout.on_failure == OnFailure::Stop;
        RollOptions { no_rollback, ..RollOptions::default() }
    }

    /// Adds the `healthy` gate, when the module has one.
    pub(super) fn add_healthy_gate(&mut self) {
        if let Some(gate) = &self.declared.module.healthy {
            self.add_gate(GateKind::Healthy, "healthy", gate.within);
        }
    }

    /// Adds the gate `healthy` before a step that deletes data. A service that is not healthy gets none: it may need the
    /// step to recover, as with a full disk.
    pub(super) fn add_gate_before_deleting(&mut self) {
        let answers = self.known.input.inventory.services.get(&self.declared.name);
        if answers.and_then(|answers| answers.healthy.as_ref()).is_some_and(|verdict| !verdict.fails()) {
            self.add_healthy_gate();
        }
    }

    /// Adds the gate for the final state of the service, when the module has one.
    pub(super) fn add_converged_gate(&mut self) {
        // The service lists such a voter until it has left, and the removal ends with this gate.
        let removed = removed::selected(&self.known.input, self.declared);
        let lists_lost_voter = removed::removes_instances(&self.known.input)
            && removed.iter().any(|removed| !removed.is_up() && removed.can_leave());
        if let Some(gate) = self.declared.module.converged.as_ref().filter(|_| !lists_lost_voter) {
            self.add_gate(GateKind::Converged, "converged", gate.within);
        }
    }

    fn add_gate(&mut self, gate: GateKind, word: &str, within: std::time::Duration) {
        let name = &self.declared.name;
        let kind = StepKind::Gate { service: name.clone(), gate, members: self.members(), within };
        self.sequence.group(vec![StepDraft::new(format!("{name} {word}"), kind, vec![Reason::Follows])]);
    }
}
