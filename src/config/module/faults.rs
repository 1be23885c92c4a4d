//! `fault`: what can be wrong in a service that serves. A run accepts what it has found before its first change.

use super::kinds::expr;
use super::names;
use super::probe::{Use, ValueProbe, value_probe, value_probes_for};
use super::scope::Scope;
use super::texts::Expr;
use crate::config::read::{Node, Part, arg, child, flag, name, node, one_of, prop, text};
use crate::diag::{Code, Diag};
use crate::primitives::Name;

node! {
    /// One kind of fault. Plans and `status` name what has it.
    #[derive(Debug, Clone)]
    pub struct FaultRule in Scope {
        /// Its name. Warnings and waivers have `MODULE.NAME`.
        name: Name = arg("NAME", name()).called("the fault's name").needed(),
        /// Whether the service can have it, over an instance's names. Otherwise no request is sent.
        condition: Option<Expr> = prop("if", expr(&[])).optional("always"),
        /// What is wrong. The first keys follow it in the message.
        says: String = prop("says", text()).needed(),
        /// What to do about it.
        help: Option<String> = prop("help", text()).optional("none"),
        /// `esplan status` does not call the service healthy.
        unhealthy: bool = flag("unhealthy"),
        /// The same while the fault can't be read.
        needs_answer: bool = flag("needs-answer"),
        /// A plan that stops a serving instance is refused, until the fault is waived.
        needs_waiver: bool = flag("needs-waiver"),
        /// It blocks no gate of a run before which no instance served.
        passes_at_start: bool = flag("passes-at-start"),
        /// A small request first. If its value is false, nothing has the fault.
        when: Option<ValueProbe> = child("when", value_probe()).optional(),
        /// What has the fault: a list of keys, or of pairs of a key and a count. A count of 0 blocks no gate.
        find: ValueProbe = child("find", value_probe()).needed(
            "the fault has no `find`",
            "`find` is missing",
            "add find { http … value=\"…\"; }: the list of what has the fault",
        ),
        /// Requests for the reason, over the key `row` and the `value` of the request before. The last value is the reason.
        why: Vec<ValueProbe> = child("why", value_probes_for(Use::REASON)).or_empty(),
        /// A gate that does not hold while a key is new, or has a higher count than before the run.
        blocks: Vec<BlockedGate> = child("blocks", BlockedGate::parts()).many(),
    }
}

node! {
    /// A gate that a fault blocks.
    #[derive(Debug, Clone)]
    pub struct BlockedGate in Scope {
        /// The gate.
        gate: ServiceGate = arg("GATE", one_of(ServiceGate::WORDS)).needed(),
        /// Whether it does so now, over the answer to `when`.
        condition: Option<Expr> = prop("if", expr(names::ANSWER)).optional("always"),
    }
}

/// A gate of a whole service, by its name in modules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of the gates")]
pub enum ServiceGate {
    Healthy,
    Converged,
}

impl ServiceGate {
    const WORDS: &[(&str, Self)] = &[("healthy", Self::Healthy), ("converged", Self::Converged)];
}

/// The nodes `fault` of a module.
pub(super) fn fault_rules() -> Part<Vec<FaultRule>, Scope> {
    let fault = child("fault", FaultRule::parts().check(check_conditions));
    fault.unique("the fault", "give it another name").many()
}

fn check_conditions(rule: &FaultRule, node: &Node<'_>, _: &Scope) {
    let condition = rule.blocks.iter().find_map(|blocked| blocked.condition.as_ref());
    if let Some(Expr(condition)) = condition.filter(|_| rule.when.is_none()) {
        let diag = Diag::at(Code::Missing, condition.span, "`if` reads the answer to `when`, and the fault has none");
        node.cx.report(diag.label("no answer for this").help("add when { http … value=\"…\"; }, or remove `if`"));
    }
}
