//! Software that is not its vendor's release, or lacks parts of it.

use super::Platform;
use crate::lock::Locked;
use crate::model::{Bundle, Module, Version};
use std::collections::BTreeSet;
use std::fmt;

/// What is wrong with locked software, and how to get the whole of it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub struct IncompleteSoftware {
    /// What the software is, and what it lacks.
    pub message: String,
    /// How to get the vendor's release.
    pub help: String,
}

impl IncompleteSoftware {
    /// `None` for a vendor's release with all parts that its module misses.
    pub fn of(module: &Module, version: &Version, locked: &Locked) -> Option<Self> {
        let parts = module.artifact.iter().flat_map(|artifact| &artifact.parts);
        let missing = parts.filter(|part| locked.has_part(&part.path) == Some(false));
        let missing: Vec<&str> = missing.filter_map(|part| part.gives.as_deref()).collect();
        let is = locked.unofficial.as_ref().map(|build| format!("is {build}"));
        let lacks = (!missing.is_empty()).then(|| format!("lacks {}", missing.join(", ")));
        let findings: Vec<String> = is.into_iter().chain(lacks).collect();
        let name = &module.name.value;
        (!findings.is_empty()).then(|| Self {
            message: format!("{name} {version} {}", findings.join("; it ")),
            help: format!(
                "for the vendor's whole release, run `esplan lock --refresh {name}` with access to the vendor or a \
                 mirror, or with its archive in install/"
            ),
        })
    }
}

/// The entry of some software, as if it had the missed parts that these plugins are unpacked into.
pub fn with_parts_of_plugins(module: &Module, locked: &Locked, plugins: &[Bundle]) -> Locked {
    let mut completed = locked.clone();
    let missed = module.artifact.iter().flat_map(|artifact| &artifact.parts).filter(|part| part.gives.is_some());
    for part in missed.filter(|part| plugins.iter().any(|plugin| plugin.into == part.path)) {
        if let Some(contents) = &mut completed.contents {
            contents.parts.insert(part.path.clone(), true);
        }
    }
    completed
}

impl fmt::Display for IncompleteSoftware {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.message, self.help)
    }
}

impl Platform {
    /// The incomplete software of all hosts.
    pub fn incomplete_software(&self) -> BTreeSet<&IncompleteSoftware> {
        let software = self.hosts.values().flat_map(|host| host.software.values());
        software.filter_map(|software| software.incomplete.as_ref()).collect()
    }
}
