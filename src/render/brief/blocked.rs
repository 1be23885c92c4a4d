//! A plan that a root cause refuses. It was made without knowing a part of the platform, so its steps would only hide the
//! cause.

use super::notes::refusal_lines;
use crate::inventory::RootCause;
use crate::plan::{Plan, PlanReport};
use crate::render::headline::effects;
use crate::render::style::{Tone, wrapped};
use crate::render::text_writer::TextWriter;
use crate::render::{ShownPlan, causes, edits, words};
use indexmap::IndexSet;

/// `None` if no root cause refuses the plan.
pub(super) fn text(shown: &ShownPlan<'_>, writer: &TextWriter) -> Option<String> {
    let ShownPlan { plan, report, platform, .. } = *shown;
    let last_line = format!("{}: refused, because {}\n", plan.cluster, way_out(plan, report)?);
    let hosts = platform.hosts.keys().collect();
    let mut sections = vec![
        refusal_lines(&plan.refusals, &report.causes, &hosts, writer),
        edits::section(report, writer),
        format!("{}\n{}", wrapped(&left_out(plan), 0, 4, writer.width), writer.paint(Tone::Bad, &last_line)),
    ];
    sections.retain(|section| !section.is_empty());
    Some(sections.join("\n"))
}

/// The root causes that refuse a plan, and what to do next; `None` if there are none.
pub fn way_out(plan: &Plan, report: &PlanReport) -> Option<String> {
    let refuses = |cause: &&RootCause| plan.refusals.iter().any(|refusal| causes::leads_to(cause, refusal));
    let found: Vec<&RootCause> = report.causes.iter().filter(refuses).collect();
    let (summary, next) = (causes::summary(&found), causes::next_command(&found, causes::SAME_COMMAND));
    (!found.is_empty()).then(|| format!("{summary}; {next}"))
}

fn left_out(plan: &Plan) -> String {
    let steps = if plan.steps.is_empty() { "no step".to_owned() } else { effects(plan) };
    let names: IndexSet<&str> = plan.warnings.iter().map(|warning| warning.name.as_str()).collect();
    let warnings = match plan.warnings.len() {
        0 => String::new(),
        number => format!("; {} ({})", words::count(number, "warning"), Vec::from_iter(names).join(", ")),
    };
    format!("as far as known: {steps}{warnings}; -v shows all")
}
