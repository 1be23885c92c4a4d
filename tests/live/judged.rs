//! Files as packages, installers and playbooks write them (`fixtures/judged`) are imported and rendered again. The vendors'
//! own classes read both files: each setting has the same value in them, or a TODO. No service starts.

use crate::by_hand::ByHand;
use crate::lab::{Lab, tried_cases};
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::KnownModules;
use es_cluster::desired::{FilePlace, without_refusals};
use es_cluster::lock::made_up_lock;
use es_cluster::model::{Digest, Secret};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Only for `esplan lock`, which fetches the jars.
const SOFTWARE: &str = r#"
cluster "{cluster}" { supervisor "systemd"; }
versions { kafka "4.4.0"; opensearch "2.19.4"; zookeeper "3.4.13"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    zookeeper on="node1"
    kafka "old" on="node1" service="old" { version "2.1.1"; }
    kafka "middle" on="node2" service="middle" { version "3.9.2"; }
    kafka "new" on="node3" service="new"
    opensearch on="node1"
}
"#;

/// Settings that an import may change, with a TODO. It must carry all others over.
const MAY_CHANGE: &[&str] = &[
    // Where an instance is.
    "advertised.listeners",
    "controller.quorum.bootstrap.servers",
    "discovery.seed_hosts",
    "discovery.seed_providers",
    "discovery.type",
    "listeners",
    "network.bind_host",
    "network.host",
    "network.publish_host",
    "path.logs",
    "zookeeper.connect",
    // What es_cluster needs for a rollout.
    "controlled.shutdown.enable",
    // What it can't declare.
    "sasl.enabled.mechanisms",
    "sasl.mechanism.inter.broker.protocol",
];

/// Single files in which another setting gets a TODO.
const MAY_CHANGE_IN: &[(&str, &str)] = &[
    ("combined-no-folder", "log.dirs"),
    ("combined-one-folder", "min.insync.replicas"),
    // From Kafka 4.0 on a controller gets the minimum of its brokers, and those of `broker-plain` have a lower one.
    ("controller-tuned", "min.insync.replicas"),
    ("zookeeper-minimum-without-default", "min.insync.replicas"),
    ("zookeeper-manager", "node.id"),
    ("node-archive", "path.data"),
    ("node-variables", "cluster.name"),
    ("node-variables", "node.attr.rack"),
    ("node-variables", "path.repo"),
    ("worker-coordinating", "path.data"),
];

/// A cluster only reads these at its first start, for which es_cluster puts them on the command line.
const OF_FIRST_START: &str = "cluster.initial_cluster_manager_nodes";

/// One file of `fixtures/judged`. The first word of its name says which hosts have it, and which other roles exist.
struct Sample {
    path: PathBuf,
    /// The name of its folder: `kafka-3.9.2`.
    software: String,
    name: String,
}

/// A list of hosts in a hand-made folder, and its file below `conf/`.
struct HostList {
    list: &'static str,
    /// The hosts are PREFIX-01 to PREFIX-03.
    prefix: &'static str,
    file: &'static str,
}

const BROKERS: HostList = HostList { list: "kafka", prefix: "kafka", file: "kafka/server.properties" };
const CONTROLLERS: HostList =
    HostList { list: "kafka_controller", prefix: "ctl", file: "kafka/controller/server.properties" };
const ZOOKEEPERS: HostList = HostList { list: "zookeeper", prefix: "zk", file: "" };
const NODES: HostList = HostList { list: "opensearch", prefix: "os", file: "opensearch/opensearch.yml" };
const MANAGERS: HostList =
    HostList { list: "opensearch_cluster_manager", prefix: "mgr", file: "opensearch/manager/opensearch.yml" };

impl Sample {
    fn all() -> Vec<Self> {
        let entries = |folder: &Path| {
            let paths = fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
            paths.collect::<BTreeSet<PathBuf>>()
        };
        let folders = entries(&fixtures()).into_iter().filter(|path| path.is_dir());
        let text = |name: Option<&std::ffi::OsStr>| name.expect("a name").to_string_lossy().into_owned();
        let sample = |path: PathBuf| Self {
            software: text(path.parent().and_then(Path::file_name)),
            name: text(path.file_stem()),
            path,
        };
        folders.flat_map(|folder| entries(&folder)).map(sample).collect()
    }

    /// Its own hosts, and those of the role that it needs, with the file of that role.
    fn lists(&self) -> (HostList, Option<(HostList, &'static str)>) {
        match self.name.split('-').next() {
            Some("zookeeper") => (BROKERS, Some((ZOOKEEPERS, ""))),
            Some("combined") => (BROKERS, None),
            Some("broker") => (BROKERS, Some((CONTROLLERS, "controller-plain.properties"))),
            Some("controller") => (CONTROLLERS, Some((BROKERS, "broker-plain.properties"))),
            Some("node") => (NODES, None),
            Some("manager") => (MANAGERS, Some((NODES, "worker-hot.yml"))),
            Some("worker") => (NODES, Some((MANAGERS, "manager-dedicated.yml"))),
            _ => panic!("the name of {} tells no role", self.path.display()),
        }
    }

    fn archives(&self) -> Vec<String> {
        match self.software.split_once('-').expect("a version") {
            ("kafka", "2.1.1") => vec!["kafka_2.11-2.1.1.tgz".to_owned(), "zookeeper-3.4.13.tar.gz".to_owned()],
            ("kafka", version) => vec![format!("kafka_2.13-{version}.tgz")],
            _ => vec![format!("{}-linux-x64.tar.gz", self.software)],
        }
    }

    /// Writes the folder that `esplan import` reads.
    fn write_folder(&self, folder: &Path) {
        let (own, other) = self.lists();
        let other = other.map(|(list, file)| (list, self.path.with_file_name(file)));
        for (list, original) in [(own, self.path.clone())].into_iter().chain(other) {
            let hosts = format!("{0}-01\n{0}-02\n{0}-03\n", list.prefix);
            write(&folder.join(format!("conf/{}.list", list.list)), hosts.as_bytes());
            if !list.file.is_empty() {
                write(&folder.join("conf").join(list.file), &fs::read(original).expect("a sample"));
            }
        }
        for archive in self.archives() {
            write(&folder.join("install").join(archive), b"");
        }
    }
}

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/judged")
}

fn write(path: &Path, bytes: &[u8]) {
    fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
    fs::write(path, bytes).expect("a file");
}

/// A sample after its import.
struct Trial {
    sample: Sample,
    imported: String,
    original: PathBuf,
    rendered: PathBuf,
}

impl Trial {
    fn of(sample: Sample, lab: &Lab, modules: &KnownModules) -> Self {
        let folder = lab.controller.join(format!("{}-{}", sample.software, sample.name));
        sample.write_folder(&folder.join("old"));
        let in_folder = |name: &str| folder.join(name).display().to_string();
        let cluster_file = in_folder("cluster.kdl");
        lab.esplan(&["import", &in_folder("old"), "--out", &cluster_file]).expect(0);
        let imported = fs::read_to_string(&cluster_file).expect("the imported file");
        let validated = lab.esplan(&["validate", "--file", &cluster_file]);
        assert_eq!(validated.code, 0, "{}\n{imported}", validated.text());
        // Only the operator has the CAs and the passwords of a secured service.
        let is_secured = imported.contains(" protocol=");
        let has_left_out_role = imported.contains("Then remove the `/-`");
        // The vendor's examples are for one machine, and three brokers can't all be at `localhost`.
        let is_for_one_machine = imported.contains("several instances advertise localhost:");
        assert!(is_secured || is_for_one_machine || !has_left_out_role, "{}:\n{imported}", sample.path.display());
        let with_all_roles = imported.replace("/- kafka ", "kafka ").replace("/- secret ", "secret ");
        fs::write(&cluster_file, with_all_roles).expect("written");

        let (own, _) = sample.lists();
        let name = own.file.rsplit('/').next().expect("a name");
        let (original, rendered) = (folder.join("original").join(name), folder.join("rendered").join(name));
        write(&original, &fs::read(&sample.path).expect("a sample"));
        let text = rendered_file(modules, &cluster_file, &format!("{}-01", own.prefix), name);
        write(&rendered, text.unwrap_or_else(|| panic!("{name} is not rendered:\n{imported}")).as_bytes());
        Self { sample, imported, original, rendered }
    }

    fn has_todo(&self, keys: &str) -> bool {
        let path = self.sample.lists().0.file;
        let mut todos = self.imported.lines().filter(|line| line.contains("// TODO ") && line.contains(path));
        todos.any(|todo| keys.split(' ').any(|key| todo.contains(&format!(": {key} "))))
    }

    fn may_change(&self, keys: &str) -> bool {
        let key = keys.split(' ').next().expect("a key");
        // Secrets and the files of certificates are never copied.
        let is_credential = ["password", "jaas.config", "_filepath"].iter().any(|ending| key.ends_with(ending));
        is_credential || MAY_CHANGE.contains(&key) || MAY_CHANGE_IN.contains(&(self.sample.name.as_str(), key))
    }
}

fn rendered_file(modules: &KnownModules, cluster_file: &str, host: &str, name: &str) -> Option<String> {
    let loaded = modules.load(&DiskFiles, cluster_file).0?;
    let unknown = |name: &String| (name.clone(), Secret::unknown(Digest::of(name.as_bytes())));
    let secrets = loaded.cluster.secrets.keys().map(unknown).collect();
    let instances = without_refusals(&loaded, &made_up_lock(&loaded.cluster), &secrets);
    let instance = instances.iter().find(|instance| instance.id.host.as_str() == host)?;
    let file = instance.files.iter().find(|file| file.place == FilePlace::Generation(name.to_owned()))?;
    Some(file.content.to_string())
}

/// The value of a setting, as the vendor's classes read it.
#[derive(Debug, Clone, Default)]
struct JudgedValue {
    is_set: bool,
    text: String,
}

/// The settings of each file, by their keys. One Java machine reads all files.
fn judge(trials: &[Trial], software: &Path) -> BTreeMap<PathBuf, BTreeMap<String, JudgedValue>> {
    let mut input = String::new();
    for Trial { sample, original, rendered, .. } in trials {
        let jars =
            software.join(&sample.software).join(if sample.software.starts_with("kafka") { "libs" } else { "lib" });
        for file in [original, rendered] {
            _ = writeln!(input, "{}\t{}", jars.display(), file.display());
        }
    }
    let list = software.join("files.tsv");
    fs::write(&list, input).expect("written");
    let mut java = Command::new("java");
    java.args(["-Xmx256m", "-XX:TieredStopAtLevel=1"]).arg(fixtures().join("Judge.java")).env("HOSTNAME", "os-01");
    let output = java.stdin(fs::File::open(list).expect("the list")).output().expect("java");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let mut files: BTreeMap<PathBuf, BTreeMap<String, JudgedValue>> = BTreeMap::new();
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        let [file, keys, origin, text] = line.split('\t').collect::<Vec<_>>()[..] else { continue };
        let value = JudgedValue { is_set: origin == "set", text: text.to_owned() };
        files.entry(file.into()).or_default().insert(keys.to_owned(), value);
    }
    files
}

/// Whether two values mean the same. A seed without a port has the default one.
fn is_same(keys: &str, old: &JudgedValue, new: &JudgedValue) -> bool {
    let without_port = |value: &JudgedValue| value.text.replace(":9300", "").replace(":9301", "").replace(":9310", "");
    // A default that differs follows from another setting, which is compared itself.
    (!old.is_set && !new.is_set)
        || old.text == new.text
        || keys.starts_with(OF_FIRST_START)
        || (keys.starts_with("discovery.seed_hosts") && without_port(old) == without_port(new))
}

#[test]
fn an_imported_file_keeps_its_effective_settings_or_has_a_todo_for_them() {
    let lab = Lab::new("judged", SOFTWARE).with_usual_modules();
    lab.esplan(&["lock"]).expect(0);
    let samples = Sample::all();
    let count = |product: &str| samples.iter().filter(|sample| sample.software.starts_with(product)).count();
    assert_eq!((count("kafka"), count("opensearch")), (30, 20));
    let software: BTreeSet<&str> = samples.iter().map(|sample| sample.software.as_str()).collect();
    let unpacked = ByHand::new(&lab, &software.into_iter().collect::<Vec<_>>());
    let modules = KnownModules::read(&DiskFiles, &format!("{}/modules", env!("CARGO_MANIFEST_DIR")));
    let trials: Vec<Trial> = tried_cases(samples).map(|sample| Trial::of(sample, &lab, &modules)).collect();
    let files = judge(&trials, &unpacked.folder);

    let (mut same, mut with_todo, mut faults) = (0, BTreeMap::<&str, usize>::new(), Vec::new());
    for trial in &trials {
        let (before, after) = (&files[&trial.original], &files[&trial.rendered]);
        let name = format!("{}/{}", trial.sample.software, trial.sample.name);
        if let Some(why) = before.get("!").or(after.get("!")) {
            faults.push(format!("{name}: the vendor refuses a file: {}", why.text));
            continue;
        }
        for keys in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
            let [old, new] = [before, after].map(|values| values.get(keys).cloned().unwrap_or_default());
            let change = format!("{name}: {keys}: {:?} becomes {:?}", old.text, new.text);
            match (is_same(keys, &old, &new), trial.has_todo(keys), trial.may_change(keys)) {
                (true, ..) => same += 1,
                (false, true, true) => *with_todo.entry(keys.split(' ').next().expect("a key")).or_default() += 1,
                (false, true, false) => faults.push(format!("{change}, but it could be carried over")),
                (false, false, _) => faults.push(format!("{change} without a TODO")),
            }
        }
    }
    println!("{} files: {same} settings are the same; these have a TODO: {with_todo:#?}", trials.len());
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}
