//! `esplan lines`: searches the log lines that the platform has stored.

mod fields;
mod follow;
mod output;
mod search;
mod store;
#[cfg(test)]
mod tests;

use super::error::CliError;
use super::exit::Exit;
use super::flags::{CommonFlags, since};
use super::format::PlainFormat;
use super::terminal::Terminal;
use super::{load, planning};
use crate::expr::QueryOutline;
use crate::host::Masker;
use clap::Args;
use clap::builder::RangedU64ValueParser;
use output::LineOutput;
use search::LineSearch;
use std::time::{SystemTime, UNIX_EPOCH};
use store::{LineRequest, LineStore};

/// How far back a search goes without `--since`, and how far with `--follow`, in milliseconds.
const USUAL_AGE: i64 = 3_600_000;
const FOLLOWED_AGE: i64 = 60_000;

/// Flags of `esplan lines`.
#[derive(Debug, Args)]
#[command(after_help = super::examples::LINES)]
pub struct LinesFlags {
    /// Words that a line must all have, `'"a phrase"'`, FIELD:VALUE, NOT, and `'(a OR b)'`. Without it: all lines.
    #[arg(value_name = "QUERY")]
    pub query: Vec<String>,
    /// Begin this long ago or at this time, e.g. 10m, 2d, 2026-01-31T18:00:00Z. By default 1h before the end, and 1m with
    /// --follow.
    #[arg(long, value_name = "WHEN", value_parser = since)]
    pub since: Option<SystemTime>,
    /// End this long ago, or before this time.
    #[arg(long, value_name = "WHEN", value_parser = since)]
    pub until: Option<SystemTime>,
    /// Keep printing lines as they arrive, until Ctrl-C.
    #[arg(long, conflicts_with_all = ["until", "count_by", "around", "limit"])]
    pub follow: bool,
    /// Count the lines for each value of this field.
    #[arg(long, value_name = "FIELD")]
    pub count_by: Option<String>,
    /// Print the newest match with so many lines of its file before and after it.
    #[arg(long, value_name = "N", conflicts_with_all = ["count_by", "limit"], value_parser = amount())]
    pub around: Option<usize>,
    /// Print at most so many of the newest lines, or of the most frequent values.
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = amount())]
    pub limit: usize,
    /// The form of the output; JSON has one object in each line.
    #[arg(long, value_enum, default_value_t)]
    pub format: PlainFormat,
}

/// These lines are all in memory at once.
fn amount() -> RangedU64ValueParser<usize> {
    (1..=100_000).into()
}

/// Prints what the flags ask for.
pub(crate) async fn lines(common: &CommonFlags, flags: &LinesFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let request = request_of(flags)?;
    let (platform, _) = load::declared(common, None).await?;
    let store = LineStore::of(&platform, planning::connect(common, &platform)?.prober(&platform))?;
    let masker = Masker::of(&platform.secrets);
    let search = LineSearch { store, output: LineOutput::new(terminal, flags.format, masker.clone()), request };
    run(search, flags).await.map_err(|error| error.masked(&masker))
}

fn request_of(flags: &LinesFlags) -> Result<LineRequest, CliError> {
    let millis =
        |time: SystemTime| i64::try_from(time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis()).unwrap_or(0);
    let end = millis(flags.until.unwrap_or_else(SystemTime::now));
    let since = flags.since.map_or(end - if flags.follow { FOLLOWED_AGE } else { USUAL_AGE }, millis);
    if flags.until.is_some() && since >= end {
        return Err(CliError::with_help("--since is not before --until", "write them as in --since 2h --until 1h"));
    }
    let query = flags.query.join(" ");
    if let Some(mistake) = QueryOutline::of(&query).mistake() {
        return Err(CliError::with_help(mistake.says, crate::inventory::visible(&mistake.help)));
    }
    Ok(LineRequest {
        query: Some(query).filter(|query| !query.trim().is_empty()),
        since: Some(since),
        until: flags.until.map(millis),
        by_arrival: flags.follow,
        field: flags.count_by.clone(),
        ..LineRequest::default()
    })
}

async fn run(mut search: LineSearch<'_>, flags: &LinesFlags) -> Result<Exit, CliError> {
    let found = search.begin().await?;
    if flags.follow {
        // The controller's clock may be ahead of the one that notes arrivals. Without an index every line is new.
        if flags.since.is_none() && (found.clock.is_some() || !found.has_index) {
            search.request.since = found.clock.map(|clock| clock.saturating_sub(FOLLOWED_AGE));
        }
        search.follow(found.has_index).await?;
    } else if !found.has_index {
        let help = "the first line makes one; `esplan status` shows whether lines arrive";
        return Err(CliError::with_help(search.no_index(), help).exiting(Exit::Unobserved));
    } else if flags.count_by.is_some() {
        search.counts(flags.limit, found.total).await?;
    } else if let Some(each_side) = flags.around {
        search.around(each_side, found.total).await?;
    } else {
        search.newest(flags.limit, found.total).await?;
    }
    Ok(search.output.exit())
}
