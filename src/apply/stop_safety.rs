//! Has the stop of a roll judged. An unsafe stop is waited for, and never forced.

use super::budget::already_down;
use super::mutation::Mutation;
use super::roll::InstanceRoll;
use super::step_error::{Cause, StepError};
use super::stop_judge::{StopJudge, health_limit};
use super::stop_limits::{StopObjection, StopPurpose};
use super::wait::{EarlyEnd, Wait};
use crate::host::{ProcessState, Question};
use crate::inventory::Verdict;
use crate::model::InstanceId;
use crate::plan::{Action, Wave};
use futures::future::join_all;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::time::Duration;

impl InstanceRoll<'_> {
    /// Waits until the instance may be stopped, and reserves its place in the budget.
    pub(crate) async fn check_safe(&self) -> Result<(), StepError> {
        self.await_slow_start().await?;
        // A broken instance does not queue: the one whose turn it is may be waiting for this repair.
        let is_broken = self.is_repaired_with_others() && self.is_broken().await;
        let _alone = if is_broken { None } else { Some(self.run.safety.lock().await) };
        if !is_broken && !self.run.mutated(Mutation::SafetyIgnored) {
            self.wait_until_safe(None, async || self.may_stop().await).await?;
        }
        let mut state = self.run.state();
        state.disturbed.insert(self.roll.instance.clone());
        state.stopping.insert(self.roll.instance.clone());
        Ok(())
    }

    /// Whether the plan found the instance broken, and gates its service only after several repairs.
    fn is_repaired_with_others(&self) -> bool {
        self.step.wave == Some(Wave::Repair)
            && !self.has(|action| matches!(action, Action::CheckSafe | Action::AwaitHealthy { .. }))
    }

    /// Waits until a judgement allows the stop, for the limit of `healthy` unless another one is given. Ends early when
    /// another member has stopped: no step of this plan would start it, so the plan is stale.
    pub(super) async fn wait_until_safe<T>(
        &self,
        limit: Option<Duration>,
        judge: impl AsyncFn() -> Result<T, StopObjection>,
    ) -> Result<T, StepError> {
        let wait = self.health_wait("safe to stop", limit.unwrap_or_else(|| health_limit(&self.instance)));
        let raised_by = wait.raised_by.filter(|_| limit.is_none());
        let wait = Wait { process: None, ends: EarlyEnd::AtHalt, raised_by, ..wait };
        let check = async || {
            let mut verdict = match judge().await {
                Ok(allowed) => return Ok(allowed),
                Err(objection) => objection.into_verdict(),
            };
            if let Some(id) = self.member_stopped_since_the_plan().await {
                let why = format!("{id} has stopped since the plan was made");
                return Err(StepError::new(Cause::Stale(id.host.clone()), why).into());
            }
            // A repair with the declared list would not help: its members do not follow this leader.
            if self.hands_over() {
                let id = &self.instance.id;
                _ = write!(verdict.says, "; to repair other members first, declare {id} again and run `esapply`");
            }
            Err(verdict.into())
        };
        self.run.wait_for(&wait, check).await.map_err(|trouble| trouble.gate_as(Cause::Unsafe))
    }

    /// A member that the plan expects up, and that its supervisor will not start again. An instance that a lost run was
    /// stopping may still have served when it was observed. Once this run has changed the service, the change may be the
    /// cause, and must not spread by a new plan.
    async fn member_stopped_since_the_plan(&self) -> Option<&InstanceId> {
        let run = self.run;
        let is_changed = |id: &InstanceId| {
            let state = run.state();
            state.started.contains(id) || state.disturbed.contains(id)
        };
        if !matches!(self.step.wave, Some(Wave::Canary | Wave::Rest)) || self.roll.members.iter().any(is_changed) {
            return None;
        }
        let stopped = self.roll.members.iter().map(|id| async move {
            let instance = run.platform.declared.get(id)?;
            let state = run.host(&id.host).ok()?.process_state(instance).await.ok()?;
            matches!(state, ProcessState::Down { gave_up: true, .. }).then_some(id)
        });
        join_all(stopped).await.into_iter().flatten().next()
    }

    async fn may_stop(&self) -> Result<(), StopObjection> {
        let unread = |trouble: StepError| StopObjection::NotNow(Verdict::unanswered(trouble.why));
        if !self.run.runs(&self.instance).await.map_err(unread)? {
            return Ok(());
        }
        let keeps_data = self.has(|action| matches!(action, Action::Drain { .. } | Action::Start { .. }));
        let purpose = match self.step.wave {
            Some(Wave::Repair | Wave::Stop) => StopPurpose::Care,
            Some(Wave::Recreate) => StopPurpose::Recreate,
            _ if self.hands_over() => StopPurpose::HandOver,
            Some(Wave::Leave) if !keeps_data => StopPurpose::Discard,
            _ => StopPurpose::Change,
        };
        // Before a canary stops, all others are asked, and their hosts begin no watch: the waves that may follow need none.
        let (members, takes_sample) = (self.members_before_stop(), self.step.wave != Some(Wave::Canary));
        StopJudge { run: self.run, members: members.as_deref(), purpose, takes_sample }.judge(&[&self.instance]).await
    }

    async fn is_broken(&self) -> bool {
        self.run.counts_as_broken(&self.run.ask_with_retries(&self.run.serves_running_version(&self.instance.id)).await)
    }

    /// The members with which the service has to be healthy; `None` if it need not be.
    fn members_before_stop(&self) -> Option<Vec<InstanceId>> {
        let instance = &self.instance;
        // One of several broken instances has recovered if its service is asked. No gate stands between their repairs.
        let is_repaired =
            matches!(self.step.wave, Some(Wave::Repair | Wave::Recreate)) && !self.is_repaired_with_others();
        let is_in_batch = self.run.state().disturbed.iter().any(|other| self.run.is_other_of_service(other, instance));
        // The generation that a rollback leaves may be why the service is unhealthy.
        if is_repaired || is_in_batch || self.goes_back() {
            return None;
        }
        let mut members = self.roll.members.to_vec();
        // A removed voter is no member for the others once their configuration does not name it, unless it still leads.
        let is_removed_voter = self.step.wave == Some(Wave::Leave) && instance.votes && instance.module.by_file;
        if (!is_removed_voter || self.hands_over()) && !members.contains(&instance.id) {
            members.push(instance.id.clone());
        }
        Some(members)
    }

    /// Whether the instance is stopped only because it leads.
    pub(crate) fn hands_over(&self) -> bool {
        matches!(self.roll.actions.first(), Some(Action::IfLeads))
    }

    /// Whether the instance may be stopped once more, for its rollback. Only budget and quorum are checked: the
    /// module's own rules may fail because of this very instance.
    pub(crate) async fn may_go_back(&self) -> Result<(), StepError> {
        let (run, instance) = (self.run, &self.instance);
        let is_broken = run.counts_as_broken(&run.ask_with_retries(&Question::Ready(instance.id.clone())).await);
        // When all instances are replaced together, no other one runs now.
        if is_broken || run.state().recreated.iter().any(|other| run.is_other_of_service(other, instance)) {
            return Ok(());
        }
        let others = run.others_of_service(instance);
        let down = run.down(&others).await;
        let checked = run.check_quorum(&[instance], &others, &down).and_then(|()| self.check_budget_to_go_back(down));
        checked.map_err(|why| StepError::new(Cause::Unsafe, format!("the service still needs it: {why}")))
    }

    /// The instances of a wave were judged safe to be down together, so they may go back together. That holds only while
    /// the instances outside it serve as they did.
    fn check_budget_to_go_back(&self, down: BTreeSet<&InstanceId>) -> Result<(), String> {
        let is_in_wave = |id: &&InstanceId| self.wave.is_some_and(|wave| wave.has(id));
        let (of_wave, outside): (BTreeSet<_>, BTreeSet<_>) = down.into_iter().partition(is_in_wave);
        if !of_wave.is_empty() && outside.iter().any(|id| self.roll.members.contains(id)) {
            return Err(format!(
                "its wave was safe to stop while the other instances served{}",
                already_down(&outside)
            ));
        }
        self.run.check_budget(&self.instance, &outside)
    }
}
