//! An import keeps behaviour: each setting that takes effect is carried over, or is a TODO.

use super::field::{imported_with, instances, rendered};
use es_cluster::model::FileFormat;
use es_cluster::settings;

const BROKERS: (&str, &str) = ("kafka", "kafka-01\nkafka-02\nkafka-03\n");
const NODES: (&str, &str) = ("opensearch", "os-01\nos-02\nos-03\n");
const ARCHIVES: [&str; 2] = ["kafka_2.13-4.4.0.tgz", "opensearch-2.19.4-linux-x64.tar.gz"];

/// The lines of a broker that is a controller, too.
const COMBINED: &str = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
    controller.quorum.voters=1@kafka-01:9093,2@kafka-02:9093,3@kafka-03:9093\n\
    listeners=PLAINTEXT://kafka-01:9092,CONTROLLER://kafka-01:9093\n";

fn import(lists: &[(&str, &str)], files: &[(&str, &str)]) -> String {
    let files: Vec<(&str, &[u8])> = files.iter().map(|(path, text)| (*path, text.as_bytes())).collect();
    imported_with(&ARCHIVES, lists, &files).text
}

fn kafka(more: &str) -> String {
    import(&[BROKERS], &[("kafka/server.properties", &format!("{COMBINED}{more}"))])
}

/// The value of a key in the rendered server.properties of each broker.
fn values(text: &str, key: &str) -> Vec<Option<String>> {
    let value = |file: String| {
        let settings = settings::parse(FileFormat::Properties, &file).expect("properties");
        settings.iter().find(|setting| setting.name() == key).map(|setting| setting.value.words().join(","))
    };
    instances(text).iter().map(|instance| value(rendered(instance, "server.properties"))).collect()
}

fn on_all(value: &str) -> Vec<Option<String>> {
    vec![Some(value.to_owned()); 3]
}

#[track_caller]
fn has_all(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no `{part}` in\n{text}");
    }
}

/// The TODOs about the service's own file.
fn todos(text: &str) -> Vec<&str> {
    text.lines().filter(|line| line.contains("// TODO ") && !line.contains("TODO install/")).collect()
}

#[test]
fn the_retention_that_wins_is_kept_also_if_it_is_the_default_of_the_module() {
    for (keys, millis) in [
        ("log.retention.hours=24\nlog.retention.ms=604800000\n", "604800000"),
        ("log.retention.minutes=10080\nlog.retention.hours=1\n", "604800000"),
        ("log.retention.hours=0\nlog.retention.minutes=10\n", "600000"),
    ] {
        let text = kafka(&format!("log.dirs=/data/kafka\n{keys}"));
        assert_eq!(values(&text, "log.retention.ms"), on_all(millis), "{text}");
        has_all(&text, &["these keys are overruled: log.retention.hours (by log.retention.m"]);
        assert_eq!(todos(&text), Vec::<&str>::new());
    }
}

#[test]
fn the_data_is_in_log_dir_unless_there_is_log_dirs() {
    assert_eq!(values(&kafka("log.dir=/data/kafka\n"), "log.dirs"), on_all("/data/kafka"));
    assert_eq!(values(&kafka("log.dirs=/new\nlog.dir=/old\n"), "log.dirs"), on_all("/new"));
    has_all(&kafka(""), &["TODO kafka/server.properties: log.dirs is /tmp/kafka-logs by default, and becomes "]);
}

#[test]
fn a_setting_that_the_module_makes_keeps_its_value_or_shows_both() {
    let text = kafka("log.dirs=/d\nunclean.leader.election.enable=true\ncontrolled.shutdown.enable=false\n");
    assert_eq!(values(&text, "unclean.leader.election.enable"), on_all("true"));
    // The vendor's default, although new topics have one replica.
    assert_eq!(values(&text, "offsets.topic.replication.factor"), on_all("3"));
    assert_eq!(todos(&text).len(), 1, "{text}");
    has_all(&text, &["TODO kafka/server.properties: controlled.shutdown.enable is false, and becomes true"]);
}

#[test]
fn each_listener_keeps_its_mechanism_and_one_that_cannot_be_declared_is_a_todo() {
    let file = "process.roles=broker\nbroker.id=1\ncontroller.listener.names=CONTROLLER\ninter.broker.listener.name=BROKER\n\
        listeners=INTERNAL://:9092,BROKER://:9091,EXTERNAL://:9094\n\
        advertised.listeners=INTERNAL://kafka-01.example.com:9092,BROKER://kafka-01:9091,EXTERNAL://edge.example.com:31092\n\
        listener.security.protocol.map=CONTROLLER:SSL,INTERNAL:SASL_SSL,BROKER:SSL,EXTERNAL:SASL_SSL\n\
        listener.name.broker.ssl.client.auth=required\nlistener.name.internal.sasl.enabled.mechanisms=SCRAM-SHA-512\n\
        listener.name.external.sasl.enabled.mechanisms=GSSAPI,OAUTHBEARER\n";
    let text = import(&[BROKERS], &[("kafka/server.properties", file)]);
    has_all(
        &text,
        &[
            r#"listener "internal" port=9092 protocol="sasl-ssl" sasl="scram-sha-512" bind="0.0.0.0" address="{host}.example.com""#,
            r#"listener "broker" port=9091 protocol="ssl" client-auth="required" bind="0.0.0.0""#,
            "TODO kafka/server.properties: the listener EXTERNAL has the SASL mechanisms GSSAPI, OAUTHBEARER",
            "TODO kafka/server.properties: clients find the listener EXTERNAL at edge.example.com:31092",
            // It has no controllers.
            "TODO kafka: its settings were not compared",
            "/- kafka on=",
        ],
    );
    assert!(instances(&text).is_empty());
}

#[test]
fn a_rack_stays_on_the_host_that_the_file_is_from() {
    let text = kafka("log.dirs=/d\nbroker.rack=dc1\nnum.io.threads=16\n");
    assert_eq!(values(&text, "broker.rack"), [Some("dc1".to_owned()), None, None]);
    assert_eq!(values(&text, "num.io.threads"), on_all("16"));
    has_all(&text, &["TODO kafka/server.properties: broker.rack differs between hosts, and stays on kafka-01"]);
}

#[test]
fn each_host_may_have_a_file_of_its_own() {
    let file = |number: u32, rack: &str| {
        let own = COMBINED
            .replace("node.id=1", &format!("node.id={number}"))
            .replace("//kafka-01", &format!("//kafka-0{number}"));
        (format!("kafka/kafka-0{number}/server.properties"), format!("{own}log.dirs=/d\nbroker.rack={rack}\n"))
    };
    let files = [file(1, "a"), file(2, "b"), file(3, "a")];
    let text = import(&[BROKERS], &files.each_ref().map(|(path, text)| (path.as_str(), text.as_str())));
    assert_eq!(values(&text, "broker.rack"), ["a", "b", "a"].map(|rack| Some(rack.to_owned())));
    has_all(&text, &["\"kafka-02\" address=\"kafka-02\" zone=\"b\""]);
    assert!(!text.contains("broker.rack"), "{text}");
    assert_eq!(todos(&text), Vec::<&str>::new());
}

#[test]
fn opensearch_is_imported_with_the_words_of_its_vendor() {
    let file = "cluster.name: logs\nnode.name: ${HOSTNAME}\nnode.roles: [cluster_manager, data, ml]\nnetwork.host: 0.0.0.0\n\
        path.data: /var/lib/opensearch\ndiscovery.seed_hosts: [os-01, os-02, os-03]\npath.repo: ${BACKUPS}\n\
        cluster.initial_cluster_manager_nodes: [os-01]\nplugins.security.ssl.http.pemcert_filepath: node.pem\n";
    let text = import(&[NODES], &[("opensearch/opensearch.yml", file)]);
    has_all(
        &text,
        &[
            "node-roles \"cluster_manager\" \"data\" \"ml\"",
            "data \"/var/lib/opensearch\"",
            "TODO opensearch/opensearch.yml: network.host is 0.0.0.0, and becomes os-01",
            "TODO opensearch/opensearch.yml: path.repo is left out: it has a variable",
            "TODO opensearch/opensearch.yml: plugins.security.ssl.http.pemcert_filepath is left out",
        ],
    );
    assert!(todos(&text).iter().all(|todo| !todo.contains("discovery.") && !todo.contains("node.roles")), "{text}");
    assert_eq!(instances(&text).len(), 3);
}

/// The value of a key in the rendered opensearch.yml of each node.
fn node_values(text: &str, key: &str) -> Vec<String> {
    let value = |file: String| {
        let settings = settings::parse(FileFormat::Yaml, &file).expect("YAML");
        settings.iter().find(|setting| setting.name() == key).expect(key).value.words().join(",")
    };
    instances(text).iter().map(|instance| value(rendered(instance, "opensearch.yml"))).collect()
}

#[test]
fn nodes_that_share_a_file_keep_their_names() {
    for (line, ending) in [("", ""), ("node.name: os-02\n", ""), ("node.name: ${HOSTNAME}-hot\n", "-hot")] {
        let text = import(&[NODES], &[("opensearch/opensearch.yml", &format!("cluster.name: logs\n{line}"))]);
        assert_eq!(node_values(&text, "node.name"), [1, 2, 3].map(|number| format!("os-0{number}{ending}")));
        assert_eq!(node_values(&text, "cluster.routing.allocation.same_shard.host"), ["false"; 3]);
        assert!(todos(&text).iter().all(|todo| !todo.contains("name") && !todo.contains("same_shard")), "{text}");
    }
}

#[test]
fn a_shared_name_that_tells_no_host_is_a_todo() {
    let text = import(&[NODES], &[("opensearch/opensearch.yml", "node.name: thor\n")]);
    has_all(&text, &["TODO opensearch/opensearch.yml: node.name is thor, and becomes opensearch@os-01: to keep it"]);
}

#[test]
fn what_validate_would_refuse_is_written_as_a_comment() {
    let file = "xpack.security.enabled: false\nsearch.max_buckets: 5\n";
    let text = import(&[NODES], &[("opensearch/opensearch.yml", file)]);
    has_all(&text, &["TODO xpack.security.enabled is left out: ", "/- xpack.security.enabled #false"]);
    let file = rendered(&instances(&text)[0], "opensearch.yml");
    assert!(file.contains("search.max_buckets: 5") && !file.contains("xpack"), "{file}");
}

#[test]
fn a_missing_version_is_one_that_suits_the_other_roles() {
    let file = b"broker.id=1\nzookeeper.connect=kafka-01:2181\n";
    let lists = [BROKERS, ("zookeeper", "kafka-01\n")];
    let text = imported_with(&["zookeeper-3.4.13.tar.gz"], &lists, &[("kafka/server.properties", file)]).text;
    has_all(&text, &["kafka \"2.1.1\"", "TODO install/ has no archive of kafka that its module knows: replace 2.1.1"]);
    assert_eq!(instances(&text).len(), 4);
}
