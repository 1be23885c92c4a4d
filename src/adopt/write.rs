//! Roles as text: lines that all instances of a role share are written once, the others for each host.

use super::attachments::Attachments;
use super::groups::RoleGroup;
use super::notes::AdoptionNotes;
use super::read::AdoptedInstance;
use super::versions::PlatformVersions;
use crate::import::{GivenId, Ids, comment, quoted, quoted_key, takes_ids};
use crate::model::{Cluster, HostName};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The notes, the secrets, and the sections `versions` and `roles`.
pub(super) fn write(
    cluster: &Cluster,
    groups: &[RoleGroup<'_>],
    versions: &PlatformVersions,
    attachments: &Attachments,
    mut notes: AdoptionNotes,
) -> String {
    let mut roles = String::new();
    for group in groups {
        let members: Vec<&AdoptedInstance<'_>> = group.members.values().collect();
        role(group, cluster, &versions.line_of_role(&members, &mut notes), &mut roles);
    }
    let mut text = String::from("// Written by `esplan adopt`. Each TODO marks what it could not take over.\n");
    // Writing to a String can't fail.
    for note in notes.into_lines() {
        let _ = writeln!(text, "// TODO {}", comment(&note));
    }
    let (secrets, versions) = (attachments.secret_lines(&roles), versions.lines());
    format!("{text}\n{secrets}\nversions {{\n{versions}}}\n\nroles {{\n{roles}}}\n")
}

/// The lines that all instances share.
fn common<'a>(all: &[&'a BTreeMap<String, String>]) -> BTreeMap<&'a str, &'a str> {
    let Some((first, rest)) = all.split_first() else { return BTreeMap::new() };
    let everywhere = |(key, line): &(&String, &String)| rest.iter().all(|other| other.get(*key) == Some(line));
    first.iter().filter(everywhere).map(|(key, line)| (key.as_str(), line.as_str())).collect()
}

fn role(group: &RoleGroup<'_>, cluster: &Cluster, version_line: &str, text: &mut String) {
    let members: Vec<&AdoptedInstance<'_>> = group.members.values().collect();
    let hosts: Vec<&str> = group.members.keys().map(HostName::as_str).collect();
    let label = group.label.as_ref().map_or_default(|label| format!(" {}", quoted(label)));
    let lines = common(&members.iter().map(|one| &one.lines).collect::<Vec<_>>());
    let free = common(&members.iter().map(|one| &one.free).collect::<Vec<_>>());
    let adopt = members.first().map_or_default(|one| adopt_line(one));
    let ours: BTreeSet<&str> = members.iter().flat_map(|one| &one.ours).map(String::as_str).collect();
    let service = group.service.as_ref().map(|service| format!(" service={}", quoted(service)));
    let (module, service) = (&group.module.name.value, service.unwrap_or_default());
    let _ = writeln!(text, "{module}{label} on={}{service} {{", quoted(&hosts.join(",")));
    if !ours.is_empty() {
        let ours: Vec<&str> = ours.into_iter().collect();
        let _ = writeln!(text, "// es_cluster sets these itself: {}", comment(&ours.join(", ")));
    }
    text.extend([adopt.as_str(), version_line]);
    let number = |host: &HostName| cluster.hosts.get(host).and_then(|host| host.number);
    let given =
        group.members.iter().filter_map(|(host, one)| Some(GivenId { host, id: one.id?, number: number(host) }));
    let given: Vec<GivenId<'_>> = given.collect();
    let ids = if takes_ids(group.module) { Ids::of(&given) } else { Ids::Own(BTreeMap::new()) };
    if let Ids::First(first) = &ids {
        let _ = writeln!(text, "first-id {first}");
    }
    let all = |_: &str, _: &str| true;
    settings(&lines, &free, all, text);
    for one in &members {
        let own = one.lines.iter().map(|(key, line)| (key.as_str(), line.as_str())).collect();
        let own_free = one.free.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
        let mut inside = String::new();
        if let Ids::Own(own) = &ids
            && let Some(id) = own.get(&one.host)
        {
            let _ = writeln!(inside, "id {id}");
        }
        if adopt_line(one) != adopt {
            inside.push_str(&adopt_line(one));
        }
        let beside = |key: &str, value: &str| lines.get(key) != Some(&value) && free.get(key) != Some(&value);
        settings(&own, &own_free, beside, &mut inside);
        if !inside.is_empty() {
            let _ = writeln!(text, "on {} {{\n{inside}}}", quoted(one.host.as_str()));
        }
    }
    text.push_str("}\n");
}

fn adopt_line(instance: &AdoptedInstance<'_>) -> String {
    let property = |name: &str, value: Option<&String>| value.map(|value| format!(" {name}={}", quoted(value)));
    let properties = [property("data", instance.data.as_ref()), property("unit", instance.unit.as_ref())];
    format!("adopt{}\n", properties.into_iter().flatten().collect::<String>())
}

fn settings(
    lines: &BTreeMap<&str, &str>,
    free: &BTreeMap<&str, &str>,
    wanted: impl Fn(&str, &str) -> bool,
    text: &mut String,
) {
    for (_, line) in lines.iter().filter(|(key, line)| wanted(key, line)) {
        let _ = writeln!(text, "{line}");
    }
    let free: Vec<(&&str, &&str)> = free.iter().filter(|(key, value)| wanted(key, value)).collect();
    if !free.is_empty() {
        text.push_str("config {\n");
        for (key, value) in free {
            let _ = writeln!(text, "{} {value}", quoted_key(key));
        }
        text.push_str("}\n");
    }
}
