//! A hook can't send a secret. A run would find that out only after it has stopped an instance, and so would its rollback.

use super::Instance;
use super::refusals::{Logins, ModuleObjection, ObjectionTime, Objections};
use crate::diag::Span;
use crate::expr::contains_in_any_form;
use crate::model::{Expr, Hook, Secret, SecretRef};
use indexmap::IndexMap;
use serde_json::json;

/// The name by which the refusal is waived, behind that of the module.
const RULE: &str = "secret-in-hook";

/// Objects to each secret in a hook of `rolling` that must succeed. `role` is the place of the instance's role.
/// `first_member` is the first instance of its service: a run evaluates the `when` of a setting there.
pub(super) fn judge(
    instance: &Instance,
    first_member: &Instance,
    role: Span,
    secrets: &IndexMap<String, Secret>,
    objections: &mut Objections,
) {
    if secrets.is_empty() {
        return;
    }
    let rolling = &instance.module.rolling;
    let lists = [
        ("before-stop", &rolling.before_stop),
        ("after-ready", &rolling.after_ready),
        ("after-healthy", &rolling.after_healthy),
    ];
    for (list, hooks) in lists {
        let texts: Vec<String> = hooks.iter().flat_map(|hook| texts_of_request(hook, instance, first_member)).collect();
        let is_sent =
            |name: &&String| texts.iter().any(|text| contains_in_any_form(text, &SecretRef((*name).clone()).shown()));
        for secret in secrets.keys().filter(is_sent) {
            let objection = ModuleObjection {
                name: instance.module.rule(RULE),
                message: format!(
                    "a hook in its module's `{list}` uses the secret `{secret}`, and hooks can't send secrets"
                ),
                help: Some("move the secret into the module's `connection`, or into a `resource`".to_owned()),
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

/// The texts of a hook's request that must succeed, as far as they can be rendered before a run.
fn texts_of_request(hook: &Hook, instance: &Instance, first_member: &Instance) -> Vec<String> {
    let (probe, value) = match hook {
        Hook::Call { probe, best_effort: false, when, .. } if may_hold(when.as_ref(), instance) => (&**probe, None),
        Hook::Set { setting, to, when } if may_hold(when.as_ref(), instance) => {
            match instance.module.settings.get(setting) {
                Some(setting) if !setting.differences && may_hold(setting.when.as_ref(), first_member) => {
                    (&setting.write, Some(to))
                }
                _ => return Vec::new(),
            }
        }
        _ => return Vec::new(),
    };
    let context = instance.context.with(&json!({ "value": value }));
    probe.kind.texts().iter().filter_map(|text| context.render(&text.0).ok()).collect()
}

fn may_hold(when: Option<&Expr>, instance: &Instance) -> bool {
    when.is_none_or(|when| instance.context.eval_bool(&when.0).unwrap_or(true))
}
