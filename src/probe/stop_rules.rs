//! Checks the rules of `safe-to-stop` and those before a phase, before a plan is shown.

use super::questioning::Questioning;
use crate::desired::{Instance, Platform};
use crate::host::{Question, Services};
use crate::inventory::{Inventory, Observation, ProcessObservation, Verdict};
use crate::model::{InstanceId, Name, SafetyRule};
use crate::plan::PhaseRule;
use futures::future::join_all;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::sleep;

/// How long one try may take. A rule without an answer stays unknown, and is checked again before the stop.
const WITHIN: Duration = Duration::from_secs(20);

/// The pause before a rule that fails is checked again.
const PAUSE: Duration = Duration::from_millis(500);

/// One check of many rules. A rule often needs the same answer for every instance, so the questions share their answers.
/// Those that fail share newer ones.
struct RuleCheck<'a> {
    first: Questioning<'a>,
    after_failure: Questioning<'a>,
}

impl<'a> RuleCheck<'a> {
    fn new(services: &'a dyn Services) -> Self {
        Self { first: Questioning::new(services, WITHIN), after_failure: Questioning::new(services, WITHIN) }
    }

    async fn ask(&self, question: Question) -> Verdict {
        let first = self.first.ask(&question).await;
        if !first.fails() {
            return first;
        }
        sleep(PAUSE).await;
        let second = self.after_failure.ask(&question).await;
        if second.is_unknown() { first } else { second }
    }
}

/// Checks the rules about these instances, and adds the answers to the inventory.
pub async fn check_stop_rules(
    platform: &Platform,
    inventory: &mut Inventory,
    instances: &BTreeSet<InstanceId>,
    services: &dyn Services,
) {
    let check = &RuleCheck::new(services);
    let wanted = instances.iter().filter_map(|id| platform.instance(id));
    let asks = wanted.flat_map(|one| rules(platform, one).iter().map(|rule| (&one.service, &one.id, &rule.name)));
    let answers = asks.map(|(service, id, rule)| async move {
        let question = Question::Safe { instance: id.clone(), rule: rule.clone() };
        (service, id, rule, check.ask(question).await)
    });
    for (service, id, rule, verdict) in join_all(answers).await {
        if let Some(seen) = inventory.services.get_mut(service) {
            seen.safe.entry(id.clone()).or_default().insert(rule.clone(), verdict);
        }
    }
}

/// The rules before a stop of an instance; before the removal of one with a `drain`, the rules of the drain.
fn rules<'a>(platform: &Platform, instance: &'a Instance) -> &'a [SafetyRule] {
    let drain = instance.module.drain.as_ref().filter(|_| platform.removed.contains_key(&instance.id));
    drain.map_or(&instance.module.safe_to_stop[..], |drain| &drain.rules[..])
}

/// Checks the rules before the first phases of a plan, and adds the answers to the inventory.
pub async fn check_phase_rules(inventory: &mut Inventory, asked: Vec<PhaseRule>, services: &dyn Services) {
    let check = &RuleCheck::new(services);
    let asks = asked.into_iter().map(|PhaseRule { service, phase, rule, members }| async move {
        let question = Question::Before { service: service.clone(), phase, rule: rule.clone(), members };
        (service, rule, check.ask(question).await)
    });
    for (service, rule, verdict) in join_all(asks).await {
        if let Some(seen) = inventory.services.get_mut(&service) {
            seen.before.insert(rule, verdict);
        }
    }
}

/// All running instances that have such rules.
pub fn running_with_stop_rules(platform: &Platform, inventory: &Inventory) -> BTreeSet<InstanceId> {
    let runs = |id: &InstanceId| {
        let host = inventory.hosts.get(&id.host).and_then(Observation::seen);
        let instance = host.and_then(|host| host.instances.get(id.role.as_str()));
        instance.is_some_and(|instance| matches!(instance.process, ProcessObservation::Running(_)))
    };
    let all = platform.declared.values().chain(platform.removed.values());
    let with_rules = all.filter(|one| !rules(platform, one).is_empty());
    with_rules.map(|one| &one.id).filter(|id| runs(id)).cloned().collect()
}

/// A rule of `safe-to-stop` or of `drain`; `None` if it is not about this instance.
pub(super) fn stop_rule_about<'a>(instance: &'a Instance, name: &Name) -> Result<Option<&'a SafetyRule>, String> {
    let module = &instance.module;
    let mut rules = module.safe_to_stop.iter().chain(module.drain.iter().flat_map(|drain| &drain.rules));
    let rule = rules.find(|rule| rule.name == *name);
    let rule = rule.ok_or_else(|| format!("module {} has no rule `{name}`", module.name.value))?;
    let applies = rule.when.as_ref().map_or(Ok(true), |when| instance.context.eval_bool(&when.0));
    let applies = applies.map_err(|error| format!("`when` of the rule `{name}`: {error}"))?;
    Ok((applies && instance.is_probed_by(&rule.probe)).then_some(rule))
}
