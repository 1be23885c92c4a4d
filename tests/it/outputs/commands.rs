//! The words of the command line, and errors before any host is contacted.

use super::log_platform::{CA, FILE, outline};
use crate::cli::{CLUSTER, folder, run};
use crate::saved::Sandbox;
use clap::CommandFactory as _;
use es_cluster::cli::args::{Esapply, Esplan};
use es_cluster::desired::{Description, DescriptionOrigin};
use es_cluster::inventory::{HostObservation, Observation};
use es_cluster::model::{Digest, Name};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;

#[test]
fn all_missing_secrets_are_named_at_once() {
    let folder = folder(FILE);
    fs::write(folder.path().join("ca.pem"), &CA.certificate).expect("written");
    fs::write(folder.path().join("cluster.lock"), include_str!("../../../cluster.lock")).expect("written");
    let did = run(folder.path(), "esplan", &[]);
    assert!(did.code == 1 && did.stderr.starts_with("error: 4 secrets have no value\n"), "{did:?}");
    for name in ["kafka-broker", "kafka-admin", "opensearch-es-cluster", "opensearch-admin"] {
        assert!(did.stderr.contains(&format!("secrets/{name}: no such file")), "{did:?}");
    }
    assert!(did.stderr.lines().count() <= 15 && did.stderr.ends_with("esplan manual lost-secrets\n"), "{did:?}");
}

#[test]
fn the_help_lists_each_command_once_under_a_task() {
    for (program, heading) in [(Esplan::command(), "\nSee how it is:\n"), (Esapply::command(), "\nGo back:\n")] {
        let help = run(folder(CLUSTER).path(), program.get_name(), &["--help"]).stdout;
        assert!(help.contains(heading) && help.contains("--report <FILE>") && help.contains("Exit codes"), "{help}");
        for name in program.get_subcommands().map(clap::Command::get_name) {
            assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "{name} in {help}");
        }
    }
}

#[test]
fn status_and_gates_take_a_target_in_both_spellings() {
    let sandbox = Sandbox::new();
    for words in [&["node1"][..], &["--only", "node1"]] {
        let did = sandbox.run("esplan", &[&["status"], words].concat());
        assert!(did.code == 4 && did.stdout.contains("\nsandbox (node1): not healthy"), "{did:?}");
    }
    for command in ["status", "gates"] {
        let did = sandbox.run("esplan", &[command, "node1", "qeue"]);
        assert!(did.code == 1 && did.stderr.contains("did you mean `queue`?"), "{did:?}");
    }
}

#[test]
fn esapply_writes_reports_and_keeps_its_saved_plan() {
    let sandbox = Sandbox::new();
    let read = |name: &str| fs::read_to_string(sandbox.path(name)).expect(name);
    let did = sandbox.run("esapply", &["--report", "plan.md", "--report", "run.xml", "--junit", "run"]);
    assert!(did.stderr.contains("no terminal to confirm on"), "{did:?}");
    assert!(
        read("plan.md").starts_with("### sandbox")
            && read("run.xml").contains("<testsuite")
            && read("run") == read("run.xml")
    );

    assert_eq!(sandbox.run("esplan", &["--out", "plan.json"]).code, 0);
    let saved = read("plan.json");
    let did = sandbox.run("esapply", &["plan.json", "--report", "./plan.json"]);
    assert!(
        did.code == 1 && did.stderr.contains("would replace the saved plan") && read("plan.json") == saved,
        "{did:?}"
    );
}

#[test]
fn a_value_that_has_become_a_secret_is_masked_in_the_edits() {
    let sandbox = Sandbox::with_a_secret();
    assert_eq!(sandbox.run("esplan", &["observe", "--out", "snapshot.json"]).code, 0);
    let read = |name: &str| fs::read_to_string(sandbox.path(name)).expect(name);
    let (value, mut snapshot) = (read("key.txt"), serde_json::from_str::<Value>(&read("snapshot.json")).expect("JSON"));
    let earlier = format!("{}\nold-password \"{}\"", read("cluster.kdl"), value.trim());
    snapshot["inventory"]["applied_files"] = json!(outline(&earlier));
    let observed: Observation<HostObservation> =
        serde_json::from_value(snapshot["inventory"]["hosts"]["node1"].take()).expect("a host");
    let Observation::Seen(mut host) = observed else { panic!("node1 was not seen") };
    let origin = DescriptionOrigin {
        file: "cluster.kdl".into(),
        modules: None,
        by: "ops".into(),
        from: "/".into(),
        commit: None,
    };
    let cluster = Name::new("sandbox").expect("a name");
    host.description = Some(Description::new(cluster, Digest::of(b""), origin, BTreeMap::new(), Vec::new()).record);
    snapshot["inventory"]["hosts"]["node1"] = json!(Observation::Seen(host));
    fs::write(sandbox.path("snapshot.json"), snapshot.to_string()).expect("written");
    let did = sandbox.run("esplan", &["--observed", "snapshot.json", "-v"]);
    assert!(did.stdout.contains("- old-password \"<secret key>\"") && !did.stdout.contains(value.trim()), "{did:?}");
}
