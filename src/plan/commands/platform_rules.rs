//! The rules about the platform as a whole, which do not depend on the order of steps. Missing observations count as
//! unsafe.

use crate::inventory::{Doubt, Observation, Truth};
use crate::model::{HostName, InstanceId, RoleId, ServiceName};
use crate::plan::known::Known;
use crate::plan::rules::{
    Safety, adoptions, certificates, claims, data, disks, failed_rules, hosts, known_secrets, requests, singleton,
    unanswered, unfinished_maintenance, versions,
};
use crate::plan::service::{joins, membership, removal};
use crate::plan::steps::{deletions, descriptions, unfinished_destroy};
use crate::plan::{PlanInput, Refusal, Request, Warning};
use std::collections::BTreeSet;

pub(in crate::plan) fn judge(known: &Known<'_>, safety: &mut Safety) {
    unfinished_destroy::judge(&known.input, safety);
    unfinished_maintenance::warn(&known.input, safety);
    descriptions::judge(&known.input, safety);
    known_secrets::warn(known, safety);
    claims::refuse_unconfirmed(&known.input, safety);
    claims::warn_of_foreign_undo(&known.input, safety);
    warn_of_preview(&known.input, safety);
    unobserved_hosts(known, safety);
    unprobed_instances(known, safety);
    unanswered::judge(known, safety);
    data::judge(known, safety);
    certificates::judge(known, safety);
    disks::judge(known, safety);
    adoptions::judge(known, safety);
    deletions::judge(known, safety);
    versions::judge(known, safety);
    failed_rules::judge(known, safety);
    hosts::judge(&known.input, safety);
    membership::judge(known, safety);
    joins::judge(known, safety);
    removal::judge(known, safety);
    singleton::judge(&known.input, safety);
    requests::judge(known, safety);
}

/// The rules for `stop` and `release`, which change nothing that is declared.
pub(in crate::plan) fn judge_hold_command(known: &Known<'_>, safety: &mut Safety) {
    unfinished_destroy::judge(&known.input, safety);
    unobserved_hosts(known, safety);
    if known.input.options.request == Some(Request::Stop) {
        claims::refuse_unconfirmed(&known.input, safety);
        unprobed_instances(known, safety);
        unanswered::judge(known, safety);
    }
}

fn warn_of_preview(input: &PlanInput<'_>, safety: &mut Safety) {
    if input.inventory.is_of_other_files {
        let message = "this plan may lack steps, because the files have changed since the snapshot: it may not show changes \
                       to secrets or to settings inside running services (such as topics, accounts, permissions and index \
                       templates); read the diff of your files";
        safety.warn(Warning::PREVIEW, message.to_owned());
    }
}

/// Refuses to plan while a host with an instance of a selected service could not be observed.
fn unobserved_hosts(known: &Known<'_>, safety: &mut Safety) {
    let input = &known.input;
    let services: BTreeSet<&ServiceName> = known.selected().map(|facts| &facts.declared.service).collect();
    let by_host = known.by_host();
    let has_selected_service = |host: &HostName| {
        by_host.get(host).into_iter().flatten().any(|facts| services.contains(&facts.declared.service))
    };
    let hosts = input.platform.hosts.values().filter(|host| !host.idle).map(|host| &host.name);
    for host in hosts.filter(|host| !input.options.without.contains(*host)) {
        if input.options.only.is_empty() || has_selected_service(host) {
            refuse_unobserved(input, host, safety);
        }
    }
    unobserved_former_hosts(input, services, safety);
}

/// The same for hosts whose roles the file has dropped: their instances may still run, and vote. `services` are those of
/// the selected instances that are declared.
fn unobserved_former_hosts<'a>(input: &PlanInput<'a>, mut services: BTreeSet<&'a ServiceName>, safety: &mut Safety) {
    let removed = input.platform.removed.values().filter(|instance| input.selects(instance));
    services.extend(removed.map(|instance| &instance.service));
    let service_of = |role: &str| input.inventory.last_applied()?.service_of(role);
    for (host, roles) in descriptions::former_hosts(input) {
        let is_selected = |role: &&str| {
            // The record of an earlier release names no services.
            let (Some(service), Ok(role)) = (service_of(role), RoleId::new(role)) else { return true };
            services.contains(service) || input.options.selects(&InstanceId::new(role, host.clone()), service)
        };
        if roles.iter().any(is_selected) {
            refuse_unobserved(input, &host, safety);
        }
    }
}

/// Refuses to plan if this host could not be observed.
pub(in crate::plan) fn refuse_unobserved(input: &PlanInput<'_>, host: &HostName, safety: &mut Safety) {
    let why = match input.inventory.hosts.get(host) {
        Some(Observation::Seen(_)) => return,
        Some(Observation::Unseen(unseen)) => unseen.why.as_str(),
        None => "it was not looked at",
    };
    let bring_back = match descriptions::former_hosts(input).get(host) {
        Some(roles) => format!("{host} may still run {}; bring it back", roles.join(", ")),
        None => "bring the host back".to_owned(),
    };
    let if_lost = if input.platform.hosts.get(host).is_some_and(|host| host.idle) {
        format!("delete {host} from `hosts`")
    } else {
        format!("give {host} the address of a new machine")
    };
    let help = format!("{bring_back}, or plan without it: --without {host}; if it is lost, {if_lost}");
    safety.refuse(Refusal::UNOBSERVED, format!("{host} could not be observed: {why}"), &help);
}

/// Refuses to change running instances that can't be probed: whether they are up is not known.
fn unprobed_instances(known: &Known<'_>, safety: &mut Safety) {
    for facts in known.selected() {
        let Some(running) = facts.running().filter(|running| !running.stranger) else { continue };
        let service = known.input.inventory.services.get(&facts.declared.service);
        let ready = service.and_then(|service| service.ready.get(facts.id()));
        let Some(verdict) = ready.filter(|verdict| verdict.truth == Truth::Unknown(Doubt::Rejected)) else { continue };
        let changes = running.restart_generation != facts.declared.restart_generation || facts.switch;
        let help = if changes {
            "this plan changes how it is probed: declare the old way too (`previous` of a secret, both CAs in one \
             file), or replace it as if it were down: --waive unasked=\"…\". If the old password is lost, read \
             `esplan manual lost-secrets` first"
        } else {
            "its configuration is up to date, so compare the secret, the certificate and the CA on this machine with \
             those on the host"
        };
        safety.refuse(Refusal::UNASKED, format!("{} can't be probed: {}", facts.id(), verdict.says), help);
    }
}
