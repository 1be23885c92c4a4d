//! The backup of a service before a step without a way back.

use super::report::{Cause, EventSubject, StepError};
use super::run::{Run, Wait, seconds_since_1970};
use crate::host::Question;
use crate::model::{BackupSection, BackupStage, ServiceName};
use crate::plan::StepId;
use std::time::Duration;

/// How long a service may refuse to start a backup: it may be busy with another one.
const START_WITHIN: Duration = Duration::from_mins(2);

/// The verdict on a backup that has ended is final, but a request can get lost.
const VERDICT_WITHIN: Duration = Duration::from_secs(5);

impl Run<'_> {
    /// Starts a backup, waits for its end, and fails unless it is whole.
    pub(super) async fn back_up(
        &self,
        step: &StepId,
        service: &ServiceName,
        within: Duration,
    ) -> Result<(), StepError> {
        let started = seconds_since_1970();
        let stages = [
            (BackupStage::Start, "starting a backup", START_WITHIN),
            (BackupStage::Ended, "at the end of its backup", within),
            (BackupStage::Whole, "backed up in full", VERDICT_WITHIN),
        ];
        for (stage, condition, within) in stages {
            let wait = Wait::new(step, EventSubject::Service(service.clone()), condition, within);
            let question = Question::Backup { service: service.clone(), stage, started };
            self.wait(&wait, &question).await.map_err(|trouble| self.with_waiver(service, trouble))?;
        }
        Ok(())
    }

    fn with_waiver(&self, service: &ServiceName, trouble: StepError) -> StepError {
        let Some(service) = self.platform.services.get(service).filter(|_| trouble.cause == Cause::Gate) else {
            return trouble;
        };
        let rule = service.module.rule(BackupSection::NAME);
        let why = format!("{}; --waive {rule}=REASON goes on without a backup", trouble.why);
        StepError { why, ..trouble }.gate_as(Cause::Unsafe)
    }
}
