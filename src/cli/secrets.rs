//! Reads the values of the declared secrets.

use super::error::CliError;
use super::observe;
use super::sealed_file::{self, StoredSecrets};
use super::secret_stores::{SecretDecoding, SecretStores, SecretValue};
use crate::config::Loaded;
use crate::desired::Platform;
use crate::model::{Cluster, Digest, Hidden, Role, Secret, SecretSource, SecretSpec};
use crate::pki::{self, OwnKey, RecordedSecrets, SigningKey};
use indexmap::IndexMap;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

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

/// Reads the secrets. One without a value is taken from the snapshot, which has its mark. With a snapshot no command runs
/// and the sealed file stays closed, because the files may be those of a merge request.
pub(super) async fn read(
    loaded: &Loaded,
    cluster_file: &Path,
    sealed: Option<&StoredSecrets>,
    snapshot: Option<&Path>,
) -> Result<DeclaredSecrets, CliError> {
    let cluster = &loaded.cluster;
    let stores = SecretStores::open(cluster_file, sealed.filter(|_| snapshot.is_none()))?;
    let mut secrets = DeclaredSecrets::default();
    let mut missing = Vec::new();
    let (keys, used) = (pki::key_secrets(loaded), used_secrets(cluster));
    for (name, spec) in cluster.secrets.iter().filter(|(name, _)| !is_only_for_signing(cluster, name)) {
        let decoding = decoding_of(spec, loaded, &keys);
        let is_used = used.contains(name);
        let may_read = |source: &SecretSource| match source {
            SecretSource::Env(_) | SecretSource::File(_) => true,
            SecretSource::Command(_) => is_used && snapshot.is_none(),
            SecretSource::Sealed => snapshot.is_none(),
        };
        let value = if may_read(&spec.source) { Some(stores.current(spec, decoding).await) } else { None };
        let secret = match (value, snapshot) {
            (Some(Ok(value)), _) => {
                secrets.warnings.extend(two_readings(spec, &value, decoding.verbatim));
                secrets.warnings.extend(unseen_blanks(spec, &value));
                let secret = Secret::new(cluster.name.value.as_str(), name, &value.text);
                let has_previous = spec.previous.as_ref().is_some_and(may_read);
                let previous = if has_previous { stores.previous(spec, decoding).await } else { Ok(None) };
                let previous = previous.map_err(|why| without_values(&[(name, format!("`previous`: {why}"))]))?;
                match previous.or(value.other_reading) {
                    Some(previous) => secret.with_previous(&previous),
                    None => secret,
                }
            }
            (Some(Err(why)), None) => {
                missing.push((name.as_str(), why));
                continue;
            }
            (_, Some(path)) if is_used => {
                let mark = secrets.mark_in_snapshot(name, path)?;
                secrets.add_previous_of_snapshot(spec);
                Secret::unknown(mark)
            }
            _ => continue,
        };
        secrets.values.insert(name.clone(), secret);
    }
    if !missing.is_empty() {
        return Err(without_values(&missing));
    }
    if snapshot.is_none() {
        secrets.warnings.extend(unusable_ca_keys(cluster, &stores).await);
    }
    secrets.warn_of_assumed(cluster, "no command runs", |source| matches!(source, SecretSource::Command(_)));
    secrets.warn_of_assumed(cluster, "the sealed file is not opened", |source| *source == SecretSource::Sealed);
    Ok(secrets)
}

/// A warning for each sealed key that its CA can't sign with. Otherwise that would show only at the next renewal.
async fn unusable_ca_keys(cluster: &Cluster, stores: &SecretStores) -> Vec<String> {
    let is_sealed = |spec: &&SecretSpec| spec.source == SecretSource::Sealed;
    let mut warnings = Vec::new();
    for key in cluster.secrets.values().filter(is_sealed) {
        let Some(ca) = cluster.authority_with_key(key.name.as_str()) else { continue };
        let passphrase = key.passphrase.as_ref().and_then(|name| cluster.secrets.get(name.as_str()));
        // A passphrase from another source is read only to sign.
        if !passphrase.iter().all(is_sealed) {
            continue;
        }
        let read = key_of_authority(key, passphrase, stores).await.map_err(|(why, _)| why);
        if let Err(why) = read.and_then(|pem| SigningKey::new(&ca.certificate, &pem).map_err(|why| why.to_string())) {
            warnings.push(format!(
                "the CA `{}` can't sign, so no certificate can be renewed: {why}\n  \
                 correct the CA's `certificate`, or seal its key: esplan secrets set {} < FILE",
                ca.name, key.name
            ));
        }
    }
    warnings
}

/// `keys` are the secrets that are private keys of services.
fn decoding_of(spec: &SecretSpec, loaded: &Loaded, keys: &BTreeSet<String>) -> SecretDecoding {
    let (cluster, name) = (&loaded.cluster, spec.name.as_str());
    if is_only_for_signing(cluster, name) {
        return decoding_for_signing(spec, cluster.authority_with_key(name).is_some());
    }
    let supervisor = loaded.modules.values().find(|module| module.name.as_str() == cluster.supervisor.as_str());
    let verbatim_by_default = !supervisor.is_some_and(|module| module.decodes_secrets);
    SecretDecoding { verbatim: spec.verbatim.unwrap_or(verbatim_by_default), is_key: keys.contains(name) }
}

/// No service gets these values, so the modules have no say.
fn decoding_for_signing(spec: &SecretSpec, is_key: bool) -> SecretDecoding {
    SecretDecoding { verbatim: spec.verbatim == Some(true), is_key }
}

/// The values of secrets that are not sealed yet, exactly as a plan would read them.
pub(super) async fn values_to_seal(
    loaded: &Loaded,
    specs: &[&SecretSpec],
    cluster_file: &Path,
) -> Result<Vec<Hidden>, CliError> {
    let (stores, keys) = (SecretStores::open(cluster_file, None)?, pki::key_secrets(loaded));
    let (mut values, mut missing) = (Vec::new(), Vec::new());
    for spec in specs {
        let (name, decoding) = (spec.name.as_str(), decoding_of(spec, loaded, &keys));
        match stores.current(spec, decoding).await {
            Ok(value) => {
                // Once it is sealed, no plan can warn of the file.
                let doubt = two_readings(spec, &value, decoding.verbatim).or_else(|| unseen_blanks(spec, &value));
                if let Some(doubt) = doubt.filter(|_| !is_only_for_signing(&loaded.cluster, name)) {
                    return Err(CliError::new(format!("{doubt}\nnothing was written")));
                }
                values.push(Hidden::new(&value.text));
            }
            Err(why) => missing.push((name, why)),
        }
    }
    if missing.is_empty() { Ok(values) } else { Err(without_values(&missing)) }
}

impl DeclaredSecrets {
    /// Warns of the secrets whose marks are those of the snapshot, because their kind of source is not read.
    fn warn_of_assumed(&mut self, cluster: &Cluster, reason: &str, is_unread: fn(&SecretSource) -> bool) {
        let Some(recorded) = &self.recorded else { return };
        let unread = cluster.secrets.values().filter(|spec| is_unread(&spec.source)).map(|spec| spec.name.as_str());
        let names = unread.filter(|name| recorded.marks.contains_key(*name)).collect::<Vec<_>>().join(", ");
        if !names.is_empty() {
            self.warnings.push(format!("with --observed {reason}, so these secrets count as unchanged: {names}"));
        }
    }

    /// Adds the previous value of a secret, if a module had it when the snapshot was taken.
    fn add_previous_of_snapshot(&mut self, spec: &SecretSpec) {
        let name = Secret::name_of_previous(spec.name.as_str());
        let recorded = self.recorded.as_ref().filter(|_| spec.previous.is_some());
        if let Some(mark) = recorded.and_then(|recorded| recorded.marks.get(&name)) {
            self.values.insert(name, Secret::unknown(*mark));
        }
    }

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

/// The stores that have the key of a CA and its passphrase.
pub(super) fn stores_of_authority(
    key: &SecretSpec,
    passphrase: Option<&SecretSpec>,
    cluster_file: &Path,
) -> Result<SecretStores, CliError> {
    let is_sealed = passphrase.into_iter().chain([key]).any(sealed_file::is_needed_by);
    let sealed = is_sealed.then(|| StoredSecrets::read_existing(cluster_file)).transpose()?;
    SecretStores::open(cluster_file, sealed.as_ref())
}

/// Reads the key of a CA in any form. The error has the cause and the help.
pub(super) async fn key_of_authority(
    spec: &SecretSpec,
    passphrase: Option<&SecretSpec>,
    stores: &SecretStores,
) -> Result<Hidden, (String, &'static str)> {
    let read = async |spec: &SecretSpec, is_key| {
        let value = stores.current(spec, decoding_for_signing(spec, is_key)).await;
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
    let help = "restore the missing secrets from your copy, or correct their `secret` lines; then run the same command \
                again. If they are lost: esplan manual lost-secrets";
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

/// A warning for each secret whose `previous` keeps old accounts of clients, because the service's module would otherwise
/// delete them too early.
pub(super) fn kept_logins(platform: &Platform) -> impl Iterator<Item = String> {
    let has_earlier_login = |name: &str| platform.secrets.contains_key(&Secret::name_of_previous(name));
    let with_earlier = platform.secrets.iter().filter(|(name, _)| has_earlier_login(name));
    let sources: BTreeSet<&str> = with_earlier.filter_map(|(_, secret)| secret.source()).collect();
    sources.into_iter().map(|name| {
        format!(
            "the passwords that are derived from the old value of secret \"{name}\" stay valid\n  \
             when all clients have changed, remove `previous` from its line, and run `esapply` again"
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
