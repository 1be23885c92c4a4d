//! What a roll has half done at its gates. The first interrupt ends a gate where that is nothing.

use super::roll::InstanceRoll;
use crate::plan::{Action, Wave};

impl InstanceRoll<'_> {
    /// Whether this run stops the instance and starts it again. An interrupted run owes it a healthy service.
    pub(super) fn restarts(&self) -> bool {
        let stops = self.has(Action::is_stop) || self.run.recreates(&self.roll.service);
        // The roll that stops a recreated instance also starts it again, if the run ends early.
        let starts =
            self.has(|action| matches!(action, Action::Start { .. })) || self.step.wave == Some(Wave::Recreate);
        stops && starts
    }

    /// Whether nothing is half done before the instance is ready: it has no way back, and no hooks follow.
    pub(super) fn may_leave_unready(&self) -> bool {
        let follows_up = |action: &Action| matches!(action, Action::AfterReady | Action::MaskUnit { .. });
        !self.restarts() && self.roll.rollback.is_none() && !self.has(follows_up)
    }
}
