//! Elasticsearch from 6.8 to 9: one real master to 7.x, and a stand-in for the versions whose licence keeps them out of tests
//! (`fixtures/stand-ins/elasticsearch`).

use crate::by_hand::ByHand;
use crate::lab::{Lab, in_one_line, until};
use crate::look;
use crate::secured::{ca, certify};
use serde_json::{Value, json};
use std::fs;
use std::process::Command;
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; elasticsearch "7.17.29"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    elasticsearch on="node[1-3]" { heap "64m"; }
}
"#;

fn put(lab: &Lab, path: &str, body: &Value) {
    let answer = look::http("PUT", &lab.address(1), 9200, path, Some(&body.to_string()));
    assert!(answer.as_ref().is_some_and(|(status, _)| *status == 200), "{path}: {answer:?}");
}

fn versions(lab: &Lab) -> Vec<String> {
    let nodes = look::json(&lab.address(1), 9200, "/_cat/nodes?format=json&h=version");
    nodes
        .as_array()
        .expect("nodes")
        .iter()
        .map(|node| node["version"].as_str().expect("a version").to_owned())
        .collect()
}

#[test]
fn a_cluster_goes_from_7_to_8_and_9() {
    let lab = Lab::new("elasticsearch-road", CLUSTER);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    // 6.x left this; 8.x would keep it as an archived setting, and refuse to change any other.
    put(&lab, "/_cluster/settings", &json!({"persistent": {"discovery.zen.minimum_master_nodes": "2"}}));
    put(&lab, "/.history", &json!({"settings": {"hidden": true}}));
    lab.edit("7.17.29", "8.19.8");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    assert_eq!(versions(&lab), ["8.19.8"; 3]);
    let settings = look::json(&lab.address(1), 9200, "/_cluster/settings?flat_settings=true");
    assert_eq!(settings["persistent"], json!({}), "nothing is archived, and allocation is what it was");
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    lab.edit("8.19.8", "9.2.4");
    lab.esplan(&["lock"]).expect(0);
    let refused = lab.esplan(&["--detailed-exitcode"]).text();
    let words = in_one_line(&refused);
    assert!(words.contains(".history: made by a version") && words.contains("PUT /INDEX/_block/write"), "{refused}");
    put(&lab, "/.history/_block/write", &json!({}));
    lab.esapply(&[]).expect(0);
    assert_eq!(versions(&lab), ["9.2.4"; 3]);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// The stand-in has the policies of Elasticsearch. No registry serves the plugin with those of OpenSearch.
#[test]
fn lifecycle_policies_are_written_and_restored() {
    let lab = Lab::new("elasticsearch-lifecycle", &CLUSTER.replace("7.17.29", "8.19.8"));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let policy = |days| json!({"policy": {"phases": {"delete": {"min_age": days, "actions": {"delete": {}}}}}});
    let kept = || look::json(&lab.address(2), 9200, "/_ilm/policy/logs")["logs"]["policy"].clone();
    fs::create_dir(lab.controller.join("policies")).expect("a folder");
    lab.edit("heap \"64m\";", "heap \"64m\"; lifecycle \"policies/\";");
    for days in ["30d", "40d"] {
        fs::write(lab.controller.join("policies/logs.json"), policy(days).to_string()).expect("a policy");
        assert!(lab.esapply(&[]).expect(0).text().contains("3 to reload"), "no instance restarts");
        assert_eq!(kept(), policy(days)["policy"]);
        lab.esplan(&["--detailed-exitcode"]).expect(0);
    }
    put(&lab, "/_ilm/policy/logs", &policy("1d"));
    assert!(lab.esplan(&["--detailed-exitcode"]).expect(2).text().contains("logs differs"));
    lab.esapply(&[]).expect(0);
    assert_eq!(kept(), policy("40d")["policy"]);

    fs::write(lab.controller.join("policies/logs.json"), policy("7d").to_string()).expect("a policy");
    assert!(lab.esplan(&[]).expect(0).text().contains("POINT OF NO RETURN: this deletes indices of the policy logs"));
    lab.esapply(&["--canary-only"]).expect(0);
    assert_eq!(kept(), policy("40d")["policy"], "the canary deletes nothing");
    lab.esapply(&[]).expect(0);
    assert_eq!(kept(), policy("7d")["policy"]);
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    lab.edit(" lifecycle \"policies/\";", "");
    lab.esapply(&[]).expect(0);
    assert_eq!(kept(), policy("7d")["policy"], "indices may still need the policy");
    lab.run("esapply", &["reload", "elasticsearch", "--yes"]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

#[test]
fn a_new_cluster_of_9_is_secured_by_a_certificate() {
    let lab = Lab::new("elasticsearch-secured", &CLUSTER.replace("7.17.29", "9.2.4"));
    let authority = ca("search");
    certify(&lab, &authority, vec!["search".to_owned()], "node");
    fs::write(lab.controller.join("ca.pem"), authority.pem()).expect("a CA");
    fs::write(lab.controller.join("ops.hash"), HASH).expect("a hash");
    fs::write(lab.controller.join("ops.password"), PASSWORD).expect("a password");
    lab.edit("heap \"64m\";", SECURED);
    lab.edit("roles {", SECRETS);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    assert!(lab.esplan(&["status"]).expect(0).text().contains("green, 3 nodes"));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// Only the launcher of 8.x names the folder of its configuration.
#[test]
fn a_server_of_8_that_was_started_by_hand_is_recognised() {
    let lab = Lab::new("elasticsearch-by-hand", "// by hand\n");
    let mut by_hand = ByHand::new(&lab, &[]);
    fs::create_dir_all(&by_hand.folder).expect("a folder");
    let archive = lab.controller.join("install/elasticsearch-8.19.8-linux-x86_64.tar.gz");
    let unpacked = Command::new("tar").arg("-xzf").arg(archive).arg("-C").arg(&by_hand.folder).status();
    assert!(unpacked.expect("tar").success());
    let home = by_hand.folder.join("elasticsearch-8.19.8");
    let (address, data) = (lab.address(1), home.join("data"));
    fs::create_dir_all(home.join("config")).expect("a folder");
    fs::create_dir_all(&data).expect("a folder");
    let own = format!(
        "cluster.name: logs\nnode.name: a\nnode.roles: [\"master\", \"data\"]\nnetwork.host: {address}\nhttp.port: 9201\n\
         transport.port: 9301\npath.data: {}\ndiscovery.seed_hosts: [\"{address}:9301\"]\n\
         xpack.security.enabled: false\ncluster.initial_master_nodes: [\"a\"]\n",
        data.display()
    );
    fs::write(home.join("config/elasticsearch.yml"), own).expect("a file");
    by_hand.start(&mut Command::new(home.join("bin/elasticsearch")), &home);
    until("it answers", Duration::from_mins(1), || look::http("GET", &address, 9201, "/", None).is_some());

    let hosts = format!("cluster \"logs\"\nhosts {{ node1 address=\"{address}\" transport=\"local\"; }}\n");
    fs::write(lab.controller.join("hosts.kdl"), hosts).expect("the hosts");
    lab.esplan(&["adopt", "hosts.kdl", "--out", "adopted.kdl"]).expect(0);
    let found = fs::read_to_string(lab.controller.join("adopted.kdl")).expect("a file");
    for line in ["elasticsearch \"8.19.8\"", "http-port 9201", "cluster-name \"logs\""] {
        assert!(found.contains(line), "{line} is not in\n{found}");
    }
}

/// A password, and its hash.
pub const PASSWORD: &str = "let me in";
pub const HASH: &str = "$2b$08$lcrZ47s74E1hCvkIDjrMX.54nqEDiOOmHpUanNwxIFX8IONSbHukm";

pub const SECRETS: &str = r#"
secret "key" "node.key" from="file"
secret "hash" "ops.hash" from="file"
secret "password" "ops.password" from="file"
roles {"#;

const SECURED: &str = r#"
        heap "64m"; certificate "node.pem"; certificate-key "key"; ca "ca.pem"; server-name "search"
        user "ops"; password "password"; account "ops" hash="hash" roles="superuser"
"#;

/// Without the words of a first start it would never elect itself, and could not go back.
#[test]
#[ignore = "two minutes"]
fn a_single_master_of_6_8_goes_to_7() {
    let alone = CLUSTER.replace("7.17.29", "6.8.23").replace("on=\"node[1-3]\"", "on=\"node1\"");
    let disk = "heap \"128m\"; config { cluster.routing.allocation.disk.threshold_enabled #false; }";
    let lab = Lab::new("elasticsearch-alone", &alone.replace("heap \"64m\";", disk));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    put(&lab, "/logs", &json!({}));
    lab.edit("6.8.23", "7.10.2");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&["--waive", "quorum-outage=one master", "--waive", "elasticsearch.only-copy=one node"]).expect(0);
    assert_eq!(versions(&lab), ["7.10.2"]);
    assert_eq!(look::http("GET", &lab.address(1), 9200, "/logs", None).map(|(status, _)| status), Some(200));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
