//! Refuses a plan when an expression of a module fails, and the plan would otherwise go on as if the module had no such
//! rule. Expressions whose failure leads to the safe choice, such as `no-return`, `drain` and `phases`, refuse nothing.

use super::Safety;
use crate::desired::DesiredService;
use crate::diff::failed_setting_rules;
use crate::expr::ExprError;
use crate::model::{Module, Name};
use crate::plan::known::{Known, majority_settings};
use std::collections::BTreeMap;

pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    for service in known.input.platform.services.values() {
        for (rule, error) in of_service(known, service) {
            let message = format!("{}: {}", service.name, message(&rule, &error));
            safety.refuse(rule.as_str(), message, &help(&service.module));
        }
    }
}

/// The rules that fail for a selected service, each with one of its errors.
fn of_service(known: &Known<'_>, service: &DesiredService) -> BTreeMap<Name, ExprError> {
    let input = &known.input;
    let mut selected = known.of_service(service).filter(|facts| known.selects(facts)).peekable();
    let mut failed = Vec::new();
    // A command such as `start` or `rollback` is not about settings, and may be urgent.
    if selected.peek().is_some() && input.options.request.is_none() {
        failed.extend(majority_settings::failed_rules(input, service));
        failed.extend(failed_setting_rules(input.platform, service, input.inventory, &known.changes));
    }
    let settings = failed.into_iter().map(|(setting, error)| (service.module.rule(setting.as_str()), error));
    let first_start = selected.filter(|facts| !facts.needs_nothing()).find_map(|facts| facts.begins_anew().err());
    settings.chain(first_start.map(|error| (service.module.rule("first-start"), error))).collect()
}

/// What a plan says of a rule that fails.
pub(in crate::plan) fn message(rule: &Name, error: &ExprError) -> String {
    format!("the rule {rule} can't be evaluated: {error}")
}

/// The way out.
pub(in crate::plan) fn help(module: &Module) -> String {
    format!("correct the expression in the module `{}`, or waive the rule to go on without it", module.name.value)
}
