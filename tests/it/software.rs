//! What `esplan lock` records of software, and what follows from it: processors, parts, and Java inside an archive.

use crate::cli::{self, Did};
use crate::pinned_modules::esplan;
use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use tempfile::TempDir;

const STORE: &str = r#"
module "store" {
    requires "runtime" bundled="runtime"
    params { port type="port" default=7001 doc="its port"; }
    artifact {
        file "store-{{ version }}-{{ processor }}.tar" { processor-map x86_64="x64" aarch64="arm64"; }
        file "store-for-tests.tar" unofficial="a build for tests"
        part "runtime"
        part "modules/search" gives="searches"
    }
    warn "shown" if="true" says="runtime={{ runtime.home }} contains={{ contains | join(',') }}"
    process { command "{{ runtime.home }}/bin/run"; }
}"#;

const RUNTIME: &str = r#"module "runtime" { tested "21"; artifact { file "runtime-{{ version }}.tar"; } }"#;

const CLUSTER: &str = r#"
cluster "software-test" { supervisor "systemd"; }
versions { store "1.0"; }
hosts { node1 address="127.0.73.1" transport="local"; }
roles { store on="node1"; }
"#;

struct Controller(TempDir);

impl Controller {
    fn new(cluster: &str) -> Self {
        let controller = Self(cli::folder(cluster));
        controller.write("modules/store.kdl", STORE);
        controller.write("modules/runtime.kdl", RUNTIME);
        controller
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.0.path().join(path);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        fs::write(path, text).expect("written");
    }

    /// Puts an archive with these files into `install/`. Each file holds the archive's name.
    fn download(&self, archive: &str, files: &[&str]) {
        for file in files {
            self.write(&format!("{archive}.files/{file}"), archive);
        }
        self.write("install/.keep", "");
        let mut tar = Command::new("tar");
        tar.args(["-cf", &format!("install/{archive}"), "-C", &format!("{archive}.files")]).args(files);
        assert!(tar.current_dir(self.0.path()).status().expect("tar").success());
    }

    #[track_caller]
    fn esplan(&self, args: &[&str]) -> Did {
        let did = esplan(self.0.path(), args);
        assert_eq!(did.code, 0, "{did:?}");
        did
    }

    fn lock_text(&self) -> String {
        fs::read_to_string(self.0.path().join("cluster.lock")).expect("a lock")
    }

    /// The first line of each entry of the lock, without the word `artifact`.
    fn entries(&self) -> Vec<String> {
        let text = self.lock_text();
        text.lines()
            .filter_map(|line| Some(line.strip_prefix("artifact ")?.replace(['"', '{'], "").trim().to_owned()))
            .collect()
    }

    /// The inputs, steps and warnings of the plan. It is refused on a machine without systemd.
    fn plan(&self) -> String {
        let did = esplan(self.0.path(), &["--format", "json"]);
        let plan: serde_json::Value = serde_json::from_str(&did.stdout).unwrap_or_else(|_| panic!("{did:?}"));
        format!("{} {} {}", plan["inputs"], plan["steps"], plan["warnings"])
    }
}

#[test]
fn the_runtime_in_an_archive_is_used_unless_the_file_declares_one() {
    let controller = Controller::new(CLUSTER);
    controller.download("store-1.0-x64.tar", &["runtime/bin/run", "modules/search/jar"]);
    let locked = controller.esplan(&["lock"]);
    assert!(!locked.stderr.contains("warning"), "{locked:?}");
    assert_eq!(controller.entries(), ["store version=1.0 source=file store-1.0-x64.tar"]);
    assert!(controller.plan().contains("/runtime contains=modules/search,runtime"));

    controller.write("cluster.kdl", &CLUSTER.replace("store \"1.0\";", "store \"1.0\"; runtime \"21\";"));
    controller.download("runtime-21.tar", &["bin/run"]);
    controller.esplan(&["lock"]);
    assert!(controller.plan().contains("runtime=/var/tmp/es_cluster/software-test/node1/software/runtime-21-"));
}

#[test]
fn incomplete_software_is_reported_until_the_whole_release_is_locked() {
    let controller = Controller::new(CLUSTER);
    controller.download("store-for-tests.tar", &["modules/search-client/jar"]);
    controller.download("runtime-21.tar", &["bin/run"]);
    let message = "store 1.0 is a build for tests; it lacks searches";
    let reports = |args: &[&str]| {
        let did = esplan(controller.0.path(), args);
        let text = format!("{}{}", did.stdout, did.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
        text.contains(message) && text.contains("esplan lock --refresh store")
    };
    let commands: [&[&str]; 4] = [&["lock"], &[], &["status"], &["status", "--format", "json"]];
    assert_eq!(commands.map(reports), [true; 4]);
    assert_eq!(controller.entries().len(), 2, "the archive has no runtime, so one is locked");

    controller.download("store-1.0-x64.tar", &["runtime/bin/run", "modules/search/jar"]);
    controller.write("install/store-1.0-x64.tar.asc", "a signature");
    let kept = controller.esplan(&["lock"]);
    assert!(kept.stderr.contains("nothing uses store-1.0-x64.tar in "), "{kept:?}");
    controller.esplan(&["lock", "--refresh", "store"]);
    assert_eq!(controller.entries(), ["store version=1.0 source=file store-1.0-x64.tar"]);
    assert_eq!(commands.map(reports), [false; 4]);
}

#[test]
fn a_refresh_that_finds_nothing_keeps_the_lock() {
    let controller = Controller::new(CLUSTER);
    controller.download("store-for-tests.tar", &["bin/store"]);
    controller.download("runtime-21.tar", &["bin/run"]);
    controller.esplan(&["lock"]);
    let before = controller.lock_text();
    fs::remove_dir_all(controller.0.path().join("install")).expect("removed");
    for (module, says) in [("store", "no source delivers store 1.0"), ("stor", "name one of: runtime, store")] {
        let did = esplan(controller.0.path(), &["lock", "--refresh", module]);
        assert!(did.code == 1 && did.stderr.contains(says), "{did:?}");
        assert_eq!(controller.lock_text(), before);
    }
}

#[test]
fn each_processor_gets_its_own_software_and_shares_what_is_the_same() {
    let mixed = "hosts { node2 address=\"127.0.73.2\" transport=\"local\" processor=\"arm64\"; }";
    let controller = Controller::new(&(CLUSTER.replace("on=\"node1\"", "on=\"node[1-2]\"") + mixed));
    controller.download("store-1.0-x64.tar", &["modules/search/jar"]);
    controller.download("store-1.0-arm64.tar", &["modules/search/jar"]);
    controller.download("runtime-21.tar", &["bin/run"]);
    controller.esplan(&["lock"]);
    let entries = [
        "runtime version=21 source=file runtime-21.tar",
        "store version=1.0 source=file store-1.0-x64.tar",
        "store version=1.0 processor=aarch64 source=file store-1.0-arm64.tar",
    ];
    assert_eq!(controller.entries(), entries);

    let text = controller.plan();
    let folders = |name: &str| {
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !".-".contains(c));
        words.filter(|word| word.len() == name.len() + 12 && word.starts_with(name)).collect::<BTreeSet<_>>().len()
    };
    assert_eq!((folders("store-1.0-"), folders("runtime-21-")), (2, 1), "{text}");
}

#[test]
fn a_lock_of_format_1_stays_as_it_is_while_its_modules_do() {
    let controller = Controller::new(CLUSTER);
    controller.write(
        "modules/store.kdl",
        r#"module "store" { artifact { file "store.tar"; }; process { command "/bin/run"; } }"#,
    );
    controller.download("store.tar", &["bin/store"]);
    controller.esplan(&["lock"]);
    let format_1 = controller.lock_text().replace("format=2", "format=1").replace("    contents\n", "");
    assert_ne!(format_1, controller.lock_text());
    controller.write("cluster.lock", &format_1);
    let plan = controller.plan();

    // As on a new machine.
    fs::remove_dir_all(controller.0.path().join(".cache")).expect("the cache is removed");
    controller.esplan(&["lock"]);
    assert_eq!((controller.lock_text(), controller.plan()), (format_1, plan));
}
