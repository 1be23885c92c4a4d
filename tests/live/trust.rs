//! What a host or a merge request gets on its own word, with a real Redis that has a password.

use crate::lab::{Lab, alive};
use std::fs;

const CLUSTER: &str = r#"
cluster "{cluster}" { supervisor "supervisord"; }
versions { supervisord "4.3.0"; redis "6.2.14"; }
rollout { canary 1 soak="1s"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
secret "word" "cat" "password" from="command"
roles { redis on="node[1-3]" { password "word"; databases 16; }; }
"#;

const PASSWORD: &str = "made-up-for-this-test";

fn converged(name: &str, cluster: &str) -> Lab {
    let lab = Lab::new(name, cluster);
    fs::write(lab.controller.join("password"), PASSWORD).expect("written");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab
}

#[test]
fn an_instance_is_removed_on_the_word_of_other_members_or_of_the_operator() {
    let lab = converged("vouch", CLUSTER);
    let (second, third) = (lab.pid("redis", "node2"), lab.pid("redis", "node3"));
    lab.edit("on=\"node[1-3]\"", "on=\"node[1-2]\"");
    lab.esapply(&[]).expect(0);
    assert!(!alive(third));

    lab.edit("on=\"node[1-2]\"", "on=\"node1\"");
    fs::remove_dir_all(lab.prefix("node1").join("description")).expect("removed");
    let refused = lab.esapply(&[]).expect(7).text();
    assert!(refused.contains("redis.ran-on-node2") && alive(second), "{refused}");
    lab.esplan(&["--waive", "redis.ran-on-node2=it did", "--out", "plan.json"]).expect(0);
    lab.esapply(&["plan.json"]).expect(0);
    assert!(!alive(second));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

#[test]
fn a_snapshot_from_before_an_edit_shows_its_changed_files_and_removals() {
    let lab = converged(
        "preview",
        &CLUSTER.replace("roles {", "roles { redis \"open\" on=\"node1\" { port 6380; databases 16; };"),
    );
    lab.esplan(&["observe", "--out", "snapshot.json"]).expect(0);
    assert!(!fs::read_to_string(lab.controller.join("snapshot.json")).expect("a snapshot").contains(PASSWORD));
    let unedited = lab.esplan(&["--observed", "snapshot.json", "--detailed-exitcode"]).expect(0).text();
    assert!(unedited.contains("count as unchanged: word") && !unedited.contains("may lack steps"), "{unedited}");
    let as_json = |args: &[&str]| -> serde_json::Value {
        serde_json::from_str(&lab.esplan(&[args, &["--format", "json"]].concat()).expect(0).stdout).expect("JSON")
    };
    let edits = [
        ("6380; databases 16", "6380; databases 17", "databases 16"),
        ("\"word\"; databases 16", "\"word\"; databases 17", "redis@node"),
        ("on=\"node[1-3]\"", "on=\"node[1-2]\"", "remove redis@node3"),
    ];
    for (from, to, shown) in edits {
        lab.edit(from, to);
        let preview = lab.esplan(&["--observed", "snapshot.json"]).expect(0).stdout;
        assert!(preview.contains(shown), "{preview}");
        assert!(preview.contains("this plan may lack steps"), "{preview}");
        let (from_snapshot, live) = (as_json(&["--observed", "snapshot.json"]), as_json(&[]));
        for part in ["steps", "changes", "diffs"] {
            assert!(live[part].is_array() && from_snapshot[part] == live[part], "{part}: {from_snapshot} {live}");
        }
    }
}

#[test]
fn a_host_can_go_without_the_description() {
    let lab = converged("undescribed", &CLUSTER.replace("node[1-3]", "node[1-2]").replace(".[1-3]", ".[1-2]"));
    let has_description = |host: &str| lab.prefix(host).join("description").exists();
    let second = format!("node2 address=\"{}\" transport=\"local\" description=#false;", lab.address(2));
    lab.edit("\"node[1-2]\" address", &format!("{second} node1 address"));
    lab.edit(".[1-2]", ".1");
    let before = lab.pid("redis", "node2");
    assert!(has_description("node2"));
    lab.esapply(&[]).expect(0);
    assert!(has_description("node1") && !has_description("node2"));
    assert_eq!(lab.pid("redis", "node2"), before);
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    lab.edit("databases 16", "databases 17");
    lab.esapply(&[]).expect(0);
    assert!(!has_description("node2"));
    let recovered = lab.esplan(&["recover", &lab.prefix("node1").to_string_lossy(), "--out", "copy"]).expect(0).text();
    assert!(!recovered.contains("node2"), "{recovered}");
    assert!(fs::read_to_string(lab.controller.join("copy/cluster.kdl")).expect("the file").contains("databases 17"));
}
