//! Flags that several commands share. The doc comments are the help texts.

use super::format::{PlainFormat, ReportFile};
use crate::render::{DiffStyle, Format};
use clap::{Args, ValueEnum};
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Flags of both programs.
#[derive(Debug, Clone, Args)]
pub struct CommonFlags {
    /// The cluster's file.
    #[arg(short, long, value_name = "FILE", default_value = "cluster.kdl", global = true)]
    pub file: PathBuf,
    /// The folder of modules; by default `modules` beside the file.
    #[arg(long, value_name = "DIR", global = true)]
    pub modules: Option<PathBuf>,
    /// Print no colours, even on a terminal. `NO_COLOR` does the same.
    #[arg(long, global = true)]
    pub no_color: bool,
    /// Show every file, step, instance and action, and log more to standard error; -vvv logs everything.
    #[arg(short, long, action = clap::ArgAction::Count, global = true)]
    pub verbose: u8,
}

/// Chooses a snapshot instead of the hosts.
#[derive(Debug, Clone, Args)]
pub struct ObservedFlag {
    /// Use a snapshot of `esplan observe`; no host is contacted.
    #[arg(long, value_name = "FILE")]
    pub observed: Option<PathBuf>,
}

/// Chooses a part of the platform.
#[derive(Debug, Clone, Args)]
pub struct Selection {
    /// A role, a service, a host, role@host, zone:NAME, or `all`, which is the default.
    #[arg(value_name = "TARGET")]
    pub targets: Vec<String>,
    /// The same as TARGET; can be given several times.
    #[arg(long, value_name = "TARGET")]
    pub only: Vec<String>,
}

impl Selection {
    /// The targets in both spellings.
    pub fn all_targets(&self) -> Vec<String> {
        [self.targets.as_slice(), &self.only].concat()
    }
}

/// Flags that shape a plan.
#[derive(Debug, Clone, Args)]
pub struct PlanFlags {
    /// Only this role, service, host, role@host or zone:NAME; can be given several times.
    #[arg(long, value_name = "TARGET")]
    pub only: Vec<String>,
    /// Leave out this dead host; its instances count as down. Can be given several times.
    #[arg(long, value_name = "HOST")]
    pub without: Vec<String>,
    /// Waive this refusal; the reason is recorded. Can be given several times.
    #[arg(long, value_name = "NAME=REASON")]
    pub waive: Vec<String>,
    /// How much of each file's diff to show.
    #[arg(long, value_enum, default_value_t = DiffAmount::Short)]
    pub diff: DiffAmount,
    /// Compare software by content, not by manifest.
    #[arg(long)]
    pub verify: bool,
    /// Plan from a snapshot of `esplan observe`; no host is contacted.
    #[arg(long, value_name = "FILE")]
    pub observed: Option<PathBuf>,
}

/// How much of each file's diff to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum DiffAmount {
    /// Full unified diffs, in the full form of a plan.
    Full,
    /// The changed lines of a small change; with -v the first lines of each diff.
    Short,
    /// File names only.
    None,
}

/// How a plan is applied.
#[derive(Debug, Clone, Args)]
pub struct RunFlags {
    /// Apply without confirmation.
    #[arg(long, short = 'y')]
    pub yes: bool,
    /// Change only the canary of each role.
    #[arg(long)]
    pub canary_only: bool,
    /// Wait this long for a host that another run has locked, e.g. 10m. For a scheduled job it is always at least 10m.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "0s")]
    pub lock_timeout: Duration,
    /// Also write a report to this file. Its extension chooses the format: .xml (JUnit) is the run, with a case for each
    /// host and gate; .md, .html, .json and .txt are the plan. Can be given several times.
    #[arg(long, value_name = "FILE", value_parser = ReportFile::parse)]
    pub report: Vec<ReportFile>,
    /// The same as --report FILE.xml, for a file of any name.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Print only problems and the outcome. Without --yes, also print the plan to confirm.
    #[arg(long, short)]
    pub quiet: bool,
    /// How to report progress. `json` prints one object per line on standard output, and the text for people on
    /// standard error.
    #[arg(long, value_enum, default_value_t)]
    pub format: PlainFormat,
}

impl RunFlags {
    /// The files of `--report` and `--junit`.
    pub fn reports(&self) -> Vec<ReportFile> {
        let junit = self.junit.clone().map(|path| ReportFile { path, format: Format::Junit });
        self.report.iter().cloned().chain(junit).collect()
    }
}

/// Flags of the commands that act on instances.
#[derive(Debug, Clone, Args)]
pub struct CommandFlags {
    /// Leave out this dead host; its instances count as down. Can be given several times.
    #[arg(long, value_name = "HOST")]
    pub without: Vec<String>,
    /// Waive this refusal; the reason is recorded. Can be given several times.
    #[arg(long, value_name = "NAME=REASON")]
    pub waive: Vec<String>,
    /// How the command is applied.
    #[command(flatten)]
    pub run: RunFlags,
}

/// Which instances a command acts on, and how.
#[derive(Debug, Clone, Args)]
pub struct Targets {
    /// A role, a service, a host, role@host, zone:NAME, or `all`.
    #[arg(value_name = "TARGET", required = true)]
    pub targets: Vec<String>,
    /// How the command is applied.
    #[command(flatten)]
    pub how: CommandFlags,
}

/// Which instances to roll back, and how.
#[derive(Debug, Clone, Args)]
pub struct Rollback {
    /// A role, or role@host; by default the instances that the newest run changed.
    #[arg(value_name = "ROLE")]
    pub roles: Vec<String>,
    /// How the command is applied.
    #[command(flatten)]
    pub how: CommandFlags,
}

/// Which instances to stop, why, and how.
#[derive(Debug, Clone, Args)]
pub struct Stop {
    /// Why they are stopped; `esplan` and `esplan status` show it. By default the command line.
    #[arg(long, value_name = "TEXT")]
    pub why: Option<String>,
    /// The instances.
    #[command(flatten)]
    pub targets: Targets,
}

/// How to destroy a platform.
#[derive(Debug, Clone, Args)]
pub struct Destroy {
    /// The cluster's name, which confirms the destruction; without it esapply asks for the name.
    #[arg(long, value_name = "NAME")]
    pub confirm: Option<String>,
    /// Also delete data and logs. They can't be restored. Folders that es_cluster did not make stay.
    #[arg(long)]
    pub purge_data: bool,
    /// Leave out this dead host; everything stays there. Can be given several times.
    #[arg(long, value_name = "HOST")]
    pub without: Vec<String>,
    /// Waive this refusal; the reason is recorded. Can be given several times.
    #[arg(long, value_name = "NAME=REASON")]
    pub waive: Vec<String>,
    /// How the command is applied.
    #[command(flatten)]
    pub run: RunFlags,
}

/// Reads a size as in `cluster.kdl`, above zero.
pub(super) fn rate(text: &str) -> Result<u64, String> {
    let text = text.strip_suffix("/s").unwrap_or(text);
    crate::config::size(text).filter(|size| *size > 0).ok_or_else(|| "expected a size, e.g. 500k or 10m".to_owned())
}

/// Reads a duration as in `cluster.kdl`.
pub(super) fn duration(text: &str) -> Result<Duration, String> {
    let millis = crate::config::duration(text).ok_or_else(|| "expected a duration, e.g. 30s or 10m".to_owned())?;
    Ok(Duration::from_millis(millis))
}

/// A time, or a duration before now.
pub(super) fn since(text: &str) -> Result<SystemTime, String> {
    let time = duration(text).ok().map(ago).or_else(|| humantime::parse_rfc3339(text).ok());
    time.ok_or_else(|| "expected a duration or a time in UTC, e.g. 10m, 2d, 2026-01-31T18:00:00Z".to_owned())
}

pub(super) fn ago(age: Duration) -> SystemTime {
    SystemTime::now().checked_sub(age).unwrap_or(UNIX_EPOCH).max(UNIX_EPOCH)
}

impl From<DiffAmount> for DiffStyle {
    fn from(amount: DiffAmount) -> Self {
        match amount {
            DiffAmount::Full => Self::Full,
            DiffAmount::Short => Self::Short,
            DiffAmount::None => Self::None,
        }
    }
}
