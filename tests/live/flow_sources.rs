//! Each kind of source of a shipper, as its lines are found in the index.

use crate::flow_support::{
    Ask, LineCount, LineWriter, VERSIONS, append, ask_open, await_documents, await_lines, log_folder, provide_collector,
};
use crate::lab::{Lab, until};
use serde_json::{Value, json};
use std::fs;
use std::io::Write as _;
use std::net::{TcpStream, UdpSocket};
use std::os::unix::fs::PermissionsExt as _;
use std::time::Duration;

/// The block of a shipper on the host `app1`.
pub const SOURCES: &str = r#"
    logs "events" files="/var/tmp/es_cluster/{cluster}/apps/app1/events/*.log" format="json"
    logs "nginx" files="/var/tmp/es_cluster/{cluster}/apps/app1/access.log"
    logs "java" files="/var/tmp/es_cluster/{cluster}/apps/app1/java.log" format="multiline" zone="Asia/Tokyo"
    logs "rest" files="/var/tmp/es_cluster/{cluster}/apps/app1/*.log"
    logs "platform"
    syslog-port 5514
"#;

const PATIENCE: Duration = Duration::from_mins(2);

/// 2026-01-31T15:02:11Z in milliseconds.
const WRITTEN: u64 = 1_769_871_731_000;

const TRACE: &str =
    "[2026-02-01 00:02:11,250] ERROR no answer\njava.io.IOException: reset\n\tat shop.Cart.add(Cart.java:7)";

/// The documents of a source, sorted by message, once it has this many. A further one fails the test.
#[track_caller]
fn of_source(ask: Ask<'_>, source: &str, count: usize) -> Vec<Value> {
    let mut found = await_documents(ask, &json!({"term": {"source": source}}), count, PATIENCE);
    found.sort_by_key(|document| document["message"].to_string());
    assert_eq!(found.len(), count, "{found:#?}");
    found
}

/// Writes to each of [`SOURCES`], and finds it in the index.
pub fn check_sources(lab: &Lab, host: &str, address: &str, ask: Ask<'_>) {
    let folder = log_folder(lab, host);
    fs::create_dir(folder.join("events")).expect("a folder");
    let request = |path: &str| format!("10.0.0.7 - - [31/Jan/2026:16:02:11 +0100] \"GET /{path} HTTP/1.1\" 200 5\n");
    // An indexer could not decode the fields of this line, nor then the lines that share its message.
    let deep = format!("{}1{}", r#"{"d":"#.repeat(40), "}".repeat(40));
    let files = [
        ("access.log.2.gz", request("compressed")),
        ("access.log.1", request("rotated")),
        ("access.log", request("current")),
        (
            "events/a.log",
            r#"{"a": 1, "time": "2026-01-31T15:02:11.5Z", "level": "warn", "user": {"id": 7}}"#.to_owned() + "\n",
        ),
        (
            "events/b.log",
            "{\"b\": 1, \"ts\": 1769871731.25}\n{\"c\": 1, \"time\": 1769871731750}\n".to_owned() + &deep + "\n",
        ),
        ("java.log", format!("{TRACE}\n[2026-02-01 00:02:12,000] INFO again\n")),
        ("other.log", "born 1980-01-01 10:00:00\n".to_owned()),
    ];
    for (name, text) in files {
        append(&folder.join(name), text.as_bytes());
    }
    let message = |way: &str| format!("<11>Jan 31 15:02:11 router ppp[12]: over {way}\n");
    let mut stream = TcpStream::connect((address, 5514)).expect("the port for syslog");
    stream.write_all(message("tcp").as_bytes()).expect("a message");
    let socket = UdpSocket::bind((address, 0)).expect("a socket");
    socket.send_to(message("udp").as_bytes(), (address, 5514)).expect("a message");

    let times = |found: &[Value]| found.iter().map(|document| document["@timestamp"].clone()).collect::<Vec<_>>();
    let has_field =
        |document: &Value, field: &str| document["fields"].as_array().is_some_and(|all| all.contains(&field.into()));

    let requests = of_source(ask, "nginx", 2);
    assert_eq!(times(&requests), [WRITTEN, WRITTEN]);
    assert_eq!(requests[1]["message"], request("rotated").trim_end());
    assert_eq!(requests[1]["file"], folder.join("access.log.1").display().to_string());
    assert_eq!(requests[1]["host"], host);

    let events = of_source(ask, "events", 4);
    assert_eq!(times(&events[..3]), [WRITTEN + 500, WRITTEN + 250, WRITTEN + 750]);
    assert_eq!(events[3]["message"], deep);
    assert!(has_field(&events[0], "user.id=7") && events[0]["level"] == "WARN", "{}", events[0]);

    let entries = of_source(ask, "java", 2);
    assert_eq!(times(&entries), [WRITTEN + 250, WRITTEN + 1000]);
    assert_eq!((&entries[0]["message"], &entries[0]["level"]), (&TRACE.into(), &"ERROR".into()));

    // It has only the file that no earlier source has. A time in the middle of a line is not its own.
    let rest = of_source(ask, "rest", 1);
    assert!(rest[0]["@timestamp"].as_u64() > Some(WRITTEN), "{}", rest[0]);

    for document in of_source(ask, "syslog", 2) {
        assert!(has_field(&document, "hostname=router") && document["level"] == "ERROR", "{document}");
    }
}

const WITHOUT_KAFKA: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { VERSIONS }
rollout { canary 1 soak="1s"; }
hosts { app1 address="{network}.1" transport="local"; }
roles {
    opensearch on="app1" { heap "400m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
    shipper on="app1" {SOURCES}
}
"#;

#[test]
#[ignore = "CI sends these sources through Kafka"]
fn without_kafka_a_shipper_writes_to_the_index_itself() {
    let lab = Lab::new("flow-direct", &WITHOUT_KAFKA.replace("VERSIONS", VERSIONS).replace("SOURCES", SOURCES));
    provide_collector(&lab);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let ask = ask_open(&lab.address(1));
    check_sources(&lab, "app1", &lab.address(1), &ask);

    let started = json!({"bool": {"filter": [{"term": {"source": "opensearch"}}, {"match": {"message": "started"}}]}});
    let entries = await_documents(&ask, &started, 1, PATIENCE);
    assert_eq!(entries[0]["level"], "INFO", "the platform's own log: {entries:?}");

    let writer = LineWriter::start(&lab, "app1", 100);
    for is_blocked in [true, false] {
        assert!(ask("PUT", "/lines-*/_settings", Some(&json!({"index.blocks.write": is_blocked}))).is_some());
        let goal = writer.written() + 500;
        until("more lines", PATIENCE, || writer.written() > goal);
        writer.rotate();
    }
    assert_eq!(await_lines(&ask, &[writer.finish()], PATIENCE), LineCount::default());

    let private = log_folder(&lab, "app1").join("private.log");
    append(&private, b"for root alone\n");
    fs::set_permissions(&private, fs::Permissions::from_mode(0o600)).expect("a mode");
    let status = lab.esplan(&["status"]).text();
    assert!(status.contains("can't read these logs") && status.contains("app1/private.log"), "{status}");
    fs::remove_file(private).expect("the file");

    check_free_config(&lab, &ask);
}

/// A key that the Collector does not know is rejected before the switch; the right one takes effect.
fn check_free_config(lab: &Lab, ask: Ask<'_>) {
    let running = lab.pid("shipper", "app1");
    let with_typo = r#"
        logs "legacy" files="FOLDER/legacy.txt"
        config { receivers { "file_log/legacy" { encodin "utf-16le"; }; }; }
        syslog-port"#;
    let folder = log_folder(lab, "app1");
    lab.edit("syslog-port", &with_typo.replace("FOLDER", &folder.display().to_string()));
    let rejected = lab.esapply(&[]).expect(4).text();
    assert!(rejected.contains("invalid keys: encodin"), "{rejected}");
    assert_eq!(lab.pid("shipper", "app1"), running, "nothing was switched");

    lab.edit("encodin", "encoding");
    lab.esapply(&[]).expect(0);
    let wide: Vec<u8> = "grüße\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    append(&folder.join("legacy.txt"), &wide);
    assert_eq!(of_source(ask, "legacy", 1)[0]["message"], "grüße");
}
