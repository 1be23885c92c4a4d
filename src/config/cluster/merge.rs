//! Precedence of values: the role's value for one host, the role's value, the module's default.

use super::platform::Cluster;
use super::role::{NamedNode, Role};
use crate::config::module::{Module, Param, ParamType};
use crate::diag::Span;
use crate::primitives::{HostName, ModuleName, Name, Value, Version};
use indexmap::IndexMap;
use std::sync::Arc;

/// The values of all parameters for a role on a host, in the module's order; without a host, those that all hosts share.
/// An optional parameter without a value is [`Value::Null`].
pub fn params_of(role: &Role, host: Option<&HostName>, module: &Module) -> IndexMap<Name, Value> {
    let named = |param: &Name| {
        let nodes = role.named_on(host, param).into_values();
        Value::List(nodes.map(|node| Value::Map(node.value.clone())).collect())
    };
    let value = |name: &Name, param: &Param| {
        if matches!(param.kind, ParamType::Named(_)) {
            return named(name);
        }
        let own = host.and_then(|host| role.overrides.get(host)?.get(name));
        let given = own.or_else(|| role.params.get(name));
        given.map(|value| value.value.clone()).or_else(|| param.default.clone()).unwrap_or(Value::Null)
    };
    module.params.iter().map(|(name, param)| (name.clone(), value(name, param))).collect()
}

/// The place that sets a parameter for a role on a host; `None` for the module's default.
pub(super) fn place_of(role: &Role, host: &HostName, name: &Name) -> Option<Span> {
    let own = role.overrides.get(host).and_then(|own| own.get(name));
    let given = own.or_else(|| role.params.get(name)).map(|value| value.span);
    given.or_else(|| Some(node_of_port(role, host, name)?.name.span))
}

/// The node of a role that has a port: `listener.clients` is that of `listener "clients" port=9094`.
pub(super) fn node_of_port<'r>(role: &'r Role, host: &HostName, port: &Name) -> Option<&'r NamedNode> {
    let mut nodes = role.named.iter().filter(|node| node.host.as_ref().is_none_or(|only| only == host)).rev();
    nodes.find(|node| node.port_name() == port.as_str())
}

/// The version of a module that a role uses: its own choice, else that of `versions`.
pub fn version_of<'a>(cluster: &'a Cluster, role: &'a Role, module: &ModuleName) -> Option<&'a Version> {
    place_of_version(cluster, role, module).map(|placed| placed.version)
}

/// A version with the place that declares it.
#[derive(Debug, Clone, Copy)]
pub(super) struct PlacedVersion<'a> {
    pub(super) version: &'a Version,
    pub(super) span: Span,
}

/// The version of a module that a role uses, with its place.
pub(super) fn place_of_version<'a>(
    cluster: &'a Cluster,
    role: &'a Role,
    module: &ModuleName,
) -> Option<PlacedVersion<'a>> {
    let own = role.versions.get(module);
    let version = own.or_else(|| cluster.versions.get(module).map(|spec| &spec.version))?;
    Some(PlacedVersion { version: &version.value, span: version.span })
}

/// The modules of all roles, what they require, and the supervisor's.
pub(super) fn in_use(cluster: &Cluster, modules: &IndexMap<ModuleName, Arc<Module>>) -> Vec<ModuleName> {
    let roles = cluster.roles.iter().chain(&cluster.external);
    let mut wanted: Vec<ModuleName> = roles.clone().map(|role| role.module.value.clone()).collect();
    for role in roles {
        let required = modules.get(&role.module.value).into_iter().flat_map(|module| module.required_by(Some(role)));
        wanted.extend(required.map(|need| need.module.value.clone()));
    }
    wanted.extend(ModuleName::new(cluster.supervisor.as_str()));
    let mut used: Vec<ModuleName> = Vec::new();
    while let Some(name) = wanted.pop() {
        if used.contains(&name) {
            continue;
        }
        wanted.extend(
            modules.get(&name).iter().flat_map(|module| module.requires.iter().map(|r| r.module.value.clone())),
        );
        used.push(name);
    }
    used
}
