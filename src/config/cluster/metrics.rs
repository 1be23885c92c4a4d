//! What a role that collects metrics does to the other roles: it turns their metrics on, and gives them their exporters.

use super::brings::{place, without_role_of};
use super::role::Role;
use crate::config::module::library::Library;
use crate::config::module::{MetricsExporter, MetricsSection, Module, Requirement};
use crate::config::read::Cx;
use crate::diag::{Code, Diag, Sources, Spanned};
use crate::primitives::{HostName, Name, RoleId, ServiceName, Value};
use indexmap::IndexMap;
use std::sync::Arc;

/// Turns the metrics of all roles on if one role collects them. Adds the exporters of the roles that have theirs on.
pub(super) fn add_exporters(roles: &mut Vec<Role>, library: &mut Library<'_>, cx: &Cx, sources: &mut Sources) {
    let collects = |role: &Role| module_of(role, library).is_some_and(|module| module.collects_metrics.is_some());
    let is_collected = roles.iter().any(collects);
    add_exporter_of_others(roles, library, cx, sources);
    let mut exporters = Vec::new();
    for role in roles.iter_mut().filter(|role| role.external.is_empty()) {
        let Some(module) = module_of(role, library) else { continue };
        let Some(section) = &module.metrics else { continue };
        if let Some(switch) = section.switch.as_ref().filter(|_| is_collected) {
            role.params.entry(switch.clone()).or_insert(Spanned::new(Value::Bool(true), role.span));
        }
        let hosts: Vec<Spanned<HostName>> = module.hosts_with_metrics(role).cloned().collect();
        if hosts.is_empty() {
            continue;
        }
        for required in &section.requires {
            library.need(&required.module.value, cx, sources);
        }
        if let Some(exporter) = &section.exporter {
            library.need(&exporter.module.value, cx, sources);
            exporters.extend(exporter_of(role, exporter, library, cx).map(|made| Role {
                hosts,
                is_helper: true,
                ..made
            }));
        }
    }
    for exporter in exporters {
        match roles.iter().find(|role| role.id == exporter.id) {
            Some(namesake) => cx.report(declared_exporter(namesake)),
            None => roles.push(exporter),
        }
    }
}

/// Places the module `others` of a collector on the hosts of the roles whose modules have no metrics.
fn add_exporter_of_others(roles: &mut Vec<Role>, library: &mut Library<'_>, cx: &Cx, sources: &mut Sources) {
    let named_by = |role: &Role| {
        let others = module_of(role, library)?.collects_metrics.as_ref()?.others.clone()?;
        Some(Spanned::new(others.value, role.module.span))
    };
    let Some(exporter) = roles.iter().find_map(named_by) else { return };
    let lacks_metrics = |role: &&Role| module_of(role, library).is_some_and(|module| module.lacks_metrics());
    let hosts = roles.iter().filter(lacks_metrics).flat_map(|role| &role.hosts).map(|host| host.value.clone());
    let missing = without_role_of(&exporter.value, hosts.collect(), roles);
    if !missing.is_empty() {
        place(roles, &exporter, missing, cx);
        library.need(&exporter, cx, sources);
    }
}

/// The module of a role, unless it has a mistake.
fn module_of(role: &Role, library: &Library<'_>) -> Option<Arc<Module>> {
    let name = &role.module.value;
    library.read.get(name)?.clone().filter(|_| !library.broken.contains(name))
}

/// The role that serves the metrics of `role`, still without hosts.
fn exporter_of(role: &Role, exporter: &MetricsExporter, library: &Library<'_>, cx: &Cx) -> Option<Role> {
    let id = RoleId::new(&role.exporter_name());
    let (Ok(id), Ok(service)) = (id, ServiceName::new(&format!("{}{SUFFIX}", role.service))) else {
        let message = format!("`{}` is too long for the name of a role", role.exporter_name());
        let diag = Diag::at(Code::BadName, role.span, message).label("its exporter would have that name");
        return cx.fail(diag.help("give this role a shorter label and service"));
    };
    let mut made = Role::new(id, Spanned::new(exporter.module.value.clone(), role.module.span), service, role.span);
    let module = module_of(&made, library)?;
    let for_role = Name::new(MetricsExporter::FOR_ROLE).ok()?;
    if let Some(missing) = exporter.takes.iter().chain([&for_role]).find(|name| !module.params.contains_key(*name)) {
        let message = format!("the module `{}` has no parameter `{missing}`", exporter.module);
        let diag = Diag::at(Code::Unresolved, exporter.module.span, message).label("this exporter needs it");
        return cx.fail(diag.help("declare it in the `params` of that module"));
    }
    let taken = |params: &IndexMap<Name, Spanned<Value>>| {
        let mut params = params.clone();
        params.retain(|name, _| exporter.takes.contains(name));
        params
    };
    made.params = taken(&role.params);
    made.params.insert(for_role, Spanned::new(Value::Text(role.id.to_string()), role.span));
    made.overrides = role.overrides.iter().map(|(host, params)| (host.clone(), taken(params))).collect();
    made.overrides.retain(|_, params| !params.is_empty());
    Some(made)
}

fn declared_exporter(role: &Role) -> Diag {
    let message = format!("the role `{}` has the name of an exporter, which needs no declaration", role.id);
    let help = "remove it, and set its parameters in the role whose metrics it serves; or give it another label";
    Diag::at(Code::Duplicate, role.span, message).label("the same name").help(help)
}

/// The end of the names of an exporter's role and service.
const SUFFIX: &str = "-exporter";

impl Role {
    /// The name of the role that serves its metrics, if its module has an `exporter`.
    pub fn exporter_name(&self) -> String {
        format!("{}{SUFFIX}", self.id)
    }
}

impl Module {
    /// Whether it has a process that neither serves metrics nor has an exporter, and that is no exporter itself.
    pub fn lacks_metrics(&self) -> bool {
        let is_exporter = self.params.keys().any(|name| name.as_str() == MetricsExporter::FOR_ROLE);
        self.process.is_some() && self.metrics.is_none() && !self.has_metrics_in_exports() && !is_exporter
    }

    /// A section `metrics` replaces the line of `exports`, also while it is off.
    pub fn has_metrics_in_exports(&self) -> bool {
        self.metrics.is_none() && self.exports.as_ref().is_some_and(|exports| exports.metrics.is_some())
    }

    /// Its section `metrics`, if that is on for a role on a host.
    pub fn metrics_on(&self, role: &Role, host: &HostName) -> Option<&MetricsSection> {
        let section = self.metrics.as_ref()?;
        let Some(switch) = &section.switch else { return Some(section) };
        let own = role.overrides.get(host).and_then(|params| params.get(switch));
        let given = own.or_else(|| role.params.get(switch)).map(|value| &value.value);
        let value = given.or_else(|| self.params.get(switch)?.default.as_ref());
        (value == Some(&Value::Bool(true))).then_some(section)
    }

    /// The software that a role needs: that of `requires`, and that of `metrics` if a host of the role has them on.
    pub fn required_by(&self, role: Option<&Role>) -> impl Iterator<Item = &Requirement> + use<'_> {
        let has_metrics = role.is_some_and(|role| self.hosts_with_metrics(role).next().is_some());
        let for_metrics = self.metrics.iter().filter(move |_| has_metrics).flat_map(|section| &section.requires);
        self.requires.iter().chain(for_metrics)
    }

    fn hosts_with_metrics<'a>(&'a self, role: &'a Role) -> impl Iterator<Item = &'a Spanned<HostName>> {
        role.hosts.iter().filter(move |host| self.metrics_on(role, &host.value).is_some())
    }
}
