//! From the operator's files and the hosts to a checked plan.

use super::description;
use super::edits;
use super::error::{CliError, picture};
use super::exit::Exit;
use super::flags::{CommonFlags, PlanFlags};
use super::load;
use super::observe::{self, ObservedPlatform};
use super::past_durations;
use super::selection;
use super::terminal::Terminal;
use super::world::{LiveConnections, open_cache};
use crate::check::check;
use crate::desired::Platform;
use crate::host::Connections as _;
use crate::inventory::{ClaimCheck, Inventory};
use crate::model::{Conflict, HostName, InstanceId, ModuleName};
use crate::plan::{Plan, PlanInput, PlanOptions, PlanReport, Request, plan};
use crate::probe;
use std::collections::BTreeSet;
use std::path::Path;

/// A plan with everything that it was made from.
pub(crate) struct Planned {
    pub(crate) platform: Platform,
    pub(crate) inventory: Inventory,
    /// The connections to the hosts; `None` when the plan was made from a snapshot.
    pub(crate) connections: Option<LiveConnections>,
    pub(crate) plan: Plan,
    pub(crate) report: PlanReport,
}

/// What only `esapply` can demand of a plan.
#[derive(Debug, Clone, Default)]
pub(crate) struct Demands {
    pub(crate) canary_only: bool,
    /// The command, such as a restart.
    pub(crate) request: Option<Request>,
    /// Data to delete.
    pub(crate) purge: BTreeSet<InstanceId>,
    /// The claims of hosts that a saved plan has accepted, by name.
    pub(crate) accepted_claims: BTreeSet<String>,
}

/// Reads the files, observes the platform, plans, and checks the plan.
pub(crate) async fn make(
    common: &CommonFlags,
    flags: &PlanFlags,
    demands: Demands,
    terminal: &Terminal,
) -> Result<Planned, CliError> {
    let snapshot = flags.observed.as_deref();
    let (declared, warnings) = load::declared(common, snapshot).await?;
    for warning in &warnings {
        terminal.complain(&format!("warning: {warning}\n"));
    }
    let without = selection::selected(&[], &flags.without, &declared)?.without;
    let mut waived = demands.accepted_claims.clone();
    waived.extend(selection::waivers(&flags.waive)?.keys().map(ToString::to_string));
    let ObservedPlatform { mut platform, mut inventory, connections } =
        observe_platform(common, snapshot, flags.verify, declared, &without, &waived).await?;
    let commits = description::follow_last_applied(&mut platform, &inventory);
    // Only now are removed instances known, which `--only` may name.
    let options = PlanOptions { commits, ..plan_options(flags, demands, &platform)? };
    let (plan, mut report) = plan_with_probes(&platform, &mut inventory, connections.as_ref(), &options).await;
    // A command such as a stop does not bring the declaration into effect.
    if options.request.is_none() {
        report.open_ports = platform.open_ports();
        report.last_apply = edits::last_apply(&platform, &inventory, connections.as_ref()).await;
    }
    show_conflicts(&platform, &plan, terminal);
    refuse_broken(&plan, &platform, &inventory)?;
    if let Some(connections) = connections.as_ref().filter(|_| !plan.steps.is_empty()) {
        inventory.durations = past_durations::read(&platform, &inventory, connections).await;
    }
    Ok(Planned { platform, inventory, connections, plan, report })
}

/// Observes the platform, live or from a snapshot. `waived` are the names of the operator's waivers.
pub(crate) async fn observe_platform(
    common: &CommonFlags,
    snapshot: Option<&Path>,
    verify: bool,
    declared: Platform,
    without: &BTreeSet<HostName>,
    waived: &BTreeSet<String>,
) -> Result<ObservedPlatform, CliError> {
    let modules = load::module_folders(common)?;
    let find_module = |name: &ModuleName| load::module(&modules, name);
    let check = ClaimCheck { waived, verify: crate::pki::is_valid_chain };
    let Some(path) = snapshot else {
        let connections = connect(common, &declared)?;
        return Ok(observe::live(declared, connections, without, verify, &find_module, check).await);
    };
    let mut snapshot = observe::snapshot(path)?;
    if snapshot.cluster != declared.cluster {
        let (path, other, own) = (path.display(), &snapshot.cluster, &declared.cluster);
        return Err(CliError::new(format!("{path} is a snapshot of cluster {other}, not of {own}")));
    }
    snapshot.unchanged.complete(&mut snapshot.inventory, &declared);
    let platform = declared.with_observed(&snapshot.inventory, &find_module, Some(check));
    Ok(ObservedPlatform { platform, inventory: snapshot.inventory, connections: None })
}

/// Connections to every host.
pub(crate) fn connect(common: &CommonFlags, platform: &Platform) -> Result<LiveConnections, CliError> {
    LiveConnections::new(platform, open_cache()?, &load::beside(&common.file, ""))
}

fn plan_options(flags: &PlanFlags, demands: Demands, platform: &Platform) -> Result<PlanOptions, CliError> {
    let selected = selection::selected(&flags.only, &flags.without, platform)?;
    if demands.purge.is_empty() {
        selection::refuse_empty(&selected, &flags.only, platform)?;
    }
    if let Some(id) = demands.purge.iter().find(|id| !platform.hosts.contains_key(&id.host)) {
        let message = format!("--purge {id}: the file has no host {}", id.host);
        return Err(CliError::with_help(message, "declare the host in the file: esapply deletes data only there"));
    }
    Ok(PlanOptions {
        canary_only: demands.canary_only,
        request: demands.request,
        purge: demands.purge,
        waivers: selection::waivers(&flags.waive)?,
        ..selected
    })
}

/// Plans, probes the instances that the plan would stop or begin with, and plans again with the answers. A snapshot has
/// the answers already.
async fn plan_with_probes(
    platform: &Platform,
    inventory: &mut Inventory,
    connections: Option<&LiveConnections>,
    options: &PlanOptions,
) -> (Plan, PlanReport) {
    let (first_plan, report) = plan(&PlanInput { platform, inventory, options });
    let stopped: BTreeSet<InstanceId> = first_plan.stopped().into_iter().cloned().collect();
    let checked_before = first_plan.phase_rules();
    let Some(connections) = connections.filter(|_| !stopped.is_empty() || !checked_before.is_empty()) else {
        return (first_plan, report);
    };
    let services = connections.services();
    probe::check_phase_rules(inventory, checked_before, &*services).await;
    probe::check_stop_rules(platform, inventory, &stopped, &*services).await;
    plan(&PlanInput { platform, inventory, options })
}

/// Shows the place in the files of each conflict that the plan is refused for.
fn show_conflicts(platform: &Platform, plan: &Plan, terminal: &Terminal) {
    let refused = |conflict: &&Conflict| plan.standing_refusals().any(|refusal| refusal.name == conflict.name);
    for conflict in platform.file_conflicts.conflicts.iter().filter(refused) {
        terminal.complain(&picture(&conflict.diag, terminal.colour()));
    }
}

/// Refuses a plan that breaks a rule of [`crate::check`], which only a bug of the planner can cause.
fn refuse_broken(plan: &Plan, platform: &Platform, inventory: &Inventory) -> Result<(), CliError> {
    let violations = check(plan, platform, inventory);
    if violations.is_empty() {
        return Ok(());
    }
    let list: Vec<String> = violations.iter().map(ToString::to_string).collect();
    Err(CliError::with_help(
        format!("the plan breaks a rule that every plan must keep; nothing was changed\n  {}", list.join("\n  ")),
        "this is a bug of esplan; report it with the output of `esplan observe`",
    )
    .exiting(Exit::Refused))
}
