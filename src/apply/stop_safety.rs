//! Whether an instance may be stopped now: the module's own rules, the service's budget, and its quorum. A question
//! without an answer counts as unsafe. An unsafe stop is waited for, and never forced.

use super::budget::already_down;
use super::gate::Wait;
use super::mutation::Mutation;
use super::roll::InstanceRoll;
use super::run::Run;
use super::step_error::{Cause, StepError};
use crate::desired::Instance;
use crate::host::{AwaitedWork, ProcessState, Question};
use crate::inventory::{ProcessObservation, Verdict};
use crate::model::InstanceId;
use crate::plan::{Action, Refusal, Wave};
use futures::future::join_all;
use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Duration;

/// The limit of a wait for a safe stop, when the module has no `healthy` gate to take it from.
const WITHIN: Duration = Duration::from_mins(10);

/// How long an instance may be unsafe to stop before the rollout stops.
pub(super) fn stop_limit(instance: &Instance) -> Duration {
    instance.module.healthy.as_ref().map_or(WITHIN, |gate| gate.within)
}

impl InstanceRoll<'_> {
    /// Waits until the instance may be stopped, and reserves its place in the budget.
    pub(crate) async fn check_safe(&self) -> Result<(), StepError> {
        self.await_slow_start().await?;
        // A broken instance does not queue: the one whose turn it is may be waiting for this repair.
        let is_broken = self.is_repaired_with_others() && !self.serves().await;
        let _alone = if is_broken { None } else { Some(self.run.safety.lock().await) };
        if !is_broken && !self.run.mutated(Mutation::SafetyIgnored) {
            self.wait_until_safe(stop_limit(&self.instance), || self.safety()).await?;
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

    /// Ends early when another member has stopped: no step of this plan would start it, so the plan is stale.
    pub(super) async fn wait_until_safe<F: Future<Output = Verdict>>(
        &self,
        within: Duration,
        judge: impl Fn() -> F,
    ) -> Result<(), StepError> {
        let wait = Wait { ends_when_halting: true, ..Wait::new(&self.step.id, self.subject(), "safe to stop", within) };
        let wait = Wait { work: vec![AwaitedWork::Recovery(self.roll.service.clone())], ..wait };
        let stopped_member = OnceLock::new();
        let is_decided = || async {
            let verdict = judge().await;
            if !verdict.holds()
                && let Some(id) = self.member_stopped_since_the_plan().await
            {
                stopped_member.get_or_init(|| id);
                return Verdict::yes(verdict.says);
            }
            verdict
        };
        self.run.wait_for(&wait, is_decided).await.map_err(|trouble| trouble.gate_as(Cause::Unsafe))?;
        let Some(id) = stopped_member.get() else { return Ok(()) };
        Err(StepError::new(Cause::Stale(id.host.clone()), format!("{id} has stopped since the plan was made")))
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

    async fn safety(&self) -> Verdict {
        let (holds, says) = match self.may_stop().await {
            Ok(why) => (true, why.to_owned()),
            // A repair with the declared list would not help: its members do not follow this leader.
            Err(why) if self.hands_over() => {
                let id = &self.instance.id;
                (false, format!("{why}; to repair other members first, declare {id} again and run `esapply`"))
            }
            Err(why) => (false, why),
        };
        Verdict::known(holds, says)
    }

    /// Why the instance may be stopped now, or why not.
    async fn may_stop(&self) -> Result<&'static str, String> {
        if !self.runs().await? {
            return Ok("it does not run");
        }
        // Stopping a broken instance takes nothing away. Rules that probe it would never let it be repaired, or be kept
        // down.
        if matches!(self.step.wave, Some(Wave::Repair | Wave::Stop)) && !self.serves().await {
            return Ok("it does not serve");
        }
        self.check_service_is_healthy().await?;
        self.check_no_other_stops()?;
        self.check_rules().await?;
        if self.step.wave == Some(Wave::Recreate) {
            return Ok("all instances of the service are replaced together");
        }
        self.check_enough_others_serve().await?;
        Ok("enough other instances serve")
    }

    async fn runs(&self) -> Result<bool, String> {
        let host = self.run.host(&self.instance.id.host).map_err(|trouble| trouble.why)?;
        let life = host.process_state(&self.instance).await.map_err(|error| error.to_string())?;
        Ok(matches!(life, ProcessState::Running { .. }))
    }

    async fn serves(&self) -> bool {
        let question = self.run.serves_running_version(&self.instance.id);
        self.run.connections.services().ask(&question).await.holds()
    }

    /// An unhealthy service is not disturbed further, unless the change may mend this instance.
    async fn check_service_is_healthy(&self) -> Result<(), String> {
        let instance = &self.instance;
        // One of several broken instances has recovered if it gets here. No gate stands between their repairs.
        let is_repaired =
            matches!(self.step.wave, Some(Wave::Repair | Wave::Recreate)) && !self.is_repaired_with_others();
        // The generation that a rollback leaves may be why the service is unhealthy.
        if is_repaired || self.goes_back() || instance.module.healthy.is_none() {
            return Ok(());
        }
        // The operator has waived the majority, and without one the service can't be healthy.
        if instance.votes && self.run.waived(Refusal::QUORUM) {
            return Ok(());
        }
        // Another instance of the same batch may be down.
        if self.run.state().disturbed.iter().any(|other| self.run.is_other_of_service(other, instance)) {
            return Ok(());
        }
        let mut members = self.roll.members.to_vec();
        // A removed voter is no member for the others once their configuration does not name it, unless it still leads.
        let is_removed_voter = self.step.wave == Some(Wave::Leave) && instance.votes && instance.module.by_file;
        let is_member = !is_removed_voter || self.hands_over();
        if is_member && !members.contains(&instance.id) {
            members.push(instance.id.clone());
        }
        let question = self.healthy_before_stop(members);
        let verdict = if self.is_canary() {
            self.run.connections.services().ask(&question).await
        } else {
            self.run.ask_healthy(&question, BTreeSet::new()).await
        };
        if verdict.holds() { Ok(()) } else { Err(format!("{} is not healthy: {}", self.roll.service, verdict.says)) }
    }

    /// Two instances that are safe to stop alone may not be safe to stop together. So the rules are checked only when
    /// the other instance is down.
    fn check_no_other_stops(&self) -> Result<(), String> {
        if self.instance.module.safe_to_stop.is_empty() {
            return Ok(());
        }
        let state = self.run.state();
        match state.stopping.iter().find(|other| self.run.is_other_of_service(other, &self.instance)) {
            Some(other) => Err(format!("{other} is being stopped")),
            None => Ok(()),
        }
    }

    /// The module's `safe-to-stop` rules.
    async fn check_rules(&self) -> Result<(), String> {
        // A removed instance that is not drained has the last copy of something, and the operator has waived that.
        // Rules about such copies would never hold; those that may pass by themselves still count.
        let loses_data = self.step.wave == Some(Wave::Leave)
            && !self.has(|action| matches!(action, Action::Drain { .. } | Action::Start { .. }));
        let module = &self.instance.module;
        for rule in module.safe_to_stop.iter().filter(|rule| rule.passes || !loses_data) {
            if self.run.waived(module.rule(rule.name.as_str()).as_str()) {
                continue;
            }
            let question = Question::Safe { instance: self.instance.id.clone(), rule: rule.name.clone() };
            let verdict = self.run.connections.services().ask(&question).await;
            if !verdict.holds() {
                return Err(format!("{}: {}", rule.name, verdict.says));
            }
        }
        Ok(())
    }

    async fn check_enough_others_serve(&self) -> Result<(), String> {
        let mut others = self.run.others_of_service(&self.instance);
        if self.hands_over() {
            // The leader is stopped before the other instances know the new ones. A new voter that never served is no
            // member yet, and it can't start before there is room again.
            others.retain(|other| !other.votes || !self.run.never_served(&other.id));
        }
        let down =
            if self.is_canary() { self.run.down_by_asking_all(&others).await } else { self.run.down(&others).await };
        self.run.check_budget(&self.instance, &down)?;
        self.run.check_quorum(&[&self.instance], &others, &down)
    }

    /// Before a canary stops, all others are asked, and their hosts begin no watch: the waves that may follow need none.
    fn is_canary(&self) -> bool {
        self.step.wave == Some(Wave::Canary)
    }

    /// Whether the instance is stopped only because it leads.
    pub(crate) fn hands_over(&self) -> bool {
        matches!(self.roll.actions.first(), Some(Action::IfLeads))
    }

    /// Whether the instance may be stopped once more, for its rollback. Only budget and quorum are checked: the
    /// module's own rules may fail because of this very instance.
    pub(crate) async fn may_go_back(&self) -> Result<(), StepError> {
        let (run, instance) = (self.run, &self.instance);
        let is_ready = run.connections.services().ask(&Question::Ready(instance.id.clone())).await.holds();
        // When all instances are replaced together, no other one runs now.
        if !is_ready || run.state().recreated.iter().any(|other| run.is_other_of_service(other, instance)) {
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

impl Run<'_> {
    /// Whether an instance has been placed, and neither runs nor has data: a run was lost before its first start.
    fn never_served(&self, id: &InstanceId) -> bool {
        let seen = self.observed(&id.host).and_then(|host| host.instances.get(id.role.as_str()));
        !self.state().started.contains(id)
            && seen.is_some_and(|seen| !seen.has_data && seen.process == ProcessObservation::Absent)
    }
}
