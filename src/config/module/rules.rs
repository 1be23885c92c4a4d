//! Safety rules: conditions before a stop, a phase or a drain.

use super::kinds::{expr, template};
use super::lets::placeless;
use super::names;
use super::probe::{Probe, Use, needs_until, one_probe};
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::{Node, Part, arg, child, flag, name, node, parts, prop, text};
use crate::diag::{Code, Diag};
use crate::primitives::Name;

/// The help for two rules with one name.
pub(super) const RULE_TWICE: &str = "give it another name: rules are waived by name";

node! {
    /// A rule that must hold before an instance may be stopped. Missing data counts as unsafe.
    #[derive(Debug, Clone)]
    pub struct SafetyRule(when: Part<Option<Expr>, Scope>, help: Part<Option<String>, Scope>) in Scope {
        /// Its name.
        name: Name = arg("NAME", name()).called("the rule's name").needed(),
        // Then a plan only warns. Otherwise it is refused.
        /// The condition will hold without an action: wait for it.
        passes: bool = flag("passes"),
        /// Whether to check it, over the context of the instance.
        when: Option<Expr> = when,
        /// What to do when it does not hold.
        help: Option<String> = help,
        /// The request. Its `until` must hold; otherwise its `says` is the message.
        probe: Probe = parts! {
            offenders = Offenders::parts().together().or_none(),
            probe = one_probe(Use::GATE),
            => (probe, offenders)
        }.and_then(|(probe, offenders), rule, _| with_condition(probe, offenders?, rule)),
    }
}

/// The nodes `rule` in a block, with the properties `when` and `help` that they have there.
pub(super) fn safety_rules(
    when: Part<Option<Expr>, Scope>,
    help: Part<Option<String>, Scope>,
) -> Part<Vec<SafetyRule>, Scope> {
    child("rule", SafetyRule::parts(when, help)).unique("the rule", RULE_TWICE).many()
}

/// The block of `safe-to-stop`.
pub(super) fn stop_rules() -> Part<Vec<SafetyRule>, Scope> {
    let when = prop("when", expr(&[])).optional("always");
    let help = prop("help", text()).optional("add another copy of its data, or move it away");
    safety_rules(when, help).about("A rule; it can be waived as `MODULE.NAME`.")
}

node! {
    /// The nodes of a rule that name its offenders.
    struct Offenders in Scope {
        /// The offenders in the answer, in place of `until` and `says` of the probe.
        list: Expr = child("none-of", parts! {
            /// A list. The rule holds when it is empty.
            list = arg("EXPR", expr(names::ANSWER)).needed(),
            => list
        }).needed("the rule needs `none-of`", "`none-of` is missing", "write none-of \"…\" into its block"),
        /// How one offender is named in the message.
        "each" {
            /// Its name for people, over `row`.
            each: Template = arg("TEMPLATE", template(&[names::ANSWER, names::ROW].concat())).without_node("{{ row }}"),
        }
        /// What is wrong with them; the first five offenders follow it in the message.
        says: Template = child("says", parts! {
            /// A clause, such as: a partition has its only copy here.
            says = arg("SENTENCE", template(names::ANSWER)).needed(),
            => says
        }).needed("the rule needs `says`", "`says` is missing", "write says \"…\" into its block"),
    }
}

/// A rule's probe. Its condition is `until`, or that the answer has no offenders.
fn with_condition(probe: Probe, offenders: Option<Offenders>, rule: &Node<'_>) -> Option<Probe> {
    let Some(Offenders { list: Expr(list), each: Template(each), says: Template(says) }) = offenders else {
        rule.children().iter().take(1).for_each(needs_until);
        return Some(probe);
    };
    if let Some(own) = probe.until.as_ref().map(|until| &until.0).or(probe.says.as_ref().map(|says| &says.0)) {
        let message = "with `none-of` in the rule, its probe can't have `until` or `says`";
        let diag = Diag::at(Code::Duplicate, own.span, message).label("not expected here");
        return rule.cx.fail(diag.help("remove `until` and `says` from the probe, or `none-of` from the rule"));
    }
    let until = placeless(format!("none_of({list})"), &list, false);
    // The sentence, the first five offenders, and the number of others.
    let message = format!(
        "{says}: {{% set offenders = ({list}) | list %}}{{% for row in offenders[:5] %}}{{{{ ', ' if not loop.first }}}}\
         {each}{{% endfor %}}{{{{ ' and ' ~ (offenders | length - 5) ~ ' more' if offenders | length > 5 }}}}"
    );
    Some(Probe { until: Some(Expr(until)), says: Some(Template(placeless(message, &says, true))), ..probe })
}
