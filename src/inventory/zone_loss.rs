//! What each service would be without, if a zone were lost now.

use super::{Inventory, Verdict};
use crate::desired::{DesiredService, Platform};
use crate::model::{InstanceId, Module, Name, SafetyRule, ServiceName, ZoneName};
use std::collections::BTreeMap;

/// The loss of one zone, for one service that has instances there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ZoneLoss {
    /// The zone.
    pub zone: ZoneName,
    /// The service.
    pub service: ServiceName,
    /// Its instances in the zone.
    pub in_zone: Vec<InstanceId>,
    /// Its instances in other zones that do not serve now.
    pub down: Vec<InstanceId>,
    /// Its instances that would still serve.
    pub remaining: Vec<InstanceId>,
    /// What its [`lasting_rules`] say about the loss, as far as they were asked.
    pub verdicts: BTreeMap<Name, Verdict>,
}

/// The safety rules that say where the data is. The others pass by themselves.
pub fn lasting_rules(module: &Module) -> impl Iterator<Item = &SafetyRule> {
    module.safe_to_stop.iter().filter(|rule| !rule.passes)
}

/// The losses of all zones, by service and zone. No rule has been asked. Helpers and shippers are left out: they work for
/// their own hosts or for the service beside them, so nothing that remains would miss them.
pub fn zone_losses(platform: &Platform, inventory: &Inventory) -> Vec<ZoneLoss> {
    let serves_others = |id: &InstanceId| {
        let ships = platform.declared.get(id).is_some_and(|instance| instance.module.ships_own_host());
        !ships && !platform.helper_roles.contains(&id.role)
    };
    let counted = platform.services.values().filter(|service| service.instances.iter().any(serves_others));
    counted.flat_map(|service| losses_of(service, platform, inventory)).collect()
}

fn losses_of(service: &DesiredService, platform: &Platform, inventory: &Inventory) -> Vec<ZoneLoss> {
    let zone_of = |id: &InstanceId| platform.hosts.get(&id.host)?.zone.as_ref();
    let mut by_zone: BTreeMap<&ZoneName, Vec<InstanceId>> = BTreeMap::new();
    for (zone, id) in service.instances.iter().filter_map(|id| Some((zone_of(id)?, id))) {
        by_zone.entry(zone).or_default().push(id.clone());
    }
    let observed = inventory.services.get(&service.name);
    // An instance that refuses our login may well serve its clients.
    let serves = |id: &InstanceId| {
        observed
            .and_then(|observed| observed.ready.get(id))
            .is_some_and(|ready| !ready.fails() && !ready.is_unanswered())
    };
    let loss = |(zone, in_zone): (&ZoneName, Vec<InstanceId>)| {
        let outside = service.instances.iter().filter(|id| zone_of(id) != Some(zone));
        let (remaining, down) = outside.cloned().partition(serves);
        ZoneLoss {
            zone: zone.clone(),
            service: service.name.clone(),
            in_zone,
            down,
            remaining,
            verdicts: BTreeMap::new(),
        }
    };
    by_zone.into_iter().map(loss).collect()
}
