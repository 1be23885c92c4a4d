//! What the downloads of one run share: the mirror, the hosts that do not answer, and their progress.

use super::mirror::Mirror;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The downloads of one run.
#[derive(Debug, Default)]
pub struct Downloads {
    mirror: Option<Mirror>,
    silent_hosts: Mutex<BTreeSet<String>>,
    /// By the vendor's address.
    running: Mutex<BTreeMap<String, RunningDownload>>,
}

/// How far a download is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DownloadProgress {
    /// The name of the file.
    pub file: String,
    /// Bytes on the disk, with those of earlier attempts.
    pub bytes: u64,
    /// Bytes of the whole file, if the server names them.
    pub total: Option<u64>,
    /// The average of this attempt.
    pub bytes_per_second: u64,
}

#[derive(Debug)]
struct RunningDownload {
    began: Instant,
    /// Bytes of earlier attempts.
    offset: u64,
    received: u64,
    total: Option<u64>,
}

/// Counts the bytes of one attempt. The download is listed until this is dropped.
#[derive(Debug)]
pub(super) struct DownloadMeter<'a> {
    downloads: &'a Downloads,
    url: &'a str,
}

impl Downloads {
    /// Downloads from a mirror, or else from the vendors.
    pub fn new(mirror: Option<Mirror>) -> Self {
        Self { mirror, ..Self::default() }
    }

    /// The downloads that are running now.
    pub fn progress(&self) -> Vec<DownloadProgress> {
        let describe = |(url, download): (&String, &RunningDownload)| {
            let elapsed = download.began.elapsed().max(Duration::from_millis(1));
            let rate = u128::from(download.received) * 1000 / elapsed.as_millis();
            DownloadProgress {
                file: file_name_in(url).to_owned(),
                bytes: download.offset + download.received,
                total: download.total,
                bytes_per_second: u64::try_from(rate).unwrap_or(u64::MAX),
            }
        };
        locked(&self.running).iter().map(describe).collect()
    }

    /// The address that is asked for a vendor's file. It may have a password.
    pub(super) fn address_of(&self, url: &str) -> String {
        self.mirror.as_ref().and_then(|mirror| mirror.address_of(url)).unwrap_or_else(|| url.to_owned())
    }

    /// Records that the host of an address did not answer in time.
    pub(super) fn note_silence(&self, address: &str) {
        locked(&self.silent_hosts).insert(host_in(address).to_owned());
    }

    /// Whether the host of an address has let a request of this run time out.
    pub(super) fn is_silent(&self, address: &str) -> bool {
        locked(&self.silent_hosts).contains(host_in(address))
    }

    /// Lists an attempt that continues after `offset` bytes.
    pub(super) fn meter<'a>(&'a self, url: &'a str, offset: u64) -> DownloadMeter<'a> {
        let download = RunningDownload { began: Instant::now(), offset, received: 0, total: None };
        locked(&self.running).insert(url.to_owned(), download);
        DownloadMeter { downloads: self, url }
    }
}

impl DownloadMeter<'_> {
    /// Records the bytes of this attempt so far, and how many the server has announced for it.
    pub(super) fn set(&self, received: u64, announced: Option<u64>) {
        if let Some(download) = locked(&self.downloads.running).get_mut(self.url) {
            download.received = received;
            download.total = announced.map(|announced| download.offset.saturating_add(announced));
        }
    }
}

impl Drop for DownloadMeter<'_> {
    fn drop(&mut self) {
        locked(&self.downloads.running).remove(self.url);
    }
}

/// The last part of an address's path.
pub(super) fn file_name_in(url: &str) -> &str {
    url.split(['?', '#']).next().unwrap_or_default().rsplit('/').next().unwrap_or_default()
}

/// The part of an address between its protocol and its path.
pub(super) fn host_in(url: &str) -> &str {
    url.split_once("://").and_then(|(_, rest)| rest.split(['/', '?', '#']).next()).unwrap_or_default()
}

/// No change of these values can be left half done.
fn locked<T>(value: &Mutex<T>) -> MutexGuard<'_, T> {
    value.lock().unwrap_or_else(PoisonError::into_inner)
}
