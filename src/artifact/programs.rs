//! Which processors a bundle has programs for, and the glibc that they need.
//!
//! A plan refuses hosts by the result, so only code that the software can't do without counts:
//!
//! - Folders of add-ons are left out. They have optional code, often for other systems.
//! - Libraries alone make no processor necessary: Java and Python do without many of theirs.
//! - A small helper may need a newer glibc than the service. So the need is that of the least demanding program, or
//!   that of the largest program or library if it is higher.
//! - Files with the same name are builds for different systems, of which a launcher chooses one.

use super::elf::FileRange;
use crate::model::{Processor, Version};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

const ADD_ON_FOLDERS: [&str; 3] = ["node_modules", "plugins", "modules"];

/// The native code in the files of a bundle so far.
#[derive(Debug, Default)]
pub(super) struct NativeCode(BTreeMap<Processor, BTreeMap<OsString, Builds>>);

/// The files with one name for one processor.
#[derive(Debug)]
struct Builds {
    is_program: bool,
    /// The size of the largest one.
    size: u64,
    /// The need of the least demanding one. `None` is less than any version.
    glibc: Option<Version>,
}

impl NativeCode {
    /// Adds a regular file of the bundle.
    pub(super) fn add(&mut self, path: &Path, is_executable: bool, bytes: &FileRange<'_>) {
        let (Some(folder), Some(name)) = (path.parent(), path.file_name()) else { return };
        let is_add_on = folder.iter().any(|part| ADD_ON_FOLDERS.iter().any(|add_ons| part == *add_ons));
        if is_add_on {
            return;
        }
        let Some(file) = bytes.native_file() else { return };
        let first = || Builds { is_program: false, size: 0, glibc: file.glibc.clone() };
        let builds = self.0.entry(file.processor).or_default().entry(name.to_owned()).or_insert_with(first);
        builds.is_program |= file.is_program && is_executable;
        builds.size = builds.size.max(bytes.size);
        builds.glibc = builds.glibc.take().min(file.glibc);
    }

    /// The processors that have a program, each with the oldest glibc that runs the software.
    pub(super) fn programs(&self) -> BTreeMap<Processor, Option<Version>> {
        let needed = |(processor, files): (&Processor, &BTreeMap<OsString, Builds>)| {
            let least = files.values().filter(|builds| builds.is_program).map(|builds| &builds.glibc).min()?;
            let largest = files.values().max_by_key(|builds| builds.size)?;
            Some((*processor, least.max(&largest.glibc).clone()))
        };
        self.0.iter().filter_map(needed).collect()
    }
}
