//! Each secret of a secured log platform is replaced by one command and one run, while lines flow.

use crate::flow_support::LineWriter;
use crate::lab::Lab;
use crate::running::{kill_apply_at, watch_closed_port};
use crate::secure_kafka::accepts;
use crate::secured_logs::{LogPlatform, await_all, sealed_value, search_client};
use regex_lite::Regex;
use serde_json::json;
use std::fs;

const HOSTS: [&str; 3] = ["node1", "node2", "node3"];

pub const PLATFORM: LogPlatform = LogPlatform {
    machines: 3,
    kafka: "node[1-3]",
    opensearch: "node1",
    indexer: "node2",
    shipper: "node3",
    is_sealed: true,
};

/// A user with a password, as a thief would have them.
#[derive(Clone)]
pub struct StolenLogin {
    /// The mechanism of SASL; `None` for a login of OpenSearch.
    mechanism: Option<&'static str>,
    user: String,
    password: String,
}

impl StolenLogin {
    /// The logins that a secret gives now, directly or as derived passwords. All of them work.
    pub fn all_of(lab: &Lab, secret: &str) -> Vec<Self> {
        let named =
            |mechanism, user: &str| Self { mechanism, user: user.to_owned(), password: sealed_value(lab, secret) };
        let scram = Some("SCRAM-SHA-512");
        let logins = match secret {
            "kafka-admin" => vec![named(scram, "admin")],
            "opensearch-admin" => vec![named(None, "admin")],
            "opensearch-es-cluster" => {
                vec![named(None, "es_cluster"), Self::derived(lab, None, "node2", "indexer/current/index.yaml")]
            }
            "kafka-broker" => vec![
                named(Some("PLAIN"), "broker"),
                Self::derived(lab, scram, "node2", "indexer/current/indexer.yaml"),
                Self::derived(lab, scram, "node3", "shipper/current/kafka.yaml"),
            ],
            _ => panic!("{secret} is no password"),
        };
        for login in &logins {
            assert!(login.works(lab), "{} of {secret} is refused", login.user);
        }
        logins
    }

    fn derived(lab: &Lab, mechanism: Option<&'static str>, host: &str, file: &str) -> Self {
        let text = fs::read_to_string(lab.prefix(host).join("conf").join(file)).expect(file);
        let find =
            |pattern: &str| Regex::new(pattern).expect("a pattern").find(&text).expect(pattern).as_str().to_owned();
        Self { mechanism, user: find(r"(shipper|indexer)-[0-9a-f]{8}\b"), password: find("[0-9a-f]{64}") }
    }

    /// Whether any node takes it.
    fn works(&self, lab: &Lab) -> bool {
        let Self { mechanism, user, password } = self;
        let Some(mechanism) = mechanism else {
            let status =
                search_client(lab, &format!("{user}:{password}")).status("GET", "/_plugins/_security/authinfo");
            assert!([200, 401].contains(&status), "{user}: {status}");
            return status == 200;
        };
        let login =
            json!({ "ca": lab.controller.join("ca.pem"), "user": user, "password": password, "mechanism": mechanism });
        let file = lab.controller.with_file_name("stolen.json");
        fs::write(&file, login.to_string()).expect("written");
        [1, 2, 3].into_iter().any(|node| accepts(&lab.address(node), 9092, &[&file]))
    }
}

/// Asserts that the platform is as declared, that the present logins of these secrets work, and that the stolen ones don't.
pub fn assert_replaced(lab: &Lab, secrets: &[&str], stolen: &[StolenLogin]) {
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    for secret in secrets {
        StolenLogin::all_of(lab, secret);
    }
    for login in stolen {
        assert!(!login.works(lab), "the old password of {} still works", login.user);
    }
}

/// Asserts that each server has left this CA.
pub fn assert_distrusted(lab: &Lab, old_ca: &str) {
    let new_ca = fs::read_to_string(lab.controller.join("ca.pem")).expect("the CA");
    assert_ne!(new_ca, old_ca);
    for (host, role) in HOSTS.map(|host| (host, "kafka")).into_iter().chain([("node1", "opensearch")]) {
        let trusted = fs::read_to_string(lab.prefix(host).join("tls").join(role).join("trusted.pem")).expect(role);
        assert_eq!(trusted.trim(), new_ca.trim(), "{role}@{host}");
    }
    let client = search_client(lab, "admin:wrong");
    assert_eq!(client.status("GET", "/"), 401);
    fs::write(lab.controller.join("trusted.pem"), old_ca).expect("written");
    assert_eq!(client.status("GET", "/"), 0, "OpenSearch has a certificate of the old CA");
}

/// Sets a random value, kills the run when a line of its journal has all these texts, and runs again.
fn replace(lab: &Lab, secret: &str, killed_at: &[&str]) {
    lab.esplan(&["secrets", "set", secret, "--random"]).expect(0);
    kill_apply_at(lab, killed_at);
    if secret == "kafka-broker" {
        let refused = lab.esplan(&["secrets", "set", secret, "--random"]).expect(1).text();
        assert!(refused.contains("may not be finished"), "{refused}");
    }
    println!("{}", lab.esapply(&[]).expect(0).text());
}

#[test]
#[ignore = "eight starts of each broker"]
fn each_secret_is_replaced_in_spite_of_a_killed_run_and_no_line_is_lost() {
    let lab = &PLATFORM.declare("rotation");
    lab.esapply(&[]).expect(0);
    let writer = LineWriter::start(lab, "node3", 5);
    let closed_ports = watch_closed_port(lab, &HOSTS, 9092);

    let passwords: [(&str, &[&str]); 4] = [
        ("kafka-admin", &["accounts of kafka"]),
        ("opensearch-admin", &["accounts of opensearch"]),
        ("opensearch-es-cluster", &["indexer@node2", r#""action":"switch""#]),
        ("kafka-broker", &["(password-changed)", r#""action":"soak""#]),
    ];
    for (secret, killed_at) in passwords {
        let stolen = StolenLogin::all_of(lab, secret);
        replace(lab, secret, killed_at);
        assert_replaced(lab, &[secret], &stolen);
    }
    let spare = StolenLogin {
        mechanism: Some("PLAIN"),
        user: "broker-spare".to_owned(),
        password: sealed_value(lab, "kafka-broker"),
    };
    assert!(!spare.works(lab), "the spare user has stayed");

    let old_ca = fs::read_to_string(lab.controller.join("ca.pem")).expect("the CA");
    replace(lab, "ca-key", &["(new-certificates)", "kafka@"]);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert_distrusted(lab, &old_ca);

    assert_eq!(Vec::from_iter(closed_ports.end()), HOSTS.map(|host| [host]), "brokers that were down together");
    await_all(lab, &sealed_value(lab, "opensearch-admin"), writer.finish());
}
