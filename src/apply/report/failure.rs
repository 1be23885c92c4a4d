//! The report of a failed step.

use super::EventSubject;
use crate::inventory::NetworkFault;
use crate::plan::{ActionKind, StepId};
use serde::Serialize;

/// Everything about one failed step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FailureReport {
    /// The step.
    pub step: StepId,
    /// The host, instance or service that it is about.
    pub subject: EventSubject,
    /// The action that failed, when the step has several.
    pub action: Option<ActionKind>,
    /// Why, in one line.
    pub why: String,
    /// The paths of the network that explain it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub network: Vec<NetworkFault>,
    /// What the gate answered last.
    pub answer: Option<String>,
    /// Whether the process runs.
    pub life: Option<String>,
    /// The first errors in its logs since it was changed, made safe for a terminal.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<String>,
    /// The last lines of its logs, made safe for a terminal.
    pub log: Vec<String>,
    /// What esapply did about it (rolled back, left as it is, …).
    pub then: String,
    /// The next command to type.
    pub next: String,
}

/// How `then` ends after the failure of an instance that changed alone.
pub(crate) const NOTHING_ELSE: &str = "nothing else was changed";

/// `then` of a failure after the last step.
pub(crate) const ALL_DONE: &str = "all steps are done, and nothing was rolled back";

impl FailureReport {
    /// Says what became of the instances that changed at the same time.
    pub(crate) fn add_others_of_wave(&mut self, failed: usize, changed: usize) {
        if let Some(own) = self.then.strip_suffix(NOTHING_ELSE) {
            self.then = format!(
                "{own}of the others in its wave, {failed} failed and {changed} got through; no further wave was begun"
            );
        }
    }
}
