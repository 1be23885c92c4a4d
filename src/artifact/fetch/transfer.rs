//! Gets one address whole: tries again after transient failures, and continues where the last attempt ended.

use super::Fetcher;
use super::curl::{CurlOutcome, CurlRequest};
use crate::artifact::client::without_passwords;
use crate::artifact::error::{ArtifactError, DownloadFault};
use std::fs::File;
use std::io::{self, Read as _, Seek as _};

/// Attempts in a row that may fail without getting further.
const ATTEMPTS: u32 = 3;

/// A file to get.
pub(super) struct Transfer<'a> {
    /// The vendor's address.
    pub(super) url: &'a str,
    /// Its content is taken as the beginning of the file.
    pub(super) into: &'a File,
    /// Largest size in bytes.
    pub(super) limit: u64,
    /// Whether an attempt continues the one before. Only a checksum shows that both have read the same file.
    pub(super) resumes: bool,
    /// Whether the operator sees its progress.
    pub(super) is_shown: bool,
}

impl Fetcher<'_> {
    /// A small file, such as a checksum.
    pub(super) async fn text_at(&self, url: &str, limit: u64) -> Result<String, ArtifactError> {
        let mut file = self.cache.scratch()?;
        self.transfer(&Transfer { url, into: &file, limit, resumes: false, is_shown: false }).await?;
        let mut bytes = Vec::new();
        file.rewind().and_then(|()| file.read_to_end(&mut bytes)).map_err(|error| self.disk_error(error))?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Gets a file from the mirror or the vendor.
    pub(super) async fn transfer(&self, transfer: &Transfer<'_>) -> Result<(), ArtifactError> {
        let Transfer { url, into, limit, mut resumes, is_shown } = *transfer;
        let address = self.downloads.address_of(url);
        let failed = |fault| Err(self.download_error(url, fault));
        if self.downloads.is_silent(&address) {
            return failed(DownloadFault::Unreachable("its host did not answer earlier in this run".to_owned()));
        }
        let size = || into.metadata().map(|meta| meta.len()).map_err(|error| self.disk_error(error));
        let mut furthest = size()?;
        let mut failures = 0;
        loop {
            if !resumes {
                empty(into).map_err(|error| self.disk_error(error))?;
            }
            let offset = size()?;
            let meter = is_shown.then(|| self.downloads.meter(url, offset));
            let request = CurlRequest { address: &address, into, offset, limit, meter: meter.as_ref() };
            let reason = match self.curl(&request).await? {
                CurlOutcome::Complete => return Ok(()),
                CurlOutcome::TooLarge => return Err(ArtifactError::TooLarge { file: url.to_owned(), limit }),
                CurlOutcome::NoRange if offset > 0 => {
                    resumes = false;
                    continue;
                }
                CurlOutcome::NoRange => "the server answers 416".to_owned(),
                CurlOutcome::Absent(reason) => return failed(DownloadFault::Absent(reason)),
                CurlOutcome::Denied(reason) => return failed(DownloadFault::Denied(reason)),
                CurlOutcome::Silent(reason) if furthest == 0 => {
                    self.downloads.note_silence(&address);
                    return failed(DownloadFault::Unreachable(reason));
                }
                CurlOutcome::Unreachable(reason) if furthest == 0 => return failed(DownloadFault::Unreachable(reason)),
                // A network that has delivered a part may come back.
                CurlOutcome::Silent(reason) | CurlOutcome::Unreachable(reason) | CurlOutcome::Transient(reason) => {
                    reason
                }
            };
            let reached = size()?;
            failures = if resumes && reached > furthest { 0 } else { failures + 1 };
            furthest = furthest.max(reached);
            if failures == ATTEMPTS {
                let fault = if furthest == 0 { DownloadFault::Unreachable } else { DownloadFault::Unfinished };
                return failed(fault(reason));
            }
            tracing::info!(url, reason, "trying again");
            tokio::time::sleep(self.clients.pause * failures).await;
        }
    }

    /// Names the address that was asked: the mirror's, if there is one.
    pub(super) fn download_error(&self, url: &str, fault: DownloadFault) -> ArtifactError {
        ArtifactError::Download { address: without_passwords(&self.downloads.address_of(url)), fault }
    }

    fn disk_error(&self, error: io::Error) -> ArtifactError {
        ArtifactError::disk("keep a download in", self.cache.root())(error)
    }
}

/// Removes the content of a file that is being written.
pub(super) fn empty(mut file: &File) -> io::Result<()> {
    file.set_len(0)?;
    file.rewind()
}
