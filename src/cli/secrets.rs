//! Reads the values of the declared secrets.

use super::error::CliError;
use super::files::DiskFiles;
use super::observe;
use crate::certificates::Container;
use crate::config::{Files as _, Loaded};
use crate::desired::Platform;
use crate::model::{Cluster, Digest, FileFormat, Hidden, Role, Secret, SecretSource, SecretSpec};
use crate::pki::{self, OwnKey, RecordedSecrets};
use crate::settings;
use data_encoding::BASE64;
use indexmap::IndexMap;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

/// Largest secret, in bytes.
const SECRET_LIMIT: u64 = 64 << 10;

/// Most secrets without a value whose reason is shown.
const LISTED: usize = 8;

/// The declared secrets, by name.
#[derive(Default)]
pub(super) struct DeclaredSecrets {
    pub(super) values: IndexMap<String, Secret>,
    /// About files that can be read in two ways.
    pub(super) warnings: Vec<String>,
    /// What the snapshot has, if a secret has no value.
    pub(super) recorded: Option<RecordedSecrets>,
}

/// How the bytes of a secret become its value.
#[derive(Clone, Copy)]
struct SecretDecoding {
    /// A byte-order mark and carriage returns are a part of the value.
    verbatim: bool,
    /// It is a private key. If that is binary, the value is its base64.
    is_key: bool,
}

/// Reads the secrets. One without a value is taken from the snapshot, which has its mark. With a snapshot no command runs,
/// because the file may be that of a merge request.
pub(super) async fn read(loaded: &Loaded, base: &Path, snapshot: Option<&Path>) -> Result<DeclaredSecrets, CliError> {
    let cluster = &loaded.cluster;
    let supervisor = loaded.modules.values().find(|module| module.name.as_str() == cluster.supervisor.as_str());
    let verbatim_by_default = !supervisor.is_some_and(|module| module.decodes_secrets);
    let mut secrets = DeclaredSecrets::default();
    let mut missing = Vec::new();
    let (keys, used) = (pki::key_secrets(loaded), used_secrets(cluster));
    for (name, spec) in cluster.secrets.iter().filter(|(name, _)| !is_only_for_signing(cluster, name)) {
        let verbatim = spec.verbatim.unwrap_or(verbatim_by_default);
        let decoding = SecretDecoding { verbatim, is_key: keys.contains(name) };
        let is_used = used.contains(name);
        let may_read =
            |source: &SecretSource| !matches!(source, SecretSource::Command(_)) || (is_used && snapshot.is_none());
        let value = if may_read(&spec.source) { Some(value_of(&spec.source, base, decoding).await) } else { None };
        let secret = match (value, snapshot) {
            (Some(Ok(value)), _) => {
                secrets.warnings.extend(two_readings(spec, &value, verbatim));
                secrets.warnings.extend(unseen_blanks(spec, &value));
                let secret = Secret::new(cluster.name.value.as_str(), name, &value.text);
                let source = spec.previous.as_ref().filter(|source| may_read(source));
                match previous_value(name, source, base, decoding).await?.or(value.other_reading) {
                    Some(previous) => secret.with_previous(&previous),
                    None => secret,
                }
            }
            (Some(Err(why)), None) => {
                missing.push((name.as_str(), why));
                continue;
            }
            (_, Some(path)) if is_used => Secret::sealed(secrets.mark_in_snapshot(name, path)?),
            _ => continue,
        };
        secrets.values.insert(name.clone(), secret);
    }
    if !missing.is_empty() {
        return Err(without_values(&missing));
    }
    let is_recorded = |name: &str| secrets.recorded.as_ref().is_some_and(|recorded| recorded.marks.contains_key(name));
    let of_commands = cluster.secrets.iter().filter(|(_, spec)| matches!(spec.source, SecretSource::Command(_)));
    let assumed: Vec<&str> = of_commands.map(|(name, _)| name.as_str()).filter(|name| is_recorded(name)).collect();
    if !assumed.is_empty() {
        let names = assumed.join(", ");
        secrets.warnings.push(format!("with --observed no command runs, so these secrets count as unchanged: {names}"));
    }
    Ok(secrets)
}

impl DeclaredSecrets {
    /// The mark of a secret. One that was declared after the snapshot gets a mark that no value has.
    fn mark_in_snapshot(&mut self, name: &str, path: &Path) -> Result<Digest, CliError> {
        let recorded = match &mut self.recorded {
            Some(recorded) => recorded,
            none => {
                let snapshot = observe::snapshot(path)?;
                none.insert(RecordedSecrets { marks: snapshot.secrets, opened: snapshot.opened })
            }
        };
        Ok(recorded.marks.get(name).copied().unwrap_or_else(|| {
            self.warnings.push(format!(
                "secret \"{name}\" is not in {}, so this plan assumes that its value has changed",
                path.display()
            ));
            Digest::of(name.as_bytes())
        }))
    }
}

/// The secrets that roles name, and the passphrases of these.
fn used_secrets(cluster: &Cluster) -> BTreeSet<String> {
    let roles = cluster.roles.iter().chain(&cluster.external);
    let mut used: BTreeSet<String> = roles.flat_map(Role::secrets).map(|(secret, _)| secret.0).collect();
    let passphrase = |name: &String| Some(cluster.secrets.get(name)?.passphrase.as_ref()?.value.clone());
    let passphrases: Vec<String> = used.iter().filter_map(passphrase).collect();
    used.extend(passphrases);
    used
}

/// Only a run that signs reads the key of a CA, and its passphrase.
fn is_only_for_signing(cluster: &Cluster, name: &str) -> bool {
    let is_key = |name: &str| cluster.authority_with_key(name).is_some();
    let opens = |secret: &&SecretSpec| secret.passphrase.as_ref().is_some_and(|passphrase| passphrase.value == name);
    let opened: Vec<&SecretSpec> = cluster.secrets.values().filter(opens).collect();
    let opens_only_cas = !opened.is_empty() && opened.iter().all(|secret| is_key(&secret.name));
    is_key(name)
        || opens_only_cas && !cluster.roles.iter().any(|role| role.secrets().iter().any(|(used, _)| used.0 == name))
}

/// Reads the key of a CA in any form. The error has the cause and the help.
pub(super) async fn key_of_authority(
    spec: &SecretSpec,
    passphrase: Option<&SecretSpec>,
    base: &Path,
) -> Result<Hidden, (String, &'static str)> {
    let read = async |spec: &SecretSpec, is_key| {
        let value =
            value_of(&spec.source, base, SecretDecoding { verbatim: spec.verbatim == Some(true), is_key }).await;
        let help = "run it where the key is, or leave out the instances that need a certificate: --only TARGET";
        value.map(|value| value.text).map_err(|why| (format!("secret \"{}\" has no value: {why}", spec.name), help))
    };
    let text = read(spec, true).await?;
    let passphrase = match passphrase {
        Some(passphrase) => Some(read(passphrase, false).await?),
        None => None,
    };
    let key = OwnKey::read(text.as_bytes(), passphrase.as_deref());
    key.map(|key| key.pem()).map_err(|why| (format!("secret \"{}\" {why}", spec.name), why.help()))
}

async fn previous_value(
    name: &str,
    source: Option<&SecretSource>,
    base: &Path,
    decoding: SecretDecoding,
) -> Result<Option<String>, CliError> {
    let Some(source) = source else { return Ok(None) };
    match value_of(source, base, decoding).await {
        Ok(previous) => Ok(Some(previous.text)),
        Err(why) => Err(without_values(&[(name, format!("`previous`: {why}"))])),
    }
}

/// One error for all secrets without a value, each with its reason.
fn without_values(missing: &[(&str, String)]) -> CliError {
    if let [(name, why)] = missing {
        let help =
            format!("give \"{name}\" its value back, or correct its `secret` line; then run the same command again");
        return CliError::with_help(format!("secret \"{name}\" has no value: {why}"), help);
    }
    let mut message = format!("{} secrets have no value", missing.len());
    for (name, why) in missing.iter().take(LISTED) {
        _ = write!(message, "\n  secret \"{name}\" has no value: {why}");
    }
    if missing.len() > LISTED {
        let others: Vec<&str> = missing.iter().skip(LISTED).map(|(name, _)| *name).collect();
        _ = write!(message, "\n  and {}", others.join(", "));
    }
    let help =
        "restore the missing secrets from your copy, or correct their `secret` lines; then run the same command again";
    CliError::with_help(message, help)
}

/// A warning if the secret's file has two readings, and its declaration chooses none.
fn two_readings(spec: &SecretSpec, value: &SecretValue, verbatim: bool) -> Option<String> {
    let SecretSource::File(path) = &spec.source else { return None };
    let other = value.other_reading.as_ref().filter(|_| spec.verbatim.is_none())?;
    let has_mark = if verbatim { &value.text } else { other }.starts_with('\u{feff}');
    let found = if has_mark { "a byte-order mark" } else { "carriage returns between its lines" };
    let effect = if verbatim {
        "The pinned modules take that as a part of the value. After `esplan lock --update-modules` the value is \
         without it, so running services get another one"
    } else {
        "The value is without that. Modules of earlier releases took it as a part of the value, so services that \
         they have set up get another one"
    };
    Some(format!(
        "secret \"{}\": {path} has {found}. {effect}\n  \
         add verbatim=#true to its `secret` line to keep the value with it, or verbatim=#false for the text alone",
        spec.name
    ))
}

/// A warning if the secret's file ends with blanks. An editor does not show them, and a password may have them.
fn unseen_blanks(spec: &SecretSpec, value: &SecretValue) -> Option<String> {
    let SecretSource::File(path) = &spec.source else { return None };
    (spec.verbatim != Some(true) && value.text.ends_with([' ', '\t'])).then(|| {
        format!(
            "secret \"{}\": {path} ends with blanks, which are a part of the value\n  \
             remove them, or add verbatim=#true to its `secret` line to keep them",
            spec.name
        )
    })
}

/// A warning for each short secret from which the passwords of clients are derived.
pub(super) fn guessable_sources(platform: &Platform) -> impl Iterator<Item = String> {
    platform.secrets.iter().filter(|(_, secret)| secret.is_guessable_source()).map(|(name, _)| {
        format!(
            "secret \"{name}\" has fewer than {} characters, so a client's host could guess it from the password that is \
             derived from it\n  give it a random value, as from `openssl rand -hex 16`: `esplan manual security`",
            Secret::SHORTEST_SOURCE
        )
    })
}

/// The value of a secret, without line ends after it.
struct SecretValue {
    text: String,
    /// What its file gives with the other value of `verbatim`, if that differs. A service may still run with it.
    other_reading: Option<String>,
}

async fn value_of(source: &SecretSource, base: &Path, decoding: SecretDecoding) -> Result<SecretValue, String> {
    let only = |text: String| SecretValue { text: without_last_line_ends(&text), other_reading: None };
    let binary_key = |bytes: &[u8]| {
        (decoding.is_key && !matches!(Container::of(bytes), Container::Unknown)).then(|| only(BASE64.encode(bytes)))
    };
    let value = match source {
        SecretSource::Env(variable) => {
            only(std::env::var(variable).map_err(|_| format!("the environment variable {variable} is not set"))?)
        }
        SecretSource::File(path) => {
            let bytes = DiskFiles.read(&base.join(path).to_string_lossy(), SECRET_LIMIT);
            let bytes = bytes.map_err(|why| format!("{path}: {why}"))?;
            of_file(&bytes, decoding.verbatim).or_else(|why| binary_key(&bytes).ok_or(format!("{path}: {why}")))?
        }
        SecretSource::Command(words) => match String::from_utf8(command_output(words).await?) {
            Ok(text) => only(text),
            Err(other) => binary_key(other.as_bytes()).ok_or_else(|| {
                format!("{} printed output that is not text", words.first().map_or("", String::as_str))
            })?,
        },
    };
    if value.text.is_empty() { Err("it is empty".to_owned()) } else { Ok(value) }
}

/// Reads a file as an editor shows it, or with `verbatim` as its bytes are, if they are UTF-8.
fn of_file(bytes: &[u8], verbatim: bool) -> Result<SecretValue, String> {
    // Of all formats YAML is decoded most strictly: no line of it may have another encoding.
    let decoded = settings::decode(FileFormat::Yaml, bytes).map(|text| without_last_line_ends(&text));
    let as_it_is = std::str::from_utf8(bytes).ok().map(without_last_line_ends);
    let (text, other_reading) = match as_it_is {
        Some(as_it_is) if verbatim => (as_it_is, decoded.ok()),
        as_it_is => (decoded?, as_it_is),
    };
    Ok(SecretValue { other_reading: other_reading.filter(|other| *other != text), text })
}

fn without_last_line_ends(text: &str) -> String {
    text.trim_end_matches(['\n', '\r']).to_owned()
}

/// The output of a command, which may take 30 seconds.
async fn command_output(words: &[String]) -> Result<Vec<u8>, String> {
    let (program, rest) = words.split_first().ok_or("the command is empty")?;
    let run =
        tokio::process::Command::new(program).args(rest).stdin(std::process::Stdio::null()).kill_on_drop(true).output();
    let limit = std::time::Duration::from_secs(30);
    let output = tokio::time::timeout(limit, run)
        .await
        .map_err(|_| format!("{program} did not end within 30 s"))?
        .map_err(|cause| format!("{program}: {cause}"))?;
    if !output.status.success() {
        return Err(format!("{program} ended with {}", output.status));
    }
    if output.stdout.len() as u64 > SECRET_LIMIT {
        return Err(format!("{program} printed more than {SECRET_LIMIT} bytes"));
    }
    Ok(output.stdout)
}
