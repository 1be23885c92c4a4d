//! A platform whose maintenance is unfinished: every other plan says so, and another maintenance is refused.

use super::maintenance_request::MaintenanceWork;
use super::safety::Safety;
use super::{PlanInput, Refusal};

/// Warns and does not refuse: the operator may need another plan to repair what has stopped the maintenance.
pub(super) fn warn(input: &PlanInput<'_>, safety: &mut Safety) {
    if let Some(unfinished) = input.inventory.unfinished_maintenance() {
        safety.warn(Refusal::MAINTENANCE, format!("{}; {}", unfinished.state(), unfinished.ways_out()));
    }
}

/// Refuses to begin a maintenance while another one is unfinished.
pub(super) fn refuse_other_work(input: &PlanInput<'_>, work: &MaintenanceWork, safety: &mut Safety) {
    let unfinished = input.inventory.unfinished_maintenance();
    if let Some(other) = unfinished.filter(|unfinished| unfinished.record.words != work.words()) {
        safety.refuse(Refusal::MAINTENANCE, other.state(), &other.ways_out());
    }
}
