//! `resource`: named entries behind the service's API, such as accounts, that are kept as declared.

use super::kinds::expr;
use super::names;
use super::probe::{Probe, ProbeKind, Use, ValueProbe, one_probe, value_probe};
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{Node, Part, arg, child, flag, name, node, parts, prop, span, text};
use crate::diag::{Code, Diag, Span};
use crate::primitives::Name;
use std::sync::Arc;

/// The node's name.
pub(super) const RESOURCE: &str = "resource";

/// The name of its node for late deletions.
pub(super) const AFTER_CLIENTS: &str = "after-clients";

node! {
    /// Named entries behind the service's API.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Resource in Scope {
        /// Its name in plans.
        name: Name = arg("NAME", name()).called("the resource's name").needed(),
        /// Whether the service has it.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// A service that this one `uses` keeps it, and must have it before the first instance starts.
        before_start: bool = flag("before-start"),
        /// One request writes all entries that differ, which are in `rows`. Otherwise each entry has its own, with `row` and
        /// `present`.
        together: bool = flag("together"),
        /// A `setting` that puts the entries back if they stop heartbeats: it is read before the change, and written with that value.
        undo: Option<Name> = prop("undo", name()).optional("they are not put back"),
        /// The declared entries.
        wanted: Expr = child("wanted", parts! {
            /// A list of maps, each with a `name`.
            rows = arg("EXPR", expr(&[])).needed(),
            => rows
        }).needed("a resource needs `wanted`", "no `wanted`", "add wanted \"…\": a list of maps with a `name`"),
        /// Reads the entries that exist: a list like `wanted`, a map by their names, or `none` while the service has no such API, and so no entries.
        read: ValueProbe =
            child("read", value_probe()).needed("a resource needs `read`", "no `read`", "add read { http … value=\"…\"; }"),
        /// Tells the entries that es_cluster made. Others are never changed or deleted. Without the node all count as its own.
        ours: Option<Ownership> = child("ours", Ownership::parts()).optional(),
        /// Whether an entry is as declared. Without the node it only has to exist.
        "same" {
            /// A condition over `row`, the declared entry, `present`, the one that exists, and the answer to `read`.
            same: Option<Expr> = arg("EXPR", expr(&[names::ENTRY, names::ANSWER].concat())).needed().or_none(),
        }
        /// The request that makes an entry.
        create: Probe = child("create", one_probe(Use::ENTRY))
            .needed("a resource needs `create`", "no `create`", "add create { http … }"),
        /// The request that changes an entry. Without the node `create` does that, too.
        update: Option<Probe> = child("update", one_probe(Use::ENTRY)).optional(),
        /// The request that deletes an undeclared entry of ours; `row` has only its `name`. Without the node such entries stay.
        delete: Option<Probe> = child("delete", one_probe(Use::ENTRY)).optional(),
        /// Undeclared entries that are deleted only when all clients with `logins` in `service.needs` run their declared files.
        "after-clients" {
            /// A condition over `row` and `present`.
            after_clients: Option<Expr> = arg("EXPR", expr(names::ENTRY)).needed().or_none(),
        }
        /// Place in the module's file.
        span: Span = span(),
    }
}

node! {
    /// Which entries are ours, and what happens to a declared one that is not.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Ownership in Scope {
        /// A condition over `present`, usually for a mark that `create` writes.
        condition: Expr = arg("EXPR", expr(&["present"])).needed(),
        /// Whether a declared `row` replaces an entry of others.
        take_over: Option<Expr> = prop("take-over", expr(names::ENTRY)).optional("never"),
        /// Whether an entry of others is accepted in place of `row`.
        accept: Option<Expr> = prop("accept", expr(names::ENTRY)).optional("never"),
        /// The rule that refuses the plan otherwise.
        rule: Option<Name> = prop("rule", name()).optional("`foreign-` and the resource's name"),
        /// The way out of that refusal.
        help: String = prop("help", text()).or("choose another name, or delete the entry by hand"),
    }
}

/// How an entry differs from the declaration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryState {
    /// It is declared, and does not exist.
    New,
    /// It is ours, and not as declared.
    Changed,
    /// Others made it, and the declaration replaces it.
    TakenOver,
    /// Others made it, and it is declared.
    Foreign,
    /// It is ours, and not declared.
    Undeclared,
}

impl EntryState {
    /// Its word in the value of the resource's setting.
    pub const fn word(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Changed => "changed",
            Self::TakenOver => "taken over",
            Self::Foreign => "foreign",
            Self::Undeclared => "undeclared",
        }
    }
}

/// The entries of a resource that one setting stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ResourceEntries {
    /// The declared ones, which are created or changed.
    Declared(Arc<Resource>),
    /// The undeclared ones, which are deleted.
    Undeclared(Arc<Resource>),
    /// The undeclared ones that clients may still use, which are deleted after the clients have changed.
    Retired(Arc<Resource>),
}

/// All resources of a module.
pub(super) fn resources() -> Part<Vec<Resource>, Scope> {
    child(RESOURCE, Resource::parts().check(check_resource)).unique("the resource", "keep one of them").many()
}

fn check_resource(resource: &Resource, node: &Node<'_>, scope: &Scope) {
    if let Some(name) = ["row", "present", "rows"].into_iter().find(|name| scope.is_of_instance(name)) {
        let message = format!("a resource has a variable `{name}`, which hides the module's own");
        node.cx
            .report(Diag::at(Code::BadName, node.span(), message).label("declared here").help("rename the parameter"));
    }
    let requests = [&resource.create].into_iter().chain(&resource.update).chain(&resource.delete);
    for text in requests
        .filter(|_| resource.together)
        .flat_map(|request| request.kind.texts())
        .filter(|text| names::ENTRY.iter().any(|name| text.uses(name)))
    {
        let diag = Diag::at(Code::BadTemplate, text.0.span, "with `together` a request has no `row` and no `present`");
        node.cx.report(diag.label("it uses one of them").help("use the list `rows`, or remove `together`"));
    }
    if resource.delete.is_some() && !node.children().iter().any(|child| child.name() == "ours") {
        let diag = Diag::at(Code::Missing, node.span(), "a resource with `delete` needs `ours`").label("no `ours`");
        node.cx
            .report(diag.help("add ours \"…\": a condition over `present`; \"true\" deletes every undeclared entry"));
    }
    if resource.after_clients.is_some() && !node.children().iter().any(|child| child.name() == "delete") {
        let diag = Diag::at(Code::Missing, node.span(), "a resource with `after-clients` needs `delete`");
        node.cx.report(diag.label("no `delete`").help("add delete { http … }, or remove `after-clients`"));
    }
    // A program needs only the host.
    let needs_own_instance = |probe: &Probe| probe.of.is_none() && !matches!(probe.kind, ProbeKind::Exec { .. });
    let mut probes = [&resource.read.probe, &resource.create].into_iter().chain(&resource.update);
    if resource.before_start && probes.any(needs_own_instance) {
        let diag = Diag::at(Code::Missing, node.span(), "with `before-start` the service itself can't answer yet");
        let help = "remove `before-start`, or name a used service with of=\"…\" in `read`, `create` and `update`";
        node.cx.report(diag.label("a probe has no `of`").help(help));
    }
    if undeclared_name(&resource.name).is_none() {
        node.cx.report(Diag::at(Code::BadName, node.span(), "the resource's name is too long").help("shorten it"));
    }
}

/// The name of the setting that deletes the entries of a resource.
pub(super) fn undeclared_name(resource: &Name) -> Option<Name> {
    Name::new(&format!("undeclared-{resource}")).ok()
}

/// The name of the setting that deletes the entries of `after-clients`.
pub(super) fn retired_name(resource: &Name) -> Option<Name> {
    Name::new(&format!("retired-{resource}")).ok()
}
