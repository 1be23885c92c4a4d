//! `fixtures/lab/vendors`, which sets the tests up on a machine without a client of conda-forge.
#![cfg(target_arch = "x86_64")]

use crate::mirror::{DownloadingController, StandInMirror, archive, downloads_from};
use crate::tidy::rust_files;
use crate::vendor_sites::{built_in, checksum_file, list_temurin};
use es_cluster::model::{Module, ModuleName};
use std::path::Path;
use std::process::{Command, Output};
use std::sync::Arc;

/// What conda-forge gives the tests: module, version, ending of the checksum, top folder, and the maker's address.
const RELEASES: [[&str; 5]; 5] = [
    [
        "jdk",
        "11.0.30",
        ".sha256.txt",
        "jdk-11.0.30+7",
        "github.com/adoptium/temurin11-binaries/releases/download/jdk-11.0.30%2B7/\
        OpenJDK11U-jdk_x64_linux_hotspot_11.0.30_7.tar.gz",
    ],
    [
        "jdk",
        "17.0.9",
        ".sha256.txt",
        "jdk-17.0.9+9",
        "github.com/adoptium/temurin17-binaries/releases/download/jdk-17.0.9%2B9/\
        OpenJDK17U-jdk_x64_linux_hotspot_17.0.9_9.tar.gz",
    ],
    [
        "jdk",
        "21.0.10",
        ".sha256.txt",
        "jdk-21.0.10+7",
        "github.com/adoptium/temurin21-binaries/releases/download/jdk-21.0.10%2B7/\
        OpenJDK21U-jdk_x64_linux_hotspot_21.0.10_7.tar.gz",
    ],
    [
        "opensearch",
        "2.19.1",
        ".sha512",
        "opensearch-2.19.1",
        "artifacts.opensearch.org/releases/core/opensearch/2.19.1/opensearch-min-2.19.1-linux-x64.tar.gz",
    ],
    [
        "redis",
        "9.1.0+valkey",
        ".sha256",
        "valkey-9.1.0",
        "download.valkey.io/releases/valkey-9.1.0-jammy-x86_64.tar.gz",
    ],
];

fn stand_in_sites() -> StandInMirror {
    let sites = StandInMirror::start();
    for [module, version, checksum, top, path] in RELEASES {
        let content = archive(top, module);
        let (ending, text) = checksum_file(checksum, "name", &content);
        sites.file(&format!("{path}{ending}"), text);
        sites.file(path, content);
        list_temurin(&sites, version, path);
    }
    sites
}

/// Runs the set-up with Debian's programs alone.
fn set_up(sites: &StandInMirror, cache: &Path) -> Output {
    let programs = tempfile::tempdir().expect("a folder");
    for name in ["python3", "curl"] {
        std::os::unix::fs::symlink(Path::new("/usr/bin").join(name), programs.path().join(name)).expect("a link");
    }
    let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/lab/vendors"));
    command.env_clear().env("PATH", programs.path()).env("XDG_CACHE_HOME", cache);
    command.env("ES_CLUSTER_MIRROR", sites.address()).output().expect("it runs")
}

#[tokio::test]
async fn the_modules_lock_what_was_fetched_once_from_the_makers() {
    let (sites, cache) = (stand_in_sites(), tempfile::tempdir().expect("a folder"));
    let first = set_up(&sites, cache.path());
    assert!(first.status.success(), "{first:?}");
    let requests = sites.requests().len();
    assert_eq!(set_up(&sites, cache.path()).stdout, first.stdout);
    assert_eq!(sites.requests().len(), requests);

    let mirror = String::from_utf8(first.stdout).expect("an address");
    assert!(mirror.starts_with("file://"), "{mirror}");
    for [module, version, ..] in RELEASES {
        let controller = DownloadingController::new("system \"/bin/sh\"");
        controller.declare(&format!("tool \"{version}\""), "x86_64");
        let mut loaded = controller.load();
        let tool = Arc::<Module>::make_mut(&mut loaded.modules[&ModuleName::new("tool").unwrap()]);
        tool.artifact.clone_from(&built_in(module).artifact);
        let lock = controller.lock_with(&loaded, &downloads_from(mirror.trim_end()), None).await;
        let lock = lock.unwrap_or_else(|error| panic!("{module}: {error}"));
        assert_eq!(controller.name_in(&lock, lock.artifacts.keys().next().expect("one artifact")), module);
    }
}

#[test]
fn a_damaged_download_is_refused_and_the_next_run_fetches_it_again() {
    let (sites, cache) = (stand_in_sites(), tempfile::tempdir().expect("a folder"));
    let [module, _, _, top, path] = RELEASES[0];
    sites.file(path, "<html>Log in first</html>");
    let refused = set_up(&sites, cache.path());
    assert!(!refused.status.success() && refused.stdout.is_empty(), "{refused:?}");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("differs from its checksum"), "{refused:?}");

    sites.file(path, archive(top, module));
    assert!(set_up(&sites, cache.path()).status.success());
    assert_eq!(sites.offsets(path).len(), 2);
}

#[test]
fn the_set_up_has_each_java_that_a_live_test_declares() {
    const FROM_PYPI: [&str; 2] = ["11.0.9", "11.0.13"];
    // A test replaces it in an imported file.
    const NEVER_LOCKED: &str = "8.0.202";
    for (file, text) in rust_files("tests/live") {
        let text = text.replace('\\', "");
        for version in text.split("jdk \"").skip(1).filter_map(|rest| rest.split('"').next()) {
            let is_fetched = RELEASES.iter().any(|release| release[..2] == ["jdk", version]);
            let is_known = is_fetched || FROM_PYPI.contains(&version) || version == NEVER_LOCKED;
            assert!(is_known, "{file} declares Java {version}: add it to fixtures/lab/vendors and to RELEASES");
        }
    }
}
