//! The gates of a roll. The first interrupt ends a gate unless the roll has left something half done.

use super::InstanceRoll;
use super::wave_members::MemberState;
use crate::apply::report::{Cause, StepError};
use crate::apply::run::{EarlyEnd, Wait, limit_of};
use crate::host::AwaitedWork;
use crate::model::Gate;
use crate::plan::{Action, ActionKind, GateKind};
use std::time::Duration;

impl InstanceRoll<'_> {
    pub(super) async fn await_ready(&self, within: Duration) -> Result<(), StepError> {
        let id = &self.instance.id;
        let mut wait = self.wait("ready", within).for_work(AwaitedWork::Start(id.clone()));
        wait.twice = self.instance.module.ready.as_ref().is_some_and(Gate::wants_twice);
        if matches!(self.roll.actions[..], [Action::AwaitReady { .. }]) && self.roll.rollback.is_none() {
            wait.ends = EarlyEnd::AtHalt;
        } else if self.may_leave_unready() {
            wait.ends = EarlyEnd::AtInterrupt;
        }
        let ready = self.run.wait(&wait, &self.run.serves_current_generation(id)).await;
        if self.roll.only_waits() && ready.as_ref().is_err_and(|trouble| trouble.cause == Cause::Gate) {
            self.require_none_stopped(std::slice::from_ref(id)).await?;
        }
        ready
    }

    pub(super) async fn await_healthy(&self, within: Duration) -> Result<(), StepError> {
        self.await_wave().await?;
        let mut wait = self.health_wait("part of a healthy service", within);
        wait.twice = self.run.wants_twice(&self.roll.service, GateKind::Healthy);
        wait.ends = if self.restarts() { EarlyEnd::Never } else { EarlyEnd::AtInterrupt };
        wait.process = wait.process.filter(|_| !self.roll.removes());
        let health = &self.executor.health;
        let share = health.share_checks(self.step, self.roll, health.after_change(self.roll), self.wave.is_some());
        self.run.wait_for(&wait, async || self.run.require(health.shared_verdict(&share).await)).await
    }

    /// Waits until the other instances of its wave serve. If one of them was left down, this one stays as it is: it serves,
    /// and a further restart would not make the service healthy.
    async fn await_wave(&self) -> Result<(), StepError> {
        let Some(wave) = self.wave else { return Ok(()) };
        wave.set(&self.roll.instance, MemberState::Serves);
        let Err(left_down) = wave.all_serve().await else { return Ok(()) };
        let why = format!("{} can't be healthy while {left_down} is down", self.roll.service);
        let text = format!("it serves, but {why}; the next esapply checks it again");
        self.run.warn(self.subject(), text).await;
        Err(StepError::new(Cause::Halted, why))
    }

    pub(super) async fn soak(&self, for_: Duration) -> Result<(), StepError> {
        let questions =
            [self.run.serves_current_generation(&self.roll.instance), self.executor.health.after_change(self.roll)];
        let wait = self.health_wait("healthy for the whole soak", limit_of(self.instance.module.healthy.as_ref()));
        self.run.soak(Wait { within: for_, overtime: wait.within, work: Vec::new(), ..wait }, &questions).await
    }

    /// Waits for heartbeats, if the plan says so. In a maintenance only a roll of the first hosts `may_be_canary`.
    pub(crate) async fn await_heartbeats(&self, may_be_canary: bool) -> Result<(), StepError> {
        let Some(watch) = &self.executor.flow else { return Ok(()) };
        let Some(gate) = watch.gate_after(self.step, self.roll, may_be_canary) else { return Ok(()) };
        self.site().recorded(ActionKind::AwaitHeartbeats, watch.pass(&self.step.id, &gate)).await
    }

    /// A wait during which the process of the instance must live.
    pub(crate) fn wait<'w>(&'w self, condition: &'w str, within: Duration) -> Wait<'w> {
        let wait = Wait::new(&self.step.id, self.subject(), condition, within);
        Wait { process: Some(&self.instance), ends: EarlyEnd::Never, ..wait }
    }

    pub(super) fn health_wait<'w>(&'w self, condition: &'w str, within: Duration) -> Wait<'w> {
        self.wait(condition, within).for_work(AwaitedWork::Recovery(self.roll.service.clone()))
    }

    /// Whether this run stops the instance and starts it again. An interrupted run owes it a healthy service.
    fn restarts(&self) -> bool {
        let stops = self.roll.stops() || self.step.recreates();
        stops && self.roll.starts()
    }

    /// Whether nothing is half done before the instance is ready: it has no way back, and no hooks follow.
    fn may_leave_unready(&self) -> bool {
        let follows_up = |action: &Action| matches!(action, Action::AfterReady | Action::MaskUnit { .. });
        !self.restarts() && self.roll.rollback.is_none() && !self.roll.has(follows_up)
    }
}
