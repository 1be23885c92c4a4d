//! The parts of the operator's SSH configuration (`ssh_config(5)`) that say how to reach a host.
//!
//! The existing parsers know neither `Match` nor tokens, and assign the lines below a `Match` to the `Host` before it.
//! As in OpenSSH, the files are read from top to bottom for each host, because a line may depend on earlier ones.

mod line;
mod matching;
mod options;
#[cfg(test)]
mod tests;
mod values;

pub(super) use matching::operators_shell;
pub(super) use options::HostOptions;
pub(super) use values::{Family, Hop, Limit, Strict, hops};

use super::operator::{Operator, Tokens, host_name, others_may_write};
use line::ConfigLine;
use std::collections::HashMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// Deepest nesting of `Include`.
const DEEPEST: usize = 16;
/// Largest file, in bytes.
const LARGEST: u64 = 4 << 20;

/// Why a command does not run.
const NOT_RUN: &str =
    "would run a command, but other users can write this file (chown it to yourself and `chmod go-w` it)";

/// A line, or a file, that OpenSSH refuses for this host.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{}{}: {why}\nhelp: correct it; `ssh -G HOST` checks the same file",
    .path.display(), .line.map_or_default(|line| format!(":{line}"))
)]
pub struct BadConfig {
    /// The file.
    pub path: PathBuf,
    /// The line, from 1.
    pub line: Option<usize>,
    /// What is wrong with it.
    pub why: String,
}

/// The host that the configuration is read for.
#[derive(Debug, Clone, Copy)]
pub(super) struct ConfigTarget<'a> {
    /// Its name in `cluster.kdl`, or in a `ProxyJump`.
    pub(super) name: &'a str,
    /// Its address, unless `HostName` sets another one. `Host` lines match it, too.
    pub(super) address: &'a str,
}

/// The files, each read once.
#[derive(Debug, Default)]
pub(super) struct Config {
    /// The operator's file; its relative includes are in `~/.ssh`.
    users: PathBuf,
    systems: PathBuf,
    files: Mutex<HashMap<PathBuf, FileLines>>,
    /// Whether the commands of `Match exec` succeeded.
    commands: Mutex<HashMap<String, bool>>,
}

/// The lines of a file, or why it can't be read.
type FileLines = Result<Arc<[ConfigLine]>, (ErrorKind, String)>;

impl Config {
    /// With the operator's file and the system's. Either may be missing.
    pub(super) fn new(users: PathBuf, systems: PathBuf) -> Self {
        Self { users, systems, ..Self::default() }
    }

    /// The options of a host. `preset` come from `cluster.kdl` and win over the files.
    ///
    /// # Errors
    /// For the first line that applies to the host and that OpenSSH refuses.
    pub(super) fn find(
        &self,
        operator: &Operator,
        target: ConfigTarget<'_>,
        preset: HostOptions,
    ) -> Result<HostOptions, BadConfig> {
        let mut walk = Walk {
            config: self,
            operator,
            target,
            options: preset,
            is_second_pass: false,
            needs_second_pass: false,
            runs_commands: true,
        };
        walk.both()?;
        let host = matching::canonical(&walk.host(), &walk.options);
        if walk.needs_second_pass || walk.options.canonicalize.is_some_and(|when| when != values::Canonicalize::No) {
            walk.options.host_name = Some(host.clone());
            walk.is_second_pass = true;
            walk.both()?;
        }
        Ok(HostOptions { host_name: Some(host), ..walk.options })
    }

    fn lines(&self, path: &Path) -> FileLines {
        let mut files = self.files.lock().unwrap_or_else(PoisonError::into_inner);
        files.entry(path.to_owned()).or_insert_with(|| read(path)).clone()
    }

    /// The earlier result of a command.
    fn ran(&self, command: &str) -> Option<bool> {
        self.commands.lock().unwrap_or_else(PoisonError::into_inner).get(command).copied()
    }

    fn has_run(&self, command: &str, succeeded: bool) {
        self.commands.lock().unwrap_or_else(PoisonError::into_inner).insert(command.to_owned(), succeeded);
    }
}

fn read(path: &Path) -> FileLines {
    let bad = |cause: std::io::Error| (cause.kind(), cause.to_string());
    if std::fs::metadata(path).map_err(bad)?.len() > LARGEST {
        return Err((ErrorKind::FileTooLarge, "it is too large".to_owned()));
    }
    Ok(line::lines(&std::fs::read(path).map_err(bad)?).into())
}

/// One pass through the files for one host.
struct Walk<'a> {
    config: &'a Config,
    operator: &'a Operator,
    target: ConfigTarget<'a>,
    options: HostOptions,
    /// The second pass uses the host's final name.
    is_second_pass: bool,
    /// A `Match final` needs a second pass.
    needs_second_pass: bool,
    /// Whether commands in the current file may run: only the operator and root can write it.
    runs_commands: bool,
}

#[derive(Clone, Copy)]
struct IncludedFile {
    /// It is the operator's file, or included there.
    users: bool,
    depth: usize,
}

impl Walk<'_> {
    fn both(&mut self) -> Result<(), BadConfig> {
        let config = self.config;
        self.file(&config.users, IncludedFile { users: true, depth: 0 })?;
        self.file(&config.systems, IncludedFile { users: false, depth: 0 })
    }

    fn file(&mut self, path: &Path, place: IncludedFile) -> Result<(), BadConfig> {
        let lines = match self.config.lines(path) {
            Ok(lines) => lines,
            // OpenSSH ignores the two main files when it can't read them.
            Err((kind, _)) if kind == ErrorKind::NotFound || place.depth == 0 && kind != ErrorKind::FileTooLarge => {
                return Ok(());
            }
            Err((_, why)) => return Err(BadConfig { path: path.to_owned(), line: None, why }),
        };
        let runs_commands = !others_may_write(path);
        let mut applies = true;
        for line in lines.iter() {
            let bad = |why: String| BadConfig {
                path: path.to_owned(),
                line: Some(line.number),
                why: format!("{:?} {why}", line.keyword),
            };
            self.runs_commands = runs_commands;
            let words = || line.words.as_deref().ok_or_else(|| bad("has a quote that is not closed".to_owned()));
            match line.keyword.as_str() {
                "host" => applies = self.is_host(words()?).map_err(bad)?,
                "match" => applies = self.all_hold(words()?).map_err(bad)?,
                _ if !applies => {}
                "include" => {
                    for word in words()? {
                        for file in self.included(word, place).map_err(bad)? {
                            self.file(&file, IncludedFile { depth: place.depth + 1, ..place })?;
                        }
                    }
                }
                "proxycommand" if !runs_commands && !line.rest.eq_ignore_ascii_case("none") => {
                    return Err(bad(NOT_RUN.to_owned()));
                }
                _ => self.options.take(line).map_err(bad)?,
            }
        }
        Ok(())
    }

    /// The files of an `Include`, in order.
    fn included(&self, word: &str, place: IncludedFile) -> Result<Vec<PathBuf>, String> {
        if place.depth >= DEEPEST {
            return Err("leads to too many includes inside each other".to_owned());
        }
        if word.is_empty() || word.starts_with('~') && !place.users {
            return Err(format!("has {word:?}, which is not a path here"));
        }
        let folder = if place.users { self.operator.home.join(".ssh") } else { PathBuf::from("/etc/ssh") };
        // The folder itself is not a pattern.
        let folder = PathBuf::from(glob::Pattern::escape(&folder.to_string_lossy()));
        let path = folder.join(self.tokens(|tokens| tokens.path(word))?);
        let literal_dots = glob::MatchOptions { require_literal_leading_dot: true, ..glob::MatchOptions::new() };
        let found = glob::glob_with(&path.to_string_lossy(), literal_dots);
        Ok(found.map_err(|error| format!("has a pattern that can't be read: {error}"))?.flatten().collect())
    }

    /// The host's name so far.
    fn host(&self) -> String {
        let host = match &self.options.host_name {
            Some(name) if self.is_second_pass => name.clone(),
            // `HostName %h` keeps the address of `cluster.kdl`.
            Some(name) if name != "%h" => host_name(name, self.target.name).unwrap_or_else(|_| name.clone()),
            _ => self.target.address.to_owned(),
        };
        host.parse::<std::net::IpAddr>().map_or_else(|_| host.to_lowercase(), |address| address.to_string())
    }

    /// Calls a function with the tokens of the options so far.
    fn tokens<T>(&self, use_tokens: impl FnOnce(&Tokens<'_>) -> T) -> T {
        let (options, host) = (&self.options, self.host());
        let jump = options.proxy_jump.as_ref().and_then(|hops| hops.last());
        use_tokens(&Tokens {
            operator: self.operator,
            given: self.target.name,
            host: &host,
            alias: options.host_key_alias.as_deref().unwrap_or(&host),
            port: options.port.unwrap_or(22),
            user: options.user.as_deref().unwrap_or(&self.operator.user),
            jump: jump.map_or_default(|hop| hop.host.as_str()),
        })
    }
}
