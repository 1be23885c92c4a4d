//! A case for each port of a module.

use super::cases::{Case, ClusterText};
use super::table::{Found, MODULES, add};
use es_cluster::config;
use es_cluster::model::{Module, Param, ParamType, Value, Version};
use es_cluster::plan::Refusal;
use std::sync::Arc;

/// A port that another instance already has.
pub(super) fn ports(module: &Arc<Module>, found: &mut Found) {
    let name = module.name.as_str();
    let neighbour = if name == "redis" { "zookeeper" } else { "redis" };
    let other = |one: &&Arc<Module>| one.name.as_str() == neighbour;
    let taken = MODULES.iter().filter(other).flat_map(|one| one.params.values()).find_map(|param| match param {
        param if param.kind == ParamType::Port => param.default.clone(),
        _ => None,
    });
    let Some(Value::Int(taken)) = taken else { panic!("{neighbour} has a port") };
    let default = |param: &Param| param.default.clone().unwrap_or(Value::Null);
    let defaults = module.params.iter().map(|(name, param)| (name.clone(), default(param))).collect();
    for (param, declared) in module.params.iter().filter(|(_, param)| param.kind == ParamType::Port) {
        let (says, starts) = (format!("port {taken} "), format!("{name} {param} port"));
        // Some versions do not listen on each port.
        let listens = |version: &&Version| config::ports_of(module, &defaults, Some(version)).contains_key(param);
        let version = declared.when.as_ref().and_then(|_| module.release.tested.iter().find(listens));
        let version = version.map_or_default(|version| format!("version \"{version}\";"));
        let has_switch = module.params.keys().any(|other| other.as_str() == "metrics");
        let metrics = match param.as_str() {
            "metrics-port" if has_switch => "metrics #true; ",
            "controller-metrics-port" => {
                r#"metrics #true; version "4.4.0"; on "node1" { process-roles "controller"; }; "#
            }
            _ => "",
        };
        let declared = ClusterText::default().role(name, &format!("{metrics}{param} {taken}; {version}"));
        let case = Case::new(starts, Refusal::PORT_CONFLICT)
            .declaring(&declared.on(neighbour, "node[1-3]"))
            .about(move |message| message.starts_with(&says));
        add(found, case);
    }
}
