//! Finds the changes that delete data, and those that a module refuses for what they do to it. `steps/deletions.rs`
//! marks and judges them.

use super::facts::{ChangeLevel, Facts};
use crate::desired::{About, DesiredService};
use crate::diff::Change;
use crate::expr::{Context, ExprError};
use crate::inventory::printable;
use crate::model::{ConsequenceKind, ConsequenceRule, InstanceId, Name, ServiceName, Template};
use crate::plan::{PlanInput, Request};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Longest text of a rule, in characters. It can repeat what a service has answered.
const LONGEST: usize = 600;

/// A change that the plan would make, and for which the condition of a rule holds.
#[derive(Debug)]
pub(in crate::plan) struct Consequence<'a> {
    pub(in crate::plan) service: &'a DesiredService,
    pub(in crate::plan) rule: &'a ConsequenceRule,
    /// `None` when it is about the whole service.
    pub(in crate::plan) instance: Option<InstanceId>,
    /// Whether a start makes the change before a setting can be written.
    pub(in crate::plan) by_start: bool,
    pub(in crate::plan) outcome: RuleOutcome,
}

/// What a rule says of a change.
#[derive(Debug)]
pub(in crate::plan) enum RuleOutcome {
    Holds {
        says: String,
        amount: Option<String>,
        help: String,
    },
    /// The rule can't be evaluated, or a hand-started process does not answer its question.
    Unknown {
        why: String,
    },
}

impl Consequence<'_> {
    /// Whether writing this setting makes the change.
    pub(in crate::plan) fn is_made_by(
        &self,
        service: &ServiceName,
        instance: Option<&InstanceId>,
        setting: &Name,
    ) -> bool {
        let is_its_instance = instance.is_none() || self.instance.is_none() || self.instance.as_ref() == instance;
        self.service.name == *service && is_its_instance && self.rule.settings.contains(setting)
    }
}

/// The values that the plan would write, by instance (`None`: the whole service) and setting.
type Writes<'c> = BTreeMap<(Option<&'c InstanceId>, &'c Name), &'c Value>;

/// The consequences of a round, for all services that have run before.
pub(in crate::plan) fn find<'a>(
    input: &PlanInput<'a>,
    changes: &[Change],
    instances: &BTreeMap<InstanceId, Facts<'a>>,
) -> Vec<Consequence<'a>> {
    let mut found = Vec::new();
    for service in input.platform.services.values().filter(|service| !service.module.consequences.is_empty()) {
        let members = service.instances.iter().filter_map(|id| instances.get(id)).filter(|facts| has_run(facts));
        let members: Vec<&Facts<'a>> = members.collect();
        let changed = ChangedService { input, service, writes: writes(changes, &service.name) };
        for rule in &service.module.consequences {
            let subjects: Vec<&Facts<'a>> =
                members.iter().copied().filter(|facts| facts.declared.is_subject_of(rule)).collect();
            if rule.each {
                found.extend(subjects.iter().filter_map(|facts| changed.judge(rule, Some(facts.id()), &[facts])));
            } else {
                found.extend(changed.judge(rule, None, &subjects));
            }
        }
    }
    found
}

/// Whether an instance has a generation, or was started by hand.
pub(in crate::plan) fn has_run(facts: &Facts<'_>) -> bool {
    facts.running().is_some() || facts.observed.is_some_and(|observed| observed.current.is_some())
}

pub(in crate::plan) fn is_hand_started(facts: &Facts<'_>) -> bool {
    facts.running().is_some_and(|running| running.stranger)
}

/// Whether the process of an instance starts in this round.
pub(in crate::plan) fn starts(facts: &Facts<'_>) -> bool {
    facts.level >= ChangeLevel::Restart
}

fn writes<'c>(changes: &'c [Change], name: &ServiceName) -> Writes<'c> {
    let write = |change: &'c Change| match change {
        Change::Setting { service, instance, setting, repair, .. } if service == name => {
            Some(((instance.as_ref(), setting), repair))
        }
        _ => None,
    };
    changes.iter().filter_map(write).collect()
}

/// A service with the settings that the plan would write.
struct ChangedService<'c, 'a> {
    input: &'c PlanInput<'a>,
    service: &'a DesiredService,
    writes: Writes<'c>,
}

impl<'a> ChangedService<'_, 'a> {
    /// Judges one instance, or the whole service by all of its `subjects`.
    fn judge(
        &self,
        rule: &'a ConsequenceRule,
        instance: Option<&InstanceId>,
        subjects: &[&Facts<'_>],
    ) -> Option<Consequence<'a>> {
        let selected = || subjects.iter().filter(|facts| self.input.selects(facts.declared));
        selected().next()?;
        let wanted = self.wanted(rule, instance);
        // An instance that is up gets its present value as a setting first, which wins over its files.
        let keeps_value = |facts: &Facts<'_>| facts.is_up() && self.has_own_write(rule, facts.id());
        let gets_declared_files = |facts: &Facts<'_>| {
            facts.target == facts.declared.content_generation && (facts.switch || facts.running().is_some())
        };
        let by_start =
            rule.at_start && selected().any(|facts| starts(facts) && gets_declared_files(facts) && !keeps_value(facts));
        let is_urgent = self.input.options.request == Some(Request::Start);
        if !by_start && (wanted.is_none() || is_urgent && !rule.deletes()) {
            return None;
        }
        let outcome = self.outcome(rule, instance, subjects, wanted)?;
        Some(Consequence { service: self.service, rule, instance: instance.cloned(), by_start, outcome })
    }

    /// The value that the plan writes into one of the rule's settings.
    fn wanted<'s>(&'s self, rule: &'s ConsequenceRule, instance: Option<&'s InstanceId>) -> Option<&'s Value> {
        let write = |setting| self.writes.get(&(instance, setting)).or_else(|| self.writes.get(&(None, setting)));
        rule.settings.iter().find_map(write).copied()
    }

    fn has_own_write(&self, rule: &ConsequenceRule, id: &InstanceId) -> bool {
        rule.deletes() && rule.settings.iter().any(|setting| self.writes.contains_key(&(Some(id), setting)))
    }

    /// What the service, or one instance, has answered.
    fn answer(&self, instance: Option<&InstanceId>, name: &Name) -> Option<&Result<Value, String>> {
        let answers = self.input.inventory.services.get(&self.service.name)?;
        instance.map_or(Some(&answers.settings), |id| answers.own.get(id))?.get(name)
    }

    /// `None` unless the condition holds for all subjects.
    fn outcome(
        &self,
        rule: &ConsequenceRule,
        instance: Option<&InstanceId>,
        subjects: &[&Facts<'_>],
        wanted: Option<&Value>,
    ) -> Option<RuleOutcome> {
        let answer = self.answer(instance, &rule.answer);
        let value = answer.and_then(|answer| answer.as_ref().ok());
        // A hand-started process has no generation that could tell instead.
        if rule.deletes() && rule.read.is_some() && value.is_none() && subjects.iter().any(|one| is_hand_started(one)) {
            let why = answer.and_then(|answer| answer.as_ref().err()).map_or("it can't be asked", String::as_str);
            return Some(RuleOutcome::Unknown { why: printable(why, LONGEST) });
        }
        let observed = rule.settings.iter().find_map(|setting| self.answer(instance, setting)?.as_ref().ok());
        let names = json!({ "value": value, "observed": observed, "wanted": wanted.or(observed) });
        let evaluated = || {
            let mut first = None;
            for facts in subjects {
                let context = context(facts, &names);
                if !context.eval_bool(&rule.condition.0)? {
                    return Ok(None);
                }
                first = first.or(Some(context));
            }
            first.map(|context| in_words(rule, &context)).transpose()
        };
        evaluated().unwrap_or_else(|error: ExprError| {
            let why = format!("the rule {} can't be evaluated: {error}", self.service.module.rule(rule.name.as_str()));
            Some(RuleOutcome::Unknown { why: printable(&why, LONGEST) })
        })
    }
}

fn context(facts: &Facts<'_>, names: &Value) -> Context {
    let about = facts.observed.and_then(|observed| About::parse(observed.about.as_deref()?));
    let ran_with = about.map_or_default(|about| about.names);
    let own = json!({ "ran_with": ran_with, "written": facts.declared.written() });
    facts.declared.context.with(names).with(&own).and(&facts.current_files().names)
}

fn in_words(rule: &ConsequenceRule, context: &Context) -> Result<RuleOutcome, ExprError> {
    let render = |template: &Template| context.render(&template.0).map(|text| printable(text.trim(), LONGEST));
    let amount = match &rule.kind {
        ConsequenceKind::Deletes { amount } => amount.as_ref().map(render).transpose()?,
        ConsequenceKind::Refuse => None,
    };
    let amount = amount.filter(|amount| !amount.is_empty());
    Ok(RuleOutcome::Holds { says: render(&rule.says)?, amount, help: render(&rule.help)? })
}
