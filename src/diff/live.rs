//! Settings that parameters change without a restart. One that is no longer declared is removed, and a rollback restores
//! those of the generation that it returns to.

use super::Change;
use crate::desired::{About, DesiredService, Instance, Platform};
use crate::inventory::{Hold, HoldKind, InstanceObservation, Inventory};
use crate::model::{Digest, LiveSetting};
use serde_json::Value;

/// Compares the settings of one service with what its instances declare.
pub(super) fn compare(platform: &Platform, service: &DesiredService, inventory: &Inventory, changes: &mut Vec<Change>) {
    let members: Vec<&Instance> = service.instances.iter().filter_map(|id| platform.declared.get(id)).collect();
    let observed = inventory.services.get(&service.name);
    let is_down = observed.is_none_or(|observed| observed.ready.is_empty() && observed.settings.is_empty());
    let is_unread = |rule: &LiveSetting| {
        let not_serving = observed.filter(|observed| !observed.serves());
        not_serving.and_then(|observed| observed.settings.get(&rule.setting)).is_some_and(Result::is_err)
    };
    let not_in_files = service.module.live.iter().filter(|rule| rule.after_rollout && !rule.each);
    let unknown = not_in_files.filter(|rule| is_down || is_unread(rule));
    changes.extend(unknown.filter_map(|rule| before_start(inventory, service, &members, rule)));
    let Some(observed) = observed else { return };
    for rule in &service.module.live {
        let mut add = |instance: Option<&Instance>, observed: Option<&Result<Value, String>>, should: Value| {
            let Some(mut is) = observed.and_then(|value| value.as_ref().ok()).cloned() else { return };
            if let Some((entries, wanted)) = is.as_object_mut().zip(should.as_object()).filter(|_| rule.by_entry) {
                entries.retain(|name, _| wanted.contains_key(name));
            }
            if is == should {
                return;
            }
            changes.push(Change::Setting {
                service: service.name.clone(),
                instance: instance.map(|one| one.id.clone()),
                setting: rule.setting.clone(),
                observed: is,
                repair: should,
            });
        };
        if rule.each {
            for one in &members {
                let own = observed.own.get(&one.id).and_then(|own| own.get(&rule.setting));
                if let Some(should) = wanted(inventory, one, rule) {
                    add(Some(one), own, should);
                }
            }
        } else if let Some(should) = wanted_by_all(inventory, &members, rule) {
            add(None, observed.settings.get(&rule.setting), should);
        }
    }
}

/// Whether an instance declares a value for the setting, or needs an earlier one removed.
pub(super) fn is_wanted(
    platform: &Platform,
    service: &DesiredService,
    inventory: &Inventory,
    rule: &LiveSetting,
) -> bool {
    let mut members = service.instances.iter().filter_map(|id| platform.declared.get(id));
    members.any(|one| wanted(inventory, one, rule).is_some())
}

/// Whether an instance should have the value that its current generation declares.
pub(super) fn is_unchanged(inventory: &Inventory, one: &Instance, rule: &LiveSetting) -> bool {
    let seen = seen(inventory, one);
    let (Some(current), Some(should)) = (seen.and_then(|seen| seen.current), wanted(inventory, one, rule)) else {
        return true;
    };
    value_in(one, rule, Some(current), seen) == Some(should)
}

/// A setting of a service that does not serve. It can't be asked, so the setting is written in any case.
fn before_start(
    inventory: &Inventory,
    service: &DesiredService,
    members: &[&Instance],
    rule: &LiveSetting,
) -> Option<Change> {
    let repair = wanted_by_all(inventory, members, rule)?;
    let declared_before = |one: &&Instance| {
        let seen = seen(inventory, one);
        value_in(one, rule, seen?.current, seen).filter(|value| !value.is_null() && *value != repair)
    };
    let observed = members.iter().find_map(declared_before).unwrap_or_default();
    let (service, setting) = (service.name.clone(), rule.setting.clone());
    Some(Change::Setting { service, instance: None, setting, observed, repair })
}

/// What a setting should be that all instances must be able to take. One that can't, after a rollback, removes it.
fn wanted_after_rollout(inventory: &Inventory, members: &[&Instance], rule: &LiveSetting) -> Option<Value> {
    let running = members.iter().filter(|one| !is_stopped(inventory, one));
    let values: Vec<Option<Value>> = running.map(|one| wanted(inventory, one, rule)).collect();
    if values.contains(&Some(Value::Null)) {
        return Some(Value::Null);
    }
    values.into_iter().collect::<Option<Vec<Value>>>()?.into_iter().next()
}

/// What a setting of the whole service should be. Instances that were rolled back only decide when all were.
fn wanted_by_all(inventory: &Inventory, members: &[&Instance], rule: &LiveSetting) -> Option<Value> {
    if rule.after_rollout {
        return wanted_after_rollout(inventory, members, rule);
    }
    let (held, free): (Vec<&Instance>, _) = members.iter().partition(|one| hold(inventory, one).is_some());
    let deciding = if free.is_empty() { held } else { free };
    let values: Vec<Value> = deciding.into_iter().filter_map(|one| wanted(inventory, one, rule)).collect();
    values.iter().find(|value| !value.is_null()).or(values.first()).cloned()
}

/// What a setting should be at an instance: `null` if it was declared before and is no longer, and `None` if it is left
/// as it is.
pub(super) fn wanted(inventory: &Inventory, one: &Instance, rule: &LiveSetting) -> Option<Value> {
    let seen = seen(inventory, one);
    let current = seen.and_then(|seen| seen.current);
    let value_of_current = || value_in(one, rule, current, seen);
    let should = match hold(inventory, one) {
        // The planner refuses a rule that fails; see `failed_setting_rules`.
        None => one.live_value(rule).ok()?,
        Some(hold) if hold.what == HoldKind::Stopped => None,
        Some(hold) => value_in(one, rule, hold.to, seen),
    }?;
    if rule.by_entry {
        return wanted_entries(should, value_of_current().as_ref());
    }
    if should.is_null() && value_of_current().is_none_or(|value| value.is_null()) {
        return None;
    }
    Some(should)
}

/// The entries of a map that are declared, and `null` for those that were declared before.
fn wanted_entries(mut should: Value, now: Option<&Value>) -> Option<Value> {
    let was_declared = |name: &str| now.and_then(|now| now.get(name)).is_some_and(|value| !value.is_null());
    let entries = should.as_object_mut()?;
    entries.retain(|name, value| !value.is_null() || was_declared(name));
    (!entries.is_empty()).then_some(should)
}

/// What a setting should be for the declared, the current or the previous generation.
fn value_in(
    one: &Instance,
    rule: &LiveSetting,
    generation: Option<Digest>,
    seen: Option<&InstanceObservation>,
) -> Option<Value> {
    let generation = generation?;
    if generation == one.content_generation {
        return one.live_value(rule).ok()?;
    }
    let seen = seen?;
    let previous = || Some(seen.previous.as_ref().filter(|previous| previous.generation == generation)?.about.as_ref());
    let about = if seen.current == Some(generation) { seen.about.as_ref() } else { previous()? };
    one.earlier_live_value(rule, &About::parse(about?)?)
}

pub(super) fn is_stopped(inventory: &Inventory, one: &Instance) -> bool {
    hold(inventory, one).is_some_and(|hold| hold.what == HoldKind::Stopped)
}

pub(super) fn hold<'a>(inventory: &'a Inventory, one: &Instance) -> Option<&'a Hold> {
    seen(inventory, one)?.held.as_ref().filter(|held| held.holds(one.content_generation))
}

fn seen<'a>(inventory: &'a Inventory, one: &Instance) -> Option<&'a InstanceObservation> {
    inventory.hosts.get(&one.id.host)?.seen()?.instances.get(one.id.role.as_str())
}
