//! The platform's description for its hosts: the files that a plan is made from, without the values of secrets, and the
//! commit of their folder.

use super::claim::{rfc3339, user_at_machine};
use super::files::{DiskFiles, beside};
use super::flags::CommonFlags;
use super::{built_in, pinned_modules, sealed_file};
use crate::config::{self, Files};
use crate::desired::{Description, DescriptionOrigin, Platform};
use crate::host::Masker;
use crate::inventory::Inventory;
use crate::model::Digest;
use crate::plan::CommitOrder;
use crate::remote::RECOVERED_KEYS;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::SystemTime;

/// Largest file of a description, in bytes.
const LARGEST: u64 = 16 << 20;

/// Files by the path that they were read at.
pub(crate) type ReadFiles = BTreeMap<String, Vec<u8>>;

/// Files of this machine. It remembers what was read.
#[derive(Debug, Default)]
pub(crate) struct RecordedFiles(RefCell<ReadFiles>);

impl RecordedFiles {
    /// The files that were read.
    pub(crate) fn into_read(self) -> ReadFiles {
        self.0.into_inner()
    }
}

impl Files for RecordedFiles {
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String> {
        let bytes = DiskFiles.read(path, limit)?;
        if !path.starts_with(built_in::FOLDER) {
            self.0.borrow_mut().insert(path.to_owned(), bytes.clone());
        }
        Ok(bytes)
    }

    fn list(&self, folder: &str) -> Result<Vec<String>, String> {
        DiskFiles.list(folder)
    }
}

/// The description of a platform from the files that were read for it. `None` when the cluster's file itself holds the
/// value of a secret: hosts must not get that.
pub(crate) fn describe(common: &CommonFlags, platform: &Platform, read: ReadFiles) -> Option<Description> {
    let read = with_lock_and_pinned_modules(common, read);
    let folders = OperatorFolders::of(common, &read)?;
    let masker = Masker::of(&platform.secrets);
    let (mut files, mut left_out, mut meanings) = (BTreeMap::new(), Vec::new(), Vec::new());
    // A short value can occur in its base64 by chance.
    let sealed = plain(&sealed_file::path(&common.file));
    for (path, bytes) in read {
        if path != sealed && masker.occurs_in(&String::from_utf8_lossy(&bytes)) {
            left_out.push(folders.name(&path));
        } else {
            meanings.push((folders.place(&path), folders.meaning(&path, &bytes).to_string()));
            files.insert(folders.name(&path), bytes);
        }
    }
    meanings.sort();
    let meaning = meanings.iter().flat_map(|(place, meaning)| [place.as_bytes(), meaning.as_bytes()]);
    let meaning = Digest::of_parts(meaning);
    let origin = DescriptionOrigin {
        file: folders.name(&folders.file),
        modules: folders.own_modules.as_deref().map(|own| folders.name(own)),
        by: user_at_machine(),
        from: folder_of(&folders.file).to_string_lossy().into_owned(),
        commit: None,
    };
    let is_usable = files.contains_key(&origin.file);
    let mut description = Description::new(platform.cluster.clone(), meaning, origin, files, left_out);
    description.record.set_instances(platform.declared.values().map(|one| (&one.id, &one.service)));
    is_usable.then_some(description)
}

/// All files that a plan depends on, by absolute path.
fn with_lock_and_pinned_modules(common: &CommonFlags, read: ReadFiles) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files: BTreeMap<PathBuf, Vec<u8>> =
        read.into_iter().map(|(path, bytes)| (plain(Path::new(&path)), bytes)).collect();
    for path in [beside(&common.file, "cluster.lock")].into_iter().chain(pinned_modules::paths(&common.file)) {
        if let Ok(bytes) = DiskFiles.read(&path.to_string_lossy(), LARGEST) {
            files.insert(plain(&path), bytes);
        }
    }
    files
}

/// Where the operator has the files.
struct OperatorFolders {
    /// The cluster's file.
    file: PathBuf,
    /// The deepest folder that all files are below.
    root: PathBuf,
    /// The pinned modules.
    pinned: PathBuf,
    /// The folder of `--modules`, if a module in it is used.
    own_modules: Option<PathBuf>,
}

impl OperatorFolders {
    fn of(common: &CommonFlags, files: &BTreeMap<PathBuf, Vec<u8>>) -> Option<Self> {
        let (file, pinned) = (plain(&common.file), plain(&pinned_modules::folder(&common.file)));
        let own_modules = common.modules.as_deref().map(plain);
        let own_modules = own_modules.filter(|own| files.keys().any(|file| file.starts_with(own)));
        Some(Self { file, root: common_folder(files.keys())?, pinned, own_modules })
    }

    /// The path of a file in a recovered folder.
    fn name(&self, path: &Path) -> String {
        path.strip_prefix(&self.root).unwrap_or(path).to_string_lossy().into_owned()
    }

    /// What a file is for the platform: the same wherever an operator or a pipeline has its folder.
    fn place(&self, path: &Path) -> String {
        let inside = path.strip_prefix(folder_of(&self.file)).ok().map(Path::to_owned);
        let module = || {
            let inside = path.strip_prefix(self.own_modules.as_ref()?).ok()?;
            Some(Path::new("modules").join(inside))
        };
        let place = inside.or_else(module).unwrap_or_else(|| path.file_name().unwrap_or_default().into());
        place.to_string_lossy().into_owned()
    }

    /// Comments in pinned modules rarely change, and reading them all again would take longer than the plan.
    fn meaning(&self, path: &Path, bytes: &[u8]) -> Digest {
        if path.starts_with(&self.pinned) { Digest::of(bytes) } else { config::meaning(&self.name(path), bytes) }
    }
}

/// A warning about files that hosts don't get, so that they can't be recovered from there.
pub(crate) fn not_carried(description: Option<&Description>) -> Option<String> {
    let files = match description {
        None => "the cluster's file".to_owned(),
        Some(description) if description.record.left_out.is_empty() => return None,
        Some(description) => description.record.left_out.join(", "),
    };
    Some(format!(
        "the value of a secret stands in {files}: hosts don't carry it, and `esplan recover` can't bring it back"
    ))
}

/// Puts the description after the one that was applied last, and compares their commits.
pub(crate) fn follow_last_applied(platform: &mut Platform, inventory: &Inventory) -> CommitOrder {
    let Some(description) = platform.description.as_mut().map(Arc::make_mut) else { return CommitOrder::Unknown };
    let folder = PathBuf::from(&description.record.from);
    let record = &mut description.record;
    record.commit = commit(&folder);
    record.at = rfc3339(SystemTime::now());
    let Some(last) = inventory.last_applied() else { return CommitOrder::Unknown };
    description.follow(last);
    let commits = description.record.commit.as_ref().zip(last.commit.as_ref());
    let commits = commits.map(|(own, applied)| (own.trim_end_matches('+'), applied.trim_end_matches('+')));
    match commits {
        Some((own, applied)) if own != applied && is_commit(applied) => {
            if is_ancestor(&folder, own, applied) {
                CommitOrder::Older
            } else if is_ancestor(&folder, applied, own) {
                CommitOrder::Newer
            } else {
                CommitOrder::Unknown
            }
        }
        _ => CommitOrder::Unknown,
    }
}

/// Adds the public keys of the hosts, beside the cluster's file.
pub(crate) fn add_host_keys(platform: &mut Platform, keys: &str) {
    let Some(description) = platform.description.as_mut().map(Arc::make_mut).filter(|_| !keys.is_empty()) else {
        return;
    };
    let path = beside(Path::new(&description.record.file), RECOVERED_KEYS);
    description.add(&path.to_string_lossy(), keys.as_bytes().to_vec());
}

/// The absolute path, without `.` and `..`. Links stay: files are read by the names that the operator uses.
pub(super) fn plain(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).components() {
        match part {
            Component::ParentDir => _ = plain.pop(),
            Component::CurDir => {}
            part => plain.push(part),
        }
    }
    plain
}

fn folder_of(file: &Path) -> &Path {
    file.parent().unwrap_or(Path::new("/"))
}

/// The deepest folder that all of these files are below.
fn common_folder<'a>(files: impl Iterator<Item = &'a PathBuf>) -> Option<PathBuf> {
    let shared = |one: &Path, other: &Path| -> PathBuf {
        one.components().zip(other.components()).take_while(|(a, b)| a == b).map(|(part, _)| part).collect()
    };
    files.map(|file| folder_of(file).to_owned()).reduce(|one, other| shared(&one, &other))
}

/// The commit of a folder, with a `+` when tracked files were changed since; `None` without git.
fn commit(folder: &Path) -> Option<String> {
    if !folder.ancestors().any(|folder| folder.join(".git").exists()) {
        return None;
    }
    let args = ["describe", "--always", "--abbrev=40", "--exclude=*", "--dirty=+"];
    let output = git(folder, &args).output().ok().filter(|output| output.status.success())?;
    let text = String::from_utf8(output.stdout).ok()?;
    Some(text.trim().to_owned()).filter(|text| is_commit(text.trim_end_matches('+')))
}

/// Whether a text that a host has recorded can be given to git.
fn is_commit(text: &str) -> bool {
    (40..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn is_ancestor(folder: &Path, older: &str, newer: &str) -> bool {
    let status = git(folder, &["merge-base", "--is-ancestor", older, newer]).status();
    status.is_ok_and(|status| status.success())
}

fn git(folder: &Path, args: &[&str]) -> Command {
    let mut git = Command::new("git");
    git.arg("--no-optional-locks").arg("-C").arg(folder).args(args);
    git.stdin(Stdio::null()).stderr(Stdio::null());
    git
}

#[cfg(test)]
mod tests {
    use super::OperatorFolders;
    use std::path::{Path, PathBuf};

    #[test]
    fn the_place_of_a_file_does_not_depend_on_the_folder_of_the_checkout() {
        for checkout in ["/home/ops/logs", "/builds/17/logs"] {
            let folders = OperatorFolders {
                file: Path::new(checkout).join("cluster.kdl"),
                root: PathBuf::from("/"),
                pinned: Path::new(checkout).join("cluster.modules"),
                own_modules: Some("/srv/modules".into()),
            };
            let place = |path: &str| folders.place(&Path::new(checkout).join(path));
            assert_eq!(place("rules/a.yaml"), "rules/a.yaml");
            assert_eq!(place("/srv/modules/store/log.conf"), "modules/store/log.conf");
            assert_eq!(place("/etc/hosts.kdl"), "hosts.kdl");
        }
    }
}
