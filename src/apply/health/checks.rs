//! The gate `healthy` during a rollout. The rolls of one wave share their checks, and a check of a large service asks only
//! some instances for their own health. The canary, a wave that stops together, and the last roll of a service ask
//! all of them.

use super::ServiceHealth;
use super::recent_answers::AnswerTopic;
use super::shared_checks::{AwaitedQuestion, CheckShare};
use crate::apply::run::locked;
use crate::desired::Instance;
use crate::host::Question;
use crate::inventory::Verdict;
use crate::model::{InstanceId, ProbeOn, ServiceName};
use crate::plan::{Action, GateKind, Roll, Step, StepKind, Wave};
use std::collections::BTreeSet;

impl ServiceHealth<'_> {
    /// Joins the rolls that wait until the answer to this question about their service holds.
    pub(crate) fn share_checks(&self, step: &Step, roll: &Roll, question: Question, is_in_wave: bool) -> CheckShare {
        let others_follow = step.wave == Some(Wave::Rest) && self.count_gated_roll(step, &roll.service) > 0;
        let takes_sample = others_follow && !is_in_wave;
        self.shared_checks.join(&roll.instance, AwaitedQuestion { question, takes_sample })
    }

    /// The next answer for a roll that waits for its healthy service.
    pub(crate) async fn shared_verdict(&self, share: &CheckShare) -> Verdict {
        let AwaitedQuestion { question, takes_sample } = share.awaited();
        if *takes_sample {
            share.verdict(|waiting| self.ask_healthy(question, waiting)).await
        } else {
            share.verdict(|_| self.run.ask(question)).await
        }
    }

    /// Answers a question about the gate `healthy` once. Of a large service it asks a sample for their own health: the
    /// `required` instances, those that are being stopped, and those whose answers are due.
    pub(crate) async fn ask_healthy(&self, question: &Question, mut required: BTreeSet<InstanceId>) -> Verdict {
        let Question::Service { service, gate: GateKind::Healthy, members, unhealthy } = question else {
            return self.run.ask(question).await;
        };
        if !self.relies_on_recent_answers(service) || !self.asks_each_instance(service) {
            return self.run.ask(question).await;
        }
        required.extend(self.run.state().stopping.iter().cloned());
        let counted = members.iter().filter(|id| !unhealthy.contains(id));
        let counted: Vec<&Instance> = counted.filter_map(|id| self.run.platform.instance(id)).collect();
        let sample = self.sample(service, AnswerTopic::Healthy, &counted, &required).await;
        let asked = sample.asked.iter().map(|member| member.id.clone()).collect();
        let question = Question::HealthySample {
            service: service.clone(),
            members: members.clone(),
            asked,
            unhealthy: unhealthy.clone(),
        };
        let verdict = self.run.ask(&question).await;
        if verdict.holds() {
            self.recent_answers.keep(sample, |_| true);
        }
        verdict
    }

    /// Whether the gate `healthy` of a service judges each instance by its own answer.
    fn asks_each_instance(&self, service: &ServiceName) -> bool {
        let gate = self.run.platform.services.get(service).and_then(|service| service.module.healthy.as_ref());
        gate.is_none_or(|gate| gate.probes.iter().any(|probe| probe.on == ProbeOn::Each))
    }

    /// Counts a roll after the canary that has reached its gate. Returns how many of its service and phase have not.
    fn count_gated_roll(&self, step: &Step, service: &ServiceName) -> usize {
        let of_phase =
            self.run.plan.steps.iter().filter(|other| other.wave == Some(Wave::Rest) && other.phase == step.phase);
        let all = || of_phase.map(|other| gated_rolls(other, service)).sum();
        let mut state = locked(&self.state);
        let left = state.ungated_rolls.entry((service.clone(), step.phase.clone())).or_insert_with(all);
        *left = left.saturating_sub(1);
        *left
    }
}

/// How many rolls of a step wait for the gate `healthy` of this service.
fn gated_rolls(step: &Step, service: &ServiceName) -> usize {
    let is_gate = |action: &Action| matches!(action, Action::AwaitHealthy { .. });
    let is_gated = |roll: &&Roll| roll.service == *service && roll.actions.iter().any(is_gate);
    let gated = step.kind.rolls().iter().filter(is_gated).count();
    match &step.kind {
        StepKind::PickNext { take, .. } => gated.min(usize::try_from(*take).unwrap_or(usize::MAX)),
        _ => gated,
    }
}
