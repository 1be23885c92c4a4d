//! What the tests of the flow of lines share: the Collector, writers of numbered lines, and their count in the index.

use crate::lab::{Lab, until};
use crate::look;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// The content of `versions`. This build of OpenSearch has ingest pipelines.
pub const VERSIONS: &str = r#"supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; opensearch "2.19.1";"#;

/// All indices of lines.
pub const INDICES: &str = "lines-*";

/// Puts the Collector for tests into `install/`. The first call on a machine builds it.
pub fn provide_collector(lab: &Lab) {
    let build = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/collector/build");
    let built = Command::new(build).arg(lab.controller.join("install")).stdout(Stdio::null()).status();
    assert!(built.expect("fixtures/collector/build").success());
}

const ONE_HOST: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { VERSIONS }
rollout { canary 1 soak="1s"; }
hosts { app1 address="{network}.1" transport="local"; }
roles {
    opensearch on="app1" { heap "400m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
    shipper on="app1" { logs "app" files="/var/tmp/es_cluster/{cluster}/apps/app1/app.log"; }
}
"#;

/// Declares the smallest flow: on the host `app1`, a shipper sends the lines of a [`LineWriter`] to a search node.
pub fn one_host_flow(name: &str) -> Lab {
    let lab = Lab::new(name, &ONE_HOST.replace("VERSIONS", VERSIONS));
    provide_collector(&lab);
    lab
}

/// The process of the Collector. The recorded one is its parent, which limits the time of a stop.
pub fn collector_pid(lab: &Lab, role: &str, host: &str) -> u32 {
    let parent = lab.pid(role, host);
    let children = fs::read_to_string(format!("/proc/{parent}/task/{parent}/children")).expect("it runs");
    children.trim().parse().expect("one child")
}

/// Creates the folder for the logs of a host's applications. In a cluster file it is `/opt/apps` on a machine, and
/// `/var/tmp/es_cluster/{cluster}/apps/HOST` on a sandbox host.
pub fn log_folder(lab: &Lab, host: &str) -> PathBuf {
    let folder = match lab.machines {
        Some(_) => lab.prefix(host).with_file_name("apps"),
        None => lab.hosts.join("apps").join(host),
    };
    fs::create_dir_all(&folder).expect("a folder");
    folder
}

/// Adds bytes to a file that every user can read.
pub fn append(path: &Path, bytes: &[u8]) {
    open_log(path).write_all(bytes).expect("a line");
}

fn open_log(path: &Path) -> File {
    let file = OpenOptions::new().create(true).append(true).open(path).expect("a log file");
    file.set_permissions(fs::Permissions::from_mode(0o644)).expect("a mode");
    file
}

/// The lines `line HOST 1` to `line HOST COUNT`.
#[derive(Debug, Clone)]
pub struct WrittenLines {
    pub host: String,
    pub count: u64,
}

/// Writes numbered lines to `app.log` in the [`log_folder`] of a host, until it is finished or dropped.
pub struct LineWriter {
    host: String,
    path: PathBuf,
    state: Arc<WriterState>,
    thread: Option<JoinHandle<()>>,
}

struct WriterState {
    file: Mutex<File>,
    written: AtomicU64,
    ends: AtomicBool,
}

impl LineWriter {
    pub fn start(lab: &Lab, host: &str, lines_per_second: u32) -> Self {
        let path = log_folder(lab, host).join("app.log");
        let file = Mutex::new(open_log(&path));
        let state = Arc::new(WriterState { file, written: AtomicU64::new(0), ends: AtomicBool::new(false) });
        let (shared, name) = (Arc::clone(&state), host.to_owned());
        let thread = thread::spawn(move || {
            while !shared.ends.load(Ordering::Relaxed) {
                let line = format!("line {name} {}\n", shared.written.load(Ordering::Relaxed) + 1);
                shared.file.lock().expect("the file").write_all(line.as_bytes()).expect("a line");
                shared.written.fetch_add(1, Ordering::Relaxed);
                thread::park_timeout(Duration::from_secs(1) / lines_per_second);
            }
        });
        Self { host: host.to_owned(), path, state, thread: Some(thread) }
    }

    /// The lines so far.
    pub fn so_far(&self) -> WrittenLines {
        WrittenLines { host: self.host.clone(), count: self.written() }
    }

    /// The number of lines so far.
    pub fn written(&self) -> u64 {
        self.state.written.load(Ordering::Relaxed)
    }

    /// Renames the files as logrotate does. Some more lines go to the renamed file before the new one is opened.
    pub fn rotate(&self) {
        let numbered = |number: u32| self.path.with_extension(format!("log.{number}"));
        let free = (1..u32::MAX).find(|number| !numbered(*number).exists()).expect("a number");
        for number in (1..free).rev() {
            fs::rename(numbered(number), numbered(number + 1)).expect("a rotated file");
        }
        fs::rename(&self.path, numbered(1)).expect("the log file");
        let before = self.written();
        until("lines in the renamed file", Duration::from_mins(1), || self.written() > before + 5);
        *self.state.file.lock().expect("the file") = open_log(&self.path);
    }

    /// Ends the writing.
    pub fn finish(mut self) -> WrittenLines {
        self.state.ends.store(true, Ordering::Relaxed);
        self.thread.take().expect("a thread").join().expect("the writer");
        self.so_far()
    }
}

impl Drop for LineWriter {
    fn drop(&mut self) {
        self.state.ends.store(true, Ordering::Relaxed);
    }
}

/// Sends a method, a path and a body to the search service. `None` unless the status is 2xx.
pub type Ask<'a> = &'a dyn Fn(&str, &str, Option<&Value>) -> Option<Value>;

/// Asks a search node that has neither TLS nor a login.
pub fn ask_open(address: &str) -> impl Fn(&str, &str, Option<&Value>) -> Option<Value> + use<> {
    let address = address.to_owned();
    move |method, path, body| {
        let (status, text) = look::http(method, &address, 9200, path, body.map(Value::to_string).as_deref())?;
        serde_json::from_str(&text).ok().filter(|_| (200..300).contains(&status))
    }
}

/// Every document that matches a query, after a refresh. `None` if the service does not answer in full.
pub fn documents(ask: Ask<'_>, query: &Value) -> Option<Vec<Value>> {
    ask("POST", &format!("/{INDICES}/_refresh"), None)?;
    let search = json!({"query": query, "size": 5000, "sort": ["_doc"]});
    let mut page = ask("POST", &format!("/{INDICES}/_search?scroll=1m"), Some(&search))?;
    let mut found = Vec::new();
    loop {
        let hits = page["hits"]["hits"].as_array().filter(|_| page["_shards"]["failed"] == 0)?;
        let scroll_id = &page["_scroll_id"];
        if hits.is_empty() {
            ask("DELETE", "/_search/scroll", Some(&json!({"scroll_id": scroll_id})));
            return Some(found);
        }
        found.extend(hits.iter().map(|hit| hit["_source"].clone()));
        page = ask("POST", "/_search/scroll", Some(&json!({"scroll": "1m", "scroll_id": scroll_id})))?;
    }
}

/// Waits until at least `count` documents match a query, and returns all that do.
#[track_caller]
pub fn await_documents(ask: Ask<'_>, query: &Value, count: usize, limit: Duration) -> Vec<Value> {
    let found = || documents(ask, query).unwrap_or_default();
    poll(limit, found, |found| found.len() >= count)
        .unwrap_or_else(|found| panic!("{} of {count}: {query}", found.len()))
}

/// Reads until the result is complete, or gives the last one after the limit.
fn poll<T>(limit: Duration, read: impl Fn() -> T, is_complete: impl Fn(&T) -> bool) -> Result<T, T> {
    let begin = Instant::now();
    loop {
        match read() {
            result if is_complete(&result) => return Ok(result),
            result if begin.elapsed() > limit => return Err(result),
            // Each reading fetches all documents, which is work for the service.
            _ => thread::park_timeout(Duration::from_secs(2)),
        }
    }
}

/// How many written lines the index lacks, and how many further copies it has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LineCount {
    pub missing: u64,
    pub doubled: u64,
}

/// Compares the index with the written lines.
pub fn count_lines(ask: Ask<'_>, written: &[WrittenLines]) -> Option<LineCount> {
    let found = documents(ask, &json!({"match": {"message": "line"}}))?;
    let mut copies: BTreeMap<&str, u64> = BTreeMap::new();
    for message in found.iter().filter_map(|document| document["message"].as_str()) {
        *copies.entry(message).or_default() += 1;
    }
    let mut count = LineCount::default();
    for WrittenLines { host, count: last } in written {
        for number in 1..=*last {
            match copies.get(format!("line {host} {number}").as_str()) {
                Some(copies) => count.doubled += copies - 1,
                None => count.missing += 1,
            }
        }
    }
    Some(count)
}

/// Waits until no written line is missing; fails the test if one still is after the limit.
#[track_caller]
pub fn await_lines(ask: Ask<'_>, written: &[WrittenLines], limit: Duration) -> LineCount {
    match poll(limit, || count_lines(ask, written), |count| count.is_some_and(|count| count.missing == 0)) {
        Ok(Some(count)) => count,
        last => panic!("waited {limit:?} for {written:?}: {last:?}"),
    }
}
