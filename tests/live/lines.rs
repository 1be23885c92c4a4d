//! `esplan lines` on a secured OpenSearch, without Kafka: queries, following through a rolling restart, and partial answers.

use crate::elasticsearch::{HASH, PASSWORD, SECRETS};
use crate::flow_support::{append, log_folder, provide_collector};
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, Ran, until};
use crate::secured::{ca, certify};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::ops::Range;
use std::process::{Child, Command};
use std::thread;
use std::time::{Duration, SystemTime};

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; opensearch "2.19.4" { plugin "opensearch-security" "2.19.4.0"; }; }
rollout { canary 1 soak="1s"; batch 1; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    opensearch on="node[1-3]" {
        heap "512m"; certificate "node.pem"; certificate-key "key"; ca "ca.pem"
        user "ops"; password "password"; account "ops" hash="hash" roles="all_access"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
    }
    shipper on="node1" {
        search-user "ops"; search-password "password"; field "status" type="long"; field "path"
        logs "app" files="/var/tmp/es_cluster/{cluster}/apps/node1/app.log"
        logs "web" files="/var/tmp/es_cluster/{cluster}/apps/node1/web.log" format="json"
    }
}
"#;

const LINES: usize = 100_000;
const PATIENCE: Duration = Duration::from_mins(4);
const WEB_LOG: &str = "{\"status\":200,\"path\":\"/\"}\n{\"status\":500,\"path\":\"/cart\"}\n\
    ran $(touch made) [it's] \"quoted\" \u{1b}]0;title\u{7}\u{9b}2J\n\
    {\"status\":503,\"path\":\"/cart\"}\n{\"status\":502,\"path\":\"/pay\"}\n";

/// `esplan lines --follow`, until it is dropped.
struct Following(Child);

impl Following {
    fn peak_kib(&self) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.0.id())).expect("it runs");
        status.split_whitespace().skip_while(|word| *word != "VmHWM:").nth(1).expect("its peak").parse().expect("KiB")
    }
}

impl Drop for Following {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

fn secured_platform() -> Lab {
    let lab = Lab::new("lines", &CLUSTER.replace("roles {", SECRETS));
    let authority = ca("platform");
    certify(&lab, &authority, (1..=3).map(|host| lab.address(host)).collect(), "node");
    for (name, text) in [("ca.pem", &*authority.pem()), ("ops.hash", HASH), ("ops.password", PASSWORD)] {
        fs::write(lab.controller.join(name), text).expect(name);
    }
    provide_collector(&lab);
    provide_ingest_build(&lab, "2.19.4");
    lab.esplan(&["lock"]).expect(0);
    lab
}

fn put(lab: &Lab, path: &str, body: &Value) {
    let mut curl = Command::new("curl");
    curl.args(["-s", "--fail-with-body", "-m", "90", "--noproxy", "*", "-XPUT", "-u", &format!("ops:{PASSWORD}")]);
    curl.args(["-H", "Content-Type: application/json", "-d", &body.to_string(), "--cacert"]);
    let output = curl.arg(lab.controller.join("ca.pem")).arg(format!("https://{}:9200{path}", lab.address(2))).output();
    assert!(output.as_ref().is_ok_and(|output| output.status.success()), "{output:?}");
}

fn lines(lab: &Lab, args: &[&str]) -> Ran {
    lab.esplan(&[&["lines"], args].concat())
}

/// Returns the standard output.
#[track_caller]
fn says(lab: &Lab, args: &[&str], code: i32, expected: &str) -> String {
    let ran = lines(lab, args).expect(code);
    assert!(ran.stderr.contains(expected), "{}", ran.stderr);
    ran.stdout
}

fn hours_ago(hours: u64) -> String {
    humantime::format_rfc3339_millis(SystemTime::now() - Duration::from_hours(hours)).to_string()
}

/// Some are for the index of another day, and some are years old.
fn write_numbered(lab: &Lab, numbers: Range<usize>) {
    let line = |number: usize| format!("{} INFO line {number}\n", hours_ago([0, 0, 0, 30, 20_000][number % 5]));
    append(&log_folder(lab, "node1").join("app.log"), numbers.map(line).collect::<Vec<_>>().concat().as_bytes());
}

fn sorted_numbers(text: &str) -> Vec<usize> {
    let mut numbers: Vec<usize> = text.lines().filter_map(|line| line.rsplit(' ').next()?.parse().ok()).collect();
    numbers.sort_unstable();
    numbers
}

fn queries_are_answered_or_explained(lab: &Lab) {
    until("the lines, and no heartbeat", PATIENCE, || lines(lab, &[]).stdout.lines().count() == 5);
    let typed = r#""$(touch made) [it's] \"quoted\"" AND (ran OR walked)"#;
    let [text, object] = ["text", "json"].map(|format| says(lab, &[typed, "--format", format], 0, "1 line since"));
    assert!(!text.trim_end().contains(char::is_control) && !object.trim_end().contains(char::is_control));
    assert_eq!(serde_json::from_str::<Value>(&object).expect("JSON")["message"].as_str(), WEB_LOG.lines().nth(2));
    assert!(!lab.controller.join("made").exists());
    says(lab, &["cart", "pay"], 0, "no line matches since");
    says(lab, &["cart", "--until", "1h"], 0, "no line matches from");
    says(lab, &["cart host:node1 source:wbe"], 0, "no line of that time has source:wbe");
    says(lab, &["source:wbe"], 0, "no line of that time has source:wbe; lines have the source web");
    says(lab, &["cart and source:web"], 0, "the operator is AND");
    says(lab, &["--limit", "2"], 0, "the newest 2 of 5 lines");
    says(lab, &["(cart"], 1, "rejects the query");
    says(lab, &["GET /api/cart HTTP/1.1"], 1, "rejects the query");
    says(lab, &["-host:node1"], 1, "write NOT");
    says(lab, &["cart OR pay source:web"], 1, "add brackets");
    says(lab, &["(cart OR pay) source:web"], 0, "3 lines since");
    says(lab, &["cart OR pay NOT typed.status:503"], 0, "2 lines since");
    says(lab, &["pay OR (NOT typed.status:>=500)"], 0, "3 lines since");
    says(lab, &["typed.status", ">=", "500"], 1, "write 'typed.status:>=500'");
    says(lab, &["levle:ERROR"], 1, "did you mean `level`?");
    says(lab, &["status:500"], 1, "did you mean `typed.status`?");
    says(lab, &["--count-by", "message"], 1, "can't be counted");
    assert_eq!(says(lab, &["typed.status:[500 TO 599]", "--count-by", "path"], 0, "3 lines"), "2  /cart\n1  /pay\n");
    says(lab, &["--count-by", "path", "--limit", "1"], 0, "1 without typed.path, 2 with other values");
    let around = lines(lab, &["quoted", "--around", "1"]).expect(0).stdout;
    let rows: Vec<&str> = around.lines().collect();
    assert!(rows.len() == 3 && rows[0].contains(":500") && rows[1].starts_with('>') && rows[2].contains(":503"));
}

fn each_line_is_followed_once_through_a_restart(lab: &Lab) {
    let path = lab.controller.with_file_name("followed");
    let mut command = lab.command("esplan", &["lines", "source:app", "--follow"]);
    let following = Following(command.stdout(File::create(&path).expect("a file")).spawn().expect("esplan"));
    let printed = || sorted_numbers(&fs::read_to_string(&path).expect("its output"));
    let await_count = |count: usize| {
        until("the printed lines", PATIENCE, || {
            thread::park_timeout(Duration::from_secs(1));
            printed().len() >= count
        });
    };
    let mut written = LINES / 10;
    write_numbered(lab, 0..written);
    await_count(written);
    let (early_peak, early) = (following.peak_kib(), hours_ago(0));
    thread::scope(|scope| {
        let restart = scope.spawn(|| lab.run("esapply", &["restart", "opensearch", "--yes"]).expect(0));
        while !restart.is_finished() && written < LINES {
            write_numbered(lab, written..written + 300);
            written += 300;
            thread::park_timeout(Duration::from_secs(1));
        }
    });
    write_numbered(lab, written..LINES);
    await_count(LINES);

    // One line is delivered again. Another has waited for its shard since before the restart.
    let index = format!("/lines-{}", early[..10].replace('-', "."));
    let mut repeat: Value = serde_json::from_str(&lines(lab, &["\"line 7\"", "--format", "json"]).stdout).expect("one");
    repeat["@timestamp"] = repeat["time"].take();
    put(lab, &format!("{index}/_doc/replaced-by-the-pipeline?refresh=true"), &repeat);
    let late = json!({"arrived": early, "source": "app", "message": format!("line {LINES}")});
    put(lab, &format!("{index}/_doc/late?pipeline=_none&refresh=true"), &late);
    write_numbered(lab, LINES + 1..LINES + 2);
    await_count(LINES + 2);
    assert!(printed().into_iter().eq(0..LINES + 2), "{} lines", printed().len());
    let peak = following.peak_kib();
    println!("{written} lines until the end of the restart; peak memory {early_peak} KiB, then {peak} KiB");
    assert!(peak < early_peak + 40 * 1024);
}

fn a_partial_answer_is_no_success(lab: &Lab) {
    lab.run("esapply", &["stop", "opensearch@node1", "--yes", "--why", "a test"]).expect(0);
    says(lab, &["cart"], 0, "2 lines since");
    let properties =
        json!({"@timestamp": {"type": "date"}, "message": {"type": "text"}, "typed.path": {"type": "long"}});
    put(lab, "/lines-old", &json!({"mappings": {"dynamic": false, "properties": properties}}));
    put(lab, "/lines-old/_doc/1?refresh=true", &json!({"@timestamp": hours_ago(5), "typed": {"path": 7}}));
    says(lab, &["(cart"], 1, "rejects the query");
    says(lab, &["(cart", "--follow"], 1, "rejects the query");
    assert!(!lines(lab, &["cart"]).expect(0).stderr.contains("warning"));
    says(lab, &["cart", "--since", "1d"], 0, "`message` is not split at dots in 1 line");
    assert_eq!(says(lab, &[r#"typed.path:"/pay""#, "--since", "1d"], 3, "did not answer").lines().count(), 1);
    says(lab, &["typed.path:7", "--since", "1d"], 3, "`typed.path` has an earlier type in 1 line");
    says(lab, &["typed.status:500"], 0, "1 line since");
    says(lab, &["typed.status:500", "--since", "1d"], 3, "`typed.status` is missing in lines-old, with 1 line");
    let nowhere = json!({"settings": {"routing.allocation.require._name": "nowhere"}});
    put(lab, "/lines-lost?wait_for_active_shards=0", &nowhere);
    assert_eq!(says(lab, &["cart"], 3, "shards did not answer").lines().count(), 2);
    lab.edit("app.log\"", "app.log\" format=\"access\"");
    says(lab, &["typed.status:500"], 3, "`typed.status` does not cover 60");
    lab.edit("field \"path\"", "index \"other\"");
    says(lab, &[], 3, "there is no open index other-*");
}

#[test]
#[ignore = "three secured search nodes, and their restart: 7 minutes"]
fn lines_are_searched_counted_and_followed() {
    let lab = secured_platform();
    says(&lab, &[], 3, "the lines can't be searched");
    append(&log_folder(&lab, "node1").join("web.log"), WEB_LOG.as_bytes());
    lab.esapply(&[]).expect(0);
    queries_are_answered_or_explained(&lab);
    each_line_is_followed_once_through_a_restart(&lab);
    a_partial_answer_is_no_success(&lab);
}
