//! `esplan status` reads the lag of consumer groups from old and new brokers.

use crate::lab::{Lab, signal, until};
use serde_json::{Value, json};
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, Stdio};
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; }
versions { VERSIONS; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles {
    // With one copy, no other broker takes over the groups of a silent one.
    kafka on="node[1-2]" { heap "256m"; offsets-partitions 4; replication-factor 1; min-insync-replicas 1; }
    OTHERS
}
"#;

/// Groups without members.
const IDLE: usize = 3000;

/// `OffsetCommit` v2 of a consumer outside of a group: it has read nothing of the two partitions.
fn commit_request(group: &str) -> Vec<u8> {
    let text = |text: &str| [&u16::try_from(text.len()).unwrap().to_be_bytes()[..], text.as_bytes()].concat();
    let partition = |number: u8| [vec![0, 0, 0, number], vec![0; 8], text("")].concat();
    let header = [vec![0, 8, 0, 2, 0, 0, 0, 0], text("test")].concat();
    let no_member = [vec![0xff; 4], text(""), vec![0xff; 8]].concat();
    let topics = [vec![0, 0, 0, 1], text("orders"), vec![0, 0, 0, 2], partition(0), partition(1)].concat();
    let message = [header, text(group), no_member, topics].concat();
    [u32::try_from(message.len()).unwrap().to_be_bytes().to_vec(), message].concat()
}

/// Sends each commit to both brokers. The coordinator takes it.
fn commit_idle_groups(lab: &Lab) {
    const THREADS: usize = 10;
    let commit = |first: usize| {
        let mut brokers = [1, 2].map(|number| TcpStream::connect((lab.address(number), 9092)).expect("a broker"));
        for number in (first..IDLE).step_by(THREADS) {
            let is_taken = |broker: &mut TcpStream| {
                broker.write_all(&commit_request(&format!("idle-{number}"))).expect("sent");
                // Its length, the correlation id, the topic, and each partition with its error.
                let mut answer = [0; 36];
                broker.read_exact(&mut answer).expect("an answer");
                answer.ends_with(&[0, 0])
            };
            until("a coordinator", Duration::from_mins(1), || brokers.iter_mut().any(is_taken));
        }
    };
    std::thread::scope(|scope| (0..THREADS).for_each(|first| drop(scope.spawn(move || commit(first)))));
}

fn consumer(lab: &Lab, group: &str, more: &[&str]) -> Child {
    let words = ["tool", "kafka", "console-consumer", "--topic", "orders", "--from-beginning", "--group", group];
    lab.command("esapply", &[&words[..], more].concat()).stdout(Stdio::null()).spawn().expect("esapply")
}

/// `null` if they can't be read.
fn groups(lab: &Lab) -> Value {
    let status: Value = serde_json::from_str(&lab.esplan(&["status", "--format", "json"]).stdout).expect("JSON");
    status["services"][0]["values"]["consumer-groups"].clone()
}

/// `consumers` are groups with the arguments of their member, and the number of members that the broker tells.
fn lag_is_read(name: &str, versions: &str, others: &str, consumers: &[(&str, &[&str], Value)]) {
    let lab = Lab::new(name, &CLUSTER.replace("VERSIONS", versions).replace("OTHERS", others));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let create = "tool kafka topics --create --topic orders --partitions 2 --replication-factor 1";
    lab.run("esapply", &create.split(' ').collect::<Vec<_>>()).expect(0);
    assert_eq!(groups(&lab), json!({"groups": [], "more": 0, "problems": []}));
    assert!(lab.esplan(&["status"]).expect(0).stdout.contains(" 2 partitions"), "no topic of offsets was created");

    fs::write(lab.controller.join("messages"), "a message\n".repeat(10)).expect("written");
    let mut producer = lab.command("esapply", &["tool", "kafka", "console-producer", "--topic", "orders"]);
    let messages = fs::File::open(lab.controller.join("messages")).expect("messages");
    assert!(producer.stdin(messages).status().expect("esapply").success());
    let running: Vec<Child> = consumers.iter().map(|(group, more, _)| consumer(&lab, group, more)).collect();
    let has_read_all = |(group, _, members): &(&str, &[&str], Value)| {
        let topics = json!([{"topic": "orders", "lag": 0}]);
        json!({"group": group, "state": "Stable", "members": members, "lag": 0, "topics": topics, "error": null})
    };
    let expected: Value = consumers.iter().map(has_read_all).collect();
    until("the consumers to commit", Duration::from_mins(3), || groups(&lab)["groups"] == expected);
    for mut consumer in running {
        signal(consumer.id(), "INT");
        consumer.wait().expect("its end");
    }

    commit_idle_groups(&lab);
    let all = groups(&lab);
    let is_idle = |group: &&Value| group["lag"] == 10 && group["members"] == 0 && group["state"] == "Empty";
    assert_eq!(all["groups"].as_array().expect("groups").iter().take_while(is_idle).count(), IDLE);
    let text = lab.esplan(&["status"]).expect(0).stdout;
    println!("{text}");
    assert!(text.contains(&format!("groups, {IDLE} with lag\n  group idle-0: lag 10 in orders, no members\n")));
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    signal(lab.pid("kafka", "node2"), "STOP");
    let text = lab.esplan(&["status"]).expect(4).stdout;
    println!("{text}");
    assert!(text.contains("group idle-") && text.contains("groups may be missing"));
}

#[test]
#[ignore = "two brokers, and thousands of commits"]
fn brokers_of_2_1_tell_the_lag_of_thousands_of_groups() {
    let versions = r#"jdk "11.0.13"; zookeeper "3.4.13"; kafka "2.1.1""#;
    lag_is_read("groups-2", versions, r#"zookeeper on="node1" { heap "64m"; }"#, &[("classic", &[], json!(1))]);
}

#[test]
#[ignore = "two brokers, and thousands of commits"]
fn brokers_of_4_tell_it_for_both_protocols_of_consumers() {
    let new_protocol = ["--command-property", "group.protocol=consumer"];
    let consumers = [("classic", &[][..], json!(1)), ("new", &new_protocol[..], Value::Null)];
    lag_is_read("groups-4", r#"jdk "17.0.9"; kafka "4.4.0""#, "", &consumers);
}
