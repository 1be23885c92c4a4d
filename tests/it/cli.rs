//! Both programs as a user types them, in a folder and an environment of their own. Only commands that need no host.

use crate::modules::modules;
use assert_cmd::Command;
use std::fs;
use std::path::Path;
use tempfile::TempDir;

pub const CLUSTER: &str = r#"
cluster "small"
versions { supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.4.13"; }
hosts { "node[1-3]" address="127.0.71.[1-3]" transport="local"; }
roles { zookeeper on="node[1-3]"; }
"#;

/// The result of a program.
#[derive(Debug)]
pub struct Did {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

pub fn folder(cluster: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    fs::write(folder.path().join("cluster.kdl"), cluster).expect("cluster.kdl");
    folder
}

pub fn run(folder: &Path, program: &str, args: &[&str]) -> Did {
    let path = match program {
        "esplan" => env!("CARGO_BIN_EXE_esplan"),
        _ => env!("CARGO_BIN_EXE_esapply"),
    };
    let modules = ["--modules", &modules()];
    // `validate` checks every module of that folder, and of the built-in ones only those in use.
    let modules = if args.first() == Some(&"validate") { &[] } else { &modules[..] };
    let output = Command::new(path)
        .args(args)
        .args(modules)
        .current_dir(folder)
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap_or_default())
        .env("HOME", folder)
        .env("ES_CLUSTER_MIRROR", crate::mirror::EMPTY)
        .output()
        .expect("it runs");
    Did {
        code: output.status.code().unwrap_or(-1),
        stdout: String::from_utf8_lossy(&output.stdout).replace(&folder.display().to_string(), "FOLDER"),
        stderr: String::from_utf8_lossy(&output.stderr).replace(&folder.display().to_string(), "FOLDER"),
    }
}

#[test]
fn a_valid_file_is_called_valid() {
    let did = run(folder(CLUSTER).path(), "esplan", &["validate", "--modules", &modules()]);
    assert_eq!(
        (did.code, did.stdout.as_str()),
        (0, "small: 3 hosts, 1 role, 3 instances, 3 modules: valid\n"),
        "{did:?}"
    );
}

#[test]
fn every_mistake_is_shown_with_its_place_and_the_exit_code_is_1() {
    let cluster = CLUSTER.replace("zookeeper on", "zookeper on").replace("versions", "version");
    let did = run(folder(&cluster).path(), "esplan", &["validate"]);
    assert_eq!(did.code, 1);
    assert!(did.stdout.is_empty(), "{did:?}");
    for part in ["cluster.kdl:", "zookeper", "did you mean", "version"] {
        assert!(did.stderr.contains(part), "{part}: {}", did.stderr);
    }
    assert!(!did.stderr.contains('\u{1b}'), "no colours without a terminal");
}

#[test]
fn validate_reports_the_refusals_of_modules_without_a_host_a_lock_or_a_secret() {
    let kafka = r#"
        secret "word" "NOT_SET" from="env"
        roles { kafka on="node[1-3]" { quorum "dynamic"; broker-password "word"; } }
    "#;
    let cluster = CLUSTER.replace("zookeeper \"3.4.13\"", "kafka \"3.3.2\"");
    let cluster = cluster
        .replace("roles { zookeeper on=\"node[1-3]\"; }", &kafka.replace("quorum", "metadata \"kraft\"; quorum"));
    let did = run(folder(&cluster).path(), "esplan", &["validate", "--format", "github"]);
    assert_eq!((did.code, did.stdout.lines().count()), (1, 1), "{did:?}");
    assert!(did.stdout.contains("the quorum of Kafka 3.3.2 is static") && did.stdout.contains("line=7"), "{did:?}");
    let did = run(folder(&cluster.replace("dynamic", "static")).path(), "esplan", &["validate"]);
    assert_eq!(did.code, 0, "{did:?}");
}

#[test]
fn validate_reports_every_named_refusal_that_needs_no_host_unless_it_is_waived() {
    let cluster = r#"
        cluster "small"
        versions { opensearch "2.19.4"; }
        hosts { node1 address="127.0.71.1" transport="local"; }
        roles { opensearch on="node1" { node-roles ""; disk-low "92%"; } }
    "#;
    let folder = folder(cluster);
    let did = run(folder.path(), "esplan", &["validate", "--format", "github"]);
    assert_eq!((did.code, did.stdout.lines().count()), (1, 2), "root depends on the login: {did:?}");
    assert!(did.stdout.contains("opensearch.manager") && did.stdout.contains("opensearch.watermarks"), "{did:?}");
    let waived = ["validate", "--waive=opensearch.manager=known", "--waive=opensearch.watermarks=known"];
    let did = run(folder.path(), "esplan", &waived);
    assert!(did.code == 0 && did.stderr.contains("warning: the watermarks are out of order"), "{did:?}");
}

#[test]
fn validate_reports_a_second_instance_of_a_service_that_may_run_only_once() {
    let cluster = r#"
        cluster "small"
        versions { elasticsearch "6.7.0"; elastalert-server "3.0.0-beta.0"; }
        hosts { "node[1-2]" address="127.0.71.[1-2]" transport="local"; }
        roles { elasticsearch on="node1"; elastalert-server on="node[1-2]" { rules "rules/"; } }
    "#;
    let folder = folder(cluster);
    fs::create_dir(folder.path().join("rules")).expect("a folder");
    let did = run(folder.path(), "esplan", &["validate"]);
    assert!(did.code == 1 && did.stderr.contains("elastalert-server may run only once"), "{did:?}");
}

#[test]
fn an_unlocked_version_is_reported_with_the_way_to_lock_it() {
    for program in ["esplan", "esapply"] {
        let did = run(folder(CLUSTER).path(), program, &[]);
        assert_eq!(did.code, 1, "{did:?}");
        assert!(did.stderr.contains("esplan lock"), "{}", did.stderr);
    }
}

#[test]
fn an_absent_file_is_an_error_that_names_it() {
    let folder = tempfile::tempdir().expect("a folder");
    let did = run(folder.path(), "esplan", &["-f", "elsewhere.kdl"]);
    assert_eq!(did.code, 1);
    assert!(did.stderr.contains("elsewhere.kdl"), "{}", did.stderr);
}

#[test]
fn wrong_usage_is_1_and_help_is_0() {
    let folder = folder(CLUSTER);
    assert_eq!(run(folder.path(), "esplan", &["--no-such-flag"]).code, 1);
    for program in ["esplan", "esapply"] {
        let did = run(folder.path(), program, &["--help"]);
        assert_eq!(did.code, 0);
        assert!(did.stdout.contains("Exit codes:"), "{}", did.stdout);
    }
}

#[test]
fn an_unknown_module_has_a_nearest_name() {
    let did = run(folder(CLUSTER).path(), "esplan", &["explain", "kafak"]);
    assert_eq!(did.code, 1);
    assert!(did.stderr.contains("kafka"), "{}", did.stderr);
    let did = run(folder(CLUSTER).path(), "esplan", &["explain", "kafka"]);
    assert_eq!(did.code, 0);
    assert!(did.stdout.contains("num-partitions"), "{}", did.stdout);
}

#[test]
fn findings_are_data_for_other_programs() {
    let json = |did: &Did| serde_json::from_str::<serde_json::Value>(&did.stdout).expect("JSON");
    let bad = CLUSTER.replace("zookeeper on", "zookeper on");
    for (cluster, code, found) in [(CLUSTER, 0, 0), (bad.as_str(), 1, 1)] {
        let folder = folder(cluster);
        let validate = |format: &str| {
            let did = run(folder.path(), "esplan", &["validate", "--format", format]);
            assert_eq!(did.code, code, "{did:?}");
            did
        };
        let did = validate("json");
        assert_eq!(json(&did)["valid"], code == 0, "{did:?}");
        let did = validate("sarif");
        let results = &json(&did)["runs"][0]["results"];
        assert_eq!(results.as_array().map(Vec::len), Some(found), "{did:?}");
        assert_eq!(did.stderr.contains("did you mean"), code == 1, "people read it, too: {did:?}");
        let did = validate("github");
        assert_eq!(did.stdout.starts_with("::error file=cluster.kdl,line=5,"), code == 1, "{did:?}");
    }
}

#[test]
fn events_end_with_the_outcome_even_when_nothing_was_begun() {
    let did = run(folder(CLUSTER).path(), "esapply", &["--yes", "--format", "json"]);
    assert_eq!(did.code, 1, "{did:?}");
    let last: serde_json::Value = serde_json::from_str(did.stdout.lines().last().expect("a line")).expect("JSON");
    assert_eq!((&last["event"], &last["exit_code"]), (&"ended".into(), &1.into()), "{did:?}");
    assert!(last["outcome"]["end"]["why"].as_str().is_some_and(|why| !why.is_empty()), "{did:?}");
}

#[test]
fn a_report_file_needs_a_known_extension() {
    let did = run(folder(CLUSTER).path(), "esplan", &["--report", "plan.doc"]);
    assert_eq!(did.code, 1);
    assert!(did.stderr.contains(".md (markdown)"), "{}", did.stderr);
}

#[test]
fn a_snapshot_is_not_applied() {
    let did = run(folder(CLUSTER).path(), "esapply", &["--observed", "snapshot.json"]);
    assert_eq!(did.code, 1);
    assert!(did.stderr.contains("snapshot"), "{}", did.stderr);
}
