//! The command lines of both programs, with all their commands. The doc comments are the help texts.

use super::flags::{CommonFlags, Destroy, ObservedFlag, PlanFlags, Rollback, RunFlags, Selection, Stop, Targets, rate};
use super::format::{Findings, PlainFormat, ReportFile};
use super::saved::NotAfter;
use super::{
    adopt, client, diff, examples, fmt, history, import, init, job, jobs, lock, maintain, manual, modules, recover,
};
use crate::render::{Format, GraphFormat};
use clap::{Parser, Subcommand, ValueEnum};
use std::path::PathBuf;

/// Shows what differs between the hosts and cluster.kdl, and the plan that would change it. Never changes a host.
#[derive(Debug, Parser)]
#[command(name = "esplan", version)]
#[command(after_help = "\
Exit codes: 0 nothing to do (or shown), 1 error, 2 there are changes or an instance is not ready (with \
--detailed-exitcode), 3 a host or a setting could not be observed, 4 unhealthy (status), a gate does not hold (gates) or \
only a failed change is left (with --detailed-exitcode), 7 refused by a safety rule.

Examples:
  esplan                               show the differences and the plan
  esplan --detailed-exitcode           also exit with 2 if there are changes, for a pipeline
  esplan --report plan.md --report plan.xml --out plan.json
                                       also write a comment, a test report and the plan to files
  esplan -v                            show every file, step and gate
  esplan --only node1 --diff full      plan one host, and show full diffs
  esplan status                        show the state of every instance
  esplan manual problems               what to do when something does not work")]
pub struct Esplan {
    /// Flags of both programs.
    #[command(flatten)]
    pub common: CommonFlags,
    /// Flags of the plan.
    #[command(flatten)]
    pub plan: PlanFlags,
    /// Exit with 2 when there are changes or an instance is not ready, and with 4 when only a failed change is left.
    #[arg(long)]
    pub detailed_exitcode: bool,
    /// How to print the plan.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub format: Format,
    /// Also write the plan to this file. Its extension chooses the format: .md, .html, .xml (JUnit), .json, .txt. Can
    /// be given several times.
    #[arg(long, value_name = "FILE", value_parser = ReportFile::parse)]
    pub report: Vec<ReportFile>,
    /// Also save the plan to this file, for `esapply FILE`.
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// Until when the saved plan can be applied: a duration from now or a time, e.g. 4h, 2026-01-31T18:00:00Z.
    #[arg(long, value_name = "WHEN", requires = "out", value_parser = NotAfter::parse)]
    pub not_after: Option<NotAfter>,
    /// Another command than the plan.
    #[command(subcommand)]
    pub command: Option<EsplanCommand>,
}

/// Commands of `esplan` besides planning.
#[derive(Debug, Subcommand)]
pub enum EsplanCommand {
    /// Check the cluster's file and the modules; no host is contacted.
    #[command(after_help = examples::VALIDATE)]
    Validate {
        /// How to print the findings.
        #[arg(long, value_enum, default_value_t)]
        format: Findings,
        /// Treat this refusal of a module as waived, as a plan would. Can be given several times.
        #[arg(long, value_name = "NAME=REASON")]
        waive: Vec<String>,
    },
    /// Write a first cluster.kdl and its lock.
    Init(init::InitFlags),
    /// Resolve and download artifacts, and write cluster.lock with the modules in use.
    Lock(lock::LockFlags),
    /// Write a working folder from what any host of a platform carries.
    Recover(recover::RecoverFlags),
    /// List the modules with their origin and tested versions, or copy one to change it.
    Modules(modules::ModulesFlags),
    /// List the secrets; seal them for the operators' keys, change a value, or add or remove an operator.
    Secrets(super::secret_commands::SecretsFlags),
    /// Show the state of every instance and service.
    #[command(after_help = examples::STATUS)]
    Status {
        /// How to print the state.
        #[arg(long, value_enum, default_value_t)]
        format: PlainFormat,
        /// The part of the platform.
        #[command(flatten)]
        selection: Selection,
        /// The snapshot to use.
        #[command(flatten)]
        snapshot: ObservedFlag,
    },
    /// Print the logs of instances, merged by time.
    Logs(super::logs::LogsFlags),
    /// Search, count or follow the log lines in the index.
    Lines(super::lines::LinesFlags),
    /// Show the documents that the lines of a source would become; no host is changed.
    Try(super::try_source::TryFlags),
    /// Write what a client of a service needs: addresses, the CA, and files with its login; no host is contacted.
    Client(client::ClientFlags),
    /// Write the targets of metrics and the rules of alerts as files; no host is contacted.
    Metrics(super::metrics::MetricsFlags),
    /// Print the ports of the hosts and their clients, as a table or as rules of a firewall; nothing is changed.
    Firewall(super::firewall::FirewallFlags),
    /// Show the scheduled jobs: last and next runs, where, and how they ended.
    Jobs(jobs::JobsFlags),
    /// Show which gates and safety rules would block a rollout now, and why.
    #[command(after_help = examples::GATES)]
    Gates {
        /// How to print the gates.
        #[arg(long, value_enum, default_value_t)]
        format: PlainFormat,
        /// The part of the platform.
        #[command(flatten)]
        selection: Selection,
        /// Leave out this dead host; its instances count as down. Can be given several times.
        #[arg(long, value_name = "HOST")]
        without: Vec<String>,
        /// Treat this refusal as waived, as a plan would. Can be given several times.
        #[arg(long, value_name = "NAME=REASON")]
        waive: Vec<String>,
    },
    /// Show earlier runs: what was applied, when, by whom, and how it ended; or the report of one run.
    History(history::HistoryArgs),
    /// Show the parameters, defaults and gates of a module.
    #[command(after_help = examples::EXPLAIN)]
    Explain {
        /// The module; or MODULE.RULE, as a refusal names it, for the file and line of that rule.
        module: String,
    },
    /// Show what an edit of the cluster's file would change; no host is contacted.
    Diff(diff::DiffArgs),
    /// Print a page of the manual, or the list of pages.
    #[command(after_help = examples::MANUAL)]
    Manual(manual::ManualFlags),
    /// Print completions for a shell.
    #[command(after_help = examples::COMPLETIONS)]
    Completions {
        /// The shell.
        #[arg(value_enum)]
        shell: CompletionShell,
        /// Only for this program; by default for both.
        #[arg(long, value_enum)]
        program: Option<Program>,
    },
    /// Write man pages of both programs.
    #[command(after_help = examples::MAN)]
    Man {
        /// The folder, e.g. ~/.local/share/man/man1
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Write a cluster.kdl from services that run already, from packages or by hand.
    Adopt(adopt::AdoptFlags),
    /// Write a cluster.kdl from the conf/*.list files of hand-made scripts.
    Import(import::ImportFlags),
    /// Format the cluster's file and the files that it includes; comments are kept.
    Fmt(fmt::FmtFlags),
    /// Show the order of roles and instances, with canaries and gates; no host is contacted.
    #[command(after_help = examples::GRAPH)]
    Graph {
        /// How to draw the order.
        #[arg(long, value_enum, default_value_t)]
        format: GraphFormat,
    },
    /// Observe all hosts and write a snapshot, to plan from it offline.
    #[command(after_help = examples::OBSERVE)]
    Observe {
        /// The snapshot.
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        /// Compare software by content, not by manifest.
        #[arg(long)]
        verify: bool,
    },
}

/// Changes the hosts until they match cluster.kdl: canary first, with health gates and rollback.
#[derive(Debug, Parser)]
#[command(name = "esapply", version)]
#[command(after_help = "\
Exit codes: 0 done or nothing to do, 1 error or not confirmed, 3 a host could not be observed, 4 a gate failed (stopped \
or rolled back) or a failed change is still held, 5 stale plan, 6 locked by another run, 7 refused by a safety rule, \
130 interrupted.

Examples:
  esapply                    show the plan, ask for confirmation, apply it
  esapply --canary-only      change only the canary of each role
  esapply restart node1      restart the instances of one host without changing them
  esapply stop ROLE@node1    stop one instance and keep it down
  esapply plan.json --yes    apply a saved plan exactly

The manual: esplan manual")]
pub struct Esapply {
    /// Flags of both programs.
    #[command(flatten)]
    pub common: CommonFlags,
    /// Flags of the plan.
    #[command(flatten)]
    pub plan: PlanFlags,
    /// A plan saved by `esplan --out`; applied exactly, or not at all.
    #[arg(value_name = "PLAN")]
    pub saved: Option<PathBuf>,
    /// How the plan is applied.
    #[command(flatten)]
    pub run: RunFlags,
    /// Send at most this much per second to all hosts together, e.g. 500k, 10m (powers of 1024).
    #[arg(long, value_name = "SIZE", value_parser = rate)]
    pub limit_rate: Option<u64>,
    /// Delete the data of a removed instance, or the old copy of moved data, e.g. kafka@node4. It can't be restored.
    #[arg(long, value_name = "ROLE@HOST")]
    pub purge: Vec<String>,
    /// Another command than applying a plan.
    #[command(subcommand)]
    pub command: Option<EsapplyCommand>,
}

/// Commands of `esapply` besides applying a plan.
#[derive(Debug, Subcommand)]
pub enum EsapplyCommand {
    /// Restart instances without changing them: services in order, canary first, with gates.
    #[command(after_help = examples::RESTART)]
    Restart(Targets),
    /// Make instances read their files again, where the module supports it; canary first, with gates.
    #[command(after_help = examples::RELOAD)]
    Reload(Targets),
    /// Stop instances and keep them down until they are started or released; services in reverse order.
    #[command(after_help = examples::STOP)]
    Stop(Stop),
    /// Start instances that were stopped or do not run, without changing them; services in order.
    #[command(after_help = examples::START)]
    Start(Targets),
    /// Remove the hold and change nothing else. Run `esplan` to see what esapply would then do.
    #[command(after_help = examples::RELEASE)]
    Release(Targets),
    /// Go back to the previous generation: canary first, with gates. It is held until cluster.kdl changes.
    #[command(after_help = examples::ROLLBACK)]
    Rollback(Rollback),
    /// Patch and reboot hosts: stop all instances of one, run a command, reboot it, start them; canary first, with gates.
    #[command(after_help = examples::MAINTAIN)]
    Maintain(maintain::MaintainFlags),
    /// Stop the whole platform and remove everything that es_cluster made on its hosts; data stays without --purge-data.
    #[command(after_help = examples::DESTROY)]
    Destroy(Destroy),
    /// Run a maintenance job of a module once.
    #[command(after_help = examples::RUN)]
    Run(job::JobFlags),
    /// Run one of the vendor's tools on a host of a service, with its addresses, TLS and login; or list the tools.
    #[command(after_help = examples::TOOL)]
    Tool(super::tool::ToolFlags),
    /// List the snapshots of a service, or restore indices from one and wait until they serve.
    #[command(after_help = examples::RESTORE)]
    Restore(super::restore::RestoreFlags),
}

/// The two programs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Program {
    /// Plans; never changes a host.
    Esplan,
    /// Applies.
    Esapply,
}

/// Shells with completions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum CompletionShell {
    /// GNU Bash 4.4 or newer.
    Bash,
    /// Zsh.
    Zsh,
    /// Fish.
    Fish,
}
