//! `cluster.lock`: the digests of each declared version. Reads and writes it as KDL.

mod made_up;
mod read;
#[cfg(test)]
mod tests;
mod write;

use crate::diag::{Diagnostics, SourceId};
use crate::model::{Bundle, Contents, Digest, ModuleName, Processor, Version};
pub use made_up::made_up_lock;
use std::collections::BTreeMap;
use std::fmt;

/// The whole file.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Lock {
    /// Locked artifacts.
    pub artifacts: BTreeMap<LockKey, Locked>,
}

/// The key of an entry: a module's software at a version, or one of its plugins.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct LockKey {
    /// The module.
    pub module: ModuleName,
    /// The plugin's name; `None` is the software itself.
    pub plugin: Option<String>,
    /// The version, as the operator wrote it.
    pub version: Version,
    /// The processor. Software whose sources are the same for all processors has the default one.
    pub processor: Processor,
}

impl LockKey {
    /// The key for the default processor.
    pub fn new(module: ModuleName, plugin: Option<String>, version: Version) -> Self {
        Self { module, plugin, version, processor: Processor::default() }
    }

    /// The key of the same software for a processor.
    #[must_use]
    pub fn on(self, processor: Processor) -> Self {
        Self { processor, ..self }
    }
}

impl fmt::Display for LockKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.plugin {
            None => write!(f, "{} {}", self.module, self.version),
            Some(plugin) => write!(f, "{} plugin {plugin} {}", self.module, self.version),
        }?;
        if self.processor.is_default() { Ok(()) } else { write!(f, " for {}", self.processor) }
    }
}

/// One locked artifact.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Locked {
    /// Its source (`maven GROUP:NAME:VERSION`).
    pub source: String,
    /// The fetched files. Empty for software that is already on the host.
    pub files: Vec<LockedFile>,
    /// The bundle of these files; `None` for software that is already on the host.
    pub bundle: Option<Bundle>,
    /// The program whose presence on the host is required, for software that is already there.
    pub system: Option<String>,
    /// What the software is, if its vendor did not release it so.
    pub unofficial: Option<String>,
    /// What the bundle holds. `None` for plugins, and in format 1.
    pub contents: Option<Contents>,
}

impl Locked {
    /// Whether the software has a part; `None` if the lock does not say.
    pub fn has_part(&self, path: &str) -> Option<bool> {
        self.contents.as_ref()?.parts.get(path).copied()
    }
}

/// One fetched file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LockedFile {
    /// Its name.
    pub name: String,
    /// sha256 of its bytes.
    pub sha256: Digest,
    /// Bytes.
    pub size: u64,
}

impl Lock {
    /// Reads the file. `None` after any mistake: a partial lock is not used.
    pub fn parse(text: &str, source: SourceId) -> (Option<Self>, Diagnostics) {
        read::lock(text, source)
    }

    /// The file's text, sorted: the same content has the same bytes.
    pub fn to_kdl(&self) -> String {
        write::lock(self)
    }

    /// The entry that hosts with the key's processor use: their own, or else that of the default processor.
    pub fn entry(&self, key: &LockKey) -> Option<&Locked> {
        self.artifacts.get(key).or_else(|| self.artifacts.get(&key.clone().on(Processor::default())))
    }
}
