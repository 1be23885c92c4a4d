//! Sealed files that es_cluster has not written in this form.

use super::{SEALED, read, refuses, sealed, ssh_keygen, succeeds};
use crate::saved::VALUE;
use serde_json::Value;
use std::fs;

#[test]
fn a_damaged_file_is_refused_with_its_cause() {
    let sandbox = sealed();
    let whole = read(&sandbox, SEALED);
    let json: Value = serde_json::from_str(&whole).expect("JSON");
    let lines = json["age"].as_array().expect("lines");
    let changed = |index: usize| {
        let line = lines[index].as_str().expect("a line");
        whole.replace(line, &format!("{}{}", if line.starts_with('A') { 'B' } else { 'A' }, &line[1..]))
    };
    for (text, cause) in [
        (String::new(), "line 1 is not as"),
        (whole[..whole.len() / 2].to_owned(), "is damaged"),
        (format!("\"{VALUE}\""), "line 1 is not as"),
        (changed(2), "does not decrypt it"),
        (changed(lines.len() - 3), "does not decrypt it"),
        (whole.replace("\"ann\"", "\"\\u001b[2J\""), "an invalid name"),
        (whole.replace("\"format\": 1", "\"format\": 2"), "only a newer release"),
        (format!("<<<<<<< HEAD\n{whole}=======\n{whole}>>>>>>> other\n"), "merge conflict"),
    ] {
        fs::write(sandbox.path(SEALED), text).expect("written");
        for args in [&[][..], &["secrets", "set", "key", "--random"]] {
            refuses(&sandbox, || sandbox.run("esplan", args), &[SEALED, cause, "help:"]);
        }
    }
    fs::remove_file(sandbox.path(SEALED)).expect("removed");
    refuses(&sandbox, || sandbox.run("esapply", &["--yes"]), &["cluster.secrets does not exist", "esplan recover"]);
}

#[test]
fn a_key_that_is_written_into_the_index_gets_no_secret() {
    let sandbox = sealed();
    ssh_keygen(&sandbox, "eve", &[]);
    let eves = read(&sandbox, "eve.pub").replace(" eve\n", "");
    sandbox.edit(SEALED, "\"ann\":", &format!("\"eve\": \"{eves}\", \"ann\":"));
    refuses(&sandbox, || sandbox.run("esplan", &["secrets", "set", "key", "--random"]), &["its index was edited"]);
}

#[test]
fn the_line_ends_of_a_checkout_change_no_plan() {
    let sandbox = sealed();
    let before = succeeds(&sandbox, &["--format", "json"]);
    fs::write(sandbox.path(SEALED), format!("\u{feff}{}", read(&sandbox, SEALED).replace('\n', "\r\n")))
        .expect("written");
    assert_eq!(succeeds(&sandbox, &["--format", "json"]), before);
}

/// The manual opens the file with `jq` and `age`.
#[test]
fn age_alone_opens_the_file() {
    let sandbox = sealed();
    let file: Value = serde_json::from_str(&read(&sandbox, SEALED)).expect("JSON");
    let lines = file["age"].as_array().expect("lines").iter();
    let armoured: String = lines.flat_map(|line| [line.as_str().expect("a line"), "\n"]).collect();
    let key = age::ssh::Identity::from_buffer(read(&sandbox, ".ssh/id_ed25519").as_bytes(), None).expect("a key");
    let plain: Value = serde_json::from_slice(&age::decrypt(&key, armoured.as_bytes()).expect("opened")).expect("JSON");
    assert_eq!(plain["values"]["key"], VALUE);
}
