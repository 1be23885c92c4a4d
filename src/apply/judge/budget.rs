//! Whether `max-unavailable` and the quorum of a service have room for a stop.

use crate::apply::run::{Mutation, Run};
use crate::desired::Instance;
use crate::model::InstanceId;
use crate::plan::{Budget, Refusal, Voters};
use std::collections::BTreeSet;

impl Run<'_> {
    /// `max-unavailable` of the service of an instance.
    pub(super) fn budget_of(&self, instance: &Instance) -> Budget {
        let ids = self.platform.services.get(&instance.service).map_or(&[][..], |service| &service.instances);
        Budget::new(&instance.module.rolling, ids)
    }

    /// An error when `max-unavailable` has no room for one more instance.
    pub(super) fn check_budget(&self, instance: &Instance, down: &BTreeSet<&InstanceId>) -> Result<(), String> {
        if self.plan.waives(Refusal::MAX_UNAVAILABLE) || self.mutated(Mutation::BatchTooLarge) {
            return Ok(());
        }
        let budget = self.budget_of(instance);
        if budget.used_by(down.iter().copied().chain([&instance.id])) <= budget.allowed {
            return Ok(());
        }
        Err(format!("max-unavailable allows {} down{}", budget.allowed, already_down(down)))
    }

    /// An error when the quorum would be lost. `others` are the instances that do not stop. A single voter may stop where
    /// the plan has asked for that outage.
    pub(super) fn check_quorum(
        &self,
        stopping: &[&Instance],
        others: &[&Instance],
        down: &BTreeSet<&InstanceId>,
    ) -> Result<(), String> {
        let stopping = stopping.iter().filter(|instance| instance.votes).count();
        let staying = || others.iter().filter(|other| other.votes);
        let left = staying().filter(|voter| !down.contains(&voter.id)).count();
        let voters = Voters { total: staying().count() + stopping, up: left + stopping };
        let is_accepted_outage = stopping == 1 && (voters.are_too_few() || self.plan.waives(Refusal::QUORUM));
        if stopping <= voters.spare() || is_accepted_outage {
            return Ok(());
        }
        Err(format!("only {left} of {} voters would be left, which is no majority{}", voters.total, already_down(down)))
    }
}

/// The end of a message that names the instances that are down, if there are any.
pub(super) fn already_down(down: &BTreeSet<&InstanceId>) -> String {
    let names: Vec<String> = down.iter().map(ToString::to_string).collect();
    if names.is_empty() { String::new() } else { format!("; already down: {}", names.join(", ")) }
}
