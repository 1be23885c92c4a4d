//! What vendors put into archives, and what a module takes of it.

use super::{ArchiveRefusal, BundleLayout, BundleLimits, EntryType, Tar, layout, listing, packed, plain, zip_of};
use crate::model::Digest;

fn with_layout(tar: Tar, layout: &BundleLayout) -> Result<Vec<u8>, ArchiveRefusal> {
    packed("a.tar", &tar.done(), layout, BundleLimits::default())
}

fn without(paths: &[&str], layout: BundleLayout) -> BundleLayout {
    BundleLayout { without: paths.iter().map(|path| (*path).to_owned()).collect(), ..layout }
}

/// Locks name the digests of bundles.
#[test]
fn a_bundle_has_the_bytes_that_earlier_releases_made() {
    let long = format!("top/{}/{}", "d".repeat(120), "f".repeat(150));
    let zipped = zip_of(&[
        (&long, 0o644, b"far"),
        ("top/bin/run", 0o755, b"#!/bin/sh\n"),
        ("top/bin-x", 0o644, b""),
        ("top/current", 0o120_777, b"bin/run"),
    ]);
    let bundle = packed("a.zip", &zipped, &layout("top", "lib"), BundleLimits::default()).expect("packed");
    assert_eq!(Digest::of(&bundle).to_string(), "d5e46f9a6b97bec46c2c85a4b21e204f1681b0230dc6d4466e4e619115e95f97");
}

#[test]
fn a_layout_from_an_earlier_cache_is_read() {
    let stored = r#"{"root":"top","into":"lib","as_it_is":false}"#;
    assert_eq!(serde_json::from_str::<BundleLayout>(stored).expect("read"), layout("top", "lib"));
}

#[test]
fn a_star_is_the_only_top_folder() {
    let top = || Tar::new().add("./", EntryType::Directory, 0o755, "", b"");
    let tree = || top().file("./jdk-21+11/bin/java", b"1").file("jdk-21+11/release", b"2");
    let by_name = with_layout(tree(), &layout("jdk-21+11", "jdk")).expect("packed");
    assert_eq!(with_layout(tree(), &layout("*", "jdk")).expect("packed"), by_name);

    let refusal = |tar| with_layout(tar, &layout("*", "")).expect_err("refused").to_string();
    assert_eq!(
        refusal(tree().file("other/x", b"")),
        "it does not have exactly one folder at its top, but: jdk-21+11, other\nhelp: correct `root` in the module"
    );
    assert!(refusal(top().file("readme", b"")).contains("one folder at its top, but: readme\n"));
    assert_eq!(refusal(top()), "it has no file");
}

#[test]
fn without_leaves_out_paths_below_the_root() {
    let tar = Tar::new()
        .file("top/jmods/a", b"1")
        .file("top/jmods.txt", b"2")
        .file("top/lib/src.zip", b"3")
        .file("top/lib/jmods", b"4")
        .link("top/lib/fonts", "../../fonts");
    let layout = without(&["jmods", "lib/src.zip", "lib/fonts", "absent"], layout("*", "jdk"));
    let bundle = with_layout(tar, &layout).expect("packed");
    assert_eq!(listing(&bundle), ["jdk/ 755", "jdk/jmods.txt 644 2", "jdk/lib/ 755", "jdk/lib/jmods 644 4"]);
}

#[test]
fn folders_that_an_archive_lacks_are_added() {
    let layout = BundleLayout { folders: vec!["lib".to_owned(), "plugins".to_owned()], ..layout("top", "") };
    let bundle = with_layout(Tar::new().file("top/lib/a", b"1"), &layout).expect("packed");
    assert_eq!(listing(&bundle), ["lib/ 755", "lib/a 644 1", "plugins/ 755"]);
}

#[test]
fn a_link_out_of_the_root_is_refused_with_a_way_out() {
    let tar = || Tar::new().file("lib/x", b"1").file("top/a", b"2");
    for tar in [tar().link("top/l", "../lib/x"), tar().hard_link("top/l", "lib/x")] {
        let refusal = with_layout(tar, &layout("top", "")).expect_err("refused").to_string();
        assert!(refusal.contains("lib/x") && refusal.contains("name it in `without`"), "{refusal}");
    }
}

#[test]
fn a_hard_link_becomes_a_copy() {
    let program = |tar: Tar, name| tar.add(name, EntryType::Regular, 0o755, "", b"program");
    let original = || program(Tar::new(), "top/bin/server").file("top/other", b"text");
    let linked = with_layout(original().hard_link("top/a/check", "./top/bin/server"), &layout("top", "x"));
    let copied = with_layout(program(original(), "top/a/check"), &layout("top", "x"));
    assert_eq!(linked.expect("packed"), copied.expect("packed"));
}

#[test]
fn names_may_differ_only_in_case() {
    let tar = Tar::new().file("Lib/a", b"1").file("lib/a", b"2").file("README", b"3").link("readme", "README").done();
    assert_eq!(
        listing(&plain("a.tar", &tar).expect("packed")),
        ["Lib/ 755", "Lib/a 644 1", "README 644 3", "lib/ 755", "lib/a 644 2", "readme 777 -> README"]
    );
}
