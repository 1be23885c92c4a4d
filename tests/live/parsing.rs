//! What the real Collector makes of the lines in `fixtures/lines`. All were written at 20:15:30 UTC on 26 December 2026.

use crate::flow_support::{VERSIONS, provide_collector};
use crate::lab::Lab;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { VERSIONS }
hosts { app1 address="{network}.1" transport="local"; }
roles { opensearch on="app1"; shipper on="app1" { logs "app" files="/app.log" PROPERTIES; } }
"#;

const WRITTEN: &str = "2026-12-26T20:15:30";

pub fn sample(name: &str) -> Vec<u8> {
    fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/lines").join(name)).expect("a sample")
}

struct Parser(Lab);

impl Parser {
    fn new(name: &str) -> Self {
        let lab = Lab::new(name, &Self::cluster(""));
        provide_collector(&lab);
        lab.esplan(&["lock"]).expect(0);
        Self(lab)
    }

    fn cluster(properties: &str) -> String {
        CLUSTER.replace("VERSIONS", VERSIONS).replace("PROPERTIES", properties)
    }

    #[track_caller]
    fn documents(&self, properties: &str, lines: impl AsRef<[u8]>, count: usize) -> Vec<Value> {
        self.0.write(&Self::cluster(properties));
        fs::write(self.0.controller.join("given"), lines).expect("written");
        let mut command = self.0.command("esplan", &["try", "app", "given", "--format", "json"]);
        let output = command.env("TZ", "UTC").output().expect("esplan");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
        let documents = report["documents"].as_array().expect("documents").clone();
        assert_eq!(documents.len(), count, "{documents:#?}");
        documents
    }
}

fn second(document: &Value) -> Option<&str> {
    document["time"].as_str().map(|time| &time[..WRITTEN.len()])
}

fn has_any(document: &Value, words: &[&str]) -> bool {
    words.iter().any(|word| document["message"].as_str().expect("a message").contains(word))
}

fn expected_level(document: &Value) -> Option<&'static str> {
    let exceptions: [(&[&str], _); 4] = [
        (&["auditd", "squid", "\"GET /", "haproxy", "nginx-msec", "nginx-time_local"], None),
        (&["nginx-emerg", "php-error", "pg-est"], Some("FATAL")),
        (&["redis", " short", " long"], Some("WARN")),
        (&["pg-cet"], Some("INFO")),
    ];
    exceptions.into_iter().find(|(words, _)| has_any(document, words)).map_or(Some("ERROR"), |(_, level)| level)
}

#[test]
#[ignore = "needs the Collector"]
fn usual_lines_have_their_time_and_level() {
    let parser = Parser::new("parsing-usual");
    let inputs = [
        ("", "forms.log", 44),
        ("", "more-forms.log", 19),
        ("", "forms.json", 18),
        (r#"format="json""#, "forms.json", 18),
        (r#"format="json""#, "bom.json", 2),
        (r#"zone="Europe/Berlin""#, "zones.log", 9),
    ];
    for (properties, name, count) in inputs {
        for document in parser.documents(properties, sample(name), count) {
            assert_eq!(document["level"].as_str(), expected_level(&document), "{document}");
            assert!(!has_any(&document, &["\u{1b}", "\u{feff}"]), "{document}");
            if has_any(&document, &["klog", "rsyslog-traditional"]) {
                // Their year is that of the reading.
                assert_eq!(second(&document).map(|time| &time[4..]), Some(&WRITTEN[4..]), "{document}");
            } else {
                assert_eq!(second(&document), (!has_any(&document, &["12/26/2026"])).then_some(WRITTEN), "{document}");
            }
        }
    }
    for document in &parser.documents("", sample("zones.log"), 9)[..8] {
        assert_eq!(second(document), Some(WRITTEN), "{document}");
    }
}

#[test]
#[ignore = "needs the Collector"]
fn a_doubtful_time_or_level_is_read_only_as_declared() {
    let parser = Parser::new("parsing-declared");
    let traps = String::from_utf8(sample("traps.log")).expect("text");
    for document in parser.documents("", &traps, traps.lines().count()) {
        assert!(document["time"].is_null() && document["level"].is_null(), "{document}");
    }
    let declared = [
        (r#"zone="America/Chicago""#, "2026-12-26 14:15:30 CST ERROR"),
        (r#"time-layout="%m/%d/%Y %I:%M:%S %p""#, "12/26/2026 08:15:30.5 PM ERROR"),
        (
            r#"format="json" time-key="a.at" level-key="how""#,
            r#"{"a": {"at": 1798316130}, "how": "err", "level": "x"}"#,
        ),
        (r#"pattern="^%{WORD:level};%{NOTSPACE:time}""#, "e;2026-12-26T20:15:30Z"),
        (r#"format="logfmt""#, "2026-12-26 20:15:30 ERROR slow query time=1234567890"),
        (r#"format="logfmt""#, "2026-12-26 20:15:30 ERROR slow query t=1234567891µs"),
        (r#"format="logfmt""#, "2026-12-26 20:15:30 ERROR expired token timestamp=1700000000"),
        (r#"format="logfmt""#, "level=error ts=2026-12-26T20:15:30Z time=1234567890 timestamp=00:01:05"),
        (r#"format="logfmt""#, r#"level=error ts=2026-12-26T20:15:30Z msg=due time="2026-12-01 10:00:00""#),
        (r#"format="logfmt""#, r#"time="2026-12-26T20:15:30Z" level=error timestamp="2026-12-01 10:00:00""#),
        (r#"format="logfmt""#, r#"2026-12-26 20:15:30 ERROR job is due time="2026-12-01 10:00:00""#),
        (r#"format="logfmt""#, r#"2026-12-26 20:15:30 [main] ERROR due time="2026-12-01 10:00:00""#),
        (r#"format="logfmt""#, r#"time=2026-12-26T20:15:30Z level=error msg="slow time=5ms" ts="2026-12-01 10:00:00""#),
        (r#"format="logfmt""#, "2026-12-26 14:15:30 CST ERROR time=2026-12-26T20:15:30Z"),
        (r#"format="logfmt""#, r#"ts="2026-12-26 14:15:30 CST" time=2026-12-26T20:15:30Z level=error"#),
        (r#"format="logfmt""#, "2026-12-26 21:15:30,123 ERROR @timestamp=2026-12-26T20:15:30Z"),
        (
            r#"format="logfmt""#,
            r#"ts=2026-12-26T20:15:30Z level=error a="b ts=2026-12-01T10:00:00Z" t=2026-11-01T10:00:00Z"#,
        ),
        (r#"format="logfmt""#, r#"ts=2026-12-26T20:15:30Z level=error a="\"b" time=2026-11-01T10:00:00Z"#),
        (r#"format="logfmt""#, r#"msg="after ts=2026-12-01" level=error time="2026-12-26T20:15:30Z""#),
        (r#"format="logfmt""#, "20:15:30 ERROR slow query time=1234567890 ts=1798316130"),
        (r#"format="logfmt""#, "Dec 26 21:15:30 web1 app[7]: timestamp=1798316130.123 level=error"),
        (r#"format="logfmt""#, "2026-12-26 20:15:30 ERROR slow query time=00:00:05"),
        (r#"format="logfmt""#, "Dec 26 21:15:30 web1 app[7]: ts=1798316130.123 level=error"),
        (r#"format="logfmt""#, r#"Dec 26 21:15:30 web1 dockerd[7]: time="2026-12-26T21:15:30+01:00" level=error"#),
    ];
    for (properties, line) in declared {
        let document = &parser.documents(properties, line, 1)[0];
        assert_eq!((second(document), document["level"].as_str()), (Some(WRITTEN), Some("ERROR")), "{document}");
    }
    let json = r#"{"time": "2026-12-26T20:15:30Z", "level": "error", "msg": "took 3ms"}"#;
    let document = &parser.documents(r#"pattern="took %{INT:ms}ms""#, json, 1)[0];
    assert_eq!((second(document), document["level"].as_str()), (Some(WRITTEN), Some("ERROR")), "{document}");
    assert_eq!(document["fields"], json!({"ms": "3"}));
    for document in parser.documents("", "2026-12-26 08:15:30 pm-01 a\n2026-12-26 08:15:30 pm.max_children\n", 2) {
        assert_eq!(second(&document), Some("2026-12-26T08:15:30"), "{document}");
    }
    let hosts = ["PM-WEB cron:", "PM-01 CRON[7]:", "pm.example.org app:", "pm CRON[7]:"];
    let of_hosts = hosts.map(|host| format!("Dec 26 08:15:30 {host} a\n")).concat() + "Dec 26 08:15:30 pm error: a\n";
    let documents = parser.documents("", of_hosts, hosts.len() + 1);
    let clocks: Vec<_> = documents.iter().map(|document| second(document).and_then(|time| time.get(11..))).collect();
    assert_eq!(clocks, [[Some("08:15:30"); 4].as_slice(), &[Some("20:15:30")]].concat());
    let without_seconds = &parser.documents(r#"time-layout="%m/%d/%Y %H:%M""#, "12/26/2026 08:15:30 PM", 1)[0];
    assert_eq!(second(without_seconds), Some("2026-12-26T20:15:00"));
    let more_than_declared = "12/26/2026 08:15:30 PM\n12/26/2026 21:15:30 +0100\n12/26/2026 21:15:30 CET\n";
    for document in parser.documents(r#"time-layout="%m/%d/%Y %H:%M:%S""#, more_than_declared, 3) {
        assert_eq!(second(&document), Some(WRITTEN), "{document}");
    }
}

#[test]
#[ignore = "needs the Collector"]
fn encodings_and_entries_of_several_lines() {
    let parser = Parser::new("parsing-entries");
    for (encoding, name) in [("utf-8", "bom"), ("utf-16le", "utf16"), ("latin1", "latin1")] {
        let first = &parser.documents(&format!("encoding=\"{encoding}\""), sample(&format!("{name}.log")), 3)[0];
        let message = format!("2026-12-26 20:15:30.12 ERROR {name} Anmeldung für Müller fehlgeschlagen 0");
        assert_eq!((first["message"].as_str(), second(first)), (Some(message.as_str()), Some(WRITTEN)));
    }
    let entries = ["tomcat.log", "logback.log", "java.log", "python.log"].map(sample).concat();
    let documents = parser.documents(r#"format="multiline""#, entries, 14);
    assert!(documents.iter().all(|document| document["level"].is_string()), "{documents:#?}");
    let indented = "  2026-12-26T20:15:30Z INFO a\n  2026-12-26T20:15:30Z ERROR b\n    at c\n\
         2026-12-26 20:15:30 INFO history:\n  2026-12-20 10:00:00 queued\n WARN 2026-12-26 20:15:30 d\n";
    let documents = parser.documents(r#"format="multiline""#, indented, 4);
    assert!(documents.iter().all(|document| second(document) == Some(WRITTEN)), "{documents:#?}");
    let entries = "INFO\t20261226-201530 first\nits second line\n20261226-201530 second\n";
    let documents = parser.documents(r#"format="multiline" time-layout="%Y%m%d-%H%M%S""#, entries, 2);
    assert_eq!(documents[0]["message"], "INFO\t20261226-201530 first\nits second line");
}

#[test]
#[ignore = "needs the Collector"]
fn formats_give_fields_and_other_lines_arrive_whole() {
    let parser = Parser::new("parsing-formats");
    let access = r#"shop:443 ::1 id ann [26/Dec/2026:21:15:30 +0100] "GET /a?key=7 HTTP/1.1" 503 12 "-" "c \"8\"""#;
    let formats = [
        (
            "access",
            access,
            json!({
                "vhost": "shop", "client": "::1", "user": "ann", "method": "GET", "path": "/a", "query": "key=***",
                "protocol": "HTTP/1.1", "status": "503", "bytes": "12", "agent": r#"c \"8\""#,
            }),
        ),
        (
            "logfmt",
            r#"msg="a b=c", flag j={"a":1} q="{"a":1}" p=C:\ why=can't key=7 ts=1798316130"#,
            json!({"msg": "a b=c", "why": "can't", "key": "***", "ts": "1798316130"}),
        ),
        ("syslog", "2026-12-26T20:15:30Z a sh[7]: b", json!({"hostname": "a", "appname": "sh", "proc_id": "7"})),
    ];
    for (format, line, fields) in formats {
        let properties = format!(r#"format="{format}" mask="(?P<keep>key=)[0-9]+""#);
        let documents = parser.documents(&properties, format!("{line}\nsomething else\n"), 2);
        assert_eq!((&documents[0]["fields"], second(&documents[0])), (&fields, Some(WRITTEN)));
        assert_eq!(documents[1], json!({"time": null, "level": null, "fields": {}, "message": "something else"}));
    }
    for (name, count) in [("docker.log", 5), ("cri.log", 3)] {
        let documents = parser.documents(r#"format="container""#, sample(name), count);
        assert!(documents.iter().all(|document| second(document) == Some(WRITTEN)));
        let statuses: Vec<_> = documents.iter().filter_map(|document| document["fields"]["status"].as_u64()).collect();
        assert_eq!(statuses, [503, 500], "{name}");
    }
}
