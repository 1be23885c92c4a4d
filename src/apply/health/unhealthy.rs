//! Whether a service is healthy enough for the next change, and after it.
//!
//! Something outside may have made all instances of a service unhealthy, and their change is what mends them. So an
//! instance that was unhealthy before the first change of its service is left out of the gate until it has its own change.
//! What becomes unhealthy later counts: the change may be why. And a healthy instance is not stopped while another one is
//! unhealthy: it may be the last that works.
//!
//! Where the service is unhealthy as a whole, only the operator knows whether the change is the cure. With that waiver the
//! instances only have to serve, until the last one has changed.

use super::ServiceHealth;
use crate::apply::run::locked;
use crate::host::Question;
use crate::model::{InstanceId, ServiceName};
use crate::plan::{GateKind, Roll, health_waiver};
use std::collections::BTreeSet;

impl ServiceHealth<'_> {
    /// Notes which instances are unhealthy before the first change of their service.
    pub(crate) async fn note_unhealthy(&self, roll: &Roll) {
        if locked(&self.state).unhealthy_before.contains_key(&roll.service) {
            return;
        }
        let (services, mut members) = (self.run.connections.services(), roll.members.to_vec());
        if !members.contains(&roll.instance) {
            members.push(roll.instance.clone());
        }
        let healthy = Question::of_service(roll.service.clone(), GateKind::Healthy, members.clone());
        let unhealthy = if self.run.ask(&healthy).await.holds() {
            BTreeSet::new()
        } else {
            services.unhealthy(&roll.service, &members).await
        };
        locked(&self.state).unhealthy_before.entry(roll.service.clone()).or_insert(unhealthy);
    }

    /// Those of them that still wait for their own change, or are back at what they ran before.
    pub(crate) fn unhealthy_without_change(&self, service: &ServiceName) -> BTreeSet<InstanceId> {
        let (state, known) = (self.run.state(), locked(&self.state));
        let found = |id: &InstanceId| self.run.inventory.instance(id)?.current;
        let is_changed = |id: &InstanceId| match state.switched.get(id) {
            Some(generation) => Some(*generation) != found(id),
            None => state.started.contains(id),
        };
        let before = known.unhealthy_before.get(service).into_iter().flatten();
        before.filter(|id| !is_changed(id)).cloned().collect()
    }

    /// Those of them that the plan has yet to change.
    pub(crate) fn unhealthy_until_later_step(&self, service: &ServiceName) -> BTreeSet<InstanceId> {
        let unhealthy = self.unhealthy_without_change(service);
        let state = self.run.state();
        let switches = self.run.plan.steps.iter().flat_map(|step| step.kind.rolls()).filter(|roll| roll.switches());
        let is_pending = |id: &&InstanceId| unhealthy.contains(*id) && !state.switched.contains_key(*id);
        switches.map(|roll| &roll.instance).filter(is_pending).cloned().collect()
    }

    /// Whether the health of a service is waived, and the plan has yet to restart one of its instances.
    pub(crate) fn postpones_health(&self, service: &ServiceName) -> bool {
        let mut rolls = self.run.plan.steps.iter().flat_map(|step| step.kind.rolls());
        let is_pending = |roll: &Roll| {
            let restarts = roll.stops() && roll.starts();
            roll.service == *service && restarts && !self.run.state().started.contains(&roll.instance)
        };
        self.waives_health(service) && rolls.any(is_pending)
    }

    pub(crate) fn waives_health(&self, service: &ServiceName) -> bool {
        let service = self.run.platform.services.get(service);
        service.is_some_and(|service| self.run.plan.waives(health_waiver(&service.module).as_str()))
    }

    /// The question whether the service is healthy with the members that are expected after the change. The instance itself
    /// counts, unless it was rolled back to the generation with which it was unhealthy before.
    pub(crate) fn after_change(&self, roll: &Roll) -> Question {
        let Roll { service, members, instance, rollback, .. } = roll;
        if self.postpones_health(service) && !roll.removes() {
            return self.run.serves_current_generation(instance);
        }
        let is_back = rollback.is_some() && self.run.state().switched.get(instance) == rollback.as_ref();
        let mut unhealthy = self.unhealthy_without_change(service);
        if !is_back {
            unhealthy.remove(instance);
        }
        Question::Service { service: service.clone(), gate: GateKind::Healthy, members: members.to_vec(), unhealthy }
    }
}
