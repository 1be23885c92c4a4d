//! From the attempts of the hosts to faults. Paths that fail for the same reason share one.

use super::attempts::HostResult;
use super::{HostPath, NetworkCheck, TriedPaths};
use crate::desired::{DesiredHost, FirewallPort, InboundPort, PathEnd, PortAddress};
use crate::host::{ConnectAttempt, ConnectEnd, TesterGreeting};
use crate::inventory::{FirewallKind, NetworkFault, NetworkReport, Observation, is_only_local, printable};
use crate::model::{HostName, InstanceId, ServiceName, fold};
use core::cell::OnceCell;
use core::net::IpAddr;
use std::collections::{BTreeMap, BTreeSet};

/// Longest reason of a host that has failed.
const LONGEST: usize = 300;

/// Why a path is not known to be open.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum PathTrouble<'n> {
    /// The target's host does not have the address.
    Foreign(&'n InstanceId),
    /// On the source the name has no address, or a wrong one.
    Name(&'n InstanceId, Option<IpAddr>),
    /// Something between the hosts keeps the connection out.
    Closed(&'n InstanceId, ConnectEnd),
    /// The connection is refused, and so is that of the target's own host.
    NoListener(&'n InstanceId),
    /// The connection is refused, and the target's own host has not tried.
    Refused(&'n InstanceId),
    /// A service of others does not answer.
    External(&'n ServiceName, ConnectEnd),
}

struct PathJudge<'n> {
    check: &'n NetworkCheck<'n>,
    results: &'n BTreeMap<&'n HostName, HostResult>,
    /// The address of each host for the others.
    addresses: BTreeMap<&'n HostName, IpAddr>,
    all_addresses: BTreeSet<IpAddr>,
    /// Computed for the first closed path.
    firewall_ports: OnceCell<Vec<FirewallPort>>,
}

pub(super) fn judge_paths<'n>(
    check: &'n NetworkCheck<'n>,
    paths: &BTreeSet<HostPath<'n>>,
    results: &'n BTreeMap<&'n HostName, HostResult>,
) -> TriedPaths {
    let judge = PathJudge::new(check, results);
    let mut report = report_of_hosts(results);
    let mut sources: BTreeMap<(PathTrouble<'_>, &PortAddress), Vec<&HostName>> = BTreeMap::new();
    for path in paths {
        // The fault of a host without attempts stands for its paths.
        let Some(attempt) = judge.attempt(path.from, path.to) else { continue };
        match judge.trouble(path, attempt) {
            Some(trouble) => sources.entry((trouble, path.to)).or_default().push(path.from),
            None => report.open += 1,
        }
    }
    let mut ports: BTreeMap<(PathTrouble<'_>, String), Vec<&PortAddress>> = BTreeMap::new();
    for ((trouble, to), hosts) in sources {
        ports.entry((trouble, fold::hosts(hosts))).or_default().push(to);
    }
    let mut without_listener = Vec::new();
    for ((trouble, sources), ports) in ports {
        let list = match trouble {
            PathTrouble::Foreign(_) | PathTrouble::Name(..) | PathTrouble::Closed(..) => &mut report.closed,
            PathTrouble::Refused(_) | PathTrouble::External(..) => &mut report.unproven,
            PathTrouble::NoListener(_) => &mut without_listener,
        };
        list.extend(judge.fault(trouble, &sources, &ports));
    }
    // Faults with the same help stand together.
    report.closed.sort_by(|one, other| (&one.help, &one.message).cmp(&(&other.help, &other.message)));
    report.closed.dedup();
    TriedPaths { report, without_listener }
}

/// The faults of the hosts that have tried nothing.
fn report_of_hosts(results: &BTreeMap<&HostName, HostResult>) -> NetworkReport {
    let mut failed: BTreeMap<&str, Vec<&HostName>> = BTreeMap::new();
    let mut without_python = Vec::new();
    for (host, result) in results {
        match result {
            HostResult::Failed(why) => failed.entry(why).or_default().push(host),
            HostResult::WithoutPython => without_python.push(*host),
            HostResult::Tried { .. } => {}
        }
    }
    let unanswered = failed.into_iter().map(|(why, hosts)| NetworkFault {
        message: format!("{} could not try the network: {}", fold::hosts(hosts), printable(why, LONGEST)),
        help: "run the command again, or leave the host out with --without".to_owned(),
    });
    let unproven = (!without_python.is_empty()).then(|| NetworkFault {
        message: format!("the paths from {} are not tried: that needs a working Python", fold::hosts(without_python)),
        help: "install python3 there, or name another interpreter with `python` in `cluster`".to_owned(),
    });
    NetworkReport { unanswered: unanswered.collect(), unproven: Vec::from_iter(unproven), ..NetworkReport::default() }
}

impl<'n> PathJudge<'n> {
    fn new(check: &'n NetworkCheck<'n>, results: &'n BTreeMap<&'n HostName, HostResult>) -> Self {
        let address = |host: &'n DesiredHost| {
            let seen = check.inventory.hosts.get(&host.name).and_then(Observation::seen)?;
            Some((&host.name, seen.facts.addresses.for_others(&host.address)?))
        };
        let addresses: BTreeMap<_, _> = check.platform.hosts.values().filter_map(address).collect();
        let all_addresses = addresses.values().copied().collect();
        Self { check, results, addresses, all_addresses, firewall_ports: OnceCell::new() }
    }

    fn attempt(&self, from: &HostName, to: &PortAddress) -> Option<ConnectAttempt> {
        let HostResult::Tried { attempts, .. } = self.results.get(from)? else { return None };
        attempts.get(to).copied()
    }

    fn greeting(&self, host: &HostName) -> Option<&TesterGreeting> {
        let HostResult::Tried { greeting, .. } = self.results.get(host)? else { return None };
        Some(greeting)
    }

    /// `None` for a path that is open.
    fn trouble(&self, path: &HostPath<'n>, attempt: ConnectAttempt) -> Option<PathTrouble<'n>> {
        let is_open = attempt.end == ConnectEnd::Open;
        if let PathEnd::External(service) = path.end {
            return (!is_open).then_some(PathTrouble::External(service, attempt.end));
        }
        let port = self.check.network.port(path.end)?;
        let target = &port.instance;
        if self.greeting(&target.host).is_some_and(|greeting| greeting.foreign.contains(&port.bound)) {
            return Some(PathTrouble::Foreign(target));
        }
        if self.has_wrong_name(path.to, port, attempt) {
            return Some(PathTrouble::Name(target, attempt.address));
        }
        let listens = self.attempt(&target.host, &port.bound).map(|own| own.end == ConnectEnd::Open);
        match attempt.end {
            ConnectEnd::Open => None,
            ConnectEnd::Refused if listens.is_none() => Some(PathTrouble::Refused(target)),
            ConnectEnd::Refused if listens == Some(false) => Some(PathTrouble::NoListener(target)),
            end => Some(PathTrouble::Closed(target, end)),
        }
    }

    /// A name may have another address on the source than on its own host, as behind a NAT. That is wrong if it does not
    /// work, or if it leads to another host of the platform, which may have the same port.
    fn has_wrong_name(&self, to: &PortAddress, port: &InboundPort, attempt: ConnectAttempt) -> bool {
        if to.address.parse::<IpAddr>().is_ok() || to.is_loopback() {
            return false;
        }
        let Some(resolved) = attempt.address else { return attempt.end == ConnectEnd::Unresolved };
        let is_elsewhere = self.addresses.get(&port.instance.host).is_some_and(|own| *own != resolved);
        let fails = attempt.end != ConnectEnd::Open && *to == port.bound;
        is_only_local(resolved) || (is_elsewhere && (fails || self.all_addresses.contains(&resolved)))
    }

    fn fault(&self, trouble: PathTrouble<'_>, sources: &str, ports: &[&PortAddress]) -> Option<NetworkFault> {
        let at = ports.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let host = |target: &InstanceId| self.check.platform.hosts.get(&target.host);
        let name = &ports.first()?.address;
        let (message, help) = match trouble {
            PathTrouble::Foreign(target) => (
                format!("{} does not have the address {name}, so its services can't listen", target.host),
                format!("in `hosts` give {} an `address` that `ip address` shows there", target.host),
            ),
            PathTrouble::Name(target, resolved) => {
                let meaning = resolved.map_or_else(|| "can't be resolved".to_owned(), |wrong| format!("is {wrong}"));
                let message = format!("{sources} can't reach {}: `{name}` {meaning} there", target.host);
                (message, self.help_for_name(host(target)?, name, sources))
            }
            PathTrouble::Closed(target, end) => (
                format!("{sources} can't reach {target} at {at}: {}", ending(end)),
                self.help_for_firewall(host(target)?),
            ),
            PathTrouble::NoListener(target) => (
                format!("the path from {sources} to {target} is not proven: nothing listens at {at}"),
                "run `esplan gates` when it listens".to_owned(),
            ),
            PathTrouble::Refused(target) => (
                format!("{sources} is refused at {at}, and {} could not check whether {target} listens", target.host),
                format!("compare its firewall with `esplan firewall {}`", target.host),
            ),
            PathTrouble::External(service, end) => (
                format!("{sources} can't reach the external {service} at {at}: {}", ending(end)),
                "check that it runs, and that its firewall lets these hosts in".to_owned(),
            ),
        };
        Some(NetworkFault { message, help })
    }

    fn help_for_name(&self, host: &DesiredHost, name: &str, sources: &str) -> String {
        if name == host.address {
            return host.advice_for_address(self.addresses.get(&host.name).copied());
        }
        format!("give `{name}` the address of {} in DNS, or in /etc/hosts of {sources}", host.name)
    }

    fn help_for_firewall(&self, host: &DesiredHost) -> String {
        let name = &host.name;
        let Some(firewall) = self.greeting(name).and_then(|greeting| greeting.firewall) else {
            return format!("esplan firewall {name}    # lists what the firewalls between the hosts must let in");
        };
        let reader = if firewall == FirewallKind::Nftables { "nft -f -" } else { "sh -e" };
        let unobserved = self.check.platform.hosts.keys().filter(|other| !self.check.is_observed(other));
        let without: Vec<String> = unobserved.map(|other| format!(" --without {other}")).collect();
        let command = format!(
            "esplan firewall {name} --format {}{} | {}",
            firewall.name(),
            without.concat(),
            host.as_root(reader)
        );
        let clients = self.clients_without_address(name);
        if clients.is_empty() {
            return command;
        }
        let edits: Vec<String> = clients.iter().map(|client| client.advice_for_address(None)).collect();
        format!("{}, then run: {command}", edits.join("; "))
    }

    /// The clients of a host that are declared by a name, and have not told the IP address that its rules need.
    fn clients_without_address(&self, target: &HostName) -> Vec<&DesiredHost> {
        let ports = self.firewall_ports.get_or_init(|| self.check.network.firewall());
        let own_ports = ports.iter().filter(|one| one.port.instance.host == *target);
        let clients: BTreeSet<&HostName> = own_ports.flat_map(FirewallPort::sources).collect();
        let untold = clients.into_iter().filter(|client| *client != target && !self.addresses.contains_key(client));
        let hosts = untold.filter_map(|client| self.check.platform.hosts.get(client));
        hosts.filter(|host| host.address.parse::<IpAddr>().is_err()).collect()
    }
}

const fn ending(end: ConnectEnd) -> &'static str {
    match end {
        ConnectEnd::Open => "open",
        ConnectEnd::Refused => "the connection is refused",
        ConnectEnd::Unreachable => "no route, or a firewall rejects it",
        ConnectEnd::Silent => "no answer",
        ConnectEnd::Unresolved => "the name can't be resolved there",
    }
}
