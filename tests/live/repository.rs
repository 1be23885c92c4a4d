//! A secured OpenSearch whose share goes away and returns, and the restore of an index that has expired.

use crate::flow_support::{log_folder, provide_collector};
use crate::lab::{Lab, Ran, until};
use crate::secured::ca;
use crate::secured_search::{CA, OPS, PATIENCE, SMALL, SearchClient, TLS, cluster, write_files};
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

const EXPIRED: &str = "lines-2020.01.31";
const SECURITY: &str = r#"plugin "opensearch-security" "2.19.4.0";"#;
const MODULES: &str = r#"plugin "ingest-common" "2.19.4-from-2.19.1"; plugin "lang-painless" "2.19.4-from-2.19.1"
    plugin "reindex" "2.19.4-from-2.19.1"; plugin "analysis-common" "2.19.4-from-2.19.1";"#;
const SHIPPER: &str = r#"shipper on="node1" {
    search-user "app"; search-password "app"; keep "2h"
    logs "app" files="/var/tmp/es_cluster/{cluster}/apps/node1/*.log"
}"#;
const FURTHER_NODE: &str = "/* further node */";

struct Platform {
    lab: Lab,
    client: SearchClient,
    /// The folder of the repository.
    share: PathBuf,
}

fn make_folder(path: &Path) {
    fs::create_dir(path).expect("a folder");
    fs::set_permissions(path, fs::Permissions::from_mode(0o777)).expect("for the nodes");
}

/// Each file and folder with the time of its last change, which also shows a file that was made and deleted again.
fn content(folder: &Path) -> String {
    let found = Command::new("find").arg(folder).args(["-printf", "%P %T@\n"]).output().expect("find");
    String::from_utf8(found.stdout).expect("names")
}

#[track_caller]
fn says(ran: Ran, code: i32, expected: &str) -> String {
    let text = ran.expect(code).text();
    println!("{text}");
    assert!(text.contains(expected), "no {expected:?}");
    text
}

impl Platform {
    fn start(name: &str, further_roles: &str) -> Self {
        let roles = format!(
            r#"opensearch on="node1" {{
                {SMALL} {TLS}
                repository "backups" folder="FOLDER" every="1d" keep="1d"
            }}
            {further_roles}"#
        );
        let mut lab = Lab::new(name, &cluster(CA, &roles).replace(SECURITY, &format!("{SECURITY} {MODULES}")));
        lab.is_brief = true;
        let share = lab.controller.with_file_name("backups");
        make_folder(&share);
        lab.edit("FOLDER", &share.display().to_string());
        write_files(&lab, &[("first", &ca("first"))]);
        provide_collector(&lab);
        log_folder(&lab, "node1");
        lab.esplan(&["lock"]).expect(0);
        lab.esapply(&[]).expect(0);
        lab.esplan(&["--detailed-exitcode"]).expect(0);
        Self { client: SearchClient::new(&lab, 1, Some(OPS)), lab, share }
    }

    fn run_job(&self, job: &str) -> Ran {
        self.lab.run("esapply", &["run", job, "--yes"])
    }

    fn restore(&self, arguments: &[&str]) -> Ran {
        self.lab.run("esapply", &[&["restore"], arguments].concat())
    }

    /// Takes a snapshot, and returns its name.
    fn back_up(&self) -> String {
        let output = says(self.run_job("backup"), 0, "took ");
        let name = output.split_whitespace().find(|word| word.starts_with("es_cluster-test-"));
        name.expect("a name").to_owned()
    }

    fn put(&self, path: &str, body: &Value) {
        let (status, answer) = self.client.send("PUT", path, Some(body));
        assert!((200..300).contains(&status), "{answer}");
    }

    fn since(&self) -> Value {
        self.client.send("GET", "/_snapshot/backups", None).1["backups"]["settings"]["es_cluster_since"].clone()
    }

    fn unmount(&self) {
        fs::rename(&self.share, self.share.with_file_name("away")).expect("the share");
        make_folder(&self.share);
    }

    fn mount(&self) {
        fs::remove_dir_all(&self.share).expect("the mount point");
        fs::rename(self.share.with_file_name("away"), &self.share).expect("the share");
    }

    /// A snapshot that others take without the share makes the service disable the repository.
    fn disable(&self) {
        assert_eq!(self.client.status("PUT", "/_snapshot/backups/by-hand?wait_for_completion=true"), 500);
        let listed = self.client.send("GET", "/_snapshot/backups/_all", None).1;
        assert!(listed.to_string().contains("has been disabled"), "{listed}");
    }

    fn await_job(&self, what: &str, has_ended: impl Fn(&str) -> bool) {
        until(what, PATIENCE, || {
            std::thread::park_timeout(Duration::from_secs(2));
            has_ended(&self.lab.esplan(&["jobs", "backup"]).stdout)
        });
    }
}

/// Runs the command that a restore has printed.
fn search_as_advised(platform: &Platform, output: &str) {
    let command = output.lines().find_map(|line| line.split_once("to search these lines: esplan ")).expect(output).1;
    says(platform.lab.esplan(&command.split(' ').collect::<Vec<_>>()), 0, "quetzal");
}

fn an_expired_index_is_restored_searched_and_kept(platform: &Platform) {
    let time = "2020-01-31T12:00:00Z";
    let line = json!({ "@timestamp": time, "arrived": time, "host": "node1", "source": "app", "message": "quetzal" });
    platform.put(&format!("/{EXPIRED}/_doc/1?pipeline=_none&refresh=true"), &line);
    let snapshot = platform.back_up();
    says(platform.run_job("expire"), 0, &format!("deleted {EXPIRED}"));

    let words = [EXPIRED, "--from", &snapshot];
    says(platform.restore(&[&words[..], &["--prefix", "old-"]].concat()), 0, "with --prefix lines-restored-");
    let copied = says(platform.restore(&[&words[..], &["--prefix", "lines-restored-"]].concat()), 0, "DELETE");
    search_as_advised(platform, &copied);
    assert_eq!(platform.client.status("DELETE", &format!("/lines-restored-{EXPIRED}")), 200);

    let restored = says(platform.restore(&words), 0, "serves 1 document");
    platform.run_job("expire").expect(0);
    search_as_advised(platform, &restored);
}

fn dashboards_are_restored_and_system_indices_are_protected(platform: &Platform) {
    platform.put("/.kibana_1", &json!({ "aliases": { ".kibana": {} } }));
    platform.put("/.kibana/_doc/saved?refresh=true", &json!({ "type": "dashboard" }));
    platform.put("/_index_template/events", &json!({ "index_patterns": ["events*"], "data_stream": {} }));
    platform.put("/events/_create/1", &json!({ "@timestamp": 1 }));
    let copy = json!({ "source": { "index": EXPIRED }, "dest": { "index": "copy" } });
    let task = platform.client.send("POST", "/_reindex?wait_for_completion=false", Some(&copy)).1;
    let result = format!("/_tasks/{}", task["task"].as_str().expect("a task"));
    until("the result of a task", PATIENCE, || platform.client.send("GET", &result, None).1["completed"] == true);
    assert_eq!(platform.client.status("DELETE", "/.tasks"), 403);
    let snapshot = platform.back_up();

    assert_eq!(platform.client.status("DELETE", "/.kibana/_doc/saved"), 200);
    says(platform.restore(&["*", "--from", &snapshot, "--prefix", "all-", "--dry-run"]), 0, "restore '.kibana*'");
    platform.restore(&[".kibana*", "events", "--from", &snapshot, "--replace"]).expect(0);
    assert_eq!(platform.client.status("GET", "/.kibana/_doc/saved"), 200);
    let of_stream = platform.client.send("GET", "/events/_settings", None).1;
    assert!(of_stream.to_string().contains("es_cluster_restored"), "{of_stream}");
    says(platform.restore(&[".tasks", "--from", &snapshot, "--replace"]), 1, "system_indices.enabled #false");
}

fn a_plan_enables_the_repository(platform: &Platform) {
    let (lab, since) = (&platform.lab, platform.since());
    platform.unmount();
    let empty = content(&platform.share);
    says(platform.run_job("backup"), 1, "es_cluster-mounted is missing on the elected master");
    says(platform.restore(&[]), 1, "mount the share");
    says(lab.esplan(&["status"]), 4, "no snapshot can be taken or restored");
    lab.esapply(&[]).expect(0);
    // A point of no return.
    lab.edit("keep \"2h\"", "keep \"1h\"");
    says(lab.esapply(&[]), 4, "es_cluster-mounted is missing on the elected master");
    assert_eq!(content(&platform.share), empty);
    platform.disable();
    platform.mount();
    says(lab.esapply(&[]), 0, "repository-state");
    assert_eq!(platform.client.status("GET", "/_snapshot/backups/_all"), 200);
    assert_eq!(platform.since(), since);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// The processes of the new host stay in the mount namespace of the run that starts them.
fn a_node_without_the_share_writes_nothing(platform: &Platform) {
    let lab = &platform.lab;
    let mount_point = platform.share.with_file_name("of-node2");
    make_folder(&mount_point);
    let empty = content(&mount_point);
    lab.edit(FURTHER_NODE, &format!(r#"opensearch "data" on="node2" {{ node-roles "data"; {SMALL} {TLS} }}"#));
    lab.esplan(&["lock"]).expect(0);
    let esapply = lab.command("esapply", &["--yes"]);
    let mut apart = Command::new("unshare");
    apart.args(["--mount", "sh", "-c", r#"mount --bind "$1" "$2" && exec "$3" --yes"#, "sh"]);
    apart.arg(&mount_point).arg(&platform.share).arg(esapply.get_program()).current_dir(&lab.controller);
    let applied = apart.envs(esapply.get_envs().filter_map(|(name, value)| Some((name, value?)))).output();
    let applied = format!("{:?}", applied.expect("unshare"));
    assert!(applied.contains("es_cluster-mounted is missing on opensearch-data@node2"), "{applied}");
    says(platform.run_job("backup"), 1, "is missing on opensearch-data@node2");
    assert_eq!(content(&mount_point), empty);

    let node = lab.pid("opensearch-data", "node2").to_string();
    let mounted = Command::new("nsenter").args(["--mount", "--target", &node, "umount"]).arg(&platform.share).status();
    assert!(mounted.expect("nsenter").success());
    lab.esapply(&[]).expect(0);
    platform.back_up();
}

fn the_scheduled_job_enables_the_repository(platform: &Platform) {
    let (lab, since) = (&platform.lab, platform.since());
    platform.unmount();
    platform.disable();
    let littered = content(&platform.share);
    lab.edit("every=\"1d\"", "every=\"10s\"");
    lab.esapply(&[]).expect(0);
    platform.await_job("a failed run", |runs| runs.contains("mount the share there"));
    assert_eq!(content(&platform.share), littered);
    platform.mount();
    platform.await_job("a whole snapshot", |runs| runs.contains("enabled the repository") && runs.contains("took "));
    assert_eq!(platform.since(), since);
    println!("{}", lab.esplan(&["jobs", "backup"]).stdout);
    lab.esplan(&["status"]).expect(0);
    lab.edit("every=\"10s\"", "every=\"1d\"");
    lab.esapply(&[]).expect(0);
}

fn a_share_that_was_emptied_on_purpose_begins_anew(platform: &Platform) {
    platform.unmount();
    let refusal = says(platform.run_job("backup"), 1, "run mkdir ");
    let marker = refusal.split_once("run mkdir ").and_then(|(_, rest)| rest.split_whitespace().next());
    fs::create_dir(marker.expect("a folder")).expect("the marker");
    let snapshot = platform.back_up();
    says(platform.restore(&["orders", "--from", &snapshot, "--as", "anew"]), 0, "anew serves 1 document");
}

#[test]
#[ignore = "five minutes"]
fn restores_hold_and_a_plan_heals() {
    let platform = Platform::start("restores", SHIPPER);
    an_expired_index_is_restored_searched_and_kept(&platform);
    dashboards_are_restored_and_system_indices_are_protected(&platform);
    a_plan_enables_the_repository(&platform);
}

#[test]
#[ignore = "five minutes"]
fn backups_heal_without_a_visit() {
    let platform = Platform::start("shares", FURTHER_NODE);
    platform.put("/orders/_doc/1?refresh=true", &json!({ "item": "quetzal" }));
    platform.back_up();
    the_scheduled_job_enables_the_repository(&platform);
    a_node_without_the_share_writes_nothing(&platform);
    a_share_that_was_emptied_on_purpose_begins_anew(&platform);
}
