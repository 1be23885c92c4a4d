//! `modules/pulse/pulse.sh` in a real shell.

use serde_json::Value;
use std::fs;
use std::path::Path;
use std::process::{Child, Command};
use tempfile::TempDir;

fn pulse(folder: &Path, command: &str) -> Command {
    let mut shell = Command::new("/bin/sh");
    shell.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("modules/pulse/pulse.sh")).arg(command).arg(folder);
    shell
}

/// The process, which ends with this value.
struct RunningPulse(Child);

impl Drop for RunningPulse {
    fn drop(&mut self) {
        let _ = rustix::process::kill_process(rustix::process::Pid::from_child(&self.0), rustix::process::Signal::TERM);
        let _ = self.0.wait();
    }
}

fn last(folder: &Path) -> Option<Value> {
    let printed = pulse(folder, "last").output().expect("a shell");
    serde_json::from_slice::<Value>(&printed.stdout).ok().map(|answer| answer["last"].clone())
}

/// Starts the process, and returns when it has written a heartbeat.
fn started(folder: &Path, host: &str, seconds: &str) -> (RunningPulse, Value) {
    let before = last(folder);
    let mut running = RunningPulse(pulse(folder, "run").args([host, seconds]).spawn().expect("a shell"));
    loop {
        assert!(running.0.try_wait().expect("its state").is_none(), "it has ended");
        if let Some(first) = last(folder).filter(|now| Some(now) != before.as_ref()) {
            return (running, first);
        }
    }
}

fn first_heartbeat(folder: &Path, host: &str) -> Value {
    started(folder, host, "600").1
}

#[test]
fn numbers_go_on_after_a_restart_a_torn_line_and_a_rotation() {
    let folder = TempDir::new().expect("a folder");
    let (folder, file) = (folder.path(), folder.path().join("heartbeats.log"));
    let first = first_heartbeat(folder, "app1");
    assert_eq!(first["number"], 1);
    let line = fs::read_to_string(&file).expect("a file");
    fs::write(&file, format!("{line}{}\0\0", &line[..20])).expect("a torn line");
    let second = first_heartbeat(folder, "app1");
    assert_eq!((&second["series"], &second["number"]), (&first["series"], &2.into()));
    fs::write(&file, line.repeat(10_000)).expect("a long file");
    assert_eq!(first_heartbeat(folder, "app1")["number"], 2);
    assert_eq!(fs::read_to_string(&file).expect("a file").lines().count(), 1);
    let of_copy = first_heartbeat(folder, "app2");
    assert!(of_copy["number"] == 1 && of_copy["series"].as_str().is_some_and(|series| series.starts_with("app2-")));
}

#[test]
fn a_burst_has_a_file_for_each_large_heartbeat_and_a_small_one_follows() {
    let folder = TempDir::new().expect("a folder");
    let _running = started(folder.path(), "app1", "1");
    let printed = pulse(folder.path(), "burst").args(["3", "4000"]).output().expect("a shell");
    let answer: Value = serde_json::from_slice(&printed.stdout).expect("JSON");
    let mut numbers = Vec::new();
    for entry in fs::read_dir(folder.path()).expect("the folder") {
        for line in fs::read_to_string(entry.expect("an entry").path()).expect("a file").lines() {
            let (heartbeat, filling) = line.split_once(' ').unwrap_or((line, ""));
            let number = serde_json::from_str::<Value>(heartbeat).expect("JSON")["number"].as_u64();
            numbers.push((number.expect("a number"), filling.len()));
        }
    }
    numbers.sort_unstable();
    assert!(numbers.iter().zip(1..).all(|((number, _), expected)| *number == expected), "{numbers:?}");
    let large: Vec<u64> = numbers.iter().filter(|(_, size)| *size == 4000).map(|(number, _)| *number).collect();
    assert!(large.len() == 3 && answer["last"]["number"].as_u64() > large.last().copied(), "{numbers:?}");
}
