//! `esplan init --secure` with the built-in modules, and `esplan client` on what it writes. The software is made up.

use crate::cli::Did;
use crate::pinned_modules::{esplan_with, put_archive};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// A folder with the downloads that every platform needs. The programs find no client of a registry.
struct Workplace(TempDir);

impl Workplace {
    fn new() -> Self {
        let place = Self(tempfile::tempdir().expect("a folder"));
        place.succeeds(&["modules", "copy", "supervisord"]);
        place.edit("modules/supervisord.kdl", "artifact {", "artifact {\nfile \"supervisor.tar.gz\" root=\"*\"");
        place.download("supervisor.tar.gz", "supervisor");
        place.download("jdk-21.0.10-linux-x64.tar.gz", "jdk-21.0.10");
        place
    }

    fn download(&self, archive: &str, root: &str) {
        put_archive(self.0.path(), archive, root, "program");
    }

    fn esplan(&self, args: &[&str]) -> Did {
        esplan_with(self.0.path(), args, self.0.path().into())
    }

    #[track_caller]
    fn succeeds(&self, args: &[&str]) -> String {
        let did = self.esplan(args);
        assert_eq!(did.code, 0, "{did:?}");
        did.stdout + &did.stderr
    }

    /// Runs a command that must fail with these words, and write no file.
    #[track_caller]
    fn refuses(&self, args: &[&str], words: &[&str]) {
        let before = self.names(".");
        let did = self.esplan(args);
        assert!(did.code == 1 && words.iter().all(|part| did.stderr.contains(part)), "{did:?}");
        assert_eq!(self.names("."), before);
    }

    /// The entries of a folder, without the cache of software.
    fn names(&self, folder: &str) -> BTreeSet<String> {
        let entries = fs::read_dir(self.0.path().join(folder)).expect(folder).flatten();
        entries
            .map(|entry| entry.file_name().to_string_lossy().into_owned())
            .filter(|name| name != ".cache" && name != ".ssh")
            .collect()
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.0.path().join(path)).expect(path)
    }

    #[track_caller]
    fn edit(&self, path: &str, from: &str, to: &str) {
        let text = self.read(path);
        assert!(text.contains(from), "{text}");
        fs::write(self.0.path().join(path), text.replacen(from, to, 1)).expect(path);
    }

    fn mode(&self, path: &str) -> u32 {
        fs::metadata(self.0.path().join(path)).expect(path).permissions().mode() & 0o777
    }

    #[track_caller]
    fn output_of(&self, program: &str, args: &[&str]) -> String {
        let output = Command::new(program).args(args).current_dir(self.0.path()).output().expect(program);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}

fn put_plugin(folder: &Path, name: &str) {
    let mut zip = zip::ZipWriter::new(File::create(folder.join("install").join(name)).expect("a file"));
    zip.start_file("plugin-descriptor.properties", zip::write::SimpleFileOptions::default()).expect("an entry");
    zip.finish().expect("a zip");
}

#[test]
fn a_secured_platform_and_its_clients_keep_their_secrets_from_git_and_other_users() {
    let place = Workplace::new();
    place.download("kafka_2.13-4.4.0.tgz", "kafka_2.13-4.4.0");
    // The newest OpenSearch is there without its plugin, the next one not at all.
    place.download("opensearch-min-3.6.0-linux-x64.tar.gz", "opensearch-3.6.0");
    place.download("opensearch-min-2.19.1-linux-x64.tar.gz", "opensearch-2.19.1");
    put_plugin(place.0.path(), "opensearch-security-2.19.1.0.zip");
    let mut printed = place.succeeds(&["init", "--secure", "--hosts", "192.0.2.1,192.0.2.2,192.0.2.3"]);
    assert!(printed.contains("trying opensearch 2.19.1"), "{printed}");
    assert!(place.read("cluster.kdl").contains("plugin \"opensearch-security\" \"2.19.1.0\""));
    place.succeeds(&["fmt", "--check"]);

    let password = |name: &str| place.read(&format!("secrets/{name}")).trim().to_owned();
    printed += &place.succeeds(&["client", "opensearch"]);
    let login = format!("user = \"admin:{}\"", password("opensearch-admin"));
    assert!(place.read("clients/opensearch-admin/curl.conf").contains(&login));
    assert_eq!(place.read("clients/opensearch-admin/addresses"), "192.0.2.1:9200\n192.0.2.2:9200\n192.0.2.3:9200\n");
    assert_eq!(place.read("clients/opensearch-admin/ca.pem").trim(), place.read("ca.pem").trim());

    let listener = "listener \"mutual\" port=9095 protocol=\"ssl\" client-auth=\"required\"\nbroker-password";
    place.edit("cluster.kdl", "broker-password", listener);
    printed += &place.succeeds(&["client", "kafka", "--account", "admin", "--out", "app"]);
    assert!(place.read("app/client.properties").contains(&format!("password=\"{}\";", password("kafka-admin"))));
    // A second run replaces the files of the first.
    printed += &place.succeeds(&["client", "kafka", "--listener", "mutual", "--account", "reader", "--out", "app"]);
    assert!(!place.read("app/client.properties").contains("password"));
    place.output_of("openssl", &["verify", "-purpose", "sslclient", "-CAfile", "app/ca.pem", "app/client.pem"]);
    let subject =
        place.output_of("openssl", &["x509", "-noout", "-subject", "-nameopt", "rfc2253", "-in", "app/client.pem"]);
    assert!(subject.contains("CN=reader,OU=clients,"), "{subject}");
    place.refuses(&["client", "kafka", "--account", "admin", "--out", "."], &["files that es_cluster did not write"]);
    place.refuses(&["client", "kafca"], &["did you mean `kafka`?"]);

    let mut secrets = place.names("secrets");
    secrets.remove(".gitignore");
    let values: BTreeSet<String> = secrets.iter().map(|name| password(name)).collect();
    assert!(
        values.len() == secrets.len() && values.iter().all(|value| value.len() >= 32),
        "each has its own long value"
    );
    assert!(values.iter().all(|value| !printed.contains(value)) && !printed.contains("PRIVATE KEY"), "{printed}");
    let of_clients =
        ["app/client.properties", "app/client.pem", "clients/opensearch-admin/curl.conf"].map(str::to_owned);
    place.output_of("git", &["init", "-q"]);
    let for_git = place.output_of("git", &["ls-files", "--others", "--exclude-standard"]);
    for path in secrets.iter().map(|name| format!("secrets/{name}")).chain(of_clients) {
        assert_eq!((place.mode(&path), for_git.contains(&path)), (0o600, false), "{path}");
    }
    assert!(for_git.lines().any(|path| path == "ca.pem"), "{for_git}");
}

#[test]
fn sealed_secrets_are_in_no_file_in_clear_and_still_sign() {
    let place = Workplace::new();
    place.download("kafka_2.13-4.4.0.tgz", "kafka_2.13-4.4.0");
    fs::create_dir(place.0.path().join(".ssh")).expect("a folder");
    for (key, name) in [(".ssh/id_ed25519", "ann"), (".ssh/bob", "bob")] {
        place.output_of("ssh-keygen", &["-q", "-t", "ed25519", "-N", "", "-C", name, "-f", key]);
    }
    fs::remove_file(place.0.path().join(".ssh/bob")).expect("his private key");
    let init = ["init", "--secure", "--hosts", "192.0.2.1", "--with", "kafka", "--seal-for", ".ssh/bob.pub"];
    place.refuses(&init, &["you could not open secrets for bob"]);
    let printed = place.succeeds(&[&init[..], &["--seal-for", ".ssh/id_ed25519.pub"]].concat());
    assert!(printed.contains("cluster.secrets: the key of the CA and 2 passwords, sealed for ann, bob"), "{printed}");
    assert!(!place.names(".").contains("secrets"));
    place.succeeds(&["fmt", "--check"]);

    let old_ca = place.read("ca.pem");
    let replace_ca = ["secrets", "set", "ca-key", "--random"];
    let refuses_new_ca = |cause: &str| {
        let before = ["ca.pem", "cluster.secrets"].map(|file| place.read(file));
        place.refuses(&replace_ca, &[cause]);
        assert_eq!(["ca.pem", "cluster.secrets"].map(|file| place.read(file)), before);
    };
    std::os::unix::fs::symlink("ca.pem", place.0.path().join("link.pem")).expect("a link");
    let twin = "ca \"twin\" certificate=\"link.pem\" sign=\"./sign\"\nroles {";
    place.edit("cluster.kdl", "roles {", twin);
    refuses_new_ca("the CA `twin` has the same key or file");
    place.edit("cluster.kdl", twin, "roles {");
    fs::write(place.0.path().join("ca.pem"), old_ca.repeat(2)).expect("written");
    refuses_new_ca("has 2 certificates");
    fs::write(place.0.path().join("ca.pem"), &old_ca).expect("written");
    // The certificate for a client below shows that the new key belongs to the new file.
    assert!(place.succeeds(&replace_ca).contains("ca.pem: a new certificate of the CA `internal`"));
    assert_ne!(place.read("ca.pem"), old_ca);
    place.succeeds(&["secrets", "set", "kafka-admin", "--random"]);
    place.succeeds(&["fmt", "--check"]);
    place.succeeds(&["client", "kafka", "--out", "app"]);
    let password = place.succeeds(&["secrets", "show", "kafka-admin"]);
    assert!(place.read("app/client.properties").contains(&format!("password=\"{}\";", password.trim_end())));
    let listener = "listener \"mutual\" port=9095 protocol=\"ssl\" client-auth=\"required\"\nbroker-password";
    place.edit("cluster.kdl", "broker-password", listener);
    place.succeeds(&["client", "kafka", "--listener", "mutual", "--account", "reader", "--out", "app"]);
    place.output_of("openssl", &["verify", "-purpose", "sslclient", "-CAfile", "ca.pem", "app/client.pem"]);

    let set_ca_key = |source: &str| {
        let script = format!("{source} | HOME=. '{}' secrets set ca-key 2>&1; true", env!("CARGO_BIN_EXE_esplan"));
        place.output_of("sh", &["-c", &script])
    };
    let warnings = || place.esplan(&[]).stderr;
    assert!(set_ca_key("echo oops").contains("it holds no private key"));
    assert!(!warnings().contains("can't sign"));
    assert!(set_ca_key("openssl genpkey -algorithm ed25519").contains("can't sign with this key"));
    assert!(!warnings().contains("can't sign"));
    assert!(set_ca_key("openssl genpkey -algorithm ed25519 -aes256 -pass pass:unknown").contains("no `passphrase`"));
    let own_ca = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=own -keyout own.key -out ca.pem 2>&1";
    place.output_of("sh", &["-c", own_ca]);
    assert!(warnings().contains("the CA `internal` can't sign"), "{}", warnings());
    assert!(set_ca_key("cat own.key").contains("has a new value"));
    assert!(!warnings().contains("can't sign"));
}

#[test]
fn software_that_contains_the_plugin_keeps_its_newest_version() {
    let place = Workplace::new();
    let plugin = place.0.path().join("install/opensearch-3.6.0/plugins/opensearch-security");
    fs::create_dir_all(&plugin).expect("a folder");
    fs::write(plugin.join("plugin-descriptor.properties"), "").expect("a file");
    place.download("opensearch-3.6.0-linux-x64.tar.gz", "opensearch-3.6.0");
    place.succeeds(&["init", "--secure", "--sandbox", "--with", "opensearch"]);
    let text = place.read("cluster.kdl");
    assert!(text.contains("opensearch \"3.6.0\"") && !text.contains("plugin \""), "{text}");
}

#[test]
fn a_range_of_addresses_is_refused_before_a_file_is_written() {
    let init = ["init", "--hosts", "192.0.2.[1-3]", "--with", "kafka"];
    Workplace::new().refuses(&init, &["`192.0.2.[1-3]` is a range", "name each host once"]);
    Workplace::new().refuses(&["init", "--hosts", "[::1]"], &["`[::1]` is not the name or address of a host"]);
}

#[test]
fn a_platform_that_can_not_be_secured_leaves_no_file() {
    let place = Workplace::new();
    let init = |services| ["init", "--secure", "--sandbox", "--with", services];
    place.refuses(&init("kafka,memcached"), &["memcached can't be secured: its module has no TLS"]);
    // Each help names the same services, and none that the next try would refuse.
    for refused in ["prometheus", "alertmanager", "kafak"] {
        place.refuses(&init(refused), &["init --secure can use indexer, kafka, opensearch, redis, shipper, logs"]);
    }
    place.download("opensearch-min-3.6.0-linux-x64.tar.gz", "opensearch-3.6.0");
    place.refuses(&init("opensearch"), &["opensearch-security", "nothing was written"]);

    place.download("valkey-9.1.0-jammy-x86_64.tar.gz", "valkey");
    place.succeeds(&["modules", "copy", "redis"]);
    place.edit("modules/redis.kdl", "params {", "params {\nadmin-port type=\"port\" default=9122 doc=\"open\"");
    place.refuses(&init("redis"), &["the platform would have", "redis", "nothing was written"]);

    fs::write(place.0.path().join("ca.pem"), "of another platform").expect("a file");
    place.refuses(&init("kafka"), &["ca.pem exists already"]);
    assert_eq!(place.read("ca.pem"), "of another platform");
}

#[test]
fn the_flow_of_logs_gets_a_search_service_with_pipelines_and_says_how_to_get_the_collector() {
    let place = Workplace::new();
    place.download("kafka_2.13-4.4.0.tgz", "kafka_2.13-4.4.0");
    place.download("opensearch-min-3.6.0-linux-x64.tar.gz", "opensearch-3.6.0");
    put_plugin(place.0.path(), "opensearch-security-3.6.0.0.zip");
    let pipelines = place.0.path().join("install/opensearch-2.19.4/modules/ingest-common");
    fs::create_dir_all(&pipelines).expect("a folder");
    fs::write(pipelines.join("plugin-descriptor.properties"), "").expect("a file");
    place.download("opensearch-min-2.19.4-linux-x64.tar.gz", "opensearch-2.19.4");
    put_plugin(place.0.path(), "opensearch-security-2.19.4.0.zip");
    let init = ["init", "--secure", "--sandbox", "--with", "logs"];
    let help = "put otelcol-contrib_0.165.0_linux_amd64.tar.gz into the folder `install`";
    place.refuses(&init, &[help, "fixtures/collector/build", "nothing was written"]);
    assert!(!place.esplan(&init).stderr.contains("kafka 4.4.0"), "nothing else is fetched first");

    place.download("otelcol-contrib_0.165.0_linux_amd64.tar.gz", "otelcol-contrib");
    let printed = place.succeeds(&init);
    assert!(printed.contains("lacks modules/ingest-common; trying opensearch 2.19.4"), "{printed}");
    let text = place.read("cluster.kdl");
    assert!(text.contains("user \"es_cluster\" per-service=#true"), "{text}");
    fs::write(place.0.path().join("secrets/kafka-broker"), "short").expect("written");
    let did = place.esplan(&[]);
    assert_eq!((did.stdout + &did.stderr).matches("has fewer than 16 characters").count(), 1);
    assert!(["kafka", "opensearch", "indexer", "shipper"].iter().all(|role| text.contains(&format!("{role} on="))));
    place.succeeds(&["fmt", "--check"]);
}
