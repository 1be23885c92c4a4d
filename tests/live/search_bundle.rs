//! An archive like the vendor's bundle of OpenSearch, put together from real parts: a complete OpenSearch, the security plugin,
//! the job scheduler and a Java. It runs with a dedicated manager, without and with a certificate. Dashboards is a stand-in.

use crate::elasticsearch::{HASH, PASSWORD, SECRETS};
use crate::ingest_build::provide_ingest_build;
use crate::lab::Lab;
use crate::look;
use crate::secured::{Ca, ca, certify};
use rcgen::{CertificateParams, DnType, KeyPair};
use serde_json::{Value, json};
use std::fs;
use std::process::Command;

/// Only for `esplan lock`, which fetches the parts. The registries have these plugins for this version alone.
const PARTS: &str = r#"
cluster "{cluster}" { supervisor "systemd"; }
versions {
    jdk "17.0.9"
    opensearch "2.19.4" { plugin "opensearch-security" "2.19.4.0"; plugin "opensearch-job-scheduler" "2.19.4.0"; }
}
hosts { "node1" address="{network}.1" transport="local"; }
roles { opensearch on="node1"; }
"#;

/// Takes the bundles of Java, OpenSearch and the plugins. As in the vendor's bundle, the settings of plugins are below `config/`.
const ASSEMBLE: &str = r#"
top=opensearch-2.19.4
for folder in jdk . plugins/opensearch-security plugins/opensearch-job-scheduler; do
    mkdir -p $top/$folder
    tar -xf "$1" -C $top/$folder
    shift
done
mkdir $top/config/opensearch-observability
mv $top/plugins/opensearch-security/config $top/config/opensearch-security
echo 'opensearch.observability: {}' >$top/config/opensearch-observability/observability.yml
tar -c --sort=name --mtime=@0 $top | gzip -1 >install/$top-linux-x64.tar.gz
rm -r $top cluster.lock install/opensearch-min-*
"#;

/// It declares no Java and no plugin.
const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; opensearch "2.19.4"; opensearch-dashboards "2.19.4"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles {
    opensearch "manager" on="node1" { node-roles "cluster_manager"; heap "256m"; NODE }
    opensearch "data" on="node2" { node-roles "data" "ingest"; heap "320m"; node-name "{host}-data"; NODE }
    opensearch-dashboards on="node1" { DASHBOARDS }
}
"#;

const OPEN_NODE: &str = "config { cluster.routing.allocation.disk.threshold_enabled #false; };";

const SECURED_NODE: &str = r#"
        certificate "node.pem"; certificate-key "key"; ca "ca.pem"; user "ops"; password "password"
        account "ops" hash="hash" roles="all_access"
        account "web" hash="hash" roles="kibana_server"
        config { cluster.routing.allocation.disk.threshold_enabled #false; plugins.security.authcz.admin_dn "CN=admin"; }
"#;

/// A lab with the assembled archive in `install/`.
fn lab_with_bundle(name: &str) -> Lab {
    let lab = Lab::new(name, PARTS);
    provide_ingest_build(&lab, "2.19.4");
    lab.esplan(&["lock"]).expect(0);
    let parts = [
        "jdk-17.0.9",
        "opensearch-2.19.4",
        "opensearch-opensearch-security-2.19.4.0",
        "opensearch-opensearch-job-scheduler-2.19.4.0",
    ];
    let mut assemble = Command::new("sh");
    assemble.args(["-euc", ASSEMBLE, "sh"]).args(parts.map(|part| lab.bundle(part))).current_dir(&lab.controller);
    assert!(assemble.status().expect("a shell").success());
    lab
}

fn converges(lab: &Lab, cluster: &str) {
    lab.write(cluster);
    lab.esplan(&["lock"]).expect(0);
    let lock = fs::read_to_string(lab.controller.join("cluster.lock")).expect("a lock");
    assert!(lock.contains("file opensearch-2.19.4-linux-x64.tar.gz") && !lock.contains("artifact \"jdk\""), "{lock}");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let java = fs::read_link(format!("/proc/{}/exe", lab.pid("opensearch-data", "node2"))).expect("a program");
    assert!(
        java.ends_with("jdk/bin/java") && java.to_string_lossy().contains("/software/opensearch-"),
        "{}",
        java.display()
    );
    let conf = lab.prefix("node2").join("conf/opensearch-data/current");
    assert!(conf.join("opensearch-observability/observability.yml").is_file());
}

fn status_of_dashboards(lab: &Lab) -> u16 {
    look::http("GET", &lab.address(1), 5601, "/api/status", None).expect("an answer").0
}

#[test]
#[ignore = "two nodes of OpenSearch"]
fn the_bundle_runs_without_a_certificate() {
    let lab = lab_with_bundle("open-bundle");
    converges(&lab, &CLUSTER.replace("NODE", OPEN_NODE).replace("DASHBOARDS", ""));
    assert_eq!(status_of_dashboards(&lab), 200);

    let plugins = look::json(&lab.address(2), 9200, "/_cat/plugins?format=json&h=name,component");
    for component in ["opensearch-security", "opensearch-job-scheduler"] {
        let loaded = json!({ "name": "node2-data", "component": component });
        assert!(plugins.as_array().expect("plugins").contains(&loaded), "{plugins}");
    }
    let script = json!({ "pipeline": { "processors": [{ "script": { "source": "ctx.n = 6 * 7" } }] }, "docs": [{ "_source": {} }] });
    let (_, answer) =
        look::http("POST", &lab.address(2), 9200, "/_ingest/pipeline/_simulate", Some(&script.to_string()))
            .expect("an answer");
    assert!(answer.contains(r#""n":42"#), "{answer}");
}

/// Writes `admin.pem` and `admin.key`.
fn certify_admin(lab: &Lab, authority: &Ca) {
    let (key, mut params) = (KeyPair::generate().expect("a key"), CertificateParams::default());
    params.distinguished_name.push(DnType::CommonName, "admin");
    let certificate = params.signed_by(&key, authority).expect("a certificate");
    fs::write(lab.controller.join("admin.pem"), certificate.pem()).expect("a certificate");
    fs::write(lab.controller.join("admin.key"), key.serialize_pem()).expect("a key");
}

/// The status and the body of a request to the data node. `options` are those of curl.
fn request(lab: &Lab, options: &[&str], path: &str) -> (u16, Value) {
    let mut curl = Command::new("curl");
    curl.args(["-s", "-m", "60", "--noproxy", "*", "--cacert", "ca.pem", "-w", "\n%{http_code}"]).args(options);
    curl.args(["-H", "Content-Type: application/json"]).arg(format!("https://{}:9200{path}", lab.address(2)));
    let output = curl.current_dir(&lab.controller).output().expect("curl");
    let text = String::from_utf8_lossy(&output.stdout);
    let (body, status) = text.rsplit_once('\n').expect("a status");
    (status.parse().expect("a status"), serde_json::from_str(body).unwrap_or_default())
}

#[test]
#[ignore = "two secured nodes of OpenSearch"]
fn the_bundle_runs_with_a_certificate() {
    let lab = lab_with_bundle("secured-bundle");
    let authority = ca("search");
    certify(&lab, &authority, vec![lab.address(1), lab.address(2)], "node");
    certify_admin(&lab, &authority);
    for (name, text) in [("ca.pem", &*authority.pem()), ("ops.hash", HASH), ("ops.password", PASSWORD)] {
        fs::write(lab.controller.join(name), text).expect(name);
    }
    let cluster = CLUSTER.replace("roles {", SECRETS).replace("NODE", SECURED_NODE);
    converges(&lab, &cluster.replace("DASHBOARDS", r#"search-user "web"; search-password "password";"#));
    assert_eq!(status_of_dashboards(&lab), 401);

    let [ops, web] = ["ops", "web"].map(|user| format!("{user}:{PASSWORD}"));
    let (_, users) = request(&lab, &["-u", &ops], "/_plugins/_security/api/internalusers");
    assert_eq!(users.as_object().expect("users").keys().collect::<Vec<_>>(), ["ops", "web"], "no demo account");
    let (_, roles) = request(&lab, &["-u", &ops], "/_plugins/_security/api/roles");
    assert!(roles["alerting_read_access"].is_object(), "{roles}");
    let (status, answer) = request(&lab, &["-u", &web, "-X", "PUT"], "/.kibana");
    assert_eq!(status, 200, "{answer}");

    // The way of the manual to replace a lost password.
    let patch = r#"[{"op": "add", "path": "/password", "value": "Another-long-1!"}]"#;
    let as_admin = ["--cert", "admin.pem", "--key", "admin.key", "-X", "PATCH", "-d", patch];
    let (status, answer) = request(&lab, &as_admin, "/_plugins/_security/api/internalusers/ops");
    assert_eq!(status, 200, "{answer}");
    assert_eq!(request(&lab, &["-u", "ops:Another-long-1!"], "/").0, 200);
}
