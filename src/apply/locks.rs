//! The locks of the hosts that a run changes: all are taken before the first step.

use super::JOB_WITHIN;
use super::events::EventKind;
use super::mutation::Mutation;
use super::outcome::RunEnd;
use super::run::Run;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use crate::host::{FailureKind, HostError, LockGuard};
use crate::model::HostName;
use crate::plan::StepId;
use futures::future::join_all;
use std::collections::BTreeSet;
use std::sync::{Arc, PoisonError};
use tokio::time::{Duration, Instant, sleep};

/// How often a lock is requested when its host has a passing problem.
const TRIES: u32 = 3;

/// The pause between these tries.
const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// The pause before the next look at a lock that another run holds.
const HELD_PAUSE: Duration = Duration::from_millis(500);

/// Why the hosts are not locked.
enum NotLocked {
    /// Something else has the lock of a host.
    Held { host: HostName, holder: String, by_job: bool },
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
                NotLocked::Held { host, holder, by_job: false } => (host, holder, self.options.lock_within),
                NotLocked::Held { host, holder, by_job: true } => {
                    (host, holder, self.options.lock_within.max(JOB_WITHIN))
                }
            };
            if waited >= limit {
                return Err(RunEnd::Locked { host, holder });
            }
            self.free_locks();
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
        let wrong = |trouble: StepError| NotLocked::Ended(RunEnd::Wrong { why: trouble.why });
        let host = self.host(name).map_err(wrong)?;
        let prefix = self.desired_host(name).map_err(wrong)?.prefix.clone();
        let mut attempt = 1;
        loop {
            let HostError { kind, message, .. } = match host.lock(&prefix, &self.options.claim).await {
                Ok(guard) => {
                    self.keep_lock(name.clone(), guard);
                    return Ok(());
                }
                Err(error) => error,
            };
            match kind {
                FailureKind::Locked if self.mutated(Mutation::LockIgnored) => return Ok(()),
                FailureKind::Locked | FailureKind::JobRuns => {
                    let by_job = kind == FailureKind::JobRuns;
                    return Err(NotLocked::Held { host: name.clone(), holder: message, by_job });
                }
                FailureKind::TryAgain if attempt < TRIES => attempt += 1,
                FailureKind::Unreachable | FailureKind::TryAgain => {
                    return Err(NotLocked::Ended(RunEnd::Unreachable { host: name.clone(), why: message }));
                }
                FailureKind::Stuck | FailureKind::Stop => {
                    return Err(NotLocked::Ended(RunEnd::Wrong { why: format!("{name}: {message}") }));
                }
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    fn keep_lock(&self, host: HostName, guard: Box<dyn LockGuard>) {
        self.locks.lock().unwrap_or_else(PoisonError::into_inner).push((host, Arc::from(guard)));
    }

    fn free_locks(&self) {
        self.locks.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    /// An error when a lock was lost: another run may be at work then. Waits while a lost lock is taken again.
    pub(crate) async fn locks_held(&self) -> Result<(), StepError> {
        let lost_locks: Vec<(HostName, Arc<dyn LockGuard>)> = {
            let locks = self.locks.lock().unwrap_or_else(PoisonError::into_inner);
            locks.iter().filter(|(_, guard)| !guard.is_held()).cloned().collect()
        };
        for (host, guard) in lost_locks {
            if !guard.settled().await {
                return Err(StepError::new(Cause::LockLost, format!("the lock of {host} was lost")));
            }
        }
        Ok(())
    }
}
