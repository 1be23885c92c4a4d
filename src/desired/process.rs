//! The rendered process of an instance.

use std::collections::BTreeMap;
use std::time::Duration;

/// The process of an instance, rendered.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DesiredProcess {
    /// The words of the command; the first is an absolute path.
    pub command: Vec<String>,
    /// A command that must succeed before each start; empty if there is none.
    pub prepare: Vec<String>,
    /// Additional words for the first start of a new service: while `run/<role>.first` exists.
    pub first_start: Vec<String>,
    /// A command that tests a configuration, with its environment; empty if there is none. The path of the current
    /// generation in it is replaced by that of the tested one.
    pub check: Vec<String>,
    /// Environment.
    pub env: BTreeMap<String, String>,
    /// Name of the supervisor's program entry.
    pub program: String,
    /// Signal for a clean stop, e.g. `TERM`.
    pub stop_signal: String,
    /// Time limit for a clean stop.
    pub stop_within: Duration,
    /// Signal for a reload.
    pub reload_signal: Option<String>,
    /// A command for a reload instead of a signal, with its environment; empty if there is none.
    pub reload_command: Vec<String>,
    /// Absolute paths of log files. Their last lines explain a failure.
    pub logs: Vec<String>,
    /// The logs that the launcher rotates while the process runs.
    pub rotated_logs: Vec<RotatedLog>,
}

/// A log that its process does not rotate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RotatedLog {
    /// Its name in the instance's folder of logs.
    pub name: String,
    /// The size above which it is rotated.
    pub bytes: i64,
    /// The signal after which the process opens it anew.
    pub signal: Option<String>,
}

impl DesiredProcess {
    /// Whether it can reload its files without a restart.
    pub const fn reloads(&self) -> bool {
        self.reload_signal.is_some() || !self.reload_command.is_empty()
    }
}
