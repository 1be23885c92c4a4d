//! What is signed, with a key or by a program. The program is openssl behind a script.

use super::{DAY, NEW, OLD};
use es_cluster::certificates::{Certificate, KeyAlgorithm};
use es_cluster::desired::{CertificateSubject, DeclaredCa};
use es_cluster::model::{AuthoritySigner, Name};
use es_cluster::pki::{CertificateOrder, KeyAndCertificate, Signers, SigningError, SigningKey, new_authority};
use rcgen::{BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::time::SystemTime;

/// The script of the manual.
const HONEST: &str = "exec openssl x509 -req -CA ca.pem -CAkey ca.key -copy_extensions copy -days 30";

fn order() -> CertificateOrder {
    let subject = CertificateSubject { organisation: "test".into(), unit: "ring".into(), common_name: "node1".into() };
    CertificateOrder { subject, names: ["node1".to_owned(), "10.0.0.1".to_owned()].into(), is_for_server: true }
}

fn request(change: impl FnOnce(&mut CertificateParams)) -> String {
    let mut params = order().params().expect("valid");
    change(&mut params);
    params.serialize_request(&KeyPair::generate().expect("a key")).and_then(|request| request.pem()).expect("a request")
}

/// Lets a script sign. Its folder has the declared CA as `ca.pem`, and another one as `other.pem`.
async fn signed_by(script: &str, request: &str) -> Result<Vec<Certificate>, SigningError> {
    let folder = tempfile::tempdir().expect("a folder");
    let write = |name: &str| {
        let KeyAndCertificate { key, certificate } = new_authority("test", SystemTime::now()).expect("a CA");
        fs::write(folder.path().join(format!("{name}.pem")), &certificate).expect("written");
        fs::write(folder.path().join(format!("{name}.key")), key.expose()).expect("written");
        certificate
    };
    let (text, _) = (write("ca"), write("other"));
    // A file that is written here could not be run while a parallel test forks with it open.
    fs::write(folder.path().join("text"), format!("#!/bin/sh\n{script}\n")).expect("written");
    assert!(
        std::process::Command::new("cp")
            .args(["text", "sign"])
            .current_dir(folder.path())
            .status()
            .expect("cp")
            .success()
    );
    fs::set_permissions(folder.path().join("sign"), fs::Permissions::from_mode(0o755)).expect("a mode");
    let ca = DeclaredCa {
        name: Name::new("corp").expect("a name"),
        certificates: Certificate::all_from_pem(&text).expect("a CA"),
        text,
        signer: Some(AuthoritySigner::Program("./sign".to_owned())),
        key: None,
        passphrase: None,
        lifetime: 90 * DAY,
        renew_before: 30 * DAY,
    };
    Signers::new(folder.path().to_owned(), SystemTime::now()).sign(&ca, &order(), request).await
}

#[tokio::test]
async fn the_answer_of_a_program_must_be_the_ordered_certificate() {
    let chain = signed_by(&format!("cat ca.pem; {HONEST}"), &request(|_| {})).await.expect("signed");
    assert_eq!(chain.iter().map(|one| one.subject.as_str()).collect::<Vec<_>>(), ["CN=node1,OU=ring,O=test"]);
    let with = |extension: &str| format!("echo {extension} >more; {HONEST} -extfile more");
    let cases = [
        ("echo 'no quota' >&2; exit 3".to_owned(), "./sign ended with exit status: 3: no quota"),
        ("echo pending".to_owned(), "./sign printed no certificate"),
        ("cat ca.pem".to_owned(), "is for another key"),
        (HONEST.replace(" ca.", " other."), "is not valid for the CA `corp`"),
        (HONEST.replace("-days 30", "-days -1"), "is not valid for the CA `corp`"),
        (format!("{HONEST} -subj /CN=node2"), "has the subject CN=node2"),
        (with("subjectAltName=DNS:node1,IP:10.0.0.1,DNS:node2"), "also has the name node2"),
        (with("extendedKeyUsage=serverAuth"), "does not have the uses serverAuth,clientAuth"),
        (with("basicConstraints=CA:TRUE"), "may sign other certificates"),
    ];
    for (script, cause) in cases {
        let error = signed_by(&script, &request(|_| {})).await.expect_err(&script).to_string();
        assert!(error.contains(cause), "{script}: {error}");
    }
}

#[tokio::test]
async fn a_program_never_sees_a_request_for_anything_else() {
    let cases = [
        (request(|params| params.distinguished_name.push(DnType::CommonName, "node2")), "has another subject"),
        (request(|params| params.subject_alt_names.truncate(1)), "lacks the name node1"),
        (request(|params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained)), "other uses or extensions"),
        (request(|params| params.extended_key_usages.push(ExtendedKeyUsagePurpose::CodeSigning)), "other uses"),
        ("Welcome to node1".to_owned(), "is not in PEM"),
    ];
    for (request, cause) in cases {
        let error = signed_by("exit 9", &request).await.expect_err(cause).to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn a_key_must_belong_to_its_ca_and_no_certificate_outlives_that() {
    assert!(matches!(SigningKey::new(&OLD.certificate, &NEW.key), Err(SigningError::OtherKey(_))));
    let key = SigningKey::new(&OLD.certificate, &OLD.key).expect("its key");
    let signed = key.client_certificate("test", "app", 9000 * DAY, SystemTime::now()).expect("signed");
    let end = |pem: &str| Certificate::from_pem(pem).expect("a certificate").not_after;
    assert_eq!(end(&signed.certificate), end(&OLD.certificate));
}

#[test]
fn the_keys_of_a_new_ca_and_of_a_client_are_p256_like_those_of_hosts() {
    let key = SigningKey::new(&OLD.certificate, &OLD.key).expect("its key");
    let client = key.client_certificate("test", "app", DAY, SystemTime::now()).expect("signed");
    for pem in [&OLD.certificate, &client.certificate] {
        assert_eq!(Certificate::from_pem(pem).expect("a certificate").key_algorithm, KeyAlgorithm::P256);
    }
}
