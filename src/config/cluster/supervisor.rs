//! The kinds of supervisors.

use serde::{Deserialize, Serialize};

/// Kinds of supervisors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum SupervisorKind {
    /// A supervisord below the prefix, from a module. It needs no privileges.
    Supervisord,
    /// The systemd of the host, with a unit for each instance. Only root can write units.
    Systemd,
}

impl SupervisorKind {
    /// The kind of the module that `supervisor` names.
    pub fn of_module(name: &str) -> Self {
        if name == "systemd" { Self::Systemd } else { Self::Supervisord }
    }

    /// The file of a generation for the supervisor. It shows which supervisor runs the generation.
    pub const fn entry(self) -> &'static str {
        match self {
            Self::Supervisord => "supervisor.conf",
            Self::Systemd => "systemd.service",
        }
    }

    /// Its name for people.
    pub const fn word(self) -> &'static str {
        match self {
            Self::Supervisord => "supervisord",
            Self::Systemd => "systemd",
        }
    }
}
