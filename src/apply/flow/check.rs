//! Finds out before a change whose heartbeats arrive. Gates wait only for these hosts, so that a change is not blamed for
//! what was broken before it, and a repair is not blocked. A host whose heartbeats can't be read is not broken: they must
//! arrive at the end of the run.

use super::FlowWatch;
use super::hosts::LastHeartbeats;
use super::state::FlowBeforeChanges;
use super::wait::{AwaitedHeartbeats, HeartbeatDemand, unread_store};
use crate::apply::report::{Cause, StepError};
use crate::apply::run::Wait;
use crate::desired::DesiredService;
use crate::inventory::{HeartbeatArrivals, HeartbeatRange, Verdict, WrittenHeartbeat};
use crate::model::{HostName, ServiceName, named};
use crate::plan::{Action, HeartbeatGate, Step, StepId, Wave};
use std::collections::BTreeSet;
use std::time::Duration;

/// How long unreadable heartbeats delay the run if it may be about to mend them.
const BEFORE_REPAIR: Duration = Duration::from_secs(3);

impl FlowWatch<'_> {
    /// Checks the flow before a step that may disturb it, unless the last check is good enough for the step.
    pub(crate) async fn check_before(&self, step: &Step) -> Result<(), StepError> {
        // No gate follows a stop.
        let is_gated = step.may_disturb_flow() && step.wave != Some(Wave::Stop);
        let rolls = step.kind.rolls();
        let service = step.kind.service().or(rolls.first().map(|roll| &roll.service));
        let Some(service) = service.filter(|_| is_gated) else { return Ok(()) };
        let _alone = self.checking.lock().await;
        if self.needs_check(step, service)
            && let Err(trouble) = self.check(&step.id).await
            && !self.run.goes_on_after(step, &trouble)
        {
            return Err(trouble);
        }
        // A rollback, or a change of the writers, may be what makes heartbeats readable.
        let goes_back = rolls.iter().any(|roll| roll.has(|action| matches!(action, Action::Hold { .. })));
        let may_be_cure = goes_back || *service == self.flow.service.name;
        if step.wave == Some(Wave::Canary) && !may_be_cure && !self.run.must_finish(step) {
            self.refuse_doubt(&step.id)?;
        }
        self.note_change(service);
        Ok(())
    }

    /// Checks the flow before the first turn of a maintenance. Doubt does not keep instances down that it has stopped.
    pub(crate) async fn check_before_turns(&self, step: &StepId, is_under_way: bool) -> Result<(), StepError> {
        self.check(step).await?;
        if is_under_way { Ok(()) } else { self.refuse_doubt(step) }
    }

    fn needs_check(&self, step: &Step, service: &ServiceName) -> bool {
        let state = self.state();
        match self.run.plan.heartbeat_gate(step) {
            _ if state.before.is_none() => true,
            _ if !self.run.state().recreated.is_empty() => false,
            None => false,
            Some(HeartbeatGate::Carried) => state.changed.iter().any(|other| other != service),
            Some(HeartbeatGate::Canary | HeartbeatGate::CanaryIfReversible) => !state.changed.is_empty(),
        }
    }

    /// No canary begins that heartbeats could not judge.
    fn refuse_doubt(&self, step: &StepId) -> Result<(), StepError> {
        let Some(doubt) = self.unexplained_doubt() else { return Ok(()) };
        Err(self.explained(doubt, &self.wait(step, self.subject()), "before the canary").gate_as(Cause::Unsafe))
    }

    /// Why no heartbeats could be read at the last check, unless the run may be about to mend that.
    pub(super) fn unexplained_doubt(&self) -> Option<StepError> {
        let doubt = self.state().doubt.clone();
        doubt.filter(|_| !self.needs_repair())
    }

    /// Whether carriers have yet to follow a setting, or the plan has evidence against the store. That is a service which the
    /// writers use; if they name none, it may be any.
    fn needs_repair(&self) -> bool {
        let (inventory, writer) = (self.run.inventory, self.flow.senders.values().next().map(|sender| sender.writer));
        let uses = self.flow.service.module.uses.iter();
        let used: Vec<ServiceName> = uses.filter_map(|used| writer?.used_service(&used.name)).collect();
        let is_broken = |service: &DesiredService| {
            inventory.services.get(&service.name).is_some_and(|seen| {
                let is_unhealthy = seen.healthy.as_ref().is_some_and(Verdict::fails);
                self.had_broken_instance(service) || is_unhealthy || seen.faults.values().any(Result::is_ok)
            })
        };
        let mut stores = self.run.platform.services.values().filter(|one| used.is_empty() || used.contains(&one.name));
        self.state().may_await_carriers || stores.any(is_broken)
    }

    /// Whether the plan has found an instance that should serve, and does not.
    pub(super) fn had_broken_instance(&self, service: &DesiredService) -> bool {
        let inventory = self.run.inventory;
        service.instances.iter().any(|id| {
            let ready = inventory.services.get(&service.name).and_then(|seen| seen.ready.get(id));
            let should_run = inventory.instance(id).is_some_and(|seen| seen.current.is_some() && seen.held.is_none());
            should_run && ready.is_none_or(Verdict::fails)
        })
    }

    /// Waits for the next heartbeat of each host, and notes the hosts from which it arrives.
    async fn check(&self, step: &StepId) -> Result<(), StepError> {
        if self.is_waived() {
            return Ok(());
        }
        let mut unknown = self.hosts();
        unknown.retain(|host| !self.is_new(host) || self.state().working.contains_key(host));
        // A wait would only delay the start of what is down.
        unknown.retain(|host| self.has_way(host));
        let mut wait = self.wait(step, self.subject());
        if self.needs_repair() && !self.is_recovering() {
            wait.within = BEFORE_REPAIR;
        }
        let mut last = LastHeartbeats::new();
        let mut doubt = doubt_of(self.await_readings(&wait, &mut unknown, &mut last).await)?;
        let (mut demand, mut arrivals) = Default::default();
        if let Some(unread) = doubt_of(self.await_next(&wait, &last, &mut demand, &mut arrivals).await)? {
            unknown.extend(last.into_keys());
            doubt = Some(unread);
        }
        let mut warnings = self.note_result(demand, &arrivals, &unknown);
        if let Some(says) = doubt.as_ref().map(|doubt| doubt.answer.as_ref().unwrap_or(&doubt.why)) {
            warnings.push(format!("{says}; heartbeats from {} must arrive at the end of the run", named(&unknown)));
        }
        let doubt = doubt.filter(|_| self.state().working.is_empty());
        self.state().doubt = doubt;
        self.state().expected.extend(unknown);
        for text in warnings {
            self.warn(text).await;
        }
        Ok(())
    }

    /// Demands the next heartbeat of the hosts that are worth a wait: what they write has not been late for a while.
    async fn await_next(
        &self,
        wait: &Wait<'_>,
        last: &LastHeartbeats,
        demand: &mut HeartbeatDemand,
        arrivals: &mut HeartbeatArrivals,
    ) -> Result<(), StepError> {
        let in_time = self.flow.count_in(self.flow.late);
        let recent =
            |last: &WrittenHeartbeat| last.range(last.number.saturating_sub(in_time), WrittenHeartbeat::HIGHEST);
        let recent: Vec<HeartbeatRange> = last.values().map(recent).collect();
        let recent =
            self.run.wait_for(wait, async || self.arrived(&recent).await.map_err(|why| unread_store(&why))).await?;
        for (host, last) in last {
            let is_in_time = last.number <= in_time || recent.newest(&last.series) > 0;
            if is_in_time || self.state().working.contains_key(host) {
                demand.by_host.insert(host.clone(), AwaitedHeartbeats::up_to_next(last.number + 1, last, true));
            }
        }
        self.add_bursts(wait, demand).await?;
        let within = if self.is_recovering() { self.flow.within } else { self.flow.late };
        self.await_demand(&Wait { within, ..wait.clone() }, demand, arrivals).await
    }

    /// Whether the flow has worked, and should return by itself after the changes so far. That may take a while.
    fn is_recovering(&self) -> bool {
        let flow = self.state();
        !flow.working.is_empty() && !flow.may_await_carriers
    }

    /// Records the hosts that work. Returns warnings about what is new in that.
    fn note_result(&self, demand: HeartbeatDemand, arrivals: &HeartbeatArrivals, unknown: &[HostName]) -> Vec<String> {
        let has_gap = |awaited: &AwaitedHeartbeats| {
            arrivals.lacking_up_to(&awaited.range(), arrivals.newest(&awaited.last.series)) > 0
        };
        let is_partial = demand.by_host.values().any(has_gap);
        let established: Vec<HostName> = self.hosts().into_iter().filter(|host| !self.is_new(host)).collect();
        let flow = &mut *self.state();
        let worked = std::mem::take(&mut flow.working);
        let was_partial = std::mem::replace(&mut flow.is_partial, is_partial);
        flow.changed.clear();
        for (host, awaited) in demand.by_host {
            if awaited.left(arrivals) == 0 || has_gap(&awaited) {
                flow.confirm(&host, awaited.last);
            }
        }
        flow.may_await_carriers &= !unknown.is_empty() && flow.working.is_empty();
        let is_broken = |host: &HostName| !unknown.contains(host) && !flow.working.contains_key(host);
        let (broken, when): (BTreeSet<HostName>, _) = match flow.before {
            None => (established.into_iter().filter(is_broken).collect(), "before the first change"),
            Some(_) => (worked.into_keys().filter(is_broken).collect(), "after the changes so far"),
        };
        let mut warnings = Vec::new();
        if !broken.is_empty() {
            let waits = if flow.expected.is_disjoint(&broken) { "no gate waits" } else { "the end of the run waits" };
            warnings.push(format!("heartbeats from {} do not arrive {when}; {waits} for them", named(&broken)));
        }
        if is_partial && !was_partial {
            warnings.push(format!("only a part of the heartbeats arrives {when}; a gate fails only if none does"));
        }
        flow.before.get_or_insert(FlowBeforeChanges { broken, was_partial: is_partial });
        warnings
    }
}

/// Why a wait has found out nothing, if so. One that runs out of time with answers has found that heartbeats do not arrive.
fn doubt_of(result: Result<(), StepError>) -> Result<Option<StepError>, StepError> {
    match result {
        Err(trouble) if trouble.cause != Cause::Gate => Err(trouble),
        result => Ok(result.err().filter(|trouble| !trouble.has_expired_with_answer())),
    }
}
