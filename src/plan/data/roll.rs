//! A roll: all actions of a step on one instance.

use super::action::Action;
use super::members::Members;
use crate::model::{Digest, InstanceId, ServiceName};
use serde::{Deserialize, Serialize};

/// What happens to one instance, in order, as one unit: stopped, changed, started, gated, or rolled back.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Roll {
    /// The instance.
    pub instance: InstanceId,
    /// Its service.
    pub service: ServiceName,
    /// The actions.
    pub actions: Vec<Action>,
    /// Instances of the service that are expected to be up at its gates.
    pub members: Members,
    /// The content generation to return to when a gate fails; `None` when there is none, or no way back.
    pub rollback: Option<Digest>,
}

impl Roll {
    /// Whether it leaves the instance as it is, also after a failed gate.
    pub fn only_waits(&self) -> bool {
        !self.has(|action| action.disturbs() || matches!(action, Action::MaskUnit { .. })) && self.rollback.is_none()
    }

    /// Whether it has such an action.
    pub fn has(&self, is_wanted: fn(&Action) -> bool) -> bool {
        self.actions.iter().any(is_wanted)
    }

    /// The place of its first such action.
    pub fn position(&self, is_wanted: fn(&Action) -> bool) -> Option<usize> {
        self.actions.iter().position(is_wanted)
    }

    /// Whether it stops the process.
    pub fn stops(&self) -> bool {
        self.has(Action::is_stop)
    }

    /// Whether it starts the process.
    pub fn starts(&self) -> bool {
        self.has(Action::is_start)
    }

    /// Whether it switches the instance to another generation.
    pub fn switches(&self) -> bool {
        self.has(|action| matches!(action, Action::Switch { .. }))
    }

    /// Whether it removes the instance from its host.
    pub fn removes(&self) -> bool {
        self.has(|action| matches!(action, Action::Withdraw))
    }
}
