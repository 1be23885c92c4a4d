//! The file that a download goes into. It stays in the cache after an interruption, so that the next run continues it.

use crate::artifact::{ArtifactError, Cache};
use std::fs::{self, File, TryLockError};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How often a file is looked at that another download has.
const POLL: Duration = Duration::from_millis(100);

/// A download in the cache, locked against other runs.
#[derive(Debug)]
pub(super) struct PartialDownload {
    pub(super) path: PathBuf,
    /// Open for appending.
    pub(super) file: File,
}

impl PartialDownload {
    /// Opens the download that has this identity, after any other writer has ended.
    pub(super) async fn open(cache: &Cache, identity: &str) -> Result<Self, ArtifactError> {
        let path = cache.partial_path(identity);
        loop {
            match open_locked(&path).map_err(ArtifactError::disk("open", &path))? {
                Some(file) => return Ok(Self { path, file }),
                None => tokio::time::sleep(POLL).await,
            }
        }
    }

    /// Whether it has no bytes yet.
    pub(super) fn is_empty(&self) -> bool {
        self.file.metadata().is_ok_and(|meta| meta.len() == 0)
    }
}

impl Drop for PartialDownload {
    fn drop(&mut self) {
        // The cache removes the file later, if this fails.
        if self.is_empty() {
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// `None` while another download has the file.
fn open_locked(path: &Path) -> io::Result<Option<File>> {
    let file = File::options().create(true).append(true).open(path)?;
    match file.try_lock() {
        // Its last writer may have removed it after it was opened here.
        Ok(()) => Ok((file.metadata()?.nlink() > 0).then_some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error),
    }
}
