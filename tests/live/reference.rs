//! The reference platform, `fixtures/platform`, from nothing. Each service is asked by its own client, and a log line
//! travels through all of it.

use crate::clients::{self, Places};
use crate::lab::{Lab, Ran, until};
use crate::look;
use crate::platform::listing;
use crate::running::count;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The reference platform, with the addresses of a lab.
pub fn platform() -> String {
    in_lab(include_str!("../../fixtures/platform/cluster.kdl"))
}

/// The same platform with older software: Elasticsearch 6, and Kafka with ZooKeeper.
pub fn older() -> String {
    in_lab(include_str!("../../fixtures/platform/older.kdl"))
}

/// The older platform with as few instances as its rollouts need. The stores have three hosts, and the warm nodes two. `node3`
/// has every role, and is the only host of the others.
pub fn small() -> String {
    const EDITS: &[(&str, &str)] = &[
        ("\"warm\" on=\"node[1-4]\"", "\"warm\" on=\"node[2-3]\""),
        ("beat on=\"node[1-4]\"", "beat on=\"node3\""),
        ("[1-4]", "[1-3]"),
        ("on=\"node[1-2]\"", "on=\"node3\""),
        ("on=\"node[3-4]\"", "on=\"node3\""),
        ("on=\"node2\"", "on=\"node3\""),
        ("on=\"node4\"", "on=\"node3\""),
        ("soak=\"5s\"", "soak=\"1s\""),
    ];
    EDITS.iter().fold(older(), |text, (from, to)| {
        assert!(text.contains(from), "{from:?} is not in\n{text}");
        text.replace(from, to)
    })
}

fn in_lab(text: &str) -> String {
    text.replace("127.0.78.", "{network}.").replace("cluster \"platform\"", "cluster \"{cluster}\"")
}

/// A lab with the reference platform, and with the files beside its cluster file.
pub fn lab(name: &str, text: &str) -> Lab {
    let lab = Lab::new(name, text);
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/platform");
    for folder in fs::read_dir(fixture).expect("the fixture").flatten().filter(|entry| entry.path().is_dir()) {
        let to = lab.controller.join(folder.file_name());
        fs::create_dir_all(&to).expect("a folder");
        for file in fs::read_dir(folder.path()).expect("its files").flatten() {
            let text = fs::read_to_string(file.path()).expect("a text");
            fs::write(to.join(file.file_name()), text.replace("127.0.78", &lab.network)).expect("written");
        }
    }
    lab
}

/// Gives the daily indices of Elasticsearch 6 one shard each, by making them again. With the default of five, which are
/// refreshed each second, the nodes would keep two processors busy without any load.
pub fn few_shards(lab: &Lab) {
    let template = r#"{"index_patterns": ["*"], "settings": {"number_of_shards": 1, "refresh_interval": "5s"}}"#;
    for (method, path, body) in [("PUT", "/_template/few-shards", Some(template)), ("DELETE", "/logs-*,*beat-*", None)]
    {
        let answer = look::http(method, &lab.address(1), 9200, path, body).expect("an answer");
        assert_eq!(answer.0, 200, "{method} {path}: {}", answer.1);
    }
}

/// The folder of some software on a host.
pub fn software(lab: &Lab, host: &str, name: &str) -> PathBuf {
    let folder = lab.prefix(host).join("software");
    let entries = fs::read_dir(&folder).expect("software").flatten().map(|entry| entry.path());
    let mut found = entries.filter(|path| {
        path.is_dir() && path.file_name().is_some_and(|file| file.to_string_lossy().starts_with(&format!("{name}-")))
    });
    found.next().unwrap_or_else(|| panic!("no {name} in {}", folder.display()))
}

/// The output of a program in a Java service's own package.
#[track_caller]
pub fn java(lab: &Lab, host: &str, (package, jars): (&str, &str), class: &str, words: &[&str]) -> String {
    let java = software(lab, host, "jdk").join("bin/java");
    let jars = software(lab, host, package).join(jars);
    let ran = Command::new(java)
        .args(["-Xmx128m", "-cp", &format!("{}/*", jars.display()), class])
        .args(words)
        .stdin(Stdio::null())
        .output()
        .expect("java");
    let text = String::from_utf8_lossy(&ran.stdout).into_owned();
    assert!(ran.status.success(), "{class} {words:?}: {text}{}", String::from_utf8_lossy(&ran.stderr));
    text
}

#[test]
#[ignore = "the whole platform takes minutes: `./test accept`"]
fn the_reference_platform_from_nothing() {
    let (lab, places) = (lab("reference", &platform()), Places::current());
    lab.esplan(&["validate"]).expect(0);
    lab.esplan(&["lock"]).expect(0);
    let done = lab.esapply(&[]).expect(0);
    println!("from nothing in {:.1?}", done.took);
    clients::every_service(&lab, &places);
    clients::every_beat(&lab, &places);
    lines_are_found(&lab, "boom", &[1]);
    lines_are_found(&lab, "calm", &[2, 3, 4]);
    an_alert(&lab);
    nothing_to_do(&lab, &places);
    let status = lab.esplan(&["status"]).expect(0).stdout;
    let memory = memory(&lab, &places) >> 10;
    println!("{status}\nmemory: {memory} MiB in all");
    assert!(memory < 16 << 10, "{memory} MiB: it is made for a machine with 16 GiB");
}

/// What an apply could change.
#[derive(PartialEq)]
struct Ours {
    pids: BTreeMap<String, u32>,
    /// Sizes and times of all files but those that services write themselves.
    files: BTreeMap<String, (u64, i64, i64, i64)>,
}

impl Ours {
    fn of(lab: &Lab, places: &Places) -> Self {
        let mut files = BTreeMap::new();
        for host in places.hosts() {
            listing(&lab.prefix(&format!("node{host}")), &mut files);
        }
        // A service that replaces a file in its folder below `run` changes the folder's time too.
        let theirs = |path: &str| {
            let Some((_, below_run)) = path.split_once("/run/") else { return false };
            !below_run.starts_with("undo") && (below_run.contains('/') || Path::new(path).is_dir())
        };
        files.retain(|path, _| !theirs(path));
        Self { pids: places.pids(lab), files }
    }

    /// Paths that differ.
    fn differs(&self, other: &Self) -> Vec<String> {
        let all = self.files.keys().chain(other.files.keys());
        all.filter(|path| self.files.get(*path) != other.files.get(*path)).cloned().collect()
    }
}

/// Once all services answer in time, nothing is left to do, and an apply writes nothing. On two busy processors this takes
/// a while, and plans and runs before that only wait.
#[track_caller]
pub fn nothing_to_do(lab: &Lab, places: &Places) {
    until("an apply that has nothing to do", Duration::from_mins(10), || {
        let found = lab.esplan(&["--detailed-exitcode", "--format", "json"]);
        only_waits(&found);
        if found.code != 0 {
            return false;
        }
        let before = Ours::of(lab, places);
        lab.esapply(&[]).expect(0);
        let after = Ours::of(lab, places);
        assert_eq!(before.pids, after.pids, "nothing restarts");
        // A run that waits writes a journal, and has held locks.
        let kept = |path: &String| path.contains("/log/history") || path.contains("/run/") || path.ends_with("/run");
        let written: Vec<String> = before.differs(&after).into_iter().filter(|path| !kept(path)).collect();
        assert!(written.is_empty(), "nothing is written: {written:?}");
        before == after
    });
}

/// The plan stops and starts nothing, and has only steps that wait for an answer.
#[track_caller]
fn only_waits(found: &Ran) {
    let plan: Value = serde_json::from_str(&found.stdout).unwrap_or_else(|_| panic!("no plan: {}", found.text()));
    for what in ["restarts", "starts", "reloads", "leaves"] {
        assert_eq!(plan["summary"][what].as_u64().unwrap_or(0), 0, "{what}: {}", plan["summary"]);
    }
    let waits = |action: &Value| matches!(action["do"].as_str(), Some("await-ready" | "await-healthy" | "soak"));
    for step in plan["steps"].as_array().expect("steps") {
        let fine = match step["kind"].as_str() {
            Some("gate" | "barrier") => true,
            Some("roll") => step["actions"].as_array().expect("actions").iter().all(waits),
            _ => false,
        };
        assert!(fine, "a second run has something to do: {step}");
    }
}

/// A search finds the line that a program on each of these hosts writes.
pub fn lines_are_found(lab: &Lab, word: &str, hosts: &[u8]) {
    for host in hosts {
        let folder = lab.prefix(&format!("node{host}")).join("log/app");
        fs::create_dir_all(&folder).expect("a folder");
        let mut file = fs::File::options().create(true).append(true).open(folder.join("app.log")).expect("a log");
        writeln!(file, "{word} quetzal{host} {}", lab.cluster).expect("written");
    }
    let begin = Instant::now();
    for host in hosts {
        // Each part of the way delivers at least once, so a line may arrive twice.
        until(&format!("the line of node{host}"), Duration::from_mins(2), || {
            count(lab, "logs-*", &format!("message:quetzal{host} AND host.name:node{host}")) > 0
        });
    }
    println!("a line of each of the hosts {hosts:?} was found after {:.1?}", begin.elapsed());
}

/// A log line with the word of the rule causes an alert.
fn an_alert(lab: &Lab) {
    let log = lab.prefix("node3").join("log/elastalert/console.log");
    let begin = Instant::now();
    until("the alert", Duration::from_mins(1), || {
        fs::read_to_string(&log).unwrap_or_default().contains("Alert for boom")
    });
    println!("and the alert came after {:.1?} more", begin.elapsed());
}

/// The memory of all processes of the platform in KiB, by their records.
fn memory(lab: &Lab, places: &Places) -> u64 {
    let size = |pid: u32| {
        let text = fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
        let line = text.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap_or_default().to_owned();
        line.split_whitespace().next().and_then(|size| size.parse::<u64>().ok()).unwrap_or(0)
    };
    places.pids(lab).into_values().map(size).sum()
}
