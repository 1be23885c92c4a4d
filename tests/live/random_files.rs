//! Files that are written, rotated, truncated, linked and deleted at random, while the shipper runs, hangs or is stopped.
//!
//! Each log has a folder for all its rotated files, and counts as one file. `ES_CLUSTER_SEED` chooses other events.

use crate::file_platform::{FilePlatform, PATIENCE, numbered};
use crate::flow_support::collector_pid;
use crate::lab::{signal, until};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::Path;

const LOGS: usize = 40;
const ROUNDS: usize = 9;
const BANNER_LINES: usize = 100;

struct RandomLogs<'a> {
    platform: &'a FilePlatform,
    chance: u64,
    events: usize,
    /// How often each line was written, by log.
    written: BTreeMap<usize, BTreeMap<String, usize>>,
    /// Logs that have lost a file while no process of the shipper ran.
    unwatched: BTreeSet<usize>,
}

impl RandomLogs<'_> {
    fn below(&mut self, limit: usize) -> usize {
        self.chance = self.chance.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.chance >> 33).expect("31 bits") % limit
    }

    /// All files of a log begin alike.
    fn write(&mut self, log: usize) {
        let name = format!("{log}/app.log");
        let is_new = fs::metadata(self.platform.folder.join(&name)).map_or(true, |file| file.len() == 0);
        self.events += 1;
        let text = numbered(&format!("log{log} banner"), if is_new { BANNER_LINES } else { 0 })
            + &numbered(&format!("log{log} event {}", self.events), 1 + self.below(150));
        self.platform.append(&name, &text);
        for line in text.lines() {
            *self.written.entry(log).or_default().entry(line.to_owned()).or_default() += 1;
        }
    }

    fn disturb(&mut self, log: usize, is_watched: bool) {
        let current = self.platform.folder.join(format!("{log}/app.log"));
        let form = ["app.log.N", "app.N.log", "app-N.log", "app.log-N"][self.below(4)];
        let rotated = current.with_file_name(form.replace('N', &self.events.to_string()));
        let event = self.below(10);
        let (truncates, deletes) = (event == 0, event == 1);
        // No program can see lines that are overwritten at once, so a watched file gets none before a plain truncation.
        if self.below(3) > 0 && !(truncates && is_watched) {
            self.write(log);
        }
        let done = match event {
            0 => fs::write(&current, ""),
            1 => fs::remove_file(&current),
            2..=4 => fs::rename(&current, rotated),
            5 | 6 => fs::copy(&current, rotated).and_then(|_| fs::write(&current, "")),
            7 => symlink("app.log", current.with_file_name(format!("link{}", self.events))),
            8 => fs::hard_link(&current, current.with_file_name(format!("link{}-a", self.events))),
            _ => Ok(()),
        };
        done.expect("a change of the file");
        if (truncates || deletes) && !is_watched {
            self.unwatched.insert(log);
        }
        self.write(log);
    }

    /// A source's last file is read last, so the shipper has seen all others when its line arrives.
    fn await_shipper(&self, round: usize) {
        self.platform.append(&format!("round{round}/app.log"), &format!("round{round}\n"));
        self.platform.await_exactly(&format!("round{round}"), 1);
    }

    fn is_complete(&self, log: usize) -> bool {
        let mut found: BTreeMap<String, usize> = BTreeMap::new();
        for document in self.platform.with_word(&format!("log{log}")) {
            *found.entry(document["message"].as_str().expect("a line").to_owned()).or_default() += 1;
        }
        let written = &self.written[&log];
        let doubled = found.iter().find(|(line, count)| written.get(*line) < Some(count));
        assert_eq!(doubled, None, "a line is doubled");
        found == *written
    }
}

/// Whether some process holds a file from below this folder that has lost its last name.
fn has_deleted_open_file(folder: &Path) -> bool {
    let entries = |path: &Path| fs::read_dir(path).into_iter().flatten().flatten();
    entries(Path::new("/proc"))
        .flat_map(|process| entries(&process.path().join("fd")))
        .map(|descriptor| descriptor.path())
        .filter(|descriptor| fs::read_link(descriptor).is_ok_and(|file| file.starts_with(folder)))
        .any(|descriptor| fs::metadata(descriptor).is_ok_and(|file| file.nlink() == 0))
}

#[test]
#[ignore = "Kafka and OpenSearch; 4 minutes"]
fn each_file_is_whole_in_the_index_or_is_named() {
    let platform = FilePlatform::declared("random-files", r#"logs "app" files="LOGS/*/app.log LOGS/*/link*""#);
    let chance = std::env::var("ES_CLUSTER_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let mut logs =
        RandomLogs { platform: &platform, chance, events: 0, written: BTreeMap::new(), unwatched: BTreeSet::new() };
    (0..LOGS).for_each(|log| logs.write(log));
    platform.lab.esapply(&[]).expect(0);
    for round in 0..ROUNDS {
        let (hangs, is_stopped) = (round % 3 == 1, round % 3 == 2);
        let collector = collector_pid(&platform.lab, "shipper", "app1");
        if hangs {
            signal(collector, "STOP");
        } else if is_stopped {
            // A deleted file that is still open may get further lines, so a stop would rightly put it in doubt.
            until("the shipper closes deleted files", PATIENCE, || !has_deleted_open_file(&platform.folder));
            platform.stop("shipper");
        }
        (0..LOGS).for_each(|log| logs.disturb(log, !is_stopped));
        if hangs {
            until("a status that misses the heartbeats", PATIENCE, || platform.lab.esplan(&["status"]).code == 4);
            signal(collector, "CONT");
        } else if is_stopped {
            platform.start("shipper");
        }
        logs.await_shipper(round);
    }
    let files = platform.account()["sources"][0]["files"].as_u64();
    (ROUNDS..ROUNDS + 2).for_each(|round| logs.await_shipper(round));
    until("a later account in which nothing waits", PATIENCE, || {
        let source = platform.account()["sources"][0].take();
        source["files"].as_u64() != files && source["waiting"] == 0
    });

    let account = platform.account();
    let mut tally: BTreeMap<(bool, bool), usize> = BTreeMap::new();
    for log in 0..LOGS {
        let folder = format!("{}/{log}/", platform.folder.display());
        let all = account["findings"].as_array().expect("findings").iter();
        let named: Vec<_> =
            all.filter(|one| one["path"].as_str().is_some_and(|path| path.starts_with(&folder))).collect();
        let is_complete = logs.is_complete(log);
        if logs.unwatched.contains(&log) {
            let has_fault = named.iter().any(|one| one["kind"] != "note");
            assert!(is_complete || has_fault, "log {log} lacks lines, and is no fault: {named:?}");
            // A vanished file leaves the same traces with and without further lines.
            assert!(!is_complete || named.iter().all(|one| one["kind"] == "unknown"), "it is complete: {named:?}");
        } else {
            assert!(is_complete && named.is_empty(), "log {log}, complete: {is_complete}, {named:?}");
        }
        *tally.entry((is_complete, !named.is_empty())).or_default() += 1;
    }
    platform.lab.esplan(&["status"]).expect(4);
    println!("logs by (complete, named): {tally:?}");
    assert!(tally.contains_key(&(false, true)) && tally.contains_key(&(true, false)), "the seed tries too little");
}
