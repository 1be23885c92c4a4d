//! The hosts of each role of the reference platforms, and a check of each instance with its own client.

use crate::lab::{Lab, alive, until};
use crate::look;
use crate::reference::{java, software};
use crate::running::until_some;
use crate::search::spread;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::process::{Command, Stdio};
use std::time::Duration;

/// What two platforms have in other versions, or from another vendor.
struct Software {
    search: [&'static str; 2],
    /// The version that the nodes answer with, and their plugin with its version.
    search_version: &'static str,
    plugin: [&'static str; 2],
    web: &'static str,
    beats: &'static str,
    alerts: &'static str,
}

/// `fixtures/platform/cluster.kdl`.
const CURRENT: Software = Software {
    search: ["opensearch-hot", "opensearch-warm"],
    // Beats only send to a service that says so.
    search_version: "7.10.2",
    plugin: ["opensearch-job-scheduler", "2.19.4.0"],
    web: "opensearch-dashboards",
    beats: "7.12.1",
    alerts: "20261027",
};

/// `fixtures/platform/older.kdl`.
const OLDER: Software = Software {
    search: ["elasticsearch-hot", "elasticsearch-warm"],
    search_version: "6.7.0",
    plugin: ["stand-in", "6.7.0"],
    web: "kibana",
    beats: "6.7.0",
    alerts: "3.0.0-beta.0",
};

/// The hosts of each role, by their numbers.
#[derive(Clone)]
pub struct Places {
    roles: BTreeMap<&'static str, Vec<u8>>,
    software: &'static Software,
}

/// The hosts that both files have in common.
const COMMON: &[(&str, &[u8])] = &[
    ("kafka", &[1, 2, 3, 4]),
    ("redis", &[1, 2]),
    ("nginx", &[1, 2]),
    ("filebeat", &[1, 2, 3, 4]),
    ("sdc", &[3, 4]),
    ("metricbeat", &[1, 2, 3, 4]),
    ("heartbeat", &[4]),
    ("packetbeat", &[4]),
    ("elastalert", &[3]),
    ("elastalert-server", &[4]),
    (TOOL, &[2]),
];

/// The role without a process.
const TOOL: &str = "curator-logs";

/// Roles that may have only one instance.
const SINGLE: &[&str] = &["elastalert", "elastalert-server"];

impl Places {
    pub fn current() -> Self {
        Self::new(&CURRENT, "kafka-controller")
    }

    pub fn older() -> Self {
        Self::new(&OLDER, "zookeeper")
    }

    /// Those of [`crate::reference::small`].
    pub fn small() -> Self {
        let mut places = Self::older();
        for (role, hosts) in &mut places.roles {
            *hosts = match *role {
                "zookeeper" | "kafka" | "elasticsearch-hot" => vec![1, 2, 3],
                "elasticsearch-warm" => vec![2, 3],
                _ => vec![3],
            };
        }
        places
    }

    fn new(software: &'static Software, coordinator: &'static str) -> Self {
        let mut roles: BTreeMap<_, _> = COMMON.iter().map(|(role, hosts)| (*role, hosts.to_vec())).collect();
        roles.extend(software.search.map(|role| (role, vec![1, 2, 3, 4])));
        roles.insert(software.web, vec![1, 2]);
        roles.insert(coordinator, vec![1, 2, 3]);
        Self { roles, software }
    }

    /// The places with one more host that has every role. Single instances are on that host alone.
    pub fn with(mut self, host: u8) -> Self {
        for (role, hosts) in &mut self.roles {
            if SINGLE.contains(role) {
                hosts.clear();
            }
            hosts.push(host);
        }
        self
    }

    pub fn without(mut self, host: u8) -> Self {
        for hosts in self.roles.values_mut() {
            hosts.retain(|one| *one != host);
        }
        self
    }

    pub fn of(&self, role: &str) -> &[u8] {
        self.roles.get(role).unwrap_or_else(|| panic!("no role {role}"))
    }

    /// All hosts that have something.
    pub fn hosts(&self) -> BTreeSet<u8> {
        self.roles.values().flatten().copied().collect()
    }

    /// The roles that run on a host.
    pub fn running(&self, host: u8) -> BTreeSet<&'static str> {
        let own = self.roles.iter().filter(|(role, hosts)| **role != TOOL && hosts.contains(&host));
        own.map(|(role, _)| *role).collect()
    }

    /// The process of each instance, by its name.
    pub fn pids(&self, lab: &Lab) -> BTreeMap<String, u32> {
        let mut pids = BTreeMap::new();
        for host in self.hosts() {
            let node = format!("node{host}");
            for role in self.running(host) {
                pids.insert(format!("{role}@{node}"), lab.pid(role, &node));
            }
        }
        pids
    }
}

/// The output of a program, which must end with 0.
#[track_caller]
fn said(program: &str, words: &[&str]) -> String {
    let ran = Command::new(program).args(words).stdin(Stdio::null()).output().expect(program);
    assert!(ran.status.success(), "{program} {words:?}: {}", String::from_utf8_lossy(&ran.stderr));
    String::from_utf8_lossy(&ran.stdout).into_owned()
}

#[track_caller]
fn curl(lab: &Lab, host: u8, port: u16, path: &str) -> Value {
    let page = said("curl", &["-sf", "-m", "20", &format!("http://{}:{port}{path}", lab.address(host))]);
    serde_json::from_str(&page).unwrap_or_else(|_| panic!("not JSON: {page}"))
}

/// Checks every instance of every role.
pub fn every_service(lab: &Lab, places: &Places) {
    search(lab, places);
    if places.roles.contains_key("zookeeper") {
        zookeeper(lab, places);
        kafka(lab, places);
    } else {
        kafka_without_zookeeper(lab, places);
    }
    for &host in places.of("redis") {
        assert_eq!(said("redis-cli", &["-h", &lab.address(host), "ping"]).trim(), "PONG");
    }
    let green = |status: &Value| status["status"]["overall"]["state"] == "green";
    for &host in places.of("nginx") {
        let status = curl(lab, host, 8080, "/api/status");
        assert!(green(&status), "through the web server: {status}");
    }
    for &host in places.of(places.software.web) {
        let status = curl(lab, host, 5601, "/api/status");
        assert!(green(&status), "{status}");
        let plugins = status["status"]["statuses"].as_array().expect("statuses");
        let has_plugin = plugins.iter().any(|one| one["id"] == "plugin:elastalert-kibana-plugin@1.0.4");
        assert_eq!(has_plugin, places.software.web == "kibana", "{status}");
    }
    for &host in places.of("sdc") {
        until(&format!("the pipeline of node{host}"), Duration::from_mins(1), || {
            curl(lab, host, 18630, "/rest/v1/pipelines/status")["logs"]["status"] == "RUNNING"
        });
    }
    for &host in places.of("elastalert") {
        assert!(alive(lab.pid("elastalert", &format!("node{host}"))));
    }
    for &host in places.of("elastalert-server") {
        let about = curl(lab, host, 3030, "/");
        assert_eq!(about["version"], places.software.alerts, "{about}");
        assert_eq!(curl(lab, host, 3030, "/status")["status"], "READY");
        let rules = curl(lab, host, 3030, "/rules");
        assert_eq!(rules["rules"], serde_json::json!(["silence"]), "{rules}");
    }
    supervisors(lab, places);
    curator(lab, places);
}

fn search(lab: &Lab, places: &Places) {
    let first = lab.address(1);
    // The Beats have just started, and their first indices are still created.
    until("all copies of all indices, where they belong", Duration::from_mins(5), || {
        let health = look::json(&first, 9200, "/_cluster/health");
        health["status"] == "green" && health["relocating_shards"] == 0
    });
    let Software { search: roles, search_version, plugin: [plugin, plugin_version], .. } = places.software;
    let mut count = 0;
    for (role, port) in roles.iter().zip([9200, 9201]) {
        for &host in places.of(role) {
            let about = curl(lab, host, port, "/");
            assert_eq!(about["name"], format!("{role}@node{host}"), "{about}");
            assert_eq!(about["version"]["number"], *search_version, "{about}");
            count += 1;
        }
    }
    let health = look::json(&first, 9200, "/_cluster/health");
    assert_eq!(health["number_of_nodes"], count, "{health}");
    let plugins = look::json(&first, 9200, "/_cat/plugins?format=json&h=name,component,version");
    let plugins = plugins.as_array().expect("rows");
    assert!(plugins.iter().all(|row| row["component"] == *plugin && row["version"] == *plugin_version), "{plugins:?}");
    assert_eq!(plugins.len(), count, "each node has it: {plugins:?}");
    assert!(spread(lab, "") > 0, "no host has two copies of a shard, hot and warm");
}

/// Each member, asked by the client of its own package: it knows all brokers, and one member leads.
fn zookeeper(lab: &Lab, places: &Places) {
    let (members, brokers) = (places.of("zookeeper"), format!("{:?}", places.of("kafka")));
    for &host in members {
        let server = format!("{}:2181", lab.address(host));
        let words = ["-server", &server, "ls", "/kafka/brokers/ids"];
        let node = format!("node{host}");
        let ids = java(lab, &node, ("zookeeper", "lib"), "org.apache.zookeeper.ZooKeeperMain", &words);
        assert!(ids.contains(&brokers), "{brokers} in {ids}");
    }
    let modes: Vec<String> = members.iter().filter_map(|host| look::zookeeper_mode(&lab.address(*host))).collect();
    let leaders = modes.iter().filter(|mode| *mode == "leader").count();
    assert_eq!((modes.len(), leaders), (members.len(), 1), "{modes:?}");
}

/// Each broker, asked by the tools of its own package.
fn kafka(lab: &Lab, places: &Places) {
    let brokers: Vec<(u8, String)> =
        places.of("kafka").iter().map(|host| (*host, format!("{}:9092", lab.address(*host)))).collect();
    let servers: Vec<&str> = brokers.iter().map(|(_, address)| address.as_str()).collect();
    let words = ["--bootstrap-server", &servers.join(",")];
    let told = java(lab, "node1", ("kafka", "libs"), "kafka.admin.BrokerApiVersionsCommand", &words);
    for (host, address) in &brokers {
        // A broker that does not answer has an error there.
        assert!(told.contains(&format!("{address} (id: {host} rack: null) -> (")), "{address}: {told}");
    }
    let zookeeper = format!("{}:2181/kafka", lab.address(1));
    let words = ["--zookeeper", &zookeeper, "--describe", "--under-replicated-partitions"];
    let behind = java(lab, "node1", ("kafka", "libs"), "kafka.admin.TopicCommand", &words);
    assert!(!behind.contains("Partition:"), "{behind}");
}

/// The controllers and the brokers, asked by the tools of their own package.
fn kafka_without_zookeeper(lab: &Lab, places: &Places) {
    let servers: Vec<String> = places.of("kafka").iter().map(|host| format!("{}:9092", lab.address(*host))).collect();
    let servers = servers.join(",");
    let ask = |class: &str, words: &[&str]| {
        let all = [&["--bootstrap-server", &servers], words].concat();
        java(lab, "node1", ("kafka", "libs"), &format!("org.apache.kafka.tools.{class}"), &all)
    };
    let quorum = ask("MetadataQuorumCommand", &["describe", "--replication"]);
    let rows = |status: &str| quorum.lines().filter(|line| line.split_whitespace().any(|word| word == status)).count();
    let seen = (rows("Leader"), rows("Follower"), rows("Observer"));
    assert_eq!(seen, (1, places.of("kafka-controller").len() - 1, places.of("kafka").len()), "{quorum}");
    let behind = ask("TopicCommand", &["--describe", "--under-replicated-partitions"]);
    assert!(!behind.contains("Partition:"), "{behind}");
}

/// The supervisor of each host, asked by its own command: it has the instances of that host, and all of them run.
fn supervisors(lab: &Lab, places: &Places) {
    for host in places.hosts() {
        let node = format!("node{host}");
        let asked = Command::new("/usr/bin/python3")
            .args(["-m", "supervisor.supervisorctl", "-c"])
            .arg(lab.prefix(&node).join("conf/supervisord/supervisord.conf"))
            .arg("status")
            .env("PYTHONPATH", software(lab, &node, "supervisord"))
            .env("PYTHONDONTWRITEBYTECODE", "1")
            .stdin(Stdio::null())
            .output()
            .expect("supervisorctl");
        let told = String::from_utf8_lossy(&asked.stdout);
        let running = told.lines().filter_map(|line| {
            let mut words = line.split_whitespace();
            let name = words.next()?;
            (words.next() == Some("RUNNING")).then_some(name)
        });
        let running: BTreeSet<&str> = running.collect();
        assert_eq!(running, places.running(host), "{node}: {told}{}", String::from_utf8_lossy(&asked.stderr));
    }
}

/// The job on each host of the tool deletes old indices.
fn curator(lab: &Lab, places: &Places) {
    let (first, old, one) = (lab.address(1), "/logs-2020.01.01", r#"{"settings":{"number_of_shards":1}}"#);
    for host in places.of(TOOL) {
        assert_eq!(look::http("PUT", &first, 9200, old, Some(one)).expect("an answer").0, 200);
        let words = ["run", "delete", "--on", &format!("node{host}"), "--yes"];
        let done = lab.run("esapply", &words).expect(0).text();
        assert!(done.contains("logs-2020.01.01"), "{done}");
        assert_eq!(look::http("HEAD", &first, 9200, old, None).expect("an answer").0, 404);
    }
}

/// Each Beat answers, and its events arrive in an index or in its topic.
pub fn every_beat(lab: &Lab, places: &Places) {
    let version = places.software.beats;
    for (beat, port) in [("filebeat", 5066), ("metricbeat", 5067), ("heartbeat", 5068), ("packetbeat", 5069)] {
        for &host in places.of(beat) {
            let about = look::json(&lab.address(host), port, "/");
            assert_eq!((&about["beat"], &about["version"]), (&beat.into(), &version.into()), "{about}");
            // Packetbeat reports flows once a minute.
            until(&format!("events of {beat} on node{host}"), Duration::from_mins(2), || {
                look::json(&lab.address(host), port, "/stats")["libbeat"]["output"]["events"]["acked"].as_u64()
                    > Some(0)
            });
        }
        if beat != "filebeat" {
            until_some(lab, &format!("{beat}-{version}-*"));
        }
        let template = look::json(&lab.address(1), 9200, &format!("/_template/{beat}-{version}"));
        assert!(template[format!("{beat}-{version}")].is_object(), "the template of {beat} is loaded: {template}");
    }
}
