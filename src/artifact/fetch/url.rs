//! Downloads from a vendor or its mirror, compared with the vendor's checksum.

use super::Fetcher;
use super::partial::PartialDownload;
use super::transfer::{Transfer, empty};
use crate::artifact::cache::safe_name;
use crate::artifact::checksum::{self, Algorithm, PublishedChecksum};
use crate::artifact::downloads::file_name_in;
use crate::artifact::error::{ArtifactError, DownloadFault};
use crate::artifact::recipe::{ChecksumSource, Download};
use crate::artifact::wildcard;
use crate::lock::LockedFile;
use serde_json::Value;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

/// Largest checksum file, in bytes.
const MAX_SUMS: u64 = 64 * 1024;
/// Largest list of releases, in bytes.
const MAX_LIST: u64 = 8 * 1024 * 1024;

impl Fetcher<'_> {
    /// Downloads a file, unless the cache has one with the published checksum.
    pub(super) async fn url(&self, download: &Download, locked: &[LockedFile]) -> Result<LockedFile, ArtifactError> {
        let url = match &download.listed_at {
            Some(list) => self.listed_address(list, &download.url, locked).await?,
            None => download.url.clone(),
        };
        let Some(published) = self.checksum_of(&url, &download.checksum).await? else {
            return self.unchecked_download(&url).await;
        };
        match self.checked_download(&url, &published).await {
            // The server has just sent the checksum: the release exists, and a later run will get it.
            Err(ArtifactError::Download { address, fault: DownloadFault::Unreachable(reason) })
                if matches!(download.checksum, ChecksumSource::Beside(_)) =>
            {
                Err(ArtifactError::Download { address, fault: DownloadFault::Unfinished(reason) })
            }
            outcome => outcome,
        }
    }

    /// The address in a list of releases that fits the pattern: that of the locked file, or else the first.
    async fn listed_address(&self, list: &str, pattern: &str, locked: &[LockedFile]) -> Result<String, ArtifactError> {
        let text = self.text_at(list, MAX_LIST).await?;
        let Ok(releases) = serde_json::from_str(&text) else {
            return Err(self.download_error(list, wrong_content(&text, "JSON")));
        };
        let mut addresses = strings_in(&releases);
        addresses.retain(|address| wildcard::matches(pattern, address));
        let is_locked = |address: &&&str| locked.iter().any(|file| file.name == safe_name(file_name_in(address)));
        match addresses.iter().find(is_locked).or(addresses.first()) {
            Some(address) => Ok((*address).to_owned()),
            None => Err(self.download_error(list, DownloadFault::Absent("it lists no such release".to_owned()))),
        }
    }

    async fn checksum_of(
        &self,
        url: &str,
        source: &ChecksumSource,
    ) -> Result<Option<PublishedChecksum>, ArtifactError> {
        match source {
            ChecksumSource::Sha512(digits) => {
                let publisher = "the module".to_owned();
                Ok(Some(PublishedChecksum { algorithm: Algorithm::Sha512, digits: digits.clone(), publisher }))
            }
            ChecksumSource::Beside(files) => self.required_checksum(url, files).await.map(Some),
            ChecksumSource::IfPublished => {
                for algorithm in [Algorithm::Sha512, Algorithm::Sha1] {
                    if let Ok(published) = self.checksum_at(url, algorithm.extension(), algorithm).await {
                        return Ok(Some(published));
                    }
                }
                Ok(None)
            }
        }
    }

    /// The first of the checksum files that the server has.
    async fn required_checksum(
        &self,
        url: &str,
        files: &[(String, Algorithm)],
    ) -> Result<PublishedChecksum, ArtifactError> {
        for (suffix, algorithm) in files {
            match self.checksum_at(url, suffix, *algorithm).await {
                Err(ArtifactError::Download { fault: DownloadFault::Absent(_), .. }) => {}
                outcome => return outcome,
            }
        }
        // The first bytes tell a release that the server does not have from one that lacks its checksum.
        match self.text_at(url, 0).await {
            Ok(_) | Err(ArtifactError::TooLarge { .. }) => {
                let suffixes: Vec<&str> = files.iter().map(|(suffix, _)| suffix.as_str()).collect();
                Err(self.download_error(url, DownloadFault::NoChecksum(suffixes.join(" or "))))
            }
            Err(error) => Err(error),
        }
    }

    /// `suffix` is that of a checksum file, or the name of a list in the folder of the download.
    async fn checksum_at(
        &self,
        download: &str,
        suffix: &str,
        algorithm: Algorithm,
    ) -> Result<PublishedChecksum, ArtifactError> {
        let in_list = download.rsplit_once('/').filter(|_| !suffix.starts_with('.'));
        let url = in_list.map_or_else(|| format!("{download}{suffix}"), |(folder, _)| format!("{folder}/{suffix}"));
        let text = match self.text_at(&url, MAX_SUMS).await {
            Err(ArtifactError::TooLarge { .. }) => String::new(),
            text => text?,
        };
        let own = in_list.map_or(Some(text.as_str()), |(_, file_name)| checksum::line_of(&text, file_name));
        match own.and_then(|own| checksum::published(own, algorithm)) {
            Some(digits) => Ok(PublishedChecksum { algorithm, digits, publisher: url }),
            None => Err(self.download_error(&url, wrong_content(&text, "a checksum"))),
        }
    }

    async fn checked_download(&self, url: &str, published: &PublishedChecksum) -> Result<LockedFile, ArtifactError> {
        // A changed file has another checksum, so it never continues a part of the old one.
        let identity = format!("{} {}", file_name_in(url), published.digits);
        let partial = PartialDownload::open(self.cache, &identity).await?;
        if let Some(file) = self.cache.downloaded_before(&identity) {
            return Ok(file);
        }
        let discard = || empty(&partial.file).map_err(ArtifactError::disk("empty", &partial.path));
        let transfer = Transfer { url, into: &partial.file, limit: self.limit, resumes: true, is_shown: true };
        // The part of an earlier run may be what is wrong.
        let mut has_second_chance = !partial.is_empty();
        loop {
            self.transfer(&transfer).await?;
            let Err(mismatch) = published.compare(&partial.path, file_name_in(url)) else { break };
            let error = self.refuse_web_page(url, &partial.path).err().unwrap_or(mismatch);
            discard()?;
            if !std::mem::take(&mut has_second_chance) {
                return Err(error);
            }
        }
        let file = self.cache.admit(&partial.path, file_name_in(url), self.limit)?;
        self.cache.remember_download(&identity, &file)?;
        discard()?;
        Ok(file)
    }

    /// Without a published checksum the first download is trusted. Later ones must equal `cluster.lock`.
    async fn unchecked_download(&self, url: &str) -> Result<LockedFile, ArtifactError> {
        let work = self.cache.workplace()?;
        let path = work.path().join("download");
        let file = File::create(&path).map_err(ArtifactError::disk("write", &path))?;
        self.transfer(&Transfer { url, into: &file, limit: self.limit, resumes: false, is_shown: true }).await?;
        self.refuse_web_page(url, &path)?;
        self.cache.admit(&path, file_name_in(url), self.limit)
    }

    fn refuse_web_page(&self, url: &str, path: &Path) -> Result<(), ArtifactError> {
        let mut start = Vec::new();
        let read = File::open(path).and_then(|file| file.take(1024).read_to_end(&mut start));
        read.map_err(ArtifactError::disk("read", path))?;
        let is_wanted = Path::new(file_name_in(url)).extension().is_some_and(|extension| extension == "html");
        if is_web_page(&String::from_utf8_lossy(&start)) && !is_wanted {
            return Err(self.download_error(url, DownloadFault::WebPage));
        }
        Ok(())
    }
}

fn is_web_page(text: &str) -> bool {
    let text = text.trim_start_matches('\u{feff}').trim_start().to_ascii_lowercase();
    text.starts_with('<') && ["<!doctype html", "<html", "<head", "<body"].iter().any(|tag| text.contains(tag))
}

fn wrong_content(text: &str, expected: &'static str) -> DownloadFault {
    if is_web_page(text) { DownloadFault::WebPage } else { DownloadFault::WrongContent(expected) }
}

/// All texts in a JSON value, in order.
fn strings_in(value: &Value) -> Vec<&str> {
    match value {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter().flat_map(strings_in).collect(),
        Value::Object(fields) => fields.values().flat_map(strings_in).collect(),
        _ => Vec::new(),
    }
}
