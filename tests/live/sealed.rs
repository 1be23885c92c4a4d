//! A secured log platform with sealed secrets outlives its first operator's machine and its git repository.

use crate::flow_support::LineWriter;
use crate::lab::Lab;
use crate::running::Beside;
use crate::secrets::{become_operator, files, holds, new_operator};
use crate::secured_logs::{LogPlatform, await_all, sealed_value};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

const SECRETS: [&str; 5] = ["ca-key", "kafka-broker", "kafka-admin", "opensearch-es-cluster", "opensearch-admin"];

const PLATFORM: LogPlatform = LogPlatform {
    machines: 2,
    kafka: "node1",
    opensearch: "node1",
    indexer: "node1",
    shipper: "node2",
    is_sealed: true,
};

/// Of each secret the password, or the first line of the key.
fn telltales(lab: &Lab) -> Vec<String> {
    let shown = SECRETS.map(|name| sealed_value(lab, name));
    shown
        .iter()
        .map(|value| value.lines().find(|line| !line.starts_with("-----")).expect("a line").to_owned())
        .collect()
}

fn files_with(telltales: &[String], folder: &Path) -> Vec<PathBuf> {
    let has_one = |bytes: Vec<u8>| telltales.iter().any(|telltale| holds(&bytes, telltale));
    files(folder).into_iter().filter(|file| fs::read(file).is_ok_and(has_one)).collect()
}

fn certificates(lab: &Lab) -> BTreeSet<String> {
    let of_role = |role: &str| {
        fs::read_to_string(lab.prefix("node1").join("tls").join(role).join("certificate.pem")).expect(role)
    };
    ["kafka", "opensearch"].map(of_role).into()
}

#[test]
#[ignore = "two Java services, which start twice"]
fn a_second_operator_recovers_the_platform_from_a_server_and_renews_its_certificates() {
    let lab = PLATFORM.declare("sealed");
    let machines = lab.machines.as_ref().expect("machines");
    let telltales = telltales(&lab);
    let bobs_key = new_operator(&lab, "bob");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["secrets", "add-operator", &bobs_key]).expect(0);
    lab.esapply(&[]).expect(0);
    let writer = LineWriter::start(&lab, "node2", 5);

    fs::remove_dir_all(&lab.controller).expect("ann's folder");
    become_operator(&lab, "bob");
    fs::create_dir(&lab.controller).expect("bob's folder");
    let (work, temporary) =
        (lab.controller.parent().expect("a folder").to_owned(), lab.controller.with_file_name("tmp"));
    fs::create_dir(&temporary).expect("a folder");
    fs::copy(machines.folder.join("ssh_config"), work.join("home/.ssh/config")).expect("bob's access to the hosts");
    let watched = (telltales.clone(), temporary);
    let temporary_files = Beside::start(Duration::from_millis(20), Vec::new(), move |found| {
        found.extend(files_with(&watched.0, &watched.1));
    });

    let out = lab.controller.with_file_name("recovered");
    let recovered = lab.esplan(&["recover", "node1", "--witness", "node2", "--out", &out.to_string_lossy()]).expect(0);
    assert!(recovered.stdout.contains("5 secrets, sealed for ann, bob"), "{}", recovered.text());
    fs::rename(out, &lab.controller).expect("bob works in the new folder");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let script = "git init -q && git add . && git ls-files";
    let added = Command::new("sh").args(["-c", script]).current_dir(&lab.controller).output().expect("git");
    assert!(String::from_utf8_lossy(&added.stdout).lines().any(|file| file == "cluster.secrets"), "{added:?}");

    let before = certificates(&lab);
    lab.edit("lifetime=\"90d\" renew-before=\"45d\"", "lifetime=\"365d\" renew-before=\"100d\"");
    let renewal = lab.esapply(&[]).expect(0).text();
    assert!(certificates(&lab).is_disjoint(&before), "{renewal}");
    lab.esplan(&["--detailed-exitcode"]).expect(0);

    assert_eq!(temporary_files.end(), [] as [PathBuf; 0]);
    for folder in [work, lab.prefix("node1").join("description"), lab.prefix("node2").join("description")] {
        assert!(!files(&folder).is_empty(), "{}", folder.display());
        assert_eq!(files_with(&telltales, &folder), [] as [PathBuf; 0]);
    }
    await_all(&lab, &sealed_value(&lab, "opensearch-admin"), writer.finish());
}
