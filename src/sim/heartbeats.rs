//! Heartbeats in memory. They wait while a service on their way does not serve, and while a fault holds them back.

use super::SimCluster;
use super::faults::{FlowCause, FlowFault, FlowPart, ReadTarget};
use super::sim_flow::{HeartbeatFate, SimHeartbeat, millis};
use super::world::SimWorld;
use crate::desired::{HeartbeatFlow, HeartbeatSender};
use crate::host::Heartbeats;
use crate::inventory::{ArrivedHeartbeats, HeartbeatArrivals, HeartbeatRange, WrittenHeartbeat};
use crate::model::{HostName, InstanceId};
use async_trait::async_trait;
use std::collections::BTreeSet;

/// How many large heartbeats a burst has.
const BURST: u64 = 6;

/// The time at which the platform was made, so that no clock is before 1970.
const EPOCH: u64 = 1_767_225_600_000;

/// How often the flow moves at most, in milliseconds.
const MOVES_EVERY: u64 = 200;

impl SimWorld {
    fn clock(&self) -> u64 {
        EPOCH + millis(self.age())
    }

    fn clock_ahead(&self, host: &HostName) -> i64 {
        self.faults.clock_ahead.get(host).copied().unwrap_or(0)
    }

    /// Writes and delivers the heartbeats up to now.
    pub(super) fn move_flow(&mut self) {
        let now = self.clock();
        if self.flow.senders.is_empty() || now < self.flow.moved_at + MOVES_EVERY {
            return;
        }
        let ready = self.ready();
        let is_open = self.all_services_serve(&ready);
        let faults: Vec<FlowFault> = self.faults.flow.iter().filter(|fault| self.acts(&fault.cause)).cloned().collect();
        let pause = millis(self.faults.slow_flow);
        for (host, (writer, carrier)) in self.flow.senders.clone() {
            if self.process(&writer).is_some() {
                self.flow.write(&host, now);
            }
            let Some(series) = self.flow.present(&host).filter(|_| is_open && ready.contains(&carrier)) else {
                continue;
            };
            for (number, one) in (1..).zip(&mut series.heartbeats).filter(|(_, one)| one.fate == HeartbeatFate::Waits) {
                let hits = |fault: &&FlowFault| match &fault.part {
                    FlowPart::All => true,
                    FlowPart::Host(only) => *only == host,
                    FlowPart::OneIn(parts) => u64::is_multiple_of(number, *parts),
                    FlowPart::Large => one.is_large,
                };
                match faults.iter().find(hits) {
                    Some(fault) if fault.drops => one.fate = HeartbeatFate::Dropped,
                    None if now >= series.last_arrival + pause => {
                        (one.fate, series.last_arrival) = (HeartbeatFate::Arrived(now), now);
                    }
                    _ => {}
                }
            }
        }
        self.flow.moved_at = now;
    }

    fn all_services_serve(&self, ready: &BTreeSet<InstanceId>) -> bool {
        let serving: BTreeSet<_> = ready.iter().filter_map(|id| Some(&self.members.get(id)?.service)).collect();
        self.members.values().all(|member| !member.declared || serving.contains(&member.service))
    }

    fn acts(&self, cause: &FlowCause) -> bool {
        match cause {
            FlowCause::Always => true,
            FlowCause::Generation(content) => {
                self.members.keys().any(|id| self.process(id).is_some_and(|process| process.content == *content))
            }
            FlowCause::Setting(value) => {
                self.settings.values().chain(self.own_settings.values()).any(|set| set == value)
            }
        }
    }

    fn last_heartbeat(&mut self, host: &HostName) -> Result<WrittenHeartbeat, String> {
        let (now, clock_ahead) = (self.clock(), self.clock_ahead(host));
        if self.is_unreachable(host) {
            return Err(format!("{host} can't be reached"));
        }
        let series = self.flow.present(host).ok_or("it has written no heartbeat")?;
        let time = series.heartbeats.last().ok_or("it has written no heartbeat")?.written;
        Ok(WrittenHeartbeat {
            series: series.name.clone(),
            number: series.heartbeats.len() as u64,
            time: time.saturating_add_signed(clock_ahead),
            clock: now.saturating_add_signed(clock_ahead),
            clock_ahead,
        })
    }
}

impl SimCluster {
    /// A host loses its heartbeats, and counts from 1 again.
    pub fn purge_heartbeats(&self, host: &HostName) {
        self.world().settled().flow.begin_series(host);
    }

    /// How many heartbeats all hosts have written, and how many of them were dropped.
    pub fn heartbeat_totals(&self) -> (u64, u64) {
        let mut world = self.world();
        let all = world.settled().flow.series.values().flatten().flat_map(|series| &series.heartbeats);
        all.fold((0, 0), |(written, dropped), one| {
            (written + 1, dropped + u64::from(one.fate == HeartbeatFate::Dropped))
        })
    }
}

#[async_trait]
impl Heartbeats for SimCluster {
    async fn written(&self, writer: &InstanceId) -> Result<WrittenHeartbeat, String> {
        self.read_begins(ReadTarget::Written(writer.host.clone())).await?;
        self.world().settled().last_heartbeat(&writer.host)
    }

    async fn burst(&self, sender: &HeartbeatSender<'_>) -> Result<WrittenHeartbeat, String> {
        self.read_begins(ReadTarget::Written(sender.writer.id.host.clone())).await?;
        let (mut world, writer) = (self.world(), &sender.writer.id);
        let written = world.settled().clock();
        if let Some(series) = world.flow.present(&writer.host) {
            let new = |number| SimHeartbeat { written, is_large: number < BURST, fate: HeartbeatFate::Waits };
            series.heartbeats.extend((0..=BURST).map(new));
        }
        world.last_heartbeat(&writer.host)
    }

    async fn arrived(&self, _: &HeartbeatFlow<'_>, ranges: &[HeartbeatRange]) -> Result<HeartbeatArrivals, String> {
        self.read_begins(ReadTarget::Arrived).await?;
        let mut world = self.world();
        let world = &*world.settled();
        let row = |range: &HeartbeatRange| {
            let (host, newest, written, _) = world.flow.arrived(range).last()?;
            let arrived = world.flow.arrived(range).map(|(.., arrived)| arrived).max()?;
            let (series, count) = (range.series.clone(), world.flow.arrived(range).count() as u64);
            let written = written.saturating_add_signed(world.clock_ahead(host));
            Some((series.clone(), ArrivedHeartbeats { series, count, newest, written, arrived }))
        };
        Ok(HeartbeatArrivals { by_series: ranges.iter().filter_map(row).collect(), clock_ahead: 0 })
    }

    async fn longest_delay(&self, _: &HeartbeatFlow<'_>, ranges: &[HeartbeatRange]) -> Result<Option<i64>, String> {
        let world = self.world();
        let all = ranges.iter().flat_map(|range| world.flow.arrived(range));
        Ok(all
            .filter_map(|(host, _, written, at)| Some(at.checked_signed_diff(written)? - world.clock_ahead(host)))
            .max())
    }
}
