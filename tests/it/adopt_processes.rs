//! `esplan adopt` as a user types it, on processes of this machine. They are stand-ins: OpenSearch is a program that has
//! its command line, its open jar and its port, and Dashboards is the one in `fixtures/stand-ins`.

use crate::cli::run;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// Outside the networks that the labs of live tests claim: 127.0.100 to 127.0.249.
const ADDRESS: &str = "127.0.44.1";

/// A process that ends with the test.
struct StandIn(Child);

impl StandIn {
    /// Starts a program, and waits until it prints a line with `ready`.
    fn start(command: &mut Command, ready: &str) -> Self {
        let mut started = Self(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it starts"));
        let mut lines = BufReader::new(started.0.stdout.as_mut().expect("its output")).lines();
        assert!(lines.any(|line| line.expect("a line").contains(ready)), "{command:?} has ended");
        started
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn put(root: &Path, path: &str, bytes: impl AsRef<[u8]>) {
    let path = root.join(path);
    fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
    fs::write(path, bytes).expect("a file");
}

fn listener(jar: &Path, port: u16) -> Command {
    let mut command = Command::new("python3");
    command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/stand-ins/listener.py"));
    command.args([ADDRESS, &port.to_string()]).arg(jar);
    command
}

fn search_stand_in(root: &Path, certificate: &str) -> StandIn {
    let tls = ["transport", "http"].map(|port| {
        format!(
            "  {port}: {{pemcert_filepath: node.pem, pemkey_filepath: node.key, pemtrustedcas_filepath: node.pem}}\n"
        )
    });
    let settings = format!(
        "\u{feff}cluster.name: logs\r\npath:\r\n  data: ${{DATA}}\r\nplugins.security.ssl.http.enabled: true\r\n\
         plugins.security.ssl:\n{}",
        tls.concat()
    );
    put(root, "etc/search/opensearch.yml", settings);
    put(root, "etc/search/node.pem", certificate);
    put(root, "etc/search/synonyms.txt", "");
    put(root, "etc/search/jvm.options.d/site.options", "-XX:MaxDirectMemorySize=1000\n");
    put(root, "share/search/lib/opensearch-2.19.4.jar", "");
    put(root, "share/search/plugins/opensearch-security/plugin-descriptor.properties", "version=2.19.4.0\n");
    put(root, "lib/search/nodes/0/node.lock", "");
    let mut command = listener(&root.join("share/search/lib/opensearch-2.19.4.jar"), 9200);
    // A class path that is longer than a line of a host's answer may be.
    command.args(["-Xmx2g", "-XX:MaxDirectMemorySize=1000", "-Dplace=K\u{f6}ln Ost", "-cp", &"x.jar:".repeat(3000)]);
    command.arg(format!("-Dopensearch.path.conf={}/etc/search", root.display()));
    command.args(["org.opensearch.bootstrap.OpenSearch", "-Enode.attr.zone=a"]).env("DATA", root.join("lib/search"));
    StandIn::start(&mut command, "listening")
}

fn dashboards_stand_in(root: &Path) -> StandIn {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/stand-ins/kibana/src/kibana_stand_in.py");
    let home = root.join("share/opensearch-dashboards");
    put(&home, "src/kibana_stand_in.py", fs::read(source).expect("the stand-in"));
    put(&home, "package.json", "{\n  \"name\": \"opensearch-dashboards\",\n  \"version\": \"2.19.4\"\n}\n");
    put(&home, "data/uuid", "");
    let settings = format!(
        "server.host: {ADDRESS}\nserver.port: 5602\nopensearch.hosts: [\"http://{ADDRESS}:9200\"]\n\
         opensearch.username: kibanaserver\nopensearch.password: hunter2\n"
    );
    put(root, "etc/dashboards.yml", settings);
    let mut command = Command::new("python3");
    command.arg(home.join("src/kibana_stand_in.py")).arg(format!("--config={}/etc/dashboards.yml", root.display()));
    StandIn::start(&mut command, "Server running")
}

#[test]
fn stand_ins_of_opensearch_and_dashboards_are_found_with_their_files() {
    let folder = tempfile::tempdir().expect("a folder");
    let root = folder.path();
    let certificate = rcgen::generate_simple_self_signed(["node1".to_owned()]).expect("a certificate").cert.pem();
    let unknown = StandIn::start(&mut listener(Path::new("/dev/null"), 2181), "listening");
    let _running = (search_stand_in(root, &certificate), dashboards_stand_in(root), unknown);
    let hosts = format!(
        "cluster \"logs\" {{ supervisor \"systemd\"; }}\nhosts {{ node1 address=\"{ADDRESS}\" transport=\"local\"; }}\n"
    );
    put(root, "hosts.kdl", hosts);
    put(root, "out/README", "");

    let did = run(root, "esplan", &["adopt", "hosts.kdl", "--out", "out/cluster.kdl"]);
    assert_eq!(did.code, 0, "{did:?}");
    let text = fs::read_to_string(root.join("out/cluster.kdl")).expect("the file");
    let text = text.replace(&root.display().to_string(), "");
    for part in [
        "adopt data=\"/lib/search\"",
        "plugin \"opensearch-security\" \"2.19.4.0\"",
        "jvm-options \"-XX:MaxDirectMemorySize=1000\"",
        "-Dplace=K\u{f6}ln Ost is left out: the start script would split it",
        " zone=\"a\"",
        "will not find them: synonyms.txt",
        "opensearch-dashboards \"2.19.4\"",
        "adopt data=\"/share/opensearch-dashboards/data\"",
        "port 5602",
        "search-password \"",
        "it has port 2181, the default of zookeeper",
    ] {
        assert!(text.contains(part), "{part}:\n{text}");
    }
    assert!(!text.contains("hunter2") && !text.contains("kibana on") && !text.contains("/- "), "{text}");
    let copy = root.join("out/certificates/opensearch-node1-certificate.pem");
    assert_eq!(fs::read_to_string(copy).expect("a copy"), certificate);
    let did = run(root, "esplan", &["validate", "-f", "out/cluster.kdl"]);
    assert_eq!(did.code, 0, "{did:?}\n{text}");
}

#[test]
fn dashboards_is_imported_with_its_password_as_a_secret() {
    let folder = tempfile::tempdir().expect("a folder");
    let root = folder.path();
    for list in ["cluster", "opensearch", "opensearch_dashboards"] {
        put(root, &format!("old/conf/{list}.list"), "node1\n");
    }
    for archive in ["opensearch", "opensearch-dashboards"] {
        put(root, &format!("old/install/{archive}-2.19.4-linux-x64.tar.gz"), "");
    }
    let settings = "server.port: 5602\nelasticsearch.username: reader\nopensearch.password: hunter2\nserver.basePath: /logs\nkibana.index: .old\n";
    put(root, "old/conf/opensearch-dashboards/opensearch_dashboards.yml", settings);
    assert_eq!(run(root, "esplan", &["import", "old", "--out", "cluster.kdl"]).code, 0);
    let text = fs::read_to_string(root.join("cluster.kdl")).expect("the file");
    for part in [
        "    opensearch-dashboards on=",
        "port 5602",
        "index \".old\"",
        "search-user \"reader\"",
        "search-password \"",
        "\"/logs\"",
    ] {
        assert!(text.contains(part), "{part}:\n{text}");
    }
    assert!(!text.contains("hunter2"), "{text}");
    let did = run(root, "esplan", &["validate"]);
    assert_eq!(did.code, 0, "{did:?}\n{text}");
}
