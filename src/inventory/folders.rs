//! The folders that es_cluster makes on a host, and the temporary files in them.

use crate::desired::{DesiredHost, FilePlace, Instance};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Folders of ours below every prefix, relative to it; `.` is the prefix itself.
const OURS: [&str; 10] = [".", "bin", "conf", "data", "install", "log", "log/history", "run", "run/undo", "software"];

/// Every needed folder, parents first, with the instance that it is for; `None` for ours. Paths below the prefix are
/// relative to it.
pub fn folders<'a>(host: &DesiredHost, instances: &'a [Arc<Instance>]) -> BTreeMap<String, Option<&'a Instance>> {
    let mut folders: BTreeMap<_, _> = OURS.iter().map(|path| ((*path).to_owned(), None)).collect();
    let own = host.supervisor.supervisord().map(|own| below(host, &own.config_path));
    if let Some((folder, _)) = own.as_ref().and_then(|path| path.rsplit_once('/')) {
        folders.insert(folder.to_owned(), None);
    }
    for instance in instances {
        folders.insert(below(host, &instance.conf_dir), None);
        for path in folders_of(host, instance) {
            folders.entry(path).or_insert(Some(instance.as_ref()));
        }
    }
    folders
}

/// The folders that belong to the user of an instance, parents first.
pub fn folders_of(host: &DesiredHost, instance: &Instance) -> BTreeSet<String> {
    let named = instance.context.get("dirs");
    let named = named.iter().filter_map(|dirs| dirs.as_object()).flatten();
    let others = named.filter_map(|(name, path)| (name != "conf").then(|| path.as_str())?);
    let usual = [instance.data_dir.as_str(), instance.log_dir.as_str()];
    usual.into_iter().chain(instance.disks.all()).chain(others).map(|path| below(host, path)).collect()
}

/// The instance that runs scheduled jobs. They run under the host's lock, so its user may open that.
pub fn scheduler(instances: &[Arc<Instance>]) -> Option<&Instance> {
    instances.iter().map(Arc::as_ref).find(|instance| instance.module.scheduled_jobs().is_some())
}

/// The path relative to the prefix; a path outside the prefix stays absolute.
pub fn below(host: &DesiredHost, path: &str) -> String {
    let rest = path.strip_prefix(host.prefix.trim_end_matches('/')).and_then(|rest| rest.strip_prefix('/'));
    rest.unwrap_or(path).trim_end_matches('/').to_owned()
}

/// Whether a path can only be one of our temporary files, so that we may remove it. In folders of services only the
/// paths in `aside` are ours.
pub fn is_debris(path: &str, aside: &[String]) -> bool {
    let parts: Vec<&str> = path.split('/').collect();
    let ours = matches!(
        parts.as_slice(),
        [_] | ["bin" | "conf" | "install" | "run" | "software", _]
            | ["conf", _, _]
            | ["log", "history", _]
            | ["run", "undo", _]
    );
    let named = parts.last().is_some_and(|name| name.starts_with(".tmp-"));
    let plain = parts.iter().all(|part| !matches!(*part, "" | "." | "..") && !part.chars().any(char::is_control));
    // A temporary file in a folder outside the prefix has an absolute path, which is only in `aside`.
    named && ((plain && ours) || aside.iter().any(|known| known == path))
}

/// The temporary names of an instance's placed files, relative to the prefix.
pub fn temporary_names(host: &DesiredHost, instance: &Instance) -> Vec<String> {
    let placed = instance.files.iter().filter_map(|file| match &file.place {
        FilePlace::Absolute(path) => Some(below(host, path)),
        FilePlace::Generation(_) => None,
    });
    let aside = |path: String| {
        let (folder, name) = path.rsplit_once('/').unwrap_or((".", path.as_str()));
        format!("{folder}/.tmp-{name}")
    };
    placed.map(aside).collect()
}

#[cfg(test)]
mod tests {
    use super::is_debris;

    #[test]
    fn only_temporary_files_of_es_cluster_may_be_removed() {
        let aside = ["data/a/.tmp-id".to_owned()];
        for path in
            [".tmp-x", "install/.tmp-b", "conf/a/.tmp-0", "run/undo/.tmp-u", "log/history/.tmp-h", "data/a/.tmp-id"]
        {
            assert!(is_debris(path, &aside), "{path}");
        }
        let bad = [
            "data/a",
            "data/a/.tmp-x",
            "data/.tmp-x",
            "conf/../.tmp-x",
            "/.tmp-x",
            "../.tmp-x",
            "conf//.tmp-x",
            "conf/a/b/.tmp-x",
            "log/a/.tmp-x",
            "conf/.tmp-x/..",
            "",
            ".tmp-x/data",
            "run/.tmp-a\n",
        ];
        for path in bad {
            assert!(!is_debris(path, &aside), "{path}");
        }
    }
}
