//! The module of the tutorial in `docs/modules.md`, on real members.

use crate::lab::{Lab, in_one_line, until};
use data_encoding::BASE64;
use serde_json::{Value, json};
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const TUTORIAL: &str = include_str!("../../docs/modules.md");

fn blocks(language: &str) -> Vec<&'static str> {
    let fence = format!("```{language}\n");
    TUTORIAL.split(fence.as_str()).skip(1).filter_map(|rest| rest.split("\n```").next()).collect()
}

/// A lab with the files that the tutorial has at its end.
fn tutorial_lab() -> Lab {
    let kdl = blocks("kdl");
    let cluster = kdl.iter().find(|block| block.starts_with("cluster ")).expect("a cluster");
    let cluster =
        cluster.replace("\"try\"", "\"{cluster}\"").replace("127.0.71", "{network}").replace("\"5s\"", "\"1s\"");
    let mut lab = Lab::new("etcd", &cluster);
    lab.is_brief = true;
    let is_addition =
        |block: &&str| !["module ", "cluster ", "platform ", "case "].iter().any(|word| block.starts_with(word));
    let additions: Vec<&str> = kdl.iter().copied().filter(is_addition).collect();
    let module = format!("{}{}\n}}\n", kdl[0].strip_suffix('}').expect("a module"), additions.join("\n"));
    fs::write(lab.controller.join("modules/etcd.kdl"), module).expect("written");
    lab
}

/// The answer of a member to a request that succeeds.
fn post(lab: &Lab, host: u8, path: &str, body: &Value) -> Option<Value> {
    let mut stream = TcpStream::connect((lab.address(host), 2379)).ok()?;
    stream.set_read_timeout(Some(Duration::from_secs(2))).ok()?;
    let body = body.to_string();
    write!(stream, "POST /v3/{path} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len()).ok()?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).ok()?;
    let (head, body) = answer.split_once("\r\n\r\n")?;
    head.contains(" 200 ").then(|| serde_json::from_str(body).ok())?
}

fn members(lab: &Lab, host: u8) -> Vec<String> {
    let list = post(lab, host, "cluster/member/list", &json!({})).expect("a list");
    let names = list["members"].as_array().expect("members").iter().map(|one| one["name"].as_str().unwrap_or_default());
    let mut names: Vec<String> = names.map(str::to_owned).collect();
    names.sort();
    names
}

/// Runs `esapply` while a client writes numbered keys, none of which may wait long. Returns what the run printed.
#[track_caller]
fn applied_under_writer(lab: &Lab, written: &mut u32) -> String {
    let has_ended = AtomicBool::new(false);
    let before = *written;
    let ran = std::thread::scope(|scope| {
        scope.spawn(|| {
            while !has_ended.load(Ordering::Relaxed) {
                let put = json!({ "key": BASE64.encode(format!("k{written}").as_bytes()), "value": "" });
                until("a write", Duration::from_secs(20), || {
                    (1..=4).any(|host| post(lab, host, "kv/put", &put).is_some())
                });
                *written += 1;
            }
        });
        let ran = lab.esapply(&[]);
        has_ended.store(true, Ordering::Relaxed);
        ran
    });
    assert!(*written > before + 5, "the client has written {} keys", *written - before);
    let text = ran.expect(0).text();
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    text
}

#[track_caller]
fn assert_shown_in_tutorial(text: &str, verb: &str) {
    let shown = blocks("console").into_iter().find(|block| block.contains(&format!(" {verb} etcd@"))).expect(verb);
    assert!(text.contains(shown), "{shown}\nis not in\n{text}");
}

#[track_caller]
fn assert_refused(lab: &Lab, says: &str) {
    let plan = lab.esplan(&[]);
    let words = in_one_line(&plan.text());
    assert!(plan.code != 0 && words.contains(says), "{}", plan.text());
}

#[test]
fn the_module_of_the_tutorial_rolls_grows_and_shrinks_under_a_writer() {
    let lab = tutorial_lab();
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let (first, mut written) = (lab.pids("etcd"), 0);

    lab.edit("etcd on=\"node[1-3]\";", "etcd on=\"node[1-3]\" { snapshot-count 5000; };");
    assert_shown_in_tutorial(&applied_under_writer(&lab, &mut written), "restart");
    let rolled = lab.pids("etcd");
    assert!(first.iter().zip(&rolled).all(|(old, new)| old != new), "{first:?} {rolled:?}");

    lab.edit("on=\"node[1-3]\"", "on=\"node[1-4]\"");
    assert_shown_in_tutorial(&applied_under_writer(&lab, &mut written), "add");
    assert_eq!(members(&lab, 4), ["node1", "node2", "node3", "node4"]);
    assert_eq!(lab.pids("etcd"), rolled, "a new member restarts no other");

    lab.edit("on=\"node[1-4]\"", "on=\"node[2-4]\"");
    assert_shown_in_tutorial(&applied_under_writer(&lab, &mut written), "remove");
    assert_eq!(members(&lab, 2), ["node2", "node3", "node4"]);
    let range = json!({ "key": BASE64.encode(b"k"), "range_end": BASE64.encode(b"l"), "count_only": true });
    assert_eq!(
        post(&lab, 4, "kv/range", &range).expect("a count")["count"],
        written.to_string(),
        "every write has lasted"
    );

    lab.edit("on=\"node[2-4]\"", "on=\"node[1-4]\"");
    assert_refused(&lab, "with the data of a removed member");
    lab.edit("on=\"node[1-4]\"", "on=\"node[2-4]\"");
    lab.esapply(&["--purge", "etcd@node1"]).expect(0);
    lab.run("esapply", &["stop", "etcd@node2", "--yes"]).expect(0);
    lab.edit("on=\"node[2-4]\"", "on=\"node[1-4]\"");
    assert_refused(&lab, "while etcd@node2 is not up");

    // A member that is down leaves, too.
    lab.edit("on=\"node[1-4]\"", "on=\"node[3-4]\"");
    lab.esapply(&[]).expect(0);
    assert_eq!(members(&lab, 3), ["node3", "node4"]);
    lab.run("esapply", &["destroy", "--purge-data", "--confirm", &lab.cluster]).expect(0);
}
