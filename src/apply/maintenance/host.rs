//! A host in a maintenance: its record, and what all its steps share.

use super::Maintenance;
use crate::apply::report::{EventSubject, Halt};
use crate::apply::roll::InstanceRoll;
use crate::apply::run::{StepSite, locked};
use crate::desired::DesiredHost;
use crate::host::Op;
use crate::inventory::{MaintenanceRecord, MaintenanceStage};
use crate::model::HostName;
use crate::plan::{ActionKind, MaintenanceWork, StepId};
use std::sync::{Arc, Mutex};

/// A host that the maintenance has not finished.
pub(super) struct MaintainedHost<'a> {
    pub(super) maintenance: &'a Maintenance<'a>,
    pub(super) host: Arc<DesiredHost>,
    pub(super) step: StepId,
    /// The rolls of its instances.
    pub(super) rolls: Vec<InstanceRoll<'a>>,
    pub(super) stage: Mutex<MaintenanceStage>,
}

impl MaintainedHost<'_> {
    pub(super) fn name(&self) -> &HostName {
        &self.host.name
    }

    pub(super) fn subject(&self) -> EventSubject {
        EventSubject::Host(self.name().clone())
    }

    pub(super) fn stage(&self) -> MaintenanceStage {
        locked(&self.stage).clone()
    }

    /// The boot id when the plan was made.
    pub(super) fn observed_boot_id(&self) -> &str {
        self.maintenance.run.observed(self.name()).map_or("", |seen| &seen.boot_id)
    }

    /// Whether the command or the reboot is still to come, so that its instances have to be down.
    pub(super) fn has_work_left(&self, work: &MaintenanceWork) -> bool {
        match self.stage() {
            MaintenanceStage::Waiting | MaintenanceStage::Begun => true,
            MaintenanceStage::Patched { boot_id } => work.reboot && boot_id == self.observed_boot_id(),
            MaintenanceStage::Done => false,
        }
    }

    /// Records that the host waits for its turn, unless it knows of the maintenance already.
    pub(super) async fn announce(&self) -> Result<(), Halt> {
        let record = self.maintenance.run.observed(self.name()).and_then(|seen| seen.maintenance.as_ref());
        if record.is_some_and(|record| record.stage != MaintenanceStage::Done) {
            return Ok(());
        }
        self.reach(MaintenanceStage::Waiting).await
    }

    /// Records a stage on the host.
    pub(super) async fn reach(&self, stage: MaintenanceStage) -> Result<(), Halt> {
        let (claim, plan) = (&self.maintenance.run.options.claim, self.maintenance.plan);
        let (by, since) = plan.continued.as_ref().map_or((&claim.who, &claim.since), |begun| (&begun.by, &begun.since));
        let words = plan.request.work.as_ref().map_or_default(MaintenanceWork::words);
        let (number, by, since) = (plan.number, by.clone(), since.clone());
        let record = Some(MaintenanceRecord { number, words, by, since, stage: stage.clone() });
        let run = self.maintenance.run;
        let written = async {
            run.locks_held().await?;
            run.operate(&Op::RecordMaintenance { host: Arc::clone(&self.host), record }).await
        };
        self.site().or_halt(written.await).await?;
        *locked(&self.stage) = stage;
        Ok(())
    }

    /// Removes the record of an abandoned maintenance.
    pub(super) async fn forget(&self) -> Result<(), Halt> {
        let op = Op::RecordMaintenance { host: Arc::clone(&self.host), record: None };
        self.site().act(ActionKind::Abandon, self.maintenance.run.operate(&op)).await?;
        self.maintenance.run.state().done_steps += self.rolls.len() + 1;
        Ok(())
    }

    pub(super) fn site(&self) -> StepSite<'_> {
        self.maintenance.run.site(&self.step, self.subject())
    }
}
