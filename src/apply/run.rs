//! What all steps of one apply share: the plan, the hosts, the locks, and the state that changes while it runs.

use super::events::{Event, EventKind};
use super::flow_state::FlowState;
use super::mutation::Mutation;
use super::open_silences::OpenSilences;
use super::recent_answers::RecentAnswers;
use super::retry::retried;
use super::shared_checks::SharedChecks;
use super::step_error::{Cause, StepError};
use super::subject::EventSubject;
use super::{ApplyOptions, Cancel};
use crate::desired::{DesiredHost, HeartbeatFlow, Instance, Platform};
use crate::host::{AwaitedWork, Connections, FailureKind, Host, LockGuard, ObservationRequest, Op, WorkLeft};
use crate::inventory::{HostObservation, Inventory, UndoRecord};
use crate::model::{Digest, HostName, InstanceId, Name, RoleId, ServiceName};
use crate::plan::{Plan, Step, StepId, rounds};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use tokio::sync::{OnceCell, mpsc};
use tokio::time::Instant;

/// How often an operation is tried that may succeed when it is repeated.
const TRIES: u32 = 5;

/// The first pause between two tries; it doubles.
const PAUSE: Duration = Duration::from_millis(250);

/// How many changes of a stale host are named.
const NAMED: usize = 5;

/// How long a failure and the outcome wait for a reader of events that does not read.
const READER_WITHIN: Duration = Duration::from_secs(5);

/// One apply.
pub(crate) struct Run<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) platform: &'a Platform,
    pub(crate) inventory: &'a Inventory,
    pub(crate) connections: &'a dyn Connections,
    pub(crate) options: &'a ApplyOptions,
    pub(crate) cancel: &'a Cancel,
    events: mpsc::Sender<Event>,
    pub(super) started: Instant,
    hosts: BTreeMap<HostName, Arc<DesiredHost>>,
    pub(super) instances: BTreeMap<InstanceId, Arc<Instance>>,
    /// Instances as each phase of a change leaves them.
    phased: BTreeMap<(Name, InstanceId), Arc<Instance>>,
    by_host: BTreeMap<HostName, Vec<Arc<Instance>>>,
    /// The plan's digest, which every journal begins with.
    pub(super) digest: OnceLock<Digest>,
    /// Hosts that were compared with the plan.
    looked: BTreeMap<HostName, OnceCell<()>>,
    /// Journals whose first line is written. Two actions on a host may begin at the same time.
    journals: BTreeMap<HostName, OnceCell<()>>,
    pub(super) locks: Mutex<Vec<(HostName, Arc<dyn LockGuard>)>>,
    state: Mutex<RunState>,
    pub(super) recent_answers: RecentAnswers,
    pub(super) shared_checks: SharedChecks,
    /// The flow of the platform, if the plan may disturb it.
    pub(super) flow: Option<HeartbeatFlow<'a>>,
    /// Only one step at a time checks the flow, and the others use its result.
    pub(super) flow_check: tokio::sync::Mutex<()>,
    /// Only one instance or wave at a time is checked whether it may be stopped, so that two can't both be allowed to.
    pub(crate) safety: tokio::sync::Mutex<()>,
    /// Only one setting at a time is changed or put back, so that no roll saves the value that another one has set.
    pub(crate) settings: tokio::sync::Mutex<()>,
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
    /// Instances whose change is accepted by the later step that waits for them.
    pub(crate) unawaited: BTreeSet<InstanceId>,
    /// The generations that instances were switched to in this run, rollbacks included.
    pub(crate) switched: BTreeMap<InstanceId, Digest>,
    /// The certificates that instances got in this run.
    pub(crate) certificates: BTreeMap<InstanceId, NewCertificates>,
    /// Instances that were not healthy before the first change of their service.
    pub(crate) unhealthy_before: BTreeMap<ServiceName, BTreeSet<InstanceId>>,
    /// How many rolls after the canary have not reached the gate `healthy`, by service and phase.
    pub(crate) ungated_rolls: BTreeMap<(ServiceName, Option<Name>), usize>,
    /// Services whose faults are being read, or were read, before their first change.
    pub(crate) faults_noted: BTreeMap<ServiceName, Arc<OnceCell<()>>>,
    /// Settings that are changed for a while, with the values to put back.
    pub(crate) undo: BTreeMap<(ServiceName, Name), Undo>,
    /// Instances that each `PickNext` step has rolled.
    pub(crate) rolled: BTreeMap<StepId, BTreeSet<InstanceId>>,
    /// The instance that led each service when that was last asked.
    pub(crate) last_leader: BTreeMap<ServiceName, InstanceId>,
    /// Instances that were rolled back and are healthy again.
    pub(crate) rolled_back: Vec<InstanceId>,
    /// The last reading of each progress.
    pub(crate) readings: BTreeMap<AwaitedWork, LastReading>,
    /// What is known of the flow.
    pub(crate) flow: FlowState,
    /// The silences of alerts that have not ended.
    pub(crate) silences: OpenSilences,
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

/// The certificates that a run has given to an instance.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct NewCertificates {
    pub(crate) prepared: Option<Digest>,
    pub(crate) installed: Option<Digest>,
}

/// A reading of progress, with the time of its end. It is locked during the next one.
type LastReading = Arc<tokio::sync::Mutex<Option<(Instant, WorkLeft)>>>;

/// The value to put back of a changed setting.
#[derive(Debug, Clone)]
pub(crate) struct Undo {
    /// The host that has the record.
    pub(crate) host: HostName,
    /// The record's file name.
    pub(crate) name: String,
    /// The value before the change.
    pub(crate) value: serde_json::Value,
    /// Instances whose rolls need the change.
    pub(crate) users: BTreeSet<InstanceId>,
}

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
        let mut undo = BTreeMap::new();
        for (host, seen) in &inventory.hosts {
            for (name, record) in seen.seen().into_iter().flat_map(|host| &host.undo) {
                let UndoRecord { service, setting, value, .. } = record.clone();
                let unfinished = Undo { host: host.clone(), name: name.clone(), value, users: BTreeSet::new() };
                undo.entry((service, setting)).or_insert(unfinished);
            }
        }
        let hosts: BTreeMap<_, _> =
            platform.hosts.iter().map(|(name, host)| (name.clone(), Arc::new(host.clone()))).collect();
        let mut instances: BTreeMap<_, _> =
            platform.declared.iter().map(|(id, instance)| (id.clone(), Arc::new(instance.clone()))).collect();
        let mut by_host: BTreeMap<HostName, Vec<Arc<Instance>>> = BTreeMap::new();
        for instance in instances.values() {
            by_host.entry(instance.id.host.clone()).or_default().push(Arc::clone(instance));
        }
        instances.extend(platform.removed.iter().map(|(id, instance)| (id.clone(), Arc::new(instance.clone()))));
        let phased = phased(platform, inventory);
        connections.services().expect_phases(phased.values().cloned().collect());
        Self {
            plan,
            platform,
            inventory,
            connections,
            options,
            cancel,
            events,
            started: Instant::now(),
            looked: hosts.keys().map(|name| (name.clone(), OnceCell::new())).collect(),
            journals: hosts.keys().map(|name| (name.clone(), OnceCell::new())).collect(),
            hosts,
            instances,
            phased,
            by_host,
            digest: OnceLock::new(),
            locks: Mutex::new(Vec::new()),
            state: Mutex::new(RunState { undo, ..RunState::default() }),
            recent_answers: RecentAnswers::default(),
            shared_checks: SharedChecks::default(),
            flow: platform.flow().filter(|_| plan.heartbeats.is_some()),
            flow_check: tokio::sync::Mutex::new(()),
            safety: tokio::sync::Mutex::new(()),
            settings: tokio::sync::Mutex::new(()),
        }
    }

    /// The state. Never held across an await.
    pub(crate) fn state(&self) -> MutexGuard<'_, RunState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether nothing else may be disturbed: a step failed, or the operator interrupted the run.
    pub(crate) fn is_halting(&self) -> bool {
        self.cancel.is_requested() || (self.state().halting && !self.mutated(Mutation::GoesOnAfterFailure))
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

    /// The journal of this run on a host. The cell is set when its first line is written.
    pub(crate) fn journal(&self, host: &HostName) -> Result<&OnceCell<()>, StepError> {
        self.journals
            .get(host)
            .ok_or_else(|| StepError::new(Cause::Plan, format!("the plan names host {host}, which is not declared")))
    }

    /// Hosts that have a journal of this run.
    pub(crate) fn journals(&self) -> Vec<HostName> {
        self.journals.iter().filter(|(_, cell)| cell.initialized()).map(|(host, _)| host.clone()).collect()
    }

    pub(crate) fn desired_host(&self, name: &HostName) -> Result<Arc<DesiredHost>, StepError> {
        self.hosts
            .get(name)
            .cloned()
            .ok_or_else(|| StepError::new(Cause::Plan, format!("the plan names host {name}, which is not declared")))
    }

    pub(crate) fn instance(&self, id: &InstanceId) -> Result<Arc<Instance>, StepError> {
        self.instances
            .get(id)
            .cloned()
            .ok_or_else(|| StepError::new(Cause::Plan, format!("the plan names {id}, which is not declared")))
    }

    /// An instance as a step leaves it: in a change with several phases, as that phase does.
    pub(crate) fn instance_of(&self, step: &Step, id: &InstanceId) -> Result<Arc<Instance>, StepError> {
        let phased = step.phase.as_ref().and_then(|phase| self.phased.get(&(phase.clone(), id.clone())));
        phased.map_or_else(|| self.instance(id), |instance| Ok(Arc::clone(instance)))
    }

    /// The instances that the file places on a host.
    pub(crate) fn instances_on(&self, host: &HostName) -> Vec<Arc<Instance>> {
        self.by_host.get(host).cloned().unwrap_or_default()
    }

    /// The declared and removed roles of a host.
    pub(crate) fn roles_on(&self, host: &HostName) -> BTreeSet<RoleId> {
        self.instances.keys().filter(|id| id.host == *host).map(|id| id.role.clone()).collect()
    }

    /// The digest of the whole plan, computed once.
    pub(crate) fn plan_digest(&self) -> Digest {
        *self.digest.get_or_init(|| self.plan.digest())
    }

    /// What was observed of a host when the plan was made.
    pub(crate) fn observed(&self, host: &HostName) -> Option<&'a HostObservation> {
        self.inventory.hosts.get(host)?.seen()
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
        let cell = self.looked.get(name).ok_or_else(unknown)?;
        if self.mutated(Mutation::StaleIgnored) {
            return Ok(());
        }
        let look = async {
            let seen = retried(async || self.observe(name, self.options.verify).await).await?;
            let changed = self.plan.changed_on(name, &seen).ok_or_else(unknown)?;
            if changed.is_empty() {
                return Ok(());
            }
            let changes: Vec<&str> = changed.iter().take(NAMED).map(String::as_str).collect();
            let why = format!("{name} has changed since the plan was made: {}", changes.join(", "));
            Err(StepError::new(Cause::Stale(name.clone()), why))
        };
        cell.get_or_try_init(|| look).await.copied()
    }

    /// Does an operation, and repeats it when that may help.
    pub(crate) async fn operate(&self, op: &Op) -> Result<(), StepError> {
        let host = self.host(&op.host().name)?;
        let (mut pause, mut attempt) = (PAUSE, 1);
        loop {
            let error = match host.run(op).await {
                Ok(()) => return Ok(()),
                Err(error) => error,
            };
            let may_help = matches!(error.kind, FailureKind::TryAgain | FailureKind::Unreachable);
            if !may_help || attempt >= TRIES || self.locks_held().await.is_err() {
                return Err(error.into());
            }
            let (subject, why) = (EventSubject::Host(error.host.clone()), error.message);
            self.tell(EventKind::Retrying { subject, why, attempt, of: TRIES }).await;
            tokio::time::sleep(pause).await;
            pause *= 2;
            attempt += 1;
        }
    }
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
