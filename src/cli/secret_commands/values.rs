//! Puts values into the sealed file, and takes them out.

use super::NEXT;
use super::declarations::{EditedDeclarations, LineEdit};
use super::{authority, last_change, operators};
use crate::cli::claim::rfc3339;
use crate::cli::description::{ReadFiles, plain};
use crate::cli::error::CliError;
use crate::cli::files::beside;
use crate::cli::flags::CommonFlags;
use crate::cli::load::{self, LoadedFiles};
use crate::cli::sealed_file::{self, StoredSecrets};
use crate::cli::{secret_stores, secrets};
use crate::diag::nearest;
use crate::model::{Cluster, Hidden, SecretSource, SecretSpec};
use crate::pki::{self, OwnKey, UnreadableKey};
use crate::remote::ask_passphrase;
use crate::render::count;
use crate::sealed::SealedSecrets;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::{IsTerminal as _, Read as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// `esplan secrets seal [SECRET…] [--for KEY]…`
pub(super) async fn seal(common: &CommonFlags, names: &[String], keys: &[String]) -> Result<String, CliError> {
    let LoadedFiles { loaded, sources, files } = load::read(common)?;
    let chosen = to_seal(&loaded.cluster, names)?;
    let existing = StoredSecrets::read(&common.file)?;
    refuse_idle_seal(&loaded.cluster, &chosen, keys, existing.is_some())?;
    let mut secrets = existing.as_ref().map_or_else(|| Ok(SealedSecrets::default()), StoredSecrets::open)?;
    operators::add_all(&mut secrets, keys)?;
    let (mut declarations, now) = (EditedDeclarations::default(), rfc3339(SystemTime::now()));
    for (spec, value) in chosen.iter().zip(secrets::values_to_seal(&loaded, &chosen, &common.file).await?) {
        secrets.set(spec.name.as_str(), value, &now);
        declarations.edit(spec, &sources, LineEdit::Seal)?;
    }
    // The sealed file goes first: after an interruption the lines still name the old sources, and the command can be repeated.
    let stored = match existing {
        Some(mut stored) => stored.replace(&secrets).map(|()| stored)?,
        None => StoredSecrets::new(&common.file, &secrets).and_then(|stored| stored.write().map(|()| stored))?,
    };
    declarations.write()?;

    let sealed = count(secrets.index().secrets.len(), "secret");
    let mut report = format!("{}: {sealed}, sealed for {}\n", stored.path.display(), stored.operators());
    if !chosen.is_empty() {
        _ = writeln!(report, "{}: from=\"sealed\" in {}", declarations.files(), count(chosen.len(), "line"));
    }
    let copies = spare_copies(&common.file, &loaded.cluster, &chosen, &files);
    if !copies.is_empty() {
        _ = writeln!(
            report,
            "Delete the copies in clear, which {} does not need now: {}",
            common.file.display(),
            copies.join(" ")
        );
    }
    Ok(report)
}

/// The files of the sealed secrets, without those that another secret or a parameter still names.
fn spare_copies(cluster_file: &Path, cluster: &Cluster, sealed: &[&SecretSpec], read: &ReadFiles) -> Vec<String> {
    let file_of = |source: &SecretSource| Some(beside(cluster_file, source.file()?));
    let others = cluster.secrets.values().filter(|spec| sealed.iter().all(|one| one.name.value != spec.name.value));
    let of_others = others.flat_map(|spec| spec.previous.iter().chain([&spec.source])).filter_map(file_of);
    let needed: BTreeSet<PathBuf> = of_others.chain(read.keys().map(PathBuf::from)).map(|file| plain(&file)).collect();
    let copies = sealed.iter().filter_map(|spec| file_of(&spec.source)).filter(|file| !needed.contains(&plain(file)));
    copies.map(|file| file.display().to_string()).collect()
}

/// The named secrets that are not sealed yet; without names, all that come from files.
fn to_seal<'a>(cluster: &'a Cluster, names: &[String]) -> Result<Vec<&'a SecretSpec>, CliError> {
    for name in names {
        declared(cluster, name)?;
    }
    let is_chosen = |spec: &&SecretSpec| match spec.source {
        SecretSource::Sealed => false,
        SecretSource::File(_) if names.is_empty() => true,
        _ => names.contains(&spec.name.value),
    };
    let chosen: Vec<&SecretSpec> = cluster.secrets.values().filter(is_chosen).collect();
    chosen.iter().try_for_each(|spec| refuse_unfinished_change(spec))?;
    Ok(chosen)
}

/// Refuses a `seal` without secrets or without operators. A first file may be empty, if lines wait for `set`.
fn refuse_idle_seal(
    cluster: &Cluster,
    chosen: &[&SecretSpec],
    keys: &[String],
    has_file: bool,
) -> Result<(), CliError> {
    if chosen.is_empty() && (has_file || !cluster.secrets.values().any(sealed_file::is_needed_by)) {
        return Err(CliError::with_help(
            "there is no secret to seal; nothing was written",
            "name one that comes from a variable or a command: `esplan secrets seal SECRET`; \
             or seal the same ones for a further key: `esplan secrets add-operator KEY`",
        ));
    }
    if keys.is_empty() && !has_file {
        return Err(CliError::with_help(
            "no operator is named; nothing was written",
            "name your public key, and those of your team: esplan secrets seal --for ~/.ssh/id_ed25519.pub",
        ));
    }
    Ok(())
}

/// A previous value from another source would not follow the sealed one.
fn refuse_unfinished_change(spec: &SecretSpec) -> Result<(), CliError> {
    if spec.previous.is_none() {
        return Ok(());
    }
    Err(CliError::with_help(
        format!("secret \"{}\" has `previous`, so its last change may not be finished; nothing was written", spec.name),
        "run `esapply` to its end, then remove `previous` from the line. To undo a change that was never applied, \
         take the files from git",
    ))
}

fn declared<'a>(cluster: &'a Cluster, name: &str) -> Result<&'a SecretSpec, CliError> {
    cluster.secrets.get(name).ok_or_else(|| {
        let near = nearest(name, cluster.secrets.keys().map(String::as_str));
        let declare = || format!("declare it first: secret {name:?} from=\"sealed\"");
        let help = near.map_or_else(declare, |near| format!("did you mean `{near}`?"));
        CliError::with_help(format!("there is no secret {name:?}; nothing was written"), help)
    })
}

/// `esplan secrets set SECRET [--random]`
pub(super) async fn set(common: &CommonFlags, name: &str, is_random: bool) -> Result<String, CliError> {
    let LoadedFiles { loaded, sources, .. } = load::read(common)?;
    let cluster = &loaded.cluster;
    let spec = declared(cluster, name)?;
    if spec.source != SecretSource::Sealed {
        let message =
            format!("secret \"{name}\" comes from {}; nothing was written", secret_stores::in_words(&spec.source));
        return Err(CliError::with_help(
            message,
            format!("change it there, or seal it first: esplan secrets seal {name}"),
        ));
    }
    let mut stored = StoredSecrets::read_existing(&common.file)?;
    let mut sealed = stored.open()?;
    let before = sealed.value(name).map(|value| value.current.clone());
    // After a merge the line may name a previous value that this file lacks. Then there is none to lose.
    let lacks_previous =
        spec.previous == Some(SecretSource::Sealed) && sealed.value(name).is_some_and(|value| value.previous.is_none());
    if before.is_some() && spec.previous == Some(SecretSource::Sealed) && !lacks_previous {
        last_change::refuse_unless_finished(common, name).await?;
    } else if before.is_some() && !lacks_previous {
        refuse_unfinished_change(spec)?;
    }
    if let Some(ca) = cluster.authority_with_key(name).filter(|_| is_random) {
        return authority::replace(&loaded, ca, name, &mut stored, sealed);
    }
    let is_key = cluster.authority_with_key(name).is_some() || pki::key_secrets(&loaded).contains(name);
    let is_password = !is_key && !cluster.is_passphrase(name);
    if is_random && !is_password {
        return Err(CliError::with_help(
            format!("secret \"{name}\" is a private key or its passphrase, so it can't be random; nothing was written"),
            format!("give it the new value: esplan secrets set {name} < FILE"),
        ));
    }
    let value = if is_random { secret_stores::random_password()? } else { given_value(name, is_key)? };
    if before.as_ref() == Some(&value) {
        return Ok(format!("{name} has this value already; nothing was written\n"));
    }
    if let Some(ca) = cluster.authority_with_key(name) {
        authority::refuse_foreign_key(ca, spec, &value)?;
    }
    sealed.set(name, value, &rfc3339(SystemTime::now()));

    let mut report = format!("{}: {name} has a new value\n", stored.path.display());
    let mut declarations = EditedDeclarations::default();
    if before.is_some() && is_password && spec.previous.is_none() {
        declarations.edit(spec, &sources, LineEdit::AddPrevious)?;
        _ = writeln!(
            report,
            "{}: {name} has `previous` for the instances that have not changed yet",
            declarations.files()
        );
    }
    // `previous` goes first: after an interruption it keeps a second `set` from dropping the value that services run with.
    declarations.write()?;
    stored.replace(&sealed).or_else(|error| declarations.undo().and(Err(error)))?;
    Ok(report + NEXT)
}

/// A value from the terminal, without echo, or from standard input.
fn given_value(name: &str, is_key: bool) -> Result<Hidden, CliError> {
    let refused = |why: String| {
        CliError::with_help(
            format!("the new value of \"{name}\" can't be used: {why}; nothing was written"),
            format!("type it in a terminal, or give it on standard input: esplan secrets set {name} < FILE"),
        )
    };
    let bytes = match (std::io::stdin().is_terminal(), is_key) {
        (false, _) => piped(),
        (true, false) => typed_twice(name),
        (true, true) => Err("a private key can't be typed".to_owned()),
    };
    let value = bytes.and_then(|bytes| secret_stores::value_of_bytes(&bytes, is_key)).map_err(refused)?;
    match is_key.then(|| OwnKey::read(value.expose().as_bytes(), None)) {
        // The passphrase may change in the next command, so only a plan tries it.
        None | Some(Ok(_) | Err(UnreadableKey::Encrypted)) => Ok(value),
        Some(Err(why)) => Err(refused(format!("it {why}")).with_better_help(Some(why.help().to_owned()))),
    }
}

fn piped() -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    // One byte more than the limit shows that the value is too long.
    std::io::stdin()
        .take(secret_stores::SECRET_LIMIT + 1)
        .read_to_end(&mut bytes)
        .map_err(|cause| cause.to_string())?;
    Ok(bytes)
}

fn typed_twice(name: &str) -> Result<Vec<u8>, String> {
    let ask = |prompt: &str| ask_passphrase(prompt).map_err(|_| "none was typed".to_owned());
    let first = ask(&format!("New value of {name}: "))?;
    if ask("Repeat it: ")? == first { Ok(first) } else { Err("the two entries differ".to_owned()) }
}

/// `esplan secrets show SECRET`. It does not read the cluster's file, so it also works while that has mistakes.
pub(super) fn show(common: &CommonFlags, name: &str) -> Result<String, CliError> {
    let stored = StoredSecrets::read_existing(&common.file)?;
    let secrets = stored.open()?;
    let value = secrets.value(name).ok_or_else(|| not_sealed(&stored, name))?;
    Ok(format!("{}\n", value.current.expose()))
}

/// `esplan secrets remove SECRET`
pub(super) fn remove(common: &CommonFlags, name: &str) -> Result<String, CliError> {
    if load::read(common)?.loaded.cluster.secrets.get(name).is_some_and(sealed_file::is_needed_by) {
        return Err(CliError::with_help(
            format!("secret \"{name}\" is declared with from=\"sealed\"; nothing was written"),
            "remove its `secret` line first, or give it another source",
        ));
    }
    let mut stored = StoredSecrets::read_existing(&common.file)?;
    if !stored.has(name) {
        return Err(not_sealed(&stored, name));
    }
    let mut secrets = stored.open()?;
    secrets.remove(name);
    stored.replace(&secrets)?;
    Ok(format!("{}: {name} is deleted\n", stored.path.display()))
}

fn not_sealed(stored: &StoredSecrets, name: &str) -> CliError {
    let near = nearest(name, stored.file.index.secrets.keys().map(String::as_str));
    let help = near.map_or_else(|| "`esplan secrets` lists them".to_owned(), |near| format!("did you mean `{near}`?"));
    CliError::with_help(format!("{} has no secret {name:?}", stored.path.display()), help)
}
