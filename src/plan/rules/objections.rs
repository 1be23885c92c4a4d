//! The named `refuse` and the `warn` of modules, and their missing parts. A refusal only blocks a plan that brings the declaration into effect, so
//! a platform that runs keeps its empty plan.

use super::Safety;
use crate::desired::{Instance, Logins, Platform};
use crate::model::{InstanceId, RoleId, ServiceName, named};
use crate::plan::{PlanInput, Request, Step, StepKind};
use std::collections::{BTreeMap, BTreeSet};

pub(in crate::plan) fn judge(input: &PlanInput<'_>, steps: &[Step], safety: &mut Safety) {
    for software in input.platform.incomplete_software() {
        safety.warn("incomplete-software", software.to_string());
    }
    let changed: BTreeSet<&InstanceId> = steps.iter().flat_map(|step| step.kind.instances()).collect();
    let repairs = steps.iter().filter(|step| matches!(step.kind, StepKind::Repair { .. }));
    let repaired: BTreeSet<&ServiceName> = repairs.filter_map(|step| step.kind.service()).collect();
    // These commands start generations that the hosts have, whatever is declared.
    let uses_declaration = !matches!(input.options.request, Some(Request::Start | Request::Rollback));
    let observed_at = input.inventory.observed_at;
    for (objection, ids) in input.platform.objections.iter().filter(|(one, _)| one.time.includes(observed_at)) {
        let has_login = |id: &&InstanceId| {
            objection.login == Logins::Any || input.host(&id.host).is_some_and(|host| objection.login.include(host.uid))
        };
        let declared = ids.keys().filter(has_login).filter_map(|id| input.platform.declared.get(id));
        let instances: Vec<&Instance> = declared.filter(|instance| input.selects(instance)).collect();
        if instances.is_empty() {
            continue;
        }
        let subjects = subjects(input.platform, instances.iter().map(|instance| &instance.id));
        let (name, message) = (objection.name.as_str(), format!("{subjects}: {}", objection.message));
        let is_changed = instances.iter().any(|one| changed.contains(&one.id) || repaired.contains(&one.service));
        match &objection.help {
            Some(help) if !objection.is_warning && uses_declaration && is_changed => safety.refuse(name, message, help),
            Some(help) => safety.warn(name, format!("{message}; {help}")),
            None => safety.warn(name, message),
        }
    }
}

/// Names instances: by their role, where they are all of its instances.
fn subjects<'a>(platform: &Platform, ids: impl Iterator<Item = &'a InstanceId>) -> String {
    let mut by_role: BTreeMap<&RoleId, Vec<String>> = BTreeMap::new();
    for id in ids {
        by_role.entry(&id.role).or_default().push(id.to_string());
    }
    let mut names = Vec::new();
    for (role, instances) in by_role {
        let is_whole_role = platform.declared.keys().filter(|id| id.role == *role).nth(instances.len()).is_none();
        names.extend(if is_whole_role { vec![role.to_string()] } else { instances });
    }
    named(names)
}
