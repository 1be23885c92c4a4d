//! `esplan gates`: whether a rollout would pass now, and what would block it.

use super::current_runs;
use super::error::CliError;
use super::exit::Exit;
use super::flags::{CommonFlags, Selection};
use super::format::PlainFormat;
use super::load;
use super::observe;
use super::planning;
use super::selection;
use super::terminal::Terminal;
use crate::apply;
use crate::inventory::root_causes;
use crate::plan::{Outcome, PlanInput, rehearsal_on, requirement_checks};
use crate::render::{self, Detail, TextOptions};

/// Checks the gates and safety rules of a rollout that would restart everything.
pub(crate) async fn gates(
    common: &CommonFlags,
    selection: &Selection,
    without: &[String],
    waive: &[String],
    format: PlainFormat,
    terminal: &Terminal,
) -> Result<Exit, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    let mut options = selection::of_targets(selection, without, &platform)?;
    options.waivers = selection::waivers(waive)?;
    let connections = planning::connect(common, &platform)?;
    let inventory = observe::inventory(&platform, &connections, &options.without, false).await;
    current_runs::tell(&inventory, terminal);
    let rehearsal = rehearsal_on(&platform, &inventory, &options);
    let (answers, network) = tokio::join!(
        apply::gates(&platform, &inventory, &connections, &options),
        apply::try_network(&platform, &inventory, &connections, &options)
    );
    let gates = render::gates(&platform, &rehearsal, &answers).with_network(network);
    terminal.print(&match format {
        PlainFormat::Text => {
            let requirements =
                requirement_checks(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
            let (colour, width) = (terminal.colour(), terminal.width());
            match terminal.detail() {
                Detail::Full => gates.text(colour, width) + &render::needs(&requirements, colour),
                Detail::Brief => {
                    let options = TextOptions { width, colour, ..TextOptions::default() };
                    gates.brief(&platform, &root_causes(&platform, &inventory), &requirements, &options)
                }
            }
        }
        PlainFormat::Json => gates.json(),
    });
    Ok(match gates.outcome {
        Outcome::Refused => Exit::Refused,
        Outcome::Unobserved => Exit::Unobserved,
        Outcome::Changes | Outcome::Nothing if gates.passes => Exit::Done,
        Outcome::Changes | Outcome::Nothing => Exit::Unhealthy,
    })
}
