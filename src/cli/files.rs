//! The disk, with the built-in modules, as [`crate::config::Files`].

use super::built_in;
use crate::config::Files;
use std::fs::{self, File};
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};

/// Most names in one folder: one with more was probably named by mistake.
const MOST_NAMES: usize = 10_000;

/// Files of this machine.
#[derive(Debug, Clone, Copy, Default)]
pub struct DiskFiles;

impl Files for DiskFiles {
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String> {
        if let Some(built_in) = built_in::read(path) {
            return built_in.map(<[u8]>::to_vec);
        }
        // Checked before it is opened: opening a pipe would wait for its other end.
        let about = fs::metadata(path).map_err(|error| why(&error))?;
        if !about.is_file() {
            return Err("it is not a plain file".to_owned());
        }
        if about.len() > limit {
            return Err(format!("it has {} bytes, more than {limit}", about.len()));
        }
        let file = File::open(path).map_err(|error| why(&error))?;
        // A file may grow while it is read, so the limit holds here too.
        let mut bytes = Vec::new();
        file.take(limit + 1).read_to_end(&mut bytes).map_err(|error| why(&error))?;
        if bytes.len() as u64 > limit {
            return Err(format!("it has more than {limit} bytes"));
        }
        Ok(bytes)
    }

    fn list(&self, folder: &str) -> Result<Vec<String>, String> {
        if let Some(built_in) = built_in::list(folder) {
            return built_in;
        }
        let mut names = Vec::new();
        for entry in fs::read_dir(folder).map_err(|error| why(&error))? {
            let entry = entry.map_err(|error| why(&error))?;
            // The listing has the type of each entry, so only a link costs a further call.
            let leads_to_file = || fs::metadata(entry.path()).is_ok_and(|about| about.is_file());
            let plain = entry.file_type().is_ok_and(|kind| kind.is_file() || kind.is_symlink() && leads_to_file());
            if let Some(name) = entry.file_name().to_str().filter(|_| plain) {
                names.push(name.to_owned());
            }
            if names.len() > MOST_NAMES {
                return Err(format!("it has more than {MOST_NAMES} files"));
            }
        }
        names.sort_unstable();
        Ok(names)
    }
}

/// The system's words for the usual cases, without error numbers.
fn why(error: &std::io::Error) -> String {
    match error.kind() {
        ErrorKind::NotFound => "no such file or folder".to_owned(),
        ErrorKind::PermissionDenied => "permission denied".to_owned(),
        _ => error.to_string(),
    }
}

/// A file or folder beside the cluster's file.
pub(crate) fn beside(file: &Path, name: &str) -> PathBuf {
    file.parent().unwrap_or(Path::new("")).join(name)
}
