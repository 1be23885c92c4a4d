//! The module rules `safe-to-stop` and `before`, judged by what services answered when they were observed. They are
//! checked again during the run, right before each stop and before the phase.

use super::{Safety, faults};
use crate::model::{InstanceId, Name, SafetyRule, ServiceName};
use crate::plan::known::facts::Facts;
use crate::plan::known::{Known, removed};
use crate::plan::{Action, Plan, PlanInput, Reason, Step, StepKind, Wave};
use std::collections::BTreeSet;

/// Instances whose stop the rules must allow. No rule is checked for a broken instance, which is repaired whatever it
/// stores, or for a service that does not run.
fn stopped(steps: &[Step]) -> BTreeSet<&InstanceId> {
    let checks_safety = |step: &Step| {
        let has_check = || step.kind.rolls().iter().any(|roll| roll.has(|action| matches!(action, Action::CheckSafe)));
        match step.wave {
            Some(Wave::Repair | Wave::Bootstrap | Wave::Destroy) => false,
            // Nothing is checked for a service that is stopped completely.
            Some(Wave::Stop) => has_check(),
            _ => !step.reason.contains(&Reason::Outage),
        }
    };
    let rolls = steps.iter().filter(|step| checks_safety(step)).flat_map(|step| step.kind.rolls());
    rolls.filter(|roll| roll.stops()).map(|roll| &roll.instance).collect()
}

/// A rule that must hold of a service before a phase of a version change.
#[derive(Debug, Clone)]
pub struct PhaseRule {
    /// The service.
    pub service: ServiceName,
    /// The phase.
    pub phase: Name,
    /// The rule.
    pub rule: Name,
    /// The instances that may be probed.
    pub members: Vec<InstanceId>,
}

/// The rules of the phases that a plan begins with. Those of later phases need not hold yet.
fn phase_rules_of(steps: &[Step]) -> Vec<PhaseRule> {
    let mut asked = Vec::new();
    for (number, step) in steps.iter().enumerate() {
        let StepKind::Before { service, rules, members, .. } = &step.kind else { continue };
        let changes_service = |step: &Step| step.kind.rolls().iter().any(|roll| roll.service == *service);
        let is_first = !steps.iter().take(number).any(changes_service);
        let Some(phase) = step.phase.as_ref().filter(|_| is_first) else { continue };
        asked.extend(rules.iter().map(|rule| PhaseRule {
            service: service.clone(),
            phase: phase.clone(),
            rule: rule.clone(),
            members: members.to_vec(),
        }));
    }
    asked
}

impl Plan {
    /// Instances before whose stop the rules of `safe-to-stop` are checked.
    pub fn stopped(&self) -> BTreeSet<&InstanceId> {
        stopped(&self.steps)
    }

    /// The rules of the phases that it begins with.
    pub fn phase_rules(&self) -> Vec<PhaseRule> {
        phase_rules_of(&self.steps)
    }
}

/// The services of which all instances are up.
pub(in crate::plan) fn fully_up(known: &Known<'_>) -> BTreeSet<ServiceName> {
    let services = known.input.platform.services.values();
    let fully_up = services.filter(|service| known.of_service(service).all(Facts::is_up));
    fully_up.map(|service| service.name.clone()).collect()
}

/// Refuses stops that a rule forbids. Answers count only while the service is fully up: otherwise instances are started
/// first, and the rules are checked when they are up.
pub(in crate::plan) fn judge(
    input: &PlanInput<'_>,
    fully_up: &BTreeSet<ServiceName>,
    steps: &[Step],
    safety: &mut Safety,
) {
    faults::judge(input, fully_up, steps, safety);
    let checked_after_recovery = checked_after_recovery(steps);
    let rolls = steps.iter().flat_map(|step| step.kind.rolls());
    let checked_rolls = rolls.filter(|roll| roll.has(|action| matches!(action, Action::CheckSafe)));
    let checked_by_run: BTreeSet<&InstanceId> = checked_rolls.map(|roll| &roll.instance).collect();
    for id in stopped(steps) {
        let Some(instance) = input.platform.instance(id).filter(|instance| fully_up.contains(&instance.service)) else {
            continue;
        };
        let service = input.inventory.services.get(&instance.service);
        let Some(answers) = service.and_then(|service| service.safe.get(id)) else { continue };
        // Before a removal, the rules say whether the data can be moved away.
        let is_removed = input.platform.removed.contains_key(id);
        let drain = removed::drain(instance).filter(|_| is_removed);
        let rules = drain.map_or(&instance.module.safe_to_stop, |drain| &drain.rules);
        let broken_rules = rules.iter().filter_map(|rule| {
            let verdict = answers.get(&rule.name).filter(|verdict| !verdict.holds())?;
            Some((rule, verdict))
        });
        // Only the plan's refusal protects a stop that the run does not check.
        let is_unchecked = drain.is_none() && !checked_by_run.contains(id);
        let (unanswered, broken_rules): (Vec<_>, Vec<_>) =
            broken_rules.partition(|(_, verdict)| verdict.is_unanswered());
        for (rule, verdict) in unanswered {
            let name = instance.module.rule(rule.name.as_str());
            let message = format!("{}: the rule {name} got no answer: {}", instance.service, verdict.says);
            if drain.is_some() || is_unchecked {
                safety.refuse(name.as_str(), message, "try again when the service answers");
            } else if !input.options.waivers.contains_key(&name) {
                safety.warn(name.as_str(), format!("{message}; each stop waits until it holds"));
            }
        }
        let outlook = if is_unchecked {
            Outlook::Stays
        } else if broken_rules.iter().any(|(rule, _)| rule.passes) {
            Outlook::Passes
        } else if drain.is_none() && checked_after_recovery.contains(id) {
            Outlook::MayPassAfterRecovery
        } else {
            Outlook::Stays
        };
        for (rule, verdict) in broken_rules {
            let name = instance.module.rule(rule.name.as_str());
            let stop = ForbiddenStop { id, rule, name, says: &verdict.says, outlook, is_drained: drain.is_some() };
            stop.refuse(input, safety);
        }
    }
}

/// Instances whose safety check follows a step that finishes the work of an earlier run on their service: it restores
/// a setting, or repairs an instance that was never seen healthy.
fn checked_after_recovery(steps: &[Step]) -> BTreeSet<&InstanceId> {
    let mut recovered_services = BTreeSet::new();
    let mut instances = BTreeSet::new();
    for step in steps {
        if let StepKind::Undo { service, on_trial: false, .. } = &step.kind {
            recovered_services.insert(service);
        }
        for roll in step.kind.rolls() {
            if recovered_services.contains(&roll.service) && roll.has(|action| matches!(action, Action::CheckSafe)) {
                instances.insert(&roll.instance);
            }
        }
        if step.wave == Some(Wave::Repair) && step.reason.contains(&Reason::Unproven) {
            recovered_services.extend(step.kind.rolls().iter().map(|roll| &roll.service));
        }
    }
    instances
}

/// What to expect of a broken rule. The run waits for one that may pass.
#[derive(Clone, Copy)]
enum Outlook {
    Stays,
    /// It passes by itself, or another broken rule does: a missing copy may be on its way while data moves.
    Passes,
    /// Copies may return once the plan has finished the work of an earlier run.
    MayPassAfterRecovery,
}

/// A stop that a rule does not allow now.
struct ForbiddenStop<'a> {
    id: &'a InstanceId,
    rule: &'a SafetyRule,
    /// The full name of the rule.
    name: Name,
    says: &'a str,
    outlook: Outlook,
    /// Whether the data of the instance is moved away first.
    is_drained: bool,
}

impl ForbiddenStop<'_> {
    fn refuse(&self, input: &PlanInput<'_>, safety: &mut Safety) {
        let Self { id, name, says, .. } = self;
        let other = "add another copy of its data, or move it away; then check again with `esplan gates`";
        let help = self.rule.help.as_deref().unwrap_or(other);
        match self.outlook {
            Outlook::Stays if self.is_drained => {
                let help = "make room for its data on other instances, or declare it again";
                safety.refuse(name.as_str(), format!("{id} can't be removed: {says}"), help);
            }
            Outlook::Stays => safety.refuse(name.as_str(), format!("{id} can't be stopped: {says}"), help),
            _ if input.options.waivers.contains_key(name) => {}
            Outlook::Passes => {
                safety.warn(name.as_str(), format!("{id}: {says}; the stop waits until that has passed"));
            }
            Outlook::MayPassAfterRecovery => {
                // A long warning is cut, so the help comes before the service's text.
                let waits = format!("the stop of {id} waits until the rule holds (if it never does, {help})");
                safety.warn(name.as_str(), format!("{waits}: {says}"));
            }
        }
    }
}

/// Refuses a version change whose first phase may not begin yet.
pub(in crate::plan) fn judge_phases(
    input: &PlanInput<'_>,
    fully_up: &BTreeSet<ServiceName>,
    steps: &[Step],
    safety: &mut Safety,
) {
    for PhaseRule { service, phase, rule, .. } in phase_rules_of(steps) {
        let answers = input.inventory.services.get(&service).filter(|_| fully_up.contains(&service));
        let verdict = answers.and_then(|answers| answers.before.get(&rule)).filter(|verdict| !verdict.holds());
        let module = input.platform.services.get(&service).map(|service| &service.module);
        let Some((verdict, module)) = verdict.zip(module) else { continue };
        let name = module.rule(rule.as_str());
        let rule = module.phases.iter().find_map(|phases| phases.rule(&phase, &rule));
        if verdict.is_unanswered() || rule.is_some_and(|rule| rule.passes) {
            let message = format!("{service}: {}; the phase waits until that has passed", verdict.says);
            safety.warn(name.as_str(), message);
        } else {
            let help = rule.and_then(|rule| rule.help.as_deref()).unwrap_or("correct this, and run `esplan` again");
            let message = format!("{service} can't begin the phase `{phase}`: {}", verdict.says);
            safety.refuse(name.as_str(), message, help);
        }
    }
}
