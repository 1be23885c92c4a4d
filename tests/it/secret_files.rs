//! The value of a secret: how its file is read, and what happens if a service's file can't hold it.

use crate::cli::{Did, folder};
use crate::pinned_modules::esplan;
use crate::saved::Sandbox;
use es_cluster::model::Secret;
use std::fs;
use tempfile::TempDir;

const MODULE: &str = r#"
module "app" {
    doc "A service with a password."
    params { password type="secret"; }
    files { "app.yml" content="password: {{ password }}\n" escape="yaml-with-variables" on-change="restart"; }
    process { command "/bin/true"; }
}
"#;

/// A platform with one secret. `choice` is added to the secret's line.
fn platform(choice: &str, with_earlier_supervisor: bool) -> TempDir {
    let folder = folder("");
    let cluster = format!(
        "cluster \"words\" {{ supervisor \"systemd\"; }}\n\
         hosts {{ node1 address=\"127.0.72.9\" transport=\"local\" prefix=\"{}/host\"; }}\n\
         secret \"word\" \"word.txt\" from=\"file\" {choice}\n\
         roles {{ app on=\"node1\" {{ password \"word\"; }} }}\n",
        folder.path().display()
    );
    fs::write(folder.path().join("cluster.kdl"), cluster).expect("written");
    fs::create_dir(folder.path().join("modules")).expect("a folder");
    fs::write(folder.path().join("modules/app.kdl"), MODULE).expect("written");
    if with_earlier_supervisor {
        let module = "module \"systemd\" { doc \"As in earlier releases.\"; }\n";
        fs::write(folder.path().join("modules/systemd.kdl"), module).expect("written");
    }
    fs::write(folder.path().join("word.txt"), "first").expect("written");
    let locked = esplan(folder.path(), &["lock", "--replace"]);
    assert_eq!(locked.code, 0, "{locked:?}");
    folder
}

fn observe(folder: &TempDir, bytes: &[u8]) -> Did {
    fs::write(folder.path().join("word.txt"), bytes).expect("written");
    esplan(folder.path(), &["observe", "--out", "snapshot.json"])
}

/// Expects a value, by its mark in a snapshot. Returns the warnings of a plan.
#[track_caller]
fn reads(folder: &TempDir, bytes: &[u8], value: &str) -> String {
    let did = observe(folder, bytes);
    assert_eq!(did.code, 0, "{did:?}");
    let snapshot = fs::read_to_string(folder.path().join("snapshot.json")).expect("a snapshot");
    assert!(snapshot.contains(&Secret::new("words", "word", value).mark().to_string()), "{bytes:?} is not {value:?}");
    esplan(folder.path(), &[]).stderr
}

#[test]
fn a_file_is_read_as_an_editor_shows_it() {
    let folder = platform("", false);
    let utf16: Vec<u8> = "\u{feff}made£up\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in ["made£up".as_bytes(), "made£up\r\n".as_bytes(), &utf16] {
        assert!(!reads(&folder, bytes, "made£up").contains("verbatim"), "earlier releases read no other value");
    }
    let warning = reads(&folder, "\u{feff}made£up\n".as_bytes(), "made£up");
    assert!(warning.contains("word.txt has a byte-order mark") && warning.contains("get another one"), "{warning}");
    assert!(!warning.contains("made£up"), "{warning}");
    assert!(reads(&folder, b"one\r\ntwo\r\n", "one\ntwo").contains("carriage returns"));
    assert!(reads(&folder, b"word \n", "word ").contains("word.txt ends with blanks"));
}

#[test]
fn modules_of_earlier_releases_keep_their_value_and_the_operator_is_told() {
    let warning = reads(&platform("", true), "\u{feff}word\r\n".as_bytes(), "\u{feff}word");
    assert!(warning.contains("--update-modules") && warning.contains("verbatim=#true"), "{warning}");
}

#[test]
fn verbatim_chooses_the_reading_whatever_the_modules_are() {
    let kept = reads(&platform("verbatim=#true", false), "\u{feff}word\n".as_bytes(), "\u{feff}word");
    let decoded = reads(&platform("verbatim=#false", true), "\u{feff}word\n".as_bytes(), "word");
    assert!(!kept.contains("byte-order") && !decoded.contains("byte-order"), "{kept}{decoded}");
}

#[test]
fn a_value_that_cannot_be_read_or_written_is_refused_and_not_shown() {
    let folder = platform("", false);
    for (bytes, cause) in [
        (&b"sesame\xa3"[..], "word.txt: line 1 is not UTF-8"),
        (b"s\0e\0s\0a\0m\0e\0", "word.txt: it has NUL characters"),
        (b"\xef\xbb\xbf\r\n", "it is empty"),
        (b"${sesame}", "app.yml can't hold \"<secret word>\": it has `${"),
    ] {
        let did = observe(&folder, bytes);
        assert!(did.code == 1 && did.stderr.contains(cause) && !did.stderr.contains("sesame"), "{did:?}");
    }
}

#[test]
fn a_command_runs_only_for_a_used_secret_and_never_with_a_snapshot() {
    let sandbox = Sandbox::with_a_secret();
    let source = |mark: &str| format!(r#""sh" "-c" "touch {mark}; echo of-{mark}" from="command""#);
    let secrets =
        format!("{} {{ previous {}; }}\nsecret \"spare\" {}", source("used"), source("earlier"), source("unused"));
    sandbox.edit("cluster.kdl", r#""key.txt" from="file""#, &secrets);
    let commands_of = |args: &[&str]| {
        let did = sandbox.run("esplan", args);
        assert_eq!(did.code, 0, "{did:?}");
        let has_run = |mark: &&str| fs::remove_file(sandbox.path(mark)).is_ok();
        (["used", "earlier", "unused"].into_iter().filter(has_run).collect::<Vec<_>>().join(" "), did.stderr)
    };
    assert_eq!(commands_of(&["observe", "--out", "snapshot.json"]).0, "used earlier");
    assert_eq!(commands_of(&["--observed", "snapshot.json"]).0, "");
    sandbox.edit("cluster.kdl", &source("used"), r#""key.txt" from="file""#);
    assert_eq!(commands_of(&["--observed", "snapshot.json"]).0, "", "`previous` of a secret that has a value");
    sandbox.edit("cluster.kdl", "password \"key\"", "password \"spare\"");
    let (commands, warning) = commands_of(&["--observed", "snapshot.json"]);
    assert!(commands.is_empty() && warning.contains("\"spare\" is not in snapshot.json"), "{commands} {warning}");
}
