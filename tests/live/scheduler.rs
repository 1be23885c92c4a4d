//! Scheduled jobs on three hosts that agree through a real service.

use crate::lab::{Lab, alive, record, signal, until};
use crate::look::http;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.4.14"; elasticsearch "6.7.0"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    zookeeper on="node[1-3]" { heap "64m"; }
    ticker on="node[1-3]" { schedule "tick" every="2s"; }
    cleaner on="node[1-3]" { schedule "clean" every="3s"; }
}
"#;

/// Each run adds a line: the time that it is for, and its host.
const TICKER: &str = r#"module "ticker" {
    doc "Writes down each of its runs."
    params {
        folder type="path" doc="the folder for the runs"
        takes type="int" default=0 doc="seconds that a run takes"
    }
    job "tick" within="10s" {
        doc "Writes down that it ran."
        needs "elasticsearch" "zookeeper"
        command "/bin/sh" "-c" "echo \"$DUE {{ host.name }}\" >>{{ folder }}/runs; echo ran for \"$DUE\"; sleep {{ takes }}"
    }
}
"#;

/// Seconds between two runs.
const INTERVAL: u64 = 2;

/// A lab with the module, and the file in which its runs are written down.
fn lab(name: &str) -> (Lab, PathBuf) {
    let lab = Lab::new(name, CLUSTER);
    fs::write(lab.controller.join("modules/ticker.kdl"), TICKER).expect("a module");
    let folder = lab.controller.with_file_name("runs");
    fs::create_dir_all(&folder).expect("a folder");
    fs::set_permissions(&folder, std::os::unix::fs::PermissionsExt::from_mode(0o777)).expect("mode");
    lab.edit("schedule \"tick\"", &format!("folder \"{}\"; schedule \"tick\"", folder.display()));
    (lab, folder.join("runs"))
}

/// The same with Elasticsearch in place of ZooKeeper.
fn search_lab(name: &str) -> (Lab, PathBuf) {
    let (lab, runs) = lab(name);
    let search = "elasticsearch on=\"node[1-3]\" { heap \"160m\"; \
                  config { cluster.routing.allocation.disk.threshold_enabled #false; }; }";
    lab.edit("zookeeper on=\"node[1-3]\" { heap \"64m\"; }", search);
    lab.edit("cleaner on=\"node[1-3]\" { schedule \"clean\" every=\"3s\"; }\n", "");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    (lab, runs)
}

/// The times for which the job ran.
fn times(runs: &Path) -> Vec<String> {
    let text = fs::read_to_string(runs).unwrap_or_default();
    text.lines().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect()
}

#[track_caller]
fn assert_once(times: &[String]) {
    assert_eq!(times.iter().collect::<BTreeSet<_>>().len(), times.len(), "a time has two runs: {times:?}");
}

#[test]
fn one_host_runs_a_job_at_each_time() {
    let (lab, runs) = lab("ticks");
    let schedule = "schedule \"tick\" every=\"2s\";";
    lab.edit(schedule, "");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.edit("folder \"", &format!("{schedule} folder \""));
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    until("five runs", Duration::from_mins(1), || times(&runs).len() >= 5);
    assert_once(&times(&runs));
    let list = lab.esplan(&["jobs", "tick"]).stdout;
    assert!(list.contains("ticker/tick") && list.contains("done on node") && list.contains("ran for 2"), "{list}");
    until("each host cleans its own logs", Duration::from_mins(1), || {
        lab.esplan(&["jobs"]).stdout.lines().filter(|line| line.contains("/clean@") && line.contains("done")).count()
            == 3
    });
    // On a busy machine a run may begin too late; the next one puts that right.
    until("the last runs went well", Duration::from_mins(1), || lab.esplan(&["status"]).code == 0);
    // A job that fails is shown, and is no reason to refuse a rollout.
    lab.edit("folder", "takes 100; folder");
    lab.esapply(&[]).expect(0);
    let limit = "its time limit has passed";
    until("its limit", Duration::from_mins(1), || lab.esplan(&["jobs"]).stdout.contains(limit));
    // `status` shows only the last fault. On a busy machine that may be a missed run, until the next one reaches its limit.
    until("its limit in the status", Duration::from_mins(1), || {
        let status = lab.esplan(&["status"]);
        status.code == 4 && status.stdout.lines().any(|line| line.contains("job ticker/tick") && line.contains(limit))
    });
    // Without a schedule the program that runs the jobs leaves the hosts.
    lab.edit(schedule, "");
    lab.edit("schedule \"clean\" every=\"3s\"; ", "");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert!(!lab.prefix("node1").join("conf/scheduler").exists());
}

/// The record of the job in the search service, from the first node that answers.
fn known_runs(lab: &Lab) -> Vec<Value> {
    let path = format!("/es_cluster-jobs/doc/{}.ticker%2Btick", lab.cluster);
    let answers = (1..=3).filter_map(|node| http("GET", &lab.address(node), 9200, &path, None));
    let documents = answers.filter_map(|(_, text)| serde_json::from_str::<Value>(&text).ok());
    let mut records = documents.filter_map(|document| document["_source"]["record"].as_str().map(str::to_owned));
    let record: Value = records.next().and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default();
    record["runs"].as_array().cloned().unwrap_or_default()
}

/// A small generator, so that a failed test can be repeated.
struct Draw(u64);

impl Draw {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }
}

#[test]
#[ignore = "a hundred times of two seconds"]
fn no_run_is_doubled_or_lost_in_silence_while_processes_are_killed() {
    const TIMES: u64 = 100;
    let (lab, runs) = search_lab("killed");
    until("the first run", Duration::from_mins(1), || !times(&runs).is_empty());
    let (begin, mut draw) = (Instant::now(), Draw(7));
    let (mut next_kill, mut next_node) = (Duration::from_secs(3), Duration::from_secs(10));
    let mut seen: BTreeMap<String, Value> = BTreeMap::new();
    let mut counted: BTreeMap<String, u64> = BTreeMap::new();
    let mut killed = [0, 0];
    let mut ran_before_last_read = Vec::new();
    until("all times", Duration::from_mins(10), || {
        let now = begin.elapsed();
        let ends = now > Duration::from_secs(TIMES * INTERVAL);
        if now > next_kill && !ends {
            let host = format!("node{}", 1 + draw.below(3));
            // The other two elect a master meanwhile, and the node comes back.
            let role = if now > next_node { "elasticsearch" } else { "scheduler" };
            if let Some(pid) =
                record(&lab.prefix(&host).join(format!("run/{role}.proc")), "pid").filter(|pid| alive(*pid))
            {
                signal(pid, "KILL");
                killed[usize::from(role == "elasticsearch")] += 1;
            }
            next_kill = now + Duration::from_millis(1500 + draw.below(6000));
            if role == "elasticsearch" {
                next_node = now + Duration::from_secs(25 + draw.below(20));
            }
        }
        // The job goes on, and a read of the record can only know the runs before it.
        ran_before_last_read = times(&runs);
        let known = known_runs(&lab);
        for (number, run) in known.iter().enumerate() {
            match run["due"].as_str() {
                Some("") => {
                    // Several times that passed are counted in one entry, in front of the run after them.
                    let after = known.get(number + 1).and_then(|run| run["due"].as_str()).unwrap_or_default();
                    let why = run["why"].as_str().unwrap_or_default();
                    let count = why.split(' ').find_map(|word| word.parse().ok()).unwrap_or(1);
                    counted.insert(after.to_owned(), count);
                }
                Some(due) => _ = seen.insert(due.to_owned(), run.clone()),
                None => {}
            }
        }
        std::thread::park_timeout(Duration::from_millis(500));
        now > Duration::from_secs(TIMES * INTERVAL + 60)
    });
    println!(
        "killed {} schedulers and {} nodes; {} runs, {} times known",
        killed[0],
        killed[1],
        times(&runs).len(),
        seen.len()
    );
    assert!(killed[0] > 20 && killed[1] > 3, "{killed:?}");
    assert_once(&times(&runs));
    for time in ran_before_last_read {
        assert!(seen.get(&time).is_some_and(|run| run["token"].is_string()), "the run for {time} is in no record");
    }
    let number = |due: &String| humantime::parse_rfc3339(due).expect("a time").duration_since(std::time::UNIX_EPOCH);
    let numbers: BTreeSet<u64> = seen.keys().map(|due| number(due).expect("after 1970").as_secs() / INTERVAL).collect();
    let first = seen.keys().next().expect("a run");
    let missed: u64 = counted.iter().filter(|(after, _)| *after > first).map(|(_, count)| count).sum();
    let all = numbers.last().expect("a run") - numbers.first().expect("a run") + 1;
    assert_eq!(all, numbers.len() as u64 + missed, "a time was lost: {numbers:?}, {counted:?}");
    assert!(times(&runs).len() as u64 > TIMES / 2, "most of them ran: {}", times(&runs).len());
}

#[test]
#[ignore = "a rollout of three Elasticsearch nodes"]
fn a_rollout_and_due_jobs_wait_for_each_other() {
    let (lab, runs) = search_lab("apart");
    lab.edit("folder", "takes 8; folder");
    lab.edit("every=\"2s\"", "every=\"10s\"");
    lab.esapply(&[]).expect(0);
    // The run that has just begun is longer than the planning of the rollout.
    let before = times(&runs).len();
    until("the next run", Duration::from_mins(1), || times(&runs).len() > before);
    lab.edit("#false; }; }", "#false; indices.query.bool.max_clause_count 2048; }; }");
    let rollout = lab.esapply(&[]).expect(0);
    assert!(rollout.text().contains("locked by the job ticker/tick on node"), "{}", rollout.text());
    let before = times(&runs).len();
    until("a run after the rollout", Duration::from_mins(1), || times(&runs).len() > before);
    assert_once(&times(&runs));
    let list = lab.esplan(&["jobs", "tick"]).stdout;
    assert!(list.contains("is locked by") && list.contains("esapply -v --yes"), "{list}");
}
