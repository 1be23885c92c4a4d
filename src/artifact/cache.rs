//! The controller's cache: `store/<sha256>-name` is a fetched file, `bundle/<sha256>-NAME.tar` a bundle made of such
//! files.
//!
//! A file gets its name only when it is complete and synced, so two programs can use the cache at once. Each use
//! compares the bytes with the digest in the name.

use super::ArtifactError;
use super::bundle::BundleLayout;
use crate::lock::LockedFile;
use crate::model::Bundle;
use crate::model::Digest;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tempfile::{NamedTempFile, TempDir};

/// Age at which leftover temporary files are removed.
const STALE: Duration = Duration::from_hours(24);
/// Prefix of the names of temporary files.
const ASIDE: &str = ".tmp-";

/// The controller's cache of artifacts.
#[derive(Debug, Clone)]
pub struct Cache {
    root: PathBuf,
}

/// Everything that is needed to make a bundle again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BundleRecipe {
    pub(super) files: Vec<StoredFile>,
    pub(super) layout: BundleLayout,
    pub(super) bundle: Digest,
    pub(super) size: u64,
}

/// A file of the store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StoredFile {
    pub(super) name: String,
    pub(super) sha256: Digest,
    pub(super) size: u64,
}

impl From<&StoredFile> for LockedFile {
    fn from(file: &StoredFile) -> Self {
        Self { name: file.name.clone(), sha256: file.sha256, size: file.size }
    }
}

impl From<&LockedFile> for StoredFile {
    fn from(file: &LockedFile) -> Self {
        Self { name: file.name.clone(), sha256: file.sha256, size: file.size }
    }
}

impl Cache {
    /// `$XDG_CACHE_HOME/es_cluster`, or `~/.cache/es_cluster`.
    pub fn default_dir() -> Result<PathBuf, ArtifactError> {
        let absolute = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let base = absolute("XDG_CACHE_HOME").or_else(|| absolute("HOME").map(|home| home.join(".cache")));
        base.map(|base| base.join("es_cluster")).ok_or(ArtifactError::NoHome)
    }

    /// Opens a cache: makes its folders, and removes old leftovers of crashed runs.
    pub fn open(root: impl Into<PathBuf>) -> Result<Self, ArtifactError> {
        let cache = Self { root: root.into() };
        for folder in [cache.store(), cache.bundles(), cache.records()] {
            fs::create_dir_all(&folder).map_err(ArtifactError::disk("make the folder", &folder))?;
            sweep(&folder);
        }
        sweep(&cache.root);
        Ok(cache)
    }

    /// Its folder.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The path of a bundle, whether or not the cache has it.
    pub fn bundle_path(&self, part: &Bundle) -> PathBuf {
        self.bundles().join(part.file_name())
    }

    /// The path of a fetched file, whether or not the cache has it.
    pub fn file_path(&self, file: &LockedFile) -> PathBuf {
        self.store().join(format!("{}-{}", file.sha256, file.name))
    }

    fn store(&self) -> PathBuf {
        self.root.join("store")
    }

    fn bundles(&self) -> PathBuf {
        self.root.join("bundle")
    }

    fn records(&self) -> PathBuf {
        self.root.join("made")
    }

    /// Whether the cache has a bundle of the right length. Its bytes are compared when it is used.
    pub(super) fn has_bundle(&self, part: &Bundle) -> bool {
        fs::metadata(self.bundle_path(part)).is_ok_and(|meta| meta.is_file() && meta.len() == part.size)
    }

    /// Whether the cache has a fetched file of the right length.
    pub(super) fn has_file(&self, file: &LockedFile) -> bool {
        fs::metadata(self.file_path(file)).is_ok_and(|meta| meta.is_file() && meta.len() == file.size)
    }

    /// The path of a bundle, after its bytes are compared with its digest; `None` when the cache does not have it.
    pub(super) fn verified_bundle(&self, part: &Bundle) -> Result<Option<PathBuf>, ArtifactError> {
        let path = self.bundle_path(part);
        Ok(verified(&path, part.bundle)?.map(|_| path))
    }

    /// A fetched file, open at its start, after its bytes are compared with its digest; `None` when the cache does not
    /// have it.
    pub(super) fn verified_file(&self, file: &LockedFile) -> Result<Option<File>, ArtifactError> {
        verified(&self.file_path(file), file.sha256)
    }

    /// A temporary folder for downloads; removed when dropped.
    pub(super) fn workplace(&self) -> Result<TempDir, ArtifactError> {
        tempfile::Builder::new()
            .prefix(ASIDE)
            .tempdir_in(&self.root)
            .map_err(ArtifactError::disk("make a folder in", &self.root))
    }

    /// A nameless temporary file.
    pub(super) fn scratch(&self) -> Result<File, ArtifactError> {
        tempfile::tempfile_in(&self.root).map_err(ArtifactError::disk("make a file in", &self.root))
    }

    /// Copies a file of at most `limit` bytes into the store.
    pub(super) fn admit(&self, path: &Path, name: &str, limit: u64) -> Result<LockedFile, ArtifactError> {
        let file = File::open(path).map_err(ArtifactError::disk("read", path))?;
        let aside = aside(&self.store())?;
        let (sha256, size) = copy_hashed(file.take(limit.saturating_add(1)), aside.as_file())
            .map_err(ArtifactError::disk("copy", path))?;
        if size > limit {
            return Err(ArtifactError::TooLarge { file: path.display().to_string(), limit });
        }
        let locked = LockedFile { name: safe_name(name), sha256, size };
        place(aside, &self.file_path(&locked))?;
        Ok(locked)
    }

    /// Starts a bundle; [`Cache::finish_bundle`] gives it its name.
    pub(super) fn start_bundle(&self) -> Result<NamedTempFile, ArtifactError> {
        aside(&self.bundles())
    }

    /// Names a finished bundle by its digest and records how it was made.
    pub(super) fn finish_bundle(
        &self,
        aside: NamedTempFile,
        part: &Bundle,
        made: &BundleRecipe,
    ) -> Result<(), ArtifactError> {
        place(aside, &self.bundle_path(part))?;
        self.record(&part.bundle.to_string(), made)
    }

    /// The recipe of a bundle that was made on this machine.
    pub(super) fn made(&self, bundle: Digest) -> Option<BundleRecipe> {
        self.recorded(&bundle.to_string()).filter(|made: &BundleRecipe| made.bundle == bundle)
    }

    /// The bundle that a source has delivered before. `source` is its whole text, as [`super::recipe::Recipe::fixed`]
    /// returns it.
    pub(super) fn delivered_by(&self, source: &str) -> Option<BundleRecipe> {
        self.recorded(&format!("source-{}", Digest::of(source.as_bytes())))
    }

    /// Remembers the bundle of a source.
    pub(super) fn remember(&self, source: &str, made: &BundleRecipe) -> Result<(), ArtifactError> {
        self.record(&format!("source-{}", Digest::of(source.as_bytes())), made)
    }

    /// Where an unfinished download stays. `identity` has its checksum.
    pub(super) fn partial_path(&self, identity: &str) -> PathBuf {
        self.root.join(format!("{ASIDE}download-{}", Digest::of(identity.as_bytes())))
    }

    /// The file that a download with this identity gave, if the cache still has it.
    pub(super) fn downloaded_before(&self, identity: &str) -> Option<LockedFile> {
        let stored: StoredFile = self.recorded(&format!("download-{}", Digest::of(identity.as_bytes())))?;
        Some(LockedFile::from(&stored)).filter(|file| self.has_file(file))
    }

    /// Remembers the file of a download.
    pub(super) fn remember_download(&self, identity: &str, file: &LockedFile) -> Result<(), ArtifactError> {
        self.record(&format!("download-{}", Digest::of(identity.as_bytes())), &StoredFile::from(file))
    }

    fn record(&self, name: &str, made: &impl Serialize) -> Result<(), ArtifactError> {
        let path = self.records().join(format!("{name}.json"));
        let text = serde_json::to_vec(made).map_err(|error| ArtifactError::disk("write", &path)(error.into()))?;
        write_whole(&path, &text)
    }

    /// A damaged record counts as missing: it is written again.
    fn recorded<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        let path = self.records().join(format!("{name}.json"));
        let mut text = Vec::new();
        File::open(path).ok()?.take(4 * 1024 * 1024).read_to_end(&mut text).ok()?;
        serde_json::from_slice(&text).ok()
    }
}

/// Writes a temporary file, syncs it and renames it, so that `path` never has half a file.
pub fn write_whole(path: &Path, bytes: &[u8]) -> Result<(), ArtifactError> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut aside = aside(folder)?;
    aside.write_all(bytes).map_err(ArtifactError::disk("write", path))?;
    place(aside, path)
}

/// Copies a file as [`write_whole`] writes one.
pub(super) fn copy_whole(mut from: File, path: &Path) -> Result<(), ArtifactError> {
    let mut aside = aside(path.parent().unwrap_or(Path::new(".")))?;
    io::copy(&mut from, aside.as_file_mut()).map_err(ArtifactError::disk("write", path))?;
    place(aside, path)
}

/// Copies bytes; returns their digest and number.
pub(super) fn copy_hashed(mut from: impl Read, mut to: impl Write) -> io::Result<(Digest, u64)> {
    let mut hasher = Sha256::new();
    let mut buffer = vec![0u8; 256 * 1024];
    let mut size = 0u64;
    loop {
        let count = match from.read(&mut buffer) {
            Ok(0) => break,
            Ok(count) => count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        hasher.update(&buffer[..count]);
        to.write_all(&buffer[..count])?;
        size += count as u64;
    }
    to.flush()?;
    Ok((Digest::from_bytes(hasher.finalize().into()), size))
}

/// A name that is safe as a file name everywhere: other characters become `_`.
pub(super) fn safe_name(name: &str) -> String {
    let safe = |c: char| if c.is_ascii_alphanumeric() || "._+-%~".contains(c) { c } else { '_' };
    let name: String = name.chars().take(150).map(safe).collect();
    if name.is_empty() || name.starts_with('.') { format!("_{name}") } else { name }
}

fn aside(folder: &Path) -> Result<NamedTempFile, ArtifactError> {
    // Like an ordinary new file; temporary files are private by default.
    use std::os::unix::fs::PermissionsExt as _;
    tempfile::Builder::new()
        .prefix(ASIDE)
        .permissions(fs::Permissions::from_mode(0o644))
        .tempfile_in(folder)
        .map_err(ArtifactError::disk("make a file in", folder))
}

fn place(aside: NamedTempFile, path: &Path) -> Result<(), ArtifactError> {
    aside.as_file().sync_all().map_err(ArtifactError::disk("sync", path))?;
    aside.persist(path).map_err(|error| ArtifactError::disk("rename to", path)(error.error))?;
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    File::open(folder).and_then(|folder| folder.sync_all()).map_err(ArtifactError::disk("sync", folder))
}

fn verified(path: &Path, expected: Digest) -> Result<Option<File>, ArtifactError> {
    use std::io::Seek as _;
    let mut file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(ArtifactError::disk("read", path)(error)),
    };
    let (found, _) = copy_hashed(&mut file, io::sink()).map_err(ArtifactError::disk("read", path))?;
    if found == expected {
        file.rewind().map_err(ArtifactError::disk("read", path))?;
        return Ok(Some(file));
    }
    let mut name = path.as_os_str().to_owned();
    name.push(".corrupt");
    let aside = PathBuf::from(name);
    fs::rename(path, &aside).map_err(ArtifactError::disk("move away", path))?;
    Err(ArtifactError::Corrupt { path: path.to_owned(), found, aside })
}

/// Removes old temporary files. A file that can't be removed does no harm.
fn sweep(folder: &Path) {
    let Ok(entries) = fs::read_dir(folder) else { return };
    for entry in entries.flatten() {
        let is_temporary = entry.file_name().to_str().is_some_and(|name| name.starts_with(ASIDE));
        let age = entry.metadata().and_then(|meta| meta.modified()).ok().and_then(|time| time.elapsed().ok());
        if is_temporary && age.is_some_and(|age| age > STALE) {
            let path = entry.path();
            let removed = if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
            if let Err(error) = removed {
                tracing::debug!(path = %path.display(), %error, "can't remove an old temporary file");
            }
        }
    }
}
