//! The processors and the glibc of bundles with made-up ELF files, and with a real one.

use crate::artifact::inspect::contents;
use crate::model::Processor;
use std::fs::{self, File};

const X86: u16 = 62;
const ARM: u16 = 183;
const POWER: u16 = 21;
const PROGRAM: u16 = 2;
const LIBRARY: u16 = 3;

/// An ELF file that needs these versions of one library; a `?` in front marks a weak one.
fn elf(kind: u16, machine: u16, versions: &[&str]) -> Vec<u8> {
    const ADDRESS: u64 = 0x40_0000;
    const DYNAMIC: u64 = 64 + 2 * 56;
    const VERSIONS: u64 = DYNAMIC + 3 * 16;
    let count = versions.len() as u64;
    let names = VERSIONS + 16 * (count + 1);
    let mut file = b"\x7fELF\x02\x01\x01".to_vec();
    file.resize(16, 0);
    let mut put = |fields: &[(u64, usize)]| {
        for (value, size) in fields {
            file.extend(&value.to_le_bytes()[..*size]);
        }
    };
    put(&[
        (kind.into(), 2),
        (machine.into(), 2),
        (1, 4),
        (0, 8),
        (64, 8),
        (0, 8),
        (0, 4),
        (64, 2),
        (56, 2),
        (2, 2),
        (0, 6),
    ]);
    for (kind, offset) in [(1, 0), (2, DYNAMIC)] {
        put(&[(kind, 8), (offset, 8), (ADDRESS + offset, 8), (0, 8), (4096, 8), (4096, 8), (0, 8)]);
    }
    put(&[(5, 8), (ADDRESS + names, 8), (0x6fff_fffe, 8), (ADDRESS + VERSIONS, 8), (0, 8), (0, 8)]);
    put(&[(1, 2), (count, 2), (0, 4), (if count == 0 { 0 } else { 16 }, 4), (0, 4)]);
    let mut strings = Vec::new();
    for (index, version) in versions.iter().enumerate() {
        let flags = if version.starts_with('?') { 2 } else { 0 };
        let next = if index + 1 == versions.len() { 0 } else { 16 };
        put(&[(0, 4), (flags, 2), (0, 2), (strings.len() as u64, 4), (next, 4)]);
        strings.extend(version.trim_start_matches('?').bytes().chain([0]));
    }
    [file, strings].concat()
}

fn large(mut file: Vec<u8>) -> Vec<u8> {
    file.resize(8192, 0);
    file
}

/// What is found in a bundle of these files, such as `x86_64 2.17, aarch64 -`. Files that end in `.debug` can't be executed.
fn found(files: &[(&str, Vec<u8>)]) -> String {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("bundle.tar");
    let mut bundle = tar::Builder::new(File::create(&path).expect("a file"));
    for (name, bytes) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(if name.contains(".debug") { 0o644 } else { 0o755 });
        bundle.append_data(&mut header, name, bytes.as_slice()).expect("appended");
    }
    bundle.finish().expect("finished");
    let programs = contents(&path, &[]).expect("a bundle").programs;
    let shown =
        programs.iter().map(|(processor, glibc)| format!("{processor} {}", glibc.as_ref().map_or("-", |v| v.as_str())));
    shown.collect::<Vec<_>>().join(", ")
}

#[test]
fn a_program_needs_the_newest_version_of_glibc_that_it_names() {
    let needing = |versions: &[&str]| found(&[("bin/server", elf(PROGRAM, ARM, versions))]);
    assert_eq!(needing(&["GLIBC_2.9", "GLIBC_2.28", "GLIBC_2.2.5"]), "aarch64 2.28");
    assert_eq!(needing(&["GLIBCXX_3.4.30", "GLIBC_PRIVATE", "?GLIBC_2.39", "GLIBC_2.17"]), "aarch64 2.17");
    assert_eq!(needing(&["GLIBC_ABI_DT_RELR", "GLIBC_2.34"]), "aarch64 2.36");
    assert_eq!(needing(&[]), "aarch64 -");
}

#[test]
fn optional_code_makes_no_processor_necessary() {
    let files = [
        ("bin/start", b"#!/bin/sh\n".to_vec()),
        ("bin/start.debug", elf(PROGRAM, X86, &[])),
        ("lib/speedups.so", elf(LIBRARY, X86, &["GLIBC_2.34"])),
        ("node_modules/browser/bin/browser", elf(PROGRAM, X86, &[])),
        ("x-pack/plugins/reports/browser", elf(PROGRAM, X86, &[])),
        ("bin/power", elf(PROGRAM, POWER, &[])),
    ];
    assert_eq!(found(&files), "");
}

#[test]
fn an_optional_program_for_arm_does_not_make_x86_software_fit() {
    let files = [
        ("node/bin/node", elf(PROGRAM, X86, &["GLIBC_2.28"])),
        ("node_modules/a/arm64/helper", elf(PROGRAM, ARM, &[])),
        ("node_modules/b/browser", large(elf(PROGRAM, X86, &["GLIBC_2.35"]))),
    ];
    assert_eq!(found(&files), "x86_64 2.28");
}

#[test]
fn the_largest_file_counts_and_a_small_helper_does_not() {
    let files = [
        ("bin/helper", elf(PROGRAM, X86, &["GLIBC_2.39"])),
        ("bin/launcher", elf(PROGRAM, X86, &["GLIBC_2.2.5"])),
        ("lib/machine.so", large(elf(LIBRARY, X86, &["GLIBC_2.17"]))),
    ];
    assert_eq!(found(&files), "x86_64 2.17");
}

#[test]
fn of_several_builds_the_least_demanding_one_counts() {
    let files = [
        ("node/arm/bin/node", elf(PROGRAM, ARM, &["GLIBC_2.28"])),
        ("node/default/bin/node", large(elf(PROGRAM, X86, &["GLIBC_2.28"]))),
        ("node/glibc-217/bin/node", elf(PROGRAM, X86, &["GLIBC_2.17"])),
    ];
    assert_eq!(found(&files), "x86_64 2.17, aarch64 2.28");
}

#[test]
fn a_damaged_file_is_read_no_further_than_its_end() {
    let whole = elf(PROGRAM, X86, &["GLIBC_2.17", "GLIBC_2.28"]);
    // The next file in the bundle must not complete one that is cut off.
    for end in 0..whole.len() {
        let (begin, rest) = whole.split_at(end);
        let found = found(&[("a", begin.to_vec()), ("b", rest.to_vec())]);
        assert!(end == 0 || ["", "x86_64 -", "x86_64 2.17"].contains(&found.as_str()), "{end}: {found}");
    }
    for start in (16..whole.len() - 8).step_by(2) {
        let mut damaged = whole.clone();
        damaged[start..start + 8].fill(0xff);
        let found = found(&[("a", damaged)]);
        assert!(["", "x86_64 -", "x86_64 2.17", "x86_64 2.28"].contains(&found.as_str()), "{start}: {found}");
    }
}

#[test]
fn the_shell_of_this_machine_is_a_program_for_its_processor() {
    let processor = Processor::named(std::env::consts::ARCH).expect("a supported processor");
    let found = found(&[("bin/sh", fs::read("/bin/sh").expect("a shell"))]);
    assert!(found.starts_with(&format!("{processor} 2.")), "{found}");
}
