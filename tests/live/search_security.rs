//! Real OpenSearch with its security plugin, after a failed first start: TLS on both ports, users, and the password of a key
//! in the keystore.

use crate::elasticsearch::{HASH, PASSWORD, SECRETS};
use crate::lab::Lab;
use crate::look;
use crate::secured::{ca, certify};
use std::fs;
use std::process::{Command, Stdio};

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"; jdk "17.0.9"
    opensearch "2.19.4" { plugin "opensearch-security" "2.19.4.0"; }
}
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
secret "key-password" "key.password" from="file"
roles {
    opensearch on="node[1-3]" {
        heap "320m"; certificate "node.pem"; certificate-key "key"; ca "ca.pem"; server-name "search"
        user "ops"; password "password"; account "ops" hash="hash" roles="all_access"
        keystore "plugins.security.ssl.http.pemkey_password_secure" value="key-password"
        keystore "plugins.security.ssl.transport.pemkey_password_secure" value="key-password"
        jvm-options "-XX:+NoSuchOption"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
    }
}
"#;

/// What the client of openssl says of a port.
fn handshake(lab: &Lab, port: u16) -> String {
    let ca = lab.controller.join("ca.pem");
    let mut client = Command::new("openssl");
    client
        .args(["s_client", "-connect", &format!("{}:{port}", lab.address(1)), "-CAfile"])
        .arg(ca)
        .stdin(Stdio::null());
    String::from_utf8_lossy(&client.output().expect("openssl").stdout).into_owned()
}

#[test]
#[ignore = "four minutes"]
fn a_failed_first_start_with_security_is_corrected_and_a_node_leaves() {
    let lab = Lab::new("search-security", &CLUSTER.replace("roles {", SECRETS));
    let authority = ca("search");
    certify(&lab, &authority, vec!["search".to_owned()], "node");
    let file = |name: &str| lab.controller.join(name);
    for (name, text) in [
        ("ca.pem", &*authority.pem()),
        ("ops.hash", HASH),
        ("ops.password", PASSWORD),
        ("key.password", "of the key: 31"),
    ] {
        fs::write(file(name), text).expect(name);
    }
    let mut encrypt = Command::new("openssl");
    encrypt.args(["pkcs8", "-topk8", "-v2", "aes-256-cbc", "-in"]).arg(file("node.key")).arg("-passout");
    encrypt.arg(format!("file:{}", file("key.password").display())).arg("-out").arg(file("encrypted.key"));
    assert!(encrypt.status().expect("openssl").success());
    fs::rename(file("encrypted.key"), file("node.key")).expect("the key");

    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(4);
    lab.edit("-XX:+NoSuchOption", "-XX:TieredStopAtLevel=1");
    lab.esapply(&[]).expect(0);
    let status = lab.esplan(&["status"]).expect(0).text();
    assert!(status.contains("green, 3 nodes") && !status.contains("can't be read"), "{status}");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    for port in [9200, 9300] {
        let said = handshake(&lab, port);
        assert!(said.contains("Verify return code: 0 (ok)"), "port {port}: {said}");
    }
    assert_eq!(look::http("GET", &lab.address(1), 9200, "/", None), None, "it does not speak plain HTTP");
    // Its settings are changed and restored with the user's password.
    lab.edit("heap \"320m\"", "heap \"330m\"");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    // The index of the accounts has a copy on every node.
    lab.edit("on=\"node[1-3]\"", "on=\"node[1-2]\"");
    lab.esapply(&[]).expect(0);
    assert!(lab.esplan(&["status"]).expect(0).text().contains("green, 2 nodes"));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
