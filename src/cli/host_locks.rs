//! The locks of hosts for commands that have no plan: jobs and restores.

use super::error::CliError;
use super::exit::Exit;
use super::terminal::Terminal;
use super::world::LiveConnections;
use crate::apply::{Cancel, JOB_WITHIN};
use crate::desired::Platform;
use crate::host::{Claim, Connections as _, FailureKind, HostError, LockGuard};
use crate::model::{HostName, ServiceName};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Pause before the next attempt to lock the hosts.
const LOCK_PAUSE: Duration = Duration::from_secs(1);

/// The hosts of services, and those on which scheduled jobs work on them.
pub(super) fn hosts_of(platform: &Platform, services: &BTreeSet<ServiceName>) -> BTreeSet<HostName> {
    let declared = services.iter().filter_map(|service| platform.services.get(service));
    let members = declared.flat_map(|service| &service.instances).map(|id| id.host.clone());
    members.chain(platform.hosts_of_jobs_on(services)).collect()
}

/// How a command locks its hosts.
pub(super) struct HostLocker<'a> {
    pub(super) platform: &'a Platform,
    pub(super) connections: &'a LiveConnections,
    pub(super) cancel: &'a Cancel,
    /// `--lock-timeout`.
    pub(super) within: Duration,
    /// Whether the command goes on without a host that is down or broken, as long as another one is left.
    pub(super) skips_broken: bool,
}

impl HostLocker<'_> {
    /// Locks all hosts or none, and tries again until the time is over.
    pub(super) async fn lock_all(
        &self,
        mut hosts: BTreeSet<HostName>,
        claim: &Claim,
        terminal: &Terminal,
    ) -> Result<Vec<Box<dyn LockGuard>>, CliError> {
        let began = Instant::now();
        let mut told = false;
        loop {
            let HostError { host, kind, message } = match self.try_lock_all(&mut hosts, claim, terminal).await {
                Ok(locks) => return Ok(locks),
                Err(error) => error,
            };
            let limit = match kind {
                FailureKind::Locked => self.within,
                FailureKind::JobRuns => self.within.max(JOB_WITHIN),
                _ => {
                    let exit = if kind == FailureKind::Unreachable { Exit::Unobserved } else { Exit::Error };
                    return Err(CliError::new(format!("{host}: {message}; nothing was run")).exiting(exit));
                }
            };
            if began.elapsed() >= limit {
                let message = format!("{host} is locked by {message}; nothing was run");
                return Err(CliError::with_help(message, "wait for it with --lock-timeout 10m").exiting(Exit::Locked));
            }
            if !told {
                terminal.complain(&format!("waiting: {host} is locked by {message}\n"));
                told = true;
            }
            tokio::select! {
                () = sleep(LOCK_PAUSE) => {}
                () = self.cancel.requested() => return Err(interrupted()),
            }
        }
    }

    /// One attempt. The error is that of the first host which could not be locked; all others are unlocked then. Skipped
    /// hosts are removed from `hosts`.
    async fn try_lock_all(
        &self,
        hosts: &mut BTreeSet<HostName>,
        claim: &Claim,
        terminal: &Terminal,
    ) -> Result<Vec<Box<dyn LockGuard>>, HostError> {
        let is_taken = |error: &HostError| matches!(error.kind, FailureKind::Locked | FailureKind::JobRuns);
        let mut locks = Vec::new();
        for name in hosts.clone() {
            match self.lock(&name, claim).await {
                Err(error) if self.skips_broken && !is_taken(&error) && hosts.len() > 1 => {
                    terminal.complain(&format!("note: going on without the lock of {name}: {}\n", error.message));
                    hosts.remove(&name);
                }
                lock => locks.push(lock?),
            }
        }
        Ok(locks)
    }

    async fn lock(&self, name: &HostName, claim: &Claim) -> Result<Box<dyn LockGuard>, HostError> {
        let Some((machine, host)) = self.connections.host(name).zip(self.platform.hosts.get(name)) else {
            let message = "there is no connection".to_owned();
            return Err(HostError { host: name.clone(), kind: FailureKind::Unreachable, message });
        };
        machine.lock(&host.prefix, claim).await
    }
}

/// The error of a command that was interrupted before its work.
pub(super) fn interrupted() -> CliError {
    CliError::new("interrupted; nothing was run").exiting(Exit::Interrupted)
}
