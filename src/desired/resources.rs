//! The entries of a `resource` belong to the whole service, and one instance stands for all when they are compared. An entry
//! that only another instance wants would never be made, and would be deleted as undeclared.

use super::draft::InstanceDraft;
use super::render::Renderer;
use super::{DesiredService, Instance};
use crate::diag::{Code, Diag, Diagnostics};
use crate::expr::COMPLETE;
use crate::model::{InstanceId, NamedNodes, Resource, ServiceSetting};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

const SAME_ENTRIES: &str =
    "declare the same entries for all instances, or give a role with others a service=\"NAME\" of its own";

/// Reports each resource whose entries can't be evaluated, or differ between the instances of a service.
pub(super) fn check_agreement(
    service: &DesiredService,
    instances: &BTreeMap<InstanceId, Instance>,
    drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
    mistakes: &mut Diagnostics,
) {
    for resource in &service.module.resources {
        let instances = service.instances.iter().filter_map(|id| instances.get(id));
        let Some(Disagreement { first, other, entry }) = first_disagreement(resource, instances, mistakes) else {
            continue;
        };
        let place = drafts.get(other).map_or(resource.span, |draft| draft.role.span);
        let message = format!("{first} and {other} differ in the entry `{entry}` of their {}", resource.name);
        let diag = Diag::at(Code::Unsupported, place, message).label("a service has one set of them");
        mistakes.push(diag.help(SAME_ENTRIES).by_rule(resource.wanted.0.span));
    }
}

/// Two instances of a service, and an entry that they don't want alike.
struct Disagreement<'a> {
    first: &'a InstanceId,
    other: &'a InstanceId,
    entry: String,
}

/// `None` also after a mistake, which is reported.
fn first_disagreement<'a>(
    resource: &Resource,
    instances: impl Iterator<Item = &'a Instance>,
    mistakes: &mut Diagnostics,
) -> Option<Disagreement<'a>> {
    let mut first = None;
    for instance in instances {
        let context = instance.context.with(&json!({ COMPLETE: true }));
        let mut renderer = Renderer::new(&context, None, instance.id.to_string(), mistakes);
        if !renderer.holds(resource.when.as_ref())? {
            continue;
        }
        let entries = wanted(resource, &mut renderer)?;
        let (first, of_first) = &*first.get_or_insert_with(|| (&instance.id, entries.clone()));
        if let Some(entry) =
            of_first.keys().chain(entries.keys()).find(|name| of_first.get(*name) != entries.get(*name))
        {
            return Some(Disagreement { first, other: &instance.id, entry: entry.clone() });
        }
    }
    None
}

/// The entries that one instance wants, by name. `None` after a mistake, which is reported.
fn wanted(resource: &Resource, renderer: &mut Renderer<'_>) -> Option<Map<String, Value>> {
    let mut list = renderer.value(&resource.wanted)?;
    forget_declaring_role(&mut list);
    let report = |why: String| {
        let help = "write a list in which each entry has a `name` of its own: [{'name': 'a'}, {'name': 'b'}]";
        renderer.report(Diag::at(Code::RenderFailed, resource.wanted.0.span, why).help(help));
    };
    let with_names = |entries: Map<String, Value>| {
        if entries.contains_key("") {
            Err("`wanted` has an entry with an empty `name`".to_owned())
        } else {
            Ok(entries)
        }
    };
    entries_by_name(list, "`wanted`").and_then(with_names).map_err(report).ok()
}

/// A list of entries as a map by their names, in the same order. `node` has given the list.
///
/// # Errors
/// When it is no list, an entry has no name, or two have the same.
pub fn entries_by_name(list: Value, node: &str) -> Result<Map<String, Value>, String> {
    // The messages show no value: an answer may have credentials.
    let Value::Array(rows) = list else { return Err(format!("{node} must give a list of maps, and gives no list")) };
    let mut entries = Map::new();
    for (index, row) in rows.into_iter().enumerate() {
        let fault = if row.is_object() { "has no text as its `name`" } else { "is no map" };
        let wrong_shape = || format!("{node} must give a list of maps, and entry {} {fault}", index + 1);
        let name = row.get("name").and_then(Value::as_str).ok_or_else(wrong_shape)?.to_owned();
        if entries.insert(name.clone(), row).is_some() {
            return Err(format!("{node} has two entries named `{name}`"));
        }
    }
    Ok(entries)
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
        // A condition that fails has refused the declaration.
        when.is_none_or(|when| self.context.eval_bool(&when.0).unwrap_or(true))
    }
}
