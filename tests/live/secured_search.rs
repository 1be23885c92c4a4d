//! What the tests of an OpenSearch with `tls` share: its files, requests with a login, and a writer.

use crate::lab::Lab;
use crate::running::Beside;
use crate::secured::Ca;
use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

pub const PATIENCE: Duration = Duration::from_mins(4);

/// es_cluster's own account, and that of a program.
pub const OPS: &str = "ops:first of ops";
pub const APP: &str = "app:first \"of\" $app";

pub const CA: &str = "ca \"internal\" certificate=\"first.pem\" key=\"first\"\n";
pub const TLS: &str = r#"tls ca="internal"; user "ops"; password "ops";"#;
pub const APP_LINES: &str = r#"account "app" password="app" roles="logs"
    security-role "logs" cluster="cluster_composite_ops" indices="logs-*" allow="crud create_index";"#;
pub const SMALL: &str = r#"heap "320m"; config { cluster.routing.allocation.disk.threshold_enabled #false; };"#;

/// A cluster file with these roles.
pub fn cluster(cas: &str, roles: &str) -> String {
    format!(
        r#"
cluster "{{cluster}}" {{ user "es_cluster"; supervisor "supervisord"; }}
versions {{
    supervisord "4.3.0"; jdk "17.0.9"; curator "5.8.4"; elastalert "2.19.0"; metricbeat "7.12.1"
    opensearch "2.19.4" {{ plugin "opensearch-security" "2.19.4.0"; }}
}}
rollout {{ canary 1 soak="1s"; batch 1; on-failure "rollback"; }}
hosts {{ "node[1-3]" address="{{network}}.[1-3]" transport="local"; }}
secrets {{
    secret "first" "first.key" from="file"
    secret "ops" "ops.password" from="file"
    secret "app" "app.password" from="file"
}}
{cas}
roles {{
    {roles}
}}
"#
    )
}

pub fn put(lab: &Lab, name: &str, text: &str) {
    fs::write(lab.controller.join(name), text).expect(name);
}

pub fn password_of(login: &str) -> &str {
    login.split_once(':').expect("a login").1
}

/// Writes the passwords, each CA as `NAME.pem` and `NAME.key`, and `trusted.pem` with all of them for the test's own requests.
pub fn write_files(lab: &Lab, cas: &[(&str, &Ca)]) {
    put(lab, "ops.password", password_of(OPS));
    put(lab, "app.password", password_of(APP));
    for (name, ca) in cas {
        put(lab, &format!("{name}.pem"), &ca.pem());
        put(lab, &format!("{name}.key"), &ca.key().serialize_pem());
    }
    put(lab, "trusted.pem", &cas.iter().map(|(_, ca)| ca.pem()).collect::<String>());
}

/// Asks the first search node as the administrator that `init` has declared.
pub fn administrator(lab: &Lab) -> impl Fn(&str, &str, Option<&Value>) -> Option<Value> + use<> {
    fs::copy(lab.controller.join("ca.pem"), lab.controller.join("trusted.pem")).expect("the CA");
    assert_eq!(SearchClient::new(lab, 1, Some("admin:admin")).status("GET", "/"), 401);
    let password = fs::read_to_string(lab.controller.join("secrets/opensearch-admin")).expect("a password");
    let client = SearchClient::new(lab, 1, Some(&format!("admin:{}", password.trim_end())));
    move |method, path, body| {
        let (status, answer) = client.send(method, path, body);
        (200..300).contains(&status).then_some(answer)
    }
}

/// A client of one node.
#[derive(Clone)]
pub struct SearchClient {
    address: String,
    trusted: PathBuf,
    /// `USER:PASSWORD`; without one it speaks plain HTTP.
    login: Option<String>,
}

impl SearchClient {
    pub fn new(lab: &Lab, host: u8, login: Option<&str>) -> Self {
        Self {
            address: lab.address(host),
            trusted: lab.controller.join("trusted.pem"),
            login: login.map(str::to_owned),
        }
    }

    /// The status, which is 0 without an answer, and the body.
    pub fn send(&self, method: &str, path: &str, body: Option<&Value>) -> (u16, Value) {
        let mut curl = Command::new("curl");
        curl.args(["-s", "-m", "90", "--noproxy", "*", "-w", "\n%{http_code}", "-X", method]);
        if let Some(login) = &self.login {
            curl.args(["-u", login, "--cacert"]).arg(&self.trusted);
        }
        if let Some(body) = body {
            curl.args(["-H", "Content-Type: application/json", "-d", &body.to_string()]);
        }
        let scheme = if self.login.is_some() { "https" } else { "http" };
        let output = curl.arg(format!("{scheme}://{}:9200{path}", self.address)).output().expect("curl");
        let text = String::from_utf8_lossy(&output.stdout);
        let (body, status) = text.rsplit_once('\n').expect("a status");
        (status.parse().expect("a status"), serde_json::from_str(body).unwrap_or_else(|_| body.into()))
    }

    pub fn status(&self, method: &str, path: &str) -> u16 {
        self.send(method, path, None).0
    }
}

/// The documents that a writer has stored, and the answers to those that no node took.
#[derive(Default)]
pub struct SearchWrites {
    stored: u64,
    refused: Vec<String>,
}

/// Writes documents into `logs-1`. As the usual clients do, it tries the next node when one fails.
pub fn start_writer(clients: Vec<SearchClient>) -> Beside<SearchWrites> {
    Beside::start(Duration::from_millis(500), SearchWrites::default(), move |writes| {
        let path = format!("/logs-1/_doc/{}", writes.stored);
        let mut answers = Vec::new();
        for client in &clients {
            match client.send("PUT", &path, Some(&json!({ "message": "quetzal" }))) {
                (200 | 201, _) => return writes.stored += 1,
                (status, body) => answers.push(format!("{}: {status} {body}", client.address)),
            }
        }
        writes.refused.push(answers.join("; "));
    })
}

/// Ends a writer. No write was refused, and all are there.
pub fn all_were_written(writer: Beside<SearchWrites>, reader: &SearchClient) {
    let SearchWrites { stored, refused } = writer.end();
    println!("{stored} documents were written, {} refused", refused.len());
    assert!(stored > 0 && refused.is_empty(), "{refused:#?}");
    assert_eq!(reader.status("POST", "/logs-1/_refresh"), 200);
    assert_eq!(reader.send("GET", "/logs-1/_count", None).1["count"], stored);
}
