//! The modules of earlier releases, as operators have pinned or copied them. They come from the history of this repository.

use crate::modules::{Golden, expanded_with, modules, text};
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::{KnownModules, ModuleFolder, ModuleOrigin, ModuleSearchPath};
use es_cluster::desired::Platform;
use std::fs;
use std::process::Command;
use tempfile::TempDir;

const FIRST_RELEASE: &str = "91ecdca";
pub(crate) const SECOND_RELEASE: &str = "6d1ddb75";
pub(crate) const THIRD_RELEASE: &str = "0e9b5a0a";

/// The modules of a release, and its test of what they render.
pub(crate) fn release(commit: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let archive = folder.path().join("release.tar");
    let mut git = Command::new("git");
    git.arg("archive").arg("-o").arg(&archive).args([commit, "modules", "fixtures/rendered", "tests/it/modules.rs"]);
    let archived = git.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("git");
    assert!(
        archived.status.success(),
        "this copy of the repository lacks the commit {commit}: run `git fetch --unshallow`"
    );
    assert!(Command::new("tar").arg("-xf").arg(&archive).current_dir(folder.path()).status().expect("tar").success());
    folder
}

/// The platform of the release's own test, with a role of each module.
fn platform(release: &TempDir) -> Platform {
    let test = fs::read_to_string(release.path().join("tests/it/modules.rs")).expect("its test");
    let cluster =
        test.split_once("CLUSTER: &str = r#\"").and_then(|(_, rest)| rest.split_once("\"#;")).expect("a cluster").0;
    let modules = KnownModules::read(&DiskFiles, &release.path().join("modules").to_string_lossy());
    expanded_with(&modules, &Golden(cluster), "golden.kdl").unwrap_or_else(|mistakes| panic!("{mistakes}"))
}

/// Compares what the modules of a release render with what they rendered then. Returns the number of instances compared.
fn compare_rendered(commit: &str) -> usize {
    let release = release(commit);
    let mut compared = 0;
    for instance in platform(&release).declared.values().filter(|instance| instance.id.role.as_str() != "scheduler") {
        let golden = release.path().join(format!("fixtures/rendered/{}.snap", instance.id));
        let Ok(golden) = fs::read_to_string(golden) else { continue };
        let (_, rendered_then) = golden.split_once("\n---\n").expect("the head of a snapshot");
        assert_eq!(text(instance).trim_end(), rendered_then.trim_end(), "{}", instance.id);
        compared += 1;
    }
    compared
}

#[test]
fn modules_of_the_second_release_render_the_same_files() {
    assert_eq!(compare_rendered(SECOND_RELEASE), 16);
}

/// Modules of earlier releases load, and render what they rendered then.
#[test]
fn modules_of_the_third_release_render_the_same_files() {
    assert_eq!(compare_rendered(THIRD_RELEASE), 16);
}

/// The launcher is the tool's own, and has changed since. All other files are the module's.
#[test]
fn modules_of_the_first_release_render_the_same_files() {
    let release = release(FIRST_RELEASE);
    let mut compared = 0;
    for instance in platform(&release).declared.values() {
        let Ok(golden) = fs::read_to_string(release.path().join(format!("fixtures/rendered/{}.snap", instance.id)))
        else {
            continue;
        };
        for file in instance.files.iter().filter(|file| !["launch", "supervisor.conf"].contains(&file.path())) {
            assert!(golden.contains(file.content.trim_end()), "{} of {}:\n{}", file.path(), instance.id, file.content);
            compared += 1;
        }
    }
    assert!(compared > 25, "{compared}");
}

/// An operator adds a client to a platform whose other modules are pinned. These have no `exports`.
#[test]
fn a_new_client_reaches_a_pinned_service_over_tls() {
    let release = release(SECOND_RELEASE);
    fs::remove_file(release.path().join("modules/elastalert.kdl")).expect("removed");
    let folder = |path: String, origin| ModuleFolder { path, origin, required: true };
    let pinned = folder(release.path().join("modules").display().to_string(), ModuleOrigin::Pinned);
    let modules =
        KnownModules::read(&DiskFiles, ModuleSearchPath(vec![pinned, folder(modules(), ModuleOrigin::BuiltIn)]));
    let cluster = r#"
        cluster "mixed"
        versions { opensearch "2.19.4"; elastalert "2.19.0"; }
        hosts { node1 address="10.0.0.1"; }
        secret "word" "WORD" from="env"
        roles {
            opensearch on="node1" { certificate "golden.pem"; certificate-key "word"; ca "golden.pem"; user "ops"; password "word"; }
            elastalert on="node1" { rules "fixtures/effects/rules/"; search-user "ops"; search-password "word"; }
        }
    "#;
    let platform =
        expanded_with(&modules, &Golden(cluster), "golden.kdl").unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let client =
        platform.declared.values().find(|instance| instance.id.role.as_str() == "elastalert").expect("a client");
    let files = text(client);
    assert!(files.contains("use_ssl: true") && files.contains("a certificate"), "{files}");
}
