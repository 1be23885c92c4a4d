//! The rollback of an instance whose change failed: to its previous generation, through the same gates. It works for a
//! canary and for any later instance alike (`rollout { on-failure }` decides). The other instances keep what they have,
//! because the plan stops here.
//!
//! The hold is written first: if the controller dies in the middle, the next plan reads it and finishes the rollback.
//!
//! An instance that is being adopted goes back to the unit that ran it. Its hold is written when that unit is started:
//! after a controller that died earlier, the next plan continues the adoption, which can go back again.

use super::InstanceRoll;
use crate::apply::report::{Cause, EventKind, FailureReport, NOTHING_ELSE, StepError, StepWork};
use crate::apply::run::{Wait, limit_of, next_after_rollback};
use crate::host::{AwaitedWork, FailureKind, HookTime, Op, Question};
use crate::inventory::{Hold, HoldKind, InstanceObservation, Verdict};
use crate::model::Digest;
use crate::plan::{Action, ActionKind};
use std::sync::Arc;

/// Where a rollback goes.
#[derive(Clone, Copy)]
pub(crate) enum WayBack<'a> {
    /// From one content generation to another.
    Generation { from: Digest, to: Digest },
    /// To the unit that ran the process before its adoption.
    Unit(&'a str),
}

impl InstanceRoll<'_> {
    /// The way back after a failed action, if there is one. A roll that only waits or starts can go back, too: it
    /// continues what a lost run had begun.
    pub(super) fn way_back(&self, failed: &Action, disturbed: bool, cause: &Cause) -> Option<WayBack<'_>> {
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
    pub(super) async fn roll_back(&self, way_back: WayBack<'_>, cause: &StepError, report: &mut FailureReport) {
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
            Err(trouble) if trouble.cause == Cause::Halted => {
                report.then =
                    format!("{id} was rolled back to {place}; its service was not seen healthy: {}", trouble.why);
                report.next = String::from("esplan status    # correct cluster.kdl, then run esapply again");
            }
            Err(trouble) => {
                self.put_back_settings().await;
                let failure = format!("{}: {}", trouble.action.unwrap_or(ActionKind::RollBack), trouble.why);
                report.then =
                    format!("the rollback of {id} failed too ({failure}); it was left as it is, and {NOTHING_ELSE}");
                report.next = format!("esplan status    # repair {id} by hand, then run esapply again");
            }
        }
    }

    async fn go_back(&self, from: Digest, to: Digest, why: &str) -> Result<(), StepError> {
        let (site, module, (host, instance)) = (self.site(), &self.instance.module, self.operands());
        let restarts = self.roll.starts() || !self.roll.has(|action| matches!(action, Action::Reload));
        self.hold_rolled_back(from, Some(to), why).await?;
        if restarts {
            self.stop_to_go_back().await?;
        }
        site.recorded(ActionKind::RollBackSwitch, self.run.operate(&Op::Switch { host, instance, to })).await?;
        self.run.switched(&self.instance.id, to);
        if restarts {
            site.recorded(ActionKind::RollBackStart, self.start(false)).await?;
        } else {
            site.recorded(ActionKind::RollBackReload, self.reload()).await?;
        }
        let (ready, healthy) = (limit_of(module.ready.as_ref()), limit_of(module.healthy.as_ref()));
        self.pass_gates_again(self.await_ready(ready), self.await_healthy(healthy)).await
    }

    async fn return_to_unit(&self, unit: &str, why: &str) -> Result<(), StepError> {
        let (host, instance) = self.operands();
        self.stop_to_go_back().await?;
        let back = Op::ReturnToUnit { host: Arc::clone(&host), instance: Arc::clone(&instance), unit: unit.to_owned() };
        self.site().recorded(ActionKind::RollBackToUnit, self.run.operate(&back)).await?;
        self.hold_rolled_back(instance.content_generation, None, why).await?;
        self.site().recorded(ActionKind::Accept, self.run.operate(&Op::Accept { host, instance })).await?;
        self.await_old_unit().await
    }

    /// Waits until the process of the old unit and its service are well. That process has no record to watch.
    async fn await_old_unit(&self) -> Result<(), StepError> {
        let (module, id) = (&self.instance.module, &self.roll.instance);
        let ready = self.wait("ready", limit_of(module.ready.as_ref())).for_work(AwaitedWork::Start(id.clone()));
        let healthy = self.health_wait("part of a healthy service", limit_of(module.healthy.as_ref()));
        let [ready, healthy] = [ready, healthy].map(|wait| Wait { process: None, ..wait });
        let (serves, is_healthy) = (Question::Ready(id.clone()), self.executor.health.after_change(self.roll));
        // The old process may have another name than the instance, and so never be `ready`.
        let is_judged_by_ready = self.was_ready_in_old_unit() || module.healthy.is_none();
        let has_joined = if is_judged_by_ready { &serves } else { &is_healthy };
        self.pass_gates_again(self.run.wait(&ready, has_joined), self.run.wait(&healthy, &is_healthy)).await
    }

    fn was_ready_in_old_unit(&self) -> bool {
        let id = &self.roll.instance;
        let observed = self.run.inventory.instance(id);
        let verdict = self.run.inventory.services.get(&self.roll.service).and_then(|service| service.ready.get(id));
        observed.is_some_and(InstanceObservation::runs_in_old_unit) && verdict.is_some_and(Verdict::holds)
    }

    /// Records that a generation has failed. Without `to` the instance is back in its old unit.
    async fn hold_rolled_back(&self, from: Digest, to: Option<Digest>, why: &str) -> Result<(), StepError> {
        let by = self.run.options.claim.who.clone();
        let held = Hold { by, why: why.to_owned(), what: HoldKind::RolledBack, from: Some(from), to, failed: true };
        self.site().recorded(ActionKind::Hold, self.write_hold(Some(held))).await
    }

    async fn stop_to_go_back(&self) -> Result<(), StepError> {
        let site = self.site();
        // Another instance may be what makes the service unhealthy: then this one is needed.
        site.recorded(ActionKind::RollBackCheckSafe, self.may_go_back()).await?;
        // A setting that is changed already stays changed; its record says what it was.
        if self.roll.has(|action| matches!(action, Action::BeforeStop))
            && self.executor.undo_log.find(|undo| undo.users.contains(&self.roll.instance)).is_empty()
            && let Err(trouble) = site.recorded(ActionKind::RollBackBeforeStop, self.hooks(HookTime::BeforeStop)).await
        {
            let text = format!("a `before-stop` hook failed before the rollback: {}", trouble.why);
            self.run.warn(self.subject(), text).await;
        }
        self.executor.silences.begin(self.subject()).await;
        site.recorded(ActionKind::RollBackStop, self.end_process()).await
    }

    /// Waits until the instance and its service are well again.
    async fn pass_gates_again(&self, ready: impl StepWork<()>, healthy: impl StepWork<()>) -> Result<(), StepError> {
        self.site().recorded(ActionKind::RollBackAwaitReady, ready).await?;
        if self.roll.has(|action| matches!(action, Action::AfterReady)) {
            self.site().recorded(ActionKind::RollBackAfterReady, self.hooks(HookTime::AfterReady)).await?;
        }
        self.site().recorded(ActionKind::RollBackAwaitHealthy, healthy).await
    }
}
