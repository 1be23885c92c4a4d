//! Real Curator and a real Elasticsearch: jobs are shown, run, refused, locked and recorded.

use crate::lab::{Lab, until};
use crate::look::{http, json};
use std::fs;
use std::process::Command;
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; elasticsearch "6.7.0"; curator "5.6.0"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles {
    elasticsearch on="node1" { heap "160m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
    curator "logs" on="node2" { delete-after 7; }
}
"#;

fn today() -> String {
    let said = Command::new("date").args(["-u", "+%Y.%m.%d"]).output().expect("date");
    String::from_utf8(said.stdout).expect("text").trim().to_owned()
}

fn indices(lab: &Lab) -> Vec<String> {
    let rows = json(&lab.address(1), 9200, "/_cat/indices?format=json&h=index");
    let mut names: Vec<String> =
        rows.as_array().expect("rows").iter().map(|row| row["index"].as_str().expect("a name").to_owned()).collect();
    names.sort();
    names
}

fn create(lab: &Lab, index: &str) {
    let body = r#"{"settings":{"number_of_shards":1,"number_of_replicas":0}}"#;
    let answer = http("PUT", &lab.address(1), 9200, &format!("/{index}"), Some(body)).expect("an answer");
    assert_eq!(answer.0, 200, "{}", answer.1);
}

#[test]
#[ignore = "starts Elasticsearch; CI runs the jobs of `scheduler` and `story`"]
fn an_old_index_is_shown_and_deleted_by_a_job() {
    let lab = Lab::new("curator", CLUSTER);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let (old, new) = ("logs-2020.01.01".to_owned(), format!("logs-{}", today()));
    for index in [&old, &new, &"other-2020.01.01".to_owned()] {
        create(&lab, index);
    }
    let all = indices(&lab);
    let dry = lab.run("esapply", &["run", "delete", "--dry-run"]).expect(0);
    assert!(dry.stdout.contains(&format!("DRY-RUN: delete_indices: {old}")), "{}", dry.text());
    assert!(!dry.stdout.contains(&new) && indices(&lab) == all, "nothing was done");
    assert_eq!(lab.run("esapply", &["run", "delete"]).expect(1).stdout, "", "there is no terminal to confirm on");
    let hint = lab.run("esapply", &["run", "delte"]).expect(1).text();
    assert!(hint.contains("did you mean `delete`?"), "{hint}");
    let done = lab.run("esapply", &["run", "curator-logs/delete", "--yes"]).expect(0);
    assert!(done.stdout.contains(&old), "{}", done.text());
    assert_eq!(indices(&lab), [new, "other-2020.01.01".to_owned()]);
    let run = lab.prefix("node2").join("run");
    let left: Vec<_> = fs::read_dir(&run).expect("run").flatten().map(|entry| entry.file_name()).collect();
    assert!(!left.iter().any(|name| name.to_string_lossy().starts_with("job-")), "{left:?}");
    let told = lab.esplan(&["history"]).expect(0).text();
    assert!(told.contains("esapply -v run curator-logs/delete --yes"), "{told}");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    refused(&lab);
    // The newer version needs other Python packages.
    lab.edit("curator \"5.6.0\"", "curator \"5.8.4\"");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    create(&lab, &old);
    lab.run("esapply", &["run", "delete", "--yes"]).expect(0);
    assert!(!indices(&lab).contains(&old), "it is deleted");
}

/// The date of `days` ago; tomorrow is -1.
fn day(days: i64) -> String {
    let said =
        Command::new("date").args(["-u", "-d", &format!("{days} days ago"), "+%Y.%m.%d"]).output().expect("date");
    String::from_utf8(said.stdout).expect("text").trim().to_owned()
}

/// The names and states of all indices, and their number of shards.
fn states(lab: &Lab) -> Vec<(String, String, String)> {
    let rows = json(&lab.address(1), 9200, "/_cat/indices?format=json&h=index,status,pri");
    let text = |row: &serde_json::Value, key: &str| row[key].as_str().unwrap_or_default().to_owned();
    let rows = rows.as_array().expect("rows").clone();
    let mut all: Vec<_> = rows.iter().map(|row| (text(row, "index"), text(row, "status"), text(row, "pri"))).collect();
    all.sort();
    all
}

#[test]
#[ignore = "forty indices, each changed by every job: minutes"]
fn forty_days_of_indices_are_kept_as_declared() {
    let lab = Lab::new("ages", CLUSTER);
    let vault = lab.controller.with_file_name("vault");
    fs::create_dir_all(&vault).expect("a folder");
    fs::set_permissions(&vault, std::os::unix::fs::PermissionsExt::from_mode(0o777)).expect("mode");
    let kept = format!("logs-{}", day(35));
    lab.edit("threshold_enabled #false;", &format!("threshold_enabled #false; path.repo \"{}\";", vault.display()));
    let jobs = format!(
        "delete-after 38; warm-after 2; close-after 30; keep-open \"{kept}\"; snapshot-after 33; merge-after 36; shard-size \"2k\""
    );
    lab.edit("delete-after 7", &jobs);
    lab.edit("{ heap \"160m\";", "{ heap \"160m\"; attr box_type=\"warm\";");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    for age in 0..40 {
        create(&lab, &format!("logs-{}", day(age)));
    }
    let text = format!("{{\"message\":\"{}\"}}", "x".repeat(2000));
    let path = format!("/logs-{}/_doc?refresh=true", day(1));
    assert_eq!(http("POST", &lab.address(1), 9200, &path, Some(&text)).expect("an answer").0, 201);
    let place = format!("{{\"type\":\"fs\",\"settings\":{{\"location\":\"{}\"}}}}", vault.display());
    assert_eq!(http("PUT", &lab.address(1), 9200, "/_snapshot/backup", Some(&place)).expect("an answer").0, 200);
    assert_eq!(http("POST", &lab.address(1), 9200, &format!("/{kept}/_close"), None).expect("an answer").0, 200);

    for job in ["tomorrow", "warm", "open", "snapshot", "merge", "close", "delete"] {
        let before = states(&lab);
        let shown = lab.run("esapply", &["run", job, "--dry-run"]).expect(0).stdout;
        assert!(shown.contains("DRY-RUN") && states(&lab) == before, "{job}: {shown}");
        lab.run("esapply", &["run", job, "--yes"]).expect(0);
        let after = states(&lab);
        let again = lab.run("esapply", &["run", job, "--yes"]).expect(0).stdout;
        assert_eq!(states(&lab), after, "{job} again: {again}");
    }
    let all = states(&lab);
    assert_eq!(all.len(), 39, "one is new, and two were deleted");
    let of = |age: i64| all.iter().find(|(name, ..)| *name == format!("logs-{}", day(age))).expect("an index");
    assert_ne!(of(-1).2, "1", "yesterday's index was larger than a shard should be");
    for age in 0..38 {
        let state = if age >= 30 && age != 35 { "close" } else { "open" };
        assert_eq!(of(age).1, state, "{age} days");
    }
    let tier = json(&lab.address(1), 9200, "/logs-*/_settings/index.routing.allocation.require.box_type");
    assert_eq!(tier.as_object().expect("indices").len(), 28, "2 to 29 days, as the older ones are closed: {tier}");
    let saved = json(&lab.address(1), 9200, "/_snapshot/backup/_all");
    assert_eq!(saved["snapshots"].as_array().expect("snapshots").len(), 7, "33 to 39 days: {saved}");
}

/// No job runs while the service is unhealthy, or beside another run.
fn refused(lab: &Lab) {
    // A replica that fits on no node makes an index yellow; a primary shard that fits on no node makes it red.
    let body = r#"{"settings":{"number_of_shards":1,"index.routing.allocation.require.box":"none"}}"#;
    let path = "/red?wait_for_active_shards=0";
    assert_eq!(http("PUT", &lab.address(1), 9200, path, Some(body)).expect("an answer").0, 200);
    let held = lab.run("esapply", &["run", "delete", "--yes"]).expect(4).text();
    assert!(held.contains("elasticsearch is not healthy"), "{held}");
    assert_eq!(http("DELETE", &lab.address(1), 9200, "/red", None).expect("an answer").0, 200);
    let run = lab.prefix("node1").join("run");
    let mut holder = Command::new("flock").arg(run.join("lock")).args(["sleep", "60"]).spawn().expect("flock");
    until("the lock", Duration::from_secs(5), || {
        !Command::new("flock").arg("-n").arg(run.join("lock")).arg("true").status().expect("flock").success()
    });
    lab.run("esapply", &["run", "delete", "--yes"]).expect(6);
    let children = fs::read_to_string(format!("/proc/{0}/task/{0}/children", holder.id())).unwrap_or_default();
    for pid in children.split_whitespace().filter_map(|pid| pid.parse().ok()) {
        crate::lab::signal(pid, "KILL");
    }
    holder.wait().expect("it ends");
    lab.run("esapply", &["run", "delete", "--yes"]).expect(0);
}
