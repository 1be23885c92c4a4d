//! Which candidates of a step may change at the same time, under `batch "zone"` and `batch "safe"`.

use crate::model::{HostName, InstanceId, ZoneName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Which candidates may be in one wave. The `budget` of the step is the size of the largest one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Together {
    /// The zone of each candidate's host: a wave stays in one zone. Absent when any candidates may go together.
    #[serde(skip_serializing_if = "BTreeMap::is_empty", default)]
    pub zones: BTreeMap<HostName, ZoneName>,
    /// The safety rules judge each wave as a whole, right before its stops, and split it if it is not safe. Such a wave
    /// counts as one instance for `max-unavailable`.
    pub by_rules: bool,
    /// The most voters in such a wave. Absent when no candidate votes.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub voters: Option<u32>,
}

impl Together {
    /// The zone of a candidate, if waves go by zone.
    pub fn zone_of(&self, candidate: &InstanceId) -> Option<&ZoneName> {
        self.zones.get(&candidate.host)
    }
}
