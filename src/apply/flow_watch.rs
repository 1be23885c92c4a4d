//! What a run knows of the flow of its platform.

use super::run::Run;
use super::subject::EventSubject;
use super::wait::{LONG_PAUSES, Wait};
use crate::desired::{HeartbeatFlow, Instance};
use crate::host::{Heartbeats, NO_HEARTBEATS, Services};
use crate::inventory::{HeartbeatArrivals, HeartbeatRange, HoldKind};
use crate::model::HostName;
use crate::plan::{Action, StepId, Wave};
use std::collections::BTreeSet;
use std::sync::Arc;

/// How many hosts a message names.
const NAMED: usize = 5;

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
            let hold = self.run.inventory.instance(&instance.id).and_then(|seen| seen.held.as_ref());
            let is_held = hold.is_some_and(|hold| hold.what == HoldKind::Stopped);
            stops.contains(&instance.id) || (is_held && !starts.contains(&instance.id))
        };
        let senders = self.flow.senders.values();
        let stopped = senders.filter(|one| is_stopped(one.writer) || one.carriers.iter().copied().all(is_stopped));
        stopped.map(|sender| sender.writer.id.host.clone()).collect()
    }

    pub(super) fn subject(&self) -> EventSubject {
        EventSubject::Service(self.flow.service.name.clone())
    }

    /// A wait for heartbeats with the limit of the flow.
    pub(super) fn wait<'w>(&self, step: &'w StepId, subject: EventSubject) -> Wait<'w> {
        let module = &self.flow.service.module;
        let raised_by =
            module.heartbeats.as_ref().map(|own| format!("`{}` in the role {}", own.within, module.name.value));
        Wait { pauses: LONG_PAUSES, raised_by, ..Wait::new(step, subject, "heartbeats arrive", self.flow.within) }
    }

    pub(super) async fn warn(&self, text: String) {
        self.run.warn(self.subject(), text).await;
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
