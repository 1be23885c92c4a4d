//! The released programs have nothing that only tests need.

use std::process::Command;

#[test]
fn the_default_build_has_no_simulator_and_no_mutants() {
    let tree = ["tree", "--frozen", "--edges", "normal", "--depth", "0", "--format", "{f}"];
    let output =
        Command::new(env!("CARGO")).args(tree).current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("cargo");
    let features = String::from_utf8_lossy(&output.stdout);
    assert_eq!(features.trim(), "default,io", "{}", String::from_utf8_lossy(&output.stderr));
    let library = include_str!("../../src/lib.rs");
    assert!(library.contains("#[cfg(feature = \"sim\")]\npub mod sim;"), "src/sim is compiled without its feature");
}
