//! Collects the entries of an archive: contents go to a temporary file, only names stay in memory. From them it writes
//! the canonical tar, sorted.

use super::BundleLimits;
use super::path::{join, parent};
use super::refusal::{ArchiveRefusal, shown};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt as _;

/// Most links in a row; with more of them the target counts as outside.
const MAX_HOPS: u32 = 40;
/// Bytes that are copied at a time.
const CHUNK: usize = 64 * 1024;
/// Largest file in which a text is replaced, in bytes. It is in memory meanwhile.
const MAX_EDITED: u64 = 256 * 1024 * 1024;

/// The kind of an entry.
#[derive(Debug, Clone, PartialEq, Eq)]
enum SpooledKind {
    Folder,
    /// `start` and `len` are its place in the temporary file.
    File {
        start: u64,
        len: u64,
        executable: bool,
    },
    Link {
        target: String,
    },
}

/// The entries of a bundle that is being made.
#[derive(Debug)]
pub(super) struct Spool {
    data: BufWriter<File>,
    /// Bytes in `data`.
    written: u64,
    /// Bytes of all files; those of a hard link count again.
    unpacked: u64,
    /// For copying; the same for all files.
    chunk: Vec<u8>,
    entries: BTreeMap<Box<str>, SpooledKind>,
    /// Bytes of all paths and targets, which are in memory.
    names: u64,
    /// Entries so far, also those outside the root.
    seen: u64,
    /// Size of the archives so far, in bytes.
    input: u64,
    limits: BundleLimits,
}

impl Spool {
    /// An empty spool whose contents go to `data`.
    pub(super) fn new(data: File, limits: BundleLimits) -> Self {
        Self {
            data: BufWriter::with_capacity(CHUNK, data),
            written: 0,
            unpacked: 0,
            chunk: vec![0; CHUNK],
            entries: BTreeMap::new(),
            names: 0,
            seen: 0,
            input: 0,
            limits,
        }
    }

    pub(super) const fn limits(&self) -> &BundleLimits {
        &self.limits
    }

    /// Adds the size of the next archive. The growth limit depends on it.
    pub(super) const fn add_input(&mut self, bytes: u64) {
        self.input = self.input.saturating_add(bytes);
    }

    /// Counts an entry of the archive, also one outside the root.
    pub(super) const fn count(&mut self) -> Result<(), ArchiveRefusal> {
        self.seen += 1;
        if self.seen > self.limits.entries {
            return Err(ArchiveRefusal::TooMuch { limit: self.limits.entries, what: "entries" });
        }
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Adds a folder. An archive may have the same folder twice.
    pub(super) fn folder(&mut self, path: &str) -> Result<(), ArchiveRefusal> {
        self.parents(path)?;
        match self.entries.get(path) {
            None if path.is_empty() => Ok(()),
            None => self.keep(path, SpooledKind::Folder),
            Some(SpooledKind::Folder) => Ok(()),
            Some(_) => Err(ArchiveRefusal::path(path.as_bytes(), "comes twice, as a file and as a folder")),
        }
    }

    /// Adds a symbolic link. [`Spool::check`] resolves it when all entries are known.
    pub(super) fn link(&mut self, path: &str, target: &[u8]) -> Result<(), ArchiveRefusal> {
        let refused = || ArchiveRefusal::LinkOut { entry: shown(path.as_bytes()), target: shown(target) };
        let target = std::str::from_utf8(target).map_err(|_| refused())?;
        let is_odd = target.is_empty() || target.len() > 1024 || target.contains('\\');
        if is_odd || target.starts_with('/') || target.chars().any(char::is_control) {
            return Err(refused());
        }
        self.insert(path, SpooledKind::Link { target: target.to_owned() })
    }

    /// Adds a file with all bytes of `content`.
    pub(super) fn file(&mut self, path: &str, executable: bool, content: impl Read) -> Result<(), ArchiveRefusal> {
        let start = self.written;
        let len = self.copy(content)?;
        self.insert(path, SpooledKind::File { start, len, executable })
    }

    /// Adds a copy of the file `original`, so that a hard link and a second file give the same bundle. Returns whether
    /// there is such a file.
    pub(super) fn duplicate(&mut self, path: &str, original: &str) -> Result<bool, ArchiveRefusal> {
        let Some(&SpooledKind::File { start, len, executable }) = self.entries.get(original) else { return Ok(false) };
        self.grow(len)?;
        self.insert(path, SpooledKind::File { start, len, executable })?;
        Ok(true)
    }

    /// Replaces a text in a file, wherever it stands.
    pub(super) fn replace(&mut self, path: &str, old: &str, new: &str) -> Result<(), ArchiveRefusal> {
        let absent = || ArchiveRefusal::NoText { entry: shown(path.as_bytes()), text: shown(old.as_bytes()) };
        let Some(SpooledKind::File { start, len, executable }) = self.entries.remove(path) else {
            return Err(absent());
        };
        let size = usize::try_from(len).ok().filter(|_| len <= MAX_EDITED);
        let mut content =
            vec![0; size.ok_or(ArchiveRefusal::TooMuch { limit: MAX_EDITED, what: "bytes in a file to edit" })?];
        self.data.flush().map_err(ArchiveRefusal::Disk)?;
        self.data.get_ref().read_exact_at(&mut content, start).map_err(ArchiveRefusal::Disk)?;
        let replaced = replaced(&content, old.as_bytes(), new.as_bytes()).ok_or_else(absent)?;
        self.file(path, executable, replaced.as_slice())
    }

    const fn grow(&mut self, bytes: u64) -> Result<(), ArchiveRefusal> {
        self.unpacked += bytes;
        self.limits.check_growth(self.unpacked, self.input)
    }

    fn copy(&mut self, mut content: impl Read) -> Result<u64, ArchiveRefusal> {
        let mut len = 0u64;
        loop {
            let count = match content.read(&mut self.chunk) {
                Ok(0) => return Ok(len),
                Ok(count) => count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(ArchiveRefusal::read(error)),
            };
            len += count as u64;
            self.written += count as u64;
            self.grow(count as u64)?;
            self.data.write_all(&self.chunk[..count]).map_err(ArchiveRefusal::Disk)?;
        }
    }

    fn insert(&mut self, path: &str, kind: SpooledKind) -> Result<(), ArchiveRefusal> {
        if path.is_empty() {
            return Err(ArchiveRefusal::path(path.as_bytes(), "is the top folder, but not a folder"));
        }
        self.parents(path)?;
        if self.entries.contains_key(path) {
            return Err(ArchiveRefusal::path(path.as_bytes(), "comes twice"));
        }
        self.keep(path, kind)
    }

    fn keep(&mut self, path: &str, kind: SpooledKind) -> Result<(), ArchiveRefusal> {
        let target = if let SpooledKind::Link { target } = &kind { target.len() } else { 0 };
        self.names += (path.len() + target) as u64;
        if self.names > self.limits.names {
            return Err(ArchiveRefusal::TooMuch { limit: self.limits.names, what: "bytes of names" });
        }
        self.entries.insert(path.into(), kind);
        if self.entries.len() as u64 > self.limits.entries {
            return Err(ArchiveRefusal::TooMuch { limit: self.limits.entries, what: "entries" });
        }
        Ok(())
    }

    /// Adds the missing folders above an entry. A file or a link above it is an error.
    fn parents(&mut self, path: &str) -> Result<(), ArchiveRefusal> {
        let mut above = parent(path);
        while !above.is_empty() {
            match self.entries.get(above) {
                None => self.keep(above, SpooledKind::Folder)?,
                Some(SpooledKind::Folder) => return Ok(()),
                Some(SpooledKind::File { .. } | SpooledKind::Link { .. }) => {
                    return Err(ArchiveRefusal::path(path.as_bytes(), "is below something that is not a folder"));
                }
            }
            above = parent(above);
        }
        Ok(())
    }

    /// Checks links. That needs all entries.
    fn check(&self) -> Result<(), ArchiveRefusal> {
        let mut lowercase_links = BTreeSet::new();
        for (path, kind) in &self.entries {
            let SpooledKind::Link { target } = kind else { continue };
            self.resolve(parent(path), target, &mut 0).ok_or_else(|| ArchiveRefusal::LinkOut {
                entry: shown(path.as_bytes()),
                target: shown(target.as_bytes()),
            })?;
            lowercase_links.insert(path.to_lowercase());
        }
        // Names may differ only in case, with one exception: on a file system that ignores case, the content of such a
        // folder would be written through the link.
        let mut folders = self.entries.iter().filter(|(_, kind)| **kind == SpooledKind::Folder).map(|(path, _)| path);
        match folders.find(|path| lowercase_links.contains(&path.to_lowercase())) {
            Some(path) => {
                Err(ArchiveRefusal::path(path.as_bytes(), "differs from a link only in upper and lower case"))
            }
            None => Ok(()),
        }
    }

    /// The path in the bundle that `target` means in the folder `from`; `None` when it leads out. Follows links like
    /// the system; a missing entry counts as a folder.
    fn resolve(&self, from: &str, target: &str, hops: &mut u32) -> Option<String> {
        *hops += 1;
        if *hops > MAX_HOPS {
            return None;
        }
        let mut place = from.to_owned();
        for segment in target.split('/') {
            match segment {
                "" | "." => {}
                ".." if place.is_empty() => return None,
                ".." => place = parent(&place).to_owned(),
                segment => {
                    let next = join(&place, segment);
                    place = match self.entries.get(next.as_str()) {
                        Some(SpooledKind::Link { target }) => self.resolve(&place, target, hops)?,
                        _ => next,
                    };
                }
            }
        }
        Some(place)
    }

    /// Writes the canonical tar: sorted, without times and owners, two permission modes.
    pub(super) fn write(self, out: impl Write) -> Result<(), ArchiveRefusal> {
        self.check()?;
        let mut data = BufReader::new(self.data.into_inner().map_err(|e| ArchiveRefusal::Disk(e.into_error()))?);
        let mut tar = tar::Builder::new(out);
        for (path, kind) in &self.entries {
            let mut header = tar::Header::new_gnu();
            header.set_uid(0);
            header.set_gid(0);
            header.set_mtime(0);
            header.set_size(0);
            let written = match kind {
                SpooledKind::Folder => {
                    header.set_entry_type(tar::EntryType::Directory);
                    header.set_mode(0o755);
                    tar.append_data(&mut header, format!("{path}/"), io::empty())
                }
                SpooledKind::Link { target } => {
                    header.set_entry_type(tar::EntryType::Symlink);
                    header.set_mode(0o777);
                    tar.append_link(&mut header, &**path, target)
                }
                SpooledKind::File { start, len, executable } => {
                    header.set_entry_type(tar::EntryType::Regular);
                    header.set_mode(if *executable { 0o755 } else { 0o644 });
                    header.set_size(*len);
                    data.seek(SeekFrom::Start(*start)).map_err(ArchiveRefusal::Disk)?;
                    tar.append_data(&mut header, &**path, data.by_ref().take(*len))
                }
            };
            written.map_err(ArchiveRefusal::Disk)?;
        }
        tar.into_inner().and_then(|mut out| out.flush()).map_err(ArchiveRefusal::Disk)
    }
}

/// The content with `new` in each place of `old`; `None` if it has no such place.
fn replaced(content: &[u8], old: &[u8], new: &[u8]) -> Option<Vec<u8>> {
    let places: Vec<usize> = memchr::memmem::find_iter(content, old).collect();
    if places.is_empty() || old.is_empty() {
        return None;
    }
    let (mut result, mut copied) = (Vec::with_capacity(content.len()), 0);
    for place in places {
        result.extend_from_slice(&content[copied..place]);
        result.extend_from_slice(new);
        copied = place + old.len();
    }
    result.extend_from_slice(&content[copied..]);
    Some(result)
}

#[cfg(test)]
mod tests {
    use super::replaced;

    #[test]
    fn a_text_is_replaced_in_each_place_and_must_be_there() {
        assert_eq!(replaced(b"\xff/usr/a\0/usr", b"/usr", b"."), Some(b"\xff./a\0.".to_vec()));
        assert_eq!([replaced(b"/opt", b"/usr", b"."), replaced(b"/opt", b"", b".")], [None, None]);
    }
}
