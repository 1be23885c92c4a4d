//! The zones of hosts, from the settings of their services. They are declared only if that changes no setting.

use super::carried_zone::CarriedZone;
use super::written::quoted;
use crate::diag::{Code, SourceId, Span};
use crate::model::{Cluster, HostName, HostSpec, Module, ZoneName};
use crate::syntax;
use kdl::KdlNode;
use std::collections::{BTreeMap, BTreeSet};

/// The zone of each host that has one.
pub(crate) type HostZones = BTreeMap<HostName, ZoneName>;

/// An instance, and what its file says of its zone.
pub(crate) struct ZonedInstance<'a> {
    pub(crate) module: &'a Module,
    pub(crate) host: &'a HostName,
    /// `None` if it ignores zones.
    pub(crate) zone: Option<&'a CarriedZone>,
}

/// The TODO for zones that are not declared.
pub(crate) fn zones_todo(why: &str) -> String {
    format!("the hosts get no `zone`, and the roles keep their racks and attributes: {why}. See `esplan manual zones`")
}

/// The zones that all instances agree on; empty if none has one. The error says why the hosts can't have them.
pub(crate) fn agreed_zones(instances: &[ZonedInstance<'_>]) -> Result<HostZones, String> {
    let mut first: BTreeMap<&HostName, (&ZoneName, &Module)> = BTreeMap::new();
    for instance in instances {
        let Some(zone) = instance.zone.and_then(|carried| carried.zone.as_ref()) else { continue };
        let (host, module) = (instance.host, &instance.module.name.value);
        let (known, by) = *first.entry(host).or_insert((zone, instance.module));
        if known != zone {
            return Err(format!("{host} is in {known} for {}, and in {zone} for {module}", by.name.value));
        }
    }
    let has_zone = |instance: &&ZonedInstance<'_>| first.contains_key(instance.host);
    let with_zones: BTreeSet<&str> = instances.iter().filter(has_zone).map(|one| one.module.name.as_str()).collect();
    let mut lines_of_modules = BTreeMap::new();
    for instance in instances.iter().filter(|one| one.module.process.is_some()) {
        let (host, module) = (instance.host, instance.module.name.as_str());
        match instance.zone {
            _ if !with_zones.contains(module) => {}
            Some(CarriedZone { key, zone: None, .. }) => {
                return Err(format!("{module} on {host} has no {key} that can be the name of a zone"));
            }
            Some(CarriedZone { lines, .. }) if *lines_of_modules.entry(module).or_insert(lines) != lines => {
                return Err(format!("{module} on {host} has its zone in another setting than on other hosts"));
            }
            None if !has_zone(&instance) => {
                return Err(format!("no setting tells the zone of {host}, which has {module}"));
            }
            Some(_) | None => {}
        }
    }
    Ok(first.into_iter().map(|(host, (zone, _))| (host.clone(), zone.clone())).collect())
}

/// `text` with `zone=` after the addresses; a range over several zones becomes a line for each host. `cluster` was read from
/// `given`, and `text` has the same hosts. The error names a host that is declared in another file.
pub(crate) fn with_zones(text: &str, given: &str, cluster: &Cluster, zones: &HostZones) -> Result<String, String> {
    let written = |span: Span| given.get(span.start..span.start + span.len).unwrap_or_default();
    let document = syntax::parse("cluster.kdl", text, SourceId(0), Code::Syntax).unwrap_or_default();
    let sections = document.nodes().iter().filter(|node| node.name().value() == "hosts");
    let nodes: Vec<&KdlNode> = sections.flat_map(KdlNode::iter_children).collect();
    let mut by_name: BTreeMap<&str, Vec<&HostSpec>> = BTreeMap::new();
    for host in cluster.hosts.values().filter(|host| host.name.span.source == cluster.name.span.source) {
        by_name.entry(written(host.name.span)).or_default().push(host);
    }
    let (mut result, mut undeclared) = (text.to_owned(), zones.clone());
    // From the end, so that the earlier places stay right.
    for node in nodes.into_iter().rev() {
        let (start, name_length) = (node.name().span().offset(), node.name().span().len());
        let Some(old) = text.get(start..node.span().offset() + node.span().len()) else { continue };
        let old = old.trim_end().trim_end_matches(';');
        let Some((name, rest)) = old.split_at_checked(name_length) else { continue };
        let Some(hosts @ [first, ..]) = by_name.get(name).map(Vec::as_slice) else { continue };
        let line = |host: &HostSpec, name: &str, address: &str| {
            let zone = zones.get(&host.name.value).map(|zone| format!(" zone={}", quoted(zone.as_str())));
            let (old, new) = (written(host.address.span), zone.unwrap_or_default());
            format!("{name}{}", rest.replacen(&format!("address={old}"), &format!("address={address}{new}"), 1))
        };
        let alone = |host: &&HostSpec| line(host, &quoted(host.name.as_str()), &quoted(&host.address.value));
        let new = if hosts.iter().all(|host| zones.get(&host.name.value) == zones.get(&first.name.value)) {
            line(first, name, written(first.address.span))
        } else {
            hosts.iter().map(alone).collect::<Vec<_>>().join("\n    ")
        };
        if rest.contains(&format!("address={}", written(first.address.span))) {
            undeclared.retain(|name, _| hosts.iter().all(|host| host.name.value != *name));
            result.replace_range(start..start + old.len(), &new);
        }
    }
    match undeclared.first_key_value() {
        Some((host, zone)) => Err(format!("{host} is in {zone}, and its line is not in this file")),
        None => Ok(result),
    }
}
