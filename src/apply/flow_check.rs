//! Finds out before a change whose heartbeats arrive. Gates wait only for these hosts, so that a change is not blamed for
//! what was broken before it, and a repair is not blocked.

use super::flow_state::FlowBeforeChanges;
use super::flow_wait::{ARRIVE, ASK_EVERY, AwaitedHeartbeats, HeartbeatDemand};
use super::flow_watch::{FlowWatch, LastHeartbeats, named};
use super::gate::Wait;
use super::run::Run;
use super::step_error::StepError;
use super::subject::EventSubject;
use crate::inventory::{HeartbeatArrivals, HeartbeatRange, WrittenHeartbeat};
use crate::model::{HostName, ServiceName};
use crate::plan::{Step, StepId, StepKind, Wave};
use std::collections::BTreeSet;

/// How often the store is asked before it counts as down.
const TRIES: u32 = 3;

impl Run<'_> {
    /// Checks the flow before a step that may disturb it, unless the last check is good enough for the step.
    pub(super) async fn check_flow_before(&self, step: &Step) -> Result<(), StepError> {
        // No gate follows a stop.
        let is_gated = step.may_disturb_flow() && step.wave != Some(Wave::Stop);
        let Some(watch) = self.flow_watch().filter(|_| is_gated) else { return Ok(()) };
        let rolls = step.kind.rolls();
        let Some(service) = step.kind.service().or(rolls.first().map(|roll| &roll.service)) else { return Ok(()) };
        let _alone = self.flow_check.lock().await;
        if watch.needs_check(step, service)
            && let Err(trouble) = watch.check(&step.id).await
            && !self.goes_on_after(step, &trouble)
        {
            return Err(trouble);
        }
        self.state().flow.changed.insert(service.clone());
        Ok(())
    }

    /// Checks the flow before the first turn of a maintenance.
    pub(super) async fn check_flow(&self, step: &StepId) -> Result<(), StepError> {
        let Some(watch) = self.flow_watch() else { return Ok(()) };
        watch.check(step).await
    }
}

impl FlowWatch<'_> {
    fn needs_check(&self, step: &Step, service: &ServiceName) -> bool {
        let is_canary = match &step.kind {
            StepKind::Repair { setting, .. } => self.is_canary_of_setting(step, service, setting),
            kind => kind.rolls().iter().any(|roll| self.is_canary(step, roll)),
        };
        let carries = step.kind.rolls().iter().any(|roll| self.gate_of(roll).is_some());
        let state = self.run.state();
        let changed = &state.flow.changed;
        state.flow.before.is_none()
            || (is_canary && !changed.is_empty())
            || (carries && changed.iter().any(|other| other != service))
    }

    /// Waits for the next heartbeat of each host, and notes the hosts from which it arrives.
    async fn check(&self, step: &StepId) -> Result<(), StepError> {
        let mut hosts = self.hosts();
        hosts.retain(|host| !self.is_new(host) || self.run.state().flow.working.contains_key(host));
        // A wait would only delay the start of what is down.
        hosts.retain(|host| self.has_way(host));
        let last = self.without_late_hosts(self.read_last(&hosts).await).await;
        let next = |(host, last): (&HostName, &WrittenHeartbeat)| {
            (host.clone(), AwaitedHeartbeats::up_to_next(last.number + 1, last, true))
        };
        let mut demand = HeartbeatDemand { by_host: last.iter().map(next).collect(), takes_any: false };
        let mut arrivals = HeartbeatArrivals::default();
        if !demand.by_host.is_empty() && !self.is_waived() {
            self.add_bursts(&mut demand).await;
            let limit = if self.is_recovering() { self.flow.within } else { self.flow.late };
            let wait = Wait::new(step, EventSubject::Service(self.flow.service.name.clone()), ARRIVE, limit);
            arrivals = self.await_demand(&wait, &demand).await?.arrivals;
        }
        for text in self.note_result(demand, &arrivals) {
            self.warn(text).await;
        }
        Ok(())
    }

    /// Whether the flow has worked, and should return by itself after the changes so far. That may take a while.
    fn is_recovering(&self) -> bool {
        let flow = &self.run.state().flow;
        !flow.working.is_empty() && !flow.may_await_carriers
    }

    /// Leaves out the hosts that are not worth a wait: they write nothing, or what they write has been late for a while.
    async fn without_late_hosts(&self, mut last: LastHeartbeats) -> LastHeartbeats {
        last.retain(|_, last| !self.flow.is_late(last.age_of(last.time)));
        let in_time = self.flow.count_in(self.flow.late);
        let recent =
            |last: &WrittenHeartbeat| last.range(last.number.saturating_sub(in_time), WrittenHeartbeat::HIGHEST);
        let arrivals = self.arrived_soon(&last.values().map(recent).collect::<Vec<_>>()).await;
        let state = self.run.state();
        last.retain(|host, last| {
            let is_in_time = |arrivals: &HeartbeatArrivals| last.number <= in_time || arrivals.newest(&last.series) > 0;
            state.flow.working.contains_key(host) || arrivals.as_ref().is_some_and(is_in_time)
        });
        last
    }

    /// The answer of the store, unless it gives none for a few seconds.
    async fn arrived_soon(&self, ranges: &[HeartbeatRange]) -> Option<HeartbeatArrivals> {
        for attempt in 1..=TRIES {
            match self.arrived(ranges).await {
                Ok(arrivals) => return Some(arrivals),
                Err(why) if attempt == TRIES => self.warn(format!("heartbeats can't be read: {why}")).await,
                Err(_) => tokio::time::sleep(ASK_EVERY).await,
            }
        }
        None
    }

    /// Records the hosts that work. Returns warnings about what is new in that.
    fn note_result(&self, demand: HeartbeatDemand, arrivals: &HeartbeatArrivals) -> Vec<String> {
        let has_gap = |awaited: &AwaitedHeartbeats| {
            arrivals.lacking_up_to(&awaited.range(), arrivals.newest(&awaited.last.series)) > 0
        };
        let is_partial = demand.by_host.values().any(has_gap);
        let established: Vec<HostName> = self.hosts().into_iter().filter(|host| !self.is_new(host)).collect();
        let is_waived = self.is_waived();
        let mut state = self.run.state();
        let flow = &mut state.flow;
        let worked = std::mem::take(&mut flow.working);
        let was_partial = std::mem::replace(&mut flow.is_partial, is_partial);
        flow.may_await_carriers = false;
        flow.changed.clear();
        for (host, awaited) in demand.by_host {
            if awaited.left(arrivals) == 0 || has_gap(&awaited) {
                flow.confirm(&host, awaited.last);
            }
        }
        let is_broken = |host: &HostName| !is_waived && !flow.working.contains_key(host);
        let (broken, when): (BTreeSet<HostName>, _) = match flow.before {
            None => (established.into_iter().filter(is_broken).collect(), "before the first change"),
            Some(_) => (worked.into_keys().filter(is_broken).collect(), "after the changes so far"),
        };
        let mut warnings = Vec::new();
        if !broken.is_empty() {
            let waits = if flow.before.is_none() { "no gate waits" } else { "only the end of the run waits" };
            warnings.push(format!("heartbeats from {} do not arrive {when}; {waits} for them", named(&broken)));
        }
        if is_partial && !was_partial {
            warnings.push(format!("only a part of the heartbeats arrives {when}; a gate fails only if none does"));
        }
        flow.before.get_or_insert(FlowBeforeChanges { broken, was_partial: is_partial });
        warnings
    }
}
