//! Whether several instances of one service may stop at the same time, and which of them may. The service's data decides,
//! through the rules of its module; the zones of the hosts prove nothing.

use super::budget::already_down;
use super::mutation::Mutation;
use super::run::Run;
use crate::desired::Instance;
use crate::host::{Question, Services};
use crate::model::{InstanceId, SafetyRule};
use crate::plan::{GateKind, Refusal};
use futures::future::join_all;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

/// Why some instances may not stop together now.
#[derive(Debug, Clone)]
pub(crate) enum StopObjection {
    /// Fewer instances would not help: the service has to recover first.
    NotNow(String),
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

impl fmt::Display for StopObjection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotNow(why) => f.write_str(why),
            Self::TooMany(BrokenLimit { rule, says }) => write!(f, "{rule}: {says}"),
        }
    }
}

/// The most instances that may be in one part.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PartLimits {
    pub(crate) instances: usize,
    pub(crate) voters: usize,
}

/// Instances that may stop together now.
pub(crate) struct SafePart<'i> {
    pub(crate) instances: Vec<&'i Instance>,
    /// Why it has fewer than it could have.
    pub(crate) split_by: Option<BrokenLimit>,
}

impl Run<'_> {
    /// Judges, once, whether these instances of one service may stop at the same time. The service has to be healthy with
    /// `members`, unless that is `None`.
    pub(crate) async fn judge_together(
        &self,
        instances: &[&Instance],
        members: Option<&[InstanceId]>,
    ) -> Result<(), StopObjection> {
        match self.recovered_service(instances, members).await? {
            Some(service) => service.judge(instances).await,
            None => Ok(()),
        }
    }

    /// As many of these instances of one service as may stop together now, and at least one. Earlier ones are preferred.
    pub(crate) async fn safe_part<'i>(
        &self,
        candidates: &[&'i Instance],
        limits: PartLimits,
        members: Option<&[InstanceId]>,
    ) -> Result<SafePart<'i>, StopObjection> {
        let wanted = candidates.get(..limits.instances).unwrap_or(candidates);
        let whole = || SafePart { instances: wanted.to_vec(), split_by: None };
        let Some(service) = self.recovered_service(wanted, members).await? else { return Ok(whole()) };
        let broken = match service.judge_within(wanted, limits).await {
            Ok(()) => return Ok(whole()),
            Err(StopObjection::TooMany(broken)) if candidates.len() > 1 => broken,
            Err(objection) => return Err(objection),
        };
        let mut instances = service.largest_part(candidates, limits).await;
        if instances.is_empty() {
            // None may stop even alone. The objection to the first one says why.
            instances.extend(candidates.first());
        }
        self.judge_together(&instances, members).await?;
        let split_by = (instances.len() < wanted.len()).then_some(broken);
        Ok(SafePart { instances, split_by })
    }

    /// The service of the instances, if it is healthy and the rules that pass by themselves hold. `None` without instances.
    async fn recovered_service<'s>(
        &'s self,
        instances: &[&'s Instance],
        members: Option<&[InstanceId]>,
    ) -> Result<Option<ServiceNow<'s>>, StopObjection> {
        let Some(first) = instances.first().copied() else { return Ok(None) };
        if let Some(members) = members {
            self.check_healthy_before_stops(first, instances, members).await?;
        }
        let mut existing = self.others_of_service(first);
        existing.push(first);
        let down = self.down_by_asking_all(&existing).await;
        let services = self.connections.services();
        let service = ServiceNow { run: self, services: services.for_one_look().unwrap_or(services), existing, down };
        let passing = service.check_rules(first, instances, |rule| rule.passes).await;
        passing.map_err(|objection| StopObjection::NotNow(objection.to_string()))?;
        Ok(Some(service))
    }

    /// An unhealthy service is not disturbed further, unless the change may mend all of these instances.
    async fn check_healthy_before_stops(
        &self,
        first: &Instance,
        instances: &[&Instance],
        members: &[InstanceId],
    ) -> Result<(), StopObjection> {
        // The operator has waived the majority, and without one the service can't be healthy.
        let lacks_majority = instances.len() == 1 && first.votes && self.waived(Refusal::QUORUM);
        if first.module.healthy.is_none() || lacks_majority {
            return Ok(());
        }
        let mut unhealthy = self.unhealthy_without_change(&first.service);
        if !instances.iter().all(|instance| unhealthy.contains(&instance.id)) {
            unhealthy.clear();
        }
        let (service, members) = (first.service.clone(), members.to_vec());
        let question = Question::Service { service, gate: GateKind::Healthy, members, unhealthy };
        let verdict = self.connections.services().ask(&question).await;
        if verdict.holds() {
            return Ok(());
        }
        Err(StopObjection::NotNow(format!("{} is not healthy: {}", first.service, verdict.says)))
    }
}

/// One look at a service, in which several sets of its instances can be judged.
struct ServiceNow<'a> {
    run: &'a Run<'a>,
    /// Questions that are asked at the same time share their answers.
    services: Arc<dyn Services>,
    existing: Vec<&'a Instance>,
    down: BTreeSet<&'a InstanceId>,
}

impl ServiceNow<'_> {
    /// Adds candidates in their order, and leaves out each one that is not safe with those before it. So no further one
    /// fits. Adding an instance never makes an unsafe set safe, which saves most of the questions.
    async fn largest_part<'i>(&self, candidates: &[&'i Instance], limits: PartLimits) -> Vec<&'i Instance> {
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

    async fn judge_within(&self, instances: &[&Instance], limits: PartLimits) -> Result<(), StopObjection> {
        let voters = instances.iter().filter(|instance| instance.votes).count();
        if voters > limits.voters {
            let says = format!("{voters} of them vote, and the majority can spare {}", limits.voters);
            return Err(StopObjection::too_many(Refusal::QUORUM, says));
        }
        self.judge(instances).await
    }

    /// Budget, quorum, and the rules that do not pass by themselves. For `max-unavailable` the set counts as one instance
    /// where the rules can judge it.
    async fn judge(&self, instances: &[&Instance]) -> Result<(), StopObjection> {
        let Some(first) = instances.first() else { return Ok(()) };
        let stopping: BTreeSet<&InstanceId> = instances.iter().map(|instance| &instance.id).collect();
        let others: Vec<&Instance> = self.existing.iter().copied().filter(|one| !stopping.contains(&one.id)).collect();
        let down = self.down_beside(instances);
        self.run.check_budget(first, &down).map_err(StopObjection::NotNow)?;
        if instances.len() > 1 {
            self.check_set_can_be_judged(first, &stopping, &down)?;
            check_each_role_serves(instances, &others, &down)?;
        }
        let quorum = self.run.check_quorum(instances, &others, &down);
        quorum.map_err(|says| StopObjection::too_many(Refusal::QUORUM, says))?;
        if instances.len() > 1 && self.run.mutated(Mutation::ZonesTrusted) {
            return Ok(());
        }
        self.check_rules(first, instances, |rule| !rule.passes).await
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
    async fn check_rules(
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
        match questions.iter().zip(verdicts).find(|(_, verdict)| !verdict.holds()) {
            Some(((rule, _), verdict)) => Err(StopObjection::too_many(&rule.name, verdict.says)),
            None => Ok(()),
        }
    }

    fn is_waived(&self, instance: &Instance, rule: &SafetyRule) -> bool {
        self.run.waived(instance.module.rule(rule.name.as_str()).as_str())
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
