//! Adds and removes the operators of the sealed file.

use super::NEXT;
use crate::cli::error::CliError;
use crate::cli::flags::CommonFlags;
use crate::cli::sealed_file::{self, StoredSecrets};
use crate::cli::{load, secret_stores};
use crate::model::{Cluster, SecretSource};
use crate::pki;
use crate::sealed::SealedSecrets;
use std::collections::BTreeSet;
use std::fmt::Write as _;

/// No secrets yet, for the operators with these public keys.
pub(in crate::cli) fn for_operators(keys: &[String]) -> Result<SealedSecrets, CliError> {
    let mut secrets = SealedSecrets::default();
    add_all(&mut secrets, keys)?;
    Ok(secrets)
}

/// Adds the operators with these public keys. A key that is there already keeps its name.
pub(super) fn add_all(secrets: &mut SealedSecrets, keys: &[String]) -> Result<(), CliError> {
    for key in keys {
        let operator = sealed_file::operator(key)?;
        if secrets.index().operators.values().any(|listed| *listed == operator.key) {
            continue;
        }
        if secrets.index().operators.contains_key(&operator.name) {
            return Err(CliError::with_help(
                format!("an operator with another key has the name {}; nothing was written", operator.name),
                "write another name as the comment at the end of the new key's line",
            ));
        }
        secrets.add_operator(operator);
    }
    Ok(())
}

/// `esplan secrets add-operator KEY`
pub(super) fn add(common: &CommonFlags, key: &str) -> Result<String, CliError> {
    let mut stored = StoredSecrets::read_existing(&common.file)?;
    let before = stored.open()?;
    let mut secrets = before.clone();
    add_all(&mut secrets, &[key.to_owned()])?;
    if secrets == before {
        return Ok(format!("{} has this key already; its operators: {}\n", stored.path.display(), stored.operators()));
    }
    stored.replace(&secrets)?;
    Ok(format!("{}: sealed for {}\n", stored.path.display(), stored.operators()))
}

/// `esplan secrets remove-operator NAME`
pub(super) fn remove(common: &CommonFlags, name: &str) -> Result<String, CliError> {
    let loaded = load::read(common)?.loaded;
    let mut stored = StoredSecrets::read_existing(&common.file)?;
    let (operators, shown) = (&stored.file.index.operators, stored.path.display().to_string());
    if !operators.contains_key(name) {
        let message = format!("{shown} has no operator of this name; nothing was written");
        return Err(CliError::with_help(message, format!("name one of these: {}", stored.operators())));
    }
    if operators.len() == 1 {
        let message = format!("{name} is the only operator, so no key would open {shown}; nothing was written");
        return Err(CliError::with_help(message, "add another one first: esplan secrets add-operator KEY"));
    }
    let mut secrets = stored.open()?;
    secrets.remove_operator(name);
    stored.replace(&secrets)?;

    let mut report = format!(
        "{shown}: sealed for {}\n\
         {name} can still open its earlier versions. Take the key's access to the hosts and to git away, then replace these:\n",
        stored.operators()
    );
    let keys = pki::key_secrets(&loaded);
    let known = &secrets.index().secrets;
    let width = known.keys().map(String::len).max().unwrap_or_default();
    for secret in known.keys() {
        _ = writeln!(report, "  {secret:width$}  {}", how_to_replace(secret, &loaded.cluster, &keys));
    }
    let own_removal = "That was your key. Next: commit the file; another operator must run `esapply`.\n";
    Ok(report + if stored.is_for_found_key() { NEXT } else { own_removal })
}

/// `keys` are the secrets that are private keys of services.
fn how_to_replace(secret: &str, cluster: &Cluster, keys: &BTreeSet<String>) -> String {
    let Some(spec) = cluster.secrets.get(secret) else {
        return "it is not declared; change it wherever its value is still valid".to_owned();
    };
    let is_sealed = spec.source == SecretSource::Sealed;
    if cluster.authority_with_key(secret).is_some() && !is_sealed {
        "replace the CA: esplan manual certificates".to_owned()
    } else if keys.contains(secret) {
        "get a new key and certificate: esplan manual own-certificates".to_owned()
    } else if cluster.is_passphrase(secret) {
        "replace it together with its key".to_owned()
    } else if is_sealed {
        format!("esplan secrets set {secret} --random")
    } else {
        format!("change it in {}", secret_stores::in_words(&spec.source))
    }
}
