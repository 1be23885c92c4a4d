//! Reads zip archives: zips, wheels, jars, and conda packages.

use super::refusal::ArchiveRefusal;
use super::{BundleTarget, stream, tar};
use std::cell::Cell;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::rc::Rc;
use zip::ZipArchive;
use zip::result::ZipError;

/// Largest table of contents, in bytes: the library keeps it in memory. This is enough for 150,000 files.
const MAX_DIRECTORY: u64 = 32 * 1024 * 1024;
/// Longest target of a symbolic link, in bytes.
const MAX_LINK: u64 = 4096;

const TYPE_BITS: u32 = 0o170_000;

/// A reader that fails after `left` bytes; `None` is without limit.
struct Budgeted<R> {
    inner: R,
    left: Rc<Cell<Option<u64>>>,
}

impl<R: Read> Read for Budgeted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        if let Some(left) = self.left.get() {
            let Some(left) = left.checked_sub(count as u64) else {
                return Err(
                    ArchiveRefusal::TooMuch { limit: MAX_DIRECTORY, what: "bytes in its table of contents" }.into_io()
                );
            };
            self.left.set(Some(left));
        }
        Ok(count)
    }
}

impl<R: Seek> Seek for Budgeted<R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.inner.seek(to)
    }
}

/// Reads the table of contents.
fn open(file: &File) -> Result<ZipArchive<impl Read + Seek>, ArchiveRefusal> {
    let left = Rc::new(Cell::new(Some(MAX_DIRECTORY)));
    let reader = Budgeted { inner: BufReader::new(file), left: Rc::clone(&left) };
    let archive = ZipArchive::new(reader).map_err(refusal)?;
    left.set(None);
    if archive.has_duplicate_names() {
        return Err(ArchiveRefusal::path(b"", "comes twice: the table of contents names a file more than once"));
    }
    Ok(archive)
}

/// Adds the files of a conda package to the bundle: they are in its member `pkg-NAME.tar.zst`. Placeholders for the
/// prefix stay as they are, and no script of the package is run.
pub(super) fn read_conda(file: &File, target: &mut BundleTarget<'_>) -> Result<(), ArchiveRefusal> {
    let mut archive = open(file)?;
    let has_files = |name: &[u8]| name.starts_with(b"pkg-") && name.ends_with(b".tar.zst");
    let Some(index) = archive.file_names_raw().position(has_files) else {
        return Err(ArchiveRefusal::Damaged("the package has no pkg-*.tar.zst".to_owned()));
    };
    let member = archive.by_index(index).map_err(refusal)?;
    let limit = target.limits().stream;
    tar::read(stream::tar_stream(member, limit)?, target)
}

/// Adds every entry of a zip to the bundle.
pub(super) fn read(file: &File, target: &mut BundleTarget<'_>) -> Result<(), ArchiveRefusal> {
    let mut archive = open(file)?;
    for index in 0..archive.len() {
        let mut entry = archive.by_index(index).map_err(refusal)?;
        let raw = entry.name_raw().to_vec();
        let mode = entry.unix_mode().unwrap_or(0o100_644);
        let executable = mode & 0o111 != 0;
        match mode & TYPE_BITS {
            _ if raw.ends_with(b"/") => target.folder(&raw)?,
            0o040_000 => target.folder(&raw)?,
            0o120_000 => {
                let mut link = Vec::new();
                entry.by_ref().take(MAX_LINK).read_to_end(&mut link).map_err(ArchiveRefusal::read)?;
                target.link(&raw, &link)?;
            }
            0 | 0o100_000 => target.file(&raw, executable, &mut entry)?,
            _ => target.other(&raw, "a device, pipe or socket")?,
        }
    }
    Ok(())
}

fn refusal(error: ZipError) -> ArchiveRefusal {
    match error {
        ZipError::Io(error) => ArchiveRefusal::read(error),
        ZipError::CompressionMethodNotSupported(_) | ZipError::UnsupportedArchive(_) => ArchiveRefusal::Unsupported {
            what: "an encrypted zip, or one with another compression than deflate,",
            help: "pack it again with an ordinary zip program",
        },
        other => ArchiveRefusal::Damaged(other.to_string()),
    }
}
