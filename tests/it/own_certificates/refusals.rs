//! What can't work is refused with its cause. What runs with it gets a warning.

use super::table::Form;
use super::{declared, files, role, role_with_tls, text};
use es_cluster::cases::converged;
use es_cluster::certificates::Certificate;
use es_cluster::desired::Platform;
use es_cluster::inventory::{Inventory, Observation};
use es_cluster::model::Name;
use es_cluster::plan::{Plan, PlanInput, PlanOptions, plan};

const DAY: u64 = 24 * 60 * 60;

/// A time at which all certificates are valid.
fn today() -> u64 {
    Certificate::from_pem(&text("rsa.crt")).expect("a certificate").not_before + DAY
}

fn running(platform: &Platform, time: u64) -> Inventory {
    Inventory { observed_at: Some(time), ..converged(platform) }
}

fn empty(platform: &Platform, time: u64) -> Inventory {
    let mut inventory = running(platform, time);
    for host in inventory.hosts.values_mut() {
        if let Observation::Seen(host) = host {
            host.instances.clear();
        }
    }
    inventory
}

fn planned(platform: &Platform, inventory: &Inventory) -> Plan {
    plan(&PlanInput { platform, inventory, options: &PlanOptions::default() }).0
}

/// The refusals and warnings of a plan about certificates.
fn lines(plan: &Plan) -> Vec<String> {
    let refusals = plan.refusals.iter().map(|one| format!("refused {}: {}; {}", one.name, one.message, one.help));
    let warnings = plan.warnings.iter().map(|one| format!("warning {}: {}", one.name, one.message));
    refusals.chain(warnings).filter(|line| line.contains(".certificate-")).collect()
}

/// What the plan for empty hosts says about certificates.
pub(super) fn findings(platform: &Platform) -> Vec<String> {
    lines(&planned(platform, &empty(platform, today())))
}

fn platform(module: &str, form: &Form) -> Platform {
    declared(&form.secrets(), &role(module, form)).unwrap_or_else(|mistakes| panic!("{}: {mistakes}", form.name))
}

#[track_caller]
fn assert_only(lines: &[String], beginning: &str, cause: &str) {
    let [line] = lines else { panic!("{beginning}, {cause}: {lines:#?}") };
    assert!(line.starts_with(beginning) && line.contains(cause), "{beginning}, {cause}: {line}");
}

#[test]
fn a_certificate_that_cannot_work_is_refused_and_one_that_runs_is_warned_of() {
    for (certificate, key, ca, rule, cause) in [
        ("rsa.pem", "ec.key", "root.crt", "key", "secret \"key\" is not the key of the certificate in `rsa.pem`"),
        ("rsa.pem", "pkcs8-aes.key", "root.crt", "key", "is encrypted, and no passphrase is declared"),
        ("rsa.pem", "rsa.crt", "root.crt", "key", "holds no whole private key"),
        ("rsa.pem", "cut.key", "root.crt", "key", "holds no whole private key"),
        ("p521.pem", "p521.key", "root.crt", "key", "P-521, which es_cluster does not accept"),
        ("ed25519.pem", "ed25519.key", "root.crt", "key", "an Ed25519 key, which kafka does not accept"),
        ("other-name.pem", "ec.key", "root.crt", "name", "not valid for 127.0.81.11: it names other.example.com"),
        ("client-only.pem", "ec.key", "root.crt", "usage", "lacks serverAuth"),
        ("server-only.pem", "ec.key", "root.crt", "usage", "lacks clientAuth"),
        ("self-signed.pem", "ec.key", "root.crt", "chain", "is not trusted"),
        ("rsa.crt", "rsa.key", "root.crt", "chain", "its issuer CN=intermediate,O=forms is not trusted"),
        ("rsa.pem", "rsa.key", "other-root.crt", "chain", "its issuer CN=root,O=forms is not trusted"),
        ("rsa.pem", "rsa.key", "namesake.crt", "chain", "another CA with the same name"),
        ("sha1.pem", "ec.key", "root.crt", "chain", "such as SHA-1"),
        ("rsa.csr", "rsa.key", "root.crt", "form", "holds a request for a certificate"),
        ("cut.pem", "rsa.key", "root.crt", "form", "cut off or damaged"),
        ("rsa.pem", "rsa.key", "passphrase", "form", "`passphrase` holds no certificate"),
    ] {
        let platform = platform("kafka", &files(certificate, key, ca));
        assert_only(&findings(&platform), &format!("refused kafka.certificate-{rule}"), cause);
        let plan = planned(&platform, &running(&platform, today()));
        assert_only(&lines(&plan), &format!("warning kafka.certificate-{rule}"), cause);
    }
}

#[test]
fn dates_are_compared_with_the_time_of_the_observation() {
    let platform = platform("kafka", &files("rsa.crt", "rsa.key", "intermediate.crt"));
    let [own, ca] = ["rsa.crt", "intermediate.crt"].map(|file| Certificate::from_pem(&text(file)).expect(file));
    let at = |time| lines(&planned(&platform, &empty(&platform, time)));
    let has = |time, cause: &str| at(time).iter().any(|line| line.starts_with("refused") && line.contains(cause));
    assert_eq!([at(own.not_before), at(ca.not_after)], [[""; 0]; 2]);
    assert!(!has(own.not_after, "the certificate in `rsa.crt` expired"));
    assert!(has(own.not_after + 1, "the certificate in `rsa.crt` expired at 20"));
    assert!(has(ca.not_after + 1, "CN=intermediate,O=forms in `intermediate.crt` expired"));
    assert!(has(own.not_before - 1, "the certificate in `rsa.crt` is not valid before"));
}

#[test]
fn a_certificate_of_openssl_req_x509_may_be_its_own_ca() {
    assert_eq!(findings(&platform("kafka", &files("self-signed.pem", "ec.key", "self-signed.pem"))), [""; 0]);
}

#[test]
fn a_refusal_can_be_waived() {
    let platform = platform("kafka", &files("other-name.pem", "ec.key", "root.crt"));
    let name = Name::new("kafka.certificate-name").expect("a name");
    let options = PlanOptions { waivers: [(name.clone(), "known".to_owned())].into(), ..PlanOptions::default() };
    let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &empty(&platform, today()), options: &options });
    let refusal = plan.refusals.iter().find(|refusal| refusal.name == name).expect("the refusal");
    assert_eq!(refusal.waived.as_deref(), Some("known"));
}

#[test]
fn the_line_tls_is_judged_alike() {
    for (certificate, key, rule) in [
        ("rsa.pem", "ec.key", "key"),
        ("other-name.pem", "ec.key", "name"),
        ("client-only.pem", "ec.key", "usage"),
        ("rsa.crt", "rsa.key", "chain"),
    ] {
        let top = format!("{}ca \"bought\" certificate=\"root.crt\"", files(certificate, key, "").secrets());
        let roles = role_with_tls("node1", &format!("certificate=\"{certificate}\" key=\"key\""));
        let platform = declared(&top, &roles).unwrap_or_else(|mistakes| panic!("{mistakes}"));
        assert_only(&findings(&platform), &format!("refused kafka.certificate-{rule}"), certificate);
    }
}

#[test]
fn what_a_role_does_not_need_is_not_demanded() {
    assert_eq!(findings(&platform("nginx", &files("server-only.pem", "ec.key", "root.crt"))), [""; 0]);
    assert_eq!(findings(&platform("nginx", &files("ed25519.pem", "ed25519.key", "root.crt"))), [""; 0]);

    let encrypted = files("rsa.pem", "pkcs8-aes.key", "root.crt");
    let own_passphrase = r#"keystore "xpack.security.http.ssl.secure_key_passphrase" value="word"; user"#;
    let roles = role("elasticsearch", &encrypted).replace("user \"ops\"", &format!("{own_passphrase} \"ops\""));
    let platform = declared(&encrypted.secrets(), &roles).expect("a platform");
    assert_eq!(findings(&platform), [""; 0]);
    assert!(platform.secrets["key"].value().is_some_and(|key| key.expose().contains("ENCRYPTED")));
}

#[test]
fn search_nodes_need_the_use_as_a_client_for_each_other() {
    let form = files("server-only.pem", "ec.key", "root.crt");
    assert_eq!(findings(&platform("elasticsearch", &form)), [""; 0], "one node has no other");
    let roles = role("elasticsearch", &form).replace("on=\"node1\"", "on=\"node[1-2]\"");
    let mut found = findings(&declared(&form.secrets(), &roles).expect("a platform"));
    found.retain(|line| !line.contains("certificate-name"));
    assert_only(&found, "refused elasticsearch.certificate-usage", "lacks clientAuth");
}

/// A certificate from `openssl req -x509`, on a listener that only clients use.
#[test]
fn a_certificate_for_clients_needs_their_name_and_may_be_its_own_ca() {
    let found = |certificate: &'static str, key| {
        let form = files(certificate, key, certificate);
        let roles = role("kafka", &form).replace(r#""internal" port=9092"#, r#""clients" port=9094"#);
        findings(&declared(&form.secrets(), &roles).expect("a platform"))
    };
    assert_only(&found("nameless.pem", "pkcs1.key"), "refused kafka.certificate-name", "it has no subjectAltName");
    assert_eq!(found("self-signed.pem", "sec1.key"), [""; 0]);
}

#[test]
fn a_file_that_cannot_be_read_is_a_mistake_with_the_way_out() {
    let with = |passphrase, form| Form { passphrase: Some(passphrase), ..form };
    for (form, cause, help) in [
        (files("store.jks", "rsa.key", "root.crt"), "is a Java keystore", "keytool -importkeystore"),
        (files("rsa.pem", "store.jks", "root.crt"), "is a Java keystore", "keytool -importkeystore"),
        (files("rsa.key", "rsa.key", "root.crt"), "holds a private key and no certificate", "`secret`"),
        (files("pkcs8.der", "rsa.key", "root.crt"), "holds no certificate", "PKCS #7"),
        (files("modern.p12", "modern.p12", "root.crt"), "no passphrase is declared", "passphrase="),
        (with("passphrase", files("rsa.pem", "pkcs8-v1.key", "root.crt")), "with a cipher", "openssl pkey"),
        (with("other-passphrase", files("rsa.pem", "modern.p12", "root.crt")), "can't be decrypted", "passphrase="),
        (with("other-passphrase", files("rsa.pem", "pkcs8-aes.key", "root.crt")), "can't be decrypted", "passphrase="),
        (with("other-passphrase", files("rsa.pem", "pkcs1-aes.key", "root.crt")), "can't be decrypted", "passphrase="),
    ] {
        let mistakes = declared(&form.secrets(), &role("kafka", &form)).expect_err(cause);
        let in_one_line = mistakes.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ");
        assert!(in_one_line.contains(cause) && in_one_line.contains(help), "{form:?}: {mistakes}");
    }
}
