//! Canary and rest of a running service: tier by tier, role by role, never more than the budget.

use super::roll::{self, RollOptions};
use super::wave_size::WaveSize;
use super::{Service, ServiceProgress};
use crate::model::{HostName, RoleId};
use crate::plan::known::facts::{ChangeLevel, Facts};
use crate::plan::rules::budget::judge_budget;
use crate::plan::sequence::StepDraft;
use crate::plan::{Note, PickRule, Reason, StepId, StepKind, Wave};
use std::collections::BTreeSet;

/// The hosts that a pass over the services is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::plan) enum Pass {
    /// All of them; each role has its own canary.
    EachRole,
    /// The canary hosts, which change completely before any other.
    CanaryHosts(BTreeSet<HostName>),
    /// All hosts but these canary hosts.
    OtherHosts(BTreeSet<HostName>),
}

impl Pass {
    pub(in crate::plan) fn covers(&self, facts: &Facts<'_>) -> bool {
        let host = &facts.id().host;
        match self {
            Self::EachRole => true,
            Self::CanaryHosts(hosts) => hosts.contains(host),
            Self::OtherHosts(hosts) => !hosts.contains(host),
        }
    }

    pub(in crate::plan) fn is_canary(&self) -> bool {
        matches!(self, Self::CanaryHosts(_))
    }
}

/// From most to least disturbing: a restart shows first whether the change is good.
const LEVELS: [ChangeLevel; 3] = [ChangeLevel::Restart, ChangeLevel::Reload, ChangeLevel::Place];

/// The instances of a service that change while it runs.
pub(in crate::plan) struct Waves<'w, 'p, 'a> {
    pub(in crate::plan) changed: Vec<&'p Facts<'a>>,
    pub(in crate::plan) pass: &'w Pass,
}

/// Instances of one role that need the same.
struct RoleChange<'w, 'f, 'a> {
    role: &'w RoleId,
    level: ChangeLevel,
    instances: Vec<&'f Facts<'a>>,
}

/// One wave of a role. The canary and the rest have the same candidates.
struct RoleWave<'f, 'a> {
    name: String,
    wave: Wave,
    candidates: &'f [&'f Facts<'a>],
    /// How many of the candidates change in this wave.
    take: usize,
    size: WaveSize,
    /// The wave before, whose instances are left out.
    canary: Option<CanaryWave>,
    manner: RollOptions,
}

/// The canary wave that a rest comes after.
struct CanaryWave {
    first_step: Option<StepId>,
    /// How many of the candidates it takes.
    count: usize,
}

impl<'p, 'a> Waves<'_, 'p, 'a> {
    /// Adds the waves of all tiers and roles.
    pub(in crate::plan) fn plan(self, service: &mut Service<'p, 'a>) -> ServiceProgress {
        for tier in service.tiers.clone() {
            let in_tier: Vec<&Facts<'a>> = self.changed.iter().copied().filter(|facts| tier.has(facts.id())).collect();
            let roles: BTreeSet<&RoleId> = in_tier.iter().map(|facts| &facts.id().role).collect();
            for (role, level) in roles.into_iter().flat_map(|role| LEVELS.map(|level| (role, level))) {
                let instances: Vec<&Facts<'a>> =
                    in_tier.iter().copied().filter(|facts| facts.id().role == *role && facts.level == level).collect();
                let change = RoleChange { role, level, instances };
                if !change.instances.is_empty() && self.add_role(service, &change) == ServiceProgress::Partial {
                    return ServiceProgress::Partial;
                }
            }
        }
        ServiceProgress::Complete
    }

    /// Adds the canary of a role, then its rest.
    fn add_role(&self, service: &mut Service<'p, 'a>, change: &RoleChange<'_, '_, 'a>) -> ServiceProgress {
        let RoleChange { role, instances: candidates, .. } = change;
        let (soak, total) = (service.known.input.platform.rollout.soak, candidates.len());
        let count = self.canary_count(service, change);
        let mut canary = None;
        if count > 0 {
            let wave = RoleWave {
                name: format!("canary {role}"),
                wave: Wave::Canary,
                candidates,
                take: count,
                size: WaveSize::ONE,
                canary: None,
                manner: RollOptions { soak: Some(soak), ..service.manner() },
            };
            canary = Some(CanaryWave { first_step: wave.add(service), count });
        }
        if count == total {
            return ServiceProgress::Complete;
        }
        if service.known.input.options.canary_only {
            let rest = candidates.iter().map(|facts| facts.id().clone()).collect();
            service.notes.push(Note::CanaryOnly { service: service.declared.name.clone(), rest });
            return ServiceProgress::Partial;
        }
        let rest = RoleWave {
            name: format!("rest {role}"),
            wave: Wave::Rest,
            candidates,
            take: total - count,
            size: service.wave_size(candidates, total - count),
            canary,
            manner: service.manner(),
        };
        rest.add(service);
        ServiceProgress::Complete
    }

    /// How many instances of a role change first.
    fn canary_count(&self, service: &Service<'_, '_>, change: &RoleChange<'_, '_, '_>) -> usize {
        let total = change.instances.len();
        let declared = usize::try_from(service.known.input.platform.rollout.canary).unwrap_or(total).min(total);
        match self.pass {
            Pass::EachRole => declared,
            Pass::CanaryHosts(_) => total,
            // A role that changed nothing on the canary hosts has a canary of its own.
            Pass::OtherHosts(hosts) => {
                let was_canary = |facts: &Facts<'_>| {
                    facts.id().role == *change.role
                        && facts.level == change.level
                        && facts.is_changed()
                        && hosts.contains(&facts.id().host)
                };
                if service.work().any(was_canary) { 0 } else { declared }
            }
        }
    }

    /// Restarts instances to repair them: one at a time, each gated.
    pub(in crate::plan) fn one_by_one(service: &mut Service<'p, 'a>, instances: &[&'p Facts<'a>]) {
        judge_budget(service.known, service.declared, &service.up, instances, 1, service.safety);
        let roles: BTreeSet<&RoleId> = instances.iter().map(|facts| &facts.id().role).collect();
        for role in roles {
            let candidates: Vec<&Facts<'a>> =
                instances.iter().copied().filter(|facts| facts.id().role == *role).collect();
            let wave = RoleWave {
                name: format!("repair {role}"),
                wave: Wave::Repair,
                candidates: &candidates,
                take: candidates.len(),
                size: WaveSize::ONE,
                canary: None,
                manner: service.manner(),
            };
            wave.add(service);
        }
    }
}

impl RoleWave<'_, '_> {
    /// Adds the steps; returns the first one. Where the module says which instance goes last, or waves go by zone or by
    /// rules, the order is chosen during the run.
    fn add(self, service: &mut Service<'_, '_>) -> Option<StepId> {
        if self.wave == Wave::Canary && self.candidates.iter().any(|facts| facts.level == ChangeLevel::Restart) {
            judge_budget(service.known, service.declared, &service.up, self.candidates, 1, service.safety);
        }
        let has_leader = !service.declared.module.rolling.last.is_empty() && self.candidates.len() > 1;
        if has_leader {
            self.add_pick(service, PickRule::LeaderLast)
        } else if self.size.together.is_some() && self.take > 1 {
            // The canary was chosen by name.
            let candidates = self.candidates.get(self.candidates.len().saturating_sub(self.take)..).unwrap_or_default();
            Self { candidates, canary: None, ..self }.add_pick(service, PickRule::ByName)
        } else {
            self.add_by_name(service)
        }
    }

    fn add_pick(self, service: &mut Service<'_, '_>, rule: PickRule) -> Option<StepId> {
        let mut reasons: Vec<Reason> = Vec::new();
        for reason in self.candidates.iter().flat_map(|facts| &facts.reasons) {
            if !reasons.contains(reason) {
                reasons.push(reason.clone());
            }
        }
        let members = service.members();
        let kind = StepKind::PickNext {
            candidates: self.candidates.iter().map(|facts| roll::roll(facts, members.clone(), self.manner)).collect(),
            rule,
            budget: self.size.budget,
            take: u32::try_from(self.take).unwrap_or(u32::MAX),
            except: self.canary.and_then(|canary| canary.first_step),
            together: self.size.together,
        };
        let mut draft = StepDraft::new(self.name, kind, reasons).in_wave(self.wave);
        draft.no_return = self.candidates.iter().any(|facts| facts.no_return());
        service.sequence.group(vec![draft])
    }

    fn add_by_name(self, service: &mut Service<'_, '_>) -> Option<StepId> {
        let members = service.members();
        let draft = |facts: &&Facts<'_>| {
            let kind = StepKind::Roll(roll::roll(facts, members.clone(), self.manner));
            let verb = if facts.level == ChangeLevel::Place { "place" } else { "roll" };
            let mut draft =
                StepDraft::new(format!("{verb} {}", facts.id()), kind, facts.reasons.clone()).in_wave(self.wave);
            draft.no_return = facts.no_return();
            draft
        };
        let left_out = self.canary.as_ref().map_or(0, |canary| canary.count);
        let drafts: Vec<StepDraft> = self.candidates.iter().skip(left_out).take(self.take).map(draft).collect();
        let batch = usize::try_from(self.size.budget).unwrap_or(1).max(1);
        let mut first = None;
        for group in drafts.chunks(batch) {
            let id = service.sequence.group(group.to_vec());
            first = first.or(id);
        }
        first
    }
}
