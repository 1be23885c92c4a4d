//! Partitions of real Kafka move: brokers join, leave and are lost.

pub mod brokers;

use crate::kraft::watched;
use crate::lab::{Lab, alive, signal, until};
use crate::load::Load;
use brokers::{BrokerClient, SeenPartition, copies_on, new_copies};
use std::fs;
use std::time::Duration;

/// The copies on the broker that leaves: more than the 1,000 that the answer of a probe lists.
const COPIES: usize = 1200;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; }
rollout { canary 1 soak="1s"; batch 1; }
hosts {
    node1 address="{network}.1" transport="local"
    "node[2-4]" address="{network}.[2-4]" transport="local"
}
roles {
    kafka on="node[1-3]" {
        {settings}
        // Three brokers start at once on two processors.
        config { controller.quorum.election.timeout.ms 3000; controller.quorum.fetch.timeout.ms 8000; }
    }
    // extra
}
"#;

/// A lab whose brokers have these settings, and the role of a fourth broker for it.
fn lab_with(name: &str, settings: &str) -> (Lab, String) {
    let extra = format!("kafka \"extra\" on=\"node4\" {{ process-roles \"broker\"; {settings}; }}");
    (Lab::new(name, &CLUSTER.replace("{settings}", settings)), extra)
}

fn converge(lab: &Lab) -> String {
    lab.esplan(&["lock"]).expect(0);
    let text = lab.esapply(&[]).expect(0).text();
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    text
}

fn run_job(lab: &Lab, name: &str) {
    println!("{}", lab.run("esapply", &["run", name, "--yes"]).expect(0).text());
}

/// Starts esapply, and kills it when the partitions are as described.
fn kill_apply_when(lab: &Lab, what: &str, holds: impl Fn(&[SeenPartition]) -> bool) {
    let mut apply = lab.command("esapply", &["--yes"]).spawn().expect("esapply");
    BrokerClient(lab).await_until(what, |all| {
        assert!(alive(apply.id()), "esapply ended before {what}");
        holds(all)
    });
    signal(apply.id(), "KILL");
    apply.wait().expect("gone");
}

/// The host's processes die, and its disks are gone.
fn lose_host(lab: &Lab, number: i32, role: &str) {
    let host = format!("node{number}");
    let supervisor = fs::read_to_string(lab.prefix(&host).join("run/supervisord.pid")).expect("a supervisor");
    for pid in [supervisor.trim().parse().expect("a pid"), lab.pid(role, &host)] {
        signal(pid, "KILL");
        until("its end", Duration::from_mins(1), || !alive(pid));
    }
    fs::remove_dir_all(lab.prefix(&host)).expect("its folders");
    BrokerClient(lab).await_all("the others to notice", |one| !one.in_sync.contains(&number));
}

#[test]
#[ignore = "1,200 partitions move twice, and an upgrade follows"]
fn a_broker_joins_and_leaves_under_a_writer_while_esapply_is_killed() {
    let (heap, partitions) = (256 + COPIES / 8, COPIES * 4 / 3);
    let settings = format!("heap \"{heap}m\"; metadata \"kraft\"; topic \"bulk\" partitions={partitions}");
    let (lab, extra) = lab_with("moves", &settings);
    lab.edit("kafka \"4.4.0\"", "kafka \"3.9.2\"");
    converge(&lab);
    let kafka = BrokerClient(&lab);
    kafka.fill("bulk", 2000);

    lab.edit("// extra", &extra);
    converge(&lab);
    let before = kafka.partitions();
    run_job(&lab, "spread");
    let after = kafka.partitions();
    assert_eq!((1..=4).map(|broker| copies_on(&after, broker)).collect::<Vec<_>>(), [COPIES; 4]);
    assert_eq!(new_copies(&before, &after), COPIES, "only the new broker has received copies");
    assert_eq!(kafka.throttles(), [""; 0]);

    let load = Load::light(&lab, 1..=3, &watched("kafka"));
    lab.edit(&extra, "");
    let waiting =
        |all: &[SeenPartition]| all.iter().filter(|one| one.replicas.contains(&4) && one.replicas.len() == 3).count();
    for quarters in [3, 2, 1] {
        let most = (waiting(&kafka.partitions()) - 1).min(COPIES * quarters / 4);
        kill_apply_when(&lab, "further moves", |all| waiting(all) <= most);
    }
    assert!(copies_on(&kafka.partitions(), 4) > 0, "the last run has work left");
    assert_ne!(kafka.throttles(), [""; 0], "the killed run has left its throttles");
    converge(&lab);
    load.finish();
    assert!(kafka.partitions().iter().all(|one| one.replicas.len() == 3 && !one.replicas.contains(&4)));
    assert_eq!(kafka.throttles(), [""; 0]);
    kafka.verify("bulk", 2000);

    lab.edit("kafka \"3.9.2\"", "kafka \"4.4.0\"");
    converge(&lab);
    assert_eq!(kafka.registered("brokers"), [1, 2, 3]);
    assert!(kafka.metadata_version().starts_with("3.9-"));
    run_job(&lab, "finalize");
    assert!(kafka.metadata_version().starts_with("4."));
}

#[test]
#[ignore = "two of four brokers are lost"]
fn the_command_that_status_prints_restores_the_copies_of_a_lost_broker() {
    let settings =
        "heap \"256m\"; replication-factor 2; min-insync-replicas 1; topic \"logs\" partitions=24 replicas=2";
    let (lab, extra) = lab_with("lost-broker", settings);
    lab.edit("// extra", &extra);
    converge(&lab);
    let kafka = BrokerClient(&lab);
    kafka.fill("logs", 2000);
    let restore = |lost: i32| {
        let before = kafka.partitions();
        let status = lab.esplan(&["status"]).text();
        let advice = format!("if broker {lost} is lost for good, `esapply run ");
        let job = status.split_once(&advice).and_then(|(_, rest)| rest.split('`').next()).expect(&status);
        run_job(&lab, job);
        let after = kafka.partitions();
        assert!(after.iter().all(|one| one.replicas.len() == 2 && one.in_sync.len() == 2), "{after:?}");
        assert_eq!(new_copies(&before, &after), copies_on(&before, lost));
        assert_eq!(kafka.throttles(), [""; 0]);
        assert!(!kafka.registered("brokers").contains(&lost));
        kafka.verify("logs", 2000);
    };

    // The first host stays in the file. Nothing listens at that port of its address.
    lose_host(&lab, 1, "kafka");
    lab.edit(".1\" transport=\"local\"", ".1\" { ssh port=2098; }");
    restore(1);

    lose_host(&lab, 4, "kafka-extra");
    lab.edit(&extra, "");
    lab.edit("[2-4]", "[2-3]");
    restore(4);
}

#[test]
#[ignore = "four nodes, of which one leaves"]
fn cancelled_moves_leave_only_the_throttles_of_others_and_a_controller_is_unregistered() {
    let settings = "heap \"256m\"; quorum \"dynamic\"; drain-rate \"1k\"; topic \"logs\" partitions=24";
    let (lab, _) = lab_with("cancelled", settings);
    lab.edit("node[1-3]", "node[1-4]");
    converge(&lab);
    let kafka = BrokerClient(&lab);
    kafka.fill("logs", 500_000);
    kafka.configure(
        "--entity-type topics --entity-name logs --add-config leader.replication.throttled.replicas=[0:9,1:9]",
    );
    kafka.configure("--entity-type brokers --entity-name 1 --add-config leader.replication.throttled.rate=90000000");
    let foreign = ["leader.replication.throttled.rate=90000000", "leader.replication.throttled.replicas=0:9,1:9"];

    lab.edit("on=\"node[1-4]\"", "on=\"node[1-3]\"");
    kill_apply_when(&lab, "moves", |all| all.iter().any(|one| one.replicas.len() == 4));
    lab.edit("on=\"node[1-3]\"", "on=\"node[1-4]\"");
    // The plan comes first: the moves end after some 20 seconds, and Kafka's tool may take as long on a busy machine.
    let plan = lab.esplan(&[]).expect(0).text();
    assert!(!plan.contains("leftovers"), "moves that run keep their throttles: {plan}");
    let throttles = kafka.throttles();
    assert!(throttles.contains(&"follower.replication.throttled.rate=1373".to_owned()), "{throttles:?}");

    let row = |one: &SeenPartition| serde_json::json!({"topic": one.topic, "partition": one.number, "replicas": [1]});
    let moves = serde_json::json!({"version": 1, "partitions": kafka.partitions().iter().map(row).collect::<Vec<_>>()});
    let file = lab.controller.with_file_name("moves.json");
    fs::write(&file, moves.to_string()).expect("a file");
    let cancel = format!("{{servers}} --cancel --preserve-throttles --reassignment-json-file {}", file.display());
    kafka.tool("org.apache.kafka.tools.reassign.ReassignPartitionsCommand", &cancel);
    println!("{}", lab.esplan(&["--detailed-exitcode"]).expect(2).stdout);
    converge(&lab);
    assert_eq!(kafka.throttles(), foreign);

    lab.edit("drain-rate \"1k\"", "drain-rate \"50m\"");
    lab.edit("on=\"node[1-4]\"", "on=\"node[1-3]\"");
    converge(&lab);
    assert_eq!(kafka.throttles(), foreign);
    assert_eq!((kafka.registered("brokers"), kafka.registered("controllers")), (vec![1, 2, 3], vec![1, 2, 3]));
    kafka.verify("logs", 500_000);
}

#[test]
#[ignore = "four brokers restart"]
fn leaders_come_back_after_a_restart_and_new_replicas_go_to_another_rack() {
    let (lab, extra) =
        lab_with("racks", "heap \"256m\"; min-insync-replicas 1; topic \"logs\" partitions=24 replicas=2");
    lab.edit("// extra", &extra);
    converge(&lab);
    let kafka = BrokerClient(&lab);
    kafka.fill("logs", 2000);

    // Kafka's own elections are put off.
    let rack = |name: &str| format!("broker.rack \"{name}\"; leader.imbalance.check.interval.seconds 36000;");
    lab.edit("config {", &format!("on \"node3\" {{ config {{ {} }}; }}\nconfig {{ {}", rack("b"), rack("a")));
    lab.edit("process-roles \"broker\";", &format!("process-roles \"broker\"; config {{ {} }};", rack("b")));
    converge(&lab);
    kafka.await_all("the preferred leaders", |one| one.leader == one.replicas[0]);

    let is_in_both =
        |one: &SeenPartition| one.replicas.iter().any(|id| *id <= 2) && one.replicas.iter().any(|id| *id > 2);
    run_job(&lab, "spread");
    assert!(kafka.partitions().iter().all(is_in_both));

    lab.edit("replicas=2", "replicas=3");
    let status = lab.esplan(&["status"]).text();
    assert!(status.contains("`esapply run spread` adds the replicas that logs should have"), "{status}");
    let shown = lab.run("esapply", &["run", "spread", "--dry-run"]).expect(0).stdout;
    assert!(shown.starts_with("0 moving, 24 more to move\nlogs-"), "{shown}");
    run_job(&lab, "spread");
    assert!(kafka.partitions().iter().all(|one| one.in_sync.len() == 3 && is_in_both(one)));
    kafka.verify("logs", 2000);
}

/// A third broker joins two of this version, gets its share, and leaves.
fn joins_and_leaves_with_zookeeper(version: &str) -> Lab {
    let text = r#"
        cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
        versions { supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.5.9"; kafka "{version}"; }
        hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
        roles {
            zookeeper on="node1" { heap "96m"; }
            kafka on="node[2-3]" { heap "192m"; replication-factor 2; min-insync-replicas 1; topic "logs" partitions=24; }
        }
        "#;
    let lab = Lab::new(&format!("moves-{}", version.replace('.', "-")), &text.replace("{version}", version));
    converge(&lab);
    let kafka = BrokerClient(&lab);
    kafka.fill("logs", 2000);
    lab.edit("node[2-3]", "node[1-3]");
    converge(&lab);
    run_job(&lab, "spread");
    assert_eq!(copies_on(&kafka.partitions(), 1), 16);
    // The controller is one of the first two, so the first broker can't take the requests itself.
    lab.edit("kafka on=\"node[1-3]\"", "kafka on=\"node[1-2]\"");
    converge(&lab);
    assert!(kafka.partitions().iter().all(|one| one.replicas.len() == 2 && !one.replicas.contains(&3)));
    kafka.verify("logs", 2000);
    lab
}

#[test]
#[ignore = "the oldest version that moves through the protocol"]
fn partitions_of_2_6_move_through_its_controller() {
    assert_eq!(BrokerClient(&joins_and_leaves_with_zookeeper("2.6.3")).throttles(), [""; 0]);
}

#[test]
#[ignore = "the newest version that moves with Kafka's own tool"]
fn partitions_of_2_5_move_with_its_own_tool() {
    joins_and_leaves_with_zookeeper("2.5.1");
}
