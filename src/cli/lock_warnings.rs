//! What `esplan lock` warns of: incomplete software, and files of the operator that it has not used.

use crate::artifact::{ArtifactModules, EXPORTED_LOCK};
use crate::desired::{IncompleteSoftware, with_parts_of_plugins};
use crate::inventory::printable;
use crate::lock::Lock;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// Endings of the files that vendors publish beside an archive.
const CHECKSUMS_AND_SIGNATURES: [&str; 6] = [".sha1", ".sha256", ".sha256.txt", ".sha512", ".asc", ".sig"];
/// Most files that a warning names.
const MOST_NAMED: usize = 10;
/// Longest name of a file in a warning, in characters.
const LONGEST_NAME: usize = 200;

/// The warnings, each as lines of text.
pub(super) fn warnings(lock: &Lock, modules: &ArtifactModules, vendor_folders: &[PathBuf]) -> Vec<String> {
    let software = lock.artifacts.iter().filter(|(key, _)| key.plugin.is_none());
    let incomplete: BTreeSet<IncompleteSoftware> = software
        .filter_map(|(key, locked)| {
            let module = modules.get(&key.module)?;
            let of_module = lock.artifacts.iter().filter(|(other, _)| other.module == key.module);
            let bundles: Vec<_> = of_module.filter_map(|(_, other)| other.bundle.clone()).collect();
            IncompleteSoftware::of(module, &key.version, &with_parts_of_plugins(module, locked, &bundles))
        })
        .collect();
    let incomplete = incomplete.iter().map(|software| warning(&software.message, &software.help));
    incomplete.chain(vendor_folders.iter().filter_map(|folder| unused_files(lock, folder))).collect()
}

fn warning(message: &str, help: &str) -> String {
    format!("warning: {message}\n  help: {help}\n")
}

fn unused_files(lock: &Lock, folder: &Path) -> Option<String> {
    let locked: BTreeSet<&str> =
        lock.artifacts.values().flat_map(|locked| &locked.files).map(|file| file.name.as_str()).collect();
    let is_unused = |name: &String| {
        let is_companion =
            name == EXPORTED_LOCK || CHECKSUMS_AND_SIGNATURES.iter().any(|ending| name.ends_with(ending));
        !name.starts_with('.') && !is_companion && !locked.contains(name.as_str())
    };
    let files = fs::read_dir(folder).ok()?.flatten().filter(|entry| entry.path().is_file());
    let unused: BTreeSet<String> =
        files.map(|entry| entry.file_name().to_string_lossy().into_owned()).filter(is_unused).collect();
    let mut names: Vec<String> = unused.iter().take(MOST_NAMED).map(|name| printable(name, LONGEST_NAME)).collect();
    if unused.len() > MOST_NAMED {
        names.push(format!("and {} more", unused.len() - MOST_NAMED));
    }
    let help = "compare the name with the declared version, the hosts' `processor` and `esplan explain MODULE`. Software \
                that is locked already stays until `esplan lock --refresh MODULE`";
    (!names.is_empty()).then(|| warning(&format!("nothing uses {} in {}", names.join(", "), folder.display()), help))
}
