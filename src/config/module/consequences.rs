//! `consequences`: what a changed setting, or a start with other files, does to the data of a running service.

use super::kinds::{expr, setting_name, template};
use super::names;
use super::probe::{Use, ValueProbe, value_probe_for};
use super::rules::RULE_TWICE;
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::{Part, arg, child, flag, later, name, node, node_name, parts, prop, text};
use crate::diag::{Code, Diag};
use crate::primitives::Name;

node! {
    /// A rule about a change of a running service.
    #[derive(Debug, Clone)]
    pub struct ConsequenceRule(kind: Part<ConsequenceKind, Scope>) in Scope {
        /// Its name.
        name: Name = arg("NAME", name()).called("the rule's name").needed(),
        /// Where its answer is among the observed settings.
        answer: Name = answer_name(),
        /// Whether the change deletes data, or is refused.
        kind: ConsequenceKind = kind,
        /// The instances that it is about.
        when: Option<Expr> = prop("when", expr(&[])).optional("all"),
        /// Each instance is judged by itself. Otherwise the condition must hold for all of them.
        each: bool = flag("each"),
        /// A start with the declared files makes the change.
        at_start: bool = flag("at-start"),
        /// The condition, over `value`, `observed`, `wanted`, `written`, `earlier`, `was`, `ran_with` and an instance's
        /// context.
        condition: Expr = prop("if", expr(names::CONSEQUENCE)).needed(),
        /// What is deleted, or why the change is refused.
        says: Template = prop("says", template(names::CONSEQUENCE)).needed(),
        /// The line to write, so that the change is not made.
        help: Template = prop("help", template(names::CONSEQUENCE)).needed(),
        /// Settings whose write makes the change.
        settings: Vec<Name> =
            child("by", arg("SETTING", setting_name()).several().about("A `setting` of the module.")).many().flatten(),
        /// A question to the running service. Its value is `value`; without an answer that is none.
        read: Option<ConsequenceQuestion> = child("read", ConsequenceQuestion::parts()).optional(),
    }
}

/// What follows when the condition of a rule holds.
#[derive(Debug, Clone)]
pub enum ConsequenceKind {
    /// The change is a point of no return.
    Deletes {
        /// How much is deleted; an empty text if the service can't tell.
        amount: Option<Template>,
    },
    /// The plan is refused.
    Refuse,
}

node! {
    /// The question of a rule.
    #[derive(Debug, Clone)]
    pub struct ConsequenceQuestion in Scope {
        /// When the service can answer it.
        when: Option<Expr> = prop("when", expr(&[])).optional("always"),
        /// The request.
        probe: ValueProbe = value_probe_for(Use::CONSEQUENCE),
    }
}

/// The nodes of `consequences`.
pub(super) fn consequence_rules() -> Part<Vec<ConsequenceRule>, Scope> {
    let deletes = parts! {
        /// How much is deleted; nothing where the service can't tell.
        amount = prop("amount", template(names::CONSEQUENCE)).optional("not known"),
        => ConsequenceKind::Deletes { amount }
    };
    let refuse = later().map(|()| ConsequenceKind::Refuse);
    parts! {
        /// A change that deletes data. It is a point of no return, and an adoption never makes it.
        deleting = child("deletes", ConsequenceRule::parts(deletes)).unique("the rule", RULE_TWICE).many(),
        /// A change that is refused. It can be waived as `MODULE.NAME`.
        refusing = child("refuse", ConsequenceRule::parts(refuse)).unique("the rule", RULE_TWICE).many(),
        => [deleting, refusing].concat()
    }
}

impl ConsequenceRule {
    /// Whether it is about a change that deletes data.
    pub const fn deletes(&self) -> bool {
        matches!(self.kind, ConsequenceKind::Deletes { .. })
    }
}

/// `deletes.NAME` or `refuse.NAME`, so that a rule and a setting can have the same name.
fn answer_name() -> Part<Name, Scope> {
    node_name().and_then(|word, node, _| {
        // A name with a mistake is reported where it is read.
        let name = Name::new(node.first_text()?).ok()?;
        Name::new(&format!("{}.{name}", word.value)).ok().or_else(|| {
            node.cx.fail(Diag::at(Code::BadName, node.span(), "the rule's name is too long").help("shorten it"))
        })
    })
}

node! {
    /// Data that a job deletes.
    #[derive(Debug, Clone)]
    pub struct JobLimit in Scope {
        /// The data, such as: the indices logs-*.
        what: Template = arg("WHAT", template(&[])).called("the data that the job deletes").needed(),
        /// A whole number: the smaller, the more is deleted. `none`: nothing is.
        limit: Expr = prop("limit", expr(&[])).needed(),
        /// The limit in words, such as: older than 30 days.
        says: Template = prop("says", template(&[])).needed(),
        /// The job's file that has the limit.
        file: String = prop("file", text()).needed(),
        /// For a new job: whether such data may exist, over `observed`: the settings of the role's service by name. It holds if one that it
        /// needs was not read.
        may_exist: Option<Expr> = prop("if", expr(&["observed"])).optional("always"),
    }
}
