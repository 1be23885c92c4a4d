//! Observes, plans and applies on a simulated platform, as the programs do.

use super::declare::{CHANGED, declare, setting};
use super::spec::{Drift, Spec};
use es_cluster::apply::{self, ApplyOptions, ApplyOutcome, Cancel, Event, FailureReport, RunEnd};
use es_cluster::desired::{Instance, Platform};
use es_cluster::host::{Claim, Connections, ObservationRequest};
use es_cluster::inventory::{Inventory, NotObserved, Observation, SoftwareObservation, UndoRecord};
use es_cluster::model::{Digest, HostName, InstanceId, Name, RoleId, ServiceName};
use es_cluster::pki::Signers;
use es_cluster::plan::{Plan, PlanInput, PlanOptions, PlanReport, StepKind, plan};
use es_cluster::sim::{Behaviour, Effect, Faults, SimCluster, SimMachine, Traced};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;

/// Runs a test on one thread, with a clock that skips waits.
pub(crate) fn paused<T>(work: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("runtime").block_on(work)
}

/// Observes everything, as both programs do.
pub(crate) async fn observe(cluster: &SimCluster, platform: &Platform) -> Inventory {
    let mut inventory = Inventory::default();
    for (name, host) in &platform.hosts {
        let instances = platform.declared.values().filter(|one| one.id.host == *name);
        let instances = instances.map(|one| Arc::new(one.clone())).collect();
        let wanted = ObservationRequest { host: Arc::new(host.clone()), instances, verify: false };
        let seen = match cluster.host(name).expect("a host").observe(&wanted).await {
            Ok(seen) => Observation::Seen(seen),
            Err(error) => Observation::Unseen(NotObserved { why: error.to_string() }),
        };
        inventory.hosts.insert(name.clone(), seen);
    }
    let services = cluster.services();
    inventory.services = es_cluster::probe::observe_services(platform, &inventory.hosts, services.as_ref()).await;
    inventory
}

/// A plan that waives the outage of small quorums, as an operator would.
pub(crate) fn plan_of(platform: &Platform, inventory: &Inventory) -> (Plan, PlanReport) {
    let mut waivers = BTreeMap::new();
    let make = |waivers: &BTreeMap<Name, String>| {
        let options = PlanOptions { waivers: waivers.clone(), ..PlanOptions::default() };
        plan(&PlanInput { platform, inventory, options: &options })
    };
    let first = make(&waivers);
    if !first.0.refusals.iter().any(|refusal| refusal.name.as_str() == "quorum-outage") {
        return first;
    }
    waivers.insert(Name::new("quorum-outage").expect("name"), "a test".to_owned());
    make(&waivers)
}

/// How an apply ended.
#[derive(Debug)]
pub(crate) struct Applied {
    pub(crate) plan: Plan,
    /// `None` when the controller died.
    pub(crate) outcome: Option<ApplyOutcome>,
    pub(crate) events: Vec<Event>,
    pub(crate) trace: Vec<Traced>,
    /// Instances that existed before the run.
    pub(crate) existed: BTreeSet<InstanceId>,
}

impl Applied {
    /// How the run ended. Fails if the controller died.
    #[track_caller]
    pub(crate) fn end(&self) -> &RunEnd {
        &self.outcome.as_ref().expect("the controller lives").end
    }

    /// The exit code of `esapply`. Fails if the controller died.
    #[track_caller]
    pub(crate) fn exit_code(&self) -> u8 {
        self.outcome.as_ref().expect("the controller lives").exit_code()
    }

    /// Fails unless the whole plan was applied.
    #[track_caller]
    pub(crate) fn assert_done(&self) {
        assert_eq!(*self.end(), RunEnd::Done, "{}", self.report());
    }

    /// The report of a run that failed.
    #[track_caller]
    pub(crate) fn failure(&self) -> &FailureReport {
        match self.end() {
            RunEnd::Failed { bundle } => bundle,
            end => panic!("{end:#?}\n{}", self.report()),
        }
    }

    /// Whether the generation of this instance was started anywhere.
    pub(crate) fn started(&self, broken: &Instance) -> bool {
        let wanted = Some(broken.content_generation);
        self.trace
            .iter()
            .any(|traced| matches!(&traced.effect, Effect::Start { generation, .. } if *generation == wanted))
    }

    /// Whether an instance of a role was started that had not existed before.
    pub(crate) fn plan_starts_new(&self, role: &RoleId) -> bool {
        let new = |id: &InstanceId| id.role == *role && !self.existed.contains(id);
        self.trace.iter().any(|traced| matches!(&traced.effect, Effect::Start { instance, .. } if new(instance)))
    }

    /// Every instance that was disturbed.
    pub(crate) fn disturbed(&self) -> BTreeSet<InstanceId> {
        self.trace.iter().filter_map(|traced| traced.effect.disturbs().cloned()).collect()
    }

    /// The plan and the events, for the message of a failed assertion.
    pub(crate) fn report(&self) -> String {
        let step = |step: &es_cluster::plan::Step| {
            let needs: Vec<&str> = step.after.iter().map(|need| need.0.as_str()).collect();
            let rolls = match &step.kind {
                StepKind::Roll(roll) => vec![roll.clone()],
                StepKind::PickNext { candidates, .. } => candidates.clone(),
                _ => vec![],
            };
            let rolls = rolls.iter().map(|roll| format!("\n      {} {:?}", roll.instance, roll.actions));
            format!("  {:?} {} <- {needs:?}{}\n", step.wave, step.id.0, rolls.collect::<Vec<_>>().concat())
        };
        let steps = self.plan.steps.iter().map(step).collect::<Vec<_>>().concat();
        let disturbing = self.trace.iter().filter(|traced| traced.effect.disturbs().is_some());
        let line = |traced: &Traced| format!("  {:?} {:?} of {:?}", traced.at, traced.effect, traced.ready);
        let trace: Vec<String> = disturbing.map(line).collect();
        format!("steps:\n{steps}trace:\n{}", trace.join("\n"))
    }
}

/// How a plan is applied.
#[derive(Debug, Clone, Default)]
pub(crate) struct How {
    pub cancel: Option<Cancel>,
    pub lock_within: Duration,
    /// How many steps run at the same time, if that is not the library's default.
    pub parallel: Option<usize>,
    #[cfg(feature = "mutants")]
    pub mutation: Option<apply::Mutation>,
}

impl How {
    /// With an operator who may interrupt the run.
    pub(crate) const fn interrupted(cancel: Cancel) -> Self {
        Self {
            cancel: Some(cancel),
            lock_within: Duration::ZERO,
            parallel: None,
            #[cfg(feature = "mutants")]
            mutation: None,
        }
    }

    #[cfg_attr(not(feature = "mutants"), expect(clippy::unused_self, reason = "it says which mistake is made"))]
    pub(crate) fn options(&self, run: usize) -> ApplyOptions {
        let claim = Claim {
            who: "tester@here pid 1".into(),
            why: "esapply".into(),
            since: "2026-01-01T00:00:00Z".into(),
            job: None,
        };
        let run = format!("2026{run:04}");
        let options = ApplyOptions { lock_within: self.lock_within, ..ApplyOptions::new(claim, run, false) };
        let options = ApplyOptions { parallel: self.parallel.unwrap_or(options.parallel), ..options };
        #[cfg(feature = "mutants")]
        let options = ApplyOptions { mutation: self.mutation, ..options };
        options
    }
}

/// Plans and applies once.
pub(crate) async fn converge(cluster: &SimCluster, platform: &Platform, how: &How) -> Applied {
    let inventory = observe(cluster, platform).await;
    let (plan, _) = plan_of(platform, &inventory);
    apply_plan(cluster, platform, &inventory, plan, how).await
}

/// Applies a plan.
pub(crate) async fn apply_plan(
    cluster: &SimCluster,
    platform: &Platform,
    inventory: &Inventory,
    plan: Plan,
    how: &How,
) -> Applied {
    apply_with(cluster, platform, inventory, plan, how, None).await
}

/// Applies a plan that may sign certificates.
pub(crate) async fn apply_with(
    cluster: &SimCluster,
    platform: &Platform,
    inventory: &Inventory,
    plan: Plan,
    how: &How,
    signers: Option<Arc<Signers>>,
) -> Applied {
    let existed = platform.declared.keys().filter(|id| exists(cluster, id)).cloned().collect();
    cluster.take_trace();
    let (sender, mut receiver) = mpsc::channel(1024);
    let run = platform.hosts.keys().filter_map(|host| cluster.machine(host)).map(|host| host.history.len()).max();
    let options = ApplyOptions { signers, ..how.options(run.unwrap_or(0)) };
    let mut events = Vec::new();
    let cancel = how.cancel.clone().unwrap_or_default();
    let outcome = {
        let work = apply::apply(&plan, platform, inventory, cluster, options, sender, cancel);
        tokio::pin!(work);
        loop {
            tokio::select! {
                biased;
                () = cluster.died() => break None,
                event = receiver.recv() => events.extend(event),
                outcome = &mut work => break Some(outcome),
            }
        }
    };
    while let Ok(event) = receiver.try_recv() {
        events.push(event);
    }
    Applied { plan, outcome, events, trace: cluster.take_trace(), existed }
}

/// Whether no instance of the role runs what is declared for this one.
pub(crate) fn is_new(cluster: &SimCluster, one: &Instance) -> bool {
    let runs = |host: &HostName| {
        let machine = cluster.machine(host)?;
        machine.instances.get(one.id.role.as_str())?.current
    };
    cluster.hosts().iter().all(|host| runs(host) != Some(one.content_generation))
}

fn exists(cluster: &SimCluster, id: &InstanceId) -> bool {
    let machine = cluster.machine(&id.host);
    machine.is_some_and(|machine| machine.instances.get(id.role.as_str()).is_some_and(|one| one.has_data))
}

/// A platform that was converged from nothing.
pub(crate) async fn converged(spec: &Spec, behaviour: Behaviour, seed: u64) -> (SimCluster, Platform) {
    let platform = declare(spec);
    let cluster = SimCluster::new(&platform, behaviour, seed);
    let applied = converge(&cluster, &platform, &How::default()).await;
    let outcome = applied.outcome.expect("the controller lives");
    assert_eq!(outcome.exit_code(), 0, "{outcome:#?}");
    (cluster, platform)
}

/// What a plan finds to do; empty if there is nothing.
pub(crate) async fn left_to_do(cluster: &SimCluster, platform: &Platform) -> Vec<String> {
    let (plan, _) = plan_of(platform, &observe(cluster, platform).await);
    plan.steps.iter().map(|step| format!("{}: {:?}", step.id.0, step.reason)).collect()
}

/// Lets time pass until the services have settled.
pub(crate) async fn settle(cluster: &SimCluster) {
    let _ = cluster;
    tokio::time::sleep(Duration::from_mins(1)).await;
}

/// Applies a drift to the platform.
pub(crate) fn drift(cluster: &SimCluster, platform: &Platform, drift: Drift) {
    let instance = |index: usize| platform.declared.values().nth(index % platform.declared.len()).expect("one");
    let host = |index: usize| platform.hosts.keys().nth(index % platform.hosts.len()).expect("one");
    let edit = |id: &InstanceId, path: &str, text: &str| {
        cluster.by_hand(&id.host, |machine| {
            let one = machine.instances.get_mut(id.role.as_str());
            let Some(one) = one.filter(|one| one.current.is_some()) else { return };
            let current = one.current;
            let generation = one.generations.iter_mut().find(|generation| Some(generation.content) == current);
            if let Some(file) = generation.and_then(|generation| generation.files.get_mut(path)) {
                *file = (Digest::of(text.as_bytes()), 0o644, text.to_owned());
            }
        });
    };
    match drift {
        Drift::Kill(index) => cluster.kill(&instance(index).id),
        Drift::EditConf(index) => edit(&instance(index).id, "main.conf", "by hand\n"),
        Drift::EditNote(index) => edit(&instance(index).id, "notes", "by hand\n"),
        Drift::DamageSoftware(index) => cluster.by_hand(host(index), |machine| {
            if let Some(state) = machine.software.values_mut().next() {
                *state = SoftwareObservation::Damaged(vec!["bin/run".to_owned()]);
            }
        }),
        Drift::KillSupervisor(index) => cluster.by_hand(host(index), |machine| machine.supervisor = None),
        Drift::EditUnit(index) => cluster.by_hand(&instance(index).id.host, |machine| {
            if let Some(unit) = machine.units.get_mut(&instance(index).unit) {
                *unit = Digest::of(b"by hand");
            }
        }),
        Drift::Reboot(index) => cluster.reboot(host(index)),
        Drift::Setting(index) => {
            let one = instance(index);
            if !one.module.settled.is_empty() {
                cluster.set_setting(&one.service, &setting(), CHANGED.into());
            }
        }
        Drift::UndoLeft(index) => {
            let one = instance(index);
            if !one.module.settled.is_empty() {
                cluster.set_setting(&one.service, &setting(), CHANGED.into());
                cluster.by_hand(&one.id.host, |machine| undo_left(machine, &one.service, &one.id));
            }
        }
        Drift::ByHand(index) => cluster.by_hand(&instance(index).id.host, |machine| {
            if let Some(one) = machine.instances.get_mut(instance(index).id.role.as_str()) {
                one.start_by_hand();
            }
        }),
        Drift::Debris(index) => cluster.by_hand(host(index), |machine| {
            machine.debris.insert("software/.tmp-left".to_owned());
        }),
    }
}

fn undo_left(machine: &mut SimMachine, service: &ServiceName, instance: &InstanceId) {
    let (service, instance, value) = (service.clone(), instance.clone(), Value::Null);
    let name = format!("{service}.{}.json", setting());
    machine.undo.insert(name, UndoRecord { service, instance, setting: setting(), value, trial: None });
}

/// The lasting state in comparable words: without pids, times and journals.
pub(crate) fn state(cluster: &SimCluster, platform: &Platform) -> BTreeMap<String, String> {
    let mut state = BTreeMap::new();
    for name in platform.hosts.keys() {
        let Some(machine) = cluster.machine(name) else { continue };
        let (prepared, supervisor) = (machine.prepared, machine.supervisor.is_some());
        let (units, boot) = (&machine.units, &machine.boot);
        let rest = (units, boot, &machine.undo, &machine.debris, &machine.software, &machine.lock);
        state.insert(name.to_string(), format!("{prepared} {supervisor} {rest:?}"));
        for (role, one) in &machine.instances {
            let generations: BTreeSet<Digest> = one.generations.iter().map(|generation| generation.content).collect();
            let current = one.current.and_then(|current| one.generation(&current));
            let files = current.map(|generation| &generation.files);
            let watched = |parent: u32| (parent == 1, Some(parent) == machine.supervisor);
            let runs = one.process.map(|process| (process.content, process.restart, watched(process.parent)));
            let held = one.held.as_ref().map(|held| (&held.what, held.from, held.to));
            let text = format!("{:?} {runs:?} {held:?} {files:?} {:?} {generations:?}", one.current, one.placed);
            state.insert(format!("{role}@{name}"), text);
        }
    }
    for service in platform.services.keys() {
        state.insert(format!("setting of {service}"), cluster.setting(service, &setting()).to_string());
    }
    state
}

/// What differs between two states, in words.
pub(crate) fn differences(wanted: &BTreeMap<String, String>, found: &BTreeMap<String, String>) -> Vec<String> {
    let names: BTreeSet<&String> = wanted.keys().chain(found.keys()).collect();
    let differs = names.into_iter().filter(|name| wanted.get(*name) != found.get(*name));
    differs.map(|name| format!("{name}: wanted {:?}, found {:?}", wanted.get(name), found.get(name))).collect()
}

/// Sets faults and forgets the trace so far.
pub(crate) fn with_faults(cluster: &SimCluster, faults: Faults) {
    cluster.set_faults(faults);
    cluster.take_trace();
}
