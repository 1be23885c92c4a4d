//! Changes the sealed key of a CA.

use super::{NEXT, declarations};
use crate::certificates::Certificate;
use crate::cli::claim::rfc3339;
use crate::cli::error::CliError;
use crate::cli::sealed_file::StoredSecrets;
use crate::config::Loaded;
use crate::model::{Authority, Hidden, SecretSpec};
use crate::pki::{self, OwnKey, SigningKey};
use crate::sealed::SealedSecrets;
use std::path::Path;
use std::time::SystemTime;

/// `esplan secrets set SECRET --random` for the key of a CA: seals a new key, and writes its certificate into the CA's file.
pub(super) fn replace(
    loaded: &Loaded,
    authority: &Authority,
    secret: &str,
    stored: &mut StoredSecrets,
    mut sealed: SealedSecrets,
) -> Result<String, CliError> {
    let path = replaceable_file(loaded, authority, secret).map_err(|why| {
        CliError::with_help(
            format!("es_cluster can't make a new CA `{}`: {why}; nothing was written", authority.name),
            format!(
                "write the new certificate into its file, and give the key: esplan secrets set {secret} < FILE; \
                 see \"Replace a CA\" in `esplan manual certificates`"
            ),
        )
    })?;
    let now = SystemTime::now();
    let new =
        pki::new_authority(loaded.cluster.name.as_str(), now).map_err(|error| CliError::new(error.to_string()))?;
    let (before, key) = (sealed.clone(), Hidden::new(new.key.expose().trim_end()));
    sealed.set(secret, key, &rfc3339(now));
    // The key goes first: after an interruption plans warn that it does not belong to the certificate, and no host has changed.
    stored.replace(&sealed)?;
    declarations::replace(Path::new(path), &new.certificate)
        .or_else(|error| stored.replace(&before).and(Err(error)))?;
    Ok(format!(
        "{}: {secret} has a new value\n\
         {path}: a new certificate of the CA `{}`. Give it to clients outside the platform before you apply\n{NEXT}",
        stored.path.display(),
        authority.name
    ))
}

/// Refuses a key that the CA can't sign with, since it would take the place of the one that works. A key with a declared
/// passphrase is left to the next plan, because that may change with the next command.
pub(super) fn refuse_foreign_key(authority: &Authority, spec: &SecretSpec, value: &Hidden) -> Result<(), CliError> {
    let secret = &spec.name;
    let key = match OwnKey::read(value.expose().as_bytes(), None) {
        Ok(key) => key,
        Err(_) if spec.passphrase.is_some() => return Ok(()),
        Err(_) => {
            return Err(CliError::with_help(
                format!("the key is encrypted, and secret \"{secret}\" has no `passphrase`; nothing was written"),
                format!(
                    "add passphrase=\"SECRET\" to its line; or decrypt it: openssl pkey -in FILE | esplan secrets set {secret}"
                ),
            ));
        }
    };
    SigningKey::new(&authority.certificate, &key.pem()).map(drop).map_err(|why| {
        CliError::with_help(
            format!("the CA `{}` can't sign with this key: {why}; nothing was written", authority.name),
            format!(
                "first write the key's certificate into the CA's file; or make a new CA: esplan secrets set {secret} --random"
            ),
        )
    })
}

/// The path of the CA's file, or why a new certificate must not take its place.
fn replaceable_file<'a>(loaded: &'a Loaded, authority: &Authority, secret: &str) -> Result<&'a str, String> {
    let path = loaded.authority_paths.get(&authority.name.value).ok_or("its file is not known")?;
    let certificates = Certificate::all_from_pem(&authority.certificate).map_err(|why| format!("{path}: {why}"))?;
    match certificates.as_slice() {
        [only] if only.is_self_signed() => {}
        [_] => return Err(format!("another CA has signed {path}")),
        several => return Err(format!("{path} has {} certificates, and the others would be lost", several.len())),
    }
    let real_path = |path: &str| std::fs::canonicalize(path).unwrap_or_else(|_| path.into());
    let is_same_file = |other: &str| real_path(other) == real_path(path);
    let shares_key_or_file = |other: &&Authority| {
        other.key().is_some_and(|key| key.as_str() == secret)
            || loaded.authority_paths.get(&other.name.value).is_some_and(|file| is_same_file(file))
    };
    let mut others = loaded.cluster.authorities.values().filter(|other| other.name.value != authority.name.value);
    if let Some(other) = others.find(shares_key_or_file) {
        return Err(format!("the CA `{}` has the same key or file", other.name));
    }
    // Such a role would trust the new CA alone, while the service still has certificates of the old one.
    if let Some((place, _)) = loaded.certificate_paths.iter().find(|(_, named)| is_same_file(&named.value)) {
        return Err(format!("the role {} also names {path}", place.role));
    }
    Ok(path)
}
