//! Waits that read the same progress at the same time share the reading, as the 30 rolls of a wave do.

use super::Run;
use crate::host::{AwaitedWork, WorkLeft};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long after its end a reading answers other waits.
const SHARED_FOR: Duration = Duration::from_millis(500);

impl Run<'_> {
    /// What is left of all this work, and of the work that a check has `measured`.
    pub(super) async fn read_work(&self, all: &[AwaitedWork], measured: WorkLeft) -> WorkLeft {
        let mut sum = WorkLeft::default();
        for awaited in all {
            let WorkLeft { by_unit, failure } = self.shared_reading(awaited).await;
            sum.failure = sum.failure.or(failure);
            by_unit.into_iter().for_each(|(unit, pieces)| sum.add(&unit, pieces));
        }
        measured.by_unit.into_iter().for_each(|(unit, pieces)| sum.add(&unit, pieces));
        sum
    }

    async fn shared_reading(&self, awaited: &AwaitedWork) -> WorkLeft {
        let last = Arc::clone(self.state().readings.entry(awaited.clone()).or_default());
        let mut last = last.lock().await;
        if let Some((_, reading)) = last.as_ref().filter(|(ended, _)| ended.elapsed() < SHARED_FOR) {
            return reading.clone();
        }
        let reading = self.connections.services().work_left(awaited).await;
        *last = Some((Instant::now(), reading.clone()));
        reading
    }
}
