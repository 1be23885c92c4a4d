//! Data on separate disks: services start there, and move to other disks while they are written to. They lose nothing, even
//! if the controller is killed on the way.

use crate::canary::redis;
use crate::lab::{Lab, kill_moments, until};
use crate::load::{Load, Watched};
use crate::look;
use crate::lost::killed_at;
use serde_json::Value;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

const CACHE: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; redis "6.2.14"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    redis on="node[1-3]" {
        on "node1" { data "DISKS/first/node1" mount=#false; }
        on "node2" { data "DISKS/first/node2" mount=#false; }
        on "node3" { data "DISKS/first/node3" mount=#false; }
    }
}
"#;

const PLATFORM: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.4.13"; kafka "2.1.1"; elasticsearch "6.7.0"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    zookeeper on="node[1-3]" { heap "64m"; FOLDERS-OF-zookeeper }
    kafka on="node[1-3]" { heap "192m"; replication-factor 3; min-insync-replicas 2; FOLDERS-OF-kafka }
    elasticsearch on="node[1-3]" {
        heap "256m"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
        FOLDERS-OF-elasticsearch
    }
}
"#;

/// The folder with the disks of a lab.
fn disks(lab: &Lab) -> PathBuf {
    lab.controller.with_file_name("disks")
}

#[test]
fn a_cache_gets_to_another_disk_and_a_killed_controller_loses_nothing() {
    let lab = Lab::new("disks", CACHE);
    lab.edit("DISKS", &disks(&lab).display().to_string());
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let mut at = ["first", "second"];
    let mut number = String::new();
    for (round, moment) in kill_moments(&["stop", "switch", "start", "await ready", "await healthy", "soak"]) {
        number = round.to_string();
        let write = |host: u8| redis(&lab, host, &format!("SET round {number}")).is_ok_and(|said| said.contains("+OK"));
        assert!((1..=3).all(write));
        lab.edit(&format!("/{}/", at[0]), &format!("/{}/", at[1]));
        let plan = lab.esplan(&[]).expect(0).stdout;
        assert!(plan.contains("is copied from") && plan.contains("while it is stopped"), "{plan}");
        killed_at(&lab, moment);
        lab.esapply(&[]).expect(0);
        lab.esplan(&["--detailed-exitcode"]).expect(0);
        for host in 1..=3 {
            let said = redis(&lab, host, "GET round").expect("an answer");
            assert!(said.contains(&format!("\r\n{number}\r\n")), "node{host}, killed at {moment}: {said}");
            let said = redis(&lab, host, "CONFIG GET dir").expect("an answer");
            assert!(said.contains(&format!("/{}/node{host}", at[1])), "{said}");
        }
        at.reverse();
    }
    // A purge that names the role deletes older copies.
    let older = disks(&lab).join(at[1]).join("node1");
    assert!(fs::read_dir(&older).expect("an earlier copy").count() > 1);
    lab.esapply(&["--purge", "redis@node1"]).expect(0);
    assert_eq!(fs::read_dir(&older).map_or(0, Iterator::count), 0, "{}", older.display());
    assert!(redis(&lab, 1, "GET round").expect("an answer").contains(&format!("\r\n{number}\r\n")));
}

#[test]
fn status_shows_the_disk_of_each_folder() {
    // Its logs are on another file system than its data.
    let logs = tempfile::tempdir_in("/dev/shm").expect("a folder");
    fs::set_permissions(logs.path(), fs::Permissions::from_mode(0o755)).expect("others may enter it");
    let lab = Lab::new("disk-use", CACHE);
    lab.edit("node3\" mount=#false;", &format!("node3\" mount=#false; log \"{}/redis\";", logs.path().display()));
    lab.edit("DISKS", &disks(&lab).display().to_string());
    lab.esplan(&["lock"]).expect(0);
    assert!(!lab.esplan(&["status"]).expect(4).stdout.contains("disk "), "nothing is installed");
    lab.esapply(&[]).expect(0);
    fs::remove_dir_all(disks(&lab).join("first/node2")).expect("removed");

    let text = lab.esplan(&["status"]).stdout;
    let rows: Vec<&str> = text.lines().skip_while(|line| !line.contains("redis@node1  ")).collect();
    assert!(rows[0].contains("  disk ") && rows[0].contains("% of "), "{text}");
    assert!(text.contains("/first/node2  ") && text.contains("unknown: the folder is missing"), "{text}");
    assert!(text.contains(&format!("    logs  {}/redis ", logs.path().display())), "{text}");
    let status: Value = serde_json::from_str(&lab.esplan(&["status", "--format", "json"]).stdout).expect("JSON");
    let disk = &status["services"][0]["instances"][2]["disks"][1];
    let measured = rustix::fs::statvfs(logs.path()).expect("its disk");
    assert!(disk["holds"] == "logs" && disk["mount"] == "/dev/shm", "{disk}");
    assert_eq!(disk["size"], measured.f_blocks * measured.f_frsize);
}

/// The platform with its folders on these disks.
fn on(lab: &Lab, disk: &str) -> String {
    let disks = disks(lab).join(disk).display().to_string();
    let folders = |service: &str| {
        let of = |host: u8| {
            let folder = |name: &str| format!("\"{disks}/{name}/{service}{host}\"");
            let more = if service == "zookeeper" { format!("data-log-dir {};", folder("log")) } else { String::new() };
            let second = if service == "zookeeper" { String::new() } else { folder("b") };
            format!("on \"node{host}\" {{ data {} {second} mount=#false; {more} }};", folder("a"))
        };
        (1..=3).map(of).collect::<Vec<_>>().join("\n        ")
    };
    ["zookeeper", "kafka", "elasticsearch"]
        .iter()
        .fold(PLATFORM.to_owned(), |text, service| text.replace(&format!("FOLDERS-OF-{service}"), &folders(service)))
}

/// The number of files in a folder, at any depth.
fn files(folder: &Path) -> usize {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| if entry.path().is_dir() { files(&entry.path()) } else { 1 }).sum()
}

#[test]
#[ignore = "three services on three hosts, written to while their data moves: minutes"]
fn data_gets_to_other_disks_under_a_writer() {
    let lab = Lab::new("moves", "cluster \"{cluster}\"");
    lab.write(&on(&lab, "first"));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let watched = |service: &'static str, port: u16, ask: &'static str| Watched {
        service,
        role: service,
        port,
        ask,
        hosts: 1..=3,
    };
    let all =
        [watched("elasticsearch", 9200, "/"), watched("kafka", 9092, ""), watched("zookeeper", 2181, "!srvr!Mode")];
    let load = Load::light(&lab, 1..=3, &all);
    lab.write(&on(&lab, "second"));
    let done = lab.esapply(&[]).expect(0);
    println!("nine instances moved in {:.1?}", done.took);
    load.finish();
    until("nothing to be left to do", Duration::from_mins(2), || lab.esplan(&["--detailed-exitcode"]).code == 0);
    for service in ["zookeeper", "kafka", "elasticsearch"] {
        for host in 1..=3 {
            for folder in if service == "zookeeper" { ["a", "log"] } else { ["a", "b"] } {
                let folder = disks(&lab).join("second").join(folder).join(format!("{service}{host}"));
                assert!(files(&folder) > 0, "{} is used", folder.display());
            }
        }
    }
    let modes: Vec<_> = (1..=3).filter_map(|host| look::zookeeper_mode(&lab.address(host))).collect();
    assert_eq!(modes.len(), 3, "{modes:?}");
}
