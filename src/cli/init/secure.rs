//! `esplan init --secure`: a CA, passwords, and a platform without an open port; or no file at all.

use super::software::lock_with_plugins;
use super::text::{CA_FILE, CA_KEY, FirstPlatform, SECRETS_FOLDER};
use crate::cli::error::CliError;
use crate::cli::files::beside;
use crate::cli::flags::CommonFlags;
use crate::cli::format::write;
use crate::cli::lock::{LockFlags, lock};
use crate::cli::terminal::Terminal;
use crate::cli::{pinned_modules, private_files};
use crate::lock::Lock;
use crate::model::{Hidden, Module};
use crate::pki::{self, KeyAndCertificate};
use crate::render;
use ring::rand::{SecureRandom as _, SystemRandom};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

/// Random bytes in a password.
const PASSWORD_BYTES: usize = 16;

/// Refuses a platform that can't be secured or written. `modules` are all that exist.
pub(super) fn refuse_obstacles(file: &Path, first: &FirstPlatform, modules: &[Arc<Module>]) -> Result<(), CliError> {
    refuse_open_services(first, modules)?;
    refuse_existing(file)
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
    let [file, ca, secrets, ..] = paths(&common.file).map(|path| path.display().to_string());
    terminal.print(&format!(
        "{file}, {ca}: written\n\
         {secrets}: the key of the CA and {}; git ignores this folder, so keep a copy in a safe place\n",
        render::count(first.passwords().count(), "password"),
    ));
    Ok(())
}

/// Why `init` can't secure the service of a module; `None` if it can.
fn obstacle(module: &Module) -> Option<&str> {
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
    let securable = modules.iter().filter(|module| module.release.starter.is_some() && obstacle(module).is_none());
    let securable: Vec<&str> = securable.map(|module| module.name.as_str()).collect();
    Err(CliError::with_help(
        format!("{}; nothing was written", refusals.join("; ")),
        format!(
            "init --secure can use {}; a role that you add later is listed by each plan as open",
            securable.join(", ")
        ),
    ))
}

/// Everything that it writes, also through `esplan lock`.
fn paths(file: &Path) -> [PathBuf; 5] {
    let [ca, secrets, lock] = [CA_FILE, SECRETS_FOLDER, "cluster.lock"].map(|name| beside(file, name));
    [file.to_owned(), ca, secrets, lock, pinned_modules::folder(file)]
}

fn refuse_existing(file: &Path) -> Result<(), CliError> {
    let Some(path) = paths(file).into_iter().find(|path| path.symlink_metadata().is_ok()) else { return Ok(()) };
    Err(CliError::with_help(
        format!("{} exists already; nothing was written", path.display()),
        "run it in an empty folder",
    ))
}

fn write_files(file: &Path, first: &FirstPlatform, ca: &KeyAndCertificate, locked: &Lock) -> Result<(), CliError> {
    let [file, ca_file, secrets, lock_file, _] = paths(file);
    private_files::make_folder(&secrets)?;
    private_files::write(&secrets, CA_KEY, &ca.key)?;
    for name in first.passwords() {
        private_files::write(&secrets, name, &new_password()?)?;
    }
    write(&ca_file, &ca.certificate)?;
    write(&lock_file, &locked.to_kdl())?;
    write(&file, &first.text())
}

/// A line of hexadecimal digits, which no format has to escape.
fn new_password() -> Result<Hidden, CliError> {
    let mut bytes = [0; PASSWORD_BYTES];
    SystemRandom::new()
        .fill(&mut bytes)
        .map_err(|_| CliError::new("the system gives no random numbers for a password"))?;
    Ok(Hidden::new(&format!("{}\n", data_encoding::HEXLOWER.encode(&bytes))))
}
