//! The rollback of an instance whose change failed: to its previous generation, through the same gates. It works for a
//! canary and for any later instance alike (`rollout { on-failure }` decides). The other instances keep what they have,
//! because the plan stops here.
//!
//! The hold is written first: if the controller dies in the middle, the next plan reads it and finishes the rollback.

use super::events::EventKind;
use super::failure_report::FailureReport;
use super::mutation::Mutation;
use super::roll::InstanceRoll;
use super::step_error::{Cause, StepError};
use crate::desired::DesiredHost;
use crate::host::{FailureKind, HookTime, Op};
use crate::inventory::{Hold, HoldKind};
use crate::model::{Digest, Gate, OnFailure};
use crate::plan::{Action, ActionKind};
use std::sync::Arc;
use std::time::Duration;

/// The limits of a rollback's gates where the module has none.
const WITHIN: Duration = Duration::from_mins(10);

/// The content generations that a rollback goes between.
#[derive(Clone, Copy)]
pub(crate) struct WayBack {
    from: Digest,
    to: Digest,
}

/// The action at which a rollback failed, and why.
struct RollbackFailure {
    action: ActionKind,
    trouble: StepError,
}

impl InstanceRoll<'_> {
    /// The way back after a failed action, if there is one. A roll that only waits or starts can go back, too: it
    /// continues what a lost run had begun.
    pub(crate) fn way_back(&self, failed: &Action, disturbed: bool, cause: &Cause) -> Option<WayBack> {
        let is_wanted =
            self.run.platform.rollout.on_failure == OnFailure::Rollback && !self.run.mutated(Mutation::RollbackSkipped);
        let is_gate = matches!(failed, Action::AwaitReady { .. } | Action::AwaitHealthy { .. } | Action::Soak { .. });
        let is_possible = !failed.is_stop() && *cause != Cause::Host(FailureKind::Unreachable);
        if !is_wanted || !is_possible || !(disturbed || is_gate) {
            return None;
        }
        let switched_to = self.roll.actions.iter().find_map(|action| match action {
            Action::Switch { to, .. } => Some(*to),
            _ => None,
        });
        let from = switched_to.unwrap_or(self.instance.content_generation);
        let to = self.roll.rollback.filter(|to| *to != from)?;
        Some(WayBack { from, to })
    }

    /// Goes back, and writes into the report how that ended.
    pub(crate) async fn roll_back(&self, way_back: WayBack, report: &mut FailureReport) {
        let id = &self.roll.instance;
        self.run.tell(EventKind::RollingBack { instance: id.clone() }).await;
        match self.go_back(way_back, &report.why).await {
            Ok(()) => {
                self.run.state().rolled_back.push(id.clone());
                report.then = format!(
                    "{id} was rolled back to its previous generation {} and is healthy again; nothing else was changed",
                    way_back.to.short()
                );
                report.next = String::from("esplan --diff full    # correct cluster.kdl, then run esapply again");
                self.run.tell(EventKind::RolledBack { instance: id.clone() }).await;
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

    async fn go_back(&self, way_back: WayBack, why: &str) -> Result<(), RollbackFailure> {
        let (run, instance, to) = (self.run, &self.instance, way_back.to);
        let host = run.desired_host(&self.roll.instance.host);
        let host = host.map_err(|trouble| RollbackFailure { action: ActionKind::RollBack, trouble })?;
        let reloads = self.has(|action| matches!(action, Action::Reload));
        let restarts = self.has(|action| matches!(action, Action::Start { .. })) || !reloads;
        let held = Hold {
            by: run.options.claim.who.clone(),
            why: why.to_owned(),
            what: HoldKind::RolledBack,
            from: Some(way_back.from),
            to: Some(to),
        };
        let hold = Op::Hold { host: Arc::clone(&host), instance: Arc::clone(instance), held: Some(held) };
        self.back_action(ActionKind::Hold, run.operate(&hold)).await?;
        if restarts {
            self.stop_to_go_back(&host).await?;
        }
        let switch = Op::Switch { host: Arc::clone(&host), instance: Arc::clone(instance), to };
        self.back_action(ActionKind::RollBackSwitch, run.operate(&switch)).await?;
        run.switched(&instance.id, to, false);
        if restarts {
            self.back_action(ActionKind::RollBackStart, self.start(false)).await?;
        } else {
            let reload = Op::Reload { host, instance: Arc::clone(instance) };
            self.back_action(ActionKind::RollBackReload, run.operate(&reload)).await?;
        }
        self.await_previous_generation().await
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
                self.run.tell(EventKind::Warned { subject: self.subject(), text }).await;
            }
        }
        let (instance, within) = (Arc::clone(&self.instance), self.instance.process.stop_within);
        let stop = Op::Stop { host: Arc::clone(host), instance, within };
        self.back_action(ActionKind::RollBackStop, self.run.operate(&stop)).await
    }

    /// Waits until the instance and its service are well again.
    async fn await_previous_generation(&self) -> Result<(), RollbackFailure> {
        let limit = |gate: &Option<Gate>| gate.as_ref().map_or(WITHIN, |gate| gate.within);
        let module = &self.instance.module;
        self.back_action(ActionKind::RollBackAwaitReady, self.await_ready(limit(&module.ready))).await?;
        if self.has(|action| matches!(action, Action::AfterReady)) {
            self.back_action(ActionKind::RollBackAfterReady, self.hooks(HookTime::AfterReady)).await?;
        }
        self.back_action(ActionKind::RollBackAwaitHealthy, self.await_healthy(limit(&module.healthy))).await
    }

    async fn back_action(
        &self,
        action: ActionKind,
        work: impl Future<Output = Result<(), StepError>>,
    ) -> Result<(), RollbackFailure> {
        self.recorded(action, work).await.map_err(|trouble| RollbackFailure { action, trouble })
    }
}
