//! Removals: the data of an instance is moved away, it is stopped, and everything that would start it again is deleted.
//! Its data folder stays.
//!
//! Removals come last, in the order of stops: by then the clients of the instance have a configuration without it.

use super::majority::LoweredMajority;
use super::roll::stop_process;
use crate::desired::{DesiredService, Instance};
use crate::model::{Drain, InstanceId, Module, ModuleName, ServiceName};
use crate::plan::known::Known;
use crate::plan::known::removed::{self, RemovedInstance};
use crate::plan::rules::Safety;
use crate::plan::sequence::{Sequence, StepDraft};
use crate::plan::{Action, GateKind, Members, Note, PlanInput, Reason, Refusal, Roll, StepKind, Wave};
use std::collections::{BTreeMap, BTreeSet};

/// The rules about removals that do not depend on the order of steps.
pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    let input = &known.input;
    if !removed::removes_instances(input) {
        return;
    }
    for service in input.platform.services.values() {
        let removed = removed::selected(input, service);
        let upgraded = known.of_service(service).find(|facts| facts.upgrade.is_some());
        if let (Some(first), Some(upgraded)) = (removed.first(), upgraded) {
            let message = format!("{} would be removed while {} changes its version", first.id(), upgraded.id());
            let help = "declare the running version and apply the removal first, then change the version";
            safety.refuse(Refusal::LEAVES_UPGRADE, message, help);
        }
        for removed in &removed {
            judge_data(input, service, removed, safety);
        }
    }
}

/// Refuses to remove data that no other instance can take over, or that can't be moved away.
fn judge_data(input: &PlanInput<'_>, service: &DesiredService, removed: &RemovedInstance<'_>, safety: &mut Safety) {
    let id = removed.id();
    if removed::drain(removed.instance).is_none() || removed.observed.drained && !removed.runs() {
        return;
    }
    if !can_take_over(input, removed.instance) {
        let name = &service.name;
        let message = format!("removing {id} would leave no instance of {name} to take over its data");
        let help = match successor(input, removed.instance) {
            Some(successor) => format!(
                "if {successor} shall take its place, write `{successor} \"VERSION\" continues=\"{}\"` into `versions`: it \
                 keeps the instances and their data",
                removed.instance.module.name.value
            ),
            None => format!("place {name} on another host; a waiver stops the instance and leaves its data on disk"),
        };
        safety.refuse(Refusal::LAST_COPY, message, &help);
    } else if !removed.is_up() && removed.observed.has_data {
        let message = format!("{id} is not up, so its data can't be moved away before it is removed");
        let repair = if removed.observed.held.is_some() {
            format!("declare it again and run `esapply start {id}` first")
        } else {
            "declare it again and run `esapply`, which repairs it, first".to_owned()
        };
        let help = format!("{repair}; with a waiver its data folder may have the only copy of some data");
        safety.refuse(Refusal::UNDRAINED, message, &help);
    }
}

/// A declared module that can continue the removed instance's.
fn successor<'a>(input: &PlanInput<'a>, removed: &Instance) -> Option<&'a ModuleName> {
    let mut modules = input.platform.services.values().map(|service| &service.module);
    let continues = |module: &Module| module.continues.as_ref().is_some_and(|earlier| *earlier == removed.module.name);
    modules.find(|module| continues(module)).map(|module| &module.name.value)
}

/// Whether another instance of the service stores the same kind of data.
fn can_take_over(input: &PlanInput<'_>, removed: &Instance) -> bool {
    let service = input.platform.services.get(&removed.service);
    let mut ids = service.into_iter().flat_map(|service| &service.instances);
    ids.any(|id| input.platform.declared.get(id).is_some_and(|other| removed::drain(other).is_some()))
}

/// Plans the removals of all services.
pub(in crate::plan) struct Removals<'p, 'a> {
    pub(in crate::plan) input: &'p PlanInput<'a>,
    /// Instances that are up when the removals begin, by service.
    pub(in crate::plan) up: BTreeMap<ServiceName, BTreeSet<InstanceId>>,
    /// Services that this plan does not bring up to date: their instances are removed by a later run.
    pub(in crate::plan) partial: &'p BTreeSet<ServiceName>,
}

impl Removals<'_, '_> {
    /// Adds the removals, one after the other. `starts` are the services in the order of their starts.
    pub(in crate::plan) fn add(
        mut self,
        starts: &[ServiceName],
        sequence: &mut Sequence,
        safety: &mut Safety,
        notes: &mut Vec<Note>,
    ) {
        if !removed::removes_instances(self.input) {
            return;
        }
        // Services without declared instances are not among the starts, and go first.
        let services = &self.input.platform.services;
        let undeclared = services.values().filter(|service| service.instances.is_empty()).map(|service| &service.name);
        for service in undeclared.chain(starts.iter().rev()).filter_map(|name| services.get(name)) {
            let removed = removed::selected(self.input, service);
            let Some(first) = removed.first() else { continue };
            if self.partial.contains(&service.name) {
                notes.push(Note::LeavesLater { instance: first.id().clone(), service: service.name.clone() });
            } else {
                self.add_service(service, &removed, sequence, safety);
            }
        }
    }

    fn add_service(
        &mut self,
        service: &DesiredService,
        removed: &[RemovedInstance<'_>],
        sequence: &mut Sequence,
        safety: &mut Safety,
    ) {
        let up = self.up.entry(service.name.clone()).or_default();
        let mut majority = LoweredMajority::new(self.input, service, up);
        for removed in removed {
            judge_quorum(self.input, service, removed, up, safety);
            up.remove(removed.id());
            let lowering = majority.remove(self.input, service, removed, up);
            sequence.one_by_one(lowering.before);
            let kind = StepKind::Roll(removal_roll(self.input, removed, up));
            let draft = StepDraft::new(format!("leave {}", removed.id()), kind, vec![Reason::Undeclared]);
            sequence.group(vec![draft.in_wave(Wave::Leave)]);
            sequence.one_by_one(lowering.after);
        }
        if let Some(gate) = service.module.converged.as_ref().filter(|_| !up.is_empty()) {
            let (gate, within, members) = (GateKind::Converged, gate.within, Members::of(up.iter().cloned()));
            let kind = StepKind::Gate { service: service.name.clone(), gate, members, within };
            sequence.group(vec![StepDraft::new(format!("{} converged", service.name), kind, vec![Reason::Follows])]);
        }
    }
}

/// Whether a removed voter gives up its vote before its stop. Another voter must be up to take it.
fn resigns(input: &PlanInput<'_>, removed: &RemovedInstance<'_>, up: &BTreeSet<InstanceId>) -> bool {
    let is_other_voter = |id: &InstanceId| input.platform.declared.get(id).is_some_and(|other| other.votes);
    removed.can_leave() && up.iter().any(is_other_voter)
}

/// Refuses a removal after which the voters that stay have no majority of all voters. The removed one is among these,
/// unless it resigns.
pub(in crate::plan) fn judge_quorum(
    input: &PlanInput<'_>,
    service: &DesiredService,
    removed: &RemovedInstance<'_>,
    up: &BTreeSet<InstanceId>,
    safety: &mut Safety,
) {
    // An instance that never ran does not count as a member yet.
    let is_member = |instance: &&Instance| {
        let has_data = || input.instance(&instance.id).is_some_and(|observed| observed.has_data);
        instance.votes && (up.contains(&instance.id) || has_data())
    };
    let staying: Vec<&Instance> =
        service.instances.iter().filter_map(|id| input.platform.declared.get(id)).filter(is_member).collect();
    let staying_up = staying.iter().filter(|instance| up.contains(&instance.id)).count();
    let voters = staying.len() + usize::from(!resigns(input, removed, up));
    // A service that is removed completely needs no majority.
    if !removed.instance.votes || !removed.runs() || staying.is_empty() || staying_up * 2 > voters {
        return;
    }
    let (id, name) = (removed.id(), &service.name);
    let message = format!("removing {id} would leave {staying_up} of {voters} voters of {name} up");
    let refusal = if staying.len() < 2 { Refusal::QUORUM_OUTAGE } else { Refusal::QUORUM };
    safety.refuse(refusal, message, "start the other voters first, or place the service on more hosts");
}

fn removal_roll(input: &PlanInput<'_>, removed: &RemovedInstance<'_>, up: &BTreeSet<InstanceId>) -> Roll {
    let module = &removed.instance.module;
    let mut actions = Vec::new();
    let drain = drain_before(input, removed);
    actions.extend(drain.map(|drain| Action::Drain { within: drain.within }));
    if removed.is_up() && !up.is_empty() {
        actions.push(Action::CheckSafe);
    }
    if resigns(input, removed, up) {
        actions.push(Action::BeforeStop);
    }
    if removed.runs() {
        actions.push(stop_process(removed.instance, removed.running()));
    }
    actions.push(Action::Withdraw);
    let after_stop = removed.instance.drain_settings(&module.members.after_stop);
    if drain.is_some() || !up.is_empty() && !after_stop.is_empty() {
        actions.push(Action::PutBack);
    }
    let healthy = module.healthy.as_ref().filter(|_| removed.runs() && !up.is_empty());
    actions.extend(healthy.map(|gate| Action::AwaitHealthy { within: gate.within }));
    let (instance, service) = (removed.id().clone(), removed.instance.service.clone());
    Roll { instance, service, actions, members: Members::of(up.iter().cloned()), rollback: None }
}

/// The drain to run before a removal. `None` if there is nothing to drain, or if the operator has waived it.
fn drain_before<'a>(input: &PlanInput<'_>, removed: &RemovedInstance<'a>) -> Option<&'a Drain> {
    let is_waived = input.options.waives(Refusal::LAST_COPY) && !can_take_over(input, removed.instance);
    removed::drain(removed.instance).filter(|_| removed.is_up() && !is_waived)
}

/// Deletes the leftover data that `--purge` names. `moved` has the instances that the plan removes.
pub(in crate::plan) fn purge(
    input: &PlanInput<'_>,
    moved: &BTreeSet<InstanceId>,
    safety: &mut Safety,
) -> Vec<StepDraft> {
    let mut drafts = Vec::new();
    for id in &input.options.purge {
        let is_leftover = input.host(&id.host).is_some_and(|host| host.leftover_data.contains(id.role.as_str()));
        let has_older_copy = input.instance(id).is_some_and(|observed| !observed.older.is_empty());
        if is_leftover || has_older_copy || moved.contains(id) {
            let kind = StepKind::Purge { host: id.host.clone(), role: id.role.clone() };
            drafts.push(StepDraft::new(format!("purge {id}"), kind, vec![Reason::Asked]));
        } else {
            let message = format!("{id} has no leftover data to delete");
            let help = "name data that the plan lists as kept: --purge ROLE@HOST; data in use is never deleted";
            safety.refuse(Refusal::PURGE, message, help);
        }
    }
    drafts
}
