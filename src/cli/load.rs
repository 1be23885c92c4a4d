//! The operator's files → the desired state.

use super::claim::rfc3339;
use super::description::{ReadFiles, RecordedFiles, describe, not_carried};
use super::error::CliError;
use super::files::DiskFiles;
pub(crate) use super::files::beside;
use super::flags::CommonFlags;
use super::sealed_file::StoredSecrets;
use super::{built_in, module_updates, pinned_modules, secrets};
use crate::certificates::OpenedFiles;
use crate::config::{self, Loaded, ModuleFolder, ModuleOrigin, ModuleSearchPath, Reach};
use crate::desired::{self, Platform};
use crate::diag::{Diagnostics, Sources};
use crate::lock::Lock;
use crate::model::{Digest, Module, ModuleName, Role};
use crate::pki::OwnCertificates;
use crate::render::RolePlaces;
use std::path::Path;
use std::sync::Arc;

/// Largest lock file, in bytes.
const LOCK_LIMIT: u64 = 16 << 20;

/// The decoded files.
pub(crate) struct LoadedFiles {
    /// The cluster and its modules.
    pub(crate) loaded: Loaded,
    /// The texts, for diagnostics of later stages.
    pub(crate) sources: Sources,
    /// All files that were read.
    pub(crate) files: ReadFiles,
}

/// The folders of modules: the operator's own, those that `esplan lock` has pinned, and those of this release.
pub(crate) fn module_folders(common: &CommonFlags) -> Result<ModuleSearchPath, CliError> {
    let own = common.modules.clone().unwrap_or_else(|| beside(&common.file, "modules"));
    let pinned = pinned_modules::checked(&common.file)?;
    Ok(in_search_order(&own, common.modules.is_some(), pinned.as_deref()))
}

/// The folders of modules in the order in which they are searched.
pub(crate) fn in_search_order(own: &Path, own_is_required: bool, pinned: Option<&Path>) -> ModuleSearchPath {
    let folder = |path: &Path, origin, required| {
        let path = path.to_string_lossy().trim_end_matches('/').to_owned();
        ModuleFolder { path, origin, required }
    };
    let own = folder(own, ModuleOrigin::Own, own_is_required);
    let pinned = pinned.map(|path| folder(path, ModuleOrigin::Pinned, true));
    let built_in = folder(Path::new(built_in::FOLDER), ModuleOrigin::BuiltIn, true);
    ModuleSearchPath([own].into_iter().chain(pinned).chain([built_in]).collect())
}

/// Reads the cluster's file and the modules that it uses; every mistake in one error.
pub(crate) fn read(common: &CommonFlags) -> Result<LoadedFiles, CliError> {
    read_reach(common, Reach::InUse)
}

/// Like [`read`]; [`Reach::All`] also reads modules that no role uses.
pub(crate) fn read_reach(common: &CommonFlags, reach: Reach) -> Result<LoadedFiles, CliError> {
    read_with(common, module_folders(common)?, reach)
}

/// Reads the cluster's file with modules of these folders.
pub(crate) fn read_with(
    common: &CommonFlags,
    modules: ModuleSearchPath,
    reach: Reach,
) -> Result<LoadedFiles, CliError> {
    let mut sources = Sources::new();
    let file = common.file.to_string_lossy();
    let files = RecordedFiles::default();
    let (loaded, mut mistakes) = config::load_reach(&files, &file, modules, &mut sources, reach);
    match loaded {
        Some(loaded) if mistakes.is_empty() => {
            let today = rfc3339(std::time::SystemTime::now());
            let unusable = crate::pki::check_authorities(&loaded.cluster);
            if !unusable.is_empty() {
                return Err(CliError::from_diagnostics(unusable, &sources));
            }
            let expired = config::expired(&loaded.cluster, today.get(..10).unwrap_or_default());
            if expired.is_empty() {
                Ok(LoadedFiles { loaded, sources, files: files.into_read() })
            } else {
                Err(CliError::from_diagnostics(expired, &sources))
            }
        }
        _ => {
            if mistakes.is_empty() {
                mistakes.push(crate::diag::Diag::nowhere(crate::diag::Code::Unreadable, "the file can't be used"));
            }
            Err(CliError::from_diagnostics(mistakes, &sources))
        }
    }
}

/// `cluster.lock` with its digest; an absent one is empty.
pub(crate) fn read_lock(common: &CommonFlags, sources: &mut Sources) -> Result<(Lock, Digest), CliError> {
    read_lock_at(&beside(&common.file, "cluster.lock"), sources)
}

/// The same for a lock at another place.
pub(crate) fn read_lock_at(path: &Path, sources: &mut Sources) -> Result<(Lock, Digest), CliError> {
    let shown = path.display().to_string();
    let text = match std::fs::metadata(path) {
        Err(absent) if absent.kind() == std::io::ErrorKind::NotFound => return Ok((Lock::default(), Digest::of(b""))),
        Err(cause) => return Err(CliError::new(format!("{shown}: {cause}"))),
        Ok(meta) if meta.len() > LOCK_LIMIT => {
            return Err(CliError::with_help(
                format!("{shown} is too large to be a lock"),
                "write a new one: esplan lock",
            ));
        }
        Ok(_) => std::fs::read_to_string(path).map_err(|cause| CliError::new(format!("{shown}: {cause}")))?,
    };
    let digest = Digest::of(text.as_bytes());
    let id = sources.add(&shown, text.clone());
    let (lock, mistakes) = Lock::parse(&text, id);
    match lock {
        Some(lock) if mistakes.is_empty() => Ok((lock, digest)),
        _ => Err(CliError::from_diagnostics(mistakes, sources)),
    }
}

/// A module that no role uses; `None` when it is missing or has mistakes.
pub(crate) fn module(folders: &ModuleSearchPath, name: &ModuleName) -> Option<Arc<Module>> {
    config::load_module(&DiskFiles, name.as_str(), folders.clone(), &mut Sources::new()).0
}

/// Reads the file, its modules, the lock and the secrets. With a snapshot, secrets may have no value: it has their
/// marks.
pub(crate) async fn declared(
    common: &CommonFlags,
    snapshot: Option<&Path>,
) -> Result<(Platform, Vec<String>), CliError> {
    let DeclaredPlatform { platform, warnings, .. } = declared_with_facts(common, snapshot).await?;
    Ok((platform, warnings))
}

/// What the operator's files declare.
pub(crate) struct DeclaredPlatform {
    pub(crate) platform: Platform,
    pub(crate) warnings: Vec<String>,
    /// What a snapshot needs of the users' own keys.
    pub(crate) opened: OpenedFiles,
}

/// Like [`declared`].
pub(crate) async fn declared_with_facts(
    common: &CommonFlags,
    snapshot: Option<&Path>,
) -> Result<DeclaredPlatform, CliError> {
    let LoadedFiles { mut loaded, mut sources, mut files } = read(common)?;
    refuse_unlocked(common, &loaded)?;
    let (lock, digest) = read_lock(common, &mut sources)?;
    let sealed = StoredSecrets::of_cluster(&common.file, &loaded.cluster)?;
    let mut secrets = secrets::read(&loaded, &common.file, sealed.as_ref(), snapshot).await?;
    if let Some(sealed) = sealed {
        // As es_cluster writes it, so that the line ends of a checkout are no change.
        let text = sealed.text()?;
        // A run brings it to the hosts, so a saved plan holds only for this very file.
        loaded.file_digest = Digest::of_parts([&loaded.file_digest.bytes()[..], text.as_bytes()]);
        files.insert(sealed.path.to_string_lossy().into_owned(), text.into_bytes());
    }
    let own = OwnCertificates::open(&mut loaded, &mut secrets.values, &mut files, secrets.recorded.unwrap_or_default())
        .map_err(|mistakes| CliError::from_diagnostics(mistakes, &sources))?;
    let (platform, mistakes): (Option<Platform>, Diagnostics) =
        desired::expand(&loaded, &lock, digest, &secrets.values);
    let warnings = loaded.warnings.iter().map(|warning| warning.message.clone());
    let mut warnings: Vec<String> = warnings.chain(secrets.warnings).chain(module_updates::warning(&loaded)).collect();
    match platform {
        Some(mut platform) if mistakes.is_empty() => {
            platform.objections.extend(own.objections(&loaded, &platform));
            platform.description = describe(common, &platform, files).map(Arc::new);
            warnings.extend(secrets::guessable_sources(&platform).chain(secrets::kept_logins(&platform)));
            warnings.extend(not_carried(platform.description.as_deref()));
            Ok(DeclaredPlatform { platform, warnings, opened: own.opened })
        }
        _ => Err(CliError::from_diagnostics(mistakes, &sources)),
    }
}

/// Refuses to plan without a lock, or with modules that another release could have in another version.
fn refuse_unlocked(common: &CommonFlags, loaded: &Loaded) -> Result<(), CliError> {
    let lock = beside(&common.file, "cluster.lock");
    if !lock.exists() && loaded.modules.values().any(|module| module.artifact.is_some()) {
        let message = format!("{} does not exist; it names the exact software of each version", lock.display());
        return Err(CliError::with_help(message, "write it, and commit it with the file: esplan lock"));
    }
    let unpinned = loaded.module_origins.iter().filter(|(_, origin)| **origin == ModuleOrigin::BuiltIn);
    let unpinned: Vec<&str> = unpinned.map(|(name, _)| name.as_str()).collect();
    if unpinned.is_empty() {
        return Ok(());
    }
    let folder = pinned_modules::folder(&common.file);
    let message = format!("{} has no {}; it pins the modules of this release", folder.display(), unpinned.join(", "));
    Err(CliError::with_help(message, "write it, and commit it with the file: esplan lock"))
}

/// Where roles are declared, for formats that point into files.
pub(crate) fn places(common: &CommonFlags) -> Result<RolePlaces, CliError> {
    let LoadedFiles { loaded, sources, .. } = read(common)?;
    let place = |role: &Role| Some((role.id.clone(), sources.place(role.span)?));
    Ok(loaded.cluster.roles.iter().filter_map(place).collect())
}
