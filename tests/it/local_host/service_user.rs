//! Root in the folders of a service's user, where the tests on Redis don't get: parts of the data, reports, the entries of
//! supervisord, and the details of a change of user.

use super::disks::{on, switch};
use super::lab::{Lab, hidden, rendered};
use super::listing;
use es_cluster::desired::{Disks, Instance};
use es_cluster::host::{Claim, Host as _, Op};
use es_cluster::model::{Digest, RoleId, RunAs};
use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

/// Users of Debian.
const NOBODY: u32 = 65534;
const DAEMON: u32 = 1;

/// The text of each file that only root may read.
const PRIVATE: &str = "only-root-may-read-this";

/// A host whose services run as `nobody`, and a folder beside it that only root may enter.
fn lab_and_outside(name: &str) -> (Lab, PathBuf) {
    let mut lab = Lab::new(name);
    Arc::make_mut(&mut lab.host).user = Some("nobody".to_owned());
    let outside = Path::new(&lab.prefix).with_file_name("outside");
    fs::create_dir(&outside).expect("a folder");
    fs::set_permissions(&outside, fs::Permissions::from_mode(0o700)).expect("mode");
    fs::write(outside.join("log.1"), PRIVATE).expect("written");
    (lab, outside)
}

/// Whether a script succeeds as `nobody`, in the prefix.
fn as_service(lab: &Lab, script: &str) -> bool {
    let words = ["--reuid=nobody", "--regid=nogroup", "--clear-groups", "sh", "-ec", script];
    Command::new("setpriv").args(words).current_dir(&lab.prefix).output().expect("setpriv").status.success()
}

#[tokio::test(flavor = "multi_thread")]
async fn as_root_a_link_in_the_data_leads_no_move_and_no_purge_outside() {
    let (lab, outside) = lab_and_outside("parts");
    let before = listing(&outside);
    let (whole, first, second) = (on(&lab, &[], None), on(&lab, &[], Some("first")), on(&lab, &[], Some("second")));
    let replace = |folder: &str| as_service(&lab, &format!("cd {folder}; rm -rf version; ln -s {outside:?} version"));
    lab.prepare(&[&whole], &[]).await.expect("prepared");
    switch(&lab, &whole).await.expect("switched");

    assert!(replace("data/thing"));
    let refused = switch(&lab, &first).await.expect_err("the user can't read it");
    assert!(refused.message.contains("Permission denied"), "{refused}");
    assert!(as_service(&lab, "cd data/thing; rm version; mkdir version; echo 1 >version/log.1"));
    switch(&lab, &first).await.expect("moved");
    switch(&lab, &second).await.expect("moved");
    assert_eq!(fs::read_to_string(Path::new(&lab.disk("second")).join("version/log.1")).expect("moved"), "1\n");

    assert!(replace(&lab.disk("first")));
    let role = RoleId::new("thing").expect("a role");
    lab.run(Op::Purge { host: Arc::clone(&lab.host), role }).await.expect_err("the user can't delete it");
    assert_eq!(listing(&outside), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn as_root_a_link_in_place_of_a_report_or_a_claim_is_not_read() {
    let (lab, outside) = lab_and_outside("reports");
    let mut one = Arc::unwrap_or_clone(lab.instance("one", "exec sleep 600", Vec::new()));
    let dirs = serde_json::json!({ "dirs": { "run": lab.path("run/one") } });
    one.context = es_cluster::expr::Context::new(&dirs);
    let one = Arc::new(one);
    lab.prepare(&[&one], &[]).await.expect("prepared");
    assert!(as_service(
        &lab,
        &format!("for name in report.json lock.owner; do ln -s {outside:?}/log.1 run/one/$name; done")
    ));

    let report = lab.machine.job_report(&lab.prefix, &one.id.role).await.expect_err("the user can't read it");
    assert!(report.message.contains("Permission denied"), "{report}");

    let held = fs::File::open(lab.path("run/lock")).expect("the lock");
    held.lock().expect("locked");
    let claim: Claim = serde_json::from_str(r#"{"who": "a test", "why": "", "since": ""}"#).expect("a claim");
    let locked = lab.machine.lock(&lab.prefix, &claim).await.err().expect("it is held");
    assert!(locked.message.contains("has left no name"), "{locked}");
}

#[tokio::test(flavor = "multi_thread")]
async fn as_root_the_service_can_not_add_an_entry_for_supervisord() {
    let (lab, _) = lab_and_outside("entry");
    let mut under_systemd = Arc::unwrap_or_clone(lab.instance("one", "exec sleep 600", vec![hidden("key", "1")]));
    let files = under_systemd.files.iter().filter(|file| file.path() != "supervisor.conf");
    under_systemd = Instance { files: files.cloned().collect(), content_generation: Digest::of(b"1"), ..under_systemd };
    let (one, two) = (Arc::new(under_systemd), lab.instance("two", "exec sleep 600", Vec::new()));
    let may_add_entry = || as_service(&lab, "echo '[program:planted]' >conf/one/current/supervisor.conf");
    lab.prepare(&[&one, &two], &[]).await.expect("prepared");
    lab.switch(&one).await;
    lab.switch(&two).await;
    assert!(!may_add_entry() && !as_service(&lab, ": >conf/two/current/secrets"));
    assert_eq!(lab.observe(&[&one, &two]).await.unprotected, [""; 0]);

    // Earlier releases left the name free.
    fs::remove_dir(lab.path("conf/one/current/supervisor.conf")).expect("removed");
    assert!(may_add_entry());
    assert_eq!(lab.observe(&[&one, &two]).await.unprotected, ["conf/one/current/supervisor.conf"]);
    lab.prepare(&[&one, &two], &[]).await.expect("prepared");
    assert!(!may_add_entry());
    assert_eq!(lab.observe(&[&one, &two]).await.unprotected, [""; 0]);
    lab.run(Op::Supervise { host: Arc::clone(&lab.host) }).await.expect("supervisord passes over the name");
    lab.start(&two).await.expect("started");
}

/// An instance of this user, whose check needs its log folder. It has a key and a file of its own.
fn run_by(lab: &Lab, user: &str) -> Arc<Instance> {
    let launcher = rendered("launch", &format!("user='{user}'\n"), 0o755);
    let mut one = Arc::unwrap_or_clone(lab.instance("one", "", Vec::new()));
    let touch = ["touch".to_owned(), format!("{}/checked", one.log_dir)];
    Arc::make_mut(&mut one.process).check = touch.into();
    let (run_as, content_generation) = (Some(RunAs::parse(user)), Digest::of(user.as_bytes()));
    Arc::new(Instance { files: [launcher].into(), run_as, content_generation, ..one })
}

#[tokio::test(flavor = "multi_thread")]
async fn as_root_a_new_user_gets_everything_at_the_switch_and_an_interrupted_change_is_taken_back() {
    let (lab, _) = lab_and_outside("hand-over");
    let (old, new) = (run_by(&lab, "nobody"), run_by(&lab, "daemon"));
    let paths = ["data/one/segment", "log/one/checked", "tls/one/key.pem", "conf/one/current/own.store"];
    let owners = || paths.map(|path| fs::metadata(lab.path(path)).expect(path).uid());
    lab.prepare(&[&old], &[]).await.expect("prepared");
    fs::create_dir_all(lab.path("tls/one")).expect("a folder");
    fs::write(lab.path("tls/one/key.pem"), "a key").expect("written");
    lab.switch(&old).await;
    assert!(as_service(&lab, "echo >data/one/segment; echo >conf/one/current/own.store"));
    assert_eq!(owners(), [NOBODY; 4]);

    lab.prepare(&[&new], &[]).await.expect("prepared");
    lab.run(Op::Render { host: Arc::clone(&lab.host), instance: Arc::clone(&new) }).await.expect("rendered");
    assert!(lab.observe(&[&new]).await.prepared);
    assert_eq!(owners(), [NOBODY; 4], "the old process may still run");
    lab.switch(&new).await;
    assert_eq!(owners(), [DAEMON; 4]);
    let back = Op::Switch { host: Arc::clone(&lab.host), instance: new, to: old.content_generation };
    lab.run(back).await.expect("rolled back");
    assert_eq!(owners(), [NOBODY; 4]);

    // A run was lost while it changed the owners, and the edit is taken back.
    fs::write(lab.path("run/one.handing"), "data/one\n").expect("written");
    for path in [paths[0], paths[2]] {
        chown(lab.path(path), Some(DAEMON), None).expect(path);
    }
    assert!(!lab.observe(&[&old]).await.prepared);
    lab.prepare(&[&old], &[]).await.expect("prepared");
    assert_eq!(owners(), [NOBODY; 4]);
    assert!(lab.observe(&[&old]).await.prepared);
}

#[tokio::test(flavor = "multi_thread")]
async fn as_root_a_folder_that_root_had_before_is_not_given_away_in_silence() {
    let (lab, _) = lab_and_outside("shared");
    let (made, shared) = (lab.disk("made"), lab.disk("shared"));
    fs::create_dir_all(&shared).expect("a folder");
    let on_disks = |user: &str| {
        let disks = Disks { data: vec![made.clone(), shared.clone()], ..Disks::default() };
        let one = Arc::unwrap_or_clone(run_by(&lab, user));
        Arc::new(Instance { disks: Arc::new(disks), data_dir: made.clone(), ..one })
    };
    lab.prepare(&[&on_disks("root")], &[]).await.expect("prepared");
    lab.switch(&on_disks("root")).await;
    for folder in [&made, &shared] {
        fs::write(Path::new(folder).join("file"), "").expect("written");
    }
    // An interrupted run allows nothing for a folder that it had not begun.
    fs::write(lab.path("run/one.handing"), "log/one\n").expect("written");
    let disks = lab.observe(&[&on_disks("nobody")]).await.facts.disks;
    assert_eq!((disks[&made].owner, disks[&shared].owner), (None, Some(0)));
}
