//! `esplan client`: the files with which a client outside the platform reaches a service.

use super::error::CliError;
use super::exit::Exit;
use super::files::beside;
use super::flags::CommonFlags;
use super::terminal::Terminal;
use super::{format, load, private_files, secrets};
use crate::desired::{ClientAccess, ClientChoice, DesiredService, NoAccess, Platform};
use crate::diag::nearest;
use crate::inventory::printable;
use crate::model::{Hidden, Login, Module};
use crate::pki::SigningKey;
use crate::render;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

/// The file with `HOST:PORT` of each instance.
const ADDRESSES: &str = "addresses";

/// The file with the certificates of the CAs.
const CA: &str = "ca.pem";

/// The file with the key of the client, followed by its certificate.
const KEYSTORE: &str = "client.pem";

/// Flags of `esplan client`.
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = super::examples::CLIENT)]
pub struct ClientFlags {
    /// The service.
    pub service: String,
    /// The account to log in with, or the name in a client certificate; by default the only account.
    #[arg(long, value_name = "NAME")]
    pub account: Option<String>,
    /// The listener to connect to; by default the first one that takes the account.
    #[arg(long, value_name = "NAME")]
    pub listener: Option<String>,
    /// The folder: a new one, or that of an earlier run; by default clients/SERVICE-ACCOUNT beside the file.
    #[arg(long, value_name = "FOLDER")]
    pub out: Option<PathBuf>,
}

/// Writes the files. It prints no password and no key.
pub(crate) async fn client(common: &CommonFlags, flags: &ClientFlags, terminal: &Terminal) -> Result<Exit, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    let choice = ClientChoice { account: flags.account.as_deref(), listener: flags.listener.as_deref() };
    let access = platform
        .client_access(service(&platform, &flags.service)?, choice)
        .map_err(|NoAccess { message, help }| CliError::with_help(message, help))?;
    let folder = flags.out.clone().unwrap_or_else(|| beside(&common.file, "clients").join(folder_name(&access)));
    let absolute = std::path::absolute(&folder).map_err(|cause| CliError::new(format!("--out: {cause}")))?;
    let absolute = absolute.to_string_lossy();

    // Everything is rendered before the first file is written.
    let password = access.password.as_ref().and_then(|secret| platform.secrets.get(&secret.0)?.value());
    let mut private = access.files(&absolute, password.map(Hidden::expose)).map_err(CliError::new)?;
    let example = access.example(&absolute).map_err(CliError::new)?;
    let mut notes = notes(common, &access);
    if access.service.client_certificate {
        let (keystore, note) = client_certificate(common, &platform, &access).await?;
        private.extend(keystore.map(|keystore| (KEYSTORE.to_owned(), keystore)));
        notes.push(note);
    }
    let addresses = access.service.addresses.join("\n") + "\n";
    let public = [(ADDRESSES, Some(&addresses)), (CA, access.service.ca.as_ref())];

    private_files::make_folder(&folder)?;
    let mut written = Vec::new();
    for (name, text) in public.into_iter().filter_map(|(name, text)| Some((name, text?))) {
        format::write(&folder.join(name), text)?;
        written.push(name);
    }
    for (name, text) in &private {
        private_files::write(&folder, name, text)?;
        written.push(name);
    }
    terminal.print(&format!("{}: {} written\n", folder.display(), written.join(", ")));
    for note in notes {
        terminal.complain(&format!("note: {note}\n"));
    }
    if let Some(example) = example {
        terminal.print(&format!("Try: {}\n", printable(&example, usize::MAX)));
    }
    Ok(Exit::Done)
}

fn service<'a>(platform: &'a Platform, name: &str) -> Result<&'a DesiredService, CliError> {
    platform.services.values().find(|service| service.name.as_str() == name).ok_or_else(|| {
        let known: Vec<&str> = platform.services.values().map(|service| service.name.as_str()).collect();
        let near = nearest(name, known.iter().copied()).map(|near| format!("did you mean `{near}`? "));
        let help = format!("{}the platform runs {}", near.unwrap_or_default(), known.join(", "));
        CliError::with_help(format!("there is no service `{name}`"), help)
    })
}

/// `SERVICE-ACCOUNT`. The name of an account can have any character.
fn folder_name(access: &ClientAccess<'_>) -> String {
    let service = &access.service.service;
    let Some(user) = &access.user else { return service.clone() };
    format!("{service}-{}", user.replace(|c: char| !c.is_alphanumeric() && !"._-".contains(c), "_"))
}

/// What the files lack.
fn notes(common: &CommonFlags, access: &ClientAccess<'_>) -> Vec<String> {
    let (module, service) = (&access.instance.module, &access.service);
    let mut notes = Vec::new();
    if module.client.files.is_empty() && unpinned(common, module).is_some_and(|newer| !newer.client.files.is_empty()) {
        notes.push(format!(
            "the pinned module {} has no files for clients; `esplan lock --update-modules` pins one that has",
            module.name.value
        ));
    }
    if service.login == Login::Password && access.password.is_none() && !module.client.accounts.is_empty() {
        notes.push(format!(
            "{} asks for a password, and the files have none: declare an account with `password`",
            service.service
        ));
    }
    if access.password.is_some() && !service.tls {
        notes.push("this listener has no TLS, so others on the network can read the login".to_owned());
    }
    notes
}

fn unpinned(common: &CommonFlags, module: &Module) -> Option<Arc<Module>> {
    let own = common.modules.clone().unwrap_or_else(|| beside(&common.file, "modules"));
    load::module(&load::in_search_order(&own, false, None), &module.name.value)
}

/// A new key with its certificate, if the file has the key of the service's CA; and a note for the operator.
async fn client_certificate(
    common: &CommonFlags,
    platform: &Platform,
    access: &ClientAccess<'_>,
) -> Result<(Option<Hidden>, String), CliError> {
    let ca = access.instance.tls.as_ref().map(|tls| &tls.ca);
    let (Some(ca), Some(user)) = (ca, &access.user) else { return Ok((None, bring_your_own())) };
    let Some(secret) = &ca.key else { return Ok((None, bring_your_own())) };
    let failed = |why: String| {
        let help = format!("run it where the secret \"{}\" has the key of the CA", secret.name);
        CliError::with_help(
            format!("the CA `{}` can't sign the client's certificate: {why}; nothing was written", ca.name),
            help,
        )
    };
    let stores = secrets::stores_of_authority(secret, ca.passphrase.as_ref(), &common.file)?;
    let key = secrets::key_of_authority(secret, ca.passphrase.as_ref(), &stores).await;
    let key = key.map_err(|(why, _)| failed(why))?;
    let signed = SigningKey::new(&ca.text, &key)
        .and_then(|key| key.client_certificate(platform.cluster.as_str(), user, ca.lifetime, SystemTime::now()))
        .map_err(|error| failed(error.to_string()))?;
    let keystore = Hidden::new(&format!("{}{}", signed.key.expose(), signed.certificate));
    let note = format!("{KEYSTORE} is valid for {}; the same command writes a new one", render::duration(ca.lifetime));
    Ok((Some(keystore), note))
}

fn bring_your_own() -> String {
    format!(
        "this listener asks for a client certificate, and cluster.kdl has no key of its CA: get one from the CA, and put its \
         key (PKCS #8), followed by the certificate, into {KEYSTORE}"
    )
}
