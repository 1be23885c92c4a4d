//! Real Prometheus with the exporters that need no Java, and the rules of all modules under `promtool`.

use crate::lab::{Lab, until};
use crate::look;
use crate::secured::ca;
use crate::secured_search::put;
use es_cluster::cases::made_up_lock;
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::KnownModules;
use es_cluster::desired::expand;
use es_cluster::model::Digest;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; prometheus "2.42.0"; redis "7.0.15"; nginx "1.22.1"; memcached "1.6.18"; }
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
versions { prometheus "2.42.0"; node-exporter "1.5.0"; }
hosts { node1 address="{network}.1"; }
roles { prometheus on="node1"; node-exporter external="{network}.1"; }
"#;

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
#[ignore = "unpacks seven programs"]
fn secured_services_are_collected_and_new_targets_need_no_restart() {
    let lab = Lab::new("metrics", CLUSTER);
    let authority = ca("internal");
    put(&lab, "ca.pem", &authority.pem());
    put(&lab, "ca.key", &authority.key().serialize_pem());
    put(&lab, "word", "a \"word\" of $mine");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    until_from(
        &lab,
        "up==1",
        &["memcached@node1", "nginx@node1", "node-exporter@node1", "prometheus@node1", "redis@node1"],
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
    assert!(status.contains("7 of 7 targets answer"), "{status}");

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

/// Unpacks the program from the software that `esplan lock` has fetched.
fn promtool(lab: &Lab) -> PathBuf {
    lab.esplan(&["lock"]).expect(0);
    let mut tar = Command::new("tar");
    tar.arg("-xf").arg(lab.bundle("prometheus-2.42.0")).args(["--wildcards", "*bin/promtool"]);
    assert!(tar.current_dir(&lab.controller).status().expect("tar").success());
    lab.controller.join("bin/promtool")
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
    the_rules_pass_their_cases(&lab, &promtool(&lab));
}
