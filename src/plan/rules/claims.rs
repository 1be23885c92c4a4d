//! The rules about what one host reports of a whole service.

use super::Safety;
use crate::inventory::{claim_name, printable};
use crate::plan::{PlanInput, Warning};

/// Longest name of a record in a message, in characters.
const LONGEST: usize = 200;

/// Refuses to plan around a removed instance that may be made up. If it is real, its service must not change without it.
pub(in crate::plan) fn refuse_unconfirmed(input: &PlanInput<'_>, safety: &mut Safety) {
    for (id, service) in &input.platform.unconfirmed {
        let members = input.platform.services.get(service).into_iter().flat_map(|service| &service.instances);
        let is_selected = members.chain([id]).any(|member| input.options.selects(member, service));
        let host = &id.host;
        if is_selected && input.host(host).is_some() {
            let name = claim_name(service, host);
            let message = format!(
                "{host} reports the removed instance {id}, and no certificate or other host of {service} confirms it"
            );
            let help = format!(
                "if {service} never ran there, look for an intruder and plan with --without {host}; a waiver sends {host} \
                 the login of {service}"
            );
            safety.refuse(&name, message, &help);
        }
    }
}

/// Names the undo records that no run follows. That of an unconfirmed instance is judged once the instance is confirmed.
pub(in crate::plan) fn warn_of_foreign_undo(input: &PlanInput<'_>, safety: &mut Safety) {
    for host in input.platform.hosts.values() {
        let records = input.host(&host.name).into_iter().flat_map(|seen| &seen.undo);
        for (name, record) in records {
            let is_unconfirmed = input.platform.unconfirmed.get(&record.instance) == Some(&record.service);
            if record.belongs_on(&host.name, input.platform) || (is_unconfirmed && record.instance.host == host.name) {
                continue;
            }
            let path = format!("{}/run/undo/{}", host.prefix, printable(name, LONGEST));
            let message = format!(
                "{}: {path} is ignored, because no instance on this host changes {} of {}; \
                 find out what wrote it, and delete it",
                host.name, record.setting, record.service
            );
            safety.warn(Warning::FOREIGN_UNDO, message);
        }
    }
}
