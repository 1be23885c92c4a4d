//! Reads from an ELF file its processor and the glibc that it needs. The bytes are untrusted: each read has a limit, and
//! a file that makes no sense is no native code.
//!
//! Both supported processors use 64 bits, little-endian. The offsets are those of `Elf64_Ehdr`, `Elf64_Phdr`,
//! `Elf64_Dyn`, `Elf64_Verneed` and `Elf64_Vernaux` in `<elf.h>`. Like the loader, this reads segments and no sections.

use crate::model::{Processor, Version};
use std::fs::File;
use std::os::unix::fs::FileExt as _;

/// The magic number, 64 bits, little-endian.
const IDENTITY: &[u8] = b"\x7fELF\x02\x01";
const ELFOSABI_SYSV: u8 = 0;
const ELFOSABI_GNU: u8 = 3;
const ET_EXEC: u64 = 2;
const ET_DYN: u64 = 3;
const EM_X86_64: u64 = 62;
const EM_AARCH64: u64 = 183;
const PT_LOAD: u64 = 1;
const PT_DYNAMIC: u64 = 2;
const PT_INTERP: u64 = 3;
const DT_NULL: u64 = 0;
const DT_STRTAB: u64 = 5;
const DT_SONAME: u64 = 14;
const DT_FLAGS_1: u64 = 0x6fff_fffb;
const DT_VERNEED: u64 = 0x6fff_fffe;
const DF_1_PIE: u64 = 0x0800_0000;
const VER_FLG_WEAK: u64 = 2;

const HEADER_SIZE: usize = 64;
const SEGMENT_SIZE: usize = 56;
/// The size of a dynamic entry, and of both kinds of entries in the table of needed versions.
const ENTRY_SIZE: usize = 16;
/// Most entries that are read of one table. Real files have less than 200.
const MOST_ENTRIES: usize = 512;
/// Longest name of a version that is read.
const LONGEST_NAME: usize = 32;

/// A program or a shared library for Linux on a supported processor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NativeFile {
    pub(super) processor: Processor,
    pub(super) is_program: bool,
    /// The oldest glibc that loads it; `None` if it needs none.
    pub(super) glibc: Option<Version>,
}

/// The bytes of one file in an archive.
pub(super) struct FileRange<'a> {
    pub(super) archive: &'a File,
    pub(super) start: u64,
    pub(super) size: u64,
}

struct Segment {
    kind: u64,
    offset: u64,
    address: u64,
    size: u64,
}

/// The little-endian number in `size` bytes from `offset` on.
fn number(bytes: &[u8], offset: usize, size: usize) -> Option<u64> {
    let digits = bytes.get(offset..offset.checked_add(size)?)?;
    Some(digits.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

impl FileRange<'_> {
    /// `None` for anything but a program or a shared library for Linux on a supported processor.
    pub(super) fn native_file(&self) -> Option<NativeFile> {
        let header = self.read(0, HEADER_SIZE)?;
        if !header.starts_with(IDENTITY) || !matches!(header.get(7), Some(&(ELFOSABI_SYSV | ELFOSABI_GNU))) {
            return None;
        }
        let kind = number(&header, 16, 2).filter(|kind| matches!(*kind, ET_EXEC | ET_DYN))?;
        let processor = match number(&header, 18, 2)? {
            EM_X86_64 => Processor::X86_64,
            EM_AARCH64 => Processor::Aarch64,
            _ => return None,
        };
        let segments = self.segments(&header)?;
        let dynamic = self.dynamic_entries(&segments).unwrap_or_default();
        let value_of = |wanted: u64| dynamic.iter().find(|(tag, _)| *tag == wanted).map(|(_, value)| *value);
        // Older linkers do not mark a position-independent program. Some libraries name a loader too.
        let has_loader = segments.iter().any(|segment| segment.kind == PT_INTERP);
        let is_program = kind == ET_EXEC
            || value_of(DT_FLAGS_1).is_some_and(|flags| flags & DF_1_PIE != 0)
            || (has_loader && value_of(DT_SONAME).is_none());
        let offset_of = |tag: u64| file_offset(&segments, value_of(tag)?);
        let tables = offset_of(DT_VERNEED).zip(offset_of(DT_STRTAB));
        let glibc = tables.and_then(|(versions, names)| self.needed_glibc(versions, names));
        Some(NativeFile { processor, is_program, glibc })
    }

    /// At most `limit` bytes; fewer at the end of the file.
    fn read(&self, offset: u64, limit: usize) -> Option<Vec<u8>> {
        let rest = usize::try_from(self.size.checked_sub(offset)?).unwrap_or(usize::MAX);
        let mut bytes = vec![0; limit.min(rest)];
        self.archive.read_exact_at(&mut bytes, self.start.checked_add(offset)?).ok()?;
        Some(bytes)
    }

    fn segments(&self, header: &[u8]) -> Option<Vec<Segment>> {
        let count = usize::try_from(number(header, 56, 2)?).ok()?.min(MOST_ENTRIES);
        let table = self.read(number(header, 32, 8)?, count * SEGMENT_SIZE)?;
        let segment = |entry: &[u8]| {
            let (kind, size) = (number(entry, 0, 4)?, number(entry, 32, 8)?);
            Some(Segment { kind, offset: number(entry, 8, 8)?, address: number(entry, 16, 8)?, size })
        };
        table.chunks(SEGMENT_SIZE).map(segment).collect()
    }

    /// Tags with their values; `None` for a static program.
    fn dynamic_entries(&self, segments: &[Segment]) -> Option<Vec<(u64, u64)>> {
        let dynamic = segments.iter().find(|segment| segment.kind == PT_DYNAMIC)?;
        let table = self.read(dynamic.offset, MOST_ENTRIES * ENTRY_SIZE)?;
        let entries = table.chunks(ENTRY_SIZE).map_while(|entry| number(entry, 0, 8).zip(number(entry, 8, 8)));
        Some(entries.take_while(|(tag, _)| *tag != DT_NULL).collect())
    }

    /// The newest version of glibc in the table of needed versions: a chain of libraries, each with a chain of versions.
    fn needed_glibc(&self, versions: u64, names: u64) -> Option<Version> {
        let table = self.read(versions, MOST_ENTRIES * ENTRY_SIZE)?;
        let first_version = |library: usize| linked(&table, library, 8);
        let chain = |first: Option<usize>| std::iter::successors(first, |entry| linked(&table, *entry, 12));
        let needed = chain(Some(0)).flat_map(|library| chain(first_version(library))).take(MOST_ENTRIES);
        let required =
            needed.filter(|entry| number(&table, entry + 4, 2).is_some_and(|flags| flags & VER_FLG_WEAK == 0));
        let name = |entry: usize| self.read(names.checked_add(number(&table, entry + 8, 4)?)?, LONGEST_NAME);
        required.filter_map(name).filter_map(|name| glibc_version(&name)).max()
    }
}

/// The entry that a field of another one points to. The field has the distance, or 0 at the end of a chain.
fn linked(table: &[u8], entry: usize, field: usize) -> Option<usize> {
    let distance = usize::try_from(number(table, entry + field, 4)?).ok().filter(|distance| *distance > 0)?;
    entry.checked_add(distance).filter(|next| *next < table.len())
}

/// The place in the file of an address in memory.
fn file_offset(segments: &[Segment], address: u64) -> Option<u64> {
    segments.iter().filter(|segment| segment.kind == PT_LOAD).find_map(|segment| {
        let inside = address.checked_sub(segment.address).filter(|inside| *inside < segment.size)?;
        segment.offset.checked_add(inside)
    })
}

/// `GLIBC_2.34`, ended by a zero byte → 2.34.
fn glibc_version(name: &[u8]) -> Option<Version> {
    let name = std::ffi::CStr::from_bytes_until_nul(name).ok()?.to_str().ok()?;
    match name.strip_prefix("GLIBC_")? {
        // Packed relocations.
        "ABI_DT_RELR" => Version::parse("2.36").ok(),
        number => Version::parse(number).ok(),
    }
}
