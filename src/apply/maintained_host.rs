//! A host in a maintenance: its record, and what all its steps share.

use super::events::EventKind;
use super::roll::{Halt, InstanceRoll};
use super::run::Run;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use crate::desired::{DesiredHost, Instance};
use crate::host::Op;
use crate::inventory::{MaintenanceRecord, MaintenanceStage};
use crate::model::HostName;
use crate::plan::{ActionKind, MaintenancePlan, MaintenanceWork, StepId};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// One run of `esapply maintain`.
pub(super) struct MaintenanceRun<'a> {
    pub(super) run: &'a Run<'a>,
    pub(super) plan: &'a MaintenancePlan,
}

/// A host that the maintenance has not finished.
pub(super) struct MaintainedHost<'a> {
    pub(super) maintenance: &'a MaintenanceRun<'a>,
    pub(super) host: Arc<DesiredHost>,
    pub(super) step: StepId,
    /// The rolls of its instances.
    pub(super) rolls: Vec<InstanceRoll<'a>>,
    stage: Mutex<MaintenanceStage>,
}

impl<'a> MaintenanceRun<'a> {
    pub(super) fn count_done(&self, steps: usize) {
        self.run.state().done_steps += steps;
    }

    /// The hosts that are left, by name.
    pub(super) async fn hosts(&'a self) -> Result<Vec<MaintainedHost<'a>>, Halt> {
        let run = self.run;
        let mut rolls: BTreeMap<&HostName, Vec<InstanceRoll<'a>>> = BTreeMap::new();
        for (step, roll) in
            run.plan.steps.iter().flat_map(|step| step.kind.rolls().iter().map(move |roll| (step, roll)))
        {
            let subject = EventSubject::Instance(roll.instance.clone());
            let instance = self.or_halt(&step.id, &subject, None, None, run.instance(&roll.instance)).await?;
            rolls.entry(&roll.instance.host).or_default().push(InstanceRoll { run, step, roll, instance, wave: None });
        }
        let mut hosts = Vec::new();
        for (name, stage) in &self.plan.hosts {
            let (step, subject) = (StepId(format!("maintain {name}")), EventSubject::Host(name.clone()));
            let host = self.or_halt(&step, &subject, None, None, run.desired_host(name)).await?;
            let (rolls, stage) = (rolls.remove(name).unwrap_or_default(), Mutex::new(stage.clone()));
            hosts.push(MaintainedHost { maintenance: self, host, step, rolls, stage });
        }
        Ok(hosts)
    }

    /// Turns a failure into the end of the run, with a report that says how the maintenance goes on.
    pub(super) async fn or_halt<T>(
        &self,
        step: &StepId,
        subject: &EventSubject,
        action: Option<ActionKind>,
        instance: Option<&Instance>,
        result: Result<T, StepError>,
    ) -> Result<T, Halt> {
        let trouble = match result {
            Ok(value) => return Ok(value),
            Err(StepError { cause: Cause::Halted, .. }) => return Err(Halt::Halted),
            Err(StepError { cause: Cause::Stale(_), why, .. }) => return Err(Halt::Stale(why)),
            Err(trouble) => trouble,
        };
        self.run.state().halting = true;
        let mut report = self.run.collect_report(step, subject, action, instance, &trouble).await;
        report.next = match &self.plan.request.work {
            Some(work) => format!("{}    # goes on where this run stopped", work.words()),
            None => {
                "esapply maintain --abandon    # again; `esapply stop` keeps an instance that can't start".to_owned()
            }
        };
        self.run.tell(EventKind::Failed { step: step.clone(), bundle: Box::new(report.clone()) }).await;
        Err(Halt::Failed(Box::new(report)))
    }
}

impl MaintainedHost<'_> {
    pub(super) fn name(&self) -> &HostName {
        &self.host.name
    }

    pub(super) fn subject(&self) -> EventSubject {
        EventSubject::Host(self.name().clone())
    }

    pub(super) fn stage(&self) -> MaintenanceStage {
        self.stage.lock().unwrap_or_else(PoisonError::into_inner).clone()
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

    pub(super) async fn compare_with_plan(&self) -> Result<(), Halt> {
        self.or_halt(None, self.maintenance.run.look(self.name()).await).await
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
        let words = plan.request.work.as_ref().map(MaintenanceWork::words).unwrap_or_default();
        let (number, by, since) = (plan.number, by.clone(), since.clone());
        let record = Some(MaintenanceRecord { number, words, by, since, stage: stage.clone() });
        let run = self.maintenance.run;
        let written = async {
            run.locks_held().await?;
            run.operate(&Op::RecordMaintenance { host: Arc::clone(&self.host), record }).await
        };
        self.or_halt(None, written.await).await?;
        *self.stage.lock().unwrap_or_else(PoisonError::into_inner) = stage;
        Ok(())
    }

    /// Removes the record of an abandoned maintenance.
    pub(super) async fn forget(&self) -> Result<(), Halt> {
        let op = Op::RecordMaintenance { host: Arc::clone(&self.host), record: None };
        self.recorded(ActionKind::Abandon, self.maintenance.run.operate(&op)).await?;
        self.maintenance.count_done(self.rolls.len() + 1);
        Ok(())
    }

    /// Does an action on the host between two records in its journal.
    pub(super) async fn recorded<T>(
        &self,
        action: ActionKind,
        work: impl Future<Output = Result<T, StepError>>,
    ) -> Result<T, Halt> {
        let result = self.maintenance.run.recorded(self.name(), &self.step, &self.subject(), action, work).await;
        self.or_halt(Some(action), result).await
    }

    pub(super) async fn or_halt<T>(&self, action: Option<ActionKind>, result: Result<T, StepError>) -> Result<T, Halt> {
        self.maintenance.or_halt(&self.step, &self.subject(), action, None, result).await
    }
}
