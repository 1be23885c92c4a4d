//! `monitored`: the targets and the alerts of the platform, for the module that collects metrics.

use super::declaration::Declaration;
use super::draft::InstanceDraft;
use super::exports::Exporter;
use super::port_address::PortAddress;
use crate::diag::Diagnostics;
use crate::expr::{Context, SharedValue, url_host};
use crate::model::{
    AlertRule, Cluster, InstanceId, MONITORED, MetricsSection, Module, ModuleName, Name, NamedNodes, Role, Value,
};
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};

/// The path of a section `metrics` that names none.
const USUAL_PATH: &str = "/metrics";

/// The values in one entry of `monitored.targets`. A template may work and write in proportion to them.
const VALUES_OF_TARGET: usize = 16;

/// Where the metrics of an instance are.
struct MetricsAddress {
    url: String,
    /// The CAs of its certificate.
    ca: Option<String>,
    /// The instance that serves them, if it is another one.
    exporter: Option<String>,
}

impl MetricsAddress {
    fn port(&self) -> Option<u16> {
        let (_, rest) = self.url.split_once("://")?;
        Some(PortAddress::parse(rest.split(['/', '?']).next()?)?.port)
    }
}

/// The name `monitored`, and the ports of its targets; `None` if no role collects metrics. `exporter` describes an instance
/// that has clients.
pub(super) fn monitored(
    declaration: Declaration<'_>,
    drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
    exporter: fn(&Cluster, &InstanceDraft<'_>) -> Option<Exporter>,
) -> Option<(Context, BTreeSet<PortAddress>)> {
    let Declaration { cluster, modules, .. } = declaration;
    let (_, collector) = collecting_role(declaration)?;
    let (mut targets, mut ports) = (Vec::new(), BTreeSet::new());
    let mut authorities = BTreeSet::new();
    let mut with_alerts: BTreeSet<&ModuleName> = [&collector.name.value].into();
    let others = collector.collects_metrics.as_ref().and_then(|section| section.others.as_ref());
    let serves_others = |draft: &InstanceDraft<'_>| others.is_some_and(|name| name.value == draft.module.name.value);
    let (exporters, instances): (Vec<_>, Vec<_>) = drafts
        .values()
        .filter(|draft| draft.module.process.is_some() && draft.sound)
        .partition(|draft| serves_others(draft));
    with_alerts.extend(exporters.iter().map(|draft| &draft.module.name.value));
    let by_host: BTreeMap<_, _> = exporters.iter().map(|draft| (&draft.id.host, *draft)).collect();
    for draft in instances.into_iter().chain(exporters) {
        let module = draft.module;
        let address = match module.metrics_on(draft.role, &draft.id.host) {
            // Its target for the whole host fails together with those that it serves, so all name it as their exporter.
            _ if serves_others(draft) => served_by(draft, "").filter(|_| module.has_metrics_in_exports()),
            Some(section) => own_port(draft, section),
            None if module.has_metrics_in_exports() => exporter(cluster, draft).as_ref().and_then(exported),
            None if module.lacks_metrics() => {
                by_host.get(&draft.id.host).and_then(|one| served_by(one, &format!("?role={}", draft.id.role)))
            }
            None => None,
        };
        let Some(address) = address else { continue };
        targets.push(target(draft, &address));
        ports.extend(address.port().map(|port| PortAddress { address: draft.host.address.value.clone(), port }));
        authorities.extend(address.ca);
        with_alerts.insert(&module.name.value);
    }
    let with_alerts = with_alerts.into_iter().filter_map(|name| modules.get(name));
    let mut alerts: Vec<Json> = with_alerts.flat_map(|module| alerts_of(module, drafts)).collect();
    drop_repeated(&mut alerts);
    let ca: Vec<&str> = authorities.iter().map(|pem| pem.trim_end()).collect();
    let value = SharedValue::new(&json!({ "targets": targets, "alerts": alerts, "ca": ca.join("\n") }));
    let context =
        Context::new(&json!({})).with_answer([(MONITORED.to_owned(), value)], targets.len() * VALUES_OF_TARGET);
    Some((context, ports))
}

/// The first role by name that collects metrics. An external one goes first, because it needs the files.
pub(super) fn collecting_role(Declaration { cluster, modules, .. }: Declaration<'_>) -> Option<(&Role, &Module)> {
    let roles = cluster.external.iter().chain(&cluster.roles);
    let with_modules = roles.filter_map(|role| Some((role, &**modules.get(&role.module.value)?)));
    let collecting = with_modules.filter(|(_, module)| module.collects_metrics.is_some());
    collecting.min_by_key(|(role, _)| (role.external.is_empty(), role.id.clone()))
}

/// Where the module `others` of the collector serves metrics: with a query those of an instance on its host.
fn served_by(exporter: &InstanceDraft<'_>, query: &str) -> Option<MetricsAddress> {
    let Value::Int(port) = exporter.common.params.get(exporter.module.client_port()?)? else { return None };
    Some(MetricsAddress {
        url: format!("http://{}:{port}{USUAL_PATH}{query}", url_host(&exporter.host.address.value)),
        ca: None,
        exporter: Some(exporter.id.to_string()),
    })
}

fn own_port(draft: &InstanceDraft<'_>, section: &MetricsSection) -> Option<MetricsAddress> {
    let is_open = |name: &&Name| draft.common.ports.contains_key(*name) || draft.module.gives_to_exporter(name);
    let Value::Int(port) = draft.common.params.get(section.ports.iter().find(is_open)?)? else { return None };
    let path = section.path.as_deref().unwrap_or(USUAL_PATH);
    Some(MetricsAddress {
        url: format!("http://{}:{port}{path}", url_host(&draft.host.address.value)),
        ca: None,
        exporter: section.exporter.as_ref().map(|_| format!("{}@{}", draft.role.exporter_name(), draft.id.host)),
    })
}

/// The first endpoint that has metrics. Mistakes in `exports` are reported where clients read them.
fn exported(exporter: &Exporter) -> Option<MetricsAddress> {
    let mut endpoints = exporter.endpoints(&mut Diagnostics::new()).into_iter().map(|one| one.endpoint);
    endpoints.find_map(|endpoint| Some(MetricsAddress { url: endpoint.metrics?, ca: endpoint.ca, exporter: None }))
}

/// An entry of `monitored.targets`.
fn target(draft: &InstanceDraft<'_>, address: &MetricsAddress) -> Json {
    let (scheme, rest) = address.url.split_once("://").unwrap_or(("http", address.url.as_str()));
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (host_port, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let query: BTreeMap<&str, &str> = query.split('&').filter_map(|pair| pair.split_once('=')).collect();
    json!({
        "instance": draft.id.to_string(), "role": draft.id.role.as_str(), "host": draft.id.host.as_str(),
        "zone": draft.host.zone, "service": draft.role.service.as_str(), "module": draft.module.name.as_str(),
        "scheme": scheme, "host_port": host_port, "path": path, "query": query, "exporter": address.exporter,
    })
}

/// A module's entries of `monitored.alerts`.
fn alerts_of(module: &Module, drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>) -> Vec<Json> {
    let of_module = || drafts.values().filter(|draft| draft.module.name.value == module.name.value);
    let mut alerts = Vec::new();
    for rule in &module.alerts {
        let names: BTreeSet<&str> = match &rule.named_by {
            Some(param) => of_module().flat_map(|draft| node_names(draft.common.params.get(param))).collect(),
            None => [rule.name.as_str()].into(),
        };
        alerts.extend(names.into_iter().map(|name| alert(&module.name.value, rule, name)));
    }
    alerts
}

/// An alert whose query does not select the instances of its module is about the platform. Several modules may include it.
fn drop_repeated(alerts: &mut Vec<Json>) {
    let mut known = BTreeSet::new();
    alerts.retain(|alert| {
        let query = alert["query"].to_string();
        query.contains("$module") || known.insert((alert["name"].to_string(), query))
    });
}

/// The names in the value of a `named` parameter.
fn node_names(value: Option<&Value>) -> impl Iterator<Item = &str> {
    let nodes = if let Some(Value::List(nodes)) = value { nodes.as_slice() } else { &[] };
    nodes.iter().filter_map(|node| {
        let Value::Map(properties) = node else { return None };
        let Value::Text(name) = properties.get(NamedNodes::NAME)? else { return None };
        Some(name.as_str())
    })
}

/// An entry of `monitored.alerts`.
fn alert(module: &ModuleName, rule: &AlertRule, name: &str) -> Json {
    let query = if rule.named_by.is_some() { rule.query.replace("$name", name) } else { rule.query.clone() };
    json!({
        "module": module.as_str(), "name": name, "severity": rule.severity, "in_restarts": rule.in_restarts,
        "holds_for": u64::try_from(rule.holds_for.as_millis()).unwrap_or(u64::MAX),
        "query": query, "says": rule.says, "next": rule.next,
    })
}
