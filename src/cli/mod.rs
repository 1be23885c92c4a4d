//! The two programs: they parse the command line, run the stages, and choose the exit code. Only this folder reads the
//! environment.

mod adopt;
mod apply;
pub mod args;
mod built_in;
mod claim;
mod client;
mod command_groups;
mod commands;
mod current_runs;
mod description;
mod destroy;
mod diff;
mod edits;
pub mod error;
mod events;
mod examples;
pub mod exit;
mod failed_change;
pub mod files;
mod firewall;
pub mod flags;
mod fmt;
pub mod format;
mod gates;
mod history;
mod host_locks;
mod import;
mod init;
mod job;
mod job_choice;
mod job_rounds;
mod jobs;
mod journals;
mod last_switched;
mod lines;
mod load;
mod lock;
mod lock_progress;
mod lock_warnings;
mod log_merge;
mod logs;
mod lost_lock;
mod maintain;
mod manual;
mod metrics;
mod module_tests;
mod module_updates;
mod modules;
mod observe;
mod parse;
mod past_durations;
mod pinned_modules;
mod plan;
mod planning;
mod private_files;
mod readings;
mod recover;
mod restore;
mod run_view;
mod saved;
mod sealed_file;
mod secret_commands;
mod secret_stores;
mod secrets;
mod selection;
mod shell;
mod signals;
mod signers;
mod terminal;
mod tool;
mod tool_choice;
mod tool_streams;
mod try_source;
mod validate;
mod world;

pub use parse::parse;

use args::{Esapply, EsapplyCommand, Esplan, EsplanCommand};
use clap::error::ErrorKind;
use error::CliError;
use exit::Exit;
use include_dir::Dir;
use std::future::Future;
use std::io::Write as _;
use terminal::Terminal;

/// Runs `esplan` on the program's arguments, with what the program has embedded: the folders `modules` and `docs`, and
/// the commit that it was built from.
pub fn esplan(modules: &'static Dir<'static>, docs: &Dir<'static>, commit: &str) -> Exit {
    built_in::provide(modules);
    let args = match parse::<Esplan>(std::env::args_os()) {
        Ok(args) => args,
        Err(report) => return show_usage(&report, commit),
    };
    let terminal = Terminal::new(args.common.no_color, args.common.verbose);
    run(&terminal, async {
        match &args.command {
            None => plan::show(&args, &terminal).await,
            Some(EsplanCommand::Validate { format, waive }) => {
                validate::validate(&args.common, waive, *format, &terminal)
            }
            Some(EsplanCommand::Init(flags)) => init::init(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Client(flags)) => client::client(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Metrics(flags)) => metrics::metrics(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Firewall(flags)) => firewall::firewall(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Lock(flags)) => lock::lock(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Recover(flags)) => recover::recover(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Secrets(flags)) => secret_commands::secrets(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Modules(flags)) => modules::modules(&args.common, flags, &terminal),
            Some(EsplanCommand::Gates { format, selection, without, waive }) => {
                gates::gates(&args.common, selection, without, waive, *format, &terminal).await
            }
            Some(EsplanCommand::History(flags)) => history::history(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Status { format, selection, snapshot }) => {
                commands::status(&args.common, selection, snapshot, *format, &terminal).await
            }
            Some(EsplanCommand::Logs(flags)) => logs::logs(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Lines(flags)) => lines::lines(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Try(flags)) => try_source::try_source(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Jobs(flags)) => jobs::jobs(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Explain { module }) => commands::explain(&args.common, module, &terminal),
            Some(EsplanCommand::Diff(files)) => diff::diff(&args.common, files, &terminal),
            Some(EsplanCommand::Completions { shell, program }) => Ok(shell::completions(*shell, *program, &terminal)),
            Some(EsplanCommand::Manual(flags)) => manual::manual(docs, flags, &terminal),
            Some(EsplanCommand::Man { out }) => shell::man(out, &terminal),
            Some(EsplanCommand::Adopt(flags)) => adopt::adopt(&args.common, flags, &terminal).await,
            Some(EsplanCommand::Import(flags)) => import::import(&args.common, flags, &terminal),
            Some(EsplanCommand::Fmt(flags)) => fmt::fmt(&args.common, flags, &terminal),
            Some(EsplanCommand::Graph { format }) => commands::graph(&args.common, *format, &terminal).await,
            Some(EsplanCommand::Observe { out, verify }) => {
                commands::observe(&args.common, out, *verify, &terminal).await
            }
        }
    })
}

/// Runs `esapply` on the program's arguments, with the folder `modules` and the commit that the program has embedded.
pub fn esapply(modules: &'static Dir<'static>, commit: &str) -> Exit {
    built_in::provide(modules);
    let args = match parse::<Esapply>(std::env::args_os()) {
        Ok(args) => args,
        Err(report) => return show_usage(&report, commit),
    };
    let terminal = Terminal::new(args.common.no_color, args.common.verbose);
    run(&terminal, async {
        match &args.command {
            Some(EsapplyCommand::Run(flags)) => job::run(&args.common, flags, &terminal).await,
            Some(EsapplyCommand::Tool(flags)) => tool::run(&args.common, flags, &terminal).await,
            Some(EsapplyCommand::Restore(flags)) => restore::run(&args.common, flags, &terminal).await,
            Some(EsapplyCommand::Maintain(flags)) => maintain::run(&args.common, flags, &terminal).await,
            _ => apply::converge(args, &terminal).await,
        }
    })
}

/// Prints clap's report: an error, or the text of `--help` or `--version`.
fn show_usage(report: &clap::Error, commit: &str) -> Exit {
    // A closed pipe is no error.
    let _ = match report.kind() {
        ErrorKind::DisplayVersion => writeln!(std::io::stdout(), "{} (commit {commit})", report.to_string().trim_end()),
        _ => report.print(),
    };
    if report.use_stderr() { Exit::Error } else { Exit::Done }
}

/// Runs a command, and prints its error.
fn run(terminal: &Terminal, command: impl Future<Output = Result<Exit, CliError>>) -> Exit {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let result = match runtime {
        Ok(runtime) => runtime.block_on(command),
        Err(cause) => Err(CliError::new(format!("can't start: {cause}"))),
    };
    result.unwrap_or_else(|error| {
        terminal.complain(&error.render(terminal.colour_of_stderr()));
        error.exit()
    })
}
