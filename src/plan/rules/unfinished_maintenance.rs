//! A platform whose maintenance is unfinished: every other plan says so, and another maintenance is refused.

use super::Safety;
use crate::plan::maintenance_request::MaintenanceWork;
use crate::plan::{PlanInput, Refusal};

/// Warns and does not refuse: the operator may need another plan to repair what has stopped the maintenance.
pub(in crate::plan) fn warn(input: &PlanInput<'_>, safety: &mut Safety) {
    if let Some(unfinished) = input.inventory.unfinished_maintenance() {
        safety.warn(Refusal::MAINTENANCE, format!("{}; {}", unfinished.state(), unfinished.ways_out()));
    }
}

/// Refuses to begin a maintenance while another one is unfinished.
pub(in crate::plan) fn refuse_other_work(input: &PlanInput<'_>, work: &MaintenanceWork, safety: &mut Safety) {
    let unfinished = input.inventory.unfinished_maintenance();
    if let Some(other) = unfinished.filter(|unfinished| unfinished.record.words != work.words()) {
        safety.refuse(Refusal::MAINTENANCE, other.state(), &other.ways_out());
    }
}
