//! Real Prometheus and Alertmanager with the exporters that need no Java, and the rules of all modules under `promtool`.

use crate::lab::{Lab, signal, until};
use crate::look;
use crate::secured::ca;
use crate::secured_search::{PATIENCE, put};
use crate::webhook::Webhook;
use es_cluster::cases::made_up_lock;
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::KnownModules;
use es_cluster::desired::expand;
use es_cluster::model::Digest;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; prometheus "3.16.0"; redis "7.0.15"; nginx "1.22.1"; memcached "1.6.18"; }
rollout { canary 1 soak="0s"; batch 1; on-failure "rollback"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
secrets { secret "ca-key" "ca.key" from="file"; secret "word" "word" from="file"; }
ca "internal" certificate="ca.pem" key="ca-key"
roles {
    prometheus on="node1" { interval "2s"; }
    redis on="node1" { tls ca="internal"; password "word"; }
    nginx on="node1" { tls ca="internal"; }
    memcached on="node1"
}
"#;

const ONLY_PROMETHEUS: &str = r#"
cluster "{cluster}" { supervisor "systemd"; }
versions { prometheus "{version}"; node-exporter "1.5.0"; }
hosts { node1 address="{network}.1"; }
roles { prometheus on="node1"; node-exporter external="{network}.1"; }
"#;

/// The versions that Debian has.
const OLD_VERSIONS: &str = r#"prometheus "2.42.0"; alertmanager "0.25.0";"#;

/// The versions that [`provide_prometheus`] builds, for `versions`.
pub const CURRENT_VERSIONS: &str = r#"prometheus "3.16.0"; alertmanager "0.35.1";"#;

/// The alerts about the state of this machine are off.
const TWO_OF_EACH: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; {versions} }
rollout { canary 1 soak="0s"; batch 1; on-failure "rollback"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles {
    alertmanager on="node[1-2]" { webhook "test" url="{webhook}"; group-wait "1s"; group-interval "2s"; }
    prometheus on="node[1-2]" {
        interval "5s"; retention "2d"; retention-size "1g"
        alert "InstanceDown" for="20s"
        alert "DiskFull" off=#true; alert "DiskOutOfInodes" off=#true; alert "MemoryFull" off=#true
    }
}
"#;

/// Puts the current Prometheus and Alertmanager into `install/`. The first call on a machine builds them, which takes too
/// long for CI.
pub fn provide_prometheus(lab: &Lab) {
    let build = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/prometheus/build");
    let built = Command::new(build).arg(lab.controller.join("install")).stdout(Stdio::null()).status();
    assert!(built.expect("fixtures/prometheus/build").success());
}

/// The instances that have a sample in the answer to a query to the Prometheus of node1.
pub fn instances_with(lab: &Lab, query: &str) -> BTreeSet<String> {
    let answer = look::json(&lab.address(1), 9090, &format!("/api/v1/query?query={query}"));
    let samples = answer["data"]["result"].as_array().unwrap_or_else(|| panic!("{query}: {answer}"));
    samples.iter().filter_map(|sample| sample["metric"]["instance"].as_str()).map(str::to_owned).collect()
}

#[track_caller]
fn until_from(lab: &Lab, query: &str, instances: &[&str]) {
    until(query, Duration::from_mins(1), || instances_with(lab, query).iter().eq(instances));
}

#[test]
#[ignore = "builds Prometheus, and unpacks seven programs"]
fn secured_services_are_collected_and_new_targets_need_no_restart() {
    let lab = Lab::new("metrics", CLUSTER);
    provide_prometheus(&lab);
    let authority = ca("internal");
    put(&lab, "ca.pem", &authority.pem());
    put(&lab, "ca.key", &authority.key().serialize_pem());
    put(&lab, "word", "a \"word\" of $mine");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    until_from(
        &lab,
        "up==1",
        &[
            "instance-exporter@node1",
            "memcached@node1",
            "nginx@node1",
            "node-exporter@node1",
            "prometheus@node1",
            "redis@node1",
        ],
    );
    until_from(&lab, "nginx_up==1", &["nginx@node1"]);
    until_from(&lab, "redis_up==1", &["redis@node1"]);
    until_from(&lab, "es_cluster_process_resident_memory_bytes", &["memcached@node1"]);
    the_exporter_of_redis_reads_no_key(&lab);

    let prometheus = lab.pid("prometheus", "node1");
    lab.edit("redis on=\"node1\"", "redis on=\"node[1-2]\"");
    lab.esapply(&[]).expect(0);
    until_from(&lab, "redis_up==1", &["redis@node1", "redis@node2"]);
    until_from(&lab, "node_load1", &["node-exporter@node1", "node-exporter@node2"]);
    assert_eq!(lab.pid("prometheus", "node1"), prometheus, "it has not restarted");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let status = lab.esplan(&["status"]).expect(0).text();
    assert!(status.contains("9 of 9 targets answer"), "{status}");

    lab.run("esapply", &["stop", "memcached", "--yes"]).expect(0);
    until_from(&lab, "ALERTS{alertname='InstanceDown'}", &["memcached@node1"]);
}

/// The exporter reads the keys that a request names, if its account may.
fn the_exporter_of_redis_reads_no_key(lab: &Lab) {
    lab.run("esapply", &["tool", "redis", "cli", "SET", "pin", "4711"]).expect(0);
    let path = format!("/scrape?target=rediss://{}:6379&check-single-keys=db0=pin", lab.address(1));
    let (_, answer) = look::http("GET", &lab.address(1), 9121, &path, None).expect("an answer");
    assert!(answer.contains("\nredis_up 1") && !answer.contains("\nredis_key_value"), "{answer}");
}

#[test]
#[ignore = "builds Prometheus and Alertmanager, and waits for silences that last two minutes"]
fn after_an_upgrade_from_debians_versions_an_alert_is_sent_once() {
    let webhook = Webhook::start("127.0.0.1");
    let lab = Lab::new("current", &TWO_OF_EACH.replace("{versions}", OLD_VERSIONS).replace("{webhook}", &webhook.url));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    until_from(&lab, "node_time_seconds", &["node-exporter@node1", "node-exporter@node2"]);
    let old_samples = format!("node_time_seconds&time={}", prometheus(&lab, 1, "query?query=time()")["result"][0]);
    silence(&lab, "node-exporter@node2");

    upgrade(&lab);
    assert_eq!(instances_with(&lab, &old_samples).len(), 2, "the samples of the earlier version");
    until("the end of the run's silences", PATIENCE, || {
        let silences = alertmanager(&lab, 1, "silences");
        silences.as_array().expect("a list").iter().filter(|one| one["status"]["state"] == "active").count() == 1
    });
    assert_eq!(webhook.heard(), BTreeSet::new(), "the upgrade raises no alert");
    only_the_alert_without_a_silence_is_sent_and_only_once(&lab, &webhook);
    let id = amtool(&lab, &["silence", "query", "--quiet", "instance=node-exporter@node2"]);
    amtool(&lab, &["silence", "expire", id.trim()]);
    assert!(!amtool(&lab, &["silence", "query"]).contains("by hand"));
    errors_are_found_in_the_logs(&lab);
    webhook.end();
}

fn prometheus(lab: &Lab, host: u8, path: &str) -> Value {
    look::json(&lab.address(host), 9090, &format!("/api/v1/{path}"))["data"].take()
}

fn alertmanager(lab: &Lab, host: u8, path: &str) -> Value {
    look::json(&lab.address(host), 9193, &format!("/api/v2/{path}"))
}

fn silence(lab: &Lab, instance: &str) {
    amtool(lab, &["silence", "add", &format!("instance={instance}"), "--duration", "2h", "--comment", "by hand"]);
}

fn amtool(lab: &Lab, words: &[&str]) -> String {
    lab.run("esapply", &[&["tool", "alertmanager", "amtool"], words].concat()).expect(0).stdout
}

fn upgrade(lab: &Lab) {
    lab.edit(OLD_VERSIONS, CURRENT_VERSIONS);
    let without_vendor = lab.esplan(&["lock"]).expect(1).text();
    for way_out in ["write prometheus \"2.42.0\"", "write alertmanager \"0.25.0\""] {
        assert!(without_vendor.contains(way_out), "{without_vendor}");
    }
    provide_prometheus(lab);
    lab.esplan(&["lock"]).expect(0);
    let plan = lab.esplan(&[]).expect(0).text();
    assert!(plan.contains("POINT OF NO RETURN"), "{plan}");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    for host in [1, 2] {
        assert_eq!(alertmanager(lab, host, "status")["versionInfo"]["version"], "0.35.1");
        assert_eq!(prometheus(lab, host, "status/buildinfo")["version"], "3.16.0");
        assert_eq!(prometheus(lab, host, "status/runtimeinfo")["storageRetention"], "2d or 1GiB");
    }
}

/// The silence is from before the upgrade.
fn only_the_alert_without_a_silence_is_sent_and_only_once(lab: &Lab, webhook: &Webhook) {
    let frozen = ["node1", "node2"].map(|host| lab.pid("node-exporter", host));
    for pid in frozen {
        signal(pid, "STOP");
    }
    webhook.until_it_hears("node-exporter@node1 does not answer");
    for host in [1, 2] {
        until("the silenced alert", PATIENCE, || alertmanager(lab, host, "alerts?active=false") != json!([]));
        let earlier = looks_for_sent_alerts(lab, host);
        until("two more decisions to send", PATIENCE, || looks_for_sent_alerts(lab, host) >= earlier + 2);
    }
    let sent: Vec<String> = webhook.firing().iter().map(|alert| alert.labels["instance"].clone()).collect();
    assert_eq!(webhook.deliveries("InstanceDown"), 1, "{sent:?}");
    assert_eq!(sent, ["node-exporter@node1"]);
    let status = lab.esplan(&["status"]).text();
    assert!(status.contains("silenced: InstanceDown of node-exporter@node2\n"), "{status}");
    for pid in frozen {
        signal(pid, "CONT");
    }
}

/// How often an Alertmanager has looked up whether its cluster has sent a message. It does so before each one.
fn looks_for_sent_alerts(lab: &Lab, host: u8) -> u64 {
    let (_, metrics) = look::http("GET", &lab.address(host), 9193, "/metrics", None).expect("an answer");
    let count = metrics.lines().find_map(|line| line.strip_prefix("alertmanager_nflog_queries_total ")?.parse().ok());
    count.expect("a counter")
}

fn errors_are_found_in_the_logs(lab: &Lab) {
    for role in ["prometheus", "alertmanager"] {
        let file = lab.prefix("node1").join(format!("conf/{role}/current/{role}.yml"));
        fs::write(file, "misspelt: 1\n").expect("its configuration");
        signal(lab.pid(role, "node1"), "HUP");
        let errors = || lab.esplan(&["logs", &format!("{role}@node1"), "--errors", "--since", "5m"]).expect(0).stdout;
        until("the error", Duration::from_mins(1), || errors().contains("field misspelt not found"));
        assert!(!errors().contains("level=INFO"), "{}", errors());
    }
}

/// Locks a version of Prometheus, and unpacks its `promtool`, which is at `path` in the software.
fn promtool(lab: &Lab, version: &str, path: &str) -> PathBuf {
    lab.edit("{version}", version);
    lab.esplan(&["lock"]).expect(0);
    let mut tar = Command::new("tar");
    tar.arg("-xf").arg(lab.bundle(&format!("prometheus-{version}"))).args(["--wildcards", &format!("*{path}")]);
    assert!(tar.current_dir(&lab.controller).status().expect("tar").success());
    lab.controller.join(path)
}

/// The files that `esplan metrics` writes for `fixtures/alerts/cluster.kdl`, by name.
fn files_with_all_alerts(root: &Path) -> BTreeMap<String, String> {
    let modules = KnownModules::read(&DiskFiles, &root.join("modules").to_string_lossy());
    let (loaded, mistakes, _) = modules.load(&DiskFiles, &root.join("fixtures/alerts/cluster.kdl").to_string_lossy());
    let loaded = loaded.unwrap_or_else(|| panic!("{mistakes:?}"));
    let (platform, mistakes) = expand(&loaded, &made_up_lock(&loaded.cluster), Digest::of(b""), &[].into());
    platform.unwrap_or_else(|| panic!("{mistakes:?}")).metrics_files
}

/// The files `fixtures/alerts/*.yml`, by name.
fn files_of_cases(root: &Path) -> BTreeMap<String, String> {
    let paths = fs::read_dir(root.join("fixtures/alerts")).expect("a folder").flatten().map(|entry| entry.path());
    let name = |path: &Path| path.file_name().expect("a name").to_string_lossy().into_owned();
    paths
        .filter(|path| path.extension().is_some_and(|ending| ending == "yml"))
        .map(|path| (name(&path), fs::read_to_string(&path).expect("cases")))
        .collect()
}

fn the_rules_pass_their_cases(lab: &Lab, promtool: &Path) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let (files, cases) = (files_with_all_alerts(root), files_of_cases(root));
    for name in files["rules.yml"].lines().filter_map(|line| line.trim().strip_prefix("- alert: ")) {
        let label = format!("alertname=\"{}\"", name.trim_matches('"'));
        assert!(cases.values().any(|text| text.contains(&label)), "no case raises {name}");
    }
    for (name, text) in files.iter().chain(&cases) {
        put(lab, name, text);
    }
    let tests = cases.keys().map(|name| vec!["test", "rules", name.as_str()]);
    for arguments in [vec!["check", "config", "--lint-fatal", "scrape.yml"]].into_iter().chain(tests) {
        let ran = Command::new(promtool).args(&arguments).current_dir(&lab.controller).output().expect("promtool");
        let printed = [ran.stdout, ran.stderr].concat();
        assert!(ran.status.success(), "promtool {}: {}", arguments.join(" "), String::from_utf8_lossy(&printed));
    }
}

#[test]
fn the_rules_of_all_modules_pass_their_cases() {
    let lab = Lab::new("rules", ONLY_PROMETHEUS);
    the_rules_pass_their_cases(&lab, &promtool(&lab, "2.42.0", "bin/promtool"));
}

#[test]
#[ignore = "builds Prometheus"]
fn the_rules_pass_their_cases_in_the_current_version() {
    let lab = Lab::new("current-rules", ONLY_PROMETHEUS);
    provide_prometheus(&lab);
    the_rules_pass_their_cases(&lab, &promtool(&lab, "3.16.0", "promtool"));
}
