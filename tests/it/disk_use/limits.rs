//! The numbers on the page are those of the rendered files and of the scripts.

use super::page::rows;
use crate::modules::{CLUSTER, Golden, platform_of, shipped_modules, text};
use crate::tidy::{report, texts};
use es_cluster::desired::Platform;
use std::sync::LazyLock;

static PLATFORM: LazyLock<Platform> = LazyLock::new(|| platform_of(&Golden(CLUSTER), "golden.kdl"));

/// The files of a module's first instance, its launcher included.
fn rendered(module: &str) -> String {
    text(PLATFORM.declared.values().find(|one| one.module.name.as_str() == module).expect(module))
}

fn source(path: &str) -> String {
    let (folder, _) = path.rsplit_once('/').expect("a folder");
    texts(folder).remove(path).expect(path)
}

/// The whole number after the first place at which a text has these words.
#[track_caller]
fn number_after(text: &str, words: &str) -> u64 {
    let (_, rest) = text.split_once(words).unwrap_or_else(|| panic!("`{words}` is missing"));
    let digits: String = rest.chars().take_while(|c| c.is_ascii_digit() || *c == '_').filter(|c| *c != '_').collect();
    digits.parse().unwrap_or_else(|_| panic!("no number follows `{words}`"))
}

/// `module` is empty for es_cluster's own files.
#[track_caller]
fn assert_stated(module: &str, path: &str, limit: &str) {
    let rows = rows();
    let row =
        rows.iter().find(|row| (row.is_of(module) || row.modules.is_empty() && module.is_empty()) && row.names(path));
    let stated = &row.unwrap_or_else(|| panic!("docs/disk-use.md lacks {path}")).limit;
    assert!(format!(" {stated}").contains(&format!(" {limit}")), "{module} {path}: `{stated}` should have `{limit}`");
}

/// The limit of a log that the launcher rotates: its oldest file is one after the first that is renamed.
fn rotated_limit(files: &str, log: &str) -> String {
    let count = number_after(files, "for number in ") + 2;
    format!("{count} files of {} MiB", number_after(files, &format!("{log}:")) >> 20)
}

#[test]
fn the_output_of_every_process_is_rotated() {
    let is_unlimited =
        |process: &es_cluster::model::Process| process.rotations.iter().all(|log| log.name != "console.log");
    // The supervisor has no launcher.
    let unlimited = shipped_modules()
        .into_iter()
        .filter(|module| module.name.as_str() != "supervisord" && module.process.as_ref().is_some_and(is_unlimited));
    let advice = unlimited.map(|module| format!("{}: include \"shared/common/console-log.kdl\"", module.name.as_str()));
    report(&advice.collect::<Vec<_>>());
}

#[test]
fn the_launcher_keeps_the_stated_limits() {
    assert_stated("", "log/ROLE/console.log", &rotated_limit(&rendered("memcached"), "console.log"));
    for (module, log) in [("redis", "redis.log"), ("nginx", "access.log"), ("nginx", "error.log")] {
        assert_stated(module, &format!("log/ROLE/{log}"), &rotated_limit(&rendered(module), log));
    }
    let entry = rendered("redis");
    assert_eq!(number_after(&entry, "stdout_logfile_backups="), 0);
    assert_stated("", "run/ROLE.launch", &format!("{} KiB", number_after(&entry, "stdout_logfile_maxbytes=") >> 10));
}

#[test]
fn logging_configurations_have_the_stated_limits() {
    let check = |module: &str, log: &str, text: &str, [earlier, size]: [&str; 2]| {
        let limit = format!("{} files of {} MB", number_after(text, earlier) + 1, number_after(text, size));
        assert_stated(module, &format!("log/ROLE/{log}"), &limit);
    };
    let log4j = ["MaxBackupIndex=", "MaxFileSize="];
    check("kafka", "server.log", &rendered("kafka"), log4j);
    check("kafka", "server.log", &source("modules/kafka/log4j2.properties"), ["strategy.max=", "size.size="]);
    check("kafka", "gc.log", &rendered("kafka"), ["filecount=", "filesize="]);
    check("zookeeper", "zookeeper.log", &rendered("zookeeper"), log4j);
    check("zookeeper", "zookeeper.log", &source("modules/zookeeper/logback.xml"), ["<maxIndex>", "<maxFileSize>"]);
    for module in ["opensearch", "elasticsearch"] {
        let files = rendered(module);
        let deprecation = ["deprecation.strategy.max = ", "deprecation.policies.size.size = "];
        check(module, "CLUSTER_deprecation.log", &files, deprecation);
        let [current, earlier] = ["main.policies.size.size = ", "exceeds = "].map(|key| number_after(&files, key));
        assert_stated(module, "log/ROLE/CLUSTER.log", &format!("{current} MB, and {earlier} GB"));
    }
    let beat_files = number_after(&rendered("filebeat"), "keepfiles: ") + 1;
    assert_stated("filebeat", "log/ROLE/MODULE", &format!("{beat_files} files"));
    let host = PLATFORM.hosts.values().next().expect("a host");
    let config = &host.supervisor.supervisord().expect("one of ours").config;
    let [earlier, bytes] = ["logfile_backups=", "logfile_maxbytes="].map(|key| number_after(config, key));
    assert_stated("supervisord", "log/supervisord.log", &format!("{} files of {} MiB", earlier + 1, bytes >> 20));
}

/// With a folder or with `%p`, Java writes a new file for each process.
#[test]
fn a_crash_of_java_adds_no_file() {
    for module in ["opensearch", "elasticsearch", "zookeeper", "kafka"] {
        let files = rendered(module);
        let ends_with = |option: &str, name: &str| {
            files.lines().any(|line| line.contains(option) && line.trim_end_matches([' ', '\\', '\'']).ends_with(name))
        };
        assert!(ends_with("-XX:ErrorFile=", "/hs_err.log"), "{module}");
        assert_eq!(files.contains("+HeapDumpOn"), ends_with("-XX:HeapDumpPath=", "/heap.hprof"), "{module}");
    }
}

#[test]
fn programs_keep_the_stated_numbers_of_files() {
    for (module, path, file, before, limit) in [
        ("", "conf/ROLE", "src/remote/collect.sh", "left=", "the newest N,"),
        ("", "log/history", "src/remote/change.sh", "while [ $# -ge ", "N of runs and N of tools"),
        ("scheduler", "run/ROLE", "modules/scheduler/work.py", "\nKEPT = ", "the last N runs"),
        ("pulse", "data/ROLE", "modules/pulse/pulse.sh", "FILE_LINES=", "N heartbeats"),
        (
            "indexer",
            "data/ROLE/ledger.json",
            "modules/shared/collector/audit/ledger.py",
            "MOST_ENTRIES = ",
            "N unconfirmed",
        ),
        ("shipper", "data/ROLE", "modules/shipper/follower.py", "MOST_REMEMBERED = 24 * 3600, ", "at most N "),
    ] {
        assert_stated(module, path, &limit.replace('N', &number_after(&source(file), before).to_string()));
    }
    let files = rendered("zookeeper");
    assert_stated("zookeeper", "data/ROLE", &format!("{} snapshots", number_after(&files, "snapRetainCount=")));
    assert_stated("zookeeper", "data/ROLE", &format!("those of {} hours", number_after(&files, "purgeInterval=")));
}
