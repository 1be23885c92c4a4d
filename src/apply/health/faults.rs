//! Tells the faults that a service had before the run from those that the run causes. Gates accept only the first.

use super::ServiceHealth;
use crate::apply::report::EventSubject;
use crate::apply::run::{locked, retried};
use crate::desired::DesiredService;
use crate::inventory::Verdict;
use crate::model::{FaultRule, ServiceName};
use crate::plan::{Step, StepKind};
use std::sync::Arc;

impl ServiceHealth<'_> {
    /// Reads the faults of the step's service, if this is its first step. Steps that begin together all wait for that.
    pub(crate) async fn note_faults(&self, step: &Step) {
        let name = step.kind.service().or(step.kind.rolls().first().map(|roll| &roll.service));
        let name = name.filter(|_| !matches!(step.kind, StepKind::Backup { .. }));
        let service = name.and_then(|name| self.run.platform.services.get(name));
        let Some(service) = service.filter(|service| blocking(service).next().is_some()) else { return };
        let noted = Arc::clone(locked(&self.state).faults_noted.entry(service.name.clone()).or_default());
        noted.get_or_init(|| self.accept_faults(service)).await;
    }

    async fn accept_faults(&self, service: &DesiredService) {
        let (services, name) = (self.run.connections.services(), &service.name);
        let observed = self.run.inventory.services.get(name);
        let may_serve = observed.map_or(0, |seen| seen.ready.values().filter(|verdict| !verdict.fails()).count());
        if may_serve == 0 {
            let passing = blocking(service).filter(|rule| rule.passes_at_start);
            passing.for_each(|rule| services.ignore_fault(name, &rule.name));
            return;
        }
        // A canary of an interrupted run may have caused the fault. So it spreads to no further instance without a waiver.
        let is_accepted = |rule: &&FaultRule| {
            !rule.needs_waiver
                || !self.run.plan.stops_serving_instance(name)
                || self.run.plan.waives(service.module.rule(rule.name.as_str()).as_str())
        };
        let shows_outage =
            |healthy: &Verdict| healthy.fails() || (healthy.is_unknown() && may_serve < service.instances.len());
        let was_down = observed.and_then(|seen| seen.healthy.as_ref()).is_some_and(shows_outage);
        for rule in blocking(service).filter(is_accepted) {
            let Err(why) = retried(async || services.accept_fault(name, &rule.name).await).await else { continue };
            // Without a majority of its voters a service answers nothing: this run starts it.
            if rule.passes_at_start && was_down {
                services.ignore_fault(name, &rule.name);
            } else {
                let text = format!("{why}; the gates will take all of it for new");
                self.run.warn(EventSubject::Service(name.clone()), text).await;
            }
        }
    }

    /// Names what the last gate of a service has accepted, unless the plan has named the same.
    pub(crate) async fn tell_remaining_faults(&self, name: &ServiceName) {
        let planned = |rule: &FaultRule| self.run.inventory.services.get(name)?.faults.get(&rule.name)?.as_ref().ok();
        for rule in self.run.platform.services.get(name).into_iter().flat_map(blocking) {
            let found = retried(async || self.run.connections.services().fault(name, &rule.name).await).await;
            if let Some(says) = found.unwrap_or_else(Some).filter(|says| planned(rule) != Some(says)) {
                self.run.warn(EventSubject::Service(name.clone()), says).await;
            }
        }
    }
}

/// The faults that can block a gate.
fn blocking(service: &DesiredService) -> impl Iterator<Item = &FaultRule> {
    service.module.faults.iter().filter(|rule| !rule.blocks.is_empty())
}
