//! The short form of a plan: what a reviewer must decide. That is the operator's edits, what follows from them on the hosts,
//! what restarts in which order, and what can't be undone. `text.rs` has the form with every file, step and gate.

mod blocked;
mod changes;
mod notes;
mod reasons;
mod steps;

pub use blocked::way_out;
pub(super) use notes::refusal_lines;

use super::headline::{effects, headline};
use super::style::{Tone, wrapped};
use super::text_writer::{TextOptions, TextWriter};
use super::{ShownPlan, edits};
use crate::plan::Plan;
use indexmap::IndexSet;

/// The plan with its report.
pub(super) fn text(shown: &ShownPlan<'_>, options: &TextOptions) -> String {
    let (plan, writer) = (shown.plan, TextWriter::new(options));
    if let Some(text) = blocked::text(shown, &writer) {
        return text;
    }
    let title = wrapped(&headline(plan), 0, 4, writer.width);
    let mut sections = vec![
        format!("{}\n", writer.paint(Tone::Strong, &title)),
        edits::section(shown.report, &writer),
        changes::section(shown, &writer),
        steps::section(shown, &writer),
        notes::section(shown, &writer),
    ];
    if !plan.steps.is_empty() || !plan.refusals.is_empty() {
        sections.push(format!("{} {}\n", writer.paint(Tone::Strong, "Plan:"), verdict(plan, &writer)));
    }
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

fn verdict(plan: &Plan, writer: &TextWriter) -> String {
    if plan.applyable() {
        return format!("{}; -v shows every file, step and gate", effects(plan));
    }
    let names: IndexSet<&str> = plan.standing_refusals().map(|refusal| refusal.name.as_str()).collect();
    let refused = writer.paint(Tone::Bad, &format!("refused ({})", Vec::from_iter(names).join(", ")));
    format!("{}; {refused}: follow the help above, then run the same command", effects(plan))
}
