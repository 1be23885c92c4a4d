//! The plan of `esapply maintain`. [`MaintenancePlan`] owns the hosts that are left, and the work on their instances.
//!
//! It has one roll for each instance, from its stop to its gates. The executor chooses which hosts go next, because that
//! depends on leaders and on where data is, and does the command and the reboot between their stops and their starts.

mod rules;

use super::commands::parts::PlanParts;
use super::commands::platform_rules;
use super::known::Known;
use super::known::facts::Facts;
use super::maintenance_request::MaintenanceRequest;
use super::rules::{Safety, stops, unfinished_maintenance};
use super::sequence::{Sequence, StepDraft};
use super::service::roll::{self, RollOptions};
use super::service::settings;
use super::{
    Action, Fingerprint, Members, Note, Plan, PlanInput, PlanOptions, PlanReport, Reason, Refusal, Request, Roll,
    StepKind, Target,
};
use crate::diff::rounds;
use crate::graph::{self, TierOrder};
use crate::inventory::{HoldKind, MaintenanceRecord, MaintenanceStage};
use crate::model::{HostName, InstanceId, ServiceName};
use std::collections::{BTreeMap, BTreeSet};

/// A maintenance, or the rest of one.
#[derive(Debug, Clone)]
#[must_use = "a plan does nothing until it is shown or applied"]
pub struct MaintenancePlan {
    /// The rolls of the instances, and what stands against them.
    pub plan: Plan,
    /// What it leaves out.
    pub report: PlanReport,
    /// What the operator has asked for.
    pub request: MaintenanceRequest,
    /// The number in the records of its hosts.
    pub number: u64,
    /// The record of its beginning, when it is continued.
    pub continued: Option<MaintenanceRecord>,
    /// The hosts that are left, with the stage that each has reached.
    pub hosts: BTreeMap<HostName, MaintenanceStage>,
    /// The hosts that earlier runs have finished.
    pub done: BTreeSet<HostName>,
    /// The place of each instance's tier in the order of starts.
    pub tiers: BTreeMap<InstanceId, usize>,
    /// Instances that share their host with others of their service, where nothing can judge them as a set.
    pub judged_alone: BTreeSet<InstanceId>,
    /// Whether it only finishes the hosts that are under way, because something stands against the others.
    pub is_partial: bool,
}

/// Plans a maintenance of the hosts of the selected instances. The same input gives the same bytes.
pub fn plan_maintenance(input: &PlanInput<'_>, request: &MaintenanceRequest) -> MaintenancePlan {
    let progress = MaintenanceProgress::of(input, request);
    let whole = plan_hosts(input, request, progress.clone());
    let mut under_way = progress.left.clone();
    under_way.retain(|_, stage| stage.is_under_way());
    if whole.plan.applyable() || under_way.is_empty() || under_way.len() == progress.left.len() {
        return whole;
    }
    // A refusal about a later host must not keep the instances of this one down.
    let partial = plan_hosts(input, request, MaintenanceProgress { left: under_way, ..progress });
    if partial.plan.applyable() { MaintenancePlan { is_partial: true, ..partial } } else { whole }
}

/// What the records on the hosts say about a maintenance.
#[derive(Clone)]
struct MaintenanceProgress {
    number: u64,
    continued: Option<MaintenanceRecord>,
    left: BTreeMap<HostName, MaintenanceStage>,
    done: BTreeSet<HostName>,
}

impl MaintenanceProgress {
    fn of(input: &PlanInput<'_>, request: &MaintenanceRequest) -> Self {
        let unfinished = input.inventory.unfinished_maintenance();
        let continued = unfinished.as_ref().map(|unfinished| unfinished.record.clone());
        let highest = input.inventory.maintenance_records().map(|(_, record)| record.number).max().unwrap_or(0);
        let number = continued.as_ref().map(|record| record.number).or(request.number);
        let number = number.unwrap_or(highest.saturating_add(1));
        let recorded = unfinished.iter().flat_map(|unfinished| &unfinished.hosts);
        let mut left: BTreeMap<_, _> = recorded.map(|(host, record)| ((*host).clone(), record.stage.clone())).collect();
        let mut done = BTreeSet::new();
        if let Some(work) = &request.work {
            // A later maintenance with the same words has done the work, too.
            let has_done_it = |record: &MaintenanceRecord| {
                record.stage == MaintenanceStage::Done && record.number >= number && record.words == work.words()
            };
            let finished = input.inventory.maintenance_records().filter(|(_, record)| has_done_it(record));
            done.extend(finished.map(|(host, _)| host.clone()));
            let selected = input.platform.declared.values().filter(|instance| input.selects(instance));
            for host in selected.map(|instance| &instance.id.host).filter(|host| !done.contains(*host)) {
                left.entry(host.clone()).or_insert(MaintenanceStage::Waiting);
            }
        }
        Self { number, continued, left, done }
    }
}

fn plan_hosts(input: &PlanInput<'_>, request: &MaintenanceRequest, progress: MaintenanceProgress) -> MaintenancePlan {
    let MaintenanceProgress { number, continued, left: mut hosts, done } = progress;
    let only = hosts.keys().cloned().map(Target::Host).collect();
    let options = PlanOptions { only, request: Some(Request::Stop), ..input.options.clone() };
    let input = &PlanInput { options: &options, ..*input };
    let rounds = rounds(input.platform, input.inventory);
    let known = Known::at_first(*input, &rounds.first);

    let mut safety = Safety::default();
    if request.work.is_none() {
        rules::refuse_unobserved(input, &mut safety);
    } else if !hosts.is_empty() {
        platform_rules::judge_hold_command(&known, &mut safety);
    }
    if request.work.as_ref().is_some_and(|work| work.reboot) {
        rules::judge_reboots(&known, &hosts, request.controller_boot_id.as_deref(), &mut safety);
    }
    hosts.retain(|host, _| rules::has_something_to_maintain(input, host, &mut safety));
    let tiers = start_order(input, &mut safety);
    let is_disturbed =
        |host: &HostName| hosts.get(host).is_some_and(|stage| request.work.is_some() || stage.is_under_way());
    let mut instances: Vec<&Facts<'_>> =
        known.instances.values().filter(|facts| is_disturbed(&facts.id().host) && comes_back(facts)).collect();
    instances.sort_by_key(|facts| (&facts.declared.id.host, tiers.get(facts.id())));
    let members = expected_up(&known, &instances, &hosts);

    let mut sequence = Sequence::default();
    // A host that is under way has changed its settings on purpose, and puts them back after its starts.
    if !instances.is_empty() && !hosts.values().any(MaintenanceStage::is_under_way) {
        sequence.one_by_one(settings::undo_drafts(&known));
    }
    sequence.one_by_one(instances.iter().map(|facts| draft(input, facts, &members)).collect());
    let steps = sequence.finish();
    let mut judged_alone = BTreeSet::new();
    if let Some(work) = &request.work {
        let waiting = |facts: &&Facts<'_>| hosts.get(&facts.id().host) == Some(&MaintenanceStage::Waiting);
        let waiting: Vec<&Facts<'_>> = instances.iter().copied().filter(waiting).collect();
        unfinished_maintenance::refuse_other_work(input, work, &mut safety);
        judged_alone = rules::judge_sets(&known, &instances, &mut safety);
        rules::judge_instances(&known, &waiting, &members, &mut safety);
        stops::judge(input, &stops::fully_up(&known), &steps, &mut safety);
    }

    let report = PlanReport { notes: held_before(&known, &hosts), ..PlanReport::default() };
    let parts = PlanParts { steps, changes: Vec::new(), diffs: Vec::new(), later: Vec::new() };
    let mut plan = parts.into_plan(input, safety);
    // A host whose instances are all held has no step, and is changed all the same.
    plan.fingerprints
        .extend(hosts.keys().filter_map(|host| Some((host.clone(), Fingerprint::whole(input.host(host)?)))));
    let request = request.clone();
    MaintenancePlan { plan, report, request, number, continued, hosts, done, tiers, judged_alone, is_partial: false }
}

fn start_order(input: &PlanInput<'_>, safety: &mut Safety) -> BTreeMap<InstanceId, usize> {
    match graph::stages(input.platform, |_| TierOrder::Start) {
        Ok(tiers) => {
            let numbered = tiers.stages.iter().enumerate();
            numbered.flat_map(|(place, tier)| tier.instances.iter().map(move |id| (id.clone(), place))).collect()
        }
        Err(cycle) => {
            safety.refuse(Refusal::CYCLE, cycle.to_string(), "remove one `after` from their modules");
            BTreeMap::new()
        }
    }
}

/// Whether an instance runs after the maintenance of its host: it has a generation, and no operator keeps it stopped.
fn comes_back(facts: &Facts<'_>) -> bool {
    let Some(observed) = facts.observed.filter(|observed| observed.current.is_some()) else { return false };
    observed.held.as_ref().is_none_or(|hold| hold.what != HoldKind::Stopped || hold.is_for_maintenance())
}

fn held_before(known: &Known<'_>, hosts: &BTreeMap<HostName, MaintenanceStage>) -> Vec<Note> {
    let staying = known.instances.values().filter(|facts| hosts.contains_key(&facts.id().host) && !comes_back(facts));
    staying
        .filter_map(|facts| Some(Note::Held { instance: facts.id().clone(), held: facts.observed?.held.clone()? }))
        .collect()
}

/// The instances of each service that are up between two turns. The hosts that are under way go first.
fn expected_up(
    known: &Known<'_>,
    instances: &[&Facts<'_>],
    hosts: &BTreeMap<HostName, MaintenanceStage>,
) -> BTreeMap<ServiceName, Members> {
    let services = known.input.platform.services.values();
    let mut up: BTreeMap<_, _> = services.map(|service| (service.name.clone(), known.up(service))).collect();
    for facts in
        instances.iter().filter(|facts| hosts.get(&facts.id().host).is_some_and(MaintenanceStage::is_under_way))
    {
        up.entry(facts.declared.service.clone()).or_default().insert(facts.id().clone());
    }
    up.into_iter().map(|(service, ids)| (service, Members::of(ids))).collect()
}

/// The roll of one instance. Its hold keeps the boot script from starting it.
fn draft(input: &PlanInput<'_>, facts: &Facts<'_>, up: &BTreeMap<ServiceName, Members>) -> StepDraft {
    let (id, module, service) = (facts.id(), &facts.declared.module, &facts.declared.service);
    let hold = facts.observed.and_then(|observed| observed.held.as_ref());
    let (from, to) = hold.map_or((None, None), |hold| (hold.from, hold.to));
    let mut actions = Vec::new();
    roll::prepare_stop(module, &mut actions);
    actions.push(Action::Hold { what: HoldKind::Stopped, from, to });
    actions.push(roll::stop_process(facts.declared, facts.running()));
    let was_rolled_back = from.is_some() || hold.is_some_and(|hold| hold.what == HoldKind::RolledBack);
    actions.push(if was_rolled_back { Action::Hold { what: HoldKind::RolledBack, from, to } } else { Action::Release });
    let manner = RollOptions { soak: Some(input.platform.rollout.soak), ..RollOptions::default() };
    roll::start_process(module, manner, &mut actions);
    let mut members = up.get(service).cloned().unwrap_or_default();
    if members.binary_search(id).is_err() {
        members = Members::of(members.iter().chain([id]).cloned().collect::<BTreeSet<_>>());
    }
    let roll = Roll { instance: id.clone(), service: service.clone(), actions, members, rollback: None };
    StepDraft::new(format!("maintain {id}"), StepKind::Roll(roll), vec![Reason::Asked])
}
