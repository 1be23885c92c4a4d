//! Waits until heartbeats have arrived. It compares numbers, so no clock matters. A backlog that shrinks is progress.

use super::collect_report::seconds;
use super::flow_watch::{FlowWatch, LastHeartbeats, named};
use super::gate::Wait;
use super::progress_watch::ProgressWatch;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use crate::host::WorkLeft;
use crate::inventory::{HeartbeatArrivals, HeartbeatRange, WrittenHeartbeat};
use crate::model::HostName;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// How often the store is asked.
pub(super) const ASK_EVERY: Duration = Duration::from_secs(1);

/// What a wait says that it waits until.
pub(super) const ARRIVE: &str = "heartbeats arrive";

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

/// How a wait has ended.
pub(super) struct WaitEnd {
    /// The last answer of the store.
    pub(super) arrivals: HeartbeatArrivals,
    /// Why the demand is not met; `None` if it is.
    pub(super) unmet: Option<String>,
}

impl FlowWatch<'_> {
    /// Lets the first hosts of a demand write a burst, and adds it to the demand.
    pub(super) async fn add_bursts(&self, demand: &mut HeartbeatDemand) {
        let hosts: Vec<HostName> = demand.by_host.keys().take(BURSTS).cloned().collect();
        let after: LastHeartbeats = self.read_after_burst(&hosts).await;
        for host in &hosts {
            match demand.by_host.get_mut(host).zip(after.get(host)) {
                Some((awaited, last)) if last.series == awaited.last.series => {
                    awaited.last.number = awaited.last.number.max(last.number);
                }
                _ => self.warn(format!("{host} has written no burst, so a limit of size may go unnoticed")).await,
            }
        }
    }

    /// The last heartbeat of those hosts that still write some. Gates stop waiting for the others: only a change of the
    /// writer itself is to blame for a host that writes nothing.
    pub(super) async fn read_writing(&self, hosts: &[HostName], changed: &EventSubject) -> LastHeartbeats {
        let is_changed = |host: &HostName| {
            self.flow.senders.get(host).is_some_and(|one| *changed == EventSubject::Instance(one.writer.id.clone()))
        };
        let mut last = self.read_last(hosts).await;
        last.retain(|host, last| is_changed(host) || !self.flow.is_late(last.age_of(last.time)));
        let mut silent: Vec<&HostName> = hosts.iter().filter(|host| !last.contains_key(*host)).collect();
        silent.retain(|host| self.run.state().flow.forget(host));
        if !silent.is_empty() {
            self.warn(format!("no new heartbeat can be read on {}; no gate waits for it", named(silent))).await;
        }
        last
    }

    /// Fails unless a demand is met, apart from hosts that are lost during the wait. `when` follows "lines do not arrive".
    pub(super) async fn insist_on(
        &self,
        wait: &Wait<'_>,
        demand: &HeartbeatDemand,
        when: &str,
    ) -> Result<HeartbeatArrivals, StepError> {
        let WaitEnd { arrivals, unmet } = self.await_demand(wait, demand).await?;
        let Some(why) = unmet else { return Ok(arrivals) };
        let lacking: Vec<HostName> = demand.left(&arrivals).into_keys().cloned().collect();
        if self.read_writing(&lacking, &wait.subject).await.is_empty() {
            return Ok(arrivals);
        }
        let help = format!("if that is intended: --waive {}=REASON", self.flow.service.module.heartbeats_waiver());
        Err(StepError::new(Cause::Gate, format!("lines do not arrive {when}: {why} ({help})")))
    }

    /// Waits until a demand is met, or the limit passes without progress. An error only if the run ends.
    pub(super) async fn await_demand(&self, wait: &Wait<'_>, demand: &HeartbeatDemand) -> Result<WaitEnd, StepError> {
        let wait = &Wait { ends_when_halting: true, ..wait.clone() };
        let ranges: Vec<HeartbeatRange> = demand.by_host.values().map(AwaitedHeartbeats::range).collect();
        let began = Instant::now();
        let mut watch = ProgressWatch::new(began, wait.within);
        let mut arrivals = HeartbeatArrivals::default();
        loop {
            let asked = Instant::now();
            let answer = self.run.unless_interrupted(wait, self.arrived(&ranges)).await?;
            let failure = answer.map(|answer| arrivals = answer).err();
            let left = demand.left(&arrivals);
            if left.is_empty() {
                return Ok(WaitEnd { arrivals, unmet: None });
            }
            let says = match failure {
                Some(why) => format!("the arrival of heartbeats can't be read: {why}"),
                None => match left.values().copied().fold(0, u64::saturating_add) {
                    1 => format!("1 heartbeat is missing from {}", named(left.keys().copied())),
                    total => format!("{total} heartbeats are missing from {}", named(left.keys().copied())),
                },
            };
            let mut work = WorkLeft::default();
            work.add("heartbeat", left.iter().map(|(host, left)| (host.to_string(), *left)));
            watch.see(work, asked, Instant::now());
            if asked >= watch.deadline() {
                let unmet = format!("{says}, and no progress for {}", seconds(wait.within));
                return Ok(WaitEnd { arrivals, unmet: Some(unmet) });
            }
            self.run.locks_held().await?;
            if self.run.is_halting() {
                return Err(StepError::new(Cause::Halted, "the run ends"));
            }
            self.run.tell_progress(wait, says, began.elapsed(), watch.report(Instant::now())).await;
            let next_check = wait.next_check(asked, ASK_EVERY).min(watch.deadline());
            self.run.unless_interrupted(wait, sleep_until(next_check)).await?;
        }
    }
}
