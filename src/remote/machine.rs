//! [`RemoteHost`]: every observation and every operation is one request over a transport.

use super::calls::{Calls, prefix_of};
use super::resident::Resident;
use super::{BundleSource, Courier, Endpoint, Output, Script, ScriptLimits, Transport, TransportError};
use crate::desired::{DesiredHost, DesiredJob, DesiredTool, Instance, PortAddress};
use crate::history::JournalText;
use crate::host::{
    Claim, CommandProgress, FailureKind, Host, HostError, JobEnd, LockGuard, LogQuery, LogReader, ObservationRequest,
    Op, PathTester, ProcessState, ProcessWatch, SigningRequests, ToolStreams, WantedJournals,
};
use crate::inventory::{ANSWER_LIMIT, DiskUse, FoundProcess, HostObservation, parse, parse_seek, printable, request};
use crate::model::{HostName, RoleId, script_with_functions, sh_quote};
use crate::supervisor::{DialSocket, SocketStream, SupervisorError};
use async_trait::async_trait;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, UNIX_EPOCH};

/// Longest observation. It usually takes less than a second; a host under load may need more.
const OBSERVE_WITHIN: Duration = Duration::from_secs(30);
/// Longest observation that compares software by content: it reads all of it.
const VERIFY_WITHIN: Duration = Duration::from_mins(10);
/// Longest message of an error, in characters. The command after `help:` comes last and must not be cut off.
const MESSAGE: usize = 600;
/// Shell functions that change a host.
pub(super) const CHANGE: &str = concat!(
    include_str!("../inventory/accounts.sh"),
    include_str!("../inventory/folders.sh"),
    include_str!("change.sh"),
    include_str!("users.sh"),
    include_str!("owners.sh"),
    include_str!("moves.sh")
);

/// A host behind a transport.
pub struct RemoteHost<T> {
    /// Its name, for errors.
    pub(super) name: HostName,
    pub(super) transport: Arc<T>,
    pub(super) bundles: Arc<dyn BundleSource>,
    pub(super) courier: Arc<Courier>,
    /// The interpreter that our own programs try first.
    pub(super) python: Option<String>,
    /// The supervisor's socket from the last request that had a [`DesiredHost`]: [`Host::life`] gets none.
    socket: Mutex<Option<String>>,
    /// The resident shell, which belongs to the guard of the host's lock.
    pub(super) resident: Mutex<Weak<Resident>>,
}

impl<T: Transport> RemoteHost<T> {
    /// A host behind this transport, which probes may share.
    pub fn new(name: HostName, transport: Arc<T>, bundles: Arc<dyn BundleSource>) -> Self {
        let (courier, python, socket, resident) = Default::default();
        Self { name, transport, bundles, courier, python, socket, resident }
    }

    /// Runs our own programs with this interpreter of Python, if the host has it.
    #[must_use]
    pub fn with_python(self, python: Option<String>) -> Self {
        Self { python, ..self }
    }

    /// Lets other hosts send artifacts to this one.
    #[must_use]
    pub fn supplied_by(mut self, courier: Arc<Courier>) -> Self {
        self.courier = courier;
        self
    }

    /// Remembers the socket of the host's supervisor.
    fn remember_socket(&self, host: &DesiredHost) {
        let mut socket = self.socket.lock().unwrap_or_else(PoisonError::into_inner);
        *socket = Some(host.supervisord().socket);
    }

    /// An error of this host. Its message is one line, so `help:` follows after a semicolon.
    pub(super) fn error(&self, kind: FailureKind, message: impl AsRef<str>) -> HostError {
        let message = message.as_ref().replace("\nhelp: ", "; help: ");
        HostError { host: self.name.clone(), kind, message: printable(&message, MESSAGE) }
    }

    /// Converts an error of the transport: its kind decides how the rollout continues.
    pub(super) fn transport_error(&self, action: &str, error: &TransportError) -> HostError {
        let kind = match error {
            TransportError::Unreachable { .. } | TransportError::Lost { .. } => FailureKind::Unreachable,
            TransportError::TimedOut { .. } => FailureKind::TryAgain,
            TransportError::Refused { .. }
            | TransportError::TooMuch { .. }
            | TransportError::WrongBytes { .. }
            | TransportError::Io { .. } => FailureKind::Stop,
        };
        self.error(kind, format!("{action}: {error}"))
    }

    /// Converts an error of the supervisor: its kind decides how the rollout continues.
    pub(super) fn supervisor_error(&self, error: &SupervisorError) -> HostError {
        let kind = match error {
            SupervisorError::Late | SupervisorError::Silent { .. } => FailureKind::TryAgain,
            SupervisorError::Stuck { .. } | SupervisorError::StillRunning { .. } => FailureKind::Stuck,
            SupervisorError::Nonsense { .. }
            | SupervisorError::Unknown { .. }
            | SupervisorError::Config { .. }
            | SupervisorError::Spawn { .. }
            | SupervisorError::Refused { .. } => FailureKind::Stop,
        };
        self.error(kind, error.to_string())
    }

    /// Runs a script and returns its output. When it fails, the error has the last line of its standard error.
    pub(super) async fn script(&self, action: &str, script: Script, time: Duration) -> Result<Vec<u8>, HostError> {
        let limits = ScriptLimits { time, stdout: ANSWER_LIMIT };
        let output =
            self.transport.exec(&script, limits).await.map_err(|error| self.transport_error(action, &error))?;
        if output.status == Some(0) {
            return Ok(output.stdout);
        }
        let errors = String::from_utf8_lossy(&output.stderr);
        let last_line = errors.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("it gave no reason");
        Err(self.error(FailureKind::Stop, format!("{action}: {last_line}")))
    }

    /// Runs functions of `change.sh` below a prefix. `action` names it in errors.
    pub(super) async fn change(
        &self,
        action: &str,
        prefix: &str,
        calls: &Calls,
        stdin: Vec<u8>,
        time: Duration,
    ) -> Result<Vec<u8>, HostError> {
        self.change_with("", action, prefix, calls, stdin, time).await
    }

    /// The same with additional shell functions.
    pub(super) async fn change_with(
        &self,
        functions: &str,
        action: &str,
        prefix: &str,
        calls: &Calls,
        stdin: Vec<u8>,
        time: Duration,
    ) -> Result<Vec<u8>, HostError> {
        let sh = below(prefix, functions, calls, stdin.len());
        self.script(action, Script::with_stdin(sh, stdin), time).await
    }

    /// Runs functions that change nothing. They run again if the connection is lost meanwhile.
    pub(super) async fn look(
        &self,
        functions: &str,
        action: &str,
        prefix: &str,
        calls: &Calls,
        time: Duration,
    ) -> Result<Vec<u8>, HostError> {
        self.script(action, Script::new(below(prefix, functions, calls, 0)).repeatable(), time).await
    }
}

/// The last error of a failed script, in parentheses.
fn last_words(output: &Output) -> String {
    let errors = String::from_utf8_lossy(&output.stderr);
    let last = errors.lines().rev().find(|line| !line.trim().is_empty()).filter(|_| output.status != Some(0));
    last.map_or_default(|line| format!(" (its shell says: {})", printable(line, MESSAGE)))
}

/// A script that calls functions of `change.sh` and others below a prefix. `sent` is the length of its input in bytes.
pub(super) fn below(prefix: &str, functions: &str, calls: &Calls, sent: usize) -> String {
    let calls = format!("sent={sent}\ncd {}\n{}", sh_quote(prefix), calls.text());
    script_with_functions(&format!("{CHANGE}{functions}"), &calls)
}

/// The supervisor's socket, reached through the transport.
pub(super) struct Socket<'a, T> {
    pub(super) transport: &'a T,
    pub(super) path: String,
}

#[async_trait]
impl<T: Transport> DialSocket for Socket<'_, T> {
    async fn dial(&self) -> Result<Box<dyn SocketStream>, String> {
        let stream = self.transport.tunnel(&Endpoint::Unix(self.path.clone())).await;
        stream.map(|stream| Box::new(stream) as Box<dyn SocketStream>).map_err(|error| error.to_string())
    }
}

#[async_trait]
impl<T: Transport> Host for RemoteHost<T> {
    async fn observe(&self, wanted: &ObservationRequest) -> Result<HostObservation, HostError> {
        self.remember_socket(&wanted.host);
        let sh = request(&wanted.host, &wanted.instances, wanted.verify)
            .map_err(|error| self.error(FailureKind::Stop, error.to_string()))?;
        let time = if wanted.verify { VERIFY_WITHIN } else { OBSERVE_WITHIN };
        let limits = ScriptLimits { time, stdout: ANSWER_LIMIT };
        let now = || UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs());
        let began = now();
        let output = self.transport.exec(&Script::new(sh).repeatable(), limits).await;
        let output = output.map_err(|error| self.transport_error("looking at the host", &error))?;
        let mut observation = parse(&output.stdout, &wanted.host, &wanted.instances).map_err(|error| {
            self.error(FailureKind::Stop, format!("looking at the host{}: {error}", last_words(&output)))
        })?;
        observation.facts.compare_clock(began, now());
        self.courier.observed(&self.name, &observation);
        Ok(observation)
    }

    async fn seek(&self, request: &str) -> Result<Vec<FoundProcess>, HostError> {
        let limits = ScriptLimits { time: OBSERVE_WITHIN, stdout: ANSWER_LIMIT };
        let output = self.transport.exec(&Script::new(request.to_owned()).repeatable(), limits).await;
        let output = output.map_err(|error| self.transport_error("looking for processes", &error))?;
        parse_seek(&output.stdout)
            .map_err(|error| self.error(FailureKind::Stop, format!("looking for processes: {error}")))
    }

    async fn run(&self, op: &Op) -> Result<(), HostError> {
        self.remember_socket(op.host());
        match op {
            Op::Prepare { host, instances, debris } => self.prepare(host, instances, debris).await,
            Op::Fetch { host, software } => self.fetch(host, software).await,
            Op::Assemble { host, software } => self.assemble(host, software).await,
            Op::Render { host, instance } => self.render(host, instance).await,
            Op::Supervise { host } => self.supervise(host).await,
            Op::Provide { host, keep, set } => self.provide(host, keep, set).await,
            Op::Install { packages, .. } => self.install(packages).await,
            Op::Retire { host } => self.retire(host).await,
            Op::Describe { host, description } => self.describe(host, description).await,
            Op::Switch { host, instance, to } => self.switch(host, instance, *to).await,
            Op::Stop { host, instance, within } => self.stop(host, instance, *within).await,
            Op::StopUnsupervised { host, instance, within, stranger } => {
                if let Some(stranger) = stranger {
                    self.leave_old_unit(host, instance, stranger.0, *within).await?;
                    self.take_over(host, instance, *stranger).await?;
                }
                self.stop_unsupervised(host, instance, *within).await
            }
            Op::MaskUnit { host, unit, within, .. } => self.mask_unit(host, unit, *within).await,
            Op::ReturnToUnit { host, instance, unit } => self.return_to_unit(host, instance, unit).await,
            Op::Start { host, instance, first } => self.start(host, instance, *first).await,
            Op::Accept { host, instance } => self.accept(host, instance).await,
            Op::Reload { host, instance } => self.reload(host, instance).await,
            Op::Tls { host, instance, work } => self.tls_work(host, instance, work).await,
            Op::WriteUndo { host, name, record } => self.write_undo(host, name, record).await,
            Op::RemoveUndo { host, name } => self.remove_undo(host, name).await,
            Op::Hold { host, instance, held } => self.hold(host, instance, held.as_ref()).await,
            Op::Collect { host, keep } => self.collect(host, keep).await,
            Op::Drained { host, instance } => self.drained(host, instance).await,
            Op::Withdraw { host, instance } => self.withdraw(host, instance).await,
            Op::Purge { host, role } => self.purge(host, role).await,
            Op::RecordDestroy { host, record } => self.record_destroy(host, record.as_ref()).await,
            Op::Destroy { host, roles, purge_data, folders } => self.destroy(host, roles, *purge_data, folders).await,
            Op::RecordMaintenance { host, record } => self.record_maintenance(host, record.as_ref()).await,
            Op::BeginCommand { host, words } => self.begin_command(host, words).await,
            Op::Reboot { host, boot_id } => self.reboot(host, boot_id).await,
            Op::Record { host, run, line } => self.record(host, run, line).await,
        }
    }

    async fn signing_requests(&self, instance: &Instance) -> Result<SigningRequests, HostError> {
        self.read_requests(instance).await
    }

    async fn process_state(&self, instance: &Instance) -> Result<ProcessState, HostError> {
        let prefix = prefix_of(instance);
        let known = self.socket.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let socket = known.unwrap_or_else(|| format!("{prefix}/run/supervisord.sock"));
        self.life_below(prefix, &socket, instance).await
    }

    async fn watch(&self, instance: &Instance) -> Result<Option<Box<dyn ProcessWatch>>, HostError> {
        self.watch_process(instance).await
    }

    async fn tail(&self, instance: &Instance, lines: usize) -> Result<Vec<String>, HostError> {
        self.last_lines(instance, lines).await
    }

    async fn logs(&self, instances: &[&Instance], query: &LogQuery) -> Result<Box<dyn LogReader>, HostError> {
        self.search_logs(instances, query).await
    }

    async fn tool(&self, host: &DesiredHost, tool: &DesiredTool, streams: ToolStreams) -> Result<u8, HostError> {
        self.run_tool(host, tool, streams).await
    }

    async fn journals(&self, prefix: &str, wanted: &WantedJournals) -> Result<Vec<JournalText>, HostError> {
        self.read_journals(prefix, wanted).await
    }

    async fn job_report(&self, prefix: &str, role: &RoleId) -> Result<String, HostError> {
        self.read_job_report(prefix, role).await
    }

    async fn disk_use(&self, folders: &[&str]) -> Result<Vec<Option<DiskUse>>, HostError> {
        self.read_disk_use(folders).await
    }

    async fn job(&self, host: &DesiredHost, job: &DesiredJob, dry_run: bool) -> Result<JobEnd, HostError> {
        self.run_job(host, job, dry_run).await
    }

    async fn command_progress(&self, prefix: &str, from: u64) -> Result<CommandProgress, HostError> {
        self.follow_command(prefix, from).await
    }

    async fn path_tester(&self, listen: &[PortAddress]) -> Result<Option<Box<dyn PathTester>>, HostError> {
        self.start_path_tester(listen).await
    }

    async fn lock(&self, prefix: &str, claim: &Claim) -> Result<Box<dyn LockGuard>, HostError> {
        self.take_lock(prefix, claim).await
    }
}
