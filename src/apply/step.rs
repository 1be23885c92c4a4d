//! One step of a plan, turned into operations on hosts and questions to services.

use super::flow::SettingCanary;
use super::report::{Cause, EventKind, EventSubject, Halt, StepError};
use super::roll::{Executor, PickStep};
use super::run::{EarlyEnd, Mutation, StepSite, Wait};
use super::settings::SettingAccess;
use crate::desired::Software;
use crate::host::{AwaitedWork, Op, Question};
use crate::inventory::DestroyRecord;
use crate::model::{HostName, InstanceId, Name, ServiceName};
use crate::plan::{GateKind, Step, StepKind};
use futures::FutureExt as _;
use std::sync::Arc;
use std::time::Duration;

impl Executor<'_> {
    /// Does one step.
    pub(crate) async fn step(&self, step: &Step) -> Result<(), Halt> {
        let Some(subject) = EventSubject::of(step) else { return Ok(()) };
        let (site, began) = (&self.run.site(&step.id, subject.clone()), tokio::time::Instant::now());
        self.run.tell(EventKind::StepBegan { step: step.id.clone(), subject }).await;
        site.or_halt(self.run.before_change(step, self.health.note_faults(step).map(Ok)).await).await?;
        if let Some(watch) = &self.flow {
            site.or_halt(Box::pin(watch.check_before(step)).await).await?;
        }
        let watch = self.flow.as_ref().filter(|watch| !watch.is_waived());
        let canary = |setting| SettingCanary { watch, undo_log: &self.undo_log, site, setting };
        match &step.kind {
            StepKind::Roll(roll) => Box::pin(self.roll(step, roll, None)).await?,
            StepKind::PickNext { candidates, rule, budget, take, except, together } => {
                let (except, together) = (except.as_ref(), together.as_ref());
                let pick = PickStep { candidates, rule: *rule, budget: *budget, take: *take, except, together };
                Box::pin(self.pick_next(step, &pick)).await?;
            }
            StepKind::Repair { service, instance, setting, value } => {
                let (instance, ends) = (instance.as_ref(), EarlyEnd::AtInterrupt);
                let setting = SettingAccess { instance, ends, ..self.run.setting(&step.id, service, setting) };
                Box::pin(canary(setting).write(step, value)).await?;
            }
            StepKind::Undo { host, record, service, setting, on_trial: true } => {
                let instance = self.run.observed(host).and_then(|seen| seen.undo.get(record)?.owner());
                let setting = SettingAccess { instance, ..self.run.setting(&step.id, service, setting) };
                Box::pin(canary(setting).end_trials()).await?;
            }
            _ => {
                let done = Box::pin(self.single_action(step, site)).await;
                site.or_halt(done.map_err(|trouble| StepError { action: None, ..trouble })).await?;
            }
        }
        site.tell_end(began.elapsed()).await;
        Ok(())
    }

    /// Does a step that is one action. A host is compared with the plan first.
    async fn single_action(&self, step: &Step, site: &StepSite<'_>) -> Result<(), StepError> {
        if let EventSubject::Host(host) | EventSubject::Instance(InstanceId { host, .. }) = &site.subject {
            self.run.before_change(step, self.run.look(host)).await?;
        }
        site.recorded(step.kind.single_action().ok_or_else(misplaced)?, self.do_single_action(step)).await
    }

    /// Every kind of step does its work here, or fails.
    async fn do_single_action(&self, step: &Step) -> Result<(), StepError> {
        let run = self.run;
        let op = match &step.kind {
            StepKind::Barrier | StepKind::Roll(_) | StepKind::PickNext { .. } | StepKind::Repair { .. } => {
                return Err(misplaced());
            }
            StepKind::Undo { host, record, .. } => {
                // The hooks of an earlier step may have put it back.
                let left = self.undo_log.find(|undo| undo.host == *host && undo.name == *record).pop();
                return if let Some(undo) = left { self.undo_log.put_back(&step.id, &undo).await } else { Ok(()) };
            }
            StepKind::Gate { service, gate, members, within } => {
                return self.gate(step, service, *gate, members, *within).await;
            }
            StepKind::Before { service, rules, members, within } => {
                return self.check_before_phase(step, service, rules, members, *within).await;
            }
            StepKind::Backup { service, within } => return self.run.back_up(&step.id, service, *within).await,
            StepKind::TryPaths { instances } => return Box::pin(run.try_paths(instances)).await,
            StepKind::Certify { instance, source, installs } => {
                return self.certify(&run.instance_of(step, instance)?, *source, *installs).await;
            }
            StepKind::Prepare { host, debris } => {
                Op::Prepare { host: run.desired_host(host)?, instances: run.instances_on(host), debris: debris.clone() }
            }
            StepKind::Fetch { host, folder } => {
                Op::Fetch { host: run.desired_host(host)?, software: self.software(host, folder)? }
            }
            StepKind::Assemble { host, folder } => {
                Op::Assemble { host: run.desired_host(host)?, software: self.software(host, folder)? }
            }
            StepKind::Render { instance, generation } => {
                let instance = self.run.instance_of(step, instance)?;
                if instance.content_generation != *generation {
                    return Err(StepError::new(Cause::Plan, "the plan was made from another cluster.kdl"));
                }
                Op::Render { host: run.desired_host(&instance.id.host)?, instance }
            }
            StepKind::Supervise { host } => Op::Supervise { host: run.desired_host(host)? },
            StepKind::Provide { host, keep, set } => {
                Op::Provide { host: run.desired_host(host)?, keep: keep.clone(), set: set.clone() }
            }
            StepKind::Install { host, packages } => {
                Op::Install { host: run.desired_host(host)?, packages: packages.clone() }
            }
            StepKind::Describe { host } => {
                let unknown = || StepError::new(Cause::Plan, "the files of the platform are not known here");
                let description = run.platform.description.clone().ok_or_else(unknown)?;
                Op::Describe { host: run.desired_host(host)?, description }
            }
            StepKind::Retire { host } => Op::Retire { host: run.desired_host(host)? },
            StepKind::Collect { host } => {
                let host = run.desired_host(host)?;
                let keep = host.software.keys().cloned().collect();
                Op::Collect { host, keep }
            }
            StepKind::Purge { host, role } => Op::Purge { host: run.desired_host(host)?, role: role.clone() },
            StepKind::BeginDestroy { host, purge_data } => {
                let (by, since) = (self.run.options.claim.who.clone(), self.run.options.claim.since.clone());
                let record = Some(DestroyRecord { by, since, purge_data: *purge_data });
                Op::RecordDestroy { host: run.desired_host(host)?, record }
            }
            StepKind::CancelDestroy { host } => Op::RecordDestroy { host: run.desired_host(host)?, record: None },
            StepKind::Destroy { host, purge_data, folders } => {
                let (purge_data, folders, roles) = (*purge_data, folders.clone(), self.run.roles_on(host));
                Op::Destroy { host: run.desired_host(host)?, roles, purge_data, folders }
            }
        };
        run.operate(&op).await?;
        // The journal is deleted with everything else.
        if let Op::Destroy { host, purge_data: true, .. } = op {
            run.state().without_journal.insert(host.name.clone());
        }
        Ok(())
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
        if self.run.mutated(Mutation::BeforeIgnored) {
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
            self.run.wait(&wait, &question).await.map_err(|trouble| trouble.gate_as(Cause::Unsafe))?;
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
        if gate == GateKind::Healthy && self.health.postpones_health(service) {
            return Ok(());
        }
        let wait = Wait::new(&step.id, EventSubject::Service(service.clone()), gate.action().name(), within);
        let work = if gate == GateKind::Healthy { AwaitedWork::Recovery } else { AwaitedWork::Convergence };
        let wait = Wait { twice: self.run.wants_twice(service, gate), ..wait.for_work(work(service.clone())) };
        let unhealthy = self.health.unhealthy_until_later_step(service);
        let question = Question::Service { service: service.clone(), gate, members: members.to_vec(), unhealthy };
        self.run.wait(&wait, &question).await?;
        if gate == GateKind::Converged {
            self.health.tell_remaining_faults(service).await;
        } else if let Some(watch) = self.flow.as_ref().filter(|_| self.run.plan.heartbeat_gate(step).is_some())
            && let Some(carried) = watch.gate_of_carriers(wait.subject, members)
        {
            Box::pin(watch.pass(&step.id, &carried)).await?;
        }
        Ok(())
    }

    fn software(&self, host: &HostName, folder: &str) -> Result<Arc<Software>, StepError> {
        let software = self.run.platform.hosts.get(host).and_then(|host| host.software.get(folder)).cloned();
        software.ok_or_else(|| StepError::new(Cause::Plan, format!("no instance on {host} uses {folder}")))
    }
}

fn misplaced() -> StepError {
    StepError::new(Cause::Plan, "the step is not a single action")
}
