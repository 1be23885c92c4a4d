//! An independent check of a finished plan: whether what must always hold does hold, for every order in which its steps
//! can be done and every pick that it leaves open. It runs in tests, before every apply, and on every plan that is read
//! from a file.
//!
//! It shares the types of a plan and the list of rounds with the planner, and no other logic: the planner decides by
//! differences; this reads only the order and the actions of steps, and works out again which instances are down when.

mod backups;
mod budget;
mod certificates;
mod deletions;
mod destroy;
mod heartbeats;
mod holds;
mod index;
mod maintenance;
mod order;
mod outside_prefix;
mod phases;
mod reading;
mod removal;
mod rolls;
mod scope;
#[cfg(test)]
mod tests;
mod violation;
mod waves;

pub use maintenance::check_maintenance;
pub use violation::Violation;

use crate::desired::Platform;
use crate::diff::rounds;
use crate::inventory::Inventory;
use crate::plan::Plan;
use index::Index;
use order::StepOrder;
use reading::Reading;
use std::collections::BTreeSet;

/// Everything that a plan breaks, sorted; nothing for a good plan. A plan that a refusal forbids to apply is judged
/// like any other, except for what the refusal itself says.
pub fn check(plan: &Plan, platform: &Platform, inventory: &Inventory) -> Vec<Violation> {
    let mut violations = Vec::new();
    if plan.format != crate::plan::FORMAT {
        violations.push(Violation::BadFormat { format: plan.format });
    }
    let Some(order) = StepOrder::read(plan, &mut violations) else {
        violations.sort();
        return violations;
    };
    let rounds = rounds(platform, inventory);
    let index = Index::of(plan);
    let mut reading = Reading { plan, platform, inventory, rounds: &rounds, order, index, ended: BTreeSet::new() };
    reading.ended = holds::ended_services(&reading);
    scope::judge(&reading, &mut violations);
    if plan.destroys().is_some() {
        destroy::judge(&reading, &mut violations);
    } else {
        judge_changes(&reading, &mut violations);
    }
    violations.sort();
    violations.dedup();
    violations
}

/// The rules for a plan after which the platform goes on.
fn judge_changes(reading: &Reading<'_>, violations: &mut Vec<Violation>) {
    rolls::judge(reading, violations);
    waves::judge(reading, violations);
    deletions::judge(reading, violations);
    backups::judge(reading, violations);
    budget::judge(reading, violations);
    outside_prefix::judge(reading, violations);
    phases::judge(reading, violations);
    certificates::judge(reading, violations);
    removal::judge(reading, violations);
    holds::judge(reading, violations);
    heartbeats::judge(reading.plan, reading.platform, violations);
}
