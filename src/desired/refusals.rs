//! Declarations that their module can't make work, or warns of: `refuse` and `warn` in modules.

use super::draft::{InstanceDraft, remembered};
use super::free;
use super::render::Renderer;
use crate::diag::{Code, Diag, Span};
use crate::expr::{Context, ExprError, Memo, SharedValue, Watched};
use crate::model::{InstanceId, Name, ObjectionRule, PROCESS_USER, ServiceName, Template};
use serde_json::json;
use std::cell::LazyCell;
use std::collections::BTreeMap;

/// What a named `refuse` or a `warn` of a module says about the declaration.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ModuleObjection {
    /// `MODULE.RULE`.
    pub name: Name,
    /// What is wrong.
    pub message: String,
    /// The way out; a warning may have none.
    pub help: Option<String>,
    /// Whether it refuses nothing.
    pub is_warning: bool,
    /// The rule could not be evaluated.
    pub has_failed: bool,
    /// The logins with which it applies.
    pub login: Logins,
    /// The times at which it applies.
    pub time: ObjectionTime,
    /// The index of its rule among the module's named ones.
    pub rule: usize,
}

/// The users that es_cluster may log in to a host as.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Logins {
    /// All of them, so no host has to be asked.
    Any,
    /// Root.
    Root,
    /// All others.
    NotRoot,
}

impl Logins {
    /// Whether the user with this numeric id is one of them.
    pub const fn include(self, uid: u32) -> bool {
        match self {
            Self::Any => true,
            Self::Root => uid == 0,
            Self::NotRoot => uid != 0,
        }
    }
}

/// When an objection applies. Times are seconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ObjectionTime {
    /// At any time.
    Always,
    /// Until this second begins.
    Before(u64),
    /// When this second is over.
    After(u64),
}

impl ObjectionTime {
    /// Whether it applies at the time of an observation. Snapshots of earlier releases have no time.
    pub fn includes(self, observed_at: Option<u64>) -> bool {
        match self {
            Self::Always => true,
            Self::Before(begin) => observed_at.is_some_and(|now| now < begin),
            Self::After(end) => observed_at.is_some_and(|now| now > end),
        }
    }
}

/// Objections, each with the instances that it is about and the places of their roles.
pub type Objections = BTreeMap<ModuleObjection, BTreeMap<InstanceId, Span>>;

/// Reports a declaration that its module can't make work; `None` when a condition can't be evaluated.
pub(super) fn refuse(draft: &InstanceDraft<'_>, renderer: &mut Renderer<'_>) -> Option<bool> {
    for refusal in &draft.module.refusals.mistakes {
        if renderer.holds(Some(&refusal.when))? {
            let says = renderer.text(&refusal.says)?;
            let diag = Diag::at(Code::Unsupported, draft.role.span, says).help(refusal.help.clone());
            renderer.report(diag.by_rule(refusal.when.0.span));
            return Some(true);
        }
    }
    Some(false)
}

/// The free `config` of all instances, as the rules see it.
pub(super) struct FreeConfigs {
    /// By the number of a [`super::draft::RoleCommon`].
    of_roles: BTreeMap<usize, SharedValue>,
    /// For each service a map by the names of its instances.
    of_services: BTreeMap<ServiceName, SharedValue>,
}

impl FreeConfigs {
    pub(super) fn of<'a>(drafts: impl Iterator<Item = &'a InstanceDraft<'a>>) -> Self {
        let mut of_roles = BTreeMap::new();
        let mut members: BTreeMap<&ServiceName, Vec<(String, SharedValue)>> = BTreeMap::new();
        for draft in drafts {
            let config = of_roles.entry(draft.common.number).or_insert_with(|| flat_config(draft));
            members.entry(&draft.role.service).or_default().push((draft.id.to_string(), config.clone()));
        }
        let of_services = members.into_iter().map(|(service, configs)| (service.clone(), SharedValue::map(configs)));
        Self { of_roles, of_services: of_services.collect() }
    }

    /// The names that the rules have beside those of the instance.
    pub(super) fn names(&self, draft: &InstanceDraft<'_>) -> Context {
        let source = SharedValue::new(&draft.common.used.own.source.as_str().into());
        let names = [
            ("locked_source", Some(&source)),
            ("config", self.of_roles.get(&draft.common.number)),
            ("configs", self.of_services.get(&draft.role.service)),
        ];
        Context::of(names.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?.clone()))))
    }
}

fn flat_config(draft: &InstanceDraft<'_>) -> SharedValue {
    SharedValue::new(&free::flat(draft.role, &draft.id.host).into())
}

/// Evaluates the named rules for the instances with a common [`super::draft::RoleCommon`].
pub(super) struct Objector {
    /// All names in the rules, except those of the single instance.
    context: Context,
    /// By the declared user, and the index of the rule.
    memos: BTreeMap<(Option<String>, usize), Memo<Option<ModuleObjection>>>,
}

impl Objector {
    pub(super) const fn new(context: Context) -> Self {
        Self { context, memos: BTreeMap::new() }
    }

    /// Adds the objections to an instance. `user` is the declared user of its process.
    pub(super) fn judge(
        &mut self,
        draft: &InstanceDraft<'_>,
        peers: (String, SharedValue),
        user: Option<&str>,
        all: &mut Objections,
    ) {
        if draft.module.refusals.named.is_empty() {
            return;
        }
        let watched = Watched::new(draft.own_names().into_iter().chain([peers]));
        let contexts = LazyCell::new(|| RuleContexts::new(&watched.over(&self.context), user));
        for (index, rule) in draft.module.refusals.named.iter().enumerate() {
            let memo = self.memos.entry((user.map(str::to_owned), index)).or_default();
            let objection = remembered(memo, &watched, |_| {
                let evaluated = evaluate(rule, &contexts);
                let has_failed = evaluated.is_err();
                let found = evaluated.unwrap_or_else(|error| {
                    let message = format!("the rule {} can't be evaluated: {error}", rule.name);
                    let help = Some("check the values that the rule reads, or correct it in the module".to_owned());
                    Some(RuleFinding { message, help, login: Logins::Any })
                });
                Some(found.map(|RuleFinding { message, help, login }| {
                    let name = draft.module.rule(rule.name.as_str());
                    ModuleObjection {
                        name,
                        message,
                        help,
                        is_warning: rule.is_warning,
                        has_failed,
                        login,
                        time: ObjectionTime::Always,
                        rule: index,
                    }
                }))
            });
            if let Some(objection) = objection.flatten() {
                all.entry(objection).or_default().insert(draft.id.clone(), draft.role.span);
            }
        }
    }
}

/// What a rule says when its condition holds.
struct RuleFinding {
    message: String,
    help: Option<String>,
    login: Logins,
}

/// The names in a rule for both kinds of login.
struct RuleContexts {
    as_root: Context,
    as_other: Context,
}

impl RuleContexts {
    /// Only root can change to the declared user. Any other login runs the process as itself.
    fn new(context: &Context, user: Option<&str>) -> Self {
        let with_user = |user: Option<&str>| Context::new(&json!({ PROCESS_USER: user })).and(context);
        Self { as_root: with_user(Some(user.unwrap_or("root"))), as_other: with_user(None) }
    }
}

fn evaluate(rule: &ObjectionRule, contexts: &RuleContexts) -> Result<Option<RuleFinding>, ExprError> {
    let RuleContexts { as_root, as_other } = contexts;
    let holds_as_root = as_root.eval_bool(&rule.when.0)?;
    let holds_as_other = if rule.needs_login { as_other.eval_bool(&rule.when.0)? } else { holds_as_root };
    let (login, context) = match (holds_as_root, holds_as_other) {
        (true, true) => (Logins::Any, as_root),
        (true, false) => (Logins::Root, as_root),
        (false, true) => (Logins::NotRoot, as_other),
        (false, false) => return Ok(None),
    };
    let render = |template: &Template| context.render(&template.0);
    Ok(Some(RuleFinding { message: render(&rule.says)?, help: rule.help.as_ref().map(render).transpose()?, login }))
}
