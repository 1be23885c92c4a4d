//! `esplan logs`: the logs of instances, merged by time.

use super::error::CliError;
use super::exit::Exit;
use super::flags::{CommonFlags, ago, since};
use super::log_merge::{LogEvent, LogMerge};
use super::terminal::Terminal;
use super::world::LiveConnections;
use super::{load, planning, selection};
use crate::desired::Instance;
use crate::host::{Connections as _, LogEntry, LogQuery, LogReader, LogStart};
use crate::inventory::{printable, visible};
use crate::model::HostName;
use clap::Args;
use futures::StreamExt as _;
use std::collections::BTreeMap;
use std::io::{self, BufWriter, Write};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Hosts that are connected at the same time.
const PARALLEL_HOSTS: usize = 64;
/// Pause between two rounds of `--follow`.
const PAUSE: Duration = Duration::from_millis(300);
/// How far back the output begins without `--since`, and how far with `--follow`.
const USUAL_AGE: Duration = Duration::from_hours(1);
const FOLLOWED_AGE: Duration = Duration::from_mins(1);
/// Longest message of a host, in characters.
const MESSAGE: usize = 600;

/// Flags of `esplan logs`.
#[derive(Debug, Args)]
#[command(after_help = super::examples::LOGS)]
pub struct LogsFlags {
    /// A role, a service, a host, role@host, zone:NAME, or all.
    #[arg(value_name = "TARGET", required = true)]
    pub targets: Vec<String>,
    /// Begin this long ago or at this time, e.g. 10m, 2d, 2026-01-31T18:00:00Z. By default 1h, and 1m with --follow.
    #[arg(long, value_name = "WHEN", value_parser = since)]
    pub since: Option<SystemTime>,
    /// Keep printing new entries, until Ctrl-C.
    #[arg(long)]
    pub follow: bool,
    /// Only entries that contain this text; it is no pattern. Can be given several times: one of them is enough.
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub grep: Vec<String>,
    /// Ignore the case of letters in --grep.
    #[arg(long, short, requires = "grep")]
    pub ignore_case: bool,
    /// Only errors, with their stack traces.
    #[arg(long)]
    pub errors: bool,
}

/// Prints the wanted entries of all hosts that can be read.
pub(crate) async fn logs(common: &CommonFlags, flags: &LogsFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    let instances = selection::instances(&flags.targets, &platform)?;
    let connections = planning::connect(common, &platform)?;
    let since = flags.since.unwrap_or_else(|| ago(if flags.follow { FOLLOWED_AGE } else { USUAL_AGE }));
    let millis = since.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    let query = LogQuery {
        since: LogStart::Time(u64::try_from(millis).unwrap_or(u64::MAX)),
        only_errors: flags.errors,
        texts: flags.grep.clone(),
        ignore_case: flags.ignore_case,
        follow: flags.follow,
    };
    let width = instances.iter().map(|instance| instance.id.to_string().len()).max().unwrap_or_default();
    let out = BufWriter::with_capacity(64 << 10, io::stdout());
    let mut printer = LogPrinter { terminal, out, width, has_printed: false, is_complete: true };
    let mut readers = Vec::new();
    for (host, reader) in start_searches(&instances, &connections, &query).await {
        match reader {
            Ok(reader) => readers.push((host, reader)),
            Err(why) => printer.warn(&format!("{host} is left out"), &why),
        }
    }
    match printer.print_rounds(LogMerge::new(readers), flags.follow).await {
        Err(cause) if cause.kind() != io::ErrorKind::BrokenPipe => {
            return Err(CliError::new(format!("the output can't be written: {cause}")));
        }
        Ok(()) if !printer.has_printed && printer.is_complete => {
            let since = humantime::format_rfc3339_seconds(since);
            terminal.complain(&format!("no entries since {since}; --since goes further back\n"));
        }
        _ => {}
    }
    Ok(if printer.is_complete { Exit::Done } else { Exit::Unobserved })
}

/// One search on each host, by the names of the hosts.
async fn start_searches(
    instances: &[&Instance],
    connections: &LiveConnections,
    query: &LogQuery,
) -> BTreeMap<HostName, Result<Box<dyn LogReader>, String>> {
    let mut by_host: BTreeMap<&HostName, Vec<&Instance>> = BTreeMap::new();
    for instance in instances {
        by_host.entry(&instance.id.host).or_default().push(instance);
    }
    let searches = by_host.into_iter().map(|(name, instances)| async move {
        let reader = match connections.host(name) {
            Some(host) => host.logs(&instances, query).await.map_err(|error| error.message),
            None => Err("there is no connection".to_owned()),
        };
        (name.clone(), reader)
    });
    futures::stream::iter(searches).buffer_unordered(PARALLEL_HOSTS).collect().await
}

struct LogPrinter<'a> {
    terminal: &'a Terminal,
    out: BufWriter<io::Stdout>,
    /// Columns of the longest name of an instance.
    width: usize,
    has_printed: bool,
    /// Every host and every file was read.
    is_complete: bool,
}

impl LogPrinter<'_> {
    async fn print_rounds(&mut self, mut merge: LogMerge, follow: bool) -> io::Result<()> {
        loop {
            while let Some(event) = merge.next().await {
                match event {
                    LogEvent::Entry(entry) => self.print(&entry)?,
                    LogEvent::Waits => self.out.flush()?,
                    LogEvent::Problem(instance, why) => self.warn(&instance.to_string(), &why),
                    LogEvent::Lost(host, why) => self.warn(&format!("{host} is left out from here on"), &why),
                }
            }
            self.out.flush()?;
            if !follow || !merge.begin_round() {
                return Ok(());
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Every line has the time and the instance, so that other programs can filter lines.
    fn print(&mut self, entry: &LogEntry) -> io::Result<()> {
        let time = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(entry.time));
        let (name, width) = (entry.instance.to_string(), self.width);
        self.has_printed = true;
        entry.text.lines().try_for_each(|line| writeln!(self.out, "{time} {name:width$}  {}", visible(line)))
    }

    fn warn(&mut self, subject: &str, why: &str) {
        self.is_complete = false;
        self.terminal.complain(&format!("warning: {subject}: {}\n", printable(why, MESSAGE)));
    }
}
