//! The stand-ins' own tests, which are in Python: `fixtures/stand-ins/tests`.

use es_cluster::diag::Sources;
use es_cluster::lock::Lock;
use es_cluster::model::Digest;
use std::fs;
use std::path::Path;
use std::process::Command;

/// The Python that programs of modules get on the hosts of tests.
pub(crate) const HOST_PYTHON: &str = "/usr/bin/python3";

#[test]
fn the_stand_ins_pass_their_own_tests() {
    run_python_tests(HOST_PYTHON, "fixtures/stand-ins/tests");
}

/// Runs the tests in a folder of this repository; there must be some.
pub(crate) fn run_python_tests(python: &str, folder: &str) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder);
    let ran = Command::new(python).args(["-B", "-m", "unittest", "discover", "-s", "."]).current_dir(folder).output();
    let ran = ran.expect("Python 3, which the prerequisites install");
    let told = String::from_utf8_lossy(&ran.stderr);
    assert!(ran.status.success(), "{told}");
    let none = told.lines().any(|line| line.starts_with("Ran 0 tests"));
    assert!(!none, "{told}");
}

/// `./converge` builds the stand-ins, and fails if `cluster.lock` has other bytes. After a change to a stand-in run `esplan
/// lock` in the same commit.
#[test]
fn the_lock_file_matches_the_built_stand_ins() {
    let repo = Path::new(env!("CARGO_MANIFEST_DIR"));
    let built = tempfile::tempdir().expect("a folder");
    let ran = Command::new(repo.join("fixtures/stand-ins/build")).arg(built.path()).output().expect("a shell");
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));

    let text = fs::read_to_string(repo.join("cluster.lock")).expect("the repo's lock");
    let (lock, found) = Lock::parse(&text, Sources::default().add("cluster.lock", text.clone()));
    let lock = lock.unwrap_or_else(|| panic!("{found:?}"));
    let mut compared = 0;
    // `./converge` locks the Collector anew.
    let stand_ins = lock.artifacts.iter().filter(|(key, _)| key.module.as_str() != "otelcol").map(|(_, locked)| locked);
    for locked in stand_ins.filter(|locked| locked.source.starts_with("file ")) {
        for file in &locked.files {
            let bytes = fs::read(built.path().join(&file.name)).expect("what is locked from a folder is built here");
            assert_eq!(Digest::of(&bytes), file.sha256, "{}: lock it anew with `esplan lock`", file.name);
            compared += 1;
        }
    }
    assert!(compared > 0, "the repo's platform has a stand-in");
}
