//! What one instance has answered to a probe, or why it has not.

use super::answer::{Answer, ProbeError};
use crate::desired::Instance;
use crate::expr::Context;
use crate::inventory::{Doubt, Truth};

/// The reply of one instance.
pub(super) struct Reply<'a> {
    pub(super) instance: &'a Instance,
    /// What expressions see beside the answer.
    pub(super) context: Context,
    /// The instance and the request, for messages.
    pub(super) request: String,
    pub(super) outcome: Result<Answer, ProbeError>,
}

impl Reply<'_> {
    pub(super) fn short(&self) -> String {
        match &self.outcome {
            Ok(answer) => format!("{} answered{}", self.request, answer.code()),
            Err(_) => self.long(),
        }
    }

    pub(super) fn long(&self) -> String {
        match &self.outcome {
            Ok(answer) => format!("{} answered {}", self.request, answer.excerpt()),
            Err(error) => format!("{}: {error}", self.request),
        }
    }

    pub(super) fn is_success(&self) -> bool {
        self.outcome.as_ref().is_ok_and(Answer::is_plain_success)
    }

    /// What follows if the probe does not hold with this reply.
    pub(super) const fn truth_if_unmet(&self) -> Truth {
        match &self.outcome {
            Ok(answer) if answer.was_not_run() => Truth::Unknown(Doubt::Unanswered),
            Ok(_) => Truth::Fails,
            Err(error) => error.truth(),
        }
    }

    pub(super) const fn is_unknown(&self) -> bool {
        matches!(self.truth_if_unmet(), Truth::Unknown(_))
    }

    pub(super) const fn is_too_large(&self) -> bool {
        matches!(self.outcome, Err(ProbeError::TooLarge(_)))
    }
}
