//! `esplan adopt`: processes that were found on hosts become a file that validates, whatever text the hosts answer with.

use crate::cli::{folder, run};
use crate::modules::{Golden, SHIPPED, shipped_modules};
use es_cluster::adopt::{Adopted, ProcessesByHost, adopt};
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::Loaded;
use es_cluster::import::Validator;
use es_cluster::inventory::{FoundProcess, parse_seek};
use es_cluster::model::HostName;
use std::fs;
use std::net::IpAddr;

const HOSTS: &str = r#"// Written by somebody who knows the hosts.
cluster "logs" {
    user "svc"
    supervisor "systemd"
}

hosts {
    "node[1-4]" address="10.0.0.[1-4]"
}
"#;

fn load(file: &str) -> Loaded {
    let (loaded, found, _) = SHIPPED.load(&Golden(file), "golden.kdl");
    let found: Vec<String> = found.iter().map(|diag| format!("{} {}", diag.code, diag.message)).collect();
    loaded.unwrap_or_else(|| panic!("{found:#?}\n{file}"))
}

pub(crate) fn adopted(looked: &[(&str, Result<Vec<FoundProcess>, String>)]) -> Adopted {
    let loaded = load(&format!("{HOSTS}\nroles {{\n}}\n"));
    let looked: ProcessesByHost =
        looked.iter().map(|(host, found)| (HostName::new(host).expect("a name"), found.clone())).collect();
    let validator = Validator { modules: &SHIPPED, files: &DiskFiles, path: "cluster.kdl" };
    adopt(HOSTS, &loaded.cluster, &looked, &shipped_modules(), &validator)
}

/// A process as it is usually found.
pub(crate) fn found(module: &str, port: u16, config: &str, data: &str) -> FoundProcess {
    let address: IpAddr = "0.0.0.0".parse().expect("an address");
    FoundProcess {
        module: module.to_owned(),
        pid: 4711,
        user: "svc".to_owned(),
        exe: "/usr/lib/jvm/jdk8/jre/bin/java".to_owned(),
        cwd: "/".to_owned(),
        words: vec!["java".to_owned(), "-Xmx1g".to_owned()],
        listens: vec![(address, port)],
        config: Some((format!("/etc/{module}.conf"), Some(config.into()))),
        data: Some((data.to_owned(), true)),
        home: Some("JAVA_VERSION=\"1.8.0_202\"\nOS_NAME=\"Linux\"\n".to_owned()),
        ..FoundProcess::default()
    }
}

fn coordinator(number: u32, data: &str) -> FoundProcess {
    let config = format!(
        "# by hand\ntickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir={data}\nclientPort=2181\nserver.1=node1:2888:3888\n\
         autopurge.purgeInterval=24\n"
    );
    let mut found = found("zookeeper", 2181, &config, data);
    found.id = Some(format!("{number}\n"));
    found.opens = vec!["/opt/zk/zookeeper-3.4.13.jar".to_owned()];
    found
}

fn broker(id: u32, partitions: u32) -> FoundProcess {
    let config = format!(
        "broker.id={id}\nlisteners=PLAINTEXT://:9092\nlog.dirs=/data/kafka\nzookeeper.connect=node1:2181/logs\n\
         num.partitions={partitions}\nnum.io.threads=16\nssl.keystore.password=hunter2\n"
    );
    let mut found = found("kafka", 9092, &config, "/data/kafka");
    found.id = Some(format!("#Mon Jan 01\nversion=0\nbroker.id={id}\n"));
    found.opens = vec!["/opt/kafka/libs/kafka_2.11-2.1.1.jar".to_owned()];
    found
}

fn store(kind: &str, port: u16) -> FoundProcess {
    let config = format!(
        "cluster.name: logs\nnode.name: x-{kind}\nnode.master: true\nnode.attr.box_type: {kind}\npath.data: /data/es/{kind}\n\
         http.port: {port}\ntransport.tcp.port: {}\nindices.memory.index_buffer_size: 20%\n",
        port + 100
    );
    let mut found = found("elasticsearch", port, &config, &format!("/data/es/{kind}"));
    found.words = vec!["java".to_owned(), "-Xmx512m".to_owned(), "-Xmx2g".to_owned()];
    found.opens = vec!["/opt/es/lib/elasticsearch-6.7.0.jar".to_owned()];
    found
}

#[test]
fn found_processes_become_a_file_that_validates() {
    let mut cache = found("redis", 6380, "", "/var/lib/cache");
    (cache.config, cache.unit, cache.user) = (None, Some("cache-server.service".to_owned()), "cache".to_owned());
    cache.cwd = "/var/lib/cache".to_owned();
    cache.exe = "/opt/redis-6.2.14/bin/redis-server".to_owned();
    let looked = [
        (
            "node1",
            Ok(vec![coordinator(1, "/var/lib/zookeeper"), broker(1, 6), store("hot", 9200), store("warm", 9201)]),
        ),
        ("node2", Ok(vec![coordinator(2, "/var/lib/zookeeper"), broker(7, 12), store("hot", 9200)])),
        ("node3", Ok(vec![coordinator(3, "/srv/zookeeper"), cache])),
        ("node4", Err("no answer within 30 s\u{1b}[2J".to_owned())),
    ];
    let made = adopted(&looked);
    insta::assert_snapshot!("adopted", made.text);
    assert_eq!((made.instances, made.todo_count), (9, made.text.matches("// TODO").count()));
    load(&made.text);
    assert!(!made.text.contains("hunter2"), "a secret setting is not written down");
    let folder = folder(&made.text);
    let did = run(folder.path(), "esplan", &["validate"]);
    assert_eq!(did.code, 0, "{did:?}");
}

/// Text from hosts stays text, and never becomes a part of the file.
#[test]
fn text_from_a_host_stays_text() {
    let evil = "x\"\n} evil {\u{1b}[2J\u{202e}";
    let mut one = coordinator(1, "/var/lib/zookeeper");
    one.user = evil.to_owned();
    one.unit = Some(evil.to_owned());
    one.words.push(format!("-Xmx{evil}"));
    one.config = Some((
        evil.to_owned(),
        Some(format!("clientPort=2181{evil}\n{evil}={evil}\ntickTime=$(reboot)\ndataDir=/var/lib/zookeeper\n").into()),
    ));
    one.home = Some(format!("JAVA_VERSION=\"{evil}\"\n"));
    one.opens = vec![format!("/opt/zookeeper-{evil}"), "/opt/zookeeper-3.4.13.jar".to_owned()];
    let elsewhere = coordinator(2, &format!("/data/{evil}"));
    let mut several = found("kafka", 9092, "log.dirs=/data/a,/data/b\n", "/data/a");
    several.data = Some(("/data/a".to_owned(), false));
    let unknown = FoundProcess { module: evil.to_owned(), ..coordinator(4, "/x") };
    let made =
        adopted(&[("node1", Ok(vec![one])), ("node2", Ok(vec![elsewhere])), ("node3", Ok(vec![several, unknown]))]);
    assert_eq!(made.instances, 1, "data that can't be named, or does not exist, is left out:\n{}", made.text);
    for part in ["zookeeper on node2 is left out", "kafka on node3 is left out", "/data/a,/data/b"] {
        assert!(made.text.contains(part), "{part}:\n{}", made.text);
    }
    assert!(!made.text.contains(['\u{1b}', '\u{202e}']), "{}", made.text);
    assert!(made.text.lines().all(|line| !line.trim_start().starts_with("} evil")), "{}", made.text);
    // Only the version of Java is missing: no host told a readable one.
    load(&made.text.replace("zookeeper \"3.4.13\"", "zookeeper \"3.4.13\"\njdk \"11.0.13\""));
}

/// The file has what an operator would otherwise have to find out by hand: the other members, which of them have no vote,
/// the ids, and the folder of the log.
#[test]
fn an_ensemble_is_written_down_with_all_of_its_members() {
    let member = |id: u32, port: u16, more: &str| {
        let mut one = coordinator(id, "/var/lib/zookeeper");
        let list = "server.11=node1:2889:3888\nserver.12=node2.corp:2889:3888\nserver.13=10.0.0.3:2889:3888\n\
                    server.14=node4:2889:3888:observer\nserver.15=far:2889:3888\n";
        let text = format!("dataDir=/var/lib/zookeeper\nclientPort={port}\n{list}{more}");
        one.config = Some(("/etc/zoo.cfg".to_owned(), Some(text.into())));
        one.cwd = "/srv".to_owned();
        one
    };
    let looked = [
        ("node1", Ok(vec![member(11, 2181, "dataLogDir=/ssd/log\n")])),
        ("node2", Ok(vec![member(12, 2181, "dataLogDir = log\n")])),
        ("node3", Ok(vec![])),
        ("node4", Ok(vec![member(14, 2181, "peerType=observer\n")])),
    ];
    let made = adopted(&looked);
    let (_, roles) = made.text.split_once("roles {").expect("roles");
    insta::assert_snapshot!("ensemble", roles);
    for told in
        ["zookeeper on node3 does not run, but the others list it as member 13", "the member 15, on far, is on no host"]
    {
        assert!(made.text.contains(told), "{told}:\n{}", made.text);
    }
    load(&made.text);
}

#[test]
fn listeners_of_a_broker_are_adopted_with_their_protocols() {
    let with = |lines: &str| {
        let mut one = broker(1, 6);
        one.config =
            Some(("/etc/kafka.conf".to_owned(), Some(format!("broker.id=1\nlog.dirs=/data/kafka\n{lines}\n").into())));
        adopted(&[("node1", Ok(vec![one]))])
    };
    for (lines, declared) in [
        ("listeners=PLAINTEXT://:9092,SSL://:9093", "listener \"ssl\" port=9093 protocol=\"ssl\""),
        (
            "listeners:INTERNAL://:9092\ninter.broker.listener.name=INTERNAL",
            "listener \"internal\" port=9092 protocol=\"internal\"",
        ),
        ("listeners=PLAINTEXT://:9092, \\\n  SSL://:9093", "listener \"ssl\" port=9093 protocol=\"ssl\""),
        (
            "listeners=PLAINTEXT://:9092\nlistener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "listener \"plaintext\" port=9092 protocol=\"sasl-plaintext\"",
        ),
        ("listeners=SSL://:9092\nsecurity.inter.broker.protocol=SSL", "listener \"ssl\" port=9092 protocol=\"ssl\""),
        ("advertised.listeners=PLAINTEXT://logs.example.com:9092", "address=\"logs.example.com\""),
        ("listeners=PLAINTEXT://:9092\\n  adopt\";evil 1,X://:1", "listeners can't be read"),
    ] {
        let made = with(lines);
        assert!(made.instances == 1 && made.text.contains(declared), "{}", made.text);
        assert!(!made.text.contains("evil 1\n"), "{}", made.text);
    }
    for lines in ["", "listeners=PLAINTEXT://:9092", "listeners=plaintext://10.0.0.1:9092", "port=9092"] {
        let made = with(lines);
        assert!(made.instances == 1 && !made.text.contains(" protocol="), "{}", made.text);
    }
}

#[test]
fn incomplete_and_invalid_process_lists_are_refused() {
    let begin = "[observation 1]\n";
    let one = "[process zookeeper 42]\nexe /bin/java\nlistens 0100007F:0885\nconfig /etc/zoo.cfg\n[config]\n 61 0a\n";
    let complete = parse_seek(format!("{begin}{one}[end]\n").as_bytes()).expect("a complete answer");
    assert_eq!(complete[0].config, Some(("/etc/zoo.cfg".to_owned(), Some("a\n".into()))));
    assert_eq!(complete[0].listens, [("127.0.0.1".parse().expect("an address"), 2181)]);
    for bad in [
        format!("{begin}{one}"),
        format!("{one}[end]\n"),
        format!("{begin}[config]\n 61\n[end]\n"),
        format!("{begin}[process zookeeper x]\n[end]\n"),
        format!("{begin}[process zookeeper 1]\nwhat ever\n[end]\n"),
        format!("{begin}[process zookeeper 1]\nlistens 0100007F\n[end]\n"),
        format!("{begin}{one} zz\n[end]\n"),
        format!("{begin}{}[end]\n", one.repeat(300)),
    ] {
        assert!(parse_seek(bad.as_bytes()).is_err(), "{bad:.200}");
    }
}

#[test]
fn nothing_is_overwritten_and_a_file_without_hosts_says_so() {
    let folder = folder("");
    fs::write(folder.path().join("hosts.kdl"), "cluster \"empty\" {\n    supervisor \"systemd\"\n}\n").expect("a file");
    let did = run(folder.path(), "esplan", &["adopt", "hosts.kdl", "--out", "cluster.kdl"]);
    assert!(did.code == 1 && did.stderr.contains("exists already"), "{did:?}");
    let did = run(folder.path(), "esplan", &["adopt", "hosts.kdl"]);
    assert!(did.code == 1 && did.stderr.contains("declares no hosts"), "{did:?}");
    let did = run(folder.path(), "esplan", &["adopt", "nowhere.kdl"]);
    assert!(did.code == 1 && did.stderr.contains("nowhere.kdl"), "{did:?}");
}
