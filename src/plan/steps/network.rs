//! The step that tries new paths of the network. It comes before anything is copied to a host, and after the packages,
//! because it needs Python.

use crate::model::InstanceId;
use crate::plan::rules::Safety;
use crate::plan::sequence::StepDraft;
use crate::plan::{PlanInput, Reason, Refusal, StepKind};
use std::collections::BTreeSet;

/// The step, if `disturbing` starts an instance for the first time or on new ports, and that has a path to another machine.
pub(super) fn try_paths(input: &PlanInput<'_>, disturbing: &[StepDraft], safety: &mut Safety) -> Vec<StepDraft> {
    let rolls = disturbing.iter().flat_map(|draft| draft.kind.rolls()).filter(|roll| roll.starts() || roll.switches());
    let new: BTreeSet<&InstanceId> = rolls.map(|roll| &roll.instance).filter(|id| input.has_new_ports(id)).collect();
    if new.is_empty() || !input.platform.has_ssh_hosts() {
        return Vec::new();
    }
    let network = input.platform.network();
    let ends = network.paths().flat_map(|path| [Some(path.source), network.port(path.end).map(|port| &port.instance)]);
    let instances: BTreeSet<&InstanceId> = ends.flatten().filter(|id| new.contains(id)).collect();
    if instances.is_empty() {
        return Vec::new();
    }
    if input.options.waives(Refusal::NETWORK) {
        let message = "the paths of the network will not be tried".to_owned();
        safety.refuse(Refusal::NETWORK, message, "remove --waive to have them tried");
        return Vec::new();
    }
    let kind = StepKind::TryPaths { instances: instances.into_iter().cloned().collect() };
    vec![StepDraft::new("try paths".to_owned(), kind, vec![Reason::Follows])]
}
