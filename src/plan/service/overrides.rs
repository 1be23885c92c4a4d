//! Removes the settings that override declared values, and refuses to give up those that protect data.

use super::Service;
use crate::diff::{Change, Override, SourcePlace};
use crate::model::InstanceId;
use crate::plan::known::Known;
use crate::plan::known::facts::{ChangeLevel, Facts};
use crate::plan::rules::Safety;
use crate::plan::sequence::StepDraft;
use crate::plan::{Deletion, Reason, StepKind};
use serde_json::{Map, Value};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The keys to remove, by the position of their source in the module and by place. The weakest source comes first, so
/// that none of its values takes effect in between.
type Removals<'p> = BTreeMap<(Reverse<Option<usize>>, &'p SourcePlace), Map<String, Value>>;

/// Adds the steps that remove overriding values. They follow the changes of the instances: without the value, a process
/// uses the one that it was started with. Returns whether there are any steps.
pub(in crate::plan) fn add_removals(service: &mut Service<'_, '_>) -> bool {
    let known = service.known;
    if known.continued.is_some() {
        return false;
    }
    let mut removals: Removals<'_> = BTreeMap::new();
    let sources = &service.declared.module.overrides.sources;
    for found in selected(known).filter(|found| found.service == service.declared.name) {
        let is_affected = |facts: &&Facts<'_>| found.remove_from.iter().any(|place| has_instance(place, facts.id()));
        let outdated =
            known.of_service(service.declared).filter(is_affected).find(|facts| stays_outdated(known, facts));
        if let Some(outdated) = outdated {
            let message = format!("{} stays overridden until {} runs its declared files", found.key, outdated.id());
            service.safety.warn("override-stays", message);
            continue;
        }
        for place in &found.remove_from {
            let position = sources.iter().position(|source| source.setting == place.setting);
            let keys = removals.entry((Reverse(position), place)).or_default();
            keys.insert(found.key.clone(), Value::Null);
        }
    }
    let count = removals.len();
    for (number, ((_, place), keys)) in (1..).zip(removals) {
        let name = service.declared.name.clone();
        let SourcePlace { setting, instance } = place.clone();
        let owner = instance.as_ref().map_or_else(|| name.to_string(), ToString::to_string);
        let id = format!("remove {setting} of {owner}");
        let kind = StepKind::Repair { service: name, instance, setting, value: keys.into() };
        if !deleted_by(known, &kind).is_empty() {
            service.add_gate_before_deleting();
        }
        service.sequence.group(vec![StepDraft::new(id, kind, vec![Reason::Overrides])]);
        if number == 1 || number == count {
            service.add_healthy_gate();
        }
    }
    count > 0
}

/// Refuses to give up values that protect data.
pub(in crate::plan) fn refuse_protected(known: &Known<'_>, safety: &mut Safety) {
    for found in selected(known) {
        let Some(protection) = &found.protects else { continue };
        let owner = found.instance.as_ref().map_or_else(|| found.service.to_string(), ToString::to_string);
        let message = format!("{owner}: {}: {}", found.sentence(), protection.says);
        let first_instance = || known.input.platform.services.get(&found.service)?.instances.first();
        let role = found.instance.as_ref().or_else(first_instance).map_or_default(|id| id.role.to_string());
        let help = format!(
            "declare the value that is in effect, or keep it for a while: accept \"{role}\" \"{}\" until=\"DAY\" reason=\"…\"",
            found.key
        );
        safety.refuse(protection.rule.as_str(), message, &help);
    }
}

/// The overriding values whose removal deletes data, each with that data.
pub(in crate::plan) fn deleting<'k>(known: &'k Known<'_>) -> impl Iterator<Item = (&'k Override, Deletion)> {
    selected(known).filter(|found| !found.remove_from.is_empty()).filter_map(|found| {
        let protection = found.protects.as_ref()?;
        let what = format!("{} that the overriding {} keeps", protection.deletes.as_ref()?, found.key);
        Some((
            found,
            Deletion { rule: protection.rule.to_string(), instance: found.instance.clone(), what, amount: None },
        ))
    })
}

/// The data that a step deletes by removing overriding values.
pub(in crate::plan) fn deleted_by(known: &Known<'_>, step: &StepKind) -> Vec<Deletion> {
    let StepKind::Repair { service, instance, setting, value } = step else { return Vec::new() };
    let place = SourcePlace { setting: setting.clone(), instance: instance.clone() };
    let is_removed = |found: &Override| {
        found.service == *service && found.remove_from.contains(&place) && value.get(&found.key).is_some()
    };
    deleting(known).filter(|(found, _)| is_removed(found)).map(|(_, deletion)| deletion).collect()
}

/// The overriding values that the command is about.
fn selected<'k>(known: &'k Known<'_>) -> impl Iterator<Item = &'k Override> {
    let all = known.changes.iter().filter_map(|change| match change {
        Change::Overridden(found) => Some(&**found),
        _ => None,
    });
    all.filter(|found| match &found.instance {
        Some(id) => known.instances.get(id).is_some_and(|facts| known.selects(facts)),
        None => known.selected().any(|facts| facts.declared.service == found.service),
    })
}

fn has_instance(place: &SourcePlace, id: &InstanceId) -> bool {
    place.instance.as_ref().is_none_or(|own| own == id)
}

/// Whether an instance goes on running with other files than the declared ones.
fn stays_outdated(known: &Known<'_>, facts: &Facts<'_>) -> bool {
    let is_left_out = facts.level >= ChangeLevel::Reload && !known.selects(facts);
    facts.running().is_some() && (is_left_out || !facts.is_free())
}
