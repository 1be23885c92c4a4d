//! A hook can't send a secret. A run would find that out only after it has stopped an instance, and so would its rollback.

use super::Instance;
use super::refusals::{Logins, ModuleObjection, ObjectionTime, Objections};
use crate::diag::Span;
use crate::expr::contains_in_any_form;
use crate::model::{Hook, Secret, SecretRef};
use indexmap::IndexMap;

/// The name by which the refusal is waived, behind that of the module.
const RULE: &str = "secret-in-hook";

/// Objects to each secret in a hook of `rolling` that must succeed. `role` is the place of the instance's role.
pub(super) fn judge(instance: &Instance, role: Span, secrets: &IndexMap<String, Secret>, objections: &mut Objections) {
    let rolling = &instance.module.rolling;
    let hooks = rolling.before_stop.iter().chain(&rolling.after_ready).chain(&rolling.after_healthy);
    for text in hooks.flat_map(|hook| texts_of_request(hook, instance)) {
        for secret in secrets.keys().filter(|&name| contains_in_any_form(&text, &SecretRef(name.clone()).shown())) {
            let objection = ModuleObjection {
                name: instance.module.rule(RULE),
                message: format!("a hook of its module uses the secret `{secret}`, and hooks can't send secrets"),
                help: Some(
                    "remove it from the hook; log in with `connection`, or send it with a `resource`".to_owned(),
                ),
                is_warning: false,
                has_failed: false,
                login: Logins::Any,
                time: ObjectionTime::Always,
                rule: usize::MAX,
            };
            objections.entry(objection).or_default().insert(instance.id.clone(), role);
        }
    }
}

/// The texts of a `call` that must succeed, as far as they can be rendered before a run.
fn texts_of_request(hook: &Hook, instance: &Instance) -> Vec<String> {
    let Hook::Call { probe, best_effort: false, when, .. } = hook else { return Vec::new() };
    if when.as_ref().is_some_and(|when| instance.context.eval_bool(&when.0) == Ok(false)) {
        return Vec::new();
    }
    probe.kind.texts().iter().filter_map(|text| instance.context.render(&text.0).ok()).collect()
}
