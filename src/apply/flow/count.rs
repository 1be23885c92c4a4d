//! What a run has cost: the heartbeats that were written during it, and what became of them.

use super::FlowWatch;
use super::state::SentHeartbeats;
use crate::apply::report::{HeartbeatReport, RunEnd};
use crate::apply::run::{EarlyEnd, Unmet, Wait};
use crate::apply::settings::UndoLog;
use crate::history::HeartbeatCount;
use crate::inventory::{HeartbeatArrivals, HeartbeatRange};
use crate::model::{HostName, named};
use crate::plan::StepId;
use std::collections::{BTreeMap, BTreeSet};
use tokio::time::{Duration, Instant, sleep};

/// How long an interrupted run may take for its count.
const AFTER_INTERRUPT: Duration = Duration::from_secs(5);

/// The heartbeats of each host.
type SentByHost = BTreeMap<HostName, Vec<SentHeartbeats>>;

impl FlowWatch<'_> {
    /// Reads where each host is in its count when the run begins.
    pub(crate) async fn begin_count(&self, undo_log: &UndoLog<'_>) {
        self.state().stopped = self.stopped_hosts();
        let records = undo_log.find(|_| !self.is_waived());
        records.iter().filter_map(|undo| undo.record.open_trial()).for_each(|trial| self.expect_hosts_of(trial));
        _ = self.run.unless_interrupted(EarlyEnd::AtInterrupt, self.read_last(&self.hosts())).await;
    }

    /// Counts the heartbeats of the run.
    pub(crate) async fn report(&self, end: &RunEnd) -> HeartbeatReport {
        let impatience = async {
            self.run.cancel.requested().await;
            sleep(AFTER_INTERRUPT).await;
            let count = HeartbeatCount { sent: self.sent_in_all(), ..HeartbeatCount::default() };
            HeartbeatReport { count, notes: vec!["the interrupt has ended their count".to_owned()] }
        };
        tokio::select! {
            biased;
            report = self.count_arrivals(end) => report,
            report = impatience => report,
        }
    }

    fn sent_in_all(&self) -> u64 {
        self.state().sent.values().flatten().map(|one| one.range.size()).fold(0, u64::saturating_add)
    }

    async fn count_arrivals(&self, end: &RunEnd) -> HeartbeatReport {
        let last = self.read_last(&self.hosts()).await.last;
        let sent = self.state().sent.clone();
        let mut count = HeartbeatCount { sent: self.sent_in_all(), ..HeartbeatCount::default() };
        let mut notes = Vec::new();
        match self.await_last(&sent, &self.recovering(end)).await {
            Ok(arrivals) => {
                let missing = missing(&sent, &arrivals);
                count.missing = Some(missing.values().copied().fold(0, u64::saturating_add));
                count.longest_delay = self.longest_delay(&sent, &arrivals).await;
                notes.extend((!missing.is_empty()).then(|| format!("missing from {}", named(missing.into_keys()))));
            }
            Err(why) => notes.push(format!("their arrival can't be read: {why}")),
        }
        // A count without some hosts does not show that a put-back has repaired the flow, so it closes no trial.
        let counts_all_hosts = last.len() == self.flow.senders.len();
        self.state().put_back.retain(|_| counts_all_hosts);
        let broken = self.state().broken_before();
        notes.extend((!broken.is_empty()).then(|| format!("before the run none arrived from {}", named(&broken))));
        let stopped = self.state().stopped.clone();
        notes.extend((!stopped.is_empty()).then(|| format!("not counted: {}, stopped on purpose", named(&stopped))));
        let is_unread = |host: &&HostName| !last.contains_key(*host) && !stopped.contains(*host);
        let unread: Vec<_> = self.flow.senders.keys().copied().filter(is_unread).collect();
        notes.extend((!unread.is_empty()).then(|| format!("the last one can't be read on {}", named(unread))));
        HeartbeatReport { count, notes }
    }

    /// The hosts whose heartbeats are expected to arrive again, however long the flow takes to recover.
    fn recovering(&self, end: &RunEnd) -> BTreeSet<HostName> {
        let is_back = !self.run.state().rolled_back.is_empty() || !self.state().put_back.is_empty();
        let may_recover = !self.run.plan.has_stops() && (*end == RunEnd::Done || is_back);
        if may_recover { self.state().expected.clone() } else { BTreeSet::new() }
    }

    /// Waits for the heartbeats that are on their way, at most for the limit of the flow. Unless the last one of a
    /// recovering host is among them, the wait ends when none has arrived for the time after which they are late.
    async fn await_last(
        &self,
        sent: &SentByHost,
        recovering: &BTreeSet<HostName>,
    ) -> Result<HeartbeatArrivals, String> {
        let step = StepId("count heartbeats".to_owned());
        let wait = Wait { ends: EarlyEnd::AtInterrupt, finishes_check: true, ..self.wait(&step, self.subject()) };
        let ranges: Vec<HeartbeatRange> = sent.values().flatten().map(|one| one.range.clone()).collect();
        let (mut advanced, mut fewest, mut answer) = (Instant::now(), u64::MAX, Err(String::new()));
        let check = async || {
            let asked = Instant::now();
            answer = self.arrived(&ranges).await;
            let (unmet, is_recovering) = match &answer {
                Ok(arrivals) => {
                    let missing = missing(sent, arrivals);
                    let left = missing.values().copied().fold(0, u64::saturating_add);
                    if left < fewest {
                        (advanced, fewest) = (asked, left);
                    }
                    let is_behind = |one: &SentHeartbeats| arrivals.newest(&one.range.series) < one.range.last;
                    let lacks_last = |host: &HostName| sent.get(host).and_then(|all| all.last()).is_some_and(is_behind);
                    let is_recovering = missing.keys().any(|host| recovering.contains(*host) && lacks_last(host));
                    (Unmet::not_yet(format!("{left} missing from {}", named(missing.into_keys()))), is_recovering)
                }
                Err(why) => (Unmet::unanswered(why), !recovering.is_empty()),
            };
            if fewest == 0 || (!is_recovering && asked >= advanced + self.flow.late) { Ok(()) } else { Err(unmet) }
        };
        // However the wait ends, the report has the last answer.
        _ = self.run.wait_for(&wait, check).await;
        answer
    }

    /// One request serves the hosts whose clocks agree to the second.
    async fn longest_delay(&self, sent: &SentByHost, arrivals: &HeartbeatArrivals) -> Option<u64> {
        let mut by_clock: BTreeMap<i64, Vec<HeartbeatRange>> = BTreeMap::new();
        for one in sent.values().flatten().filter(|one| arrivals.by_series.contains_key(&one.range.series)) {
            by_clock.entry(one.clock_ahead.saturating_add(500).div_euclid(1000)).or_default().push(one.range.clone());
        }
        let mut longest = None;
        for (seconds_ahead, ranges) in by_clock {
            let difference = self.heartbeats().ok()?.longest_delay(&self.flow, &ranges).await.ok()?;
            let corrected = |difference| arrivals.corrected(difference, seconds_ahead.saturating_mul(1000));
            longest = longest.max(difference.map(corrected));
        }
        longest
    }
}

/// How many heartbeats have not arrived, for each host that has such.
fn missing<'s>(sent: &'s SentByHost, arrivals: &HeartbeatArrivals) -> BTreeMap<&'s HostName, u64> {
    let lacking =
        |all: &[SentHeartbeats]| all.iter().map(|one| arrivals.lacking(&one.range)).fold(0, u64::saturating_add);
    sent.iter().map(|(host, all)| (host, lacking(all))).filter(|(_, lacking)| *lacking > 0).collect()
}
