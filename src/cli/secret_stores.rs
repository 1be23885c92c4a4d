//! Takes one value from where its `secret` line says: a variable, a file, a command or the sealed file.

use super::error::CliError;
use super::files::{DiskFiles, beside};
use super::sealed_file::StoredSecrets;
use crate::certificates::Container;
use crate::config::Files as _;
use crate::model::{FileFormat, Hidden, SecretSource, SecretSpec};
use crate::sealed::SealedSecrets;
use crate::settings;
use data_encoding::{BASE64, HEXLOWER};
use ring::rand::{SecureRandom as _, SystemRandom};
use std::path::{Path, PathBuf};

/// Largest secret, in bytes.
pub(super) const SECRET_LIMIT: u64 = 64 << 10;

/// Random bytes in a password.
const PASSWORD_BYTES: usize = 16;

/// How the bytes of a secret become its value.
#[derive(Clone, Copy)]
pub(super) struct SecretDecoding {
    /// A byte-order mark and carriage returns are a part of the value.
    pub(super) verbatim: bool,
    /// It is a private key. If that is binary, the value is its base64.
    pub(super) is_key: bool,
}

/// The value of a secret, without line ends after it.
pub(super) struct SecretValue {
    pub(super) text: String,
    /// What its file gives with the other value of `verbatim`, if that differs. A service may still run with it.
    pub(super) other_reading: Option<String>,
}

/// The places that the secrets of one platform come from. An error of a value is the reason why there is none.
pub(super) struct SecretStores {
    /// The folder of the cluster's file.
    folder: PathBuf,
    sealed: SealedSecrets,
}

impl SecretStores {
    /// Opens the sealed file, if there is one to open.
    pub(super) fn open(cluster_file: &Path, sealed: Option<&StoredSecrets>) -> Result<Self, CliError> {
        let sealed = sealed.map(StoredSecrets::open).transpose()?.unwrap_or_default();
        Ok(Self { folder: beside(cluster_file, ""), sealed })
    }

    /// The value of a secret.
    pub(super) async fn current(&self, spec: &SecretSpec, decoding: SecretDecoding) -> Result<SecretValue, String> {
        let sealed = self.sealed.value(spec.name.as_str()).map(|value| &value.current);
        self.value(&spec.source, sealed, decoding).await
    }

    /// The value that `previous` of a secret names.
    pub(super) async fn previous(&self, spec: &SecretSpec, decoding: SecretDecoding) -> Result<Option<String>, String> {
        let Some(source) = &spec.previous else { return Ok(None) };
        let sealed = self.sealed.value(spec.name.as_str()).and_then(|value| value.previous.as_ref());
        Ok(Some(self.value(source, sealed, decoding).await?.text))
    }

    /// `sealed` is what the sealed file has for this source.
    async fn value(
        &self,
        source: &SecretSource,
        sealed: Option<&Hidden>,
        decoding: SecretDecoding,
    ) -> Result<SecretValue, String> {
        let value = match source {
            SecretSource::Env(variable) => {
                only(&std::env::var(variable).map_err(|_| format!("the environment variable {variable} is not set"))?)
            }
            SecretSource::File(path) => {
                let bytes = DiskFiles.read(&self.folder.join(path).to_string_lossy(), SECRET_LIMIT);
                bytes.and_then(|bytes| decoded(&bytes, decoding)).map_err(|why| format!("{path}: {why}"))?
            }
            SecretSource::Command(words) => match String::from_utf8(command_output(words).await?) {
                Ok(text) => only(&text),
                Err(other) => binary_key(other.as_bytes(), decoding).ok_or_else(|| {
                    format!("{} printed output that is not text", words.first().map_or("", String::as_str))
                })?,
            },
            SecretSource::Sealed => only(sealed.ok_or("the sealed file has none")?.expose()),
        };
        not_empty(value)
    }
}

/// The value that a file with these bytes would give.
pub(super) fn value_of_bytes(bytes: &[u8], is_key: bool) -> Result<Hidden, String> {
    if bytes.len() as u64 > SECRET_LIMIT {
        return Err(format!("it has more than {SECRET_LIMIT} bytes"));
    }
    let value = decoded(bytes, SecretDecoding { verbatim: false, is_key }).and_then(not_empty)?;
    Ok(Hidden::new(&value.text))
}

/// Hexadecimal digits, which no format has to escape.
pub(super) fn random_password() -> Result<Hidden, CliError> {
    let mut bytes = [0; PASSWORD_BYTES];
    SystemRandom::new()
        .fill(&mut bytes)
        .map_err(|_| CliError::new("the system gives no random numbers for a password"))?;
    Ok(Hidden::new(&HEXLOWER.encode(&bytes)))
}

/// A source for people, such as `the file secrets/admin`.
pub(super) fn in_words(source: &SecretSource) -> String {
    match source {
        SecretSource::Env(variable) => format!("the environment variable {variable}"),
        SecretSource::File(path) => format!("the file {path}"),
        SecretSource::Command(words) => format!("the output of `{}`", words.join(" ")),
        SecretSource::Sealed => "the sealed file".to_owned(),
    }
}

fn only(text: &str) -> SecretValue {
    SecretValue { text: without_last_line_ends(text), other_reading: None }
}

fn not_empty(value: SecretValue) -> Result<SecretValue, String> {
    if value.text.is_empty() { Err("it is empty".to_owned()) } else { Ok(value) }
}

fn decoded(bytes: &[u8], decoding: SecretDecoding) -> Result<SecretValue, String> {
    of_file(bytes, decoding.verbatim).or_else(|why| binary_key(bytes, decoding).ok_or(why))
}

fn binary_key(bytes: &[u8], decoding: SecretDecoding) -> Option<SecretValue> {
    (decoding.is_key && !matches!(Container::of(bytes), Container::Unknown)).then(|| only(&BASE64.encode(bytes)))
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
