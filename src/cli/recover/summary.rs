//! What `esplan recover` prints at its end.

use crate::cli::sealed_file::StoredSecrets;
use crate::cli::secret_stores;
use crate::desired::Description;
use crate::inventory::printable;
use crate::model::{Cluster, SecretSource};
use crate::remote::RECOVERED_KEYS;
use crate::render::count;
use std::fmt::Write as _;
use std::path::Path;

/// Longest text of a host, in characters.
pub(super) const LONGEST: usize = 300;

/// The files that hosts don't carry; empty when there are none.
pub(super) fn missing_files(description: &Description) -> String {
    let files: Vec<String> = description.record.left_out.iter().map(|path| printable(path, LONGEST)).collect();
    if files.is_empty() {
        return String::new();
    }
    format!("Add these files, which hosts don't carry, because secrets are in them: {}\n", files.join(", "))
}

/// What was written, and what the operator has to add.
pub(super) fn summary(out: &Path, description: &Description, cluster: &Cluster) -> String {
    let record = &description.record;
    let shown = |text: &str| printable(text, LONGEST);
    let mut text = format!(
        "{}: the platform {} as {} applied it at {}\n",
        out.display(),
        cluster.name.as_str(),
        shown(&record.by),
        shown(&record.at)
    );
    if let Some(commit) = &record.commit {
        _ = writeln!(text, "It was made from commit {} in {}.", shown(commit), shown(&record.from));
    }
    if description.files.keys().any(|path| path.ends_with(RECOVERED_KEYS)) {
        _ = writeln!(text, "The hosts are known by the keys in {RECOVERED_KEYS}, which came with it.");
    }
    let file = out.join(&record.file);
    text.push_str(&sealed_secrets(&file, cluster));
    text.push_str(&secrets_to_supply(cluster));
    text.push_str(&missing_files(description));
    let modules = record.modules.as_ref().map(|modules| format!(" --modules {}", out.join(modules).display()));
    _ = writeln!(text, "Next: esplan --file {}{}", file.display(), modules.unwrap_or_default());
    text
}

/// Whether this operator can open the recovered secrets; empty when none is sealed.
fn sealed_secrets(file: &Path, cluster: &Cluster) -> String {
    let opened = StoredSecrets::of_cluster(file, cluster)
        .and_then(|stored| stored.map(|stored| stored.open().map(|_| stored)).transpose());
    match opened {
        Ok(None) => String::new(),
        Ok(Some(stored)) => format!(
            "Your key opens {}: {}, sealed for {}.\n",
            printable(&stored.path.to_string_lossy(), LONGEST),
            count(stored.file.index.secrets.len(), "secret"),
            stored.operators()
        ),
        Err(error) => {
            let message = error.render(false);
            let lines = message.lines().filter(|line| !line.is_empty());
            let indented: Vec<String> = lines.map(|line| format!("  {}\n", printable(line, LONGEST))).collect();
            format!("No plan works until you can open the sealed secrets:\n{}", indented.concat())
        }
    }
}

/// The values that no host carries, with their sources; empty when there are none.
fn secrets_to_supply(cluster: &Cluster) -> String {
    let mut lines = String::new();
    for (name, secret) in &cluster.secrets {
        let when = if cluster.authority_with_key(name).is_some() { " (only to sign certificates)" } else { "" };
        let sources = [(Some(&secret.source), when), (secret.previous.as_ref(), " (its previous value)")];
        for (source, remark) in sources {
            let Some(source) = source.filter(|source| **source != SecretSource::Sealed) else { continue };
            _ = writeln!(lines, "  {name}: {}{remark}", printable(&secret_stores::in_words(source), LONGEST));
        }
    }
    if lines.is_empty() { lines } else { format!("Supply these secrets first:\n{lines}") }
}
