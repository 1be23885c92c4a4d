//! The plan of each command. A command collects what is known, calls the rules and plans its steps. [`parts::PlanParts`]
//! owns the result until it becomes a plan. Read `planner.rs` first.

mod destroy;
mod hold;
mod notes;
pub(super) mod parts;
mod planner;
pub(super) mod platform_rules;
pub(super) mod rehearsal;
mod rollback;
mod start;
pub(super) mod stop;

use super::rules::Safety;
use super::{Plan, PlanInput, PlanReport, Request};

/// Makes the plan, and the report of what it leaves out. The same input gives the same bytes.
pub fn plan(input: &PlanInput<'_>) -> (Plan, PlanReport) {
    match input.options.request {
        Some(Request::Start) => start::plan(input),
        Some(Request::Rollback) => rollback::plan(input),
        Some(Request::Stop) => hold::plan_stop(input),
        Some(Request::Destroy { purge_data }) => destroy::plan(input, purge_data),
        Some(Request::Release) => hold::plan_release(input),
        Some(Request::Restart { .. } | Request::Reload) | None => planner::converge(input, Safety::default()),
    }
}
