//! Work beside a change: something that is repeated, and log lines that a search must find.

use crate::lab::{Lab, alive, try_signal, until};
use crate::look;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

/// Work that a thread of this program repeats until it is ended.
pub struct Beside<T> {
    ended: Arc<AtomicBool>,
    thread: JoinHandle<T>,
}

impl<T: Send + 'static> Beside<T> {
    pub fn start(every: Duration, mut state: T, mut step: impl FnMut(&mut T) + Send + 'static) -> Self {
        let ended = Arc::new(AtomicBool::new(false));
        let end = Arc::clone(&ended);
        let thread = std::thread::spawn(move || {
            while !end.load(Ordering::Relaxed) {
                step(&mut state);
                std::thread::park_timeout(every);
            }
            state
        });
        Self { ended, thread }
    }

    /// Ends it, and returns its result.
    pub fn end(self) -> T {
        self.ended.store(true, Ordering::Relaxed);
        self.thread.thread().unpark();
        self.thread.join().expect("it ends")
    }
}

/// Runs `esapply`, and kills it when a line of its journal has all these texts.
pub fn kill_apply_at(lab: &Lab, texts: &[&str]) {
    let mut apply = lab.command("esapply", &["--yes"]).spawn().expect("esapply");
    let of_run = format!("-{}.jsonl", apply.id());
    let has_begun = |host: &str| {
        let journals = fs::read_dir(lab.prefix(host).join("log/history")).into_iter().flatten().flatten();
        let mut journals = journals.filter(|entry| entry.file_name().to_string_lossy().ends_with(&of_run));
        let journal = journals.next().and_then(|entry| fs::read_to_string(entry.path()).ok()).unwrap_or_default();
        journal.lines().any(|line| texts.iter().all(|text| line.contains(text)))
    };
    until(&format!("{texts:?} in a journal"), Duration::from_mins(8), || {
        assert!(alive(apply.id()), "esapply has ended before {texts:?}");
        ["node1", "node2", "node3"].into_iter().any(has_begun)
    });
    try_signal(apply.id(), "KILL");
    assert_eq!(apply.wait().expect("it ends").code(), None, "esapply has ended before the signal");
}

/// Collects the sets of machines on which a port is closed at the same time, by their own tables of sockets.
pub fn watch_closed_port(lab: &Lab, hosts: &[&'static str], port: u16) -> Beside<BTreeSet<Vec<&'static str>>> {
    let tables_of = |host| ["tcp6", "tcp"].map(|name| lab.proc(host).join("1/net").join(name));
    let tables: Vec<_> = hosts.iter().map(|host| (*host, tables_of(host))).collect();
    let port = format!(":{port:04X}");
    Beside::start(Duration::from_millis(500), BTreeSet::new(), move |seen| {
        // The columns are: number, local address, remote address, state. 0A is LISTEN.
        let listens = |row: &str| matches!(row.split_whitespace().collect::<Vec<_>>()[..], [_, local, _, "0A", ..] if local.ends_with(&port));
        let is_open =
            |files: &[_; 2]| files.iter().flat_map(fs::read_to_string).any(|table| table.lines().any(listens));
        let closed: Vec<&str> = tables.iter().filter(|(_, files)| !is_open(files)).map(|(host, _)| *host).collect();
        if !closed.is_empty() {
            seen.insert(closed);
        }
    })
}

/// Writes numbered lines into a log until it is ended, and returns how many.
pub fn write_lines(log: PathBuf, every: Duration) -> Beside<u64> {
    Beside::start(every, 0, move |written| {
        let mut log = fs::File::options().create(true).append(true).open(&log).expect("a log");
        writeln!(log, "quetzal {written}").expect("written");
        *written += 1;
    })
}

/// The result of a search; empty if there is no index yet.
pub fn search(lab: &Lab, index: &str, body: &serde_json::Value) -> serde_json::Value {
    let path = |what: &str| format!("/{index}/{what}?ignore_unavailable=true");
    let _ = look::http("POST", &lab.address(1), 9200, &path("_refresh"), None);
    let found = look::http("POST", &lab.address(1), 9200, &path("_search"), Some(&body.to_string()));
    let found = found.filter(|(status, _)| *status == 200).map_or_default(|(_, body)| body);
    serde_json::from_str(&found).unwrap_or_default()
}

/// The number of documents that a query finds.
pub fn count(lab: &Lab, index: &str, query: &str) -> u64 {
    let found = search(lab, index, &serde_json::json!({"size": 0, "query": {"query_string": {"query": query}}}));
    let total = &found["hits"]["total"];
    // A number before 7.0.
    total.as_u64().or_else(|| total["value"].as_u64()).unwrap_or(0)
}

/// Waits for the first document of an index.
#[track_caller]
pub fn until_some(lab: &Lab, index: &str) {
    until(&format!("something in {index}"), Duration::from_mins(2), || count(lab, index, "*") > 0);
}

/// Waits until a search has found each line `quetzal NUMBER`. Returns how many lines are there more than once.
#[track_caller]
pub fn all_lines(lab: &Lab, index: &str, written: u64) -> usize {
    let query = serde_json::json!({"size": 10000, "_source": ["message"], "query": {"query_string": {"query": "message:quetzal"}}});
    let found = || {
        let mut count: BTreeMap<u64, u64> = BTreeMap::new();
        for hit in search(lab, index, &query)["hits"]["hits"].as_array().into_iter().flatten() {
            let number =
                hit["_source"]["message"].as_str().and_then(|text| text.strip_prefix("quetzal ")?.parse().ok());
            *count.entry(number.expect("a line of ours")).or_default() += 1;
        }
        count
    };
    assert!(written < 9000, "{written} lines are more than one search finds");
    until("the last lines", Duration::from_mins(2), || found().len() as u64 == written);
    let twice = found().values().filter(|count| **count > 1).count();
    println!("{written} lines arrived, {twice} of them more than once");
    twice
}
