//! The rollback of an instance whose change failed: to its previous generation, through the same gates. It works for a
//! canary and for any later instance alike (`rollout { on-failure }` decides). The other instances keep what they have,
//! because the plan stops here.
//!
//! The hold is written first: if the controller dies in the middle, the next plan reads it and finishes the rollback.
//!
//! An instance that is being adopted goes back to the unit that ran it. Its hold is written when that unit is started:
//! after a controller that died earlier, the next plan continues the adoption, which can go back again.

use super::collect_report::next_after_rollback;
use super::events::EventKind;
use super::failure_report::{FailureReport, NOTHING_ELSE};
use super::mutation::Mutation;
use super::roll::InstanceRoll;
use super::run::Run;
use super::step_error::{Cause, StepError};
use super::wait::Wait;
use crate::desired::DesiredHost;
use crate::host::{AwaitedWork, FailureKind, HookTime, Op, Question};
use crate::inventory::{Hold, HoldKind, InstanceObservation, Verdict};
use crate::model::{Digest, Gate, OnFailure};
use crate::plan::{Action, ActionKind};
use std::sync::Arc;
use std::time::Duration;

/// The limits of a rollback's gates where the module has none.
const WITHIN: Duration = Duration::from_mins(10);

/// Where a rollback goes.
#[derive(Clone, Copy)]
pub(crate) enum WayBack<'a> {
    /// From one content generation to another.
    Generation { from: Digest, to: Digest },
    /// To the unit that ran the process before its adoption.
    Unit(&'a str),
}

/// The action at which a rollback failed, and why.
struct RollbackFailure {
    action: ActionKind,
    trouble: StepError,
}

impl Run<'_> {
    /// Whether a change that has failed is taken back.
    pub(super) fn rolls_back(&self) -> bool {
        self.platform.rollout.on_failure == OnFailure::Rollback && !self.mutated(Mutation::RollbackSkipped)
    }
}

impl InstanceRoll<'_> {
    /// The way back after a failed action, if there is one. A roll that only waits or starts can go back, too: it
    /// continues what a lost run had begun.
    pub(crate) fn way_back(&self, failed: &Action, disturbed: bool, cause: &Cause) -> Option<WayBack<'_>> {
        let is_gate = matches!(failed, Action::AwaitReady { .. } | Action::AwaitHealthy { .. } | Action::Soak { .. });
        let is_possible = !failed.is_stop() && *cause != Cause::Host(FailureKind::Unreachable);
        if !self.run.rolls_back() || !is_possible || !(disturbed || is_gate) {
            return None;
        }
        let old_unit = self.roll.actions.iter().find_map(|action| match action {
            Action::MaskUnit { unit, returns: true, .. } => Some(WayBack::Unit(unit)),
            _ => None,
        });
        if old_unit.is_some() {
            return old_unit;
        }
        let switched_to = self.roll.actions.iter().find_map(|action| match action {
            Action::Switch { to, .. } => Some(*to),
            _ => None,
        });
        let from = switched_to.unwrap_or(self.instance.content_generation);
        let to = self.roll.rollback.filter(|to| *to != from)?;
        Some(WayBack::Generation { from, to })
    }

    /// Goes back, and writes into the report how that ended.
    pub(crate) async fn roll_back(&self, way_back: WayBack<'_>, cause: &StepError, report: &mut FailureReport) {
        let id = &self.roll.instance;
        self.run.tell(EventKind::RollingBack { instance: id.clone() }).await;
        let (went_back, place) = match way_back {
            WayBack::Generation { from, to } => {
                (self.go_back(from, to, &report.why).await, format!("its previous generation {}", to.short()))
            }
            WayBack::Unit(unit) => (self.return_to_unit(unit, &report.why).await, format!("its unit {unit}")),
        };
        match went_back {
            Ok(()) => {
                self.run.state().rolled_back.push(id.clone());
                report.then = format!("{id} was rolled back to {place} and is healthy again; {NOTHING_ELSE}");
                report.next = next_after_rollback(cause, id);
                self.run.tell(EventKind::RolledBack { instance: id.clone() }).await;
            }
            Err(RollbackFailure { trouble, .. }) if trouble.cause == Cause::Halted => {
                report.then =
                    format!("{id} was rolled back to {place}; its service was not seen healthy: {}", trouble.why);
                report.next = String::from("esplan status    # correct cluster.kdl, then run esapply again");
            }
            Err(RollbackFailure { action, trouble }) => {
                self.run.put_back_of(&self.step.id, id).await;
                report.then = format!(
                    "the rollback of {id} failed too ({action}: {}); it was left as it is, and nothing else \
                     was changed",
                    trouble.why
                );
                report.next = format!("esplan status    # repair {id} by hand, then run esapply again");
            }
        }
    }

    async fn go_back(&self, from: Digest, to: Digest, why: &str) -> Result<(), RollbackFailure> {
        let (run, instance) = (self.run, &self.instance);
        let host = run.desired_host(&self.roll.instance.host);
        let host = host.map_err(|trouble| RollbackFailure { action: ActionKind::RollBack, trouble })?;
        let reloads = self.has(|action| matches!(action, Action::Reload));
        let restarts = self.has(|action| matches!(action, Action::Start { .. })) || !reloads;
        self.hold_rolled_back(&host, from, Some(to), why).await?;
        if restarts {
            self.stop_to_go_back(&host).await?;
        }
        let switch = Op::Switch { host: Arc::clone(&host), instance: Arc::clone(instance), to };
        self.back_action(ActionKind::RollBackSwitch, run.operate(&switch)).await?;
        run.switched(&instance.id, to);
        if restarts {
            self.back_action(ActionKind::RollBackStart, self.start(false)).await?;
        } else {
            let reload = Op::Reload { host, instance: Arc::clone(instance) };
            self.back_action(ActionKind::RollBackReload, run.operate(&reload)).await?;
        }
        self.await_previous_generation().await
    }

    async fn return_to_unit(&self, unit: &str, why: &str) -> Result<(), RollbackFailure> {
        let (run, instance) = (self.run, &self.instance);
        let host = run.desired_host(&instance.id.host);
        let host = host.map_err(|trouble| RollbackFailure { action: ActionKind::RollBack, trouble })?;
        self.stop_to_go_back(&host).await?;
        let back = Op::ReturnToUnit { host: Arc::clone(&host), instance: Arc::clone(instance), unit: unit.to_owned() };
        self.back_action(ActionKind::RollBackToUnit, run.operate(&back)).await?;
        self.hold_rolled_back(&host, instance.content_generation, None, why).await?;
        self.back_action(ActionKind::Accept, run.operate(&Op::Accept { host, instance: Arc::clone(instance) })).await?;
        self.await_old_unit().await
    }

    /// Waits until the process of the old unit and its service are well. That process has no record to watch.
    async fn await_old_unit(&self) -> Result<(), RollbackFailure> {
        let (module, id) = (&self.instance.module, &self.roll.instance);
        let ready = self.wait("ready", limit(module.ready.as_ref())).for_work(AwaitedWork::Start(id.clone()));
        let healthy = self.health_wait("part of a healthy service", limit(module.healthy.as_ref()));
        let [ready, healthy] = [ready, healthy].map(|wait| Wait { process: None, ..wait });
        let (serves, is_healthy) = (Question::Ready(id.clone()), self.healthy_after_change());
        // The old process may have another name than the instance, and so never be `ready`.
        let is_judged_by_ready = self.was_ready_in_old_unit() || module.healthy.is_none();
        let has_joined =
            if is_judged_by_ready { self.run.wait(&ready, &serves) } else { self.run.wait(&ready, &is_healthy) };
        self.back_action(ActionKind::RollBackAwaitReady, has_joined).await?;
        if self.has(|action| matches!(action, Action::AfterReady)) {
            self.back_action(ActionKind::RollBackAfterReady, self.hooks(HookTime::AfterReady)).await?;
        }
        self.back_action(ActionKind::RollBackAwaitHealthy, self.run.wait(&healthy, &is_healthy)).await
    }

    fn was_ready_in_old_unit(&self) -> bool {
        let id = &self.roll.instance;
        let observed = self.run.inventory.instance(id);
        let verdict = self.run.inventory.services.get(&self.roll.service).and_then(|service| service.ready.get(id));
        observed.is_some_and(InstanceObservation::runs_in_old_unit) && verdict.is_some_and(Verdict::holds)
    }

    /// Records that a generation has failed. Without `to` the instance is back in its old unit.
    async fn hold_rolled_back(
        &self,
        host: &Arc<DesiredHost>,
        from: Digest,
        to: Option<Digest>,
        why: &str,
    ) -> Result<(), RollbackFailure> {
        let by = self.run.options.claim.who.clone();
        let held = Hold { by, why: why.to_owned(), what: HoldKind::RolledBack, from: Some(from), to, failed: true };
        let hold = Op::Hold { host: Arc::clone(host), instance: Arc::clone(&self.instance), held: Some(held) };
        self.back_action(ActionKind::Hold, self.run.operate(&hold)).await
    }

    async fn stop_to_go_back(&self, host: &Arc<DesiredHost>) -> Result<(), RollbackFailure> {
        // Another instance may be what makes the service unhealthy: then this one is needed.
        self.back_action(ActionKind::RollBackCheckSafe, self.may_go_back()).await?;
        // A setting that is changed already stays changed; its record says what it was.
        let is_changed = self.run.state().undo.values().any(|undo| undo.users.contains(&self.roll.instance));
        if self.has(|action| matches!(action, Action::BeforeStop)) && !is_changed {
            let hooks = self.back_action(ActionKind::RollBackBeforeStop, self.hooks(HookTime::BeforeStop));
            if let Err(RollbackFailure { trouble, .. }) = hooks.await {
                let text = format!("a `before-stop` hook failed before the rollback: {}", trouble.why);
                self.run.warn(self.subject(), text).await;
            }
        }
        let (instance, within) = (Arc::clone(&self.instance), self.instance.process.stop_within);
        self.run.silence(self.subject()).await;
        let stop = Op::Stop { host: Arc::clone(host), instance, within };
        self.back_action(ActionKind::RollBackStop, self.run.operate(&stop)).await
    }

    /// Waits until the instance and its service are well again.
    async fn await_previous_generation(&self) -> Result<(), RollbackFailure> {
        let module = &self.instance.module;
        self.back_action(ActionKind::RollBackAwaitReady, self.await_ready(limit(module.ready.as_ref()))).await?;
        if self.has(|action| matches!(action, Action::AfterReady)) {
            self.back_action(ActionKind::RollBackAfterReady, self.hooks(HookTime::AfterReady)).await?;
        }
        self.back_action(ActionKind::RollBackAwaitHealthy, self.await_healthy(limit(module.healthy.as_ref()))).await
    }

    async fn back_action(
        &self,
        action: ActionKind,
        work: impl Future<Output = Result<(), StepError>>,
    ) -> Result<(), RollbackFailure> {
        self.recorded(action, Box::pin(work)).await.map_err(|trouble| RollbackFailure { action, trouble })
    }
}

fn limit(gate: Option<&Gate>) -> Duration {
    gate.map_or(WITHIN, |gate| gate.within)
}
