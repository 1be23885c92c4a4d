//! What a plan leaves out or puts off.

use crate::diff::Change;
use crate::inventory::{Hold, Inventory, Observation};
use crate::model::{HostName, InstanceId, RoleId, ServiceName, TransportKind};
use crate::plan::known::Known;
use crate::plan::rules::Safety;
use crate::plan::{Note, Step, Warning};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// What is left out or put off whatever steps are planned.
pub(super) fn notes(known: &Known<'_>) -> Vec<Note> {
    let mut notes = Vec::new();
    hosts(known, &mut notes);
    for change in &known.changes {
        match change {
            Change::Held { instance, held } => {
                notes.push(Note::Held { instance: instance.clone(), held: held.clone() });
            }
            Change::Orphan { host, role, running } => {
                notes.push(Note::Orphan { host: host.clone(), role: role.clone(), running: *running });
            }
            _ => {}
        }
    }
    blocked_instances(known, &mut notes);
    for told in [true, false] {
        let hosts = silent_hosts(known, told);
        if !hosts.is_empty() {
            notes.push(Note::PassesNothingOn { hosts, told });
        }
    }
    let not_selected = known.instances.values().filter(|facts| !facts.needs_nothing() && !known.selects(facts));
    notes.extend(not_selected.map(|facts| Note::NotSelected { instance: facts.id().clone() }));
    notes.extend(after_upgrades(known));
    notes
}

/// Finds one hold of each selected role whose declared change has failed, and warns of it.
pub(super) fn failed_changes(known: &Known<'_>, safety: &mut Safety) -> BTreeMap<InstanceId, Hold> {
    let mut failed = BTreeMap::new();
    if known.input.options.request.is_some() {
        return failed;
    }
    let mut unreported_roles: BTreeSet<&RoleId> = known.selected().map(|facts| &facts.id().role).collect();
    for (id, facts) in &known.instances {
        let Some(hold) = facts.observed.and_then(|observed| observed.held.as_ref()) else { continue };
        if hold.has_failed(facts.declared.content_generation) && unreported_roles.remove(&id.role) {
            safety.warn(Warning::FAILED_CHANGE, format!("{}; {}", hold.failure(id), Hold::help_after_failure([id])));
            failed.insert(id.clone(), hold.clone());
        }
    }
    failed
}

/// What an operator has to do after the upgrades, once for each service.
fn after_upgrades(known: &Known<'_>) -> impl Iterator<Item = Note> {
    let mut remaining = BTreeSet::new();
    for facts in known.selected().filter(|facts| facts.is_free()) {
        let Some((from, to)) = &facts.upgrade else { continue };
        let context = facts.declared.context.with(&json!({ "from": from.as_str(), "to": to.as_str() }));
        for work in &facts.declared.module.upgrade.remains {
            let says = match context.eval_bool(&work.when.0) {
                Ok(false) => continue,
                Ok(true) => context.render(&work.says.0),
                Err(error) => Err(error),
            };
            // A note that can't be made is no reason to refuse the upgrade. The reader learns that there is one.
            let says = says.unwrap_or_else(|error| format!("see the manual of the service ({error})"));
            remaining.insert((&facts.declared.service, says));
        }
    }
    remaining.into_iter().map(|(service, says)| Note::AfterUpgrade { service: service.clone(), says })
}

/// Hosts that could not be observed, and those that are planned without.
fn hosts(known: &Known<'_>, notes: &mut Vec<Note>) {
    let without = &known.input.options.without;
    for (host, seen) in known.input.inventory.hosts.iter().filter(|(host, _)| !without.contains(*host)) {
        if let Observation::Unseen(unseen) = seen {
            notes.push(Note::Unobserved { host: host.clone(), why: unseen.why.clone() });
        }
    }
    let by_host = known.by_host();
    for host in without {
        let instances = by_host.get(host).into_iter().flatten().map(|facts| facts.id().clone()).collect();
        notes.push(Note::Without { host: host.clone(), instances });
    }
}

/// Instances that keep their generation because the declared one has failed on another instance of their role.
fn blocked_instances(known: &Known<'_>, notes: &mut Vec<Note>) {
    let mut blocked: BTreeMap<&RoleId, Vec<InstanceId>> = BTreeMap::new();
    for facts in known.instances.values().filter(|facts| facts.is_blocked()) {
        blocked.entry(&facts.id().role).or_default().push(facts.id().clone());
    }
    for failed in known.instances.values().filter(|facts| facts.has_failed()) {
        if let Some(rest) = blocked.get(&failed.id().role) {
            notes.push(Note::Blocked { by: failed.id().clone(), rest: rest.clone() });
        }
    }
}

/// Hosts that fetch artifacts over SSH and do not pass them on: because the file says so (`told`), or because they have
/// no SSH client.
fn silent_hosts(known: &Known<'_>, told: bool) -> Vec<HostName> {
    let is_fetched =
        |change: &&Change| matches!(change, Change::SoftwareMissing { .. } | Change::SoftwareDamaged { .. });
    let fetching: BTreeSet<&HostName> = known.changes.iter().filter(is_fetched).filter_map(Change::host).collect();
    let hosts = known.input.platform.hosts.values();
    let silent = hosts.filter(|host| host.transport == TransportKind::Ssh && fetching.contains(&host.name));
    let silent = silent.filter(|host| {
        let is_told = host.ssh.pass_on == Some(false);
        let has_client = known.input.host(&host.name).is_none_or(|observed| observed.ssh_client);
        if told { is_told } else { !is_told && !has_client }
    });
    silent.map(|host| host.name.clone()).collect()
}

/// The previews of the services that have a roll among the steps.
pub(super) fn previews(inventory: &Inventory, steps: &[Step]) -> BTreeMap<ServiceName, Vec<String>> {
    let is_changed =
        |name: &ServiceName| steps.iter().flat_map(|step| step.kind.rolls()).any(|roll| roll.service == *name);
    let shown = inventory.services.iter().filter(|(name, observed)| !observed.preview.is_empty() && is_changed(name));
    shown.map(|(name, observed)| (name.clone(), observed.preview.clone())).collect()
}
