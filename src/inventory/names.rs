//! What the names of hosts mean on a host.

use core::net::IpAddr;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Names and addresses, as one host sees them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostAddresses {
    /// The address of each name that its resolver has answered for; `None` if the name has none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub names: BTreeMap<String, Option<IpAddr>>,
    /// An address of the host that other hosts may reach. It is looked up only if its own name gives none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reachable: Option<IpAddr>,
    /// The lookup of its own name has failed or timed out.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lookup_failed: bool,
}

impl HostAddresses {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Takes the words of a line `name`.
    pub(super) fn take_name(&mut self, words: &str) {
        let (name, addresses) = words.split_once(' ').unwrap_or((words, ""));
        self.names.insert(super::printable(name, 255), preferred(addresses.split(' ').flat_map(str::parse)));
    }

    /// Takes the words of a line `addresses`.
    pub(super) fn take_own(&mut self, words: &str) {
        self.reachable = preferred(words.split(' ').flat_map(str::parse).filter(|address| !is_only_local(*address)));
    }

    /// The address by which other hosts can reach this one, whose declared address is `declared`.
    pub fn for_others(&self, declared: &str) -> Option<IpAddr> {
        let resolved = self.names.get(declared).copied().flatten().filter(|address| !is_only_local(*address));
        declared.parse().ok().or(resolved).or(self.reachable)
    }
}

/// Java and Go bind the first IPv4 address of a name.
fn preferred(addresses: impl Iterator<Item = IpAddr>) -> Option<IpAddr> {
    addresses.min_by_key(IpAddr::is_ipv6)
}

/// Whether an address is one of those that systems give to their own name, such as 127.0.1.1. The rest of 127.0.0.0/8 can be
/// routed between namespaces.
pub fn is_only_local(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => matches!(address.octets(), [127, 0, ..]),
        IpAddr::V6(address) => address.is_loopback(),
    }
}
