//! Versions that `cluster.kdl` may leave out: of the supervisor, and of software that other modules require or bring.
//! The newest tested one that fits all of them is used, or else each role gets the newest one that fits it. The lists
//! of tested versions are in the pinned modules, so another release chooses the same.

use super::compat::{accepts, needs_version};
use super::merge::version_of;
use super::platform::Cluster;
use super::role::Role;
use super::versions::VersionSpec;
use crate::config::module::{Module, Requirement};
use crate::diag::{Span, Spanned};
use crate::primitives::{ModuleName, Version};
use indexmap::IndexMap;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Adds them to the declared versions. Where no tested version fits, the version stays missing.
pub(super) fn add(cluster: &mut Cluster, modules: &IndexMap<ModuleName, Arc<Module>>) {
    // First, because what they require depends on their versions.
    add_brought(cluster, modules);
    let (mut defaults, mut of_roles) = (Vec::new(), Vec::new());
    let mut undeclared = BTreeSet::new();
    for (name, module) in modules {
        if cluster.versions.contains_key(name) || !needs_version(module) {
            continue;
        }
        let requiring = requiring(cluster, modules, name);
        undeclared.extend(requiring.iter().map(|(role, _)| (role.id.clone(), name.clone())));
        let place = match requiring.first() {
            Some((role, _)) => role.module.span,
            None if cluster.supervisor.as_str() == name.as_str() => cluster.supervisor.span,
            None => continue,
        };
        if let Some(version) = newest_fitting(cluster, module, &requiring) {
            defaults.push((name.clone(), version, place));
            continue;
        }
        for one in &requiring {
            let version = newest_fitting(cluster, module, std::slice::from_ref(one));
            of_roles.extend(version.map(|version| (one.0.id.clone(), name.clone(), version, one.0.module.span)));
        }
    }
    cluster.undeclared_versions = undeclared;
    for (id, name, version, place) in of_roles {
        if let Some(role) = cluster.roles.iter_mut().find(|role| role.id == id) {
            role.versions.insert(name, Spanned::new(version, place));
        }
    }
    for (name, version, place) in defaults {
        cluster.versions.insert(name, declared_at(version, place));
    }
}

fn add_brought(cluster: &mut Cluster, modules: &IndexMap<ModuleName, Arc<Module>>) {
    let in_use = cluster.roles.iter().chain(&cluster.external).filter_map(|role| modules.get(&role.module.value));
    let exporters = in_use.clone().filter_map(|module| Some(&module.metrics.as_ref()?.exporter.as_ref()?.module.value));
    let brought: BTreeSet<&ModuleName> =
        in_use.flat_map(|module| &module.brings).map(|role| &role.module.value).chain(exporters).collect();
    for role in cluster.roles.iter().filter(|role| brought.contains(&role.module.value)) {
        let name = &role.module.value;
        let module = modules.get(name).filter(|module| needs_version(module) && !role.versions.contains_key(name));
        if let Some(newest) = module.and_then(|module| module.release.tested.first()) {
            cluster.versions.entry(name.clone()).or_insert_with(|| declared_at(newest.clone(), role.module.span));
        }
    }
}

impl Requirement {
    /// The folder of the requiring software that a role takes it from. A version in the file goes before that.
    pub fn bundled_for(&self, cluster: &Cluster, role: &Role) -> Option<&str> {
        let is_undeclared = || cluster.undeclared_versions.contains(&(role.id.clone(), self.module.value.clone()));
        self.bundled.as_ref().filter(|_| is_undeclared()).map(|path| path.value.as_str())
    }
}

/// The roles whose modules require this one and that have no version of their own for it.
fn requiring<'a>(
    cluster: &'a Cluster,
    modules: &'a IndexMap<ModuleName, Arc<Module>>,
    name: &ModuleName,
) -> Vec<(&'a Role, &'a Arc<Module>)> {
    let with_modules = cluster.roles.iter().filter_map(|role| Some((role, modules.get(&role.module.value)?)));
    let requires = |role: &Role, module: &Module| module.required_by(Some(role)).any(|need| need.module.value == *name);
    with_modules.filter(|(role, module)| requires(role, module) && !role.versions.contains_key(name)).collect()
}

fn newest_fitting(cluster: &Cluster, module: &Module, requiring: &[(&Role, &Arc<Module>)]) -> Option<Version> {
    let name = &module.name.value;
    let fits = |version: &&Version| {
        requiring.iter().all(|(role, requiring)| {
            let Some(own) = version_of(cluster, role, &requiring.name.value) else { return true };
            let mut requirements =
                requiring.required_by(Some(role)).filter(|requirement| requirement.module.value == *name);
            requirements.all(|requirement| accepts(&requirement.rows, own, version))
        })
    };
    module.release.tested.iter().find(fits).cloned()
}

fn declared_at(version: Version, place: Span) -> VersionSpec {
    VersionSpec { version: Spanned::new(version, place), plugins: IndexMap::new(), continues: None }
}
