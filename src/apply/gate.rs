//! Gates: a condition is checked until it holds, it can't come true, or the limit passes without progress. Events tell the
//! condition, the last answer and the progress all the time.

use super::collect_report::seconds;
use super::events::{EventKind, WaitProgress};
use super::mutation::Mutation;
use super::progress_watch::{PAUSE_FACTOR, ProgressWatch};
use super::run::Run;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use crate::desired::Instance;
use crate::host::{AwaitedWork, ProcessState, Question};
use crate::inventory::Verdict;
use crate::plan::{GateKind, StepId};
use std::fmt::Write as _;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// How often a gate is checked whose answers come quickly.
const EVERY: Duration = Duration::from_millis(200);

/// The longest pause after a slow check.
const LONGEST_PAUSE: Duration = Duration::from_mins(1);

/// The same for `ready`. An instance that starts is slow to answer, and not because the answer is large.
const LONGEST_PAUSE_OF_START: Duration = Duration::from_secs(1);

/// How often a canary is checked while it soaks.
const SOAK_EVERY: Duration = Duration::from_millis(500);

/// How often the process is looked at while a gate does not hold. Each look costs its host two subshells.
const LIFE_EVERY: Duration = Duration::from_secs(1);

/// How often an unchanged answer is repeated in events.
const TELL_EVERY: Duration = Duration::from_secs(1);

/// A process that restarts more often than this while a gate waits is in a crash loop.
const RESTARTS: u32 = 2;

/// What one wait is about.
#[derive(Clone)]
pub(crate) struct Wait<'a> {
    pub(crate) step: &'a StepId,
    pub(crate) subject: EventSubject,
    /// What must become true of the subject, in words that follow "is": `ready`, `safe to stop`.
    pub(crate) condition: &'a str,
    /// How long it may go without progress.
    pub(crate) within: Duration,
    /// The work whose progress is read.
    pub(crate) work: Vec<AwaitedWork>,
    /// Two answers in a row must hold.
    pub(crate) twice: bool,
    /// The instance whose process must live meanwhile.
    pub(crate) process: Option<&'a Instance>,
    /// Ends early when the run is halting: only where nothing is disturbed yet.
    pub(crate) ends_when_halting: bool,
    /// Ends at the first interrupt, and goes on after the failure of another step: where nothing is half done.
    pub(crate) ends_when_interrupted: bool,
}

impl<'a> Wait<'a> {
    /// A wait for one answer that holds; it watches no process, and goes on when the run is halting.
    pub(crate) const fn new(step: &'a StepId, subject: EventSubject, condition: &'a str, within: Duration) -> Self {
        Self {
            step,
            subject,
            condition,
            within,
            work: Vec::new(),
            twice: false,
            process: None,
            ends_when_halting: false,
            ends_when_interrupted: false,
        }
    }

    /// The failure when the limit has passed. `says` is the last answer.
    pub(super) fn expired(&self, watch: &ProgressWatch, waited: Duration, says: String) -> StepError {
        let mut why = format!("{} was not {} within {}", self.subject, self.condition, seconds(self.within));
        if watch.has_advanced() {
            _ = write!(why, " of its last progress, after {}s in all", waited.as_secs());
        }
        match watch.stuck() {
            Some(stuck) => _ = write!(why, "; stuck: {stuck}; {says}"),
            None => _ = write!(why, ": {says}"),
        }
        if let Some(failure) = watch.failure().filter(|failure| !says.contains(failure)) {
            _ = write!(why, "; its progress can't be read: {failure}");
        }
        StepError::new(Cause::Gate, why).answered(says)
    }

    /// When the next check begins, after one that began at `asked` and has just ended.
    pub(super) fn next_check(&self, asked: Instant, every: Duration) -> Instant {
        let is_start = matches!(self.work[..], [AwaitedWork::Start(_)]);
        let longest = if is_start { LONGEST_PAUSE_OF_START } else { LONGEST_PAUSE };
        (asked + every).max(Instant::now() + (asked.elapsed() * PAUSE_FACTOR).min(longest))
    }
}

/// How often a process has restarted while it was watched.
#[derive(Debug, Default)]
struct RestartCount {
    /// Pid and start time at the last look.
    last: Option<(u32, u64)>,
    restarts: u32,
}

impl RestartCount {
    /// Adds a look at the process. An error when it will not start again, or restarts too often.
    fn see(&mut self, life: &ProcessState, restarts_allowed: u32) -> Result<(), String> {
        match life {
            ProcessState::Running { pid, start_time } => {
                let now = (*pid, *start_time);
                if self.last.is_some_and(|last| last != now) {
                    self.restarts += 1;
                }
                self.last = Some(now);
                if self.restarts > restarts_allowed {
                    return Err(format!("the process has ended and was restarted {} times", self.restarts));
                }
                Ok(())
            }
            ProcessState::Down { gave_up: true, why } => {
                Err(format!("the process does not run, and the supervisor gave up: {why}"))
            }
            ProcessState::Down { gave_up: false, .. } => Ok(()),
        }
    }
}

impl Run<'_> {
    /// Waits until the answer to the question holds, with the progress that belongs to the question.
    pub(crate) async fn wait(&self, wait: &Wait<'_>, question: &Question) -> Result<(), StepError> {
        let wait = Wait { work: work_behind(question).into_iter().collect(), ..wait.clone() };
        self.wait_for(&wait, || async { self.connections.services().ask(question).await }).await
    }

    /// Waits until a check holds. The first check is at once. A check is not cut short: each probe has its own timeout.
    pub(crate) async fn wait_for<F: Future<Output = Verdict>>(
        &self,
        wait: &Wait<'_>,
        mut check: impl FnMut() -> F,
    ) -> Result<(), StepError> {
        let began = Instant::now();
        let mut watch = ProgressWatch::new(began, wait.within);
        let mut restarts = RestartCount::default();
        let mut last_told: Option<(Instant, String)> = None;
        let mut held_before = false;
        let mut life_due = began;
        loop {
            let asked = Instant::now();
            let look = async {
                if asked >= life_due.min(watch.deadline()) {
                    life_due = asked + LIFE_EVERY;
                    return tokio::join!(check(), self.life(wait.process));
                }
                let verdict = check().await;
                let life = self.life(wait.process.filter(|_| verdict.holds())).await;
                (verdict, life)
            };
            let (verdict, life) = self.unless_interrupted(wait, look).await?;
            let next_check = wait.next_check(asked, EVERY);
            self.locks_held().await?;
            if let Some(Err(why_dead)) = life.map(|life| restarts.see(&life, RESTARTS)) {
                let why = format!("{} is not {}: {why_dead}", wait.subject, wait.condition);
                return Err(StepError::new(Cause::Gate, why).answered(verdict.says));
            }
            if (verdict.holds() && (held_before || !wait.twice)) || self.mutated(Mutation::GateIgnored) {
                return Ok(());
            }
            held_before = verdict.holds();
            if wait.ends_when_halting && self.is_halting() {
                return Err(StepError::new(Cause::Halted, "the run ends").answered(verdict.says));
            }
            // An answer that holds gets its second check, also after the limit.
            if !verdict.holds() {
                let now = Instant::now();
                if watch.is_due(now) {
                    let reading = self.unless_interrupted(wait, self.read_work(&wait.work)).await?;
                    watch.see(reading, now, Instant::now());
                }
                if now >= watch.deadline() {
                    return Err(wait.expired(&watch, began.elapsed(), verdict.says));
                }
            }
            let is_news =
                last_told.as_ref().is_none_or(|(at, says)| at.elapsed() >= TELL_EVERY || *says != verdict.says);
            if is_news {
                last_told = Some((Instant::now(), verdict.says.clone()));
                self.tell_progress(wait, verdict.says, began.elapsed(), watch.report(Instant::now())).await;
            }
            // The last check is at the very end, so a condition that came true in the last moment counts.
            let next_check = if held_before { next_check } else { next_check.min(watch.deadline()) };
            self.unless_interrupted(wait, sleep_until(next_check)).await?;
        }
    }

    /// Does a part of a wait that changes nothing. An interrupt ends it at once, if the wait may end.
    pub(super) async fn unless_interrupted<T>(
        &self,
        wait: &Wait<'_>,
        part: impl Future<Output = T>,
    ) -> Result<T, StepError> {
        tokio::select! {
            biased;
            result = part => Ok(result),
            () = self.cancel.requested(), if wait.ends_when_halting || wait.ends_when_interrupted => {
                Err(StepError::new(Cause::Halted, "the run ends"))
            }
        }
    }

    /// Watches an instance and its service for a while: the process must not restart, and the answers to all questions
    /// must hold. A single answer that does not hold is checked again before it counts, since a request can get lost.
    pub(crate) async fn soak(&self, wait: &Wait<'_>, questions: &[Question]) -> Result<(), StepError> {
        if self.mutated(Mutation::SoakSkipped) {
            return Ok(());
        }
        let began = Instant::now();
        let end = began + wait.within;
        let mut restarts = RestartCount::default();
        let mut doubts = 0;
        loop {
            let now = Instant::now();
            self.locks_held().await?;
            let life = self.life(wait.process).await;
            if let Some(Err(why_dead)) = life.map(|life| restarts.see(&life, 0)) {
                return Err(StepError::new(Cause::Gate, format!("{} did not stay up: {why_dead}", wait.subject)));
            }
            let doubt = self.first_doubt(questions).await;
            doubts = if doubt.is_some() { doubts + 1 } else { 0 };
            if let Some(says) = doubt.clone().filter(|_| doubts > 1) {
                let why = format!("{} did not stay healthy: {says}", wait.subject);
                return Err(StepError::new(Cause::Gate, why).answered(says));
            }
            if doubts == 0 && (Instant::now() >= end || self.is_halting()) {
                return Ok(());
            }
            let says = doubt.unwrap_or_else(|| "healthy so far".to_owned());
            self.tell_waiting(wait, says, began.elapsed()).await;
            if doubts > 0 {
                sleep_until(wait.next_check(now, EVERY)).await;
                continue;
            }
            tokio::select! {
                () = sleep_until(wait.next_check(now, SOAK_EVERY).min(end)) => {}
                () = self.cancel.requested() => {}
            }
        }
    }

    /// The answer to the first question that does not hold.
    async fn first_doubt(&self, questions: &[Question]) -> Option<String> {
        for question in questions {
            let verdict = self.connections.services().ask(question).await;
            if !verdict.holds() {
                return Some(verdict.says);
            }
        }
        None
    }

    pub(crate) async fn tell_waiting(&self, wait: &Wait<'_>, says: String, waited: Duration) {
        self.tell_progress(wait, says, waited, None).await;
    }

    pub(super) async fn tell_progress(
        &self,
        wait: &Wait<'_>,
        says: String,
        waited: Duration,
        progress: Option<WaitProgress>,
    ) {
        let (step, subject, what) = (wait.step.clone(), wait.subject.clone(), wait.condition.to_owned());
        self.tell(EventKind::Waiting { step, subject, what, says, waited, limit: wait.within, progress }).await;
    }

    /// The state of a process; `None` when no process is watched, or its host gives no answer now.
    async fn life(&self, process: Option<&Instance>) -> Option<ProcessState> {
        let instance = process?;
        self.host(&instance.id.host).ok()?.process_state(instance).await.ok()
    }
}

/// The work that makes the answer to a question hold.
fn work_behind(question: &Question) -> Option<AwaitedWork> {
    match question {
        Question::Ready(instance) | Question::Serves { instance, .. } => Some(AwaitedWork::Start(instance.clone())),
        Question::Service { service, gate: GateKind::Converged, .. } => Some(AwaitedWork::Convergence(service.clone())),
        Question::Service { service, .. } | Question::Before { service, .. } => {
            Some(AwaitedWork::Recovery(service.clone()))
        }
        _ => None,
    }
}
