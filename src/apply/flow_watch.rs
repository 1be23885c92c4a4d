//! What a run knows of the flow of its platform, and how it reads the last heartbeat of hosts.

use super::events::EventKind;
use super::run::Run;
use super::subject::EventSubject;
use crate::desired::{HeartbeatFlow, Instance};
use crate::host::{Heartbeats, NO_HEARTBEATS, Services, WRITERS_AT_ONCE};
use crate::inventory::{HeartbeatArrivals, HeartbeatRange, HoldKind, InstanceObservation, WrittenHeartbeat};
use crate::model::{HostName, InstanceId};
use crate::plan::{Action, Roll, Wave};
use futures::stream::{self, StreamExt as _};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// How many hosts a message names.
const NAMED: usize = 5;

/// The last heartbeat of some hosts.
pub(super) type LastHeartbeats = BTreeMap<HostName, WrittenHeartbeat>;

/// The flow during a run.
pub(super) struct FlowWatch<'r> {
    pub(super) run: &'r Run<'r>,
    pub(super) flow: &'r HeartbeatFlow<'r>,
    services: Arc<dyn Services>,
}

impl Run<'_> {
    /// `None` if the platform has no flow, or the plan does nothing that could disturb it.
    pub(super) fn flow_watch(&self) -> Option<FlowWatch<'_>> {
        Some(FlowWatch { run: self, flow: self.flow.as_ref()?, services: self.connections.services() })
    }
}

impl FlowWatch<'_> {
    pub(super) fn heartbeats(&self) -> Result<&dyn Heartbeats, String> {
        self.services.heartbeats().ok_or_else(|| NO_HEARTBEATS.to_owned())
    }

    pub(super) async fn arrived(&self, ranges: &[HeartbeatRange]) -> Result<HeartbeatArrivals, String> {
        self.heartbeats()?.arrived(self.flow, ranges).await
    }

    /// The hosts of the flow that take part in the run.
    pub(super) fn hosts(&self) -> Vec<HostName> {
        let state = self.run.state();
        let takes_part = |host: &&HostName| self.run.observed(host).is_some() && !state.flow.stopped.contains(*host);
        self.flow.senders.keys().copied().filter(takes_part).cloned().collect()
    }

    /// The hosts whose writer, or each of whose carriers, is stopped on purpose: by this run, or by a hold that it keeps.
    pub(super) fn stopped_hosts(&self) -> BTreeSet<HostName> {
        let (mut stops, mut starts) = (BTreeSet::new(), BTreeSet::new());
        for step in &self.run.plan.steps {
            for roll in step.kind.rolls() {
                if step.wave == Some(Wave::Stop) {
                    stops.insert(&roll.instance);
                } else if roll.has(|action| matches!(action, Action::Start { .. })) {
                    starts.insert(&roll.instance);
                }
            }
        }
        let is_stopped = |instance: &Instance| {
            let hold = self.observed(&instance.id).and_then(|seen| seen.held.as_ref());
            let is_held = hold.is_some_and(|hold| hold.what == HoldKind::Stopped);
            stops.contains(&instance.id) || (is_held && !starts.contains(&instance.id))
        };
        let senders = self.flow.senders.values();
        let stopped = senders.filter(|one| is_stopped(one.writer) || one.carriers.iter().copied().all(is_stopped));
        stopped.map(|sender| sender.writer.id.host.clone()).collect()
    }

    /// Whether a later step changes an instance that carries heartbeats.
    pub(super) fn has_pending_carriers(&self) -> bool {
        let is_pending = |roll: &Roll| {
            let carries = self.run.platform.declared.get(&roll.instance).and_then(Instance::carries).is_some();
            carries && roll.switches() && !self.run.state().switched.contains_key(&roll.instance)
        };
        self.run.plan.steps.iter().flat_map(|step| step.kind.rolls()).any(is_pending)
    }

    /// An instance as the plan has found it.
    pub(super) fn observed(&self, id: &InstanceId) -> Option<&InstanceObservation> {
        self.run.observed(&id.host)?.instances.get(id.role.as_str())
    }

    /// Reads the last heartbeat of these hosts, and counts it for the report. Hosts that can't be read are left out.
    pub(super) async fn read_last(&self, hosts: &[HostName]) -> LastHeartbeats {
        self.read_each(hosts, false).await
    }

    /// The same, after a burst on each of them.
    pub(super) async fn read_after_burst(&self, hosts: &[HostName]) -> LastHeartbeats {
        self.read_each(hosts, true).await
    }

    async fn read_each(&self, hosts: &[HostName], after_burst: bool) -> LastHeartbeats {
        let requests: Vec<_> = hosts.iter().map(|host| self.read_host(host, after_burst)).collect();
        let answers: Vec<_> = stream::iter(requests).buffered(WRITERS_AT_ONCE).collect().await;
        hosts.iter().zip(answers).filter_map(|(host, last)| Some((host.clone(), last?))).collect()
    }

    async fn read_host(&self, host: &HostName, after_burst: bool) -> Option<WrittenHeartbeat> {
        let sender = self.flow.senders.get(host)?;
        let writer = &sender.writer.id;
        let observed = self.observed(writer);
        if observed.is_none_or(|seen| seen.current.is_none()) && !self.run.state().started.contains(writer) {
            return None;
        }
        let heartbeats = self.heartbeats().ok()?;
        let last = if after_burst { heartbeats.burst(sender).await } else { heartbeats.written(writer).await };
        let last = last.inspect_err(|why| tracing::debug!(%host, "its last heartbeat can't be read: {why}")).ok()?;
        self.run.state().flow.count(host, &last, observed.is_none_or(|seen| !seen.has_data));
        Some(last)
    }

    pub(super) async fn warn(&self, text: String) {
        self.run.tell(EventKind::Warned { subject: EventSubject::Service(self.flow.service.name.clone()), text }).await;
    }
}

/// `a, b, c, d, e and 3 more`.
pub(super) fn named<'h>(hosts: impl IntoIterator<Item = &'h HostName>) -> String {
    let names: Vec<&str> = hosts.into_iter().map(HostName::as_str).collect();
    match names.split_at_checked(NAMED) {
        Some((first, others)) if !others.is_empty() => format!("{} and {} more", first.join(", "), others.len()),
        _ => names.join(", "),
    }
}
