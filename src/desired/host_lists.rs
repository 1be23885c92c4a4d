//! Attributes of `host` that list something of all its instances. Only the platforms whose templates read one pay for it.

use super::draft::InstanceDraft;
use crate::expr::SharedValue;
use crate::model::{HostName, InstanceId, Module, ModuleName};
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};

/// Gives `host.ATTRIBUTE` to the instances whose template files read it. It has the `rows_of` each instance on the host.
pub(super) fn add_host_list<Rows: IntoIterator<Item = Json>>(
    drafts: &mut BTreeMap<InstanceId, InstanceDraft<'_>>,
    attribute: &str,
    mut rows_of: impl FnMut(&InstanceDraft<'_>) -> Rows,
) {
    let readers = instances_of(drafts, |module| module.templates_read_of_host(attribute));
    let mut by_host: BTreeMap<HostName, Vec<Json>> = readers.iter().map(|id| (id.host.clone(), Vec::new())).collect();
    for draft in drafts.values() {
        if let Some(rows) = by_host.get_mut(&draft.id.host) {
            rows.extend(rows_of(draft));
        }
    }
    for draft in drafts.values_mut().filter(|draft| readers.contains(&draft.id)) {
        let list = SharedValue::new(&json!({ attribute: by_host.get(&draft.id.host) }));
        draft.about_host = SharedValue::merged([draft.about_host.clone(), list]);
    }
}

/// The instances of the modules that pass a test. Each module is tested once.
pub(super) fn instances_of(
    drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
    test: impl Fn(&Module) -> bool,
) -> BTreeSet<InstanceId> {
    let mut by_module: BTreeMap<&ModuleName, bool> = BTreeMap::new();
    let mut instances = BTreeSet::new();
    for InstanceDraft { id, module, .. } in drafts.values() {
        if *by_module.entry(&module.name.value).or_insert_with(|| test(module)) {
            instances.insert(id.clone());
        }
    }
    instances
}
