//! The actions on one instance, as one unit: all are done, or the instance is rolled back, or the report says how it
//! was left.

use super::Executor;
use super::wave_members::{MemberState, WaveMembers};
use crate::apply::report::{Cause, EventSubject, Halt, NOTHING_ELSE, StepError};
use crate::apply::run::{Mutation, Run, StepSite, locked};
use crate::desired::{DesiredHost, Instance};
use crate::host::{HookTime, Op};
use crate::inventory::HoldKind;
use crate::plan::{Action, ActionKind, Refusal, Roll, Step, Wave};
use std::sync::Arc;
use std::time::Duration;

/// The change of one instance.
pub(crate) struct InstanceRoll<'a> {
    pub(crate) run: &'a Run<'a>,
    pub(super) executor: &'a Executor<'a>,
    pub(crate) step: &'a Step,
    pub(crate) roll: &'a Roll,
    pub(super) host: Arc<DesiredHost>,
    /// The instance as the step leaves it.
    pub(crate) instance: Arc<Instance>,
    /// The wave that it stops in, if that was judged and prepared as a whole.
    pub(super) wave: Option<&'a WaveMembers>,
}

impl Executor<'_> {
    pub(crate) async fn instance_roll<'r>(&'r self, step: &'r Step, roll: &'r Roll) -> Result<InstanceRoll<'r>, Halt> {
        let (run, id) = (self.run, &roll.instance);
        let declared = run.instance_of(step, id).and_then(|instance| Ok((run.desired_host(&id.host)?, instance)));
        let (host, instance) = run.site(&step.id, EventSubject::Instance(id.clone())).or_halt(declared).await?;
        Ok(InstanceRoll { run, executor: self, step, roll, host, instance, wave: None })
    }

    /// Changes one instance, alone or in a wave.
    pub(crate) async fn roll(&self, step: &Step, roll: &Roll, wave: Option<&WaveMembers>) -> Result<(), Halt> {
        let changing = InstanceRoll { wave, ..self.instance_roll(step, roll).await? };
        let result = Box::pin(changing.do_all_actions()).await;
        self.run.state().disturbed.remove(&roll.instance);
        self.run.state().stopping.remove(&roll.instance);
        self.silences.end_after(roll, result.is_ok()).await;
        result
    }
}

impl InstanceRoll<'_> {
    /// Does the actions in their order, until one fails.
    async fn do_all_actions(&self) -> Result<(), Halt> {
        let looked = self.run.before_change(self.step, async {
            self.run.look(&self.host.name).await?;
            self.executor.health.note_unhealthy(self.roll).await;
            Ok(())
        });
        self.run.site(&self.step.id, self.subject()).or_halt(looked.await).await?;
        let (mut disturbed, mut soaked) = (false, true);
        let is_done_by_wave =
            |action| self.wave.is_some() && matches!(action, &Action::CheckSafe | &Action::BeforeStop);
        for action in self.roll.actions.iter().filter(|action| !is_done_by_wave(*action)) {
            let halting = self.run.is_halting();
            if halting && !disturbed && commits(action) && !self.run.must_finish(self.step) {
                self.put_back_settings().await;
                return Err(Halt::Halted);
            }
            // The first change of a recreate commits the run to all others.
            if commits(action) && self.step.recreates() {
                self.run.state().recreating.insert(self.roll.service.clone());
            }
            if halting && matches!(action, Action::Soak { .. }) {
                soaked = false;
                continue;
            }
            if matches!(action, Action::IfLeads) && !self.leads().await? {
                return Ok(());
            }
            if self.is_unchecked_repair(action) {
                self.do_action(&Action::CheckSafe, disturbed).await?;
            }
            if matches!(action, Action::Switch { .. })
                && let Err(trouble) = self.end_crash_loop().await
            {
                let stop = Action::Stop { within: self.instance.process.stop_within };
                return Err(self.action_failed(&stop, disturbed, trouble).await);
            }
            disturbed |= commits(action);
            self.do_action(action, disturbed).await?;
            if action.is_stop() && self.hands_over() {
                self.await_successor().await;
            }
            if matches!(action, Action::Soak { .. }) && self.run.is_halting() {
                soaked = false; // the interruption may have cut it short
            }
        }
        let arrived = if soaked { Box::pin(self.await_heartbeats(true)).await } else { Ok(()) };
        if !soaked || arrived.as_ref().is_err_and(|trouble| self.run.goes_on_after(self.step, trouble)) {
            self.run.state().has_skipped_gate = true;
            return Ok(()); // the instance stays on trial
        }
        if let Err(trouble) = arrived {
            // Heartbeats end the soak of a canary, and are a part of `healthy` for other instances.
            let gate = self.roll.actions.last().filter(|last| matches!(last, Action::AwaitHealthy { .. }));
            let gate = gate.unwrap_or(&Action::Soak { for_: Duration::ZERO });
            return Err(self.action_failed(gate, disturbed, trouble).await);
        }
        self.site().or_halt(self.accept().await.map_err(|trouble| trouble.during(ActionKind::Accept))).await
    }

    /// Does one action. `disturbed` says whether the instance counts as disturbed when it fails.
    async fn do_action(&self, action: &Action, disturbed: bool) -> Result<(), Halt> {
        match self.site().recorded(action.kind(), self.perform(action)).await {
            Ok(()) => Ok(()),
            Err(trouble) => Err(self.action_failed(action, disturbed, trouble).await),
        }
    }

    pub(super) async fn perform(&self, action: &Action) -> Result<(), StepError> {
        let run = self.run;
        let (host, instance) = self.operands();
        match action {
            Action::IfLeads => Ok(()),
            Action::Drain { within } => self.executor.undo_log.drain(self.step, &instance, *within).await,
            Action::Withdraw => run.operate(&Op::Withdraw { host, instance }).await,
            Action::PutBack => {
                self.executor.undo_log.undrain(self.step, &instance).await?;
                self.executor.undo_log.restore_all(&self.step.id, &instance).await?;
                let leaves_others = self.roll.removes() && !self.roll.members.is_empty();
                if leaves_others { run.after_stop(self.step, &instance).await } else { Ok(()) }
            }
            Action::Hold { what, from, to } => self.hold(*what, *from, *to).await,
            Action::Release => self.write_hold(None).await,
            Action::AwaitOthers { within } => self.await_others(*within).await,
            Action::CheckSafe => self.check_safe().await,
            Action::BeforeStop if self.roll.removes() => self.executor.undo_log.resign(self.step, &instance).await,
            Action::BeforeStop => self.hooks(HookTime::BeforeStop).await,
            Action::Stop { within } => self.stop(&Op::Stop { host, instance, within: *within }).await,
            Action::StopUnsupervised { pid, started, within } => {
                let stranger = started.map(|started| (*pid, started));
                self.stop(&Op::StopUnsupervised { host, instance, within: *within, stranger }).await
            }
            Action::MaskUnit { unit, within, .. } => {
                run.operate(&Op::MaskUnit { host, instance, unit: unit.clone(), within: *within }).await
            }
            Action::Switch { to, .. } => {
                run.operate(&Op::Switch { host, instance, to: *to }).await?;
                run.switched(&self.instance.id, *to);
                self.release_rollback(*to).await
            }
            Action::Join => self.executor.undo_log.join(self.step, &instance).await,
            Action::Start { first } => self.start(*first).await,
            Action::Reload => self.reload().await,
            Action::InstallTls { certificate } => self.executor.install_tls(&instance, *certificate).await,
            Action::ReloadTls { changes } => self.reload_tls(*changes).await,
            Action::AwaitCertificate { within } => self.await_certificate(*within).await,
            Action::AwaitReady { within } => self.await_ready(*within).await,
            Action::AfterReady => self.hooks(HookTime::AfterReady).await,
            Action::AwaitHealthy { within } => {
                self.await_healthy(*within).await?;
                self.executor.silences.end(&self.subject(), true).await;
                if self.roll.starts() { self.hooks(HookTime::AfterHealthy).await } else { Ok(()) }
            }
            Action::Soak { for_ } => self.soak(*for_).await,
        }
    }

    /// Ends the roll after a failed action: with a rollback, where that is wanted and possible.
    async fn action_failed(&self, action: &Action, disturbed: bool, trouble: StepError) -> Halt {
        let trouble = trouble.during(action.kind());
        if let Some(wave) = self.wave.filter(|_| !matches!(trouble.cause, Cause::Halted | Cause::Stale(_))) {
            wave.set(&self.roll.instance, MemberState::Changing);
        }
        let mut halt = self.site().halt(&trouble).await;
        let Halt::Failed(report) = &mut halt else {
            self.put_back_settings().await;
            return halt;
        };
        if trouble.cause == Cause::LockLost {
            // Another run may have the lock by now, so this one changes nothing more.
            "esapply lost the lock, so it changed nothing more".clone_into(&mut report.then);
        } else if let Some(way_back) = self.way_back(action, disturbed, &trouble.cause) {
            Box::pin(self.roll_back(way_back, &trouble, report)).await;
        } else {
            self.put_back_settings().await;
            let left = if disturbed { "the instance was left as it is" } else { "the instance was not changed" };
            report.then = format!("{left}; {NOTHING_ELSE}");
            self.report_hold(action, report);
        }
        halt
    }

    /// When the roll ends early. After a failure the record stays, and the next plan has a step for it.
    pub(crate) async fn put_back_settings(&self) {
        if let Err(trouble) = self.executor.undo_log.restore_all(&self.step.id, &self.instance).await {
            let text = format!("a setting could not be put back: {}; the next esapply tries again", trouble.why);
            self.run.warn(self.subject(), text).await;
        }
    }

    /// Records that the instance was seen healthy after a switch, or that its very first start is over. The start of a
    /// broken instance without a gate leaves that to the step that waits for it.
    async fn accept(&self) -> Result<(), StepError> {
        self.accept_tls().await?;
        let id = &self.roll.instance;
        let is_gated =
            self.roll.has(|action| matches!(action, Action::AwaitReady { .. } | Action::AwaitHealthy { .. }));
        let ends_first_start = !self.instance.process.first_start.is_empty()
            && self.roll.has(|action| matches!(action, Action::Start { first: true }));
        let has_changed = self.roll.switches() || ends_first_start;
        let adopts = self.roll.has(|action| matches!(action, Action::MaskUnit { .. }));
        if !is_gated && matches!(self.step.wave, Some(Wave::Bootstrap | Wave::Repair)) {
            locked(&self.executor.state).unawaited.extend((has_changed || adopts).then(|| id.clone()));
            return Ok(());
        }
        let was_unawaited = locked(&self.executor.state).unawaited.remove(id);
        // A lost run has switched it, and has not seen it healthy.
        let was_on_trial = self.run.inventory.instance(id).is_some_and(|seen| seen.on_trial);
        let is_seen_healthy = is_gated && (was_unawaited || adopts || was_on_trial);
        if !has_changed && !is_seen_healthy {
            return Ok(());
        }
        let (host, instance) = self.operands();
        self.run.operate(&Op::Accept { host, instance }).await
    }

    /// Whether this is the stop of a broken instance that no action checks. The plan does not check it, because a
    /// broken instance does not serve; but it may have recovered since.
    fn is_unchecked_repair(&self, action: &Action) -> bool {
        self.step.wave == Some(Wave::Repair)
            && action.is_stop()
            && !self.roll.has(|action| matches!(action, Action::CheckSafe))
    }

    /// Keeps a stopped leader down until the other members have elected one of them: it could win again otherwise.
    async fn await_successor(&self) {
        // With these waivers the others may be too few for an election.
        if self.run.plan.waives(Refusal::QUORUM) || self.run.plan.waives(Refusal::QUORUM_OUTAGE) {
            return;
        }
        let others: Vec<_> = self.roll.members.iter().collect();
        // Without a successor the service needs this instance, so it is started either way. Its gates judge the result.
        let _ = self.executor.leaders_among(self.step, &self.roll.service, &others).await;
    }

    async fn leads(&self) -> Result<bool, Halt> {
        let leaders = self.executor.leaders(self.step, &self.roll.service).await;
        let leads = leaders.map(|leaders| leaders.contains(&self.roll.instance));
        let site = self.run.site(&self.step.id, self.subject());
        site.or_halt(leads.map_err(|trouble| trouble.during(ActionKind::IfLeads))).await
    }

    async fn stop(&self, op: &Op) -> Result<(), StepError> {
        self.executor.silences.begin(self.subject()).await;
        self.run.operate(op).await?;
        // From now on the service itself shows that the instance is missing.
        let (mut state, id) = (self.run.state(), &self.roll.instance);
        state.stopping.remove(id);
        state.processes.remove(id);
        state.recreated.extend((self.step.wave == Some(Wave::Recreate)).then(|| id.clone()));
        Ok(())
    }

    pub(crate) async fn start(&self, first: bool) -> Result<(), StepError> {
        let (run, (host, instance)) = (self.run, self.operands());
        run.state().started.insert(instance.id.clone());
        run.state().recreated.remove(&instance.id);
        run.state().processes.remove(&instance.id);
        let op = Op::Start { host, instance, first };
        run.operate(&op).await?;
        if run.mutated(Mutation::RestartsTwice) {
            self.end_process().await?;
            run.operate(&op).await?;
        }
        Ok(())
    }

    pub(super) async fn reload(&self) -> Result<(), StepError> {
        let (host, instance) = self.operands();
        self.run.operate(&Op::Reload { host, instance }).await
    }

    /// A stop that is no action of the plan.
    pub(super) async fn end_process(&self) -> Result<(), StepError> {
        let (host, instance) = self.operands();
        self.run.operate(&Op::Stop { host, instance, within: self.instance.process.stop_within }).await
    }

    pub(crate) async fn hooks(&self, when: HookTime) -> Result<(), StepError> {
        self.executor.undo_log.run_hooks(&self.step.id, std::slice::from_ref(&self.instance), when).await
    }

    /// What each operation on the instance names.
    pub(super) fn operands(&self) -> (Arc<DesiredHost>, Arc<Instance>) {
        (Arc::clone(&self.host), Arc::clone(&self.instance))
    }

    pub(crate) fn site(&self) -> StepSite<'_> {
        StepSite { instance: Some(&self.instance), ..self.run.site(&self.step.id, self.subject()) }
    }

    pub(crate) fn subject(&self) -> EventSubject {
        EventSubject::Instance(self.roll.instance.clone())
    }

    /// Whether the roll ends at a previous generation on purpose (`esapply rollback`).
    pub(super) fn goes_back(&self) -> bool {
        self.roll.has(|action| matches!(action, Action::Hold { what: HoldKind::RolledBack, .. }))
    }
}

/// Whether the roll has to go on to its end once this action has begun, also when the run ends.
const fn commits(action: &Action) -> bool {
    match action {
        // These prepare a stop or follow it, and their settings can be put back.
        Action::Drain { .. } | Action::BeforeStop | Action::AfterReady | Action::PutBack => false,
        Action::Hold { .. } | Action::Release => true,
        other => other.disturbs(),
    }
}
