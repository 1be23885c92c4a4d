//! `host.logs` in templates: the logs of all instances on the host, for a module that ships them.

use super::draft::InstanceDraft;
use super::launch;
use crate::expr::{self, Context, SharedValue};
use crate::model::{Cluster, HostName, InstanceId, Module, ModuleName, Template};
use serde_json::{Value as Json, json};
use std::collections::BTreeMap;

/// Gives `host.logs` to the instances whose template files read it. Other platforms don't pay for it.
pub(super) fn add(cluster: &Cluster, drafts: &mut BTreeMap<InstanceId, InstanceDraft<'_>>) {
    let mut is_reader: BTreeMap<ModuleName, bool> = BTreeMap::new();
    let mut by_host: BTreeMap<HostName, Vec<Json>> = BTreeMap::new();
    for InstanceDraft { id, module, .. } in drafts.values() {
        if !is_reader.contains_key(&module.name.value) {
            is_reader.insert(module.name.value.clone(), reads_host_logs(module));
        }
        if is_reader[&module.name.value] {
            by_host.insert(id.host.clone(), Vec::new());
        }
    }
    for draft in drafts.values() {
        if let Some(rows) = by_host.get_mut(&draft.id.host) {
            rows.extend(row(cluster, draft));
        }
    }
    for draft in drafts.values_mut().filter(|draft| is_reader[&draft.module.name.value]) {
        let logs = SharedValue::new(&json!({ "logs": by_host.get(&draft.id.host) }));
        draft.about_host = SharedValue::merged([draft.about_host.clone(), logs]);
    }
}

fn reads_host_logs(module: &Module) -> bool {
    let reads = |text: &str| text.contains("host.logs") && expr::attributes(text, "host").contains("logs");
    module.templates.values().any(|template| reads(&template.0.value))
}

/// `None` for an instance without a process. A path that depends on other instances is left out: they are not known yet.
fn row(cluster: &Cluster, draft: &InstanceDraft<'_>) -> Option<Json> {
    let (process, format) = (draft.module.process.as_ref()?, &draft.module.logs);
    let context = draft.common.context(cluster).and(&Context::of(draft.own_names()));
    let render = |template: &Template| context.render(&template.0.value).ok().filter(|text| !text.is_empty());
    let console = launch::console(&draft.common.folders);
    let files: Vec<String> = [console].into_iter().chain(process.logs.iter().filter_map(render)).collect();
    let rotated: Vec<String> = format.rotated.iter().filter_map(render).collect();
    let zone = format.zone.iter().chain(process.env.get("TZ")).find_map(render);
    Some(json!({
        "role": draft.id.role.as_str(), "module": draft.module.name.as_str(), "files": files, "rotated": rotated,
        "begins": format.begins, "zone": zone,
    }))
}
