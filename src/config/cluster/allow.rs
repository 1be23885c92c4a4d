//! Checks `allow` of `cluster`: each name must be a requirement of a module in use that es_cluster can set up.

use super::platform::Cluster;
use crate::config::module::{Module, RequirementKind};
use crate::config::read::Cx;
use crate::config::read::report::suggest;
use crate::diag::{Code, Diag};
use crate::primitives::ModuleName;
use indexmap::IndexMap;
use std::sync::Arc;

pub(super) fn check(cluster: &Cluster, modules: &IndexMap<ModuleName, Arc<Module>>, broken: &[ModuleName], cx: &Cx) {
    // A module with mistakes may have the requirement.
    if !broken.is_empty() {
        return;
    }
    let of_tls = cluster.roles.iter().any(|role| role.tls.is_some()).then(RequirementKind::openssl);
    let python = modules.values().any(|module| !module.host.pythons.is_empty()).then(RequirementKind::usual_python);
    let implied: Vec<RequirementKind> = of_tls.into_iter().chain(python).chain(RequirementKind::tools()).collect();
    let kinds = || modules.values().flat_map(|module| &module.host.needs).map(|need| &need.kind).chain(&implied);
    let settings: Vec<String> = kinds().filter(|kind| kind.can_be_allowed()).map(RequirementKind::name).collect();
    for name in &cluster.allow {
        if settings.contains(&name.value) {
            continue;
        }
        if kinds().any(|kind| kind.name() == name.value) {
            let message = format!("esapply can't set up `{}`", name.value);
            let diag = Diag::at(Code::Unresolved, name.span, message)
                .label("expected a kernel setting, or a program whose package the module names");
            cx.report(diag.help("remove it and change the hosts yourself; `esplan` lists those that lack it"));
            continue;
        }
        let message = format!("no module in use needs `{}`", name.value);
        let known: Vec<&str> = settings.iter().map(String::as_str).collect();
        let diag = Diag::at(Code::Unresolved, name.span, message);
        cx.report(suggest(diag, &name.value, &known, "no instance needs it"));
    }
}
