//! `esplan lock`: resolves artifacts, and writes `cluster.lock` and the pinned modules.

use super::diff::{platform_from, platform_without_secrets};
use super::error::CliError;
use super::exit::Exit;
use super::flags::CommonFlags;
use super::load::{self, LoadedFiles};
use super::lock_progress::LockProgress;
use super::terminal::Terminal;
use super::world::open_cache;
use super::{lock_warnings, lost_lock, pinned_modules};
use crate::artifact::{self, Cache, Clients, Downloads, EXPORTED_LOCK, LockError, Mirror, Unobtainable};
use crate::config::{Loaded, ModuleFile, ModuleOrigin, Reach};
use crate::lock::Lock;
use crate::model::{Module, ModuleName, Version};
use crate::render::{self, DiffStyle, bytes, count};
use indexmap::IndexMap;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The variable that names a mirror when `--mirror` does not.
const MIRROR_VARIABLE: &str = "ES_CLUSTER_MIRROR";

/// Flags of `esplan lock`.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(after_help = super::examples::LOCK)]
pub struct LockFlags {
    /// A folder to search first: vendor downloads, or what --export has written.
    #[arg(long, value_name = "DIR")]
    pub install: Option<PathBuf>,
    /// Download from this mirror of the vendors' sites. Default: the variable `ES_CLUSTER_MIRROR`.
    #[arg(long, value_name = "URL")]
    pub mirror: Option<String>,
    /// Also copy all locked files into this folder, for --install on a machine without a network.
    #[arg(long, value_name = "DIR")]
    pub export: Option<PathBuf>,
    /// Pin the modules of the installed release, and show what they change.
    #[arg(long)]
    pub update_modules: bool,
    /// Choose the source of a module's software anew. Other files are a change of software in the next plan.
    #[arg(long, value_name = "MODULE")]
    pub refresh: Vec<String>,
    /// Write a new lock although hosts run other software of the same versions.
    #[arg(long)]
    pub replace: bool,
    /// Fetch nothing else while software is missing that only its vendor has.
    #[arg(skip)]
    pub fails_early: bool,
}

/// Writes `cluster.lock` and `cluster.modules`.
pub(crate) async fn lock(common: &CommonFlags, flags: &LockFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let own = common.modules.clone().unwrap_or_else(|| load::beside(&common.file, "modules"));
    let pinned = if flags.update_modules { None } else { pinned_modules::checked(&common.file)? };
    let modules = load::in_search_order(&own, common.modules.is_some(), pinned.as_deref());
    let LoadedFiles { loaded, mut sources, .. } = load::read_with(common, modules, Reach::InUse)?;
    let (existing, _) = load::read_lock(common, &mut sources)?;
    let path = load::beside(&common.file, "cluster.lock");
    let is_new = !path.exists();

    let vendor_folders: Vec<PathBuf> =
        flags.install.iter().cloned().chain([load::beside(&common.file, "install")]).collect();
    let mut kept = without_refreshed(&existing, &flags.refresh)?;
    // An export brings the entries that this machine's lock does not have.
    for folder in &vendor_folders {
        let (exported, _) = load::read_lock_at(&folder.join(EXPORTED_LOCK), &mut sources)?;
        for (key, locked) in exported.artifacts {
            kept.artifacts.entry(key).or_insert(locked);
        }
    }
    let (mut lock, missing) = obtain(&loaded, &kept, &vendor_folders, flags, terminal).await?;
    if !missing.is_empty() {
        // No entry is lost by a refresh that finds nothing, nor one that the missing software may require.
        lock.artifacts = existing.artifacts.clone().into_iter().chain(lock.artifacts).collect();
    }
    if is_new && missing.is_empty() && !flags.replace {
        let platform = platform_without_secrets(&loaded, &lock, &sources)?;
        lost_lock::compare_with_hosts(common, &platform, terminal).await?;
    }
    if flags.update_modules {
        show_module_changes(common, &own, terminal)?;
    }
    let is_own = |file: &&ModuleFile| loaded.module_origins.get(&file.module) == Some(&ModuleOrigin::Own);
    let pins: Vec<ModuleFile> = loaded.module_files.iter().filter(|file| !is_own(file)).cloned().collect();
    pinned_modules::write(&common.file, &pins)?;
    write_lock(&path, &existing, &lock)?;
    for warning in lock_warnings::warnings(&lock, &loaded.modules, &vendor_folders) {
        terminal.complain(&warning);
    }
    let summary = format!("{}: {} locked", path.display(), count(lock.artifacts.len(), "artifact"));
    if !missing.is_empty() {
        return Err(not_locked(&summary, &missing, &loaded.modules));
    }
    terminal.print(&format!("{summary}\n"));
    if let Some(folder) = &flags.export {
        export(&open_cache()?, &lock, folder, terminal)?;
    }
    Ok(Exit::Done)
}

/// Fetches the software in use, and writes no file beside the cluster's. Returns its lock, and what no source delivered.
pub(super) async fn obtain(
    loaded: &Loaded,
    existing: &Lock,
    vendor_folders: &[PathBuf],
    flags: &LockFlags,
    terminal: &Terminal,
) -> Result<(Lock, Vec<Unobtainable>), CliError> {
    let downloads = Downloads::new(mirror(flags)?);
    let request = artifact::LockRequest {
        cluster: &loaded.cluster,
        modules: &loaded.modules,
        existing: Some(existing),
        vendor: vendor_folders,
        clients: &Clients::default(),
        downloads: &downloads,
        fails_early: flags.fails_early,
    };
    let progress = LockProgress::new(terminal, &downloads);
    let report = |event| progress.report(event);
    let cache = open_cache()?;
    match progress.during(artifact::lock(&cache, &request, &report)).await {
        Ok(lock) => Ok((lock, Vec::new())),
        Err(LockError::Unobtainable { locked, missing }) => Ok((locked, missing)),
        Err(error) => Err(CliError::new(error.to_string())),
    }
}

/// The mirror that the flag or the environment names. Its address may have a password, so no message repeats it.
fn mirror(flags: &LockFlags) -> Result<Option<Mirror>, CliError> {
    let (origin, address) = match &flags.mirror {
        Some(address) => ("--mirror", address.clone()),
        None => (MIRROR_VARIABLE, std::env::var_os(MIRROR_VARIABLE).unwrap_or_default().to_string_lossy().into_owned()),
    };
    if address.is_empty() {
        return Ok(None);
    }
    Mirror::parse(&address).map(Some).map_err(|why| {
        let help = "write it like https://mirror.example/vendors, or file:///srv/vendors for a folder";
        CliError::with_help(format!("the address in {origin} {why}"), help)
    })
}

fn export(cache: &Cache, lock: &Lock, folder: &Path, terminal: &Terminal) -> Result<(), CliError> {
    let exported = artifact::export(cache, lock, folder).map_err(|error| CliError::new(error.to_string()))?;
    terminal.print(&format!(
        "{}: {} exported, {}\n",
        folder.display(),
        count(exported.files, "file"),
        bytes(exported.size)
    ));
    Ok(())
}

/// The lock without the entries of these modules.
fn without_refreshed(existing: &Lock, modules: &[String]) -> Result<Lock, CliError> {
    let locked: BTreeSet<&str> = existing.artifacts.keys().map(|key| key.module.as_str()).collect();
    if let Some(unknown) = modules.iter().find(|name| !locked.contains(name.as_str())) {
        let help = match Vec::from_iter(locked).join(", ") {
            names if names.is_empty() => "run `esplan lock` without --refresh".to_owned(),
            names => format!("name one of: {names}"),
        };
        return Err(CliError::with_help(format!("cluster.lock has no software of `{unknown}`"), help));
    }
    let mut kept = existing.clone();
    kept.artifacts.retain(|key, _| !modules.iter().any(|name| name == key.module.as_str()));
    Ok(kept)
}

fn write_lock(path: &Path, existing: &Lock, lock: &Lock) -> Result<(), CliError> {
    if existing == lock && path.exists() {
        return Ok(());
    }
    artifact::write_whole(path, lock.to_kdl().as_bytes()).map_err(|error| CliError::new(error.to_string()))
}

/// What the modules of this release change in the declared platform, compared with the pinned ones.
fn show_module_changes(common: &CommonFlags, own: &Path, terminal: &Terminal) -> Result<(), CliError> {
    // A damaged folder is replaced, and there is nothing to compare with.
    let Ok(Some(pinned)) = pinned_modules::checked(&common.file) else { return Ok(()) };
    let declared = |pinned: Option<&Path>| {
        let modules = load::in_search_order(own, common.modules.is_some(), pinned);
        platform_from(&common.file, modules, &common.file, common)
    };
    let comparison = render::compare(&declared(Some(&pinned))?, &declared(None)?);
    terminal.print(&comparison.text(DiffStyle::Short, terminal.colour()));
    Ok(())
}

/// The sources that were tried for an artifact, and the other ways to it that its module knows.
pub(super) fn report_of(missing: &Unobtainable, modules: &IndexMap<ModuleName, Arc<Module>>) -> String {
    let module = modules.get(&missing.key.module).filter(|_| missing.key.plugin.is_none());
    let help = module.and_then(|module| module.artifact.as_ref()?.help.as_ref());
    help.map_or_else(|| missing.to_string(), |help| format!("{missing}\n  {help}"))
}

/// The error for artifacts that no source delivered. The others are locked already.
fn not_locked(summary: &str, missing: &[Unobtainable], modules: &IndexMap<ModuleName, Arc<Module>>) -> CliError {
    let reports: Vec<String> = missing.iter().map(|artifact| report_of(artifact, modules)).collect();
    let near_versions = |artifact: &Unobtainable| {
        let module = modules.get(&artifact.key.module)?;
        let versions: Vec<&str> = module.release.tested.iter().map(Version::as_str).collect();
        let is_software = artifact.key.plugin.is_none() && !versions.is_empty();
        is_software.then(|| format!("tested versions of {}: {}. ", artifact.key.module, versions.join(", ")))
    };
    let near_versions: String = missing.iter().filter_map(near_versions).collect();
    CliError::with_help(
        format!("{}\n{summary}, {} missing", reports.join("\n"), missing.len()),
        format!(
            "{near_versions}Correct the version; or put the vendor's download into the folder `install` beside the file, or \
             name a folder with --install. Then run `esplan lock` again: it fetches only what is missing"
        ),
    )
}
