//! Hosts send only the files that differ from the declaration. A snapshot is also used for other declarations, such as that of
//! a merge request. So it keeps what the hosts did not have to send.

use super::{Extract, InstanceObservation, Inventory, Observation};
use crate::desired::{DesiredFile, FilePlace, Inputs, Instance, Platform};
use crate::model::{Digest, InstanceId, RoleId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The files and generations that were as declared when they were observed. None has the value of a secret.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnchangedFiles {
    /// The digests of that declaration. Snapshots of earlier releases lack them.
    inputs: Option<Inputs>,
    texts: BTreeMap<Digest, UnchangedText>,
    generations: BTreeMap<InstanceId, UnchangedGeneration>,
}

/// In a snapshot, only a field with this name may have control characters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct UnchangedText {
    content: String,
}

/// The fields of [`InstanceObservation`] that a host leaves out for the declared generation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct UnchangedGeneration {
    about: String,
    applied: BTreeMap<String, Digest>,
    extracts: BTreeMap<String, Extract>,
}

impl UnchangedFiles {
    /// Takes them from the declaration. `mask` hides the values of secrets that were pasted into a text.
    pub fn of(platform: &Platform, inventory: &Inventory, mask: &dyn Fn(&mut String)) -> Self {
        let masked = |mut text: String| {
            mask(&mut text);
            text
        };
        let mut unchanged = Self { inputs: Some(platform.inputs.clone()), ..Self::default() };
        for instance in platform.declared.values() {
            let Some(observed) = inventory.instance(&instance.id) else { continue };
            let is_on_host =
                |file: &&DesiredFile| observed.files.get(file.path()).is_some_and(|seen| seen.sha256 == file.sha256);
            let mut extracts = BTreeMap::new();
            for file in instance.files.iter().filter(is_on_host) {
                if !file.secret {
                    let text = || UnchangedText { content: masked(file.content.to_string()) };
                    unchanged.texts.entry(file.sha256).or_insert_with(text);
                }
                if let Some(mut extract) = Extract::of(instance, file.path(), &file.content) {
                    mask(&mut extract.content);
                    extracts.insert(file.path().to_owned(), extract);
                }
            }
            if observed.current == Some(instance.content_generation) {
                let in_generation = instance.files.iter().filter(|file| matches!(file.place, FilePlace::Generation(_)));
                let applied = in_generation.map(|file| (file.path().to_owned(), file.sha256)).collect();
                let generation = UnchangedGeneration { about: masked(instance.about()), applied, extracts };
                unchanged.generations.insert(instance.id.clone(), generation);
            }
        }
        unchanged
    }

    /// Whether nothing was recorded, as in a snapshot of an earlier release.
    pub fn is_empty(&self) -> bool {
        self.inputs.is_none()
    }

    /// Adds what the hosts would have sent for this declaration.
    pub fn complete(&self, inventory: &mut Inventory, platform: &Platform) {
        inventory.is_of_other_files = self.inputs.as_ref().is_some_and(|inputs| *inputs != platform.inputs);
        for (host, observation) in &mut inventory.hosts {
            let Observation::Seen(seen) = observation else { continue };
            for (role, observed) in &mut seen.instances {
                let Ok(role) = RoleId::new(role) else { continue };
                let id = InstanceId::new(role, host.clone());
                let generation = self.generations.get(&id);
                if let Some(declared) = platform.declared.get(&id) {
                    self.complete_declared(observed, declared, generation);
                } else {
                    observed.files.clear();
                    observed.about = observed.about.take().or_else(|| Some(generation?.about.clone()));
                }
            }
        }
    }

    fn complete_declared(
        &self,
        observed: &mut InstanceObservation,
        declared: &Instance,
        generation: Option<&UnchangedGeneration>,
    ) {
        for (path, seen) in observed.files.iter_mut().filter(|(_, seen)| seen.content.is_none()) {
            let file = declared.files.iter().find(|file| file.path() == path);
            if file.is_none_or(|file| !file.secret && file.sha256 != seen.sha256) {
                seen.content = self.texts.get(&seen.sha256).map(|text| text.content.clone());
            }
        }
        if let Some(generation) = generation.filter(|_| observed.current != Some(declared.content_generation)) {
            let UnchangedGeneration { about, applied, mut extracts } = generation.clone();
            extracts.retain(|path, _| observed.files.get(path).is_some_and(|file| file.content.is_none()));
            (observed.about, observed.applied, observed.extracts) = (Some(about), applied, extracts);
        }
    }
}
