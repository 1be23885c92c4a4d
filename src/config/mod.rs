//! Reads `cluster.kdl` and `modules/*.kdl` into [`crate::model`]. One run reports every mistake, each with its place.
//!
//! Nothing here touches a disk: texts come through [`Files`]. The files are untrusted like any input: sizes, nesting,
//! ranges, includes and the number of reports are limited.

mod body;
mod cases;
mod cluster;
mod files;
mod fragments;
mod grammar;
mod known_modules;
mod meaning;
mod module;
mod module_search_path;
mod modules;
mod range;
mod reader;
mod report;
mod scalars;
#[cfg(test)]
mod short_forms;
#[cfg(test)]
mod tests;
mod typed;
mod values;
mod written;

pub use cases::{case_folders, load_cases};
pub use cluster::accept::expired;
pub use cluster::folders::is_folder;
pub use cluster::ids::uses_number;
pub use cluster::merge::{params_of, version_of};
pub use cluster::ports::{ports_of, template_params, with_nodes_of_ports};
pub use grammar::{Absent, Called, Field, Spec, Times, languages, reference};
pub use known_modules::KnownModules;
pub use meaning::meaning;
pub use module_search_path::{ModuleFolder, ModuleOrigin, ModuleSearchPath};
pub use modules::ModuleFile;
pub use values::{duration, size};

use crate::diag::{Code, Diag, Diagnostics, Sources};
use crate::model::{Cluster, Digest, FileConflicts, Module, ModuleName};
use cluster::hosts::Hosts;
use cluster::{accept, allow, attached, checks, default_versions, given, head, merge, roles, schedules, versions};
use files::FileTree;
use indexmap::IndexMap;
use modules::Library;
use reader::Cx;
use std::sync::Arc;

/// Where texts come from: a folder on disk, or a map in a test.
pub trait Files {
    /// The bytes of a file. A file larger than `limit` bytes is refused without being read whole.
    ///
    /// # Errors
    /// The reason, as a fragment for a message (`no such file`).
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String>;

    /// The names of the plain files in a folder.
    ///
    /// # Errors
    /// The reason, as a fragment for a message.
    fn list(&self, folder: &str) -> Result<Vec<String>, String>;
}

/// The operator's intent, decoded and checked.
#[derive(Debug, Clone)]
pub struct Loaded {
    /// The decoded `cluster.kdl`.
    pub cluster: Cluster,
    /// The modules in use, in the order of first use: those of the roles, the modules that they require, and the
    /// supervisor's.
    pub modules: IndexMap<ModuleName, Arc<Module>>,
    /// Warnings about pairs of versions that our tests prove, but the vendor does not support.
    pub warnings: Vec<Diag>,
    /// Conflicts between versions, ports and keys, for which plans are refused.
    pub declared: FileConflicts,
    /// Digest of the file and everything that it includes.
    pub file_digest: Digest,
    /// Digest of the modules in use with their templates.
    pub modules_digest: Digest,
    /// Where each module in use comes from.
    pub module_origins: IndexMap<ModuleName, ModuleOrigin>,
    /// The files of the modules in use, by path.
    pub module_files: Vec<ModuleFile>,
}

/// Which modules are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// Those in use.
    InUse,
    /// All in the folder, for `esplan validate`.
    All,
}

/// Reads `cluster.kdl` and the modules in use. `None` after any mistake; the diagnostics list all of them.
pub fn load(
    files: &dyn Files,
    path: &str,
    modules: impl Into<ModuleSearchPath>,
    sources: &mut Sources,
) -> (Option<Loaded>, Diagnostics) {
    load_reach(files, path, modules, sources, Reach::InUse)
}

/// Like [`load`]. With [`Reach::All`] it also reports mistakes in modules that no role uses. The result is the same.
pub fn load_reach(
    files: &dyn Files,
    path: &str,
    modules: impl Into<ModuleSearchPath>,
    sources: &mut Sources,
    reach: Reach,
) -> (Option<Loaded>, Diagnostics) {
    let cx = Cx::default();
    let library = Library::open(files, &modules.into(), &cx);
    let loaded = read(files, path, library, sources, reach, &cx);
    let diagnostics = cx.into_diagnostics();
    (loaded.filter(|_| diagnostics.is_empty()), diagnostics)
}

/// Reads one module alone, for `esplan explain`.
pub fn load_module(
    files: &dyn Files,
    name: &str,
    modules: impl Into<ModuleSearchPath>,
    sources: &mut Sources,
) -> (Option<Arc<Module>>, Diagnostics) {
    let (module, mistakes) = load_module_files(files, name, modules, sources);
    (module.map(|found| found.module), mistakes)
}

/// A module alone, with its files.
#[derive(Debug, Clone)]
pub struct ModuleWithFiles {
    /// The module.
    pub module: Arc<Module>,
    /// Its own file, its templates and fragments.
    pub files: Vec<ModuleFile>,
}

/// Reads one module alone, and its files.
pub fn load_module_files(
    files: &dyn Files,
    name: &str,
    modules: impl Into<ModuleSearchPath>,
    sources: &mut Sources,
) -> (Option<ModuleWithFiles>, Diagnostics) {
    let cx = Cx::default();
    let mut library = Library::open(files, &modules.into(), &cx);
    let known: Vec<&str> = library.names.iter().map(String::as_str).collect();
    let wanted = ModuleName::new(name).ok().filter(|_| known.contains(&name));
    if wanted.is_none() && !known.is_empty() {
        let diag = Diag::nowhere(Code::Unresolved, format!("there is no module `{}`", report::shown(name)));
        cx.report(match crate::diag::nearest(name, known.iter().copied()) {
            Some(near) => diag.help(format!("did you mean `{near}`? The modules are {}", report::listed(&known))),
            None => diag.help(format!("the modules are {}", report::listed(&known))),
        });
    }
    let module = wanted.and_then(|name| {
        library.need(&name, &cx, sources);
        let module = library.read.get(&name).cloned().flatten()?;
        Some(ModuleWithFiles { module, files: library.files_of(&[name]) })
    });
    let diagnostics = cx.into_diagnostics();
    (module.filter(|_| diagnostics.is_empty()), diagnostics)
}

fn read(
    files: &dyn Files,
    path: &str,
    mut library: Library<'_>,
    sources: &mut Sources,
    reach: Reach,
    cx: &Cx,
) -> Option<Loaded> {
    let tree = FileTree::read(files, path, cx, sources);
    if reach == Reach::All {
        library.need_all(cx, sources);
    }
    let tree = tree?;
    let names = library.names.clone();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    // If a section's name is misspelt, only report that: no missing section, and no unknown names that it may declare.
    let mut body = head::sections(tree.nodes(cx));
    let misspelt = ["cluster", "roles", "hosts", "versions"].map(|name| body.misspells(name));
    let [cluster_misspelt, roles_misspelt, hosts_misspelt, versions_misspelt] = misspelt;
    let head = body.one("cluster").map(|node| head::head(&node));
    let (no_head, no_roles) = (head.is_none() && !cluster_misspelt, !body.has("roles") && !roles_misspelt);
    for (missing, absent) in [("cluster", no_head), ("roles", no_roles)] {
        if absent {
            cx.report(head::no_section(path, missing));
        }
    }
    let (versions, versions_whole) = head::versions(&body.many("versions"), &names);
    let rollout = body.one("rollout").map(|node| head::rollout(&node)).unwrap_or_default();
    let secrets = head::secrets(body.many("secret"), &body.many("secrets"));
    let cluster_name = head.as_ref().and_then(|head| head.name.as_ref()).map_or("cluster", |name| name.as_str());
    let mut hosts = Hosts::read(&body.many("hosts"), cluster_name);
    hosts.whole &= !hosts_misspelt;
    if names.is_empty() {
        // Nothing more can be checked without modules. An unreadable folder is already reported.
        if cx.count() == 0 {
            let help = "modules are files NAME.kdl; name another folder with `--modules DIR`";
            let message = format!("`{}` holds no module", library.searched.join("`, `"));
            cx.report(Diag::nowhere(Code::Unreadable, message).help(help));
        }
        return None;
    }
    let drafts = roles::drafts(&body.many("roles"), &hosts, &names, &versions);
    let accepted = accept::read(&body.many("accept"), &hosts);
    for draft in &drafts {
        library.need(&draft.role.module.value, cx, sources);
    }
    let supervisor = head.as_ref().and_then(|head| head.supervisor.clone());
    if let Some(supervisor) = &supervisor {
        match ModuleName::new(supervisor.as_str()).ok().filter(|_| names.contains(&supervisor.as_str())) {
            Some(module) => library.need(&module, cx, sources),
            None if names.is_empty() => {}
            None => cx.report(report::no_module(supervisor.as_str(), supervisor.span, &names)),
        }
    }
    library.cycles(cx);
    let mut finished = Vec::new();
    for draft in drafts {
        let name = draft.role.module.value.clone();
        let module = library.read.get(&name).cloned().flatten();
        let whole = !library.broken.contains(&name);
        finished.push(draft.finish(module.as_deref(), whole, &hosts, &names));
    }
    schedules::add_scheduler(&mut finished, &mut library, cx, sources);
    let attached = attached::read(&mut finished, &library, &tree, files, cx);
    let given = given::read(files, &tree, &mut finished, &library.read, cx);
    let head = head?;
    let (external, finished) = finished.into_iter().partition(|role| !role.external.is_empty());
    let mut cluster = Cluster {
        name: head.name?,
        prefix: head.prefix,
        user: head.user,
        boot: head.boot,
        supervisor: supervisor?,
        allow: head.allow,
        ssh: head.ssh,
        versions,
        rollout,
        hosts: hosts.all,
        roles: finished,
        external,
        secrets,
        accepted,
    };
    let modules: IndexMap<ModuleName, Arc<Module>> =
        library.read.iter().filter_map(|(name, module)| Some((name.clone(), module.clone()?))).collect();
    let all_versions = versions_whole && !versions_misspelt;
    if all_versions {
        default_versions::add(&mut cluster, &modules);
    }
    accept::check(&cluster, cx);
    allow::check(&cluster, &modules, &library.broken, cx);
    let mut checked = checks::check(&cluster, &modules, &library.broken, all_versions, cx);
    if cx.count() > 0 {
        // Usually the plan shows the conflicts. After other mistakes there is no plan.
        checked.conflicts.drain(..).for_each(|conflict| cx.report(conflict.diag));
    }
    let declared = versions::declared(&cluster, checked.conflicts, sources);
    let in_use = merge::in_use(&cluster, &modules);
    let modules: IndexMap<_, _> = modules.into_iter().filter(|(name, _)| in_use.contains(name)).collect();
    let warnings = checked.warnings;
    let texts = tree.texts.iter().map(|(_, bytes)| bytes.as_slice());
    let texts = texts.chain(given.iter().map(|(_, bytes)| bytes.as_slice()));
    let file_digest = Digest::of_parts(texts.chain(attached.values().map(String::as_bytes)));
    let module_files = library.files_of(&in_use);
    Some(Loaded {
        module_origins: modules.keys().map(|name| (name.clone(), library.origin(name))).collect(),
        modules_digest: modules::digest(&module_files),
        module_files,
        cluster,
        modules,
        warnings,
        declared,
        file_digest,
    })
}
