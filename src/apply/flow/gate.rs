//! The gates that heartbeats decide: the end of each canary, and `healthy` of the services that carry them.

use super::FlowWatch;
use super::wait::{AwaitedHeartbeats, HeartbeatDemand};
use crate::apply::report::{EventSubject, StepError};
use crate::apply::run::Wait;
use crate::desired::{DesiredService, Instance};
use crate::host::AwaitedWork;
use crate::inventory::{ProcessObservation, Verdict};
use crate::model::{HeartbeatOrigin, HostName, InstanceId, ServiceName};
use crate::plan::{HeartbeatGate, Roll, Step, StepId};
use std::time::Duration;

/// A change, and the hosts whose heartbeats must arrive after it.
pub(crate) struct FlowGate {
    subject: EventSubject,
    hosts: Vec<HostName>,
    /// The service and the limit of the gate `healthy` that it is a part of; `None` for a canary, which is tested with
    /// bursts, and waits for no new host but its own.
    of_carriers: Option<(ServiceName, Duration)>,
    /// The flow was not seen before the change, as after a lost run. So whatever is broken now may be its effect.
    lacks_baseline: bool,
}

impl FlowWatch<'_> {
    /// The gate at the end of a roll, if it has one.
    pub(crate) fn gate_after(&self, step: &Step, roll: &Roll, may_be_canary: bool) -> Option<FlowGate> {
        let subject = EventSubject::Instance(roll.instance.clone());
        if self.run.plan.heartbeat_gate(step)? == HeartbeatGate::Carried || !may_be_canary {
            return self.gate_of_carriers(subject, std::slice::from_ref(&roll.instance));
        }
        let observed = self.run.inventory.instance(&roll.instance);
        let was_switched = observed.is_some_and(|seen| seen.on_trial && seen.previous.is_some()) && !roll.switches();
        let lacks_baseline = was_switched && self.were_others_up(&roll.service);
        Some(FlowGate { subject, hosts: self.hosts(), of_carriers: None, lacks_baseline })
    }

    pub(super) fn gate_of_setting(&self, subject: EventSubject, lacks_baseline: bool) -> FlowGate {
        FlowGate { subject, hosts: self.state().expected.iter().cloned().collect(), of_carriers: None, lacks_baseline }
    }

    /// The gate for the heartbeats that these members of a service carry.
    pub(crate) fn gate_of_carriers(&self, subject: EventSubject, members: &[InstanceId]) -> Option<FlowGate> {
        let members = members.iter().filter_map(|id| self.run.platform.declared.get(id));
        let carriers: Vec<_> = members.filter_map(|one| Some((one, one.carries()?))).collect();
        let (first, origin) = carriers.first()?;
        let hosts = match origin {
            HeartbeatOrigin::Host => carriers.iter().map(|(one, _)| one.id.host.clone()).collect(),
            HeartbeatOrigin::All => self.hosts(),
        };
        let within = first.module.healthy.as_ref()?.within.max(self.flow.late);
        Some(FlowGate { subject, hosts, of_carriers: Some((first.service.clone(), within)), lacks_baseline: false })
    }

    /// Waits until all heartbeats have arrived that the working hosts have written since their last check, and one more.
    pub(crate) async fn pass(&self, step: &StepId, gate: &FlowGate) -> Result<(), StepError> {
        let mut wait = self.wait(step, gate.subject.clone());
        if let Some((service, within)) = gate.of_carriers.clone() {
            wait = Wait { work: Vec::new(), ..Wait { within, ..wait }.for_work(AwaitedWork::Recovery(service)) };
        }
        let passed = self.await_gate(&wait, gate).await;
        passed.map_err(|trouble| self.explained(trouble, &wait, &format!("after the change of {}", gate.subject)))
    }

    async fn await_gate(&self, wait: &Wait<'_>, gate: &FlowGate) -> Result<(), StepError> {
        let (mut demand, is_canary) = (self.demand_of(wait, gate).await?, gate.of_carriers.is_none());
        if demand.by_host.is_empty() {
            return Ok(());
        }
        if is_canary && !demand.takes_any {
            self.add_bursts(wait, &mut demand).await?;
        }
        self.insist_on(wait, demand).await?;
        if is_canary {
            self.state().changed.clear();
        }
        Ok(())
    }

    async fn demand_of(&self, wait: &Wait<'_>, gate: &FlowGate) -> Result<HeartbeatDemand, StepError> {
        let is_partial = self.state().is_partial;
        let is_stopped = self.state().is_stopped();
        let suspects_change = gate.lacks_baseline && (is_partial || is_stopped);
        let works = |host: &HostName| self.state().working.contains_key(host);
        let is_own = |host: &HostName| {
            let mut carriers = self.flow.senders.get(host).into_iter().flat_map(|sender| &sender.carriers);
            carriers.any(|one| gate.subject == EventSubject::Instance(one.id.clone()))
        };
        let starts = |host: &HostName| {
            (gate.of_carriers.is_some() || is_own(host)) && !is_stopped && !is_partial && self.is_new(host)
        };
        let may_be_hit = |host: &HostName| {
            suspects_change || (gate.lacks_baseline && (is_own(host) || self.state().expected.contains(host)))
        };
        let is_awaited = |host: &&HostName| works(host) || ((may_be_hit(host) || starts(host)) && self.has_way(host));
        let hosts: Vec<HostName> = gate.hosts.iter().filter(is_awaited).cloned().collect();
        let last = self.read_writing(wait, &hosts).await?;
        let takes_any = is_partial && !suspects_change;
        let state = self.state();
        let by_host = last.into_iter().map(|(host, last)| {
            let first = if suspects_change { last.number + 1 } else { state.first_unconfirmed(&host, &last) };
            let needs_each = suspects_change || (!takes_any && state.working.contains_key(&host));
            (host, AwaitedHeartbeats::up_to_next(first, &last, needs_each))
        });
        Ok(HeartbeatDemand { by_host: by_host.collect(), takes_any })
    }

    /// Whether a part of the way from a host has its first start in this run.
    pub(super) fn is_new(&self, host: &HostName) -> bool {
        let is_new = |id: &InstanceId| {
            let observed = self.run.inventory.instance(id);
            observed.is_none_or(|seen| seen.current.is_none() || (seen.on_trial && seen.previous.is_none()))
        };
        let is_new_service = |service: &&DesiredService| service.instances.iter().all(is_new);
        self.flow.senders.get(host).is_some_and(|sender| {
            is_new(&sender.writer.id)
                || sender.carriers.iter().all(|carrier| is_new(&carrier.id))
                || self.flow.forwarders.iter().any(is_new_service)
        })
    }

    /// Whether every part of the way from a host has been started: its carrier, the forwarders, and the services that they
    /// use. At a first start the last of them waits.
    pub(super) fn has_way(&self, host: &HostName) -> bool {
        let runs = |id: &InstanceId| {
            self.run.inventory.instance(id).is_some_and(|seen| matches!(seen.process, ProcessObservation::Running(_)))
                || self.run.state().started.contains(id)
        };
        let can_carry = |carrier: &Instance| {
            let used = carrier.module.uses.iter().filter_map(|used| carrier.used_service(&used.name));
            let mut ours = used.filter_map(|name| self.run.platform.services.get(&name));
            runs(&carrier.id) && ours.all(|service| service.instances.iter().any(runs))
        };
        let forwards = |service: &&DesiredService| {
            service.instances.iter().filter_map(|id| self.run.platform.declared.get(id)).any(can_carry)
        };
        self.flow.senders.get(host).is_some_and(|sender| sender.carriers.iter().copied().any(can_carry))
            && self.flow.forwarders.iter().all(forwards)
    }

    /// Whether the plan has no evidence against another service: an instance that does not run or serve, or a gate that fails.
    fn were_others_up(&self, service: &ServiceName) -> bool {
        let may_hold = |verdict: Option<&Verdict>| verdict.is_some_and(|verdict| !verdict.fails());
        self.run.platform.services.values().filter(|other| other.name != *service).all(|other| {
            let Some(seen) = self.run.inventory.services.get(&other.name) else { return false };
            may_hold(seen.healthy.as_ref()) && other.instances.iter().all(|id| may_hold(seen.ready.get(id)))
        })
    }
}
