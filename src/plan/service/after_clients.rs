//! Earlier logins of clients are deleted last: a client uses its old account until it runs its declared files.

use super::settings::{can_be_set, is_after_clients, service_draft};
use crate::desired::DesiredService;
use crate::model::{Repair, ServiceName, Settled};
use crate::plan::known::Known;
use crate::plan::known::facts::Facts;
use crate::plan::rules::Safety;
use crate::plan::sequence::{Sequence, StepDraft};
use crate::plan::{Reason, StepKind, Warning};
use std::collections::BTreeSet;

/// Adds the steps. `completed` are the services whose declared instances are up to date by then.
pub(in crate::plan) fn add(
    known: &Known<'_>,
    completed: &BTreeSet<ServiceName>,
    sequence: &mut Sequence,
    safety: &mut Safety,
) {
    // Clients have their logins after the first round, whatever phases follow.
    if known.continued.is_some() {
        return;
    }
    for service in known.input.platform.services.values() {
        let found = known.changes.iter().filter(|change| is_after_clients(change, service));
        let rules = service.module.settled.iter().filter(|rule| rule.after_clients);
        let drafts: Vec<StepDraft> = found
            .filter_map(|change| service_draft(change, service))
            .chain(rules.filter_map(|rule| draft_without_answer(known, service, rule)))
            .collect();
        if drafts.is_empty() {
            continue;
        }
        match reason_to_wait(known, service, completed) {
            None => sequence.one_by_one(drafts),
            Some(reason) => {
                let message = format!("{} still accepts earlier passwords of its clients, {reason}", service.name);
                safety.warn(Warning::OLD_LOGINS, message);
            }
        }
    }
}

/// The instances for which a service makes accounts.
pub(in crate::plan) fn clients<'k, 'a>(known: &'k Known<'a>, service: &DesiredService) -> Vec<&'k Facts<'a>> {
    let roles = known.of_service(service).next().map_or_default(|member| member.declared.roles_with_logins());
    if roles.is_empty() {
        return Vec::new();
    }
    known.instances.values().filter(|facts| roles.contains(&facts.id().role)).collect()
}

/// A service that is down, or rejects our login, can't name its old accounts. It may have some if a client gets new secrets.
fn draft_without_answer(known: &Known<'_>, service: &DesiredService, rule: &Settled) -> Option<StepDraft> {
    let (name, setting) = (&service.name, &rule.setting);
    let answer = known.input.inventory.services.get(name).and_then(|answers| answers.settings.get(setting));
    let Repair::To(value) = &rule.repair else { return None };
    if answer.is_some_and(Result::is_ok) || !clients(known, service).into_iter().any(gets_new_secrets) {
        return None;
    }
    let kind =
        StepKind::Repair { service: name.clone(), instance: None, setting: setting.clone(), value: value.clone() };
    Some(StepDraft::new(format!("repair {setting} of {name}"), kind, vec![Reason::Follows]))
}

/// Whether a file with a secret changes in an instance that exists.
pub(in crate::plan) fn gets_new_secrets(client: &Facts<'_>) -> bool {
    let Some(seen) = client.observed else { return false };
    let mut with_secrets = client.declared.files.iter().filter(|file| file.secret);
    with_secrets.any(|file| seen.applied.get(file.path()).is_some_and(|written| *written != file.sha256))
}

fn reason_to_wait(known: &Known<'_>, service: &DesiredService, completed: &BTreeSet<ServiceName>) -> Option<String> {
    let of_clients = clients(known, service).into_iter().map(|client| &client.declared.service);
    let unfinished: BTreeSet<&str> =
        of_clients.filter(|client| !completed.contains(*client)).map(ServiceName::as_str).collect();
    if !unfinished.is_empty() {
        return Some(format!(
            "until all instances of {} run their declared files",
            Vec::from_iter(unfinished).join(", ")
        ));
    }
    let is_selected = known.of_service(service).any(|member| known.selects(member));
    let will_serve = completed.contains(&service.name) || can_be_set(&known.input, &service.name);
    let is_due = is_selected && will_serve && !known.input.options.canary_only;
    (!is_due).then(|| "until `esapply` runs for the whole platform".to_owned())
}
