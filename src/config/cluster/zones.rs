//! All hosts of a service have a zone, or none has: a service can't place copies by zones that it knows only in part.

use super::hosts::HostSpec;
use super::platform::Cluster;
use crate::config::module::Module;
use crate::config::read::Cx;
use crate::config::read::report::quoted;
use crate::diag::{Code, Diag};
use crate::primitives::{HostName, ModuleName, ServiceName};
use indexmap::IndexMap;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Reports the hosts without a zone in services that have zones, each host once.
pub(super) fn check(cluster: &Cluster, modules: &IndexMap<ModuleName, Arc<Module>>, cx: &Cx) {
    let mut services: BTreeMap<&ServiceName, IndexMap<&HostName, &HostSpec>> = BTreeMap::new();
    for role in cluster.roles.iter().filter(|role| role.module.as_str() != cluster.supervisor.as_str()) {
        if modules.get(&role.module.value).is_some_and(|module| module.process.is_some()) {
            let hosts = role.hosts.iter().filter_map(|host| cluster.hosts.get_key_value(&host.value));
            services.entry(&role.service).or_default().extend(hosts);
        }
    }
    let mut reported = BTreeSet::new();
    for (service, hosts) in services {
        let Some((with_zone, zone)) = hosts.values().find_map(|host| Some((host, host.zone.as_ref()?))) else {
            continue;
        };
        let without = hosts.values().filter(|host| host.zone.is_none() && reported.insert(&host.name.value));
        let without: Vec<&HostSpec> = without.copied().collect();
        let Some(first) = without.first() else { continue };
        let names: Vec<&str> = without.iter().map(|host| host.name.as_str()).collect();
        let verb = if names.len() == 1 { "has" } else { "have" };
        let message = format!("{} {verb} no zone, and other hosts of the service `{service}` have one", quoted(&names));
        let other = Diag::at(Code::Missing, with_zone.name.span, "a host with a zone");
        let diag = Diag::at(Code::Missing, first.name.span, message)
            .label("no `zone`")
            .help(format!("give every host of the service its zone, such as zone=\"{zone}\""));
        cx.report(diag.also(other.label(format!("`{}` is in the zone `{zone}`", with_zone.name))));
    }
}
