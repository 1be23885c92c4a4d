//! The modules of this release, which are part of the programs. Their paths begin with [`FOLDER`], which no folder on
//! disk has as its name.
//!
//! Each program embeds the files and hands them over at its start, so an edit of a module does not recompile the library.

use include_dir::Dir;
use std::sync::OnceLock;

/// The folder of these modules in messages.
pub(crate) const FOLDER: &str = "<built-in>";

static MODULES: OnceLock<&'static Dir<'static>> = OnceLock::new();

/// Makes the modules that the program has embedded the built-in ones.
pub(super) fn provide(modules: &'static Dir<'static>) {
    MODULES.get_or_init(|| modules);
}

/// A built-in folder; the empty path names the top one.
fn folder_at(path: &str) -> Option<&'static Dir<'static>> {
    let top = *MODULES.get()?;
    if path.is_empty() { Some(top) } else { top.get_dir(path) }
}

/// The path below the folder; `None` for a path on disk.
fn inner(path: &str) -> Option<&str> {
    let inner = path.strip_prefix(FOLDER)?;
    if inner.is_empty() { Some("") } else { inner.strip_prefix('/') }
}

/// The bytes of a built-in file; `None` for a path on disk.
pub(crate) fn read(path: &str) -> Option<Result<&'static [u8], String>> {
    let inner = inner(path)?;
    let file = MODULES.get().and_then(|top| top.get_file(inner));
    Some(file.map(include_dir::File::contents).ok_or_else(|| "no such file".to_owned()))
}

/// The names of the files in a built-in folder, sorted; `None` for a path on disk.
pub(crate) fn list(folder: &str) -> Option<Result<Vec<String>, String>> {
    let dir = folder_at(inner(folder)?);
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
    let (mut paths, mut folders) = (Vec::new(), Vec::from_iter(folder_at(folder)));
    while let Some(folder) = folders.pop() {
        paths.extend(folder.files().map(|file| file.path().to_string_lossy().into_owned()));
        folders.extend(folder.dirs());
    }
    paths
}
