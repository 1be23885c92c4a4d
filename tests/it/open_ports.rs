//! Plans list the ports that lack TLS or a login. The cases of the built-in modules say which ones these are.

use crate::modules::{Golden, expanded_with};
use crate::released_modules::{SECOND_RELEASE, release};
use crate::saved::Sandbox;
use crate::schemas;
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::KnownModules;
use es_cluster::plan::Plan;
use es_cluster::render;
use serde_json::{Value, json};
use std::fs;

#[test]
fn each_format_has_one_entry_for_the_port_of_all_hosts() {
    let sandbox = Sandbox::new();
    let did =
        sandbox.run("esplan", &["--report", "a.md", "--report", "a.html", "--report", "a.json", "--out", "b.json"]);
    assert_eq!(did.code, 0, "{did:?}");
    let read = |name: &str| fs::read_to_string(sandbox.path(name)).expect(name);
    for text in [did.stdout, read("a.md"), read("a.html")] {
        assert_eq!(
            text.matches("ports of loopback hosts with neither TLS nor a login: queue 9092").count(),
            1,
            "{text}"
        );
    }
    for text in [read("a.json"), read("b.json")] {
        let port =
            json!({"service": "queue", "port": 9092, "name": "port", "tls": false, "login": false, "loopback": true});
        assert_eq!(serde_json::from_str::<Value>(&text).expect("JSON")["open_ports"], json!([port]));
        assert!(Plan::from_json(&text).is_ok(), "the list is no part of the digest");
        schemas::assert_plan(&text);
    }
}

/// Secured with the parameters of the last release.
const SECURED_BEFORE: &str = r#"
cluster "before"
versions { kafka "4.4.0"; opensearch "2.19.4"; redis "6.2.14"; }
hosts { "node[1-3]" address="192.0.2.[1-3]"; }
secret "word" "WORD" from="env"
roles {
    kafka on="node[1-3]" {
        listener "internal" port=9092 protocol="ssl" client-auth="required"
        listener "clients" port=9094 protocol="sasl-ssl"
        listener "anybody" port=9095 protocol="ssl"
        certificate "golden.pem"; certificate-key "word"; ca "golden.pem"; broker-password "word"
    }
    opensearch on="node[1-3]" {
        certificate "golden.pem"; certificate-key "word"; ca "golden.pem"; user "ops"; password "word"
    }
    redis on="node1" { password "word"; }
}
"#;

#[test]
fn a_pinned_module_that_does_not_describe_a_port_never_passes_it_as_secured() {
    let release = release(SECOND_RELEASE);
    let modules = KnownModules::read(&DiskFiles, &release.path().join("modules").to_string_lossy());
    let platform =
        expanded_with(&modules, &Golden(SECURED_BEFORE), "golden.kdl").unwrap_or_else(|mistakes| panic!("{mistakes}"));
    assert_eq!(
        render::open_ports(&platform.open_ports()),
        [
            "ports with neither TLS nor a login: kafka 9093; see `esplan manual security`",
            "ports without TLS: redis 6379",
            "ports that may lack TLS or a login (their module does not say): kafka 9092, 9095; opensearch 9300",
        ]
    );
}
