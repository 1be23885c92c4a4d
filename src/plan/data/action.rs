//! Actions: what a step does to one instance.

use crate::diff::TlsChanges;
use crate::inventory::HoldKind;
use crate::model::Digest;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// One action on an instance. The journal is synced before and after each.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case", tag = "do")]
#[expect(missing_docs, reason = "the line of a variant says what its fields are")]
pub enum Action {
    /// Skips the other actions unless the instance is the leader.
    IfLeads,
    /// Moves the data of the instance away, and waits until nothing is left there.
    Drain {
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// Checks the module's `safe-to-stop` rules and the quorum.
    CheckSafe,
    /// Runs the module's `before-stop` hooks, and records the settings that they change. A removed voter leaves its service.
    BeforeStop,
    /// Requests a clean stop and waits for it; never kills.
    Stop {
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// Stops a process that has no supervisor, by its process id.
    StopUnsupervised {
        pid: u32,
        /// When a hand-started process was started, in clock ticks since boot.
        #[serde(skip_serializing_if = "Option::is_none", default)]
        started: Option<u64>,
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// Stops and masks the unit that ran the process before its adoption.
    MaskUnit {
        unit: String,
        /// Whether the instance goes back to this unit when the roll fails.
        returns: bool,
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// Records a hold. After a rollback: from which content generation to which.
    Hold {
        what: HoldKind,
        #[serde(skip_serializing_if = "Option::is_none", default)]
        from: Option<Digest>,
        #[serde(skip_serializing_if = "Option::is_none", default)]
        to: Option<Digest>,
    },
    /// Removes the record of a hold.
    Release,
    /// Waits until the other instances of the service are healthy without this one.
    AwaitOthers {
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// Removes the configuration of the instance and everything that would start it. Its data stays.
    Withdraw,
    /// Restores the settings that were changed to drain or stop the instance.
    PutBack,
    /// Writes placed files and renames `current`.
    Switch { from: Option<Digest>, to: Digest },
    /// Tells the running service of this new member.
    Join,
    /// Starts the process; `first` adds the arguments of a very first start.
    Start { first: bool },
    /// Sends the reload signal and records it.
    Reload,
    /// Puts the trusted CAs into place, and with `certificate` also the prepared key and certificate.
    InstallTls { certificate: bool },
    /// Makes the running process read these files.
    ReloadTls { changes: TlsChanges },
    /// Waits until a new connection shows the installed certificate.
    AwaitCertificate {
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// Waits for `ready`.
    AwaitReady {
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// Runs the module's `after-ready` hooks, which restore what `before-stop` recorded.
    AfterReady,
    /// Waits for `healthy`.
    AwaitHealthy {
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        within: Duration,
    },
    /// `healthy` must hold all the time, and at the end.
    Soak {
        #[serde(with = "millis")]
        #[cfg_attr(test, schemars(with = "u64"))]
        for_: Duration,
    },
}

impl Action {
    /// Whether it stops the process.
    pub const fn is_stop(&self) -> bool {
        matches!(self, Self::Stop { .. } | Self::StopUnsupervised { .. })
    }

    /// Whether it starts the process.
    pub const fn is_start(&self) -> bool {
        matches!(self, Self::Start { .. })
    }

    /// Whether it makes the running process read files again.
    pub const fn is_reload(&self) -> bool {
        matches!(self, Self::Reload | Self::ReloadTls { .. })
    }

    /// Whether it records that the instance is kept stopped.
    pub const fn holds_stopped(&self) -> bool {
        matches!(self, Self::Hold { what: HoldKind::Stopped, .. })
    }

    /// Whether an instance that was kept stopped may start after it.
    pub const fn ends_stopped_hold(&self) -> bool {
        matches!(self, Self::Release | Self::Hold { what: HoldKind::RolledBack, .. })
    }

    /// Whether it may change what the instance or its service does for clients.
    pub const fn disturbs(&self) -> bool {
        match self {
            Self::Stop { .. }
            | Self::StopUnsupervised { .. }
            | Self::Switch { .. }
            | Self::Join
            | Self::Start { .. }
            | Self::Reload
            | Self::InstallTls { .. }
            | Self::ReloadTls { .. }
            | Self::Drain { .. }
            | Self::Withdraw
            | Self::PutBack
            | Self::BeforeStop
            | Self::AfterReady => true,
            Self::IfLeads
            | Self::MaskUnit { .. }
            | Self::Hold { .. }
            | Self::Release
            | Self::AwaitOthers { .. }
            | Self::CheckSafe
            | Self::AwaitReady { .. }
            | Self::AwaitCertificate { .. }
            | Self::AwaitHealthy { .. }
            | Self::Soak { .. } => false,
        }
    }
}

/// Durations as whole milliseconds in JSON.
pub(super) mod millis {
    use serde::{Deserialize, Deserializer, Serializer};
    use std::time::Duration;

    /// Writes milliseconds.
    pub(crate) fn serialize<S: Serializer>(value: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(u64::try_from(value.as_millis()).unwrap_or(u64::MAX))
    }

    /// Reads milliseconds.
    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
        u64::deserialize(deserializer).map(Duration::from_millis)
    }
}
