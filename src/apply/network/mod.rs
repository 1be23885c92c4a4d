//! Tries paths of the network: before a change, for `esplan gates`, and to explain a failed gate.

mod attempts;
mod faults;
mod in_run;

use crate::desired::{InboundPort, Network, NetworkPath, PathEnd, Platform, PortAddress};
use crate::host::Connections;
use crate::inventory::{Inventory, NetworkFault, NetworkReport, Observation, ProcessObservation};
use crate::model::{HostName, InstanceId, fold};
use crate::plan::{PlanOptions, Refusal};
use attempts::HostWork;
use std::collections::{BTreeMap, BTreeSet};

/// A path from a host. All its instances that connect to the port share it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct HostPath<'n> {
    from: &'n HostName,
    to: &'n PortAddress,
    end: &'n PathEnd,
}

/// The result of a check.
struct TriedPaths {
    report: NetworkReport,
    /// The paths to ports without a listener. They are apart, because they are expected after an instance has failed.
    without_listener: Vec<NetworkFault>,
}

impl TriedPaths {
    fn into_full_report(mut self) -> NetworkReport {
        self.report.unproven.extend(self.without_listener);
        self.report
    }
}

/// The network of a platform, and the hosts that try it.
struct NetworkCheck<'a> {
    platform: &'a Platform,
    inventory: &'a Inventory,
    connections: &'a dyn Connections,
    network: Network<'a>,
}

/// Tries the paths between running instances that begin or end at a selected one. It opens no port.
pub async fn try_network(
    platform: &Platform,
    inventory: &Inventory,
    connections: &dyn Connections,
    options: &PlanOptions,
) -> NetworkReport {
    if options.waives(Refusal::NETWORK) || !platform.has_ssh_hosts() {
        return NetworkReport::default();
    }
    let check = NetworkCheck::new(platform, inventory, connections);
    // A role that has only jobs on a host has no instance there. The paths of an unobserved host are reported as not tried.
    let may_run =
        |id: &InstanceId| !platform.declared.contains_key(id) || check.runs(id) || !check.is_observed(&id.host);
    let is_selected = |id: &InstanceId| {
        platform.declared.get(id).map_or(options.only.is_empty(), |one| options.selects(id, &one.service))
    };
    let is_wanted = |path: &NetworkPath<'_>| check.ends_of(path).all(may_run) && check.ends_of(path).any(is_selected);
    let mut report = check.try_paths(is_wanted, |_| false).await.into_full_report();
    report.unproven.extend(check.undescribed(|id| check.runs(id) && is_selected(id)));
    report
}

impl<'a> NetworkCheck<'a> {
    fn new(platform: &'a Platform, inventory: &'a Inventory, connections: &'a dyn Connections) -> Self {
        Self { platform, inventory, connections, network: platform.network() }
    }

    /// Tries the wanted paths between observed hosts. A port that `needs_listener` has one meanwhile.
    async fn try_paths(
        &self,
        is_wanted: impl Fn(&NetworkPath<'_>) -> bool,
        needs_listener: impl Fn(&InboundPort) -> bool,
    ) -> TriedPaths {
        let (wanted, untried): (Vec<_>, Vec<_>) = (self.network.paths().filter(is_wanted))
            .partition(|path| self.ends_of(path).all(|id| self.is_observed(&id.host)));
        let paths: BTreeSet<HostPath<'_>> =
            wanted.iter().map(|path| HostPath { from: &path.source.host, to: path.to, end: path.end }).collect();
        let mut work: BTreeMap<&HostName, HostWork> = BTreeMap::new();
        for path in &paths {
            work.entry(path.from).or_default().connect.insert(path.to.clone());
            let Some(port) = self.network.port(path.end) else { continue };
            // Only the port's own host can tell a firewall that rejects from a port without a listener.
            let own = work.entry(&port.instance.host).or_default();
            own.connect.insert(port.bound.clone());
            if needs_listener(port) {
                own.listen.insert(port.bound.clone());
            }
        }
        let results = attempts::on_all_hosts(self.connections, work).await;
        let mut tried = faults::judge_paths(self, &paths, &results);
        tried.report.unproven.extend(self.unobserved(&untried));
        tried
    }

    fn is_observed(&self, host: &HostName) -> bool {
        self.inventory.hosts.get(host).and_then(Observation::seen).is_some()
    }

    /// The hosts that keep these paths from being tried.
    fn unobserved(&self, untried: &[NetworkPath<'_>]) -> Option<NetworkFault> {
        let ends = untried.iter().flat_map(|path| self.ends_of(path));
        let hosts: BTreeSet<&HostName> = ends.map(|id| &id.host).filter(|host| !self.is_observed(host)).collect();
        let names = fold::hosts(hosts.iter().copied());
        (!hosts.is_empty()).then(|| NetworkFault {
            message: format!("{names} could not be observed, so no path to or from {names} is tried"),
            help: "`esplan gates` tries them when all hosts answer".to_owned(),
        })
    }

    /// The source of a path, and its target unless that is external.
    fn ends_of<'p>(&'p self, path: &NetworkPath<'p>) -> impl Iterator<Item = &'p InstanceId> + use<'p> {
        [path.source].into_iter().chain(self.network.port(path.end).map(|port| &port.instance))
    }

    fn runs(&self, id: &InstanceId) -> bool {
        self.inventory.instance(id).is_some_and(|seen| matches!(seen.process, ProcessObservation::Running(_)))
    }

    /// The services with a wanted instance whose module does not say who connects to its ports.
    fn undescribed(&self, is_wanted: impl Fn(&InstanceId) -> bool) -> Option<NetworkFault> {
        let has_wanted =
            |name: &_| self.platform.services.get(name).is_some_and(|one| one.instances.iter().any(&is_wanted));
        let services = self.network.undescribed().into_keys().filter(|name| has_wanted(name));
        let names: Vec<String> = services.map(ToString::to_string).collect();
        (!names.is_empty() && self.platform.hosts.len() > 1).then(|| NetworkFault {
            message: format!("the paths to {} are not tried: a module does not say who connects", names.join(", ")),
            help: Network::HELP_FOR_UNDESCRIBED.to_owned(),
        })
    }
}
