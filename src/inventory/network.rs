//! The result of trying paths of the network.

use serde::{Deserialize, Serialize};

/// What was found when paths were tried.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct NetworkReport {
    /// How many paths are open. The instances of one host that connect to the same port share a path.
    pub open: usize,
    /// Paths that are closed, or lead to the wrong host.
    pub closed: Vec<NetworkFault>,
    /// Hosts that should have tried paths, and have not answered.
    pub unanswered: Vec<NetworkFault>,
    /// Paths that can't be tried, and those to services of others that are closed. They block nothing.
    pub unproven: Vec<NetworkFault>,
}

impl NetworkReport {
    /// The faults that stop a change.
    pub fn blocking(&self) -> impl Iterator<Item = &NetworkFault> {
        self.closed.iter().chain(&self.unanswered)
    }

    /// Whether there was no path to try.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Paths that are not known to be open, for one reason.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct NetworkFault {
    /// The paths, and what was seen.
    pub message: String,
    /// The command or the line that mends it.
    pub help: String,
}

/// The firewalls that `esplan firewall` has rules for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "each is the name of its program")]
pub enum FirewallKind {
    Nftables,
    Firewalld,
    Ufw,
}

impl FirewallKind {
    /// Its value of `--format`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Nftables => "nftables",
            Self::Firewalld => "firewalld",
            Self::Ufw => "ufw",
        }
    }
}
