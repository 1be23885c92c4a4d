//! The seam to the outside: [`Host`] for one host, [`Services`] for the services on them, [`Connections`] for both.
//!
//! Every effect is a typed operation. A real machine (`remote`) turns an operation into one POSIX shell script, a
//! transfer or a call to the supervisor, over a transport (local or ssh). The simulator (`sim`) does the same
//! operations in memory, so tests cover everything that the executor can do.

mod command;
mod heartbeats;
mod hook_time;
mod logs;
mod masked;
mod op;
mod paths;
mod silence;
mod tls;
mod tool;
mod work;
mod write_error;

pub use command::{CommandProgress, CommandState};
pub use heartbeats::{Heartbeats, NO_HEARTBEATS, WRITERS_AT_ONCE};
pub use hook_time::HookTime;
pub use logs::{LogBatch, LogEntry, LogQuery, LogReader, LogStart};
pub use masked::{MaskedHost, MaskedServices, Masker};
pub use op::Op;
pub use paths::{ConnectAttempt, ConnectEnd, PathTester, TesterGreeting};
pub use silence::SilenceRequest;
pub use tls::{SigningRequests, TlsWork};
pub use tool::{ToolInput, ToolOutput, ToolStreams};
pub use work::{AwaitedWork, WorkLeft, WorkPieces};
pub use write_error::WriteError;

use crate::desired::{DesiredHost, DesiredJob, DesiredTool, Instance, PortAddress};
use crate::history::JournalText;
use crate::inventory::{DiskUse, FoundProcess, HostObservation, ValueReading, Verdict};
use crate::model::{BackupStage, Digest, HostName, InstanceId, Name, RoleId, ServiceName, Version};
use crate::plan::GateKind;
use async_trait::async_trait;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The state of a process, read often while a gate waits.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum ProcessState {
    /// It runs.
    Running { pid: u32, start_time: u64 },
    /// It does not run. `gave_up`: the supervisor will not start it again. `why` may be empty.
    Down { gave_up: bool, why: String },
}

/// Why an operation failed. Callers decide by the kind, never by the message.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{host}: {message}")]
pub struct HostError {
    /// The host.
    pub host: HostName,
    /// The kind of failure.
    pub kind: FailureKind,
    /// A message that is safe for a terminal.
    pub message: String,
}

/// Kinds of failures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    /// May succeed when it is repeated.
    TryAgain,
    /// A process does not end: wait, but never force it.
    Stuck,
    /// The host can't be reached.
    Unreachable,
    /// Locked by another run.
    Locked,
    /// Locked by a scheduled job, which ends by itself.
    JobRuns,
    /// Would fail again.
    Stop,
}

/// One host.
#[async_trait]
pub trait Host: Send + Sync {
    /// Observes everything in one request.
    async fn observe(&self, wanted: &ObservationRequest) -> Result<HostObservation, HostError>;
    /// Finds processes that were started by hand, with a request of [`crate::inventory::seek_request`].
    async fn seek(&self, request: &str) -> Result<Vec<FoundProcess>, HostError>;
    /// Does one operation.
    async fn run(&self, op: &Op) -> Result<(), HostError>;
    /// The requests for the keys that were made last for an instance.
    async fn signing_requests(&self, instance: &Instance) -> Result<SigningRequests, HostError>;
    /// The present state of an instance's process.
    async fn process_state(&self, instance: &Instance) -> Result<ProcessState, HostError>;
    /// Watches the present process of an instance; `None` if it has none. It needs the lock of the host. An error of kind
    /// `Stop` when the host can't watch processes.
    async fn watch(&self, instance: &Instance) -> Result<Option<Box<dyn ProcessWatch>>, HostError>;
    /// The last lines of the instance's logs, bounded and made safe for a terminal.
    async fn tail(&self, instance: &Instance, lines: usize) -> Result<Vec<String>, HostError>;
    /// Starts a search in the logs of some of its instances.
    async fn logs(&self, instances: &[&Instance], query: &LogQuery) -> Result<Box<dyn LogReader>, HostError>;
    /// Runs a tool to its end, and returns its exit status.
    async fn tool(&self, host: &DesiredHost, tool: &DesiredTool, streams: ToolStreams) -> Result<u8, HostError>;
    /// Reads journals of earlier runs below a prefix, the oldest first. The list may be empty.
    async fn journals(&self, prefix: &str, wanted: &WantedJournals) -> Result<Vec<JournalText>, HostError>;
    /// Runs a job to its end. An error of kind `Stop` when its limit passes, or when it already runs.
    async fn job(&self, host: &DesiredHost, job: &DesiredJob, dry_run: bool) -> Result<JobEnd, HostError>;
    /// What the program that runs scheduled jobs reports of them; empty before its first report.
    async fn job_report(&self, prefix: &str, role: &RoleId) -> Result<String, HostError>;
    /// The disk of each folder; `None` for one that does not exist.
    async fn disk_use(&self, folders: &[&str]) -> Result<Vec<Option<DiskUse>>, HostError>;
    /// The state of the command of a maintenance, and what it has printed from this byte on.
    async fn command_progress(&self, prefix: &str, from: u64) -> Result<CommandProgress, HostError>;
    /// Starts a program that tries paths of the network, and listens on those of these ports that are free. `None` if the
    /// host has no Python for it.
    async fn path_tester(&self, listen: &[PortAddress]) -> Result<Option<Box<dyn PathTester>>, HostError>;
    /// Takes the host's lock, held until the guard is dropped or this program ends.
    async fn lock(&self, prefix: &str, claim: &Claim) -> Result<Box<dyn LockGuard>, HostError>;
}

/// How a job ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JobEnd {
    /// Exit status; `None` when a signal ended it.
    pub status: Option<i32>,
    /// The end of its output; not yet safe for a terminal.
    pub printed: String,
}

/// Which journals are read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WantedJournals {
    /// The first and the last line of each of the newest ones.
    Ends(usize),
    /// The newest ones except those of tools, each complete up to a limit.
    Newest(usize),
    /// The journal of one run, complete up to a limit.
    Run(String),
}

/// A held lock.
#[async_trait]
pub trait LockGuard: Send + Sync {
    /// Whether it is held now. A lost connection loses it.
    fn is_held(&self) -> bool;
    /// Whether it is held, after an attempt to take a lost lock again. That fails when another run has held it since.
    /// Takes a minute at most.
    async fn settled(&self) -> bool {
        self.is_held()
    }
}

/// A watch on one process. Its host reports the end, so a look at the watch costs no request.
pub trait ProcessWatch: Send + Sync {
    /// Whether the process is known to run. Once it has ended, or the connection was lost, it never is again.
    fn is_running(&self) -> bool;
}

/// The run that takes a lock.
#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
pub struct Claim {
    /// `user@machine pid N`.
    pub who: String,
    /// The command.
    pub why: String,
    /// Its begin, RFC 3339.
    pub since: String,
    /// The scheduled job that it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<String>,
}

/// What to observe on a host.
#[derive(Debug, Clone)]
pub struct ObservationRequest {
    /// The host.
    pub host: Arc<DesiredHost>,
    /// Its declared instances.
    pub instances: Vec<Arc<Instance>>,
    /// Compare software by content, not by manifest.
    pub verify: bool,
}

/// A question to a service.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum Question {
    /// Whether the instance serves at the declared version.
    Ready(InstanceId),
    /// Whether the instance serves at the version that it runs. One that waits for its upgrade is not broken.
    Serves { instance: InstanceId, version: Option<Version> },
    /// Whether the service's gate holds, with the instances that are expected to be up. What it asks of each one does not
    /// count for those that were `unhealthy` before.
    Service { service: ServiceName, gate: GateKind, members: Vec<InstanceId>, unhealthy: BTreeSet<InstanceId> },
    /// Whether the gate `healthy` holds with these members. What it asks of each one goes only to the `asked` ones.
    HealthySample {
        service: ServiceName,
        members: Vec<InstanceId>,
        asked: BTreeSet<InstanceId>,
        unhealthy: BTreeSet<InstanceId>,
    },
    /// Whether this rule allows to stop the instance.
    Safe { instance: InstanceId, rule: Name },
    /// Whether this rule allows to stop these instances of one service at the same time.
    SafeTogether { instances: Vec<InstanceId>, rule: Name },
    /// Whether a rule holds that a phase needs before it begins, with the instances that are up.
    Before { service: ServiceName, phase: Name, rule: Name, members: Vec<InstanceId> },
    /// Whether a stage of a backup is done. `started`, in seconds since 1970, names the backup.
    Backup { service: ServiceName, stage: BackupStage, started: u64 },
    /// Whether the instance goes last (the leader).
    GoesLast(InstanceId),
    /// Whether a new connection to the instance shows the certificate with this digest.
    Presents { instance: InstanceId, certificate: Digest },
}

impl Question {
    /// Whether a gate of a service holds with all these members.
    pub const fn of_service(service: ServiceName, gate: GateKind, members: Vec<InstanceId>) -> Self {
        Self::Service { service, gate, members, unhealthy: BTreeSet::new() }
    }
}

/// The services on the hosts, through their own APIs.
#[async_trait]
pub trait Services: Send + Sync {
    /// Answers a question once. Without an answer of the service, the verdict does not hold and says why.
    async fn ask(&self, question: &Question) -> Verdict;
    /// The same services for one look at them. It keeps its answers for all its questions, so a check that is repeated needs
    /// a new one. `None`: they share nothing.
    fn for_one_look(&self) -> Option<Arc<dyn Services>>;
    /// Members that fail what `healthy` asks of each one.
    async fn unhealthy(&self, service: &ServiceName, members: &[InstanceId]) -> BTreeSet<InstanceId>;
    /// What has one of the module's faults, and why, in one line; `None` if nothing has it.
    async fn fault(&self, service: &ServiceName, fault: &Name) -> Result<Option<String>, String>;
    /// From now on the gates accept what has this fault now.
    async fn accept_fault(&self, service: &ServiceName, fault: &Name) -> Result<(), String>;
    /// From now on this fault blocks no gate.
    fn ignore_fault(&self, service: &ServiceName, fault: &Name);
    /// Notes the instances as the phases of a run leave them.
    fn expect_phases(&self, instances: Vec<Arc<Instance>>);
    /// Notes that an instance was switched to a generation: its ports may have changed.
    fn switched(&self, instance: &InstanceId, to: Digest);
    /// Reads a setting of the module from the first member that answers.
    async fn read_setting(&self, service: &ServiceName, setting: &Name) -> Result<serde_json::Value, String>;
    /// The same for a job that is about the time from `since` on, in milliseconds since 1970.
    async fn read_setting_since(
        &self,
        service: &ServiceName,
        setting: &Name,
        _since: u64,
    ) -> Result<serde_json::Value, String> {
        self.read_setting(service, setting).await
    }
    /// Writes a setting of the module.
    async fn write_setting(
        &self,
        service: &ServiceName,
        setting: &Name,
        value: &serde_json::Value,
    ) -> Result<(), WriteError>;
    /// Reads a setting that each instance has for itself.
    async fn read_own_setting(&self, instance: &InstanceId, setting: &Name) -> Result<serde_json::Value, String>;
    /// Writes a setting that each instance has for itself.
    async fn write_own_setting(
        &self,
        instance: &InstanceId,
        setting: &Name,
        value: &serde_json::Value,
    ) -> Result<(), WriteError>;
    /// Sends the request of the `index`-th hook of a list.
    async fn call(&self, instance: &InstanceId, when: HookTime, index: usize) -> Result<(), String>;
    /// What is still to be moved away from an instance before its removal.
    async fn remaining_data(&self, instance: &InstanceId) -> Result<Vec<serde_json::Value>, String>;
    /// Why that does not get less, if the module knows.
    async fn why_data_remains(&self, instance: &InstanceId, left: &[serde_json::Value]) -> Option<String>;
    /// The work that is left during a wait, as far as the module knows it.
    async fn work_left(&self, awaited: &AwaitedWork) -> WorkLeft;
    /// The reader of heartbeats; `None` if these services have none.
    fn heartbeats(&self) -> Option<&dyn Heartbeats>;
    /// Lines for `esplan status`.
    async fn status(&self, service: &ServiceName) -> Vec<String>;
    /// The lines of the module's `preview`.
    async fn preview(&self, _service: &ServiceName) -> Vec<String> {
        Vec::new()
    }
    /// The named values for `esplan status`.
    async fn status_values(&self, service: &ServiceName) -> Vec<ValueReading>;
    /// Makes, extends or ends a silence. Returns its id; `None` if it has ended, or if the module's rule makes none.
    async fn silence(&self, request: &SilenceRequest) -> Result<Option<String>, String>;
}

/// The way to all hosts and services.
pub trait Connections: Send + Sync {
    /// One host.
    fn host(&self, name: &HostName) -> Option<Arc<dyn Host>>;
    /// The services.
    fn services(&self) -> Arc<dyn Services>;
}
