//! Which settings of a service are a majority of its voters.

use crate::desired::DesiredService;
use crate::expr::ExprError;
use crate::model::{Name, Settled};
use crate::plan::PlanInput;
use serde_json::json;

/// Whether a setting is a majority at the declared version. A version that accepts 0 does not use the setting.
pub(in crate::plan) fn is_in_use(
    input: &PlanInput<'_>,
    service: &DesiredService,
    rule: &Settled,
) -> Result<bool, ExprError> {
    let declared = service.instances.iter().find_map(|id| input.platform.declared.get(id));
    let Some(instance) = declared.filter(|_| rule.majority) else { return Ok(false) };
    instance.context.with(&json!({ "value": 0 })).eval_bool(&rule.expect.0).map(|accepts_zero| !accepts_zero)
}

/// Whether a service has such a setting at the declared version.
pub(in crate::plan) fn has_any(input: &PlanInput<'_>, service: &DesiredService) -> bool {
    service.module.settled.iter().any(|rule| is_in_use(input, service, rule) == Ok(true))
}

/// The settings of which it can't be evaluated whether they are a majority.
pub(in crate::plan) fn failed_rules<'a>(
    input: &PlanInput<'_>,
    service: &'a DesiredService,
) -> Vec<(&'a Name, ExprError)> {
    let failed = |rule: &'a Settled| Some((&rule.setting, is_in_use(input, service, rule).err()?));
    service.module.settled.iter().filter_map(failed).collect()
}
