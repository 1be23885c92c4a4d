//! Chooses and fetches the software of a secured platform, before any of its files exists.

use super::text::{CA_FILE, FirstPlatform, FirstService};
use crate::artifact::Unobtainable;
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
use crate::lock::{Lock, LockKey};
use crate::model::StarterPlugin;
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
    loop {
        let texts = [(common.file.clone(), first.text()), (beside(&common.file, CA_FILE), ca.to_owned())];
        let (files, mut sources) = (UnwrittenFiles(texts.into()), Sources::new());
        let (loaded, mistakes) =
            config::load(&files, &common.file.to_string_lossy(), load::module_folders(common)?, &mut sources);
        let Some(loaded) = loaded else { return Err(CliError::from_diagnostics(mistakes, &sources)) };
        let vendor_folders = [beside(&common.file, "install")];
        let missing;
        (lock, missing) = obtain(&loaded, &lock, &vendor_folders, &LockFlags::default(), terminal).await?;
        if missing.is_empty() {
            if let Some(note) = pass_over_incomplete(&mut first.services, &lock) {
                terminal.complain(&note);
            } else if !add_plugins(&mut first.services, &lock)? {
                return Ok((platform_without_secrets(&loaded, &lock, &sources)?, lock));
            }
            continue;
        }
        let note = first.services.iter_mut().find_map(|service| pass_over_missing(service, &missing));
        passed_over.extend(missing.iter().map(|artifact| report_of(artifact, &loaded.modules)));
        let Some(note) = note else {
            return Err(CliError::with_help(
                format!("{}\nnothing was written", Vec::from_iter(passed_over).join("\n")),
                "put the vendor's download into the folder `install` beside the file, and run the same command again",
            ));
        };
        terminal.complain(&note);
    }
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

/// Declares the plugins that the locked software does not contain. Returns whether there were any.
fn add_plugins(services: &mut [FirstService], lock: &Lock) -> Result<bool, CliError> {
    let mut has_added = false;
    for service in services.iter_mut().filter(|service| service.plugins.is_empty()) {
        let Some(version) = &service.version else { continue };
        let locked = lock.entry(&LockKey::new(service.module.name.value.clone(), None, version.clone()));
        let is_bundled = |path: &String| locked.is_some_and(|locked| locked.has_part(path) == Some(true));
        let mut plugins = Vec::new();
        for plugin in needed_plugins(service).iter().filter(|plugin| !plugin.bundled.as_ref().is_some_and(is_bundled)) {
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
    let starters = services.iter().filter_map(|service| service.module.release.starter.as_ref());
    let parts: Vec<String> = starters.filter_map(|starter| starter.part.clone()).collect();
    services.iter_mut().find_map(|service| {
        let key = LockKey::new(service.module.name.value.clone(), None, service.version.clone()?);
        let locked = lock.entry(&key)?;
        let part = parts.iter().find(|part| locked.has_part(part) == Some(false))?;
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
