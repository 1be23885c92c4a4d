//! Real Kafka with the line `tls`: its accounts, its certificates, and the ways from an open service to a secured one.

mod accounts;
mod certificates;
mod securing;

use crate::lab::Lab;
use crate::running::kill_apply_at;
use es_cluster::pki::{KeyAndCertificate, new_authority};
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

/// `{roles}` is replaced by the roles, and `{small}` by the lines that each of them has.
const CLUSTER: &str = r#"
cluster "{cluster}" { supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
secret "ca-key" "first.key" from="file"
secret "broker" "broker.password" from="file"
secret "app" "app.password" from="file"
ca "internal" certificate="first.pem" key="ca-key"
roles {
{roles}
}
"#;

const SMALL: &str = r#"heap "256m"; offsets-partitions 3
    config { controller.quorum.election.timeout.ms 3000; controller.quorum.fetch.timeout.ms 8000; }"#;

/// The lines of the manual, with the topic of the writer.
const SECURED: &str = r#"
    tls ca="internal"
    broker-password "broker"
    acls "strict"
    account "app" password="app" reads="accept-*" writes="accept-*"
"#;

const TOPIC: &str = r#"topic "accept-writer" partitions=6"#;

/// It has characters that SCRAM and files of Java escape.
const PASSWORD: &str = r#"se"sa\me, o=pën"#;

/// A lab with the CAs `first` and `second`, and both passwords. Clients trust `clients.pem`, which has both CAs.
fn lab(name: &str, roles: &str) -> (Lab, [KeyAndCertificate; 2]) {
    let lab = Lab::new(name, &CLUSTER.replace("{roles}", roles).replace("{small}", SMALL));
    let authorities = ["first", "second"].map(|name| {
        let authority = new_authority(name, SystemTime::now()).expect("a CA");
        write(&lab, &format!("{name}.pem"), &authority.certificate);
        write(&lab, &format!("{name}.key"), authority.key.expose());
        authority
    });
    write(&lab, "clients.pem", &format!("{}{}", authorities[0].certificate, authorities[1].certificate));
    write(&lab, "broker.password", "v3ry-Secret");
    write(&lab, "app.password", PASSWORD);
    (lab, authorities)
}

fn write(lab: &Lab, name: &str, text: &str) -> PathBuf {
    let path = lab.controller.join(name);
    fs::write(&path, text).expect("a file");
    path
}

fn converge(lab: &Lab) {
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// The file with which a client logs in to an account.
fn login(lab: &Lab, user: &str, password: &str) -> PathBuf {
    let ca = lab.controller.join("clients.pem");
    let login = json!({ "ca": ca, "user": user, "password": password, "mechanism": "SCRAM-SHA-512" });
    write(lab, &format!("{user}-{}.json", password.len()), &login.to_string())
}

/// Whether the first node serves a new connection.
fn serves(lab: &Lab, port: u16, files: &[&Path]) -> bool {
    accepts(&lab.address(1), port, files)
}

/// Whether a node serves a new connection. `files` are the login, and perhaps a keystore.
pub fn accepts(address: &str, port: u16, files: &[&Path]) -> bool {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/accept/login.py");
    let mut python = Command::new("python3");
    let ran = python.arg("-B").arg(script).arg(address).arg(port.to_string()).args(files).output().expect("python3");
    let said = String::from_utf8_lossy(&ran.stdout);
    assert!(ran.status.success() || said.starts_with("refused"), "{}", String::from_utf8_lossy(&ran.stderr));
    ran.status.success()
}

/// Runs `esapply`, and kills it when an action of a phase has begun.
fn kill_in_phase(lab: &Lab, phase: &str, action: &str) {
    kill_apply_at(lab, &[&format!("({phase})"), &format!("\"action\":\"{action}\"")]);
}
