//! Lists of members in the JSON of a plan. Thousands of steps of one wave expect the same instances to be up: the plan
//! has each list once, in `members`, and steps have its number.

use crate::model::InstanceId;
use crate::plan::{Members, Plan, Step, StepKind};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The lists of a step.
fn lists(step: &mut Step) -> Vec<&mut Members> {
    match &mut step.kind {
        StepKind::Roll(roll) => vec![&mut roll.members],
        StepKind::PickNext { candidates, .. } => candidates.iter_mut().map(|roll| &mut roll.members).collect(),
        StepKind::Gate { members, .. } | StepKind::Before { members, .. } => vec![members],
        StepKind::Prepare { .. }
        | StepKind::Fetch { .. }
        | StepKind::Assemble { .. }
        | StepKind::Render { .. }
        | StepKind::Certify { .. }
        | StepKind::Supervise { .. }
        | StepKind::Install { .. }
        | StepKind::TryPaths { .. }
        | StepKind::Provide { .. }
        | StepKind::Barrier
        | StepKind::Retire { .. }
        | StepKind::Undo { .. }
        | StepKind::Repair { .. }
        | StepKind::Backup { .. }
        | StepKind::Purge { .. }
        | StepKind::BeginDestroy { .. }
        | StepKind::CancelDestroy { .. }
        | StepKind::Describe { .. }
        | StepKind::Destroy { .. }
        | StepKind::Collect { .. } => Vec::new(),
    }
}

/// Numbers the lists of all steps in their order, and returns each list once.
pub(in crate::plan) fn number(steps: &mut [Step]) -> Vec<Arc<[InstanceId]>> {
    let mut by_address: BTreeMap<*const InstanceId, usize> = BTreeMap::new();
    let mut by_content: BTreeMap<Arc<[InstanceId]>, usize> = BTreeMap::new();
    let mut all: Vec<Arc<[InstanceId]>> = Vec::new();
    for members in steps.iter_mut().flat_map(lists) {
        // Most lists are clones of one another, and found by their address without comparing their content.
        let known =
            by_address.get(&members.ids.as_ptr()).copied().filter(|number| all.get(*number) == Some(&members.ids));
        let number = known.unwrap_or_else(|| {
            let next = all.len();
            let number = *by_content.entry(Arc::clone(&members.ids)).or_insert(next);
            if number == next {
                all.push(Arc::clone(&members.ids));
            }
            by_address.insert(members.ids.as_ptr(), number);
            number
        });
        members.number = number;
        if let Some(first) = all.get(number) {
            members.ids = Arc::clone(first);
        }
    }
    all
}

/// Gives the lists of a plan that was read from JSON their instances.
///
/// # Errors
/// The first number that has no list.
pub(in crate::plan) fn resolve(plan: &mut Plan) -> Result<(), usize> {
    for members in plan.steps.iter_mut().flat_map(lists) {
        members.ids = plan.members.get(members.number).cloned().ok_or(members.number)?;
    }
    Ok(())
}
