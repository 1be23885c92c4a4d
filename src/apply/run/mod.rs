//! What all steps of one apply share: the plan, the hosts, the locks, and what the run has done to instances.

mod cancel;
mod collect_report;
mod compared_version;
mod gate;
mod interrupt;
mod journal;
mod locks;
mod log_cause;
mod mutation;
mod processes;
mod progress_watch;
mod retry;
mod shared_readings;
mod site;
mod step_hosts;
mod wait;

pub use cancel::Cancel;
pub(crate) use collect_report::next_after_rollback;
pub(crate) use gate::limit_of;
#[cfg(not(feature = "mutants"))]
pub(crate) use mutation::Mutation;
#[cfg(feature = "mutants")]
pub use mutation::Mutation;
pub(crate) use retry::retried;
pub(crate) use site::StepSite;
pub(crate) use wait::{EVEN_PAUSES, EarlyEnd, LONG_PAUSES, Unmet, Wait};

use super::ApplyOptions;
use super::report::{Cause, Event, EventKind, EventSubject, StepError};
use crate::desired::{DesiredHost, Instance, Platform};
use crate::host::{AwaitedWork, Connections, FailureKind, Host, LockGuard, ObservationRequest, Op, WorkLeft};
use crate::inventory::{HostObservation, Inventory};
use crate::model::{Digest, HostName, InstanceId, Name, OnFailure, RoleId, ServiceName, named};
use crate::plan::{MaintenancePlan, Plan, Step, rounds};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, UNIX_EPOCH};
use tokio::sync::{OnceCell, mpsc};
use tokio::time::Instant;

/// How often an operation is tried that may succeed when it is repeated.
const TRIES: u32 = 5;

/// The first pause between two tries; it doubles.
const PAUSE: Duration = Duration::from_millis(250);

/// How long a failure and the outcome wait for a reader of events that does not read.
const READER_WITHIN: Duration = Duration::from_secs(5);

/// One apply.
pub(crate) struct Run<'a> {
    pub(crate) plan: &'a Plan,
    /// The maintenance that the plan is a part of.
    pub(crate) maintenance: Option<&'a MaintenancePlan>,
    pub(crate) platform: &'a Platform,
    pub(crate) inventory: &'a Inventory,
    pub(crate) connections: &'a dyn Connections,
    pub(crate) options: &'a ApplyOptions,
    pub(crate) cancel: &'a Cancel,
    events: mpsc::Sender<Event>,
    pub(super) started: Instant,
    pub(super) hosts: BTreeMap<HostName, HostInRun>,
    pub(super) instances: BTreeMap<InstanceId, Arc<Instance>>,
    /// Instances as each phase of a change leaves them.
    phased: BTreeMap<(Name, InstanceId), Arc<Instance>>,
    /// The plan's digest, which every journal begins with.
    pub(crate) digest: OnceLock<Digest>,
    pub(super) locks: Mutex<BTreeMap<HostName, Arc<dyn LockGuard>>>,
    state: Mutex<RunState>,
}

/// A declared host.
pub(super) struct HostInRun {
    desired: Arc<DesiredHost>,
    instances: Vec<Arc<Instance>>,
    /// Set when it was compared with the plan.
    looked: OnceCell<()>,
    /// Set when the first line of its journal is written. Two actions on a host may begin at the same time.
    pub(super) journal: OnceCell<()>,
}

/// The state that changes while the run goes on.
#[derive(Debug, Default)]
pub(crate) struct RunState {
    /// How many steps are done.
    pub(crate) done_steps: usize,
    /// A step failed: nothing else is disturbed.
    pub(crate) halting: bool,
    /// Instances that are stopped, or about to be, by a roll that is not done yet.
    pub(crate) disturbed: BTreeSet<InstanceId>,
    /// Those of them that may be stopped and still run: their service does not show their absence yet.
    pub(crate) stopping: BTreeSet<InstanceId>,
    /// Instances that are down because all of their service are replaced together.
    pub(crate) recreated: BTreeSet<InstanceId>,
    /// Services whose recreate has begun. A first interruption does not end it.
    pub(crate) recreating: BTreeSet<ServiceName>,
    /// An interruption has cut a soak or a wait for heartbeats short, so the run can't end as done.
    pub(crate) has_skipped_gate: bool,
    /// Instances that were started in this run.
    pub(crate) started: BTreeSet<InstanceId>,
    /// The processes that gates have seen, unless the run has stopped them since.
    pub(crate) processes: BTreeMap<InstanceId, SeenProcess>,
    /// The generations that instances were switched to in this run, rollbacks included.
    pub(crate) switched: BTreeMap<InstanceId, Digest>,
    /// Instances that were rolled back and are healthy again.
    pub(crate) rolled_back: Vec<InstanceId>,
    /// The last reading of each progress.
    pub(crate) readings: BTreeMap<AwaitedWork, LastReading>,
    /// Hosts whose journals were deleted with everything else, or that have not returned from a reboot.
    pub(crate) without_journal: BTreeSet<HostName>,
}

/// The process of an instance at the last look.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SeenProcess {
    /// Its pid and its start time.
    pub(crate) identity: (u32, u64),
    /// When it was seen first.
    pub(crate) since: Instant,
    /// How many processes were seen before it.
    pub(crate) restarts: u32,
}

/// A reading of progress, with the time of its end. It is locked during the next one.
type LastReading = Arc<tokio::sync::Mutex<Option<(Instant, WorkLeft)>>>;

impl<'a> Run<'a> {
    pub(crate) fn new(
        plan: &'a Plan,
        platform: &'a Platform,
        inventory: &'a Inventory,
        connections: &'a dyn Connections,
        options: &'a ApplyOptions,
        events: mpsc::Sender<Event>,
        cancel: &'a Cancel,
    ) -> Self {
        let host_in_run = |host: &DesiredHost| {
            let (instances, looked, journal) = Default::default();
            (host.name.clone(), HostInRun { desired: Arc::new(host.clone()), instances, looked, journal })
        };
        let mut hosts: BTreeMap<_, _> = platform.hosts.values().map(host_in_run).collect();
        let mut instances: BTreeMap<_, _> =
            platform.declared.iter().map(|(id, instance)| (id.clone(), Arc::new(instance.clone()))).collect();
        for (id, instance) in &instances {
            hosts.entry(id.host.clone()).and_modify(|host| host.instances.push(Arc::clone(instance)));
        }
        instances.extend(platform.removed.iter().map(|(id, instance)| (id.clone(), Arc::new(instance.clone()))));
        let phased = phased(platform, inventory);
        connections.services().expect_phases(phased.values().cloned().collect());
        Self {
            plan,
            maintenance: None,
            platform,
            inventory,
            connections,
            options,
            cancel,
            events,
            started: Instant::now(),
            hosts,
            instances,
            phased,
            digest: OnceLock::new(),
            locks: Mutex::default(),
            state: Mutex::default(),
        }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, RunState> {
        locked(&self.state)
    }

    /// Whether nothing else may be disturbed: a step failed, or the operator interrupted the run.
    pub(crate) fn is_halting(&self) -> bool {
        self.cancel.is_requested() || (self.state().halting && !self.mutated(Mutation::GoesOnAfterFailure))
    }

    /// Whether a change that has failed is taken back.
    pub(crate) fn rolls_back(&self) -> bool {
        self.platform.rollout.on_failure == OnFailure::Rollback && !self.mutated(Mutation::RollbackSkipped)
    }

    /// Whether the tests want this mistake.
    #[cfg(feature = "mutants")]
    pub(crate) fn mutated(&self, mutation: Mutation) -> bool {
        self.options.mutation == Some(mutation)
    }

    /// Without the feature there are no mistakes.
    #[cfg(not(feature = "mutants"))]
    #[expect(clippy::unused_self, reason = "the same signature as with the feature")]
    pub(crate) const fn mutated(&self, _: Mutation) -> bool {
        false
    }

    /// Milliseconds since the run began.
    pub(crate) fn millis(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    pub(crate) async fn tell(&self, what: EventKind) {
        let event = Event { at: self.started.elapsed(), what };
        // A reader that does not read (a pager, a stopped terminal) must not hold up a rollout, so it misses events.
        // Only for these two the run waits a while.
        if matches!(event.what, EventKind::Ended { .. } | EventKind::Failed { .. }) {
            let _ = tokio::time::timeout(READER_WITHIN, self.events.send(event)).await;
        } else {
            let _ = self.events.try_send(event);
        }
    }

    pub(crate) async fn warn(&self, subject: EventSubject, text: String) {
        self.tell(EventKind::Warned { subject, text }).await;
    }

    fn host_in_run(&self, name: &HostName) -> Result<&HostInRun, StepError> {
        self.hosts.get(name).ok_or_else(|| undeclared(name))
    }

    pub(crate) fn desired_host(&self, name: &HostName) -> Result<Arc<DesiredHost>, StepError> {
        Ok(Arc::clone(&self.host_in_run(name)?.desired))
    }

    /// An instance as a step leaves it: in a change with several phases, as that phase does.
    pub(crate) fn instance_of(&self, step: &Step, id: &InstanceId) -> Result<Arc<Instance>, StepError> {
        let phased = step.phase.as_ref().and_then(|phase| self.phased.get(&(phase.clone(), id.clone())));
        phased.or(self.instances.get(id)).cloned().ok_or_else(|| undeclared(id))
    }

    /// The instances that the file places on a host.
    pub(crate) fn instances_on(&self, host: &HostName) -> Vec<Arc<Instance>> {
        self.hosts.get(host).map_or_default(|host| host.instances.clone())
    }

    /// The declared and removed roles of a host.
    pub(crate) fn roles_on(&self, host: &HostName) -> BTreeSet<RoleId> {
        self.instances.keys().filter(|id| id.host == *host).map(|id| id.role.clone()).collect()
    }

    /// What was observed of a host when the plan was made.
    pub(crate) fn observed(&self, host: &HostName) -> Option<&'a HostObservation> {
        self.inventory.hosts.get(host)?.seen()
    }

    /// Whether an instance had a generation before the run, or was started by it.
    pub(crate) fn is_installed(&self, id: &InstanceId) -> bool {
        self.inventory.instance(id).is_some_and(|seen| seen.current.is_some()) || self.state().started.contains(id)
    }

    pub(crate) fn host(&self, name: &HostName) -> Result<Arc<dyn Host>, StepError> {
        let missing =
            || StepError::new(Cause::Host(FailureKind::Unreachable), format!("no connection to {name} is set up"));
        self.connections.host(name).ok_or_else(missing)
    }

    /// Observes a host once.
    pub(crate) async fn observe(&self, name: &HostName, verify: bool) -> Result<HostObservation, StepError> {
        let wanted = ObservationRequest { host: self.desired_host(name)?, instances: self.instances_on(name), verify };
        Ok(self.host(name)?.observe(&wanted).await?)
    }

    /// Compares a host with the plan, just before its first step: it must not have changed since.
    pub(crate) async fn look(&self, name: &HostName) -> Result<(), StepError> {
        let unknown = || StepError::new(Cause::Plan, format!("the plan has no fingerprint of {name}"));
        let cell = &self.host_in_run(name)?.looked;
        if self.mutated(Mutation::StaleIgnored) {
            return Ok(());
        }
        let look = async {
            let seen = retried(async || self.observe(name, self.options.verify).await).await?;
            let changed = self.plan.changed_on(name, &seen).ok_or_else(unknown)?;
            if changed.is_empty() {
                return Ok(());
            }
            let why = format!("{name} has changed since the plan was made: {}", named(&changed));
            Err(StepError::new(Cause::Stale(name.clone()), why))
        };
        cell.get_or_try_init(|| look).await.copied()
    }

    /// Does an operation, and repeats it when that may help.
    pub(crate) async fn operate(&self, op: &Op) -> Result<(), StepError> {
        let host = self.host(&op.host().name)?;
        for attempt in 1..TRIES {
            let Err(error) = host.run(op).await else { return Ok(()) };
            let may_help = matches!(error.kind, FailureKind::TryAgain | FailureKind::Unreachable);
            if !may_help || self.locks_held().await.is_err() {
                return Err(error.into());
            }
            let (subject, why) = (EventSubject::Host(error.host.clone()), error.message);
            self.tell(EventKind::Retrying { subject, why, attempt, of: TRIES }).await;
            tokio::time::sleep(PAUSE * 2_u32.pow(attempt - 1)).await;
        }
        Ok(host.run(op).await?)
    }
}

/// The value of a mutex, which is never held across an await.
pub(crate) fn locked<T>(value: &Mutex<T>) -> MutexGuard<'_, T> {
    value.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn seconds_since_1970() -> u64 {
    UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs())
}

fn undeclared(name: impl Display) -> StepError {
    StepError::new(Cause::Plan, format!("the plan names {name}, which is not declared"))
}

/// Instances as each phase of a change leaves them.
fn phased(platform: &Platform, inventory: &Inventory) -> BTreeMap<(Name, InstanceId), Arc<Instance>> {
    let mut phased = BTreeMap::new();
    for round in rounds(platform, inventory).list() {
        for (service, phase) in round.names() {
            let members = round.platform.services.get(service).into_iter().flat_map(|service| &service.instances);
            for instance in members.filter_map(|id| round.platform.declared.get(id)) {
                phased.insert((phase.clone(), instance.id.clone()), Arc::new(instance.clone()));
            }
        }
    }
    phased
}
