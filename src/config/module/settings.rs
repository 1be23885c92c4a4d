//! `setting` and `settled`: cluster-level settings behind the service's API, and their values after a rollout.

use super::kinds::{expr, named, setting_value, template};
use super::probe::{Probe, Use, ValueProbe, one_probe, value_probe_for};
use super::resource::{AFTER_CLIENTS, RESOURCE, ResourceEntries, retired_name, undeclared_name};
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::report::{duplicate, suggest};
use crate::config::read::{Node, Part, child, either, flag, later, name, node, of, prop, span};
use crate::diag::{Code, Diag, Span};
use crate::primitives::Name;
use indexmap::IndexMap;

node! {
    /// A cluster-level setting behind the service's API.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct ServiceSetting in Scope {
        /// Whether the service has it. Otherwise no request is sent, and its value is `none`.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// Its value is a list or map of what differs from the declaration. It is read again for `write`, which is left out if
        /// it is empty. Both probes have the filter `mark`, and in a `body` also `reveal`.
        differences: bool = flag("differences"),
        /// A setting that puts this one back if it stops heartbeats: it is read before the change, and written with that value.
        undo: Option<Name> = prop("undo", name()).optional("only a `live` setting is put back"),
        /// How to read it. For a job with `since`, its request has that time as `value`.
        read: ValueProbe =
            child("read", value_probe_for(Use::READ)).needed("a setting needs `read`", "no `read`", "add read { http … }"),
        // JSON `null` removes it.
        /// How to write it, over `value`.
        write: Probe = child("write", one_probe(Use::WRITE))
            .needed("a setting needs `write`", "no `write`", "add write { http … }"),
        /// What it stands for, if it comes from a `resource`.
        entries: Option<ResourceEntries> = later(),
        /// Place in the module's file.
        span: Span = span(),
    }
}

/// All settings of a module. Their names become known to the nodes that are read later.
pub(super) fn service_settings() -> Part<IndexMap<Name, ServiceSetting>, Scope> {
    const WORD: &str = "setting";
    let setting = child(WORD, named("the setting's name", "Its name here.", ServiceSetting::parts()));
    setting.unique_node("the setting", "keep one of them").many().collect().check(|_, module, scope| {
        // A setting with a mistake in it still exists.
        let nodes: Vec<_> =
            module.children().into_iter().filter(|node| [WORD, RESOURCE].contains(&node.name())).collect();
        let known: Vec<&str> = scope.settings.get_or_init(|| setting_names(&nodes)).iter().map(Name::as_str).collect();
        for entry in nodes.iter().filter_map(|node| node.prop("undo")) {
            if let Some(undo) = entry.raw.value.as_string().filter(|undo| !known.contains(undo)) {
                let diag = Diag::at(Code::Unresolved, entry.span, format!("the module has no setting `{undo}`"));
                module.cx.report(suggest(diag, undo, &known, "no such setting"));
            }
        }
    })
}

/// The names of settings, and those that resources add. Reports a name that both kinds of nodes have.
fn setting_names(nodes: &[Node<'_>]) -> Vec<Name> {
    let mut first_nodes: IndexMap<Name, &Node<'_>> = IndexMap::new();
    for node in nodes {
        let Some(name) = node.first_text().and_then(|name| Name::new(name).ok()) else { continue };
        let has = |part: &str| node.name() == RESOURCE && node.children().iter().any(|child| child.name() == part);
        let undeclared = undeclared_name(&name).filter(|_| has("delete"));
        let retired = retired_name(&name).filter(|_| has(AFTER_CLIENTS));
        for name in undeclared.into_iter().chain(retired).chain([name]) {
            let first = *first_nodes.entry(name.clone()).or_insert(node);
            if first.name() != node.name() {
                node.cx.report(duplicate(
                    &format!("the setting `{name}`"),
                    node.span(),
                    first.span(),
                    "rename one of them",
                ));
            }
        }
    }
    first_nodes.into_keys().collect()
}

node! {
    /// A cluster-level setting after a finished rollout.
    #[derive(Debug, Clone)]
    pub struct Settled in Scope {
        /// A `setting` of the module.
        setting: Name = setting_value(),
        /// The condition, over `value` and an instance's context.
        expect: Expr = prop("until", expr(&["value"])).older("expect").needed(),
        /// The value that repairs it.
        repair: Repair = either(
            prop("repair", of().map(Repair::To)),
            prop("value", expr(&["value"]).map(Repair::Worked)).about("The same, as an expression."),
        ),
        /// The value is the majority of the voters. It rises before voters join, and falls as they leave.
        majority: bool = flag("majority"),
        /// A service that starts does not have the value yet: `value` is none, and it is set as soon as it runs.
        at_start: bool = flag("at-start"),
        /// It is kept by a service that this one `uses`: `value` is none while no instance runs, and it is set before one starts.
        before_start: bool = flag("before-start"),
        /// The repair deletes earlier `logins` of `service.needs`. It waits until all these clients run their declared files.
        after_clients: bool = flag("after-clients"),
        /// The rule that must be waived for the repair, because it can't be taken back.
        waiver: Option<SettingWaiver> = SettingWaiver::parts().together(),
    }
}

node! {
    /// A rule that refuses the repair of a setting, until an operator waives it.
    #[derive(Debug, Clone)]
    pub struct SettingWaiver in Scope {
        /// The plan refuses the repair by this name, until it is waived.
        name: Name = prop("waiver", name()).needed(),
        /// With `waiver`: what can't be taken back, over `value`.
        says: Template = prop("says", template(&["value"])).needed(),
    }
}

/// The value that repairs a setting.
#[derive(Debug, Clone)]
pub enum Repair {
    /// Always this one, a JSON literal.
    To(serde_json::Value),
    /// The result of an expression over the same names as `expect`.
    Worked(Expr),
}
