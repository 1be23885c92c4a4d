//! What the program of a module's section `try` prints, and its form for people.

use crate::inventory::printable;
use crate::render::{Detail, count};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The short form has so many documents, rows of a message, and characters of a row.
const DOCUMENTS: usize = 5;
const ROWS: usize = 4;
const CHARACTERS: usize = 400;

#[derive(Deserialize, Serialize)]
pub(super) struct TryReport {
    /// Where the lines are from.
    #[serde(skip_serializing)]
    origin: String,
    #[serde(skip_serializing)]
    pub(super) hints: Vec<String>,
    counts: TryCounts,
    documents: Vec<TriedDocument>,
}

#[derive(Deserialize, Serialize)]
struct TryCounts {
    lines: usize,
    dropped: usize,
    documents: usize,
    with_time: usize,
    with_level: usize,
    with_fields: usize,
    unmatched: usize,
}

#[derive(Deserialize, Serialize)]
struct TriedDocument {
    time: Option<String>,
    level: Option<String>,
    fields: Map<String, Value>,
    message: String,
}

impl TryReport {
    pub(super) fn text(&self, detail: Detail) -> String {
        let (documents, rows, characters) = match detail {
            Detail::Brief => (DOCUMENTS, ROWS, CHARACTERS),
            Detail::Full => (usize::MAX, usize::MAX, usize::MAX),
        };
        let mut text = format!("{}\n\n", printable(&self.origin, characters));
        for place in self.examples(documents) {
            text += &self.documents[place].text(rows, characters);
        }
        let TryCounts { lines, dropped, documents: all, with_time, with_level, with_fields, unmatched } = self.counts;
        let more = if all > documents { "; --verbose shows all" } else { "" };
        _ = writeln!(text, "{}, {dropped} dropped, {}{more}", count(lines, "line"), count(all, "document"));
        _ = write!(text, "{with_time} with a time, {with_level} with a level, {with_fields} with fields, ");
        _ = writeln!(text, "{unmatched} did not match");
        text
    }

    /// The last document of each kind, so that a rare failure is seen; then the last ones.
    fn examples(&self, most: usize) -> BTreeSet<usize> {
        let kind = |one: &TriedDocument| (one.time.is_some(), !one.fields.is_empty(), one.level.is_some());
        let last_of_kind: BTreeMap<_, _> = self.documents.iter().map(kind).zip(0..).collect();
        let mut places = BTreeSet::new();
        for place in last_of_kind.into_values().chain((0..self.documents.len()).rev()) {
            if places.len() < most {
                places.insert(place);
            }
        }
        places
    }
}

impl TriedDocument {
    fn text(&self, rows: usize, characters: usize) -> String {
        let mut text = String::new();
        for row in self.message.lines().take(rows) {
            _ = writeln!(text, "{}", printable(row, characters));
        }
        if let more @ 1.. = self.message.lines().skip(rows).count() {
            _ = writeln!(text, "… and {}", count(more, "more line"));
        }
        let pairs: Vec<String> = self.fields.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let fields = (!pairs.is_empty()).then(|| pairs.join(" "));
        for (name, value) in [("time", &self.time), ("level", &self.level), ("fields", &fields)] {
            _ = writeln!(text, "  {name:6}  {}", printable(value.as_deref().unwrap_or("-"), characters));
        }
        text + "\n"
    }
}
