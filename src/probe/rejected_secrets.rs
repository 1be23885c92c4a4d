//! Which values of its secrets each instance has rejected last. Requests try the other values first.
//!
//! A rejection is expensive: OpenSearch runs bcrypt for every wrong password, and for the right one only once.

use super::connection::{ConnectionWay, SecretValues};
use crate::model::InstanceId;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

#[derive(Default)]
pub(super) struct RejectedSecrets(Mutex<BTreeMap<InstanceId, SecretValues>>);

impl RejectedSecrets {
    pub(super) fn note(&self, instance: &InstanceId, way: &ConnectionWay) {
        self.by_instance().insert(instance.clone(), way.values);
    }

    /// The same ways, with the rejected one last. It stays, because a run changes what the instance accepts.
    pub(super) fn put_last(&self, instance: &InstanceId, mut ways: Vec<ConnectionWay>) -> Vec<ConnectionWay> {
        let rejected = self.by_instance().get(instance).copied();
        ways.sort_by_key(|way| Some(way.values) == rejected);
        ways
    }

    fn by_instance(&self) -> MutexGuard<'_, BTreeMap<InstanceId, SecretValues>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
