//! The progress that simulated services tell: the seconds of work that are left.

use super::faults::GenerationFault;
use super::world::SimWorld;
use crate::host::{AwaitedWork, WorkLeft};
use crate::model::InstanceId;
use std::time::Duration;

impl SimWorld {
    /// Only instances whose module has `progress` for the wait have a piece of work.
    pub(super) fn work_left(&self, awaited: &AwaitedWork) -> WorkLeft {
        let tellers = self.members.iter().filter(|(id, member)| {
            let is_meant = match awaited {
                AwaitedWork::Start(instance) | AwaitedWork::Drain(instance) => instance == *id,
                AwaitedWork::Recovery(service) | AwaitedWork::Convergence(service) => member.service == *service,
            };
            is_meant && member.software.0.progress.iter().any(|progress| progress.waits.contains(&awaited.kind()))
        });
        let mut left = WorkLeft::default();
        for (id, _) in tellers {
            left.add("second", self.time_left(id, awaited).map(|time| (id.to_string(), time.as_secs())));
        }
        left
    }

    /// The work of a generation that will never be ready or healthy stops halfway.
    fn time_left(&self, id: &InstanceId, awaited: &AwaitedWork) -> Option<Duration> {
        let (process, behaviour) = (self.process(id)?, &self.behaviour);
        let (whole, fault) = match awaited {
            AwaitedWork::Drain(_) => return Some(behaviour.copies.saturating_sub(self.excluded.get(id)?.elapsed())),
            AwaitedWork::Start(_) => (behaviour.start, GenerationFault::NeverReady),
            AwaitedWork::Recovery(_) | AwaitedWork::Convergence(_) => {
                (behaviour.start + behaviour.heal + behaviour.copies, GenerationFault::Ails)
            }
        };
        let least = if self.bad(&process) == Some(fault) { whole / 2 } else { Duration::ZERO };
        Some(whole.saturating_sub(process.started.elapsed()).max(least))
    }
}
