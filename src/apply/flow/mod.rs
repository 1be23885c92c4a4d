//! What a run knows of the flow of its platform, and the gates that heartbeats decide.

mod check;
mod count;
mod end;
mod gate;
mod hosts;
mod setting;
mod state;
mod wait;

pub(crate) use setting::SettingCanary;

use super::report::EventSubject;
use super::run::{LONG_PAUSES, Run, Wait, locked};
use crate::desired::{HeartbeatFlow, Instance};
use crate::host::{Heartbeats, NO_HEARTBEATS, Services};
use crate::inventory::{HeartbeatArrivals, HeartbeatRange, HoldKind};
use crate::model::{HostName, ServiceName};
use crate::plan::{StepId, Wave};
use state::FlowState;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};

/// The flow during a run.
pub(crate) struct FlowWatch<'r> {
    run: &'r Run<'r>,
    flow: HeartbeatFlow<'r>,
    services: Arc<dyn Services>,
    state: Mutex<FlowState>,
    /// Only one step at a time checks the flow, and the others use its result.
    checking: tokio::sync::Mutex<()>,
}

impl<'r> FlowWatch<'r> {
    /// `None` if the platform has no flow, or the plan does nothing that could disturb it.
    pub(crate) fn new(run: &'r Run<'r>) -> Option<Self> {
        let flow = run.platform.flow().filter(|_| run.plan.heartbeats.is_some())?;
        let (state, checking) = Default::default();
        Some(Self { run, flow, services: run.connections.services(), state, checking })
    }

    fn state(&self) -> MutexGuard<'_, FlowState> {
        locked(&self.state)
    }

    pub(crate) fn is_waived(&self) -> bool {
        self.run.plan.waives(self.flow.service.module.heartbeats_waiver().as_str())
    }

    /// Notes a change, after which the end of the run needs new heartbeats.
    pub(crate) fn note_change(&self, service: &ServiceName) {
        self.state().changed.insert(service.clone());
    }

    fn heartbeats(&self) -> Result<&dyn Heartbeats, String> {
        self.services.heartbeats().ok_or_else(|| NO_HEARTBEATS.to_owned())
    }

    async fn arrived(&self, ranges: &[HeartbeatRange]) -> Result<HeartbeatArrivals, String> {
        self.heartbeats()?.arrived(&self.flow, ranges).await
    }

    /// The hosts of the flow that take part in the run.
    fn hosts(&self) -> Vec<HostName> {
        let state = self.state();
        let takes_part = |host: &&HostName| self.run.observed(host).is_some() && !state.stopped.contains(*host);
        self.flow.senders.keys().copied().filter(takes_part).cloned().collect()
    }

    /// The hosts whose writer, or each of whose carriers, is stopped on purpose: by this run, or by a hold that it keeps.
    fn stopped_hosts(&self) -> BTreeSet<HostName> {
        let (mut stops, mut starts) = (BTreeSet::new(), BTreeSet::new());
        for (step, roll) in self.run.plan.rolls() {
            if step.wave == Some(Wave::Stop) {
                stops.insert(&roll.instance);
            } else if roll.starts() {
                starts.insert(&roll.instance);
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

    fn subject(&self) -> EventSubject {
        EventSubject::Service(self.flow.service.name.clone())
    }

    /// A wait for heartbeats with the limit of the flow.
    fn wait<'w>(&self, step: &'w StepId, subject: EventSubject) -> Wait<'w> {
        let module = &self.flow.service.module;
        let raised_by =
            module.heartbeats.as_ref().map(|own| format!("`{}` in the role {}", own.within, module.name.value));
        Wait { pauses: LONG_PAUSES, raised_by, ..Wait::new(step, subject, "heartbeats arrive", self.flow.within) }
    }

    async fn warn(&self, text: String) {
        self.run.warn(self.subject(), text).await;
    }
}
