//! Bundles: tar files that software on a host is unpacked from.

use super::{Digest, Processor, Version};
use std::collections::BTreeMap;

/// One bundle: a canonical tar file, made by the controller from a verified artifact.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Bundle {
    /// sha256 of the bundle.
    pub bundle: Digest,
    /// Its name for people; on the host it is `install/<sha256>-NAME.tar`.
    pub name: String,
    /// Bytes.
    pub size: u64,
    /// Folder below the software folder that it is unpacked into; empty is the root.
    pub into: String,
}

impl Bundle {
    /// File name in `{prefix}/install`.
    pub fn file_name(&self) -> String {
        format!("{}-{}.tar", self.bundle, self.name)
    }
}

/// What a bundle holds.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Contents {
    /// For each `part` of its module, whether the bundle has it.
    pub parts: BTreeMap<String, bool>,
    /// The processors that it has native code for, each with the oldest glibc that runs this code. Empty if it runs on
    /// any processor.
    pub programs: BTreeMap<Processor, Option<Version>>,
}
