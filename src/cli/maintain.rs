//! `esapply maintain`: plans the maintenance of hosts, or the rest of one, asks for confirmation, and runs it.

use super::error::CliError;
use super::exit::Exit;
use super::flags::{CommandFlags, CommonFlags, duration};
use super::format::{self, PlainFormat};
use super::observe::ObservedPlatform;
use super::run_view::{Replanning, RunView, confirm, exit_of, has_steps};
use super::terminal::Terminal;
use super::world::LiveConnections;
use super::{current_runs, events, load, planning, selection};
use crate::apply::{ApplyOutcome, RunEnd, maintain};
use crate::desired::Platform;
use crate::host::{Connections as _, Masker};
use crate::inventory::{Durations, Inventory, MaintenanceRecord};
use crate::model::HostName;
use crate::plan::{MaintenancePlan, MaintenanceRequest, MaintenanceWork, PlanInput, PlanOptions, plan_maintenance};
use crate::probe;
use crate::render::{self, Format, RolePlaces, ShownPlan, TextOptions};
use clap::{ArgGroup, Args};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How many plans one command makes. A host that a lost run has told to reboot changes under the first one.
const MOST_PLANS: usize = 3;

/// The pause before the next look at a host that may be booting.
const BOOT_PAUSE: Duration = Duration::from_secs(2);

/// Flags of `esapply maintain`.
#[derive(Debug, Clone, Args)]
#[command(override_usage = "\
esapply maintain [OPTIONS] <TARGET>... [--reboot] [-- <COMMAND>...]
       esapply maintain [OPTIONS] --abandon")]
#[command(group = ArgGroup::new("work").required(true).multiple(true).args(["reboot", "command", "abandon"]))]
pub struct MaintainFlags {
    /// A host, `all`, or the hosts of a role or a service. All instances of these hosts are stopped in their turn.
    #[arg(value_name = "TARGET", required_unless_present = "abandon")]
    pub targets: Vec<String>,
    /// Reboot each host, after the command if there is one.
    #[arg(long)]
    pub reboot: bool,
    /// Stop the run if a host is not back from its reboot within this time.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "15m")]
    pub boot_timeout: Duration,
    /// Stop the run if the command has not ended on a host within this time. The command is not killed.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "1h")]
    pub command_timeout: Duration,
    /// Give up an unfinished maintenance: start what it has stopped, and leave the other hosts as they are.
    #[arg(long, conflicts_with_all = ["targets", "reboot", "command", "canary_only"])]
    pub abandon: bool,
    /// How the command is applied.
    #[command(flatten)]
    pub how: CommandFlags,
    /// The command for each host, with its arguments. No shell reads them, and it gets no input.
    #[arg(value_name = "COMMAND", last = true)]
    pub command: Vec<String>,
}

/// Runs `esapply maintain`. With `--format json` the last line is the outcome, also when nothing was begun.
pub(crate) async fn run(common: &CommonFlags, flags: &MaintainFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let mut command = MaintainCommand { common, flags, terminal, request: request(flags) };
    let mut replanning = Replanning::default();
    let ended = if flags.how.run.report.iter().all(|file| file.format == Format::Junit) {
        command.plan_until_done(&mut replanning).await.map_err(|error| replanning.amend(error))
    } else {
        Err(CliError::with_help("the plan of a maintenance has only its text", "write --report FILE.xml for the run"))
    };
    let outcome_printed = matches!(ended, Ok(Some(_)));
    let result = ended.map(|outcome| outcome.as_ref().map_or(Exit::Done, exit_of));
    if flags.how.run.format == PlainFormat::Json && !outcome_printed {
        terminal.print(&events::ended(&result));
    }
    result
}

fn request(flags: &MaintainFlags) -> MaintenanceRequest {
    let targets = flags.targets.iter().cloned().collect();
    let work = MaintenanceWork { targets, command: flags.command.clone(), reboot: flags.reboot };
    let boot_id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id");
    MaintenanceRequest {
        work: (!flags.abandon).then_some(work),
        number: None,
        controller_boot_id: boot_id.ok().map(|id| id.trim().to_owned()),
        command_within: flags.command_timeout,
        boot_within: flags.boot_timeout,
        canary_only: flags.how.run.canary_only,
    }
}

struct MaintainCommand<'a> {
    common: &'a CommonFlags,
    flags: &'a MaintainFlags,
    terminal: &'a Terminal,
    request: MaintenanceRequest,
}

/// A maintenance with everything that it was planned from.
struct PlannedMaintenance {
    maintenance: MaintenancePlan,
    platform: Platform,
    inventory: Inventory,
    connections: LiveConnections,
}

impl MaintainCommand<'_> {
    /// `None` when there is nothing to do.
    async fn plan_until_done(&mut self, replanning: &mut Replanning) -> Result<Option<ApplyOutcome>, CliError> {
        let mut plans_left = MOST_PLANS;
        loop {
            plans_left -= 1;
            let planned = self.plan().await?;
            let maintenance = &planned.maintenance;
            self.show(&planned);
            self.write_plan_reports(&planned)?;
            has_steps(&maintenance.plan)?;
            if maintenance.hosts.is_empty() {
                return Ok(None);
            }
            if !self.flags.how.run.yes {
                confirm(&maintenance.plan, self.terminal)?;
            }
            self.request.number = Some(maintenance.number);
            let outcome = self.apply(&planned).await;
            replanning.run_ended(&outcome, self.terminal);
            let why = match &outcome.end {
                RunEnd::Done if maintenance.is_partial => "the begun turn is finished".to_owned(),
                RunEnd::Stale { why } if plans_left > 0 => why.clone(),
                RunEnd::Unreachable { host, .. } if plans_left > 0 && maintenance.continued.is_some() => {
                    format!("{host} has gone away")
                }
                _ => return Ok(Some(outcome)),
            };
            plans_left += usize::from(outcome.end == RunEnd::Done);
            self.terminal.complain(&format!("{why}: planning again\n"));
        }
    }

    async fn plan(&self) -> Result<PlannedMaintenance, CliError> {
        let (declared, warnings) = load::declared(self.common, None).await?;
        for warning in &warnings {
            self.terminal.complain(&format!("warning: {warning}\n"));
        }
        self.refuse_unfit_words(&declared)?;
        let MaintainFlags { targets, how, .. } = self.flags;
        let selected = selection::selected(targets, &how.without, &declared)?;
        selection::refuse_empty(&selected, targets, &declared)?;
        let options = PlanOptions { waivers: selection::waivers(&how.waive)?, ..selected };
        let ObservedPlatform { platform, mut inventory, connections } = self.observe(&declared, &options).await?;
        let connections = connections.map_or_else(|| planning::connect(self.common, &platform), Ok)?;
        current_runs::tell(&inventory, self.terminal);
        let plan = |inventory: &Inventory| {
            plan_maintenance(&PlanInput { platform: &platform, inventory, options: &options }, &self.request)
        };
        let stopped = plan(&inventory).plan.stopped().into_iter().cloned().collect();
        probe::check_stop_rules(&platform, &mut inventory, &stopped, &*connections.services()).await;
        let maintenance = plan(&inventory);
        Ok(PlannedMaintenance { maintenance, platform, inventory, connections })
    }

    /// The command line is kept in records and journals, and every user of a host can see it while the command runs.
    fn refuse_unfit_words(&self, platform: &Platform) -> Result<(), CliError> {
        let Some(work) = &self.request.work else { return Ok(()) };
        let help = "put the command into a script on the hosts, and name that";
        let masker = Masker::of(&platform.secrets);
        if work.command.iter().any(|word| masker.occurs_in(word)) {
            return Err(CliError::with_help("the command has the value of a secret, which journals would show", help));
        }
        let (length, most) = (work.words().len(), MaintenanceRecord::LONGEST_WORDS);
        if length > most {
            return Err(CliError::with_help(format!("the command line has {length} bytes, and may have {most}"), help));
        }
        Ok(())
    }

    /// Observes the platform. A host that an unfinished maintenance may have rebooted is waited for.
    async fn observe(&self, declared: &Platform, options: &PlanOptions) -> Result<ObservedPlatform, CliError> {
        let began = Instant::now();
        let mut has_told = false;
        let waived = options.waivers.keys().map(ToString::to_string).collect();
        loop {
            let observed =
                planning::observe_platform(self.common, None, false, declared.clone(), &options.without, &waived)
                    .await?;
            let booting = self.may_be_booting(&observed, options);
            if booting.is_empty() || began.elapsed() >= self.request.boot_within {
                return Ok(observed);
            }
            if !std::mem::replace(&mut has_told, true) {
                let (hosts, limit) = (render::hosts(booting), render::duration(self.request.boot_within));
                let hint = "--without leaves out a host that is lost";
                self.terminal.complain(&format!("waiting up to {limit} for {hosts}, which may be rebooting; {hint}\n"));
            }
            sleep(BOOT_PAUSE).await;
        }
    }

    /// Targets that can't be observed, if other hosts know of this maintenance. The record that would tell more is on them.
    fn may_be_booting<'o>(&self, observed: &'o ObservedPlatform, options: &PlanOptions) -> Vec<&'o HostName> {
        let ObservedPlatform { platform, inventory, .. } = observed;
        let Some(words) = self.request.work.as_ref().filter(|work| work.reboot).map(MaintenanceWork::words) else {
            return Vec::new();
        };
        if !inventory.maintenance_records().any(|(_, record)| record.words == words) {
            return Vec::new();
        }
        let is_unseen = |host: &HostName| inventory.hosts.get(host).is_some_and(|host| host.seen().is_none());
        let selected = platform.declared.values().filter(|instance| options.selects(&instance.id, &instance.service));
        let mut hosts: Vec<&HostName> =
            selected.map(|instance| &instance.id.host).filter(|host| is_unseen(host)).collect();
        hosts.sort();
        hosts.dedup();
        hosts
    }

    fn show(&self, planned: &PlannedMaintenance) {
        let terminal = self.terminal;
        let options = TextOptions { width: terminal.width(), colour: terminal.colour(), ..TextOptions::default() };
        let text = render::maintenance(&planned.maintenance, &planned.platform, &options);
        self.view(planned).show(&text);
    }

    /// The test report of the run replaces that of the plan.
    fn write_plan_reports(&self, planned: &PlannedMaintenance) -> Result<(), CliError> {
        let (MaintenancePlan { plan, report, .. }, platform) = (&planned.maintenance, &planned.platform);
        let shown = ShownPlan { plan, report, platform, durations: &Durations::default(), places: &RolePlaces::new() };
        let text = || render::plan(Format::Junit, &shown, &TextOptions::default());
        self.flags.how.run.reports().iter().try_for_each(|file| format::write(&file.path, &text()))
    }

    async fn apply(&self, planned: &PlannedMaintenance) -> ApplyOutcome {
        let PlannedMaintenance { maintenance, platform, inventory, connections } = planned;
        let execute = async |options, events, cancel| {
            maintain(maintenance, platform, inventory, connections, options, events, cancel).await
        };
        self.view(planned).run(None, execute).await
    }

    fn view<'v>(&'v self, planned: &'v PlannedMaintenance) -> RunView<'v> {
        RunView { plan: &planned.maintenance.plan, flags: &self.flags.how.run, terminal: self.terminal }
    }
}
