//! Recognises the format of an archive by its first bytes, and decompresses streams with limits.

use super::refusal::ArchiveRefusal;
use super::zstd::ZstdFrames;
use flate2::read::MultiGzDecoder;
use std::io::{self, BufReader, Read};
use xz2::read::XzDecoder;
use xz2::stream::{CONCATENATED, Stream};

/// Memory for decompressing xz, in bytes; `xz -9` needs 65 MiB.
const XZ_MEMORY: u64 = 80 * 1024 * 1024;

/// The format of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Zip,
    Tar,
    Gzip,
    Xz,
    Zstd,
    Bzip2,
    Ar,
    Unknown,
}

/// The number of bytes that [`Form::of`] needs.
pub(super) const PEEK: usize = 512;

impl Form {
    /// The format of a file with these first bytes.
    pub(super) fn of(start: &[u8]) -> Self {
        match start {
            [b'P', b'K', 3, 4, ..] | [b'P', b'K', 5, 6, ..] => Self::Zip,
            [0x1f, 0x8b, ..] => Self::Gzip,
            [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Self::Xz,
            // A frame with content, or one to skip.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Self::Zstd,
            [b'B', b'Z', b'h', ..] => Self::Bzip2,
            [b'!', b'<', b'a', b'r', b'c', b'h', b'>', b'\n', ..] => Self::Ar,
            start if start.len() >= 262 && &start[257..262] == b"ustar" => Self::Tar,
            start if old_tar(start) => Self::Tar,
            _ => Self::Unknown,
        }
    }
}

/// Whether the first block is a tar header from before `ustar`, which only its checksum shows.
fn old_tar(start: &[u8]) -> bool {
    let Some(block) = start.get(..512) else { return false };
    let Ok(text) = std::str::from_utf8(&block[148..156]) else { return false };
    let text = text.trim_matches([' ', '\0']);
    let sum: u64 =
        block.iter().enumerate().map(|(i, b)| if (148..156).contains(&i) { 32 } else { u64::from(*b) }).sum();
    !text.is_empty() && u64::from_str_radix(text, 8) == Ok(sum)
}

/// A stream that fails after `limit` bytes; `left` of them remain.
struct BoundedStream<R> {
    inner: R,
    left: u64,
    limit: u64,
}

impl<R: Read> Read for BoundedStream<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.left = self
            .left
            .checked_sub(count as u64)
            .ok_or_else(|| ArchiveRefusal::TooMuch { limit: self.limit, what: "unpacked bytes" }.into_io())?;
        Ok(count)
    }
}

/// The tar stream in `input`, decompressed, with at most `limit` bytes.
pub(super) fn tar_stream<'a>(input: impl Read + 'a, limit: u64) -> Result<Box<dyn Read + 'a>, ArchiveRefusal> {
    let mut input = BufReader::new(input);
    let mut start = Vec::with_capacity(PEEK);
    input.by_ref().take(PEEK as u64).read_to_end(&mut start).map_err(ArchiveRefusal::read)?;
    let form = Form::of(&start);
    let complete = io::Cursor::new(start).chain(input);
    let unpacked: Box<dyn Read + 'a> = match form {
        Form::Tar => Box::new(complete),
        Form::Gzip => Box::new(MultiGzDecoder::new(complete)),
        Form::Xz => {
            let stream = Stream::new_stream_decoder(XZ_MEMORY, CONCATENATED)
                .map_err(|error| ArchiveRefusal::Damaged(error.to_string()))?;
            Box::new(XzDecoder::new_stream(complete, stream))
        }
        Form::Zstd => Box::new(ZstdFrames::new(complete)),
        Form::Bzip2 => {
            return Err(ArchiveRefusal::Unsupported {
                what: "a bzip2 archive",
                help: "pack it again with gzip, xz or zstd, or use another source",
            });
        }
        Form::Zip | Form::Ar | Form::Unknown => {
            return Err(ArchiveRefusal::Damaged("no tar archive inside".to_owned()));
        }
    };
    Ok(Box::new(BoundedStream { inner: unpacked, left: limit, limit }))
}
