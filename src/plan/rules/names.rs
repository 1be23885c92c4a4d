//! Hosts whose declared address is a name that gives their services no address, or one that only the host itself reaches.
//! Debian and Ubuntu map a host's own name to 127.0.1.1.

use super::Safety;
use crate::desired::DesiredHost;
use crate::inventory::is_only_local;
use crate::model::{HostName, fold};
use crate::plan::{PlanInput, Refusal, Step};
use core::net::IpAddr;
use std::collections::BTreeSet;

/// A host whose name is of no use to other hosts.
struct LocalName<'a> {
    host: &'a DesiredHost,
    /// What the name means there.
    resolved: Option<IpAddr>,
    /// An address to declare in its place.
    reachable: Option<IpAddr>,
}

/// Refuses a new port on such a host if it could not be bound, or if another host must reach it.
///
/// Other ports only get a warning, because their service may listen on all addresses and work: those of an instance that has
/// been healthy, and those without `inbound`.
pub(in crate::plan) fn judge(input: &PlanInput<'_>, steps: &[Step], safety: &mut Safety) {
    warn_of_failed_lookups(input, safety);
    let local_names: Vec<_> = input.platform.hosts.values().filter_map(|host| LocalName::of(input, host)).collect();
    if local_names.is_empty() {
        return;
    }
    let network = input.platform.network();
    let reached: BTreeSet<_> = network.paths().filter_map(|path| Some(&network.port(path.end)?.instance)).collect();
    let rolls = steps.iter().flat_map(|step| step.kind.rolls()).filter(|roll| roll.starts());
    let new: BTreeSet<_> = rolls.map(|roll| &roll.instance).filter(|id| input.has_new_ports(id)).collect();
    let ports_of =
        |host: &'_ HostName| network.ports.iter().filter(|port| port.instance.host == *host).collect::<Vec<_>>();
    for name in local_names {
        let mut ports = ports_of(&name.host.name);
        ports.retain(|port| port.bound.address == name.host.address);
        let fails = |instance| new.contains(instance) && (name.resolved.is_none() || reached.contains(instance));
        if ports.iter().any(|port| port.audience.is_some() && fails(&port.instance)) {
            safety.refuse(Refusal::HOST_NAME, name.message(), &name.help());
        } else if !ports.is_empty() {
            safety.warn(Refusal::HOST_NAME, format!("{}; {}", name.message(), name.help()));
        }
    }
}

/// Without this, a plan that says nothing of a name would seem to have checked it.
fn warn_of_failed_lookups(input: &PlanInput<'_>, safety: &mut Safety) {
    let has_failed = |name: &&HostName| input.host(name).is_some_and(|seen| seen.facts.addresses.lookup_failed);
    let hosts: Vec<&HostName> = input.platform.hosts.keys().filter(has_failed).collect();
    if !hosts.is_empty() {
        let message = format!(
            "{}: the lookup of the host's own `address` has failed or timed out, so that name is not checked; \
             look it up there with `getent ahosts`, or declare an IP address",
            fold::hosts(hosts)
        );
        safety.warn(Refusal::HOST_NAME, message);
    }
}

impl<'a> LocalName<'a> {
    fn of(input: &PlanInput<'_>, host: &'a DesiredHost) -> Option<Self> {
        let addresses = &input.host(&host.name)?.facts.addresses;
        let resolved = *addresses.names.get(&host.address)?;
        let is_meant = crate::expr::loopback(&host.address);
        (!is_meant && resolved.is_none_or(is_only_local)).then_some(Self {
            host,
            resolved,
            reachable: addresses.reachable,
        })
    }

    fn message(&self) -> String {
        let DesiredHost { name, address, .. } = self.host;
        match self.resolved {
            Some(local) => format!("{name}: `{address}` is {local} there, so no other host can reach its services"),
            None => format!("{name}: `{address}` has no address there, so its services can't listen"),
        }
    }

    fn help(&self) -> String {
        format!("{}, or correct its /etc/hosts", self.host.advice_for_address(self.reachable))
    }
}
