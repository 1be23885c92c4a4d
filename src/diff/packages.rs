//! Packages that instances or their host need and that `allow` lists, where the host lacks their programs.
//!
//! A program that is there is used as it is, whatever package it is from. No package is ever removed.

use super::Change;
use crate::desired::{DesiredHost, HostRequirement, Instance};
use crate::inventory::HostObservation;
use crate::model::RequirementKind;
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn compare(host: &DesiredHost, instances: &[&Instance], observed: &HostObservation) -> Option<Change> {
    // Only root may install them, and only with a package manager that es_cluster knows.
    if observed.uid != 0 || observed.facts.installs != Some(true) {
        return None;
    }
    let needs = instances.iter().flat_map(|one| one.requirements.iter());
    let mut packages: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (program, package) in given(needs.chain(host.own_requirements())) {
        if observed.facts.commands.get(program) == Some(&false) {
            packages.entry(package.to_owned()).or_default().insert(program.to_owned());
        }
    }
    (!packages.is_empty()).then(|| Change::Packages { host: host.name.clone(), packages })
}

/// Programs that `allow` lists, each with its package. Where modules name different packages, the last one counts.
pub(crate) fn given<'a>(needs: impl Iterator<Item = &'a HostRequirement>) -> BTreeMap<&'a str, &'a str> {
    let named = needs.filter(|need| need.allowed).filter_map(|need| match &need.kind {
        RequirementKind::Command { name, package: Some(package) } => Some((name.as_str(), package.as_str())),
        _ => None,
    });
    named.collect()
}
