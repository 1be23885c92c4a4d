//! Real OpenSearch with `tls`, under a writer: renewals, another CA, and the ways there from `certificate` and from an open cluster.

use crate::elasticsearch::{HASH, PASSWORD};
use crate::lab::{Lab, signal, until};
use crate::secured::{ca, certify};
use crate::secured_search::{
    APP, APP_LINES, CA, OPS, PATIENCE, SMALL, SearchClient, TLS, all_were_written, cluster, put, start_writer,
    write_files,
};
use std::fs;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

/// A dedicated manager, and nodes with data.
fn tiers(data_hosts: &str, data_roles: &str, lines: &str) -> String {
    format!(
        "opensearch \"manager\" on=\"node1\" {{ node-roles \"master\"; {SMALL} {lines} }}\n\
         opensearch \"data\" on=\"{data_hosts}\" {{ node-roles {data_roles}; {SMALL} {lines} }}"
    )
}

fn three_nodes(lines: &str) -> String {
    tiers("node[2-3]", r#""master" "data""#, lines)
}

fn role(host: u8) -> &'static str {
    if host == 1 { "opensearch-manager" } else { "opensearch-data" }
}

fn tls_file(lab: &Lab, host: u8, name: &str) -> PathBuf {
    lab.prefix(&format!("node{host}")).join("tls").join(role(host)).join(name)
}

fn tls_text(lab: &Lab, host: u8, name: &str) -> String {
    fs::read_to_string(tls_file(lab, host, name)).expect(name)
}

fn tls_client(lab: &Lab, host: u8, port: u16) -> Command {
    let mut client = Command::new("openssl");
    client.args(["s_client", "-connect", &format!("{}:{port}", lab.address(host))]).stderr(Stdio::null());
    client
}

/// Whether a new connection to each port shows the certificate that the node has on its disk.
fn serves_its_file(lab: &Lab, host: u8) -> bool {
    let file = tls_text(lab, host, "certificate.pem");
    [9200, 9300].into_iter().all(|port| {
        let shown = tls_client(lab, host, port).stdin(Stdio::null()).output().expect("openssl").stdout;
        String::from_utf8_lossy(&shown).contains(file.trim())
    })
}

/// The request with which a node greets another one: OpenSearch's `TcpHeader`, no headers or features, the action, no parent.
fn greeting() -> Vec<u8> {
    const ACTION: &[u8] = b"internal:transport/handshake";
    const RELEASE: u32 = 2_190_199;
    const VERSION: u32 = 0x0800_0000 ^ RELEASE;
    let length = |bytes: &[u8]| u32::try_from(bytes.len()).expect("short").to_be_bytes();
    let header = [&[0, 0, 0, length(ACTION)[3]], ACTION].concat();
    let message = [&1_u64.to_be_bytes()[..], &[0], &VERSION.to_be_bytes(), &length(&header), &header, &[0]].concat();
    [&b"ES"[..], &length(&message), &message].concat()
}

/// What the first node answers to a greeting with this certificate and key; `None` if it ends the connection.
fn greeted(lab: &Lab, certificate: &Path, key: &Path) -> Option<String> {
    let mut client = tls_client(lab, 1, 9300);
    client.arg("-quiet").arg("-cert").arg(certificate).arg("-key").arg(key);
    let mut client = client.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("openssl");
    client.stdin.take().expect("a pipe").write_all(&greeting()).expect("sent");
    let (mut from_node, mut head) = (client.stdout.take().expect("a pipe"), [0; 6]);
    let answer = from_node.read_exact(&mut head).ok().map(|()| {
        let mut answer = vec![0; u32::from_be_bytes([head[2], head[3], head[4], head[5]]) as usize];
        from_node.read_exact(&mut answer).expect("its answer");
        String::from_utf8_lossy(&answer).into_owned()
    });
    client.kill().and_then(|()| client.wait()).expect("openssl ends");
    answer
}

/// The same with `NAME.pem` and `NAME.key` of the controller.
fn greeted_as(lab: &Lab, name: &str) -> Option<String> {
    greeted(lab, &lab.controller.join(format!("{name}.pem")), &lab.controller.join(format!("{name}.key")))
}

fn kill_when(lab: &Lab, moment: &str, has_come: impl Fn(u8) -> bool) {
    let mut apply = lab.command("esapply", &["--yes", "--quiet"]).spawn().expect("esapply");
    until(moment, PATIENCE, || {
        assert_eq!(apply.try_wait().expect("its state"), None, "esapply has ended before {moment}");
        (1..=2).any(&has_come)
    });
    signal(apply.id(), "KILL");
    apply.wait().expect("gone");
}

fn replace_the_ca_with_three_kills(lab: &Lab) {
    let cas = |host| tls_text(lab, host, "trusted.pem").matches("BEGIN CERTIFICATE").count();
    let old = [1, 2].map(|host| tls_text(lab, host, "certificate.pem"));
    kill_when(lab, "a node that trusts both", |host| cas(host) == 2);
    kill_when(lab, "a new certificate", |host| !old.contains(&tls_text(lab, host, "certificate.pem")));
    kill_when(lab, "a node without the old CA", |host| cas(host) == 1);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

#[test]
#[ignore = "eight minutes"]
fn certificates_and_their_ca_change_without_a_restart_or_a_refused_write() {
    const FIRST: &str = r#"certificate="first.pem" key="first" lifetime="10m" renew-before="9m""#;
    let cas = format!("ca \"internal\" {FIRST}\nsecret \"second\" \"second.key\" from=\"file\"");
    let lab = Lab::new("search-renewal", &cluster(&cas, &tiers("node2", "\"data\"", &format!("{TLS} {APP_LINES}"))));
    let first = ca("first");
    write_files(&lab, &[("first", &first), ("second", &ca("second"))]);
    certify(&lab, &first, vec!["client".to_owned()], "client");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let processes = || [1, 2].map(|host| lab.pid(role(host), &format!("node{host}")));
    let before = processes();
    let as_node = || greeted(&lab, &tls_file(&lab, 2, "certificate.pem"), &tls_file(&lab, 2, "key.pem"));
    assert!(as_node().expect("an answer").contains("opensearch-manager@node1"));
    let as_client = greeted_as(&lab, "client").expect("an answer");
    assert!(as_client.contains("nodes_dn"), "a client of the CA is no node: {as_client}");

    // One node only: each write passes both ports.
    let writer = start_writer(vec![SearchClient::new(&lab, 1, Some(APP))]);
    for _ in 0..2 {
        let old = [1, 2].map(|host| tls_text(&lab, host, "key.pem"));
        let age = |host| fs::metadata(tls_file(&lab, host, "certificate.pem")).ok()?.modified().ok()?.elapsed().ok();
        until("renew-before", PATIENCE, || (1..=2).all(|host| age(host) > Some(Duration::from_secs(61))));
        lab.esapply(&[]).expect(0);
        assert!((1..=2).all(|host| !old.contains(&tls_text(&lab, host, "key.pem")) && serves_its_file(&lab, host)));
    }

    lab.edit(FIRST, r#"certificate="second.pem" key="second""#);
    replace_the_ca_with_three_kills(&lab);
    assert!((1..=2).all(|host| serves_its_file(&lab, host)));
    assert_eq!(greeted_as(&lab, "client"), None, "the old CA is refused");
    assert!(as_node().expect("an answer").contains("opensearch-manager@node1"));
    all_were_written(writer, &SearchClient::new(&lab, 2, Some(OPS)));
    assert_eq!(processes(), before, "no node was restarted");
}

#[test]
#[ignore = "twelve minutes"]
fn an_open_cluster_is_secured_in_one_edit_under_a_writer() {
    let open = cluster("", &three_nodes("")).replace(r#" { plugin "opensearch-security" "2.19.4.0"; }"#, "");
    let lab = Lab::new("search-securing", &open);
    write_files(&lab, &[("first", &ca("first"))]);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    // A client that knows both ways. Its role is one of the vendor's, so it works from the first secured node on.
    let ways = [Some(APP), None].map(|login| (1..=3).map(move |host| (host, login)));
    let writer =
        start_writer(ways.into_iter().flatten().map(|(host, login)| SearchClient::new(&lab, host, login)).collect());

    lab.write(&cluster(CA, &three_nodes(&format!(r#"{TLS} account "app" password="app" roles="all_access";"#))));
    lab.esplan(&["lock"]).expect(0);
    println!("{}", lab.esapply(&[]).expect(0).text());
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    all_were_written(writer, &SearchClient::new(&lab, 2, Some(OPS)));
    for host in 1..=3 {
        assert_eq!(SearchClient::new(&lab, host, None).status("GET", "/"), 0, "plain HTTP");
        assert_eq!(SearchClient::new(&lab, host, Some("app:guessed")).status("GET", "/"), 401);
        let mut plain = std::net::TcpStream::connect((lab.address(host), 9300)).expect("it listens");
        let mut head = [0; 2];
        plain.write_all(&greeting()).expect("sent");
        assert!(plain.read_exact(&mut head).is_err() || head != *b"ES", "it answers a node without TLS");
    }
}

/// The last release before `tls`.
const RELEASED: &str = "6d1ddb75";

fn use_released_modules(lab: &Lab) {
    let archive = lab.controller.join("released.tar");
    let mut git = Command::new("git");
    git.arg("archive").arg("-o").arg(&archive).args([RELEASED, "modules"]).current_dir(env!("CARGO_MANIFEST_DIR"));
    assert!(git.status().expect("git").success(), "this copy of the repository lacks the commit {RELEASED}");
    fs::remove_dir_all(lab.controller.join("modules")).expect("the modules");
    assert!(Command::new("tar").arg("-xf").arg(&archive).current_dir(&lab.controller).status().expect("tar").success());
}

#[test]
#[ignore = "twelve minutes"]
fn a_released_platform_with_a_certificate_moves_to_a_declared_ca_under_a_writer() {
    const SECRETS: &str = "secret \"key\" \"node.key\" from=\"file\"\nsecret \"hash\" \"ops.hash\" from=\"file\"\n";
    const KEPT: &str = r#"jvm-options "-XX:TieredStopAtLevel=1"; account "ops" hash="hash" roles="all_access";"#;
    const OLD: &str = r#"certificate "node.pem"; certificate-key "key"; ca "old.pem"; user "ops"; password "ops";"#;
    let file = |cas: &str, lines: &str| cluster(&format!("{SECRETS}{cas}"), &three_nodes(&format!("{KEPT} {lines}")));
    let lab = Lab::new("search-moving", &file("", OLD));
    let old = ca("old");
    write_files(&lab, &[("old", &old), ("first", &ca("first"))]);
    certify(&lab, &old, (1..=3).map(|host| lab.address(host)).collect(), "node");
    put(&lab, "ops.hash", HASH);
    put(&lab, "ops.password", PASSWORD);
    use_released_modules(&lab);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let client = |host| SearchClient::new(&lab, host, Some(&format!("ops:{PASSWORD}")));
    let writer = start_writer((1..=3).map(client).collect());

    lab.renew_modules();
    lab.write(&file(CA, TLS));
    lab.esplan(&["lock"]).expect(0);
    println!("{}", lab.esapply(&[]).expect(0).text());
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    all_were_written(writer, &client(2));
    assert!((1..=3).all(|host| serves_its_file(&lab, host)));
    assert_eq!(greeted_as(&lab, "node"), None, "the old certificate is refused");
}
