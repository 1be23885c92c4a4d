//! The requests that the resident shell of a host takes: looks at processes and units, lines of the journal, and watches.

use super::calls::{Calls, SHORT, prefix_of};
use super::machine::RemoteHost;
use super::resident::{Resident, ResidentShell, ShellLine};
use super::{Transport, TransportError};
use crate::desired::Instance;
use crate::host::{FailureKind, HostError, ProcessWatch};
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::timeout;

/// The sessions that a host must have free for a resident shell: its own, one for a script and one for a relay.
const SESSIONS: usize = 3;
/// Longest start of a watch. It usually takes 10 ms.
const WATCH_WITHIN: Duration = Duration::from_secs(10);

/// A request that ends with the process that it waits for.
struct AwaitedEnd(mpsc::Receiver<ShellLine>);

impl ProcessWatch for AwaitedEnd {
    fn is_running(&self) -> bool {
        !self.0.is_closed()
    }
}

impl<T: Transport> RemoteHost<T> {
    /// Allows a resident shell with these functions for as long as the result is kept. `None` on a host that allows few
    /// sessions.
    pub(super) async fn allow_resident(&self, functions: &str) -> Option<Arc<Resident>> {
        let resident = self.transport.has_room(SESSIONS).await.then(|| Arc::new(Resident::new(functions)))?;
        *self.resident.lock().unwrap_or_else(PoisonError::into_inner) = Arc::downgrade(&resident);
        Some(resident)
    }

    fn allowed_resident(&self) -> Option<Arc<Resident>> {
        self.resident.lock().unwrap_or_else(PoisonError::into_inner).upgrade()
    }

    pub(super) async fn resident_shell(&self) -> Option<Arc<ResidentShell>> {
        self.allowed_resident()?.shell(self.transport.as_ref()).await
    }

    /// The output of functions that change nothing. `None`: the caller has to send a script.
    pub(super) async fn resident_look(
        &self,
        action: &str,
        prefix: &str,
        calls: &Calls,
    ) -> Result<Option<String>, HostError> {
        let Some(shell) = self.resident_shell().await else { return Ok(None) };
        self.within(action, SHORT, shell.output(prefix, calls)).await
    }

    /// Waits for a request no longer than for the script that it stands for.
    pub(super) async fn within<R>(
        &self,
        action: &str,
        limit: Duration,
        request: impl Future<Output = R>,
    ) -> Result<R, HostError> {
        timeout(limit, request).await.map_err(|_| self.transport_error(action, &TransportError::TimedOut { limit }))
    }

    /// Watches the recorded process of an instance; `None` if it does not run.
    pub(super) async fn watch_process(&self, instance: &Instance) -> Result<Option<Box<dyn ProcessWatch>>, HostError> {
        let action = "watching a process";
        let failed = |kind, why: &str| self.error(kind, format!("{action}: {why}"));
        let lost = || failed(FailureKind::Unreachable, "the connection was lost");
        let resident = self.allowed_resident();
        let resident = resident.ok_or_else(|| failed(FailureKind::Stop, "no shell stays on this host"))?;
        let shell = resident.shell(self.transport.as_ref()).await.ok_or_else(lost)?;
        let mut lines = shell.request(prefix_of(instance), &Calls::one("await_end", [instance.id.role.as_str()]));
        match self.within(action, WATCH_WITHIN, lines.recv()).await?.ok_or_else(lost)? {
            ShellLine::Output(_) => Ok(Some(Box::new(AwaitedEnd(lines)))),
            ShellLine::End { is_success: true } => Ok(None),
            ShellLine::End { is_success: false } => Err(failed(FailureKind::Stop, "python3 does not run")),
        }
    }
}
