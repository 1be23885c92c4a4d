//! What instances require of their hosts, and what the hosts have, as a table.

use super::fold;
use super::style::{Style, Tone};
use super::text_writer::TextWriter;
use crate::inventory::printable;
use crate::plan::{RequirementCheck, RequirementState};
use std::fmt::Write as _;

/// Longest cell.
const LONGEST: usize = 40;

/// The table of all requirements.
pub fn needs(rows: &[RequirementCheck], colour: bool) -> String {
    if rows.is_empty() {
        return String::new();
    }
    format!("host requirements\n{}", table(rows.iter(), Style { colour }, usize::MAX))
}

/// The requirements that are not met, and how many others are.
pub(super) fn missing(rows: &[RequirementCheck], writer: &TextWriter) -> String {
    let unmet = || rows.iter().filter(|row| row.state != RequirementState::Pass);
    if unmet().next().is_none() {
        return String::new();
    }
    let passed = rows.len() - unmet().count();
    format!("host requirements: {passed} met; others:\n{}", table(unmet(), writer.style, writer.width))
}

fn table<'a>(rows: impl Iterator<Item = &'a RequirementCheck>, style: Style, max_width: usize) -> String {
    let rows: Vec<(RequirementState, [String; 4])> = rows
        .map(|row| {
            let cells = [&row.need, &row.wants, &row.has].map(|cell| printable(cell, LONGEST));
            let [need, wants, has] = cells;
            let note = if row.can_be_allowed { ", can be allowed" } else { "" };
            (row.state, [need, wants, format!("{has}{note}"), fold::hosts(&row.hosts)])
        })
        .collect();
    let width = |column: usize| rows.iter().map(|(_, cells)| cells[column].chars().count()).max().unwrap_or(0);
    let widths = [width(0), width(1), width(2)];
    let mut text = String::new();
    for (state, [need, wants, has, hosts]) in &rows {
        let tone = match state {
            RequirementState::Fail => Tone::Bad,
            RequirementState::Warn | RequirementState::Fixed => Tone::Changed,
            RequirementState::Unknown | RequirementState::Pass => Tone::Quiet,
        };
        let word = style.paint(tone, &format!("{:<7}", state.word()));
        let [first, second, third] = widths;
        let line = format!("  {word}  {need:<first$}  {wants:<second$}  {has:<third$}");
        // Hosts that don't fit go to the next line.
        let columns = 15 + first + second + third;
        _ = if columns > max_width {
            writeln!(text, "  {}  {need}\n      {wants}, {has}\n      {hosts}", word.trim_end())
        } else if columns + 4 + hosts.chars().count() > max_width {
            writeln!(text, "{}\n      {hosts}", line.trim_end())
        } else {
            writeln!(text, "{line}  {hosts}")
        };
    }
    text
}
