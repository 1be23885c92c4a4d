//! `esapply maintain`: locks the platform, records the maintenance on its hosts, and gives them their turns.

use super::dispatcher::end_of;
use super::maintained_host::{MaintainedHost, MaintenanceRun};
use super::maintenance_choice::next_hosts;
use super::maintenance_turn::MaintenanceTurn;
use super::outcome::ApplyOutcome;
use super::roll::Halt;
use super::run::Run;
use crate::plan::MaintenancePlan;
use futures::future::join_all;

impl Run<'_> {
    /// Maintains the hosts. Each of them counts as a step.
    pub(crate) async fn maintain(&self, plan: &MaintenancePlan) -> ApplyOutcome {
        let work = Box::pin(async { end_of(maintain_hosts(&MaintenanceRun { run: self, plan }).await) });
        self.execute(self.plan.steps.len() + plan.hosts.len(), plan.hosts.keys().cloned(), work).await
    }
}

async fn maintain_hosts(maintenance: &MaintenanceRun<'_>) -> Result<(), Halt> {
    let (run, request) = (maintenance.run, &maintenance.plan.request);
    let mut left = maintenance.hosts().await?;
    for_each(maintenance, &left, MaintainedHost::compare_with_plan).await?;
    for step in &run.plan.steps {
        run.note_faults(step).await;
    }
    for step in run.plan.steps.iter().filter(|step| step.kind.rolls().is_empty()) {
        run.step(step).await?;
        maintenance.count_done(1);
    }
    let Some(work) = &request.work else {
        let under_way: Vec<_> = left.iter().filter(|host| host.stage().is_under_way()).collect();
        MaintenanceTurn::new(maintenance, under_way).abandon().await?;
        return for_each(maintenance, &left, MaintainedHost::forget).await;
    };
    // All hosts know of it before the first one is done, so that the next run finds it unfinished.
    for_each(maintenance, &left, MaintainedHost::announce).await?;
    if let Some(first) = left.first() {
        let is_under_way = left.iter().any(|host| host.stage().is_under_way());
        first.or_halt(None, Box::pin(run.check_flow(&first.step, is_under_way)).await).await?;
    }
    let canaries = usize::try_from(run.platform.rollout.canary).unwrap_or(usize::MAX);
    let mut finished = maintenance.plan.done.len();
    while !left.is_empty() {
        let is_canary = finished < canaries;
        if request.canary_only && !is_canary && !left.iter().any(|host| host.stage().is_under_way()) {
            return Ok(());
        }
        if run.is_halting() {
            return Err(Halt::Halted);
        }
        let hosts = next_hosts(maintenance, &mut left, is_canary).await?;
        let rolls = hosts.iter().flat_map(|host| &host.rolls);
        run.state().flow.changed.extend(rolls.map(|roll| roll.instance.service.clone()));
        MaintenanceTurn::new(maintenance, hosts.iter().collect()).take(work, is_canary).await?;
        finished += hosts.len();
    }
    Ok(())
}

/// Does the same on all hosts, as many at a time as the options allow.
async fn for_each<'a>(
    maintenance: &MaintenanceRun<'_>,
    hosts: &[MaintainedHost<'a>],
    work: impl AsyncFn(&MaintainedHost<'a>) -> Result<(), Halt>,
) -> Result<(), Halt> {
    for some in hosts.chunks(maintenance.run.options.parallel.max(1)) {
        join_all(some.iter().map(|host| work(host))).await.into_iter().collect::<Result<(), Halt>>()?;
    }
    Ok(())
}
