//! The lines of a journal.

use crate::model::{Digest, Name};
use crate::plan::StepId;
use serde::{Deserialize, Serialize};

/// How the name of a run of `esapply tool` ends.
pub const TOOL_RUN_ENDING: &str = "-tool";

/// One line of a journal, as JSON. Times are milliseconds since the run began.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "record")]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum JournalRecord {
    /// The first line on each host: the plan, and who applied it when.
    Run {
        cluster: Name,
        plan: Digest,
        steps: usize,
        who: String,
        why: String,
        since: String,
        /// Waived refusals with the reasons.
        waived: Vec<(Name, String)>,
    },
    /// An action begins.
    Begin { at: u64, step: StepId, subject: String, action: String },
    /// The action has ended or failed.
    End {
        at: u64,
        step: StepId,
        subject: String,
        action: String,
        took: u64,
        #[serde(skip_serializing_if = "Option::is_none", default)]
        failed: Option<String>,
    },
    /// A wave has fewer instances than planned.
    Split { at: u64, step: StepId, why: String },
    /// The last line.
    Outcome {
        at: u64,
        end: String,
        exit: u8,
        done: usize,
        steps: usize,
        #[serde(skip_serializing_if = "Option::is_none", default)]
        heartbeats: Option<HeartbeatCount>,
    },
}

/// The heartbeats that were written during a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeartbeatCount {
    /// How many all hosts have written.
    pub sent: u64,
    /// How many of them had not arrived at the end; `None` if their store could not be read.
    pub missing: Option<u64>,
    /// The most milliseconds that one of the others took.
    pub longest_delay: Option<u64>,
}
