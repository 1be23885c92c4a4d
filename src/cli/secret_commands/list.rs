//! The list of secrets and operators. It needs no key, and reads no value.

use crate::cli::error::CliError;
use crate::cli::flags::CommonFlags;
use crate::cli::sealed_file::{self, StoredSecrets};
use crate::cli::{load, secret_stores};
use crate::model::{SecretSource, SecretSpec};
use crate::sealed::SealedEntry;
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// A line for each declared or sealed secret, and one with the operators.
pub(super) fn list(common: &CommonFlags) -> Result<String, CliError> {
    let declared = load::read(common)?.loaded.cluster.secrets;
    let needs_file = declared.values().any(sealed_file::is_needed_by);
    let stored =
        if needs_file { Some(StoredSecrets::read_existing(&common.file)?) } else { StoredSecrets::read(&common.file)? };
    let sealed = stored.as_ref().map_or_default(|stored| stored.file.index.secrets.clone());
    let mut rows = BTreeMap::new();
    for name in sealed.keys() {
        rows.insert(name, "sealed, and not declared".to_owned());
    }
    for (name, spec) in &declared {
        rows.insert(name, state(spec, sealed.get(name)));
    }
    let width = rows.keys().map(|name| name.len()).max().unwrap_or_default();
    let mut text = String::new();
    for (name, state) in &rows {
        _ = writeln!(text, "{name:width$}  {state}");
    }
    _ = match stored {
        Some(stored) => writeln!(text, "operators: {}", stored.operators()),
        None if rows.is_empty() => writeln!(text, "{} declares no secret", common.file.display()),
        None => {
            writeln!(text, "No secret is sealed. To keep them in git and on the hosts: esplan secrets seal --for KEY")
        }
    };
    Ok(text)
}

fn state(spec: &SecretSpec, entry: Option<&SealedEntry>) -> String {
    let mut parts = vec![match (&spec.source, entry) {
        (SecretSource::Sealed, Some(entry)) => format!("sealed at {}", entry.set_at),
        (SecretSource::Sealed, None) => format!("has no value: esplan secrets set {}", spec.name),
        (other, _) => secret_stores::in_words(other),
    }];
    parts.extend(spec.previous.is_some().then(|| "its previous value is still declared".to_owned()));
    if entry.is_some() && !sealed_file::is_needed_by(spec) {
        parts.push(format!("operators can read a sealed copy: esplan secrets remove {}", spec.name));
    }
    if let Some(entry) = entry.filter(|entry| !entry.known_to.is_empty()) {
        let removed: Vec<&str> = entry.known_to.iter().map(String::as_str).collect();
        parts.push(format!("replace it: known to {}", removed.join(", ")));
    }
    parts.join("; ")
}
