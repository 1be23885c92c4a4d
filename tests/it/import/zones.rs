//! Racks and attributes become the zones of hosts, unless that would change a setting.

use super::field::{imported_with, instances, rendered};

/// Imports three hosts, each with a broker and a search node. `{zone}` in the node's settings is its zone.
fn import(racks: [&str; 3], node: &str, zones: [&str; 3]) -> String {
    let mut files = Vec::new();
    for (id, (rack, zone)) in (1..).zip(racks.into_iter().zip(zones)) {
        let broker = format!(
            "process.roles=broker,controller\nnode.id={id}\ncontroller.listener.names=CONTROLLER\nlog.dirs=/d\n\
             controller.quorum.voters=1@h1:9093,2@h2:9093,3@h3:9093\nbroker.rack={rack}\n\
             listeners=PLAINTEXT://h{id}:9092,CONTROLLER://h{id}:9093\n"
        );
        files.push((format!("kafka/h{id}/server.properties"), broker));
        files.push((format!("opensearch/h{id}/opensearch.yml"), node.replace("{zone}", zone)));
    }
    let files: Vec<(&str, &[u8])> = files.iter().map(|(path, text)| (path.as_str(), text.as_bytes())).collect();
    let archives = ["kafka_2.13-4.4.0.tgz", "opensearch-2.19.4-linux-x64.tar.gz"];
    imported_with(&archives, &[("kafka", "h1\nh2\nh3\n"), ("opensearch", "h1\nh2\nh3\n")], &files).text
}

/// The rendered files of the second host.
fn files_of_h2(text: &str) -> String {
    let of_host = instances(text).into_iter().filter(|instance| instance.id.host.as_str() == "h2");
    let file = |role: &str| if role == "kafka" { "server.properties" } else { "opensearch.yml" };
    of_host.map(|instance| rendered(&instance, file(instance.id.role.as_str()))).collect()
}

const AWARE: &str =
    "node.attr.rack_id: {zone}\nnode.attr.box: hot\ncluster.routing.allocation.awareness.attributes: rack_id\n";
const ZONES: [&str; 3] = ["DC1", "/dc2/r1", "DC1"];

#[test]
fn the_attribute_that_awareness_names_becomes_the_zone() {
    let text = import(ZONES, AWARE, ZONES);
    for part in ["address=\"h2\" zone=\"/dc2/r1\"", "zone-attribute \"rack_id\"", "awareness \"manual\""] {
        assert!(text.contains(part), "no {part} in\n{text}");
    }
    assert_eq!(text.matches("attr \"box\"=\"hot\"\n").count(), 1, "{text}");
    assert!(!text.contains("broker.rack") && !text.contains(" on \"h"), "{text}");
    let files = files_of_h2(&text);
    assert!(files.contains("broker.rack=/dc2/r1\n") && !files.contains("node.attr.zone"), "{files}");
    assert_eq!((files.matches("/dc2/r1").count(), files.matches("awareness.attributes").count()), (2, 1), "{files}");
}

#[test]
fn services_that_disagree_keep_their_settings() {
    for (node, zones, why) in [
        (AWARE, ["DC1", "other", "DC1"], "h2 is in /dc2/r1 for kafka, and in other for opensearch"),
        (AWARE, ["DC1", "rack 2", "DC1"], "opensearch on h2 has no node.attr.rack_id that can be the name of a zone"),
        ("cluster.name: logs\n", ZONES, "opensearch on h1 has no node.attr.zone"),
    ] {
        let text = import(ZONES, node, zones);
        assert!(text.contains(why) && !text.contains("zone=") && !text.contains("manual\""), "{why}\n{text}");
        assert!(files_of_h2(&text).contains("broker.rack=/dc2/r1\n"), "{text}");
    }
}
