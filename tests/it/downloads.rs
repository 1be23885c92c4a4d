//! Downloads from a mirror on loopback that misbehaves: each ends with the right file, or with an error that says why.

use crate::mirror::{Answer, DownloadingController, StandInMirror, archive, digits, downloads_from};
use es_cluster::lock::Lock;
use std::fs;
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

/// `system` stands in for a lesser build from a registry: it always delivers.
const SOURCES: &str = r#"
    url "https://current.example/tool-{{ version }}.tar" checksum=".sha512"
    url "https://archive.example/tool-{{ version }}.tar" checksum=".sha512"
    system "/bin/sh"
"#;
const CURRENT: &str = "current.example/tool-1.0.tar";
const ARCHIVED: &str = "archive.example/tool-1.0.tar";
const LESSER_BUILD: &str = "system /bin/sh";
const PAGE: &str = "\n<!DOCTYPE html>\n<html><body>Please log in</body></html>";

fn release() -> Vec<u8> {
    archive("", "release")
}

/// A mirror with the checksum of the release, and these answers for the release itself.
fn setting(answers: impl IntoIterator<Item = Answer>) -> (StandInMirror, DownloadingController) {
    let mirror = StandInMirror::start();
    mirror.release(CURRENT, &release());
    mirror.answer(CURRENT, answers);
    (mirror, DownloadingController::new(SOURCES))
}

fn source_of(lock: Result<Lock, String>) -> String {
    lock.unwrap_or_else(|error| panic!("{error}")).artifacts.into_values().next().expect("an entry").source
}

/// Locks, and expects the release from the current site.
async fn locks_the_release(mirror: &StandInMirror, controller: &DownloadingController) {
    let lock = controller.lock(&mirror.address()).await.unwrap_or_else(|error| panic!("{error}"));
    let (key, locked) = lock.artifacts.first_key_value().expect("an entry");
    assert_eq!(locked.source, format!("url https://{CURRENT}"));
    assert_eq!(controller.name_in(&lock, key), "release");
    assert_eq!(partial_files(controller), 0);
}

async fn fails_with(mirror: &StandInMirror, controller: &DownloadingController, text: &str) {
    let error = controller.lock(&mirror.address()).await.expect_err("no later source is tried");
    assert!(error.contains(text), "{error}");
}

fn partial_files(controller: &DownloadingController) -> usize {
    let names = fs::read_dir(controller.cache.root()).unwrap().map(|entry| entry.unwrap().file_name());
    names.filter(|name| name.to_string_lossy().starts_with(".tmp-")).count()
}

#[tokio::test]
async fn a_redirect_is_followed_and_the_cache_spares_a_second_download() {
    let (mirror, controller) = setting([Answer::Redirect("/elsewhere".to_owned())]);
    mirror.file("elsewhere", release());
    locks_the_release(&mirror, &controller).await;
    locks_the_release(&mirror, &controller).await;
    assert_eq!(mirror.offsets("elsewhere"), [0]);
}

#[tokio::test]
async fn a_release_that_has_left_the_current_site_comes_from_the_archive() {
    for status in [404, 403] {
        let (mirror, controller) = setting([Answer::Status(status)]);
        mirror.answer(&format!("{CURRENT}.sha512"), [Answer::Status(status)]);
        mirror.release(ARCHIVED, &release());
        assert_eq!(source_of(controller.lock(&mirror.address()).await), format!("url https://{ARCHIVED}"));
        assert_eq!(mirror.offsets(CURRENT), [0], "asked once");
    }
}

#[tokio::test]
async fn a_wrong_checksum_ends_the_search_and_leaves_nothing() {
    let (mirror, controller) = setting([Answer::File(archive("", "altered"))]);
    mirror.release(ARCHIVED, &release());
    fails_with(&mirror, &controller, "tool-1.0.tar is damaged: its sha512 is ").await;
    assert_eq!(fs::read_dir(controller.cache.root().join("store")).unwrap().count(), 0);
    assert_eq!(partial_files(&controller), 0);
}

#[tokio::test]
async fn a_missing_or_unreadable_checksum_ends_the_search() {
    let (mirror, controller) = setting([Answer::File(release())]);
    mirror.answer(&format!("{CURRENT}.sha512"), [Answer::Status(404)]);
    fails_with(&mirror, &controller, "tool-1.0.tar has no checksum beside it").await;
    mirror.file(&format!("{CURRENT}.sha512"), digits::<sha2::Sha256>(&release()));
    fails_with(&mirror, &controller, "tool-1.0.tar.sha512 does not contain a checksum").await;
}

#[tokio::test]
async fn a_web_page_in_place_of_the_file_or_its_checksum_ends_the_search() {
    let (mirror, controller) = setting([Answer::File(PAGE.into())]);
    fails_with(&mirror, &controller, "tool-1.0.tar is a web page, not the file").await;
    mirror.file(&format!("{CURRENT}.sha512"), PAGE);
    fails_with(&mirror, &controller, "tool-1.0.tar.sha512 is a web page, not the file").await;
    let without_checksum = DownloadingController::new(&SOURCES.replace("checksum=\".sha512\"", ""));
    fails_with(&mirror, &without_checksum, "tool-1.0.tar is a web page, not the file").await;
}

#[tokio::test]
async fn a_cut_connection_is_continued_as_long_as_it_gets_further() {
    let cut = || Answer::Cut(release(), 300);
    let (mirror, controller) = setting([cut(), cut(), Answer::Status(503), cut(), cut(), Answer::File(release())]);
    locks_the_release(&mirror, &controller).await;
    assert_eq!(mirror.offsets(CURRENT), [0, 300, 600, 600, 900, 1200]);
}

#[tokio::test]
async fn a_server_without_ranges_sends_the_file_again() {
    let (mirror, controller) = setting([Answer::Cut(release(), 700), Answer::Whole(release())]);
    locks_the_release(&mirror, &controller).await;
    assert_eq!(mirror.offsets(CURRENT), [0, 700, 0]);
}

/// A controller whose last run has ended after the first 700 bytes of `content`.
async fn interrupted(content: Vec<u8>) -> (StandInMirror, DownloadingController) {
    let (mirror, controller) = setting([]);
    mirror.release(CURRENT, &content);
    mirror.answer(CURRENT, [Answer::Cut(content, 700), Answer::Status(503)]);
    fails_with(&mirror, &controller, "was not downloaded completely: the server answers 503").await;
    assert_eq!(mirror.offsets(CURRENT), [0, 700, 700, 700]);
    (mirror, controller)
}

#[tokio::test]
async fn the_next_run_continues_a_download() {
    let (mirror, controller) = interrupted(release()).await;
    mirror.file(CURRENT, release());
    locks_the_release(&mirror, &controller).await;
    assert_eq!(mirror.offsets(CURRENT)[4..], [700]);
}

#[tokio::test]
async fn a_file_that_has_changed_since_the_interruption_is_not_continued() {
    let (mirror, controller) = interrupted(archive("", "earlier")).await;
    mirror.release(CURRENT, &release());
    let lock = controller.lock(&mirror.address()).await.expect("locked");
    assert_eq!(controller.name_in(&lock, lock.artifacts.keys().next().unwrap()), "release");
    assert_eq!(mirror.offsets(CURRENT)[4..], [0]);
}

#[tokio::test]
async fn a_damaged_part_of_an_earlier_run_is_downloaded_again() {
    let (mirror, controller) = setting([Answer::Cut(archive("", "altered"), 700), Answer::Status(503)]);
    fails_with(&mirror, &controller, "was not downloaded completely").await;
    mirror.file(CURRENT, release());
    locks_the_release(&mirror, &controller).await;
    assert_eq!(mirror.offsets(CURRENT)[4..], [700, 0]);
}

#[tokio::test]
async fn a_download_shows_its_progress_and_a_second_run_waits_for_it() {
    let (go_on, waiting) = mpsc::channel();
    let (mirror, controller) = setting([Answer::Held(release(), 700, Arc::new(Mutex::new(waiting)))]);
    let (loaded, address) = (controller.load(), mirror.address());
    let downloads = downloads_from(&address);
    let until = async |holds: &dyn Fn() -> bool| {
        while !holds() {
            tokio::task::yield_now().await;
        }
    };
    let second = async {
        until(&|| downloads.progress().first().is_some_and(|download| download.bytes == 700)).await;
        let progress = &downloads.progress()[0];
        assert_eq!((progress.file.as_str(), progress.total), ("tool-1.0.tar", Some(release().len() as u64)));
        let let_go = async {
            until(&|| mirror.offsets(&format!("{CURRENT}.sha512")).len() == 2).await;
            drop(go_on);
        };
        tokio::join!(controller.lock(&address), let_go).0
    };
    let both = async { tokio::join!(controller.lock_with(&loaded, &downloads, None), second) };
    let (first, second) = tokio::time::timeout(Duration::from_mins(2), both).await.expect("both end");
    assert_eq!(first.expect("locked"), second.expect("locked"));
    assert_eq!(mirror.offsets(CURRENT), [0]);
    assert_eq!(downloads.progress(), []);
}

#[tokio::test]
async fn a_vendor_that_cannot_be_reached_leaves_it_to_the_next_source() {
    let (mirror, mut controller) = setting([Answer::Status(404)]);
    let checksum = format!("{CURRENT}.sha512");
    mirror.answer(&checksum, [Answer::Status(502)]);
    assert_eq!(source_of(controller.lock(&mirror.address()).await), LESSER_BUILD);
    assert_eq!(mirror.offsets(&checksum).len(), 3);

    // A bound socket that does not listen refuses connections. One more attempt would wait for an hour.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    controller.clients.pause = Duration::from_hours(1);
    let address = format!("http://{}", closed.local_addr().unwrap());
    let lock = tokio::time::timeout(Duration::from_mins(2), controller.lock(&address)).await;
    assert_eq!(source_of(lock.expect("not tried again")), LESSER_BUILD);
}

#[tokio::test]
async fn a_host_that_timed_out_is_not_asked_again() {
    let (mirror, mut controller) = setting([Answer::Silence]);
    mirror.answer(&format!("{CURRENT}.sha512"), [Answer::Silence]);
    controller.clients.patience = Duration::from_secs(1);
    assert_eq!(source_of(controller.lock(&mirror.address()).await), LESSER_BUILD);
    assert_eq!(mirror.requests().len(), 1);
}

#[tokio::test]
async fn a_list_of_releases_gives_the_first_build_and_later_the_locked_one() {
    let sources = r#"url "https://files.example/*/tool_{{ version }}_*.tar" checksum=".sha512" listed-at="https://api.example/list""#;
    let mirror = StandInMirror::start();
    for build in ["7", "8"] {
        mirror.release(&format!("files.example/b{build}/tool_1.0_{build}.tar"), &archive("", build));
    }
    let list =
        |addresses: &[&str]| mirror.file("api.example/list", serde_json::json!([{ "links": addresses }]).to_string());
    let (seventh, eighth) = ("https://files.example/b7/tool_1.0_7.tar", "https://files.example/b8/tool_1.0_8.tar");

    list(&["https://stranger.example/b9/tool_1.0_9.tar"]);
    fails_with(&mirror, &DownloadingController::new(sources), "it lists no such release").await;
    list(&[seventh]);
    let lock = DownloadingController::new(sources).lock(&mirror.address()).await.expect("locked");
    list(&[eighth, seventh]);
    let later = DownloadingController::new(sources);
    assert_eq!(later.lock_with(&later.load(), &downloads_from(&mirror.address()), Some(&lock)).await, Ok(lock));
    let fresh = later.lock(&mirror.address()).await.expect("locked");
    assert_eq!(later.name_in(&fresh, fresh.artifacts.keys().next().unwrap()), "8");
}

#[tokio::test]
async fn a_locked_download_is_taken_from_the_install_folder_without_a_request() {
    let (mirror, first) = setting([Answer::File(release())]);
    let lock = first.lock(&mirror.address()).await.expect("locked");
    let second = DownloadingController::new(SOURCES);
    fs::write(second.folder.path().join("install/tool-1.0.tar"), release()).unwrap();
    let asked = mirror.requests().len();
    assert_eq!(second.lock_with(&second.load(), &downloads_from(&mirror.address()), Some(&lock)).await, Ok(lock));
    assert_eq!(mirror.requests().len(), asked);
}

#[tokio::test]
async fn a_source_with_a_mistake_is_refused_before_any_request() {
    for (source, why) in [
        (r#"url "https://a.example/x" checksum=".md5""#, "is not a suffix with .sha512, .sha256 or .sha1 in it"),
        (r#"url "https://a.example/x" checksum=".sha1" sha512="00""#, "is a second checksum"),
        (r#"url "https://*.example/x" listed-at="https://a.example/list""#, "is not a host"),
        (r#"conda "other-channel::tool=1.0""#, "is not name=version"),
        (r#"conda "tool>=1.0""#, "is not name=version"),
    ] {
        let error = DownloadingController::new(source).lock(crate::mirror::EMPTY).await.expect_err("refused");
        assert!(error.contains(why), "{error}");
    }
}
