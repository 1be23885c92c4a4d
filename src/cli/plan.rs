//! `esplan` without a command: shows the plan, and writes it to files.

use super::args::Esplan;
use super::current_runs;
use super::error::CliError;
use super::exit::Exit;
use super::flags::DiffAmount;
use super::format::{self, ReportFile};
use super::load;
use super::planning::{self, Demands, Planned};
use super::saved;
use super::terminal::Terminal;
use crate::plan::{Outcome, Plan};
use crate::render::{self, Detail, Format, RolePlaces, ShownPlan, TextOptions};

/// Plans, prints the plan, and writes the reports that were asked for.
pub(crate) async fn show(args: &Esplan, terminal: &Terminal) -> Result<Exit, CliError> {
    let planned =
        planning::make(&args.common, &args.plan, Demands::default(), terminal).await.inspect_err(|error| {
            // Mistakes in the file become annotations too, besides the text on standard error.
            if let (Format::Github, CliError::Diagnostics(mistakes)) = (args.format, error) {
                terminal.print(&render::findings::github(mistakes, &[]));
            }
        })?;
    current_runs::tell(&planned.inventory, terminal);
    let places = match args.format {
        Format::Github => load::places(&args.common)?,
        _ => RolePlaces::new(),
    };
    terminal.print(&rendered(args.format, &planned, &places, &text_options(args.plan.diff, terminal)));
    write_reports(&args.report, &planned, &places)?;
    if let Some(path) = &args.out {
        saved::write(path, &planned, args.not_after)?;
    }
    Ok(match planned.plan.outcome() {
        Outcome::Refused => Exit::Refused,
        Outcome::Unobserved => Exit::Unobserved,
        Outcome::Changes if args.detailed_exitcode => Exit::Changes,
        Outcome::Nothing if args.detailed_exitcode && !planned.report.failed_changes.is_empty() => Exit::Unhealthy,
        Outcome::Nothing if args.detailed_exitcode && planned.plan.may_lack_steps() => Exit::Unobserved,
        Outcome::Changes | Outcome::Nothing => Exit::Done,
    })
}

/// Writes the plan to files, each in its full form.
pub(crate) fn write_reports(reports: &[ReportFile], planned: &Planned, places: &RolePlaces) -> Result<(), CliError> {
    let text = |report: &ReportFile| rendered(report.format, planned, places, &TextOptions::default());
    reports.iter().try_for_each(|report| format::write(&report.path, &text(report)))
}

/// The plan as text for a terminal.
pub(crate) fn text(planned: &Planned, diff: DiffAmount, terminal: &Terminal) -> String {
    rendered(Format::Text, planned, &RolePlaces::new(), &text_options(diff, terminal))
}

/// The plan in a format, with the lines below it that are not part of the plan: how long it takes, and its digest.
fn rendered(format: Format, planned: &Planned, places: &RolePlaces, options: &TextOptions) -> String {
    let Planned { plan, report, platform, .. } = planned;
    let durations = &planned.inventory.durations;
    let text = render::plan(format, &ShownPlan { plan, report, platform, durations, places }, options);
    // The last line of a refused plan names the cause.
    if format == Format::Text && options.detail == Detail::Brief && !plan.applyable() {
        return text;
    }
    let time = match format {
        Format::Text => render::takes_text(plan, durations, options),
        Format::Markdown => render::takes(plan, durations).map_or_default(|time| format!("\n_Time: {time}_\n")),
        _ => String::new(),
    };
    text + &time + &digest_line(format, plan)
}

/// The digest, by which two people know that they talk about the same plan. JSON has it inside.
fn digest_line(format: Format, plan: &Plan) -> String {
    match format {
        _ if plan.steps.is_empty() => String::new(),
        Format::Text => format!("plan sha256:{}\n", plan.digest()),
        Format::Markdown => format!("\nplan `sha256:{}`\n", plan.digest()),
        _ => String::new(),
    }
}

fn text_options(diff: DiffAmount, terminal: &Terminal) -> TextOptions {
    let detail = if diff == DiffAmount::Full { Detail::Full } else { terminal.detail() };
    TextOptions { detail, diff: diff.into(), width: terminal.width(), colour: terminal.colour() }
}
