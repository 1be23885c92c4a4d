//! What the operator sees of a run, whatever its command: the plan, the question, the progress and the exit code.

use super::claim::{claim, run_name};
use super::error::CliError;
use super::events;
use super::exit::Exit;
use super::flags::RunFlags;
use super::format::{self, PlainFormat};
use super::signals::cancel_on_signals;
use super::terminal::Terminal;
use crate::apply::{ApplyOptions, ApplyOutcome, Cancel, Event, RunEnd};
use crate::inventory::visible;
use crate::plan::{Outcome, Plan, Refusal, Warning};
use crate::progress::{self, BriefLines, Eta, ProgressStyle, RunReport};
use crate::render::{Detail, Format};
use std::io::Write;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// Steps that run at the same time, where the plan allows it.
const PARALLEL_STEPS: usize = 50;

/// Events that may wait for their reader.
const EVENTS: usize = 1024;

/// How long the report of a run may take after its last event.
const REPORT_WITHIN: Duration = Duration::from_secs(10);

/// The run of one plan, on a terminal.
pub(super) struct RunView<'a> {
    pub(super) plan: &'a Plan,
    pub(super) flags: &'a RunFlags,
    pub(super) terminal: &'a Terminal,
}

impl RunView<'_> {
    /// Prints the text of the plan: with `--quiet` only when it has to be confirmed, with JSON on standard error.
    pub(super) fn show(&self, text: &str) {
        // Without the plan a refusal would have no reason.
        let silent = self.flags.quiet && self.flags.yes && self.plan.outcome() != Outcome::Refused;
        if silent {
            // No later plan repeats the first two, and after the last one a leaked password still works.
            let important = [Warning::UNDECLARED_HOST, Warning::KNOWN_SECRETS, Warning::OLD_LOGINS];
            for warning in self.plan.warnings.iter().filter(|one| important.contains(&one.name.as_str())) {
                self.terminal.complain(&format!("warning: {} ({})\n", visible(&warning.message), warning.name));
            }
        }
        match self.flags.format {
            PlainFormat::Text if silent => {}
            PlainFormat::Text => self.terminal.print(text),
            PlainFormat::Json => {
                self.terminal.print(&events::planned(self.plan));
                if !silent {
                    self.terminal.complain(text);
                }
            }
        }
    }

    /// Starts the executor, shows its progress on standard error, and listens to signals.
    pub(super) async fn run(
        &self,
        eta: Option<Eta>,
        execute: impl AsyncFnOnce(ApplyOptions, mpsc::Sender<Event>, Cancel) -> ApplyOutcome,
    ) -> ApplyOutcome {
        let cancel = Cancel::new();
        let listener = tokio::spawn(cancel_on_signals(cancel.clone()));
        let (events, receiver) = mpsc::channel(EVENTS);
        let progress = self.show_progress(receiver, eta);
        let claim = claim();
        let run = run_name(&claim);
        let options = ApplyOptions {
            parallel: PARALLEL_STEPS,
            lock_within: self.flags.lock_timeout,
            ..ApplyOptions::new(claim, run, false)
        };
        let outcome = execute(options, events, cancel).await;
        // The events have ended, so this task ends too. Its panic must not hide the outcome.
        let report = tokio::time::timeout(REPORT_WITHIN, progress).await.ok().and_then(Result::ok);
        listener.abort();
        let report = report.and_then(|report| report.junit(self.plan.cluster.as_str()));
        for file in self.flags.reports().iter().filter(|file| file.format == Format::Junit) {
            if let Some(Err(error)) = report.as_ref().map(|report| format::write(&file.path, report)) {
                // The exit code tells how the run ended, also when its report can't be written.
                self.terminal.complain(&error.render(self.terminal.colour_of_stderr()));
            }
        }
        outcome
    }

    /// Shows events in a task of its own until the run has ended.
    fn show_progress(&self, events: mpsc::Receiver<Event>, eta: Option<Eta>) -> JoinHandle<RunReport> {
        let style = match (self.flags.quiet, self.terminal.is_live()) {
            (true, _) => ProgressStyle::Quiet,
            (false, true) => ProgressStyle::Terminal,
            (false, false) => ProgressStyle::Plain,
        };
        let json = self.flags.format == PlainFormat::Json;
        let brief = (self.terminal.detail() == Detail::Brief).then(|| BriefLines::new(self.plan));
        tokio::spawn(async move {
            let (mut stderr, mut stdout) = (std::io::stderr(), std::io::stdout());
            let json: Option<&mut (dyn Write + Send)> = if json { Some(&mut stdout) } else { None };
            progress::run(events, style, &mut stderr, json, eta, brief).await
        })
    }
}

/// Keeps the messages of a command true when it plans again: "nothing was changed" then holds only for its last plan.
#[derive(Debug, Default)]
pub(super) struct Replanning {
    /// Whether an earlier plan of the command was begun. A step that is not done may have changed something, too.
    has_begun: bool,
}

impl Replanning {
    const PARTLY_APPLIED: &str = "the new plan was not applied, but any changes of the plan before it stay";

    /// Adds a note to the executor's last line, if that says that nothing was changed.
    pub(super) fn run_ended(&mut self, outcome: &ApplyOutcome, terminal: &Terminal) {
        if !matches!(outcome.end, RunEnd::Refused { .. } | RunEnd::Locked { .. } | RunEnd::Unreachable { .. }) {
            self.has_begun = true;
        } else if self.has_begun {
            terminal.complain(&format!("note: {}\n", Self::PARTLY_APPLIED));
        }
    }

    /// Corrects an error that says that nothing was changed.
    pub(super) fn amend(&self, mut error: CliError) -> CliError {
        if self.has_begun
            && let CliError::Plain { message, .. } = &mut error
        {
            *message = message.replace("nothing was changed", Self::PARTLY_APPLIED);
        }
        error
    }
}

/// Whether there is something to apply; an error when the plan can't be applied.
pub(super) fn has_steps(plan: &Plan) -> Result<bool, CliError> {
    match plan.outcome() {
        Outcome::Nothing => Ok(false),
        Outcome::Changes => Ok(!plan.steps.is_empty()),
        Outcome::Refused => Err(refused(plan)),
        Outcome::Unobserved => Err(CliError::with_help(
            "a host could not be observed; nothing was changed",
            "make it reachable, or plan without it: --without HOST",
        )
        .exiting(Exit::Unobserved)),
    }
}

fn refused(plan: &Plan) -> CliError {
    let mut names: Vec<&str> = Vec::new();
    for refusal in plan.standing_refusals() {
        if !names.contains(&refusal.name.as_str()) {
            names.push(refusal.name.as_str());
        }
    }
    let help = if plan.standing_refusals().all(Refusal::can_be_waived) {
        "follow the help of each refusal above, or waive it with --waive NAME=\"reason\""
    } else {
        "follow the help of each refusal above"
    };
    CliError::with_help(format!("refused: {}; nothing was changed", names.join(", ")), help).exiting(Exit::Refused)
}

/// Asks whether to apply the plan.
pub(super) fn confirm(plan: &Plan, terminal: &Terminal) -> Result<(), CliError> {
    let question = if plan.steps.iter().any(|step| step.no_return && step.phase.is_some()) {
        "\nThis plan has a point of no return: after it, the previous version can't run again. \
         Type 'yes' to apply the plan: "
    } else if plan.deletes_data() {
        "\nThis plan has a point of no return: it deletes data. Type 'yes' to apply the plan: "
    } else {
        "\nType 'yes' to apply this plan: "
    };
    match terminal.ask(question) {
        Some(true) => Ok(()),
        Some(false) => Err(CliError::new("not confirmed; nothing was changed")),
        None => Err(CliError::with_help(
            "no terminal to confirm on; nothing was changed",
            "pass --yes to apply without confirmation",
        )),
    }
}

pub(super) fn exit_of(outcome: &ApplyOutcome) -> Exit {
    match outcome.exit_code() {
        0 => Exit::Done,
        3 => Exit::Unobserved,
        4 => Exit::Unhealthy,
        5 => Exit::Stale,
        6 => Exit::Locked,
        7 => Exit::Refused,
        130 => Exit::Interrupted,
        _ => Exit::Error,
    }
}

#[cfg(test)]
mod tests {
    use super::{ApplyOutcome, Exit, Replanning, RunEnd, Terminal, refused};
    use crate::plan::rehearsal;
    use crate::plan::tests::world::{example_roles, platform_of};

    #[test]
    fn the_refusal_of_a_second_plan_does_not_deny_the_changes_of_the_first() {
        let plan = rehearsal(&platform_of(&example_roles()));
        let mut replanning = Replanning::default();
        assert!(replanning.amend(refused(&plan)).render(false).contains("nothing was changed"));
        let stale = ApplyOutcome::new(RunEnd::Stale { why: "node2 was rebooted".to_owned() }, 3, 9);
        replanning.run_ended(&stale, &Terminal::new(true, 0));
        let error = replanning.amend(refused(&plan));
        assert_eq!(error.exit(), Exit::Refused);
        assert!(error.render(false).contains("changes of the plan before it stay"), "{error:?}");
    }
}
