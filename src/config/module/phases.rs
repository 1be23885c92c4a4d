//! `phases`: several rollouts in one plan, for one change.

use super::kinds::{expr, only_template, setting_value};
use super::names;
use super::param_types::ParamType;
use super::rules::{SafetyRule, safety_rules};
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::report::duplicate;
use crate::config::read::{Node, Part, arg, child, duration, flag, name, node, of, prop, props, span, text};
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::Name;
use indexmap::IndexMap;
use std::time::Duration;

node! {
    /// The rollouts that a change needs, in order.
    #[derive(Debug, Clone)]
    pub struct Phases in Scope {
        /// Over `from`, the lowest version that runs, and `to`.
        when: Expr = prop("when", expr(names::CHANGE)).needed(),
        /// The phases are for a change that keeps the version. It begins if this holds for an instance, over `ran_with`
        /// and `changed_files`.
        begins: Option<Expr> = prop("if", expr(names::OUTAGE)).optional("they are for a change of the version"),
        /// A phase. After the last one every parameter has its declared value.
        list: Vec<Phase> = child("phase", Phase::parts())
            .unique_node("the phase", "give one of them another name")
            .many()
            .check(|phases, node, _| check_last(phases.last(), node)),
    }
}

impl Phases {
    /// A rule before a phase.
    pub fn rule(&self, phase: &Name, rule: &Name) -> Option<&SafetyRule> {
        self.list.iter().find(|known| known.name == *phase)?.before.iter().find(|known| known.name == *rule)
    }
}

/// The nodes `phases`. A generation records its phase by name, so no two of them have a phase with the same one.
pub(super) fn all_phases() -> Part<Vec<Phases>, Scope> {
    child("phases", Phases::parts()).many().check(|all, node, _| {
        for (number, phases) in all.iter().enumerate() {
            let earlier = || all.iter().take(number).flat_map(|earlier| &earlier.list);
            for phase in &phases.list {
                if let Some(first) = earlier().find(|first| first.name == phase.name) {
                    let what = format!("the phase `{}`", phase.name);
                    node.cx.report(duplicate(&what, phase.span, first.span, "give one of them another name"));
                }
            }
        }
    })
}

node! {
    /// One rollout of a service.
    #[derive(Debug, Clone)]
    pub struct Phase in Scope {
        /// Its name.
        name: Name = arg("NAME", name()).called("the phase's name").needed(),
        /// Whether the change needs this phase, over `from` and `to`.
        when: Option<Expr> = prop("when", expr(names::CHANGE)).optional("always"),
        /// A point of no return: after it the previous version can't run again.
        no_return: bool = flag("no-return"),
        /// Parameters that have another value during the phase.
        set: IndexMap<Name, Template> = child("set", values()).many().flatten(),
        /// Parameters whose declared values give way to these during the phase.
        replace: IndexMap<Name, Expr> = child("replace", replacements()).many().flatten(),
        /// A setting that is written before the phase changes an instance, and stays.
        settings: Vec<PhaseSetting> = child("setting", PhaseSetting::parts()).many(),
        /// Conditions for the service before the phase begins.
        "before" {
            /// How long to wait for them.
            within: Duration = prop("within", duration()).or("1m"),
            /// A rule; it can be waived by its name.
            before: Vec<SafetyRule> = safety_rules(
                prop("when", expr(names::CHANGE))
                    .optional("always")
                    .about("Whether to check it, over an instance's context, `from` and `to`."),
                prop("help", text()).optional("none"),
            ),
        }
        /// Place in the module's file.
        span: Span = span(),
    }
}

node! {
    /// A setting of the service that the instances of a phase need.
    #[derive(Debug, Clone)]
    pub struct PhaseSetting in Scope {
        /// A `setting` of the module.
        setting: Name = setting_value(),
        /// Its value.
        to: serde_json::Value = prop("to", of()).needed(),
    }
}

fn check_last(last: Option<&Phase>, phases: &Node<'_>) {
    match last {
        None if phases.children().is_empty() => {
            let diag = Diag::at(Code::Missing, phases.span(), "`phases` has no phase").label("expected at least one");
            phases.cx.report(diag.help("write one into it: phase \"NAME\" { … }"));
        }
        Some(Phase { name, set, replace, span, .. }) if !set.is_empty() || !replace.is_empty() => {
            let word = if set.is_empty() { "replace" } else { "set" };
            let message = format!(
                "the last phase `{name}` can't `{word}` parameters: they would never get their declared values"
            );
            let diag = Diag::at(Code::UnknownName, *span, message).label("the last phase");
            phases.cx.report(diag.help("add a phase after it"));
        }
        _ => {}
    }
}

fn values() -> Part<Vec<(Name, Template)>, Scope> {
    let values = props("PARAMETER", only_template(names::CHANGE)).about("Its value, over `from` and `to`.");
    values.and_then(|values, _, scope| {
        Some(values.into_iter().filter_map(|(name, value)| Some((settable(&name, scope)?, value))).collect())
    })
}

fn replacements() -> Part<Vec<(Name, Expr)>, Scope> {
    let values = props("PARAMETER", expr(names::RUNNING)).about("Its value, over `ran_with` and the declared values.");
    values.and_then(|values, _, scope| {
        Some(values.into_iter().filter_map(|(name, value)| Some((replaceable(&name, scope)?, value))).collect())
    })
}

/// A parameter that a phase can replace. `ran_with` is from a host, which must not choose secrets or files.
fn replaceable(name: &Spanned<String>, scope: &Scope) -> Option<Name> {
    let (known, param) = scope.param(name)?;
    let has_settings = matches!(&param.kind, ParamType::Named(nodes) if nodes.settings);
    if !has_settings && !matches!(param.kind, ParamType::Secret | ParamType::File | ParamType::Files | ParamType::Map) {
        return Some(known.clone());
    }
    let diag = Diag::at(Code::WrongType, name.span, format!("a phase can't replace `{name}`"));
    let diag = diag.label("a secret, a file, a map, or nodes with settings");
    scope.cx.fail(diag.help("replace a parameter that tells the templates whether to use it"))
}

/// A parameter that a phase can set.
fn settable(name: &Spanned<String>, scope: &Scope) -> Option<Name> {
    let (known, param) = scope.param(name)?;
    let is_single = matches!(
        param.kind,
        ParamType::Text | ParamType::Version | ParamType::Enum(_) | ParamType::Int { .. } | ParamType::Bool
    );
    // A value of the role wins over the phase. With a default it would be unknown whether the role sets a value.
    if param.optional && param.default.is_none() && is_single {
        return Some(known.clone());
    }
    let diag = Diag::at(Code::WrongType, name.span, format!("a phase can't set `{name}`"));
    let diag = diag.label("expected an optional text, version, enum, int or bool");
    scope.cx.fail(diag.help("make the parameter optional, without a default"))
}
