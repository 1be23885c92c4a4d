//! An operator's first questions, about logs that Debian's nginx, Postgres and systemd write, and about `fixtures/lines`.

use crate::flow_support::{VERSIONS, append, log_folder, provide_collector};
use crate::lab::{Lab, until};
use crate::machines::Machines;
use crate::parsing::sample;
use serde_json::{Value, json};
use std::fs;
use std::net::UdpSocket;
use std::process::Command;
use std::time::{Duration, Instant};

const PATIENCE: Duration = Duration::from_mins(3);
const SECRET: &str = "hunter2";

const CLUSTER: &str = r##"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { VERSIONS }
rollout { canary 1 soak="1s"; }
hosts { node1 address="{network}.1" transport="local"; }
roles {
    kafka on="node1" { heap "256m"; }
    opensearch on="node1" { heap "400m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
    indexer on="node1" { refresh "1s"; field "http.status" type="long"; }
    shipper on="node1" {
        logs "web" files="/var/log/nginx/access.log" format="access" drop="GET /healthz" mask=#"password=\S+"#
        logs "sql" files="/var/log/postgresql/*.log" pattern="duration: %{NUMBER:ms} ms" mask=#"password=\S+"#
        logs "system" journal=#true drop="ignore me" mask=#"password=\S+"#
        logs "traces" files="/opt/apps/java.log /opt/apps/python.log" format="multiline"
        logs "requests" files="/opt/apps/access.log" format="access"
        logs "long" files="/opt/apps/errors.log" format="json"
        logs "docker" files="/opt/apps/docker.log" format="container"
        syslog-port 5514
    }
}
"##;

const ACTIVITY: &str = r#"
echo 'server { listen 81; location /pay { return 503; } location /cart { return 500; } }' >/etc/nginx/conf.d/shop.conf
systemctl restart nginx
python3 -c '
import http.client
for path in ["/", "/healthz", "/healthz", "/pay?password=hunter2", "/pay", "/cart"]:
    connection = http.client.HTTPConnection("127.0.0.1", 81)
    connection.request("GET", path)
    connection.getresponse()'
pg_conftool set log_timezone America/New_York
pg_conftool set log_duration on
pg_conftool set checkpoint_timeout 1h
systemctl restart postgresql@15-main
cd /
runuser -u postgres -- psql -c 'select * from "password=hunter2"' -c 'select 1'
systemd-run --wait --unit shop sh -c 'printf "\033[31mERROR\033[0m password=hunter2\nignore me\nsame\nsame\n"'
logger --priority err --tag disk 'is full'
useradd --system --groups adm,systemd-journal es_cluster
"#;

/// The host has no access to a mirror, so this machine fetches what it lacks.
fn install_packages(lab: &Lab, machines: &Machines) {
    let folder = log_folder(lab, "node1").join("packages");
    fs::create_dir_all(folder.join("partial")).expect("a folder");
    machines.inside("node1", "cp /var/lib/dpkg/status /opt/apps/packages");
    let mut apt = Command::new("apt-get");
    apt.args(["install", "-qq", "--download-only", "--no-install-recommends", "nginx", "postgresql-15"]);
    apt.arg(format!("-oDir::State::status={}/status", folder.display()));
    apt.arg(format!("-oDir::Cache={}", folder.display())).arg("-oDir::Cache::archives=.");
    assert!(apt.status().expect("apt-get").success());
    let install = "apt-get install -qq --no-install-recommends -oDpkg::Options::=--force-unsafe-io";
    machines.inside("node1", &format!("DEBIAN_FRONTEND=noninteractive {install} /opt/apps/packages/*.deb"));
}

fn rows(lab: &Lab, arguments: &[&str]) -> Vec<Value> {
    let all = ["lines", "--format", "json", "--since", "2026-01-01T00:00:00Z", "--limit", "10000"];
    let printed = lab.esplan(&[&all, arguments].concat()).expect(0).stdout;
    printed.lines().map(|row| serde_json::from_str(row).expect("JSON")).collect()
}

#[track_caller]
fn await_count(lab: &Lab, query: &str, count: usize) {
    let mut found = 0;
    until(query, PATIENCE, || {
        found = rows(lab, &[query]).len();
        found >= count
    });
    assert_eq!(found, count, "{query}");
}

fn tried(lab: &Lab, source: &str) -> Value {
    serde_json::from_str(&lab.esplan(&["try", source, "--format", "json"]).expect(0).stdout).expect("JSON")
}

/// Compares up to the last tried line: each login of es_cluster adds to the journal.
fn check_like_trial(lab: &Lab, source: &str, trial: &Value) {
    let summary = |one: &Value| json!([one["time"], one["level"], one["message"]]).to_string();
    let documents = trial["documents"].as_array().expect("documents");
    let query = format!("source:{source}");
    until(&query, PATIENCE, || rows(lab, &[&query]).len() >= documents.len());
    let mut indexed = rows(lab, &[&query]);
    indexed.sort_by_key(|one| one["offset"].as_u64());
    if source == "system" {
        indexed.truncate(documents.len());
    }
    assert_eq!(indexed.iter().map(summary).collect::<Vec<_>>(), documents.iter().map(summary).collect::<Vec<_>>());
    for (count, key) in [("documents", "message"), ("with_level", "level"), ("with_fields", "fields")] {
        assert_eq!(trial["counts"][count], indexed.iter().filter(|one| !one[key].is_null()).count(), "{count}");
    }
    assert_eq!(trial["counts"]["with_time"], indexed.len());
}

fn kafka_messages(lab: &Lab, partition: u8) -> String {
    let words = format!("tool kafka console-consumer --topic log-lines --partition {partition} --offset earliest");
    lab.run("esapply", &words.split(' ').chain(["--timeout-ms", "6000"]).collect::<Vec<_>>()).expect(0).stdout
}

fn check_samples(lab: &Lab, machines: &Machines) {
    let folder = log_folder(lab, "node1");
    for name in ["java.log", "python.log", "access.log", "errors.log", "docker.log"] {
        append(&folder.join(name), &sample(name));
    }
    append(&folder.join("java.log"), b"2026-12-26 20:15:32 INFO req-7 reads /srv/shop/stock.csv\n");
    let longest = json!({"stack": "at x ".repeat(20_000), "http": {"status": 500}, "user": {"id": 99}});
    append(&folder.join("errors.log"), format!("{longest}\n").as_bytes());
    let sender = machines.controller_address();
    let socket = UdpSocket::bind((sender.as_str(), 0)).expect("a socket");
    for message in sample("syslog.log").split_inclusive(|byte| *byte == b'\n') {
        socket.send_to(message, (lab.address(1), 5514)).expect("a message");
    }
    let classes = ["NullPointerException", "SocketTimeoutException", "OrderService", "ConnectionError"];
    for word in classes.into_iter().chain(["java.lang.NullPointerException", "192.0.2.7", "req-7", "stock"]) {
        await_count(lab, &format!("source:traces {word}"), 1);
    }
    for (query, count) in [
        ("source:traces (req-8 OR java.lang.Nope OR 192.0.2.70)", 0),
        ("source:traces level:error", 2),
        ("source:traces level:erro", 2),
        ("source:requests typed.status:>=500", 3),
        (r#"typed.http.status:>=500 fields:"user.id=99""#, 3),
        (r#"source:docker (fields:"status=503" OR ValueError OR Order)"#, 3),
        (&format!("level:ERROR typed.sender:{sender}"), 6),
        ("typed.hostname:(web1 OR web2 OR web3 OR ap1)", 4),
    ] {
        await_count(lab, query, count);
    }
    // Docker's lines have a `status`, too, without a type.
    let untyped = lab.esplan(&["lines", "typed.status:503", "--since", "2026-01-01T00:00:00Z"]).expect(0).stderr;
    assert!(untyped.contains("`typed.status` does not cover 2 lines"), "{untyped}");
}

fn check_journal_through_a_crash(lab: &Lab, machines: &Machines) {
    lab.run("esapply", &["stop", "kafka", "--yes", "--waive", "outage=a test"]).expect(0);
    machines.inside("node1", "seq 3000 | systemd-cat --identifier counter");
    until("entries that wait for Kafka", PATIENCE, || {
        machines.inside("node1", "cat /opt/es_cluster/data/shipper/handover/system/* || true").contains("\"text\"")
    });
    machines.inside("node1", "kill -KILL $(grep -ow 'pid=[0-9]*' /opt/es_cluster/run/shipper.proc | cut -d= -f2)");
    lab.run("esapply", &["start", "kafka", "--yes"]).expect(0);
    await_count(lab, "typed.appname:counter", 3000);
}

#[test]
#[ignore = "boots a host, and starts Kafka and OpenSearch"]
fn real_logs_answer_the_first_questions() {
    let lab = Lab::over_ssh("questions", &CLUSTER.replace("VERSIONS", VERSIONS), Machines::with_systemd(1));
    let machines = lab.machines.as_ref().expect("a host");
    provide_collector(&lab);
    lab.esplan(&["lock"]).expect(0);
    install_packages(&lab, machines);
    machines.inside("node1", "logger before the boot; journalctl --sync");
    machines.make("reboot", "node1");
    machines.inside("node1", ACTIVITY);
    let trials = ["web", "sql", "system"].map(|source| (source, tried(&lab, source)));
    assert_eq!([&trials[0].1["counts"]["dropped"], &trials[0].1["counts"]["documents"]], [2, 4]);

    lab.esapply(&[]).expect(0);
    for (source, trial) in &trials {
        check_like_trial(&lab, source, trial);
    }
    let indexed = Instant::now();
    let failed = rows(&lab, &["typed.status:>=500", "--count-by", "path"]);
    assert_eq!(failed, [json!({"value": "/pay", "count": 2}), json!({"value": "/cart", "count": 1})]);
    // Only the last hour is searched, and New York is hours away from the host's zone.
    let errors = lab.esplan(&["lines", "level:ERROR (source:sql OR typed.appname:(sh OR disk))", "--count-by", "host"]);
    assert_eq!(errors.expect(0).stdout.split_whitespace().collect::<Vec<_>>(), ["3", "node1"]);
    await_count(&lab, "typed.appname:sh same", 2);
    await_count(&lab, "\"before the boot\"", 1);
    let durations = machines.inside("node1", "grep -c duration: /var/log/postgresql/*.log");
    await_count(&lab, "typed.ms:>=0", durations.trim().parse().expect("a count"));

    let messages: String = (0..6).map(|partition| kafka_messages(&lab, partition)).collect();
    assert!(!messages.contains(SECRET) && !messages.contains("healthz"));
    assert!(["/pay?***", "relation \"***", "ERROR ***"].iter().all(|masked| messages.contains(masked)));
    assert!(!json!(rows(&lab, &[])).to_string().contains(SECRET));

    check_samples(&lab, machines);
    check_journal_through_a_crash(&lab, machines);
    // The audit names missing lines a minute after their report.
    until("a whole account", PATIENCE, || {
        let status = lab.esplan(&["status"]);
        indexed.elapsed() > Duration::from_mins(2)
            && status.code == 0
            && ["web", "system"].iter().all(|name| status.stdout.contains(&format!("source {name}: 1 file")))
    });
}
