//! Archives that are compressed with zstd, and conda packages, which contain one.

use super::{ArchiveRefusal, BundleLimits, Tar, deb, layout, listing, listing_names, packed, plain, zip_of};
use ruzstd::encoding::{CompressionLevel, compress_to_vec};

/// A frame to skip, with three bytes.
const SKIPPED: &[u8] = b"\x50\x2a\x4d\x18\x03\0\0\0abc";

fn zstd(bytes: &[u8]) -> Vec<u8> {
    compress_to_vec(bytes, CompressionLevel::Fastest)
}

#[test]
fn all_frames_are_read() {
    let tar = Tar::new().file("a", &[7; 3000]).file("b", b"text").done();
    let bundle = plain("a.tar", &tar).expect("packed");
    let (first, second) = tar.split_at(1000);
    let frames = [SKIPPED, &zstd(first), SKIPPED, &zstd(second)].concat();
    assert_eq!(plain("a.tar.zst", &frames).expect("several frames"), bundle);
    assert_eq!(plain("a.deb", &deb("data.tar.zst", &zstd(&tar))).expect("a package"), bundle);
}

#[test]
fn a_cut_stream_and_a_huge_window_are_refused() {
    let whole = zstd(&Tar::new().file("a", b"text").done());
    for cut in [&whole[..whole.len() - 1], &[&whole, &SKIPPED[..9]].concat()] {
        assert!(matches!(plain("a.tar.zst", cut), Err(ArchiveRefusal::Damaged(_))));
    }
    let window_of_2_gib = [0x28, 0xb5, 0x2f, 0xfd, 0, 21 << 3];
    let refusal = plain("a.tar.zst", &window_of_2_gib).expect_err("refused").to_string();
    assert!(refusal.contains("window of more than 128 MiB"), "{refusal}");
}

#[test]
fn a_conda_package_gives_its_files_without_its_metadata() {
    let info = zstd(&Tar::new().file("info/index.json", b"{}").done());
    let files = zstd(&Tar::new().link("bin/java", "../lib/jvm/java").file("lib/jvm/java", b"1").done());
    let members: [(&str, u32, &[u8]); 3] =
        [("metadata.json", 0o644, b"{}"), ("info-a-1-0.tar.zst", 0o644, &info), ("pkg-a-1-0.tar.zst", 0o644, &files)];
    let package = zip_of(&members);
    let bundle = packed("a-1-0.conda", &package, &layout("lib/jvm", ""), BundleLimits::default());
    assert_eq!(listing(&bundle.expect("packed")), ["java 644 1"]);
    let as_zip = plain("a.zip", &package).expect("packed");
    assert!(listing_names(&as_zip).eq(["info-a-1-0.tar.zst", "metadata.json", "pkg-a-1-0.tar.zst"]));
    let refusal = plain("a-1-0.conda", &zip_of(&members[..2])).expect_err("no files").to_string();
    assert!(refusal.contains("no pkg-*.tar.zst"), "{refusal}");
}
