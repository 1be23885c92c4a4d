//! Chooses and fetches the software of a secured platform, before any of its files exists.

use super::text::{CA_FILE, FirstPlatform, FirstService};
use crate::artifact::{ArtifactError, Unobtainable};
use crate::cli::diff::platform_without_secrets;
use crate::cli::error::CliError;
use crate::cli::files::{DiskFiles, beside};
use crate::cli::flags::CommonFlags;
use crate::cli::load;
use crate::cli::lock::{LockFlags, obtain, report_of};
use crate::cli::terminal::Terminal;
use crate::config::{self, Files};
use crate::desired::Platform;
use crate::diag::Sources;
use crate::expr;
use crate::lock::{Lock, LockKey, Locked};
use crate::model::{StarterPlugin, Version};
use indexmap::IndexSet;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Locks the software. A service that needs plugins for its security gets the newest tested version that has them, or for
/// which a source delivers them. `ca` is the certificate of the CA.
pub(super) async fn lock_with_plugins(
    common: &CommonFlags,
    first: &mut FirstPlatform,
    ca: &str,
    terminal: &Terminal,
) -> Result<(Platform, Lock), CliError> {
    let (mut lock, mut passed_over) = (Lock::default(), IndexSet::new());
    // Those of the newest versions.
    let mut first_missing_files: Option<Vec<String>> = None;
    loop {
        let texts = [(common.file.clone(), first.text()), (beside(&common.file, CA_FILE), ca.to_owned())];
        let (files, mut sources) = (UnwrittenFiles(texts.into()), Sources::new());
        let (loaded, mistakes) =
            config::load(&files, &common.file.to_string_lossy(), load::module_folders(common)?, &mut sources);
        let Some(loaded) = loaded else { return Err(CliError::from_diagnostics(mistakes, &sources)) };
        let vendor_folders = [beside(&common.file, "install")];
        let missing;
        (lock, missing) =
            obtain(&loaded, &lock, &vendor_folders, &LockFlags { fails_early: true, ..LockFlags::default() }, terminal)
                .await?;
        if missing.is_empty() {
            if let Some(note) = pass_over_incomplete(&mut first.services, &lock) {
                terminal.complain(&note);
            } else if !add_plugins(&mut first.services, &lock)? {
                first.services.iter().filter_map(note_on_completion).for_each(|note| terminal.complain(&note));
                return Ok((platform_without_secrets(&loaded, &lock, &sources)?, lock));
            }
            continue;
        }
        let note = first.services.iter_mut().find_map(|service| pass_over_missing(service, &missing));
        passed_over.extend(missing.iter().map(|artifact| report_of(artifact, &loaded.modules)));
        let files = first_missing_files.get_or_insert_with(|| missing.iter().filter_map(vendor_file).collect());
        let Some(note) = note else {
            let files = if files.is_empty() { "the vendor's download".to_owned() } else { files.join(" and ") };
            return Err(CliError::with_help(
                format!("{}\nnothing was written", Vec::from_iter(passed_over).join("\n")),
                format!("put {files} into the folder `install` beside the file, and run the same command again"),
            ));
        };
        terminal.complain(&note);
    }
}

/// The first of the vendor's files that would deliver an artifact.
fn vendor_file(missing: &Unobtainable) -> Option<String> {
    missing
        .tries
        .iter()
        .find_map(|(_, error)| if let ArtifactError::Absent { name, .. } = error { Some(name.clone()) } else { None })
}

/// Files of this machine, and those that `init` is going to write.
struct UnwrittenFiles(BTreeMap<PathBuf, String>);

impl Files for UnwrittenFiles {
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String> {
        let absolute = |path: &Path| std::path::absolute(path).ok();
        match self.0.iter().find(|(unwritten, _)| absolute(unwritten) == absolute(Path::new(path))) {
            Some((_, text)) => Ok(text.clone().into_bytes()),
            None => DiskFiles.read(path, limit),
        }
    }

    fn list(&self, folder: &str) -> Result<Vec<String>, String> {
        DiskFiles.list(folder)
    }
}

fn needed_plugins(service: &FirstService) -> &[StarterPlugin] {
    service.module.release.secure_starter.as_ref().map_or(&[], |starter| &starter.plugins)
}

/// The parts of software that the services need of each other.
fn needed_parts(services: &[FirstService]) -> Vec<String> {
    services.iter().filter_map(|service| service.module.release.starter.as_ref()?.part.clone()).collect()
}

/// Whether this software needs a plugin, and can have it. Only a build that lacks a needed part is completed.
fn is_needed(plugin: &StarterPlugin, version: &Version, locked: Option<&Locked>, parts: &[String]) -> bool {
    let has_part = |path: &String| locked?.has_part(path);
    let has_its_part = plugin.bundled.as_ref().and_then(has_part);
    let Some(versions) = &plugin.completes else { return has_its_part != Some(true) };
    let is_incomplete = parts.iter().any(|part| has_part(part) == Some(false));
    is_incomplete && has_its_part == Some(false) && version.starts_with(versions)
}

/// Says that the software of a service is put together from several builds.
fn note_on_completion(service: &FirstService) -> Option<String> {
    let is_declared = |plugin: &&StarterPlugin| service.plugins.iter().any(|(name, _)| name == plugin.name.as_str());
    let completing = needed_plugins(service).iter().filter(|plugin| plugin.completes.is_some()).filter(is_declared);
    let names: Vec<&str> = completing.map(|plugin| plugin.name.as_str()).collect();
    let (module, version) = (&service.module.name.value, service.version.as_ref()?);
    (!names.is_empty()).then(|| {
        format!(
            "note: the vendor's archive of {module} can't be had here, so init has put {version} together from the registries: \
             {} come from another build\n  \
             for the vendor's own, put its archive into `install`, and run init in an empty folder\n",
            names.join(", ")
        )
    })
}

/// Declares the plugins that the locked software does not contain. Returns whether there were any.
fn add_plugins(services: &mut [FirstService], lock: &Lock) -> Result<bool, CliError> {
    let (parts, mut has_added) = (needed_parts(services), false);
    for service in services.iter_mut().filter(|service| service.plugins.is_empty()) {
        let Some(version) = &service.version else { continue };
        let locked = lock.entry(&LockKey::new(service.module.name.value.clone(), None, version.clone()));
        let mut plugins = Vec::new();
        for plugin in needed_plugins(service).iter().filter(|plugin| is_needed(plugin, version, locked, &parts)) {
            let its_version =
                expr::render(&plugin.version.0.value, &json!({ "version": version.as_str() })).map_err(|error| {
                    CliError::new(format!("the version of the plugin {} is unknown: {error}", plugin.name))
                })?;
            plugins.push((plugin.name.to_string(), its_version));
        }
        has_added |= !plugins.is_empty();
        service.plugins = plugins;
    }
    Ok(has_added)
}

/// Passes over a version that no source delivers, and returns a note about it. A service without plugins keeps its newest
/// version.
fn pass_over_missing(service: &mut FirstService, missing: &[Unobtainable]) -> Option<String> {
    let key = &missing.iter().find(|one| one.key.module == service.module.name.value)?.key;
    if needed_plugins(service).is_empty() {
        return None;
    }
    take_older_version(service, &format!("no source delivers {key}"))
}

/// Passes over a version whose software lacks a part that another service needs, and returns a note about it.
fn pass_over_incomplete(services: &mut [FirstService], lock: &Lock) -> Option<String> {
    let parts = needed_parts(services);
    services.iter_mut().find_map(|service| {
        let key = LockKey::new(service.module.name.value.clone(), None, service.version.clone()?);
        let locked = lock.entry(&key)?;
        let is_given = |part: &String| {
            let gives = |plugin: &StarterPlugin| plugin.bundled.as_ref() == Some(part);
            needed_plugins(service)
                .iter()
                .any(|plugin| gives(plugin) && is_needed(plugin, &key.version, Some(locked), &parts))
        };
        let part = parts.iter().find(|part| locked.has_part(part) == Some(false) && !is_given(part))?;
        take_older_version(service, &format!("{key} lacks {part}"))
    })
}

/// Goes to the next tested version, and returns a note with the reason.
fn take_older_version(service: &mut FirstService, reason: &str) -> Option<String> {
    let (name, tested) = (&service.module.name.value, &service.module.release.tested);
    let older = tested.iter().skip_while(|version| Some(*version) != service.version.as_ref()).nth(1)?.clone();
    let note = format!("note: {reason}; trying {name} {older}\n");
    (service.version, service.plugins) = (Some(older), Vec::new());
    Some(note)
}
