//! Certificates under a writer: they are renewed, their CA is replaced, and a platform moves to `tls` from its parameters.

use super::{PASSWORD, SECURED, TOPIC, converge, kill_in_phase, lab, login, serves, write};
use crate::kraft::watched;
use crate::lab::{Lab, until};
use crate::load::Load;
use crate::secured::{ca, certify};
use es_cluster::pki::{KeyAndCertificate, SigningKey};
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, SystemTime};

fn certificates(lab: &Lab) -> Vec<String> {
    let read = |host| fs::read_to_string(lab.prefix(&format!("node{host}")).join("tls/kafka/certificate.pem"));
    (1..=3).map(|host| read(host).expect("a certificate")).collect()
}

/// A key with a client certificate of a CA.
fn client_keystore(lab: &Lab, authority: &KeyAndCertificate, name: &str) -> PathBuf {
    let signer = SigningKey::new(&authority.certificate, &authority.key).expect("the CA's key");
    let client = signer.client_certificate(&lab.cluster, name, Duration::from_hours(1), SystemTime::now());
    let client = client.expect("a certificate");
    write(lab, &format!("{name}.pem"), &format!("{}{}", client.key.expose(), client.certificate))
}

#[test]
#[ignore = "waits for two renewals"]
fn certificates_are_renewed_twice_without_a_restart_or_a_refused_write() {
    let (lab, _) = lab("renewed", &format!("kafka on=\"node[1-3]\" {{ {{small}}; {TOPIC}{SECURED}}}"));
    lab.edit("key=\"ca-key\"", "key=\"ca-key\" lifetime=\"5m\" renew-before=\"200s\"");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let app = login(&lab, "app", PASSWORD);
    let (load, pids) = (Load::logged_in(&lab, 1..=3, &watched("kafka"), 9092, &app), lab.pids("kafka"));
    let errors_at_start = load.errors().len();
    for _ in 0..2 {
        let before = certificates(&lab);
        until("new certificates", Duration::from_mins(4), || {
            lab.esapply(&[]).expect(0);
            // The next run of a pipeline.
            std::thread::park_timeout(Duration::from_secs(10));
            certificates(&lab).iter().zip(&before).all(|(now, before)| now != before)
        });
    }
    assert!(serves(&lab, 9092, &[&app]));
    assert_eq!(lab.pids("kafka"), pids);
    assert_eq!(load.errors()[errors_at_start..], [] as [String; 0]);
    load.finish();
}

#[test]
#[ignore = "three or four starts of each node"]
fn a_ca_is_replaced_although_esapply_is_killed_in_each_phase() {
    let partners = r#"listener "partners" port=9094 protocol="ssl" client-auth="required""#;
    let (lab, authorities) =
        lab("new-ca", &format!("kafka on=\"node[1-3]\" {{ {{small}}; {TOPIC}{SECURED}{partners}\n}}"));
    converge(&lab);
    let [of_first, of_second] = [0, 1].map(|at| client_keystore(&lab, &authorities[at], &format!("partner{at}")));
    let trust = serde_json::json!({ "ca": lab.controller.join("clients.pem"), "user": null, "password": null });
    let trust = write(&lab, "trust.json", &trust.to_string());
    assert!(serves(&lab, 9094, &[&trust, &of_first]) && !serves(&lab, 9094, &[&trust, &of_second]));
    let app = login(&lab, "app", PASSWORD);
    let load = Load::logged_in(&lab, 1..=3, &watched("kafka"), 9092, &app);

    lab.edit("\"first.", "\"second.");
    kill_in_phase(&lab, "both-trusted", "await ready");
    kill_in_phase(&lab, "new-certificates", "await certificate");
    kill_in_phase(&lab, "old-ca-out", "install certificates");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let (seen, _) = load.finish();
    assert_eq!(seen["services"]["kafka"]["most_down_at_once"], 1, "{seen}");
    write(&lab, "clients.pem", &authorities[1].certificate);
    assert!(serves(&lab, 9092, &[&app]), "the new CA alone is enough");
    assert!(serves(&lab, 9094, &[&trust, &of_second]) && !serves(&lab, 9094, &[&trust, &of_first]));
}

/// The last release without `tls`.
const RELEASE: &str = "6d1ddb75";

/// The example of that release's manual, with permissions.
const PARAMETERS: &str =
    r#"certificate "kafka.pem"; certificate-key "kafka"; ca "old.pem"; super-users "CN=rcgen self signed cert""#;
const LISTENERS: &str = r#"
    listener "internal" port=9092 protocol="ssl" client-auth="required"
    listener "controller" port=9093 protocol="ssl" client-auth="required"
    listener "clients" port=9094 protocol="sasl-ssl"
    broker-password "broker"
    acls "strict"
    user "app" password="app" reads="accept-*" writes="accept-*"
"#;

#[test]
#[ignore = "four starts of each node, and needs the history of the repository"]
fn a_platform_with_a_certificate_of_the_last_release_moves_to_a_declared_ca() {
    let (lab, authorities) =
        lab("to-ca", &format!("kafka on=\"node[1-3]\" {{ {{small}}; {TOPIC}{LISTENERS}{PARAMETERS}\n}}"));
    lab.edit("secret \"app\"", "secret \"kafka\" \"kafka.key\" from=\"file\"\nsecret \"app\"");
    let old = ca("old");
    certify(&lab, &old, (1..=3).map(|host| lab.address(host)).collect(), "kafka");
    write(&lab, "old.pem", &old.pem());
    write(&lab, "clients.pem", &format!("{}{}", old.pem(), authorities[0].certificate));
    let archive = lab.controller.with_file_name("release.tar");
    let mut git = Command::new("git");
    git.current_dir(env!("CARGO_MANIFEST_DIR")).arg("archive").arg("-o").arg(&archive).args([RELEASE, "modules"]);
    assert!(git.status().expect("git").success());
    fs::remove_dir_all(lab.controller.join("modules")).expect("removed");
    assert!(Command::new("tar").arg("-xf").arg(archive).current_dir(&lab.controller).status().expect("tar").success());
    converge(&lab);
    let app = serde_json::json!({ "ca": lab.controller.join("clients.pem"), "user": "app", "password": PASSWORD });
    let app = write(&lab, "app.json", &app.to_string());
    let load = Load::logged_in(&lab, 1..=3, &watched("kafka"), 9094, &app);

    lab.renew_modules();
    lab.edit(PARAMETERS, "tls ca=\"internal\"");
    converge(&lab);
    let (seen, _) = load.finish();
    assert_eq!(seen["services"]["kafka"]["most_down_at_once"], 1, "{seen}");
    write(&lab, "clients.pem", &authorities[0].certificate);
    assert!(serves(&lab, 9094, &[&app]), "the new CA alone is enough");
}
