//! The ports of the declared instances, as the `inbound` of their modules describes them.

use super::PortAddress;
use crate::desired::exports::Exporter;
use crate::desired::{DesiredHost, Instance, Platform};
use crate::diag::Diagnostics;
use crate::model::{Audience, InboundRule, InstanceId, Name, ServiceName};
use serde_json::json;

/// One port of one instance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InboundPort {
    /// The instance.
    pub instance: InstanceId,
    /// Its service.
    pub service: ServiceName,
    /// The parameter or the node that has the port.
    pub name: Name,
    /// Where it listens.
    pub bound: PortAddress,
    /// Who connects to it; `None` if its module does not say.
    pub audience: Option<Audience>,
    /// Whether it also takes UDP.
    pub takes_udp: bool,
    /// Where the other instances of its service connect to.
    pub(super) for_members: PortAddress,
    /// Where clients may connect to.
    pub(super) known_as: Vec<PortAddress>,
}

/// The ports of all declared instances.
pub(super) fn all(platform: &Platform) -> Vec<InboundPort> {
    let with_ports = platform.declared.values().filter(|instance| !instance.ports.is_empty());
    let with_hosts = with_ports.filter_map(|instance| Some((instance, platform.hosts.get(&instance.id.host)?)));
    with_hosts.flat_map(|(instance, host)| of_instance(instance, host)).collect()
}

/// The ports of one instance.
pub(super) fn of_instance(instance: &Instance, host: &DesiredHost) -> Vec<InboundPort> {
    let exported = match instance.module.exports {
        Some(_) => Exporter::of(instance, host).endpoints(&mut Diagnostics::new()),
        None => Vec::new(),
    };
    let port = |(name, &number): (&Name, &u16)| {
        let on_host = PortAddress { address: host.address.clone(), port: number };
        let bound =
            instance.bound_at(number).map_or_else(|| on_host.clone(), |address| PortAddress { address, port: number });
        let description = describe(instance, name, &bound);
        let endpoints = exported.iter().filter(|one| one.listens_on == number).map(|one| &one.endpoint);
        let advertised =
            endpoints.map(|endpoint| PortAddress { address: endpoint.address.clone(), port: endpoint.port });
        InboundPort {
            instance: instance.id.clone(),
            service: instance.service.clone(),
            name: name.clone(),
            audience: description.as_ref().map(|(rule, _)| rule.from),
            takes_udp: description.as_ref().is_some_and(|(rule, _)| rule.udp),
            for_members: description.map_or_else(|| bound.clone(), |(_, at)| at),
            known_as: advertised.chain([on_host, bound.clone()]).collect(),
            bound,
        }
    };
    instance.ports.iter().map(port).collect()
}

/// The `inbound` that applies to a port, and where members connect to. A node that can't be evaluated describes nothing,
/// and the later ones must not stand in for it.
fn describe<'i>(instance: &'i Instance, name: &Name, bound: &PortAddress) -> Option<(&'i InboundRule, PortAddress)> {
    let context = || instance.context.with(&json!({ "to_port": bound.port }));
    for rule in instance.module.inbound.iter().filter(|rule| rule.ports.is_empty() || rule.ports.contains(name)) {
        if rule.when.as_ref().map_or(Some(true), |when| context().eval_bool(&when.0).ok())? {
            let at = |at: &crate::model::Template| PortAddress::parse(&context().render(&at.0).ok()?);
            return Some((rule, rule.at.as_ref().map_or_else(|| Some(bound.clone()), at)?));
        }
    }
    None
}
