//! The ids of instances: set in the role, or the number of the host, and never a position in a list. No two instances
//! of a service have the same id.

use super::hosts::HostSpec;
use super::platform::Cluster;
use super::role::Role;
use crate::config::module::{FileContent, Module};
use crate::config::read::Cx;
use crate::diag::{Code, Diag, Span};
use crate::primitives::{HostName, ModuleName, ServiceName};
use indexmap::IndexMap;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// How templates name the id.
const ORDINAL: &str = "instance.ordinal";

/// An instance that has an id.
#[derive(Debug, Clone, Copy)]
struct Holder<'a> {
    role: &'a Role,
    host: &'a HostSpec,
}

impl Holder<'_> {
    /// The place of its id.
    fn place(&self) -> Span {
        self.role.place_of_id(&self.host.name.value).unwrap_or(self.host.name.span)
    }

    fn label(&self, id: u32) -> String {
        match self.role.place_of_id(&self.host.name.value) {
            Some(_) => format!("this gives `{}` the id {id}", self.host.name),
            None => format!("`{}` has the number {id}", self.host.name),
        }
    }
}

/// Checks the services whose module uses the default id. An id that a module computes is only known after rendering.
pub(super) fn check(cluster: &Cluster, modules: &IndexMap<ModuleName, Arc<Module>>, cx: &Cx) {
    let mut services: BTreeMap<&ServiceName, BTreeMap<u32, Vec<Holder<'_>>>> = BTreeMap::new();
    let mut without: BTreeSet<&HostName> = BTreeSet::new();
    for role in &cluster.roles {
        if !modules.get(&role.module.value).is_some_and(|module| uses_number(module)) {
            continue;
        }
        for host in role.hosts.iter().filter_map(|host| cluster.hosts.get(&host.value)) {
            match role.id_on(host) {
                Some(id) => {
                    services.entry(&role.service).or_default().entry(id).or_default().push(Holder { role, host });
                }
                None if without.insert(&host.name.value) => cx.report(no_id(role, host)),
                None => {}
            }
        }
    }
    for (service, ids) in &services {
        let free = ids.keys().next_back().map_or(1, |highest| highest.saturating_add(1));
        for (id, holders) in ids {
            let Some((first, others)) = holders.split_first() else { continue };
            for other in others {
                cx.report(twice(service, *id, free, [first, other]));
            }
        }
    }
}

fn no_id(role: &Role, host: &HostSpec) -> Diag {
    let name = &host.name.value;
    let (why, label, help) = if let Some(number) = host.number {
        let why = format!("`first-id` gives none for the number {number}");
        (why, "its number is too small", format!("set it in the role: on \"{name}\" {{ id …; }}"))
    } else {
        let help = format!("give the host a number that no other has: {name} number=1 …");
        ("the host has no number".to_owned(), "no number at the end of its name", help)
    };
    Diag::at(Code::BadId, host.name.span, format!("`{}` needs an id on `{name}`, but {why}", role.id))
        .label(label)
        .help(help)
        .also(Diag::at(Code::BadId, role.span, "the role that needs it").label(format!("`{}` needs an id", role.id)))
}

/// Two instances of a service have the same id. `free` is an unused one.
fn twice(service: &ServiceName, id: u32, free: u32, [first, other]: [&Holder<'_>; 2]) -> Diag {
    let same_host = first.host.name.value == other.host.name.value;
    let host = &other.host.name.value;
    let help = if same_host {
        format!("set `first-id {free}` in one of the roles, or service=\"…\" if they form two clusters")
    } else {
        format!("give one of them another id, in its role: on \"{host}\" {{ id {free}; }}")
    };
    let said = other.role.place_of_id(host).is_some();
    let place = if same_host && !said { other.role.span } else { other.place() };
    let also =
        Diag::at(Code::BadId, first.place(), "the other one").label(format!("`{}` has it, too", first.host.name));
    Diag::at(Code::BadId, place, format!("the id {id} is used twice in the service `{service}`"))
        .label(other.label(id))
        .help(help)
        .also(also)
}

/// Whether the module's files or process use the default id.
pub fn uses_number(module: &Module) -> bool {
    if module.ordinal.is_some() {
        return false;
    }
    let files = module.files.iter().any(|file| {
        let content = match &file.content {
            FileContent::Inline(template) => Some(template),
            FileContent::TemplateFile(name) => module.templates.get(name),
            FileContent::Given(_) | FileContent::ScheduledJobs => None,
        };
        content.is_some_and(|template| template.0.contains(ORDINAL)) || file.path.0.contains(ORDINAL)
    });
    let process = module.process.iter().flat_map(|process| process.command.iter().chain(process.env.values()));
    files || process.into_iter().any(|word| word.0.contains(ORDINAL))
}
