//! Platforms and observations for tests that plan; the tests of `fixtures/scenarios`.

mod plan_is_as_expected;

use crate::bad::Texts;
use es_cluster::config;
use es_cluster::desired::{self, DesiredFile, FilePlace, Platform};
use es_cluster::diag::Sources;
use es_cluster::inventory::{
    FileObservation, HostObservation, InstanceObservation, Inventory, Observation, ProcessObservation, Running,
    ServiceObservation, SoftwareObservation, SupervisorObservation, Verdict,
};
use es_cluster::lock::{Lock, LockKey, Locked};
use es_cluster::model::{Bundle, Digest, HostName};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

pub(crate) fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/scenarios")
}

/// The platform that a text of `cluster.kdl` declares, with an artifact locked for every version in it.
pub(crate) fn platform_of(texts: &Texts, cluster: &str) -> Platform {
    let mut texts = texts.clone();
    texts.0.insert("cluster.kdl".to_owned(), cluster.as_bytes().to_vec());
    let mut sources = Sources::new();
    let (loaded, mut found) = config::load(&texts, "cluster.kdl", "modules", &mut sources);
    let expanded = loaded.and_then(|loaded| {
        let mut lock = Lock::default();
        let versions = loaded.cluster.versions.iter().map(|(module, spec)| (module, &spec.version.value));
        let own = loaded.cluster.roles.iter().flat_map(|role| &role.versions);
        for (module, version) in versions.chain(own.map(|(module, version)| (module, &version.value))) {
            let key = LockKey { module: module.clone(), plugin: None, version: version.clone() };
            let name = format!("{module}-{version}");
            let bundle = Digest::of(name.as_bytes());
            let part = Bundle { bundle, name: name.clone(), size: 40 << 20, into: String::new() };
            let locked = Locked { source: name, files: vec![], bundle: Some(part), system: None };
            lock.artifacts.insert(key, locked);
        }
        let (platform, more) = desired::expand(&loaded, &lock, Digest::of(b"lock"), &indexmap::IndexMap::new());
        found.extend(more);
        platform
    });
    let reports: Vec<String> = found.iter().map(|diag| format!("{} {}", diag.code, diag.message)).collect();
    assert!(reports.is_empty(), "the scenario's file is wrong: {reports:#?}");
    expanded.expect("a scenario expands")
}

/// Hosts with nothing on them.
pub(crate) fn nothing(platform: &Platform) -> Inventory {
    let empty = |name: &HostName| {
        let (boot_id, memory) = (format!("boot of {name}"), 16 << 30);
        let host =
            HostObservation { ssh_client: true, boot_id, memory, user_exists: true, ..HostObservation::default() };
        (name.clone(), Observation::Seen(host))
    };
    Inventory { hosts: platform.hosts.keys().map(empty).collect(), ..Inventory::default() }
}

/// Every instance as declared, running, ready and healthy.
pub(crate) fn converged(platform: &Platform) -> Inventory {
    let mut inventory = nothing(platform);
    for (name, seen) in &mut inventory.hosts {
        let (Observation::Seen(host), wanted) = (seen, &platform.hosts[name]) else { continue };
        host.prepared = true;
        let config = wanted.supervisor.supervisord().map(|own| Digest::of(own.config.as_bytes()));
        let own = wanted.supervisor.supervisord();
        let version = own.map(|own| own.version.to_string());
        let pid = own.map(|_| 100);
        host.supervisor = SupervisorObservation { pid, config, running_config: config, version };
        host.software = wanted.software.keys().map(|folder| (folder.clone(), SoftwareObservation::Intact)).collect();
        host.artifacts = wanted.software.values().flat_map(|one| &one.parts).map(Bundle::file_name).collect();
        let here = platform.declared.values().filter(|one| one.id.host == *name);
        for (number, one) in here.enumerate() {
            let file = |file: &DesiredFile| {
                let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = &file.place;
                let content = Some(file.content.to_string()).filter(|_| !file.secret);
                (path.clone(), FileObservation { sha256: file.sha256, mode: file.mode, content })
            };
            let process = ProcessObservation::Running(Running {
                pid: 200 + u32::try_from(number).expect("small"),
                start_time: 1000,
                uptime: 93_784,
                restart_generation: one.restart_generation,
                supervised: Some(wanted.supervisor.kind()),
                reload_owed: false,
                stranger: false,
            });
            let written = |file: &DesiredFile| match &file.place {
                FilePlace::Generation(path) => Some((path.clone(), file.sha256)),
                FilePlace::Absolute(_) => None,
            };
            let observed = InstanceObservation {
                on_trial: false,
                applied: one.files.iter().filter_map(written).collect(),
                current: Some(one.content_generation),
                generations: vec![one.content_generation],
                current_restart: Some(one.restart_generation),
                files: one.files.iter().map(file).collect(),
                extracts: std::collections::BTreeMap::new(),
                process,
                adoption: None,
                about: None,
                parts: std::collections::BTreeMap::new(),
                moving: false,
                older: Vec::new(),
                drained: false,
                held: None,
                previous: None,
                has_data: true,
                found: BTreeSet::new(),
                software: one.software.to_vec(),
            };
            host.instances.insert(one.id.role.to_string(), observed);
        }
    }
    for service in platform.services.values() {
        let holds = Verdict { holds: true, unknown: false, says: "yes".to_owned() };
        let ready = service.instances.iter().map(|id| (id.clone(), holds.clone())).collect();
        let settings = service.module.settled.iter().map(|rule| (rule.setting.clone(), Ok(Value::Null))).collect();
        let observed = ServiceObservation { ready, healthy: Some(holds), settings, ..ServiceObservation::default() };
        inventory.services.insert(service.name.clone(), observed);
    }
    inventory
}

/// Replaces each digest of so many digits by the number of its first appearance. So a golden file stays the same when a file
/// changes that every generation has, such as the launcher.
pub(crate) fn numbered(json: &str, digits: usize) -> String {
    let (mut result, mut known): (String, Vec<String>) = (String::new(), Vec::new());
    let mut run = String::new();
    for c in json.chars().chain(['\n']) {
        if c.is_ascii_digit() || ('a'..='f').contains(&c) {
            run.push(c);
            continue;
        }
        if run.len() == digits {
            let number = known.iter().position(|digest| *digest == run).unwrap_or_else(|| {
                known.push(run.clone());
                known.len() - 1
            });
            let number = format!("<{}>", number + 1);
            // A digest of 12 digits stands in a column of the text: it keeps its width.
            _ = write!(result, "{number:<0$}", if digits == 12 { digits } else { 0 });
        } else {
            result.push_str(&run);
        }
        run.clear();
        result.push(c);
    }
    result.pop();
    result
}
