//! The two halves of what a client connects to.

use crate::expr::{loopback, url_host};
use serde::{Deserialize, Serialize};
use std::fmt;

/// An address or a name, and a port.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PortAddress {
    /// Without brackets.
    pub address: String,
    /// The port.
    pub port: u16,
}

impl PortAddress {
    /// Whether it is meant for one machine alone.
    pub fn is_loopback(&self) -> bool {
        loopback(&self.address)
    }

    /// Reads `ADDRESS:PORT`, where an IPv6 address has brackets.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (address, port) = text.rsplit_once(':')?;
        Some(Self { address: address.trim_matches(['[', ']']).to_owned(), port: port.parse().ok()? })
    }
}

impl fmt::Display for PortAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", url_host(&self.address), self.port)
    }
}
