//! Probes for which the answer of one instance is enough: which one is asked, and when another one is asked too.

use super::answer::ProbeError;
use super::judge;
use super::reply::Reply;
use super::request::ProbeRequest;
use super::scope::{NO_INSTANCE, ProbeResult, ProbeScope};
use super::traffic::{Traffic, TrafficWatch};
use crate::desired::Instance;
use crate::model::Probe;
use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt as _};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// When an instance has not answered for this long, the next one is probed too, if the probe changes nothing.
const PATIENCE: Duration = Duration::from_millis(1500);

/// Each further instance that has accepted the request makes that time so many times longer: they may all be at work on it.
const PATIENCE_GROWTH: u32 = 3;

/// After so many instances that took a request and did not answer in time, the others are not asked: they are all busy then,
/// and each would add its time limit.
const MOST_SLOW_READS: usize = 5;
const MOST_SLOW_CHANGES: usize = 2;

/// The same for answers that are too large: the others would send as much.
const MOST_TOO_LARGE: usize = 2;

/// The requests of one probe.
#[derive(Default)]
struct ProbeAttempts<'a> {
    open: Vec<(&'a Instance, TrafficWatch)>,
    failures: Vec<Reply<'a>>,
    slow: usize,
}

impl<'a> ProbeAttempts<'a> {
    /// How many open requests have come this far.
    fn count_open(&self, has_come: fn(&Traffic) -> bool) -> usize {
        self.open.iter().filter(|(_, watch)| watch.get().is_some_and(|traffic| has_come(traffic))).count()
    }

    /// Whether the next instance is asked, so long after the last one.
    fn wants_another(&self, waited: Duration) -> bool {
        let further = self.count_open(Traffic::is_connected).saturating_sub(1);
        let patience = (0..further).fold(PATIENCE, |patience, _| patience.saturating_mul(PATIENCE_GROWTH));
        self.count_open(Traffic::is_large) == 0 && waited >= patience
    }

    fn is_hopeless(&self, only_reads: bool) -> bool {
        self.slow >= if only_reads { MOST_SLOW_READS } else { MOST_SLOW_CHANGES }
            || self.failures.iter().filter(|reply| reply.is_too_large()).count() >= MOST_TOO_LARGE
    }

    fn failed(&mut self, reply: Reply<'a>, only_reads: bool) {
        let connected_before = self.count_open(Traffic::is_connected);
        self.open.retain(|(instance, _)| instance.id != reply.instance.id);
        // A host that can't be reached is not busy.
        let was_connected = self.count_open(Traffic::is_connected) < connected_before;
        if matches!(reply.outcome, Err(ProbeError::TooLong(_))) && (was_connected || !only_reads) {
            self.slow += 1;
        }
        self.failures.push(reply);
    }
}

impl<'a> ProbeScope<'a> {
    /// Judges one answer in place of those of all members. The instance that became ready last is asked first: it has read
    /// the state of its service after its own restart, and another one may not have heard of that restart yet.
    pub(super) async fn judge_latest(&self, probe: &Probe) -> ProbeResult {
        let mut members = self.members_that_count();
        if members.is_empty() && !self.members.is_empty() {
            return ProbeResult::holds("");
        }
        members.sort_by_key(|member| self.latest.is_none_or(|latest| latest.id != member.id));
        self.judge_first(probe, &members).await
    }

    /// Judges the answer of the first of these instances that gives one. After HTTP 5xx or 429 the next one is probed; if
    /// none does better, the error counts. A question that none answers goes to removed instances.
    pub(super) async fn judge_first(&self, probe: &Probe, instances: &[&'a Instance]) -> ProbeResult {
        let mut failures = match self.first_answer(probe, instances).await {
            Ok(reply) => return self.judge_reply(probe, &reply),
            Err(failures) => failures,
        };
        // A silent instance might have given the answer, so it decides before one that is down.
        failures.sort_by_key(|reply| (!reply.is_too_large(), !reply.is_unknown(), reply.instance.id.clone()));
        if let Some(reply) = failures.iter().find(|reply| reply.outcome.is_ok()) {
            return self.judge_reply(probe, reply);
        }
        let Some(first) = failures.first() else { return ProbeResult::failed(NO_INSTANCE) };
        if ProbeRequest::only_reads(probe) && !first.is_too_large() {
            let leaving: Vec<_> = self.leaving.iter().copied().filter(|one| one.is_probed_by(probe)).collect();
            if let Ok(reply) = self.first_answer(probe, &leaving).await {
                return self.judge_reply(probe, &reply);
            }
        }
        ProbeResult::unanswered(first, &judge::and_more(&first.long(), failures.len()))
    }

    /// The first answer of an instance that can serve, or else the replies of these instances. A request that changes
    /// something is sent to one at a time.
    async fn first_answer(&self, probe: &Probe, instances: &[&'a Instance]) -> Result<Reply<'a>, Vec<Reply<'a>>> {
        let only_reads = ProbeRequest::only_reads(probe);
        let mut waiting = instances.to_vec();
        waiting.sort_by_key(|instance| self.source.is_late(&instance.id));
        let mut waiting = waiting.into_iter();
        let mut requests: FuturesUnordered<BoxFuture<'_, Reply<'a>>> = FuturesUnordered::new();
        let mut attempts = ProbeAttempts::default();
        let (mut asked_at, mut waited) = (Instant::now(), Duration::ZERO);
        loop {
            if (requests.is_empty() || attempts.wants_another(waited))
                && !attempts.is_hopeless(only_reads)
                && let Some(instance) = waiting.next()
            {
                let watch = TrafficWatch::default();
                attempts.open.push((instance, TrafficWatch::clone(&watch)));
                requests.push(Box::pin(self.send_watched(probe, instance, watch)));
                (asked_at, waited) = (Instant::now(), Duration::ZERO);
            }
            if requests.is_empty() {
                return Err(attempts.failures);
            }
            tokio::select! {
                biased;
                Some(reply) = requests.next() => match &reply.outcome {
                    Ok(answer) if !answer.is_unavailable() => {
                        let earlier = attempts.open.iter().take_while(|(one, _)| one.id != reply.instance.id);
                        earlier.for_each(|(instance, _)| self.source.note_late(&instance.id));
                        return Ok(reply);
                    }
                    _ => attempts.failed(reply, only_reads),
                },
                () = sleep_until(asked_at + waited + PATIENCE), if only_reads => waited += PATIENCE,
            }
        }
    }
}
