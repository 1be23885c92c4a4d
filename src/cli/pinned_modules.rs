//! `cluster.modules`: the texts of the modules in use. `esplan lock` pins them, and they are committed with
//! `cluster.lock`. So operators with different releases plan the same, and an update of the tool changes nothing.

use super::error::CliError;
use super::files::beside;
use crate::config::ModuleFile;
use crate::model::Digest;
use rustix::fs::{CWD, RenameFlags, renameat_with};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The folder beside the cluster's file.
const FOLDER: &str = "cluster.modules";

/// The file with the digests of all others, as `sha256sum` reads it.
const SUMS: &str = "SHA256SUMS";

/// Largest file of digests, in bytes.
const MOST_BYTES: u64 = 1 << 20;

/// The folder beside a file.
pub(crate) fn folder(file: &Path) -> PathBuf {
    beside(file, FOLDER)
}

/// All files of the folder; none without pinned modules.
pub(crate) fn paths(file: &Path) -> Vec<PathBuf> {
    let folder = folder(file);
    let inside = files_below(&folder).unwrap_or_default();
    let sums = (!inside.is_empty()).then(|| SUMS.to_owned());
    inside.into_iter().chain(sums).map(|path| folder.join(path)).collect()
}

/// The folder, if modules are pinned. Every file must have its digest: a plan depends on them.
pub(crate) fn checked(file: &Path) -> Result<Option<PathBuf>, CliError> {
    let folder = folder(file);
    if !folder.is_dir() {
        return Ok(None);
    }
    let damaged = |what: String| {
        CliError::with_help(
            format!("{}: {what}", folder.display()),
            "restore the folder from version control, or pin the modules of this release: \
             esplan lock --update-modules. Modules of your own belong into the folder `modules`",
        )
    };
    let sums = read_sums(&folder).map_err(damaged)?;
    let found = files_below(&folder).map_err(|cause| damaged(cause.to_string()))?;
    if let Some(path) = found.iter().find(|path| !sums.contains_key(*path)) {
        return Err(damaged(format!("{path} was not written by `esplan lock`")));
    }
    for (path, sha256) in &sums {
        match fs::read(folder.join(path)) {
            Ok(bytes) if Digest::of(&bytes) == *sha256 => {}
            Ok(_) => return Err(damaged(format!("{path} was changed after `esplan lock` had written it"))),
            Err(cause) => return Err(damaged(format!("{path}: {cause}"))),
        }
    }
    Ok(Some(folder))
}

/// The digest of each pinned file, by its path.
fn read_sums(folder: &Path) -> Result<BTreeMap<String, Digest>, String> {
    let path = folder.join(SUMS);
    let shown = |cause: std::io::Error| format!("{SUMS}: {cause}");
    if fs::metadata(&path).map_err(shown)?.len() > MOST_BYTES {
        return Err(format!("{SUMS} is too large"));
    }
    let text = fs::read_to_string(&path).map_err(shown)?;
    let lines = text.lines().filter(|line| !line.starts_with('#') && !line.is_empty());
    let entry = |line: &str| {
        let (digest, path) = line.split_once("  ")?;
        let inside = !path.split('/').any(|part| matches!(part, "" | "." | ".."));
        inside.then_some((path.to_owned(), Digest::parse(digest).ok()?))
    };
    lines.map(|line| entry(line).ok_or_else(|| format!("{SUMS} has a line that is no digest with a path"))).collect()
}

/// The paths of all files below the folder but [`SUMS`].
fn files_below(folder: &Path) -> std::io::Result<BTreeSet<String>> {
    let mut found = BTreeSet::new();
    let mut folders = vec![String::new()];
    while let Some(inside) = folders.pop() {
        for entry in fs::read_dir(folder.join(&inside))? {
            let entry = entry?;
            let path = format!("{inside}{}", entry.file_name().to_string_lossy());
            if entry.file_type()?.is_dir() {
                folders.push(path + "/");
            } else if path != SUMS {
                found.insert(path);
            }
        }
    }
    Ok(found)
}

/// Pins these files, all or none. Returns whether anything changed.
pub(crate) fn write(file: &Path, files: &[ModuleFile]) -> Result<bool, CliError> {
    let folder = folder(file);
    let sums: BTreeMap<String, Digest> =
        files.iter().map(|file| (file.path.clone(), Digest::of(&file.bytes))).collect();
    if read_sums(&folder).unwrap_or_default() == sums && (sums.is_empty() || checked(file).is_ok()) {
        return Ok(false);
    }
    replace(&folder, files, &sums).map_err(|cause| CliError::new(format!("{}: {cause}", folder.display())))?;
    Ok(true)
}

fn replace(folder: &Path, files: &[ModuleFile], sums: &BTreeMap<String, Digest>) -> std::io::Result<()> {
    if files.is_empty() {
        return match fs::remove_dir_all(folder) {
            Err(cause) if cause.kind() != ErrorKind::NotFound => Err(cause),
            _ => Ok(()),
        };
    }
    let parent = folder.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let aside = tempfile::Builder::new().prefix(".cluster.modules-").tempdir_in(parent)?;
    let new = aside.path().join(FOLDER);
    for file in files {
        let path = new.join(&file.path);
        fs::create_dir_all(path.parent().unwrap_or(&new))?;
        fs::write(&path, &file.bytes)?;
    }
    fs::write(new.join(SUMS), sums_text(sums))?;
    if !folder.exists() {
        return fs::rename(&new, folder);
    }
    // In one step, so that an interrupted command leaves the old texts or the new ones.
    if renameat_with(CWD, &new, CWD, folder, RenameFlags::EXCHANGE).is_err() {
        // Some network file systems can't exchange folders.
        fs::rename(folder, aside.path().join("old"))?;
        fs::rename(&new, folder)?;
    }
    Ok(())
}

fn sums_text(sums: &BTreeMap<String, Digest>) -> String {
    let mut text = format!(
        "# Modules of es_cluster {}, pinned by `esplan lock`. Commit this folder; copy a module into `modules` to change it.\n",
        env!("CARGO_PKG_VERSION")
    );
    for (path, digest) in sums {
        let _ = writeln!(text, "{digest}  {path}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::{checked, paths, write};
    use crate::config::ModuleFile;
    use crate::model::ModuleName;

    /// Modules share fragments, which have folders of their own with templates.
    #[test]
    fn files_in_any_folder_are_pinned() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("cluster.kdl");
        let pinned = ["store.kdl", "store/store.yml", "fragments/shared.kdl", "fragments/shared/log.xml"].map(|path| {
            ModuleFile {
                module: ModuleName::new("store").expect("a name"),
                path: path.to_owned(),
                bytes: path.as_bytes().into(),
            }
        });
        assert!(write(&file, &pinned).expect("pinned"));
        assert!(checked(&file).expect("as they were written").is_some());
        assert_eq!(paths(&file).len(), pinned.len() + 1, "all of them, and their digests");
        std::fs::write(folder.path().join("cluster.modules/fragments/shared/more.xml"), "").expect("written");
        assert!(checked(&file).is_err(), "an added file is noticed");
    }
}
