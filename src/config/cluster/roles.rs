//! The section `roles`. A role is read in two passes: first which module it uses and where it runs, then, when the
//! modules are known, its parameters.

use super::continued;
use super::folders;
use super::free;
use super::hosts::{Hosts, bad_address, select};
use super::named;
use super::schedules;
use crate::config::grammar::RESERVED;
use crate::config::range;
use crate::config::reader::Node;
use crate::config::report::{duplicate, no_module, quoted, shown, unknown_name};
use crate::config::scalars::Path;
use crate::config::typed;
use crate::config::values::{ExpectedValue, FromKdl, Raw};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::model::{
    AdoptSpec, FreeEntry, HostName, Module, ModuleName, Name, NamedNode, Role, RoleFolders, RoleId, ServiceName,
    TransportKind, Value, Version, VersionSpec,
};
use indexmap::IndexMap;

/// Words in a role. If the module has a parameter with the same name, the word means the parameter.
const FIRST_ID: &str = "first-id";
const ID: &str = "id";
const SCHEDULE: &str = "schedule";

/// A role whose parameters are not read yet.
#[derive(Debug)]
pub(crate) struct RoleDraft<'a> {
    node: Node<'a>,
    pub(crate) role: Role,
}

/// A label, or the name of a service. It becomes part of names on the hosts.
#[derive(Debug, Clone)]
struct Suffix(String);

impl FromKdl for Suffix {
    const WHAT: &'static str = "a name";
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        Name::from_kdl(raw).map(|name| Self(name.as_str().to_owned()))
    }
}

/// Which hosts a role is placed on.
struct Selector(String);

impl FromKdl for Selector {
    const WHAT: &'static str = "the role's hosts: a name, a range such as \"node[1-3]\" or \"label:disk=ssd\"";
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        String::from_kdl(raw).map(Self)
    }
}

/// Limit of instances (roles times hosts). It bounds the work for a file that places every role on every host.
const MOST_INSTANCES: usize = 100_000;

/// First pass: names, hosts and modules.
pub(crate) fn drafts<'a>(
    sections: &[Node<'a>],
    hosts: &Hosts,
    modules: &[&str],
    versions: &IndexMap<ModuleName, VersionSpec>,
) -> Vec<RoleDraft<'a>> {
    let mut drafts: Vec<RoleDraft<'a>> = Vec::new();
    let mut places: IndexMap<RoleId, Span> = IndexMap::new();
    let mut instances = 0;
    for node in sections.iter().flat_map(Node::children) {
        let Some(draft) = draft(node, hosts, modules, versions) else { continue };
        if let Some(first) = places.get(&draft.role.id) {
            let what = format!("the role `{}`", draft.role.id);
            let help = format!("give one of them a label: {} \"label\" on=…", draft.role.module);
            draft.node.cx.report(duplicate(&what, draft.role.span, *first, &help));
            continue;
        }
        places.insert(draft.role.id.clone(), draft.role.span);
        instances += draft.role.hosts.len();
        if instances > MOST_INSTANCES {
            let message = format!("more than {MOST_INSTANCES} instances (roles times hosts)");
            let diag = Diag::at(Code::BadRange, draft.role.span, message).label("one too many");
            draft.node.cx.report(diag.help("one file declares one cluster; split it into several clusters"));
            break;
        }
        drafts.push(draft);
    }
    sections.iter().for_each(Node::finish);
    drafts
}

fn draft<'a>(
    node: Node<'a>,
    hosts: &Hosts,
    modules: &[&str],
    versions: &IndexMap<ModuleName, VersionSpec>,
) -> Option<RoleDraft<'a>> {
    let name = node.name();
    let label = node.arg_with("the role's label", Suffix::from_kdl).map(|label| label.value.0);
    let external = external(&node);
    // A role has hosts or addresses.
    let on = if node.has_prop("external") { node.prop::<Selector>("on") } else { node.need_prop::<Selector>("on") };
    if let (Some(on), false) = (&on, external.is_empty()) {
        let diag = Diag::at(Code::Duplicate, on.span, "a role has `on` or `external`, and not both");
        node.cx.report(diag.label("hosts that es_cluster manages").help("declare two roles, with different labels"));
    }
    let on = on.map(|on| on.map(|on| on.0));
    let service = node.prop::<Suffix>("service").map(|service| service.value.0);
    let hosts = on.map(|on| select(&on, hosts, node.cx)).unwrap_or_default();
    let module = ModuleName::new(name).ok().filter(|_| modules.contains(&name));
    let Some(module) = module else {
        node.cx.report(no_module(name, node.name_span(), modules));
        return None;
    };
    let kept_name = continued::name_on_hosts(&module, versions);
    let with = |suffix: &Option<String>| match suffix {
        Some(suffix) => format!("{kept_name}-{suffix}"),
        None => kept_name.to_string(),
    };
    let (id, full) = (with(&label), with(&service));
    let (Ok(id), Ok(service)) = (RoleId::new(&id), ServiceName::new(&full)) else {
        let message = "module and label together are longer than 63 characters";
        node.cx.report(Diag::at(Code::BadName, node.span(), message).label("too long").help("use a shorter label"));
        return None;
    };
    let module = Spanned::new(module, node.name_span());
    let role = Role { label, hosts, external, ..Role::new(id, module, service, node.span()) };
    Some(RoleDraft { node, role })
}

/// The addresses in `external`.
fn external(node: &Node<'_>) -> Vec<String> {
    let Some(text) = node.prop::<String>("external") else { return Vec::new() };
    let mut addresses = Vec::new();
    for (_, part) in range::parts(&text) {
        match range::expand(part, text.span) {
            Ok(expanded) => addresses.extend(expanded),
            Err(diag) => node.cx.report(*diag),
        }
    }
    let wrong = addresses.iter().find_map(|address| Some((address, bad_address(address, TransportKind::Ssh)?)));
    if let Some((address, expected)) = wrong {
        let message = format!("`external` can't have the address \"{}\"", shown(address));
        let diag = Diag::at(expected.code, text.span, message).label(format!("expected {}", expected.what));
        node.cx.report(expected.help.into_iter().fold(diag, Diag::help));
    } else if addresses.is_empty() {
        let diag = Diag::at(Code::Missing, text.span, "`external` has no address").label("expected addresses");
        node.cx.report(diag.help("write them with commas: external=\"10.0.0.5,10.0.0.6\""));
    }
    addresses
}

impl RoleDraft<'_> {
    /// Second pass: parameters, overrides, free configuration, versions. `module` is `None` if it can't be read.
    /// `whole`: it has no mistakes, so a name that it lacks does not exist.
    pub(crate) fn finish(mut self, module: Option<&Module>, whole: bool, hosts: &Hosts, modules: &[&str]) -> Role {
        let children = self.node.children();
        self.node.finish();
        let (mut places, mut keys) = (IndexMap::new(), IndexMap::new());
        for child in &children {
            match child.name() {
                "version" => self.versions(child, modules),
                "config" => free::read(child, module, &mut keys, &mut self.role.free),
                "on" => self.on(child, module, whole, hosts),
                "adopt" => self.role.adopt = adopt(child, module),
                SCHEDULE if is_ours(child, module, whole) => self.role.schedules.extend(schedules::read(child, module)),
                FIRST_ID if is_ours(child, module, whole) => {
                    self.role.ids.first = id(child, &mut places).or(self.role.ids.first.take());
                }
                folders::DATA | folders::LOG if is_ours(child, module, whole) => {
                    if let Some(module) = module {
                        folders::read(child, module, &mut self.role.folders, &mut places);
                    }
                }
                _ => {
                    if let Some((name, nodes)) = named::param_of(child, module) {
                        self.role.named.extend(named::read(child, name, nodes, &mut places));
                        continue;
                    }
                    let also = [RESERVED, &[FIRST_ID, SCHEDULE, folders::DATA, folders::LOG]].concat();
                    let Some((name, value)) = param(child, module, whole, &also, &mut places) else { continue };
                    self.role.params.insert(name, value);
                }
            }
        }
        self.role
    }

    fn on(&mut self, node: &Node<'_>, module: Option<&Module>, whole: bool, hosts: &Hosts) {
        let selector = node.arg::<String>(0, "a host of the role");
        let children = node.children();
        node.finish();
        let Some(selector) = selector else { return };
        let mut picked = select(&selector, hosts, node.cx);
        picked.retain(|host| {
            let own = self.role.hosts.iter().any(|known| known.value == host.value);
            if !own {
                let known: Vec<&str> = self.role.hosts.iter().map(|host| host.as_str()).collect();
                let message = format!("`{}` does not run on `{host}`", self.role.id);
                let diag = Diag::at(Code::Unresolved, host.span, message).label("not a host of this role");
                node.cx.report(diag.help(format!("it runs on {}", quoted(&known))));
            }
            own
        });
        let (mut places, mut keys) = (IndexMap::new(), IndexMap::new());
        let (mut params, mut named, mut entries) = (IndexMap::new(), Vec::new(), Vec::new());
        let (mut adopted, mut own_id) = (None, None);
        let mut own_folders = RoleFolders::default();
        for child in &children {
            if child.name() == "adopt" {
                adopted = adopt(child, module);
            } else if child.name() == "config" {
                free::read(child, module, &mut keys, &mut entries);
            } else if child.name() == ID && is_ours(child, module, whole) {
                own_id = id(child, &mut places).or(own_id);
            } else if matches!(child.name(), folders::DATA | folders::LOG) && is_ours(child, module, whole) {
                if let Some(module) = module {
                    folders::read(child, module, &mut own_folders, &mut places);
                }
            } else if let Some((name, nodes)) = named::param_of(child, module) {
                named.extend(named::read(child, name, nodes, &mut places));
            } else {
                let also = ["config", "adopt", ID, folders::DATA, folders::LOG];
                params.extend(param(child, module, whole, &also, &mut places));
            }
        }
        if let Some(id) = own_id {
            self.own_id(&id, &picked, node);
        }
        for host in picked {
            if !own_folders.data.is_empty() || own_folders.log.is_some() {
                self.role.own_folders.insert(host.value.clone(), own_folders.clone());
            }
            self.role.adopt_on.extend(adopted.clone().map(|adopt| (host.value.clone(), adopt)));
            let slot: &mut IndexMap<Name, Spanned<Value>> = self.role.overrides.entry(host.value.clone()).or_default();
            for (name, value) in &params {
                if let Some(first) = slot.get(name) {
                    let what = format!("`{name}` for the host `{}`", host.value);
                    node.cx.report(duplicate(&what, value.span, first.span, "keep one of them"));
                    continue;
                }
                slot.insert(name.clone(), value.clone());
            }
            for new in &named {
                let new = NamedNode { host: Some(host.value.clone()), ..new.clone() };
                let is_same = |known: &&NamedNode| known.host == new.host && known.says() == new.says();
                if let Some(first) = self.role.named.iter().find(is_same) {
                    let what = format!("`{}` for the host `{}`", new.says(), host.value);
                    node.cx.report(duplicate(&what, new.name.span, first.name.span, "keep one of them"));
                    continue;
                }
                self.role.named.push(new);
            }
            let own = entries.iter().map(|entry| FreeEntry { host: Some(host.value.clone()), ..entry.clone() });
            self.role.free.extend(own);
        }
    }

    /// `id 3` in a block `on "HOST" { … }`.
    fn own_id(&mut self, id: &Spanned<u32>, hosts: &[Spanned<HostName>], node: &Node<'_>) {
        if hosts.len() > 1 {
            let diag = Diag::at(Code::BadId, id.span, format!("{} instances can't all have the id {id}", hosts.len()));
            let help = "name one host: on \"HOST\" { id 3; }; or set `first-id 11` in the role";
            node.cx.report(diag.label("one id for several hosts").help(help));
            return;
        }
        let Some(host) = hosts.first() else { return };
        if let Some(first) = self.role.ids.own.insert(host.value.clone(), *id) {
            let what = format!("the id on `{host}`");
            node.cx.report(duplicate(&what, id.span, first.span, "keep one of them"));
        }
    }

    fn versions(&mut self, node: &Node<'_>, modules: &[&str]) {
        let own = node.opt_arg::<Version>(0, "a version");
        let others = node.props::<Version>();
        node.finish();
        let own = own.map(|version| (Spanned::new(self.role.module.as_str().to_owned(), version.span), version));
        for (name, version) in own.into_iter().chain(others) {
            let module = ModuleName::new(&name).ok().filter(|_| modules.contains(&name.as_str()));
            let Some(module) = module else {
                node.cx.report(no_module(&name, name.span, modules));
                continue;
            };
            if let Some(first) = self.role.versions.get(&module) {
                // `Node::finish` reports a version that is given twice in one node.
                if first.span.start < node.span().start {
                    let what = format!("the version of `{module}`");
                    node.cx.report(duplicate(&what, version.span, first.span, "keep one of them"));
                }
                continue;
            }
            self.role.versions.insert(module, version);
        }
    }
}

/// Whether a node is a word of the language, and not a parameter of the module with the same name.
fn is_ours(node: &Node<'_>, module: Option<&Module>, whole: bool) -> bool {
    whole && module.is_some_and(|module| module.params.keys().all(|name| name.as_str() != node.name()))
}

fn id(node: &Node<'_>, places: &mut IndexMap<String, Span>) -> Option<Spanned<u32>> {
    let id = node.arg::<u32>(0, "an id");
    node.finish();
    if let Some(first) = places.insert(node.name().to_owned(), node.span()) {
        node.cx.report(duplicate(&format!("`{}`", node.name()), node.span(), first, "keep one of them"));
    }
    id
}

/// A child node as a parameter of the module.
fn param(
    node: &Node<'_>,
    module: Option<&Module>,
    whole: bool,
    also: &[&str],
    places: &mut IndexMap<String, Span>,
) -> Option<(Name, Spanned<Value>)> {
    let module = module?;
    let name = Name::new(node.name()).ok();
    let Some((name, param)) = name.and_then(|name| module.params.get_key_value(&name)) else {
        if whole {
            let known: Vec<&str> = module.params.keys().map(Name::as_str).chain(also.iter().copied()).collect();
            let message = format!("`{}` has no parameter `{}`", module.name, shown(node.name()));
            let mut diag = unknown_name(message, node.name_span(), node.name(), &known);
            if module.free_config.is_some() && node.name().contains('.') {
                diag = diag.help("a setting of the service itself goes into `config { … }`");
            }
            node.cx.report(diag);
        }
        return None;
    };
    if let Some(first) = places.get(node.name()) {
        let what = format!("the parameter `{name}`");
        node.cx.report(duplicate(&what, node.span(), *first, "keep one of them"));
        return None;
    }
    places.insert(node.name().to_owned(), node.span());
    let value = typed::from_node(node, &param.kind);
    node.finish();
    Some((name.clone(), value?))
}

/// `adopt data="…"`.
fn adopt(node: &Node<'_>, module: Option<&Module>) -> Option<AdoptSpec> {
    let data = node.prop::<Path>("data").map(|path| path.value.0);
    node.finish();
    if let Some(module) = module.filter(|module| module.adopt.is_none()) {
        let message = format!("`{}` can't be adopted", module.name);
        let help =
            "the module has no `adopt`, so its process can't be recognised: add one, or stop the process by hand";
        node.cx.report(Diag::at(Code::UnknownName, node.name_span(), message).label("not supported").help(help));
        return None;
    }
    Some(AdoptSpec { data })
}
