//! The rounds of a change that needs several phases.

use super::ca_rounds::{self, CaPhase, earlier_trusts};
use super::phased_change::{PhasedChange, observed};
use crate::desired::{DesiredService, EarlierTrusts, Platform, UpgradePhase};
use crate::inventory::Inventory;
use crate::model::{InstanceId, Name, ServiceName};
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
    /// The phase of the replacement of CAs. Only the first round can have both this and phases of single services.
    pub ca_phase: Option<CaPhase>,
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

impl<'a> Round<'a> {
    const fn new(platform: Cow<'a, Platform>, declared: &'a Platform, ca_phase: Option<CaPhase>) -> Self {
        Self {
            platform,
            declared,
            phases: BTreeMap::new(),
            ca_phase,
            crossing: BTreeSet::new(),
            begun: BTreeSet::new(),
        }
    }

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
        let of_ca = || self.ca_phase.as_ref().filter(|phase| phase.services.contains(service)).map(|phase| &phase.name);
        self.phases.get(service).map(|upgrade| &upgrade.phase.name).or_else(of_ca)
    }

    /// Each service that is in a phase, with the name of that.
    pub fn names(&self) -> impl Iterator<Item = (&ServiceName, &Name)> {
        self.declared.services.keys().filter_map(|service| Some((service, self.name(service)?)))
    }
}

/// The rounds that lead from what was observed to what is declared. If a CA is replaced, too, the phases of single services
/// take the place of its first phase: both CAs are trusted, and the certificates are the old ones.
pub fn rounds<'a>(platform: &'a Platform, inventory: &Inventory) -> Rounds<'a> {
    let mut errors = Vec::new();
    let phased = |service: &'a DesiredService| Some((service, PhasedChange::of(platform, inventory, service)?));
    let phased: Vec<_> = platform.services.values().filter_map(phased).collect();
    // The plan refuses a new CA beside the phases of a new version.
    let keeps_versions = phased.iter().all(|(_, change)| change.from == change.to);
    let trusts = if keeps_versions { earlier_trusts(platform, inventory) } else { EarlierTrusts::new() };
    let ca_phases = ca_rounds::phases(platform, inventory, &trusts).unwrap_or_else(|error| {
        errors.push(error);
        Vec::new()
    });
    let mut ca_rounds = ca_phases.into_iter().map(|(phase, then)| Round::new(Cow::Owned(then), platform, Some(phase)));
    let base = ca_rounds.next().unwrap_or_else(|| Round::new(Cow::Borrowed(platform), platform, None));

    let mut upgrades: BTreeMap<&ServiceName, PhasedChange<'a>> = BTreeMap::new();
    for (service, mut upgrade) in phased {
        match upgrade.render(platform, inventory, service, base.ca_phase.is_some().then_some(&trusts)) {
            Ok(()) => _ = upgrades.insert(&service.name, upgrade),
            Err(error) => errors.push(error),
        }
    }
    let count = upgrades.values().map(|upgrade| upgrade.phases.len() - upgrade.next).max().unwrap_or(1);
    let later = |number| nth_round(Round::new(base.platform.clone(), platform, None), inventory, &upgrades, number);
    let further = (1..count).map(later).chain(ca_rounds).collect();
    Rounds { first: nth_round(base, inventory, &upgrades, 0), further, errors }
}

/// Adds to a round the phases that services have in it.
fn nth_round<'a>(
    mut round: Round<'a>,
    inventory: &Inventory,
    upgrades: &BTreeMap<&ServiceName, PhasedChange<'a>>,
    number: usize,
) -> Round<'a> {
    let platform = round.declared;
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
