//! A search node with a tenth of a core, and a backlog in Kafka.

use crate::file_platform::{FilePlatform, numbered};
use crate::lab::until;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const LINES: usize = 50_000;

/// Keeps a process at a tenth of a core until it is dropped.
struct ProcessorLimit {
    group: PathBuf,
    pid: u32,
}

impl ProcessorLimit {
    fn new(pid: u32) -> Self {
        let is_first_version = Path::new("/sys/fs/cgroup/cpu/cpu.cfs_quota_us").exists();
        let (root, quota) = if is_first_version { ("cpu/", "cpu.cfs_quota_us") } else { ("", "cpu.max") };
        let limit = Self { group: format!("/sys/fs/cgroup/{root}es_cluster-test-{pid}").into(), pid };
        fs::create_dir(&limit.group).expect("a control group");
        fs::write(limit.group.join(quota), "10000").expect("microseconds of each 100 ms");
        fs::write(limit.group.join("cgroup.procs"), pid.to_string()).expect("a member");
        limit
    }
}

impl Drop for ProcessorLimit {
    fn drop(&mut self) {
        let _ = fs::write(self.group.with_file_name("cgroup.procs"), self.pid.to_string());
        let _ = fs::remove_dir(&self.group);
    }
}

#[test]
#[ignore = "Kafka and a slow OpenSearch; 8 minutes"]
fn a_slow_index_makes_steady_progress_without_repeats() {
    let platform = FilePlatform::declared("slow-index", r#"logs "app" files="LOGS/*.log""#);
    platform.lab.esapply(&[]).expect(0);
    let limit = ProcessorLimit::new(platform.lab.pid("opensearch", "node1"));
    for number in 0..25 {
        platform.append(&format!("f{number}.log"), &numbered("INFO handled the request", LINES / 25));
    }
    let count = || usize::try_from(platform.ask("GET", "/lines-*/_count?q=source:app", None)?["count"].as_u64()?).ok();
    let (mut found, began) = (0, Instant::now());
    while found < LINES {
        let before = found;
        until("a higher count", Duration::from_mins(2), || {
            // Each question takes processor time from the node.
            std::thread::park_timeout(Duration::from_secs(5));
            found = count().unwrap_or(found);
            found > before
        });
        println!("{found} lines after {:.0?}", began.elapsed());
    }
    drop(limit);
    platform.await_status("source app: 25 files, nothing waits");
    let totals = platform.ask("GET", "/lines-*/_stats", None).expect("statistics")["_all"]["primaries"].take();
    let operations = totals["indexing"]["index_total"].as_u64().expect("a number");
    let documents = totals["docs"]["count"].as_u64().expect("a number");
    println!("{operations} operations for {documents} documents");
    assert_eq!(count(), Some(LINES));
    assert!(operations * 10 <= documents * 12);
}
