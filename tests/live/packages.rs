//! The same software from another package: ZooKeeper from Kafka's archive.

use crate::lab::Lab;
use crate::look;
use std::fs;
use std::path::Path;
use std::process::Command;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.4.10"; kafka "2.1.1"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles { zookeeper on="node[1-3]" { heap "64m"; }; kafka on="node1"; }
"#;

/// An archive of Kafka, made from its jars in the layout of its vendor.
fn archive(lab: &Lab, version: &str, to: &Path) {
    let name = format!("kafka_2.11-{version}");
    let folder = tempfile::tempdir().expect("a folder");
    fs::create_dir(folder.path().join(&name)).expect("a folder");
    let tar = |words: &[&str]| {
        assert!(Command::new("tar").arg("-C").arg(folder.path()).args(words).status().expect("tar").success());
    };
    tar(&["-C", &name, "-xf", &lab.bundle(&format!("kafka-{version}")).display().to_string()]);
    tar(&["-czf", &to.join(format!("{name}.tgz")).display().to_string(), &name]);
}

#[test]
#[ignore = "half a minute"]
fn an_ensemble_runs_from_the_package_of_the_broker() {
    let lab = Lab::new("packages", CLUSTER);
    lab.esplan(&["lock"]).expect(0);
    archive(&lab, "2.1.1", &lab.controller.join("install"));
    // ZooKeeper's own package, whatever the version of Kafka is.
    lab.edit("; kafka on=\"node1\"", "");
    lab.esapply(&[]).expect(0);
    assert_eq!(versions(&lab), ["3.4.10", "3.4.10", "3.4.10"]);
    // The version that Kafka's package has, from that package: a rolling upgrade like any other.
    lab.edit("zookeeper \"3.4.10\"", "zookeeper \"3.4.13\"");
    lab.esplan(&["lock"]).expect(0);
    let lock = fs::read_to_string(lab.controller.join("cluster.lock")).expect("a lock");
    assert!(lock.contains("kafka_2.11-2.1.1.tgz"), "{lock}");
    lab.esapply(&[]).expect(0);
    assert_eq!(versions(&lab), ["3.4.13", "3.4.13", "3.4.13"]);
    let software = fs::read_dir(lab.prefix("node1").join("software")).expect("software").flatten();
    let mut jars = software.map(|entry| entry.path()).filter(|path| path.join("libs/zookeeper-3.4.13.jar").exists());
    assert!(
        jars.next().is_some_and(|path| path.display().to_string().contains("/zookeeper-3.4.13-")),
        "a path of its own"
    );
    // Another version of Kafka does not change ZooKeeper.
    lab.edit("kafka \"2.1.1\"", "kafka \"1.1.0\"");
    lab.esplan(&["lock"]).expect(0);
    let plan = lab.esplan(&[]).expect(0).stdout;
    assert!(plan.contains("Plan: no instance is stopped or started"), "{plan}");
    let names_it = |line: &str| line.contains("zookeeper") && !line.starts_with("note: ports ");
    assert!(!plan.lines().any(names_it), "{plan}");
}

/// The version that each member reports. Each is in the quorum.
fn versions(lab: &Lab) -> Vec<String> {
    let one = |host| {
        let text = look::tcp(&lab.address(host), 2181, "srvr\n").expect("an answer");
        assert!(text.contains("Mode: "), "{text}");
        let version = text.strip_prefix("Zookeeper version: ").unwrap_or_default();
        version.split('-').next().unwrap_or_default().to_owned()
    };
    (1..=3).map(one).collect()
}
