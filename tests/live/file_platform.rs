//! The smallest platform with Kafka, for the tests of log files and their account.

use crate::flow_support::{VERSIONS, append, ask_open, documents, log_folder, provide_collector};
use crate::lab::{Lab, Ran, until};
use serde_json::{Value, json};
use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

pub const PATIENCE: Duration = Duration::from_mins(4);

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { VERSIONS }
rollout { canary 1 soak="1s"; }
hosts { node1 address="{network}.1" transport="local"; app1 address="{network}.2" transport="local"; }
roles {
    kafka on="node1" { heap "256m"; }
    opensearch on="node1" { heap "400m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
    indexer on="node1" { refresh "2s"; }
    shipper on="app1" { SOURCES
    }
}
"#;

pub struct FilePlatform {
    pub lab: Lab,
    /// `LOGS` in the sources.
    pub folder: PathBuf,
}

/// The lines `WORD 1` to `WORD COUNT`.
pub fn numbered(word: &str, count: usize) -> String {
    let mut text = String::new();
    (1..=count).for_each(|number| writeln!(text, "{word} {number}").expect("a line"));
    text
}

impl FilePlatform {
    pub fn declared(name: &str, sources: &str) -> Self {
        let sources = sources.replace("LOGS", "/var/tmp/es_cluster/{cluster}/apps/app1");
        let lab = Lab::new(name, &CLUSTER.replace("VERSIONS", VERSIONS).replace("SOURCES", &sources));
        provide_collector(&lab);
        lab.esplan(&["lock"]).expect(0);
        Self { folder: log_folder(&lab, "app1"), lab }
    }

    pub fn append(&self, name: &str, text: &str) {
        let path = self.folder.join(name);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        append(&path, text.as_bytes());
    }

    pub fn stop(&self, role: &str) {
        self.lab.run("esapply", &["stop", role, "--yes", "--waive", "outage=a test"]).expect(0);
    }

    pub fn start(&self, role: &str) {
        self.lab.run("esapply", &["start", role, "--yes"]).expect(0);
    }

    pub fn ask(&self, method: &str, path: &str, body: Option<&Value>) -> Option<Value> {
        ask_open(&self.lab.address(1))(method, path, body)
    }

    /// The documents that have a word.
    pub fn with_word(&self, word: &str) -> Vec<Value> {
        documents(&ask_open(&self.lab.address(1)), &json!({"match": {"message": word}})).unwrap_or_default()
    }

    #[track_caller]
    pub fn await_exactly(&self, word: &str, count: usize) {
        until(&format!("{count} lines with {word}"), PATIENCE, || self.with_word(word).len() >= count);
        assert_eq!(self.with_word(word).len(), count, "{word}");
    }

    /// Waits until `esplan status` has a text.
    #[track_caller]
    pub fn await_status(&self, text: &str) -> Ran {
        until(text, PATIENCE, || self.lab.esplan(&["status"]).stdout.contains(text));
        self.lab.esplan(&["status"])
    }

    pub fn account(&self) -> Value {
        let status: Value =
            serde_json::from_str(&self.lab.esplan(&["status", "--format", "json"]).stdout).expect("JSON");
        let indexer = status["services"].as_array().into_iter().flatten().find(|one| one["service"] == "indexer");
        indexer.expect("the indexer")["values"]["files"].clone()
    }
}
