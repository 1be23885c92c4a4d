//! The actions on one instance, as one unit: all are done, or the instance is rolled back, or the report says how it
//! was left.

use super::commits::commits;
use super::failure_report::{FailureReport, NOTHING_ELSE};
use super::mutation::Mutation;
use super::run::Run;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use super::wave_members::{MemberState, WaveMembers};
use crate::desired::Instance;
use crate::host::{HookTime, Op};
use crate::inventory::HoldKind;
use crate::plan::{Action, ActionKind, Refusal, Roll, Step, Wave};
use std::sync::Arc;
use std::time::Duration;

/// How a step ends the run.
#[derive(Debug)]
pub(crate) enum Halt {
    /// It failed.
    Failed(Box<FailureReport>),
    /// A host has changed since the plan was made.
    Stale(String),
    /// The run ends for another reason; this step has disturbed nothing.
    Halted,
}

/// The change of one instance.
pub(crate) struct InstanceRoll<'a> {
    pub(crate) run: &'a Run<'a>,
    pub(crate) step: &'a Step,
    pub(crate) roll: &'a Roll,
    /// The instance as the step leaves it.
    pub(crate) instance: Arc<Instance>,
    /// The wave that it stops in, if that was judged and prepared as a whole.
    pub(crate) wave: Option<&'a WaveMembers>,
}

impl Run<'_> {
    /// Changes one instance.
    pub(crate) async fn roll(&self, step: &Step, roll: &Roll) -> Result<(), Halt> {
        self.roll_in(step, roll, None).await
    }

    /// Changes one instance, alone or in a wave.
    pub(super) async fn roll_in(&self, step: &Step, roll: &Roll, wave: Option<&WaveMembers>) -> Result<(), Halt> {
        let result = Box::pin(self.roll_instance(step, roll, wave)).await;
        {
            let mut state = self.state();
            state.disturbed.remove(&roll.instance);
            state.stopping.remove(&roll.instance);
        }
        self.end_silence_after(roll, result.is_ok()).await;
        result
    }

    async fn roll_instance(&self, step: &Step, roll: &Roll, wave: Option<&WaveMembers>) -> Result<(), Halt> {
        let prepared = async {
            let instance = self.instance_of(step, &roll.instance)?;
            self.look(&roll.instance.host).await?;
            Ok::<_, StepError>(instance)
        };
        match prepared.await {
            Ok(instance) => {
                self.note_unhealthy(roll).await;
                Box::pin(InstanceRoll { run: self, step, roll, instance, wave }.do_all_actions()).await
            }
            Err(trouble) => {
                let subject = EventSubject::Instance(roll.instance.clone());
                Err(self.halt(step, &subject, None, None, trouble).await)
            }
        }
    }
}

impl InstanceRoll<'_> {
    /// Does the actions in their order, until one fails.
    async fn do_all_actions(&self) -> Result<(), Halt> {
        let (mut disturbed, mut soaked) = (false, true);
        let is_done_by_wave =
            |action| self.wave.is_some() && matches!(action, &Action::CheckSafe | &Action::BeforeStop);
        for action in self.roll.actions.iter().filter(|action| !is_done_by_wave(*action)) {
            let halting = self.run.is_halting();
            if halting && !disturbed && commits(action) && !self.run.must_finish(self.step) {
                self.run.put_back_of(&self.step.id, &self.roll.instance).await;
                return Err(Halt::Halted);
            }
            if commits(action) {
                self.run.note_disturbance(self.step, self.roll);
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
        self.accept().await
    }

    /// Does one action. `disturbed` says whether the instance counts as disturbed when it fails.
    async fn do_action(&self, action: &Action, disturbed: bool) -> Result<(), Halt> {
        match self.recorded(action.kind(), Box::pin(self.perform(action))).await {
            Ok(()) => Ok(()),
            Err(trouble) => Err(self.action_failed(action, disturbed, trouble).await),
        }
    }

    pub(super) async fn perform(&self, action: &Action) -> Result<(), StepError> {
        let run = self.run;
        let (host, instance) = (run.desired_host(&self.roll.instance.host)?, Arc::clone(&self.instance));
        match action {
            Action::IfLeads => Ok(()),
            Action::Drain { within } => run.drain(self.step, &instance, *within).await,
            Action::Withdraw => run.operate(&Op::Withdraw { host, instance }).await,
            Action::PutBack => {
                run.undrain(self.step, &instance).await?;
                run.put_back_all(self.step, &instance).await?;
                let is_removed = self.has(|action| matches!(action, Action::Withdraw));
                if is_removed && self.roll.members.iter().next().is_some() {
                    run.after_stop(self.step, &instance).await
                } else {
                    Ok(())
                }
            }
            Action::Hold { what, from, to } => self.hold(*what, *from, *to).await,
            Action::Release => run.operate(&Op::Hold { host, instance, held: None }).await,
            Action::AwaitOthers { within } => self.await_others(*within).await,
            Action::CheckSafe => self.check_safe().await,
            Action::BeforeStop if self.has(|action| matches!(action, Action::Withdraw)) => {
                run.resign(self.step, &instance).await
            }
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
            Action::Start { first } => self.start(*first).await,
            Action::Reload => run.operate(&Op::Reload { host, instance }).await,
            Action::InstallTls { certificate } => run.install_tls(&instance, *certificate).await,
            Action::ReloadTls { changes } => self.reload_tls(*changes).await,
            Action::AwaitCertificate { within } => self.await_certificate(*within).await,
            Action::AwaitReady { within } => self.await_ready(*within).await,
            Action::AfterReady => self.hooks(HookTime::AfterReady).await,
            Action::AwaitHealthy { within } => {
                self.await_healthy(*within).await?;
                run.end_silence(&self.subject(), true).await;
                let has_started = self.has(|action| matches!(action, Action::Start { .. }));
                if has_started { self.hooks(HookTime::AfterHealthy).await } else { Ok(()) }
            }
            Action::Soak { for_ } => self.soak(*for_).await,
        }
    }

    /// Does something between two records in the journal.
    pub(crate) async fn recorded<T>(
        &self,
        action: ActionKind,
        work: impl Future<Output = Result<T, StepError>>,
    ) -> Result<T, StepError> {
        self.run.recorded(&self.roll.instance.host, &self.step.id, &self.subject(), action, work).await
    }

    /// Ends the roll after a failed action: with a rollback, where that is wanted and possible.
    async fn action_failed(&self, action: &Action, disturbed: bool, trouble: StepError) -> Halt {
        if matches!(trouble.cause, Cause::Halted | Cause::Stale(_)) {
            self.run.put_back_of(&self.step.id, &self.roll.instance).await;
            return self.run.halt(self.step, &self.subject(), None, None, trouble).await;
        }
        if let Some(wave) = self.wave {
            wave.set(&self.roll.instance, MemberState::Changing);
        }
        let mut report =
            self.run.failure(self.step, &self.subject(), Some(action.kind()), Some(&self.instance), &trouble).await;
        if trouble.cause == Cause::LockLost {
            // Another run may have the lock by now, so this one changes nothing more.
            "esapply lost the lock, so it changed nothing more".clone_into(&mut report.then);
        } else if let Some(way_back) = self.way_back(action, disturbed, &trouble.cause) {
            Box::pin(self.roll_back(way_back, &trouble, &mut report)).await;
        } else {
            self.run.put_back_of(&self.step.id, &self.roll.instance).await;
            let left = if disturbed { "the instance was left as it is" } else { "the instance was not changed" };
            report.then = format!("{left}; {NOTHING_ELSE}");
            self.report_hold(action, &mut report);
        }
        Halt::Failed(Box::new(report))
    }

    /// Records that the instance was seen healthy after a switch, or that its very first start is over. The start of a
    /// broken instance without a gate leaves that to the step that waits for it.
    async fn accept(&self) -> Result<(), Halt> {
        self.accept_tls().await?;
        let id = &self.roll.instance;
        let is_gated = self.has(|action| matches!(action, Action::AwaitReady { .. } | Action::AwaitHealthy { .. }));
        let ends_first_start = !self.instance.process.first_start.is_empty()
            && self.has(|action| matches!(action, Action::Start { first: true }));
        let has_changed = self.roll.switches() || ends_first_start;
        let adopts = self.has(|action| matches!(action, Action::MaskUnit { .. }));
        if !is_gated && matches!(self.step.wave, Some(Wave::Bootstrap | Wave::Repair)) {
            self.run.state().unawaited.extend((has_changed || adopts).then(|| id.clone()));
            return Ok(());
        }
        let was_unawaited = self.run.state().unawaited.remove(id);
        let is_seen_healthy = is_gated && (was_unawaited || adopts || self.was_on_trial());
        if !has_changed && !is_seen_healthy {
            return Ok(());
        }
        let accepted = async {
            let host = self.run.desired_host(&self.roll.instance.host)?;
            self.run.operate(&Op::Accept { host, instance: Arc::clone(&self.instance) }).await
        };
        match accepted.await {
            Ok(()) => Ok(()),
            Err(trouble) => Err(self
                .run
                .halt(self.step, &self.subject(), Some(ActionKind::Accept), Some(&self.instance), trouble)
                .await),
        }
    }

    /// Whether a lost run had switched the instance, and had not seen it healthy.
    fn was_on_trial(&self) -> bool {
        let id = &self.instance.id;
        let seen = self.run.inventory.instance(id);
        seen.is_some_and(|seen| seen.on_trial)
    }

    /// Whether this is the stop of a broken instance that no action checks. The plan does not check it, because a
    /// broken instance does not serve; but it may have recovered since.
    fn is_unchecked_repair(&self, action: &Action) -> bool {
        self.step.wave == Some(Wave::Repair)
            && action.is_stop()
            && !self.has(|action| matches!(action, Action::CheckSafe))
    }

    /// Keeps a stopped leader down until the other members have elected one of them: it could win again otherwise.
    async fn await_successor(&self) {
        // With these waivers the others may be too few for an election.
        if self.run.plan.waives(Refusal::QUORUM) || self.run.plan.waives(Refusal::QUORUM_OUTAGE) {
            return;
        }
        let others: Vec<_> = self.roll.members.iter().collect();
        // Without a successor the service needs this instance, so it is started either way. Its gates judge the result.
        let _ = self.run.leaders_among(self.step, &self.roll.service, &others).await;
    }

    async fn leads(&self) -> Result<bool, Halt> {
        match self.run.leaders(self.step, &self.roll.service).await {
            Ok(leaders) => Ok(leaders.contains(&self.roll.instance)),
            Err(trouble) => {
                Err(self.run.halt(self.step, &self.subject(), Some(ActionKind::IfLeads), None, trouble).await)
            }
        }
    }

    async fn stop(&self, op: &Op) -> Result<(), StepError> {
        self.run.silence(self.subject()).await;
        self.run.operate(op).await?;
        self.run.stopped(self.step, self.roll);
        Ok(())
    }

    pub(crate) async fn start(&self, first: bool) -> Result<(), StepError> {
        let (run, instance) = (self.run, &self.instance);
        let host = run.desired_host(&instance.id.host)?;
        {
            let mut state = run.state();
            state.started.insert(instance.id.clone());
            state.recreated.remove(&instance.id);
            state.processes.remove(&instance.id);
        }
        let op = Op::Start { host: Arc::clone(&host), instance: Arc::clone(instance), first };
        run.operate(&op).await?;
        if run.mutated(Mutation::RestartsTwice) {
            let within = instance.process.stop_within;
            run.operate(&Op::Stop { host, instance: Arc::clone(instance), within }).await?;
            run.operate(&op).await?;
        }
        Ok(())
    }

    pub(crate) async fn hooks(&self, when: HookTime) -> Result<(), StepError> {
        self.run.hooks(&self.step.id, &self.instance, when).await
    }

    pub(crate) fn subject(&self) -> EventSubject {
        EventSubject::Instance(self.roll.instance.clone())
    }

    /// Whether the roll has such an action.
    pub(crate) fn has(&self, wanted: impl Fn(&Action) -> bool) -> bool {
        self.roll.actions.iter().any(wanted)
    }

    /// Whether the roll ends at a previous generation on purpose (`esapply rollback`).
    pub(crate) fn goes_back(&self) -> bool {
        self.has(|action| matches!(action, Action::Hold { what: HoldKind::RolledBack, .. }))
    }
}
