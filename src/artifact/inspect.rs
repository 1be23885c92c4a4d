//! Finds out what a bundle holds.

use super::ArtifactError;
use super::elf::FileRange;
use super::programs::NativeCode;
use crate::model::Contents;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;

/// Reads the bundle at `path`. `parts` are the paths that its module asks about.
pub(super) fn contents(path: &Path, parts: &[String]) -> Result<Contents, ArtifactError> {
    read(path, parts).map_err(ArtifactError::disk("read", path))
}

fn read(path: &Path, parts: &[String]) -> io::Result<Contents> {
    let mut found: BTreeMap<String, bool> = parts.iter().map(|part| (part.clone(), false)).collect();
    let mut native_code = NativeCode::default();
    let file = File::open(path)?;
    let mut archive = tar::Archive::new(&file);
    for entry in archive.entries_with_seek()? {
        let entry = entry?;
        let name = entry.path()?;
        for (part, is_there) in &mut found {
            *is_there |= name.starts_with(part);
        }
        if entry.header().entry_type().is_file() {
            let bytes = FileRange { archive: &file, start: entry.raw_file_position(), size: entry.size() };
            native_code.add(&name, entry.header().mode()? & 0o100 != 0, &bytes);
        }
    }
    Ok(Contents { parts: found, programs: native_code.programs() })
}
