//! Nodes of earlier releases that others have replaced. They still load, and are not in the reference.

use super::drain_setting::DrainSetting;
use super::members::{Leave, MemberChanges, member_setting};
use super::scope::Scope;
use crate::config::read::{Part, parts};

/// The nodes of `drain` that are now in `members`.
#[derive(Debug, Clone, Default)]
pub struct OlderDrainNodes {
    resign: Vec<DrainSetting>,
    after_stop: Vec<DrainSetting>,
}

pub(super) fn older_drain_nodes() -> Part<OlderDrainNodes, Scope> {
    let nodes = parts! {
        resign = member_setting("resign"),
        after_stop = member_setting("after-stop"),
        => OlderDrainNodes { resign, after_stop }
    };
    nodes.older()
}

impl OlderDrainNodes {
    pub(super) fn move_into(&mut self, members: &mut MemberChanges) {
        members.leaves.extend(self.resign.drain(..).map(|setting| Leave { setting, only_if_up: true }));
        members.after_stop.append(&mut self.after_stop);
    }
}
