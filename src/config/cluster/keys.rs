//! Keys of free `config { … }` that a module refuses in some versions.

use super::compat::{Checked, message_of, unevaluable};
use super::merge::{PlacedVersion, place_of_version};
use super::platform::Cluster;
use super::role::Role;
use crate::config::module::{FreeEntry, Module, RefusedKeys};
use crate::config::read::Cx;
use crate::diag::{Code, Diag};
use crate::expr;
use crate::primitives::ModuleName;
use indexmap::IndexMap;
use serde_json::json;
use std::sync::Arc;

/// Adds a conflict for each refused key, once for each role.
pub(super) fn check(
    cluster: &Cluster,
    modules: &IndexMap<ModuleName, Arc<Module>>,
    broken: &[ModuleName],
    checked: &mut Checked,
    cx: &Cx,
) {
    for role in &cluster.roles {
        let module = modules.get(&role.module.value).filter(|module| !broken.contains(&module.name.value));
        let Some((module, free)) = module.and_then(|module| Some((module, module.free_config.as_ref()?))) else {
            continue;
        };
        for rule in &free.refused {
            let entries = role.free.iter().filter(|entry| rule.names(&entry.key.value));
            for (number, entry) in entries.clone().enumerate() {
                if !entries.clone().take(number).any(|earlier| earlier.key.value == entry.key.value) {
                    judge(cluster, role, module, rule, entry, checked, cx);
                }
            }
        }
    }
}

fn judge(
    cluster: &Cluster,
    role: &Role,
    module: &Module,
    rule: &RefusedKeys,
    entry: &FreeEntry,
    checked: &mut Checked,
    cx: &Cx,
) {
    let name = &module.name.value;
    let Some(PlacedVersion { version, span: version_span }) = place_of_version(cluster, role, name) else { return };
    let key = &entry.key.value;
    let context = json!({ "version": version.as_str(), "key": key });
    match expr::eval_bool(&rule.when.0.value, &context) {
        Ok(false) => return,
        Ok(true) => {}
        Err(error) => return cx.report(unevaluable(&rule.when, &error, format!("for `{name}` {version}"))),
    }
    let says = message_of(&rule.says, &context, &format!("`{name}` {version} does not support `{key}`"));
    let of_version = Diag::at(Code::Incompatible, version_span, "the version of the module");
    let of_rule = Diag::at(Code::Incompatible, rule.when.0.span, format!("the rule `{}` of the module", rule.name));
    let diag = Diag::at(Code::Incompatible, entry.key.span, format!("{}: {says}", role.id))
        .label(format!("not for `{name}` {version}"))
        .help(rule.help.clone())
        .also(of_version.label(format!("`{name}` {version}")))
        .also(of_rule.label("this rule"));
    checked.conflict(module, rule.name.as_str(), name, diag);
}
