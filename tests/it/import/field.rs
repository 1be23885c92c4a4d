//! Folders as real users have them, and what each must become.

use crate::modules::{Golden, SHIPPED, platform_of, shipped_modules};
use es_cluster::cli::files::DiskFiles;
use es_cluster::desired::{FilePlace, Instance};
use es_cluster::import::{ConfigFolder, Imported, Validator, import};

/// Archives of all services that can be imported.
const ARCHIVES: [&str; 10] = [
    "elasticsearch-6.7.0.tar.gz",
    "jdk-8u202-linux-x64.tar.gz",
    "kafka_2.11-2.1.1.tgz",
    "zookeeper-3.4.13.tar.gz",
    "redis-6.2.14-linux-x86_64.tar.gz",
    "kibana-6.7.0-linux-x86_64.tar.gz",
    "filebeat-6.7.0-linux-x86_64.tar.gz",
    "metricbeat-6.7.0-linux-x86_64.tar.gz",
    "heartbeat-6.7.0-linux-x86_64.tar.gz",
    "packetbeat-6.7.0-linux-x86_64.tar.gz",
];

/// Imports a folder with lists of hosts and files below `conf/`.
pub(crate) fn imported(lists: &[(&str, &str)], configs: &[(&str, &[u8])]) -> Imported {
    imported_with(&ARCHIVES, lists, configs)
}

/// The same with other archives.
pub(crate) fn imported_with(archives: &[&str], lists: &[(&str, &str)], configs: &[(&str, &[u8])]) -> Imported {
    let legacy = ConfigFolder {
        name: "golden".to_owned(),
        lists: lists.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect(),
        configs: configs.iter().map(|(path, text)| ((*path).to_owned(), text.to_vec())).collect(),
        archives: archives.iter().map(|name| (*name).to_owned()).collect(),
        unread: Vec::new(),
        ..ConfigFolder::default()
    };
    import(&legacy, &shipped_modules(), &Validator { modules: &SHIPPED, files: &DiskFiles, path: "golden.kdl" })
}

/// The instances of an imported file. Fails if `validate` or the plan refuses the file.
pub(crate) fn instances(text: &str) -> Vec<Instance> {
    let platform = platform_of(&Golden(text), "golden.kdl");
    assert!(platform.file_conflicts.conflicts.is_empty(), "{:?}\n{text}", platform.file_conflicts);
    platform.declared.into_values().collect()
}

pub(crate) fn rendered(instance: &Instance, name: &str) -> String {
    let file = instance.files.iter().find(|file| file.place == FilePlace::Generation(name.to_owned()));
    file.unwrap_or_else(|| panic!("{name} of {}", instance.id)).content.to_string()
}

fn one(list: &str, path: &str, text: &str) -> (String, String) {
    // A search service needs a node that can be elected. Its instance is the last one.
    let lists = [(list, "node1\n"), ("elasticsearch_master", if list == "redis" { "" } else { "node2\n" })];
    let imported = imported(&lists, &[(path, text.as_bytes())]);
    let file = path.rsplit('/').next().expect("a name");
    let instances = instances(&imported.text);
    let instance = instances.first().unwrap_or_else(|| panic!("no instance:\n{}", imported.text));
    (rendered(instance, file), imported.text)
}

#[track_caller]
fn has_lines(text: &str, lines: &[&str]) {
    for line in lines {
        assert!(text.lines().any(|one| one == *line), "no line `{line}` in\n{text}");
    }
}

#[test]
fn a_repeated_directive_keeps_all_its_lines_and_words() {
    let text = "port 6379\nsave 900 1\nsave 300 10\nsave 60 10000\nmaxmemory 64m\nslaveof 10.0.0.9 6379\n\
                client-output-buffer-limit normal 0 0 0\nclient-output-buffer-limit pubsub 32mb 8mb 60\n";
    let (file, _) = one("redis", "redis/redis.conf", text);
    has_lines(&file, &["save 900 1", "save 300 10", "save 60 10000", "slaveof 10.0.0.9 6379", "maxmemory 64000000"]);
    has_lines(&file, &["client-output-buffer-limit normal 0 0 0", "client-output-buffer-limit pubsub 32mb 8mb 60"]);
}

#[test]
fn truth_values_and_lists_are_those_that_the_service_reads() {
    let text = "node.master: True\nnode.data: TRUE\nnode.ingest: False\nreindex.remote.whitelist: [\"old1:9200\", \"old2:9200\"]\n\
                http.cors.allow-headers: \"X-Requested-With, #1\"\n\"http.cors.enabled\": true\n";
    let (file, kdl) = one("elasticsearch_hot", "elasticsearch/elasticsearch.yml", text);
    has_lines(&file, &["node.master: true", "node.data: true", "node.ingest: false", "http.cors.enabled: true"]);
    has_lines(&file, &["reindex.remote.whitelist: [\"old1:9200\",\"old2:9200\"]"]);
    has_lines(&file, &["http.cors.allow-headers: \"X-Requested-With, #1\""]);
    assert!(["node.roles", "reindex", "cors"].iter().all(|key| !kdl.contains(&format!("yml: {key}"))), "{kdl}");
}

#[test]
fn a_setting_with_a_parameter_becomes_that_parameter() {
    let text = "node.roles: [ master, data ]\ntransport.port: 9305\n";
    let (file, kdl) = one("elasticsearch_data", "elasticsearch/elasticsearch.yml", text);
    has_lines(&file, &["node.master: true", "node.data: true", "node.ingest: false", "transport.tcp.port: 9305"]);
    assert!(kdl.contains("node-roles \"master\" \"data\"") && !kdl.contains("config {"), "{kdl}");
    // A setting without a value is left out.
    let (_, kdl) = one("elasticsearch_data", "elasticsearch/elasticsearch.yml", "cluster.name:\n");
    assert!(kdl.contains("cluster-name \"elasticsearch\""), "{kdl}");
    // A node may have no role at all.
    let text = "node.master: false\nnode.data: false\nnode.ingest: false\n";
    let (file, _) = one("elasticsearch_hot", "elasticsearch/hot/elasticsearch.yml", text);
    has_lines(&file, &["node.master: false", "node.data: false", "node.ingest: false"]);
}

#[test]
fn options_of_java_are_carried_over_without_those_of_the_vendor() {
    let options = "# heap\n-Xms2g\n-Xmx2g\n8-13:-XX:+UseConcMarkSweepGC\n-Xss1m\n-XX:HeapDumpPath=data\n8:-Xloggc:logs/gc.log\n\
                   9-:-Xlog:gc*,safepoint:file=logs/gc.log\n-XX:MaxDirectMemorySize=3g\n-Dkey.password=hidden\n";
    let text = imported(&[("elasticsearch_hot", "node1\n")], &[("elasticsearch/jvm.options", options.as_bytes())]).text;
    assert!(text.contains("heap \"2g\"\n") && text.contains("jvm-options \"-XX:MaxDirectMemorySize=3g\"\n"), "{text}");
    assert!(text.contains("jvm.options: es_cluster drops or replaces -XX:HeapDumpPath=data 8:-Xloggc:"), "{text}");
    assert!(text.contains("a line has a secret") && !text.contains("hidden"), "{text}");
}

#[test]
fn messages_that_are_kept_for_ever_stay_so() {
    let lists = [("kafka", "node1\n"), ("zookeeper", "node1\n")];
    let kdl = imported(&lists, &[("kafka/server.properties", b"log.retention.ms=-1\n")]).text;
    assert!(kdl.contains("retention \"0ms\"") && !kdl.contains("log.retention"), "{kdl}");
    has_lines(&rendered(&instances(&kdl)[0], "server.properties"), &["log.retention.ms=-1"]);
}

#[test]
fn listeners_keep_their_protocols_and_what_is_missing_for_them_is_told() {
    let lists = [("kafka", "node1\n"), ("zookeeper", "node1\n")];
    for (listeners, declared) in [
        ("PLAINTEXT://:9092,SSL://:9093", "listener \"ssl\" port=9093 protocol=\"ssl\""),
        ("SASL_SSL://0.0.0.0:9093", "listener \"sasl_ssl\" port=9093 protocol=\"sasl-ssl\""),
    ] {
        let file = format!("listeners={listeners}\nsuper.users=User:CN\\=admin\nssl.keystore.password=hidden\n");
        let imported = imported(&lists, &[("kafka/server.properties", file.as_bytes())]);
        let text = &imported.text;
        assert!(text.contains(declared) && text.contains("has TLS, and there is no CA for it"), "{text}");
        assert!(!text.contains("hidden"), "{text}");
    }
}

#[test]
fn files_are_decoded_as_the_services_decode_them() {
    let utf16 = |text: &str| -> Vec<u8> {
        [0xff, 0xfe].into_iter().chain(text.encode_utf16().flat_map(u16::to_le_bytes)).collect()
    };
    let redis = b"# Gr\xf6\xdfe\r\ndatabases 4\r\n";
    let latin = b"ssl.provider=caf\xe9\r";
    let yaml = utf16("server.port: 5602\r\n");
    let configs: [(&str, &[u8]); 4] = [
        ("redis/redis.conf", redis),
        ("kafka/server.properties", latin),
        ("kibana/kibana.yml", &yaml),
        ("elasticsearch/elasticsearch.yml", b"cluster.name: gr\xf6\xdfe\n"),
    ];
    let lists =
        [("redis", "node1;\n"), ("kafka", "\"node1\",node2\n"), ("zookeeper", "NODE1\n"), ("kibana", "node1\n")];
    let all: Vec<(&str, &str)> = lists.into_iter().chain([("elasticsearch_data", "node1\n")]).collect();
    let imported = imported(&all, &configs);
    let text = &imported.text;
    for part in ["databases 4", "ssl.provider \"café\"", "port 5602", "kafka on=\"node1,node2\""] {
        assert!(text.contains(part), "{part}:\n{text}");
    }
    assert!(text.contains("conf/elasticsearch/elasticsearch.yml: line 1 is not UTF-8"), "{text}");
    assert!(!instances(text).is_empty());
}
