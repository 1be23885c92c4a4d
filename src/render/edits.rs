//! The operator's edits since the last apply, as lines of a plan.

use super::style::{Tone, wrapped};
use super::text_writer::{Detail, TextWriter};
use super::{fold, words};
use crate::diff::{Edit, LastApply};
use crate::inventory::printable;
use crate::model::HostName;
use crate::plan::PlanReport;
use indexmap::IndexMap;
use std::fmt::Write as _;

/// Longest node or value in the short form, in characters.
const LONGEST: usize = 300;

/// Most edits in the short form.
const SHOWN: usize = 20;

/// The edits under a heading; empty if the files are those of the last apply, or if there was none.
pub(super) fn section(report: &PlanReport, writer: &TextWriter) -> String {
    let Some(LastApply { applied, edits }) = &report.last_apply else { return String::new() };
    let since = format!("since {} applied at {}", printable(&applied.by, LONGEST), printable(&applied.at, LONGEST));
    let Some(edits) = edits else {
        return format!("the files have changed {since}; the earlier ones could not be read\n");
    };
    let is_brief = writer.detail == Detail::Brief;
    let mut lines = node_lines(&edits.nodes, if is_brief { LONGEST } else { usize::MAX });
    if is_brief && lines.len() > SHOWN {
        let more = words::count(lines.len() - SHOWN, "more edit");
        lines.truncate(SHOWN);
        lines.push(('~', format!("{more}, shown by -v")));
    }
    lines.extend((!edits.files.is_empty()).then(|| ('~', files_line(&edits.files))));
    if lines.is_empty() {
        return String::new();
    }
    let mut text = format!("{}\n", writer.paint(Tone::Strong, &format!("edited {since}")));
    for (sign, line) in lines {
        let sign = writer.paint(Tone::of_sign(sign), &sign.to_string());
        _ = writeln!(text, "  {sign} {}", wrapped(&line, 4, 6, writer.width));
    }
    text
}

/// `roles > store: heap "1g" -> "2g"`. The same edit of several hosts is one line.
fn node_lines(edits: &[Edit], longest: usize) -> Vec<(char, String)> {
    let mut groups: IndexMap<(char, &[String], String), Vec<HostName>> = IndexMap::new();
    for Edit { place, name, before, after } in edits {
        let shown = |rest: &str| printable(&format!("{name}{rest}"), longest);
        let (sign, text) = match (before, after) {
            (Some(before), Some(after)) => {
                ('~', format!("{} -> {}", shown(before), printable(after.trim_start_matches([' ', '=']), longest)))
            }
            (Some(before), None) => ('-', shown(before)),
            (None, after) => ('+', shown(after.as_deref().unwrap_or_default())),
        };
        let host = match place.as_slice() {
            [section, name] if section == "hosts" => HostName::new(name).ok(),
            _ => None,
        };
        let around = place.split_at(place.len() - usize::from(host.is_some())).0;
        groups.entry((sign, around, text)).or_default().extend(host);
    }
    let line = |((sign, around, text), hosts): ((char, &[String], String), Vec<HostName>)| {
        let hosts = (!hosts.is_empty()).then(|| fold::hosts(&hosts));
        let place: Vec<String> = around.iter().map(|node| printable(node, longest)).chain(hosts).collect();
        (sign, if place.is_empty() { text } else { format!("{}: {text}", place.join(" > ")) })
    };
    groups.into_iter().map(line).collect()
}

/// `cluster.lock, 12 files in cluster.modules`.
fn files_line(paths: &[String]) -> String {
    let mut folders: IndexMap<&str, Vec<&str>> = IndexMap::new();
    for path in paths {
        folders.entry(path.split('/').next().unwrap_or(path)).or_default().push(path);
    }
    let named = folders.iter().map(|(folder, paths)| match paths.as_slice() {
        [one] => printable(one, LONGEST),
        several => format!("{} in {}", words::count(several.len(), "file"), printable(folder, LONGEST)),
    });
    named.collect::<Vec<_>>().join(", ")
}
