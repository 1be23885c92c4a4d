//! The settings that some instances of a service need compared, and that could not be read.

use super::{live, settled};
use crate::desired::{DesiredService, Instance, Platform};
use crate::inventory::{Inventory, Verdict};
use crate::model::Name;
use std::collections::BTreeMap;

/// The unread settings of `settled`, `live` and `overrides` that concern the selected instances, each with the reason.
pub(crate) fn unread_settings<'a>(
    platform: &Platform,
    service: &'a DesiredService,
    inventory: &'a Inventory,
    selected: &[&Instance],
) -> BTreeMap<&'a Name, &'a String> {
    let Some(observed) = inventory.services.get(&service.name) else { return BTreeMap::new() };
    let live = service.module.live.iter().filter(|rule| live::is_wanted(platform, service, inventory, rule));
    let settings = service.module.settled.iter().map(|rule| &rule.setting).chain(live.map(|rule| &rule.setting));
    let of_service = settings.filter_map(|setting| Some((setting, observed.settings.get(setting)?.as_ref().err()?)));
    let mut unread: BTreeMap<_, _> = of_service.collect();
    unread.retain(|setting, _| !settled::is_kept_stopped(platform, service, inventory, setting));
    for instance in selected {
        // An instance that does not run was not asked.
        let Some(ready) = observed.ready.get(&instance.id) else { continue };
        let why_unread = |setting: &'a Name, each: bool| {
            let answers = if each { observed.own.get(&instance.id)? } else { &observed.settings };
            Some((setting, answers.get(setting)?.as_ref().err()?))
        };
        // An operator may have closed the API for the settings of an instance. That matters only when one of them changes.
        let is_slow = ready.is_unknown() || observed.healthy.as_ref().is_some_and(Verdict::is_unknown);
        for rule in service.module.live.iter().filter(|rule| rule.each) {
            let is_needed = || {
                live::wanted(inventory, instance, rule).is_some()
                    && (is_slow || !live::is_unchanged(inventory, instance, rule))
            };
            unread.extend(why_unread(&rule.setting, true).filter(|_| is_needed()));
        }
        for source in &service.module.overrides.sources {
            unread.extend(why_unread(&source.setting, source.each).filter(|_| instance.uses_source(source)));
        }
    }
    unread
}
