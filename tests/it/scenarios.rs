//! Platforms and observations for tests that plan; the tests of `fixtures/scenarios`.

mod plan_is_as_expected;

use crate::bad::Texts;
use es_cluster::cases;
pub(crate) use es_cluster::cases::empty_hosts as nothing;
use es_cluster::config::{KnownModules, Loaded};
use es_cluster::desired::{self, Platform};
use es_cluster::diag::Diagnostics;
use es_cluster::inventory::{Inventory, Observation};
use es_cluster::lock::{Lock, LockKey, Locked};
use es_cluster::model::{Bundle, Digest};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

pub(crate) fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/scenarios")
}

/// Loads `cluster.kdl`. Tests with the same files in `modules/` share the modules that were read.
fn load(texts: &Texts) -> (Option<Loaded>, Diagnostics) {
    static KNOWN: Mutex<BTreeMap<Digest, Arc<Mutex<KnownModules>>>> = Mutex::new(BTreeMap::new());
    let files = texts.0.iter().filter(|(path, _)| path.starts_with("modules/"));
    let digest = Digest::of_parts(files.flat_map(|(path, bytes)| [path.as_bytes(), bytes]));
    let none_yet = || Arc::new(Mutex::new(KnownModules::new("modules")));
    let known = Arc::clone(KNOWN.lock().expect("no test failed here").entry(digest).or_insert_with(none_yet));
    let (loaded, found, _) = known.lock().expect("no test failed here").load_and_keep(texts, "cluster.kdl");
    (loaded, found)
}

/// The platform that a text of `cluster.kdl` declares, with an artifact locked for every version in it.
pub(crate) fn platform_of(texts: &Texts, cluster: &str) -> Platform {
    let mut texts = texts.clone();
    texts.0.insert("cluster.kdl".to_owned(), cluster.as_bytes().to_vec());
    let (loaded, mut found) = load(&texts);
    let expanded = loaded.and_then(|loaded| {
        let mut lock = Lock::default();
        let versions = loaded.cluster.versions.iter().map(|(module, spec)| (module, &spec.version.value));
        let own = loaded.cluster.roles.iter().flat_map(|role| &role.versions);
        for (module, version) in versions.chain(own.map(|(module, version)| (module, &version.value))) {
            let key = LockKey::new(module.clone(), None, version.clone());
            let name = format!("{module}-{version}");
            let bundle = Digest::of(name.as_bytes());
            let part = Bundle { bundle, name: name.clone(), size: 40 << 20, into: String::new() };
            let locked = Locked { source: name, files: vec![], bundle: Some(part), ..Locked::default() };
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

/// Every instance as declared, running, ready and healthy. No setting of a service is set, and generations have no
/// `about.json` unless a test adds it.
pub(crate) fn converged(platform: &Platform) -> Inventory {
    let mut inventory = cases::converged(platform);
    for host in inventory.hosts.values_mut() {
        let Observation::Seen(host) = host else { continue };
        host.instances.values_mut().for_each(|instance| instance.about = None);
    }
    for (name, observed) in &mut inventory.services {
        let settled = platform.services[name].module.settled.iter();
        observed.settings = settled.map(|rule| (rule.setting.clone(), Ok(Value::Null))).collect();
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
