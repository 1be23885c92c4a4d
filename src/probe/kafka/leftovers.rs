//! `body.leftovers`: our throttles of moves that have ended, and the registrations of nodes that have left. Kafka raises
//! a feature only if every registered node supports it, also one that is gone.

use super::admin::{self, DESCRIBE_CLUSTER, LIST_REASSIGNMENTS, NodeKind, UNREGISTER_BROKER, UNREGISTER_CONTROLLER};
use super::metadata::ClusterMetadata;
use super::peers::BrokerPeers;
use super::placement::BrokerId;
use super::throttles::{RateChange, TopicThrottles, change_rates};
use super::{newest_version, quorum};
use crate::probe::answer::ProbeError;
use crate::remote::Stream;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The nodes of a service as a module declares them, in JSON.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in super::super) struct DeclaredNodes {
    brokers: BTreeSet<BrokerId>,
    /// Each with its port.
    controllers: Vec<(BrokerId, u16)>,
    /// A removed instance that has just stopped.
    #[serde(default)]
    stopped: Option<BrokerId>,
}

/// Finds the leftovers. With `change` it removes them, and tells what it had found.
pub(super) async fn exchange(
    stream: &mut dyn Stream,
    peers: &BrokerPeers<'_>,
    apis: &Value,
    declared: &DeclaredNodes,
    change: bool,
) -> Result<Value, ProbeError> {
    if newest_version(apis, LIST_REASSIGNMENTS).is_none() {
        return Ok(json!({"found": [], "lasting": []}));
    }
    let cluster = ClusterMetadata::fetch(stream).await?;
    let mut found = throttles(stream, peers, &cluster, change).await?;
    let brokers = declared.former_brokers(stream, apis, &cluster).await?;
    let can_unregister = newest_version(apis, UNREGISTER_CONTROLLER).is_some();
    let mut controllers = Vec::new();
    if can_unregister || declared.stopped.is_some() {
        controllers = declared.former_controllers(stream, peers, apis).await?;
    }
    let lasting = if can_unregister { Vec::new() } else { std::mem::take(&mut controllers) };
    for (kind, word, ids) in [(NodeKind::Broker, "broker", brokers), (NodeKind::Controller, "controller", controllers)]
    {
        for id in ids {
            found.push(format!("the registration of {word} {id}"));
            if change {
                admin::unregister(stream, kind, id).await?;
            }
        }
    }
    Ok(json!({"found": found, "lasting": lasting}))
}

/// Our throttles, unless a move still needs them.
async fn throttles(
    stream: &mut dyn Stream,
    peers: &BrokerPeers<'_>,
    cluster: &ClusterMetadata,
    change: bool,
) -> Result<Vec<String>, ProbeError> {
    let lists = TopicThrottles::fetch(stream, cluster).await?;
    let live: Vec<BrokerId> = cluster.brokers.iter().map(|broker| broker.id).collect();
    // A broker that can't be reached is looked at by a later run.
    let rates = change_rates(peers, live, RateChange::Keep).await;
    let throttled: Vec<BrokerId> = rates.into_iter().filter_map(|(id, is_ours)| is_ours.ok()?.then_some(id)).collect();
    let mut found: Vec<String> = throttled.iter().map(|id| format!("the throttle of broker {id}")).collect();
    found.extend(lists.our_topics().map(|topic| format!("the throttle of topic {topic}")));
    if found.is_empty() || admin::reassignments(stream).await?.keys().any(|id| lists.covers(id)) {
        return Ok(Vec::new());
    }
    if change {
        lists.change_to(stream, &lists.only_for(|_| false, &[])).await?;
        change_rates(peers, throttled, RateChange::Remove).await.into_values().try_for_each(|done| done.map(drop))?;
    }
    Ok(found)
}

impl DeclaredNodes {
    /// Registered brokers that are not declared, are down, and have no copies.
    async fn former_brokers(
        &self,
        stream: &mut dyn Stream,
        apis: &Value,
        cluster: &ClusterMetadata,
    ) -> Result<Vec<BrokerId>, ProbeError> {
        if newest_version(apis, UNREGISTER_BROKER).is_none() {
            return Ok(Vec::new());
        }
        if let Some(id) = self.stopped.filter(|id| cluster.is_live(*id) && !self.brokers.contains(id)) {
            return Err(ProbeError::Request(format!("broker {id} still counts as live")));
        }
        let mut ids = if newest_version(apis, DESCRIBE_CLUSTER) >= Some(2) {
            admin::registered(stream, NodeKind::Broker).await?
        } else {
            self.stopped.into_iter().collect()
        };
        let has_copies = |id: &BrokerId| cluster.partitions.iter().any(|row| row.replicas.contains(id));
        ids.retain(|id| !self.brokers.contains(id) && !cluster.is_live(*id) && !has_copies(id));
        Ok(ids)
    }

    /// Registered controllers that are not declared, have no vote, and do not wait for their removal.
    async fn former_controllers(
        &self,
        stream: &mut dyn Stream,
        peers: &BrokerPeers<'_>,
        apis: &Value,
    ) -> Result<Vec<BrokerId>, ProbeError> {
        let mut ids = self.registered_controllers(peers, apis).await;
        ids.retain(|id| self.controllers.iter().all(|(declared, _)| declared != id));
        ids.retain(|id| self.stopped == Some(*id) || !peers.is_removed(*id));
        if !ids.is_empty() {
            let quorum = quorum::read(stream, apis).await?;
            let voters = quorum["voters"].as_array().map_or(&[][..], Vec::as_slice);
            ids.retain(|id| voters.iter().all(|voter| voter["id"] != *id));
        }
        Ok(ids)
    }

    /// As the first controller that answers knows them. Before 3.7 controllers do not register.
    async fn registered_controllers(&self, peers: &BrokerPeers<'_>, apis: &Value) -> Vec<BrokerId> {
        if newest_version(apis, DESCRIBE_CLUSTER) < Some(1) {
            return Vec::new();
        }
        for (id, port) in &self.controllers {
            if let Ok(mut stream) = peers.open(*id, Some(*port)).await
                && let Ok(ids) = admin::registered(&mut *stream, NodeKind::Controller).await
            {
                return ids;
            }
        }
        Vec::new()
    }
}
