//! The one way to wait: a condition is checked until it holds, it can't come true, or the limit passes without progress.
//! Events tell the condition, the last answer and the progress all the time.

use super::Run;
use super::progress_watch::{PAUSE_FACTOR, ProgressWatch};
use crate::apply::report::{Cause, EventKind, EventSubject, Expiry, StepError, seconds};
use crate::desired::Instance;
use crate::host::{AwaitedWork, WorkLeft};
use crate::inventory::Verdict;
use crate::plan::StepId;
use std::fmt::Write as _;
use std::ops::RangeInclusive;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// The pauses of a gate. A large service is slow to answer, and is asked less often.
const GATE_PAUSES: RangeInclusive<Duration> = Duration::from_millis(200)..=Duration::from_mins(1);

/// The pauses of `ready`. An instance that starts is slow to answer, and not because the answer is large.
const START_PAUSES: RangeInclusive<Duration> = Duration::from_millis(200)..=Duration::from_secs(1);

/// The pauses while work goes on that takes a while.
pub(crate) const LONG_PAUSES: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_mins(1);

/// The pauses between the tries of a request.
pub(crate) const EVEN_PAUSES: RangeInclusive<Duration> = Duration::from_millis(500)..=Duration::from_millis(500);

/// How often the process is looked at while a gate does not hold. Each look costs its host two subshells.
const PROCESS_EVERY: Duration = Duration::from_secs(1);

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
    /// How much longer than `within` it may take to make up for missing answers.
    pub(crate) overtime: Duration,
    /// The setting that raises `within`, in words that follow "raise".
    pub(crate) raised_by: Option<String>,
    /// The work whose progress is read.
    pub(crate) work: Vec<AwaitedWork>,
    /// The shortest and the longest time between two checks.
    pub(crate) pauses: RangeInclusive<Duration>,
    /// Two answers in a row must hold.
    pub(crate) twice: bool,
    /// The instance whose process must run, and how often it may restart meanwhile.
    pub(crate) process: Option<&'a Instance>,
    pub(crate) restarts: u32,
    pub(crate) ends: EarlyEnd,
    /// An interrupt lets a check finish that has begun.
    pub(crate) finishes_check: bool,
}

/// What ends a wait before its condition holds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum EarlyEnd {
    /// Only the second interrupt, which ends everything: something is half done.
    Never,
    /// The first interrupt.
    AtInterrupt,
    /// Also the failure of another step: nothing is disturbed yet.
    AtHalt,
}

/// Why a check has not passed.
pub(crate) enum Unmet {
    /// It may pass later. An empty text makes no event. `left` is the work that the check itself has measured.
    Pending { verdict: Verdict, left: Option<Box<WorkLeft>> },
    /// It can't come true.
    Fatal(StepError),
}

impl Unmet {
    /// The condition does not hold yet.
    pub(crate) fn not_yet(says: impl Into<String>) -> Self {
        Verdict::no(says).into()
    }

    /// The same, with the amount that is left of each piece of work.
    pub(crate) fn with_work(says: String, unit: &str, pieces: impl IntoIterator<Item = (String, u64)>) -> Self {
        let mut left = Box::<WorkLeft>::default();
        left.add(unit, pieces);
        Self::Pending { verdict: Verdict::no(says), left: Some(left) }
    }

    /// It is unknown whether the condition holds.
    pub(crate) fn unanswered(says: impl Into<String>) -> Self {
        Verdict::unanswered(says).into()
    }
}

impl From<Verdict> for Unmet {
    fn from(verdict: Verdict) -> Self {
        Self::Pending { verdict, left: None }
    }
}

impl From<StepError> for Unmet {
    fn from(trouble: StepError) -> Self {
        Self::Fatal(trouble)
    }
}

impl<'a> Wait<'a> {
    /// A wait for one answer that holds. It watches no process, and ends when the run is halting.
    pub(crate) const fn new(step: &'a StepId, subject: EventSubject, condition: &'a str, within: Duration) -> Self {
        Self {
            step,
            subject,
            condition,
            within,
            overtime: Duration::ZERO,
            raised_by: None,
            work: Vec::new(),
            pauses: GATE_PAUSES,
            twice: false,
            process: None,
            restarts: RESTARTS,
            ends: EarlyEnd::AtHalt,
            finishes_check: false,
        }
    }

    /// Adds work whose progress is read. The limit of the wait is the one that roles have for such work.
    pub(crate) fn for_work(mut self, work: AwaitedWork) -> Self {
        let (limit, place) = match &work {
            AwaitedWork::Start(id) => ("ready", format!("the role {}", id.role)),
            AwaitedWork::Recovery(service) => ("healthy", format!("a role of {service}")),
            AwaitedWork::Convergence(service) => ("converged", format!("a role of {service}")),
            AwaitedWork::Drain(_) => ("drain", "a role of its service".to_owned()),
        };
        let longer = self.within.as_secs().div_ceil(30).max(1);
        self.raised_by = Some(format!("the limit in {place}, such as `limits {limit}=\"{longer}m\"`"));
        if matches!(work, AwaitedWork::Start(_)) {
            self.pauses = START_PAUSES;
        }
        self.work.push(work);
        self
    }

    /// The failure when the limit has passed.
    fn expired(&self, watch: &ProgressWatch, waited: Duration, last: Verdict) -> StepError {
        let expiry = Expiry {
            is_unanswered: last.is_unanswered(),
            has_advanced: watch.has_advanced(),
            raised_by: self.raised_by.clone(),
        };
        let (says, limit) = (last.says, seconds(self.within + self.overtime));
        let mut why = format!("{} was not {} within {limit}", self.subject, self.condition);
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
        StepError { expiry: Some(Box::new(expiry)), ..StepError::new(Cause::Gate, why).answered(says) }
    }

    /// When the next check begins, after one that began at `asked` and has just ended.
    fn next_check(&self, asked: Instant) -> Instant {
        let pause = (asked.elapsed() * PAUSE_FACTOR).min(*self.pauses.end());
        (asked + *self.pauses.start()).max(Instant::now() + pause)
    }
}

impl Run<'_> {
    /// Waits until a check passes, and returns its value. The first check is at once, and the last one begins when the limit
    /// has passed. The limit cuts no check short: each request has its own timeout.
    pub(crate) async fn wait_for<T>(
        &self,
        wait: &Wait<'_>,
        mut check: impl AsyncFnMut() -> Result<T, Unmet>,
    ) -> Result<T, StepError> {
        let began = Instant::now();
        let mut watch = ProgressWatch::new(began, wait.within + wait.overtime);
        let restarts_before = wait.process.map_or(0, |instance| self.restarts_of(&instance.id));
        let mut last_told: Option<(Instant, String)> = None;
        let (mut has_held, mut was_unanswered, mut process_due) = (false, false, began);
        loop {
            let asked = Instant::now();
            let look = Box::pin(async {
                let found = check().await;
                if found.is_err() && asked < process_due.min(watch.deadline()) {
                    return found;
                }
                process_due = asked + PROCESS_EVERY;
                self.with_process(wait, restarts_before + wait.restarts, found).await
            });
            let found = if wait.finishes_check { look.await } else { self.unless_interrupted(wait.ends, look).await? };
            let mut next_check = wait.next_check(asked);
            self.locks_held().await?;
            let (verdict, left) = match found {
                Ok(value) if has_held || !wait.twice => return Ok(value),
                Ok(_) => (Verdict::yes("it holds, and is checked once more"), None),
                Err(Unmet::Pending { verdict, left }) => (verdict, left),
                Err(Unmet::Fatal(trouble)) => return Err(trouble),
            };
            if self.ends_early(wait) {
                return Err(StepError::halted().answered(verdict.says));
            }
            let now = Instant::now();
            has_held = verdict.holds();
            // An answer that holds gets its second check, also after the limit.
            if !has_held {
                if watch.is_due(now) {
                    let reading = self.read_work(&wait.work, left.map_or_default(|left| *left));
                    watch.see(self.unless_interrupted(wait.ends, reading).await?, now, Instant::now());
                }
                // A single missing answer ends no wait, however long it took. An answer that holds between two
                // missing ones does not part them, or a gate with `twice` might never end.
                let is_over = if verdict.is_unanswered() {
                    was_unanswered && now >= watch.deadline()
                } else {
                    asked >= watch.deadline()
                };
                if is_over {
                    let expired = wait.expired(&watch, began.elapsed(), verdict);
                    return Err(Box::pin(self.with_ended_process(wait, restarts_before, expired)).await);
                }
                was_unanswered = verdict.is_unanswered();
                let end = if now < began + wait.within { began + wait.within } else { watch.deadline() };
                next_check = next_check.min(end);
            }
            let says = verdict.says;
            let is_news = last_told.as_ref().is_none_or(|(at, told)| at.elapsed() >= TELL_EVERY || *told != says);
            if is_news && !says.is_empty() {
                last_told = Some((Instant::now(), says.clone()));
                let (step, subject, what) = (wait.step.clone(), wait.subject.clone(), wait.condition.to_owned());
                let (waited, progress) = (began.elapsed(), watch.report(Instant::now()));
                self.tell(EventKind::Waiting { step, subject, what, says, waited, limit: wait.within, progress }).await;
            }
            self.unless_interrupted(wait.ends, sleep_until(next_check)).await?;
        }
    }

    /// Adds a look at the watched process to the result of a check.
    async fn with_process<T>(&self, wait: &Wait<'_>, most_restarts: u32, found: Result<T, Unmet>) -> Result<T, Unmet> {
        let Some(instance) = wait.process else { return found };
        match (self.look_at_process(instance, most_restarts, wait.within).await, found) {
            (Ok(runs), Ok(_)) if !runs.holds() => Err(runs.into()),
            (Ok(_), found) => found,
            (Err(why_dead), found) => {
                let trouble =
                    StepError::new(Cause::Gate, format!("{} is not {}: {why_dead}", wait.subject, wait.condition));
                Err(Unmet::Fatal(match found {
                    Err(Unmet::Pending { verdict, .. }) => trouble.answered(verdict.says),
                    _ => trouble,
                }))
            }
        }
    }

    /// A process that ends is not slow: no longer limit would help. It may end too quickly for its restarts to be counted.
    async fn with_ended_process(&self, wait: &Wait<'_>, restarts_before: u32, expired: StepError) -> StepError {
        let Some(instance) = wait.process else { return expired };
        let has_ended =
            self.restarts_of(&instance.id) > restarts_before || matches!(self.runs(instance).await, Ok(false));
        StepError { expiry: expired.expiry.filter(|_| !has_ended), ..expired }
    }

    fn ends_early(&self, wait: &Wait<'_>) -> bool {
        match wait.ends {
            EarlyEnd::Never => false,
            EarlyEnd::AtInterrupt => self.cancel.is_requested(),
            EarlyEnd::AtHalt => self.is_halting(),
        }
    }

    /// Does a part of a wait that changes nothing. An interrupt ends it at once, if the wait may end.
    pub(crate) async fn unless_interrupted<T>(
        &self,
        ends: EarlyEnd,
        part: impl Future<Output = T>,
    ) -> Result<T, StepError> {
        tokio::select! {
            biased;
            result = part => Ok(result),
            () = self.cancel.requested(), if ends != EarlyEnd::Never => Err(StepError::halted()),
        }
    }
}
