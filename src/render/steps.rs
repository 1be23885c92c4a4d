//! The steps of a plan as text: staged steps first, then each entry with its actions, notes and reason.

use super::staged_steps::staged_lines;
use super::step_group::StepGroup;
use super::step_groups::step_groups;
use super::style::{Tone, wrapped};
use super::text_writer::TextWriter;
use crate::inventory::printable;
use crate::plan::Plan;
use std::fmt::Write as _;

/// All steps.
pub(super) fn section(plan: &Plan, writer: &TextWriter) -> String {
    if plan.steps.is_empty() {
        return String::new();
    }
    let mut text = staged(plan, writer);
    let mut current_phase = None;
    for (index, group) in step_groups(plan).iter().enumerate() {
        let phase = group.service.zip(group.phase);
        if let Some((service, name)) = phase.filter(|_| phase != current_phase) {
            let line = format!("phase \"{name}\" of {service}");
            _ = writeln!(text, "    {}", writer.paint(Tone::Strong, &line));
        }
        current_phase = phase;
        let number = format!("{:>3}", index + 1);
        let head = wrapped(&group.head, 4, 6, writer.width);
        _ = writeln!(text, "{} {}", writer.paint(Tone::Quiet, &number), writer.paint(Tone::Strong, &head));
        let no_return = group.points_of_no_return().into_iter().map(|meaning| format!("POINT OF NO RETURN: {meaning}"));
        for line in details(group).into_iter().chain(no_return) {
            _ = writeln!(text, "      {}", wrapped(&printable(&line, usize::MAX), 6, 8, writer.width));
        }
    }
    if plan.heartbeats.as_ref().is_some_and(|gates| gates.at_end) {
        text.push_str("    the run ends when new heartbeats have arrived\n");
    }
    text
}

fn staged(plan: &Plan, writer: &TextWriter) -> String {
    let lines = staged_lines(plan);
    if lines.is_empty() {
        return String::new();
    }
    let mut text = format!("    {}\n", writer.paint(Tone::Strong, "staged before anything is disturbed"));
    for line in lines {
        _ = writeln!(text, "      {}", wrapped(&printable(&line, usize::MAX), 6, 8, writer.width));
    }
    text
}

/// The actions, notes and reason of an entry.
pub(super) fn details(group: &StepGroup<'_>) -> Vec<String> {
    let actions = Some(group.actions.join(", ")).filter(|actions| !actions.is_empty());
    let zones = group.zones.iter().map(|zone| format!("{}: {}", zone.name, zone.instances));
    let notes = zones.chain(group.notes.iter().cloned());
    actions.into_iter().chain(notes).chain(group.reason.clone()).collect()
}
