//! `esapply start`: plans as if the stopped instances were not held, and removes each hold right before the start. An
//! instance that was rolled back earlier gets its rollback hold back.

use super::planner::converge;
use crate::inventory::{Hold, HoldKind, Inventory, Observation};
use crate::model::{Digest, InstanceId};
use crate::plan::data::fingerprint::relied_on;
use crate::plan::data::member_lists;
use crate::plan::rules::Safety;
use crate::plan::{Action, Members, Plan, PlanInput, PlanReport, Reason, Roll, Step, StepId, StepKind};
use std::collections::BTreeMap;

pub(super) fn plan(input: &PlanInput<'_>) -> (Plan, PlanReport) {
    let (inventory, mut releases) = without_holds(input);
    let (mut plan, report) = converge(&PlanInput { inventory: &inventory, ..*input }, Safety::default());
    for step in &mut plan.steps {
        let rolls = match &mut step.kind {
            StepKind::Roll(roll) => std::slice::from_mut(roll),
            StepKind::PickNext { candidates, .. } => candidates.as_mut_slice(),
            _ => &mut [],
        };
        for roll in rolls {
            let release = releases.remove(&roll.instance);
            roll.actions.splice(0..0, release);
        }
    }
    // An interrupted `stop` may have held instances that still run: they are only released.
    plan.steps.extend(releases.into_iter().filter_map(|(instance, release)| {
        let service = input.platform.declared.get(&instance)?.service.clone();
        let id = StepId(format!("release {instance}"));
        let roll = Roll { instance, service, actions: vec![release], members: Members::default(), rollback: None };
        let (after, reason) = (Vec::new(), vec![Reason::Asked]);
        Some(Step {
            id,
            kind: StepKind::Roll(roll),
            after,
            phase: None,
            wave: None,
            reason,
            no_return: false,
            deletes: Vec::new(),
        })
    }));
    plan.members = member_lists::number(&mut plan.steps);
    plan.fingerprints = relied_on(&plan.steps, input.platform, input.inventory);
    (plan, report)
}

/// The inventory as if the selected instances were not kept stopped, and the action that ends each hold.
fn without_holds(input: &PlanInput<'_>) -> (Inventory, BTreeMap<InstanceId, Action>) {
    let mut inventory = input.inventory.clone();
    let mut releases = BTreeMap::new();
    for declared in input.platform.declared.values().filter(|declared| input.selects(declared)) {
        let Some(Observation::Seen(host)) = inventory.hosts.get_mut(&declared.id.host) else { continue };
        let Some(observed) = host.instances.get_mut(declared.id.role.as_str()) else { continue };
        let Some(hold) = observed.held.take_if(|hold| hold.what == HoldKind::Stopped) else { continue };
        observed.held = earlier_rollback(hold, declared.content_generation);
        let release = match &observed.held {
            Some(hold) => Action::Hold { what: hold.what, from: hold.from, to: hold.to },
            None => Action::Release,
        };
        releases.insert(declared.id.clone(), release);
    }
    (inventory, releases)
}

/// The rollback hold that an instance had before it was stopped, unless that is obsolete.
fn earlier_rollback(hold: Hold, declared: Digest) -> Option<Hold> {
    let rollback = Hold { what: HoldKind::RolledBack, ..hold };
    (rollback.from.is_some() && rollback.to.is_some() && rollback.holds(declared)).then_some(rollback)
}
