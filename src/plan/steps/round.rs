//! The steps of one round that disturb: settings, then service by service what starts and what changes, then removals.

use super::deletions;
use crate::desired::DesiredService;
use crate::graph::{self, Stages, TierOrder};
use crate::model::{CanaryScope, HostName, InstanceId, ServiceName};
use crate::plan::known::Known;
use crate::plan::known::facts::{Facts, InstanceState};
use crate::plan::rules::Safety;
use crate::plan::sequence::Sequence;
use crate::plan::service::outage::OutageCauses;
use crate::plan::service::removal::Removals;
use crate::plan::service::waves::Pass;
use crate::plan::service::{
    Service, ServiceProgress, after_clients, after_rollout, majority, membership, overrides, recreate, settings,
};
use crate::plan::{Note, Refusal};
use std::collections::{BTreeMap, BTreeSet};

/// The steps of a round, and the services that are completely up to date after it.
pub(in crate::plan) struct RoundSteps {
    pub(in crate::plan) sequence: Sequence,
    pub(in crate::plan) completed: BTreeSet<ServiceName>,
}

/// Plans what disturbs in one round. `None` when the services have no order.
pub(in crate::plan) fn plan(known: &Known<'_>, safety: &mut Safety, notes: &mut Vec<Note>) -> Option<RoundSteps> {
    let change_order = |name: &ServiceName| {
        let service = known.input.platform.services.get(name);
        let is_upgraded = service.is_some_and(|service| known.of_service(service).any(|facts| facts.upgrade.is_some()));
        if is_upgraded { TierOrder::Upgrade } else { TierOrder::Change }
    };
    let start_tiers = graph::stages(known.input.platform, |_| TierOrder::Start);
    let change_tiers = graph::stages(known.input.platform, change_order);
    match (start_tiers, change_tiers) {
        (Ok(start_tiers), Ok(change_tiers)) => {
            let mut planner = RoundPlanner {
                known,
                start_tiers: &start_tiers,
                change_tiers: &change_tiers,
                sequence: Sequence::of(known.round),
                safety,
                notes,
                up: BTreeMap::new(),
                partial: BTreeSet::new(),
                changed: BTreeSet::new(),
                without_settings: BTreeSet::new(),
            };
            planner.set_settings();
            planner.change_services();
            planner.remove_instances();
            deletions::mark(known, planner.sequence.drafts_mut());
            let completed = planner.completed();
            after_rollout::add(known, &completed, &mut planner.sequence, planner.safety);
            after_clients::add(known, &completed, &mut planner.sequence, planner.safety);
            Some(RoundSteps { sequence: planner.sequence, completed })
        }
        (Err(cycle), _) | (_, Err(cycle)) => {
            safety.refuse(Refusal::CYCLE, cycle.to_string(), "remove one `after` from their modules");
            None
        }
    }
}

struct RoundPlanner<'p, 'a> {
    known: &'p Known<'a>,
    /// Tiers in the order of starts.
    start_tiers: &'p Stages,
    /// Tiers in the order of changes to running services.
    change_tiers: &'p Stages,
    sequence: Sequence,
    safety: &'p mut Safety,
    notes: &'p mut Vec<Note>,
    /// Instances that are up when the next step begins, by service.
    up: BTreeMap<ServiceName, BTreeSet<InstanceId>>,
    /// Services that this plan does not bring up to date. Those that depend on them wait for a later run.
    partial: BTreeSet<ServiceName>,
    /// Services with steps.
    changed: BTreeSet<ServiceName>,
    /// Services without a declared instance that is up. Their settings are set once they have one.
    without_settings: BTreeSet<ServiceName>,
}

impl<'a> RoundPlanner<'_, 'a> {
    /// Sets the settings of all services that are up, before anything is rolled.
    fn set_settings(&mut self) {
        for (name, service) in &self.known.input.platform.services {
            if !self.known.of_service(service).any(|facts| self.known.selects(facts)) {
                continue;
            }
            if !self.known.of_service(service).any(Facts::is_up) {
                self.without_settings.insert(name.clone());
            } else if settings::add(self.known, service, &self.known.up(service), &mut self.sequence) {
                self.changed.insert(name.clone());
            }
        }
    }

    /// Starts and changes the services, each after those that it depends on. With `scope "host"` the canary hosts are
    /// changed completely before the others.
    fn change_services(&mut self) {
        let passes = match self.canary_hosts() {
            None => vec![Pass::EachRole],
            Some(hosts) => vec![Pass::CanaryHosts(hosts.clone()), Pass::OtherHosts(hosts)],
        };
        let only_first = self.known.input.options.canary_only;
        for (number, pass) in passes.iter().enumerate().take(if only_first { 1 } else { passes.len() }) {
            for name in self.start_order() {
                let Some(service) = self.known.input.platform.services.get(&name) else { continue };
                if self.known.continued.as_ref().is_none_or(|continued| continued.contains(&name)) {
                    self.change_service(service, pass, number == 0, number + 1 == passes.len());
                }
            }
        }
    }

    fn change_service(&mut self, declared: &'a DesiredService, pass: &Pass, is_first_pass: bool, is_last_pass: bool) {
        let (known, name) = (self.known, &declared.name);
        let up = self.up.entry(name.clone()).or_insert_with(|| known.up(declared)).clone();
        let mut service = Service {
            known,
            declared,
            tiers: self.start_tiers.of(name).collect(),
            up,
            sequence: &mut self.sequence,
            safety: &mut *self.safety,
            notes: &mut *self.notes,
        };
        let dependencies = graph::before(known.input.platform, name);
        if let Some(on) = dependencies.into_iter().find(|dependency| self.partial.contains(dependency)) {
            if service.has_work() {
                service.notes.push(Note::WaitsFor { service: name.clone(), on });
                self.partial.insert(name.clone());
            }
            return;
        }
        let is_new = is_first_pass && service.is_new() && service.has_work();
        if is_new {
            // A collector of metrics would raise alerts for the targets that have yet to start.
            let earlier = if declared.module.collects_metrics.is_some() { graph::before } else { graph::needed };
            service.sequence.begin_lane(&earlier(known.input.platform, name));
        }
        if is_first_pass && service.has_work() {
            settings::add_before_start(known, declared, service.sequence);
        }
        let up_before = service.up.clone();
        let outage = OutageCauses::of(&service);
        let mut has_steps = is_first_pass && outage.is_none() && start(&mut service);
        has_steps |= set_late_settings(&mut service, &mut self.without_settings);
        has_steps |= raise_majority(&mut service, &up_before);
        let progress = match outage {
            Some(causes) if is_first_pass => causes.plan(&mut service),
            Some(_) => ServiceProgress::Untouched,
            None => {
                service.tiers = self.change_tiers.of(name).collect();
                service.change(pass)
            }
        };
        has_steps |= progress != ServiceProgress::Untouched;
        has_steps |= set_late_settings(&mut service, &mut self.without_settings);
        let is_selected = service.instances().any(|facts| known.selects(facts));
        if is_last_pass && is_selected && progress != ServiceProgress::Partial && !service.up.is_empty() {
            has_steps |= settings::add_late(known, declared, service.sequence);
            has_steps |= overrides::add_removals(&mut service);
            has_steps |= settings::add_deleting(&mut service);
        }
        if has_steps {
            self.changed.insert(name.clone());
        }
        if progress == ServiceProgress::Partial {
            self.partial.insert(name.clone());
        } else if is_last_pass && self.changed.contains(name) {
            service.add_converged_gate();
        }
        if is_new {
            service.sequence.end_lane(name);
        }
        self.up.insert(name.clone(), service.up);
    }

    /// Removes undeclared instances. They belong to no phase of a version change, so the first round does that.
    fn remove_instances(&mut self) {
        if self.known.continued.is_some() {
            return;
        }
        let starts = self.start_order();
        let up = std::mem::take(&mut self.up);
        let removals = Removals { input: &self.known.input, up, partial: &self.partial };
        removals.add(&starts, &mut self.sequence, self.safety, self.notes);
    }

    /// The services that are as declared when everything that is planned is done.
    fn completed(&self) -> BTreeSet<ServiceName> {
        let is_completed = |facts: &Facts<'_>| {
            let will_be_up = if facts.needs_nothing() { facts.is_up() } else { self.known.selects(facts) };
            facts.state != InstanceState::Unseen && facts.is_free() && will_be_up
        };
        let services = self.known.input.platform.services.values();
        let completed = services.filter(|service| {
            !self.partial.contains(&service.name) && self.known.of_service(service).all(is_completed)
        });
        completed.map(|service| service.name.clone()).collect()
    }

    /// The services in the order of their starts.
    fn start_order(&self) -> Vec<ServiceName> {
        let mut names: Vec<ServiceName> = self.start_tiers.stages.iter().map(|stage| stage.service.clone()).collect();
        names.dedup();
        names
    }

    /// Whether a client on a canary host could get a login that its service makes only after all hosts have changed. Then each
    /// role has its own canary.
    fn has_clients_before_their_accounts(&self) -> bool {
        let known = self.known;
        let is_new = |client: &Facts<'_>| client.observed.is_none_or(|seen| seen.current.is_none());
        let has_changing_client = |service: &DesiredService| {
            let mut clients = after_clients::clients(known, service).into_iter();
            clients.any(|client| is_new(client) || after_clients::gets_new_secrets(client))
        };
        known
            .input
            .platform
            .services
            .values()
            .any(|service| settings::has_late(known, service) && has_changing_client(service))
    }

    /// With `scope "host"`: the first hosts by name that change. Instances that are replaced together have no canary
    /// host, because all of them stop.
    fn canary_hosts(&self) -> Option<BTreeSet<HostName>> {
        let rollout = &self.known.input.platform.rollout;
        if rollout.scope != CanaryScope::Host || rollout.canary == 0 || self.has_clients_before_their_accounts() {
            return None;
        }
        let mut hosts: BTreeSet<&HostName> = BTreeSet::new();
        for service in self.known.input.platform.services.values() {
            let changed =
                self.known.of_service(service).filter(|facts| facts.is_changed() && self.known.selects(facts));
            let changed: Vec<&Facts<'_>> = changed.collect();
            let replaced: BTreeSet<&InstanceId> =
                recreate::replaced(service, &changed).into_iter().map(Facts::id).collect();
            let single = changed.iter().filter(|facts| !replaced.contains(facts.id()));
            hosts.extend(single.map(|facts| &facts.id().host));
        }
        let count = usize::try_from(rollout.canary).unwrap_or(usize::MAX);
        (hosts.len() > 1).then(|| hosts.into_iter().take(count).cloned().collect())
    }
}

/// Checks the rules of the service's phase, and starts or repairs what is down. Returns whether anything
/// was planned.
fn start(service: &mut Service<'_, '_>) -> bool {
    let (known, name) = (service.known, &service.declared.name);
    if let Some(upgrade) = known.round.phases.get(name).filter(|_| !known.round.has_begun(name)) {
        service.check_phase(upgrade);
    }
    if let Some(upgrade) = known.round.phases.get(name) {
        service.set_for_phase(upgrade.phase);
    }
    if known.continued.is_none() && service.has_work() {
        membership::hand_over_leadership(service);
    }
    service.start()
}

/// Sets the settings of a service that was down, as soon as a declared instance is up. Returns whether there are any.
fn set_late_settings(service: &mut Service<'_, '_>, without_settings: &mut BTreeSet<ServiceName>) -> bool {
    service.instances().any(|facts| service.up.contains(facts.id()))
        && without_settings.remove(&service.declared.name)
        && settings::add(service.known, service.declared, &service.up, service.sequence)
}

/// Raises settings that are a majority for voters that have joined. Returns whether there are any.
fn raise_majority(service: &mut Service<'_, '_>, up_before: &BTreeSet<InstanceId>) -> bool {
    let drafts = majority::raise(&service.known.input, service.declared, up_before, &service.up);
    let has_steps = !drafts.is_empty();
    service.sequence.one_by_one(drafts);
    has_steps
}
