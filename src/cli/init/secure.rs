//! `esplan init --secure`: a CA, passwords, and a platform without an open port; or no file at all.

use super::software::lock_with_plugins;
use super::text::{CA_FILE, CA_KEY, FirstPlatform, SECRETS_FOLDER};
use crate::cli::claim::rfc3339;
use crate::cli::error::CliError;
use crate::cli::files::beside;
use crate::cli::flags::CommonFlags;
use crate::cli::format::write;
use crate::cli::lock::{LockFlags, lock};
use crate::cli::sealed_file::{self, StoredSecrets};
use crate::cli::terminal::Terminal;
use crate::cli::{pinned_modules, private_files, secret_commands, secret_stores};
use crate::lock::Lock;
use crate::model::{Hidden, Module};
use crate::pki::{self, KeyAndCertificate};
use crate::render;
use crate::sealed::SealedSecrets;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

/// Refuses a platform that can't be secured or written. `modules` are all that exist.
pub(super) fn refuse_obstacles(file: &Path, first: &FirstPlatform, modules: &[Arc<Module>]) -> Result<(), CliError> {
    refuse_open_services(first, modules)?;
    refuse_existing(file)
}

/// The operators with these public keys; `None` without keys. Refuses before the downloads if this operator is not among them.
pub(super) fn operators(file: &Path, keys: &[String]) -> Result<Option<SealedSecrets>, CliError> {
    if keys.is_empty() {
        return Ok(None);
    }
    let secrets = secret_commands::for_operators(keys)?;
    StoredSecrets::new(file, &secrets)?;
    Ok(Some(secrets))
}

/// Writes the platform.
pub(super) async fn init(common: &CommonFlags, mut first: FirstPlatform, terminal: &Terminal) -> Result<(), CliError> {
    let ca = pki::new_authority(&first.cluster, SystemTime::now()).map_err(|error| CliError::new(error.to_string()))?;
    // The downloads take minutes. No file exists until they are over, so an interruption leaves none.
    let (platform, locked) = lock_with_plugins(common, &mut first, &ca.certificate, terminal).await?;
    let open_ports = render::open_ports(&platform.open_ports());
    if !open_ports.is_empty() {
        let message = format!("the platform would have {}; nothing was written", open_ports.join(", and "));
        return Err(CliError::with_help(message, "correct `secure-starter` or `port-security` in these modules"));
    }
    refuse_existing(&common.file)?;
    let written = match write_files(&common.file, &first, &ca, &locked) {
        Ok(()) => lock(common, &LockFlags::default(), terminal).await.map(drop),
        failed => failed,
    };
    if written.is_err() {
        for path in paths(&common.file) {
            // The first error is the one to report.
            _ = std::fs::remove_file(&path).or_else(|_| std::fs::remove_dir_all(&path));
        }
    }
    written?;
    let [file, ca, folder, sealed, ..] = paths(&common.file).map(|path| path.display().to_string());
    let content = format!("the key of the CA and {}", render::count(first.passwords().count(), "password"));
    terminal.print(&format!("{file}, {ca}: written\n"));
    terminal.print(&match &first.sealed_for {
        Some(secrets) => {
            format!("{sealed}: {content}, sealed for {}; add it to git\n", secrets.index().operator_names())
        }
        None => format!(
            "{folder}: {content}; git ignores this folder, so keep a copy in a safe place\n  \
             or let git and the hosts carry them, encrypted: esplan secrets seal --for ~/.ssh/id_ed25519.pub\n"
        ),
    });
    Ok(())
}

/// Why `init` can't secure the service of a module; `None` if it can.
pub(super) fn obstacle(module: &Module) -> Option<&str> {
    match &module.release.secure_starter {
        Some(starter) => starter.refuse.as_deref(),
        None if module.tls.is_none() => Some("its module has no TLS"),
        None => Some("its module has no `secure-starter`"),
    }
}

/// Refuses a platform with a service that would stay open.
fn refuse_open_services(first: &FirstPlatform, modules: &[Arc<Module>]) -> Result<(), CliError> {
    let refusal = |module: &Module| Some(format!("{} can't be secured: {}", module.name.value, obstacle(module)?));
    let refusals: Vec<String> = first.services.iter().filter_map(|service| refusal(&service.module)).collect();
    if refusals.is_empty() {
        return Ok(());
    }
    Err(CliError::with_help(
        format!("{}; nothing was written", refusals.join("; ")),
        format!(
            "{}; a role that you add later is listed by each plan as open",
            super::usable_names_help(modules, true)
        ),
    ))
}

/// Everything that it writes, also through `esplan lock`.
fn paths(file: &Path) -> [PathBuf; 6] {
    let [ca, secrets, lock] = [CA_FILE, SECRETS_FOLDER, "cluster.lock"].map(|name| beside(file, name));
    [file.to_owned(), ca, secrets, sealed_file::path(file), lock, pinned_modules::folder(file)]
}

fn refuse_existing(file: &Path) -> Result<(), CliError> {
    let Some(path) = paths(file).into_iter().find(|path| path.symlink_metadata().is_ok()) else { return Ok(()) };
    Err(CliError::with_help(
        format!("{} exists already; nothing was written", path.display()),
        "run it in an empty folder",
    ))
}

fn write_files(file: &Path, first: &FirstPlatform, ca: &KeyAndCertificate, locked: &Lock) -> Result<(), CliError> {
    let [file, ca_file, folder, _, lock_file, _] = paths(file);
    let mut values = vec![(CA_KEY, Hidden::new(ca.key.expose().trim_end()))];
    for name in first.passwords() {
        values.push((name, secret_stores::random_password()?));
    }
    match &first.sealed_for {
        Some(operators) => write_sealed(&file, operators.clone(), values)?,
        None => write_in_clear(&folder, &values)?,
    }
    write(&ca_file, &ca.certificate)?;
    write(&lock_file, &locked.to_kdl())?;
    write(&file, &first.text())
}

fn write_sealed(file: &Path, mut secrets: SealedSecrets, values: Vec<(&str, Hidden)>) -> Result<(), CliError> {
    let now = rfc3339(SystemTime::now());
    for (name, value) in values {
        secrets.set(name, value, &now);
    }
    StoredSecrets::new(file, &secrets)?.write()
}

fn write_in_clear(folder: &Path, values: &[(&str, Hidden)]) -> Result<(), CliError> {
    private_files::make_folder(folder)?;
    for (name, value) in values {
        private_files::write(folder, name, &Hidden::new(&format!("{}\n", value.expose())))?;
    }
    Ok(())
}
