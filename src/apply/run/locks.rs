//! The locks of the hosts that a run changes: all are taken before the first step.

use super::{Mutation, Run, locked, retried};
use crate::apply::JOB_WITHIN;
use crate::apply::report::{Cause, EventKind, EventSubject, RunEnd, StepError};
use crate::host::{FailureKind, HostError, LockGuard};
use crate::model::HostName;
use crate::plan::StepId;
use futures::future::join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::time::{Duration, Instant, sleep};

/// The pause before the next look at a lock that another run holds.
const HELD_PAUSE: Duration = Duration::from_millis(500);

/// Why the hosts are not locked.
enum NotLocked {
    /// Something else has the lock of a host, and is waited for up to this limit.
    Held { host: HostName, holder: String, limit: Duration },
    /// The run ends.
    Ended(RunEnd),
}

impl Run<'_> {
    /// Takes all locks or none, and tries again for as long as the options allow. While it waits for another run it
    /// holds no lock, so two runs never wait for each other.
    pub(crate) async fn lock_all(&self, hosts: &BTreeSet<HostName>) -> Result<(), RunEnd> {
        let began = Instant::now();
        let mut first = hosts.first().cloned();
        loop {
            let Err(not_locked) = self.try_all_locks(hosts, first.as_ref()).await else { return Ok(()) };
            let waited = began.elapsed();
            let (host, holder, limit) = match not_locked {
                NotLocked::Ended(end) => return Err(end),
                NotLocked::Held { host, holder, limit } => (host, holder, limit),
            };
            if waited >= limit {
                return Err(RunEnd::Locked { host, holder });
            }
            locked(&self.locks).clear();
            if self.cancel.is_requested() {
                return Err(RunEnd::Interrupted);
            }
            self.tell(EventKind::Waiting {
                step: StepId("locks".to_owned()),
                subject: EventSubject::Host(host.clone()),
                what: "its lock is free".to_owned(),
                says: format!("locked by {holder}"),
                waited,
                limit,
                progress: None,
            })
            .await;
            first = Some(host);
            sleep(HELD_PAUSE.min(limit.saturating_sub(waited))).await;
        }
    }

    /// Requests every lock once: the first one alone, then the others together. So of two runs that begin at the same
    /// time, one gets all locks.
    async fn try_all_locks(&self, hosts: &BTreeSet<HostName>, first: Option<&HostName>) -> Result<(), NotLocked> {
        let others = hosts.iter().filter(|host| Some(*host) != first).collect();
        for batch in [first.into_iter().collect::<Vec<_>>(), others] {
            if self.cancel.is_requested() {
                return Err(NotLocked::Ended(RunEnd::Interrupted));
            }
            let results = join_all(batch.into_iter().map(|host| self.lock(host))).await;
            results.into_iter().collect::<Result<Vec<()>, NotLocked>>()?;
        }
        Ok(())
    }

    async fn lock(&self, name: &HostName) -> Result<(), NotLocked> {
        let taken = retried(async || match self.take_lock(name).await {
            Err(error) if error.kind == FailureKind::TryAgain => Err(error),
            answer => Ok(answer),
        });
        let Err(HostError { host, kind, message }) = taken.await.flatten() else { return Ok(()) };
        Err(match kind {
            FailureKind::Locked if self.mutated(Mutation::LockIgnored) => return Ok(()),
            FailureKind::Locked => NotLocked::Held { host, holder: message, limit: self.options.lock_within },
            FailureKind::JobRuns => {
                NotLocked::Held { host, holder: message, limit: self.options.lock_within.max(JOB_WITHIN) }
            }
            FailureKind::Unreachable | FailureKind::TryAgain => {
                NotLocked::Ended(RunEnd::Unreachable { host, why: message })
            }
            FailureKind::Stuck | FailureKind::Stop => {
                NotLocked::Ended(RunEnd::Wrong { why: format!("{host}: {message}") })
            }
        })
    }

    /// Requests the lock of a host once, and keeps it.
    pub(crate) async fn take_lock(&self, name: &HostName) -> Result<(), HostError> {
        let wrong = |error: StepError| HostError { host: name.clone(), kind: FailureKind::Stop, message: error.why };
        let (host, desired) = (self.host(name).map_err(wrong)?, self.desired_host(name).map_err(wrong)?);
        let guard = host.lock(&desired.prefix, &self.options.claim).await?;
        locked(&self.locks).insert(name.clone(), Arc::from(guard));
        Ok(())
    }

    pub(crate) fn free_lock(&self, name: &HostName) {
        locked(&self.locks).remove(name);
    }

    /// An error when a lock was lost: another run may be at work then. Waits while a lost lock is taken again.
    pub(crate) async fn locks_held(&self) -> Result<(), StepError> {
        let if_lost = |(host, guard): (&HostName, &Arc<dyn LockGuard>)| {
            (!guard.is_held()).then(|| (host.clone(), Arc::clone(guard)))
        };
        let lost_locks: Vec<_> = locked(&self.locks).iter().filter_map(if_lost).collect();
        for (host, guard) in lost_locks {
            if !guard.settled().await {
                return Err(StepError::new(Cause::LockLost, format!("the lock of {host} was lost")));
            }
        }
        Ok(())
    }
}
