//! The work that a service has left while a run waits for it.

use crate::model::{InstanceId, ServiceName, WaitKind};
use indexmap::IndexMap;
use std::collections::BTreeMap;

/// A wait whose progress is read.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum AwaitedWork {
    /// Until the instance serves.
    Start(InstanceId),
    /// Until the service is healthy, or an instance of it is safe to stop.
    Recovery(ServiceName),
    /// Until the service is in its final state.
    Convergence(ServiceName),
    /// Until the instance is empty.
    Drain(InstanceId),
}

impl AwaitedWork {
    /// The name of the wait in modules.
    pub const fn kind(&self) -> WaitKind {
        match self {
            Self::Start(_) => WaitKind::Ready,
            Self::Recovery(_) => WaitKind::Healthy,
            Self::Convergence(_) => WaitKind::Converged,
            Self::Drain(_) => WaitKind::Drain,
        }
    }
}

/// How much is left of each piece of work, by its name. An amount without pieces has the empty name.
pub type WorkPieces = BTreeMap<String, u64>;

/// One reading of a module's `progress`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WorkLeft {
    /// The pieces of each unit that was read, in the module's order. None of them is 0.
    pub by_unit: IndexMap<String, WorkPieces>,
    /// Why other units could not be read.
    pub failure: Option<String>,
}

impl WorkLeft {
    /// Adds the pieces of a unit.
    pub fn add(&mut self, unit: &str, pieces: impl IntoIterator<Item = (String, u64)>) {
        let known = self.by_unit.entry(unit.to_owned()).or_default();
        for (name, amount) in pieces.into_iter().filter(|(_, amount)| *amount > 0) {
            let sum = known.entry(name).or_default();
            *sum = sum.saturating_add(amount);
        }
    }

    /// Whether the reading shows no work.
    pub fn is_empty(&self) -> bool {
        self.by_unit.values().all(BTreeMap::is_empty)
    }
}
