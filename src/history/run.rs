//! A run, assembled from its journals on the hosts.

use super::{Header, Journal, JournalEntry, Recorded};
use crate::model::HostName;
use crate::plan::ActionKind;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// An earlier run, or one that still goes on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastRun {
    /// Its name.
    pub run: String,
    /// The plan, and who applied it when; `None` when no journal has a readable header.
    pub header: Option<Header>,
    /// How it ended; `None` when it was lost or still goes on.
    pub outcome: Option<Recorded>,
    /// The hosts that have a journal of it.
    pub hosts: Vec<HostName>,
    /// Its steps, in the order in which they began; empty when only the ends of its journals were read.
    pub steps: Vec<PastStep>,
    /// Waves that had fewer instances than planned: when, and why.
    pub splits: Vec<(Duration, String)>,
    /// What could not be read of its journals, each with its host.
    pub problems: Vec<String>,
}

/// One step of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastStep {
    /// Its id in the plan.
    pub step: String,
    /// Its actions, in the order in which they began.
    pub entries: Vec<JournalEntry>,
}

impl PastStep {
    /// When it began.
    pub fn at(&self) -> Duration {
        self.entries.iter().map(|entry| entry.at).min().unwrap_or_default()
    }

    /// From the beginning of its first action to the end of its last one; `None` when an action has no end.
    pub fn took(&self) -> Option<Duration> {
        let ends = self.entries.iter().map(|entry| entry.took.map(|took| entry.at.saturating_add(took)));
        let end = ends.collect::<Option<Vec<Duration>>>()?.into_iter().max()?;
        Some(end.saturating_sub(self.at()))
    }

    /// The action that failed.
    pub fn failed(&self) -> Option<&JournalEntry> {
        self.entries.iter().find(|entry| entry.failed.is_some())
    }
}

/// Assembles runs from journals, the newest first. If hosts disagree about a run, the first one by name counts, and the
/// others are listed as problems.
pub fn runs(journals: Vec<Journal>) -> Vec<PastRun> {
    let mut by_run: BTreeMap<String, Vec<Journal>> = BTreeMap::new();
    for journal in journals {
        by_run.entry(journal.run.clone()).or_default().push(journal);
    }
    let mut all: Vec<PastRun> = by_run.into_iter().map(|(run, journals)| assembled(run, journals)).collect();
    // The name of a run begins with its date.
    all.reverse();
    all
}

fn assembled(run: String, mut journals: Vec<Journal>) -> PastRun {
    journals.sort_by(|a, b| a.host.cmp(&b.host));
    let mut past = PastRun {
        run,
        header: None,
        outcome: None,
        hosts: journals.iter().map(|journal| journal.host.clone()).collect(),
        steps: Vec::new(),
        splits: Vec::new(),
        problems: Vec::new(),
    };
    let mut steps: BTreeMap<String, Vec<JournalEntry>> = BTreeMap::new();
    for journal in journals {
        let host = &journal.host;
        past.problems.extend(journal.problems.iter().map(|problem| format!("{host}: {problem}")));
        match (&past.header, journal.header) {
            (None, header) => past.header = header,
            (Some(known), Some(header)) if *known != header => {
                past.problems.push(format!("{host}: its first line names another run"));
            }
            _ => {}
        }
        match (&past.outcome, journal.outcome) {
            (None, outcome) => past.outcome = outcome,
            (Some(known), Some(outcome)) if known.end != outcome.end => {
                past.problems.push(format!("{host}: it records another end, {}", outcome.end));
            }
            _ => {}
        }
        past.splits.extend(journal.splits);
        for entry in journal.entries {
            steps.entry(entry.step.clone()).or_default().push(entry);
        }
    }
    past.steps = steps
        .into_iter()
        .map(|(step, mut entries)| {
            entries.sort_by_key(|entry| entry.at);
            PastStep { step, entries }
        })
        .collect();
    past.splits.sort();
    past.steps.sort_by(|a, b| (a.at(), &a.step).cmp(&(b.at(), &b.step)));
    past
}

impl PastRun {
    /// The names of instances that the run switched to a new generation, or had begun to switch. An instance that was
    /// held in the same step went back and is left out.
    pub fn switched(&self) -> BTreeSet<String> {
        let mut switched = BTreeSet::new();
        for step in &self.steps {
            let subjects_of = |action: ActionKind| {
                step.entries.iter().filter(move |entry| entry.kind() == Some(action)).map(|entry| &entry.subject)
            };
            let rolled_back: BTreeSet<&String> = subjects_of(ActionKind::Hold).collect();
            switched.extend(subjects_of(ActionKind::Switch).filter(|subject| !rolled_back.contains(*subject)).cloned());
        }
        switched
    }

    /// The slowest actions, without soaks, whose time is declared.
    pub fn slowest(&self, most: usize) -> Vec<&JournalEntry> {
        let entries = self.steps.iter().flat_map(|step| &step.entries);
        let mut waits: Vec<&JournalEntry> =
            entries.filter(|entry| entry.took.is_some() && entry.kind() != Some(ActionKind::Soak)).collect();
        waits.sort_by(|a, b| b.took.cmp(&a.took).then_with(|| (&a.subject, &a.action).cmp(&(&b.subject, &b.action))));
        waits.truncate(most);
        waits
    }
}
