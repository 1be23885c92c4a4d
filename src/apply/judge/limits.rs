//! Budget, quorum and the rules of a module, applied to sets of instances within one look at their service.

use super::budget::already_down;
use crate::apply::run::{Mutation, Run};
use crate::desired::Instance;
use crate::host::{Question, Services};
use crate::inventory::Verdict;
use crate::model::{InstanceId, SafetyRule};
use crate::plan::Refusal;
use futures::future::join_all;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

/// Why some instances may not stop together now.
#[derive(Debug, Clone)]
pub(crate) enum StopObjection {
    /// Fewer instances would not help: the service has to recover first.
    NotNow(Verdict),
    /// Fewer of them may be safe.
    TooMany(BrokenLimit),
}

/// A rule of the module, `quorum` or `max-unavailable`, with what breaks it.
#[derive(Debug, Clone)]
pub(crate) struct BrokenLimit {
    pub(crate) rule: String,
    pub(crate) says: String,
}

impl StopObjection {
    fn too_many(rule: impl fmt::Display, says: impl Into<String>) -> Self {
        Self::TooMany(BrokenLimit { rule: rule.to_string(), says: says.into() })
    }
}

impl From<StopObjection> for Verdict {
    fn from(objection: StopObjection) -> Self {
        match objection {
            StopObjection::NotNow(verdict) => verdict,
            StopObjection::TooMany(BrokenLimit { rule, says }) => Self::no(format!("{rule}: {says}")),
        }
    }
}

/// The most instances that may be in one part.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PartLimits {
    pub(crate) instances: usize,
    pub(crate) voters: usize,
}

/// What a stop is for, as far as that changes its judgement.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StopPurpose {
    /// A change of instances that serve.
    Change,
    /// A repair, a hold or a maintenance: the instances may be broken, or hang.
    Care,
    /// All instances of the service are replaced together, so budget and quorum do not count.
    Recreate,
    /// A leader stops before the other instances know the new voters. One that never served is no member yet.
    HandOver,
    /// A removal that skips the module's drain: the instance stores nothing, or `last-copy` is waived. Only the rules
    /// count that pass by themselves.
    Discard,
}

/// One look at a service, in which several sets of its instances can be judged.
pub(super) struct ServiceNow<'a> {
    pub(super) run: &'a Run<'a>,
    pub(super) purpose: StopPurpose,
    /// Questions that are asked at the same time share their answers.
    pub(super) services: Arc<dyn Services>,
    pub(super) existing: Vec<&'a Instance>,
    pub(super) down: BTreeSet<&'a InstanceId>,
}

impl ServiceNow<'_> {
    /// Adds candidates in their order, and leaves out each one that is not safe with those before it. So no further one
    /// fits. Adding an instance never makes an unsafe set safe, which saves most of the questions.
    pub(super) async fn largest_part<'i>(&self, candidates: &[&'i Instance], limits: PartLimits) -> Vec<&'i Instance> {
        let (mut part, mut rest) = (Vec::new(), candidates.to_vec());
        loop {
            let fitting = self.how_many_fit(&part, &rest, limits).await;
            part.extend(rest.drain(..fitting));
            if part.len() >= limits.instances || rest.is_empty() {
                return part;
            }
            // The next one does not fit.
            rest.remove(0);
            let fits = join_all(rest.iter().map(|one| self.fits(&part, std::slice::from_ref(one), limits))).await;
            rest = rest.into_iter().zip(fits).filter_map(|(one, fits)| fits.then_some(one)).collect();
        }
    }

    /// How many of `rest`, from its beginning, can be added to the part: a binary search that tries all of them first.
    async fn how_many_fit(&self, part: &[&Instance], rest: &[&Instance], limits: PartLimits) -> usize {
        let (mut fitting, mut possible) = (0, rest.len().min(limits.instances.saturating_sub(part.len())));
        let mut tried = possible;
        while fitting < possible {
            if self.fits(part, rest.get(..tried).unwrap_or(rest), limits).await {
                fitting = tried;
            } else {
                possible = tried - 1;
            }
            tried = (fitting + possible).div_ceil(2);
        }
        fitting
    }

    async fn fits(&self, part: &[&Instance], more: &[&Instance], limits: PartLimits) -> bool {
        self.judge_within(&[part, more].concat(), limits).await.is_ok()
    }

    pub(super) async fn judge_within(&self, instances: &[&Instance], limits: PartLimits) -> Result<(), StopObjection> {
        let voters = instances.iter().filter(|instance| instance.votes).count();
        if voters > limits.voters {
            let says = format!("{voters} of them vote, and the majority can spare {}", limits.voters);
            return Err(StopObjection::too_many(Refusal::QUORUM, says));
        }
        self.judge(instances).await
    }

    /// Budget, quorum, and the rules that do not pass by themselves.
    pub(super) async fn judge(&self, instances: &[&Instance]) -> Result<(), StopObjection> {
        let Some(first) = instances.first() else { return Ok(()) };
        if self.purpose != StopPurpose::Recreate {
            self.check_room(first, instances)?;
        }
        if self.purpose == StopPurpose::Discard || (instances.len() > 1 && self.run.mutated(Mutation::ZonesTrusted)) {
            return Ok(());
        }
        self.check_rules(first, instances, |rule| !rule.passes).await
    }

    /// An instance that gives no answer may still serve. It stops alone, if the service has room for that and no rule
    /// is known to fail. A rule without an answer may have asked this very instance.
    pub(super) async fn judge_hanging(&self, first: &Instance, instances: &[&Instance]) -> Result<(), StopObjection> {
        if instances.len() > 1 {
            let says = format!("the state of {} instances is unknown, so they do not stop together", instances.len());
            return Err(StopObjection::too_many(Refusal::UNASKED, says));
        }
        self.check_room(first, instances)?;
        match self.check_rules(first, instances, |rule| !rule.passes).await {
            Err(StopObjection::NotNow(verdict)) if verdict.is_unknown() => Ok(()),
            judged => judged,
        }
    }

    /// Budget and quorum. For `max-unavailable` the set counts as one instance where the rules can judge it.
    fn check_room(&self, first: &Instance, instances: &[&Instance]) -> Result<(), StopObjection> {
        let stopping: BTreeSet<&InstanceId> = instances.iter().map(|instance| &instance.id).collect();
        let others: Vec<&Instance> = self.existing.iter().copied().filter(|one| !stopping.contains(&one.id)).collect();
        let down = self.down_beside(instances);
        self.run.check_budget(first, &down).map_err(|says| StopObjection::NotNow(Verdict::no(says)))?;
        if instances.len() > 1 {
            self.check_set_can_be_judged(first, &stopping, &down)?;
            check_each_role_serves(instances, &others, &down)?;
        }
        let quorum = self.run.check_quorum(instances, &others, &down);
        quorum.map_err(|says| StopObjection::too_many(Refusal::QUORUM, says))
    }

    fn down_beside(&self, instances: &[&Instance]) -> BTreeSet<&InstanceId> {
        self.down.iter().copied().filter(|id| instances.iter().all(|instance| instance.id != **id)).collect()
    }

    /// Rules prove nothing about a set if they look at one instance only, or are waived. And without any rule, nothing
    /// tells what an instance that is down leaves to the others.
    fn check_set_can_be_judged(
        &self,
        first: &Instance,
        stopping: &BTreeSet<&InstanceId>,
        down: &BTreeSet<&InstanceId>,
    ) -> Result<(), StopObjection> {
        let module = &first.module;
        if let Some(rule) = module.safe_to_stop.iter().find(|rule| self.is_waived(first, rule)) {
            return Err(StopObjection::too_many(&rule.name, "it is waived, so instances stop one at a time"));
        }
        match (module.rolling.stops_together, module.safe_to_stop.first()) {
            (true, Some(_)) => Ok(()),
            (true, None) if down.is_empty() => Ok(()),
            (false, Some(rule)) => {
                let says = format!(
                    "it judges one instance at a time: the module {} has no `stops-together`",
                    module.name.value
                );
                Err(StopObjection::too_many(&rule.name, says))
            }
            (_, None) => {
                let budget = self.run.budget_of(first);
                if budget.used_by(stopping.iter().chain(down).copied()) <= budget.allowed {
                    return Ok(());
                }
                let says = format!("it allows {} down{}", budget.allowed, already_down(down));
                Err(StopObjection::too_many(Refusal::MAX_UNAVAILABLE, says))
            }
        }
    }

    /// Some of the module's `safe-to-stop` rules. They judge a set together with the instances that are down already.
    pub(super) async fn check_rules(
        &self,
        first: &Instance,
        instances: &[&Instance],
        is_wanted: fn(&SafetyRule) -> bool,
    ) -> Result<(), StopObjection> {
        let question = |rule: &SafetyRule| {
            if instances.len() == 1 {
                return Question::Safe { instance: first.id.clone(), rule: rule.name.clone() };
            }
            let absent = instances.iter().map(|instance| &instance.id).chain(self.down_beside(instances));
            Question::SafeTogether { instances: absent.cloned().collect(), rule: rule.name.clone() }
        };
        let rules = first.module.safe_to_stop.iter().filter(|rule| is_wanted(rule) && !self.is_waived(first, rule));
        let questions: Vec<(&SafetyRule, Question)> = rules.map(|rule| (rule, question(rule))).collect();
        let verdicts = join_all(questions.iter().map(|(_, question)| self.services.ask(question))).await;
        let unmet = questions.iter().zip(verdicts).filter(|(_, verdict)| !verdict.holds());
        match unmet.min_by_key(|(_, verdict)| verdict.is_unknown()) {
            Some(((rule, _), verdict)) if verdict.is_unknown() => {
                Err(StopObjection::NotNow(Verdict { says: format!("{}: {}", rule.name, verdict.says), ..verdict }))
            }
            Some(((rule, _), verdict)) => Err(StopObjection::too_many(&rule.name, verdict.says)),
            None => Ok(()),
        }
    }

    fn is_waived(&self, instance: &Instance, rule: &SafetyRule) -> bool {
        self.run.plan.waives(instance.module.rule(rule.name.as_str()).as_str())
    }
}

/// Rules look at data. A role that stores none, and lies in one zone, would otherwise stop completely.
fn check_each_role_serves(
    instances: &[&Instance],
    others: &[&Instance],
    down: &BTreeSet<&InstanceId>,
) -> Result<(), StopObjection> {
    let serving: BTreeSet<_> = others.iter().filter(|one| !down.contains(&one.id)).map(|one| &one.id.role).collect();
    let mut seen = BTreeSet::new();
    let mut roles = instances.iter().map(|instance| &instance.id.role);
    // The only instance of a role has to stop at some time.
    match roles.find(|role| !seen.insert(*role) && !serving.contains(role)) {
        Some(role) => Err(StopObjection::too_many(Refusal::OUTAGE, format!("no instance of {role} would serve"))),
        None => Ok(()),
    }
}
