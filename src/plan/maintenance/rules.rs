//! What stands against a maintenance of hosts.

use crate::desired::DesiredService;
use crate::diff::{Change, SupervisorChange};
use crate::inventory::MaintenanceStage;
use crate::model::{HostName, InstanceId, ServiceName, TransportKind};
use crate::plan::commands::{platform_rules, stop};
use crate::plan::known::Known;
use crate::plan::known::facts::{ChangeLevel, Facts};
use crate::plan::rules::Safety;
use crate::plan::rules::budget::{Budget, Voters, judge_budget};
use crate::plan::{Members, PlanInput, Refusal};
use std::collections::{BTreeMap, BTreeSet};

/// Refuses to abandon a maintenance while a host may have a record that can't be read.
pub(super) fn refuse_unobserved(input: &PlanInput<'_>, safety: &mut Safety) {
    for host in input.platform.hosts.values().filter(|host| !host.idle && !input.options.without.contains(&host.name)) {
        platform_rules::refuse_unobserved(input, &host.name, safety);
    }
}

/// Whether a host was observed and belongs to the platform already. Warns of one that does not.
pub(super) fn has_something_to_maintain(input: &PlanInput<'_>, host: &HostName, safety: &mut Safety) -> bool {
    let Some(seen) = input.host(host) else { return false };
    let is_in_use = seen.maintenance.is_some() || seen.instances.values().any(|instance| instance.current.is_some());
    if !is_in_use {
        safety.warn(Refusal::MAINTENANCE, format!("{host} is left out: esapply has put no instance there yet"));
    }
    is_in_use
}

/// Refuses the reboot of a host that is no machine of its own, or that would come back changed.
pub(super) fn judge_reboots(
    known: &Known<'_>,
    hosts: &BTreeMap<HostName, MaintenanceStage>,
    controller_boot_id: Option<&str>,
    safety: &mut Safety,
) {
    let input = &known.input;
    let is_sandbox =
        |name: &&HostName| input.platform.hosts.get(*name).is_some_and(|host| host.transport == TransportKind::Local);
    if let Some(host) = hosts.keys().find(is_sandbox) {
        let message =
            format!("{host} is a sandbox host (transport=\"local\"): its reboot would be that of this machine");
        return safety.refuse(Refusal::REBOOT, message, "remove --reboot");
    }
    let mut by_kernel: BTreeMap<&str, Vec<&HostName>> = BTreeMap::new();
    for (name, seen) in input.platform.hosts.keys().filter_map(|name| Some((name, input.host(name)?))) {
        by_kernel.entry(&seen.boot_id).or_default().push(name);
    }
    for (boot_id, sharing) in by_kernel {
        let Some(host) = sharing.iter().find(|host| hosts.contains_key(**host)) else { continue };
        if controller_boot_id == Some(boot_id) {
            let message =
                format!("{host} has the boot id of the machine that esapply runs on: esapply would reboot itself");
            safety.refuse(Refusal::REBOOT, message, "run the command from another machine, or remove --reboot");
        } else if let Some(other) = sharing.iter().find(|other| *other != host) {
            let message = format!("{host} and {other} have the same boot id: a reboot of one would end the other, too");
            safety.refuse(Refusal::REBOOT, message, "stop both with `esapply stop`, and reboot their machine yourself");
        }
    }
    if let Some(host) = hosts.keys().find(|host| input.host(host).is_some_and(|seen| seen.uid != 0)) {
        let message = format!("only root can reboot {host}, and es_cluster logs in as another user");
        safety.refuse(Refusal::PRIVILEGE, message, "connect as root, or as a user with sudo: `ssh sudo=#true`");
    }
    refuse_other_supervisors(known, hosts, safety);
}

/// After a boot supervisord is started as it is declared, which writes its configuration and the boot script.
fn refuse_other_supervisors(known: &Known<'_>, hosts: &BTreeMap<HostName, MaintenanceStage>, safety: &mut Safety) {
    let has_own = |host: &HostName| {
        known.input.platform.hosts.get(host).is_some_and(|host| host.supervisor.supervisord().is_some())
    };
    let differing = known.changes.iter().find_map(|change| match change {
        // It changes nothing that runs.
        Change::Boot { path, .. } if path.starts_with(crate::desired::NEEDRESTART_FOLDER) => None,
        Change::Supervisor { host, how: SupervisorChange::Config } | Change::Boot { host, .. } => {
            Some(host).filter(|host| has_own(host) && hosts.get(*host) == Some(&MaintenanceStage::Waiting))
        }
        _ => None,
    });
    if let Some(host) = differing {
        let message =
            format!("{host}: the declared supervisor or boot script differs, and would be written after the boot");
        safety.refuse(Refusal::DIFFERS, message, "see the differences with `esplan`, and apply them first");
    }
}

/// Judges the instances of the hosts whose turn has not come. `up` has those that are up between two turns.
pub(super) fn judge_instances(
    known: &Known<'_>,
    instances: &[&Facts<'_>],
    up: &BTreeMap<ServiceName, Members>,
    safety: &mut Safety,
) {
    if instances.is_empty() {
        return;
    }
    stop::refuse_unmanaged(known, safety);
    refuse_differences(instances, safety);
    for (name, service) in &known.input.platform.services {
        let up: BTreeSet<InstanceId> = up.get(name).into_iter().flat_map(|members| members.to_vec()).collect();
        let is_stopped = |facts: &&Facts<'_>| facts.declared.service == *name && facts.is_up();
        let stopped: Vec<&Facts<'_>> = instances.iter().copied().filter(is_stopped).collect();
        for on_host in stopped.chunk_by(|a, b| a.id().host == b.id().host) {
            judge_budget(known, service, &up, on_host, 1, safety);
        }
    }
}

/// Refuses to stop several instances of a service on one host, unless they can be judged as a set. Returns those that can't.
pub(super) fn judge_sets(known: &Known<'_>, instances: &[&Facts<'_>], safety: &mut Safety) -> BTreeSet<InstanceId> {
    let mut sets: BTreeMap<(&HostName, &ServiceName), Vec<&Facts<'_>>> = BTreeMap::new();
    for facts in instances {
        sets.entry((&facts.id().host, &facts.declared.service)).or_default().push(facts);
    }
    let mut judged_alone = BTreeSet::new();
    for ((host, name), set) in sets.into_iter().filter(|(_, set)| set.len() > 1) {
        let Some(service) = known.input.platform.services.get(name) else { continue };
        let voters = known.of_service(service).filter(|facts| facts.declared.votes).count();
        let stopping = set.iter().filter(|facts| facts.declared.votes).count();
        let loses_majority = stopping > 1 && stopping > Voters { total: voters, up: voters }.spare();
        if loses_majority {
            let message = format!("{host} has {stopping} of the {voters} voters of {name}: the others are no majority");
            safety.refuse(Refusal::QUORUM, message, "place the voters on different hosts");
        }
        let obstacle = why_no_set(&known.input, service, &set);
        if let Some(why) = &obstacle {
            let message = format!("{name}: {} instances would stop together with their host, and {why}", set.len());
            let help = "make sure that the service can spare them together; with a waiver each one is judged alone";
            safety.refuse(Refusal::MAX_UNAVAILABLE, message, help);
        }
        if loses_majority || obstacle.is_some() {
            judged_alone.extend(set.iter().map(|facts| facts.id().clone()));
        }
    }
    judged_alone
}

/// Why no run would ever find these instances of one host safe to stop together.
fn why_no_set(input: &PlanInput<'_>, service: &DesiredService, set: &[&Facts<'_>]) -> Option<String> {
    let module = &service.module;
    let mut rules = module.safe_to_stop.iter().map(|rule| module.rule(rule.name.as_str()));
    if let Some(waived) = rules.find(|rule| input.options.waives(rule.as_str())) {
        return Some(format!("the rule {waived} is waived"));
    }
    let budget = Budget::new(&module.rolling, &service.instances);
    if module.rolling.stops_together {
        None
    } else if !module.safe_to_stop.is_empty() {
        Some("its rules judge one instance at a time: its module has no `stops-together`".to_owned())
    } else {
        let is_too_large = budget.used_by(set.iter().map(|facts| facts.id())) > budget.allowed;
        is_too_large.then(|| format!("at most {} may be down", budget.allowed))
    }
}

/// Gates and hooks are those of the declared instance, so they may not fit one that differs from it.
fn refuse_differences(instances: &[&Facts<'_>], safety: &mut Safety) {
    let differs = |facts: &&&Facts<'_>| {
        let has_other_files = (facts.switch || facts.render) && !facts.launcher_waits;
        let has_older_process = facts.level == ChangeLevel::Restart && !facts.is_only_unsupervised();
        has_other_files || has_older_process
    };
    let differing: Vec<&&Facts<'_>> = instances.iter().filter(differs).collect();
    let Some(first) = differing.first().map(|facts| facts.id()) else { return };
    let message = match differing.len() - 1 {
        0 => format!("{first} differs from what is declared"),
        others => format!("{first} and {others} more differ from what is declared"),
    };
    let help = "see the differences with `esplan`, and apply them first; with a waiver the instances start again with \
                the files that are on their hosts";
    safety.refuse(Refusal::DIFFERS, message, help);
}
