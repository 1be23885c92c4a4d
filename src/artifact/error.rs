//! The errors of artifacts, each with the next step.

use super::bundle::RefusedArchive;
use super::client::ClientError;
use crate::model::Digest;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Why an artifact is not available.
#[derive(Debug, thiserror::Error)]
pub enum ArtifactError {
    /// A file could not be read or written.
    #[error("can't {action} {}: {source}", .path.display())]
    Disk {
        /// The action, such as `read`.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// No folder for the cache is known.
    #[error("there is no folder for the cache\nhelp: set XDG_CACHE_HOME or HOME to an absolute path")]
    NoHome,
    /// A file of the cache has another digest than its name.
    #[error(
        "{} is corrupt: its sha256 is {found}; it was moved to {}\nhelp: run `esplan lock` to fetch it again",
        .path.display(), .aside.display()
    )]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// The digest of its bytes.
        found: Digest,
        /// Its new path.
        aside: PathBuf,
    },
    /// An artifact is not in `cluster.lock`.
    #[error("{what} is not in cluster.lock\nhelp: run `esplan lock`")]
    NotLocked {
        /// Software or plugin, with its version.
        what: String,
    },
    /// An artifact is in `cluster.lock`, but not on this machine.
    #[error(
        "{what} is not in the cache of this machine ({})\nhelp: run `esplan lock`, which fetches exactly the locked \
         bytes",
        .cache.display()
    )]
    NotCached {
        /// Software or plugin, with its version.
        what: String,
        /// The cache's folder.
        cache: PathBuf,
    },
    /// An archive was refused.
    #[error(transparent)]
    Refused(#[from] RefusedArchive),
    /// A client failed. The error is shared, because one call may fetch several artifacts.
    #[error("{0}")]
    Client(Arc<ClientError>),
    /// No version of Python that was tried has all wheels.
    #[error("{own}\n{}", .fallbacks.join("\n"))]
    NoWheels {
        /// The error for the controller's Python.
        own: Box<Self>,
        /// One line for each other version.
        fallbacks: Vec<String>,
    },
    /// A vendor file is missing.
    #[error("no {name} in {}", .folders.iter().map(|folder| folder.display().to_string()).collect::<Vec<_>>().join(", \
    "))]
    Absent {
        /// Its name.
        name: String,
        /// The searched folders.
        folders: Vec<PathBuf>,
    },
    /// A fetched file has another checksum than its source publishes.
    #[error("{file} is damaged: its {algorithm} is {found}, but {publisher} says {published}")]
    Checksum {
        /// The file.
        file: String,
        /// `sha1`, `sha256` or `sha512`.
        algorithm: &'static str,
        /// The checksum of its bytes.
        found: String,
        /// The published checksum.
        published: String,
        /// The checksum's file or address.
        publisher: String,
    },
    /// A download failed.
    #[error("{address} {fault}")]
    Download {
        /// The address that was asked, without a password.
        address: String,
        /// What went wrong.
        fault: DownloadFault,
    },
    /// A file in the folder of an export is not the locked one.
    #[error(
        "{} is damaged: its sha256 is {found}\nhelp: copy the folder again, or write it again with `esplan lock --export`",
        .path.display()
    )]
    DamagedExport {
        /// The file; its name has the locked digest.
        path: PathBuf,
        /// The digest of its bytes.
        found: Digest,
    },
    /// The cache has a bundle, but not the files that it was made of.
    #[error(
        "can't export {file}: the cache does not have it\nhelp: remove {}, and run the command again",
        .bundle.display()
    )]
    NotExportable {
        /// The missing file.
        file: String,
        /// The bundle; without it, its files are fetched again.
        bundle: PathBuf,
    },
    /// A download is larger than allowed.
    #[error("{file} has more than {limit} bytes")]
    TooLarge {
        /// The file.
        file: String,
        /// The limit.
        limit: u64,
    },
    /// A client succeeded, but delivered other files than requested.
    #[error("{client} delivered {found} instead of {expected}")]
    Unexpected {
        /// The client.
        client: &'static str,
        /// The requested files.
        expected: String,
        /// The delivered files.
        found: String,
    },
    /// The fetched bytes are not the locked ones.
    #[error(
        "{file} is not the locked file: its sha256 is {found}, cluster.lock has {locked}\nhelp: if the vendor has \
         replaced it and you trust the new one, remove its entry from cluster.lock and run `esplan lock`"
    )]
    Mismatch {
        /// The file.
        file: String,
        /// The digest of the fetched bytes, or what is wrong.
        found: String,
        /// The digest in `cluster.lock`.
        locked: String,
    },
    /// A task of this program has failed.
    #[error("packing was interrupted")]
    Interrupted,
}

/// Why a download failed. The texts are reasons that a server or curl gave.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DownloadFault {
    /// The server does not have the file.
    #[error("is not there: {0}")]
    Absent(String),
    /// The server gave no usable answer.
    #[error("can't be reached: {0}")]
    Unreachable(String),
    /// The server or the proxy wants other credentials.
    #[error("needs a login: {0}\nhelp: correct the user and password in the address of the mirror or the proxy")]
    Denied(String),
    /// The server has the file, but all attempts failed.
    #[error("was not downloaded completely: {0}\nhelp: run `esplan lock` again to continue")]
    Unfinished(String),
    /// The server has the file, but no checksum with these suffixes.
    #[error(
        "has no checksum beside it\nhelp: copy the vendor's {0} file to the mirror, or put the download into install/"
    )]
    NoChecksum(String),
    /// HTML came in place of the file.
    #[error("is a web page, not the file\nhelp: open the address in a browser; a proxy or the mirror may want a login")]
    WebPage,
    /// A checksum file or a list of releases has something else in it.
    #[error("does not contain {0}\nhelp: compare it with the vendor's file")]
    WrongContent(&'static str),
}

impl From<ClientError> for ArtifactError {
    fn from(error: ClientError) -> Self {
        Self::Client(Arc::new(error))
    }
}

impl ArtifactError {
    /// Whether later sources must not be tried. This source has the software, or hides whether it has; a later one
    /// would lock another build only because of a passing fault.
    pub fn ends_search(&self) -> bool {
        match self {
            Self::Download { fault, .. } => !matches!(fault, DownloadFault::Absent(_) | DownloadFault::Unreachable(_)),
            Self::Checksum { .. } => true,
            _ => false,
        }
    }

    /// Adds the action and the file to an I/O error.
    pub(super) fn disk(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self::Disk { action, path, source }
    }
}
