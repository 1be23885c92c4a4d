//! Chooses the version that gates compare an instance with: the declared one after the switch, the running one before
//! it and after a rollback.

use super::Run;
use crate::desired::Instance;
use crate::host::Question;
use crate::inventory::version_of;
use crate::model::{Digest, InstanceId, Version};

impl Run<'_> {
    /// Notes the generation that an instance was switched to.
    pub(crate) fn switched(&self, id: &InstanceId, to: Digest) {
        self.state().switched.insert(id.clone(), to);
        self.connections.services().switched(id, to);
    }

    /// The question whether an instance serves, at the version of its current generation.
    pub(crate) fn serves_current_generation(&self, id: &InstanceId) -> Question {
        let switched = self.state().switched.get(id).copied();
        let seen = || self.inventory.instance(id)?.current;
        let current = switched.or_else(seen);
        let instance = self.platform.declared.get(id);
        match instance.zip(current).and_then(|(instance, current)| self.version_of(instance, current)) {
            Some(version) => Question::Serves { instance: id.clone(), version: Some(version) },
            None => Question::Ready(id.clone()),
        }
    }

    /// The question whether an instance serves, at the version that it runs: the declared one once this run has started
    /// it.
    pub(crate) fn serves_running_version(&self, id: &InstanceId) -> Question {
        if self.state().started.contains(id) {
            return self.serves_current_generation(id);
        }
        let module = self.platform.declared.get(id).map(|instance| &instance.module);
        let seen = self.inventory.instance(id);
        let version = module.zip(seen).and_then(|(module, seen)| seen.version_of(module));
        Question::Serves { instance: id.clone(), version }
    }

    /// The version of a generation that was on the host before the run; `None` for the declared one.
    fn version_of(&self, instance: &Instance, generation: Digest) -> Option<Version> {
        if generation == instance.content_generation {
            return None;
        }
        let seen = self.observed(&instance.id.host)?.instances.get(instance.id.role.as_str())?;
        if seen.current == Some(generation) {
            return seen.version_of(&instance.module);
        }
        let previous = seen.previous.as_ref().filter(|previous| previous.generation == generation)?;
        version_of(&instance.module, &previous.software)
    }
}
