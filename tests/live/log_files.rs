//! Files as applications write them, their account, and lines that are indexed again.

use crate::file_platform::{FilePlatform, numbered};
use crate::lab::in_one_line;
use serde_json::json;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::process::Command;

const SOURCES: &str = r#"
    logs "app" files="LOGS/app/*"
    logs "rotated" files="LOGS/rotated/*/app.log"
    logs "typo" files="LOGS/ngnix/access.log"
    logs "folder" files="LOGS/app"
    logs "comma" files="LOGS/a.log,LOGS/b.log"
    logs "deep" files="LOGS/deep/**/*.log"
"#;

const ROTATED: [&str; 7] = [
    "app.log.1",
    "app_20261201.log",
    "app-1.log",
    "app.1.log",
    "app.log.old",
    "app__2026-12-26_20-15-31.log",
    "old/app.log.1",
];

fn the_first_plan_says_what_each_source_reads(platform: &FilePlatform) {
    let private = "deep/shop/api/v2/b.log";
    platform.append(private, "private\n");
    platform.append("app/first.log", "first\n");
    let set_mode = |mode| fs::set_permissions(platform.folder.join(private), fs::Permissions::from_mode(mode));
    set_mode(0o640).expect("a mode");
    let plan = in_one_line(&platform.lab.esplan(&[]).expect(0).text());
    let said =
        ["\"app\" matches 1 file with 6 bytes", "\"typo\" matches no file", "names a folder", "has a comma", private];
    for text in said {
        assert!(plan.contains(text), "{text}: {plan}");
    }
    set_mode(0o644).expect("a mode");
}

/// With other ports the running instance is probed as its host reports it, which is without its files and its new sources.
fn a_plan_that_opens_a_port_says_what_a_new_source_reads(platform: &FilePlatform) {
    platform.append("new.log", "new\n");
    let file = platform.folder.join("new.log");
    let added = format!("syslog-port 15514; logs \"new\" files=\"{}\"; logs \"typo\"", file.display());
    platform.lab.edit("logs \"typo\"", &added);
    let plan = platform.lab.esplan(&[]).expect(0).text();
    assert!(plan.contains("\"new\" matches 1 file with 4 bytes") && !plan.contains("can't be read"), "{plan}");
    platform.lab.edit(&added, "logs \"typo\"");
}

fn ordinary_files_arrive_once(platform: &FilePlatform) {
    let app = platform.folder.join("app");
    assert!(Command::new("mkfifo").arg(app.join(".stdout.fifo")).status().expect("mkfifo").success());
    symlink("syslog", app.join("current.log")).expect("a link");
    for name in ["app/kern.log", "app/syslog"] {
        platform.append(name, &numbered("boot", 200));
    }
    platform.await_exactly("boot", 400);
    for (name, word) in [("app/kern.log", "onlykern"), ("app/syslog", "onlysyslog")] {
        platform.append(name, &numbered(word, 30));
        platform.await_exactly(word, 30);
    }
    for (word, count) in [("runa", 20), ("runb", 10), ("runc", 30)] {
        fs::write(app.join("out.log"), numbered("banner", 200) + &numbered(word, count)).expect("a run");
        platform.await_exactly(word, count);
    }
    platform.await_exactly("banner", 600);
    // The shipper's count of documents must agree with the Collector's.
    platform.append("app/odd.log", &format!("a\r\n\r\n \t\n\n{}\n{{\"file.id\": 1}}\n", "x".repeat(600_000)));
    platform.await_status("source app: 5 files, nothing waits").expect(0);
    assert_eq!(platform.account()["findings"], json!([]));
}

fn a_skipped_part_is_named_and_indexed_again(platform: &FilePlatform) {
    let path = "/_ingest/pipeline/es_cluster-lines";
    let declared = platform.ask("GET", path, None).expect("the pipeline")["es_cluster-lines"].take();
    let mut dropping = declared.clone();
    let drop = json!({"drop": {"if": "ctx.message == 'skipped 7'"}});
    dropping["processors"].as_array_mut().expect("processors").push(drop);
    platform.ask("PUT", path, Some(&dropping)).expect("a change");
    platform.append("app/kern.log", &numbered("skipped", 20));
    platform.await_status("app/kern.log lacks 1 line").expect(4);

    platform.ask("PUT", path, Some(&declared)).expect("a change");
    platform.lab.run("esapply", &["run", "replay", "--yes"]).expect(1);
    platform.lab.run("esapply", &["run", "replay", "--since", "1h", "--yes"]).expect(0);
    platform.await_exactly("skipped", 20);
    platform.await_exactly("banner", 600);
    platform.await_status("source app: 5 files, nothing waits");
}

fn files_that_are_rotated_in_a_pause_arrive_or_are_named(platform: &FilePlatform) {
    platform.stop("shipper");
    for (number, name) in ROTATED.iter().chain(&["app.log.1.gz"]).enumerate() {
        platform.append(&format!("rotated/{number}/{name}"), &numbered("before", 55));
        platform.append(&format!("rotated/{number}/app.log"), &numbered("after", 5));
    }
    platform.start("shipper");
    platform.await_exactly("before", 55 * ROTATED.len());
    platform.await_exactly("after", 5 * (ROTATED.len() + 1));
    platform.await_status("app.log.1.gz was compressed before the shipper had read it").expect(4);
}

fn a_restore_names_the_replay_that_fills_its_gap(platform: &FilePlatform) {
    let esapply = |words: &[&str]| platform.lab.run("esapply", &[words, &["--yes"]].concat()).expect(0).text();
    esapply(&["run", "backup"]);
    platform.append("app/first.log", &numbered("later", 50));
    platform.await_exactly("later", 50);
    let snapshots = platform.ask("GET", "/_snapshot/backups/_all", None).expect("snapshots");
    let newest = snapshots["snapshots"].as_array().and_then(|all| all.last()?["snapshot"].as_str()).expect("a name");
    let restored = esapply(&["restore", "lines-*", "--from", newest, "--replace"]);
    assert_eq!(platform.with_word("later").len(), 0);
    let advice = restored.lines().find_map(|line| line.split_once("lacks: esapply ")).expect(&restored).1;
    esapply(&advice.split(' ').collect::<Vec<_>>());
    platform.await_exactly("later", 50);
    platform.await_exactly("boot", 400);
}

#[test]
#[ignore = "Kafka and OpenSearch; 5 minutes"]
fn every_file_arrives_once_or_is_named() {
    let platform = FilePlatform::declared("log-files", SOURCES);
    let backups = platform.folder.join("backups");
    fs::create_dir(&backups).expect("a folder");
    fs::set_permissions(&backups, fs::Permissions::from_mode(0o777)).expect("a mode");
    let repository = format!("heap \"400m\"; repository \"backups\" keep=\"1d\" folder=\"{}\";", backups.display());
    platform.lab.edit("heap \"400m\";", &repository);
    platform.lab.esplan(&["lock"]).expect(0);
    the_first_plan_says_what_each_source_reads(&platform);
    platform.lab.esapply(&[]).expect(0);
    platform.lab.esplan(&["status"]).expect(0);
    a_plan_that_opens_a_port_says_what_a_new_source_reads(&platform);
    ordinary_files_arrive_once(&platform);
    a_skipped_part_is_named_and_indexed_again(&platform);
    files_that_are_rotated_in_a_pause_arrive_or_are_named(&platform);
    a_restore_names_the_replay_that_fills_its_gap(&platform);
}
