//! Hosts over SSH: one connection for each, for a whole run.
//!
//! [`SshHosts`] reads the operator's configuration, keys and known hosts, and makes an [`Ssh`] for each host.

mod client;
mod command;
mod config;
mod connect;
mod connection;
mod errand;
mod exec;
mod hosts;
mod identity;
mod known_hosts;
mod login;
mod no_connection;
mod operator;
mod pass;
mod passphrase;
mod pattern;
mod route;
mod session;
mod settings;
mod signer;
mod sudo;
mod tunnel;
mod upload;

pub use hosts::SshHosts;
pub use pass::Passed;
pub use passphrase::{NoPassphrase, ask as ask_passphrase};
pub use settings::{RECOVERED_KEYS, SettingsError};

use super::transport::{
    Endpoint, FileUpload, Output, Script, ScriptLimits, Session, Stream, Transport, TransportError,
};
use crate::model::sh_quote;
use async_trait::async_trait;
use connection::{HostConnection, LiveConnection};
use exec::{Processes, Trace};
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::timeout;

/// Longest time to read a small file.
const READ_WITHIN: Duration = Duration::from_mins(1);
/// Longest time to end a leftover process. A killed process ends at once, unless its disk hangs.
const END_WITHIN: Duration = Duration::from_secs(20);
/// Exit status of the reading script when the file does not exist.
const NO_SUCH_FILE: i32 = 44;

/// A host over SSH. The connection is opened when it is first needed.
pub struct Ssh {
    connection: Arc<HostConnection>,
    /// Processes of scripts whose end we have not seen: they may still run there.
    leftovers: Mutex<Vec<Processes>>,
}

impl std::fmt::Debug for Ssh {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let settings = &self.connection.settings;
        write!(f, "Ssh({}@{}:{})", settings.user, settings.host, settings.port)
    }
}

impl Ssh {
    fn new(connection: Arc<HostConnection>) -> Self {
        Self { connection, leftovers: Mutex::default() }
    }

    /// Lines for a list of known hosts, with the keys that the host and its jump hosts are known by.
    pub fn key_lines(&self) -> Vec<String> {
        self.connection.key_lines()
    }

    fn sudo(&self) -> bool {
        self.connection.settings.sudo
    }

    async fn live(&self) -> Result<Arc<LiveConnection>, TransportError> {
        self.connection.live().await
    }

    /// Remembers the processes of a script whose end we have not seen.
    fn add_leftover(&self, trace: &Trace) {
        let mut leftovers = self.leftovers.lock().unwrap_or_else(PoisonError::into_inner);
        leftovers.extend(trace.processes.get().copied());
    }

    /// The connection, after all leftover processes there have ended: two scripts that change the same thing would
    /// spoil it.
    async fn without_leftovers(&self) -> Result<Arc<LiveConnection>, TransportError> {
        let live = self.live().await?;
        loop {
            let leftover = self.leftovers.lock().unwrap_or_else(PoisonError::into_inner).last().copied();
            let Some(leftover) = leftover else { return Ok(live) };
            let trace = Trace::default();
            let end = leftover.end();
            let run = exec::run(&live, &end, &b""[..], 1024, self.sudo(), &trace);
            let ended =
                timeout(END_WITHIN, run).await.unwrap_or(Err(TransportError::TimedOut { limit: END_WITHIN }))?;
            if ended.status != Some(0) {
                let why = "a process from before the connection was lost still runs and can't be ended; help: check \
                           the disk and the load of the host";
                return Err(TransportError::Refused { why: why.to_owned() });
            }
            self.leftovers.lock().unwrap_or_else(PoisonError::into_inner).retain(|processes| *processes != leftover);
        }
    }

    /// Runs a script once.
    async fn once(&self, script: &Script, limits: ScriptLimits) -> Result<Output, TransportError> {
        let live = if script.repeatable { self.live().await? } else { self.without_leftovers().await? };
        let trace = Trace::default();
        let run = exec::run(&live, &script.sh, script.stdin.as_slice(), limits.stdout, self.sudo(), &trace);
        let ended = timeout(limits.time, run).await.unwrap_or(Err(TransportError::TimedOut { limit: limits.time }));
        if ended.is_err() && !script.repeatable {
            self.add_leftover(&trace);
        }
        ended
    }
}

#[async_trait]
impl Transport for Ssh {
    async fn exec(&self, script: &Script, limits: ScriptLimits) -> Result<Output, TransportError> {
        match self.once(script, limits).await {
            // A script that changes something may have finished before the connection was lost.
            Err(TransportError::Lost { .. }) if script.repeatable => self.once(script, limits).await,
            ended => ended,
        }
    }

    async fn session(&self, sh: &str) -> Result<Session, TransportError> {
        session::start(&self.live().await?, sh, self.sudo()).await
    }

    async fn put(&self, put: &FileUpload) -> Result<(), TransportError> {
        upload::put(self, put).await
    }

    async fn read(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, TransportError> {
        let word = sh_quote(path);
        let sh = format!(
            "[ -e {word} ] || [ -L {word} ] || exit {NO_SUCH_FILE}\nexec head -c {} <{word}\n",
            limit.saturating_add(1)
        );
        let limits = ScriptLimits { time: READ_WITHIN, stdout: limit };
        let output = self.exec(&Script::new(sh).repeatable(), limits).await?;
        match output.status {
            Some(0) => Ok(Some(output.stdout)),
            Some(NO_SUCH_FILE) => Ok(None),
            _ => Err(failed(&format!("reading {path}"), &output)),
        }
    }

    fn reconnects(&self) -> bool {
        true
    }

    async fn has_room(&self, sessions: usize) -> bool {
        let Ok(live) = self.live().await else { return false };
        live.has_room(sessions).await
    }

    async fn tunnel(&self, to: &Endpoint) -> Result<Box<dyn Stream>, TransportError> {
        tunnel::open(&self.live().await?, to, self.sudo()).await
    }
}

/// The error of a failed script: the last line of its standard error.
fn failed(action: &str, output: &Output) -> TransportError {
    let errors = String::from_utf8_lossy(&output.stderr);
    let last = errors.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("it gave no reason");
    TransportError::Io { what: action.to_owned(), source: io::Error::other(crate::inventory::printable(last, 300)) }
}
