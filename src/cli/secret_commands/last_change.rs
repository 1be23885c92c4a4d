//! The sealed file keeps one earlier value. A second change would drop the one that services may still run with, so it waits
//! for a run that has applied the first.

use crate::cli::error::CliError;
use crate::cli::flags::CommonFlags;
use crate::cli::sealed_file::{self, StoredSecrets};
use crate::cli::{edits, load, observe, planning};
use crate::inventory::Inventory;
use crate::sealed::SealedFile;
use std::collections::BTreeSet;
use std::path::Path;

/// Refuses unless the hosts carry the present value of a secret. They get the sealed file at the end of a run.
pub(super) async fn refuse_unless_applied(
    common: &CommonFlags,
    stored: &StoredSecrets,
    name: &str,
) -> Result<(), CliError> {
    let set_at = |file: &SealedFile| file.index.secrets.get(name).map(|entry| entry.set_at.clone());
    let cause = match applied_file(common).await? {
        Some(applied) if set_at(&applied) == set_at(&stored.file) => return Ok(()),
        Some(_) => "its last change is not finished",
        None => "no host confirms that its last change is finished",
    };
    Err(CliError::with_help(
        format!("secret \"{name}\" has `previous`, and {cause}; nothing was written"),
        "run `esapply` to its end first. To undo a change that was never applied, take the files from git. If no service \
         runs with the old value, you can also remove `previous` from the line",
    ))
}

/// The sealed file of the last apply; `None` if no host delivers one.
async fn applied_file(common: &CommonFlags) -> Result<Option<SealedFile>, CliError> {
    let (platform, _) = load::declared(common, None).await?;
    let connections = planning::connect(common, &platform)?;
    let hosts = observe::hosts(&platform, &connections, &BTreeSet::new(), false).await;
    let inventory = Inventory { hosts, ..Inventory::default() };
    let Some(applied) = edits::applied_description(&platform, &inventory, &connections).await else { return Ok(None) };
    let path = sealed_file::path(Path::new(&applied.record.file));
    Ok(applied.files.get(&*path.to_string_lossy()).and_then(|bytes| SealedFile::parse(bytes).ok()))
}
