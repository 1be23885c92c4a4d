//! `esplan lock` with `--mirror`, `--export` and `--install`, and behind a proxy.

use crate::cli::Did;
use crate::mirror::{Answer, DownloadingController, EMPTY, StandInMirror, archive, digits};
use assert_cmd::Command;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;

const SOURCE: &str = r#"url "https://vendor.example/tool-{{ processor }}.tar" checksum=".sha512""#;
const RELEASE: &str = "vendor.example/tool-x86_64.tar";

fn lock(controller: &DownloadingController, args: &[&str], variables: &[(&str, &str)]) -> Did {
    let output = Command::new(env!("CARGO_BIN_EXE_esplan"))
        .args(["lock", "--replace"])
        .args(args)
        .current_dir(controller.folder.path())
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap_or_default())
        .env("HOME", controller.folder.path())
        .env("ES_CLUSTER_MIRROR", EMPTY)
        .envs(variables.iter().copied())
        .output()
        .expect("it runs");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    Did { code: output.status.code().unwrap_or(-1), stdout: text(&output.stdout), stderr: text(&output.stderr) }
}

fn lock_file(controller: &DownloadingController) -> String {
    fs::read_to_string(controller.folder.path().join("cluster.lock")).expect("a lock")
}

#[test]
fn a_folder_is_a_mirror_and_the_lock_names_the_vendor() {
    let controller = DownloadingController::new(SOURCE);
    let (folder, release) = (controller.folder.path().join("our mirror"), archive("", "release"));
    fs::create_dir_all(folder.join("vendor.example")).unwrap();
    fs::write(folder.join(RELEASE), &release).unwrap();
    fs::write(folder.join(format!("{RELEASE}.sha512")), digits::<sha2::Sha512>(&release)).unwrap();

    let missed = lock(&controller, &[], &[]);
    assert!(missed.stderr.contains(&format!("{EMPTY}/{RELEASE} is not there")), "{missed:?}");
    let refused = lock(&controller, &["--mirror", "our mirror"], &[]);
    assert!(refused.code == 1 && refused.stderr.contains("the address in --mirror does not begin"), "{refused:?}");
    let did = lock(&controller, &["--mirror", &format!("file://{}", folder.display())], &[]);
    assert_eq!(did.code, 0, "{did:?}");
    let text = lock_file(&controller);
    assert!(text.contains(&format!("source=\"url https://{RELEASE}\"")) && !text.contains("mirror"), "{text}");
}

#[test]
fn the_password_of_a_mirror_reaches_only_the_mirror() {
    let (mirror, controller) = (StandInMirror::start(), DownloadingController::new(SOURCE));
    // A curl that records its command line.
    let (bin, path) = (controller.folder.path().join("bin"), std::env::var("PATH").unwrap());
    fs::create_dir(&bin).unwrap();
    fs::write(bin.join("curl"), format!("#!/bin/sh\necho \"$*\" >> \"$HOME/calls\"\nPATH='{path}' exec curl \"$@\"\n"))
        .unwrap();
    fs::set_permissions(bin.join("curl"), fs::Permissions::from_mode(0o755)).unwrap();
    let address = format!("http://me:hunter2@{}", mirror.authority);
    let variables = [("ES_CLUSTER_MIRROR", address.as_str()), ("PATH", bin.to_str().unwrap())];

    mirror.answer(&format!("{RELEASE}.sha512"), [Answer::Status(401)]);
    let denied = lock(&controller, &["-vvv"], &variables);
    assert!(denied.stderr.contains("http://***@127.0.0.1:") && denied.stderr.contains("needs a login"), "{denied:?}");
    mirror.release(RELEASE, &archive("", "release"));
    let did = lock(&controller, &["-vvv"], &variables);
    assert_eq!(did.code, 0, "{did:?}");
    assert!(mirror.requests().iter().all(|request| request.headers.contains("Authorization: Basic bWU6aHVudGVyMg==")));
    let calls = fs::read_to_string(controller.folder.path().join("calls")).expect("curl was called");
    for text in [format!("{denied:?}"), format!("{did:?}"), calls, lock_file(&controller)] {
        assert!(!text.contains("hunter2"), "{text}");
    }
}

#[test]
fn downloads_follow_the_proxy_variables() {
    let (proxy, mirror) = (StandInMirror::start(), StandInMirror::start());
    let controller = DownloadingController::new(SOURCE);
    let (proxy_address, address) = (proxy.address(), mirror.address());
    let with_proxy = |variables: &[(&str, &str)]| lock(&controller, &["--mirror", &address], variables);

    // curl repeats an address that it can't read.
    let misspelt = with_proxy(&[("http_proxy", "http://me:hunter2@127.0.0.1:port")]);
    assert!(misspelt.stderr.contains("proxy") && !misspelt.stderr.contains("hunter2"), "{misspelt:?}");
    assert_eq!(with_proxy(&[("http_proxy", &proxy_address), ("no_proxy", "127.0.0.1")]).code, 1);
    assert!(proxy.requests().is_empty() && !mirror.requests().is_empty());
    proxy.release(&format!("{address}/{RELEASE}"), &archive("", "release"));
    let did = with_proxy(&[("http_proxy", &proxy_address)]);
    assert_eq!(did.code, 0, "{did:?}");
}

#[test]
fn an_export_has_every_processor_and_serves_a_machine_without_a_network() {
    let mirror = StandInMirror::start();
    mirror.release(RELEASE, &archive("", "x86"));
    mirror.release("vendor.example/tool-aarch64.tar", &archive("", "ARM"));
    let mixed = || {
        let controller = DownloadingController::new(SOURCE);
        let cluster = r#"
            cluster "demo" { supervisor "watcher"; }
            versions { tool "1.0"; }
            hosts { node1 address="127.0.78.1" transport="local"; node2 address="127.0.78.2" transport="local" processor="aarch64"; }
            roles { tool on="node[1-2]"; }
        "#;
        fs::write(controller.folder.path().join("cluster.kdl"), cluster).unwrap();
        controller
    };
    let connected = mixed();
    let exported = lock(&connected, &["--mirror", &mirror.address(), "--export", "stick"], &[]);
    assert_eq!(exported.stdout, "cluster.lock: 2 artifacts locked\nstick: 2 files exported, 4 KiB\n", "{exported:?}");

    let stick = connected.folder.path().join("stick");
    for has_lock in [true, false] {
        let closed = mixed();
        if has_lock {
            fs::write(closed.folder.path().join("cluster.lock"), lock_file(&connected)).unwrap();
        }
        let did = lock(&closed, &["--install", stick.to_str().unwrap()], &[("PATH", "/nonexistent")]);
        assert!(did.code == 0 && !did.stderr.contains("warning"), "{did:?}");
        assert_eq!(lock_file(&closed), lock_file(&connected));
    }
}
