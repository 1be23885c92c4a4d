//! Every shipped module renders, and renders the same files as before (`fixtures/rendered/`). After an intended change run
//! `INSTA_UPDATE=always cargo test --test it modules::`, and read the difference.

use es_cluster::cases::made_up_lock;
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::{Files, KnownModules, ModuleSearchPath};
use es_cluster::desired::{DesiredFile, DesiredJob, FilePlace, Instance, Platform, expand};
use es_cluster::diag::{Diagnostics, Sources};
use es_cluster::expr;
use es_cluster::model::{Digest, Module, Secret};
use indexmap::IndexMap;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;
use std::sync::{Arc, LazyLock, Mutex};

/// One role of each module. Where a template decides something, the parameters differ from the defaults.
pub(crate) const CLUSTER: &str = r#"
cluster "golden" { prefix "/opt/golden"; user "golden"; supervisor "supervisord"; }
versions {
    supervisord "4.3.0"
    jdk "11.0.13"
    zookeeper "3.4.13"
    kafka "2.1.1"
    elasticsearch "6.7.0" { plugin "minhash" "6.7.0"; }
    opensearch "2.19.4"
    opensearch-dashboards "2.19.4"
    kibana "6.7.0" { plugin "elastalert-kibana-plugin" "1.0.4-6.7.0"; }
    redis "6.2.14"
    nginx "1.22.1"
    libevent "2.1.12"
    memcached "1.6.18"
    curator "5.6.0"
    filebeat "6.7.0"
    metricbeat "6.7.0"
    heartbeat "6.7.0"
    packetbeat "6.7.0"
    elastalert "2.2.3"
    elastalert-server "3.0.0-beta.0"
    sdc "3.7.2"
}
hosts { "node[1-3]" address="10.0.0.[1-3]" { label disk="ssd"; }; }
roles {
    zookeeper on="node[1-3]" { heap "64m"; jvm-options "-Dx=1" "-Dy=2"; }
    kafka on="node[1-3]" { num-partitions 6; heap "160m"; inter-broker-protocol-version "1.1"; config { log.cleaner.threads 2; }; }
    elasticsearch "master" on="node[1-3]" { node-roles "master"; http-port 9210; transport-port 9310; heap "160m"; }
    elasticsearch "hot" on="label:disk=ssd" {
        node-roles "data" "ingest"; attr box_type="hot"; heap "256m"; jvm-options "-Dx=1"
        config { indices.query.bool.max_clause_count 4096; }
        on "node3" { heap "512m"; }
    }
    opensearch on="node[1-3]" { http-port 9220; transport-port 9320; attr box_type="hot"; heap "256m"; jvm-options "-Dx=1"; }
    kibana on="node1"
    opensearch-dashboards on="node2"
    nginx on="node3" { worker-processes 4; }
    memcached on="node[2-3]" { memory "128m"; idle "1m"; }
    elastalert on="node2" { rules "fixtures/effects/rules/"; }
    elastalert-server on="node1" { rules "fixtures/effects/rules/"; index "alerts"; }
    sdc on="node3" { pipelines "fixtures/effects/pipelines/"; heap "512m"; }
    curator on="node1" { delete-after 30; warm-after 2; merge-after 3; shard-size "30g"; close-after 14; keep-open "logs-2026.01.01"; snapshot-after 1; schedule "delete" at="02:17" timezone="Europe/Berlin"; }
    filebeat on="node[1-3]" {
        paths "/var/log/a.log" "/srv/*/log/*.log"; logs app="/var/log/it's \"app\".log"; multiline "^[0-9]{4}-"
        exclude-lines "^DBG"; fields env="test"; tags "a" "b"; modules "nginx"
        config { queue.mem.events 2048; }
    }
    metricbeat on="node1" { output "elasticsearch"; }
    heartbeat on="node2" { watch "elasticsearch" "kibana" "kafka" "zookeeper"; urls "http://10.0.0.9/x?a=b&c"; hosts "10.0.0.9:22"; }
    packetbeat on="node3" { protocols http="80 8080" dns=53; output "elasticsearch"; index "net"; template #false; }
    cleaner on="node[1-3]" { max-size "10g"; reopen app="USR2"; schedule "clean" every="6h"; }
    redis on="node2" { max-memory "64m"; config { tcp-backlog 128; }; }
}
"#;

/// The modules for metrics. [`CLUSTER`] lacks them, to show that they change nothing unasked; their cases render them.
pub(crate) const FOR_METRICS: [&str; 8] = [
    "prometheus",
    "alertmanager",
    "node-exporter",
    "instance-exporter",
    "jmx-exporter",
    "search-exporter",
    "redis-exporter",
    "nginx-exporter",
];

/// The modules of the flow. They need newer services than [`CLUSTER`] has; their cases render them.
pub(crate) const FOR_FLOW: [&str; 4] = ["shipper", "indexer", "pulse", "otelcol"];

/// The shipped modules with the cluster file of a test.
pub(crate) struct Golden<'a>(pub(crate) &'a str);

impl Files for Golden<'_> {
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String> {
        match path {
            "golden.kdl" => Ok(self.0.as_bytes().to_vec()),
            "golden.pem" => Ok(b"a certificate\n".to_vec()),
            _ => DiskFiles.read(path, limit),
        }
    }

    fn list(&self, folder: &str) -> Result<Vec<String>, String> {
        DiskFiles.list(folder)
    }
}

pub(crate) fn modules() -> String {
    format!("{}/modules", env!("CARGO_MANIFEST_DIR"))
}

/// The shipped modules, read once for all tests.
pub(crate) static SHIPPED: LazyLock<KnownModules> = LazyLock::new(|| KnownModules::read(&DiskFiles, &modules()));

/// The shipped modules by name.
pub(crate) fn shipped_modules() -> Vec<Arc<Module>> {
    let (folders, _) = ModuleSearchPath::from(&modules()).modules(&DiskFiles);
    folders.keys().map(|name| SHIPPED.module(&DiskFiles, name).expect(name).module).collect()
}

pub(crate) fn shown(found: Diagnostics, sources: &Sources) -> String {
    let mut text = String::new();
    for diag in found.into_reports(sources) {
        _ = writeln!(text, "{:?}", miette::Report::new(diag));
    }
    text
}

/// A secret that is known. Its mark takes long to compute, so each is made once.
fn secret(name: &str) -> Secret {
    static MADE: Mutex<BTreeMap<String, Secret>> = Mutex::new(BTreeMap::new());
    let mut made = MADE.lock().expect("no test failed here");
    made.entry(name.to_owned()).or_insert_with(|| Secret::new("golden", name, "the value")).clone()
}

/// Expands a cluster file as if everything in it were locked and every secret known.
pub(crate) fn platform_of(files: &dyn Files, path: &str) -> Platform {
    expanded(files, path).unwrap_or_else(|mistakes| panic!("{mistakes}"))
}

/// The same, or the mistakes as an operator sees them.
pub(crate) fn expanded(files: &dyn Files, path: &str) -> Result<Platform, String> {
    expanded_with(&SHIPPED, files, path)
}

/// The same with other modules.
pub(crate) fn expanded_with(modules: &KnownModules, files: &dyn Files, path: &str) -> Result<Platform, String> {
    let (loaded, found, sources) = modules.load(files, path);
    let Some(loaded) = loaded else { return Err(shown(found, &sources)) };
    let lock = made_up_lock(&loaded.cluster);
    let known = |name: &String| (name.clone(), secret(name));
    let secrets: IndexMap<String, Secret> = loaded.cluster.secrets.keys().map(known).collect();
    let (platform, found) = expand(&loaded, &lock, Digest::of(b""), &secrets);
    platform.ok_or_else(|| shown(found, &sources))
}

/// The Data Collector needs an older Java than the other services.
#[test]
fn a_role_may_have_a_java_of_its_own() {
    let said = |own: &str| {
        let file = tempfile::NamedTempFile::with_suffix(".kdl").expect("a file");
        let roles = format!("roles {{ sdc on=\"node1\" {{ {own} }}; zookeeper on=\"node1\"; }}");
        let versions = "versions { supervisord \"4.3.0\"; jdk \"11.0.13\"; sdc \"3.7.2\"; zookeeper \"3.4.13\"; }";
        let head = "cluster \"own\" { user \"somebody\"; supervisor \"supervisord\"; }";
        std::fs::write(file.path(), format!("{head}\n{versions}\nhosts {{ node1 address=\"10.0.0.1\"; }}\n{roles}\n"))
            .expect("written");
        let path = file.path().to_str().expect("a path");
        let ran = assert_cmd::Command::cargo_bin("esplan").expect("esplan").args(["validate", "-f", path]).output();
        let ran = ran.expect("it runs");
        (ran.status.code(), String::from_utf8_lossy(&ran.stderr).into_owned())
    };
    let (code, warned) = said("");
    assert!(code == Some(0) && warned.contains("`sdc` 3.7.2 with `jdk` 11.0.13"), "{warned}");
    let (code, silent) = said("version jdk=\"8.0.202\"");
    assert!(code == Some(0) && !silent.contains("jdk"), "{silent}");
    let (code, refused) = said("version jdk=\"7.0.80\"");
    assert!(code == Some(1) && refused.contains("`sdc` 3.7.2 with `jdk` 7.0.80 does not work"), "{refused}");
}

pub(crate) fn text(instance: &Instance) -> String {
    let mut text = String::new();
    _ = writeln!(
        text,
        "tier {:?}, votes {}, memory {}, ports {:?}",
        instance.tier, instance.votes, instance.memory, instance.ports
    );
    for file in instance.files.iter() {
        let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = &file.place;
        _ = write!(text, "\n=== {path} {:o} {:?}\n{}", file.mode, file.on_change, file.content);
        if !file.content.ends_with('\n') {
            text.push_str("\n(no line end)\n");
        }
    }
    text
}

/// Compares with a file below `fixtures/rendered/`.
fn golden(name: &str, text: &str) {
    let mut settings = insta::Settings::clone_current();
    settings.set_snapshot_path("../../fixtures/rendered");
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    settings.bind(|| insta::assert_snapshot!(name.to_owned(), text));
}

#[test]
fn every_module_renders_the_same_files() {
    let platform = platform_of(&Golden(CLUSTER), "golden.kdl");
    for name in [
        "zookeeper@node1",
        "kafka@node2",
        "elasticsearch-master@node1",
        "elasticsearch-hot@node3",
        "kibana@node1",
        "opensearch-dashboards@node2",
        "nginx@node3",
        "memcached@node2",
        "filebeat@node1",
        "metricbeat@node1",
        "heartbeat@node2",
        "packetbeat@node3",
        "elastalert@node2",
        "elastalert-server@node1",
        "sdc@node3",
        "redis@node2",
    ] {
        let instance = platform.declared.values().find(|one| one.id.to_string() == name).expect(name);
        golden(name, &text(instance));
    }
    // Its programs are plain Python.
    let is_data = |file: &&DesiredFile| Path::new(file.path()).extension().is_some_and(|kind| kind == "json");
    let scheduler = platform.declared.values().find(|one| one.id.role.as_str() == "scheduler").expect("a schedule");
    let files = scheduler.files.iter().filter(is_data).map(|file| format!("=== {}\n{}", file.path(), file.content));
    golden("scheduler@node1", &files.collect::<String>());
    let (mut jobs, mut shown) = (String::new(), BTreeSet::new());
    for job in &platform.jobs {
        _ = writeln!(jobs, "=== {job} {:?} {:?}\n{:?}\n{:?}", job.within, job.needs, job.command, job.dry_run);
        for file in job.files.iter() {
            let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = &file.place;
            // Several jobs may have the same program.
            let content = if shown.insert(file.sha256) { &*file.content } else { "(as above)" };
            _ = writeln!(jobs, "--- {path}\n{content}");
        }
    }
    golden("jobs", &jobs);
    let host = platform.hosts.values().next().expect("a host");
    let supervisor = host.supervisor.supervisord().expect("one of ours");
    let how = format!("{:?}\n{:?}\n{}\n{}\n", supervisor.command, supervisor.env, supervisor.socket, supervisor.config);
    golden("supervisor@node1", &how);
    let with_software =
        platform.hosts.values().flat_map(|host| host.software.values()).map(|one| one.module.to_string());
    let with_process = platform.declared.values().map(|one| one.module.name.to_string());
    // A service's own jobs belong to one of its roles.
    let is_declared = |job: &&DesiredJob| platform.declared.keys().any(|id| id.role == job.role);
    let with_jobs = platform.jobs.iter().filter(|job| !is_declared(job)).map(|job| job.role.to_string());
    let used: BTreeSet<String> = with_software.chain(with_process).chain(with_jobs).collect();
    let known = DiskFiles.list(&modules()).expect("modules");
    let known: BTreeSet<String> =
        known.iter().filter_map(|name| name.strip_suffix(".kdl")).map(str::to_owned).collect();
    // systemd belongs to the host, and is no software of es_cluster.
    let has_role = |name: &str| name != "systemd" && !FOR_METRICS.contains(&name) && !FOR_FLOW.contains(&name);
    let known: BTreeSet<String> = known.into_iter().filter(|name| has_role(name)).collect();
    assert_eq!(used, known, "a module without a role in this test");
}

#[test]
fn systemd_supervises_the_same_processes() {
    let file = CLUSTER.replace(r#"supervisor "supervisord""#, r#"supervisor "systemd""#);
    let (before, after) = (platform_of(&Golden(CLUSTER), "golden.kdl"), platform_of(&Golden(&file), "golden.kdl"));
    for (id, instance) in &after.declared {
        let old = &before.declared[id];
        assert_ne!(old.content_generation, instance.content_generation, "{id} has another supervisor entry");
        let text = |one: &Instance, path: &str| {
            one.files
                .iter()
                .find(|file| file.place == FilePlace::Generation(path.to_owned()))
                .map(|file| file.content.clone())
        };
        assert_eq!(text(old, "launch"), text(instance, "launch"), "{id} is launched by the same script");
        assert_eq!(text(instance, "supervisor.conf"), None);
        assert!(text(old, "systemd.service").is_none() && text(instance, "systemd.service").is_some());
    }
    let unit = |name: &str| {
        let one = after.declared.values().find(|one| one.id.to_string() == name).expect(name);
        let file = one.files.iter().find(|file| file.place == FilePlace::Generation("systemd.service".to_owned()));
        format!("=== /etc/systemd/system/{}\n{}", one.unit, file.expect("a unit").content)
    };
    let host = after.hosts.values().next().expect("a host");
    let boot = host.boot.as_ref().expect("it boots by itself");
    let script = boot.script.lines().take(9).collect::<Vec<_>>().join("\n");
    let both =
        format!("=== bin/boot (its head)\n{script}\n=== /etc/systemd/system/{}\n{}", host.boot_unit(), boot.unit);
    golden("systemd", &[unit("elasticsearch-master@node1"), unit("redis@node2"), both].join("\n"));
    assert!(
        before.hosts.values().all(|host| host.boot.is_none()),
        "a supervisor of ours is started at boot when asked"
    );
    let file = CLUSTER.replace(r#"supervisor "supervisord""#, r#"supervisor "supervisord" boot=#true"#);
    let boot = platform_of(&Golden(&file), "golden.kdl").hosts.values().next().and_then(|host| host.boot.clone());
    let boot = boot.expect("it boots by itself");
    let script = boot.script.lines().take(14).collect::<Vec<_>>().join("\n");
    golden("boot", &format!("{script}\n…\n\n=== unit\n{}", boot.unit));
}

#[test]
fn the_cluster_file_of_this_repository_expands() {
    let path = format!("{}/cluster.kdl", env!("CARGO_MANIFEST_DIR"));
    let platform = platform_of(&DiskFiles, &path);
    assert_eq!(platform.declared.len(), 13);
    for host in platform.hosts.values() {
        let own = host.supervisor.supervisord().expect("one of ours");
        assert!(own.config.contains(&format!("file={}\n", own.socket)), "{}", own.config);
        assert!(own.config.contains(&format!("pidfile={}\n", own.pidfile)));
        assert!(own.config.contains(&format!("files={}/conf/*/current/supervisor.conf\n", host.prefix)));
    }
}

#[test]
fn every_expression_of_a_gate_finds_its_context() {
    // On an empty answer a gate says `not yet`. With a name that no context has it would say so for ever.
    let answer = serde_json::json!({"status": 0, "text": "", "body": {}, "kv": {}, "answers": []});
    let platform = platform_of(&Golden(CLUSTER), "golden.kdl");
    for instance in platform.declared.values() {
        let module = &instance.module;
        let gates =
            [&module.ready, &module.healthy, &module.converged].into_iter().flatten().flat_map(|gate| &gate.probes);
        let probes = gates.chain(module.safe_to_stop.iter().map(|rule| &rule.probe)).chain(&module.rolling.last);
        let context = instance.context.with(&answer);
        for until in probes.filter_map(|probe| probe.until.as_ref()) {
            if let Err(error) = context.eval(&until.0.value) {
                assert_ne!(error.kind, expr::ExprErrorKind::Syntax, "{}: {error}: {}", instance.id, until.0.value);
            }
        }
    }
}
