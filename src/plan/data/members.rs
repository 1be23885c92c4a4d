//! Instances that are expected to be up at a gate.

use crate::model::InstanceId;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::ops::Deref;
use std::sync::Arc;

/// Some instances, sorted; clones share the list.
#[derive(Debug, Clone, Default)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(with = "u64", inline))]
pub struct Members {
    pub(in crate::plan) ids: Arc<[InstanceId]>,
    /// Its place in `members` of the plan.
    pub(in crate::plan) number: usize,
}

impl Members {
    /// A list of instances.
    pub fn of(ids: impl IntoIterator<Item = InstanceId>) -> Self {
        Self { ids: ids.into_iter().collect(), number: 0 }
    }
}

impl Deref for Members {
    type Target = [InstanceId];

    fn deref(&self) -> &[InstanceId] {
        &self.ids
    }
}

impl PartialEq for Members {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.ids, &other.ids) || self.ids == other.ids
    }
}

impl Serialize for Members {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(self.number as u64)
    }
}

impl<'de> Deserialize<'de> for Members {
    /// Reads the number alone. `member_lists::resolve` adds the instances when the whole plan is read.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        usize::deserialize(deserializer).map(|number| Self { ids: Arc::default(), number })
    }
}
