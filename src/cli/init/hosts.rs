//! The hosts of `--hosts`: their names in the file, and what a first look at them shows.

use super::text::{SshHost, SshHostList};
use crate::cli::error::CliError;
use crate::cli::files::beside;
use crate::cli::observe::PARALLEL_HOSTS;
use crate::cli::terminal::Terminal;
use crate::expr::loopback;
use crate::inventory::{ANSWER_LIMIT, FirstLook, first_look_request, is_only_local, printable};
use crate::model::{HostName, SshOptions};
use crate::remote::{Script, ScriptLimits, Ssh, SshHosts, Transport as _};
use futures::StreamExt as _;
use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

/// Longest look at a host, with its login.
const WITHIN: Duration = Duration::from_secs(20);

/// Longest reason for a host that was not reached.
const LONGEST: usize = 300;

/// Reads `--hosts`. Each host gets a name that the file can have.
pub(super) fn named(given: &[String]) -> Result<SshHostList, CliError> {
    let mut hosts: Vec<SshHost> = Vec::new();
    for (index, address) in given.iter().map(|host| host.trim()).enumerate() {
        let is_address = address.parse::<IpAddr>().is_ok();
        let short = address.split('.').next().unwrap_or(address).to_ascii_lowercase();
        let name = if is_address { format!("node{}", index + 1) } else { short };
        // `[::1]` is no range. The next check refuses it.
        let why = if address.contains('[') && !address.starts_with('[') {
            "is a range, which --hosts does not take"
        } else if HostName::new(&name).is_err() {
            "is not the name or address of a host"
        } else if hosts.iter().any(|host| host.name == name || host.destination == address) {
            "is the name of two hosts"
        } else {
            hosts.push(SshHost { name, destination: address.to_owned(), address: None });
            continue;
        };
        return Err(CliError::with_help(
            format!("`{address}` {why}; nothing was written"),
            "name each host once, as `ssh` reaches it, without a user: --hosts node1,node2,10.0.0.3",
        ));
    }
    Ok(SshHostList { hosts, uses_sudo: false })
}

/// Looks at the hosts, and changes nothing there. A host that does not answer stays as it was named: the plan judges it.
pub(super) async fn look_at(list: &mut SshHostList, file: &Path, terminal: &Terminal) {
    let looks = first_looks(&list.hosts, file).await;
    let unseen: Vec<(&SshHost, &String)> =
        list.hosts.iter().zip(&looks).filter_map(|(host, look)| Some((host, look.as_ref().err()?))).collect();
    if let Some((first, why)) = unseen.first() {
        let names: Vec<&str> = unseen.iter().map(|(host, _)| host.name.as_str()).collect();
        let why = printable(why, LONGEST);
        terminal.complain(&format!("note: init could not look at {}; {}: {why}\n", names.join(", "), first.name));
    }
    let seen: Vec<&FirstLook> = looks.iter().flatten().collect();
    list.uses_sudo = seen.iter().any(|look| look.needs_sudo);
    for (host, look) in list.hosts.iter_mut().zip(&looks) {
        host.address = look.as_ref().ok().and_then(|own| address_in_place_of(&host.destination, own, &seen));
    }
    let replaced: Vec<&str> =
        list.hosts.iter().filter(|host| host.address.is_some()).map(|host| &*host.destination).collect();
    if !replaced.is_empty() {
        let names = replaced.join(", ");
        terminal.complain(&format!(
            "note: the file has IP addresses for {names}: some hosts resolve these names to loopback, to another address, \
             too slowly, or not at all\n"
        ));
    }
}

/// The address of a host, unless its name is known to have the same usable one on all hosts.
fn address_in_place_of(name: &str, own: &FirstLook, all: &[&FirstLook]) -> Option<IpAddr> {
    if name.parse::<IpAddr>().is_ok() || loopback(name) {
        return None;
    }
    let meaning = |look: &FirstLook| look.addresses.names.get(name).copied().flatten();
    let is_usable = meaning(own).is_some_and(|address| !is_only_local(address));
    let is_agreed = all.iter().all(|look| meaning(look) == meaning(own));
    if is_usable && is_agreed { None } else { own.addresses.for_others(name) }
}

/// A look at each host, in their order.
async fn first_looks(hosts: &[SshHost], file: &Path) -> Vec<Result<FirstLook, String>> {
    let destinations = hosts.iter().map(|host| host.destination.as_str());
    let names: Vec<&str> = destinations.filter(|name| name.parse::<IpAddr>().is_err()).collect();
    let script = &Script::new(first_look_request(&names)).repeatable();
    let mut operator = SshHosts::of_operator(&beside(file, "")).map_err(|error| error.to_string());
    let looks = hosts.iter().map(|host| {
        let connection = operator.as_mut().map_err(|why| why.clone()).and_then(|operator| {
            operator.host(&host.name, &host.destination, &SshOptions::default()).map_err(|error| error.to_string())
        });
        async move { first_look(&connection?, script).await }
    });
    futures::stream::iter(looks).buffered(PARALLEL_HOSTS).collect().await
}

async fn first_look(connection: &Ssh, script: &Script) -> Result<FirstLook, String> {
    let limits = ScriptLimits { time: WITHIN, stdout: ANSWER_LIMIT };
    let answer = tokio::time::timeout(WITHIN, connection.exec(script, limits)).await;
    let output = answer.map_err(|_| format!("no answer within {} s", WITHIN.as_secs()))?;
    FirstLook::parse(&output.map_err(|error| error.to_string())?.stdout).map_err(|error| error.to_string())
}
