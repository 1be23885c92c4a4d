//! `roles`. A role is read in two passes: first which module it uses and where it runs, then, when the modules are known,
//! its block.

use super::continued;
use super::hosts::{Hosts, TransportKind, bad_address};
use super::role::{NamedNode, Role, RoleFolders};
use super::role_block::{ROLE_BLOCK, RoleItem};
use super::role_scope::RoleScope;
use super::selectors::select;
use super::versions::VersionSpec;
use crate::config::module::FreeEntry;
use crate::config::read::report::{duplicate, no_module, quoted, shown};
use crate::config::read::{Child, Cx, Kind, Node, Part, Times, any_child, arg, child, name, node, prop, range, text};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::{HostName, ModuleName, RoleId, ServiceName, Version};
use indexmap::IndexMap;

/// Limit of instances (roles times hosts). It bounds the work for a file that places every role on every host.
const MOST_INSTANCES: usize = 100_000;

const SELECTOR: &str = "the role's hosts: a name, a range such as \"node[1-3]\" or \"label:disk=ssd\"";

node! {
    /// A role without its block.
    pub(super) struct RoleHead in () {
        /// Distinguishes it from other roles of the module.
        label: Option<String> = arg("LABEL", name().map(String::from)).called("the role's label").optional("none"),
        /// Its hosts, separated by blanks or commas.
        on: Option<Spanned<String>> = prop("on", text().is(SELECTOR).spanned()).needed_unless("external"),
        /// The addresses of a service that es_cluster does not manage, with commas. Other services use it there.
        external: Vec<String> = prop("external", addresses()).or_empty("`on` is given"),
        /// The service that the role belongs to. Roles with the same name form one service.
        service: Option<String> = prop("service", name().map(String::from)).optional("the module's one service"),
        ..Part::new(ROLE_BLOCK.table.clone(), |_, ()| Some(())),
    }
}

fn role() -> Child<RoleHead, ()> {
    any_child("MODULE", RoleHead::parts()).about(
        "One module, placed on hosts, with parameters. Several roles of a module have labels and form one service.",
    )
}

/// The nodes `roles`, without the roles in them.
pub(super) fn roles_section() -> Child<(), ()> {
    child("roles", role().many().listed()).times(Times::Many).about("The roles: modules placed on hosts.")
}

/// A role whose block is not read yet.
#[derive(Debug)]
pub(super) struct RoleDraft<'a> {
    node: Node<'a>,
    pub(super) role: Role,
}

/// First pass: names, hosts and modules.
pub(super) fn drafts<'a>(
    top: &Node<'a>,
    hosts: &Hosts,
    modules: &[&str],
    versions: &IndexMap<ModuleName, VersionSpec>,
) -> Vec<RoleDraft<'a>> {
    let (section, head) = (roles_section(), role());
    let sections = section.nodes(top).into_iter().filter(|node| section.read(node, &()).is_some());
    let mut drafts = Vec::new();
    let mut places: IndexMap<RoleId, Span> = IndexMap::new();
    let mut instances = 0;
    for node in sections.collect::<Vec<_>>().iter().flat_map(Node::children) {
        let Some(role) = head.read(&node, &()).and_then(|head| head.role(&node, hosts, modules, versions)) else {
            continue;
        };
        if let Some(first) = places.get(&role.id) {
            let help = format!("give one of them a label: {} \"label\" on=…", role.module);
            top.cx.report(duplicate(&format!("the role `{}`", role.id), role.span, *first, &help));
            continue;
        }
        places.insert(role.id.clone(), role.span);
        instances += role.hosts.len();
        if instances > MOST_INSTANCES {
            let message = format!("more than {MOST_INSTANCES} instances (roles times hosts)");
            let diag = Diag::at(Code::BadRange, role.span, message).label("one too many");
            top.cx.report(diag.help("one file declares one cluster; split it into several clusters"));
            break;
        }
        drafts.push(RoleDraft { node, role });
    }
    drafts
}

impl RoleHead {
    fn role(
        self,
        node: &Node<'_>,
        hosts: &Hosts,
        modules: &[&str],
        versions: &IndexMap<ModuleName, VersionSpec>,
    ) -> Option<Role> {
        let Self { label, on, external, service } = self;
        if let Some(on) = on.as_ref().filter(|_| !external.is_empty()) {
            let diag = Diag::at(Code::Duplicate, on.span, "a role has `on` or `external`, and not both");
            node.cx
                .report(diag.label("hosts that es_cluster manages").help("declare two roles, with different labels"));
        }
        let hosts = on.map_or_default(|on| select(&on, hosts, node.cx));
        let module = known_module(&Spanned::new(node.name().to_owned(), node.name_span()), modules, node.cx)?;
        let kept_name = continued::name_on_hosts(&module, versions);
        let with = |suffix: &Option<String>| match suffix {
            Some(suffix) => format!("{kept_name}-{suffix}"),
            None => kept_name.to_string(),
        };
        let (Ok(id), Ok(service)) = (RoleId::new(&with(&label)), ServiceName::new(&with(&service))) else {
            let message = "module and label together are longer than 63 characters";
            let diag = Diag::at(Code::BadName, node.span(), message).label("too long");
            return node.cx.fail(diag.help("use a shorter label"));
        };
        Some(Role {
            label,
            hosts,
            external,
            ..Role::new(id, Spanned::new(module, node.name_span()), service, node.span())
        })
    }
}

fn known_module(name: &Spanned<String>, modules: &[&str], cx: &Cx) -> Option<ModuleName> {
    let module = ModuleName::new(name).ok().filter(|_| modules.contains(&name.as_str()));
    module.or_else(|| cx.fail(no_module(name, name.span, modules)))
}

/// Addresses and ranges of them.
fn addresses() -> Kind<Vec<String>, ()> {
    text().and_then(|text, cx, ()| {
        let expand = |(_, part)| range::expand(part, text.span).map_or_else(|diag| cx.fail(*diag), Some);
        let addresses: Vec<String> = range::parts(&text).into_iter().filter_map(expand).flatten().collect();
        let wrong = addresses.iter().find_map(|address| Some((address, bad_address(address, TransportKind::Ssh)?)));
        if let Some((address, expected)) = wrong {
            cx.report(expected.report(text.span, format!("`external` can't have the address \"{}\"", shown(address))));
        } else if addresses.is_empty() {
            let diag = Diag::at(Code::Missing, text.span, "`external` has no address").label("expected addresses");
            cx.report(diag.help("write them with commas: external=\"10.0.0.5,10.0.0.6\""));
        }
        Some(addresses)
    })
}

impl RoleDraft<'_> {
    /// Second pass: parameters, overrides, free configuration, versions.
    pub(super) fn finish(mut self, scope: &RoleScope, hosts: &Hosts, modules: &[&str]) -> Role {
        for item in ROLE_BLOCK.read(&self.node, scope).unwrap_or_default() {
            let role = &mut self.role;
            match item {
                RoleItem::Versions(versions) => self.add_versions(versions, modules),
                RoleItem::On(selector, items) => self.add_on_hosts(&selector, &items, hosts),
                RoleItem::Config(entries) => role.free.extend(entries),
                RoleItem::Adopt(adopt) => role.adopt = Some(adopt),
                RoleItem::RunAs(run_as) => role.run_as = Some(run_as),
                RoleItem::Data(data) => role.folders = data.or(&role.folders),
                RoleItem::Log(log) => role.folders.log = Some(log),
                RoleItem::FirstId(id) => role.ids.first = Some(id),
                RoleItem::Limits(limits) => role.limits = limits,
                RoleItem::Tls(tls) => role.tls = Some(tls),
                RoleItem::Schedule(schedule) => role.schedules.push(schedule),
                RoleItem::Param(name, value) => _ = role.params.insert(name, value),
                RoleItem::Named(node) => role.named.push(node),
                // Only the block of `on` has it.
                RoleItem::Id(_) => {}
            }
        }
        self.check_user_of_schedules();
        self.role
    }

    /// One program starts all scheduled jobs of a host, and it can't change its user.
    fn check_user_of_schedules(&self) {
        let has_own_user = self.role.run_as.is_some() || !self.role.run_as_on.is_empty();
        if let Some(schedule) = self.role.schedules.first().filter(|_| has_own_user) {
            let message = "a role with `run-as` can't have a `schedule`: scheduled jobs run as the scheduler's user";
            let diag = Diag::at(Code::Duplicate, schedule.job.span, message).label("would run as another user");
            self.node.cx.report(diag.help("remove `run-as`, or start the job with `esapply run`"));
        }
    }

    fn add_versions(&mut self, versions: Vec<(Option<Spanned<String>>, Spanned<Version>)>, modules: &[&str]) {
        let mut in_this_node = Vec::new();
        for (name, version) in versions {
            let name = name.unwrap_or_else(|| Spanned::new(self.role.module.to_string(), version.span));
            let Some(module) = known_module(&name, modules, self.node.cx) else { continue };
            match self.role.versions.get(&module) {
                // A property that is given twice in one node is already reported.
                Some(_) if in_this_node.contains(&module) => {}
                Some(first) => self.twice(&format!("the version of `{module}`"), version.span, first.span),
                None => _ = self.role.versions.insert(module.clone(), version),
            }
            in_this_node.push(module);
        }
    }

    fn add_on_hosts(&mut self, selector: &Spanned<String>, items: &[RoleItem], hosts: &Hosts) {
        let cx = self.node.cx;
        let (own, others): (Vec<_>, Vec<_>) =
            select(selector, hosts, cx).into_iter().partition(|host| self.role.hosts.contains(host));
        for host in others {
            let known: Vec<&str> = self.role.hosts.iter().map(|host| host.as_str()).collect();
            let diag = Diag::at(Code::Unresolved, host.span, format!("`{}` does not run on `{host}`", self.role.id));
            cx.report(diag.label("not a host of this role").help(format!("it runs on {}", quoted(&known))));
        }
        for item in items {
            match (item, own.as_slice()) {
                (RoleItem::Id(id), [host]) => {
                    if let Some(first) = self.role.ids.own.insert(host.value.clone(), *id) {
                        self.twice(&format!("the id on `{host}`"), id.span, first.span);
                    }
                }
                (RoleItem::Id(id), [_, _, ..]) => {
                    let message = format!("{} instances can't all have the id {id}", own.len());
                    let help = "name one host: on \"HOST\" { id 3; }; or set `first-id 11` in the role";
                    cx.report(Diag::at(Code::BadId, id.span, message).label("one id for several hosts").help(help));
                }
                _ => {}
            }
        }
        for host in &own {
            self.add_on_host(host, items);
        }
    }

    fn add_on_host(&mut self, host: &HostName, items: &[RoleItem]) {
        let mut folders = RoleFolders::default();
        self.role.overrides.entry(host.clone()).or_default();
        for item in items {
            match item {
                RoleItem::Config(entries) => {
                    let own = entries.iter().map(|entry| FreeEntry { host: Some(host.clone()), ..entry.clone() });
                    self.role.free.extend(own);
                }
                RoleItem::Adopt(adopt) => _ = self.role.adopt_on.insert(host.clone(), adopt.clone()),
                RoleItem::RunAs(run_as) => _ = self.role.run_as_on.insert(host.clone(), run_as.clone()),
                RoleItem::Data(data) => folders = data.or(&folders),
                RoleItem::Log(log) => folders.log = Some(log.clone()),
                RoleItem::Param(name, value) => {
                    let params = self.role.overrides.entry(host.clone()).or_default();
                    let first = params.entry(name.clone()).or_insert_with(|| value.clone()).span;
                    if first != value.span {
                        self.twice(&format!("`{name}` for the host `{host}`"), value.span, first);
                    }
                }
                RoleItem::Named(node) => {
                    let is_same = |known: &&NamedNode| known.host.as_ref() == Some(host) && known.says() == node.says();
                    match self.role.named.iter().find(is_same).map(|first| first.name.span) {
                        Some(first) => {
                            self.twice(&format!("`{}` for the host `{host}`", node.says()), node.name.span, first);
                        }
                        None => self.role.named.push(NamedNode { host: Some(host.clone()), ..node.clone() }),
                    }
                }
                // The caller takes the id, and only the block of the role itself has the others.
                RoleItem::Id(_)
                | RoleItem::Versions(_)
                | RoleItem::On(..)
                | RoleItem::FirstId(_)
                | RoleItem::Limits(_)
                | RoleItem::Tls(_)
                | RoleItem::Schedule(_) => {}
            }
        }
        if !folders.data.is_empty() || folders.log.is_some() {
            self.role.own_folders.insert(host.clone(), folders);
        }
    }

    fn twice(&self, what: &str, second: Span, first: Span) {
        self.node.cx.report(duplicate(what, second, first, "keep one of them"));
    }
}
