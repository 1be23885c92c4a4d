//! Lines and counts as text or JSON, and what is said about an answer.

use super::store::{MESSAGE, StoredLine, ValueCount};
use crate::cli::error::CliError;
use crate::cli::exit::Exit;
use crate::cli::format::PlainFormat;
use crate::cli::terminal::Terminal;
use crate::host::Masker;
use crate::inventory::{printable, visible, visible_json};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::{self, Write as _};
use std::time::{Duration, UNIX_EPOCH};

/// The last millisecond of the year 9999.
const LATEST: u64 = 253_402_300_799_999;
/// Longest name of a host or a source, in characters.
const NAME: usize = 100;

pub(super) struct LineOutput<'a> {
    terminal: &'a Terminal,
    format: PlainFormat,
    masker: Masker,
    /// The reasons that were given for missing lines.
    gaps: BTreeSet<String>,
}

impl<'a> LineOutput<'a> {
    pub(super) const fn new(terminal: &'a Terminal, format: PlainFormat, masker: Masker) -> Self {
        Self { terminal, format, masker, gaps: BTreeSet::new() }
    }

    /// Every row has the time and the origin, so that other programs can filter rows. `is_match` is for `--around`.
    pub(super) fn line(&self, line: &StoredLine, is_match: Option<bool>) -> String {
        let mut document = self.masker.masked_json(Value::Object(line.document.clone()));
        let time = time_of(line.time);
        if self.format == PlainFormat::Json {
            document["time"] = time.into();
            document["id"] = line.id.as_str().into();
            if let Some(is_match) = is_match {
                document["match"] = is_match.into();
            }
            return visible_json(&document) + "\n";
        }
        let [host, source] = ["host", "source"].map(|name| printable(&text_of(&document[name]), NAME));
        let mark = is_match.map_or("", |is_match| if is_match { "> " } else { "  " });
        let mut text = String::new();
        for row in (text_of(&document["message"]) + "\n").lines() {
            _ = writeln!(text, "{mark}{time} {host} {source}  {}", visible(row));
        }
        text
    }

    pub(super) fn counts(&self, counts: &[ValueCount]) -> Vec<String> {
        let width = counts.iter().map(|row| row.count.to_string().len()).max().unwrap_or_default();
        let shown = |row: &ValueCount| {
            let row = ValueCount { value: self.masker.masked_json(row.value.clone()), count: row.count };
            match self.format {
                PlainFormat::Json => visible_json(&json!(row)) + "\n",
                PlainFormat::Text => format!("{:width$}  {}\n", row.count, printable(&text_of(&row.value), usize::MAX)),
            }
        };
        counts.iter().map(shown).collect()
    }

    pub(super) fn say(&self, text: &str) {
        let mut text = text.to_owned();
        self.masker.mask(&mut text);
        self.terminal.complain(&(printable(&text, MESSAGE) + "\n"));
    }

    /// Says each reason once.
    pub(super) fn note_gaps(&mut self, gaps: impl IntoIterator<Item = String>) {
        for gap in gaps {
            if !self.gaps.contains(&gap) {
                self.say(&format!("warning: the answer is partial: {gap}"));
                self.gaps.insert(gap);
            }
        }
    }

    pub(super) fn exit(&self) -> Exit {
        if self.gaps.is_empty() { Exit::Done } else { Exit::Unobserved }
    }
}

/// Prints rows; `false` if their reader has gone.
pub(super) fn print(rows: impl IntoIterator<Item = String>) -> Result<bool, CliError> {
    let mut out = io::BufWriter::new(io::stdout().lock());
    match rows.into_iter().try_for_each(|row| out.write_all(row.as_bytes())).and_then(|()| out.flush()) {
        Ok(()) => Ok(true),
        Err(cause) if cause.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(cause) => Err(CliError::new(format!("the output can't be written: {cause}"))),
    }
}

pub(super) fn time_of(millis: i64) -> String {
    let millis = u64::try_from(millis).unwrap_or_default().min(LATEST);
    humantime::format_rfc3339_millis(UNIX_EPOCH + Duration::from_millis(millis)).to_string()
}

/// A sender can put any value into a document.
fn text_of(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => "-".to_owned(),
        other => other.to_string(),
    }
}
