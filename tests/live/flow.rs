//! Lines travel from files through real Collectors, Kafka and OpenSearch, and none is lost or doubled on the way.

use crate::flow_sources::{SOURCES, check_sources};
use crate::flow_support::{
    Ask, LineCount, LineWriter, VERSIONS, WrittenLines, append, ask_open, await_documents, await_lines, collector_pid,
    count_lines, log_folder, provide_collector,
};
use crate::lab::{Lab, alive, record, signal, until};
use serde_json::{Map, Value, json};
use std::fs;
use std::time::Duration;

const SERVERS: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { VERSIONS }
rollout { canary 1 soak="1s"; }
hosts {
    node1 address="{network}.1" transport="local"
    "app[1-3]" address="{network}.[2-4]" transport="local"
}
roles {
    kafka on="node1" { heap "256m"; offsets-partitions 1; }
    opensearch on="node1" { heap "400m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
    indexer on="node1" { keep "30d"; }
    SHIPPER
}
"#;

const APPS: [&str; 3] = ["app1", "app2", "app3"];
const LINES_PER_SECOND: u32 = 100;
const PATIENCE: Duration = Duration::from_mins(4);

/// Statements by which an intruder on a shipper's host chooses ids: for the indexer, or in a document that looks finished.
const FORGERY: &str = r#"      - set(log.attributes["uid"], "forged") where HasPrefix(log.body.string, "forged")
      - set(log.attributes["index.day"], FormatTime(Now(), "%Y.%m.%d")) where HasPrefix(log.body.string, "finished")
      - >-
        set(log.body, {"id": "finished", "message": log.body.string}) where HasPrefix(log.body.string, "finished")
"#;

fn forge_ids(lab: &Lab) {
    let path = lab.controller.join("modules/shipper/shipper.yaml");
    let last = "      - delete_key(log.attributes, \"file.salt\")\n";
    let template = fs::read_to_string(&path).expect("the template");
    assert!(template.contains(last));
    fs::write(path, template.replace(last, &format!("{last}{FORGERY}"))).expect("written");
}

fn converged(name: &str, text: &str) -> Lab {
    let lab = Lab::new(name, &text.replace("VERSIONS", VERSIONS));
    provide_collector(&lab);
    forge_ids(&lab);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab
}

#[test]
fn a_line_goes_from_a_file_through_kafka_to_the_index() {
    let text = SERVERS.replace("\"app[1-3]\" address=\"{network}.[2-4]\"", "app1 address=\"{network}.2\"");
    let lab = converged("flow", &text.replace("SHIPPER", &format!("shipper on=\"app1\" {{{SOURCES}}}")));
    let ask = ask_open(&lab.address(1));
    check_sources(&lab, "app1", &lab.address(2), &ask);

    // A repeated line makes no second document, and another text with the same id replaces nothing.
    let lines = "forged evidence\nforged evidence\nforged excuse\nfinished proof\nfinished denial\n";
    append(&log_folder(&lab, "app1").join("forged.log"), lines.as_bytes());
    for word in ["denial", "proof", "excuse", "evidence"] {
        assert_eq!(await_documents(&ask, &json!({"match": {"message": word}}), 1, PATIENCE).len(), 1, "{word}");
    }
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// Three hosts that write lines, and what can happen to them.
struct Traffic<'a> {
    lab: &'a Lab,
    ask: Ask<'a>,
    writers: [LineWriter; 3],
}

impl Traffic<'_> {
    /// Lets each host write the lines of this many seconds.
    fn goes_on_for(&self, seconds: u64) {
        let goal = self.writers[0].written() + seconds * u64::from(LINES_PER_SECOND);
        until("more lines", PATIENCE, || self.writers[0].written() >= goal);
    }

    fn written(&self) -> Vec<WrittenLines> {
        self.writers.iter().map(LineWriter::so_far).collect()
    }

    #[track_caller]
    fn is_exact_after(&self, event: &str) {
        self.goes_on_for(1);
        let written = self.written();
        assert_eq!(await_lines(self.ask, &written, PATIENCE), LineCount::default(), "after {event}");
        println!("{event}: {} lines, 0 missing, 0 twice", written.iter().map(|lines| lines.count).sum::<u64>());
    }

    /// Kills the process of a Collector that `victim` finds, and waits until its supervisor has started another one.
    fn kill(&self, role: &str, host: &str, victim: fn(&Lab, &str, &str) -> u32) {
        let (parent, collector) = (self.lab.pid(role, host), collector_pid(self.lab, role, host));
        signal(victim(self.lab, role, host), "KILL");
        let path = self.lab.prefix(host).join(format!("run/{role}.proc"));
        until("a new process", PATIENCE, || record(&path, "pid").is_some_and(|pid| pid != parent && alive(pid)));
        until("the end of the old one", PATIENCE, || !alive(collector));
    }

    fn stop(&self, target: &str) {
        self.lab.run("esapply", &["stop", target, "--yes", "--waive", "outage=a test"]).expect(0);
    }

    fn start(&self, target: &str) {
        self.lab.run("esapply", &["start", target, "--yes"]).expect(0);
    }

    fn block_writes(&self, is_blocked: bool) {
        let settings = json!({"index.blocks.write": is_blocked});
        assert!((self.ask)("PUT", "/lines-*/_settings", Some(&settings)).is_some());
    }
}

/// The most memory that a process has had, in MiB.
fn peak_memory(pid: u32) -> u64 {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).expect("it runs");
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB"));
    peak.expect("a peak").parse::<u64>().expect("a number") / 1024
}

/// Lines that could stop a flow. Together they are larger than a message of Kafka.
fn odd_lines() -> Vec<Vec<u8>> {
    let fields: Map<String, Value> = (0..1000).map(|number| (format!("field{number}"), number.into())).collect();
    let mut lines = vec![
        json!({"status": 200}).to_string(),
        json!({"status": "fine", "time": {"of": "day"}, "level": [1]}).to_string(),
        json!({"status": {"code": [1, "two", null]}, "": 1, ".": 2, "a..b": 3, "_id": 4, "uid": 5}).to_string(),
        r#"{"time": "9999-12-31T23:59:59Z", "big": 1e999}"#.to_owned(),
        r#"{"time": "0001-01-01T00:00:00Z", "big": 99999999999999999999999}"#.to_owned(),
        r#"{"cut": "#.to_owned(),
        Value::Object(fields).to_string(),
        json!({"value": "v".repeat(40_000)}).to_string(),
        format!(r#"{{"deep": {}{}}}"#, "[".repeat(5000), "]".repeat(5000)),
        format!("{}1{}", r#"{"deep":"#.repeat(40), "}".repeat(40)),
        "x".repeat(2_000_000),
    ];
    lines.extend((0..100).map(|number| format!("{number} {}", "y".repeat(20_000))));
    lines.into_iter().map(String::into_bytes).chain([b"{\"bytes\": \"\xff\xfe\x00\"}".to_vec()]).collect()
}

/// Every byte of the odd lines of a host is in the index once. The longest one is there in pieces.
fn has_odd_lines(ask: Ask<'_>, host: &str) {
    const LONGEST_PIECE: usize = 256 << 10;
    let pieces = |line: &Vec<u8>| -> Vec<String> {
        line.chunks(LONGEST_PIECE).map(|piece| String::from_utf8_lossy(piece).trim_end().to_owned()).collect()
    };
    let mut expected: Vec<String> = odd_lines().iter().flat_map(pieces).collect();
    let query = json!({"bool": {"filter": [{"term": {"source": "odd"}}, {"term": {"host": host}}]}});
    let found = await_documents(ask, &query, expected.len(), PATIENCE);
    let mut messages: Vec<&str> = found.iter().filter_map(|document| document["message"].as_str()).collect();
    expected.sort();
    messages.sort_unstable();
    assert!(
        messages == expected,
        "{} documents of {host} differ from its {} odd lines",
        messages.len(),
        expected.len()
    );
}

#[test]
#[ignore = "accept: it has two outages of a minute"]
fn no_line_is_lost_or_doubled_through_crashes_and_outages() {
    let sources = APPS.map(|host| {
        let folder = format!("/var/tmp/es_cluster/{{cluster}}/apps/{host}");
        format!(
            r#"on "{host}" {{ logs "app" files="{folder}/app.log"; logs "odd" files="{folder}/odd*.log" format="json"; }}"#
        )
    });
    let shipper = format!("shipper on=\"app[1-3]\" {{\n{}\n}}", sources.join("\n"));
    let lab = converged("flow-exact", &SERVERS.replace("SHIPPER", &shipper));
    let ask = ask_open(&lab.address(1));
    let traffic =
        Traffic { lab: &lab, ask: &ask, writers: APPS.map(|host| LineWriter::start(&lab, host, LINES_PER_SECOND)) };
    let write_odd_lines = |host: &str| {
        let mut bytes = odd_lines().join(&b'\n');
        bytes.push(b'\n');
        append(&log_folder(&lab, host).join("odd.log"), &bytes);
    };

    write_odd_lines("app1");
    has_odd_lines(&ask, "app1");
    traffic.is_exact_after("odd lines");

    for (host, writer) in APPS.iter().zip(&traffic.writers) {
        traffic.kill("shipper", host, collector_pid);
        writer.rotate();
        traffic.kill("indexer", "node1", collector_pid);
        traffic.goes_on_for(5);
        writer.rotate();
    }
    traffic.is_exact_after("crashes and rotations");

    // The lines in flight are sent again, and those of app2 and app3 under the name of a rotated file.
    traffic.stop("kafka");
    write_odd_lines("app2");
    let backlog = log_folder(&lab, "app1").join("odd-backlog.log");
    append(&backlog, format!("{}\n", json!({"filling": "z".repeat(185)})).repeat(1_000_000).as_bytes());
    traffic.goes_on_for(20);
    traffic.writers.iter().for_each(LineWriter::rotate);
    traffic.kill("shipper", "app2", Lab::pid);
    traffic.stop("shipper@app3");
    traffic.writers[2].rotate();
    traffic.goes_on_for(40);
    // A backlog stays in its file. Odd lines may fill the heap up to its limit of 128 MiB, and the program takes 40 more.
    for (host, most) in [("app1", 128), ("app2", 168)] {
        let peak = peak_memory(collector_pid(&lab, "shipper", host));
        println!("without Kafka the shipper of {host} had at most {peak} MiB");
        assert!(peak < most, "{host}: {peak} MiB");
    }
    fs::write(backlog, "").expect("200 MB that need not be indexed");
    traffic.start("kafka");
    traffic.start("shipper@app3");
    traffic.is_exact_after("a minute without Kafka");
    has_odd_lines(&ask, "app2");

    traffic.stop("opensearch");
    traffic.goes_on_for(30);
    traffic.kill("indexer", "node1", Lab::pid);
    traffic.goes_on_for(30);
    traffic.start("opensearch");
    traffic.is_exact_after("a minute without OpenSearch");

    traffic.block_writes(true);
    traffic.goes_on_for(15);
    let held_back = count_lines(&ask, &traffic.written()).expect("a count").missing;
    assert!(held_back > 30 * u64::from(LINES_PER_SECOND), "only {held_back} lines wait");
    traffic.block_writes(false);
    traffic.is_exact_after("a write block");

    // Without its positions a shipper reads all files again, now under other names.
    traffic.stop("shipper@app1");
    for file in fs::read_dir(lab.prefix("app1").join("data/shipper")).expect("its data").flatten() {
        let remove = if file.path().is_dir() { fs::remove_dir_all } else { fs::remove_file };
        remove(file.path()).expect("its positions");
    }
    traffic.start("shipper@app1");
    traffic.is_exact_after("lost positions");

    let written = traffic.writers.map(LineWriter::finish);
    assert_eq!(await_lines(&ask, &written, PATIENCE), LineCount::default());
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
