//! The state of the simulated platform, and the rules by which its services behave.

use super::behaviour::Behaviour;
use super::faults::{FaultTime, Faults, GenerationFault};
use super::machine::{Generation, SimMachine, SimProcess};
use super::placement::DataPiece;
use super::sim_flow::SimFlow;
use super::trace::{Effect, Traced};
use crate::desired::Platform;
use crate::inventory::version_of;
use crate::model::{Digest, HostName, InstanceId, Module, Name, ServiceName, Version};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The whole state.
#[derive(Debug, Clone)]
pub(crate) struct SimWorld {
    pub(crate) behaviour: Behaviour,
    pub(crate) faults: Faults,
    faults_since: Instant,
    pub(crate) hosts: BTreeMap<HostName, SimMachine>,
    pub(crate) members: BTreeMap<InstanceId, SimMember>,
    pub(crate) settings: BTreeMap<(ServiceName, Name), Value>,
    /// An instance has only those settings of its own that a test has set.
    pub(crate) own_settings: BTreeMap<(InstanceId, Name), Value>,
    pub(crate) placement: Vec<DataPiece>,
    pub(crate) trace: Vec<Traced>,
    pub(crate) operations: usize,
    pub(crate) reads: usize,
    /// Instances that are being drained, and since when.
    pub(super) excluded: BTreeMap<InstanceId, Instant>,
    /// Instances that were empty when they were stopped.
    pub(super) emptied: BTreeSet<InstanceId>,
    pub(super) leaders: BTreeMap<ServiceName, Leader>,
    pub(super) flow: SimFlow,
    pub(super) seed: u64,
    next_pid: u32,
    next_lock: u64,
    began: Instant,
    failed_start: bool,
    stumbled: BTreeSet<HostName>,
}

/// An instance as a member of its service.
#[derive(Debug, Clone)]
pub(crate) struct SimMember {
    pub(crate) service: ServiceName,
    pub(crate) votes: bool,
    /// Whether the files of the other members name it.
    pub(crate) declared: bool,
    /// The generations of the last platform that declared it: their lists of members name it.
    pub(super) listed_in: Arc<BTreeSet<Digest>>,
    /// Whether its versions can be mixed only with a pin.
    pub(crate) phased: bool,
    /// Its module, and the version that is declared.
    pub(crate) software: (Arc<Module>, Version),
}

/// The leader of a service.
#[derive(Debug, Clone)]
pub(super) struct Leader {
    pub(super) instance: Option<InstanceId>,
    /// There is no leader before this moment.
    pub(super) after: Instant,
}

impl SimWorld {
    pub(crate) fn new(behaviour: Behaviour, seed: u64) -> Self {
        let now = Instant::now();
        Self {
            behaviour,
            faults: Faults::default(),
            faults_since: now,
            hosts: BTreeMap::new(),
            members: BTreeMap::new(),
            settings: BTreeMap::new(),
            own_settings: BTreeMap::new(),
            placement: Vec::new(),
            trace: Vec::new(),
            operations: 0,
            reads: 0,
            excluded: BTreeMap::new(),
            emptied: BTreeSet::new(),
            leaders: BTreeMap::new(),
            flow: SimFlow::default(),
            seed,
            next_pid: 100,
            next_lock: 0,
            began: now,
            failed_start: false,
            stumbled: BTreeSet::new(),
        }
    }

    pub(crate) fn declare(&mut self, platform: &Platform) {
        self.flow.declare(platform);
        for (name, host) in &platform.hosts {
            self.hosts.entry(name.clone()).or_default().prefix.clone_from(&host.prefix);
        }
        let generations = Arc::new(platform.declared.values().map(|instance| instance.content_generation).collect());
        let member = |instance: &crate::desired::Instance| SimMember {
            service: instance.service.clone(),
            votes: instance.votes,
            declared: true,
            listed_in: Arc::clone(&generations),
            phased: instance.module.phases.iter().any(|phases| phases.begins.is_none()),
            software: (Arc::clone(&instance.module), instance.version.clone()),
        };
        // Instances that are not declared stay members until they are removed from their host.
        let hosts = &self.hosts;
        let exists =
            |id: &InstanceId| hosts.get(&id.host).is_some_and(|host| host.instances.contains_key(id.role.as_str()));
        self.members.retain(|id, _| exists(id));
        self.members.values_mut().for_each(|member| member.declared = false);
        self.members.extend(platform.declared.iter().map(|(id, instance)| (id.clone(), member(instance))));
    }

    pub(crate) fn set_faults(&mut self, faults: Faults) {
        self.move_flow();
        self.faults = faults;
        self.faults_since = Instant::now();
        (self.operations, self.reads) = (0, 0);
        self.failed_start = false;
        // The locks of a controller that died end with it.
        for machine in self.hosts.values_mut() {
            machine.lock = None;
        }
    }

    /// Time since the platform was made.
    pub(super) fn age(&self) -> Duration {
        self.began.elapsed()
    }

    /// Time since the faults were set.
    pub(crate) fn faulty_for(&self) -> Duration {
        self.faults_since.elapsed()
    }

    /// Counts an operation. Returns its number, and the moment at which the controller dies in it.
    pub(crate) fn next_operation(&mut self) -> (usize, Option<FaultTime>) {
        let number = self.operations;
        self.operations += 1;
        (number, self.faults.crash.filter(|crash| crash.at == number).map(|crash| crash.when))
    }

    /// Whether an operation on the host fails this time; never twice in a row.
    pub(crate) fn stumbles(&mut self, host: &HostName) -> bool {
        if self.faults.flaky == 0 || self.stumbled.remove(host) {
            return false;
        }
        let stumbles = self.operations % self.faults.flaky == self.faults.flaky - 1;
        if stumbles {
            self.stumbled.insert(host.clone());
        }
        stumbles
    }

    pub(crate) const fn pid(&mut self) -> u32 {
        self.next_pid += 1;
        self.next_pid
    }

    pub(crate) const fn lock_number(&mut self) -> u64 {
        self.next_lock += 1;
        self.next_lock
    }

    /// Whether instances can start.
    pub(crate) fn may_start(&self) -> bool {
        !(self.faults.broken_after_failure && self.failed_start)
    }

    pub(crate) fn start_failed(&mut self) {
        self.failed_start = true;
    }

    /// Removes processes that have ended by now, and moves the heartbeats.
    pub(crate) fn settled(&mut self) -> &mut Self {
        let now = Instant::now();
        for instance in self.hosts.values_mut().flat_map(|machine| machine.instances.values_mut()) {
            if instance.process.is_some_and(|process| process.ends.is_some_and(|end| end <= now)) {
                (instance.process, instance.dead) = (None, None);
            }
        }
        self.move_flow();
        self
    }

    pub(crate) fn process(&self, id: &InstanceId) -> Option<SimProcess> {
        self.hosts.get(&id.host)?.instances.get(id.role.as_str())?.process
    }

    pub(crate) fn bad(&self, process: &SimProcess) -> Option<GenerationFault> {
        self.faults.bad.get(&process.content).copied()
    }

    /// Whether a process has started completely and is not being stopped.
    fn is_up(&self, id: &InstanceId) -> bool {
        let Some(process) = self.process(id) else { return false };
        let reachable = !self.is_unreachable(&id.host);
        let works = matches!(
            self.bad(&process),
            None | Some(GenerationFault::Sickens(_) | GenerationFault::Ails | GenerationFault::KeepsEnding(_))
        );
        let works = works && !self.presents_expired(id);
        reachable && works && process.ends.is_none() && process.started.elapsed() >= self.behaviour.start
    }

    pub(crate) fn is_unreachable(&self, host: &HostName) -> bool {
        self.faults.unreachable.get(host).is_some_and(|after| self.faulty_for() >= *after)
    }

    /// Instances that serve: up, and with a majority of the voters when the service has voters.
    pub(crate) fn ready(&self) -> BTreeSet<InstanceId> {
        let oldest = self.oldest_unpinned_software();
        let up: BTreeSet<&InstanceId> =
            self.members.keys().filter(|id| self.is_up(id) && self.is_compatible(id, &oldest)).collect();
        let mut incomplete = self.without_majority(&up);
        if self.behaviour.serves_with_all_roles {
            let roles_up: BTreeSet<_> = up.iter().map(|id| &id.role).collect();
            let missing = self.members.iter().filter(|(id, member)| member.declared && !roles_up.contains(&id.role));
            incomplete.extend(missing.map(|(_, member)| &member.service));
        }
        let serves =
            |id: &&InstanceId| self.members.get(*id).is_some_and(|member| !incomplete.contains(&member.service));
        up.iter().copied().filter(serves).cloned().collect()
    }

    /// Services with voters of which at most half are up.
    fn without_majority(&self, up: &BTreeSet<&InstanceId>) -> BTreeSet<&ServiceName> {
        let mut voters: BTreeMap<&ServiceName, (usize, usize)> = BTreeMap::new();
        for (id, member) in self.members.iter().filter(|(_, member)| member.votes) {
            let is_up = up.contains(id);
            // Voters that were never started do not count against a service that grows.
            let counts = if member.declared { self.exists(id) } else { is_up };
            let (present, all) = voters.entry(&member.service).or_default();
            *present += usize::from(is_up);
            *all += usize::from(counts);
        }
        let lacking = voters.into_iter().filter(|(_, (present, all))| *all > 0 && *present <= all / 2);
        lacking.map(|(service, _)| service).collect()
    }

    /// Whether an instance was ever started.
    pub(crate) fn exists(&self, id: &InstanceId) -> bool {
        let instance = self.hosts.get(&id.host).and_then(|machine| machine.instances.get(id.role.as_str()));
        instance.is_some_and(|instance| instance.has_data || instance.process.is_some())
    }

    /// Whether an instance serves, and fails what the gate `healthy` asks of each one.
    pub(crate) fn ails(&self, id: &InstanceId) -> bool {
        self.process(id).is_some_and(|process| self.bad(&process) == Some(GenerationFault::Ails))
    }

    /// An error when a service is not healthy with these members. Those that were `unhealthy` before may ail.
    pub(crate) fn healthy(
        &self,
        service: &ServiceName,
        members: &[InstanceId],
        unhealthy: &BTreeSet<InstanceId>,
    ) -> Result<(), String> {
        if let Some(id) = members.iter().find(|id| self.ails(id) && !unhealthy.contains(id)) {
            return Err(format!("{id} ails"));
        }
        let ready = self.ready();
        let is_needed = |id: &InstanceId, member: &SimMember| {
            self.behaviour.healthy_with_all_data && member.service == *service && self.exists(id)
        };
        let with_data = self.members.iter().filter(|(id, member)| is_needed(id, member)).map(|(id, _)| id);
        if let Some(missing) = members.iter().chain(with_data).find(|id| !ready.contains(id)) {
            return Err(format!("{missing} does not serve"));
        }
        for id in ready.iter().filter(|id| self.members.get(*id).is_some_and(|member| member.service == *service)) {
            let Some(process) = self.process(id) else { continue };
            if process.started.elapsed() < self.behaviour.start + self.behaviour.heal {
                return Err(format!("{id} is catching up"));
            }
            if let Some(GenerationFault::Sickens(after)) = self.bad(&process)
                && process.started.elapsed() >= after
            {
                return Err(format!("{id} makes the service unhealthy"));
            }
        }
        Ok(())
    }

    /// What is left on an instance: one copy, until some time after its drain began.
    pub(crate) fn left(&self, id: &InstanceId) -> Vec<Value> {
        let gone = self.excluded.get(id).is_some_and(|since| since.elapsed() >= self.behaviour.copies);
        if gone { Vec::new() } else { vec![Value::String("a copy".to_owned())] }
    }

    /// A setting was written: the instances that it names are drained.
    pub(crate) fn drain_named(&mut self, value: &Value) {
        let text = value.to_string();
        let named = |id: &&InstanceId| text.contains(&format!("leave {id}"));
        let named: BTreeSet<InstanceId> = self.members.keys().filter(named).cloned().collect();
        self.excluded.retain(|id, _| named.contains(id));
        for id in named {
            self.excluded.entry(id).or_insert_with(Instant::now);
        }
    }

    /// An error when a phase may not begin: the service is not healthy, or its members run several versions.
    pub(crate) fn may_begin(&self, service: &ServiceName, members: &[InstanceId]) -> Result<(), String> {
        let versions: BTreeSet<&String> = members.iter().filter_map(|id| self.runs(id)?.software.first()).collect();
        if versions.len() > 1 {
            return Err(format!("{service} runs {versions:?}"));
        }
        self.healthy(service, members, &BTreeSet::new())
    }

    /// The generation that the process of an instance runs.
    fn runs(&self, id: &InstanceId) -> Option<&Generation> {
        let instance = self.hosts.get(&id.host)?.instances.get(id.role.as_str())?;
        instance.generation(&instance.process.as_ref()?.content)
    }

    /// Whether an instance runs this version; `None`: the declared one.
    pub(super) fn answers_as(&self, id: &InstanceId, version: Option<&Version>) -> bool {
        let Some((module, declared)) = self.members.get(id).map(|member| &member.software) else { return true };
        let runs = self.runs(id).and_then(|own| version_of(module, &own.software));
        runs.is_none_or(|runs| runs == *version.unwrap_or(declared))
    }

    /// Whether an instance can work with the others: one of a newer version has to be pinned while older ones run.
    fn is_compatible(&self, id: &InstanceId, oldest: &BTreeMap<&ServiceName, Option<&String>>) -> bool {
        self.unpinned_software(id).is_none_or(|(service, own)| oldest.get(service).is_none_or(|oldest| own <= *oldest))
    }

    /// For each service with phases, the oldest software that runs without a pin.
    fn oldest_unpinned_software(&self) -> BTreeMap<&ServiceName, Option<&String>> {
        let mut oldest = BTreeMap::new();
        for (service, software) in self.members.keys().filter_map(|id| self.unpinned_software(id)) {
            oldest.entry(service).and_modify(|known| *known = software.min(*known)).or_insert(software);
        }
        oldest
    }

    fn unpinned_software(&self, id: &InstanceId) -> Option<(&ServiceName, Option<&String>)> {
        let member = self.members.get(id).filter(|member| member.phased)?;
        let running = self.runs(id).filter(|own| !own.files.keys().any(|path| path.starts_with("phase-")))?;
        Some((&member.service, running.software.first()))
    }

    /// An error when another instance of the service has not been serving for long enough.
    pub(crate) fn safe_to_stop(&self, id: &InstanceId) -> Result<(), String> {
        let Some(member) = self.members.get(id) else { return Err("it is no member of a service".to_owned()) };
        let ready = self.ready();
        let others = self.members.iter().filter(|(other, mate)| mate.service == member.service && *other != id);
        for (other, _) in others.filter(|(other, _)| self.exists(other)) {
            let settled = self.process(other).is_some_and(|process| {
                process.started.elapsed() >= self.behaviour.start + self.behaviour.heal + self.behaviour.copies
            });
            if !ready.contains(other) || !settled {
                return Err(format!("{other} has not copied everything yet"));
            }
        }
        Ok(())
    }

    /// Adds an effect to the trace, just before it happens.
    pub(crate) fn note(&mut self, effect: Effect) {
        let ready = self.ready();
        let leaders = self.leaders_among(&ready);
        let announced = self.announced(&effect);
        let machine = effect.host().and_then(|host| self.hosts.get(host));
        let locked = machine.is_none_or(|machine| machine.lock.is_some());
        self.trace.push(Traced { at: self.began.elapsed(), effect, ready, leaders, announced, locked });
    }

    /// Whether the journal of the host has an open action on the instance.
    fn announced(&self, effect: &Effect) -> bool {
        let Some(instance) = effect.disturbs() else { return true };
        let Some(machine) = self.hosts.get(&instance.host) else { return false };
        let subject = format!("\"subject\":\"{instance}\"");
        let mut open = 0;
        // Only the last run's journal counts: a lost controller leaves open actions in its own.
        for line in machine.history.values().last().into_iter().flatten().filter(|line| line.contains(&subject)) {
            if line.contains("\"record\":\"begin\"") {
                open += 1;
            } else if line.contains("\"record\":\"end\"") {
                open -= 1;
            }
        }
        open > 0
    }
}
