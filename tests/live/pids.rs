//! Processes of this machine, by their ids.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

/// A number in a process record.
pub fn record(path: &Path, key: &str) -> Option<u32> {
    let text = fs::read_to_string(path).ok()?;
    text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('=')?.parse().ok())
}

/// Sends a signal to one process that the lab started. Fails the test if the process is gone.
#[track_caller]
pub fn signal(pid: u32, name: &str) {
    assert!(try_signal(pid, name), "process {pid} is gone, and did not get the signal {name}");
}

/// The same for a process that may have ended by itself. Returns whether it got the signal.
pub fn try_signal(pid: u32, name: &str) -> bool {
    let sent = Command::new("kill").arg(format!("-{name}")).arg(pid.to_string()).stderr(Stdio::null()).status();
    sent.expect("kill").success()
}

/// Whether a process exists and is not a zombie.
pub fn alive(pid: u32) -> bool {
    start_time(pid).is_some()
}

/// When a living process started, in clock ticks since the boot. During a long test another process can get its id.
pub fn start_time(pid: u32) -> Option<u64> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let fields: Vec<&str> = stat.rsplit(')').next()?.split_whitespace().collect();
    (*fields.first()? != "Z").then(|| fields[19].parse().expect("a start time"))
}

/// The processes that the first thread of a process has started and that still run.
pub fn children(pid: u32) -> Vec<u32> {
    let listed = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).unwrap_or_default();
    listed.split_whitespace().filter_map(|child| child.parse().ok()).collect()
}
