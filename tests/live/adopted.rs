//! Adopted services keep all of their data and the settings that they report themselves, also after two more rollouts.

use crate::by_hand::{ByHand, Ensemble};
use crate::canary::redis;
use crate::lab::{Lab, alive, signal, until};
use crate::look;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::chown;
use std::process::Command;
use std::time::Duration;

/// Fetches the software; the hosts are those of [`HOSTS`].
const SOFTWARE: &str = r#"
cluster "{cluster}" { supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; SOFTWARE; }
hosts { "node[1-4]" address="{network}.[1-4]" transport="local"; }
roles { ROLE on="node1"; }
"#;

const HOSTS: &str = r#"
cluster "{cluster}" { USER; supervisor "supervisord"; }
versions { supervisord "4.3.0"; }
rollout { canary 1 soak="1s"; }
hosts { "node[1-4]" address="{network}.[1-4]" transport="local"; }
"#;

/// A lab whose cache has some software.
fn lab(name: &str, module: &str, version: &str) -> Lab {
    let text = SOFTWARE.replace("SOFTWARE", &format!("{module} \"{version}\"")).replace("ROLE", module);
    let lab = Lab::new(name, &text).with_usual_modules();
    lab.esplan(&["lock"]).expect(0);
    lab
}

/// Writes the file from the running processes, and locks it.
fn write_down(lab: &Lab, user: &str) -> String {
    for file in ["cluster.kdl", "cluster.lock"] {
        fs::remove_file(lab.controller.join(file)).expect("removed");
    }
    let user = if user.is_empty() { String::new() } else { format!("user \"{user}\";") };
    let hosts = HOSTS.replace("{network}", &lab.network).replace("{cluster}", &lab.cluster).replace("USER;", &user);
    fs::write(lab.controller.join("hosts.kdl"), hosts).expect("a file");
    lab.esplan(&["adopt", "hosts.kdl", "--out", "cluster.kdl"]).expect(0);
    let written = fs::read_to_string(lab.controller.join("cluster.kdl")).expect("a file");
    println!("{written}");
    // The file of an ensemble of one lists no members.
    let is_of_single_member = |todo: &str| todo.contains("server.1 is") && todo.ends_with("is left out");
    let is_of_log_folder = |todo: &str| todo.ends_with("to keep it, write log \"FOLDER\"");
    let mut todos = written.lines().filter(|line| line.contains("// TODO"));
    assert!(todos.all(|todo| is_of_single_member(todo) || is_of_log_folder(todo)), "{written}");
    lab.esplan(&["lock"]).expect(0);
    written
}

/// Adopts the running services, then restarts them twice. Calls `same` after each time.
fn adopt_and_roll(lab: &Lab, pids: &[u32], service: &str, same: impl FnMut()) {
    adopt_and_roll_all(lab, pids, service, &[], same);
}

/// The same for services with a single instance, which do not answer while it restarts.
fn adopt_and_roll_all(lab: &Lab, pids: &[u32], service: &str, waived: &[&str], mut same: impl FnMut()) {
    let plan = lab.esplan(&[&["--detailed-exitcode"], waived].concat()).expect(2).stdout;
    assert_eq!(plan.matches("restarts once: becomes managed by es_cluster").count(), pids.len(), "{plan}");
    lab.esapply(waived).expect(0);
    assert!(pids.iter().all(|pid| !alive(*pid)), "each was asked to end");
    same();
    for _ in 0..2 {
        lab.run("esapply", &[&["restart", service, "--yes"], waived].concat()).expect(0);
        same();
    }
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// `key=value` lines, without those that name another place now.
fn pairs(text: &str, without: &[&str]) -> BTreeMap<String, String> {
    let pairs = text.lines().filter_map(|line| line.trim().split_once('='));
    let pairs = pairs.filter(|(key, _)| !without.contains(key));
    pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

/// Three voters and an observer, each with its transactions on another disk than its snapshots.
#[test]
#[ignore = "two minutes"]
fn an_ensemble_with_an_observer_keeps_its_data_its_logs_and_its_settings() {
    const ENSEMBLE: Ensemble = Ensemble {
        voters: 3,
        observers: 1,
        more: "maxClientCnxns=77\ndataLogDir=log\nautopurge.snapRetainCount=4\nmaxSessionTimeout=50000\n",
    };
    let lab = lab("ensemble", "zookeeper", "3.4.13");
    let mut by_hand = ByHand::new(&lab, &["jdk-11.0.13", "zookeeper-3.4.13"]);
    let mut pids = Vec::new();
    for number in 1..=4 {
        pids.push(by_hand.zookeeper(&lab, number, &ENSEMBLE));
    }
    let modes = || {
        let mut modes: Vec<String> = (1..=4).filter_map(|host| look::zookeeper_mode(&lab.address(host))).collect();
        modes.sort();
        modes
    };
    until("a quorum", Duration::from_mins(2), || modes() == ["follower", "follower", "leader", "observer"]);
    by_hand.client(&lab.address(1), &["create", "/kept", "by-zookeeper"]);
    let settings = || -> Vec<BTreeMap<String, String>> {
        let conf = |host: u8| look::tcp(&lab.address(host), 2181, "conf\n").expect("an answer");
        // The data folder is a link to the earlier one.
        (1..=4).map(|host| pairs(&conf(host), &["dataDir", "dataLogDir"])).collect()
    };
    let before = settings();

    let written = write_down(&lab, "");
    assert!(written.contains("peer-type \"observer\"") && written.matches("data-log-dir").count() == 4, "{written}");

    // A hung member is replaced first, and this is no error.
    signal(pids[1], "STOP");
    let plan = lab.esplan(&[]);
    signal(pids[1], "CONT");
    assert!(plan.code != 7 && plan.text().contains("zookeeper@node2 does not answer"), "{}", plan.text());
    until("a quorum", Duration::from_mins(2), || modes() == ["follower", "follower", "leader", "observer"]);

    adopt_and_roll(&lab, &pids, "zookeeper", || {
        until("a quorum", Duration::from_mins(2), || modes() == ["follower", "follower", "leader", "observer"]);
        assert_eq!(settings(), before);
        for host in 1..=4 {
            let said = by_hand.client(&lab.address(host), &["get", "/kept"]);
            assert!(said.contains("by-zookeeper"), "{said}");
        }
    });
    let logs = fs::read_dir(by_hand.folder.join("zk1/log/version-2")).expect("a folder").flatten();
    assert!(logs.count() >= 2, "its log goes on where it was");
    let data = fs::read_dir(by_hand.folder.join("zk1/version-2")).expect("a folder").flatten();
    assert!(!data.into_iter().any(|file| file.file_name().to_string_lossy().starts_with("log.")));
}

/// Settings that a node reports only if they are in its file. These are their defaults.
const BY_DEFAULT: [(&str, &str); 5] = [
    ("bootstrap.memory_lock", "false"),
    ("cluster.routing.allocation.same_shard.host", "false"),
    ("node.data", "true"),
    ("node.ingest", "true"),
    ("node.master", "true"),
];

/// The settings that nodes report, without folders and details of how they were started.
fn node_settings(lab: &Lab) -> BTreeMap<String, BTreeMap<String, Value>> {
    let said = look::json(&lab.address(1), 9200, "/_nodes/settings?flat_settings=true");
    let nodes = said["nodes"].as_object().expect("nodes").values();
    let apart = |name: &str| ["path.", "pidfile", "client.type"].iter().any(|known| name.starts_with(known));
    let settings = |node: &Value| {
        let all = node["settings"].as_object().expect("settings").iter();
        let text = |value: &Value| Value::String(value.as_str().map_or_else(|| value.to_string(), str::to_owned));
        let by_default = BY_DEFAULT.map(|(name, value)| (name.to_owned(), Value::from(value)));
        let said = all.filter(|(name, _)| !apart(name)).map(|(name, value)| (name.clone(), text(value)));
        by_default.into_iter().chain(said).collect()
    };
    nodes.map(|node| (node["ip"].as_str().expect("an address").to_owned(), settings(node))).collect()
}

#[test]
#[ignore = "three minutes"]
fn a_search_cluster_keeps_its_documents_and_its_settings() {
    let lab = lab("search", "elasticsearch", "6.7.0");
    let mut by_hand = ByHand::new(&lab, &["jdk-11.0.13", "elasticsearch-6.7.0"]);
    let masters: Vec<String> = (1..=3).map(|host| format!("\"{}:9300\"", lab.address(host))).collect();
    let mut pids = Vec::new();
    for number in 1..=3 {
        let home = by_hand.folder.join(format!("es{number}"));
        fs::create_dir_all(home.join("config")).expect("a folder");
        let software = by_hand.folder.join("elasticsearch-6.7.0");
        fs::copy(software.join("config/log4j2.properties"), home.join("config/log4j2.properties")).expect("copied");
        fs::write(home.join("config/jvm.options"), "-Xms200m\n-Xmx200m\n-Djava.io.tmpdir=${ES_TMPDIR}\n")
            .expect("a file");
        let text = format!(
            "# by hand\ncluster.name: shop\nnode.name: es-{number}\nnode.attr.box_type: hot\npath.data: [\"{0}/data\", {0}/more]\n\
             path.logs: {0}/logs\nnetwork.host: {1}\nhttp.port: 9200\ntransport.tcp.port: 9300\n\
             discovery.zen.ping.unicast.hosts: [{2}]\ndiscovery.zen.minimum_master_nodes: 2\n\
             indices.memory.index_buffer_size: 20%\nthread_pool.write.queue_size: 300\n\
             cluster.routing.allocation.disk.threshold_enabled: false\n",
            home.display(),
            lab.address(number),
            masters.join(", ")
        );
        fs::write(home.join("config/elasticsearch.yml"), text).expect("a file");
        for folder in ["", "config", "data", "more", "logs", "tmp"] {
            let folder = home.join(folder);
            fs::create_dir_all(&folder).expect("a folder");
            chown(&folder, Some(NOBODY), Some(NOBODY)).expect("tests run as root");
        }
        // It does not run as root.
        let mut command = Command::new("setpriv");
        command.args(["--reuid", "nobody", "--regid", "nogroup", "--clear-groups"]);
        command.arg(software.join("bin/elasticsearch"));
        command.env("JAVA_HOME", by_hand.folder.join("jdk-11.0.13")).env("ES_PATH_CONF", home.join("config"));
        command.env("ES_TMPDIR", home.join("tmp"));
        pids.push(by_hand.start(&mut command, &home));
    }
    let nodes = || {
        let said = look::http("GET", &lab.address(1), 9200, "/_cluster/health?wait_for_status=green&timeout=2s", None);
        said.is_some_and(|(status, text)| status == 200 && text.contains("\"number_of_nodes\":3"))
    };
    until("three nodes", Duration::from_mins(4), nodes);
    let body = r#"{"settings": {"number_of_shards": 2, "number_of_replicas": 1}}"#;
    let made = look::http("PUT", &lab.address(1), 9200, "/orders", Some(body)).expect("an answer");
    assert_eq!(made.0, 200, "{}", made.1);
    for number in 0..50 {
        let (path, body) = (format!("/orders/_doc/{number}?refresh=true"), format!("{{\"number\": {number}}}"));
        let put = look::http("PUT", &lab.address(1), 9200, &path, Some(&body)).expect("an answer");
        assert_eq!(put.0, 201, "{}", put.1);
    }
    until("copies of all", Duration::from_mins(2), nodes);
    let before = node_settings(&lab);

    let written = write_down(&lab, "nobody");
    let home = by_hand.folder.join("es2").display().to_string();
    assert!(written.contains(&format!("data \"{home}/data\" \"{home}/more\"")), "{written}");
    adopt_and_roll(&lab, &pids, "elasticsearch", || {
        until("three nodes", Duration::from_mins(2), nodes);
        assert_eq!(look::json(&lab.address(2), 9200, "/orders/_count")["count"], 50);
        assert_eq!(node_settings(&lab), before);
    });
}

/// The user and the group `nobody`.
const NOBODY: u32 = 65534;

/// The settings that a server reports.
fn reported(lab: &Lab, host: u8) -> Vec<(String, String)> {
    let said = redis(lab, host, "CONFIG GET *").expect("an answer");
    let lines: Vec<&str> = said.lines().filter(|line| !line.starts_with(['*', '$', '+'])).collect();
    let pairs = lines.chunks(2).map(|pair| (pair[0].to_owned(), pair.get(1).copied().unwrap_or_default().to_owned()));
    let elsewhere = ["dir", "logfile", "pidfile", "dbfilename"];
    pairs.filter(|(name, _)| !elsewhere.contains(&name.as_str())).collect()
}

/// Needs `config { … }` to repeat a directive, and to give it several words.
#[test]
#[ignore = "half a minute"]
fn a_cache_keeps_all_of_its_snapshots_and_its_settings() {
    let lab = lab("snapshots", "redis", "6.2.14");
    let mut by_hand = ByHand::new(&lab, &["redis-6.2.14"]);
    let mut pids = Vec::new();
    for number in 1..=2 {
        let data = by_hand.folder.join(format!("cache{number}"));
        let more = "save 300 10\nsave 60 10000\nclient-output-buffer-limit pubsub 64mb 16mb 90\nmaxmemory 32mb\n";
        pids.push(by_hand.redis(&lab.address(number), 6379, &data, more));
    }
    until("both", Duration::from_mins(1), || {
        (1..=2).all(|host| redis(&lab, host, "PING").is_ok_and(|said| said.contains("+PONG")))
    });
    assert!(redis(&lab, 1, "SET kept by-redis").expect("an answer").contains("+OK"));
    let before: Vec<_> = (1..=2).map(|host| reported(&lab, host)).collect();
    assert!(before[0].contains(&("save".to_owned(), "900 1 300 10 60 10000".to_owned())), "{before:?}");

    write_down(&lab, "");
    adopt_and_roll(&lab, &pids, "redis", || {
        assert!(redis(&lab, 1, "GET kept").expect("an answer").contains("by-redis"));
        assert_eq!((1..=2).map(|host| reported(&lab, host)).collect::<Vec<_>>(), before);
    });
}

#[test]
#[ignore = "a minute"]
fn a_broker_keeps_its_messages_in_both_of_its_folders() {
    let lab = lab("broker", "kafka", "2.1.1");
    let text = fs::read_to_string(lab.controller.join("cluster.kdl")).expect("a file");
    // Its coordination service comes from the same package.
    lab.write(
        &text
            .replace("kafka \"2.1.1\"", "kafka \"2.1.1\"; zookeeper \"3.4.13\"")
            .replace("roles {", "roles { zookeeper on=\"node1\";"),
    );
    lab.esplan(&["lock"]).expect(0);
    let mut by_hand = ByHand::new(&lab, &["jdk-11.0.13", "zookeeper-3.4.13", "kafka-2.1.1"]);
    let ensemble = Ensemble { voters: 1, observers: 0, more: "" };
    let mut pids = vec![by_hand.zookeeper(&lab, 1, &ensemble)];
    until("a coordination service", Duration::from_mins(1), || look::zookeeper_mode(&lab.address(1)).is_some());
    pids.push(by_hand.kafka(&lab, 1));
    let messages = "one\ntwo\nthree\nfour\n";
    let at = format!("{}:9092", lab.address(1));
    until("a broker that takes messages", Duration::from_mins(2), || {
        let said =
            by_hand.kafka_tool("kafka.tools.ConsoleProducer", &["--broker-list", &at, "--topic", "orders"], messages);
        said.is_some()
    });
    let read = || {
        let words = [
            "--bootstrap-server",
            &at,
            "--topic",
            "orders",
            "--from-beginning",
            "--max-messages",
            "4",
            "--timeout-ms",
            "60000",
        ];
        let said = by_hand.kafka_tool("kafka.tools.ConsoleConsumer", &words, "").unwrap_or_default();
        let mut lines: Vec<String> = said.lines().map(str::to_owned).collect();
        lines.sort();
        lines
    };
    let before = read();
    assert_eq!(before, ["four", "one", "three", "two"]);
    let written = write_down(&lab, "");
    let data = by_hand.folder.join("kafka1").display().to_string();
    assert!(written.contains(&format!("data \"{data}/a\" \"{data}/b\"")), "{written}");
    let waived = ["--waive", "quorum-outage=one host", "--waive", "kafka.only-copy=one host"];
    adopt_and_roll_all(&lab, &pids, "kafka", &waived, || assert_eq!(read(), before));
}
