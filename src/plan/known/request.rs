//! What commands add to the facts about an instance, or take away from them. A restart or a reload is then planned like
//! any change, canary first, and a start like any start.

use super::facts::{ChangeLevel, Facts, Obstacle};
use crate::plan::{PlanInput, Reason, Request};

/// Adds the restart or reload of a selected instance that needs nothing else. `rules/requests.rs` judges the others.
pub(super) fn apply(input: &PlanInput<'_>, facts: &mut Facts<'_>) {
    let Some(request) = input.options.request.filter(|_| input.selects(facts.declared)) else { return };
    let returns_to_previous = facts.obstacle == Obstacle::Failed && facts.level > ChangeLevel::Wait;
    if request == Request::Rollback && returns_to_previous {
        (facts.by_command, facts.reasons) = (true, vec![Reason::Asked]);
    }
    let is_up_to_date = facts.obstacle == Obstacle::Free && facts.level <= ChangeLevel::Wait && !facts.render;
    let Some(running) = facts.running().filter(|_| is_up_to_date) else { return };
    let level = match request {
        Request::Restart { since } if running.uptime >= since => ChangeLevel::Restart,
        Request::Reload if facts.declared.process.reloads() => ChangeLevel::Reload,
        _ => return,
    };
    (facts.level, facts.by_command) = (level, true);
    facts.reasons.push(Reason::Asked);
}

/// Removes what `start` and `rollback` do not do: other instances keep what they have.
pub(super) fn restrict(input: &PlanInput<'_>, facts: &mut Facts<'_>) {
    let is_meant = match input.options.request {
        Some(Request::Start) => facts.level == ChangeLevel::Start,
        Some(Request::Rollback) => facts.obstacle == Obstacle::Failed,
        _ => return,
    };
    if !is_meant {
        (facts.render, facts.switch, facts.upgrade) = (false, false, None);
        if facts.level > ChangeLevel::Wait {
            facts.level = ChangeLevel::Nothing;
        }
    } else if !facts.on_trial() {
        // It has no generation to return to when its gate fails.
        facts.by_command = true;
    }
}
