//! Makes bundles: the files of a source become one uncompressed tar, whose bytes depend only on the contents. Archives
//! are untrusted: no entry can leave its folder, and size, number and growth have limits. Contents go through a
//! temporary file; only names are in memory.

mod deb;
mod path;
mod refusal;
mod spool;
mod stream;
mod tar;
#[cfg(test)]
mod tests;
mod zip;
mod zstd;

pub(super) use path::inner_path;
pub use refusal::ArchiveRefusal;

use path::{below, entry_path, join};
use spool::Spool;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom, Write};
use stream::Form;

/// Names at the top of an archive that an error lists.
const MAX_TOPS: usize = 12;
/// The `root` that means the only folder at the top of an archive, whatever its name.
const ONLY_FOLDER: &str = "*";

/// The limits of one bundle.
#[derive(Debug, Clone, Copy)]
pub(super) struct BundleLimits {
    /// Entries, also those outside the wanted folder.
    pub(super) entries: u64,
    /// Bytes of all names, which are in memory.
    pub(super) names: u64,
    /// Bytes of the contents.
    pub(super) unpacked: u64,
    /// Bytes of a decompressed stream.
    pub(super) stream: u64,
    /// Largest growth of an archive, as a multiple of its size. It counts above [`BundleLimits::always`].
    pub(super) ratio: u64,
    /// Bytes that every archive may unpack to.
    pub(super) always: u64,
}

impl Default for BundleLimits {
    fn default() -> Self {
        let gib = 1024 * 1024 * 1024;
        Self {
            entries: 500_000,
            names: 64 * 1024 * 1024,
            unpacked: 4 * gib,
            stream: 6 * gib,
            ratio: 100,
            always: 64 * 1024 * 1024,
        }
    }
}

impl BundleLimits {
    const fn check_growth(&self, unpacked: u64, input: u64) -> Result<(), ArchiveRefusal> {
        if unpacked > self.unpacked {
            return Err(ArchiveRefusal::TooMuch { limit: self.unpacked, what: "unpacked bytes" });
        }
        if unpacked > self.always && unpacked > input.saturating_mul(self.ratio) {
            return Err(ArchiveRefusal::Bomb { ratio: self.ratio });
        }
        Ok(())
    }
}

/// Where the content of fetched files goes. Both paths are checked by [`inner_path`], and empty by default.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(super) struct BundleLayout {
    /// The folder of the archive whose content is wanted.
    pub(super) root: String,
    /// The folder of the bundle that gets it.
    pub(super) into: String,
    /// Files are not unpacked, even if they are archives (jars with their dependencies).
    pub(super) as_it_is: bool,
    /// Files and folders below `root` that are left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) without: Vec<String>,
    /// Folders below `root` that the bundle has even if the archive does not.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) folders: Vec<String>,
    /// Texts that are replaced in its files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) replacements: Vec<Replacement>,
}

/// A text in a file below `root`, and the one that the bundle has in its place.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(super) struct Replacement {
    pub(super) file: String,
    pub(super) old: String,
    pub(super) new: String,
}

/// A fetched file.
pub(super) struct FetchedFile<'a> {
    pub(super) name: &'a str,
    pub(super) file: &'a mut File,
}

/// An archive that was refused.
#[derive(Debug, thiserror::Error)]
#[error("{archive}: {why}")]
pub struct RefusedArchive {
    /// Its name.
    pub archive: String,
    /// Why.
    pub why: ArchiveRefusal,
}

/// Writes the bundle of the fetched files to `out`. `scratch` holds their contents meanwhile.
pub(super) fn pack(
    inputs: &mut [FetchedFile<'_>],
    layout: &BundleLayout,
    limits: BundleLimits,
    scratch: File,
    out: impl Write,
) -> Result<(), RefusedArchive> {
    let mut spool = Spool::new(scratch, limits);
    for input in &mut *inputs {
        add(input, layout, &mut spool).map_err(|why| RefusedArchive { archive: input.name.to_owned(), why })?;
    }
    let names: Vec<&str> = inputs.iter().map(|input| input.name).collect();
    let refused = |why| RefusedArchive { archive: names.join(", "), why };
    if spool.is_empty() {
        return Err(refused(ArchiveRefusal::Empty));
    }
    for folder in &layout.folders {
        spool.folder(&join(&layout.into, folder)).map_err(refused)?;
    }
    for Replacement { file, old, new } in &layout.replacements {
        spool.replace(&join(&layout.into, file), old, new).map_err(refused)?;
    }
    spool.write(out).map_err(refused)
}

fn add(input: &mut FetchedFile<'_>, layout: &BundleLayout, spool: &mut Spool) -> Result<(), ArchiveRefusal> {
    spool.add_input(input.file.metadata().map_err(ArchiveRefusal::Disk)?.len());
    let mut start = Vec::with_capacity(stream::PEEK);
    input.file.seek(SeekFrom::Start(0)).map_err(ArchiveRefusal::Disk)?;
    (&mut *input.file).take(stream::PEEK as u64).read_to_end(&mut start).map_err(ArchiveRefusal::Disk)?;
    input.file.seek(SeekFrom::Start(0)).map_err(ArchiveRefusal::Disk)?;
    let is_named = |wanted: &str| std::path::Path::new(input.name).extension().is_some_and(|found| found == wanted);
    let form = Form::of(&start);
    if layout.as_it_is || form == Form::Unknown || (is_named("jar") && layout.root.is_empty()) {
        spool.count()?;
        let program = start.starts_with(b"#!") || start.starts_with(b"\x7fELF");
        let path = join(&layout.into, &entry_path(input.name.as_bytes())?);
        return spool.file(&path, program, &mut *input.file);
    }
    let root = (layout.root != ONLY_FOLDER).then(|| layout.root.clone());
    let mut target = BundleTarget { spool, layout, root, tops: BTreeSet::new(), found: false };
    match form {
        Form::Zip if is_named("conda") => zip::read_conda(input.file, &mut target)?,
        Form::Zip => zip::read(input.file, &mut target)?,
        Form::Ar => deb::read(input.file, &mut target)?,
        _ => {
            let limit = target.limits().stream;
            tar::read(stream::tar_stream(&mut *input.file, limit)?, &mut target)?;
        }
    }
    target.finish()
}

/// Receives the entries of one archive: strips the root, drops `without`, adds `into`, checks paths.
struct BundleTarget<'a> {
    spool: &'a mut Spool,
    layout: &'a BundleLayout,
    /// The root; for [`ONLY_FOLDER`] it is unknown until the first entry.
    root: Option<String>,
    /// The first names at the top, for an error.
    tops: BTreeSet<String>,
    /// Whether an entry was inside the root.
    found: bool,
}

impl BundleTarget<'_> {
    const fn limits(&self) -> &BundleLimits {
        self.spool.limits()
    }

    /// Counts an entry and returns its path in the bundle; `None` for one that is outside the root or left out.
    fn place(&mut self, raw: &[u8]) -> Result<Option<String>, ArchiveRefusal> {
        self.spool.count()?;
        let path = entry_path(raw)?;
        if let Some(top) = path.split('/').next().filter(|top| !top.is_empty()) {
            if self.tops.len() < MAX_TOPS {
                self.tops.insert(refusal::shown(top.as_bytes()));
            }
            let root = self.root.get_or_insert_with(|| top.to_owned());
            if self.layout.root == ONLY_FOLDER && root != top {
                return Err(self.no_only_folder());
            }
        }
        self.found |= self.below_root(&path).is_some();
        Ok(self.in_bundle(&path))
    }

    /// The same for an entry that is not a folder.
    fn place_leaf(&mut self, raw: &[u8]) -> Result<Option<String>, ArchiveRefusal> {
        match self.place(raw)? {
            Some(path) if path.is_empty() && self.layout.root == ONLY_FOLDER => Err(self.no_only_folder()),
            path => Ok(path),
        }
    }

    fn below_root<'p>(&self, path: &'p str) -> Option<&'p str> {
        below(self.root.as_deref()?, path)
    }

    /// Where a path of the archive is in the bundle; empty for the root.
    fn in_bundle(&self, path: &str) -> Option<String> {
        let rest = self.below_root(path)?;
        if self.layout.without.iter().any(|left_out| below(left_out, rest).is_some()) {
            return None;
        }
        Some(if rest.is_empty() { String::new() } else { join(&self.layout.into, rest) })
    }

    fn no_only_folder(&self) -> ArchiveRefusal {
        ArchiveRefusal::NoOnlyFolder { tops: self.tops.iter().cloned().collect() }
    }

    fn folder(&mut self, raw: &[u8]) -> Result<(), ArchiveRefusal> {
        match self.place(raw)? {
            Some(path) if !path.is_empty() => self.spool.folder(&path),
            _ => Ok(()),
        }
    }

    fn file(&mut self, raw: &[u8], executable: bool, content: &mut impl Read) -> Result<(), ArchiveRefusal> {
        match self.place_leaf(raw)? {
            Some(path) => self.spool.file(&path, executable, content),
            None => Ok(()),
        }
    }

    /// A hard link becomes a copy. Its target is a path of the archive.
    fn hard_link(&mut self, raw: &[u8], target: &[u8]) -> Result<(), ArchiveRefusal> {
        let Some(path) = self.place_leaf(raw)? else { return Ok(()) };
        if let Some(original) = entry_path(target).ok().and_then(|target| self.in_bundle(&target))
            && self.spool.duplicate(&path, &original)?
        {
            return Ok(());
        }
        Err(ArchiveRefusal::HardLinkOut { entry: refusal::shown(raw), target: refusal::shown(target) })
    }

    fn link(&mut self, raw: &[u8], target: &[u8]) -> Result<(), ArchiveRefusal> {
        match self.place_leaf(raw)? {
            Some(path) => self.spool.link(&path, target),
            None => Ok(()),
        }
    }

    /// An entry of an unsupported kind. It is an error only inside the root.
    fn other(&mut self, raw: &[u8], kind: &str) -> Result<(), ArchiveRefusal> {
        match self.place(raw)? {
            Some(_) => Err(ArchiveRefusal::kind(raw, kind)),
            None => Ok(()),
        }
    }

    fn finish(self) -> Result<(), ArchiveRefusal> {
        if let Some(root) = self.root.filter(|root| !root.is_empty() && !self.found) {
            let tops = self.tops.into_iter().collect();
            return Err(ArchiveRefusal::NoRoot { root, tops });
        }
        Ok(())
    }
}
