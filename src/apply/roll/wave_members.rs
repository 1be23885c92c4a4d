//! The instances of a wave while they change. Their service can't be healthy before the last of them serves again, so the
//! limit of the gate `healthy` begins only then.

use crate::model::InstanceId;
use std::collections::BTreeMap;
use tokio::sync::watch;

/// Instances that were judged safe to stop together.
#[derive(Debug)]
pub(crate) struct WaveMembers(watch::Sender<BTreeMap<InstanceId, MemberState>>);

/// How far the roll of a member is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MemberState {
    /// It is being changed or rolled back.
    Changing,
    /// It serves again.
    Serves,
    /// Its roll has ended, and it does not serve.
    LeftDown,
}

impl WaveMembers {
    pub(crate) fn new(instances: impl IntoIterator<Item = InstanceId>) -> Self {
        Self(watch::Sender::new(instances.into_iter().map(|id| (id, MemberState::Changing)).collect()))
    }

    pub(crate) fn ids(&self) -> Vec<InstanceId> {
        self.0.borrow().keys().cloned().collect()
    }

    pub(crate) fn set(&self, id: &InstanceId, state: MemberState) {
        self.0.send_modify(|members| _ = members.insert(id.clone(), state));
    }

    /// Waits until no member is changing. An error names one that was left down. The wait needs no limit: each action of a
    /// member has one, and no member waits here while it is changing.
    pub(super) async fn all_serve(&self) -> Result<(), InstanceId> {
        let mut receiver = self.0.subscribe();
        let settled = receiver.wait_for(|members| members.values().all(|state| *state != MemberState::Changing)).await;
        // The sender is part of `self`, so it can't be gone.
        let Ok(members) = settled else { return Ok(()) };
        let left_down = members.iter().find(|(_, state)| **state == MemberState::LeftDown);
        left_down.map_or(Ok(()), |(id, _)| Err(id.clone()))
    }
}
