//! Whether a host's processor and C library can run its software. The lock says what the bytes of each bundle need, so the
//! names of archives do not matter. Software that a host has already is not judged.

use crate::desired::{DesiredHost, Software};
use crate::inventory::{CLibrary, HostObservation};
use crate::model::{Processor, Version};
use crate::plan::Refusal;
use crate::plan::data::requirement_check::{CheckedRequirement, NewSoftware, RequirementState, RequirementTopic};
use std::collections::BTreeSet;

/// The rows of a host in the table of requirements; none if its processor was not observed.
pub(super) fn checks(host: &DesiredHost, observed: &HostObservation) -> Vec<CheckedRequirement> {
    let Some(processor) = &observed.facts.processor else { return Vec::new() };
    let with_bundles = host.software.values().map(AsRef::as_ref).filter(|software| !software.parts.is_empty());
    let (present, new): (Vec<&Software>, Vec<&Software>) =
        with_bundles.partition(|software| observed.software.contains_key(&software.folder));
    let library = observed.facts.c_library.as_ref().zip(Processor::named(processor));
    let library = library.and_then(|(library, processor)| check_library(library, processor, &present, &new));
    [check_processor(host.processor, processor, &new)].into_iter().chain(library).collect()
}

/// Reports only the worst finding: the help for each one mends those after it too.
fn check_processor(declared: Processor, name: &str, new: &[&Software]) -> CheckedRequirement {
    let observed = Processor::named(name);
    let row = |state, topic, wants: &str| CheckedRequirement::new(state, topic, Refusal::PROCESSOR, wants, name);

    let is_foreign = |software: &&Software| {
        processors(software).next().is_some() && processors(software).all(|processor| Some(processor) != observed)
    };
    let foreign: Vec<&Software> = new.iter().copied().filter(is_foreign).collect();
    if !foreign.is_empty() {
        let wanted: BTreeSet<&str> = foreign.iter().copied().flat_map(processors).map(Processor::as_str).collect();
        let topic = RequirementTopic::Programs { software: names(foreign), declared };
        return row(RequirementState::Fail, topic, &Vec::from_iter(wanted).join(" or "));
    }

    // Earlier releases locked software for the default processor.
    let uninspected = new.iter().copied().filter(|software| software.contents.is_none());
    if !observed.is_some_and(Processor::is_default) && uninspected.clone().next().is_some() {
        let topic = RequirementTopic::Inspected { software: names(uninspected), declared };
        return row(RequirementState::Warn, topic, "a lock that names processors");
    }

    match observed {
        Some(observed) if observed != declared => {
            row(RequirementState::Warn, RequirementTopic::DeclaredProcessor, declared.as_str())
        }
        Some(_) => row(RequirementState::Pass, RequirementTopic::DeclaredProcessor, declared.as_str()),
        None => row(RequirementState::Pass, RequirementTopic::DeclaredProcessor, "any"),
    }
}

/// `None` if no software is known to need glibc.
fn check_library(
    library: &CLibrary,
    processor: Processor,
    present: &[&Software],
    new: &[&Software],
) -> Option<CheckedRequirement> {
    let (has, glibc) = match library {
        CLibrary::Glibc(version) => (format!("glibc {version}"), Some(version)),
        CLibrary::Musl => ("musl".to_owned(), None),
    };
    // `None` is less than any version.
    let needs_more = |software: &&Software| needed_glibc(software, processor) > glibc;
    let unmet: Vec<&Software> = new.iter().copied().filter(needs_more).collect();
    let (state, judged) = if unmet.is_empty() {
        (RequirementState::Pass, present.iter().chain(new).copied().filter(|one| !needs_more(one)).collect())
    } else {
        (RequirementState::Fail, unmet.clone())
    };
    let newest = judged.into_iter().filter_map(|software| needed_glibc(software, processor)).max()?;
    let topic = RequirementTopic::Glibc(names(unmet));
    Some(CheckedRequirement::new(state, topic, Refusal::GLIBC, &format!("{newest} or later"), &has))
}

/// The processors that software has programs for; none if it runs on any, or if the lock does not say.
fn processors(software: &Software) -> impl Iterator<Item = Processor> {
    software.contents.iter().flat_map(|contents| contents.programs.keys().copied())
}

fn needed_glibc(software: &Software, processor: Processor) -> Option<&Version> {
    software.contents.as_ref()?.programs.get(&processor)?.as_ref()
}

fn names<'a>(software: impl IntoIterator<Item = &'a Software>) -> NewSoftware {
    let name = |software: &Software| (software.folder.clone(), (software.module.clone(), software.version.clone()));
    software.into_iter().map(name).collect()
}
