//! Reads the last heartbeat of hosts. A failed read says nothing about its host, so it is repeated.

use super::FlowWatch;
use crate::apply::report::{Cause, StepError};
use crate::apply::run::{Unmet, Wait, retried};
use crate::desired::HeartbeatSender;
use crate::host::{FailureKind, WRITERS_AT_ONCE};
use crate::inventory::WrittenHeartbeat;
use crate::model::{HostName, named};
use futures::stream::{self, StreamExt as _};
use std::collections::BTreeMap;
use tokio::time::Instant;

/// The last heartbeat of some hosts.
pub(super) type LastHeartbeats = BTreeMap<HostName, WrittenHeartbeat>;

/// What was read of some hosts. A host that is in neither list is known to write nothing.
#[derive(Default)]
pub(super) struct HostReadings {
    pub(super) last: LastHeartbeats,
    pub(super) unread: BTreeMap<HostName, StepError>,
}

impl FlowWatch<'_> {
    /// Reads the last heartbeat of these hosts once, and counts it for the report.
    pub(super) async fn read_last(&self, hosts: &[HostName]) -> HostReadings {
        let senders = hosts.iter().filter_map(|host| self.flow.senders.get(host));
        let requests: Vec<_> =
            senders.map(async |one| (one.writer.id.host.clone(), self.read_host(one).await)).collect();
        let mut answers = stream::iter(requests).buffered(WRITERS_AT_ONCE);
        let mut readings = HostReadings::default();
        while let Some((host, answer)) = answers.next().await {
            match answer {
                Ok(last) => readings.last.extend(last.map(|last| (host, last))),
                Err(trouble) => _ = readings.unread.insert(host, trouble),
            }
        }
        readings
    }

    /// `None` if the writer is not installed, or has no process. That is no excuse for one that this run has started.
    async fn read_host(&self, sender: &HeartbeatSender<'_>) -> Result<Option<WrittenHeartbeat>, StepError> {
        let (id, is_started) = (&sender.writer.id, self.has_started_writer(&sender.writer.id.host));
        if !is_started && self.run.inventory.instance(id).is_none_or(|seen| seen.current.is_none()) {
            return Ok(None);
        }
        match async { self.heartbeats()?.written(id).await }.await {
            Ok(last) => Ok(Some(self.counted(sender, last))),
            Err(why) if is_started || self.run.runs(sender.writer).await? => Err(StepError::new(Cause::Gate, why)),
            Err(_) => Ok(None),
        }
    }

    /// Lets a host write a burst, and returns its last heartbeat.
    pub(super) async fn burst(&self, host: &HostName) -> Result<WrittenHeartbeat, String> {
        let sender = self.flow.senders.get(host).ok_or("it sends no heartbeats")?;
        Ok(self.counted(sender, retried(async || self.heartbeats()?.burst(sender).await).await?))
    }

    fn counted(&self, sender: &HeartbeatSender<'_>, last: WrittenHeartbeat) -> WrittenHeartbeat {
        let id = &sender.writer.id;
        let is_new = self.run.inventory.instance(id).is_none_or(|seen| !seen.has_data);
        self.state().count(&id.host, &last, is_new);
        last
    }

    fn has_started_writer(&self, host: &HostName) -> bool {
        self.flow.senders.get(host).is_some_and(|sender| self.run.state().started.contains(&sender.writer.id))
    }

    /// Moves hosts from `unread` to `last`, until none is left. Leaves out those that write nothing, unless this run may be
    /// why, and those that stay unreachable until their heartbeats are late.
    pub(super) async fn await_readings(
        &self,
        wait: &Wait<'_>,
        unread: &mut Vec<HostName>,
        last: &mut LastHeartbeats,
    ) -> Result<(), StepError> {
        let began = Instant::now();
        let writes = |(host, last): &(HostName, WrittenHeartbeat)| {
            self.has_started_writer(host) || !self.flow.is_late(last.age_of(last.time))
        };
        let check = async || {
            let mut readings = self.read_last(unread).await;
            let (fresh, stale): (LastHeartbeats, LastHeartbeats) = readings.last.into_iter().partition(writes);
            last.extend(fresh);
            if began.elapsed() >= self.flow.late.min(wait.within) {
                readings.unread.retain(|_, trouble| trouble.cause != Cause::Host(FailureKind::Unreachable));
            } else {
                // A host that has worked may just be waking from a pause.
                let paused = stale.into_keys().filter(|host| self.state().working.contains_key(host));
                let no_new_one = StepError::new(Cause::Gate, "it has written no new one");
                readings.unread.extend(paused.map(|host| (host, no_new_one.clone())));
            }
            *unread = readings.unread.keys().cloned().collect();
            let Some(first) = readings.unread.values().next() else { return Ok(()) };
            Err(Unmet::unanswered(format!("the last heartbeat can't be read on {}: {}", named(&*unread), first.why)))
        };
        self.run.wait_for(wait, check).await
    }

    /// For a gate: the last heartbeat of those hosts that still write some. Gates stop waiting for the others, as long as
    /// any host is left.
    pub(super) async fn read_writing(&self, wait: &Wait<'_>, hosts: &[HostName]) -> Result<LastHeartbeats, StepError> {
        let mut last = LastHeartbeats::new();
        self.await_readings(wait, &mut hosts.to_vec(), &mut last).await?;
        let mut silent: Vec<&HostName> = hosts.iter().filter(|host| !last.contains_key(*host)).collect();
        silent.retain(|host| self.state().forget(host));
        if silent.is_empty() {
            return Ok(last);
        }
        let says = format!("no new heartbeat can be read on {}", named(silent));
        if last.is_empty() && self.state().working.is_empty() {
            return Err(StepError::new(Cause::Gate, format!("{says}, and no other host is left")));
        }
        self.warn(format!("{says}; no gate waits for it")).await;
        Ok(last)
    }
}
