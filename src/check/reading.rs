//! A plan beside the platform that it is for, and the questions that several rules have about them.

use super::index::Index;
use super::order::StepOrder;
use crate::desired::{Instance, Platform};
use crate::diff::Rounds;
use crate::inventory::{HostObservation, InstanceObservation, Inventory, Observation, ProcessObservation};
use crate::model::{HostName, InstanceId, ServiceName};
use crate::plan::{Plan, Step};
use std::collections::BTreeSet;

/// A plan beside the platform that it is for.
pub(super) struct Reading<'a> {
    pub(super) plan: &'a Plan,
    pub(super) platform: &'a Platform,
    pub(super) inventory: &'a Inventory,
    pub(super) rounds: &'a Rounds<'a>,
    pub(super) order: StepOrder,
    pub(super) index: Index<'a>,
    /// Services that the plan stops completely.
    pub(super) ended: BTreeSet<&'a ServiceName>,
}

impl<'a> Reading<'a> {
    /// The number of the round that a step belongs to, when its service changes in several phases.
    pub(super) fn round_of(&self, step: &Step, service: &ServiceName) -> Option<usize> {
        let phase = step.phase.as_ref()?;
        self.rounds.list().position(|round| round.name(service) == Some(phase))
    }

    /// An instance as a step should leave it: in a version change with several phases, as its phase does.
    pub(super) fn declared(&self, step: &Step, id: &InstanceId) -> Option<&'a Instance> {
        let declared = self.platform.instance(id)?;
        let round = self.round_of(step, &declared.service).and_then(|round| self.rounds.list().nth(round));
        round.and_then(|round| round.platform.declared.get(id)).or(Some(declared))
    }

    /// Whether the plan has a refusal of this name: what it forbids is then no violation.
    pub(super) fn is_refused(&self, name: &str) -> bool {
        self.plan.refusals.iter().any(|refusal| refusal.name.as_str() == name)
    }

    /// The observation of a declared host.
    pub(super) fn host(&self, host: &HostName) -> Option<&'a HostObservation> {
        let is_declared = self.platform.hosts.contains_key(host);
        self.inventory.hosts.get(host).and_then(Observation::seen).filter(|_| is_declared)
    }

    /// The observation of an instance.
    pub(super) fn instance(&self, id: &InstanceId) -> Option<&'a InstanceObservation> {
        self.host(&id.host).and_then(|host| host.instances.get(id.role.as_str()))
    }

    /// Whether the process of an instance ran when it was observed.
    pub(super) fn runs(&self, id: &InstanceId) -> bool {
        self.instance(id).is_some_and(|seen| matches!(seen.process, ProcessObservation::Running(_)))
    }

    /// Whether an instance was up when it was observed. A hand-started process may be up and not answer as ours do.
    pub(super) fn is_up(&self, id: &InstanceId) -> bool {
        let Some(ProcessObservation::Running(running)) = self.instance(id).map(|seen| &seen.process) else {
            return false;
        };
        let declared = self.platform.instance(id);
        let service = declared.and_then(|declared| Some((declared, self.inventory.services.get(&declared.service)?)));
        let is_down = service.is_some_and(|(declared, answers)| {
            if running.stranger {
                answers.hangs(&declared.module, id)
            } else {
                answers.ready.get(id).is_some_and(|verdict| !verdict.holds())
            }
        });
        !is_down
    }

    /// Whether the plan holds or releases an instance.
    pub(super) fn changes_hold(&self, id: &InstanceId) -> bool {
        let rolls = self.plan.steps.iter().flat_map(|step| step.kind.rolls()).filter(|roll| roll.instance == *id);
        rolls.flat_map(|roll| &roll.actions).any(|action| action.ends_stopped_hold() || action.holds_stopped())
    }
}
