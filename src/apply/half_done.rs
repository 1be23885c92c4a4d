//! What a roll has half done at its gates. The first interrupt ends a gate where that is nothing.

use super::recreate::is_part_of_recreate;
use super::roll::InstanceRoll;
use crate::plan::Action;

impl InstanceRoll<'_> {
    /// Whether this run stops the instance and starts it again. An interrupted run owes it a healthy service.
    pub(super) fn restarts(&self) -> bool {
        let stops = self.has(Action::is_stop) || is_part_of_recreate(self.step);
        stops && self.has(|action| matches!(action, Action::Start { .. }))
    }

    /// Whether nothing is half done before the instance is ready: it has no way back, and no hooks follow.
    pub(super) fn may_leave_unready(&self) -> bool {
        let follows_up = |action: &Action| matches!(action, Action::AfterReady | Action::MaskUnit { .. });
        !self.restarts() && self.roll.rollback.is_none() && !self.has(follows_up)
    }
}
