//! The format of the sealed file: JSON, with an index in clear and an armoured age file that has the index and the values.

use super::operator::recipient;
use super::{NamedRecipient, OperatorKey, PrivateKeyPlace, SealError};
use crate::model::{FileFormat, Hidden, is_name};
use crate::settings;
use age::armor::{ArmoredReader, ArmoredWriter, Format};
use age::{Decryptor, EncryptError, Encryptor, Identity};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read as _, Write as _};

/// Version of the format.
const FORMAT: u32 = 1;

/// The file as git and the hosts have it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SealedFile {
    format: u32,
    /// The part in clear. Only [`Self::open`] proves that an operator has written it.
    pub index: SealedIndex,
    /// The lines of the age file.
    age: Vec<String>,
}

/// Who can open a sealed file, and what is in it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SealedIndex {
    /// The public key of each operator, by name.
    pub operators: BTreeMap<String, String>,
    /// The secrets, by name.
    pub secrets: BTreeMap<String, SealedEntry>,
}

/// What is public of a sealed secret.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SealedEntry {
    /// When its value was sealed, RFC 3339. A reviewer sees from it which secret a commit changes.
    pub set_at: String,
    /// Removed operators that could read this value.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub known_to: BTreeSet<String>,
    /// The same of the previous value, in case the secret goes back to it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    previous_known_to: BTreeSet<String>,
}

/// The value of a sealed secret, and the one before it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SealedValue {
    /// What services get.
    pub current: Hidden,
    /// What `previous from="sealed"` gives.
    pub previous: Option<Hidden>,
}

/// The content of an opened file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SealedSecrets {
    index: SealedIndex,
    values: BTreeMap<String, SealedValue>,
}

/// The JSON inside the age file. It has no `Debug`, and exists only for a moment.
#[derive(Serialize, Deserialize)]
struct Plaintext {
    index: SealedIndex,
    values: BTreeMap<String, String>,
    previous: BTreeMap<String, String>,
}

/// The common part of all formats.
#[derive(Deserialize)]
struct SealedHead {
    format: u32,
}

impl SealedFile {
    /// Reads the file, with any line ends.
    pub fn parse(bytes: &[u8]) -> Result<Self, SealError> {
        let text = settings::decode(FileFormat::Yaml, bytes).map_err(SealError::Damaged)?;
        if text.lines().any(|line| line.starts_with("<<<<<<<")) {
            return Err(SealError::Conflict);
        }
        if let Ok(SealedHead { format }) = serde_json::from_str(&text)
            && format > FORMAT
        {
            return Err(SealError::NewerFormat(format));
        }
        // The library's message may quote the text, and a file in this place may have secrets in clear.
        let not_ours = |error: serde_json::Error| {
            SealError::Damaged(format!("line {} is not as `esplan secrets` writes it", error.line().max(1)))
        };
        let file: Self = serde_json::from_str(&text).map_err(not_ours)?;
        if !file.index.is_well_formed() {
            return Err(SealError::Damaged("its index has no operator, or an invalid name, key or time".to_owned()));
        }
        Ok(file)
    }

    /// The text of the file.
    ///
    /// # Errors
    /// If it can't be written as JSON.
    pub fn to_text(&self) -> serde_json::Result<String> {
        Ok(serde_json::to_string_pretty(self)? + "\n")
    }

    /// Whether it is sealed for this key.
    pub fn is_for(&self, key: &OperatorKey) -> bool {
        key.is_one_of(&self.public_keys())
    }

    /// Finds the private key of one of its operators. May ask for a passphrase.
    pub fn find_key(&self, place: &PrivateKeyPlace) -> Result<OperatorKey, SealError> {
        OperatorKey::find(place, &self.public_keys())?
            .ok_or_else(|| SealError::NotAnOperator { operators: self.index.operator_names(), searched: place.clone() })
    }

    fn public_keys(&self) -> Vec<&str> {
        self.index.operators.values().map(String::as_str).collect()
    }

    /// Decrypts it in memory, with the key of one of its operators.
    pub fn open(&self, key: &OperatorKey) -> Result<SealedSecrets, SealError> {
        let damaged = |why: &str| SealError::Damaged(why.to_owned());
        let json = decrypt(&self.age.join("\n"), key)
            .ok_or_else(|| damaged("its index lists your key, but that does not decrypt it"))?;
        let Plaintext { index, values, mut previous } =
            serde_json::from_slice(&json).map_err(|_| damaged("its encrypted part has no secrets of es_cluster"))?;
        if index != self.index || !values.keys().eq(index.secrets.keys()) {
            return Err(damaged("its index was edited, and differs from the encrypted copy"));
        }
        let hide = |(name, current): (String, String)| {
            let previous = previous.remove(&name).map(|text| Hidden::new(&text));
            (name, SealedValue { current: Hidden::new(&current), previous })
        };
        Ok(SealedSecrets { index, values: values.into_iter().map(hide).collect() })
    }
}

fn decrypt(armoured: &str, key: &OperatorKey) -> Option<Vec<u8>> {
    let decryptor = Decryptor::new_buffered(ArmoredReader::new(armoured.as_bytes())).ok()?;
    let identities = key.identities.iter().map(|identity| &**identity as &dyn Identity);
    let mut plain = Vec::new();
    decryptor.decrypt(identities).ok()?.read_to_end(&mut plain).ok()?;
    Some(plain)
}

impl SealedIndex {
    /// The index is printed before it is proven, so it may hold no text that a terminal would obey.
    fn is_well_formed(&self) -> bool {
        let is_operator = |(name, key): (&String, &String)| NamedRecipient::is_name(name) && recipient(key).is_ok();
        let is_secret = |(name, entry): (&String, &SealedEntry)| {
            is_name(name)
                && humantime::parse_rfc3339(&entry.set_at).is_ok()
                && entry.known_to.iter().chain(&entry.previous_known_to).all(|name| NamedRecipient::is_name(name))
        };
        !self.operators.is_empty() && self.operators.iter().all(is_operator) && self.secrets.iter().all(is_secret)
    }

    /// The names of the operators, as a list for people.
    pub fn operator_names(&self) -> String {
        self.operators.keys().map(String::as_str).collect::<Vec<_>>().join(", ")
    }
}

impl SealedSecrets {
    /// Its operators and the names of its secrets.
    pub const fn index(&self) -> &SealedIndex {
        &self.index
    }

    /// The value of a secret.
    pub fn value(&self, name: &str) -> Option<&SealedValue> {
        self.values.get(name)
    }

    /// Gives a secret a value, and keeps the one before it. The same value changes nothing.
    pub fn set(&mut self, name: &str, value: Hidden, now: &str) {
        let before = self.values.get(name);
        if before.is_some_and(|before| before.current == value) {
            return;
        }
        let goes_back = before.is_some_and(|before| before.previous.as_ref() == Some(&value));
        let previous = before.map(|before| before.current.clone());
        self.values.insert(name.to_owned(), SealedValue { current: value, previous });
        let entry = self.index.secrets.entry(name.to_owned()).or_default();
        now.clone_into(&mut entry.set_at);
        std::mem::swap(&mut entry.known_to, &mut entry.previous_known_to);
        if !goes_back {
            entry.known_to.clear();
        }
    }

    /// Deletes a secret.
    pub fn remove(&mut self, name: &str) {
        self.values.remove(name);
        self.index.secrets.remove(name);
    }

    /// Adds an operator, in place of one with the same name.
    pub fn add_operator(&mut self, operator: NamedRecipient) {
        self.index.operators.insert(operator.name, operator.key);
    }

    /// Removes an operator, and notes that it knows every present value.
    pub fn remove_operator(&mut self, name: &str) {
        self.index.operators.remove(name);
        for entry in self.index.secrets.values_mut() {
            entry.known_to.insert(name.to_owned());
            entry.previous_known_to.insert(name.to_owned());
        }
    }

    /// Encrypts it for its operators, each time with a new file key.
    pub fn seal(&self) -> Result<SealedFile, SealError> {
        let exposed = |part: fn(&SealedValue) -> Option<&Hidden>| {
            let values = self.values.iter();
            values.filter_map(|(name, value)| Some((name.clone(), part(value)?.expose().to_owned()))).collect()
        };
        let plaintext = Plaintext {
            index: self.index.clone(),
            values: exposed(|value| Some(&value.current)),
            previous: exposed(|value| value.previous.as_ref()),
        };
        let armoured =
            encrypt(self.encryptor()?, &plaintext).map_err(|cause| SealError::Encryption(cause.to_string()))?;
        let age = String::from_utf8_lossy(&armoured).lines().map(str::to_owned).collect();
        Ok(SealedFile { format: FORMAT, index: self.index.clone(), age })
    }

    fn encryptor(&self) -> Result<Encryptor, SealError> {
        let recipients: Result<Vec<_>, _> = self.index.operators.values().map(|key| recipient(key)).collect();
        let recipients = recipients.map_err(|bad| SealError::Encryption(format!("an operator's key {bad}")))?;
        Encryptor::with_recipients(recipients.iter().map(AsRef::as_ref)).map_err(|error| match error {
            EncryptError::IncompatibleRecipients { .. } => SealError::MixedKeys,
            other => SealError::Encryption(other.to_string()),
        })
    }
}

fn encrypt(encryptor: Encryptor, plaintext: &Plaintext) -> io::Result<Vec<u8>> {
    let mut writer = encryptor.wrap_output(ArmoredWriter::wrap_output(Vec::new(), Format::AsciiArmor)?)?;
    writer.write_all(&serde_json::to_vec(plaintext)?)?;
    writer.finish()?.finish()
}
