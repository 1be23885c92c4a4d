//! Real `ElastAlert` on three hosts, with a secured `OpenSearch`: whatever happens to the host that runs the rules, each match
//! is reported once.

use crate::lab::{Lab, alive, until};
use crate::machines::Machines;
use crate::secured::ca;
use crate::secured_search::{CA, OPS, PATIENCE, SMALL, SearchClient, TLS, cluster, put, write_files};
use serde_json::json;
use std::fs;
use std::time::SystemTime;

const HOSTS: [&str; 3] = ["node2", "node3", "node4"];

/// Without `realert` a second report would be held back.
const RULE: &str = "name: boom\ntype: any\nindex: app-*\nrealert: {minutes: 0}\nfilter: []\nalert: [debug]\n";

struct Alerting {
    lab: Lab,
    matches: Vec<&'static str>,
}

impl Alerting {
    fn machines(&self) -> &Machines {
        self.lab.machines.as_ref().expect("machines")
    }

    /// The host of each report of a match.
    fn reports(&self, word: &str) -> Vec<&'static str> {
        let of_host = |host: &'static str| {
            let log = fs::read_to_string(self.lab.prefix(host).join("log/elastalert/console.log")).unwrap_or_default();
            vec![host; log.matches(&format!("message: {word}\n")).count()]
        };
        HOSTS.into_iter().flat_map(of_host).collect()
    }

    /// Waits for the record of a run that ends after now. The next instance begins there, so it finds no earlier match again.
    fn await_recorded_run(&self) {
        let now = humantime::format_rfc3339_millis(SystemTime::now()).to_string();
        let query = json!({ "query": { "range": { "endtime": { "gt": now } } } });
        let search = SearchClient::new(&self.lab, 1, Some(OPS));
        until("a recorded run", PATIENCE, || {
            search.send("POST", "/elastalert_status_status/_count", Some(&query)).1["count"].as_u64() > Some(0)
        });
    }

    /// Writes a match, and returns the host that reports it. Every earlier match still has one report.
    #[track_caller]
    fn reporter_of(&mut self, word: &'static str) -> &'static str {
        let now = humantime::format_rfc3339_millis(SystemTime::now()).to_string();
        let document = json!({ "@timestamp": now, "message": word });
        let written =
            SearchClient::new(&self.lab, 1, Some(OPS)).send("POST", "/app-1/_doc?refresh=true", Some(&document));
        assert_eq!(written.0, 201, "{}", written.1);
        until(word, PATIENCE, || !self.reports(word).is_empty());
        self.matches.push(word);
        for word in &self.matches {
            assert_eq!(self.reports(word).len(), 1, "{word}: {:?}", self.reports(word));
        }
        self.reports(word)[0]
    }
}

#[test]
#[ignore = "OpenSearch, and two takeovers of half a minute"]
fn a_match_is_reported_once_after_a_host_has_lost_power_or_has_hung() {
    let roles = format!(
        r#"opensearch on="node1" {{ {SMALL} {TLS} }}
        elastalert on="node[2-4]" {{ rules "boom.yaml"; run-every "3s"; search-user "alerts"; search-password "app"; }}"#
    );
    let lab = Lab::over_ssh("standby", &cluster(CA, &roles).replace("[1-3]", "[1-4]"), Machines::up(4, "root", false));
    write_files(&lab, &[("first", &ca("first"))]);
    put(&lab, "boom.yaml", RULE);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let mut alerting = Alerting { lab, matches: Vec::new() };
    let first = alerting.reporter_of("at-first");
    assert!(alerting.lab.esplan(&["status"]).expect(0).text().contains(&format!("Z on {first}")));

    alerting.await_recorded_run();
    alerting.machines().make("kill", first);
    let second = alerting.reporter_of("after-the-loss");
    assert_ne!(second, first);
    alerting.machines().make("boot", first);
    alerting.lab.esapply(&[]).expect(0);
    assert_eq!(alerting.reporter_of("after-the-boot"), second);

    alerting.await_recorded_run();
    let hung_process = alerting.lab.pid("elastalert", second);
    alerting.machines().make("freeze", second);
    assert_ne!(alerting.reporter_of("while-it-hangs"), second);
    alerting.machines().make("thaw", second);
    until("the end of the hung process", PATIENCE, || !alive(hung_process));
    alerting.reporter_of("after-the-thaw");

    alerting.await_recorded_run();
    alerting.lab.edit("run-every \"3s\"", "run-every \"4s\"");
    alerting.lab.esapply(&[]).expect(0);
    alerting.reporter_of("after-a-rollout");
    alerting.lab.esplan(&["--detailed-exitcode"]).expect(0);
}
