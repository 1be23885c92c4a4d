//! `esplan diff OLD.kdl NEW.kdl`: what an edit of the file would change. It needs no host, no secret and no artifact.

use super::error::CliError;
use super::exit::Exit;
use super::files::DiskFiles;
use super::flags::{CommonFlags, DiffAmount};
use super::format::PlainFormat;
use super::terminal::Terminal;
use super::{load, pinned_modules};
use crate::config::{self, Loaded, ModuleSearchPath};
use crate::desired::{self, Platform};
use crate::diag::Sources;
use crate::lock::{Lock, LockKey, Locked};
use crate::model::Bundle;
use crate::model::{Digest, ModuleName, Secret, Version};
use crate::render;
use std::path::{Path, PathBuf};

/// Flags of `esplan diff`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::DIFF)]
pub struct DiffArgs {
    /// The file before the edit. Its modules and lock are those beside it, or else those beside NEW.
    #[arg(value_name = "OLD.kdl")]
    pub old: PathBuf,
    /// The file after the edit.
    #[arg(value_name = "NEW.kdl")]
    pub new: PathBuf,
    /// How to print the changes.
    #[arg(long, value_enum, default_value_t)]
    pub format: PlainFormat,
    /// How much of each file's diff to show.
    #[arg(long, value_enum, default_value_t = DiffAmount::Short)]
    pub diff: DiffAmount,
    /// Exit with 2 when the files declare different things.
    #[arg(long)]
    pub detailed_exitcode: bool,
}

/// Compares what two files declare.
pub(crate) fn diff(common: &CommonFlags, args: &DiffArgs, terminal: &Terminal) -> Result<Exit, CliError> {
    let declared_by = |file: &Path, fallback: &Path| {
        let own_modules = load::beside(file, "modules");
        let own_modules = match &common.modules {
            Some(modules) => modules.clone(),
            None if own_modules.is_dir() => own_modules,
            None => load::beside(fallback, "modules"),
        };
        let pinned = match pinned_modules::checked(file)? {
            Some(pinned) => Some(pinned),
            None => pinned_modules::checked(fallback)?,
        };
        let modules = load::in_search_order(&own_modules, common.modules.is_some(), pinned.as_deref());
        let lock_beside = if load::beside(file, "cluster.lock").is_file() { file } else { fallback };
        platform_from(file, modules, lock_beside, common)
    };
    let (old, new) = (declared_by(&args.old, &args.new)?, declared_by(&args.new, &args.old)?);
    let comparison = render::compare(&old, &new);
    terminal.print(&match args.format {
        PlainFormat::Text => comparison.text(args.diff.into(), terminal.colour()),
        PlainFormat::Json => comparison.json(),
    });
    Ok(if args.detailed_exitcode && !comparison.is_empty() { Exit::Changes } else { Exit::Done })
}

/// What a file declares, with modules of these folders. Secrets have no value here: both sides have the same, and none
/// is shown.
pub(super) fn platform_from(
    file: &Path,
    modules: ModuleSearchPath,
    lock_beside: &Path,
    common: &CommonFlags,
) -> Result<Platform, CliError> {
    let mut sources = Sources::new();
    let (loaded, mistakes) = config::load(&DiskFiles, &file.to_string_lossy(), modules, &mut sources);
    let Some(loaded) = loaded else { return Err(CliError::from_diagnostics(mistakes, &sources)) };
    let lock_flags = CommonFlags { file: lock_beside.to_path_buf(), ..common.clone() };
    let (mut lock, _) = load::read_lock(&lock_flags, &mut sources)?;
    add_placeholders(&mut lock, &loaded);
    platform_without_secrets(&loaded, &lock, &sources)
}

/// What the files declare, with a placeholder for the value of each secret.
pub(super) fn platform_without_secrets(loaded: &Loaded, lock: &Lock, sources: &Sources) -> Result<Platform, CliError> {
    let secret = |name: &String| (name.clone(), Secret::unknown(Digest::of(name.as_bytes())));
    let secrets = loaded.cluster.secrets.keys().map(secret).collect();
    let (platform, mistakes) = desired::expand(loaded, lock, Digest::of(b""), &secrets);
    platform.filter(|_| mistakes.is_empty()).ok_or_else(|| CliError::from_diagnostics(mistakes, sources))
}

/// Locks missing artifacts with the digest of their names: that is enough to see whether two versions differ.
fn add_placeholders(lock: &mut Lock, loaded: &Loaded) {
    let cluster = &loaded.cluster;
    let mut keys: Vec<LockKey> = Vec::new();
    let mut add = |module: &ModuleName, plugin: Option<String>, version: &Version| {
        keys.push(LockKey::new(module.clone(), plugin, version.clone()));
    };
    for (module, spec) in &cluster.versions {
        add(module, None, &spec.version.value);
        for (plugin, version) in &spec.plugins {
            add(module, Some(plugin.clone()), &version.value);
        }
    }
    for (module, version) in cluster.roles.iter().flat_map(|role| &role.versions) {
        add(module, None, &version.value);
    }
    for key in keys {
        let name = key.to_string().replace(' ', "-");
        let bundle = Some(Bundle { bundle: Digest::of(name.as_bytes()), name, size: 0, into: String::new() });
        lock.artifacts.entry(key).or_insert(Locked { bundle, ..Locked::default() });
    }
}
