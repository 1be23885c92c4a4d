//! A real web server behind TLS with a private CA. It is asked only if its certificate is valid, the certificate is renewed
//! without a dropped connection, and each fault of a certificate has its own message.

use crate::lab::{Lab, in_one_line};
use crate::secrets::only_the_description;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, KeyUsagePurpose};
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; nginx "1.22.1"; }
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
secret "web" "web.key" from="file"
roles {
    nginx on="node[1-2]" { certificate "web.pem"; key "web"; ca "ca.pem"; server-name "web"; }
}
"#;

pub type Ca = CertifiedIssuer<'static, KeyPair>;

pub fn ca(called: &str) -> Ca {
    let mut params = CertificateParams::new(Vec::new()).expect("parameters");
    params.distinguished_name.push(DnType::CommonName, called);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    // From Python 3.13 on, the tests' clients of Kafka refuse a CA without key usages.
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::DigitalSignature];
    CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("a CA")
}

/// Writes a certificate of a CA for some names, and its key: `FILE.pem` and `FILE.key`.
pub fn certify(lab: &Lab, ca: &Ca, names: Vec<String>, file: &str) {
    let key = KeyPair::generate().expect("a key");
    let mut params = CertificateParams::new(names).expect("parameters");
    // From Python 3.13 on, the tests' clients of Kafka require this extension.
    params.use_authority_key_identifier_extension = true;
    let certificate = params.signed_by(&key, ca).expect("a certificate");
    fs::write(lab.controller.join(format!("{file}.pem")), certificate.pem()).expect("a certificate");
    fs::write(lab.controller.join(format!("{file}.key")), key.serialize_pem()).expect("a key");
}

/// Gives the service a certificate of a CA for a name.
fn give(lab: &Lab, ca: &Ca, called: &str) {
    certify(lab, ca, vec![called.to_owned()], "web");
}

fn trust(lab: &Lab, cas: &[&Ca]) {
    let text: String = cas.iter().map(|ca| ca.pem()).collect();
    fs::write(lab.controller.join("ca.pem"), text).expect("a CA");
}

#[test]
fn a_tls_server_is_probed_only_if_its_certificate_is_valid() {
    let lab = Lab::new("secured", CLUSTER);
    let path = lab.controller.join("modules/nginx.kdl");
    let module = fs::read_to_string(&path).expect("the module");
    fs::write(&path, module.replace(" within=\"60s\"", " within=\"4s\"")).expect("the module");
    let (first, second) = (ca("first"), ca("second"));
    give(&lab, &first, "web");
    trust(&lab, &[&first]);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert!(lab.esplan(&["status"]).expect(0).text().contains("Active connections"), "it is asked over TLS");
    let mut plain = TcpStream::connect((lab.address(1), 8080)).expect("it listens");
    write!(plain, "GET / HTTP/1.0\r\n\r\n").expect("sent");
    let mut answer = String::new();
    plain.read_to_string(&mut answer).expect("an answer");
    assert!(answer.contains("plain HTTP request was sent to HTTPS port"), "{answer}");
    let masters = || ["node1", "node2"].map(|host| lab.pid("nginx", host));
    let before = masters();

    // With another CA it could be any server, so nothing is done.
    trust(&lab, &[&second]);
    let refused = lab.esapply(&[]).expect(7).text();
    // Lines are broken where the terminal ends.
    let words = in_one_line(&refused);
    assert!(words.contains("(unasked)") && words.contains("is signed by a CA that `ca` does not contain"), "{refused}");

    // A new CA replaces the old one while both are trusted: one reload after the other.
    trust(&lab, &[&first, &second]);
    give(&lab, &second, "web");
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2).text();
    assert!(plan.contains("reload") && !plan.contains("restart nginx"), "{plan}");
    lab.esapply(&[]).expect(0);
    trust(&lab, &[&second]);
    only_the_description(&lab);

    // The plan refuses a certificate for another name. With a waiver it passes the server's own test, but not the gate:
    // the canary is rolled back.
    give(&lab, &second, "elsewhere");
    assert!(lab.esapply(&[]).expect(7).text().contains("(nginx.certificate-name)"));
    let failed = lab.esapply(&["--waive", "nginx.certificate-name=a test"]).expect(4).text();
    assert!(failed.contains("is not for web but for"), "{failed}");
    give(&lab, &second, "web");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert_eq!(masters(), before, "nothing was restarted");
    let key = fs::read_to_string(lab.controller.join("web.key")).expect("a key");
    let part = key.lines().nth(1).expect("a line");
    assert!(!failed.contains(part) && !refused.contains(part) && !plan.contains(part));
}
