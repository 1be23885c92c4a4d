//! Why an archive was refused. Names of entries come from the archive, so they are escaped before people see them.

use std::io;

/// What to do about a link whose target is not in the bundle.
const LEAVE_OUT: &str = "if the software runs without the link, name it in `without` of the module's source";

/// Why an archive was refused.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveRefusal {
    /// The path of an entry is not safe.
    #[error("the entry {entry} {why}; do not use this archive")]
    Path {
        /// The entry, escaped.
        entry: String,
        /// What is wrong with its path.
        why: &'static str,
    },
    /// An entry is neither a file, nor a folder, nor a link.
    #[error("the entry {entry} is {kind}; only files, folders and links are supported")]
    Kind {
        /// The entry, escaped.
        entry: String,
        /// Its kind.
        kind: String,
    },
    /// A symbolic link leads out of the bundle.
    #[error("the link {entry} leads out of the archive, to {target}\nhelp: {LEAVE_OUT}")]
    LinkOut {
        /// The entry, escaped.
        entry: String,
        /// Its target, escaped.
        target: String,
    },
    /// The target of a hard link is not in the bundle.
    #[error("the hard link {entry} points to {target}, which is not an earlier file of the bundle\nhelp: {LEAVE_OUT}")]
    HardLinkOut {
        /// The entry, escaped.
        entry: String,
        /// Its target, escaped.
        target: String,
    },
    /// The root is the only top folder, and the archive has something else at its top.
    #[error("it does not have exactly one folder at its top, but: {}\nhelp: correct `root` in the module", .tops.join(", "))]
    NoOnlyFolder {
        /// The first names at the top.
        tops: Vec<String>,
    },
    /// The declared root is not in the archive.
    #[error("it has no folder {root:?}; at its top are: {}\nhelp: correct `root` in the module", .tops.join(", "))]
    NoRoot {
        /// The `root` of the module.
        root: String,
        /// The first names at the top.
        tops: Vec<String>,
    },
    /// A file lacks the text that the module replaces in it.
    #[error("it has no file {entry} with the text {text}\nhelp: correct `replace` in the module")]
    NoText {
        /// The entry, escaped.
        entry: String,
        /// The text, escaped.
        text: String,
    },
    /// It has no file.
    #[error("it has no file")]
    Empty,
    /// It exceeds a limit.
    #[error("it has more than {limit} {what}")]
    TooMuch {
        /// The limit.
        limit: u64,
        /// The unit of the limit.
        what: &'static str,
    },
    /// It grows more than real software does.
    #[error("it unpacks to more than {ratio} times its size, like a compression bomb")]
    Bomb {
        /// The limit.
        ratio: u64,
    },
    /// An unsupported format.
    #[error("{what} is not supported\nhelp: {help}")]
    Unsupported {
        /// The format.
        what: &'static str,
        /// What to do instead.
        help: &'static str,
    },
    /// Broken or cut short.
    #[error("it is damaged or cut short: {0}")]
    Damaged(String),
    /// A temporary file can't be written.
    #[error("can't write a temporary file in the cache: {0}")]
    Disk(#[source] io::Error),
}

impl ArchiveRefusal {
    /// A refusal because of an entry's path.
    pub(super) fn path(entry: &[u8], why: &'static str) -> Self {
        Self::Path { entry: shown(entry), why }
    }

    /// A refusal because of an entry's kind.
    pub(super) fn kind(entry: &[u8], kind: impl Into<String>) -> Self {
        Self::Kind { entry: shown(entry), kind: kind.into() }
    }

    /// The refusal in an I/O error from [`ArchiveRefusal::into_io`]; any other I/O error means a damaged archive.
    pub(super) fn read(error: io::Error) -> Self {
        match error.downcast::<ArchiveRefusal>() {
            Ok(refusal) => refusal,
            Err(error) => Self::Damaged(shown(error.to_string().as_bytes())),
        }
    }

    /// The refusal as the error of a reader; [`ArchiveRefusal::read`] takes it out again.
    pub(super) fn into_io(self) -> io::Error {
        io::Error::other(self)
    }
}

/// Bytes of an archive, escaped for messages; at most 120 characters.
pub(super) fn shown(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    let mut shown: String = text.chars().take(120).flat_map(char::escape_debug).collect();
    if text.chars().nth(120).is_some() {
        shown.push('…');
    }
    shown
}
