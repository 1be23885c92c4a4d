//! The steps that may disturb the flow of lines through a platform.

use crate::plan::{Action, Plan, Roll, Step, StepKind, Wave};

impl Plan {
    /// Whether a run of it counts heartbeats. A destruction ends the flow.
    pub fn may_disturb_flow(&self) -> bool {
        self.destroys().is_none() && self.steps.iter().any(Step::may_disturb_flow)
    }

    /// Whether it stops instances that then stay down, which may end the flow on purpose.
    pub fn has_stops(&self) -> bool {
        self.steps.iter().any(|step| step.wave == Some(Wave::Stop))
    }
}

impl Step {
    /// Whether it changes a process or a setting, or judges a setting that a lost run has changed.
    pub fn may_disturb_flow(&self) -> bool {
        matches!(self.kind, StepKind::Repair { .. } | StepKind::Undo { on_trial: true, .. })
            || self.kind.rolls().iter().any(Roll::may_disturb_flow)
    }
}

impl Roll {
    /// Whether it changes a process, or watches one that a lost run has changed. New files alone change none.
    pub fn may_disturb_flow(&self) -> bool {
        self.has(|action| match action {
            Action::Switch { .. } => false,
            Action::Soak { .. } => true,
            other => other.disturbs(),
        })
    }
}
