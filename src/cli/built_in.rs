//! The modules of this release, which are part of the programs. Their paths begin with [`FOLDER`], which no folder on
//! disk has as its name.

use include_dir::{Dir, include_dir};

/// The folder of these modules in messages.
pub(crate) const FOLDER: &str = "<built-in>";

static MODULES: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/modules");

/// The path below the folder; `None` for a path on disk.
fn inner(path: &str) -> Option<&str> {
    let inner = path.strip_prefix(FOLDER)?;
    if inner.is_empty() { Some("") } else { inner.strip_prefix('/') }
}

/// The bytes of a built-in file; `None` for a path on disk.
pub(crate) fn read(path: &str) -> Option<Result<&'static [u8], String>> {
    let file = MODULES.get_file(inner(path)?);
    Some(file.map(include_dir::File::contents).ok_or_else(|| "no such file".to_owned()))
}

/// The names of the files in a built-in folder, sorted; `None` for a path on disk.
pub(crate) fn list(folder: &str) -> Option<Result<Vec<String>, String>> {
    let inner = inner(folder)?;
    let dir = if inner.is_empty() { Some(&MODULES) } else { MODULES.get_dir(inner) };
    let name = |file: &include_dir::File<'_>| Some(file.path().file_name()?.to_str()?.to_owned());
    let names = dir.map(|dir| {
        let mut names: Vec<String> = dir.files().filter_map(name).collect();
        names.sort_unstable();
        names
    });
    Some(names.ok_or_else(|| "no such folder".to_owned()))
}

/// The paths of all files in a folder below [`FOLDER`], and in its folders.
pub(crate) fn paths_below(folder: &str) -> Vec<String> {
    let (mut paths, mut folders) = (Vec::new(), Vec::from_iter(MODULES.get_dir(folder)));
    while let Some(folder) = folders.pop() {
        paths.extend(folder.files().map(|file| file.path().to_string_lossy().into_owned()));
        folders.extend(folder.dirs());
    }
    paths
}
