//! `host.logs` in templates: the logs of all instances on the host, for a module that ships them.

use super::draft::InstanceDraft;
use super::host_lists::{add_host_list, instances_of};
use super::launch;
use crate::expr::Context;
use crate::model::{Cluster, HostName, InstanceId, Module, Template};
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};

/// Gives `host.logs` to the instances whose template files read it.
pub(super) fn add(cluster: &Cluster, drafts: &mut BTreeMap<InstanceId, InstanceDraft<'_>>) {
    add_host_list(drafts, "logs", |draft| row(cluster, draft));
}

/// The hosts on which an instance ships the logs of the others.
pub(super) fn hosts_that_ship_logs(drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>) -> BTreeSet<HostName> {
    instances_of(drafts, Module::ships_host_logs).into_iter().map(|id| id.host).collect()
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
