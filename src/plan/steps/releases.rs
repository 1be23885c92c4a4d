//! Steps that remove the record of a hold.

use crate::desired::Instance;
use crate::diff::Change;
use crate::model::InstanceId;
use crate::plan::sequence::StepDraft;
use crate::plan::{Action, Members, PlanInput, Reason, Roll, StepKind};
use std::collections::BTreeSet;

/// Removes obsolete rollback holds of instances that this plan does not switch: a switch to the declared generation
/// removes the record itself.
pub(in crate::plan) fn obsolete(input: &PlanInput<'_>, changes: &[Change], disturbing: &[StepDraft]) -> Vec<StepDraft> {
    if input.options.request.is_some() {
        return Vec::new();
    }
    let rolls = disturbing.iter().flat_map(|draft| draft.kind.rolls());
    let switched: BTreeSet<&InstanceId> = rolls.filter(|roll| roll.switches()).map(|roll| &roll.instance).collect();
    let obsolete = changes.iter().filter_map(|change| match change {
        Change::Lapsed { instance, .. } if !switched.contains(instance) => input.platform.declared.get(instance),
        _ => None,
    });
    let selected = obsolete.filter(|instance| input.selects(instance));
    selected.map(|instance| release(instance, Reason::Lapsed)).collect()
}

/// The step that removes the hold of an instance.
pub(in crate::plan) fn release(instance: &Instance, reason: Reason) -> StepDraft {
    let roll = Roll {
        instance: instance.id.clone(),
        service: instance.service.clone(),
        actions: vec![Action::Release],
        members: Members::default(),
        rollback: None,
    };
    StepDraft::new(format!("release {}", instance.id), StepKind::Roll(roll), vec![reason])
}
