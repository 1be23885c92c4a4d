//! Questions to services: asked once, until they are answered, until they hold, or for the time of a soak.

use super::{EarlyEnd, Mutation, Run, Unmet, Wait, retried};
use crate::apply::report::{Cause, StepError};
use crate::host::Question;
use crate::inventory::{Truth, Verdict};
use crate::model::{Gate, ServiceName};
use crate::plan::GateKind;
use std::time::Duration;
use tokio::time::Instant;

/// How often a canary is checked while it soaks.
const SOAK_EVERY: Duration = Duration::from_millis(500);

/// The limit of a gate. A wait that needs one gets ten minutes where the module has no such gate.
pub(crate) fn limit_of(gate: Option<&Gate>) -> Duration {
    gate.map_or(Duration::from_mins(10), |gate| gate.within)
}

impl Run<'_> {
    /// Asks once.
    pub(crate) async fn ask(&self, question: &Question) -> Verdict {
        match self.connections.services().ask(question).await {
            verdict if verdict.is_unknown() && self.mutated(Mutation::UnknownIsGood) => Verdict::yes(verdict.says),
            verdict if verdict.is_unknown() && self.mutated(Mutation::UnknownIsDead) => Verdict::no(verdict.says),
            verdict => verdict,
        }
    }

    /// Asks a few times, until there is an answer.
    pub(crate) async fn ask_with_retries(&self, question: &Question) -> Verdict {
        let answered = retried(async || {
            let verdict = self.ask(question).await;
            if verdict.is_unanswered() { Err(verdict) } else { Ok(verdict) }
        });
        answered.await.unwrap_or_else(|unanswered| unanswered)
    }

    /// Waits until the answer to the question holds.
    pub(crate) async fn wait(&self, wait: &Wait<'_>, question: &Question) -> Result<(), StepError> {
        self.wait_for(wait, async || self.require(self.ask(question).await)).await
    }

    /// Whether a gate of a service counts only when it holds twice in a row.
    pub(crate) fn wants_twice(&self, service: &ServiceName, gate: GateKind) -> bool {
        let Some(service) = self.platform.services.get(service) else { return false };
        let gate = match gate {
            GateKind::Healthy => &service.module.healthy,
            GateKind::Converged => &service.module.converged,
        };
        gate.as_ref().is_some_and(Gate::wants_twice)
    }

    /// A verdict as the result of a check.
    pub(crate) fn require(&self, verdict: Verdict) -> Result<(), Unmet> {
        if verdict.holds() || self.mutated(Mutation::GateIgnored) { Ok(()) } else { Err(verdict.into()) }
    }

    /// Watches an instance and its service for `wait.within`, or until the run halts: the process must not restart, and no
    /// two answers in a row may fail. Time without an answer does not count.
    pub(crate) async fn soak(&self, wait: Wait<'_>, questions: &[Question]) -> Result<(), StepError> {
        if self.mutated(Mutation::SoakSkipped) {
            return Ok(());
        }
        let wait = Wait { pauses: SOAK_EVERY..=*wait.pauses.end(), restarts: 0, ends: EarlyEnd::AtHalt, ..wait };
        let (mut soaked, mut answered_at, mut has_failed) = (Duration::ZERO, Some(Instant::now()), false);
        let mut check = async || {
            let verdict = self.ask_all(questions).await;
            let earlier = std::mem::replace(&mut answered_at, (!verdict.is_unknown()).then(Instant::now));
            soaked += answered_at.zip(earlier).map_or(Duration::ZERO, |(now, earlier)| now - earlier);
            match verdict.truth {
                Truth::Holds if soaked >= wait.within => return Ok(()),
                Truth::Fails if has_failed => {
                    let why = format!("{} did not stay healthy: {}", wait.subject, verdict.says);
                    return Err(StepError::new(Cause::Gate, why).answered(verdict.says).into());
                }
                Truth::Holds | Truth::Fails => has_failed = verdict.fails(),
                Truth::Unknown(_) => {}
            }
            Err(if verdict.holds() { Unmet::not_yet("healthy so far") } else { verdict.into() })
        };
        let mut result = self.wait_for(&wait, &mut check).await;
        // One request that hangs can use up the overtime. If answers have come back, the soak goes on once more.
        if result.as_ref().is_err_and(StepError::has_expired_with_answer) {
            result = self.wait_for(&wait, &mut check).await;
        }
        result.or_else(|trouble| if trouble.cause == Cause::Halted { Ok(()) } else { Err(trouble) })
    }

    /// The first answer that does not hold.
    async fn ask_all(&self, questions: &[Question]) -> Verdict {
        for question in questions {
            let verdict = self.ask(question).await;
            if !verdict.holds() {
                return verdict;
            }
        }
        Verdict::yes("")
    }
}
