//! `hosts`: the machines.

use super::ssh::SshOptions;
use crate::config::read::range::{self, MOST_HOSTS};
use crate::config::read::report::{duplicate, quoted, shown};
use crate::config::read::values::{ExpectedValue, FromKdl};
use crate::config::read::{
    Cx, Part, any_child, child, node, node_name, of, one_of, parts, path, prop, props, span, text,
};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::{HostName, Processor, ZoneName};
use core::net::IpAddr;
use indexmap::IndexMap;

node! {
    /// A host, or a range of them, as it is written.
    pub(super) struct HostNode in () {
        name: Spanned<String> = node_name(),
        /// The address that services bind, and that es_cluster connects to.
        address: Spanned<String> = prop("address", text().is(ADDRESS).spanned()).needed(),
        /// The id of its instances.
        number: Option<Spanned<u32>> = prop("number", of().spanned()).optional("the number at the end of its name"),
        /// Is added to the number of each host, where the names of several ranges end in the same numbers.
        number_offset: Option<u32> = prop("number-offset", of()).optional("0"),
        /// The folder for all files of es_cluster.
        prefix: Option<Spanned<String>> =
            prop("prefix", path().spanned()).optional("that of `cluster`; a sandbox host has its own"),
        /// `local`: a sandbox host on this machine, with a loopback address of its own.
        transport: TransportKind =
            prop("transport", one_of(&[("ssh", TransportKind::Ssh), ("local", TransportKind::Local)])).or("ssh"),
        /// Its processor, which chooses its software.
        processor: Option<Processor> = prop("processor", one_of(&Processor::NAMES)).optional("that of `cluster`"),
        /// Its zone: hosts that can fail together, such as a rack or a data centre.
        zone: Option<ZoneName> = prop("zone", of()).optional("none"),
        /// Whether it carries a copy of the files that the platform is made from.
        description: bool = prop("description", of()).or("#true"),
        /// A label for selectors: `on="label:disk=ssd"`.
        labels: IndexMap<String, String> = labels(),
        /// How to connect to this host. The `ssh` of `cluster`, then `~/.ssh/config`, supply the rest.
        ssh: Option<Spanned<SshOptions>> = child("ssh", parts! {
            options = SshOptions::parts(),
            span = span(),
            => Spanned::new(options, span)
        }).optional(),
        span: Span = span(),
    }
}

const ADDRESS: &str = "an address such as \"10.0.0.1\", or a range of them such as \"10.0.0.[1-3]\"";

/// The nodes in all sections `hosts`; `None` for one with a mistake.
pub(super) fn hosts_section() -> Part<Vec<Option<HostNode>>, ()> {
    let hosts = any_child("HOST", HostNode::parts().or_none()).many();
    child("hosts", hosts.about("A host, or a range of them: `\"node[1-3]\"`.")).many().flatten().about("The machines.")
}

fn labels() -> Part<IndexMap<String, String>, ()> {
    // A selector must be able to name it.
    let word = text().restricted("a word without blanks or commas", "join its parts with `-`", |word| {
        !word.is_empty() && !word.contains(|c: char| c == ',' || c.is_whitespace())
    });
    child("label", props("KEY", word).about("The label's value.")).many().and_then(|nodes, host, ()| {
        let mut labels: IndexMap<String, Spanned<String>> = IndexMap::new();
        for pairs in nodes {
            // A label that is given twice in one node is already reported.
            for (key, first) in pairs.iter().filter_map(|(key, _)| Some((key, labels.get(&key.value)?))) {
                host.cx.report(duplicate(&format!("the label `{key}`"), key.span, first.span, "keep one of them"));
            }
            labels.extend(pairs.into_iter().map(|(key, value)| (key.value, Spanned::new(value, key.span))));
        }
        Some(labels.into_iter().map(|(key, value)| (key, value.value)).collect())
    })
}

/// One host of a node, with its defaults applied.
#[derive(Debug, Clone)]
pub struct HostSpec {
    /// Its name.
    pub name: Spanned<HostName>,
    /// Address that services bind and peers connect to.
    pub address: Spanned<String>,
    /// How it is reached.
    pub transport: TransportKind,
    /// Its own SSH options.
    pub ssh: SshOptions,
    /// Its own prefix, when it differs from the cluster's.
    pub prefix: Option<String>,
    /// The processor that its software is for.
    pub processor: Processor,
    /// The zone that it is in.
    pub zone: Option<ZoneName>,
    /// Whether it carries the platform's description.
    pub carries_description: bool,
    /// Labels for selectors.
    pub labels: IndexMap<String, String>,
    /// The number in its own name (`node7` → 7), plus its `number-offset`.
    pub number: Option<u32>,
}

/// How a host is reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransportKind {
    /// Over SSH.
    Ssh,
    /// On this machine: a sandbox host.
    Local,
}

/// What hosts take from the node `cluster`.
#[derive(Debug, Clone, Copy)]
pub(super) struct HostDefaults<'a> {
    /// The cluster's name, for the folders of sandbox hosts.
    pub(super) name: &'a str,
    pub(super) processor: Processor,
}

/// The hosts of the file.
#[derive(Debug, Default)]
pub(crate) struct Hosts {
    pub(super) all: IndexMap<HostName, HostSpec>,
    /// Every host was understood, so a name that `all` lacks does not exist.
    pub(super) whole: bool,
}

impl Hosts {
    /// Expands the nodes.
    pub(super) fn new(nodes: Vec<Option<HostNode>>, cluster: HostDefaults<'_>, cx: &Cx) -> Self {
        let mut hosts = Self { all: IndexMap::new(), whole: nodes.iter().all(Option::is_some) };
        let (mut addresses, mut folders) = (Addresses::new(), Addresses::new());
        for node in nodes.into_iter().flatten() {
            let declared = node.expanded(cluster, cx);
            hosts.whole &= declared.is_some();
            let declared = declared.unwrap_or_default();
            for host in declared.iter().filter(|host| host.transport == TransportKind::Local) {
                same_folder(host, &mut folders, &node, cx);
            }
            if !hosts.add(declared, &node, &mut addresses, cx) {
                break;
            }
        }
        hosts
    }

    /// Adds the hosts of a node. Returns false at the limit of hosts.
    fn add(&mut self, declared: Vec<HostSpec>, node: &HostNode, addresses: &mut Addresses, cx: &Cx) -> bool {
        let mut twice: IndexMap<Span, Vec<String>> = IndexMap::new();
        for host in declared {
            if self.all.len() >= MOST_HOSTS {
                let diag = Diag::at(Code::BadRange, node.span, format!("more than {MOST_HOSTS} hosts"));
                let help = "one file declares one cluster; split it into several clusters";
                cx.report(diag.label("one too many").help(help));
                self.whole = false;
                return false;
            }
            if let Some(first) = self.all.get(&host.name.value) {
                twice.entry(first.name.span).or_default().push(host.name.value.to_string());
                continue;
            }
            if let Some(first) = addresses.get(host.address.as_str()) {
                cx.report(same_address(&host, first));
            }
            addresses.insert(host.address.value.clone(), Spanned::new(host.name.value.clone(), host.address.span));
            self.all.insert(host.name.value.clone(), host);
        }
        for (first, names) in twice {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            let what = if names.len() == 1 { "the host" } else { "each of the hosts" };
            let help = "declare each host once, alone or in a range";
            cx.report(duplicate(&format!("{what} {}", quoted(&names)), node.name.span, first, help));
        }
        true
    }
}

/// Sandbox hosts share a machine, so two of them with one folder would be one host under two names.
fn same_folder(host: &HostSpec, folders: &mut Addresses, node: &HostNode, cx: &Cx) {
    let Some(prefix) = &host.prefix else { return };
    if let Some(first) = folders.get(prefix).filter(|first| first.value != host.name.value) {
        let together = first.span == host.name.span;
        let message = if together {
            format!("all sandbox hosts of `{}` have the same folder `{prefix}`", node.name)
        } else {
            format!("the sandbox hosts `{}` and `{}` have the same folder `{prefix}`", first.value, host.name)
        };
        let place = node.prefix.as_ref().map_or(host.name.span, |prefix| prefix.span);
        let diag = Diag::at(Code::Duplicate, place, message)
            .label("one folder for several hosts")
            .help("remove `prefix`: each sandbox host then has its own folder below /var/tmp/es_cluster");
        cx.report(if together {
            diag
        } else {
            diag.also(
                Diag::at(Code::Duplicate, first.span, "the first host with this folder").label("this host has it, too"),
            )
        });
        return;
    }
    folders.insert(prefix.clone(), host.name.clone());
}

/// Hosts by their address or folder, with the place that sets it.
type Addresses = IndexMap<String, Spanned<HostName>>;

fn same_address(host: &HostSpec, first: &Spanned<HostName>) -> Diag {
    let message = format!("`{}` and `{}` have the same address `{}`", first.value, host.name, host.address);
    Diag::at(Code::Duplicate, host.address.span, message)
        .label(format!("the address of `{}` too", first.value))
        .help("services on both would bind the same ports; give each host its own address")
        .also(Diag::at(Code::Duplicate, first.span, "the first host with this address").label("first here"))
}

impl HostNode {
    /// Its hosts: one, or a range.
    fn expanded(&self, cluster: HostDefaults<'_>, cx: &Cx) -> Option<Vec<HostSpec>> {
        let Self { name, address, .. } = self;
        if let Some(ssh) = self.ssh.as_ref().filter(|_| self.transport == TransportKind::Local) {
            let diag =
                Diag::at(Code::WrongType, ssh.span, format!("the sandbox host `{name}` is not reached over ssh"));
            cx.report(diag.label("not expected here").help("remove `ssh`, or remove `transport=\"local\"`"));
        }
        let expand = |text: &Spanned<String>| range::expand(text, text.span).map_or_else(|diag| cx.fail(*diag), Some);
        let names = expand(name)?;
        if let Some(number) = self.number.filter(|_| names.len() > 1) {
            let message = format!("{} hosts can't all have the number {number}", names.len());
            let diag = Diag::at(Code::BadId, number.span, message).label("one number for a whole range");
            cx.report(diag.help("remove it: each host then has the number at the end of its name"));
        }
        let number = self.number.filter(|_| names.len() == 1).map(|number| number.value);
        let addresses = expand(address)?;
        if addresses.len() != names.len() {
            let (addresses, hosts) = (count(addresses.len(), "address"), count(names.len(), "host"));
            let diag = Diag::at(Code::BadRange, address.span, format!("{addresses} for {hosts}"));
            let help = format!("both ranges must have the same length: `{name}` stands for {hosts}");
            return cx.fail(diag.label(format!("this stands for {addresses}")).help(help));
        }
        names.iter().zip(addresses).map(|(name, address)| self.host(name, address, number, cluster, cx)).collect()
    }

    fn host(
        &self,
        name: &str,
        address: String,
        number: Option<u32>,
        cluster: HostDefaults<'_>,
        cx: &Cx,
    ) -> Option<HostSpec> {
        let Ok(host) = HostName::new(name) else {
            let message = format!("`{}` can't be a host's name", shown(name));
            return cx.fail(ExpectedValue::name(HostName::WHAT, &self.name).report(self.name.span, message));
        };
        if let Some(expected) = bad_address(&address, self.transport) {
            return cx.fail(expected.report(self.address.span, format!("`address` can't be \"{}\"", shown(&address))));
        }
        let sandbox =
            (self.transport == TransportKind::Local).then(|| format!("/var/tmp/es_cluster/{}/{name}", cluster.name));
        Some(HostSpec {
            name: Spanned::new(host, self.name.span),
            address: Spanned::new(address, self.address.span),
            transport: self.transport,
            ssh: self.ssh.as_ref().map_or_default(|ssh| ssh.value.clone()),
            prefix: self.prefix.as_ref().map(|prefix| prefix.value.clone()).or(sandbox),
            processor: self.processor.unwrap_or(cluster.processor),
            zone: self.zone.clone(),
            carries_description: self.description,
            labels: self.labels.clone(),
            number: number
                .or_else(|| range::number_in(name))
                .and_then(|own| own.checked_add(self.number_offset.unwrap_or(0))),
        })
    }
}

/// Checks an address. Returns what was expected if it is wrong.
pub(super) fn bad_address(text: &str, transport: TransportKind) -> Option<ExpectedValue> {
    let parsed = text.parse::<IpAddr>();
    if transport == TransportKind::Local {
        let help = "a sandbox host has its own loopback address, such as \"127.0.0.11\"";
        return match parsed {
            Ok(address) if address.is_loopback() => None,
            _ => Some(ExpectedValue::new("a loopback address, 127.x.y.z").help(help)),
        };
    }
    let numeric = !text.is_empty() && text.chars().all(|c| c.is_ascii_digit() || c == '.');
    let name = |label: &str| {
        (1..=63).contains(&label.len()) && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_')
    };
    match parsed {
        Ok(address) if address.is_unspecified() => Some(
            ExpectedValue::new("one host's address")
                .help("0.0.0.0 stands for all addresses; write the address of this host"),
        ),
        Ok(_) => None,
        Err(_) if !numeric && text.len() <= 253 && text.split('.').all(name) => None,
        Err(_) => Some(ExpectedValue::new("an IP address or a host name").help(if numeric {
            "an IPv4 address has four numbers, 0 to 255, such as \"10.0.0.1\""
        } else {
            "a host name has letters, digits, '-' and '_', and dots between its parts"
        })),
    }
}

/// `1 host`, `3 hosts`, `2 addresses`.
fn count(number: usize, thing: &str) -> String {
    match number {
        1 => format!("1 {thing}"),
        _ if thing.ends_with('s') => format!("{number} {thing}es"),
        _ => format!("{number} {thing}s"),
    }
}
