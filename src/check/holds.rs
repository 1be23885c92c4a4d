//! Holds: an instance is kept stopped only when that is recorded, and started only when it is released. The other
//! instances keep serving without it, unless the operator has waived that.

use super::Violation;
use super::reading::Reading;
use crate::desired::DesiredService;
use crate::inventory::HoldKind;
use crate::model::{InstanceId, ServiceName};
use crate::plan::{Action, Refusal, Roll, Step, Wave};
use std::collections::BTreeSet;

pub(super) fn judge(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    for (number, step) in reading.plan.steps.iter().enumerate() {
        for roll in step.kind.rolls() {
            let (id, instance) = (step.id.0.clone(), roll.instance.clone());
            if starts_held(reading, roll) {
                violations.push(Violation::StartsHeld { step: id.clone(), instance: instance.clone() });
            }
            if roll.rollback.is_some() && (roll.has(Action::ends_stopped_hold) || roll.has(Action::holds_stopped)) {
                violations.push(Violation::GoesBackUnasked { step: id, instance });
            }
            if !is_held_where_it_ends(reading, roll) {
                let (step, instance) = (step.id.0.clone(), roll.instance.clone());
                violations.push(Violation::HeldElsewhere { step, instance });
            }
            if step.wave == Some(Wave::Stop) {
                judge_stop(reading, number, step, roll, violations);
            }
        }
    }
    for service in reading.ended.iter().filter_map(|name| reading.platform.services.get(*name)) {
        let stays_up = |id: &InstanceId| reading.is_up(id) && !reading.index.stays_down.contains_key(id);
        let is_harmed = |other: &DesiredService| {
            let only_follows = other.module.changes_after.iter().any(|name| name.value == service.module.name.value);
            !only_follows && other.instances.iter().any(stays_up)
        };
        let is_harmless = service.instances.len() < 2 && !dependents(reading, service).any(is_harmed);
        if !is_harmless && !reading.is_refused(Refusal::OUTAGE) {
            violations.push(Violation::EndsService { service: service.name.clone() });
        }
    }
}

/// A roll after which the instance stays down.
fn judge_stop(reading: &Reading<'_>, number: usize, step: &Step, roll: &Roll, violations: &mut Vec<Violation>) {
    let (id, instance) = (step.id.0.clone(), roll.instance.clone());
    let (hold, stop) = (roll.position(Action::holds_stopped), roll.position(Action::is_stop));
    if hold.is_none() || stop.is_some_and(|stop| Some(stop) < hold) {
        violations.push(Violation::StopsUnheld { step: id.clone(), instance: instance.clone() });
    }
    if stop.is_none() {
        return;
    }
    let await_others = roll.position(|action| matches!(action, Action::AwaitOthers { .. }));
    if !reading.ended.contains(&roll.service) && await_others < stop && others_must_serve(reading, roll) {
        violations.push(Violation::OthersNotAwaited { step: id.clone(), instance: instance.clone() });
    }
    if stops_before_dependents(reading, number, roll) {
        violations.push(Violation::StopsTooEarly { step: id, instance });
    }
}

/// Whether a roll starts or changes an instance while it is kept stopped.
fn starts_held(reading: &Reading<'_>, roll: &Roll) -> bool {
    let hold = reading.instance(&roll.instance).and_then(|seen| seen.held.as_ref());
    let mut is_kept_stopped = hold.is_some_and(|hold| hold.what == HoldKind::Stopped);
    for action in &roll.actions {
        match action {
            action if action.holds_stopped() => is_kept_stopped = true,
            action if action.ends_stopped_hold() => is_kept_stopped = false,
            Action::Start { .. } | Action::Switch { .. } | Action::Reload | Action::InstallTls { .. }
                if is_kept_stopped =>
            {
                return true;
            }
            _ => {}
        }
    }
    false
}

/// Whether an instance that is held as rolled back has the generation of its hold after the roll.
fn is_held_where_it_ends(reading: &Reading<'_>, roll: &Roll) -> bool {
    let mut generation = reading.instance(&roll.instance).and_then(|seen| seen.current);
    let mut held_at = None;
    for action in &roll.actions {
        match action {
            Action::Hold { what: HoldKind::RolledBack, to, .. } => held_at = Some(*to),
            Action::Switch { to, .. } => generation = Some(*to),
            _ => {}
        }
    }
    held_at.is_none_or(|to| to.is_some() && to == generation)
}

/// Services that the plan stops completely. An instance on a host that was not observed may run.
pub(super) fn ended_services<'a>(reading: &Reading<'a>) -> BTreeSet<&'a ServiceName> {
    let platform = reading.platform;
    let service_of = |id: &InstanceId| platform.instance(id).map(|instance| &instance.service);
    let stopped: BTreeSet<&ServiceName> = reading.index.stays_down.keys().filter_map(|id| service_of(id)).collect();
    let ends = |service: &&ServiceName| {
        let declared = platform.services.get(*service).into_iter().flat_map(|service| &service.instances);
        let removed = platform.removed_of(service).map(|instance| &instance.id);
        declared.chain(removed).all(|id| {
            reading.host(&id.host).is_some() && (!reading.runs(id) || reading.index.stays_down.contains_key(id))
        })
    };
    stopped.into_iter().filter(ends).collect()
}

/// Whether other instances stay up and have a majority. Without one the quorum was lost before, or the operator has
/// waived it.
fn others_must_serve(reading: &Reading<'_>, roll: &Roll) -> bool {
    let is_voter = |id: &&InstanceId| reading.platform.instance(id).is_some_and(|instance| instance.votes);
    let declared = reading.platform.services.get(&roll.service).into_iter().flat_map(|service| &service.instances);
    let (up, voters) = (roll.members.iter().filter(is_voter).count(), declared.filter(is_voter).count());
    !roll.members.is_empty() && (voters == 0 || up * 2 > voters)
}

/// Running services that come directly after a service: they need it, or only change after it.
fn dependents<'a>(reading: &'a Reading<'_>, service: &'a DesiredService) -> impl Iterator<Item = &'a DesiredService> {
    let module = &service.module.name.value;
    reading.platform.services.values().filter(move |other| {
        let required = other.module.requires.iter().map(|required| &required.module);
        let needs = other.module.after.iter().chain(required).any(|name| name.value == *module);
        other.name != service.name && needs && other.instances.iter().any(|id| reading.runs(id))
    })
}

/// Whether a roll may stop an instance before the services that need it have stopped.
pub(super) fn stops_before_dependents(reading: &Reading<'_>, number: usize, roll: &Roll) -> bool {
    let Some(service) = reading.platform.services.get(&roll.service) else { return false };
    let dependents = dependents(reading, service).flat_map(|other| &other.instances);
    let mut stops = dependents.filter_map(|id| reading.index.stays_down.get(id)).flatten();
    stops.any(|other| !reading.order.is_before(*other, number))
}
