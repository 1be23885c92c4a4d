//! `esplan fmt`: formats files. It writes all of them, or none when one has a mistake.

use super::error::CliError;
use super::exit::Exit;
use super::files::DiskFiles;
use super::flags::CommonFlags;
use super::load::beside;
use super::terminal::Terminal;
use crate::config::Files as _;
use crate::diag::{Code, Diag, Diagnostics, Sources};
use crate::inventory::printable;
use crate::layout;
use crate::render::count;
use crate::syntax;
use std::collections::BTreeSet;
use std::fs;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};

/// Largest file, in bytes.
const MOST_BYTES: u64 = 4 << 20;
/// Most files of one run.
const MOST_FILES: usize = 10_000;

/// Flags of `esplan fmt`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::FMT)]
pub struct FmtFlags {
    /// Write nothing; list the files that are not formatted, and exit with 2 when there are any.
    #[arg(long)]
    pub check: bool,
    /// Files, or folders with *.kdl files, without their subfolders; `-` is standard input. By default the cluster's file
    /// and the files that it includes.
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,
}

/// A file that is not formatted, with its new text.
struct Unformatted {
    path: PathBuf,
    text: String,
}

/// Formats files, or lists those that are not formatted.
pub(crate) fn fmt(common: &CommonFlags, args: &FmtFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    if args.files.iter().any(|file| file == Path::new("-")) {
        return from_stdin(args, terminal);
    }
    let mut run = FmtRun::default();
    if args.files.is_empty() {
        run.add_with_includes(&common.file);
    }
    for path in &args.files {
        run.add_path(path);
    }
    let FmtRun { sources, mistakes, unformatted, seen } = run;
    if !mistakes.is_empty() {
        return Err(CliError::from_diagnostics(mistakes, &sources));
    }
    if args.check {
        for file in &unformatted {
            terminal.print(&format!("{}\n", shown(&file.path)));
        }
        if unformatted.is_empty() {
            return Ok(Exit::Done);
        }
        let files = count(seen.len(), "file");
        terminal.complain(&format!("{} of {files} not formatted; format with: esplan fmt\n", unformatted.len()));
        return Ok(Exit::Changes);
    }
    for file in &unformatted {
        replace(&file.path, &file.text)
            .map_err(|cause| CliError::new(format!("{}: {cause}; the file was not changed", shown(&file.path))))?;
        terminal.print(&format!("{}\n", shown(&file.path)));
    }
    Ok(Exit::Done)
}

/// Formats standard input to standard output, for editors.
fn from_stdin(args: &FmtFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    if args.files.len() > 1 {
        return Err(CliError::with_help("`-` can't be combined with files", "name only files, or only `-`"));
    }
    let mut bytes = Vec::new();
    std::io::stdin()
        .take(MOST_BYTES + 1)
        .read_to_end(&mut bytes)
        .map_err(|cause| CliError::new(format!("standard input: {cause}")))?;
    let mut run = FmtRun::default();
    let name = "standard input";
    let text = run.text(name, bytes);
    let formatted = text.as_ref().and_then(|text| run.formatted(name, text));
    match formatted.zip(text) {
        Some((formatted, _)) if !args.check => terminal.print(&formatted),
        Some((formatted, text)) if formatted == text => {}
        Some(_) => {
            terminal.print("standard input\n");
            return Ok(Exit::Changes);
        }
        None => return Err(CliError::from_diagnostics(run.mistakes, &run.sources)),
    }
    Ok(Exit::Done)
}

/// The files that were read so far.
#[derive(Default)]
struct FmtRun {
    sources: Sources,
    mistakes: Diagnostics,
    unformatted: Vec<Unformatted>,
    seen: BTreeSet<PathBuf>,
}

impl FmtRun {
    /// Adds a file, or the KDL files in a folder.
    fn add_path(&mut self, path: &Path) {
        if !path.is_dir() {
            self.add_file(path);
            return;
        }
        match DiskFiles.list(&path.to_string_lossy()) {
            Ok(names) => {
                for name in names.iter().filter(|name| Path::new(name).extension().is_some_and(|end| end == "kdl")) {
                    self.add_file(&path.join(name));
                }
            }
            Err(why) => self.complain(path, &why),
        }
    }

    /// Adds a file and the files that it includes.
    fn add_with_includes(&mut self, file: &Path) {
        let mut todo = vec![file.to_path_buf()];
        while let Some(path) = todo.pop() {
            let Some(text) = self.add_file(&path) else { continue };
            let Ok(document) = syntax::parse("", &text, crate::diag::SourceId(0), Code::Syntax) else { continue };
            let includes = document.nodes().iter().filter(|node| node.name().value() == "include");
            let targets = includes.filter_map(|node| node.get(0)?.as_string());
            todo.extend(targets.map(|target| beside(&path, target)));
        }
    }

    /// Adds one file. Its text; `None` when it can't be read or was added before.
    fn add_file(&mut self, path: &Path) -> Option<String> {
        // Writing renames a new file into place, which must not replace a link: the file behind it is written.
        let real = fs::canonicalize(path).unwrap_or_else(|_| path.to_path_buf());
        if self.seen.len() >= MOST_FILES || !self.seen.insert(real.clone()) {
            return None;
        }
        let bytes = match DiskFiles.read(&path.to_string_lossy(), MOST_BYTES) {
            Ok(bytes) => bytes,
            Err(why) => {
                self.complain(path, &why);
                return None;
            }
        };
        let name = path.to_string_lossy();
        let text = self.text(&name, bytes)?;
        let formatted = self.formatted(&name, &text)?;
        if formatted != text {
            let path = if real.as_path() == path || !path.is_symlink() { path.to_path_buf() } else { real };
            self.unformatted.push(Unformatted { path, text: formatted });
        }
        Some(text)
    }

    fn text(&mut self, name: &str, bytes: Vec<u8>) -> Option<String> {
        if bytes.len() as u64 > MOST_BYTES {
            self.complain(Path::new(name), &format!("it has more than {MOST_BYTES} bytes"));
            return None;
        }
        String::from_utf8(bytes).map_err(|_| self.complain(Path::new(name), "it is not UTF-8")).ok()
    }

    fn formatted(&mut self, name: &str, text: &str) -> Option<String> {
        let source = self.sources.add(name, text.to_owned());
        match layout::canonical(name, text, source) {
            Ok(formatted) => Some(formatted),
            Err(mistakes) => {
                for mistake in mistakes {
                    self.mistakes.push(mistake);
                }
                None
            }
        }
    }

    fn complain(&mut self, path: &Path, why: &str) {
        let message = format!("`{}` can't be read: {why}", shown(path));
        let help = "nothing was written; name other files, or another file with `-f FILE`";
        self.mistakes.push(Diag::nowhere(Code::Unreadable, message).help(help));
    }
}

fn shown(path: &Path) -> String {
    printable(&path.to_string_lossy(), 4096)
}

/// Writes a new file with the same permissions beside the old one, then renames it into place.
pub(super) fn replace(path: &Path, text: &str) -> std::io::Result<()> {
    let mode = fs::metadata(path)?.permissions();
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut new_file = tempfile::NamedTempFile::new_in(folder)?;
    new_file.write_all(text.as_bytes())?;
    new_file.as_file().set_permissions(mode)?;
    new_file.as_file().sync_all()?;
    new_file.persist(path).map_err(|error| error.error)?;
    Ok(())
}
