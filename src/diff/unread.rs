//! The settings that some instances of a service need compared, and that could not be read.

use super::{live, settled};
use crate::desired::{DesiredService, Instance, Platform};
use crate::inventory::{Inventory, Verdict};
use crate::model::Name;
use serde_json::Value;
use std::collections::BTreeMap;

/// The unread settings of `settled` and `live` that concern the selected instances, each with the reason.
pub(crate) fn unread_settings<'a>(
    platform: &Platform,
    service: &'a DesiredService,
    inventory: &'a Inventory,
    selected: &[&Instance],
) -> BTreeMap<&'a Name, &'a String> {
    let Some(observed) = inventory.services.get(&service.name) else { return BTreeMap::new() };
    let live = service.module.live.iter().filter(|rule| live::is_wanted(platform, service, inventory, rule));
    let settings = service.module.settled.iter().map(|rule| &rule.setting).chain(live.map(|rule| &rule.setting));
    let of_service = settings.filter_map(|setting| why_unread(Some(&observed.settings), setting));
    let mut unread: BTreeMap<_, _> = of_service.collect();
    unread.retain(|setting, _| !settled::is_kept_stopped(platform, service, inventory, setting));
    for instance in selected {
        // An instance that does not run was not asked.
        let Some(ready) = observed.ready.get(&instance.id) else { continue };
        // An operator may have closed the API for the settings of an instance. That matters only when one of them changes.
        let is_slow = ready.is_unknown() || observed.healthy.as_ref().is_some_and(Verdict::is_unknown);
        for rule in service.module.live.iter().filter(|rule| rule.each) {
            let is_needed = || {
                live::wanted(inventory, instance, rule).is_some()
                    && (is_slow || !live::is_unchanged(inventory, instance, rule))
            };
            unread.extend(why_unread(observed.own.get(&instance.id), &rule.setting).filter(|_| is_needed()));
        }
    }
    unread
}

/// The same for the sources of `overrides`. No plan removes one for a held instance.
pub(crate) fn unread_overrides<'a>(
    service: &'a DesiredService,
    inventory: &'a Inventory,
    selected: &[&Instance],
) -> BTreeMap<&'a Name, &'a String> {
    let mut unread = BTreeMap::new();
    let Some(observed) = inventory.services.get(&service.name) else { return unread };
    let asked = selected.iter().filter(|instance| observed.ready.contains_key(&instance.id));
    for instance in asked.filter(|instance| live::hold(inventory, instance).is_none()) {
        for source in &service.module.overrides.sources {
            let answers = if source.each { observed.own.get(&instance.id) } else { Some(&observed.settings) };
            unread.extend(why_unread(answers, &source.setting).filter(|_| instance.uses_source(source)));
        }
    }
    unread
}

type SettingAnswers = BTreeMap<Name, Result<Value, String>>;

fn why_unread<'a>(answers: Option<&'a SettingAnswers>, setting: &'a Name) -> Option<(&'a Name, &'a String)> {
    Some((setting, answers?.get(setting)?.as_ref().err()?))
}
