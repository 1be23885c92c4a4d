//! Earlier logins of clients are deleted last: a client uses its old account until it runs its declared files.

use super::settings::{can_be_set, is_after_clients, service_draft};
use crate::desired::{DesiredService, Instance};
use crate::model::ServiceName;
use crate::plan::Warning;
use crate::plan::known::Known;
use crate::plan::rules::Safety;
use crate::plan::sequence::Sequence;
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
        for change in known.changes.iter().filter(|change| is_after_clients(change, service)) {
            match reason_to_wait(known, service, completed) {
                None => sequence.one_by_one(service_draft(change, service).into_iter().collect()),
                Some(reason) => {
                    let message = format!("{} still accepts earlier passwords of its clients, {reason}", service.name);
                    safety.warn(Warning::OLD_LOGINS, message);
                }
            }
        }
    }
}

fn reason_to_wait(known: &Known<'_>, service: &DesiredService, completed: &BTreeSet<ServiceName>) -> Option<String> {
    let declared = &known.input.platform.declared;
    let members = service.instances.iter().filter_map(|id| declared.get(id));
    let roles = members.map(Instance::roles_with_logins).next().unwrap_or_default();
    let clients = declared.values().filter(|instance| roles.contains(&instance.id.role));
    let unfinished: BTreeSet<&ServiceName> =
        clients.map(|client| &client.service).filter(|client| !completed.contains(*client)).collect();
    if !unfinished.is_empty() {
        let names: Vec<&str> = unfinished.into_iter().map(ServiceName::as_str).collect();
        return Some(format!("until all instances of {} run their declared files", names.join(", ")));
    }
    let is_left_out = known.input.options.canary_only || !can_be_set(&known.input, &service.name);
    is_left_out.then(|| "until `esapply` runs for the whole platform".to_owned())
}
