//! What a run still does after the first interrupt.

use super::{EarlyEnd, Run};
use crate::apply::report::{Cause, StepError, StepWork};
use crate::plan::{Step, StepKind};

impl Run<'_> {
    /// Whether an interrupted run still has to do this step, because instances may stay down without it.
    pub(crate) fn must_finish(&self, step: &Step) -> bool {
        let state = self.state();
        let is_owed = match &step.kind {
            StepKind::Roll(roll) if step.recreates() => state.recreating.contains(&roll.service),
            // An outage starts the instances that it has stopped, and stops no further one.
            StepKind::Roll(roll) => state.recreated.contains(&roll.instance),
            // It changes nothing, and starts may wait behind it.
            StepKind::Barrier => true,
            _ => false,
        };
        is_owed && !state.halting
    }

    /// Whether a step goes on although an interruption has ended its wait for heartbeats.
    pub(crate) fn goes_on_after(&self, step: &Step, trouble: &StepError) -> bool {
        trouble.cause == Cause::Halted && self.must_finish(step)
    }

    /// Does reads that a step needs before its first change. An interrupt ends them at once, unless the step is owed.
    pub(crate) async fn before_change<T>(&self, step: &Step, reads: impl StepWork<T>) -> Result<T, StepError> {
        let mut reads = Box::pin(reads);
        match self.unless_interrupted(EarlyEnd::AtInterrupt, &mut reads).await {
            Err(_) if self.must_finish(step) => reads.await,
            result => result?,
        }
    }
}
