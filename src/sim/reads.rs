//! The reads of the controller, which [`ReadFault`]s hit.

use super::SimCluster;
use super::faults::{ReadFault, ReadTarget};
use std::time::Duration;
use tokio::time::sleep;

/// The longest timeout that a probe of a built-in module has.
const TIMEOUT: Duration = Duration::from_mins(1);

/// Longer than the pauses and the shortest limits of the executor.
const DELAY: Duration = Duration::from_secs(8);

impl SimCluster {
    /// Begins a read. Never returns when the controller is dead.
    pub(super) async fn read_begins(&self, read: ReadTarget) -> Result<(), String> {
        self.alive().await;
        let fault = {
            let mut world = self.world();
            let number = world.reads;
            world.reads += 1;
            let lasting = world.faults.unanswered.contains(&read).then_some(ReadFault::Fails);
            world.faults.reads.get(&number).copied().or(lasting)
        };
        let (takes, result) = match fault {
            None => return Ok(()),
            Some(ReadFault::Fails) => (Duration::ZERO, Err("connection reset".to_owned())),
            Some(ReadFault::Hangs) => (TIMEOUT, Err("no answer in time".to_owned())),
            Some(ReadFault::IsLate) => (DELAY, Ok(())),
        };
        sleep(takes).await;
        result
    }

    /// How many reads began since the faults were set: each can have a fault.
    pub fn reads(&self) -> usize {
        self.world().reads
    }

    /// From now on these reads get no answer. Unlike [`Self::set_faults`] it leaves a running controller its locks.
    pub fn leave_unanswered(&self, reads: impl IntoIterator<Item = ReadTarget>) {
        self.world().faults.unanswered = reads.into_iter().collect();
    }
}
