//! The full form of a plan as text: the headline, the edits, the differences, the steps in order, the notes and refusals.

use super::headline::{effects, headline, refusals};
use super::style::{Tone, wrapped};
use super::text_writer::{TextOptions, TextWriter};
use super::{changes, edits, notes, steps};
use crate::plan::{Plan, PlanReport};
use std::fmt::Write as _;

/// The plan with its report.
pub fn text(plan: &Plan, report: &PlanReport, options: &TextOptions) -> String {
    let writer = TextWriter::new(options);
    let title = wrapped(&headline(plan), 0, 4, writer.width);
    let mut sections = vec![
        format!("{}\n", writer.paint(Tone::Strong, &title)),
        edits::section(report, &writer),
        changes::section(plan, &writer),
        steps::section(plan, &writer),
        notes::section(plan, report, &writer),
    ];
    if !plan.steps.is_empty() || !plan.refusals.is_empty() {
        sections.push(format!("{}\n", last_line(plan, &writer)));
    }
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

/// Repeats the effects: after a long plan the headline is out of sight.
fn last_line(plan: &Plan, writer: &TextWriter) -> String {
    let mut line = format!("{} {}", writer.paint(Tone::Strong, "Plan:"), effects(plan));
    if let Some(refusals) = refusals(plan) {
        _ = write!(line, "; {}, so it can't be applied", writer.paint(Tone::Bad, &refusals));
    }
    line
}
