//! `esapply maintain`: records the maintenance on its hosts, and gives them their turns.

mod choice;
mod host;
mod turn;
mod work;

use super::report::{EventKind, EventSubject, Halt, worst_of};
use super::roll::{Executor, InstanceRoll};
use super::run::Run;
use crate::model::HostName;
use crate::plan::{MaintenancePlan, StepId};
use futures::FutureExt as _;
use futures::future::join_all;
use host::MaintainedHost;
use std::collections::BTreeMap;
use std::sync::Mutex;
use turn::MaintenanceTurn;

/// One run of `esapply maintain`.
pub(crate) struct Maintenance<'a> {
    pub(crate) run: &'a Run<'a>,
    pub(crate) executor: &'a Executor<'a>,
    pub(crate) plan: &'a MaintenancePlan,
}

impl Maintenance<'_> {
    pub(crate) async fn do_all_turns(&self) -> Result<(), Halt> {
        let (Self { run, executor, plan }, hosts) = (self, self.hosts().await?);
        self.for_each(&hosts, async |host| host.site().or_halt(run.look(host.name()).await).await).await?;
        for step in &run.plan.steps {
            run.before_change(step, executor.health.note_faults(step).map(Ok)).await.map_err(|_| Halt::Halted)?;
        }
        for step in run.plan.steps.iter().filter(|step| step.kind.rolls().is_empty()) {
            executor.step(step).await?;
            run.state().done_steps += 1;
        }
        let mut left: Vec<&MaintainedHost<'_>> = hosts.iter().collect();
        let Some(all) = MaintenanceTurn::of(&left) else { return Ok(()) };
        let Some(work) = &plan.request.work else {
            all.under_way().abandon().await?;
            return self.for_each(&hosts, MaintainedHost::forget).await;
        };
        // All hosts know of it before the first one is done, so that the next run finds it unfinished.
        self.for_each(&hosts, MaintainedHost::announce).await?;
        let is_under_way = || !all.under_way().hosts.is_empty();
        if let Some(watch) = &executor.flow {
            all.site.or_halt(Box::pin(watch.check_before_turns(all.site.step, is_under_way())).await).await?;
        }
        let canaries = usize::try_from(run.platform.rollout.canary).unwrap_or(usize::MAX);
        while let Some(waiting) = MaintenanceTurn::of(&left) {
            let is_canary = plan.done.len() + hosts.len() - left.len() < canaries;
            if plan.request.canary_only && !is_canary && !is_under_way() {
                return Ok(());
            }
            if run.is_halting() {
                return Err(Halt::Halted);
            }
            let (turn, why) = waiting.choose(is_canary).await?;
            left.retain(|host| !turn.has(host));
            run.tell(EventKind::Turn { hosts: turn.hosts.iter().map(|host| host.name().clone()).collect(), why }).await;
            Box::pin(turn.take(work, is_canary)).await?;
        }
        Ok(())
    }

    /// The hosts that are left, by name.
    async fn hosts(&self) -> Result<Vec<MaintainedHost<'_>>, Halt> {
        let run = self.run;
        let mut rolls: BTreeMap<&HostName, Vec<InstanceRoll<'_>>> = BTreeMap::new();
        for (step, roll) in run.plan.rolls() {
            rolls.entry(&roll.instance.host).or_default().push(self.executor.instance_roll(step, roll).await?);
        }
        let mut hosts = Vec::new();
        for (name, stage) in &self.plan.hosts {
            let step = StepId(format!("maintain {name}"));
            let host = run.site(&step, EventSubject::Host(name.clone())).or_halt(run.desired_host(name)).await?;
            let (rolls, stage) = (rolls.remove(name).unwrap_or_default(), Mutex::new(stage.clone()));
            hosts.push(MaintainedHost { maintenance: self, host, step, rolls, stage });
        }
        Ok(hosts)
    }

    /// Does the same on all hosts, as many at a time as the options allow.
    async fn for_each<H>(&self, hosts: &[H], work: impl AsyncFn(&H) -> Result<(), Halt>) -> Result<(), Halt> {
        for some in hosts.chunks(self.run.options.parallel.max(1)) {
            worst_of(join_all(some.iter().map(|host| work(host))).await)?;
        }
        Ok(())
    }
}
