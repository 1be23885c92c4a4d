//! The ids of instances: set in the role, or the number of the host, and never a position in a list. No two instances
//! of a service have the same id.

use super::hosts::HostSpec;
use super::platform::Cluster;
use super::role::Role;
use crate::config::module::{FileContent, Module};
use crate::config::read::Cx;
use crate::diag::{Code, Diag, Span};
use crate::primitives::{HostName, ModuleName, ServiceName};
use indexmap::{IndexMap, IndexSet};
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
    let mut ranges = RepeatedRanges::of(cluster);
    for (service, ids) in &services {
        let free = ids.keys().next_back().map_or(1, |highest| highest.saturating_add(1));
        for (id, holders) in ids {
            let Some((first, others)) = holders.split_first() else { continue };
            for other in others {
                if !ranges.is_cause(first, other) {
                    cx.report(twice(service, *id, free, [first, other]));
                } else if let Some(offset) = ranges.new_offset(other.host) {
                    let help = format!("add number-offset={offset} to the hosts of this range");
                    cx.report(twice(service, *id, free, [first, other]).help(help));
                }
            }
        }
    }
}

/// Ranges whose names end in the numbers of other hosts, such as `a[1-30]` and `b[1-30]`. Each is reported once.
struct RepeatedRanges {
    /// How many hosts each node of `hosts` has.
    sizes: IndexMap<Span, usize>,
    /// A power of ten above all numbers, so that a range can grow.
    step: u32,
    reported: IndexSet<Span>,
}

impl RepeatedRanges {
    fn of(cluster: &Cluster) -> Self {
        let mut sizes = IndexMap::new();
        for host in cluster.hosts.values() {
            *sizes.entry(host.name.span).or_default() += 1;
        }
        let highest = cluster.hosts.values().filter_map(|host| host.number).max().unwrap_or(0);
        let step = 10_u32.saturating_pow(highest.max(10).ilog10() + 1);
        Self { sizes, step, reported: IndexSet::new() }
    }

    fn is_cause(&self, first: &Holder<'_>, other: &Holder<'_>) -> bool {
        let has_own_id = |holder: &Holder<'_>| holder.role.ids.own.contains_key(&holder.host.name.value);
        let is_range = self.sizes.get(&other.host.name.span).is_some_and(|size| *size > 1);
        let repeats = first.host.number == other.host.number && first.host.name.span != other.host.name.span;
        is_range && repeats && !has_own_id(first) && !has_own_id(other)
    }

    /// An offset that makes the numbers of the host's range unique; `None` if the range has got one.
    fn new_offset(&mut self, host: &HostSpec) -> Option<u32> {
        let is_new = self.reported.insert(host.name.span);
        is_new.then(|| self.step.saturating_mul(u32::try_from(self.reported.len()).unwrap_or(u32::MAX)))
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
