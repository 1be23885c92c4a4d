//! Decides which host sends an artifact to which. Each receiver becomes a sender, so the number of senders grows.

use crate::model::{Digest, HostName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Copies of one artifact that the controller sends while hosts can send it to others.
const COPIES: u32 = 3;
/// For each such period that a host has waited, the controller may send one more copy at a time: the first receivers
/// may be slow.
const PATIENCE: Duration = Duration::from_secs(10);
/// After this time the controller serves a waiting host, however many copies it has sent.
const ENOUGH: Duration = Duration::from_mins(1);
/// Failures after which a host does not send any further.
const FAILURES: u32 = 2;

/// The sender of an artifact.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sender {
    /// This program.
    Controller,
    /// A host that has the artifact.
    Host(HostName),
}

/// The copies of one artifact.
#[derive(Debug, Default)]
struct Copies {
    holders: BTreeSet<HostName>,
    /// Running transfers: sender by receiver.
    under_way: BTreeMap<HostName, Sender>,
    /// Copies that the controller has sent, or is sending.
    sent: u32,
    /// Failed transfers: sender and receiver.
    failed: BTreeSet<(HostName, HostName)>,
    /// The controller does not have it.
    only_on_hosts: bool,
}

/// All artifacts and transfers of a run.
#[derive(Debug, Default)]
pub struct Schedule {
    artifacts: BTreeMap<Digest, Copies>,
    /// Hosts that send any artifact now. Each sends one at a time.
    sending: BTreeSet<HostName>,
    failures: BTreeMap<HostName, u32>,
}

impl Schedule {
    /// A host has an artifact.
    pub fn has(&mut self, host: &HostName, artifact: Digest) {
        self.artifacts.entry(artifact).or_default().holders.insert(host.clone());
    }

    /// The hosts that have an artifact.
    pub fn holders(&self, artifact: Digest) -> impl Iterator<Item = &HostName> {
        self.artifacts.get(&artifact).into_iter().flat_map(|copies| &copies.holders)
    }

    /// The controller does not have an artifact: it is a sender only when no host can send, and has to download it first.
    pub fn only_on_hosts(&mut self, artifact: Digest) {
        self.artifacts.entry(artifact).or_default().only_on_hosts = true;
    }

    /// The sender of an artifact to a host; `None` when it is better to wait. `waited` is how long the host has waited.
    pub fn next(
        &mut self,
        artifact: Digest,
        to: &HostName,
        waited: Duration,
        passes: &dyn Fn(&HostName) -> bool,
    ) -> Option<Sender> {
        let (sending, failures) = (&self.sending, &self.failures);
        let copies = self.artifacts.entry(artifact).or_default();
        // If two hosts could not reach the receiver, only the controller tries.
        let hosts_fail = copies.failed.iter().filter(|(_, receiver)| receiver == to).count() >= FAILURES as usize;
        let can_send = |host: &&HostName| {
            *host != to
                && !hosts_fail
                && passes(host)
                && failures.get(*host).copied().unwrap_or(0) < FAILURES
                && !copies.failed.contains(&((*host).clone(), to.clone()))
        };
        let free = copies.holders.iter().filter(can_send).find(|host| !sending.contains(*host)).cloned();
        if let Some(host) = free {
            self.sending.insert(host.clone());
            copies.under_way.insert(to.clone(), Sender::Host(host.clone()));
            return Some(Sender::Host(host));
        }
        let has_or_gets_sender =
            copies.holders.iter().any(|host| can_send(&host)) || copies.under_way.keys().any(|host| can_send(&host));
        let from_controller = copies.under_way.values().filter(|from| **from == Sender::Controller).count();
        let allowed = waited.as_secs() / PATIENCE.as_secs();
        let is_busy = from_controller as u64 > allowed;
        let spares_controller = waited < ENOUGH && (is_busy || copies.sent >= COPIES);
        if has_or_gets_sender && (copies.only_on_hosts || spares_controller) {
            return None;
        }
        copies.sent += 1;
        copies.under_way.insert(to.clone(), Sender::Controller);
        Some(Sender::Controller)
    }

    /// Notes the end of a transfer.
    pub fn ended(&mut self, artifact: Digest, from: &Sender, to: &HostName, arrived: bool) {
        let copies = self.artifacts.entry(artifact).or_default();
        copies.under_way.remove(to);
        if arrived {
            copies.holders.insert(to.clone());
        }
        if let Sender::Host(host) = from {
            self.sending.remove(host);
            if arrived {
                self.failures.remove(host);
            } else {
                copies.failed.insert((host.clone(), to.clone()));
                *self.failures.entry(host.clone()).or_default() += 1;
            }
        }
    }

    /// The number of copies that the controller has sent.
    #[cfg(test)]
    pub(super) fn sent(&self, artifact: &Digest) -> u32 {
        self.artifacts.get(artifact).map_or(0, |copies| copies.sent)
    }
}
