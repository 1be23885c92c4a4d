//! The differences of a plan by host, instance and service. Several hosts or instances with the same differences are
//! one group.

use super::change_line::{self, ChangeLine};
use super::fold;
use crate::diff::{Change, FileDiff};
use crate::model::{HostName, InstanceId, Name, RoleId, ServiceName};
use crate::plan::Plan;
use std::collections::BTreeMap;

/// The hosts, instances or service of a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum GroupSubject<'a> {
    Hosts(Vec<&'a HostName>),
    /// Instances of one role. The phase is that of a later rollout; `None` in the first one.
    Instances(Vec<&'a InstanceId>, Option<&'a Name>),
    Service(&'a ServiceName),
}

impl GroupSubject<'_> {
    /// `coord@node[1-3]`.
    pub(super) fn name(&self) -> String {
        match self {
            Self::Hosts(hosts) => fold::hosts(hosts.iter().copied()),
            Self::Instances(ids, None) => fold::instances(ids.iter().copied()),
            Self::Instances(ids, Some(phase)) => format!("{} ({phase})", fold::instances(ids.iter().copied())),
            Self::Service(name) => name.to_string(),
        }
    }
}

/// A line of a format, which can have `*` for the name of its host.
pub(super) trait GroupableLine: Ord + Clone {
    /// The line with `*` for this host.
    fn without(&self, host: &str) -> Self;
}

impl GroupableLine for String {
    fn without(&self, host: &str) -> Self {
        without(self, host)
    }
}

/// All differences, with the lines that a format makes of each: hosts, then instances role by role, then services;
/// after them the differences of later phases.
pub(super) fn change_groups<'a, L: GroupableLine>(
    plan: &'a Plan,
    format: impl Fn(ChangeLine<'a>) -> Vec<L>,
) -> Vec<(GroupSubject<'a>, Vec<L>)> {
    let mut groups = groups_of_round(&plan.changes, &plan.diffs, &format);
    for later in &plan.later {
        let phase = later.phases.values().next();
        for (subject, lines) in groups_of_round(&later.changes, &later.diffs, &format) {
            let subject = match subject {
                GroupSubject::Instances(ids, _) => GroupSubject::Instances(ids, phase),
                other => other,
            };
            groups.push((subject, lines));
        }
    }
    groups
}

fn groups_of_round<'a, L: GroupableLine>(
    changes: &'a [Change],
    diffs: &'a [FileDiff],
    format: impl Fn(ChangeLine<'a>) -> Vec<L>,
) -> Vec<(GroupSubject<'a>, Vec<L>)> {
    let mut hosts: BTreeMap<&HostName, Vec<L>> = BTreeMap::new();
    let mut roles: BTreeMap<&RoleId, BTreeMap<&InstanceId, Vec<L>>> = BTreeMap::new();
    let mut services: BTreeMap<&ServiceName, Vec<L>> = BTreeMap::new();
    let diffs = change_line::diffs(diffs);
    for change in changes {
        let lines = format(change_line::change_line(change, &diffs));
        match (change, change.instance(), change.host()) {
            (Change::NotHealthy { service, .. } | Change::Setting { service, instance: None, .. }, ..) => {
                services.entry(service).or_default().extend(lines);
            }
            (Change::Overridden(found), None, _) => services.entry(&found.service).or_default().extend(lines),
            (_, Some(id), _) => roles.entry(&id.role).or_default().entry(id).or_default().extend(lines),
            (_, None, Some(host)) => hosts.entry(host).or_default().extend(lines),
            (_, None, None) => {}
        }
    }
    let mut groups: Vec<(GroupSubject<'a>, Vec<L>)> = Vec::new();
    groups.extend(with_equal_lines(hosts).into_iter().map(|(names, lines)| (GroupSubject::Hosts(names), lines)));
    for instances in roles.into_values() {
        let instances = with_lines_equal_but_for_host(with_equal_lines(instances));
        groups.extend(instances.into_iter().map(|(ids, lines)| (GroupSubject::Instances(ids, None), lines)));
    }
    groups.extend(services.into_iter().map(|(name, lines)| (GroupSubject::Service(name), lines)));
    groups
}

/// Groups keys with the same lines, in the order of the first of them.
fn with_equal_lines<K: Ord + Copy, L: GroupableLine>(all: BTreeMap<K, Vec<L>>) -> Vec<(Vec<K>, Vec<L>)> {
    let mut groups: Vec<(Vec<K>, Vec<L>)> = Vec::new();
    let mut group_of_lines: BTreeMap<Vec<L>, usize> = BTreeMap::new();
    for (key, lines) in all {
        let next = groups.len();
        if let Some((keys, _)) = group_of_lines.get(&lines).and_then(|index| groups.get_mut(*index)) {
            keys.push(key);
        } else {
            group_of_lines.insert(lines.clone(), next);
            groups.push((vec![key], lines));
        }
    }
    groups
}

/// Instances that have the same lines.
type InstanceGroup<'a, L> = (Vec<&'a InstanceId>, Vec<L>);

/// Groups single instances whose lines differ only in the names of their own hosts; these become `*`.
fn with_lines_equal_but_for_host<L: GroupableLine>(groups: Vec<InstanceGroup<'_, L>>) -> Vec<InstanceGroup<'_, L>> {
    let mut result: Vec<InstanceGroup<'_, L>> = Vec::new();
    let mut group_of_lines: BTreeMap<Vec<L>, usize> = BTreeMap::new();
    for group in groups {
        let [id] = group.0.as_slice() else {
            result.push(group);
            continue;
        };
        let lines: Vec<L> = group.1.iter().map(|line| line.without(id.host.as_str())).collect();
        let next = result.len();
        if let Some((ids, shown)) = group_of_lines.get(&lines).and_then(|index| result.get_mut(*index)) {
            ids.extend(group.0);
            *shown = lines;
        } else {
            group_of_lines.insert(lines, next);
            result.push(group);
        }
    }
    result
}

/// A line with `*` for a host's name, unless it is a part of a longer word.
pub(super) fn without(line: &str, host: &str) -> String {
    with_word_replaced(line, host, "*")
}

/// The same with another text in place of `*`.
pub(super) fn with_word_replaced(line: &str, host: &str, replacement: &str) -> String {
    let part_of_word = |c: Option<char>| c.is_some_and(|c| c.is_ascii_alphanumeric() || c == '_' || c == '-');
    let (mut result, mut rest) = (String::with_capacity(line.len()), line);
    while let Some(start) = rest.find(host) {
        let (before, after) = (&rest[..start], &rest[start + host.len()..]);
        let is_word = !part_of_word(before.chars().next_back()) && !part_of_word(after.chars().next());
        result.push_str(before);
        result.push_str(if is_word { replacement } else { host });
        rest = after;
    }
    result.push_str(rest);
    result
}
