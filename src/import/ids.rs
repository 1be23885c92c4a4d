//! Ids of instances whose host names have no numbers. The list of members in a service's own file wins.

use super::patterns::{format_of, own_settings};
use super::quoted;
use super::role::ImportedRole;
use super::values::words;
use super::zones::HostZones;
use crate::config::uses_number;
use crate::model::{HostName, Module};
use crate::settings::{self, Setting, SettingValue};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The comment behind an id that nothing in the folder tells.
const GUESSED: &str = " // TODO compare with the ids (myid, meta.properties) on the host";

/// A member of a service that a file lists: `server.3=node3:2888:3888:observer`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListedMember {
    pub(crate) id: u32,
    /// Its host, as it is written there.
    pub(crate) host: String,
    pub(crate) ports: Vec<u16>,
    pub(crate) words: Vec<String>,
}

impl ListedMember {
    fn read(id: u32, text: &str) -> Self {
        // An address of IPv6 stands in brackets.
        let bracketed = text.strip_prefix('[').and_then(|rest| rest.split_once(']'));
        let (host, rest) = bracketed.or_else(|| text.split_once(':')).unwrap_or((text, ""));
        let parts: Vec<&str> = rest.split([':', ';']).map(str::trim).filter(|part| !part.is_empty()).collect();
        let ports = parts.iter().filter_map(|part| part.parse().ok()).collect();
        let words = parts.iter().filter(|part| part.parse::<u16>().is_err()).map(|part| (*part).to_owned()).collect();
        Self { id, host: host.trim().to_ascii_lowercase(), ports, words }
    }

    /// Whether it is on the host with this name, with or without a domain, or with this address.
    pub(crate) fn is_on(&self, name: &HostName, address: &str) -> bool {
        let short = self.host.split_once('.').map_or(self.host.as_str(), |(short, _)| short);
        self.host == address.to_ascii_lowercase() || self.host == name.as_str() || short == name.as_str()
    }
}

/// The members that a file lists: numbered settings that the module sets by itself.
pub(crate) fn members(module: &Module, text: &str) -> Vec<ListedMember> {
    numbered_members(module, &settings::parse(format_of(module), text).unwrap_or_default())
}

fn numbered_members(module: &Module, settings: &[Setting]) -> Vec<ListedMember> {
    let Some(import) = &module.import else { return Vec::new() };
    let lists: Vec<&str> = import.own_patterns().filter_map(|name| name.strip_suffix('*')).collect();
    let member = |setting: &Setting| {
        let name = setting.name();
        let id = lists.iter().find_map(|list| name.strip_prefix(list)?.parse().ok())?;
        let SettingValue::Scalar(value) = &setting.value else { return None };
        Some(ListedMember::read(id, &value.text))
    };
    settings.iter().filter_map(member).collect()
}

/// The members in lists of `ID@HOST:PORT` that the module sets by itself.
fn members_in_lists(module: &Module, settings: &[Setting]) -> Vec<ListedMember> {
    let is_ours = |setting: &&Setting| own_settings(module, &setting.name()).is_some();
    let member =
        |word: String| word.split_once('@').and_then(|(id, rest)| Some(ListedMember::read(id.parse().ok()?, rest)));
    settings.iter().filter(is_ours).flat_map(|setting| setting.value.words()).filter_map(member).collect()
}

/// The ids that a file tells: of the members that it lists, and of `origin`, the host that it was written for.
pub(super) fn in_file<'h>(
    module: &Module,
    settings: &[Setting],
    hosts: &'h [HostName],
    origin: Option<&'h HostName>,
) -> BTreeMap<&'h HostName, u32> {
    let listed = [numbered_members(module, settings), members_in_lists(module, settings)].concat();
    let listed_id =
        |host: &'h HostName| Some((host, listed.iter().find(|member| member.is_on(host, host.as_str()))?.id));
    let id_keys = module.adopt.as_ref().and_then(|adopt| adopt.id.as_ref()?.1.as_deref()).unwrap_or_default();
    let own_id = id_keys.split_whitespace().find_map(|key| {
        let setting = settings.iter().rfind(|setting| setting.name() == key)?;
        words(&setting.value).concat().trim().parse().ok()
    });
    hosts.iter().filter_map(listed_id).chain(origin.zip(own_id)).collect()
}

/// Whether the roles of a module can declare ids, and have to. A parameter with the same name wins.
pub(crate) fn takes_ids(module: &Module) -> bool {
    uses_number(module) && module.params.keys().all(|name| !matches!(name.as_str(), "id" | "first-id"))
}

/// The number at the end of a host's name, which is the id of its instances.
pub(super) fn number_in(host: &HostName) -> Option<u32> {
    let name = host.as_str();
    name.get(name.trim_end_matches(|c: char| c.is_ascii_digit()).len()..)?.parse().ok()
}

/// The lines of the section `hosts`. A host whose name has no number is given one that no other has.
pub(super) fn hosts(hosts: &BTreeSet<HostName>, zones: &HostZones) -> String {
    let mut text = String::new();
    let numbers = numbers(hosts);
    for host in hosts {
        let number = match (number_in(host), numbers.get(host)) {
            (None, Some(number)) => format!(" number={number}{GUESSED}"),
            _ => String::new(),
        };
        let zone = zones.get(host).map_or_default(|zone| format!(" zone={}", quoted(zone.as_str())));
        // Writing to a String can't fail.
        let _ = writeln!(text, "{0} address={0}{zone}{number}", quoted(host.as_str()));
    }
    text
}

/// The number of each host.
fn numbers(hosts: &BTreeSet<HostName>) -> BTreeMap<&HostName, u32> {
    let taken: BTreeSet<u32> = hosts.iter().filter_map(number_in).collect();
    let mut free = (1..).filter(|number| !taken.contains(number));
    hosts.iter().filter_map(|host| Some((host, number_in(host).or_else(|| free.next())?))).collect()
}

/// Gives the instances of a role their ids, unless these are the numbers of the hosts. `known` are the ids in its files.
pub(super) fn declare(role: &mut ImportedRole<'_>, hosts: &BTreeSet<HostName>, known: &BTreeMap<&HostName, u32>) {
    if !takes_ids(role.module) {
        return;
    }
    let numbers = numbers(hosts);
    let mut taken: BTreeSet<u32> = known.values().copied().collect();
    let mut ids: Vec<(&HostName, u32)> = Vec::new();
    let mut without_id: Vec<&HostName> = Vec::new();
    for host in &role.hosts {
        match (known.get(host), numbers.get(host)) {
            (Some(id), _) => ids.push((host, *id)),
            (None, Some(number)) if taken.insert(*number) => ids.push((host, *number)),
            _ => without_id.push(host),
        }
    }
    ids.extend(without_id.into_iter().zip((1..).filter(|id| !taken.contains(id))));
    let given: Vec<GivenId<'_>> =
        ids.iter().map(|(host, id)| GivenId { host, id: *id, number: numbers.get(host).copied() }).collect();
    // The names of these lines sort them after the parameters.
    match Ids::of(&given) {
        Ids::First(first) if known.len() == given.len() => {
            role.common.lines.insert("~first-id".to_owned(), format!("first-id {first}"));
        }
        Ids::Own(own) if own.is_empty() => {}
        // Where one id is not the number of its host, the number is only a guess for the others.
        Ids::First(_) | Ids::Own(_) => {
            for one in given.iter().filter(|one| !known.contains_key(one.host) || one.number != Some(one.id)) {
                let guessed = if known.contains_key(one.host) { "" } else { GUESSED };
                let line = format!("id {}{guessed}", one.id);
                role.own.entry(one.host.clone()).or_default().lines.insert("~id".to_owned(), line);
            }
        }
    }
}

/// An instance with its id.
#[derive(Debug, Clone, Copy)]
pub(crate) struct GivenId<'a> {
    pub(crate) host: &'a HostName,
    pub(crate) id: u32,
    /// The number of its host, which is its id by default.
    pub(crate) number: Option<u32>,
}

/// How a role declares the ids of its instances.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Ids<'a> {
    /// `first-id`: all follow the numbers of their hosts.
    First(u32),
    /// `id` for these; the ids of the others are the numbers of their hosts.
    Own(BTreeMap<&'a HostName, u32>),
}

impl<'a> Ids<'a> {
    /// The shortest way to declare them.
    pub(crate) fn of(given: &[GivenId<'a>]) -> Self {
        let other: Vec<&GivenId<'_>> = given.iter().filter(|one| Some(one.id) != one.number).collect();
        let first = |one: &GivenId<'_>| one.id.checked_add(1)?.checked_sub(one.number?);
        let begin = given.first().and_then(first);
        match begin {
            Some(begin) if other.len() > 1 && given.iter().all(|one| first(one) == Some(begin)) => Self::First(begin),
            _ => Self::Own(other.into_iter().map(|one| (one.host, one.id)).collect()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{GivenId, Ids, ListedMember};
    use crate::model::HostName;

    fn member(text: &str) -> (String, Vec<u16>, Vec<String>) {
        let member = ListedMember::read(1, text);
        (member.host, member.ports, member.words)
    }

    #[test]
    fn a_member_is_read_in_each_of_its_forms() {
        assert_eq!(member("Node1.corp:2888:3888"), ("node1.corp".to_owned(), vec![2888, 3888], vec![]));
        let observer = ("2001:db8::1".to_owned(), vec![2888, 3888, 2181], vec!["observer".to_owned()]);
        assert_eq!(member("[2001:db8::1]:2888:3888:observer;2181"), observer);
        assert_eq!(member("node1"), ("node1".to_owned(), vec![], vec![]));
    }

    #[test]
    fn ids_are_written_in_the_shortest_way() {
        let names = ["node1", "node2", "web"].map(|name| HostName::new(name).expect("a name"));
        let given = |number: usize, id: u32| {
            let host = &names[number];
            GivenId { host, id, number: [Some(1), Some(2), None][number] }
        };
        assert_eq!(Ids::of(&[given(0, 1), given(1, 2)]), Ids::Own([].into()));
        assert_eq!(Ids::of(&[given(0, 11), given(1, 12)]), Ids::First(11));
        assert_eq!(Ids::of(&[given(0, 0), given(1, 1)]), Ids::First(0));
        assert_eq!(Ids::of(&[given(0, 1), given(1, 7)]), Ids::Own([(&names[1], 7)].into()));
        assert_eq!(Ids::of(&[given(0, 11), given(2, 12)]), Ids::Own([(&names[0], 11), (&names[2], 12)].into()));
    }
}
