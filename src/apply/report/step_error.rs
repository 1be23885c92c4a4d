//! Failures inside a step. The run decides by their cause, never by their text.

use crate::host::{FailureKind, HostError};
use crate::inventory::NetworkFault;
use crate::model::HostName;
use crate::plan::ActionKind;

/// A failure inside a step.
#[derive(Debug, Clone)]
pub(crate) struct StepError {
    /// Decides how the run goes on.
    pub(crate) cause: Cause,
    /// For people, one line.
    pub(crate) why: String,
    /// The action that has failed, once the journal has recorded that.
    pub(crate) action: Option<ActionKind>,
    /// What a gate answered last.
    pub(crate) answer: Option<String>,
    /// Set if a wait has run out of time.
    pub(crate) expiry: Option<Box<Expiry>>,
}

/// A part of a step that may fail.
pub(crate) trait StepWork<T>: Future<Output = Result<T, StepError>> {}

impl<T, F: Future<Output = Result<T, StepError>>> StepWork<T> for F {}

/// How a wait has run out of time.
#[derive(Debug, Clone)]
pub(crate) struct Expiry {
    /// Its last check got no answer.
    pub(crate) is_unanswered: bool,
    /// It has seen progress.
    pub(crate) has_advanced: bool,
    /// The setting that raises its limit.
    pub(crate) raised_by: Option<String>,
}

/// The kinds of failures.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Cause {
    /// A gate did not hold in time, or can't hold.
    Gate,
    /// It is not safe to stop the instance, and it did not become safe in time.
    Unsafe,
    /// An operation failed.
    Host(FailureKind),
    /// A setting could not be read or written, or a hook failed.
    Setting,
    /// A module can't render a request, or evaluate the condition of a hook.
    Module,
    /// A certificate could not be got from its CA.
    Signing,
    /// No instance could be found that leads the service.
    Leader,
    /// Paths of the network are closed, or could not be tried.
    Network(Vec<NetworkFault>),
    /// A lock was lost.
    LockLost,
    /// The host has changed since the plan was made.
    Stale(HostName),
    /// The run ends for another reason; this step has disturbed nothing.
    Halted,
    /// The plan names something that is not declared.
    Plan,
}

impl StepError {
    pub(crate) fn new(cause: Cause, why: impl Into<String>) -> Self {
        Self { cause, why: why.into(), action: None, answer: None, expiry: None }
    }

    pub(crate) fn halted() -> Self {
        Self::new(Cause::Halted, "the run ends")
    }

    /// Gives a wait that has run out of time other words, made from its last answer.
    pub(crate) fn expired_as(self, why: impl FnOnce(&str) -> String) -> Self {
        match self.answer.as_deref().filter(|_| self.expiry.is_some()) {
            Some(answer) => Self { why: why(answer), ..self },
            None => self,
        }
    }

    /// The setting that would have given the wait more time.
    pub(crate) fn limit(&self) -> Option<&str> {
        self.expiry.as_ref()?.raised_by.as_deref()
    }

    /// Whether a wait has run out of time although its last check got an answer. That is evidence of a fault.
    pub(crate) fn has_expired_with_answer(&self) -> bool {
        self.expiry.as_ref().is_some_and(|expiry| !expiry.is_unanswered)
    }

    /// Whether a wait has run out of time with signs of slowness: missing answers, or progress.
    pub(crate) fn is_slow(&self) -> bool {
        self.expiry.as_ref().is_some_and(|expiry| expiry.is_unanswered || expiry.has_advanced)
    }

    pub(crate) fn answered(mut self, answer: impl Into<String>) -> Self {
        self.answer = Some(answer.into());
        self
    }

    pub(crate) fn during(self, action: ActionKind) -> Self {
        Self { action: Some(action), ..self }
    }

    /// Gives the failure of a gate a more exact cause.
    pub(crate) fn gate_as(self, cause: Cause) -> Self {
        if self.cause == Cause::Gate { Self { cause, ..self } } else { self }
    }
}

impl From<HostError> for StepError {
    fn from(error: HostError) -> Self {
        Self::new(Cause::Host(error.kind), error.to_string())
    }
}
