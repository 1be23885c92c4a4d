//! The turn of some hosts in a maintenance: a wave of all their instances, with the work between its stops and its starts.
//!
//! Every part can be repeated, so a turn continues a lost one by going through all of them.

use super::Maintenance;
use super::host::MaintainedHost;
use super::work::{CommandOutput, WorkEnd};
use crate::apply::report::{EventSubject, Halt, worst_of};
use crate::apply::roll::{InstanceRoll, RollWave, Scrutiny};
use crate::apply::run::StepSite;
use crate::inventory::{Hold, MaintenanceStage, ProcessObservation};
use crate::model::InstanceId;
use crate::plan::{Action, ActionKind, MaintenanceWork};
use futures::future::join_all;
use std::collections::BTreeSet;
use tokio::time::Instant;

/// Hosts that are maintained at the same time.
pub(super) struct MaintenanceTurn<'t> {
    maintenance: &'t Maintenance<'t>,
    /// That of its first host.
    pub(super) site: StepSite<'t>,
    pub(super) hosts: Vec<&'t MaintainedHost<'t>>,
}

impl<'t> MaintenanceTurn<'t> {
    /// `None` without hosts.
    pub(super) fn of(hosts: &[&'t MaintainedHost<'t>]) -> Option<Self> {
        hosts.first().map(|first| Self { maintenance: first.maintenance, site: first.site(), hosts: hosts.to_vec() })
    }

    /// Does the whole turn. However it ends, the instances come back on every host that can run them.
    pub(super) async fn take(&self, work: &MaintenanceWork, is_canary: bool) -> Result<(), Halt> {
        let began = Instant::now();
        if let Some(watch) = &self.maintenance.executor.flow {
            self.wave().rolls.iter().for_each(|roll| watch.note_change(&roll.instance.service));
        }
        if let Err(halt) = self.stop_instances(work).await {
            let begun = self.under_way();
            if begun.hosts.is_empty() {
                return Err(halt);
            }
            return Err(begun.wind_up(halt, begun.start_instances().await.is_ok(), &[]).await);
        }
        let ends = join_all(self.hosts.iter().map(|host| host.work(work))).await;
        let ended = || self.hosts.iter().copied().zip(&ends);
        let away: Vec<_> = ended().filter(|(_, end)| matches!(end, WorkEnd::Away(_))).map(|(host, _)| host).collect();
        let present = self.only(|host| !self.with(&away).has(host));
        let mut came_back = present.start_instances().await;
        // A service is not healthy without the instances of a host that is away.
        if came_back.is_ok() && away.is_empty() {
            came_back = self.await_health().await;
            // After a failure the run halts, which would end these waits. The host must still get its record.
            if came_back.is_ok() && ends.iter().all(|end| matches!(end, WorkEnd::Done)) {
                came_back = self.await_proof(is_canary).await;
            }
            for (host, end) in ended().filter(|_| came_back.is_ok()) {
                self.finish(host, end, began).await?;
            }
        }
        let has_come_back = came_back.is_ok();
        let results = ends.into_iter().map(|end| match end {
            WorkEnd::Done => Ok(()),
            WorkEnd::CommandFailed(halt) | WorkEnd::Failed(halt) | WorkEnd::Away(halt) => Err(halt),
        });
        let Err(halt) = worst_of(results.chain([came_back])) else { return Ok(()) };
        Err(present.wind_up(halt, has_come_back, &away).await)
    }

    /// Brings the instances back without the rest of the work. A command that runs is waited for.
    pub(super) async fn abandon(&self) -> Result<(), Halt> {
        for host in self.hosts.iter().filter(|host| host.stage() == MaintenanceStage::Begun) {
            let ended = host.follow_command(&mut CommandOutput::default()).await;
            host.site().or_halt(ended.map_err(|trouble| trouble.during(ActionKind::Command))).await?;
        }
        let Err(halt) = self.start_instances().await else { return Ok(()) };
        Err(self.wind_up(halt, false, &[]).await)
    }

    /// Stops all instances that run, clients before their services, after all of them were found safe to stop.
    async fn stop_instances(&self, work: &MaintenanceWork) -> Result<(), Halt> {
        let working = self.only(|host| host.has_work_left(work));
        let mut running = working.running().await?;
        // A lost run has stopped a part of a service. Its rules would never allow the rest, and its judgement is old.
        for of_service in self.wave().by_service() {
            let runs = of_service.rolls.iter().any(|roll| running.contains(&roll.instance.id));
            if runs && of_service.rolls.iter().any(|roll| roll.is_held_for_maintenance()) {
                self.start_service(&of_service).await?;
                running = working.running().await?;
            }
        }
        let runs = |roll: &InstanceRoll<'_>| running.contains(&roll.instance.id);
        working.wave().only(runs).await_safe().await?;
        for host in working.hosts.iter().filter(|host| host.stage() == MaintenanceStage::Waiting) {
            host.reach(MaintenanceStage::Begun).await?;
        }
        // Before the first stop, which may be that of the service that sends the alerts.
        let silences = &self.maintenance.executor.silences;
        join_all(working.silenced(work.reboot).into_iter().map(|subject| silences.begin(subject))).await;
        let mut has_stopped_others = false;
        for of_service in working.wave().by_service().iter().rev() {
            let stopping = of_service.only(runs);
            if has_stopped_others {
                // These stops may have taken minutes.
                stopping.await_safe().await?;
            }
            has_stopped_others |= !stopping.rolls.is_empty();
            self.site.or_halt(stopping.prepare_stops(Scrutiny::Rules).await).await?;
            // An instance that does not run is stopped, too: its supervisor may be about to start it.
            for tier in self.by_tier(&of_service.only(|roll| !roll.stays_stopped())).iter().rev() {
                tier.do_actions(|action| action.holds_stopped() || action.is_stop()).await?;
            }
        }
        Ok(())
    }

    /// Starts services before their clients. A service that fails does not keep the others down.
    async fn start_instances(&self) -> Result<(), Halt> {
        let mut results = join_all(self.hosts.iter().map(|host| host.start_supervisor())).await;
        for of_service in self.wave().by_service() {
            results.push(self.start_service(&of_service).await);
        }
        worst_of(results)
    }

    /// Starts all tiers before it waits for any: they may need each other.
    async fn start_service(&self, wave: &RollWave<'t>) -> Result<(), Halt> {
        for tier in self.by_tier(wave) {
            tier.do_actions(|action| action.ends_stopped_hold() || action.is_start()).await?;
        }
        wave.do_actions(|action| matches!(action, Action::AwaitReady { .. })).await?;
        wave.do_actions(|action| *action == Action::AfterReady).await
    }

    async fn await_health(&self) -> Result<(), Halt> {
        self.wave().do_actions(|action| matches!(action, Action::AwaitHealthy { .. })).await?;
        join_all(self.silenced(true).iter().map(|subject| self.maintenance.executor.silences.end(subject, true))).await;
        Ok(())
    }

    /// A canary soaks, and waits once for the heartbeats of all hosts. Later turns wait for those that their instances carry.
    async fn await_proof(&self, is_canary: bool) -> Result<(), Halt> {
        let (wave, is_soak) = (self.wave(), |action: &Action| matches!(action, Action::Soak { .. }));
        let soaking = wave.only(|roll| is_canary && roll.roll.has(is_soak));
        soaking.do_actions(is_soak).await?;
        // A soak that is interrupted does not count: the next run watches the canary again.
        if is_canary && self.site.run.is_halting() {
            return Err(Halt::Halted);
        }
        match soaking.rolls.first() {
            Some(canary) => canary.site().or_halt(canary.await_heartbeats(true).await).await,
            None => wave.each(async |roll| roll.await_heartbeats(false).await).await,
        }
    }

    /// Records how the turn has ended for a host whose services are healthy again.
    async fn finish(&self, host: &MaintainedHost<'_>, end: &WorkEnd, began: Instant) -> Result<(), Halt> {
        match end {
            WorkEnd::Done => host.reach(MaintenanceStage::Done).await?,
            WorkEnd::CommandFailed(_) => return host.reach(MaintenanceStage::Waiting).await,
            WorkEnd::Failed(_) | WorkEnd::Away(_) => return Ok(()),
        }
        for site in host.rolls.iter().map(InstanceRoll::site).chain([host.site()]) {
            self.site.run.state().done_steps += 1;
            site.tell_end(began.elapsed()).await;
        }
        Ok(())
    }

    /// Puts back the settings of a turn that has ended early, and adds to its report how the hosts were left.
    async fn wind_up(&self, halt: Halt, came_back: bool, away: &[&MaintainedHost<'_>]) -> Halt {
        if self.site.run.locks_held().await.is_ok() {
            self.wave().put_back_settings().await;
            self.put_back_without(away).await;
        }
        let state = if came_back { "run again" } else { "were left as they are" };
        let present = (!self.hosts.is_empty()).then(|| format!("the instances of {} {state}", names(&self.hosts)));
        let away = (!away.is_empty()).then(|| format!("the instances of {} stay stopped", names(away)));
        let parts: Vec<String> = present.into_iter().chain(away).collect();
        halt.amended(|report| report.then = format!("{}; no other host was begun", parts.join(", and ")))
    }

    /// Settings for the time of a restart may keep a service from replacing a lost host. Their records stay, because they
    /// may be on that host.
    async fn put_back_without(&self, away: &[&MaintainedHost<'_>]) {
        let undo_log = &self.maintenance.executor.undo_log;
        let services: BTreeSet<_> = away.iter().flat_map(|host| &host.rolls).map(|one| &one.roll.service).collect();
        for undo in undo_log.find(|undo| undo.record.trial.is_none() && services.contains(&undo.record.service)) {
            if let Err(trouble) = undo_log.write_saved(self.site.step, &undo.record).await {
                self.site.run.warn(EventSubject::Service(undo.record.service), trouble.why).await;
            }
        }
    }

    /// The instances of the turn, and its hosts if they boot.
    fn silenced(&self, with_hosts: bool) -> Vec<EventSubject> {
        let hosts = self.hosts.iter().filter(|_| with_hosts).map(|host| host.subject());
        self.wave().rolls.into_iter().map(InstanceRoll::subject).chain(hosts).collect()
    }

    pub(super) fn has(&self, host: &MaintainedHost<'_>) -> bool {
        self.hosts.iter().any(|own| own.name() == host.name())
    }

    /// A turn of other hosts, or of none.
    pub(super) fn with(&self, hosts: &[&'t MaintainedHost<'t>]) -> Self {
        Self::of(hosts).unwrap_or_else(|| Self { site: self.site.clone(), hosts: Vec::new(), ..*self })
    }

    fn only(&self, is_wanted: impl Fn(&MaintainedHost<'_>) -> bool) -> Self {
        self.with(&self.hosts.iter().copied().filter(|host| is_wanted(host)).collect::<Vec<_>>())
    }

    pub(super) fn under_way(&self) -> Self {
        self.only(|host| host.stage().is_under_way())
    }

    /// The rolls of all hosts, in the order of starts.
    pub(super) fn wave(&self) -> RollWave<'t> {
        let mut rolls: Vec<_> = self.hosts.iter().copied().flat_map(|host| &host.rolls).collect();
        rolls.sort_by_key(|roll| self.maintenance.plan.tiers.get(&roll.instance.id));
        RollWave { site: self.site.clone(), rolls }
    }

    fn by_tier(&self, wave: &RollWave<'t>) -> Vec<RollWave<'t>> {
        wave.split_by(|instance| self.maintenance.plan.tiers.get(&instance.id))
    }

    /// The instances that have a process now.
    async fn running(&self) -> Result<BTreeSet<&'t InstanceId>, Halt> {
        let mut running = BTreeSet::new();
        for roll in self.wave().only(|roll| !roll.stays_stopped()).rolls {
            let runs = roll.site().or_halt(roll.run.runs(&roll.instance).await).await?;
            running.extend(runs.then_some(&roll.instance.id));
        }
        Ok(running)
    }
}

impl InstanceRoll<'_> {
    /// Whether a lost run of the maintenance has held the instance.
    fn is_held_for_maintenance(&self) -> bool {
        self.existing_hold().as_ref().is_some_and(Hold::is_for_maintenance)
    }

    /// Whether a lost run has stopped it, and this one has not started it.
    fn stays_stopped(&self) -> bool {
        let id = &self.instance.id;
        let seen = self.run.inventory.instance(id);
        let was_down = seen.is_some_and(|seen| !matches!(seen.process, ProcessObservation::Running(_)));
        was_down && self.is_held_for_maintenance() && !self.run.state().started.contains(id)
    }
}

fn names(hosts: &[&MaintainedHost<'_>]) -> String {
    hosts.iter().map(|host| host.name().as_str()).collect::<Vec<_>>().join(", ")
}
