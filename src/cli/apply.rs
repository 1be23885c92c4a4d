//! `esapply`: plans, shows the plan, asks for confirmation, applies.

use super::args::{Esapply, EsapplyCommand};
use super::claim::{claim, run_name};
use super::description;
use super::destroy;
use super::error::CliError;
use super::events;
use super::exit::Exit;
use super::flags::{CommandFlags, Destroy, Rollback, Targets};
use super::format::{self, PlainFormat};
use super::last_switched;
use super::plan;
use super::planning::{self, Demands, Planned};
use super::saved;
use super::selection;
use super::signals::cancel_on_signals;
use super::terminal::Terminal;
use super::world::LiveConnections;
use crate::apply::{ApplyOptions, ApplyOutcome, Cancel, Event, RunEnd, apply};
use crate::plan::{Outcome, Plan, Provenance, Refusal, Request};
use crate::progress::{self, ProgressStyle, RunReport};
use crate::render::{self, Format, RolePlaces, ShownPlan, TextOptions};
use std::io::Write;
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// Steps that run at the same time, where the plan allows it.
const PARALLEL_STEPS: usize = 50;

/// Events that may wait for their reader.
const EVENTS: usize = 1024;

/// How many plans one command makes when a host changes between its observation and its first step, such as a process
/// that was still ending. After that an operator has to look at the platform.
const MOST_PLANS: usize = 3;

/// How long the report of a run may take after its last event.
const REPORT_WITHIN: Duration = Duration::from_secs(10);

/// Runs `esapply`. With `--format json` the last line is the outcome, also when nothing was begun.
pub(crate) async fn converge(args: Esapply, terminal: &Terminal) -> Result<Exit, CliError> {
    let command = ApplyCommand::new(args);
    let json = command.args.run.format == PlainFormat::Json;
    let result = match command.checked(terminal).await {
        Ok(command) => command.plan_until_applied(terminal).await,
        Err(error) => Err(error),
    };
    // A run that began has printed its outcome as its last event.
    let outcome_printed = matches!(&result, Ok(CommandEnd::Applied(_)));
    let result = result.map(|(CommandEnd::Applied(exit) | CommandEnd::NothingToDo(exit))| exit);
    if json && !outcome_printed {
        terminal.print(&events::ended(&result));
    }
    result
}

/// How a command ended without an error.
#[derive(Debug, Clone, Copy)]
enum CommandEnd {
    /// There was nothing to apply.
    NothingToDo(Exit),
    /// A plan was applied, as far as it went.
    Applied(Exit),
}

/// A command with its flags, ready to plan.
struct ApplyCommand {
    args: Esapply,
    /// `None` for a run that only applies the differences.
    request: Option<Request>,
    /// The reason of `esapply stop --why`.
    hold_reason: Option<String>,
    /// The name in `esapply destroy --confirm`.
    confirmed_name: Option<String>,
    began: Instant,
}

impl ApplyCommand {
    /// Moves the flags of a subcommand to where those of `esapply` itself are.
    fn new(mut args: Esapply) -> Self {
        let (mut hold_reason, mut confirmed_name) = (None, None);
        let requested = match args.command.take() {
            None | Some(EsapplyCommand::Run(_)) => None,
            Some(EsapplyCommand::Restart(targets)) => Some((Request::Restart { since: 0 }, targets)),
            Some(EsapplyCommand::Reload(targets)) => Some((Request::Reload, targets)),
            Some(EsapplyCommand::Start(targets)) => Some((Request::Start, targets)),
            Some(EsapplyCommand::Release(targets)) => Some((Request::Release, targets)),
            Some(EsapplyCommand::Stop(stop)) => {
                hold_reason = stop.why;
                Some((Request::Stop, stop.targets))
            }
            Some(EsapplyCommand::Rollback(Rollback { roles: targets, how })) => {
                Some((Request::Rollback, Targets { targets, how }))
            }
            Some(EsapplyCommand::Destroy(Destroy { confirm, purge_data, without, waive, mut run })) => {
                // Only the cluster's name confirms it.
                run.yes = confirm.is_some();
                confirmed_name = confirm;
                let how = CommandFlags { without, waive, run };
                Some((Request::Destroy { purge_data }, Targets { targets: Vec::new(), how }))
            }
        };
        let request = requested.map(|(request, Targets { targets, how: CommandFlags { without, waive, run } })| {
            (args.plan.only, args.plan.without, args.plan.waive, args.run) = (targets, without, waive, run);
            request
        });
        Self { args, request, hold_reason, confirmed_name, began: Instant::now() }
    }

    /// Refuses flags that contradict each other. A rollback without targets gets those of the newest run.
    async fn checked(mut self, terminal: &Terminal) -> Result<Self, CliError> {
        let Esapply { common, plan, saved, run, purge, .. } = &mut self.args;
        if run.canary_only && matches!(self.request, Some(Request::Start | Request::Stop | Request::Release)) {
            return Err(CliError::with_help(
                "start, stop and release have no canary",
                "remove --canary-only, or name a single instance: ROLE@HOST",
            ));
        }
        if run.canary_only && matches!(self.request, Some(Request::Destroy { .. })) {
            return Err(CliError::with_help("destroy has no canary", "remove --canary-only"));
        }
        if self.request == Some(Request::Rollback) && plan.only.is_empty() {
            plan.only = last_switched::newest(common, &plan.without, terminal).await?;
        }
        if plan.observed.is_some() {
            return Err(CliError::with_help(
                "esapply can't apply a plan that was made from a snapshot",
                "remove --observed; esapply observes the hosts itself",
            ));
        }
        let selects = run.canary_only || !purge.is_empty() || !plan.only.is_empty() || !plan.without.is_empty();
        if saved.is_some() && (selects || !plan.waive.is_empty()) {
            return Err(CliError::with_help(
                "--only, --without, --waive, --purge and --canary-only can't change a saved plan",
                "remove these flags, or make a new plan: esplan --out FILE",
            ));
        }
        Ok(self)
    }

    /// Plans again when a host has changed since it was observed. A saved plan is applied exactly or not at all.
    async fn plan_until_applied(&self, terminal: &Terminal) -> Result<CommandEnd, CliError> {
        // With --canary-only a second plan would choose a second canary.
        let only_once = self.args.saved.is_some() || self.args.run.canary_only;
        let mut plans_left = if only_once { 1 } else { MOST_PLANS };
        loop {
            plans_left -= 1;
            let Some(outcome) = self.plan_and_apply(terminal).await? else {
                return Ok(CommandEnd::NothingToDo(Exit::Done));
            };
            match &outcome.end {
                RunEnd::Stale { why } if plans_left > 0 => terminal.complain(&format!("{why}: planning again\n")),
                _ => return Ok(CommandEnd::Applied(exit_of(&outcome))),
            }
        }
    }

    /// Makes or reads one plan, shows it, asks for confirmation, and applies it. `None` when there is nothing to do.
    async fn plan_and_apply(&self, terminal: &Terminal) -> Result<Option<ApplyOutcome>, CliError> {
        let args = &self.args;
        let saved = args.saved.as_deref().map(|path| saved::read(path).map(|saved| (path, saved))).transpose()?;
        let mut planned = planning::make(&args.common, &args.plan, self.demands()?, terminal).await?;
        let mut provenance = None;
        if let Some((path, saved)) = saved {
            saved::check_still_holds(path, &saved.plan, &planned)?;
            planned.plan = saved.plan;
            provenance = saved.made.map(|made| (path, made));
        }
        self.show(&planned, provenance.as_ref().map(|(_, made)| made), terminal);
        if let Some(path) = &args.run.junit {
            write_plan_report(path, &planned)?;
        }
        if !has_steps(&planned.plan)? {
            return Ok(None);
        }
        match self.request {
            Some(Request::Destroy { purge_data }) => {
                destroy::confirm(&planned.plan.cluster, purge_data, self.confirmed_name.as_deref(), terminal)?;
            }
            _ if !args.run.yes => confirm(&planned.plan, terminal)?,
            _ => {}
        }
        // The plan may have expired while esapply waited for the confirmation.
        if let Some((path, made)) = &provenance {
            saved::check_not_expired(path, made)?;
        }
        let connections = match planned.connections.take() {
            Some(connections) => connections,
            None => planning::connect(&args.common, &planned.platform)?,
        };
        description::add_host_keys(&mut planned.platform, &connections.host_keys());
        if let Some(per_second) = args.limit_rate {
            connections.limit(per_second);
        }
        Ok(Some(self.apply(&planned, &connections, terminal).await))
    }

    /// What the next plan has to do besides the differences. Instances that this command has restarted are left alone.
    fn demands(&self) -> Result<Demands, CliError> {
        let request = self.request.map(|request| match request {
            Request::Restart { .. } => Request::Restart { since: self.began.elapsed().as_secs() },
            other => other,
        });
        let purge = selection::purged(&self.args.purge)?;
        Ok(Demands { canary_only: self.args.run.canary_only, request, purge })
    }

    /// Prints the plan: with `--quiet` only when it has to be confirmed, with JSON on standard error.
    fn show(&self, planned: &Planned, provenance: Option<&Provenance>, terminal: &Terminal) {
        let run = &self.args.run;
        // Without the plan a refusal would have no reason.
        let silent = run.quiet && run.yes && planned.plan.outcome() != Outcome::Refused;
        let text = match self.request {
            Some(Request::Destroy { .. }) if planned.plan.outcome() == Outcome::Nothing => {
                destroy::nothing_to_do(planned)
            }
            _ => plan::text(planned, self.args.plan.diff, terminal) + &provenance.map(saved::about).unwrap_or_default(),
        };
        match run.format {
            PlainFormat::Text if silent => {}
            PlainFormat::Text => terminal.print(&text),
            PlainFormat::Json => {
                terminal.print(&events::planned(&planned.plan));
                if !silent {
                    terminal.complain(&text);
                }
            }
        }
    }

    /// Applies a plan, shows its progress on standard error, and listens to signals.
    async fn apply(&self, planned: &Planned, connections: &LiveConnections, terminal: &Terminal) -> ApplyOutcome {
        let cancel = Cancel::new();
        let listener = tokio::spawn(cancel_on_signals(cancel.clone()));
        let (events, receiver) = mpsc::channel(EVENTS);
        let progress = self.show_progress(planned, receiver, terminal);
        let claim = claim();
        let run = run_name(&claim);
        let options = ApplyOptions {
            parallel: PARALLEL_STEPS,
            lock_within: self.args.run.lock_timeout,
            why: self.hold_reason.clone(),
            ..ApplyOptions::new(claim, run, self.args.plan.verify)
        };
        let Planned { plan, platform, inventory, .. } = planned;
        let outcome = apply(plan, platform, inventory, connections, options, events, cancel).await;
        // The events have ended, so this task ends too. Its panic must not hide the outcome.
        let report = tokio::time::timeout(REPORT_WITHIN, progress).await.ok().and_then(Result::ok);
        listener.abort();
        let report = report.and_then(|report| report.junit(plan.cluster.as_str()));
        if let (Some(path), Some(report)) = (&self.args.run.junit, report)
            && let Err(error) = format::write(path, &report)
        {
            // The exit code tells how the run ended, also when its report can't be written.
            terminal.complain(&error.render(terminal.colour_of_stderr()));
        }
        outcome
    }

    /// Shows events in a task of its own until the run has ended.
    fn show_progress(
        &self,
        planned: &Planned,
        events: mpsc::Receiver<Event>,
        terminal: &Terminal,
    ) -> JoinHandle<RunReport> {
        let style = match (self.args.run.quiet, terminal.is_live()) {
            (true, _) => ProgressStyle::Quiet,
            (false, true) => ProgressStyle::Terminal,
            (false, false) => ProgressStyle::Plain,
        };
        let json = self.args.run.format == PlainFormat::Json;
        let eta = progress::Eta::new(&planned.plan, &planned.inventory.durations);
        tokio::spawn(async move {
            let (mut stderr, mut stdout) = (std::io::stderr(), std::io::stdout());
            let json: Option<&mut (dyn Write + Send)> = if json { Some(&mut stdout) } else { None };
            progress::run(events, style, &mut stderr, json, Some(eta)).await
        })
    }
}

/// The test report of a plan, which that of the run replaces.
fn write_plan_report(path: &Path, planned: &Planned) -> Result<(), CliError> {
    let Planned { plan, report, platform, .. } = planned;
    let shown =
        ShownPlan { plan, report, platform, durations: &planned.inventory.durations, places: &RolePlaces::new() };
    format::write(path, &render::plan(Format::Junit, &shown, &TextOptions::default()))
}

/// Whether there is something to apply; an error when the plan can't be applied.
fn has_steps(plan: &Plan) -> Result<bool, CliError> {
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
fn confirm(plan: &Plan, terminal: &Terminal) -> Result<(), CliError> {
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

fn exit_of(outcome: &ApplyOutcome) -> Exit {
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
