//! Which of its module's `phases` a service needs, and how far each instance has come. That follows from what runs, and from
//! the phase that the generations on hosts record. So an interrupted change continues where it stopped.

use super::ca_rounds::keep_earlier_certificates;
use crate::desired::{About, DesiredService, EarlierTrusts, Instance, Platform, RanWith, UpgradePhase, phase_of_file};
use crate::expr::Context;
use crate::inventory::{InstanceObservation, Inventory, Observation, ProcessObservation, Verdict};
use crate::model::{Expr, InstanceId, Name, Phase, Phases, Value, Version};
use serde_json::json;
use std::collections::BTreeMap;

/// How a service comes to its declared state in several phases.
pub(super) struct PhasedChange<'a> {
    pub(super) phases: Vec<&'a Phase>,
    /// The number of the first phase that is still needed.
    pub(super) next: usize,
    /// How many phases each instance has begun.
    pub(super) progress: BTreeMap<&'a InstanceId, usize>,
    pub(super) from: Version,
    pub(super) to: Version,
    /// The instances after each phase but the last one, by its number.
    pub(super) rendered: BTreeMap<usize, BTreeMap<InstanceId, Instance>>,
}

/// The declared instances of a service, beside their observation.
struct ObservedMembers<'a, 'i> {
    declared: Vec<&'a Instance>,
    inventory: &'i Inventory,
    /// Whether a removed instance of the service still runs.
    has_leaving: bool,
}

impl<'a> PhasedChange<'a> {
    /// `None` when the service needs no phases to become what is declared. A change of the version goes first.
    pub(super) fn of(platform: &'a Platform, inventory: &Inventory, service: &'a DesiredService) -> Option<Self> {
        let members = ObservedMembers::of(platform, inventory, service);
        let mut of_versions = service.module.phases.iter().filter(|known| known.begins.is_none());
        let of_settings = |known: &'a Phases| members.change_of_settings(known, known.begins.as_ref()?);
        let change = of_versions.find_map(|known| members.change_of_version(known));
        change.or_else(|| service.module.phases.iter().find_map(of_settings))
    }

    /// Renders the instances after each phase that is still needed, but the last one. With `trusts` they are in the first
    /// phase of a CA's replacement all the time.
    pub(super) fn render(
        &mut self,
        platform: &Platform,
        inventory: &Inventory,
        service: &DesiredService,
        trusts: Option<&EarlierTrusts>,
    ) -> Result<(), String> {
        let Some((_, earlier)) = self.phases.split_last() else { return Ok(()) };
        let members = ObservedMembers::of(platform, inventory, service);
        let replaces = earlier.iter().any(|phase| !phase.replace.is_empty());
        let contexts = if replaces { members.contexts_of_change() } else { BTreeMap::new() };
        for (number, phase) in earlier.iter().enumerate().skip(self.next) {
            let no_renderer = || format!("the phase `{}` of {} can't be rendered", phase.name, service.name);
            let renderer = platform.phase_renderer.as_ref().ok_or_else(no_renderer)?;
            let upgrade = UpgradePhase { phase, from: self.from.clone(), to: self.to.clone() };
            let mut instances = renderer.render(&service.name, &upgrade, &contexts, trusts)?;
            if let Some(trusts) = trusts {
                keep_earlier_certificates(&mut instances, trusts);
            }
            self.rendered.insert(number, instances);
        }
        Ok(())
    }
}

impl<'a, 'i> ObservedMembers<'a, 'i> {
    fn of(platform: &'a Platform, inventory: &'i Inventory, service: &DesiredService) -> Self {
        let declared = service.instances.iter().filter_map(|id| platform.declared.get(id)).collect();
        let runs = |instance: &Instance| observed(inventory, &instance.id).is_some_and(is_running);
        Self { declared, inventory, has_leaving: platform.removed_of(&service.name).any(runs) }
    }

    /// Whether an instance is known not to serve.
    fn is_down(&self, instance: &Instance) -> bool {
        let ready = self.inventory.services.get(&instance.service).and_then(|service| service.ready.get(&instance.id));
        self.seen(instance).is_some_and(|seen| !is_running(seen) || ready.is_some_and(Verdict::fails))
    }

    /// Whether these instances are down, while another one serves with its declared files. They have then missed the change,
    /// as a host from a backup has, and must not take the others back to the first phase.
    fn have_missed_change(&self, pending: &[&Instance]) -> bool {
        let has_finished = |instance: &&Instance| {
            let seen = self.seen(instance).filter(|seen| seen.current == Some(instance.content_generation));
            seen.is_some_and(|seen| is_settled(self.inventory, instance, seen))
        };
        pending.iter().all(|instance| self.is_down(instance)) && self.declared.iter().any(has_finished)
    }

    fn seen(&self, instance: &Instance) -> Option<&InstanceObservation> {
        observed(self.inventory, &instance.id).filter(|seen| seen.current.is_some())
    }

    fn change_of_version(&self, known: &'a Phases) -> Option<PhasedChange<'a>> {
        let to = self.declared.iter().map(|instance| &instance.version).max()?.clone();
        let recorded = self.declared.iter().filter_map(|one| Some(recorded_phase(self.seen(one), known)?.1));
        let older_version = |instance: &Instance| {
            let version = observed(self.inventory, &instance.id)?.version_of(&instance.module);
            version.filter(|version| *version < instance.version)
        };
        let from = recorded.chain(self.declared.iter().filter_map(|instance| older_version(instance))).min()?;
        let phases = needed_phases(known, &self.declared, &from, &to)?;
        Some(self.change(known, phases, from, to, |instance| older_version(instance).is_some()))
    }

    /// A change that keeps the version. There is none if all instances stop anyway.
    fn change_of_settings(&self, known: &'a Phases, begins: &Expr) -> Option<PhasedChange<'a>> {
        let version = &self.declared.first()?.version;
        let mut has_begun = false;
        let mut pending = Vec::new();
        for instance in &self.declared {
            let Some(seen) = self.seen(instance) else { continue };
            if seen.version_of(&instance.module).is_some_and(|running| running != instance.version) {
                return None;
            }
            let Some(earlier) = ran_with(seen) else { continue };
            let context = instance.in_outage_rules(&earlier, &seen.applied);
            // An expression that fails counts as true: the plan is then refused, with the error.
            let holds = |expr: &Expr| context.eval_bool(&expr.0).unwrap_or(true);
            if instance.module.upgrade.outages.iter().any(|rule| holds(&rule.condition)) {
                return None;
            }
            if recorded_phase(Some(seen), known).is_some() {
                has_begun = true;
            } else if holds(begins) {
                pending.push(*instance);
            }
        }
        if !has_begun && (pending.is_empty() || self.have_missed_change(&pending)) {
            return None;
        }
        let phases = needed_phases(known, &self.declared, version, version)?;
        // `if` need not hold for each instance. The others have finished only if the last phase can have begun.
        let mut begun = self.declared.iter().filter_map(|one| recorded_count(self.seen(one)?, known, &phases));
        let is_early = !pending.is_empty() || begun.any(|count| count + 1 < phases.len());
        Some(self.change(known, phases, version.clone(), version.clone(), |_| is_early))
    }

    /// `has_not_begun` tells of an instance whose generation records no phase whether it is before the first one, or after the
    /// last.
    fn change(
        &self,
        known: &Phases,
        phases: Vec<&'a Phase>,
        from: Version,
        to: Version,
        has_not_begun: impl Fn(&Instance) -> bool,
    ) -> PhasedChange<'a> {
        let mut progress = BTreeMap::new();
        let mut next = phases.len() - 1;
        for instance in self.declared.iter().copied() {
            let is_host_seen = self.inventory.hosts.get(&instance.id.host).is_some_and(|host| host.seen().is_some());
            let (begun, is_done) = match self.seen(instance) {
                None if !is_host_seen => (0, false),
                // A new instance begins in the phase of the others.
                None => continue,
                Some(seen) => {
                    let without_record = || if has_not_begun(instance) { 0 } else { phases.len() };
                    let begun = recorded_count(seen, known, &phases).unwrap_or_else(without_record);
                    // A removed instance takes no part, so the others stay in their phase until it has gone.
                    let may_go_on = !(self.has_leaving && from == to);
                    (begun, begun == phases.len() || may_go_on && is_settled(self.inventory, instance, seen))
                }
            };
            progress.insert(&instance.id, begun);
            next = next.min(if is_done { begun } else { begun.saturating_sub(1) });
        }
        PhasedChange { phases, next, progress, from, to, rendered: BTreeMap::new() }
    }

    /// What `replace` sees of each instance. One without a record takes that of another instance of its role.
    fn contexts_of_change(&self) -> BTreeMap<InstanceId, Context> {
        let records = self.declared.iter().filter_map(|one| Some((&one.id, ran_with(self.seen(one)?)?)));
        let records: BTreeMap<&InstanceId, RanWith> = records.collect();
        let context = |instance: &&Instance| {
            let of_role = || records.iter().find(|(id, _)| id.role == instance.id.role).map(|(_, record)| record);
            Some((instance.id.clone(), instance.in_change_from(records.get(&instance.id).or_else(of_role)?)))
        };
        self.declared.iter().filter_map(context).collect()
    }
}

/// The phases that a change needs; `None` when it needs none, or when the file declares the values that phases would
/// set.
fn needed_phases<'a>(
    known: &'a Phases,
    declared: &[&Instance],
    from: &Version,
    to: &Version,
) -> Option<Vec<&'a Phase>> {
    let context = declared.first()?.context.with(&json!({ "from": from.as_str(), "to": to.as_str() }));
    // An expression that fails counts as true: a needless phase costs a restart, a missing one may cost data.
    let holds = |expr: &Expr| context.eval_bool(&expr.0).unwrap_or(true);
    if !holds(&known.when) {
        return None;
    }
    let is_undeclared = |param: &Name| {
        declared.iter().all(|instance| instance.params.get(param).is_none_or(|value| *value == Value::Null))
    };
    let needed: Vec<&Phase> = known.list.iter().filter(|phase| phase.when.as_ref().is_none_or(holds)).collect();
    let (last, earlier) = needed.split_last()?;
    let has_effect =
        |phase: &Phase| phase.set.is_empty() || !phase.replace.is_empty() || phase.set.keys().any(is_undeclared);
    if earlier.first().is_some_and(|first| !has_effect(first)) {
        return None;
    }
    let mut phases: Vec<&Phase> =
        earlier.iter().copied().filter(|phase| phase.no_return || has_effect(phase)).collect();
    phases.push(last);
    Some(phases)
}

pub(super) fn observed<'i>(inventory: &'i Inventory, id: &InstanceId) -> Option<&'i InstanceObservation> {
    inventory.hosts.get(&id.host).and_then(Observation::seen)?.instances.get(id.role.as_str())
}

/// What the current generation of an instance was declared with; `None` if that is the declared generation.
pub(crate) fn ran_with(seen: &InstanceObservation) -> Option<RanWith> {
    About::parse(seen.about.as_deref()?).map(RanWith::from)
}

/// The phase that the current generation of an instance records: its number among these phases, and the version that the
/// change began at.
pub(crate) fn recorded_phase(seen: Option<&InstanceObservation>, phases: &Phases) -> Option<(usize, Version)> {
    seen?.files.keys().find_map(|path| phase_of_file(path, phases))
}

/// How many of the needed phases an instance has begun, if its generation records one.
fn recorded_count(seen: &InstanceObservation, known: &Phases, needed: &[&Phase]) -> Option<usize> {
    let (number, _) = recorded_phase(Some(seen), known)?;
    let is_begun = |phase: &&&Phase| known.list.iter().take(number + 1).any(|begun| begun.name == phase.name);
    Some(needed.iter().filter(is_begun).count().min(needed.len() - 1))
}

const fn is_running(seen: &InstanceObservation) -> bool {
    matches!(seen.process, ProcessObservation::Running(_))
}

/// Whether the process of an instance runs its current generation, and is up.
fn is_settled(inventory: &Inventory, instance: &Instance, seen: &InstanceObservation) -> bool {
    let ProcessObservation::Running(running) = &seen.process else { return false };
    let service = inventory.services.get(&instance.service);
    let is_down = service.and_then(|service| service.ready.get(&instance.id)).is_some_and(|verdict| !verdict.holds());
    seen.current_restart == Some(running.restart_generation) && !seen.on_trial && !is_down
}
