//! Moves the racks and zones in the settings of processes to their hosts.

use super::notes::AdoptionNotes;
use super::read::AdoptedInstance;
use crate::import::{HostZones, ZonedInstance, agreed_zones, with_zones, zones_todo};
use crate::model::Cluster;

/// `text` with the zones of its hosts. `cluster` was read from `given`; if that has zones, they stay as they are.
pub(super) fn declare(
    text: String,
    given: &str,
    cluster: &Cluster,
    instances: &mut [AdoptedInstance<'_>],
    notes: &mut AdoptionNotes,
) -> String {
    let declared = cluster.hosts.iter().filter_map(|(name, host)| Some((name.clone(), host.zone.clone()?)));
    let declared: HostZones = declared.collect();
    if !declared.is_empty() {
        leave_to_hosts(instances, &declared);
        return text;
    }
    let zoned: Vec<ZonedInstance<'_>> = instances
        .iter()
        .map(|one| ZonedInstance { module: one.module, host: &one.host, zone: one.zone.as_ref() })
        .collect();
    match agreed_zones(&zoned).and_then(|zones| Ok((with_zones(&text, given, cluster, &zones)?, zones))) {
        Ok((text, zones)) => {
            leave_to_hosts(instances, &zones);
            text
        }
        Err(why) => {
            notes.add(zones_todo(&why));
            text
        }
    }
}

/// Takes out the settings that say the zone of their host.
fn leave_to_hosts(instances: &mut [AdoptedInstance<'_>], zones: &HostZones) {
    for instance in instances {
        let Some((carried, zone)) = instance.zone.as_ref().zip(zones.get(&instance.host)) else { continue };
        if carried.zone.as_ref() == Some(zone) {
            carried.remove_from(&mut instance.lines, &mut instance.free);
        }
        instance.lines.extend(carried.lines.clone());
    }
}
