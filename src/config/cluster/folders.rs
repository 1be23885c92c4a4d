//! `data` and `log` in a role: folders on the disks of its hosts. No two instances share one.

use super::hosts::{HostSpec, TransportKind};
use super::platform::Cluster;
use super::role::{Role, RoleFolders};
use super::role_scope::RoleScope;
use crate::config::module::Module;
use crate::config::read::values::safe_path;
use crate::config::read::{Cx, Node, Part, arg, of, parts, path, prop};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::{ModuleName, Value};
use indexmap::IndexMap;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Whether a role can use this folder: its path must be absolute, without blanks or quotes.
pub fn is_folder(path: &str) -> bool {
    safe_path(path).is_ok()
}

/// The content of `data "/data1/es" "/data2/es"`.
pub(super) fn data_folders() -> Part<RoleFolders, RoleScope> {
    let folders = parts! {
        /// A folder on a disk of the host; several if the module supports it.
        data = arg("FOLDER", path().spanned()).called("a folder").several(),
        /// With `#false` the folder may be on the root file system.
        is_mounted = prop("mount", of::<bool, _>()).or("#true"),
        /// With `#false` a new folder starts empty, and the other instances of the service fill it.
        is_copied = prop("copy", of().and_then(copies_or_refills)).or("#true"),
        => RoleFolders { data, log: None, on_root: !is_mounted, refill: !is_copied }
    };
    folders.and_then(|mut folders, node, scope| {
        let module = scope.module.as_ref()?;
        check_number(module.folders.most, &mut folders.data, node, module);
        Some(folders)
    })
}

/// The content of `log "/var/log/es"`.
pub(super) fn log_folder() -> Part<Spanned<String>, RoleScope> {
    let folders = arg("FOLDER", path().spanned()).called("a folder").several();
    folders.about("A folder on a disk of the host; only one.").and_then(|mut folders, node, scope: &RoleScope| {
        check_number(1, &mut folders, node, scope.module.as_ref()?);
        folders.pop()
    })
}

fn copies_or_refills(copy: Spanned<bool>, cx: &Cx, scope: &RoleScope) -> Option<bool> {
    let module = scope.module.as_ref()?;
    if copy.value || module.folders.refills {
        return Some(copy.value);
    }
    let message = format!("`{}` can't refill an empty data folder from other instances", module.name);
    let diag = Diag::at(Code::WrongType, copy.span, message).label("its data would be lost");
    cx.fail(diag.help("remove `copy=#false`: the data is then copied"))
}

/// Reports a node without a folder, and takes away those after the first `most`.
fn check_number(most: u32, folders: &mut Vec<Spanned<String>>, node: &Node<'_>, module: &Module) {
    if node.values().next().is_none() {
        let diag = Diag::at(Code::Missing, node.span(), format!("`{}` names no folder", node.name()));
        node.cx.report(diag.label("expected a path").help(format!("write {} \"/data1/{}\"", node.name(), module.name)));
    }
    if let Some(more) = folders.get(most as usize) {
        let what = if most == 1 { "one folder".to_owned() } else { format!("at most {most} folders") };
        let message = format!("`{}` of `{}` takes {what}", node.name(), module.name);
        node.cx.report(Diag::at(Code::WrongType, more.span, message).label("one too many").help("remove it"));
    }
    folders.truncate(most as usize);
}

/// A folder of one instance.
#[derive(Debug, Clone)]
struct InstanceFolder {
    path: String,
    /// `role@host`.
    instance: String,
    span: Span,
    /// Whether it is one of its data folders.
    is_data: bool,
}

/// Whether two folders are the same, or one contains the other.
fn overlap(one: &str, other: &str) -> bool {
    let inside = |inner: &str, outer: &str| inner.strip_prefix(outer).is_some_and(|rest| rest.starts_with('/'));
    one == other || inside(one, other) || inside(other, one)
}

/// Checks the folders of all instances.
pub(super) fn check(cluster: &Cluster, modules: &IndexMap<ModuleName, Arc<Module>>, cx: &Cx) {
    // Sandbox hosts share the disks of this machine.
    let mut machines: BTreeMap<&str, Vec<InstanceFolder>> = BTreeMap::new();
    for role in &cluster.roles {
        let Some(module) = modules.get(&role.module.value) else { continue };
        for host in role.hosts.iter().filter_map(|host| cluster.hosts.get(&host.value)) {
            let folders = role.folders_on(&host.name.value);
            let prefix = host.prefix.as_ref().unwrap_or(&cluster.prefix);
            for folder in folders.data.iter().chain(&folders.log).filter(|folder| overlap(&folder.value, prefix)) {
                cx.report(in_prefix(folder, prefix));
            }
            let machine = if host.transport == TransportKind::Local { "" } else { host.name.as_str() };
            machines.entry(machine).or_default().extend(owned(role, host, module, &folders));
        }
    }
    for folders in machines.values_mut() {
        folders.sort_by(|one, other| one.path.cmp(&other.path));
        for (number, folder) in folders.iter().enumerate() {
            let rest = folders.get(number + 1..).unwrap_or_default();
            // The folders are sorted, so those inside a folder come right after it.
            let shared = rest
                .iter()
                .take_while(|other| overlap(&folder.path, &other.path))
                .find(|other| other.instance != folder.instance || (folder.is_data && other.is_data));
            if let Some(other) = shared {
                cx.report(twice(folder, other));
            }
        }
    }
}

/// The folders of one instance that the file names.
fn owned(role: &Role, host: &HostSpec, module: &Module, folders: &RoleFolders) -> Vec<InstanceFolder> {
    let instance = format!("{}@{}", role.id, host.name.value);
    let one = |path: &str, span: Span, is_data: bool| InstanceFolder {
        path: path.to_owned(),
        instance: instance.clone(),
        span,
        is_data,
    };
    let said = |folder: &Spanned<String>, is_data| one(&folder.value, folder.span, is_data);
    let mut all: Vec<InstanceFolder> = folders.data.iter().map(|folder| said(folder, true)).collect();
    all.extend(folders.log.iter().map(|folder| said(folder, false)));
    for part in &module.folders.parts {
        let own = role.overrides.get(&host.name.value).and_then(|own| own.get(&part.param));
        if let Some(Spanned { value: Value::Text(path), span }) = own.or_else(|| role.params.get(&part.param)) {
            all.push(one(path, *span, false));
        }
    }
    all
}

fn in_prefix(folder: &Spanned<String>, prefix: &str) -> Diag {
    let message = format!("`{}` overlaps `{prefix}`, the folder of es_cluster itself", folder.value);
    let diag = Diag::at(Code::FolderConflict, folder.span, message).label("expected a folder outside the prefix");
    diag.help("name another folder, or remove the line to keep the files below the prefix")
}

fn twice(first: &InstanceFolder, second: &InstanceFolder) -> Diag {
    let message = if first.instance == second.instance {
        format!("two data folders of `{}` overlap", first.instance)
    } else {
        format!("`{}` and `{}` would share a folder", first.instance, second.instance)
    };
    let label = |owned: &InstanceFolder| format!("`{}` of `{}`", owned.path, owned.instance);
    let diag = Diag::at(Code::FolderConflict, second.span, message).label(label(second));
    let host = second.instance.rsplit('@').next().unwrap_or_default();
    let help = if first.span == second.span {
        format!("give each instance its own folder: on \"{host}\" {{ data \"…\"; }}")
    } else {
        "give each instance its own folder below the mount point".to_owned()
    };
    let also = Diag::at(Code::FolderConflict, first.span, "the other one").label(label(first));
    let diag = diag.help(help);
    if first.span == second.span { diag } else { diag.also(also) }
}
