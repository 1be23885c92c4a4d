//! The trace of effects, for tests.

use crate::inventory::TlsFiles;
use crate::model::{Digest, HostName, InstanceId, Name, ServiceName};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;

/// One effect, with the state of the platform just before it.
#[derive(Debug, Clone, PartialEq)]
pub struct Traced {
    /// Time since the platform was made.
    pub at: Duration,
    /// The effect.
    pub effect: Effect,
    /// Instances that served just before.
    pub ready: BTreeSet<InstanceId>,
    /// Instances that led just before.
    pub leaders: BTreeSet<InstanceId>,
    /// Whether the host's journal has announced it.
    pub announced: bool,
    /// Whether the lock of the effect's host was held.
    pub locked: bool,
}

/// The kinds of effects.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum Effect {
    /// A stop began; `safe` is the verdict of the service's rules at that moment.
    Stop { instance: InstanceId, safe: bool },
    /// A start.
    Start { instance: InstanceId, generation: Option<Digest>, first: bool },
    /// `current` was renamed.
    Switch { instance: InstanceId, to: Digest },
    /// A reload signal.
    Reload { instance: InstanceId },
    /// A process read its certificate and its CAs.
    ReadTls { instance: InstanceId, files: TlsFiles },
    /// A setting was written; `recorded` says whether an undo record for it was on a host at that moment.
    Setting { service: ServiceName, setting: Name, value: Value, recorded: bool },
    /// A hook's request.
    Call { instance: InstanceId },
    /// A silence of an instance, or else of a host, was made or extended; without `lasts` it was ended.
    Silence { instance: Option<InstanceId>, host: HostName, id: String, lasts: Option<Duration> },
    /// Paths that were written.
    Wrote { host: HostName, paths: Vec<String> },
    /// Paths that were removed.
    Removed { host: HostName, paths: Vec<String> },
    /// The command of a maintenance was started.
    Command { host: HostName },
    /// A reboot began.
    Reboot { host: HostName },
    /// A lock was taken.
    Locked { host: HostName },
    /// A journal line.
    Recorded { host: HostName, line: String },
    /// The configuration of a removed instance was deleted; `drained`: nothing was left on it when it was stopped.
    Withdrawn { instance: InstanceId, drained: bool },
    /// Data was deleted.
    Purged { instance: InstanceId },
    /// A hold was written or removed.
    Hold { instance: InstanceId, held: bool },
}

impl Effect {
    /// The instance that an effect disturbs.
    pub const fn disturbs(&self) -> Option<&InstanceId> {
        match self {
            Self::Stop { instance, .. }
            | Self::Start { instance, .. }
            | Self::Switch { instance, .. }
            | Self::Reload { instance } => Some(instance),
            _ => None,
        }
    }

    /// The host of an effect; effects on a whole service have none.
    pub const fn host(&self) -> Option<&HostName> {
        match self {
            Self::Stop { instance, .. }
            | Self::Start { instance, .. }
            | Self::Switch { instance, .. }
            | Self::Reload { instance }
            | Self::Withdrawn { instance, .. }
            | Self::ReadTls { instance, .. }
            | Self::Purged { instance }
            | Self::Hold { instance, .. } => Some(&instance.host),
            Self::Wrote { host, .. }
            | Self::Removed { host, .. }
            | Self::Command { host }
            | Self::Reboot { host }
            | Self::Locked { host }
            | Self::Recorded { host, .. } => Some(host),
            Self::Setting { .. } | Self::Call { .. } | Self::Silence { .. } => None,
        }
    }
}
