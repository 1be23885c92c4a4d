//! Where a step works: the subject of its lines in the journal, and of its failure.

use super::Run;
use crate::apply::report::{Cause, EventKind, EventSubject, Halt, StepError, StepWork};
use crate::desired::Instance;
use crate::plan::{ActionKind, StepId};
use std::time::Duration;

/// A step at work on a host, an instance or a service.
#[derive(Clone)]
pub(crate) struct StepSite<'a> {
    pub(crate) run: &'a Run<'a>,
    pub(crate) step: &'a StepId,
    pub(crate) subject: EventSubject,
    /// The instance whose process and logs the report of a failure shows.
    pub(crate) instance: Option<&'a Instance>,
}

impl Run<'_> {
    pub(crate) const fn site<'s>(&'s self, step: &'s StepId, subject: EventSubject) -> StepSite<'s> {
        StepSite { run: self, step, subject, instance: None }
    }
}

impl StepSite<'_> {
    /// Does one action between its records in the journal. Its failure ends the run.
    pub(crate) async fn act<T>(&self, action: ActionKind, work: impl StepWork<T>) -> Result<T, Halt> {
        self.or_halt(self.recorded(action, work).await).await
    }

    pub(crate) async fn or_halt<T>(&self, result: Result<T, StepError>) -> Result<T, Halt> {
        match result {
            Ok(value) => Ok(value),
            Err(trouble) => Err(self.halt(&trouble).await),
        }
    }

    /// What a failure means for the run. From now on the run disturbs nothing else.
    pub(crate) async fn halt(&self, trouble: &StepError) -> Halt {
        if trouble.cause == Cause::Halted {
            return Halt::Halted;
        }
        self.run.state().halting = true;
        if matches!(trouble.cause, Cause::Stale(_)) {
            return Halt::Stale(trouble.why.clone());
        }
        let report = Box::new(Box::pin(self.collect_report(trouble)).await);
        self.run.tell(EventKind::Failed { step: self.step.clone(), bundle: report.clone() }).await;
        Halt::Failed(report)
    }

    pub(crate) async fn tell_end(&self, took: Duration) {
        self.run.tell(EventKind::StepEnded { step: self.step.clone(), subject: self.subject.clone(), took }).await;
    }
}
