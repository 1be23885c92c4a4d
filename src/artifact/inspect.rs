//! Finds out what a bundle holds.

use super::ArtifactError;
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
    let mut archive = tar::Archive::new(File::open(path)?);
    for entry in archive.entries_with_seek()? {
        let entry = entry?;
        let name = entry.path()?;
        for (part, is_there) in &mut found {
            *is_there |= name.starts_with(part);
        }
    }
    Ok(Contents { parts: found, programs: BTreeMap::new() })
}
