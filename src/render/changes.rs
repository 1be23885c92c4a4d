//! The differences of a plan as text.

use super::change_groups::change_groups;
use super::change_line::ChangeLine;
use super::style::{Tone, wrapped};
use super::text_writer::{DiffStyle, TextWriter};
use super::words;
use crate::inventory::{printable, visible};
use crate::plan::Plan;

/// Lines of a short diff.
const SHORT: usize = 12;

/// The differences that several hosts or instances have in common.
#[derive(Debug)]
pub(super) struct ChangeBlock {
    /// Their names: `coord@node[1-3]`.
    pub(super) head: String,
    /// Differences are indented by two columns, lines of their diffs by six.
    pub(super) lines: Vec<String>,
}

/// All differences in blocks.
pub(super) fn blocks(plan: &Plan, writer: &TextWriter) -> Vec<ChangeBlock> {
    let groups = change_groups(plan, |change| lines(&change, writer)).into_iter();
    groups.map(|(subject, lines)| ChangeBlock { head: subject.name(), lines }).collect()
}

/// All differences.
pub(super) fn section(plan: &Plan, writer: &TextWriter) -> String {
    let mut text = String::new();
    for ChangeBlock { head, lines } in blocks(plan, writer) {
        text.push_str(&writer.paint(Tone::Strong, &head));
        text.push('\n');
        for line in lines {
            text.push_str(&line);
            text.push('\n');
        }
    }
    text
}

/// A difference with its diffs.
fn lines(change: &ChangeLine<'_>, writer: &TextWriter) -> Vec<String> {
    let sign = writer.paint(Tone::of_sign(change.sign), &change.sign.to_string());
    let text = wrapped(&printable(&change.text, usize::MAX), 4, 6, writer.width);
    let mut lines = vec![format!("  {sign} {text}")];
    lines.extend(change.diffs.iter().flat_map(|diff| diff_lines(*diff, writer)));
    lines
}

/// The hunks of a diff, as many as the writer shows.
fn diff_lines(diff: Option<&str>, writer: &TextWriter) -> Vec<String> {
    let Some(diff) = diff else {
        return vec![format!("      {}", writer.paint(Tone::Quiet, "(its content is not shown)"))];
    };
    let painted = |line: &str| format!("      {}", writer.paint(tone_of_diff_line(line), &visible(line)));
    let hunks = || diff.lines().skip_while(|line| !line.starts_with("@@"));
    match writer.diff {
        DiffStyle::None => Vec::new(),
        DiffStyle::Full => hunks().map(painted).collect(),
        DiffStyle::Short => {
            let mut lines: Vec<String> = hunks().take(SHORT).map(painted).collect();
            let more = hunks().count().saturating_sub(SHORT);
            if more > 0 {
                let more = format!("... {}, shown by --diff full", words::count(more, "more line"));
                lines.push(format!("      {}", writer.paint(Tone::Quiet, &more)));
            }
            lines
        }
    }
}

fn tone_of_diff_line(line: &str) -> Tone {
    match line.chars().next() {
        Some('+') => Tone::Added,
        Some('-') => Tone::Removed,
        _ => Tone::Quiet,
    }
}
