//! Data on the disks of a host moves completely from folder to folder, and an older copy never takes the place of the
//! newest.

use super::lab::Lab;
use es_cluster::desired::{DiskPart, Disks, Instance};
use es_cluster::host::{HostError, Op};
use es_cluster::model::{Digest, Name, RoleId};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::Arc;

/// An instance with these data folders beside the prefix, and a generation that names them.
pub(super) fn on(lab: &Lab, data: &[&str], log: Option<&str>) -> Arc<Instance> {
    let mut one = Arc::unwrap_or_clone(lab.instance("thing", "exec sleep 600", vec![]));
    let folder = |name: &&str| lab.disk(name);
    let part = |folder: &str| DiskPart {
        param: Name::new("log-folder").expect("a name"),
        folder: lab.disk(folder),
        holds: "version/log.*".to_owned(),
    };
    let disks = Disks {
        data: data.iter().map(folder).collect(),
        parts: log.map(part).into_iter().collect(),
        ..Disks::default()
    };
    if let Some(first) = disks.data.first() {
        one.data_dir.clone_from(first);
    }
    one.content_generation = Digest::of(format!("{data:?} {log:?}").as_bytes());
    one.disks = Arc::new(disks);
    Arc::new(one)
}

/// The files in a folder, by path, without the marks of es_cluster.
fn inside(folder: &Path) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with(".es_cluster") {
            continue;
        }
        if entry.path().is_dir() {
            found.extend(inside(&entry.path()).into_iter().map(|(path, text)| (format!("{name}/{path}"), text)));
        } else {
            found.insert(name, fs::read_to_string(entry.path()).expect("a text"));
        }
    }
    found
}

fn texts(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(path, text)| ((*path).to_owned(), (*text).to_owned())).collect()
}

fn put(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
    fs::write(path, text).expect("written");
}

pub(super) async fn switch(lab: &Lab, one: &Arc<Instance>) -> Result<(), HostError> {
    let (host, instance) = (|| Arc::clone(&lab.host), || Arc::clone(one));
    lab.run(Op::Render { host: host(), instance: instance() }).await?;
    lab.run(Op::Switch { host: host(), instance: instance(), to: one.content_generation }).await
}

/// Data is copied to a new folder completely before its service starts; the newest copy is used, and files of others
/// stay untouched.
#[tokio::test(flavor = "multi_thread")]
async fn data_moves_to_another_folder_and_back_and_the_newest_copy_is_used() {
    let lab = Lab::new("moves");
    let (below, first) = (on(&lab, &[], None), on(&lab, &["first"], None));
    lab.prepare(&[&below], &[]).await.expect("prepared");
    switch(&lab, &below).await.expect("switched");
    put(&lab.path("data/thing/a b/old"), "1");
    put(&lab.path("data/thing/.hidden"), "2");

    let seen = lab.observe(&[&first]).await;
    let copy = &seen.facts.copies["thing"][0];
    assert_eq!((copy.from.as_str(), copy.to.as_str()), (below.data_dir.as_str(), first.data_dir.as_str()));
    switch(&lab, &first).await.expect("moved");
    let here = Path::new(&first.data_dir);
    assert_eq!(inside(here), texts(&[("a b/old", "1"), (".hidden", "2")]));
    let seen = lab.observe(&[&first]).await;
    assert!(seen.facts.copies.is_empty() && !seen.instances["thing"].moving && seen.instances["thing"].has_data);
    assert_eq!(
        seen.instances["thing"].older,
        std::slice::from_ref(&below.data_dir),
        "the earlier copy is kept, and told"
    );

    // The instance has run and written. Then its data moves back.
    put(&here.join("a b/new"), "3");
    fs::remove_file(here.join("a b/old")).expect("removed");
    let to = below.content_generation;
    lab.run(Op::Switch { host: Arc::clone(&lab.host), instance: Arc::clone(&first), to }).await.expect("back");
    assert_eq!(inside(Path::new(&below.data_dir)), texts(&[("a b/new", "3"), (".hidden", "2")]));

    // Older copies are deleted on request, and the copy in use never is.
    let role = RoleId::new("thing").expect("a role");
    lab.run(Op::Purge { host: Arc::clone(&lab.host), role }).await.expect("purged");
    assert_eq!(inside(here), texts(&[]));
    assert_eq!(inside(Path::new(&below.data_dir)).len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn data_folders_can_be_reordered_and_replaced_without_loss() {
    let lab = Lab::new("several");
    let both = on(&lab, &["one", "two"], None);
    lab.prepare(&[&both], &[]).await.expect("prepared");
    switch(&lab, &both).await.expect("switched");
    put(&Path::new(&lab.disk("one")).join("x"), "1");
    put(&Path::new(&lab.disk("two")).join("y"), "2");
    switch(&lab, &on(&lab, &["two", "one"], None)).await.expect("turned round");
    switch(&lab, &on(&lab, &["two", "three"], None)).await.expect("replaced");
    let at = |name: &str| inside(Path::new(&lab.disk(name)));
    assert_eq!((at("two"), at("three")), (texts(&[("y", "2")]), texts(&[("x", "1")])));
    let fewer = on(&lab, &["two"], None);
    assert_eq!(lab.observe(&[&fewer]).await.facts.unused["thing"], [lab.disk("three")]);

    // The instance is removed. Its data stays until a purge names it.
    let gone = on(&lab, &["two", "three"], None);
    lab.run(Op::Withdraw { host: Arc::clone(&lab.host), instance: gone }).await.expect("withdrawn");
    assert_eq!((at("two").len(), at("three").len()), (1, 1));
    assert!(lab.observe(&[]).await.leftover_data.contains("thing"));
    let role = RoleId::new("thing").expect("a role");
    lab.run(Op::Purge { host: Arc::clone(&lab.host), role }).await.expect("purged");
    assert_eq!((at("two").len(), at("three").len()), (0, 0));
    assert!(!lab.observe(&[]).await.leftover_data.contains("thing"));
}

#[tokio::test(flavor = "multi_thread")]
async fn foreign_files_stay_and_an_incomplete_copy_is_made_anew() {
    let lab = Lab::new("cut");
    let (below, first) = (on(&lab, &[], None), on(&lab, &["first"], None));
    lab.prepare(&[&below], &[]).await.expect("prepared");
    switch(&lab, &below).await.expect("switched");
    put(&lab.path("data/thing/x"), "1");
    let here = Path::new(&first.data_dir);
    put(&here.join("other"), "not ours");
    let refused = switch(&lab, &first).await.expect_err("not empty").to_string();
    assert!(refused.contains("is not empty"), "{refused}");
    assert_eq!(inside(here), texts(&[("other", "not ours")]));
    let seen = lab.observe(&[&below]).await;
    assert_eq!(seen.instances["thing"].current, Some(below.content_generation), "it goes on from where its data is");

    // A run that is killed while it copies leaves this.
    put(&here.join(".es_cluster-copying"), &format!("{} thing\n", lab.prefix));
    switch(&lab, &first).await.expect("copied anew");
    assert_eq!(inside(here), texts(&[("x", "1")]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_part_of_the_data_can_move_to_its_own_folder_and_back() {
    let lab = Lab::new("parts");
    let (whole, apart) = (on(&lab, &[], None), on(&lab, &[], Some("log")));
    lab.prepare(&[&whole], &[]).await.expect("prepared");
    switch(&lab, &whole).await.expect("switched");
    put(&lab.path("data/thing/version/log.1"), "1");
    put(&lab.path("data/thing/version/snapshot.1"), "s");
    switch(&lab, &apart).await.expect("apart");
    let (data, log) = (lab.path("data/thing"), lab.disk("log"));
    assert_eq!(inside(Path::new(&log)), texts(&[("version/log.1", "1")]));
    assert_eq!(inside(&data), texts(&[("version/snapshot.1", "s")]), "no log beside the snapshots");
    let before = data.join(".es_cluster-before");
    assert_eq!(lab.observe(&[&apart]).await.instances["thing"].older, [before.display().to_string()]);
    let role = RoleId::new("thing").expect("a role");
    lab.run(Op::Purge { host: Arc::clone(&lab.host), role }).await.expect("purged");
    assert!(!before.exists() && inside(&data).len() == 1, "a purge deletes older copies");
    put(&Path::new(&log).join("version/log.2"), "2");
    switch(&lab, &whole).await.expect("together");
    assert_eq!(inside(&data), texts(&[("version/log.1", "1"), ("version/log.2", "2"), ("version/snapshot.1", "s")]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_part_of_the_data_gets_back_to_a_folder_that_has_an_earlier_copy() {
    let lab = Lab::new("parts-back");
    let (first, second) = (on(&lab, &[], Some("first")), on(&lab, &[], Some("second")));
    lab.prepare(&[&first], &[]).await.expect("prepared");
    switch(&lab, &first).await.expect("switched");
    let log = |folder: &str, number: u8| Path::new(&lab.disk(folder)).join(format!("version/log.{number}"));
    put(&log("first", 1), "1");
    switch(&lab, &second).await.expect("moved");
    put(&log("second", 2), "2");
    fs::remove_file(log("second", 1)).expect("removed, as a service purges its old logs");
    // A rollback does the same.
    switch(&lab, &first).await.expect("moved back");
    let at = |name: &str| inside(Path::new(&lab.disk(name)));
    assert_eq!(at("first"), texts(&[("version/log.2", "2")]));
    assert_eq!(lab.observe(&[&first]).await.instances["thing"].older, [lab.disk("second")]);

    // Only its own files are deleted: first those of the earlier folder, then those of the last one, when the instance is
    // gone.
    put(&Path::new(&lab.disk("second")).join("other"), "not ours");
    let purge = || Op::Purge { host: Arc::clone(&lab.host), role: RoleId::new("thing").expect("a role") };
    lab.run(purge()).await.expect("purged");
    assert_eq!((at("first").len(), at("second")), (1, texts(&[("other", "not ours")])));
    lab.run(Op::Withdraw { host: Arc::clone(&lab.host), instance: first }).await.expect("withdrawn");
    assert_eq!(at("first").len(), 1, "it stays until a purge");
    lab.run(purge()).await.expect("purged");
    assert_eq!(at("first"), texts(&[]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_deletes_copies_in_earlier_folders_too() {
    let lab = Lab::new("aside");
    let whole = on(&lab, &["first"], None);
    lab.prepare(&[&whole], &[]).await.expect("prepared");
    switch(&lab, &whole).await.expect("switched");
    let first = Path::new(&whole.data_dir);
    put(&first.join("version/log.1"), "1");
    put(&first.join("version/snapshot.1"), "s");
    switch(&lab, &on(&lab, &["first"], Some("log"))).await.expect("apart");
    switch(&lab, &on(&lab, &["second"], Some("log"))).await.expect("moved");
    assert!(first.join(".es_cluster-before").exists());
    let role = RoleId::new("thing").expect("a role");
    lab.run(Op::Purge { host: Arc::clone(&lab.host), role }).await.expect("purged");
    assert!(!first.exists(), "es_cluster made this folder, so it goes with its data");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_that_was_lost_right_after_the_switch_can_be_rolled_back() {
    let lab = Lab::new("unmarked");
    let (first, second) = (on(&lab, &["first"], None), on(&lab, &["second"], None));
    lab.prepare(&[&first], &[]).await.expect("prepared");
    switch(&lab, &first).await.expect("switched");
    put(&Path::new(&first.data_dir).join("x"), "1");
    switch(&lab, &second).await.expect("moved");
    // The record of the move is there, and the earlier folder has no mark yet.
    fs::remove_file(Path::new(&first.data_dir).join(".es_cluster-moved")).expect("a mark");
    put(&lab.path("run/thing.moving"), &format!("{} data\n", first.data_dir));
    put(&Path::new(&second.data_dir).join("x"), "2");
    switch(&lab, &first).await.expect("moved back");
    assert_eq!(inside(Path::new(&first.data_dir)), texts(&[("x", "2")]));
    let seen = lab.observe(&[&first]).await;
    assert_eq!(seen.instances["thing"].older, std::slice::from_ref(&second.data_dir), "not the folder in use");
}
