//! The instance that a probe is sent to, and the host from which it is reached.

use crate::desired::{DesiredHost, Instance, Platform};
use crate::expr::Context;
use std::borrow::Cow;

/// An instance with its host.
#[derive(Debug, Clone, Copy)]
pub(super) struct ProbedInstance<'a> {
    pub(super) instance: &'a Instance,
    pub(super) host: &'a DesiredHost,
}

/// The instance whose probe goes to a service that it uses.
#[derive(Clone)]
pub(super) struct AskingClient<'a> {
    /// Its names in templates and expressions.
    pub(super) context: Context,
    /// Its own host, and those that stand in for it.
    pub(super) hosts: Vec<&'a DesiredHost>,
}

/// The hosts from which an instance can be reached, each with the address of the instance: its own host, or for an
/// external instance those of the client.
pub(super) fn hosts_to_reach<'a>(
    platform: &'a Platform,
    instance: &Instance,
    client: Option<&AskingClient<'_>>,
) -> Vec<Cow<'a, DesiredHost>> {
    let Some(external) = platform.external.get(&instance.id) else {
        return platform.hosts.get(&instance.id.host).map(Cow::Borrowed).into_iter().collect();
    };
    let hosts = client.into_iter().flat_map(|client| &client.hosts);
    hosts.map(|&host| Cow::Owned(DesiredHost { address: external.address.clone(), ..host.clone() })).collect()
}
