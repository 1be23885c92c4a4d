//! Many questions for one plan: they take turns, each has its own time, and one without an answer is asked again.

use crate::host::{Question, Services};
use crate::inventory::Verdict;
use futures::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout};

/// How many questions are open at the same time. With all of them at once, a busy machine would answer each one late.
pub(super) const QUESTIONS: usize = 24;

/// How often a question is asked at most.
const TRIES: usize = 3;

/// No question gets a turn after this time, however many instances hang: an operator waits for the plan.
pub(super) const LAST_TURN: Duration = Duration::from_mins(1);

/// The limit of a later try to read a setting: the longest timeout of such a read in the built-in modules.
pub(super) const SLOW_READ: Duration = Duration::from_mins(1);

/// How long a failure must last to count as evidence, and how often it is checked meanwhile. A voter that wakes from a pause
/// needs some seconds to find its leader.
const LASTING: Duration = Duration::from_secs(10);
const RECHECK_EVERY: Duration = Duration::from_secs(2);

pub(super) struct Questioning<'a> {
    services: &'a dyn Services,
    /// A look keeps its failures, too. So the first tries of all questions share one, the second tries another.
    looks: [Option<Arc<dyn Services>>; TRIES],
    /// The limit of one try, from its turn.
    within: Duration,
    last_turn: Instant,
    turns: Semaphore,
}

impl<'a> Questioning<'a> {
    pub(super) fn new(services: &'a dyn Services, within: Duration) -> Self {
        let looks = std::array::from_fn(|_| services.for_one_look());
        Self { services, looks, within, last_turn: Instant::now() + LAST_TURN, turns: Semaphore::new(QUESTIONS) }
    }

    /// Without the answers so far.
    pub(super) fn anew(&self) -> Self {
        Self::new(self.services, self.within)
    }

    /// Whether every new answer to a question fails, for some seconds.
    pub(super) async fn keeps_failing(&self, question: &Question) -> bool {
        let until = Instant::now() + LASTING;
        while Instant::now() < until {
            sleep(RECHECK_EVERY).await;
            let _turn = self.turns.acquire().await;
            if !timeout(self.within, self.services.ask(question)).await.is_ok_and(|verdict| verdict.fails()) {
                return false;
            }
        }
        true
    }

    /// Asks until there is an answer.
    pub(super) async fn ask(&self, question: &Question) -> Verdict {
        let verdict = self.until(|services| services.ask(question), |verdict| !verdict.is_unanswered()).await;
        verdict.unwrap_or_else(Verdict::unanswered)
    }

    /// Asks again after a failure, too: a tunnel that breaks looks like an instance that closes the connection.
    pub(super) async fn confirm(&self, question: &Question) -> Verdict {
        let is_final = |verdict: &Verdict| !verdict.is_unanswered() && !verdict.fails();
        self.until(|services| services.ask(question), is_final).await.unwrap_or_else(Verdict::unanswered)
    }

    /// The first final answer, or else the result of the last try. `Err` says why that had no answer.
    pub(super) async fn until<'s, T>(
        &'s self,
        request: impl Fn(&'s dyn Services) -> BoxFuture<'s, T>,
        is_final: impl Fn(&T) -> bool,
    ) -> Result<T, String> {
        self.tries(request, is_final, self.within).await
    }

    /// Reads a setting. That may start a slow tool, and the plan needs the value, so later tries get more time.
    pub(super) async fn read<'s, T>(
        &'s self,
        request: impl Fn(&'s dyn Services) -> BoxFuture<'s, Result<T, String>>,
    ) -> Result<T, String> {
        self.tries(request, Result::is_ok, SLOW_READ.max(self.within)).await?
    }

    async fn tries<'s, T>(
        &'s self,
        request: impl Fn(&'s dyn Services) -> BoxFuture<'s, T>,
        is_final: impl Fn(&T) -> bool,
        later_within: Duration,
    ) -> Result<T, String> {
        let mut result = Err(format!("not asked: other questions took more than {} s", LAST_TURN.as_secs()));
        let mut spent = Duration::ZERO;
        for (number, look) in self.looks.iter().enumerate() {
            let within = if number == 0 { self.within } else { later_within };
            let _turn = self.turns.acquire().await;
            let began = Instant::now();
            if began >= self.last_turn {
                break;
            }
            let answer = timeout(within, request(look.as_deref().unwrap_or(self.services))).await;
            result = answer.map_err(|_| format!("no answer within {} s", within.as_secs()));
            spent += began.elapsed();
            // Only a question that fails before its limit gets all tries.
            if result.as_ref().is_ok_and(&is_final) || spent >= 2 * self.within {
                break;
            }
        }
        result
    }
}
