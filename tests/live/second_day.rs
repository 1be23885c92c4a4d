//! What an operator does on the second day, with the commands of the manual and without a login on a host.

use crate::lab::{Lab, Ran};
use crate::machines::Machines;
use crate::shared;
use serde_json::Value;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

/// The first line of a page that begins like this.
#[track_caller]
fn line_of(page: &str, beginning: &str) -> String {
    let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs").join(page)).expect("a page");
    let line = text.lines().map(str::trim).find(|line| line.starts_with(beginning));
    line.unwrap_or_else(|| panic!("{page} has no `{beginning}`")).to_owned()
}

/// Types a line into the shell of an operator who has installed both programs.
fn typed(lab: &Lab, line: &str) -> Ran {
    let esplan = lab.command("esplan", &[]);
    let programs = Path::new(esplan.get_program()).parent().expect("a folder");
    let mut shell = Command::new("sh");
    shell.args(["-c", line]).current_dir(&lab.controller);
    shell.envs(esplan.get_envs().filter_map(|(name, value)| Some((name, value?))));
    shell.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").expect("PATH")));
    let began = Instant::now();
    let output = shell.output().expect("a shell");
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let ran = Ran { code: output.status.code().unwrap_or(-1), stdout, stderr, took: began.elapsed() };
    println!("$ {line}  -> {} in {:.1?}\n{}", ran.code, ran.took, ran.text());
    ran
}

/// Types a command of the manual, which must succeed. Returns its output.
#[track_caller]
fn follow(lab: &Lab, page: &str, beginning: &str) -> String {
    typed(lab, &line_of(page, beginning)).expect(0).stdout
}

/// A secured Kafka and OpenSearch with a repository on one host. Nothing runs yet.
fn declared() -> Lab {
    let lab = Lab::over_ssh("second-day", "cluster \"{cluster}\" {}", Machines::up(1, "root", false));
    let machines = lab.machines.as_ref().expect("machines");
    // In place of the shared folder that the manual asks to mount.
    machines.inside("node1", "mkdir -m 1777 -p /mnt/backups");
    fs::remove_file(lab.controller.join("cluster.kdl")).expect("the lab's file");
    let fetching = shared::fetching();
    typed(&lab, &line_of("first-platform.md", "esplan init").replace("node1,node2,node3", &lab.address(1))).expect(0);
    // What the lab needs: its key for SSH, and services that fit on one machine with a full disk.
    lab.edit("cluster \"controller\" {", &format!("cluster \"controller\" {{\n    {}", machines.ssh_node()));
    lab.edit("broker-password", "heap \"192m\"; offsets-partitions 3; broker-password");
    let small = "heap \"320m\"; config { cluster.routing.allocation.disk.threshold_enabled #false; }";
    let (login, repository) = ("password \"opensearch-es-cluster\"", line_of("backup.md", "repository "));
    lab.edit(login, &format!("{login}; {small}; {repository}"));
    typed(&lab, "esplan lock").expect(0);
    drop(fetching);
    lab
}

fn find_why_an_instance_does_not_start(lab: &Lab) {
    let mistake = "config { metric.reporters \"com.example.Missing\"; }; ";
    lab.edit("broker-password", &format!("{mistake}broker-password"));
    let report = typed(lab, "esapply --yes").expect(4).text();
    let cause = report.split("errors in its log:").nth(1).and_then(|rest| rest.split("its log ends with:").next());
    assert!(cause.is_some_and(|cause| cause.contains("com.example.Missing")));
    assert!(typed(lab, &line_of("status.md", "esplan status")).expect(4).stdout.contains("kafka@node1"));
    let errors = typed(lab, &line_of("logs-and-tools.md", "esplan logs redis@node1").replace("redis", "kafka"));
    assert!(errors.expect(0).stdout.contains("ClassNotFoundException"));
    lab.edit(mistake, "");
    typed(lab, "esapply --yes").expect(0);
    // As the manual says: that plan could not read the accounts and permissions, so the next run writes them.
    typed(lab, "esapply --yes").expect(0);
}

fn read_a_message(lab: &Lab) {
    follow(lab, "logs-and-tools.md", "esapply tool kafka topics --create");
    follow(lab, "logs-and-tools.md", "echo hello | esapply tool kafka console-producer");
    assert_eq!(follow(lab, "logs-and-tools.md", "esapply tool kafka console-consumer"), "hello\n");
}

fn find_a_consumer_that_lags(lab: &Lab) {
    // The consumer reads one message, and ends.
    let consume = line_of("logs-and-tools.md", "esapply tool kafka console-consumer");
    typed(lab, &format!("{consume} --group billing")).expect(0);
    typed(lab, &line_of("logs-and-tools.md", "echo hello |").replace("echo hello", "seq 5")).expect(0);
    assert!(follow(lab, "status.md", "esplan status").contains("group billing: lag 5 in orders, no members"));
    let described = follow(lab, "status.md", "esapply tool kafka consumer-groups");
    let lags = described.lines().filter_map(|line| line.split_whitespace().nth(5)?.parse::<u32>().ok());
    assert_eq!(lags.sum::<u32>(), 5, "Kafka's own tool agrees");
}

fn restore_a_deleted_index(lab: &Lab) {
    let documents = "{\"index\": {\"_index\": \"orders\"}}\n{\"item\": \"tea\"}\n".repeat(3);
    fs::write(lab.controller.join("documents.ndjson"), documents).expect("written");
    follow(lab, "logs-and-tools.md", "esapply tool opensearch request POST /_bulk");
    typed(lab, &line_of("backup.md", "esapply run backup").replace("run backup", "run backup --yes")).expect(0);
    typed(lab, "esapply tool opensearch request DELETE /orders").expect(0);

    let status: Value = serde_json::from_str(&follow(lab, "status.md", "esplan status --format")).expect("JSON");
    let snapshot = status["services"][1]["values"]["last-backup"]["snapshot"].as_str().expect("a backup");
    assert!(follow(lab, "backup.md", "esplan status").contains(&format!("last backup: {snapshot}")));
    assert!(follow(lab, "backup.md", "esapply restore").contains(snapshot));
    let restore = line_of("backup.md", "esapply restore orders").replace("es_cluster-logs-1767225600", snapshot);
    typed(lab, &restore).expect(0);
    assert!(typed(lab, "esapply tool opensearch request /orders/_count").expect(0).stdout.contains("\"count\":3"));
}

#[test]
#[ignore = "two Java services, and Kafka's tools"]
fn the_manual_is_enough_on_a_secured_platform_over_ssh() {
    let lab = declared();
    find_why_an_instance_does_not_start(&lab);
    read_a_message(&lab);
    find_a_consumer_that_lags(&lab);
    restore_a_deleted_index(&lab);
    typed(&lab, "esplan --detailed-exitcode").expect(0);
}
