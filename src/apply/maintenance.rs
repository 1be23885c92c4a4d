//! `esapply maintain`: locks the platform, records the maintenance on its hosts, and gives them their turns.

use super::events::EventKind;
use super::maintained_host::{MaintainedHost, MaintenanceRun};
use super::maintenance_choice::next_hosts;
use super::maintenance_turn::MaintenanceTurn;
use super::outcome::{ApplyOutcome, RunEnd};
use super::roll::Halt;
use super::run::Run;
use crate::plan::MaintenancePlan;
use futures::future::join_all;
use std::collections::BTreeSet;

impl Run<'_> {
    /// Locks the hosts, maintains them, and records how the run ended. Each host counts as a step.
    pub(crate) async fn maintain(&self, maintenance: &MaintenancePlan) -> ApplyOutcome {
        let steps = self.plan.steps.len() + maintenance.hosts.len();
        let hosts: BTreeSet<_> = self.hosts_of_plan().into_iter().chain(maintenance.hosts.keys().cloned()).collect();
        let locked = hosts.iter().cloned().chain(self.hosts_of_jobs()).collect();
        if let Err(end) = self.lock_all(&locked).await {
            return ApplyOutcome::new(end, 0, steps);
        }
        self.tell(EventKind::Began { run: self.options.run.clone(), steps, hosts: hosts.into_iter().collect() }).await;
        Box::pin(self.begin_heartbeat_count()).await;
        let maintenance = MaintenanceRun::new(self, maintenance);
        let ended = tokio::select! {
            biased;
            () = self.tell_interruptions() => Err(Halt::Halted),
            ended = self.extending_silences(Box::pin(maintain_hosts(&maintenance))) => ended,
        };
        let end = match ended {
            Ok(()) => RunEnd::Done,
            Err(Halt::Failed(bundle)) => RunEnd::Failed { bundle },
            Err(Halt::Stale(why)) => RunEnd::Stale { why },
            Err(Halt::Halted) => RunEnd::Interrupted,
        };
        let mut outcome = ApplyOutcome::new(end, maintenance.done_steps(), steps);
        if !self.cancel.is_forced() {
            self.end_all_silences(outcome.end == RunEnd::Done).await;
            outcome.heartbeats = Box::pin(self.report_heartbeats(&outcome.end)).await;
            self.close_journals(&outcome).await;
        }
        outcome
    }

    /// Returns at the second interruption.
    async fn tell_interruptions(&self) {
        self.cancel.requested().await;
        self.tell(EventKind::Interrupting { forced: false }).await;
        self.cancel.forced().await;
        self.tell(EventKind::Interrupting { forced: true }).await;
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
        first.or_halt(None, Box::pin(run.check_flow(&first.step)).await).await?;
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
