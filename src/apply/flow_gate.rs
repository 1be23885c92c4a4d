//! The gates that heartbeats decide: the end of each canary, and `healthy` of the services that carry them.

use super::flow_wait::{ARRIVE, AwaitedHeartbeats, HeartbeatDemand};
use super::flow_watch::FlowWatch;
use super::gate::Wait;
use super::run::Run;
use super::step_error::StepError;
use super::subject::EventSubject;
use crate::desired::{DesiredService, Instance};
use crate::inventory::ProcessObservation;
use crate::model::{HeartbeatOrigin, HostName, InstanceId, Name, ServiceName};
use crate::plan::{Action, Reason, Roll, Step, StepId, Wave};
use std::time::Duration;

/// A change, and the hosts whose heartbeats must arrive after it.
pub(super) struct FlowGate {
    subject: EventSubject,
    hosts: Vec<HostName>,
    within: Duration,
    /// A canary is tested with bursts, and waits for no new host but its own.
    is_canary: bool,
    /// A lost run has made the change, so what is broken now may be its effect.
    is_of_lost_run: bool,
}

impl Run<'_> {
    /// Waits for the heartbeats that these members of a service carry.
    pub(super) async fn await_carried_heartbeats(
        &self,
        step: &StepId,
        service: &ServiceName,
        members: &[InstanceId],
    ) -> Result<(), StepError> {
        let Some(watch) = self.flow_watch() else { return Ok(()) };
        let Some(gate) = watch.gate_of_carriers(EventSubject::Service(service.clone()), members) else { return Ok(()) };
        watch.pass(step, &gate).await
    }
}

impl FlowWatch<'_> {
    pub(super) fn is_waived(&self) -> bool {
        self.run.waived(self.flow.service.module.heartbeats_waiver().as_str())
    }

    /// Whether a roll is a canary under which the flow has to work. It can't while the rest of the service is down for
    /// the change, or while the instance listens in a new way that the carriers have yet to learn.
    pub(super) fn is_canary(&self, step: &Step, roll: &Roll) -> bool {
        let soaks = roll.has(|action| matches!(action, Action::Soak { .. }));
        let is_canary = soaks || (step.wave == Some(Wave::Canary) && roll.may_disturb_flow());
        is_canary && self.run.state().recreated.is_empty() && !self.waits_for_carriers(&roll.instance)
    }

    fn waits_for_carriers(&self, id: &InstanceId) -> bool {
        let carries = self.run.platform.declared.get(id).and_then(Instance::carries).is_some();
        !carries && self.run.platform.running_elsewhere.contains_key(id) && self.has_pending_carriers()
    }

    /// Whether a step is the first write of a setting that lasts.
    pub(super) fn is_canary_of_setting(&self, step: &Step, service: &ServiceName, setting: &Name) -> bool {
        let lasts = step.reason.iter().any(|reason| matches!(reason, Reason::NotSettled | Reason::Overrides));
        lasts && !self.run.state().flow.settings.contains(&(service.clone(), setting.clone()))
    }

    /// The gate at the end of a roll, if it has one.
    pub(super) fn gate_after(&self, step: &Step, roll: &Roll, may_be_canary: bool) -> Option<FlowGate> {
        if !may_be_canary || !self.is_canary(step, roll) {
            return self.gate_of(roll);
        }
        let was_switched = self.observed(&roll.instance).is_some_and(|seen| seen.on_trial && seen.previous.is_some());
        let is_of_lost_run = was_switched && !roll.switches() && self.were_others_healthy(&roll.service);
        Some(FlowGate { is_of_lost_run, ..self.gate_of_canary(EventSubject::Instance(roll.instance.clone())) })
    }

    pub(super) fn gate_of_canary(&self, subject: EventSubject) -> FlowGate {
        FlowGate { subject, hosts: self.hosts(), within: self.flow.within, is_canary: true, is_of_lost_run: false }
    }

    /// The gate `healthy` in the roll of an instance that carries heartbeats.
    pub(super) fn gate_of(&self, roll: &Roll) -> Option<FlowGate> {
        let is_gated = roll.has(|action| matches!(action, Action::AwaitHealthy { .. })) && !roll.removes();
        let members = if is_gated { std::slice::from_ref(&roll.instance) } else { &[] };
        self.gate_of_carriers(EventSubject::Instance(roll.instance.clone()), members)
    }

    fn gate_of_carriers(&self, subject: EventSubject, members: &[InstanceId]) -> Option<FlowGate> {
        let members = members.iter().filter_map(|id| self.run.platform.declared.get(id));
        let carriers: Vec<_> = members.filter_map(|one| Some((one, one.carries()?))).collect();
        let (first, origin) = carriers.first()?;
        let hosts = match origin {
            HeartbeatOrigin::Host => carriers.iter().map(|(one, _)| one.id.host.clone()).collect(),
            HeartbeatOrigin::All => self.hosts(),
        };
        let within = first.module.healthy.as_ref()?.within.max(self.flow.late);
        Some(FlowGate { subject, hosts, within, is_canary: false, is_of_lost_run: false })
    }

    /// Waits until all heartbeats have arrived that the working hosts have written since their last check, and one more.
    pub(super) async fn pass(&self, step: &StepId, gate: &FlowGate) -> Result<(), StepError> {
        let mut demand = if self.is_waived() { HeartbeatDemand::default() } else { self.demand_of(gate).await };
        if demand.by_host.is_empty() {
            return Ok(());
        }
        if gate.is_canary && !demand.takes_any {
            self.add_bursts(&mut demand).await;
        }
        let wait = Wait::new(step, gate.subject.clone(), ARRIVE, gate.within);
        let arrivals = self.insist_on(&wait, &demand, &format!("after the change of {}", gate.subject)).await?;
        let mut state = self.run.state();
        for (host, awaited) in demand.by_host.into_iter().filter(|(_, awaited)| awaited.left(&arrivals) == 0) {
            state.flow.confirm(&host, awaited.last);
        }
        if gate.is_canary {
            state.flow.changed.clear();
        }
        Ok(())
    }

    async fn demand_of(&self, gate: &FlowGate) -> HeartbeatDemand {
        let (is_partial, is_stopped) = {
            let flow = &self.run.state().flow;
            (flow.is_partial, flow.working.is_empty() && !flow.broken_before().is_empty())
        };
        let suspects_change = gate.is_of_lost_run && (is_partial || is_stopped);
        let works = |host: &HostName| self.run.state().flow.working.contains_key(host);
        let is_own = |host: &HostName| {
            let mut carriers = self.flow.senders.get(host).into_iter().flat_map(|sender| &sender.carriers);
            carriers.any(|one| gate.subject == EventSubject::Instance(one.id.clone()))
        };
        let starts =
            |host: &HostName| (!gate.is_canary || is_own(host)) && !is_stopped && !is_partial && self.is_new(host);
        let is_awaited = |host: &&HostName| works(host) || ((suspects_change || starts(host)) && self.has_way(host));
        let hosts: Vec<HostName> = gate.hosts.iter().filter(is_awaited).cloned().collect();
        let last = self.read_writing(&hosts, &gate.subject).await;
        let takes_any = is_partial && !suspects_change;
        let state = self.run.state();
        let by_host = last.into_iter().map(|(host, last)| {
            let first = if suspects_change { last.number + 1 } else { state.flow.first_unconfirmed(&host, &last) };
            let needs_each = suspects_change || (!takes_any && state.flow.working.contains_key(&host));
            (host, AwaitedHeartbeats::up_to_next(first, &last, needs_each))
        });
        HeartbeatDemand { by_host: by_host.collect(), takes_any }
    }

    /// Whether a part of the way from a host has its first start in this run.
    pub(super) fn is_new(&self, host: &HostName) -> bool {
        let is_new = |id: &InstanceId| {
            self.observed(id).is_none_or(|seen| seen.current.is_none() || (seen.on_trial && seen.previous.is_none()))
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
            self.observed(id).is_some_and(|seen| matches!(seen.process, ProcessObservation::Running(_)))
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

    /// Whether the plan has found all instances of all other services serving, and these services healthy.
    fn were_others_healthy(&self, service: &ServiceName) -> bool {
        self.run.platform.services.values().filter(|other| other.name != *service).all(|other| {
            self.run.inventory.services.get(&other.name).is_some_and(|seen| {
                let serves = |id: &InstanceId| seen.ready.get(id).is_some_and(|verdict| verdict.holds());
                other.instances.iter().all(serves) && seen.healthy.as_ref().is_some_and(|verdict| verdict.holds())
            })
        })
    }
}
