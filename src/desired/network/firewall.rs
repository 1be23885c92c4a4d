//! What the firewall of each host must let in, and what it should keep out.

use super::{InboundPort, Network, PathEnd, ports};
use crate::model::{Audience, HostName};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A port, and who may connect to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FirewallPort {
    /// The port.
    pub port: InboundPort,
    /// The hosts that must reach it, in groups that many ports share. They may include its own host.
    groups: Vec<Arc<BTreeSet<HostName>>>,
    /// The addresses of external roles that must reach it.
    pub external_sources: BTreeSet<String>,
    /// What holds for everybody else.
    pub others: OtherClients,
}

/// What a firewall does with those who are no declared clients of a port.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum OtherClients {
    /// It keeps them out, because the port may lack a login.
    Closed,
    /// The port has a login, so the host's other rules decide.
    NeedLogin,
    /// The port is there for them, so the host's other rules decide.
    Expected,
}

impl FirewallPort {
    /// The hosts that must reach it. They may include its own host.
    pub fn sources(&self) -> BTreeSet<&HostName> {
        self.groups.iter().flat_map(|group| group.iter()).collect()
    }
}

impl Network<'_> {
    /// Every port with all its sources. Of an observed platform also what runs until the next change is done: ports that are
    /// no longer declared, and the hosts of removed instances.
    pub fn firewall(&self) -> Vec<FirewallPort> {
        let open_ports = self.platform.open_ports();
        let without_login: BTreeSet<_> =
            open_ports.iter().filter(|open| open.login != Some(true)).map(|open| (&open.service, open.port)).collect();
        let without_sources = |port: &InboundPort| {
            let others = match port.audience {
                Some(Audience::Outside) => OtherClients::Expected,
                _ if without_login.contains(&(&port.service, port.bound.port)) => OtherClients::Closed,
                _ => OtherClients::NeedLogin,
            };
            FirewallPort { port: port.clone(), groups: Vec::new(), external_sources: BTreeSet::new(), others }
        };
        let mut ports: Vec<FirewallPort> = self.ports.iter().map(without_sources).collect();
        for group in &self.groups {
            let hosts = Arc::new(group.sources.iter().map(|source| source.host.clone()).collect::<BTreeSet<_>>());
            for (_, end) in &group.ends {
                let PathEnd::Port(place) = end else { continue };
                let Some(port) = ports.get_mut(*place) else { continue };
                port.groups.push(Arc::clone(&hosts));
                port.external_sources.extend(group.external_sources.iter().cloned());
            }
        }
        self.add_removed_sources(&mut ports);
        let earlier = self.earlier_ports(&ports);
        ports.extend(earlier);
        ports
    }

    /// A removed instance has no `outbound` to evaluate, so its host may reach all ports until it is gone.
    fn add_removed_sources(&self, ports: &mut [FirewallPort]) {
        let hosts = Arc::new(self.platform.removed.keys().map(|id| id.host.clone()).collect::<BTreeSet<_>>());
        for port in ports {
            port.groups.push(Arc::clone(&hosts));
        }
    }

    /// The ports that instances have now and are not declared with.
    fn earlier_ports(&self, declared: &[FirewallPort]) -> Vec<FirewallPort> {
        let running = self.platform.removed.values().chain(self.platform.running_elsewhere.values());
        let with_hosts = running.filter_map(|instance| Some((instance, self.platform.hosts.get(&instance.id.host)?)));
        let is_declared = |port: &InboundPort| {
            declared
                .iter()
                .any(|one| one.port.instance.host == port.instance.host && one.port.bound.port == port.bound.port)
        };
        let all = with_hosts.flat_map(|(instance, host)| ports::of_instance(instance, host));
        all.filter(|port| !is_declared(port)).map(|port| self.with_earlier_sources(port, declared)).collect()
    }

    /// The sources of the declared port of that name. If none is described, any host may still be a client.
    fn with_earlier_sources(&self, port: InboundPort, declared: &[FirewallPort]) -> FirewallPort {
        let mut described = declared.iter().filter(|one| one.port.audience.is_some());
        if let Some(successor) = described.find(|one| one.port.service == port.service && one.port.name == port.name) {
            return FirewallPort { port, ..successor.clone() };
        }
        let groups = vec![Arc::new(self.platform.hosts.keys().cloned().collect())];
        FirewallPort { port, groups, external_sources: BTreeSet::new(), others: OtherClients::Expected }
    }
}
