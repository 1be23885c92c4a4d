//! A whole run with a secret: its value is in the files that need it, readable for their owner alone, and nowhere else.

use crate::canary::{CLUSTER, converged, redis};
use crate::lab::Lab;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Files below a folder.
pub fn files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        match entry.file_type() {
            Ok(kind) if kind.is_dir() => found.extend(files(&entry.path())),
            Ok(kind) if kind.is_file() => found.push(entry.path()),
            _ => {}
        }
    }
    found
}

pub fn holds(bytes: &[u8], value: &str) -> bool {
    bytes.windows(value.len()).any(|part| part == value.as_bytes())
}

/// Watches the command line and the environment of every process until it is told to end.
fn watch(value: &'static str, end: Arc<AtomicBool>) -> std::thread::JoinHandle<Vec<String>> {
    std::thread::spawn(move || {
        let mut found = Vec::new();
        while !end.load(Ordering::Relaxed) {
            for entry in fs::read_dir("/proc").expect("/proc").flatten() {
                for name in ["cmdline", "environ"] {
                    let bytes = fs::read(entry.path().join(name)).unwrap_or_default();
                    if holds(&bytes, value) {
                        found.push(format!(
                            "{}: {}",
                            entry.path().join(name).display(),
                            String::from_utf8_lossy(&bytes)
                        ));
                    }
                }
            }
            std::thread::park_timeout(std::time::Duration::from_millis(5));
        }
        found
    })
}

/// All files of the hosts and the controller that contain the value, without its source.
pub fn places(lab: &Lab, value: &str) -> Vec<PathBuf> {
    let all = files(&lab.hosts).into_iter().chain(files(&lab.controller));
    all.filter(|path| {
        !(path.ends_with("password") || path.ends_with("password.old"))
            && holds(&fs::read(path).unwrap_or_default(), value)
    })
    .collect()
}

/// The file has changed, and nothing that runs: the hosts get the file.
pub fn only_the_description(lab: &Lab) {
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2).stdout;
    assert!(plan.contains("the platform's description") && plan.contains("no instance is stopped"), "{plan}");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

const SECRET: &str = "secret \"word\" \"password\" from=\"file\"";
const FIRST: &str = "hunter2-and-some-more";
/// The value in a line that Redis refuses, and logs.
const SECOND: &str = "open sesame my dear";

/// The service has another value than the declared one. Its state is unknown, so nothing is done to it.
fn wrong(lab: &Lab) -> crate::lab::Ran {
    let before = lab.pids("redis");
    fs::write(lab.controller.join("password"), "not this one").expect("a secret");
    let refused = lab.esapply(&[]).expect(7);
    for part in ["unasked", "rejects the value of secret `word`", "WRONGPASS", "previous"] {
        assert!(refused.text().contains(part), "{part:?} is not in\n{}", refused.text());
    }
    assert!(!refused.text().contains("not this one"), "{}", refused.text());
    fs::write(lab.controller.join("password"), FIRST).expect("a secret");
    assert_eq!(lab.pids("redis"), before, "nothing was touched");
    refused
}

#[test]
fn a_secret_is_in_the_files_that_need_it_and_nowhere_else() {
    let declared = CLUSTER.replace("{ databases 16; }", "{ databases 16; password \"word\"; }");
    let lab = Lab::new("secrets", &format!("{declared}\n{SECRET}\n"));
    fs::write(lab.controller.join("password"), format!("{FIRST}\n")).expect("a secret");
    let end = Arc::new(AtomicBool::new(false));
    let watched = [FIRST, SECOND].map(|value| watch(value, Arc::clone(&end)));
    let lab = converged(lab);
    let mut said = Vec::new();
    let mut run = |ran: crate::lab::Ran| said.push(ran.text());
    assert!(redis(&lab, 1, &format!("AUTH {FIRST}")).expect("an answer").contains("+OK"), "the service has it");
    run(lab.esplan(&["--detailed-exitcode", "-vv"]).expect(0));
    run(lab.esplan(&["observe", "--out", "snapshot.json"]).expect(0));
    let status = lab.esplan(&["status"]).expect(0);
    assert!(status.text().contains("+PONG"), "{}", status.text());
    run(status);
    run(wrong(&lab));
    // Such a file is edited by hand, and readable for everybody: the plan shows it without the value, and a run restores
    // it.
    let file = lab.prefix("node2").join("conf/redis/current/redis.conf");
    let text = fs::read_to_string(&file).expect("a file");
    fs::write(&file, format!("{text}# by hand\n")).expect("a file");
    fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).expect("mode");
    run(lab.esplan(&["--diff", "full", "--detailed-exitcode", "--out", "plan.json"]).expect(2));
    run(lab.esapply(&["plan.json"]).expect(0));
    // An instance has the previous value until it is replaced, and is probed with it.
    lab.edit(SECRET, &format!("{SECRET} {{ previous \"password.old\" from=\"file\"; }}"));
    fs::write(lab.controller.join("password.old"), FIRST).expect("a secret");
    only_the_description(&lab);
    // The service refuses the line of this value: the canary is rolled back, and the value is masked in the service's message.
    fs::write(lab.controller.join("password"), SECOND).expect("a secret");
    let template = lab.controller.join("modules/redis/redis.conf");
    let good = fs::read_to_string(&template).expect("a template");
    let line = good.lines().find(|line| line.contains("requirepass")).expect("the line of the password");
    fs::write(&template, good.replace(line, "{% if password %}requirepass \"{{ password }}\" more"))
        .expect("a template");
    let failed = lab.esapply(&["-v"]).expect(4);
    assert!(failed.text().contains("requirepass \"<secret word>\""), "the log is shown, masked: {}", failed.text());
    run(failed);
    fs::write(&template, good).expect("a template");
    run(lab.esapply(&["--format", "json"]).expect(0));
    assert!(redis(&lab, 3, &format!("AUTH \"{SECOND}\"")).expect("an answer").contains("+OK"));
    run(lab.esplan(&["--detailed-exitcode"]).expect(0));
    lab.edit(&format!("{SECRET} {{ previous \"password.old\" from=\"file\"; }}"), SECRET);
    only_the_description(&lab);
    end.store(true, Ordering::Relaxed);
    for thread in watched {
        let found = thread.join().expect("it watched");
        assert!(found.is_empty(), "{found:#?}");
    }
    for value in [FIRST, SECOND] {
        assert!(said.iter().all(|text| !text.contains(value)), "{said:#?}");
        let sum = es_cluster::model::Digest::of(value.as_bytes()).to_string();
        assert_eq!(places(&lab, &sum), [] as [PathBuf; 0]);
        for path in places(&lab, value) {
            let file = path.strip_prefix(&lab.hosts).expect("nowhere on the controller").display().to_string();
            // The service may print the value into its own log.
            if file.contains("/log/redis/") {
                continue;
            }
            assert!(file.contains("/conf/redis/") && file.ends_with("/redis.conf"), "{file}");
            let mode = fs::metadata(&path).expect("a file").permissions().mode() & 0o777;
            assert_eq!(mode, 0o600, "{file}");
        }
    }
    let system = Command::new("journalctl").args(["--no-pager", "--since", "-10min"]).output();
    let system = system.map_or_default(|output| output.stdout);
    assert!(!holds(&system, FIRST) && !holds(&system, SECOND), "the system's journal");
}

/// Makes an operator's home with an SSH key, beside the controller's folder. Returns the public key.
pub fn new_operator(lab: &Lab, name: &str) -> String {
    let key = lab.controller.with_file_name(name).join(".ssh/id_ed25519");
    fs::create_dir_all(key.parent().expect("a folder")).expect("a home");
    let made = Command::new("ssh-keygen").args(["-q", "-t", "ed25519", "-N", "", "-C", name, "-f"]).arg(&key).status();
    assert!(made.expect("ssh-keygen").success());
    fs::read_to_string(key.with_extension("pub")).expect("a public key")
}

/// Later commands run in this operator's home. The home before it is deleted.
pub fn become_operator(lab: &Lab, name: &str) {
    let home = lab.controller.with_file_name("home");
    _ = fs::remove_dir_all(&home);
    fs::rename(lab.controller.with_file_name(name), home).expect("a home");
}

#[test]
fn sealing_restarts_nothing_and_a_sealed_password_is_replaced_from_a_recovered_folder() {
    const VALUE: &str = "a-password-to-be-sealed";
    let declared = CLUSTER.replace("{ databases 16; }", "{ databases 16; password \"word\"; }");
    let lab = Lab::new("sealing", &format!("{declared}\n{SECRET}\n"));
    fs::write(lab.controller.join("password"), VALUE).expect("a secret");
    let mut lab = converged(lab);
    let (anns_key, bobs_key) = (new_operator(&lab, "ann"), new_operator(&lab, "bob"));
    become_operator(&lab, "ann");
    lab.esplan(&["secrets", "seal", "--for", &anns_key]).expect(0);
    only_the_description(&lab);
    lab.esplan(&["secrets", "add-operator", &bobs_key]).expect(0);
    only_the_description(&lab);

    become_operator(&lab, "bob");
    lab.esplan(&["recover", &lab.prefix("node2").to_string_lossy(), "--out", "../recovered"]).expect(0);
    fs::remove_dir_all(&lab.controller).expect("ann's folder");
    lab.controller.set_file_name("recovered");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    lab.esplan(&["secrets", "set", "word", "--random"]).expect(0);
    lab.esapply(&[]).expect(0);
    let new = lab.esplan(&["secrets", "show", "word"]).expect(0).stdout;
    for host in 1..=3 {
        let login = |password: &str| redis(&lab, host, &format!("AUTH {password}")).expect("an answer");
        assert!(login(new.trim_end()).contains("+OK") && login(VALUE).contains("WRONGPASS"), "node{host}");
    }
    let in_clear = places(&lab, new.trim_end());
    assert!(!in_clear.is_empty() && in_clear.iter().all(|file| file.ends_with("redis.conf")), "{in_clear:?}");
}
