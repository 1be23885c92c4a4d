//! Members that do not run, but that the others list. Without them a service would go on with fewer members than it has.

use super::notes::AdoptionNotes;
use super::read::{AdoptedInstance, said_of_member};
use crate::import::{CarriedZone, ListedMember};
use crate::inventory::printable;
use crate::model::{Cluster, HostSpec};
use std::collections::{BTreeMap, BTreeSet};

/// Declares them like the others, so that a plan starts them first, or says what it lacks.
pub(super) fn members<'m>(
    ones: &[AdoptedInstance<'m>],
    cluster: &Cluster,
    notes: &mut AdoptionNotes,
) -> Vec<AdoptedInstance<'m>> {
    let mut services: BTreeMap<(&str, u16), Vec<&AdoptedInstance<'m>>> = BTreeMap::new();
    for one in ones {
        services.entry((one.module.name.as_str(), one.port)).or_default().push(one);
    }
    let mut absent = Vec::new();
    for ((module, _), found) in &services {
        let listed: BTreeMap<u32, &ListedMember> =
            found.iter().flat_map(|one| &one.listed).map(|member| (member.id, member)).collect();
        for member in listed.values().filter(|member| !found.iter().any(|one| one.id == Some(member.id))) {
            let here = |host: &&HostSpec| member.is_on(&host.name.value, &host.address.value);
            match cluster.hosts.values().find(here) {
                Some(host) if found.iter().any(|one| one.host == host.name.value) => {}
                Some(host) => absent.extend(like_others(found, member, host, notes)),
                None => {
                    let (id, host) = (member.id, printable(&member.host, 100));
                    notes.add(format!(
                        "{module}: the member {id}, on {host}, is on no host of this file: declare its host and adopt again, \
                         or the others will not know it"
                    ));
                }
            }
        }
    }
    absent
}

/// A member with what all the others have in common.
fn like_others<'m>(
    found: &[&AdoptedInstance<'m>],
    member: &ListedMember,
    host: &HostSpec,
    notes: &mut AdoptionNotes,
) -> Option<AdoptedInstance<'m>> {
    let first = found.first()?;
    let common = |of: for<'o> fn(&'o AdoptedInstance<'m>) -> &'o BTreeMap<String, String>| -> BTreeMap<String, String> {
        let everywhere = |(key, value): &(&String, &String)| found.iter().all(|one| of(one).get(*key) == Some(value));
        of(first).iter().filter(everywhere).map(|(key, value)| (key.clone(), value.clone())).collect()
    };
    let (mut lines, free) = (common(|one| &one.lines), common(|one| &one.free));
    said_of_member(first.module, member, &mut lines);
    let (module, host) = (first.module, host.name.value.clone());
    let data = first.data.as_ref().map_or_else(String::new, |data| format!("; is its data in {data}?"));
    let name = &module.name.value;
    notes.add(format!("{name} on {host} does not run, but the others list it as member {}{data}", member.id));
    // A unit that runs no process would start the member at the next boot, beside the new instance.
    if let Some(unit) = &first.unit {
        notes.about(
            name.as_str(),
            &host,
            &format!("if it has {unit} as the others do, run `systemctl mask {unit}` there"),
        );
    }
    let (ours, listed) = (BTreeSet::new(), Vec::new());
    Some(AdoptedInstance {
        host,
        lines,
        free,
        zone: first.zone.as_ref().map(CarriedZone::without_value),
        ours,
        unit: None,
        original: None,
        id: Some(member.id),
        listed,
        ..(*first).clone()
    })
}
