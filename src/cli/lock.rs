//! `esplan lock`: resolves artifacts, and writes `cluster.lock` and the pinned modules.

use super::diff::{platform_from, platform_without_secrets};
use super::error::CliError;
use super::exit::Exit;
use super::flags::CommonFlags;
use super::load::{self, LoadedFiles};
use super::terminal::Terminal;
use super::world::open_cache;
use super::{lock_warnings, lost_lock, pinned_modules};
use crate::artifact::{self, Clients, LockError, LockEvent, Unobtainable};
use crate::config::{ModuleFile, ModuleOrigin, Reach};
use crate::lock::Lock;
use crate::model::{Module, ModuleName, Version};
use crate::render::{self, DiffStyle, bytes, count};
use indexmap::IndexMap;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// How often the artifacts are named that are still being fetched.
const REMIND_EVERY: Duration = Duration::from_secs(10);

/// Flags of `esplan lock`.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(after_help = super::examples::LOCK)]
pub struct LockFlags {
    /// A folder of vendor downloads to search first.
    #[arg(long, value_name = "DIR")]
    pub install: Option<PathBuf>,
    /// Pin the modules of the installed release, and show what they change.
    #[arg(long)]
    pub update_modules: bool,
    /// Choose the source of a module's software anew. Other files are a change of software in the next plan.
    #[arg(long, value_name = "MODULE")]
    pub refresh: Vec<String>,
    /// Write a new lock although hosts run other software of the same versions.
    #[arg(long)]
    pub replace: bool,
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
    let kept = without_refreshed(&existing, &flags.refresh)?;
    let request = artifact::LockRequest {
        cluster: &loaded.cluster,
        modules: &loaded.modules,
        existing: Some(&kept),
        vendor: &vendor_folders,
        clients: &Clients::default(),
    };
    let fetched_now = Mutex::new(BTreeSet::new());
    let report = |event: LockEvent| {
        if let Some(line) = progress_line(&event) {
            terminal.complain(&format!("{line}\n"));
        }
        note_fetched(&fetched_now, event);
    };
    let cache = open_cache()?;
    let locking = artifact::lock(&cache, &request, &report);
    let (mut lock, missing) = match with_reminders(locking, &fetched_now, terminal).await {
        Ok(lock) => (lock, Vec::new()),
        Err(LockError::Unobtainable { locked, missing }) => (locked, missing),
        Err(error) => return Err(CliError::new(error.to_string())),
    };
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
    Ok(Exit::Done)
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

/// The error for artifacts that no source delivered. The others are locked already.
fn not_locked(summary: &str, missing: &[Unobtainable], modules: &IndexMap<ModuleName, Arc<Module>>) -> CliError {
    let reports: Vec<String> = missing.iter().map(ToString::to_string).collect();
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

/// Keeps the list of artifacts that are being fetched.
fn note_fetched(fetched_now: &Mutex<BTreeSet<String>>, event: LockEvent) {
    let Ok(mut names) = fetched_now.lock() else { return };
    match event {
        LockEvent::Trying { what, .. } => _ = names.insert(what),
        LockEvent::Kept { what } | LockEvent::Missed { what, .. } | LockEvent::Locked { what, .. } => {
            names.remove(&what);
        }
    }
}

/// Names the artifacts that are still being fetched, every few seconds: the clients report nothing themselves.
async fn with_reminders<T>(
    locking: impl Future<Output = T>,
    fetched_now: &Mutex<BTreeSet<String>>,
    terminal: &Terminal,
) -> T {
    let began = Instant::now();
    let mut locking = std::pin::pin!(locking);
    loop {
        if let Ok(result) = tokio::time::timeout(REMIND_EVERY, &mut locking).await {
            return result;
        }
        let names: Vec<String> = fetched_now.lock().map(|names| names.iter().cloned().collect()).unwrap_or_default();
        if !names.is_empty() {
            terminal.complain(&format!("still fetching {} ({} s)\n", names.join(", "), began.elapsed().as_secs()));
        }
    }
}

/// Downloads and failed sources; nothing for artifacts that were locked already.
fn progress_line(event: &LockEvent) -> Option<String> {
    match event {
        LockEvent::Kept { .. } => None,
        LockEvent::Trying { what, source } => Some(format!("{what}: trying {source}")),
        LockEvent::Missed { what, source, .. } => Some(format!("{what}: not available from {source}")),
        LockEvent::Locked { what, source, size } => Some(format!("{what}: locked, {} from {source}", bytes(*size))),
    }
}
