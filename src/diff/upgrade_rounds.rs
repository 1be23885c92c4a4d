//! The rounds of a version change that needs several phases. Which ones are still needed follows from what runs, and
//! from the phase that the generations on hosts record. So an interrupted change continues where it stopped.

use crate::desired::{DesiredService, Instance, Platform, UpgradePhase, phase_of_file};
use crate::inventory::{InstanceObservation, Inventory, Observation, ProcessObservation};
use crate::model::{Expr, InstanceId, Name, Phase, Phases, ServiceName, Value, Version};
use serde_json::json;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// The rounds that lead from what was observed to what is declared, in order.
#[derive(Debug)]
pub struct Rounds<'a> {
    /// The first round, about all services.
    pub first: Round<'a>,
    /// Further rounds, about services that have more phases.
    pub further: Vec<Round<'a>>,
    /// Why phases could not be rendered. Then there is one round, which must not be applied.
    pub errors: Vec<String>,
}

/// One round over the services that need it.
#[derive(Debug)]
pub struct Round<'a> {
    /// The platform as it should be after the round; after the last one, as it is declared.
    pub platform: Cow<'a, Platform>,
    /// The platform as it is declared.
    pub declared: &'a Platform,
    /// The phase of each service that changes in phases.
    pub phases: BTreeMap<ServiceName, UpgradePhase<'a>>,
    /// Instances that pass the point of no return.
    crossing: BTreeSet<InstanceId>,
    /// Services of which an instance has passed the point of no return already.
    begun: BTreeSet<ServiceName>,
}

impl<'a> Rounds<'a> {
    /// All rounds.
    pub fn list(&self) -> impl Iterator<Item = &Round<'a>> {
        std::iter::once(&self.first).chain(&self.further)
    }
}

impl Round<'_> {
    /// Whether an instance passes the point of no return.
    pub fn crosses(&self, instance: &InstanceId) -> bool {
        self.crossing.contains(instance)
    }

    /// Whether an instance of a service has passed the point of no return of its phase. The rules of the phase were
    /// checked before that; checked again, they could only keep an interrupted run from being continued.
    pub fn has_begun(&self, service: &ServiceName) -> bool {
        self.begun.contains(service)
    }

    /// The name of the phase of a service.
    pub fn name(&self, service: &ServiceName) -> Option<&Name> {
        self.phases.get(service).map(|upgrade| &upgrade.phase.name)
    }
}

/// The rounds that lead from what was observed to what is declared.
pub fn rounds<'a>(platform: &'a Platform, inventory: &Inventory) -> Rounds<'a> {
    let mut errors = Vec::new();
    let mut upgrades: BTreeMap<&ServiceName, PhasedUpgrade<'a>> = BTreeMap::new();
    for service in platform.services.values() {
        let Some(mut upgrade) = PhasedUpgrade::of(platform, inventory, service) else { continue };
        match upgrade.render(platform, service) {
            Ok(()) => _ = upgrades.insert(&service.name, upgrade),
            Err(error) => errors.push(error),
        }
    }
    let count = upgrades.values().map(|upgrade| upgrade.phases.len() - upgrade.next).max().unwrap_or(1);
    let round = |number: usize| nth_round(platform, inventory, &upgrades, number);
    Rounds { first: round(0), further: (1..count).map(round).collect(), errors }
}

fn nth_round<'a>(
    platform: &'a Platform,
    inventory: &Inventory,
    upgrades: &BTreeMap<&ServiceName, PhasedUpgrade<'a>>,
    number: usize,
) -> Round<'a> {
    let mut round = Round {
        platform: Cow::Borrowed(platform),
        declared: platform,
        phases: BTreeMap::new(),
        crossing: BTreeSet::new(),
        begun: BTreeSet::new(),
    };
    for (name, upgrade) in upgrades {
        let at = upgrade.next + number;
        let Some(phase) = upgrade.phases.get(at).copied() else { continue };
        let (from, to) = (upgrade.from.clone(), upgrade.to.clone());
        round.phases.insert((*name).clone(), UpgradePhase { phase, from, to });
        if phase.no_return {
            let crossing = upgrade.progress.iter().filter(|(_, begun)| **begun <= at);
            round.crossing.extend(crossing.map(|(id, _)| (*id).clone()));
            if upgrade.progress.values().any(|begun| *begun > at) {
                round.begun.insert((*name).clone());
            }
        }
        if at + 1 == upgrade.phases.len() {
            continue;
        }
        let instances = &mut round.platform.to_mut().declared;
        for id in platform.services.get(*name).into_iter().flat_map(|service| &service.instances) {
            // An instance that is further already stays there.
            let own_phase = upgrade.progress.get(id).map_or(at, |begun| at.max(begun.saturating_sub(1)));
            if let Some(mut instance) = upgrade.rendered.get(&own_phase).and_then(|all| all.get(id)).cloned() {
                if let Some(seen) = observed(inventory, id) {
                    instance.keep_recorded_restart_generation(seen);
                }
                instances.insert(id.clone(), instance);
            }
        }
    }
    round
}

/// How a service comes to its declared version in several phases.
struct PhasedUpgrade<'a> {
    phases: Vec<&'a Phase>,
    /// The number of the first phase that is still needed.
    next: usize,
    /// How many phases each instance has begun.
    progress: BTreeMap<&'a InstanceId, usize>,
    from: Version,
    to: Version,
    /// The instances after each phase but the last one, by its number.
    rendered: BTreeMap<usize, BTreeMap<InstanceId, Instance>>,
}

impl<'a> PhasedUpgrade<'a> {
    /// `None` when the service needs no phases to become what is declared.
    fn of(platform: &'a Platform, inventory: &Inventory, service: &'a DesiredService) -> Option<Self> {
        let known = service.module.phases.as_ref()?;
        let declared: Vec<&Instance> = service.instances.iter().filter_map(|id| platform.declared.get(id)).collect();
        let to = declared.iter().map(|instance| &instance.version).max()?.clone();
        let recorded = declared
            .iter()
            .filter_map(|instance| recorded_phase(observed(inventory, &instance.id), known).map(|(_, from)| from));
        let older = declared.iter().filter_map(|instance| {
            let version = observed(inventory, &instance.id)?.version_of(&instance.module);
            version.filter(|version| *version < instance.version)
        });
        let from = recorded.chain(older).min()?;
        let phases = needed_phases(known, &declared, &from, &to)?;
        let mut progress = BTreeMap::new();
        let mut next = phases.len() - 1;
        for instance in declared {
            let is_host_seen = inventory.hosts.get(&instance.id.host).is_some_and(|host| host.seen().is_some());
            let seen = observed(inventory, &instance.id).filter(|seen| seen.current.is_some());
            let (begun, is_done) = match seen {
                None if !is_host_seen => (0, false),
                // A new instance begins in the phase of the others.
                None => continue,
                Some(seen) => {
                    let begun = begun_phases(instance, seen, known, &phases);
                    (begun, begun == phases.len() || is_settled(inventory, instance, seen))
                }
            };
            progress.insert(&instance.id, begun);
            next = next.min(if is_done { begun } else { begun.saturating_sub(1) });
        }
        Some(Self { phases, next, progress, from, to, rendered: BTreeMap::new() })
    }

    /// Renders the instances after each phase that is still needed, but the last one.
    fn render(&mut self, platform: &Platform, service: &DesiredService) -> Result<(), String> {
        let Some((_, earlier)) = self.phases.split_last() else { return Ok(()) };
        for (number, phase) in earlier.iter().enumerate().skip(self.next) {
            let no_renderer = || format!("the phase `{}` of {} can't be rendered", phase.name, service.name);
            let renderer = platform.phase_renderer.as_ref().ok_or_else(no_renderer)?;
            let upgrade = UpgradePhase { phase, from: self.from.clone(), to: self.to.clone() };
            self.rendered.insert(number, renderer.render(&service.name, &upgrade)?);
        }
        Ok(())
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
    let has_effect = |phase: &Phase| phase.set.is_empty() || phase.set.keys().any(is_undeclared);
    if earlier.first().is_some_and(|first| !has_effect(first)) {
        return None;
    }
    let mut phases: Vec<&Phase> =
        earlier.iter().copied().filter(|phase| phase.no_return || has_effect(phase)).collect();
    phases.push(last);
    Some(phases)
}

fn observed<'i>(inventory: &'i Inventory, id: &InstanceId) -> Option<&'i InstanceObservation> {
    inventory.hosts.get(&id.host).and_then(Observation::seen)?.instances.get(id.role.as_str())
}

/// The phase that the current generation of an instance records: its number among all phases of the module, and the
/// version that the change began at.
pub(crate) fn recorded_phase(seen: Option<&InstanceObservation>, phases: &Phases) -> Option<(usize, Version)> {
    seen?.files.keys().find_map(|path| phase_of_file(path, phases))
}

/// How many of the needed phases an instance has begun.
fn begun_phases(instance: &Instance, seen: &InstanceObservation, known: &Phases, needed: &[&Phase]) -> usize {
    if let Some((number, _)) = recorded_phase(Some(seen), known) {
        let begun = known.list.iter().take(number + 1).map(|phase| &phase.name).collect::<BTreeSet<_>>();
        return needed.iter().filter(|phase| begun.contains(&phase.name)).count().min(needed.len() - 1);
    }
    match seen.version_of(&instance.module) {
        Some(version) if version < instance.version => 0,
        _ => needed.len(),
    }
}

/// Whether the process of an instance runs its current generation, and is up.
fn is_settled(inventory: &Inventory, instance: &Instance, seen: &InstanceObservation) -> bool {
    let ProcessObservation::Running(running) = &seen.process else { return false };
    let service = inventory.services.get(&instance.service);
    let is_down = service.and_then(|service| service.ready.get(&instance.id)).is_some_and(|verdict| !verdict.holds);
    seen.current_restart == Some(running.restart_generation) && !seen.on_trial && !is_down
}
