//! A long test in legs. A leg saves its platform at its end, and the next leg starts from that data.

use crate::canary::redis;
use crate::lab::{Lab, alive, claim, until};
use crate::machines::TWO_HOSTS;
use crate::shared;
use es_cluster::model::Digest;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

fn folder(name: &str) -> PathBuf {
    shared::path("saved").join(name)
}

/// Tells one build of the product from another. The program has the modules in it.
fn product() -> String {
    Digest::of(&fs::read(env!("CARGO_BIN_EXE_esapply")).expect("the program")).to_string()
}

/// Copies a folder with its owners, modes and times.
fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a folder");
    assert!(Command::new("cp").arg("-aT").arg(from).arg(to).status().expect("cp").success());
}

/// Ends all processes of a lab on sandbox hosts, as a power cut would, and saves its hosts and its controller.
pub fn save(lab: &Lab, name: &str) {
    let killed = lab.kill_processes();
    until("the end of all processes", Duration::from_mins(1), || !killed.iter().any(|pid| alive(*pid)));
    let folder = folder(name);
    let _ = fs::remove_dir_all(&folder);
    copy(&lab.hosts, &folder.join("hosts"));
    copy(&lab.controller, &folder.join("controller"));
    // The data has paths and addresses in it.
    fs::write(folder.join("place"), format!("{} {}", lab.cluster, lab.network)).expect("a file");
    // This file comes last, and marks the copy as complete.
    fs::write(folder.join("product"), product()).expect("a file");
}

/// Starts the platform that was saved under this name, with today's modules. Unless this build of the product has saved
/// one, runs the leg that does so first.
pub fn resume(name: &str, earlier_leg: fn()) -> Lab {
    let folder = folder(name);
    if fs::read_to_string(folder.join("product")).ok() != Some(product()) {
        println!("this build has saved no platform as `{name}`: the earlier leg runs first");
        earlier_leg();
    }
    let place = fs::read_to_string(folder.join("place")).expect("the earlier leg saves its platform");
    let (cluster, network) = place.split_once(' ').expect("a name and a network");
    let mut claimed = None;
    until(&format!("the network {network} to be free"), Duration::from_mins(30), || {
        claimed = claim(network);
        claimed.is_some()
    });
    let lab = Lab::sandbox(cluster.to_owned(), network.to_owned(), claimed.expect("a claim"));
    for (saved, own) in [("hosts", &lab.hosts), ("controller", &lab.controller)] {
        // A leg that failed has left its files.
        let _ = fs::remove_dir_all(own);
        copy(&folder.join(saved), own);
    }
    lab.renew_modules();
    lab.esapply(&[]).expect(0);
    lab
}

fn a_cache_with_a_key_is_saved() {
    let lab = Lab::new("saved", TWO_HOSTS);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    for command in ["SET kept by-the-first-leg", "SAVE"] {
        assert!(redis(&lab, 2, command).expect("an answer").contains("+OK\r\n+OK"));
    }
    save(&lab, "cache");
}

#[test]
#[ignore = "only the long tests save platforms"]
fn a_later_leg_starts_with_the_data_of_the_earlier_one() {
    let _ = fs::remove_dir_all(folder("cache"));
    let lab = resume("cache", a_cache_with_a_key_is_saved);
    assert!(redis(&lab, 2, "GET kept").expect("an answer").contains("by-the-first-leg"));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
