//! The executor: applies a finished plan to the hosts. It decides only what the plan leaves open by type (which
//! instance of a batch is next), and reaches hosts and services only through [`crate::host::Connections`].

mod backup;
mod dispatcher;
mod flow;
mod gates_command;
mod health;
mod judge;
mod maintenance;
mod network;
mod ready_steps;
mod report;
mod roll;
mod run;
mod settings;
mod silences;
mod step;

pub use gates_command::gates;
pub use network::try_network;
pub use report::{ApplyOutcome, Event, EventKind, EventSubject, FailureReport};
pub use report::{HeartbeatReport, MeasuredWork, RunEnd, WaitProgress};
pub use run::Cancel;
#[cfg(not(feature = "mutants"))]
use run::Mutation;
#[cfg(feature = "mutants")]
pub use run::Mutation;

use crate::check::{Violation, check, check_maintenance};
use crate::desired::Platform;
use crate::host::{Claim, Connections};
use crate::inventory::Inventory;
use crate::pki::Signers;
use crate::plan::{FORMAT, HeartbeatGates, MaintenancePlan, Plan};
use maintenance::Maintenance;
use report::end_of;
use roll::Executor;
use run::Run;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;

/// How long a run waits at least for a scheduled job, whatever its options say of other runs.
pub const JOB_WITHIN: Duration = Duration::from_mins(10);

/// How a plan is applied.
#[derive(Debug, Clone)]
pub struct ApplyOptions {
    /// The author, the command and its begin, for locks, journals and holds.
    pub claim: Claim,
    /// Identifies the run; the file name of its journal on every host (`20260131T120000Z-1234`).
    pub run: String,
    /// Steps at a time.
    pub parallel: usize,
    /// How long to wait for a host that another run has locked. Zero: not at all.
    pub lock_within: Duration,
    /// The reason for holds that the command makes; `None`: the command itself.
    pub why: Option<String>,
    /// Compare software by content when a host is compared with the plan (which was made with `--verify`).
    pub verify: bool,
    /// Signs the certificates that the plan has steps for.
    pub signers: Option<Arc<Signers>>,
    /// A deliberate mistake that the tests must notice.
    #[cfg(feature = "mutants")]
    pub mutation: Option<Mutation>,
}

impl ApplyOptions {
    /// The defaults: eight steps at a time, and no wait for locks.
    pub const fn new(claim: Claim, run: String, verify: bool) -> Self {
        Self {
            claim,
            run,
            parallel: 8,
            lock_within: Duration::ZERO,
            why: None,
            verify,
            signers: None,
            #[cfg(feature = "mutants")]
            mutation: None,
        }
    }
}

/// Applies a plan. The future may be dropped at any moment: the next plan completes the rest.
///
/// `inventory` is the one that the plan was made from. An empty or refused plan writes nothing, not even a journal.
/// The last event is [`EventKind::Ended`].
pub async fn apply(
    plan: &Plan,
    platform: &Platform,
    inventory: &Inventory,
    connections: &dyn Connections,
    options: ApplyOptions,
    events: mpsc::Sender<Event>,
    cancel: Cancel,
) -> ApplyOutcome {
    // A saved plan of an earlier release lists no waits for heartbeats. Journals keep its own digest.
    let missing_gates = plan.heartbeats.is_none().then(|| HeartbeatGates::of(plan, platform)).flatten();
    let completed = missing_gates.map(|gates| Plan { heartbeats: Some(gates), ..plan.clone() });
    let mut run =
        Run::new(completed.as_ref().unwrap_or(plan), platform, inventory, connections, &options, events, &cancel);
    if completed.is_some() {
        run.digest = plan.digest().into();
    }
    let is_checked = !run.mutated(Mutation::CheckIgnored);
    let refusal = || refusal_for(&check(run.plan, platform, inventory)).filter(|_| is_checked);
    let executor = Executor::new(&run);
    executor.conclude(end_without_steps(plan, platform).or_else(refusal), Box::pin(executor.do_all_steps())).await
}

/// Does a maintenance, or the rest of one. The future may be dropped at any moment: the next plan for the same request
/// completes the rest. The arguments and the events are those of [`apply`].
pub async fn maintain(
    maintenance: &MaintenancePlan,
    platform: &Platform,
    inventory: &Inventory,
    connections: &dyn Connections,
    options: ApplyOptions,
    events: mpsc::Sender<Event>,
    cancel: Cancel,
) -> ApplyOutcome {
    let plan = &maintenance.plan;
    let mut run = Run::new(plan, platform, inventory, connections, &options, events, &cancel);
    run.maintenance = Some(maintenance);
    // A host whose instances are all held has no step.
    let end = end_without_steps(plan, platform).filter(|end| *end != RunEnd::Done || maintenance.hosts.is_empty());
    let end = end.or_else(|| refusal_for(&check_maintenance(plan, platform, inventory)));
    let executor = &Executor::new(&run);
    let turns = async { end_of(Maintenance { run: &run, executor, plan: maintenance }.do_all_turns().await) };
    executor.conclude(end, Box::pin(turns)).await
}

fn refusal_for(violations: &[Violation]) -> Option<RunEnd> {
    let why: Vec<String> = violations.iter().map(ToString::to_string).collect();
    (!why.is_empty()).then_some(RunEnd::Refused { why })
}

/// The end of a plan that may not be applied, or that has no steps.
fn end_without_steps(plan: &Plan, platform: &Platform) -> Option<RunEnd> {
    if plan.format != FORMAT || plan.cluster != platform.cluster {
        let found = format!("the plan has format {} and is for cluster {}", plan.format, plan.cluster);
        let why = format!("{found}; expected format {FORMAT} and cluster {}", platform.cluster);
        return Some(RunEnd::Wrong { why });
    }
    if plan.inputs != platform.inputs {
        let why = "cluster.kdl, a module or cluster.lock has changed since the plan was made".to_owned();
        return Some(RunEnd::Stale { why });
    }
    let why: Vec<String> =
        plan.standing_refusals().map(|refusal| format!("{}: {}", refusal.name, refusal.message)).collect();
    if !why.is_empty() {
        return Some(RunEnd::Refused { why });
    }
    plan.steps.is_empty().then_some(RunEnd::Done)
}
