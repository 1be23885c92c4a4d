//! `esapply`: plans, shows the plan, asks for confirmation, applies.

use super::args::{Esapply, EsapplyCommand};
use super::description;
use super::destroy;
use super::error::CliError;
use super::events;
use super::exit::Exit;
use super::failed_change;
use super::flags::{CommandFlags, Destroy, Rollback, Targets};
use super::format::{PlainFormat, ReportFile};
use super::last_switched;
use super::plan;
use super::planning::{self, Demands, Planned};
use super::run_view::{Replanning, RunView, confirm, exit_of, has_steps};
use super::saved;
use super::selection;
use super::signers;
use super::terminal::Terminal;
use super::world::LiveConnections;
use crate::apply::{ApplyOptions, ApplyOutcome, RunEnd, apply};
use crate::pki::Signers;
use crate::plan::{Outcome, Plan, Provenance, Request};
use crate::progress;
use crate::render::{self, Format, RolePlaces};
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

/// How many plans one command makes when a host changes between its observation and its first step, such as a process
/// that was still ending. After that an operator has to look at the platform.
const MOST_PLANS: usize = 3;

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
            None
            | Some(
                EsapplyCommand::Run(_)
                | EsapplyCommand::Maintain(_)
                | EsapplyCommand::Tool(_)
                | EsapplyCommand::Restore(_),
            ) => None,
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
        let is_saved_plan = |file: &Path| saved.as_ref().is_some_and(|saved| is_same_file(saved, file));
        if let Some(report) = run.reports().iter().find(|report| is_saved_plan(&report.path)) {
            let message = format!("the report {} would replace the saved plan", report.path.display());
            return Err(CliError::with_help(message, "give the report another name"));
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
        let (mut replanning, mut reports) = (Replanning::default(), self.args.run.reports());
        loop {
            plans_left -= 1;
            let Some(outcome) =
                self.plan_and_apply(&reports, terminal).await.map_err(|error| replanning.amend(error))?
            else {
                return Ok(CommandEnd::NothingToDo(Exit::Done));
            };
            replanning.run_ended(&outcome, terminal);
            // A later plan has only what is left, so the reports of the first one stay.
            reports.retain(|report| report.format == Format::Junit);
            match &outcome.end {
                RunEnd::Stale { why } if plans_left > 0 => terminal.complain(&format!("{why}: planning again\n")),
                _ => return Ok(CommandEnd::Applied(exit_of(&outcome))),
            }
        }
    }

    /// Makes or reads one plan, shows it, asks for confirmation, and applies it. `None` when there is nothing to do.
    async fn plan_and_apply(
        &self,
        reports: &[ReportFile],
        terminal: &Terminal,
    ) -> Result<Option<ApplyOutcome>, CliError> {
        let args = &self.args;
        let saved = args.saved.as_deref().map(|path| saved::read(path).map(|saved| (path, saved))).transpose()?;
        let demands = self.demands(saved.as_ref().map(|(_, saved)| &saved.plan))?;
        let mut planned = planning::make(&args.common, &args.plan, demands, terminal).await?;
        let mut provenance = None;
        if let Some((path, saved)) = saved {
            saved::check_still_holds(path, &saved.plan, &planned)?;
            planned.plan = saved.plan;
            provenance = saved.made.map(|made| (path, made));
        }
        self.show(&planned, provenance.as_ref().map(|(_, made)| made), terminal);
        // The test report of the run replaces that of the plan.
        plan::write_reports(reports, &planned, &RolePlaces::new())?;
        let way_out = render::way_out(&planned.plan, &planned.report);
        if !has_steps(&planned.plan).map_err(|error| error.with_better_help(way_out))? {
            return failed_change::error(&planned.report).map_or(Ok(None), Err);
        }
        let signers = signers::of_plan(&planned.plan, &planned.platform, &args.common.file).await?;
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
        Ok(Some(self.apply(&planned, &connections, signers, terminal).await))
    }

    /// What the next plan has to do besides the differences. Instances that this command has restarted are left alone.
    fn demands(&self, saved: Option<&Plan>) -> Result<Demands, CliError> {
        let request = self.request.map(|request| match request {
            Request::Restart { .. } => Request::Restart { since: self.began.elapsed().as_secs() },
            other => other,
        });
        let purge = selection::purged(&self.args.purge)?;
        let accepted_claims = saved.map_or_default(saved::accepted_claims);
        Ok(Demands { canary_only: self.args.run.canary_only, request, purge, accepted_claims })
    }

    fn view<'a>(&'a self, planned: &'a Planned, terminal: &'a Terminal) -> RunView<'a> {
        RunView { plan: &planned.plan, flags: &self.args.run, terminal }
    }

    fn show(&self, planned: &Planned, provenance: Option<&Provenance>, terminal: &Terminal) {
        let text = match self.request {
            Some(Request::Destroy { .. }) if planned.plan.outcome() == Outcome::Nothing => {
                destroy::nothing_to_do(planned)
            }
            _ => plan::text(planned, self.args.plan.diff, terminal) + &provenance.map_or_default(saved::about),
        };
        self.view(planned, terminal).show(&text);
    }

    async fn apply(
        &self,
        planned: &Planned,
        connections: &LiveConnections,
        signers: Signers,
        terminal: &Terminal,
    ) -> ApplyOutcome {
        let Planned { plan, platform, inventory, .. } = planned;
        let eta = progress::Eta::new(plan, &inventory.durations);
        let signers = Arc::new(signers);
        let execute = async |options, events, cancel| {
            let (why, signers) = (self.hold_reason.clone(), Some(Arc::clone(&signers)));
            let options = ApplyOptions { why, signers, verify: self.args.plan.verify, ..options };
            let run = async |events| apply(plan, platform, inventory, connections, options, events, cancel).await;
            Box::pin(failed_change::correcting(&planned.report, events, run)).await
        };
        self.view(planned, terminal).run(Some(eta), execute).await
    }
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
}
