//! The rules of firewalls: a table for people, and commands that add the rules to those that a host has.

use crate::desired::{FirewallPort, OtherClients};
use crate::inventory::FirewallKind;
use crate::model::{HostName, Name, fold};
use core::net::IpAddr;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// A port with the addresses of its clients on other machines.
#[derive(Debug)]
pub struct FirewallRule<'a> {
    /// The port.
    pub port: &'a FirewallPort,
    /// The addresses that may connect.
    pub sources: BTreeSet<IpAddr>,
}

/// What the hosts of one row of the table have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FirewallRow {
    number: u16,
    label: String,
    protocols: &'static [&'static str],
    clients: Vec<String>,
    others: OtherClients,
}

impl FirewallRow {
    fn of(port: &FirewallPort) -> Self {
        let (own, sources) = (&port.port.instance.host, port.sources());
        let hosts = (!sources.iter().all(|host| *host == own)).then(|| fold::hosts(sources));
        let clients = hosts.into_iter().chain(port.external_sources.iter().cloned()).collect();
        Self {
            number: port.port.bound.port,
            label: label(port),
            protocols: protocols(port),
            clients,
            others: port.others,
        }
    }

    fn cells(self, hosts: Vec<&HostName>) -> [String; 5] {
        let port = format!("{}/{}", self.number, self.protocols.join("+"));
        let clients = if self.clients.is_empty() { "-".to_owned() } else { self.clients.join(",") };
        let others = match self.others {
            OtherClients::Closed => "closed: it has no login",
            OtherClients::NeedLogin => "your choice: it has a login",
            OtherClients::Expected => "your choice: it is for them",
        };
        [fold::hosts(hosts), port, self.label, clients, others.to_owned()]
    }
}

/// The ports as a table. Hosts whose port has the same clients share a row.
pub fn firewall_table(ports: &[FirewallPort]) -> String {
    let mut hosts: BTreeMap<FirewallRow, Vec<&HostName>> = BTreeMap::new();
    for port in ports {
        hosts.entry(FirewallRow::of(port)).or_default().push(&port.port.instance.host);
    }
    let heading = ["HOST", "PORT", "OF", "OPEN TO", "ALL OTHERS"].map(str::to_owned);
    let rows: Vec<[String; 5]> =
        [heading].into_iter().chain(hosts.into_iter().map(|(row, hosts)| row.cells(hosts))).collect();
    let widths: [usize; 5] = std::array::from_fn(|column| rows.iter().map(|row| row[column].len()).max().unwrap_or(0));
    let line = |row: &[String; 5]| {
        let cells: Vec<String> = row.iter().zip(widths).map(|(cell, width)| format!("{cell:<width$}")).collect();
        format!("{}\n", cells.join("  ").trim_end())
    };
    rows.iter().map(line).collect()
}

/// The rules of one host, as its firewall reads them. They go before its other rules, and leave other ports alone.
pub fn firewall_rules(kind: FirewallKind, cluster: &Name, host: &HostName, rules: &[FirewallRule<'_>]) -> String {
    let head = format!("# The ports of {cluster} on {host}. SSH and all other ports stay as they are.\n");
    head + &match kind {
        FirewallKind::Nftables => nftables(cluster, rules),
        FirewallKind::Firewalld => firewalld(rules),
        FirewallKind::Ufw => ufw(rules),
    }
}

/// A packet must pass the input chain of every table, so an own table could open nothing. The chain is in the table of the
/// usual /etc/nftables.conf, and is emptied first: reading the rules again replaces them.
fn nftables(cluster: &Name, rules: &[FirewallRule<'_>]) -> String {
    let chain = format!("es_cluster_{}", cluster.as_str().replace(|c: char| !c.is_ascii_alphanumeric(), "_"));
    let mut text = format!(
        "# Read them with `nft -f`. To keep them after a reboot, include them at the end of /etc/nftables.conf.\n\
         add table inet filter\n\
         add chain inet filter input {{ type filter hook input priority filter; }}\n\
         add chain inet filter {chain}\n\
         flush chain inet filter {chain}\n"
    );
    for (rule, protocol) in by_protocol(rules) {
        let (port, label) = (rule.port.port.bound.port, label(rule.port));
        let mut add = |from: &str, verdict: &str| {
            _ = writeln!(
                text,
                "add rule inet filter {chain} {from} {protocol} dport {port} {verdict} comment \"{label}\""
            );
        };
        for (family, is_v6) in [("ip", false), ("ip6", true)] {
            let sources = rule.sources.iter().filter(|source| source.is_ipv6() == is_v6);
            let sources: Vec<String> = sources.map(ToString::to_string).collect();
            if !sources.is_empty() {
                add(&format!("{family} saddr {{ {} }}", sources.join(", ")), "accept");
            }
        }
        if rule.port.others == OtherClients::Closed {
            add("iifname != \"lo\"", "drop");
        }
    }
    text + &format!("insert rule inet filter input jump {chain}\n")
}

/// Rich rules with a priority below 0 come before the ports and services of the zone.
fn firewalld(rules: &[FirewallRule<'_>]) -> String {
    let mut text = "# Run them as root. They are for the default zone.\n".to_owned();
    for (rule, protocol) in by_protocol(rules) {
        let port = format!("port port={} protocol={protocol}", rule.port.port.bound.port);
        let accept = |source: &IpAddr| {
            let family = if source.is_ipv6() { "ipv6" } else { "ipv4" };
            format!("priority=-2 family={family} source address={source} {port} accept")
        };
        let drop = (rule.port.others == OtherClients::Closed).then(|| format!("priority=-1 {port} drop"));
        let words: Vec<String> = rule.sources.iter().map(accept).chain(drop).collect();
        if !words.is_empty() {
            let options =
                words.iter().fold(String::new(), |all, words| format!("{all} \\\n    --add-rich-rule='rule {words}'"));
            _ = writeln!(text, "# {}\nfirewall-cmd --permanent{options}", label(rule.port));
        }
    }
    text + "firewall-cmd --reload\n"
}

/// Each `prepend` goes before the earlier ones. ufw skips a rule that it has already, wherever that stands and whatever its
/// action. So the rules of a closed port name all source ports, which a rule by hand does not.
fn ufw(rules: &[FirewallRule<'_>]) -> String {
    let mut text = "# Run them as root.\n".to_owned();
    for (rule, protocol) in by_protocol(rules) {
        let mut to = format!("to any port {} comment '{}'", rule.port.port.bound.port, label(rule.port));
        if rule.port.others == OtherClients::Closed {
            to.insert_str(0, "port 1:65535 ");
            _ = writeln!(text, "ufw prepend deny proto {protocol} from any {to}");
        }
        for source in &rule.sources {
            _ = writeln!(text, "ufw prepend allow proto {protocol} from {source} {to}");
        }
    }
    text
}

fn by_protocol<'r>(rules: &'r [FirewallRule<'r>]) -> impl Iterator<Item = (&'r FirewallRule<'r>, &'static str)> {
    rules.iter().flat_map(|rule| protocols(rule.port).iter().map(move |protocol| (rule, *protocol)))
}

const fn protocols(port: &FirewallPort) -> &'static [&'static str] {
    if port.port.takes_udp { &["tcp", "udp"] } else { &["tcp"] }
}

/// The role and the parameter of a port.
fn label(port: &FirewallPort) -> String {
    format!("{} {}", port.port.instance.role, port.port.name)
}
