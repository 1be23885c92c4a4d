//! `esplan firewall`: the rules that the platform needs. It changes nothing.

use super::error::CliError;
use super::exit::Exit;
use super::flags::CommonFlags;
use super::terminal::Terminal;
use super::{load, observe, planning, selection};
use crate::desired::{DesiredHost, FirewallPort, Network, Platform};
use crate::inventory::{ClaimCheck, FirewallKind, Inventory};
use crate::model::{HostName, fold};
use crate::render::{self, FirewallRule};
use core::net::IpAddr;
use std::collections::BTreeSet;
use std::time::Duration;

/// Longest wait for the resolver of this machine.
const RESOLVE_WITHIN: Duration = Duration::from_secs(15);

/// Flags of `esplan firewall`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::FIREWALL)]
pub struct FirewallFlags {
    /// The host that the rules are for. Without it the table has all hosts.
    #[arg(value_name = "HOST")]
    pub host: Option<String>,
    /// How to print the rules.
    #[arg(long, value_enum, default_value_t)]
    pub format: FirewallFormat,
    /// Print rules although this host can't be observed. Can be given several times.
    #[arg(long, value_name = "HOST")]
    pub without: Vec<String>,
}

/// Output of `esplan firewall`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum FirewallFormat {
    /// A table for people, and for the security groups of a cloud.
    #[default]
    Text,
    /// A file for `nft -f`.
    Nftables,
    /// Commands of firewall-cmd.
    Firewalld,
    /// Commands of ufw.
    Ufw,
}

/// Prints the table or the rules.
pub(crate) async fn firewall(
    common: &CommonFlags,
    flags: &FirewallFlags,
    terminal: &Terminal,
) -> Result<Exit, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    let host = flags.host.as_deref().map(|name| declared_host(name, &platform)).transpose()?.cloned();
    let ports = ports_of(&platform, host.as_ref());
    refuse_undescribed(&ports)?;
    let kind = match flags.format {
        FirewallFormat::Text => {
            terminal.print(&render::firewall_table(&ports));
            return Ok(Exit::Done);
        }
        FirewallFormat::Nftables => FirewallKind::Nftables,
        FirewallFormat::Firewalld => FirewallKind::Firewalld,
        FirewallFormat::Ufw => FirewallKind::Ufw,
    };
    let host = host.ok_or_else(|| {
        let first = platform.hosts.keys().next().map_or("HOST", HostName::as_str);
        let help = format!("name one: esplan firewall {first} --format {}", kind.name());
        CliError::with_help("each host has its own rules, and no host is named", help)
    })?;
    let (platform, inventory) = observed(common, platform, &flags.without).await?;
    let ports = ports_of(&platform, Some(&host));
    let mut rules = Vec::new();
    for port in &ports {
        let clients = port.sources().into_iter().filter(|client| **client != host);
        let clients = clients.filter_map(|client| platform.hosts.get(client));
        let mut sources: BTreeSet<IpAddr> =
            clients.map(|client| address_of(client, &inventory)).collect::<Result<_, _>>()?;
        for external in &port.external_sources {
            sources.extend(addresses_of_external(external).await?);
        }
        rules.push(FirewallRule { port, sources });
    }
    terminal.print(&render::firewall_rules(kind, &platform.cluster, &host, &rules));
    Ok(Exit::Done)
}

fn ports_of(platform: &Platform, host: Option<&HostName>) -> Vec<FirewallPort> {
    let mut ports = platform.network().firewall();
    ports.retain(|port| host.is_none_or(|host| port.port.instance.host == *host));
    ports
}

/// The platform with what still runs on its hosts: rules for the declared instances alone would cut that off.
async fn observed(
    common: &CommonFlags,
    declared: Platform,
    without: &[String],
) -> Result<(Platform, Inventory), CliError> {
    let without = selection::selected(&[], without, &declared)?.without;
    let hosts = observe::hosts(&declared, &planning::connect(common, &declared)?, &without, false).await;
    let unseen = hosts.iter().filter(|(_, host)| host.seen().is_none()).map(|(name, _)| name);
    refuse_unknown(&unseen.collect(), "can't be observed (`esplan status` says why)")?;
    let (inventory, modules) = (Inventory { hosts, ..Inventory::default() }, load::module_folders(common)?);
    let check = ClaimCheck { waived: &BTreeSet::new(), verify: crate::pki::is_valid_chain };
    let platform = declared.with_observed(&inventory, &|name| load::module(&modules, name), Some(check));
    let unconfirmed = platform.unconfirmed.keys().map(|id| &id.host);
    refuse_unknown(&unconfirmed.collect(), "may have a removed instance that no other host confirms")?;
    Ok((platform, inventory))
}

/// Refuses to print rules while it is not known what runs on some hosts.
fn refuse_unknown(hosts: &BTreeSet<&HostName>, why: &str) -> Result<(), CliError> {
    if hosts.is_empty() {
        return Ok(());
    }
    let flags: Vec<String> = hosts.iter().map(|host| format!("--without {host}")).collect();
    let message = format!("{} {why}, so rules could cut off what runs there", fold::hosts(hosts.iter().copied()));
    let help = format!("if no removed instance and no earlier port is left there, add {}", flags.join(" "));
    Err(CliError::with_help(message, help).exiting(Exit::Unobserved))
}

fn declared_host<'p>(name: &str, platform: &'p Platform) -> Result<&'p HostName, CliError> {
    platform.hosts.keys().find(|host| host.as_str() == name).ok_or_else(|| {
        let help = format!("the hosts are {}", render::hosts(platform.hosts.keys()));
        CliError::with_help(format!("no host `{name}` in the file"), help)
    })
}

/// Rules without the clients of a port would cut them off.
fn refuse_undescribed(ports: &[FirewallPort]) -> Result<(), CliError> {
    let undescribed = ports.iter().map(|port| &port.port).filter(|port| port.audience.is_none());
    let names: BTreeSet<String> = undescribed.map(|port| format!("`{}` of {}", port.name, port.service)).collect();
    if names.is_empty() {
        return Ok(());
    }
    let message = format!("no module says who connects to {}", Vec::from_iter(names).join(", "));
    Err(CliError::with_help(message, Network::HELP_FOR_UNDESCRIBED))
}

/// The address of a host. It tells itself what its name means.
fn address_of(host: &DesiredHost, inventory: &Inventory) -> Result<IpAddr, CliError> {
    let observed = || inventory.hosts.get(&host.name)?.seen()?.facts.addresses.for_others(&host.address);
    host.address.parse().ok().or_else(observed).ok_or_else(|| {
        let message = format!("{} is declared by a name, and has not told its IP address", host.name);
        CliError::with_help(message, host.advice_for_address(None)).exiting(Exit::Unobserved)
    })
}

/// The addresses that this machine has for an external role.
async fn addresses_of_external(address: &str) -> Result<Vec<IpAddr>, CliError> {
    let answer = tokio::time::timeout(RESOLVE_WITHIN, tokio::net::lookup_host((address, 0))).await;
    let found = answer.unwrap_or_else(|late| Err(late.into())).map_err(|cause| {
        CliError::with_help(
            format!("`{address}` can't be resolved here: {cause}"),
            "write its IP address into `external`",
        )
    })?;
    Ok(found.map(|socket| socket.ip()).collect())
}
