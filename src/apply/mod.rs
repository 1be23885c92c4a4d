//! The executor: applies a finished plan to the hosts. It decides only what the plan leaves open by type (which
//! instance of a batch is next), and reaches hosts and services only through [`crate::host::Connections`].

mod after_stop;
mod backup;
mod budget;
mod cancel;
mod certificates;
mod collect_report;
mod commits;
mod compared_version;
mod crash_loop;
mod dispatcher;
mod events;
mod failure_report;
mod faults;
mod flow_check;
mod flow_end;
mod flow_gate;
mod flow_hosts;
mod flow_report;
mod flow_setting;
mod flow_state;
mod flow_wait;
mod flow_watch;
mod gate;
mod gates_command;
mod health_checks;
mod holds;
mod hooks;
mod journal;
mod locks;
mod log_cause;
mod maintained_host;
mod maintenance;
mod maintenance_choice;
mod maintenance_safety;
mod maintenance_turn;
mod maintenance_work;
mod mutation;
mod next_instance;
mod open_silences;
mod outcome;
mod processes;
mod progress_watch;
mod ready_steps;
mod recent_answers;
mod recreate;
mod removal;
mod retry;
mod roll;
mod roll_gates;
mod rollback;
mod run;
mod sample;
mod service_health;
mod serving;
mod settings;
mod shared_checks;
mod shared_readings;
mod silences;
mod slow_start;
mod step;
mod step_error;
mod step_hosts;
mod stop_judge;
mod stop_limits;
mod stop_safety;
mod subject;
mod wait;
mod wave;
mod wave_members;

pub use cancel::Cancel;
pub use events::{Event, EventKind, MeasuredWork, WaitProgress};
pub use failure_report::FailureReport;
pub use gates_command::gates;
#[cfg(not(feature = "mutants"))]
use mutation::Mutation;
#[cfg(feature = "mutants")]
pub use mutation::Mutation;
pub use outcome::{ApplyOutcome, HeartbeatReport, RunEnd};
pub use subject::EventSubject;

use crate::desired::Platform;
use crate::host::{Claim, Connections};
use crate::inventory::Inventory;
use crate::pki::Signers;
use crate::plan::{HeartbeatGates, MaintenancePlan, Plan};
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
    let outcome = match end_without_steps(plan, platform).or_else(|| run.violations()) {
        Some(end) => ApplyOutcome::new(end, 0, plan.steps.len()),
        None => run.execute(plan.steps.len(), [], Box::pin(run.do_all_steps())).await,
    };
    run.tell(EventKind::Ended { outcome: Box::new(outcome.clone()) }).await;
    outcome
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
    let run = Run::new(plan, platform, inventory, connections, &options, events, &cancel);
    // A host whose instances are all held has no step.
    let end = end_without_steps(plan, platform).filter(|end| *end != RunEnd::Done || maintenance.hosts.is_empty());
    let outcome = match end.or_else(|| refusal_for(&crate::check::check_maintenance(plan, inventory))) {
        Some(end) => ApplyOutcome::new(end, 0, plan.steps.len()),
        None => Box::pin(run.maintain(maintenance)).await,
    };
    run.tell(EventKind::Ended { outcome: Box::new(outcome.clone()) }).await;
    outcome
}

impl Run<'_> {
    /// The violations that the independent check finds in the plan.
    fn violations(&self) -> Option<RunEnd> {
        if self.mutated(Mutation::CheckIgnored) {
            return None;
        }
        refusal_for(&crate::check::check(self.plan, self.platform, self.inventory))
    }
}

fn refusal_for(violations: &[crate::check::Violation]) -> Option<RunEnd> {
    let why: Vec<String> = violations.iter().map(ToString::to_string).collect();
    (!why.is_empty()).then_some(RunEnd::Refused { why })
}

/// The end of a plan that may not be applied, or that has no steps.
fn end_without_steps(plan: &Plan, platform: &Platform) -> Option<RunEnd> {
    if plan.format != crate::plan::FORMAT || plan.cluster != platform.cluster {
        let why = format!(
            "the plan has format {} and is for cluster {}; expected format {} and cluster {}",
            plan.format,
            plan.cluster,
            crate::plan::FORMAT,
            platform.cluster
        );
        return Some(RunEnd::Wrong { why });
    }
    if plan.inputs != platform.inputs {
        return Some(RunEnd::Stale {
            why: "cluster.kdl, a module or cluster.lock has changed since the plan was made".to_owned(),
        });
    }
    let why: Vec<String> =
        plan.standing_refusals().map(|refusal| format!("{}: {}", refusal.name, refusal.message)).collect();
    if !why.is_empty() {
        return Some(RunEnd::Refused { why });
    }
    plan.steps.is_empty().then_some(RunEnd::Done)
}
