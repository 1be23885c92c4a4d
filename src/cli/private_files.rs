//! Files with passwords and keys on the controller: only their owner can read them, and git ignores their folder.

use super::error::CliError;
use crate::model::Hidden;
use std::io::{self, Write as _};
use std::path::Path;

/// The name of the file that makes git ignore a folder.
const IGNORE_FILE: &str = ".gitignore";

/// Its text, by which es_cluster also knows the folders that it has made.
const IGNORE_ALL: &str = "# Written by es_cluster: this folder is for passwords and keys.\n*\n";

/// Makes a folder that git ignores. One that exists must be empty or ours: other files would be hidden or replaced.
pub(super) fn make_folder(folder: &Path) -> Result<(), CliError> {
    let ignore_file = folder.join(IGNORE_FILE);
    if std::fs::read(&ignore_file).is_ok_and(|text| text == IGNORE_ALL.as_bytes()) {
        return Ok(());
    }
    if std::fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some()) {
        let message = format!("{} has files that es_cluster did not write; nothing was written", folder.display());
        return Err(CliError::with_help(message, "name a new or an empty folder"));
    }
    std::fs::create_dir_all(folder).map_err(|cause| failure(folder, &cause))?;
    std::fs::write(&ignore_file, IGNORE_ALL).map_err(|cause| failure(&ignore_file, &cause))
}

/// Makes git ignore a file that the operator will add: with its whole folder, unless that has other files.
pub(super) fn ignore(path: &Path) -> Result<(), CliError> {
    let Some((folder, name)) = path.parent().zip(path.file_name()) else { return Ok(()) };
    if make_folder(folder).is_ok() {
        return Ok(());
    }
    let mut pattern = String::from("/");
    for character in name.to_string_lossy().chars() {
        pattern.extend("\\*?[ ".contains(character).then_some('\\'));
        pattern.push(character);
    }
    let ignore_file = folder.join(IGNORE_FILE);
    let opened = std::fs::File::options().create(true).append(true).open(&ignore_file);
    opened.and_then(|mut file| writeln!(file, "{pattern}")).map_err(|cause| failure(&ignore_file, &cause))
}

/// Writes a file with the mode 0600, completely or not at all.
pub(super) fn write(folder: &Path, name: &str, text: &Hidden) -> Result<(), CliError> {
    let path = folder.join(name);
    // A temporary file has this mode from its creation on.
    let written = tempfile::NamedTempFile::new_in(folder).and_then(|mut aside| {
        aside.write_all(text.expose().as_bytes())?;
        aside.as_file().sync_all()?;
        aside.persist(&path).map(drop).map_err(|error| error.error)
    });
    written.map_err(|cause| failure(&path, &cause))
}

fn failure(path: &Path, cause: &io::Error) -> CliError {
    CliError::new(format!("{} can't be written: {cause}", path.display()))
}
