//! `esapply destroy`: the whole platform ends. First every host records that, so that no other plan starts anything
//! again. Then all instances stop in the reverse order of their starts, and each host removes what es_cluster made there.
//! Data stays unless the command says otherwise.
//!
//! No safety rule is checked and nothing is drained, because nothing of the platform stays up.

use super::parts::PlanParts;
use super::platform_rules;
use crate::desired::{DesiredHost, Instance};
use crate::graph::{self, TierOrder};
use crate::inventory::{HostObservation, InstanceObservation, ProcessObservation, Running};
use crate::model::{HostName, InstanceId, RequirementKind, RoleId};
use crate::plan::rules::{Safety, claims};
use crate::plan::sequence::{Sequence, StepDraft};
use crate::plan::service::roll;
use crate::plan::steps::{backups, descriptions};
use crate::plan::{
    Action, Members, Note, Plan, PlanInput, PlanReport, Reason, Refusal, Roll, StepKind, Wave, WhyStays,
};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The plan of `esapply destroy`.
pub(super) fn plan(input: &PlanInput<'_>, purge_data: bool) -> (Plan, PlanReport) {
    let mut safety = Safety::default();
    for host in input.platform.hosts.keys().filter(|host| !input.options.without.contains(*host)) {
        platform_rules::refuse_unobserved(input, host, &mut safety);
    }
    claims::refuse_unconfirmed(input, &mut safety);
    backups::refuse_deletable_folders(input, &mut safety);
    descriptions::warn_of_undeclared_hosts(input, &mut safety);
    let hosts: Vec<DoomedHost<'_>> =
        input.platform.hosts.values().filter_map(|host| DoomedHost::of(input, host, purge_data)).collect();
    let mut sequence = Sequence::default();
    // No instance stops before all hosts have the record.
    sequence.group(hosts.iter().filter_map(|host| host.record(purge_data)).collect());
    for group in stops(input, &mut safety) {
        sequence.group(group);
    }
    sequence.group(hosts.iter().filter_map(|host| host.removal(purge_data, &mut safety)).collect());
    let parts = PlanParts { steps: sequence.finish(), changes: Vec::new(), diffs: Vec::new(), later: Vec::new() };
    let notes = what_stays(input, &hosts, purge_data);
    (parts.into_plan(input, safety), PlanReport { notes, ..PlanReport::default() })
}

impl Plan {
    /// Whether it destroys the platform, and then whether with its data.
    pub fn destroys(&self) -> Option<bool> {
        self.steps.iter().find_map(|step| match &step.kind {
            StepKind::BeginDestroy { purge_data, .. } | StepKind::Destroy { purge_data, .. } => Some(*purge_data),
            _ => None,
        })
    }
}

/// The process of an instance, unless it was started by hand and never taken over.
fn own_process(observed: &InstanceObservation) -> Option<&Running> {
    match &observed.process {
        ProcessObservation::Running(running) if !running.stranger => Some(running),
        _ => None,
    }
}

/// Whether es_cluster has anything of an instance on its host: a configuration, a process, or a record.
fn is_present(observed: &InstanceObservation) -> bool {
    let was_started = own_process(observed).is_some() || matches!(observed.process, ProcessObservation::Dead { .. });
    observed.current.is_some() || observed.held.is_some() || was_started
}

/// The stops of all instances, in groups: the last tier to start is the first to stop.
fn stops(input: &PlanInput<'_>, safety: &mut Safety) -> Vec<Vec<StepDraft>> {
    let platform = input.platform;
    let tiers = match graph::stages(platform, |_| TierOrder::Start) {
        Ok(tiers) => tiers.stages,
        Err(cycle) => {
            safety.refuse(Refusal::CYCLE, cycle.to_string(), "remove one `after` from their modules");
            return Vec::new();
        }
    };
    let mut groups: BTreeMap<Reverse<usize>, Vec<StepDraft>> = BTreeMap::new();
    for instance in platform.declared.values().chain(platform.removed.values()) {
        let Some(observed) = input.instance(&instance.id).filter(|observed| is_present(observed)) else { continue };
        // A removed instance stops with its earlier tier; before all others when its service is not declared.
        let same_tier = tiers.iter().rposition(|tier| tier.service == instance.service && tier.tier == instance.tier);
        let same_service = || tiers.iter().rposition(|tier| tier.service == instance.service);
        let place = same_tier.or_else(same_service).unwrap_or(tiers.len());
        groups.entry(Reverse(place)).or_default().push(stop(instance, observed));
    }
    groups.into_values().collect()
}

/// Stops one instance and removes its configuration and everything that would start it. Its supervisor may be about to
/// start one that has died, and has to stop that too.
fn stop(instance: &Instance, observed: &InstanceObservation) -> StepDraft {
    let has_died = matches!(observed.process, ProcessObservation::Dead { .. });
    let running = own_process(observed);
    let stop = (running.is_some() || has_died).then(|| roll::stop_process(instance, running));
    let actions = stop.into_iter().chain([Action::Withdraw]).collect();
    let (id, service) = (instance.id.clone(), instance.service.clone());
    let roll = Roll { instance: id, service, actions, members: Members::default(), rollback: None };
    StepDraft::new(format!("end {}", instance.id), StepKind::Roll(roll), vec![Reason::Asked]).in_wave(Wave::Destroy)
}

/// A host with something that the destruction removes.
struct DoomedHost<'a> {
    declared: &'a DesiredHost,
    observed: &'a HostObservation,
    /// Roles that run there, and whose records do not say how to stop them.
    orphans: Vec<&'a str>,
}

impl<'a> DoomedHost<'a> {
    /// `None` when es_cluster has nothing to remove there.
    fn of(input: &PlanInput<'a>, declared: &'a DesiredHost, purge_data: bool) -> Option<Self> {
        let observed = input.host(&declared.name)?;
        let traces = &observed.traces;
        let has_traces = traces.destroying.is_some() || traces.files || (purge_data && traces.data);
        if !has_traces && !observed.instances.values().any(is_present) {
            return None;
        }
        let is_known = |role: &str| {
            let id = RoleId::new(role).map(|role| InstanceId::new(role, declared.name.clone()));
            id.is_ok_and(|id| input.platform.instance(&id).is_some())
        };
        let instances = observed.instances.iter();
        let orphans = instances.filter(|(role, instance)| own_process(instance).is_some() && !is_known(role));
        Some(Self { declared, observed, orphans: orphans.map(|(role, _)| role.as_str()).collect() })
    }

    fn name(&self) -> &'a HostName {
        &self.declared.name
    }

    /// The step that records the destruction; `None` if the host has the record.
    fn record(&self, purge_data: bool) -> Option<StepDraft> {
        let is_recorded =
            self.observed.traces.destroying.as_ref().is_some_and(|record| record.purge_data == purge_data);
        let kind = StepKind::BeginDestroy { host: self.name().clone(), purge_data };
        let id = format!("begin to destroy {}", self.name());
        (!is_recorded).then(|| StepDraft::new(id, kind, vec![Reason::Asked]))
    }

    /// The step that removes everything else. Without it the record stays, and the next run goes on.
    fn removal(&self, purge_data: bool, safety: &mut Safety) -> Option<StepDraft> {
        for role in &self.orphans {
            let message = format!("{role} runs on {}, and its records do not say how to stop it", self.name());
            let help = "stop it by hand; a waiver leaves this host to a later run";
            safety.refuse(Refusal::ORPHAN, message, help);
        }
        let made = self.observed.traces.folders.iter().filter(|(_, is_made)| purge_data && **is_made);
        let folders = made.map(|(folder, _)| folder.clone()).collect();
        let kind = StepKind::Destroy { host: self.name().clone(), purge_data, folders };
        let draft = || StepDraft::new(format!("destroy {}", self.name()), kind, vec![Reason::Asked]);
        self.orphans.is_empty().then(draft)
    }

    /// Data and logs that stay without `--purge-data`.
    fn data(&self) -> Vec<String> {
        let traces = &self.observed.traces;
        let below = ["data", "log"].iter().map(|folder| format!("{}/{folder}", self.declared.prefix));
        below.filter(|_| traces.data).chain(traces.folders.keys().cloned()).collect()
    }

    /// What es_cluster did not make.
    fn foreign(&self, purge_data: bool) -> Vec<String> {
        let traces = &self.observed.traces;
        let below = traces.others.iter().map(|path| format!("{}/{path}", self.declared.prefix));
        let outside = traces.folders.iter().filter(|(_, is_made)| purge_data && !**is_made);
        below.chain(outside.map(|(folder, _)| folder.clone())).collect()
    }

    fn started_by_hand(&self) -> Vec<String> {
        let runs = |instance: &InstanceObservation| matches!(instance.process, ProcessObservation::Running(_));
        let instances = self.observed.instances.iter();
        let instances = instances.filter(|(_, instance)| runs(instance) && own_process(instance).is_none());
        instances.map(|(role, _)| role.clone()).collect()
    }

    /// The user and the packages that es_cluster may have added. Whether others use them is not known.
    fn of_system(&self, input: &PlanInput<'_>) -> Vec<String> {
        if self.observed.uid != 0 {
            return Vec::new();
        }
        let of_host = self.declared.own_requirements();
        let instances = input.platform.declared.values().filter(|instance| instance.id.host == *self.name());
        let of_roles = instances.clone().filter_map(|instance| Some(&instance.run_as.as_ref()?.user));
        let users: BTreeSet<&String> = self.declared.user.iter().chain(of_roles).collect();
        let old_units = instances.clone().filter_map(|instance| input.instance(&instance.id)?.old_unit());
        let masks = old_units.filter(|unit| !unit.may_start).map(|unit| format!("the mask of {}", unit.name));
        let needs = instances.flat_map(|instance| instance.requirements.iter()).chain(of_host);
        let packages: BTreeSet<String> = needs
            .filter(|need| need.allowed)
            .filter_map(|need| match &need.kind {
                RequirementKind::Command { package: Some(package), .. } => Some(format!("package {package}")),
                _ => None,
            })
            .collect();
        users.iter().map(|user| format!("user {user}")).chain(packages).chain(masks).collect()
    }
}

/// What the destruction leaves on the hosts; the same on several hosts is one note.
fn what_stays(input: &PlanInput<'_>, hosts: &[DoomedHost<'_>], purge_data: bool) -> Vec<Note> {
    let mut notes: BTreeMap<(WhyStays, Vec<String>), Vec<HostName>> = BTreeMap::new();
    let mut add = |why: WhyStays, what: Vec<String>, host: &HostName| {
        if !what.is_empty() || why == WhyStays::LeftOut {
            notes.entry((why, what)).or_default().push(host.clone());
        }
    };
    for host in hosts {
        if !purge_data {
            add(WhyStays::Data, host.data(), host.name());
        }
        add(WhyStays::Foreign, host.foreign(purge_data), host.name());
        add(WhyStays::StartedByHand, host.started_by_hand(), host.name());
        add(WhyStays::System, host.of_system(input), host.name());
    }
    for host in &input.options.without {
        let instances = input.platform.declared.keys().filter(|id| id.host == *host).map(ToString::to_string);
        add(WhyStays::LeftOut, instances.collect(), host);
    }
    notes.into_iter().map(|((why, what), hosts)| Note::Stays { hosts, what, why }).collect()
}
