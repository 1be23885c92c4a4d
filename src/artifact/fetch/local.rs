//! Files that the operator has brought: in the folder that `--install` names, then in `install/` beside the cluster file.

use super::Fetcher;
use crate::artifact::cache::safe_name;
use crate::artifact::checksum::{self, Algorithm};
use crate::artifact::export::exported_path;
use crate::artifact::{ArtifactError, wildcard};
use crate::lock::LockedFile;
use std::fs;
use std::path::{Path, PathBuf};

/// The suffixes of checksum files beside a vendor file.
const CHECKSUM_FILES: [(&str, Algorithm); 4] = [
    (".sha512", Algorithm::Sha512),
    (".sha256", Algorithm::Sha256),
    (".sha256.txt", Algorithm::Sha256),
    (".sha1", Algorithm::Sha1),
];

impl Fetcher<'_> {
    /// Copies a vendor file, after a comparison with the checksum files beside it.
    pub(super) fn local(&self, name: &str) -> Result<Vec<LockedFile>, ArtifactError> {
        let absent = || ArtifactError::Absent { name: name.to_owned(), folders: self.vendor.to_vec() };
        let path = self.vendored(name).ok_or_else(absent)?;
        for (suffix, algorithm) in CHECKSUM_FILES {
            let mut sums = path.as_os_str().to_owned();
            sums.push(suffix);
            checksum::compare_with_file(&path, Path::new(&sums), algorithm)?;
        }
        Ok(vec![self.admit(&path)?])
    }

    /// The path of a vendor file. Of several that fit a `*`, the one with the highest number.
    pub(in crate::artifact) fn vendored(&self, name: &str) -> Option<PathBuf> {
        self.vendor.iter().find_map(|folder| {
            if !name.contains('*') {
                return Some(folder.join(name)).filter(|path| path.is_file());
            }
            let names = fs::read_dir(folder).ok()?.flatten().filter_map(|entry| entry.file_name().into_string().ok());
            let fitting = names.filter(|found| wildcard::matches(name, found) && folder.join(found).is_file());
            fitting.max_by(|a, b| (a.len(), a).cmp(&(b.len(), b))).map(|found| folder.join(found))
        })
    }

    /// Whether the folders seem to have all locked files of an artifact, so that its source need not be asked.
    pub(in crate::artifact) fn has_brought(&self, locked: &[LockedFile]) -> bool {
        let is_there = |file: &LockedFile| self.exported(file).or_else(|| self.by_name(file)).is_some();
        !locked.is_empty() && locked.iter().all(|file| file.name == safe_name(&file.name) && is_there(file))
    }

    /// Copies the locked files of an artifact from the folders, whatever its source is. `None` unless all are there.
    pub(super) fn brought_along(&self, locked: &[LockedFile]) -> Result<Option<Vec<LockedFile>>, ArtifactError> {
        if !self.has_brought(locked) {
            return Ok(None);
        }
        for file in locked {
            let digest_of = |path: &Path| self.cache.admit(path, &file.name, self.limit).map(|copy| copy.sha256);
            if let Some(path) = self.exported(file) {
                let found = digest_of(&path)?;
                if found != file.sha256 {
                    return Err(ArtifactError::DamagedExport { path, found });
                }
            } else if self.by_name(file).map(|path| digest_of(&path)).transpose()? != Some(file.sha256) {
                return Ok(None);
            }
        }
        Ok(Some(locked.to_vec()))
    }

    fn exported(&self, file: &LockedFile) -> Option<PathBuf> {
        self.vendor.iter().map(|folder| exported_path(folder, file)).find(|path| path.is_file())
    }

    fn by_name(&self, file: &LockedFile) -> Option<PathBuf> {
        let has_its_size = |path: &PathBuf| fs::metadata(path).is_ok_and(|meta| meta.len() == file.size);
        self.vendored(&file.name).filter(has_its_size)
    }
}
