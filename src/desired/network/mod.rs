//! The paths of the network: which instances must reach which ports. They follow from `inbound`, `outbound` and `uses` of
//! the modules, and from the targets of metrics.

mod clients;
mod firewall;
mod ports;

pub use clients::ClientGroup;
pub(super) use clients::client_groups;
pub use firewall::{FirewallPort, OtherClients};
pub use ports::InboundPort;

use super::{Platform, PortAddress};
use crate::model::{Audience, HostName, InstanceId, Name, ServiceName, TransportKind};
use std::collections::{BTreeMap, BTreeSet};

/// Most ports of one group that a source tries, unless the group has too few sources to share all of them.
const TRIED_BY_EACH: usize = 16;

/// All ports of a platform, and who must reach them.
#[derive(Debug)]
pub struct Network<'a> {
    platform: &'a Platform,
    /// The ports of the declared instances.
    pub ports: Vec<InboundPort>,
    groups: Vec<PathGroup>,
}

/// Sources that must each reach all of some ends.
#[derive(Debug)]
struct PathGroup {
    sources: Vec<InstanceId>,
    /// The addresses of sources that es_cluster does not manage.
    external_sources: Vec<String>,
    ends: Vec<(PortAddress, PathEnd)>,
}

/// What a path leads to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum PathEnd {
    /// A port of ours, by its place in [`Network::ports`].
    Port(usize),
    /// An instance of an external service.
    External(ServiceName),
}

/// One connection that must be possible.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NetworkPath<'n> {
    /// The instance that connects, or a role that has only jobs there.
    pub source: &'n InstanceId,
    /// What it connects to.
    pub to: &'n PortAddress,
    /// What listens there.
    pub end: &'n PathEnd,
}

impl Platform {
    /// Whether it has a network to try: sandbox hosts share this machine.
    pub fn has_ssh_hosts(&self) -> bool {
        self.hosts.values().any(|host| host.transport == TransportKind::Ssh)
    }

    /// Its network.
    pub fn network(&self) -> Network<'_> {
        let ports = ports::all(self);
        let groups = member_groups(self, &ports).into_iter().chain(groups_of_clients(self, &ports)).collect();
        Network { platform: self, ports, groups }
    }
}

impl Network<'_> {
    /// What to do about [`Self::undescribed`] ports.
    pub const HELP_FOR_UNDESCRIBED: &'static str =
        "run `esplan lock --update-modules`; a module of your own needs `inbound`, see `esplan manual module-clients`";

    /// The port at the end of a path, unless that is external.
    pub fn port(&self, end: &PathEnd) -> Option<&InboundPort> {
        match end {
            PathEnd::Port(place) => self.ports.get(*place),
            PathEnd::External(_) => None,
        }
    }

    /// The paths between machines that are tried. In a large group each source tries a share of the ends, and each end is
    /// tried by two sources at least: so their number grows in step with the fleet.
    pub fn paths(&self) -> impl Iterator<Item = NetworkPath<'_>> {
        let shares = self.groups.iter().flat_map(|group| {
            let stride = group.ends.len().div_ceil(TRIED_BY_EACH).min(group.sources.len() / 2).max(1);
            group.sources.iter().enumerate().flat_map(move |(place, source)| {
                let ends = group.ends.iter().skip(place % stride).step_by(stride);
                ends.map(move |(to, end)| NetworkPath { source, to, end })
            })
        });
        shares.filter(|path| self.leaves_machine(path))
    }

    /// Sandbox hosts share this machine, whose way to an external service the probes show.
    fn leaves_machine(&self, path: &NetworkPath<'_>) -> bool {
        let is_remote =
            |host: &HostName| self.platform.hosts.get(host).is_some_and(|host| host.transport == TransportKind::Ssh);
        match self.port(path.end).map(|port| &port.instance.host) {
            Some(host) => *host != path.source.host && (is_remote(host) || is_remote(&path.source.host)),
            None => is_remote(&path.source.host),
        }
    }

    /// The ports that no `inbound` of their module describes: for each service their parameters.
    pub fn undescribed(&self) -> BTreeMap<&ServiceName, BTreeSet<&Name>> {
        let mut undescribed: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for port in self.ports.iter().filter(|port| port.audience.is_none()) {
            undescribed.entry(&port.service).or_default().insert(&port.name);
        }
        undescribed
    }
}

/// For each port of a service that its members use: all of them must reach it on all others.
fn member_groups(platform: &Platform, ports: &[InboundPort]) -> Vec<PathGroup> {
    let mut ends: BTreeMap<(&ServiceName, &Name), Vec<(PortAddress, PathEnd)>> = BTreeMap::new();
    for (place, port) in ports.iter().enumerate().filter(|(_, port)| port.audience == Some(Audience::Members)) {
        ends.entry((&port.service, &port.name)).or_default().push((port.for_members.clone(), PathEnd::Port(place)));
    }
    let group = |((service, _), ends)| {
        let sources = platform.services.get(service)?.instances.clone();
        Some(PathGroup { sources, external_sources: Vec::new(), ends })
    };
    ends.into_iter().filter_map(group).collect()
}

/// Only declared addresses count, and of ours only the ports that their module describes.
fn groups_of_clients(platform: &Platform, ports: &[InboundPort]) -> Vec<PathGroup> {
    let mut declared: BTreeMap<PortAddress, PathEnd> = BTreeMap::new();
    for external in platform.external.values() {
        for port in external.instance.ports.values() {
            let at = PortAddress { address: external.address.clone(), port: *port };
            declared.insert(at, PathEnd::External(external.instance.service.clone()));
        }
    }
    for (place, port) in ports.iter().enumerate().filter(|(_, port)| port.audience.is_some()) {
        declared.extend(port.known_as.iter().map(|at| (at.clone(), PathEnd::Port(place))));
    }
    let group = |clients: &ClientGroup| PathGroup {
        sources: clients.sources.clone(),
        external_sources: clients.external_sources.clone(),
        ends: clients.targets.iter().filter_map(|at| Some((at.clone(), declared.get(at)?.clone()))).collect(),
    };
    platform.clients.iter().map(group).collect()
}
