//! Writes the files of a lock into a folder, for a machine without a network. `esplan lock --install` reads it.
//!
//! ```text
//! exported.lock          the lock
//! store/<sha256>-name    each file that it names
//! ```

use super::cache::{copy_whole, write_whole};
use super::{ArtifactError, Cache};
use crate::lock::{Lock, LockedFile};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The name of the lock in the folder of an export.
pub const EXPORTED_LOCK: &str = "exported.lock";

/// What an export consists of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExportSummary {
    /// The number of files, without the lock.
    pub files: usize,
    /// Their size in bytes.
    pub size: u64,
}

/// Copies every file of the lock from the cache into `folder`. Other files there stay.
pub fn export(cache: &Cache, lock: &Lock, folder: &Path) -> Result<ExportSummary, ArtifactError> {
    let store = folder.join("store");
    fs::create_dir_all(&store).map_err(ArtifactError::disk("make the folder", &store))?;
    let mut sizes = BTreeMap::new();
    for locked in lock.artifacts.values() {
        let Some(bundle) = &locked.bundle else { continue };
        for file in &locked.files {
            let path = exported_path(folder, file);
            if sizes.insert(path.clone(), file.size).is_some() {
                continue;
            }
            let missing =
                || ArtifactError::NotExportable { file: file.name.clone(), bundle: cache.bundle_path(bundle) };
            match cache.verified_file(file) {
                Ok(Some(verified)) => copy_whole(verified, &path)?,
                Ok(None) | Err(ArtifactError::Corrupt { .. }) => return Err(missing()),
                Err(error) => return Err(error),
            }
        }
    }
    write_whole(&folder.join(EXPORTED_LOCK), lock.to_kdl().as_bytes())?;
    Ok(ExportSummary { files: sizes.len(), size: sizes.values().sum() })
}

/// The place of a file in the folder of an export.
pub(super) fn exported_path(folder: &Path, file: &LockedFile) -> PathBuf {
    folder.join("store").join(format!("{}-{}", file.sha256, file.name))
}
