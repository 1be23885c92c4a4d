//! The entries of a `resource` belong to the whole service, and one instance stands for all when they are compared. An entry
//! that only another instance wants would never be made, and would be deleted as undeclared.

use super::draft::InstanceDraft;
use super::{DesiredService, Instance};
use crate::diag::{Code, Diag, Diagnostics};
use crate::model::{InstanceId, NamedNodes, Resource, ServiceSetting};
use serde_json::Value;
use std::collections::BTreeMap;

/// Reports each resource for which the instances of a service want different entries.
pub(super) fn check_agreement(
    service: &DesiredService,
    instances: &BTreeMap<InstanceId, Instance>,
    drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
    mistakes: &mut Diagnostics,
) {
    let members: Vec<&Instance> = service.instances.iter().filter_map(|id| instances.get(id)).collect();
    if members.len() < 2 {
        return;
    }
    for resource in &service.module.resources {
        let mut wishes = members.iter().filter_map(|instance| Some((instance, wanted(resource, instance)?)));
        let Some((first, of_first)) = wishes.next() else { continue };
        let differing_entry = |(other, of_other): (_, BTreeMap<String, Value>)| {
            let name =
                of_first.keys().chain(of_other.keys()).find(|name| of_first.get(*name) != of_other.get(*name))?;
            Some((other, name.clone()))
        };
        let Some((other, entry)) = wishes.find_map(differing_entry) else { continue };
        let Some(draft) = drafts.get(&other.id) else { continue };
        let message = format!("{} and {} differ in the entry `{entry}` of their {}", first.id, other.id, resource.name);
        let diag = Diag::at(Code::Unsupported, draft.role.span, message).label("a service has one set of them");
        let help =
            "declare the same entries for all instances, or give a role with others a service=\"NAME\" of its own";
        mistakes.push(diag.help(help).by_rule(resource.wanted.0.span));
    }
}

/// The entries by name. `None` if the instance lacks the resource, or after a mistake, which reading the resource reports.
fn wanted(resource: &Resource, instance: &Instance) -> Option<BTreeMap<String, Value>> {
    let context = &instance.context;
    if !resource.when.as_ref().map_or(Ok(true), |when| context.eval_bool(&when.0)).ok()? {
        return None;
    }
    let Value::Array(rows) = context.eval(&resource.wanted.0).ok()? else { return None };
    let by_name = |mut row: Value| {
        forget_declaring_role(&mut row);
        Some((row.get("name")?.as_str()?.to_owned(), row))
    };
    rows.into_iter().map(by_name).collect()
}

/// A shared node is the same entry, whichever role has its line.
fn forget_declaring_role(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.shift_remove(NamedNodes::DECLARED_HERE);
            fields.values_mut().for_each(forget_declaring_role);
        }
        Value::Array(items) => items.iter_mut().for_each(forget_declaring_role),
        _ => {}
    }
}

impl Instance {
    /// Whether it can stand for its service when a setting is compared. For a resource, its `when` must not be false.
    pub fn stands_for_service_in(&self, setting: &ServiceSetting) -> bool {
        let when = setting.when.as_ref().filter(|_| setting.entries.is_some());
        // A condition that fails is reported when the setting is read.
        when.is_none_or(|when| self.context.eval_bool(&when.0).unwrap_or(true))
    }
}
