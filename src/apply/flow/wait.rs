//! Waits until heartbeats have arrived. It compares numbers, so no clock matters. A backlog that shrinks is progress.

use super::FlowWatch;
use crate::apply::report::{Cause, StepError, seconds};
use crate::apply::run::{Unmet, Wait};
use crate::inventory::{HeartbeatArrivals, HeartbeatRange, WrittenHeartbeat};
use crate::model::{HostName, named};
use futures::future::join_all;
use std::collections::BTreeMap;

/// How many hosts write a burst. One would do, but its own lines may take turns with its heartbeats.
const BURSTS: usize = 2;

/// Heartbeats of one host that must arrive.
#[derive(Debug, Clone)]
pub(super) struct AwaitedHeartbeats {
    /// The last one of them. It may not be written yet.
    pub(super) last: WrittenHeartbeat,
    pub(super) first: u64,
    /// Whether each one must arrive. Otherwise the last one, or any later one, is enough.
    pub(super) needs_each: bool,
}

impl AwaitedHeartbeats {
    /// Those from `first` to the next one that the host writes.
    pub(super) fn up_to_next(first: u64, last: &WrittenHeartbeat, needs_each: bool) -> Self {
        Self { last: WrittenHeartbeat { number: last.number + 1, ..last.clone() }, first, needs_each }
    }

    pub(super) fn range(&self) -> HeartbeatRange {
        self.last.range(self.first, if self.needs_each { self.last.number } else { WrittenHeartbeat::HIGHEST })
    }

    /// How many have yet to arrive.
    pub(super) fn left(&self, arrivals: &HeartbeatArrivals) -> u64 {
        if self.needs_each {
            return arrivals.lacking(&self.range());
        }
        self.last.number.saturating_sub(arrivals.newest(&self.last.series).max(self.first.saturating_sub(1)))
    }
}

/// The heartbeats that one wait is about.
#[derive(Debug, Default)]
pub(super) struct HeartbeatDemand {
    pub(super) by_host: BTreeMap<HostName, AwaitedHeartbeats>,
    /// Those of one host are enough.
    pub(super) takes_any: bool,
}

impl HeartbeatDemand {
    /// What each host has left; empty if the demand is met.
    fn left(&self, arrivals: &HeartbeatArrivals) -> BTreeMap<&HostName, u64> {
        let left = self.by_host.iter().map(|(host, awaited)| (host, awaited.left(arrivals)));
        let left: BTreeMap<_, _> = left.filter(|(_, left)| *left > 0).collect();
        if self.takes_any && left.len() < self.by_host.len() { BTreeMap::new() } else { left }
    }
}

impl FlowWatch<'_> {
    /// Lets the first hosts of a demand write a burst, and adds it to the demand. An error if none can, although one could
    /// earlier in the run.
    pub(super) async fn add_bursts(&self, wait: &Wait<'_>, demand: &mut HeartbeatDemand) -> Result<(), StepError> {
        let bursts = join_all(demand.by_host.keys().take(BURSTS).map(|host| self.burst(host)));
        let bursts = self.run.unless_interrupted(wait.ends, bursts).await?;
        let has_burst = bursts.iter().any(Result::is_ok);
        self.state().has_burst |= has_burst;
        for ((host, awaited), burst) in demand.by_host.iter_mut().zip(bursts) {
            match burst {
                Ok(last) if last.series == awaited.last.series => {
                    awaited.last.number = awaited.last.number.max(last.number);
                }
                Err(why) if !has_burst && self.state().has_burst => {
                    return Err(StepError::new(Cause::Gate, format!("{host} has written no burst: {why}")));
                }
                _ => self.warn(format!("{host} has written no burst, so a limit of size may go unnoticed")).await,
            }
        }
        Ok(())
    }

    /// Fails unless a demand is met, apart from hosts that are lost during the wait. Notes the hosts that work.
    pub(super) async fn insist_on(&self, wait: &Wait<'_>, demand: HeartbeatDemand) -> Result<(), StepError> {
        let mut arrivals = HeartbeatArrivals::default();
        let result = self.await_demand(wait, &demand, &mut arrivals).await;
        let lacking: Vec<HostName> = demand.left(&arrivals).into_keys().cloned().collect();
        for (host, awaited) in demand.by_host.into_iter().filter(|(_, awaited)| awaited.left(&arrivals) == 0) {
            self.state().confirm(&host, awaited.last);
        }
        let has_expired = result.as_ref().is_err_and(|trouble| trouble.expiry.is_some());
        if has_expired && self.read_writing(wait, &lacking).await.is_ok_and(|writing| writing.is_empty()) {
            // Without a host that works, nothing has shown that lines arrive.
            return if self.state().working.is_empty() { result } else { Ok(()) };
        }
        result
    }

    /// Waits until a demand is met. `arrivals` gets the last answer of the store, however the wait ends.
    pub(super) async fn await_demand(
        &self,
        wait: &Wait<'_>,
        demand: &HeartbeatDemand,
        arrivals: &mut HeartbeatArrivals,
    ) -> Result<(), StepError> {
        let ranges: Vec<HeartbeatRange> = demand.by_host.values().map(AwaitedHeartbeats::range).collect();
        let check = async || {
            *arrivals = self.arrived(&ranges).await.map_err(|why| unread_store(&why))?;
            let left = demand.left(arrivals);
            let says = match left.values().copied().fold(0, u64::saturating_add) {
                0 => return Ok(()),
                1 => format!("1 heartbeat is missing from {}", named(left.keys().copied())),
                total => format!("{total} heartbeats are missing from {}", named(left.keys().copied())),
            };
            Err(Unmet::with_work(says, "heartbeat", left.iter().map(|(host, left)| (host.to_string(), *left))))
        };
        self.run.wait_for(wait, check).await
    }

    /// Words the failure of a gate. `when` follows "lines do not arrive".
    pub(super) fn explained(&self, trouble: StepError, wait: &Wait<'_>, when: &str) -> StepError {
        if trouble.cause != Cause::Gate {
            return trouble;
        }
        let (finding, help) = if trouble.has_expired_with_answer() {
            ("lines do not arrive", "if that is intended")
        } else {
            ("it is unknown whether lines arrive", "to go on without that")
        };
        let mut trouble = trouble.expired_as(|says| format!("{says}, and no progress for {}", seconds(wait.within)));
        // The heartbeats that get past a fault look like progress, and do not show that the others are only slow.
        if let Some(expiry) = &mut trouble.expiry {
            expiry.has_advanced = false;
        }
        let waiver = self.flow.service.module.heartbeats_waiver();
        StepError {
            why: format!("{finding} {when}: {} ({help}: --waive {waiver}=REASON)", trouble.why),
            answer: None,
            ..trouble
        }
    }
}

pub(super) fn unread_store(why: &str) -> Unmet {
    Unmet::unanswered(format!("the arrival of heartbeats can't be read: {why}"))
}
