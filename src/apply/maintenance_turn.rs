//! The turn of some hosts in a maintenance: their instances stop, the work is done, and the instances come back.
//!
//! Every part can be repeated, so a turn continues a lost one by going through all of them.

use super::events::EventKind;
use super::maintained_host::{MaintainedHost, MaintenanceRun};
use super::maintenance_safety::Scrutiny;
use super::maintenance_work::{CommandOutput, WorkEnd};
use super::roll::{Halt, InstanceRoll};
use super::subject::EventSubject;
use crate::host::HookTime;
use crate::inventory::{Hold, MaintenanceStage, ProcessObservation};
use crate::plan::{Action, ActionKind, MaintenanceWork};
use futures::future::join_all;
use std::sync::Arc;
use tokio::time::Instant;

/// Hosts that are maintained at the same time.
pub(super) struct MaintenanceTurn<'t, 'a> {
    maintenance: &'t MaintenanceRun<'t>,
    hosts: Vec<&'t MaintainedHost<'a>>,
}

impl<'t, 'a> MaintenanceTurn<'t, 'a> {
    pub(super) const fn new(maintenance: &'t MaintenanceRun<'t>, hosts: Vec<&'t MaintainedHost<'a>>) -> Self {
        Self { maintenance, hosts }
    }

    /// Does the whole turn. However it ends, the instances come back on every host that can run them.
    pub(super) async fn take(&self, work: &MaintenanceWork, is_canary: bool) -> Result<(), Halt> {
        let began = Instant::now();
        if let Err(halt) = self.stop_instances(work).await {
            let begun = self.only(|host| host.stage().is_under_way());
            if begun.hosts.is_empty() {
                return Err(halt);
            }
            let came_back = begun.start_instances().await;
            return Err(begun.wind_up(halt, came_back.is_ok(), &[]).await);
        }
        let ends = join_all(self.hosts.iter().map(|host| host.work(work))).await;
        let ended = || self.hosts.iter().copied().zip(&ends);
        let away: Vec<_> = ended().filter(|(_, end)| matches!(end, WorkEnd::Away(_))).map(|(host, _)| host).collect();
        let present = self.only(|host| !away.iter().any(|other| other.name() == host.name()));
        let mut came_back = present.start_instances().await;
        // A service is not healthy without the instances of a host that is away.
        if came_back.is_ok() && away.is_empty() {
            let soaks = is_canary && ends.iter().all(|end| matches!(end, WorkEnd::Done));
            came_back = self.await_health(soaks).await;
        }
        if came_back.is_ok() && away.is_empty() {
            for (host, end) in ended() {
                self.finish(host, end, began).await?;
            }
        }
        let has_come_back = came_back.is_ok();
        let failure = ends.into_iter().find_map(|end| match end {
            WorkEnd::Done => None,
            WorkEnd::CommandFailed(halt) | WorkEnd::Failed(halt) | WorkEnd::Away(halt) => Some(halt),
        });
        match failure.or(came_back.err()) {
            None => Ok(()),
            Some(halt) => Err(present.wind_up(halt, has_come_back, &away).await),
        }
    }

    /// Brings the instances back without the rest of the work. A command that runs is waited for.
    pub(super) async fn abandon(&self) -> Result<(), Halt> {
        for host in self.hosts.iter().filter(|host| host.stage() == MaintenanceStage::Begun) {
            host.or_halt(Some(ActionKind::Command), host.follow_command(&mut CommandOutput::default()).await).await?;
        }
        match self.start_instances().await {
            Ok(()) => Ok(()),
            Err(halt) => Err(self.wind_up(halt, false, &[]).await),
        }
    }

    /// Stops all instances that run, clients before their services, after all of them were found safe to stop.
    async fn stop_instances(&self, work: &MaintenanceWork) -> Result<(), Halt> {
        let working = self.only(|host| host.has_work_left(work));
        let all = self.rolls();
        let mut running = working.running_rolls().await?;
        // A lost run has stopped a part of a service. Its rules would never allow the rest, and its judgement is old.
        let is_partly_stopped = |of_service: &&[&InstanceRoll<'_>]| {
            let runs = |roll: &&InstanceRoll<'_>| running.iter().any(|other| other.instance.id == roll.instance.id);
            of_service.iter().any(runs) && of_service.iter().any(|roll| roll.is_held_for_maintenance())
        };
        let partly_stopped: Vec<_> = by_service(&all).filter(is_partly_stopped).collect();
        for of_service in &partly_stopped {
            self.start_service(of_service).await?;
        }
        if !partly_stopped.is_empty() {
            running = working.running_rolls().await?;
        }
        self.await_safe(&running, Scrutiny::Full).await?;
        for host in working.hosts.iter().filter(|host| host.stage() == MaintenanceStage::Waiting) {
            host.reach(MaintenanceStage::Begun).await?;
        }
        // Before the first stop, which may be that of the service that sends the alerts.
        join_all(working.silenced(work.reboot).into_iter().map(|subject| self.maintenance.run.silence(subject))).await;
        let mut has_stopped_others = false;
        for of_service in by_service(&working.rolls()).rev() {
            let service = of_service.first().map(|roll| &roll.instance.service);
            let runs: Vec<_> = running.iter().copied().filter(|roll| Some(&roll.instance.service) == service).collect();
            if has_stopped_others {
                // These stops may have taken minutes.
                self.await_safe(&runs, Scrutiny::Full).await?;
            }
            has_stopped_others |= !runs.is_empty();
            self.before_stop(&runs).await?;
            // An instance that does not run is stopped, too: its supervisor may be about to start it.
            let to_stop: Vec<_> = of_service.iter().copied().filter(|roll| !roll.stays_stopped()).collect();
            for tier in self.by_tier(&to_stop).rev() {
                self.do_actions(tier, |action| action.holds_stopped() || action.is_stop()).await?;
            }
        }
        Ok(())
    }

    async fn await_safe(&self, rolls: &[&InstanceRoll<'_>], scrutiny: Scrutiny) -> Result<(), Halt> {
        let Some(first) = self.hosts.first() else { return Ok(()) };
        self.maintenance.await_safe(first, rolls, scrutiny).await
    }

    /// Runs the hooks of one service. They may take a while, so its rules are asked once more.
    async fn before_stop(&self, rolls: &[&InstanceRoll<'_>]) -> Result<(), Halt> {
        let Some(first) = rolls.first().filter(|first| first.has(|action| *action == Action::BeforeStop)) else {
            return Ok(());
        };
        let (step, action) = (&first.step.id, ActionKind::BeforeStop);
        let instances: Vec<_> = rolls.iter().map(|roll| Arc::clone(&roll.instance)).collect();
        let ran = first.recorded(action, first.run.hooks_together(step, &instances, HookTime::BeforeStop)).await;
        self.maintenance.or_halt(step, &first.subject(), Some(action), None, ran).await?;
        self.await_safe(rolls, Scrutiny::Rules).await
    }

    /// Starts services before their clients. A service that fails does not keep the others down.
    async fn start_instances(&self) -> Result<(), Halt> {
        let mut results = join_all(self.hosts.iter().map(|host| host.start_supervisor())).await;
        for of_service in by_service(&self.rolls()) {
            results.push(self.start_service(of_service).await);
        }
        results.into_iter().collect()
    }

    /// Starts all tiers before it waits for any: they may need each other.
    async fn start_service(&self, rolls: &[&InstanceRoll<'_>]) -> Result<(), Halt> {
        for tier in self.by_tier(rolls) {
            self.do_actions(tier, |action| action.ends_stopped_hold() || action.is_start()).await?;
        }
        self.do_actions(rolls, |action| matches!(action, Action::AwaitReady { .. })).await?;
        self.do_actions(rolls, |action| *action == Action::AfterReady).await
    }

    /// A soak that is interrupted does not count: the next run watches the canary again.
    async fn await_health(&self, soaks: bool) -> Result<(), Halt> {
        let rolls = self.rolls();
        self.do_actions(&rolls, |action| matches!(action, Action::AwaitHealthy { .. })).await?;
        join_all(self.silenced(true).iter().map(|subject| self.maintenance.run.end_silence(subject, true))).await;
        if !soaks {
            return self.await_heartbeats(&rolls, false).await;
        }
        self.do_actions(&rolls, |action| matches!(action, Action::Soak { .. })).await?;
        if self.maintenance.run.is_halting() { Err(Halt::Halted) } else { self.await_heartbeats(&rolls, true).await }
    }

    /// A canary waits once for the heartbeats of all hosts. Later turns wait for those that their instances carry.
    async fn await_heartbeats(&self, rolls: &[&InstanceRoll<'_>], is_canary: bool) -> Result<(), Halt> {
        let canary = rolls.iter().copied().find(|roll| is_canary && roll.has(|one| matches!(one, Action::Soak { .. })));
        let wait = async |roll: &InstanceRoll<'_>| {
            let arrived = Box::pin(roll.await_heartbeats(canary.is_some())).await;
            let (action, instance) = (Some(ActionKind::AwaitHeartbeats), Some(&*roll.instance));
            self.maintenance.or_halt(&roll.step.id, &roll.subject(), action, instance, arrived).await
        };
        let waiting = canary.map_or_else(|| rolls.to_vec(), |canary| vec![canary]);
        join_all(waiting.iter().map(|roll| wait(roll))).await.into_iter().collect()
    }

    /// Records how the turn has ended for a host whose services are healthy again.
    async fn finish(&self, host: &MaintainedHost<'_>, end: &WorkEnd, began: Instant) -> Result<(), Halt> {
        match end {
            WorkEnd::Done => host.reach(MaintenanceStage::Done).await?,
            WorkEnd::CommandFailed(_) => return host.reach(MaintenanceStage::Waiting).await,
            WorkEnd::Failed(_) | WorkEnd::Away(_) => return Ok(()),
        }
        self.maintenance.count_done(host.rolls.len() + 1);
        let run = self.maintenance.run;
        for roll in &host.rolls {
            let (step, subject) = (roll.step.id.clone(), roll.subject());
            run.tell(EventKind::StepEnded { step, subject, took: began.elapsed() }).await;
        }
        run.tell(EventKind::StepEnded { step: host.step.clone(), subject: host.subject(), took: began.elapsed() })
            .await;
        Ok(())
    }

    /// Puts back the settings of a turn that has ended early, and adds to its report how the hosts were left.
    async fn wind_up(&self, mut halt: Halt, came_back: bool, away: &[&MaintainedHost<'_>]) -> Halt {
        let run = self.maintenance.run;
        let has_locks = run.locks_held().await.is_ok();
        if has_locks {
            for roll in self.rolls() {
                run.put_back_of(&roll.step.id, &roll.instance.id).await;
            }
            for host in away {
                self.put_back_without(host).await;
            }
        }
        if let Halt::Failed(report) = &mut halt {
            let state = if came_back { "run again" } else { "were left as they are" };
            let present = (!self.hosts.is_empty()).then(|| format!("the instances of {} {state}", names(&self.hosts)));
            let away = (!away.is_empty()).then(|| format!("the instances of {} stay stopped", names(away)));
            let parts: Vec<String> = present.into_iter().chain(away).collect();
            report.then = format!("{}; no other host was begun", parts.join(", and "));
        }
        halt
    }

    /// Settings for the time of a restart may keep a service from replacing a lost host. Their records stay, because they
    /// may be on that host.
    async fn put_back_without(&self, host: &MaintainedHost<'_>) {
        let run = self.maintenance.run;
        let changed = run.state().undo.clone();
        for ((service, setting), undo) in changed {
            if host.rolls.iter().any(|roll| roll.instance.service == service)
                && let Err(trouble) = run.setting(&host.step, &service, &setting).write(&undo.value).await
            {
                run.warn(EventSubject::Service(service), trouble.why).await;
            }
        }
    }

    /// Does some of the actions of each roll, all rolls at the same time.
    async fn do_actions(&self, rolls: &[&InstanceRoll<'_>], is_wanted: fn(&Action) -> bool) -> Result<(), Halt> {
        let do_some = async |roll: &InstanceRoll<'_>| {
            for action in roll.roll.actions.iter().filter(|action| is_wanted(action)) {
                let done = match action {
                    Action::Hold { what, from, to } => {
                        roll.recorded(action.kind(), roll.hold_for_maintenance(*what, *from, *to)).await
                    }
                    _ => roll.recorded(action.kind(), Box::pin(roll.perform(action))).await,
                };
                let (step, instance) = (&roll.step.id, Some(&*roll.instance));
                self.maintenance.or_halt(step, &roll.subject(), Some(action.kind()), instance, done).await?;
            }
            Ok(())
        };
        join_all(rolls.iter().map(|roll| do_some(roll))).await.into_iter().collect()
    }

    /// The instances of the turn, and its hosts if they boot.
    fn silenced(&self, with_hosts: bool) -> Vec<EventSubject> {
        let hosts = self.hosts.iter().filter(|_| with_hosts).map(|host| host.subject());
        self.rolls().into_iter().map(InstanceRoll::subject).chain(hosts).collect()
    }

    fn only(&self, is_wanted: impl Fn(&MaintainedHost<'_>) -> bool) -> Self {
        Self::new(self.maintenance, self.hosts.iter().copied().filter(|host| is_wanted(host)).collect())
    }

    /// The rolls of all hosts, in the order of starts.
    fn rolls(&self) -> Vec<&'t InstanceRoll<'a>> {
        let mut rolls: Vec<_> = self.hosts.iter().copied().flat_map(|host| &host.rolls).collect();
        rolls.sort_by_key(|roll| self.tier_of(roll));
        rolls
    }

    async fn running_rolls(&self) -> Result<Vec<&'t InstanceRoll<'a>>, Halt> {
        let mut running = Vec::new();
        for roll in self.rolls().into_iter().filter(|roll| !roll.stays_stopped()) {
            let runs = roll.run.runs(&roll.instance).await;
            let runs = self.maintenance.or_halt(&roll.step.id, &roll.subject(), None, None, runs).await?;
            running.extend(runs.then_some(roll));
        }
        Ok(running)
    }

    fn tier_of(&self, roll: &InstanceRoll<'_>) -> Option<usize> {
        self.maintenance.plan.tiers.get(&roll.instance.id).copied()
    }

    fn by_tier<'r, 'i>(
        &self,
        rolls: &'r [&'r InstanceRoll<'i>],
    ) -> impl DoubleEndedIterator<Item = &'r [&'r InstanceRoll<'i>]> {
        rolls.chunk_by(|a, b| self.tier_of(a) == self.tier_of(b))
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

fn by_service<'r, 'i>(
    rolls: &'r [&'r InstanceRoll<'i>],
) -> impl DoubleEndedIterator<Item = &'r [&'r InstanceRoll<'i>]> {
    rolls.chunk_by(|a, b| a.instance.service == b.instance.service)
}

fn names(hosts: &[&MaintainedHost<'_>]) -> String {
    hosts.iter().map(|host| host.name().as_str()).collect::<Vec<_>>().join(", ")
}
