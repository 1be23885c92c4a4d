//! The ports that roles connect to: `outbound` or `uses` of their modules, and the targets of metrics.

use super::PortAddress;
use crate::desired::declaration::Declaration;
use crate::desired::draft::InstanceDraft;
use crate::desired::neighbours::{Neighbours, ServiceContexts};
use crate::desired::render::Renderer;
use crate::desired::scheduled::ScheduledJobs;
use crate::diag::{Code, Diag, Diagnostics};
use crate::expr::Context;
use crate::model::InstanceId;
use serde_json::Value as Json;
use std::collections::{BTreeMap, BTreeSet};

/// Clients that connect to the same ports.
#[derive(Debug, Clone, Default)]
pub struct ClientGroup {
    /// Instances, and roles that have only jobs on a host.
    pub(super) sources: Vec<InstanceId>,
    /// The addresses of an external role.
    pub(super) external_sources: Vec<String>,
    pub(super) targets: BTreeSet<PortAddress>,
}

/// The clients of the platform.
pub(in crate::desired) fn client_groups(
    declaration: Declaration<'_>,
    drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
    neighbours: &Neighbours,
    scheduled: &ScheduledJobs<'_>,
    mistakes: &mut Diagnostics,
) -> Vec<ClientGroup> {
    let is_client = |draft: &&InstanceDraft<'_>| draft.module.outbound.is_some() || !draft.module.uses.is_empty();
    let mut alike: BTreeMap<(usize, bool), Vec<&InstanceDraft<'_>>> = BTreeMap::new();
    for draft in drafts.values().filter(|draft| draft.sound).filter(is_client) {
        alike.entry((draft.common.number, scheduled.are_shared(&draft.id.host))).or_default().push(draft);
    }
    let mut contexts = ServiceContexts::new(declaration.cluster, neighbours);
    let mut by_targets: BTreeMap<BTreeSet<PortAddress>, Vec<InstanceId>> = BTreeMap::new();
    for clients in alike.values() {
        let Some(first) = clients.first() else { continue };
        // A service that the role lacks is reported when the role is rendered.
        let Some(names) = contexts.of(first, &mut Diagnostics::new()) else { continue };
        let context = names.context.and(&Context::of(scheduled.names(first.module, &first.id.host)));
        let targets = targets_of(first, &context, mistakes);
        by_targets.entry(targets).or_default().extend(clients.iter().map(|draft| draft.id.clone()));
    }
    let group = |(targets, sources)| ClientGroup { sources, targets, external_sources: Vec::new() };
    by_targets.into_iter().map(group).chain(collectors(declaration, drafts, neighbours)).collect()
}

/// What a role connects to. It is the same on all its hosts that have no values of their own.
fn targets_of(draft: &InstanceDraft<'_>, context: &Context, mistakes: &mut Diagnostics) -> BTreeSet<PortAddress> {
    let Some(outbound) = &draft.module.outbound else {
        let endpoints = |name: &str| addresses(&context.eval(&format!("{name}.endpoints")).ok()?);
        return draft.module.uses.iter().filter_map(|used| endpoints(&used.name)).flatten().collect();
    };
    let context = context.and(&Context::of(draft.own_names()));
    let mut renderer = Renderer::new(&context, None, draft.id.role.to_string(), mistakes);
    let Some(rows) = renderer.value(outbound) else { return BTreeSet::new() };
    addresses(&rows).unwrap_or_else(|| {
        let diag = Diag::at(Code::RenderFailed, outbound.0.span, "this expression does not give a list of ports");
        renderer.report(diag.help("give maps with `address` and `port`, such as the `endpoints` of a service"));
        BTreeSet::new()
    })
}

fn addresses(rows: &Json) -> Option<BTreeSet<PortAddress>> {
    let address = |row: &Json| {
        let port = u16::try_from(row.get("port")?.as_u64()?).ok()?;
        Some(PortAddress { address: row.get("address")?.as_str()?.to_owned(), port })
    };
    rows.as_array()?.iter().map(address).collect()
}

/// The instances that collect metrics, ours and external ones.
fn collectors(
    Declaration { cluster, modules, .. }: Declaration<'_>,
    drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
    neighbours: &Neighbours,
) -> Option<ClientGroup> {
    neighbours.monitored.as_ref()?;
    let own = drafts.values().filter(|draft| draft.module.collects_metrics.is_some());
    let collects = |module| modules.get(module).is_some_and(|module| module.collects_metrics.is_some());
    let external = cluster.external.iter().filter(|role| collects(&role.module.value));
    Some(ClientGroup {
        sources: own.map(|draft| draft.id.clone()).collect(),
        external_sources: external.flat_map(|role| role.external.iter().cloned()).collect(),
        targets: neighbours.metrics_ports.clone(),
    })
}
