//! Which services start side by side.

use crate::model::ServiceName;
use crate::plan::{Plan, Step, StepId, Wave};
use std::collections::{BTreeMap, BTreeSet};

/// For each service that is started: those that the plan lists before it, and that it does not wait for.
pub(super) fn started_beside(plan: &Plan) -> BTreeMap<&ServiceName, Vec<&ServiceName>> {
    let mut beside: BTreeMap<&ServiceName, Vec<&ServiceName>> = BTreeMap::new();
    // For each step, the services whose start has begun when the step has ended.
    let mut begun_by: BTreeMap<&StepId, BTreeSet<&ServiceName>> = BTreeMap::new();
    for step in plan.steps.iter().skip_while(|step| started(step).is_none()) {
        let needed = step.after.iter().filter_map(|id| begun_by.get(id));
        let mut begun: BTreeSet<&ServiceName> = needed.flatten().copied().collect();
        if let Some(service) = started(step) {
            if !beside.contains_key(service) {
                let others = beside.keys().copied().filter(|other| !begun.contains(other)).collect();
                beside.insert(service, others);
            }
            begun.insert(service);
        }
        begun_by.insert(&step.id, begun);
    }
    beside
}

fn started(step: &Step) -> Option<&ServiceName> {
    step.kind.rolls().first().filter(|_| step.wave == Some(Wave::Bootstrap)).map(|roll| &roll.service)
}
