//! Real services whose start or recovery takes several times its limit, or is stuck.

use crate::lab::{Lab, Ran, record, signal, until};
use crate::look;
use crate::moves::brokers::BrokerClient;
use std::fmt::Write as _;
use std::fs;
use std::thread;
use std::time::Duration;

/// The role `slow` on node1 is the one that restarts. After a failure it stays as it is.
const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; {software}; }
rollout { canary 1 soak="1s"; on-failure "stop"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles {
    {roles}
}
"#;

fn converged(name: &str, software: &str, roles: &str) -> Lab {
    let lab = Lab::new(name, &CLUSTER.replace("{software}", software).replace("{roles}", roles));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab
}

/// Sets the limits of the role `slow`, which restarts nothing.
fn set_limits(lab: &Lab, role: &str, from: &str, to: &str) {
    let pid = lab.pid(role, "node1");
    lab.edit(from, to);
    println!("{}", lab.esapply(&[]).expect(0).text());
    assert_eq!(lab.pid(role, "node1"), pid);
}

/// Applies a change that restarts the instance on node1, and gives `meddle` its new process. That must be the only one.
fn restart(lab: &Lab, role: &str, heap: [&str; 2], meddle: impl FnOnce(u32)) -> Ran {
    let (old, path) = (lab.pid(role, "node1"), lab.prefix("node1").join(format!("run/{role}.proc")));
    lab.edit(heap[0], heap[1]);
    thread::scope(|scope| {
        let apply = scope.spawn(|| lab.esapply(&[]));
        until("a new process", Duration::from_mins(5), || record(&path, "pid").is_some_and(|pid| pid != old));
        let new = lab.pid(role, "node1");
        meddle(new);
        let ran = apply.join().expect("esapply");
        println!("{}", ran.text());
        assert_eq!(lab.pid(role, "node1"), new, "it has restarted once");
        ran
    })
}

/// The same, and the instance loses a folder of its data before Java has started.
fn restart_without(lab: &Lab, role: &str, heap: [&str; 2], folder: &str) -> Ran {
    restart(lab, role, heap, |pid| {
        signal(pid, "STOP");
        fs::remove_dir_all(lab.prefix("node1").join("data").join(role).join(folder)).expect(folder);
        signal(pid, "CONT");
    })
}

#[track_caller]
fn assert_has(ran: &Ran, parts: &[&str]) {
    let text = ran.text();
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:?}\n{text}");
}

#[test]
#[ignore = "a throttled recovery takes minutes"]
fn opensearch_recovers_for_three_times_the_limit_and_is_then_stuck() {
    const ROLE: &str = "opensearch-slow";
    let roles = r#"
        opensearch "slow" on="node1" { node-roles "data"; heap "250m"; recovery-rate "100k"; limits healthy="9m"; }
        opensearch on="node2" {
            heap "256m"; recovery-rate "100k"
            config { cluster.routing.allocation.disk.threshold_enabled #false; }
        }"#;
    let lab = converged("slow-search", "opensearch \"2.19.4\"", roles);
    // On a busy machine an answer may be late, and then the request has already been carried out.
    let send = |method, path: &str, body: &str| {
        until(path, Duration::from_mins(3), || {
            let answer = look::http(method, &lab.address(2), 9200, path, Some(body));
            answer.is_some_and(|(status, text)| matches!(status, 200 | 201) || text.contains("already_exists"))
        });
    };
    // By default the copy of a node that has left is made again only after a minute, which is more than the limit.
    let at_once = r#""settings": {"unassigned.node_left.delayed_timeout": 0}"#;
    send("PUT", "/logs", &format!(r#"{{"mappings": {{"enabled": false}}, {at_once}}}"#));
    // Ten megabytes that can't be compressed much: 100 seconds at the rate.
    let mut noise = 1_u64;
    for id in 0..20 {
        let mut text = String::new();
        for _ in 0..1 << 15 {
            noise = noise.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            _ = write!(text, "{noise:016x}");
        }
        send("PUT", &format!("/logs/_doc/{id}?wait_for_active_shards=2"), &format!(r#"{{"text": "{text}"}}"#));
    }
    send("POST", "/logs/_flush", "");
    set_limits(&lab, ROLE, "healthy=\"9m\"", "healthy=\"30s\"");

    let slow = restart_without(&lab, ROLE, ["250m", "251m"], "nodes/0/indices").expect(0);
    assert_has(&slow, &["MiB left at ", "1 shard left; about "]);

    lab.edit("100k", "1k");
    lab.esapply(&[]).expect(0);
    let stuck = restart_without(&lab, ROLE, ["251m", "252m"], "nodes/0/indices").expect(4);
    assert_has(&stuck, &["within 30s", "stuck: ", "MiB ([logs][0] on opensearch-slow@node1)"]);
}

/// Lets a broker load a few logs at a time, with pauses that add up to three times the limit.
fn load_slowly(lab: &Lab, pid: u32, earlier: usize, limit: Duration) {
    let mut loaded = earlier;
    for _ in 0..6 {
        until("another loaded log", Duration::from_mins(2), || loaded_logs(lab) > loaded);
        signal(pid, "STOP");
        thread::park_timeout(limit / 2);
        // Not earlier: a thread can still write a line just after the signal was sent.
        loaded = loaded_logs(lab);
        signal(pid, "CONT");
    }
}

fn loaded_logs(lab: &Lab) -> usize {
    let log = fs::read_to_string(lab.prefix("node1").join("log/kafka-slow/server.log")).expect("its log");
    log.matches("Completed load of").count()
}

#[test]
#[ignore = "a slowed start and a throttled recovery take minutes"]
fn kafka_loads_and_catches_up_for_three_times_the_limit_and_is_then_stuck() {
    const ROLE: &str = "kafka-slow";
    let topics = r#"topic "bulk" partitions=1; topic "many" partitions=400"#;
    // The pauses of `load_slowly` may fall before the broker has registered. By default it gives up after a minute.
    let patient = "config { initial.broker.registration.timeout.ms 600000; }";
    let roles = format!(
        r#"kafka "slow" on="node1" {{ process-roles "broker"; heap "250m"; {topics}; limits healthy="9m"; {patient}; }}
           kafka on="node2" {{ heap "256m"; {topics}; }}"#
    );
    let lab = converged("slow-kafka", "kafka \"4.4.0\"", &roles);
    let kafka = BrokerClient(&lab);
    kafka.fill("many", 10);
    // A minute at the rate, after the ten seconds that a throttle lets through at once.
    let records = "--topic bulk --num-records 7000 --record-size 10000 --throughput -1";
    kafka.tool("org.apache.kafka.tools.ProducerPerformance", &format!("{{servers}} {records}"));

    set_limits(&lab, ROLE, "healthy=\"9m\"", "ready=\"40s\"");
    let earlier = loaded_logs(&lab);
    let loading = restart(&lab, ROLE, ["250m", "251m"], |pid| load_slowly(&lab, pid, earlier, Duration::from_secs(40)));
    assert_has(&loading.expect(0), &[" logs left at "]);

    let throttle = |rate| kafka.configure(&format!("--broker 2 --add-config leader.replication.throttled.rate={rate}"));
    kafka.configure("--topic bulk --add-config leader.replication.throttled.replicas=*");
    throttle(1_000_000);
    set_limits(&lab, ROLE, "ready=\"40s\"", "healthy=\"20s\"");
    let slow = restart_without(&lab, ROLE, ["251m", "252m"], "bulk-0").expect(0);
    assert_has(&slow, &[" messages left at ", "; about "]);

    // The lowest throttle still lets one fetch through every eleven seconds.
    throttle(1);
    set_limits(&lab, ROLE, "healthy=\"20s\"", "healthy=\"6s\"");
    let stuck = restart_without(&lab, ROLE, ["252m", "253m"], "bulk-0").expect(4);
    assert_has(&stuck, &["within 6s", "stuck: ", " messages (bulk-0 on broker 1"]);
}
