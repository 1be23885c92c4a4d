//! Edges between services, from `after` and the required modules.

use crate::desired::Platform;
use crate::model::{Module, ModuleName, ServiceName};
use petgraph::Direction;
use petgraph::algo::has_path_connecting;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::{Bfs, Reversed};
use std::collections::BTreeMap;

/// One node for each service, and an edge from each service to those that depend on it.
pub(super) type ServiceGraph = DiGraph<ServiceName, ()>;

/// The graph of services, in the order of their names.
pub(super) fn edges(platform: &Platform) -> ServiceGraph {
    let mut graph = edges_where(platform, |_, _| true);
    put_collectors_last(platform, &mut graph);
    graph
}

/// The same without the edges of `changes-after`, and those to collectors.
pub(super) fn edges_of_need(platform: &Platform) -> ServiceGraph {
    edges_where(platform, |module, other| module.changes_after.iter().all(|unneeded| unneeded.value != *other))
}

fn edges_where(platform: &Platform, counts: fn(&Module, &ModuleName) -> bool) -> ServiceGraph {
    let mut graph = ServiceGraph::new();
    let nodes: BTreeMap<&ServiceName, NodeIndex> =
        platform.services.keys().map(|name| (name, graph.add_node(name.clone()))).collect();
    for (name, service) in &platform.services {
        let module = &service.module;
        let after = module.after.iter().filter(|other| counts(module, &other.value));
        let wanted = after.chain(module.requires.iter().map(|required| &required.module));
        for first in wanted.flat_map(|other| of_module(platform, &other.value)).filter(|first| *first != name) {
            if let (Some(from), Some(to)) = (nodes.get(first), nodes.get(name)) {
                graph.update_edge(*from, *to, ());
            }
        }
    }
    graph
}

/// A service that collects metrics changes after all that do not need it. So it learns of a target when that serves, and
/// raises no alert for one that is still to come.
fn put_collectors_last(platform: &Platform, graph: &mut ServiceGraph) {
    let collects = |node: &NodeIndex| {
        platform.services.get(&graph[*node]).is_some_and(|service| service.module.collects_metrics.is_some())
    };
    let (collectors, others): (Vec<NodeIndex>, Vec<NodeIndex>) = graph.node_indices().partition(collects);
    for collector in collectors {
        for other in &others {
            if !has_path_connecting(&*graph, collector, *other, None) {
                graph.update_edge(*other, collector, ());
            }
        }
    }
}

fn of_module<'a>(platform: &'a Platform, module: &'a ModuleName) -> impl Iterator<Item = &'a ServiceName> {
    platform.services.iter().filter(move |(_, service)| service.module.name.value == *module).map(|(name, _)| name)
}

/// Everything that comes before a service, sorted by name.
pub(super) fn before(graph: &ServiceGraph, service: &ServiceName) -> Vec<ServiceName> {
    let Some(start) = graph.node_indices().find(|node| graph[*node] == *service) else { return Vec::new() };
    let mut search = Bfs::new(Reversed(graph), start);
    let mut found = Vec::new();
    while let Some(node) = search.next(Reversed(graph)) {
        if node != start {
            found.push(graph[node].clone());
        }
    }
    found.sort();
    found
}

/// Nodes that come directly before a node.
pub(super) fn direct(graph: &ServiceGraph, node: NodeIndex) -> impl Iterator<Item = NodeIndex> {
    graph.neighbors_directed(node, Direction::Incoming)
}
