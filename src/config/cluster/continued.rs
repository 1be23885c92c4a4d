//! Software that takes the place of other software: `depot "1.0" continues="store"` in `versions`.
//!
//! Its roles and services keep the names that the other's had. So on the hosts they are the same instances, with the same
//! folders, and the change is an upgrade.

use super::platform::Cluster;
use super::versions::VersionSpec;
use crate::config::module::Module;
use crate::config::read::Cx;
use crate::config::read::report::quoted;
use crate::diag::{Code, Diag};
use crate::primitives::ModuleName;
use indexmap::IndexMap;
use std::sync::Arc;

/// The first part of the names of a module's roles and services.
pub(super) fn name_on_hosts<'a>(
    module: &'a ModuleName,
    versions: &'a IndexMap<ModuleName, VersionSpec>,
) -> &'a ModuleName {
    let continued = versions.get(module).and_then(|spec| spec.continues.as_ref());
    continued.map_or(module, |continued| &continued.value)
}

/// Reports software that can't continue the named one, and roles that still use that.
pub(super) fn check(cluster: &Cluster, modules: &IndexMap<ModuleName, Arc<Module>>, broken: &[ModuleName], cx: &Cx) {
    for (name, spec) in &cluster.versions {
        let Some(continued) = &spec.continues else { continue };
        let Some(module) = modules.get(name).filter(|_| !broken.contains(name)) else { continue };
        if module.continues.as_ref().is_none_or(|known| known.value != continued.value) {
            let message = format!("`{name}` can't continue `{}`", continued.value);
            let diag = Diag::at(Code::Unresolved, continued.span, message).label("it can't read that data");
            let help = match &module.continues {
                Some(known) => format!("it continues {}", quoted(&[known.as_str()])),
                None => "remove `continues`".to_owned(),
            };
            cx.report(diag.help(help));
            continue;
        }
        if let Some(role) = cluster.roles.iter().find(|role| role.module.value == continued.value) {
            let message = format!("`{}` still uses `{}`, which `{name}` continues", role.id, continued.value);
            let diag = Diag::at(Code::Duplicate, role.module.span, message).label("the old software");
            cx.report(diag.help(format!("write `{name}` here, too; all roles of a service change together")));
        }
    }
}
