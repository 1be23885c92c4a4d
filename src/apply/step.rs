//! One step of a plan, turned into operations on hosts and questions to services.

use super::events::EventKind;
use super::failure_report::FailureReport;
use super::mutation::Mutation;
use super::next_instance::PickStep;
use super::roll::Halt;
use super::run::Run;
use super::settings::SettingAccess;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use super::wait::{EarlyEnd, Wait};
use crate::desired::{Instance, Software};
use crate::host::{AwaitedWork, Op, Question};
use crate::inventory::DestroyRecord;
use crate::model::{HostName, InstanceId, Name, ServiceName};
use crate::plan::{ActionKind, GateKind, Step, StepKind};
use std::sync::Arc;
use std::time::Duration;

impl Run<'_> {
    /// Does one step.
    pub(crate) async fn step(&self, step: &Step) -> Result<(), Halt> {
        let Some(subject) = subject(step) else { return Ok(()) };
        let began = tokio::time::Instant::now();
        self.tell(EventKind::StepBegan { step: step.id.clone(), subject: subject.clone() }).await;
        self.note_faults(step).await;
        let prepared = async {
            self.check_flow_before(step).await?;
            self.setting_canary(step).await
        };
        let setting_canary = match Box::pin(prepared).await {
            Ok(canary) => canary,
            Err(trouble) => return Err(self.halt(step, &subject, None, None, trouble).await),
        };
        match &step.kind {
            StepKind::Roll(roll) => Box::pin(self.roll(step, roll)).await?,
            StepKind::PickNext { candidates, rule, budget, take, except, together } => {
                let (except, together) = (except.as_ref(), together.as_ref());
                let pick = PickStep { candidates, rule: *rule, budget: *budget, take: *take, except, together };
                Box::pin(self.pick_next(step, &pick)).await?;
            }
            _ => {
                if let Err(trouble) = self.single_action(step, &subject).await {
                    return Err(self.halt(step, &subject, None, None, trouble).await);
                }
            }
        }
        if let Some(canary) = setting_canary {
            Box::pin(canary.soak()).await?;
        }
        self.tell(EventKind::StepEnded { step: step.id.clone(), subject, took: began.elapsed() }).await;
        Ok(())
    }

    /// Does a step that is one action. Every kind of step does its work here, or fails.
    async fn single_action(&self, step: &Step, subject: &EventSubject) -> Result<(), StepError> {
        let misplaced = || StepError::new(Cause::Plan, "the step is not a single action");
        let action = step.kind.single_action().ok_or_else(misplaced)?;
        let journal_host = self.journal_host(step)?;
        let op = match &step.kind {
            StepKind::Barrier | StepKind::Roll(_) | StepKind::PickNext { .. } => return Err(misplaced()),
            StepKind::Undo { host, record, service, setting } => {
                self.look(host).await?;
                let work = self.undo_left(&step.id, host, record, service, setting);
                return self.recorded(host, &step.id, subject, action, work).await;
            }
            StepKind::Repair { service, instance, setting, value } => {
                let (instance, ends) = (instance.as_ref(), EarlyEnd::AtInterrupt);
                let work = SettingAccess { instance, ends, ..self.setting(&step.id, service, setting) }.write(value);
                return self.recorded(&journal_host, &step.id, subject, action, work).await;
            }
            StepKind::Gate { service, gate, members, within } => {
                let work = self.gate(step, service, *gate, members, *within);
                return self.recorded(&journal_host, &step.id, subject, action, work).await;
            }
            StepKind::Before { service, rules, members, within } => {
                let work = self.check_before_phase(step, service, rules, members, *within);
                return self.recorded(&journal_host, &step.id, subject, action, work).await;
            }
            StepKind::Backup { service, within } => {
                let work = self.back_up(&step.id, service, *within);
                return self.recorded(&journal_host, &step.id, subject, action, work).await;
            }
            StepKind::Certify { instance, source, installs } => {
                self.look(&instance.host).await?;
                let declared = self.instance_of(step, instance)?;
                let work = self.certify(&declared, *source, *installs);
                return self.recorded(&instance.host, &step.id, subject, action, work).await;
            }
            StepKind::Prepare { host, debris } => {
                let instances = self.instances_on(host);
                Op::Prepare { host: self.desired_host(host)?, instances, debris: debris.clone() }
            }
            StepKind::Fetch { host, folder } => {
                Op::Fetch { host: self.desired_host(host)?, software: self.software(host, folder)? }
            }
            StepKind::Assemble { host, folder } => {
                Op::Assemble { host: self.desired_host(host)?, software: self.software(host, folder)? }
            }
            StepKind::Render { instance, generation } => {
                let instance = self.instance_of(step, instance)?;
                if instance.content_generation != *generation {
                    return Err(StepError::new(Cause::Plan, "the plan was made from another cluster.kdl"));
                }
                Op::Render { host: self.desired_host(&instance.id.host)?, instance }
            }
            StepKind::Supervise { host } => Op::Supervise { host: self.desired_host(host)? },
            StepKind::Provide { host, keep, set } => {
                Op::Provide { host: self.desired_host(host)?, keep: keep.clone(), set: set.clone() }
            }
            StepKind::Install { host, packages } => {
                Op::Install { host: self.desired_host(host)?, packages: packages.clone() }
            }
            StepKind::Describe { host } => {
                let description = self.platform.description.clone();
                let description = description
                    .ok_or_else(|| StepError::new(Cause::Plan, "the files of the platform are not known here"))?;
                Op::Describe { host: self.desired_host(host)?, description }
            }
            StepKind::Retire { host } => Op::Retire { host: self.desired_host(host)? },
            StepKind::Collect { host } => {
                let host = self.desired_host(host)?;
                let keep = host.software.keys().cloned().collect();
                Op::Collect { host, keep }
            }
            StepKind::Purge { host, role } => Op::Purge { host: self.desired_host(host)?, role: role.clone() },
            StepKind::BeginDestroy { host, purge_data } => {
                let (by, since) = (self.options.claim.who.clone(), self.options.claim.since.clone());
                let record = Some(DestroyRecord { by, since, purge_data: *purge_data });
                Op::RecordDestroy { host: self.desired_host(host)?, record }
            }
            StepKind::CancelDestroy { host } => Op::RecordDestroy { host: self.desired_host(host)?, record: None },
            StepKind::Destroy { host, purge_data, folders } => {
                let (purge_data, folders, roles) = (*purge_data, folders.clone(), self.roles_on(host));
                Op::Destroy { host: self.desired_host(host)?, roles, purge_data, folders }
            }
        };
        let host = &op.host().name;
        self.look(host).await?;
        if let Op::Destroy { purge_data: true, .. } = op {
            return self.recorded(host, &step.id, subject, action, self.destroy_with_journal(&op)).await;
        }
        self.recorded(host, &step.id, subject, action, self.operate(&op)).await
    }

    /// Waits until the rules hold that a module has before a phase. A rule without an answer does not hold.
    async fn check_before_phase(
        &self,
        step: &Step,
        service: &ServiceName,
        rules: &[Name],
        members: &[InstanceId],
        within: Duration,
    ) -> Result<(), StepError> {
        if self.mutated(Mutation::BeforeIgnored) {
            return Ok(());
        }
        let phase =
            step.phase.as_ref().ok_or_else(|| StepError::new(Cause::Plan, "the step does not name its phase"))?;
        for rule in rules {
            let condition = format!("ready for phase {phase} (rule {rule})");
            let wait = Wait::new(&step.id, EventSubject::Service(service.clone()), &condition, within);
            let wait = Wait { work: vec![AwaitedWork::Recovery(service.clone())], ..wait };
            let (service, phase, rule) = (service.clone(), phase.clone(), rule.clone());
            let question = Question::Before { service, phase, rule, members: members.to_vec() };
            self.wait(&wait, &question).await.map_err(|trouble| trouble.gate_as(Cause::Unsafe))?;
        }
        Ok(())
    }

    async fn gate(
        &self,
        step: &Step,
        service: &ServiceName,
        gate: GateKind,
        members: &[InstanceId],
        within: Duration,
    ) -> Result<(), StepError> {
        if gate == GateKind::Healthy && self.postpones_health(service) {
            return Ok(());
        }
        let wait = Wait::new(&step.id, EventSubject::Service(service.clone()), gate.action().name(), within);
        let work = if gate == GateKind::Healthy { AwaitedWork::Recovery } else { AwaitedWork::Convergence };
        let wait = Wait { twice: self.wants_twice(service, gate), ..wait.for_work(work(service.clone())) };
        let unhealthy = self.unhealthy_until_later_step(service);
        let question = Question::Service { service: service.clone(), gate, members: members.to_vec(), unhealthy };
        self.wait(&wait, &question).await?;
        match gate {
            GateKind::Healthy => Box::pin(self.await_carried_heartbeats(step, service, members)).await?,
            GateKind::Converged => self.tell_remaining_faults(service).await,
        }
        Ok(())
    }

    fn software(&self, host: &HostName, folder: &str) -> Result<Arc<Software>, StepError> {
        let software = self.platform.hosts.get(host).and_then(|host| host.software.get(folder)).cloned();
        software.ok_or_else(|| StepError::new(Cause::Plan, format!("no instance on {host} uses {folder}")))
    }

    /// Collects what is known about a failure, and stops the run from disturbing anything else.
    pub(crate) async fn failure(
        &self,
        step: &Step,
        subject: &EventSubject,
        action: Option<ActionKind>,
        instance: Option<&Instance>,
        trouble: &StepError,
    ) -> FailureReport {
        self.state().halting = true;
        let mut report = self.collect_report(&step.id, subject, action, instance, trouble).await;
        if let Some(purge_data) = self.plan.destroys() {
            let command = if purge_data { "esapply destroy --purge-data" } else { "esapply destroy" };
            report.next = format!("{command}    # goes on where this run stopped");
        }
        self.tell(EventKind::Failed { step: step.id.clone(), bundle: Box::new(report.clone()) }).await;
        report
    }

    /// What a failure means for the run, where nothing has to be rolled back.
    pub(crate) async fn halt(
        &self,
        step: &Step,
        subject: &EventSubject,
        action: Option<ActionKind>,
        instance: Option<&Instance>,
        trouble: StepError,
    ) -> Halt {
        match trouble.cause {
            Cause::Halted => Halt::Halted,
            Cause::Stale(_) => {
                self.state().halting = true;
                Halt::Stale(trouble.why)
            }
            _ => Halt::Failed(Box::new(self.failure(step, subject, action, instance, &trouble).await)),
        }
    }
}

/// The host, instance or service that a step is about; a barrier has none.
pub(super) fn subject(step: &Step) -> Option<EventSubject> {
    match &step.kind {
        StepKind::Prepare { host, .. }
        | StepKind::Fetch { host, .. }
        | StepKind::Assemble { host, .. }
        | StepKind::Supervise { host }
        | StepKind::Install { host, .. }
        | StepKind::Provide { host, .. }
        | StepKind::Retire { host }
        | StepKind::Describe { host }
        | StepKind::Undo { host, .. }
        | StepKind::Purge { host, .. }
        | StepKind::BeginDestroy { host, .. }
        | StepKind::CancelDestroy { host }
        | StepKind::Destroy { host, .. }
        | StepKind::Collect { host } => Some(EventSubject::Host(host.clone())),
        StepKind::Barrier => None,
        StepKind::Render { instance, .. } | StepKind::Certify { instance, .. } => {
            Some(EventSubject::Instance(instance.clone()))
        }
        StepKind::Roll(roll) => Some(EventSubject::Instance(roll.instance.clone())),
        StepKind::PickNext { candidates, .. } => {
            candidates.first().map(|roll| EventSubject::Service(roll.service.clone()))
        }
        StepKind::Repair { service, .. }
        | StepKind::Gate { service, .. }
        | StepKind::Backup { service, .. }
        | StepKind::Before { service, .. } => Some(EventSubject::Service(service.clone())),
    }
}
