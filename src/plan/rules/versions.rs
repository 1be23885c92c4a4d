//! Refuses versions that are not compatible, and upgrades and downgrades that the software does not support.

use super::{Safety, failed_rules};
use crate::desired::{About, Instance};
use crate::diff::recorded_phase;
use crate::expr::{Context, ExprError};
use crate::inventory::InstanceObservation;
use crate::model::{Expr, Find, Module, ModuleName, Name, ServiceName, UpgradeStep, Version};
use crate::plan::Refusal;
use crate::plan::known::current_files::CurrentFiles;
use crate::plan::known::facts::{Facts, is_one_way};
use crate::plan::known::{Known, removed};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};

pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    conflicts(known, safety);
    downgrades(known, safety);
    unsupported_upgrades(known, safety);
}

/// Refuses declared versions that are not compatible, when the plan is about one of them.
fn conflicts(known: &Known<'_>, safety: &mut Safety) {
    let input = &known.input;
    let selected: BTreeSet<&ModuleName> = known.selected().map(|facts| &facts.declared.module.name.value).collect();
    for conflict in &input.platform.file_conflicts.conflicts {
        if input.options.only.is_empty() || conflict.between.iter().any(|module| selected.contains(module)) {
            let help = conflict.diag.help.as_deref().unwrap_or("declare compatible versions");
            let message = conflict.diag.message.clone();
            safety.refuse_at(conflict.name.as_str(), message, help, conflict.diag.place().as_ref());
        }
    }
}

fn downgrades(known: &Known<'_>, safety: &mut Safety) {
    for facts in known.selected() {
        let Some((from, to)) = facts.upgrade.as_ref().filter(|(from, to)| to < from) else { continue };
        // A change in several phases may be taken back before its point of no return.
        let mut phases = facts.declared.module.phases.iter();
        let started_from = phases.find_map(|phases| recorded_phase(facts.observed, phases)).map(|(_, version)| version);
        if started_from.is_none_or(|version| *to < version) && is_one_way(facts.declared, to, from) {
            let message = format!("{} runs {from}, which can't be downgraded to {to}", facts.id());
            let help =
                &format!("declare {from} again; {to} can't read this data, only a backup from before the upgrade");
            let place = known.input.platform.file_conflicts.places.get(&facts.id().role);
            safety.refuse_at(Refusal::DOWNGRADE, message, help, place);
        }
    }
}

/// Refuses upgrades that the module excludes. The same reason is reported once, with all of its instances.
fn unsupported_upgrades(known: &Known<'_>, safety: &mut Safety) {
    let mut refused: BTreeMap<Objection, Vec<&Facts<'_>>> = BTreeMap::new();
    let mut by_service: BTreeMap<&ServiceName, KnownMembers> = BTreeMap::new();
    for facts in known.selected() {
        let is_judged =
            |step: &&UpgradeStep| facts.upgrade.is_some() || step.same_version && facts.replaces_generation();
        let steps: Vec<&UpgradeStep> = facts.declared.module.upgrade.steps.iter().filter(is_judged).collect();
        if steps.is_empty() && facts.no_return_of_files().is_none() {
            continue;
        }
        let version = &facts.declared.version;
        let (from, to) = facts.upgrade.as_ref().map_or((version, version), |(from, to)| (from, to));
        let members = by_service.entry(&facts.declared.service);
        let members = &*members.or_insert_with_key(|service| KnownMembers::of(known, service));
        let files = facts.current_files();
        let change = JudgedChange { instance: facts.declared, observed: facts.observed, files, from, to, members };
        let unknown_return = facts.no_return_of_files().and_then(|rule| change.unknown_return(rule));
        for objection in steps.into_iter().filter_map(|step| change.objection(step)).chain(unknown_return) {
            refused.entry(objection).or_default().push(facts);
        }
    }
    for (Objection { rule, why, help }, facts) in refused {
        let ids: Vec<String> = facts.iter().map(|facts| facts.id().to_string()).collect();
        let role = facts.first().map(|facts| &facts.id().role);
        let place = role.and_then(|role| known.input.platform.file_conflicts.places.get(role));
        safety.refuse_at(rule.as_str(), format!("{}: {why}", ids.join(", ")), &help, place);
    }
}

/// What the conditions of a module see of the other members of its service.
#[derive(Debug, Default)]
pub(in crate::plan) struct KnownMembers {
    /// The ids of instances that are removed.
    leaving: Vec<i64>,
    /// How many instances run, removed ones among them.
    running: usize,
}

impl KnownMembers {
    fn of(known: &Known<'_>, service: &ServiceName) -> Self {
        let declared = known.instances.values().filter(|facts| facts.declared.service == *service);
        let running = declared.filter(|facts| facts.running().is_some()).count();
        Self {
            leaving: known.input.platform.removed_of(service).map(|instance| instance.ordinal).collect(),
            running: running + removed::running(&known.input, service).len(),
        }
    }
}

/// A change of one instance, as the rules of its module see it.
pub(in crate::plan) struct JudgedChange<'a> {
    pub(in crate::plan) instance: &'a Instance,
    pub(in crate::plan) observed: Option<&'a InstanceObservation>,
    pub(in crate::plan) files: CurrentFiles,
    pub(in crate::plan) from: &'a Version,
    pub(in crate::plan) to: &'a Version,
    pub(in crate::plan) members: &'a KnownMembers,
}

/// What a rule of a module has against a change.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::plan) struct Objection {
    rule: Name,
    pub(in crate::plan) why: String,
    help: String,
}

impl JudgedChange<'_> {
    /// The objection of a rule that excludes the change, or can't be evaluated.
    pub(in crate::plan) fn objection(&self, step: &UpgradeStep) -> Option<Objection> {
        let (module, from, to) = (&self.instance.module, self.from, self.to);
        let (context, rule) = (self.context(), module.rule(step.name.as_str()));
        match context.eval_bool(&step.when.0) {
            Ok(false) => None,
            Ok(true) => {
                let plain = |_| format!("a change from {from} to {to} is not supported");
                let why = context.render(&step.says.0).unwrap_or_else(plain);
                Some(Objection { rule, why, help: help(module, step, to) })
            }
            Err(error) => Some(self.not_evaluated(rule, &error)),
        }
    }

    /// The objection if `files` of `no-return` reads what is not known. After any other failure the change counts as one
    /// without a way back.
    fn unknown_return(&self, rule: &Expr) -> Option<Objection> {
        let error = self.instance.context.and(&self.files.names).eval_bool(&rule.0).err()?;
        self.files.help_for(&error).map(|_| self.not_evaluated(self.instance.module.rule("no-return"), &error))
    }

    fn not_evaluated(&self, rule: Name, error: &ExprError) -> Objection {
        let help = self.files.help_for(error).map_or_else(|| failed_rules::help(&self.instance.module), str::to_owned);
        Objection { why: failed_rules::message(&rule, error), rule, help }
    }

    fn context(&self) -> Context {
        let is_found = |name: &Name| self.observed.is_some_and(|observed| observed.found.contains(name));
        let found = |find: &Find| (find.name.as_str().replace(['-', '.'], "_"), Value::Bool(is_found(&find.name)));
        let found: Map<String, Value> = self.instance.module.upgrade.finds.iter().map(found).collect();
        let about = self.observed.and_then(|observed| About::parse(observed.about.as_deref()?));
        let ran_with = about.map_or_default(|about| about.names);
        let names = json!({
            "from": self.from.as_str(), "to": self.to.as_str(), "found": found, "ran_with": ran_with,
            "leaving": self.members.leaving, "running": self.members.running,
        });
        self.instance.context.with(&names).and(&self.files.names)
    }
}

fn help(module: &Module, step: &UpgradeStep, to: &Version) -> String {
    match (&step.help, &step.through) {
        (Some(help), _) => help.clone(),
        (None, Some(through)) => {
            let tested = module.release.tested.iter().find(|version| version.starts_with(through));
            let first = match tested {
                Some(tested) => format!("{tested} or a later {through}"),
                None => format!("{through} (its newest release)"),
            };
            format!("declare and apply `{}` {first} first, then {to}", module.name.value)
        }
        (None, None) => "declare the version that it runs, or one that this can be upgraded to".to_owned(),
    }
}
