//! Makes bundles from the fetched files in the cache, also again when a bundle is missing.

use super::bundle::{BundleLayout, BundleLimits, FetchedFile, pack};
use super::cache::{BundleRecipe, StoredFile};
use super::{ArtifactError, Cache};
use crate::lock::{LockKey, Locked, LockedFile};
use crate::model::Bundle;
use crate::model::Digest;
use sha2::{Digest as _, Sha256};
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;

/// Bytes of a bundle that are written at a time.
const CHUNK: usize = 256 * 1024;

/// The name of a bundle, in messages and in its file name.
pub(super) fn part_name(key: &LockKey) -> String {
    match &key.plugin {
        None => format!("{}-{}", key.module, key.version),
        Some(plugin) => format!("{}-{plugin}-{}", key.module, key.version),
    }
}

/// Makes the bundle of these files, and records its recipe.
pub(super) fn make(
    cache: &Cache,
    files: &[LockedFile],
    layout: &BundleLayout,
    name: String,
    into: String,
) -> Result<(Bundle, BundleRecipe), ArtifactError> {
    let mut opened = Vec::new();
    for file in files {
        let Some(open) = cache.verified_file(file)? else {
            return Err(ArtifactError::NotCached { what: file.name.clone(), cache: cache.root().to_owned() });
        };
        opened.push((file.name.as_str(), open));
    }
    let mut inputs: Vec<_> = opened.iter_mut().map(|(name, file)| FetchedFile { name, file }).collect();
    let mut aside = cache.start_bundle()?;
    let (sha256, size) = {
        let mut out =
            Hashed { inner: BufWriter::with_capacity(CHUNK, aside.as_file_mut()), hasher: Sha256::new(), size: 0 };
        pack(&mut inputs, layout, BundleLimits::default(), cache.scratch()?, &mut out)?;
        (Digest::from_bytes(out.hasher.finalize().into()), out.size)
    };
    let part = Bundle { bundle: sha256, name, size, into };
    let stored = |file: &LockedFile| StoredFile { name: file.name.clone(), sha256: file.sha256, size: file.size };
    let made = BundleRecipe { files: files.iter().map(stored).collect(), layout: layout.clone(), bundle: sha256, size };
    cache.finish_bundle(aside, &part, &made)?;
    Ok((part, made))
}

/// Hashes and counts the bytes that are written.
struct Hashed<W> {
    inner: W,
    hasher: Sha256,
    size: u64,
}

impl<W: Write> Write for Hashed<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = self.inner.write(bytes)?;
        self.hasher.update(&bytes[..count]);
        self.size += count as u64;
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

/// Whether the cache has the bundle, or all files to make it again.
pub(super) fn is_available(cache: &Cache, locked: &Locked) -> bool {
    let Some(part) = &locked.bundle else { return true };
    let has_files =
        || cache.made(part.bundle).is_some_and(|made| made.files.iter().all(|file| cache.has_file(&file.into())));
    cache.has_bundle(part) || has_files()
}

/// The path of a locked bundle in the cache, after its bytes are verified. A missing bundle is made again from the
/// fetched files. Downloads nothing.
///
/// # Errors [`ArtifactError::NotLocked`] when it is not locked, [`ArtifactError::NotCached`] when this machine has
/// neither the bundle nor its files, [`ArtifactError::Corrupt`] when bytes in the cache are wrong (the file is
/// renamed).
pub fn ensure_bundle(cache: &Cache, key: &LockKey, locked: Option<&Locked>) -> Result<PathBuf, ArtifactError> {
    let what = key.to_string();
    let Some(part) = locked.and_then(|locked| locked.bundle.as_ref()) else {
        return Err(ArtifactError::NotLocked { what });
    };
    ensure_part(cache, part)
}

/// The same as [`ensure_bundle`] for one part of a software.
pub fn ensure_part(cache: &Cache, part: &Bundle) -> Result<PathBuf, ArtifactError> {
    if let Some(path) = cache.verified_bundle(part)? {
        return Ok(path);
    }
    let absent = || ArtifactError::NotCached { what: part.name.clone(), cache: cache.root().to_owned() };
    let made = cache.made(part.bundle).ok_or_else(absent)?;
    let files: Vec<LockedFile> = made.files.iter().map(LockedFile::from).collect();
    if !files.iter().all(|file| cache.has_file(file)) {
        return Err(absent());
    }
    let (again, _) = make(cache, &files, &made.layout, part.name.clone(), part.into.clone())?;
    same_bundle(part, &again)?;
    Ok(cache.bundle_path(part))
}

/// Refuses a bundle that has other bytes than the locked one.
pub(super) fn same_bundle(locked: &Bundle, found: &Bundle) -> Result<(), ArtifactError> {
    if locked.bundle == found.bundle {
        return Ok(());
    }
    Err(ArtifactError::Mismatch {
        file: format!("{}.tar", locked.name),
        found: found.bundle.to_string(),
        locked: locked.bundle.to_string(),
    })
}
