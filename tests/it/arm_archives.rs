//! `esplan lock` with the vendors' archives for ARM in `install/`. The archives are made up.

use crate::cli::{Did, folder};
use flate2::{Compression, write::GzEncoder};
use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

const CLUSTER: &str = r#"
cluster "arm" { supervisor "systemd"; }
versions { jdk "17.0.9"; opensearch "2.19.4"; }
hosts { "os-01" address="127.0.81.21"; }
roles { opensearch on="os-01"; }
"#;

const JDK: &str = "jdk-17.0.9-linux-aarch64.tar.gz";
const OPENSEARCH: &str = "opensearch-2.19.4-linux-arm64.tar.gz";

/// The ELF header of a program for ARM.
fn arm_program() -> Vec<u8> {
    let mut header = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x02\0\xb7\0".to_vec();
    header.resize(64, 0);
    header
}

fn write_archive(path: &Path, program: &str, bytes: &[u8]) {
    let mut archive = tar::Builder::new(GzEncoder::new(File::create(path).expect("a file"), Compression::fast()));
    let mut header = tar::Header::new_gnu();
    header.set_size(bytes.len() as u64);
    header.set_mode(0o755);
    archive.append_data(&mut header, program, bytes).expect("appended");
    archive.into_inner().and_then(GzEncoder::finish).expect("written");
}

fn with_archives(cluster: &str) -> TempDir {
    let folder = folder(cluster);
    let install = folder.path().join("install");
    fs::create_dir(&install).expect("a folder");
    write_archive(&install.join(JDK), "jdk-17.0.9/bin/java", &arm_program());
    write_archive(&install.join(OPENSEARCH), "opensearch-2.19.4/bin/opensearch", b"#!/bin/sh\n");
    folder
}

/// Locks from `install/` alone: the mirror is empty, and no client of a registry is in the path.
fn lock(folder: &Path) -> (Did, String) {
    let empty = folder.join("empty");
    fs::create_dir_all(&empty).expect("a folder");
    let output = Command::new(env!("CARGO_BIN_EXE_esplan"))
        .args(["lock", "--replace"])
        .current_dir(folder)
        .env_clear()
        .envs([("HOME", folder), ("PATH", &empty)])
        .env("ES_CLUSTER_MIRROR", format!("file://{}", empty.display()))
        .output()
        .expect("it runs");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let did =
        Did { code: output.status.code().unwrap_or(-1), stdout: text(&output.stdout), stderr: text(&output.stderr) };
    (did, fs::read_to_string(folder.join("cluster.lock")).unwrap_or_default())
}

#[test]
fn a_host_that_is_declared_as_arm_gets_the_arm_archives() {
    let folder = with_archives(&CLUSTER.replace(" address=", " processor=\"aarch64\" address="));
    let (did, lock) = lock(folder.path());
    assert_eq!(did.code, 0, "{did:?}");
    for archive in [JDK, OPENSEARCH] {
        assert!(lock.contains(&format!("processor=\"aarch64\" source=\"file {archive} ")), "{lock}");
    }
    assert_eq!((lock.matches("\nartifact ").count(), lock.matches("programs \"aarch64\"").count()), (2, 1), "{lock}");
}

#[test]
fn without_such_a_host_the_arm_archives_are_named_as_unused() {
    let folder = with_archives(CLUSTER);
    let (did, lock) = lock(folder.path());
    assert!(did.code == 1 && !lock.contains("aarch64") && !lock.contains("arm64"), "{did:?}\n{lock}");
    assert!(did.stderr.contains(&format!("nothing uses {JDK}, {OPENSEARCH} in ")), "{did:?}");
}
