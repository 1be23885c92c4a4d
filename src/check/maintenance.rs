//! A maintenance brings back every instance that it stops, as it was, and leaves those alone that an operator has stopped.
//! Which hosts stop together is decided during the run, so budgets are judged there.

use super::{Violation, heartbeats};
use crate::desired::Platform;
use crate::inventory::{HoldKind, Inventory};
use crate::plan::{Action, Plan};

/// Everything that the plan of a maintenance breaks; nothing for a good one.
pub fn check_maintenance(plan: &Plan, platform: &Platform, inventory: &Inventory) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (step, roll) in plan.rolls() {
        let (step, instance) = (|| step.id.0.clone(), || roll.instance.clone());
        let host = inventory.hosts.get(&roll.instance.host).and_then(|host| host.seen());
        let hold = host.and_then(|host| host.instances.get(roll.instance.role.as_str())?.held.as_ref());
        if hold.is_some_and(|hold| hold.what == HoldKind::Stopped && !hold.is_for_maintenance()) {
            violations.push(Violation::TouchesHeld { step: step(), instance: instance() });
        }
        let (held, stopped) = (roll.position(Action::holds_stopped), roll.position(Action::is_stop));
        let (released, started) = (roll.position(Action::ends_stopped_hold), roll.position(Action::is_start));
        if held.is_none() || stopped < held {
            violations.push(Violation::StopsUnheld { step: step(), instance: instance() });
        }
        if released < stopped || started < released {
            violations.push(Violation::NeverStarts { step: step(), instance: instance() });
        }
        if roll.position(|action| matches!(action, Action::AwaitReady { .. })) < started {
            violations.push(Violation::NotAwaited { step: step(), instance: instance() });
        }
        if roll.rollback.is_some() {
            violations.push(Violation::GoesBackUnasked { step: step(), instance: instance() });
        }
    }
    heartbeats::judge(plan, platform, &mut violations);
    violations
}
