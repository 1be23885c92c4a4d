//! The order of a platform as a graph: a box for each tier of a service, with its roles and the waves of their changes,
//! and lines from the tiers before it. It is made from the same stages and steps as a plan.

mod dot;
mod layout;
mod mermaid;
mod svg;
mod text;

use super::step_group::{GroupKind, Pace, StepGroup, wave_name, wave_style};
use super::step_groups::step_groups;
use super::{fold, words};
use crate::desired::Platform;
use crate::diff::Change;
use crate::graph::{self, Cycle, Stage, TierOrder};
use crate::inventory::visible;
use crate::model::{InstanceId, RoleId, ServiceName};
use crate::plan::{GateKind, Plan, Step, Wave};
use std::collections::BTreeMap;

pub(super) use svg::{GRAPH_CSS, PALETTE_CSS, embedded};

/// The kind of the marks of gates.
const GATE: &str = "gate";

/// Most waves that a box shows.
const MOST_WAVES: usize = 7;

/// Formats of a graph.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum GraphFormat {
    /// For people.
    #[default]
    Text,
    /// For Graphviz.
    Dot,
    /// For Markdown that draws Mermaid.
    Mermaid,
    /// A picture.
    Svg,
}

/// A graph, ready to be drawn.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Graph {
    /// The cluster's name.
    pub(super) cluster: String,
    /// The boxes in order.
    pub(super) nodes: Vec<GraphNode>,
    /// For each box the numbers of the boxes directly before it.
    pub(super) needs: Vec<Vec<usize>>,
}

/// A tier of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct GraphNode {
    /// `store`, or `store · hot` in a service with tiers.
    pub(super) title: String,
    /// How many instances it has.
    pub(super) count: usize,
    /// Its roles with their hosts, `store-hot@node[1-3]`.
    pub(super) roles: Vec<String>,
    /// Waves and gates in order.
    pub(super) waves: Vec<GraphMark>,
}

/// A wave or a gate in a box.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct GraphMark {
    /// The number of its step in the plan, from 1.
    pub(super) number: usize,
    /// A word for style sheets.
    pub(super) kind: &'static str,
    /// `canary node1`.
    pub(super) label: String,
    /// `ready 1m, healthy 10m, soak 30s`.
    pub(super) gates: String,
    /// Whether it is a point of no return.
    pub(super) no_return: bool,
}

/// The order of a platform with the waves of a plan, in a format.
///
/// # Errors
/// When services come after each other in a circle.
pub fn graph(platform: &Platform, plan: &Plan, format: GraphFormat) -> Result<String, Cycle> {
    let graph = graph_of(platform, plan)?;
    Ok(match format {
        GraphFormat::Text => text::text(&graph),
        GraphFormat::Dot => dot::dot(&graph),
        GraphFormat::Mermaid => mermaid::mermaid(&graph),
        GraphFormat::Svg => svg::standing_alone(&graph),
    })
}

/// The stages of a platform, each with the waves of a plan.
pub(super) fn graph_of(platform: &Platform, plan: &Plan) -> Result<Graph, Cycle> {
    let stages = graph::stages(platform, |service| order_of(platform, plan, service))?;
    let tiers = |service: &ServiceName| stages.of(service).count() > 1;
    let mut nodes: Vec<GraphNode> = stages.stages.iter().map(|stage| node(stage, tiers(&stage.service))).collect();
    let mut reached: BTreeMap<&ServiceName, usize> = BTreeMap::new();
    for (number, entry) in step_groups(plan).iter().enumerate() {
        let first = entry.instances.first();
        let at = match (first, entry.service) {
            (Some(instance), _) => stages.stages.iter().position(|stage| stage.has(instance)),
            (None, Some(service)) => {
                let begin = || stages.stages.iter().position(|stage| stage.service == *service);
                reached.get(service).copied().or_else(begin)
            }
            (None, None) => None,
        };
        let Some((at, node)) = at.and_then(|at| Some((at, nodes.get_mut(at)?))) else { continue };
        if let Some(service) = entry.service {
            reached.insert(service, at);
        }
        let mark = mark(number + 1, entry, node.roles.len() > 1);
        node.waves.push(mark);
    }
    for node in &mut nodes {
        node.waves = shortened(std::mem::take(&mut node.waves));
    }
    Ok(Graph { cluster: platform.cluster.to_string(), nodes, needs: stages.needs })
}

/// The order of tiers in the plan: that of starts, unless running instances change.
fn order_of(platform: &Platform, plan: &Plan, service: &ServiceName) -> TierOrder {
    let Some(declared) = platform.services.get(service) else { return TierOrder::Start };
    let upgraded = plan.changes.iter().any(|change| match change {
        Change::Software { instance, module, from: Some(from), to, .. } => {
            from != to
                && module.as_str() == declared.module.name.as_str()
                && declared.instances.binary_search(instance).is_ok()
        }
        _ => false,
    });
    let is_changed = |step: &Step| {
        let changes = matches!(step.wave, Some(Wave::Canary | Wave::Rest));
        changes && step.kind.rolls().iter().any(|roll| roll.service == *service)
    };
    if upgraded {
        TierOrder::Upgrade
    } else if plan.steps.iter().any(is_changed) {
        TierOrder::Change
    } else {
        TierOrder::Start
    }
}

/// Keeps the first waves and the last two: a large fleet changes in hundreds of batches.
fn shortened(waves: Vec<GraphMark>) -> Vec<GraphMark> {
    if waves.len() <= MOST_WAVES {
        return waves;
    }
    let (first, last) = (MOST_WAVES - 3, waves.len() - 2);
    let Some((from, to)) = waves.get(first).zip(waves.get(last - 1)) else { return waves };
    let more = GraphMark {
        number: from.number,
        kind: from.kind,
        label: format!("{} more waves", last - first),
        gates: format!("steps {} to {}", from.number, to.number),
        no_return: waves.iter().skip(first).take(last - first).any(|wave| wave.no_return),
    };
    let begin = waves.iter().take(first).cloned();
    begin.chain([more]).chain(waves.iter().skip(last).cloned()).collect()
}

fn node(stage: &Stage, tiers: bool) -> GraphNode {
    let mut roles: BTreeMap<&RoleId, Vec<&InstanceId>> = BTreeMap::new();
    for id in &stage.instances {
        roles.entry(&id.role).or_default().push(id);
    }
    let title = if tiers && !stage.tier.is_empty() {
        format!("{} · {}", stage.service, stage.tier)
    } else {
        stage.service.to_string()
    };
    let roles = roles.into_values().map(fold::instances).collect();
    GraphNode { title, count: stage.instances.len(), roles, waves: Vec::new() }
}

fn mark(number: usize, entry: &StepGroup<'_>, several: bool) -> GraphMark {
    let (kind, label) = match entry.kind {
        GroupKind::Roll(wave) => {
            (wave_style(wave), format!("{} {}", wave_name(wave), instances_of_wave(entry, several)))
        }
        GroupKind::Gate(GateKind::Healthy) => (GATE, "gate: healthy".to_owned()),
        GroupKind::Gate(GateKind::Converged) => (GATE, "gate: final state".to_owned()),
        GroupKind::Before | GroupKind::Backup => (GATE, entry.head.clone()),
        GroupKind::Setting => ("setting", entry.head.clone()),
        GroupKind::Retire | GroupKind::Purge => ("rest", entry.head.clone()),
    };
    let gates = match entry.kind {
        GroupKind::Roll(_) => entry.gates.join(", "),
        _ => entry.notes.join(", "),
    };
    GraphMark {
        number,
        kind,
        label: visible(&label),
        gates: visible(&gates),
        no_return: entry.no_return || !entry.deletes.is_empty(),
    }
}

/// The instances of a wave, and how many of them change. With a single role only their hosts are named.
fn instances_of_wave(entry: &StepGroup<'_>, several_roles: bool) -> String {
    let all = entry.instances.len();
    let names = if several_roles {
        fold::instances(entry.instances.iter().copied())
    } else {
        fold::hosts(entry.instances.iter().map(|id| &id.host))
    };
    let pace = match entry.pace {
        _ if entry.take < 2 => String::new(),
        Pace::One => ", one by one".to_owned(),
        Pace::Some(count) => format!(", {count} at a time"),
        Pace::Waves(count) => format!(", in {}", words::count(count, "wave")),
        Pace::All => ", together".to_owned(),
    };
    let canary = entry.kind == GroupKind::Roll(Some(Wave::Canary));
    match (entry.leader_last, entry.take < all) {
        (false, _) => format!("{names}{pace}"),
        (true, true) if canary => format!("{} of {names}{pace}, not the leader", entry.take),
        (true, true) => format!("the other {}{pace}, leader last", entry.take),
        (true, false) => format!("{names}{pace}, leader last"),
    }
}
