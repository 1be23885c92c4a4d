//! Every form gives a service the certificate and the key that it holds. `tests/live/own_certificates.rs` shows that
//! real services take them.

use super::refusals::findings;
use super::table::{Form, forms};
use super::{FILES, declared, declared_with, role, role_with_tls, text, value_of};
use crate::released_modules::{SECOND_RELEASE, release};
use es_cluster::certificates::{Certificate, CertificateFile};
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::KnownModules;
use es_cluster::desired::{CertificateOrigin, Instance, Platform};
use es_cluster::model::Value;
use es_cluster::pki::OwnKey;

fn instance<'p>(platform: &'p Platform, name: &str) -> &'p Instance {
    platform.declared.values().find(|instance| instance.id.to_string() == name).expect(name)
}

fn param<'i>(instance: &'i Instance, name: &str) -> &'i str {
    match instance.params.iter().find(|(param, _)| param.as_str() == name) {
        Some((_, Value::Text(text))) => text,
        other => panic!("{name}: {other:?}"),
    }
}

fn key<'p>(platform: &'p Platform, name: &str) -> &'p str {
    platform.secrets[name].value().expect("a value").expose()
}

#[track_caller]
fn assert_read(platform: &Platform, module: &str, form: &Form) {
    let case = format!("{} for {module}", form.name);
    let instance = instance(platform, &format!("{module}@node1"));
    let (certificate, ca, key) = (param(instance, "certificate"), param(instance, "ca"), key(platform, "key"));
    assert_eq!(findings(platform), [""; 0], "{case}");
    let is_kept = certificate.as_bytes() == FILES[form.certificate]
        && ca.as_bytes() == FILES[form.ca]
        && key == value_of(form.key);
    assert_eq!(is_kept, form.kept_by.contains(module), "{case}");

    let holder = Certificate::from_pem(&text(&format!("{}.crt", form.same_as))).expect("a certificate");
    assert_eq!(Certificate::from_pem(certificate).expect(&case), holder, "{case}");
    assert!(!certificate.contains("PRIVATE") && ca.contains("-----BEGIN CERTIFICATE-----"), "{case}");
    assert_eq!(OwnKey::read(key.as_bytes(), None).expect(&case).public, holder.key_digest, "{case}");
    if module == "kafka" || form.kept_by == "-" {
        assert!(CertificateFile::read(certificate.as_bytes()).is_one_chain(), "{case}");
        let by_openssl = text(&format!("{}.key", form.same_as));
        assert!(key.contains(by_openssl.trim_end()), "{case}: it is not the PKCS #8 that openssl writes");
    }
}

#[test]
fn parameters_take_every_form_and_keep_the_bytes_of_those_that_worked() {
    assert!(forms().len() >= 20);
    for form in forms() {
        // A form that no service could read is converted alike for all.
        let modules = if form.kept_by == "-" { &["nginx"][..] } else { &["nginx", "kafka", "elasticsearch"] };
        for module in modules {
            let platform = declared(&form.secrets(), &role(module, &form));
            assert_read(&platform.unwrap_or_else(|mistakes| panic!("{}: {mistakes}", form.name)), module, &form);
        }
    }
}

#[test]
fn elasticsearch_gets_no_byte_order_mark() {
    let form = forms().into_iter().find(|form| form.name == "byte-order-mark").expect("the form");
    let platform = declared(&form.secrets(), &role("elasticsearch", &form)).expect("a platform");
    let files = &instance(&platform, "elasticsearch@node1").files;
    for (path, file) in [("certificate.pem", "rsa.pem"), ("ca.pem", "root.crt")] {
        assert_eq!(*files.iter().find(|file| file.path() == path).expect(path).content, text(file));
    }
}

#[test]
fn pinned_modules_take_them_too() {
    let release = release(SECOND_RELEASE);
    let mut modules = KnownModules::new(&*release.path().join("modules").to_string_lossy());
    modules.add(&DiskFiles, ["kafka", "elasticsearch", "nginx", "supervisord"]);
    for form in forms().iter().filter(|form| ["pkcs1", "pkcs12", "shuffled", "crlf"].contains(&form.name)) {
        for module in ["kafka", "elasticsearch", "nginx"] {
            let platform = declared_with(&modules, &form.secrets(), &role(module, form));
            assert_read(&platform.unwrap_or_else(|mistakes| panic!("{}: {mistakes}", form.name)), module, form);
        }
    }
}

#[test]
fn the_line_tls_gets_a_chain_without_its_root_and_a_key_in_pkcs8() {
    let kinds = ["pkcs1", "pkcs12-legacy", "pkcs12-open", "key-last", "utf16", "root-first", "der", "sec1-aes"];
    for form in forms().iter().filter(|form| kinds.contains(&form.name)) {
        let top = format!("{}ca \"bought\" certificate=\"{}\"", form.secrets(), form.ca);
        let source = match form.passphrase {
            _ if form.key != form.certificate => "key=\"key\"",
            Some(_) => "passphrase=\"passphrase\"",
            None => "",
        };
        let roles = role_with_tls("node1", &format!("certificate=\"{}\" {source}", form.certificate));
        let platform = declared(&top, &roles).unwrap_or_else(|mistakes| panic!("{}: {mistakes}", form.name));
        assert_eq!(findings(&platform), [""; 0], "{}", form.name);
        let tls = instance(&platform, "kafka@node1").tls.as_ref().expect("tls");
        let CertificateOrigin::Own { chain, key: secret } = &tls.origin else { panic!("{}", form.name) };
        let expected = if form.name == "der" { text("rsa.crt") } else { text(&format!("{}.pem", form.same_as)) };
        assert_eq!(chain.iter().map(Certificate::pem).collect::<String>(), expected, "{}", form.name);
        assert!(key(&platform, secret) == text(&format!("{}.key", form.same_as)), "{}", form.name);
    }
}

#[test]
fn each_host_may_have_its_own() {
    let secrets = r#"secret "key-node1" "pkcs1.der" from="file"; secret "key-node2" "sec1.key" from="file"
        ca "bought" certificate="root.crt""#;
    let params = r#"kafka on="node[1-2]" {
        certificate "{host}.pem"; certificate-key "key-{host}"; ca "root.crt"; listener "in" port=9092 protocol="ssl"
    }"#;
    for roles in [params.to_owned(), role_with_tls("node[1-2]", r#"certificate="{host}.pem" key="key-{host}""#)] {
        let platform = declared(secrets, &roles).unwrap_or_else(|mistakes| panic!("{mistakes}"));
        assert_eq!(findings(&platform), [""; 0], "each has its name and its key");
        assert!(key(&platform, "key-node1") == text("rsa.key") && key(&platform, "key-node2") == text("ec.key"));

        let mistakes = declared(&secrets.replace("key-node2", "key-node3"), &roles).expect_err("a mistake");
        assert!(mistakes.contains("there is no secret `key-node2`"), "{mistakes}");
    }
}
