//! Forty files as people write them (`fixtures/written`) are imported and rendered again. Their settings stay the same,
//! apart from those that es_cluster declares itself.

use super::field::{imported, instances, rendered};
use crate::modules::shipped_modules;
use es_cluster::config::{duration, size};
use es_cluster::model::FileFormat;
use es_cluster::settings::changes;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// Settings that the module computes from other declarations, or writes in another unit under another name.
const DECLARED: [&str; 3] = ["listeners", "zookeeper.connect", "log.retention.hours"];

/// Whether two values mean the same. Sizes, durations and numbers may have other units.
fn same(one: &str, other: &str) -> bool {
    let number = |text: &str| text.parse::<f64>().ok().map(f64::to_bits);
    one == other
        || (number(one).is_some() && number(one) == number(other))
        || (size(one).is_some() && size(one) == size(other))
        || (duration(one).is_some() && duration(one) == duration(other))
}

/// Settings of the original that are absent from the rendered file, or have another value there.
fn lost(format: FileFormat, original: &str, rendered: &str) -> Vec<String> {
    // A nested name and a name with dots are the same.
    let mut values: BTreeMap<String, (Vec<String>, Vec<String>)> = BTreeMap::new();
    for change in changes(format, original, rendered).expect("both can be read") {
        let (from, to) = values.entry(change.name).or_default();
        from.extend(change.from);
        to.extend(change.to);
    }
    let differs = |(_, (from, to)): &(&String, &(Vec<String>, Vec<String>))| {
        !from.is_empty() && (from.len() != to.len() || !from.iter().zip(to).all(|(from, to)| same(from, to)))
    };
    values.iter().filter(differs).map(|(name, (from, to))| format!("{name} {from:?} {to:?}")).collect()
}

#[test]
fn the_settings_of_an_imported_file_are_rendered_again() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/written");
    let mut services: BTreeMap<String, Vec<(String, String)>> = BTreeMap::new();
    for service in fs::read_dir(&folder).expect("services").flatten() {
        let mut files: Vec<_> =
            fs::read_dir(service.path()).expect("files").flatten().map(|file| file.path()).collect();
        files.sort();
        let read = |path: &std::path::PathBuf| (path.display().to_string(), fs::read_to_string(path).expect("text"));
        services.insert(service.file_name().to_string_lossy().into_owned(), files.iter().map(read).collect());
    }
    assert_eq!(services.values().map(Vec::len).sum::<usize>(), 40);
    let lists = ["kafka", "zookeeper", "redis", "kibana", "filebeat", "metricbeat", "heartbeat", "packetbeat"];
    let lists: Vec<(&str, &str)> =
        lists.into_iter().chain(["elasticsearch_hot"]).map(|name| (name, "node1\nnode2\nnode3\n")).collect();
    let modules = shipped_modules();
    let mut wrong = Vec::new();
    // One file of each service at a time, so that each service finds the others.
    for round in 0..services.values().map(Vec::len).max().unwrap_or(0) {
        let mut configs: Vec<(String, &str)> = Vec::new();
        let mut checked = Vec::new();
        for (service, files) in &services {
            let Some((path, text)) = files.get(round) else { continue };
            let module = modules.iter().find(|module| module.name.as_str() == service).expect("a module");
            let free = module.free_config.as_ref().expect("a file");
            configs.push((format!("{service}/{}", free.file), text));
            checked.push((service, path, text, free));
        }
        let configs: Vec<(&str, &[u8])> = configs.iter().map(|(path, text)| (path.as_str(), text.as_bytes())).collect();
        let imported = imported(&lists, &configs);
        let ours: Vec<&str> = imported.text.lines().filter(|line| line.contains("sets these itself")).collect();
        let todos: Vec<&str> = imported.text.lines().filter(|line| line.contains("// TODO ")).collect();
        // A file may be that of nodes which can't be elected: their role is a comment then.
        let instances = instances(&imported.text.replace("/- elasticsearch ", "elasticsearch "));
        for (service, path, text, free) in checked {
            let instance = instances.iter().find(|instance| instance.module.name.as_str() == service);
            let instance = instance.unwrap_or_else(|| panic!("{service} is not there:\n{}", imported.text));
            // Parsers of YAML 1.1 read these words as truth values.
            let truths =
                [(": yes\n", ": true\n"), (": On\n", ": true\n"), (": no\n", ": false\n"), (": off\n", ": false\n")];
            let original = truths.iter().fold(text.clone(), |text, (from, to)| text.replace(from, to));
            for one in lost(free.format, &original, &rendered(instance, &free.file)) {
                let name = one.split(' ').next().unwrap_or_default();
                let is_ours = ours.iter().any(|line| line.split([' ', ',']).any(|word| word == name));
                // Some services get their data folder on the command line, and a slash at its end means nothing.
                let is_data = instance.disks.data.iter().any(|folder| one.contains(&format!("[\"{folder}")));
                let is_of_one_host =
                    |todo: &&str| todo.contains(&format!(": {name} ")) && todo.contains("in `on \"HOST\"");
                let stays_on_a_host = todos.iter().any(is_of_one_host);
                if !is_ours
                    && !stays_on_a_host
                    && !is_data
                    && !DECLARED.contains(&name)
                    && !one.starts_with("the order")
                {
                    wrong.push(format!("{path}: {one}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
