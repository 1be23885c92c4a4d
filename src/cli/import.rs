//! `esplan import DIR`: reads a folder of hand-made scripts, within limits and without following links.

use super::error::CliError;
use super::exit::Exit;
use super::files::DiskFiles;
use super::flags::CommonFlags;
use super::format::write;
use super::load;
use super::terminal::Terminal;
use crate::config::{Files as _, KnownModules};
use crate::import::{ConfigFolder, Validator, import as cluster_file_from, is_crontab};
use crate::inventory::printable;
use crate::model::{FileFormat, Module};
use crate::render::count;
use crate::settings;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Largest list or configuration file, in bytes.
const MOST_BYTES: u64 = 1 << 20;
/// Most files below `conf/`, and most names in `install/`.
const MOST_FILES: usize = 2_000;
/// Most levels of folders below `conf/`.
const DEEPEST: usize = 4;

/// Flags of `esplan import`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::IMPORT)]
pub struct ImportFlags {
    /// A folder with conf/*.list, conf/SERVICE/, install/ and a crontab
    #[arg(value_name = "DIR")]
    pub dir: PathBuf,
    /// Write the file here; it must not exist yet. By default it is printed.
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

/// Writes a `cluster.kdl` from the folder.
pub(crate) fn import(common: &CommonFlags, args: &ImportFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    refuse_existing(args.out.as_deref())?;
    let (known, modules) = read_modules(common)?;
    let legacy = read(&args.dir)?;
    let path = args.out.as_deref().unwrap_or(&common.file).to_string_lossy();
    let imported = cluster_file_from(&legacy, &modules, &Validator { modules: &known, files: &DiskFiles, path: &path });
    match &args.out {
        Some(out) => write(out, &imported.text)?,
        None => terminal.print(&imported.text),
    }
    terminal.complain(&todo_line(imported.todo_count));
    Ok(Exit::Done)
}

/// All modules: to read the written file with, and as a list by name.
pub(super) fn read_modules(common: &CommonFlags) -> Result<(KnownModules, Vec<Arc<Module>>), CliError> {
    let folders = load::module_folders(common)?;
    let (names, mistakes) = folders.modules(&DiskFiles);
    if !mistakes.is_empty() {
        return Err(CliError::Diagnostics(mistakes));
    }
    let known = KnownModules::read(&DiskFiles, folders);
    let module = |name: &String| known.module(&DiskFiles, name).map(|found| found.module);
    let modules = names.keys().map(module).collect::<Result<_, _>>().map_err(CliError::Diagnostics)?;
    Ok((known, modules))
}

/// Refuses to overwrite a file.
pub(super) fn refuse_existing(out: Option<&Path>) -> Result<(), CliError> {
    match out.filter(|out| out.exists()) {
        None => Ok(()),
        Some(out) => Err(CliError::with_help(
            format!("{} exists already; nothing was written", out.display()),
            "name another file with --out, or move this one away",
        )),
    }
}

/// How much of an installation is left for the operator; empty when it is nothing.
pub(super) fn todo_line(left: usize) -> String {
    if left == 0 {
        return String::new();
    }
    format!("{} could not be carried over: search for TODO in the file\n", count(left, "setting"))
}

fn read(dir: &Path) -> Result<ConfigFolder, CliError> {
    let conf = dir.join("conf");
    if !conf.is_dir() {
        let help = "name a folder with conf/*.list (a host name on each line), conf/SERVICE/ and install/";
        return Err(CliError::with_help(format!("{} has no folder `conf`", dir.display()), help));
    }
    let real = fs::canonicalize(dir).unwrap_or_else(|_| dir.to_path_buf());
    let name = real.file_name().map_or_default(|name| name.to_string_lossy().into_owned());
    let mut legacy = ConfigFolder { name, ..ConfigFolder::default() };
    let mut files_left = MOST_FILES;
    read_below(&conf, "", 0, &mut files_left, &mut legacy);
    for (name, kind) in entries(dir, &mut legacy.unread) {
        if kind.is_file() && is_crontab(&name) {
            read_crontab(&dir.join(&name), &name, &mut legacy);
        }
    }
    for (name, kind) in entries(&dir.join("install"), &mut legacy.unread) {
        if kind.is_file() && legacy.archives.len() < MOST_FILES {
            legacy.archives.push(name);
        }
    }
    Ok(legacy)
}

/// Names in a folder with their types, sorted; links are not followed.
fn entries(folder: &Path, unread: &mut Vec<String>) -> Vec<(String, fs::FileType)> {
    let Ok(list) = fs::read_dir(folder) else { return Vec::new() };
    let mut entries = Vec::new();
    for entry in list.flatten().take(MOST_FILES) {
        let name = entry.file_name();
        match (name.to_str(), entry.file_type()) {
            (Some(name), Ok(kind)) if !name.chars().any(char::is_control) => entries.push((name.to_owned(), kind)),
            _ => unread
                .push(format!("{}: not readable, or its name is not text", printable(&name.to_string_lossy(), 200))),
        }
    }
    entries.sort_by(|a, b| a.0.cmp(&b.0));
    entries
}

fn read_crontab(file: &Path, path: &str, legacy: &mut ConfigFolder) {
    let bytes = DiskFiles.read(&file.to_string_lossy(), MOST_BYTES);
    match bytes.and_then(|bytes| settings::decode(FileFormat::Lines, &bytes)) {
        Ok(text) => _ = legacy.crontabs.insert(path.to_owned(), text),
        Err(why) => legacy.unread.push(format!("{path}: {why}")),
    }
}

/// Reads the files below `conf/`, from its folder `inside` on.
fn read_below(folder: &Path, inside: &str, depth: usize, files_left: &mut usize, legacy: &mut ConfigFolder) {
    for (name, kind) in entries(folder, &mut legacy.unread) {
        let path = if inside.is_empty() { name.clone() } else { format!("{inside}/{name}") };
        if *files_left == 0 || depth > DEEPEST {
            legacy.unread.push(format!("conf/{path}: not read: too many files, or too deep"));
            return;
        }
        *files_left -= 1;
        let file = folder.join(&name);
        if kind.is_dir() {
            read_below(&file, &path, depth + 1, files_left, legacy);
        } else if kind.is_symlink() {
            legacy.unread.push(format!("conf/{path}: a link is not followed"));
        } else if is_crontab(&path) {
            read_crontab(&file, &format!("conf/{path}"), legacy);
        } else {
            let bytes = DiskFiles.read(&file.to_string_lossy(), MOST_BYTES);
            let list = name.strip_suffix(".list").filter(|_| inside.is_empty());
            let read = bytes.and_then(|bytes| {
                if let Some(list) = list {
                    legacy.lists.insert(list.to_owned(), settings::decode(FileFormat::Lines, &bytes)?);
                } else {
                    legacy.configs.insert(path.clone(), bytes);
                }
                Ok(())
            });
            legacy.unread.extend(read.err().map(|why| format!("conf/{path}: {why}")));
        }
    }
}
