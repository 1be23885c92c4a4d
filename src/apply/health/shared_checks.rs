//! Rolls that wait for the same question share its checks. Otherwise each of the 30 rolls of a wave would ask all members
//! five times a second.

use crate::apply::run::locked;
use crate::host::Question;
use crate::inventory::Verdict;
use crate::model::InstanceId;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use tokio::time::Instant;

/// How long after its end a check answers other rolls. It is half the interval of a gate, so two answers in a row are apart.
const SHARED_FOR: Duration = Duration::from_millis(100);

/// The questions that rolls wait for.
#[derive(Default)]
pub(super) struct SharedChecks(Mutex<Vec<Weak<SharedCheck>>>);

/// A question, and how it is asked.
#[derive(PartialEq, Eq)]
pub(super) struct AwaitedQuestion {
    pub(super) question: Question,
    /// Whether a sample of the instances may answer it.
    pub(super) takes_sample: bool,
}

/// The checks of one question.
struct SharedCheck {
    awaited: AwaitedQuestion,
    /// The instances whose rolls wait for it.
    waiting: Mutex<BTreeSet<InstanceId>>,
    /// How many checks have begun.
    begun: AtomicU64,
    /// Locked during a check.
    last: tokio::sync::Mutex<Option<EndedCheck>>,
}

struct EndedCheck {
    number: u64,
    ended: Instant,
    verdict: Verdict,
}

/// One roll's part in the checks of a question.
pub(crate) struct CheckShare {
    instance: InstanceId,
    check: Arc<SharedCheck>,
    /// The number of the last check that began before this roll was waiting.
    since: u64,
    /// The number of the check that gave the last answer.
    answered_by: AtomicU64,
}

impl SharedChecks {
    /// Adds the roll of an instance to those that wait for a question.
    pub(super) fn join(&self, instance: &InstanceId, awaited: AwaitedQuestion) -> CheckShare {
        let mut checks = locked(&self.0);
        checks.retain(|check| check.strong_count() > 0);
        let known = checks.iter().filter_map(Weak::upgrade).find(|check| check.awaited == awaited);
        let check = known.unwrap_or_else(|| {
            let (waiting, begun, last) = Default::default();
            let check = Arc::new(SharedCheck { awaited, waiting, begun, last });
            checks.push(Arc::downgrade(&check));
            check
        });
        locked(&check.waiting).insert(instance.clone());
        let since = check.begun.load(Ordering::Relaxed);
        CheckShare { instance: instance.clone(), check, since, answered_by: AtomicU64::new(0) }
    }
}

impl CheckShare {
    pub(super) fn awaited(&self) -> &AwaitedQuestion {
        &self.check.awaited
    }

    /// The verdict of a check that another roll has just made, or else of `ask`, which gets the instances that wait.
    pub(super) async fn verdict<F: Future<Output = Verdict>>(
        &self,
        ask: impl FnOnce(BTreeSet<InstanceId>) -> F,
    ) -> Verdict {
        let mut last = self.check.last.lock().await;
        if let Some(ended) = last.as_ref().filter(|ended| self.is_answered_by(ended)) {
            self.answered_by.store(ended.number, Ordering::Relaxed);
            return ended.verdict.clone();
        }
        let number = self.check.begun.fetch_add(1, Ordering::Relaxed) + 1;
        let waiting = locked(&self.check.waiting).clone();
        let verdict = ask(waiting).await;
        self.answered_by.store(number, Ordering::Relaxed);
        *last = Some(EndedCheck { number, ended: Instant::now(), verdict: verdict.clone() });
        verdict
    }

    /// A check from before this roll was waiting can only say that it has to wait.
    fn is_answered_by(&self, check: &EndedCheck) -> bool {
        let is_news = check.number > self.answered_by.load(Ordering::Relaxed) && check.ended.elapsed() < SHARED_FOR;
        is_news && (check.number > self.since || !check.verdict.holds())
    }
}

impl Drop for CheckShare {
    fn drop(&mut self) {
        locked(&self.check.waiting).remove(&self.instance);
    }
}

#[cfg(test)]
mod tests {
    use super::{AwaitedQuestion, CheckShare, Question, SHARED_FOR, SharedChecks, Verdict};
    use crate::model::{HostName, InstanceId, RoleId};

    fn join(checks: &SharedChecks, host: &str) -> CheckShare {
        let id = |host| InstanceId::new(RoleId::new("cache").unwrap(), HostName::new(host).unwrap());
        checks.join(&id(host), AwaitedQuestion { question: Question::Ready(id("any")), takes_sample: false })
    }

    /// The name of the check that answers; a new one has this name and this verdict.
    async fn answer(share: &CheckShare, name: &str, holds: bool) -> String {
        share.verdict(|_| async { Verdict::known(holds, name.to_owned()) }).await.says
    }

    #[tokio::test(start_paused = true)]
    async fn a_fresh_check_answers_each_waiting_roll_once() {
        let checks = SharedChecks::default();
        let [one, two, three] = ["a", "b", "c"].map(|host| join(&checks, host));
        assert_eq!(answer(&one, "first", true).await, "first");
        assert_eq!(answer(&two, "unused", true).await, "first");
        assert_eq!(answer(&two, "second", true).await, "second");
        tokio::time::advance(SHARED_FOR).await;
        assert_eq!(answer(&three, "third", true).await, "third");
    }

    #[tokio::test(start_paused = true)]
    async fn an_earlier_check_holds_a_roll_back_and_never_lets_it_pass() {
        let checks = SharedChecks::default();
        let one = join(&checks, "a");
        answer(&one, "fails", false).await;
        assert_eq!(answer(&join(&checks, "b"), "unused", true).await, "fails");
        answer(&one, "holds", true).await;
        assert_eq!(answer(&join(&checks, "c"), "its own", true).await, "its own");
    }
}
