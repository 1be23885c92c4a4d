//! Marks the steps that delete data, and refuses what the consequences of a change forbid.

use crate::model::{InstanceId, ServiceName};
use crate::plan::known::consequences::{Consequence, RuleOutcome, is_hand_started};
use crate::plan::known::{Known, job_deletions};
use crate::plan::rules::{Safety, failed_rules};
use crate::plan::sequence::StepDraft;
use crate::plan::service::overrides;
use crate::plan::{Deletion, Reason, Refusal, Roll, StepKind};
use std::collections::{BTreeMap, BTreeSet};

/// Refuses the changes that a module refuses, and those that would delete data during an adoption. The same reason is
/// reported once, with all of its instances.
pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    let hand_started = known.instances.values().filter(|facts| is_hand_started(facts));
    let adopted: BTreeSet<&ServiceName> = hand_started.map(|facts| &facts.declared.service).collect();
    let mut refused: BTreeMap<RefusedChange, Vec<&Consequence<'_>>> = BTreeMap::new();
    for consequence in &known.consequences {
        if !consequence.rule.deletes() || adopted.contains(&consequence.service.name) {
            refused.entry(RefusedChange::of(consequence)).or_default().push(consequence);
        }
    }
    for (RefusedChange { name, why, help }, consequences) in refused {
        let owner = |one: &&Consequence<'_>| {
            one.instance.as_ref().map_or_else(|| one.service.name.to_string(), InstanceId::to_string)
        };
        let owners: Vec<String> = consequences.iter().map(owner).collect();
        safety.refuse(&name, format!("{}: {why}", owners.join(", ")), &help);
    }
    for (found, deletion) in overrides::deleting(known).filter(|(found, _)| adopted.contains(&found.service)) {
        let message = format!("{}: the adoption would delete {}", found.service, deletion.what);
        let help = format!("declare the value of {} that is in effect; change that after the adoption", found.key);
        safety.refuse(Refusal::ADOPTION_DELETES, message, &help);
    }
}

/// A refusal without its instances.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RefusedChange {
    name: String,
    why: String,
    help: String,
}

impl RefusedChange {
    fn of(consequence: &Consequence<'_>) -> Self {
        let name = consequence.service.module.rule(consequence.rule.name.as_str()).to_string();
        match (&consequence.outcome, consequence.rule.deletes()) {
            (RuleOutcome::Holds { says, help, .. }, true) => Self {
                name: Refusal::ADOPTION_DELETES.to_owned(),
                why: format!("the adoption would delete {says}"),
                help: format!("{help}; change that after the adoption"),
            },
            (RuleOutcome::Holds { says, help, .. }, false) => Self { name, why: says.clone(), help: help.clone() },
            (RuleOutcome::Unknown { why }, true) => Self {
                name,
                why: format!("it is not known whether the adoption would delete data: {why}"),
                help: "compare by hand what the process keeps with what its role declares".to_owned(),
            },
            (RuleOutcome::Unknown { why }, false) => {
                Self { name, why: why.clone(), help: failed_rules::help(&consequence.service.module) }
            }
        }
    }
}

/// Adds to each step of a round what it deletes.
pub(in crate::plan) fn mark(known: &Known<'_>, drafts: &mut [StepDraft]) {
    let of_jobs = job_deletions::find(known);
    let deleting: Vec<&Consequence<'_>> = known.consequences.iter().filter(|one| one.rule.deletes()).collect();
    for draft in drafts.iter_mut().filter(|draft| !draft.reason.contains(&Reason::UntilRolled)) {
        let is_made = |consequence: &&&Consequence<'_>| match &draft.kind {
            StepKind::Repair { service, instance, setting, .. } => {
                consequence.is_made_by(service, instance.as_ref(), setting)
            }
            kind => consequence.by_start && kind.rolls().iter().any(|roll| is_started_by(consequence, roll)),
        };
        let own = deleting.iter().filter(is_made).map(|consequence| deletion(consequence));
        let switched = draft.kind.rolls().iter().filter(|roll| roll.switches());
        draft.deletes = own.chain(switched.filter_map(|roll| of_jobs.get(&roll.instance)).flatten().cloned()).collect();
        draft.deletes.extend(overrides::deleted_by(known, &draft.kind));
    }
}

fn is_started_by(consequence: &Consequence<'_>, roll: &Roll) -> bool {
    let is_its_instance = consequence.instance.as_ref().is_none_or(|id| *id == roll.instance);
    roll.starts() && roll.service == consequence.service.name && is_its_instance
}

fn deletion(consequence: &Consequence<'_>) -> Deletion {
    let (what, amount) = match &consequence.outcome {
        RuleOutcome::Holds { says, amount, .. } => (says.clone(), amount.clone()),
        RuleOutcome::Unknown { why } => (format!("data, or may do so ({why})"), None),
    };
    let rule = consequence.service.module.rule(consequence.rule.name.as_str()).to_string();
    Deletion { rule, instance: consequence.instance.clone(), what, amount }
}
