//! Reads `cluster.kdl` section by section, with the modules that it needs.

use super::accept::accept_section;
use super::authorities::authorities_section;
use super::certificate_files::{CertificateFiles, CertificatePaths};
use super::conflict::FileConflicts;
use super::hosts::{HostDefaults, Hosts, hosts_section};
use super::includes::{FileTree, include};
use super::platform::{Cluster, cluster_section};
use super::role::Role;
use super::role_scope::RoleScope;
use super::roles::{self, RoleDraft, roles_section};
use super::rollout::rollout_section;
use super::secrets::secrets_section;
use super::versions::{self, versions_section};
use super::{
    allow, attached, brings, checks, compat, default_versions, given, merge, metrics, python, scheduler, shared_nodes,
    users,
};
use crate::config::Files;
use crate::config::module::Module;
use crate::config::module::library::{self, Library, ModuleFile};
use crate::config::module::search_path::ModuleOrigin;
use crate::config::read::report::no_module;
use crate::config::read::{Cx, Node, Spec};
use crate::diag::{Code, Diag, Sources};
use crate::primitives::{Digest, ModuleName, Name};
use indexmap::IndexMap;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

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
    /// The files of the users' own certificates.
    pub certificate_paths: CertificatePaths,
    /// The file of each declared CA.
    pub authority_paths: BTreeMap<Name, String>,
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

/// The table of the file.
pub(crate) static CLUSTER_FILE: LazyLock<Spec> = LazyLock::new(|| {
    let sections = [
        cluster_section().optional().table,
        include().many().table,
        versions_section().table,
        rollout_section().table,
        secrets_section().table,
        authorities_section().table,
        hosts_section().table,
        roles_section().many().table,
        accept_section().table,
    ];
    Spec { about: "The declared state of the platform.", ..Spec::join(&sections) }
});

/// Reads the file. The result only counts if `cx` has no mistakes afterwards.
pub(crate) fn read_cluster(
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
    let top = &Node::top(cx, tree.nodes(cx));
    check_sections(top, path);
    let head = cluster_section().optional().read(top, &())?;
    let (versions, versions_whole) = versions::by_module(versions_section().read(top, &())?, &names, cx);
    let rollout = rollout_section().read(top, &())?;
    let secrets = secrets_section().read(top, &())?;
    let mut authorities = authorities_section().read(top, &())?;
    let defaults = HostDefaults {
        name: head.as_ref().map_or("cluster", |head| head.name.as_str()),
        processor: head.as_ref().map_or_default(|head| head.processor),
    };
    let mut hosts = Hosts::new(hosts_section().read(top, &())?, defaults, cx);
    // A misspelt section may declare the names that are missing.
    hosts.whole &= !top.misspells("hosts", &CLUSTER_FILE);
    let all_versions = versions_whole && !top.misspells("versions", &CLUSTER_FILE);
    if names.is_empty() {
        // Nothing more can be checked without modules. An unreadable folder is already reported.
        if cx.count() == 0 {
            let help = "modules are files NAME.kdl; name another folder with `--modules DIR`";
            let message = format!("`{}` holds no module", library.searched.join("`, `"));
            cx.report(Diag::nowhere(Code::Unreadable, message).help(help));
        }
        return None;
    }
    let drafts = roles::drafts(top, &hosts, &names, &versions);
    let accepted = accept_section().read(top, &hosts)?;
    for draft in &drafts {
        library.need(&draft.role.module.value, cx, sources);
    }
    if let Some(Cluster { supervisor, .. }) = &head {
        match ModuleName::new(supervisor.as_str()).ok().filter(|_| names.contains(&supervisor.as_str())) {
            Some(module) => library.need(&module, cx, sources),
            None => cx.report(no_module(supervisor.as_str(), supervisor.span, &names)),
        }
    }
    let finish = |draft: RoleDraft<'_>| {
        let name = &draft.role.module.value;
        let scope =
            RoleScope { module: library.read.get(name).cloned().flatten(), is_whole: !library.broken.contains(name) };
        draft.finish(&scope, &hosts, &names)
    };
    let mut roles: Vec<Role> = drafts.into_iter().map(finish).collect();
    shared_nodes::share(&mut roles, &library, cx);
    scheduler::add_scheduler(&mut roles, &mut library, cx, sources);
    brings::add_brought_roles(&mut roles, &mut library, cx, sources);
    metrics::add_exporters(&mut roles, &mut library, cx, sources);
    if let Some(Cluster { user: Some(user), has_user_per_service: true, .. }) = &head {
        users::give_own_users(user, &mut roles, &library);
    }
    if let Some(Cluster { python: Some(python), .. }) = &head {
        python::use_everywhere(python, &mut library);
    }
    library.cycles(cx);
    let attached = attached::read(&mut roles, &library, &tree, files, cx);
    let mut certificates = CertificateFiles::new(&tree, files, cx);
    certificates.read_roles(&mut roles, &library);
    authorities.values_mut().for_each(|authority| certificates.read_authority(authority));
    let attached = attached.iter().map(|(path, text)| (path, text.as_bytes()));
    let attached: BTreeMap<&String, &[u8]> = attached.chain(certificates.contents()).collect();
    let given = given::read(files, &tree, &mut roles, &library.read, cx);
    let texts = tree.texts.iter().chain(&given).map(|(_, bytes)| bytes.as_slice());
    let file_digest = Digest::of_parts(texts.chain(attached.into_values()));
    let (external, roles) = roles.into_iter().partition(|role| !role.external.is_empty());
    let cluster =
        Cluster { versions, rollout, hosts: hosts.all, roles, external, secrets, authorities, accepted, ..head? };
    Some(checked(cluster, file_digest, certificates, &library, all_versions, sources, cx))
}

/// Reports unknown sections, and missing ones unless their name is misspelt.
fn check_sections(top: &Node<'_>, path: &str) {
    top.check_children(&CLUSTER_FILE, "at the top of the file");
    for (name, example) in [("cluster", "cluster \"logs\" { … }"), ("roles", "roles { … }")] {
        if top.children().iter().all(|node| node.name() != name) && !top.misspells(name, &CLUSTER_FILE) {
            let diag = Diag::nowhere(Code::Missing, format!("`{path}` has no node `{name}`"));
            top.cx.report(diag.help(format!("add {example} at the top of the file")));
        }
    }
}

impl Loaded {
    /// Digest of the modules in use with their templates.
    pub fn modules_digest(&self) -> Digest {
        library::digest(&self.module_files)
    }
}

/// Runs the checks across sections. `all_versions`: every line of `versions` was understood.
fn checked(
    mut cluster: Cluster,
    file_digest: Digest,
    certificates: CertificateFiles<'_>,
    library: &Library<'_>,
    all_versions: bool,
    sources: &Sources,
    cx: &Cx,
) -> Loaded {
    let mut modules: IndexMap<ModuleName, Arc<Module>> =
        library.read.iter().filter_map(|(name, module)| Some((name.clone(), module.clone()?))).collect();
    if all_versions {
        default_versions::add(&mut cluster, &modules);
    }
    allow::check(&cluster, &modules, &library.broken, cx);
    let mut checked = checks::check(&cluster, &modules, &library.broken, all_versions, cx);
    if cx.count() > 0 {
        // Usually the plan shows the conflicts. After other mistakes there is no plan.
        checked.conflicts.drain(..).for_each(|conflict| cx.report(conflict.diag));
    }
    let in_use = merge::in_use(&cluster, &modules);
    modules.retain(|name, _| in_use.contains(name));
    let module_files = library.files_of(&in_use);
    Loaded {
        module_origins: modules.keys().map(|name| (name.clone(), library.origin(name))).collect(),
        declared: compat::declared(&cluster, checked.conflicts, sources),
        warnings: checked.warnings,
        module_files,
        cluster,
        modules,
        file_digest,
        certificate_paths: certificates.paths,
        authority_paths: certificates.authority_paths,
    }
}
