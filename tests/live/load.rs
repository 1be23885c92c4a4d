//! The tools of `fixtures/accept` beside a lab: a writer that remembers acknowledged writes, and watchers from outside.

use crate::lab::{Lab, alive, signal, until};
use serde_json::Value;
use std::fs::{self, File};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

fn tool(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/accept").join(name)
}

/// One of the tools, ended when it is dropped.
struct Tool(Child);

impl Tool {
    fn start(name: &str, args: &[String], log: &Path) -> Self {
        let log = File::create(log).expect("a log");
        let mut command = Command::new("python3");
        command.arg("-B").arg(tool(name)).args(args).stdin(Stdio::null());
        Self(command.stdout(log.try_clone().expect("the log")).stderr(log).spawn().expect("python3"))
    }

    /// Makes the tool write its report. Fails if the tool had already ended by itself.
    fn end(&mut self) {
        signal(self.0.id(), "TERM");
        let ended = self.0.wait().expect("it ends");
        assert!(ended.success(), "a tool of the acceptance ended with {ended}: see its log");
    }
}

impl Drop for Tool {
    fn drop(&mut self) {
        if self.0.try_wait().is_ok_and(|ended| ended.is_none()) && alive(self.0.id()) {
            let _ = self.0.kill();
            let _ = self.0.wait();
        }
    }
}

/// A number of a report.
#[track_caller]
fn figure(of: &Value, name: &str) -> f64 {
    of[name].as_f64().unwrap_or_else(|| panic!("no {name} in {of}"))
}

/// The instances of a service that are watched from outside, one on each of these hosts.
pub struct Watched {
    pub service: &'static str,
    pub role: &'static str,
    pub port: u16,
    /// The request: an HTTP path, `!SEND!EXPECT`, or only a connection.
    pub ask: &'static str,
    pub hosts: RangeInclusive<u8>,
}

/// How much load there is, and how much of it must succeed. A writer that stops must be found, and a busy machine must not
/// fail the test.
#[derive(Clone, Copy)]
struct Pace {
    /// Writes a second to each service; a tenth of them must have been acknowledged in the end.
    writes: f64,
    /// Seconds between looks at an instance.
    every: f64,
    /// Seconds without an acknowledged write that fail the test.
    gap: f64,
}

const FULL: Pace = Pace { writes: 50.0, every: 0.1, gap: 60.0 };
const LIGHT: Pace = Pace { writes: 10.0, every: 0.5, gap: 120.0 };

/// The load during a change of the platform.
pub struct Load {
    writer: Tool,
    watcher: Tool,
    folder: PathBuf,
    services: Vec<String>,
    /// Options of the writer for a secured service.
    login: Vec<String>,
    pace: Pace,
    began: Instant,
}

impl Load {
    /// Like [`Self::on`], for a platform that leaves two processors little time: ten writes and two looks a second.
    pub fn light(lab: &Lab, hosts: RangeInclusive<u8>, all: &[Watched]) -> Self {
        Self::with(lab, hosts, all, LIGHT, None)
    }

    /// The same for Kafka alone, through the listener with this port. `login` is a file for the writer.
    pub fn logged_in(lab: &Lab, hosts: RangeInclusive<u8>, all: &[Watched], port: u16, login: &Path) -> Self {
        Self::with(lab, hosts, all, LIGHT, Some((port, login)))
    }

    /// Writes to Elasticsearch (port 9200) and Kafka (port 9092) on some hosts, as far as one of them is watched, and watches
    /// others, or the same. Returns when each service has acknowledged a write.
    pub fn on(lab: &Lab, hosts: RangeInclusive<u8>, all: &[Watched]) -> Self {
        Self::with(lab, hosts, all, FULL, None)
    }

    fn with(lab: &Lab, hosts: RangeInclusive<u8>, all: &[Watched], pace: Pace, secured: Option<(u16, &Path)>) -> Self {
        let kafka = secured.map_or(9092, |(port, _)| port);
        let login = secured.map(|(_, login)| ["--login".to_owned(), login.display().to_string()].to_vec());
        let login = login.unwrap_or_default();
        let folder = lab.controller.with_file_name(format!("load-{kafka}"));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).expect("a folder");
        let addresses = |port: u16| {
            let list: Vec<String> = hosts.clone().map(|host| format!("{}:{port}", lab.address(host))).collect();
            list.join(",")
        };
        let known = [("elasticsearch", 9200), ("kafka", kafka)];
        let known = known.into_iter().filter(|(name, _)| all.iter().any(|one| one.service == *name));
        let services: Vec<String> = known.flat_map(|(name, port)| [format!("--{name}"), addresses(port)]).collect();
        let dir = ["--dir".to_owned(), folder.display().to_string()];
        let rate = ["--rate".to_owned(), pace.writes.to_string()];
        let run = [vec!["run".to_owned()], dir.to_vec(), rate.to_vec(), services.clone(), login.clone()].concat();
        let writer = Tool::start("writer.py", &run, &folder.join("writer.log"));
        let mut watched = vec!["--out".to_owned(), folder.join("watch.json").display().to_string()];
        watched.extend(["--every".to_owned(), pace.every.to_string()]);
        for Watched { service, role, port, ask, hosts } in all {
            for host in hosts.clone() {
                let name = format!("node{host}");
                let record = lab.prefix(&name).join("run").join(format!("{role}.proc"));
                let proc = lab.proc(&name);
                let address = lab.address(host);
                watched.push(format!(
                    "{service}={role}@{name}={address}:{port}{ask}={}={}",
                    record.display(),
                    proc.display()
                ));
            }
        }
        let watcher = Tool::start("watch.py", &watched, &folder.join("watch.log"));
        until("the writer's first acknowledged writes", Duration::from_mins(1), || folder.join("ready").exists());
        Self { writer, watcher, folder, services, login, pace, began: Instant::now() }
    }

    /// Watches from now on that every shard and every partition has an available copy.
    pub fn copies(&self) -> Copies {
        let report = self.folder.join("copies.json");
        let out = ["--out".to_owned(), report.display().to_string()];
        let args = [out.to_vec(), self.services.clone()].concat();
        Copies {
            tool: Tool::start("copies.py", &args, &self.folder.join("copies.log")),
            report,
            watched: self.services.len() / 2,
        }
    }

    /// The errors that the writer has met so far, each as the service or the connection gave it.
    pub fn errors(&self) -> Vec<String> {
        let services = self.services.iter().filter_map(|word| word.strip_prefix("--"));
        let records = services.map(|service| fs::read_to_string(self.folder.join(format!("{service}.acked"))));
        let records: String = records.map(|record| record.expect("the writer's record")).collect();
        records.lines().filter_map(|line| Some(line.split_once(" error ")?.1.to_owned())).collect()
    }

    /// Ends both tools. Writes must have gone on, and every acknowledged one must be there. Returns the reports of the
    /// watcher and the writer.
    pub fn finish(mut self) -> (Value, String) {
        let elapsed = self.began.elapsed().as_secs_f64();
        self.writer.end();
        self.watcher.end();
        let dir = self.folder.display().to_string();
        let verify = Command::new("python3")
            .arg("-B")
            .arg(tool("writer.py"))
            .args(["verify", "--dir", &dir])
            .args(&self.services)
            .args(&self.login)
            .output()
            .expect("the writer verifies");
        let said = String::from_utf8_lossy(&verify.stdout).into_owned();
        println!("{said}");
        let complaint = String::from_utf8_lossy(&verify.stderr);
        assert!(verify.status.success(), "acknowledged writes are missing:\n{said}{complaint}");
        let written: Value = serde_json::from_str(&said).expect("JSON");
        for service in self.services.iter().filter_map(|word| word.strip_prefix("--")) {
            let found = &written[service];
            let least = elapsed * self.pace.writes / 10.0;
            assert!(figure(found, "acknowledged") >= least, "{service}: {found} in {elapsed:.0} seconds");
            assert!(figure(found, "longest_gap_seconds") < self.pace.gap, "{service}: writes stopped: {found}");
        }
        let report = fs::read_to_string(self.folder.join("watch.json")).expect("the watcher's report");
        (serde_json::from_str(&report).expect("JSON"), said)
    }
}

/// The watch over shards and partitions.
pub struct Copies {
    tool: Tool,
    report: PathBuf,
    /// How many services it watches.
    watched: usize,
}

impl Copies {
    /// Ends the watch. It must have looked often enough, and must never have seen a shard or partition without a copy.
    pub fn finish(mut self) {
        self.tool.end();
        let report = fs::read_to_string(&self.report).expect("a report");
        println!("{report}");
        let said: Value = serde_json::from_str(&report).expect("JSON");
        let said = said.as_object().expect("a report");
        assert_eq!(said.len(), self.watched, "{report}");
        for (what, seen) in said {
            let looks = figure(seen, "looks");
            assert!(looks * 5.0 >= figure(seen, "seconds"), "{what}: less than a look in five seconds: {seen}");
            assert!(figure(seen, "longest_unanswered_seconds") < 60.0, "{what}: no instance answered: {seen}");
            assert_eq!(seen["lost"], serde_json::json!([]), "{what} without a copy");
        }
    }
}
