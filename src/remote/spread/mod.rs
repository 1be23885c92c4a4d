//! Spreads an artifact: hosts that have it send it to others, so that it does not cross the controller's link for each
//! host.
//!
//! [`Schedule`] decides which host sends to which, without clock and network. With [`Spread`] the tasks of the hosts
//! wait for their turn.

mod schedule;
#[cfg(test)]
mod tests;

pub use schedule::{Schedule, Sender};

use crate::model::{Digest, HostName};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

/// A waiting host asks the schedule again after this time: the controller serves those that have waited for long.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// The transfers of one run.
#[derive(Debug, Default)]
pub struct Spread {
    schedule: Mutex<Schedule>,
    changed: Notify,
}

/// One transfer that may start now. Dropping it without [`Turn::arrived`] counts as a failure.
#[derive(Debug)]
pub struct Turn<'a> {
    spread: &'a Spread,
    artifact: Digest,
    to: HostName,
    from: Sender,
    ended: bool,
}

impl Spread {
    fn schedule(&self) -> MutexGuard<'_, Schedule> {
        self.schedule.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that a host has an artifact. The receiving host verifies the bytes.
    pub fn has(&self, host: &HostName, artifact: Digest) {
        self.schedule().has(host, artifact);
        self.changed.notify_waiters();
    }

    /// The hosts that have an artifact.
    pub fn holders(&self, artifact: Digest) -> Vec<HostName> {
        self.schedule().holders(artifact).cloned().collect()
    }

    /// Notes that the controller does not have an artifact.
    pub fn only_on_hosts(&self, artifact: Digest) {
        self.schedule().only_on_hosts(artifact);
    }

    /// Waits for a turn to bring an artifact to a host. `passes` says which hosts can send.
    pub async fn turn(&self, artifact: Digest, to: &HostName, passes: impl Fn(&HostName) -> bool) -> Turn<'_> {
        let begin = Instant::now();
        loop {
            // Registered before the schedule is asked, so that no change in between is missed.
            let changed = self.changed.notified();
            let from = self.schedule().next(artifact, to, begin.elapsed(), &passes);
            if let Some(from) = from {
                return Turn { spread: self, artifact, to: to.clone(), from, ended: false };
            }
            // Both a change and the time-out lead to the next question.
            _ = timeout(LOOK_EVERY, changed).await;
        }
    }
}

impl Turn<'_> {
    /// The sender.
    pub const fn from(&self) -> &Sender {
        &self.from
    }

    /// The artifact has arrived and is verified: the host can send it to others.
    pub fn arrived(mut self) {
        self.end(true);
    }

    /// The artifact has not arrived.
    pub fn failed(mut self) {
        self.end(false);
    }

    fn end(&mut self, arrived: bool) {
        self.ended = true;
        self.spread.schedule().ended(self.artifact, &self.from, &self.to, arrived);
        self.spread.changed.notify_waiters();
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        if !self.ended {
            self.end(false);
        }
    }
}
