//! Real Redis servers and a real ZooKeeper ensemble that were started by hand: `esplan adopt` writes them down, and they
//! restart once each, with their data.

use crate::by_hand::{ByHand, Ensemble};
use crate::canary::redis;
use crate::lab::{Lab, alive, in_one_line, signal, until};
use crate::look;
use std::fs;
use std::time::Duration;

const VERSIONS: &str = r#"
cluster "{cluster}" { supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.4.13"; redis "6.2.14"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles { redis on="node[1-3]"; zookeeper on="node[1-3]"; }
"#;

const HOSTS: &str = r#"// Where our servers are.
cluster "{cluster}" {
    supervisor "supervisord"
}

versions {
    supervisord "4.3.0"
}

rollout { canary 1 soak="1s"; }

hosts {
    "node[1-3]" address="{network}.[1-3]" transport="local"
}
"#;

/// Three members that vote.
const ENSEMBLE: Ensemble = Ensemble { voters: 3, observers: 0, more: "globalOutstandingLimit=500\ndataLogDir=log\n" };

#[test]
fn hand_started_services_are_adopted_with_one_restart_and_all_data() {
    let lab = Lab::new("adopt", VERSIONS).with_usual_modules();
    lab.esplan(&["lock"]).expect(0);
    let mut by_hand = ByHand::new(&lab, &["jdk-11.0.13", "zookeeper-3.4.13", "redis-6.2.14"]);
    let mut pids = Vec::new();
    for number in 1..=3 {
        let data = by_hand.folder.join(format!("cache{number}"));
        let more = if number == 2 { "maxmemory 64mb\n" } else { "maxmemory 32mb\n" };
        pids.push(by_hand.redis(&lab.address(number), 6379, &data, more));
        pids.push(by_hand.zookeeper(&lab, number, &ENSEMBLE));
    }
    // A process that is not to be adopted, on another port of the same machine.
    let data = by_hand.folder.join("another");
    let bystander = by_hand.redis("127.0.0.1", 16399, &data, "");
    until("everything to run", Duration::from_mins(1), || {
        let redis = (1..=3).all(|host| redis(&lab, host, "PING").is_ok_and(|said| said.contains("+PONG")));
        redis && (1..=3).filter_map(|host| look::zookeeper_mode(&lab.address(host))).count() == 3
    });
    assert!(redis(&lab, 1, "SET kept by-redis").expect("an answer").contains("+OK"));
    by_hand.client(&lab.address(1), &["create", "/kept", "by-zookeeper"]);

    // `esplan adopt` writes the file from the running processes.
    fs::remove_file(lab.controller.join("cluster.kdl")).expect("removed");
    fs::remove_file(lab.controller.join("cluster.lock")).expect("removed");
    let hosts = HOSTS.replace("{network}", &lab.network).replace("{cluster}", &lab.cluster);
    fs::write(lab.controller.join("hosts.kdl"), hosts).expect("a file");
    let told = lab.esplan(&["adopt", "hosts.kdl", "--out", "cluster.kdl"]).expect(0).stderr;
    let written = fs::read_to_string(lab.controller.join("cluster.kdl")).expect("a file");
    println!("{written}");
    assert!(told.contains("6 instances found on 3 hosts") && !written.contains("// TODO"), "{told}\n{written}");
    for line in ["databases 4", "globalOutstandingLimit 500", "heap \"64m\"", "append-only #false", "save 900 1"] {
        assert!(written.contains(line), "{line}:\n{written}");
    }
    lab.esplan(&["validate"]).expect(0);
    lab.esplan(&["lock"]).expect(0);

    // Without its log of transactions a member would lose its newest data, so the plan refuses a file that leaves the
    // folder out.
    lab.edit("data-log-dir", "// data-log-dir");
    let refused = lab.esplan(&[]).text();
    let words = in_one_line(&refused);
    assert!(words.contains("part of its data is in"), "{refused}");
    lab.edit("// data-log-dir", "data-log-dir");

    // The plan has the takeover and nothing else.
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2).stdout;
    assert_eq!(plan.matches("restarts once: becomes managed by es_cluster").count(), 6, "{plan}");
    assert!(plan.contains("6 to restart") && !plan.contains("to start"), "{plan}");
    assert!(pids.iter().all(|pid| alive(*pid)), "looking changes nothing");

    lab.esapply(&[]).expect(0);
    assert!(pids.iter().all(|pid| !alive(*pid)), "each was asked to end");
    assert!(alive(bystander), "the other process was stopped too");
    assert!(redis(&lab, 1, "GET kept").expect("an answer").contains("by-redis"));
    let said = by_hand.client(&lab.address(2), &["get", "/kept"]);
    assert!(said.contains("by-zookeeper"), "{said}");
    let link = fs::read_link(lab.prefix("node1").join("data/zookeeper")).expect("a link");
    assert_eq!(link, by_hand.folder.join("zk1"));
    assert_eq!(fs::read_to_string(link.join("myid")).expect("myid"), "1", "what identifies it was not written");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    signal(bystander, "TERM");
}
