//! The journal of one run on one host. It may be cut off by a crash or a full disk, and any user of the host may have
//! changed it: lines that are not records are reported and ignored.

use super::{HeartbeatCount, JournalRecord};
use crate::inventory::printable;
use crate::model::{Digest, HostName};
use crate::plan::ActionKind;
use std::time::Duration;

/// Longest text in a record, in characters.
const TEXT: usize = 400;

/// Longest name of a step, subject or action, in characters.
const NAME: usize = 120;

/// Most waivers of one run.
const WAIVERS: usize = 50;

/// A journal as a host has sent it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JournalText {
    /// The run, which is the name of its file.
    pub run: String,
    /// Its lines; a request for the ends gets only the first and the last one.
    pub lines: Vec<String>,
    /// Whether these are all lines.
    pub complete: bool,
}

/// A journal of one run on one host. All text in it is safe to print.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Journal {
    /// The run.
    pub run: String,
    /// The host.
    pub host: HostName,
    /// Its first line.
    pub header: Option<Header>,
    /// The actions, in the order in which they began.
    pub entries: Vec<JournalEntry>,
    /// Waves that had fewer instances than planned: when, and why.
    pub splits: Vec<(Duration, String)>,
    /// Its last line.
    pub outcome: Option<Recorded>,
    /// Lines that could not be read.
    pub problems: Vec<String>,
}

/// The first record: the plan, and who applied it when.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Header {
    /// The cluster.
    pub cluster: String,
    /// The plan's digest.
    pub plan: Digest,
    /// `user@machine pid N`.
    pub who: String,
    /// The command.
    pub why: String,
    /// When, RFC 3339.
    pub since: String,
    /// Waived refusals with the reasons.
    pub waived: Vec<(String, String)>,
}

/// One action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JournalEntry {
    /// The step that it belongs to.
    pub step: String,
    /// A host, an instance or a service.
    pub subject: String,
    /// The name of the action.
    pub action: String,
    /// When it began, from the beginning of the run.
    pub at: Duration,
    /// How long it took; `None` without a recorded end.
    pub took: Option<Duration>,
    /// Why it failed.
    pub failed: Option<String>,
}

impl JournalEntry {
    /// Its kind, if this release knows it.
    pub fn kind(&self) -> Option<ActionKind> {
        ActionKind::named(&self.action)
    }
}

/// How a run ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recorded {
    /// `done`, `failed`, `interrupted`, …
    pub end: String,
    /// The exit code.
    pub exit: u8,
    /// Steps that were done.
    pub done: usize,
    /// Steps of the plan.
    pub steps: usize,
    /// How long it took.
    pub took: Duration,
    /// Its heartbeats, if the platform has a flow.
    pub heartbeats: Option<HeartbeatCount>,
}

impl Journal {
    /// Reads a journal. This never fails: mistakes are in `problems`.
    pub fn read(host: &HostName, text: &JournalText) -> Self {
        let mut journal = Self {
            run: printable(&text.run, NAME),
            host: host.clone(),
            header: None,
            entries: Vec::new(),
            splits: Vec::new(),
            outcome: None,
            problems: Vec::new(),
        };
        let (mut bad_lines, mut first_problem) = (0_usize, None);
        let last = text.lines.len().saturating_sub(1);
        for (index, line) in text.lines.iter().enumerate() {
            match serde_json::from_str::<JournalRecord>(line) {
                Ok(record) => journal.add(record),
                Err(_) if line.trim().is_empty() => {}
                Err(error) => {
                    bad_lines += 1;
                    let which = match index {
                        0 => "the first line".to_owned(),
                        _ if index == last => "the last line".to_owned(),
                        _ => format!("line {}", index + 1),
                    };
                    // The line number of the parser is always 1.
                    let why = error.to_string();
                    let why = why.split(" at line ").next().unwrap_or_default();
                    let what = if error.is_eof() {
                        "is cut off".to_owned()
                    } else {
                        format!("is not a record: {}", printable(why, NAME))
                    };
                    first_problem.get_or_insert(format!("{which} {what}"));
                }
            }
        }
        journal.problems.extend(first_problem.map(|first| match bad_lines {
            1 => first,
            more => format!("{first} (and {} more)", more - 1),
        }));
        if journal.header.is_none() && journal.problems.is_empty() {
            journal.problems.push("it does not name its run".to_owned());
        }
        journal
    }

    fn add(&mut self, record: JournalRecord) {
        match record {
            JournalRecord::Run { cluster, plan, steps: _, who, why, since, waived } => {
                let waived = waived.into_iter().take(WAIVERS);
                self.header = Some(Header {
                    cluster: cluster.to_string(),
                    plan,
                    who: printable(&who, TEXT),
                    why: printable(&why, TEXT),
                    since: printable(&since, NAME),
                    waived: waived.map(|(name, why)| (name.to_string(), printable(&why, TEXT))).collect(),
                });
            }
            JournalRecord::Begin { at, step, subject, action } => self.entries.push(JournalEntry {
                step: printable(&step.0, NAME),
                subject: printable(&subject, NAME),
                action: printable(&action, NAME),
                at: Duration::from_millis(at),
                took: None,
                failed: None,
            }),
            JournalRecord::End { at, step, subject, action, took, failed } => {
                let (step, subject, action) =
                    (printable(&step.0, NAME), printable(&subject, NAME), printable(&action, NAME));
                let took = Duration::from_millis(took);
                let same = |entry: &&mut JournalEntry| {
                    entry.took.is_none() && entry.step == step && entry.subject == subject && entry.action == action
                };
                let failed = failed.map(|why| printable(&why, TEXT));
                if let Some(entry) = self.entries.iter_mut().rev().find(same) {
                    (entry.took, entry.failed) = (Some(took), failed);
                } else {
                    let at = Duration::from_millis(at).saturating_sub(took);
                    self.entries.push(JournalEntry { step, subject, action, at, took: Some(took), failed });
                }
            }
            JournalRecord::Split { at, why, .. } => {
                self.splits.push((Duration::from_millis(at), printable(&why, TEXT)));
            }
            JournalRecord::Outcome { at, end, exit, done, steps, heartbeats } => {
                let (end, took) = (printable(&end, NAME), Duration::from_millis(at));
                self.outcome = Some(Recorded { end, exit, done, steps, took, heartbeats });
            }
        }
    }
}
