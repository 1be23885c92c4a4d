//! Finds an operator's private key, and asks for its passphrase. An SSH agent is of no use here: it only signs.

use super::SealError;
use super::operator::public_half;
use crate::model::FileFormat;
use crate::remote::ask_passphrase;
use crate::settings;
use age::secrecy::SecretString;
use age::{DecryptError, Identity, IdentityFile, scrypt, ssh};
use std::collections::BTreeSet;
use std::fmt;
use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

/// Largest key file, in bytes.
const LARGEST: u64 = 1 << 20;

/// Attempts to type a passphrase.
const TRIES: usize = 3;

/// The most work that the passphrase of an age key may take, as the logarithm of scrypt's N. age uses 18. The library's own
/// limit follows from a measurement, so a busy machine could refuse a good key.
const MOST_WORK: u8 = 22;

/// The keys that `ssh-keygen` writes by default, of the types that age supports.
const USUAL_SSH_KEYS: [&str; 2] = ["id_ed25519", "id_rsa"];

/// How an age file begins, with and without armour.
const AGE_FILE_STARTS: [&[u8]; 2] = [b"-----BEGIN AGE ENCRYPTED FILE-----", b"age-encryption.org/"];

/// Where the operator's private key is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PrivateKeyPlace {
    /// A file or a pipe that the operator has named.
    Named(PathBuf),
    /// The folder `.ssh`. It is searched for the usual keys, and for those with a `.pub` file.
    SshFolder(PathBuf),
}

/// Says that the place has no fitting key.
impl fmt::Display for PrivateKeyPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Named(file) => write!(f, "{} is the key of none of them", file.display()),
            Self::SshFolder(folder) => write!(f, "{} has the key of none of them", folder.display()),
        }
    }
}

/// A private key that needs no further passphrase.
pub struct OperatorKey {
    /// A file of age can have several.
    pub(super) identities: Vec<Box<dyn Identity + Send + Sync>>,
    /// Their public keys.
    public: Vec<String>,
}

impl OperatorKey {
    /// The private key that belongs to one of these public keys; `None` if the place has none. Asks for the passphrase of an
    /// SSH key only if that key is one of them.
    pub(super) fn find(place: &PrivateKeyPlace, wanted: &[&str]) -> Result<Option<Self>, SealError> {
        let key = match place {
            PrivateKeyPlace::Named(file) => Self::of_file(file, wanted)?,
            PrivateKeyPlace::SshFolder(folder) => Self::of_ssh_folder(folder, wanted)?,
        };
        Ok(key.filter(|key| key.is_one_of(wanted)))
    }

    pub(super) fn is_one_of(&self, wanted: &[&str]) -> bool {
        self.public.iter().any(|public| wanted.contains(&public.as_str()))
    }

    fn of_file(file: &Path, wanted: &[&str]) -> Result<Option<Self>, SealError> {
        let mut bytes = read(file)?;
        if AGE_FILE_STARTS.iter().any(|start| bytes.starts_with(start)) {
            bytes = with_passphrase(file, |passphrase| {
                let mut identity = scrypt::Identity::new(passphrase);
                identity.set_max_work_factor(MOST_WORK);
                age::decrypt(&identity, &bytes)
            })?;
        }
        let text = text_of(file, &bytes)?;
        if text.starts_with("-----BEGIN") {
            return Self::of_ssh_key(file, ssh_identity(file, &text)?, wanted);
        }
        let no_key = || unusable(file, "it is neither a private SSH key nor a private age key");
        let keys = IdentityFile::from_buffer(text.as_bytes()).map_err(|_| no_key())?;
        let mut public = Vec::new();
        keys.write_recipients_file(&mut public).map_err(|_| no_key())?;
        let public = String::from_utf8_lossy(&public).lines().map(str::to_owned).collect();
        Ok(Some(Self { identities: keys.into_identities().map_err(|_| no_key())?, public }))
    }

    /// A key without a passphrase goes first. A file that can't be used is reported only if its `.pub` file says that it is
    /// wanted, and there is no other.
    fn of_ssh_folder(folder: &Path, wanted: &[&str]) -> Result<Option<Self>, SealError> {
        let (mut fitting, mut failure) = (Vec::new(), None);
        for file in key_files(folder) {
            match read(&file).and_then(|bytes| ssh_identity(&file, &text_of(&file, &bytes)?)) {
                Ok(identity) if wanted_half(&identity, wanted).is_some() => fitting.push((file, identity)),
                Err(error) if has_wanted_pub_file(&file, wanted) => failure = Some(error),
                _ => {}
            }
        }
        match fitting.into_iter().min_by_key(|(_, identity)| matches!(identity, ssh::Identity::Encrypted(_))) {
            Some((file, identity)) => Self::of_ssh_key(&file, identity, wanted),
            None => failure.map_or(Ok(None), Err),
        }
    }

    fn of_ssh_key(file: &Path, identity: ssh::Identity, wanted: &[&str]) -> Result<Option<Self>, SealError> {
        let Some(public) = wanted_half(&identity, wanted) else { return Ok(None) };
        let unlocked = match identity {
            ssh::Identity::Encrypted(key) => with_passphrase(file, |passphrase| key.decrypt(passphrase))?.into(),
            plain => plain,
        };
        Ok(Some(Self { identities: vec![Box::new(unlocked)], public: vec![public] }))
    }
}

fn wanted_half(identity: &ssh::Identity, wanted: &[&str]) -> Option<String> {
    public_half(identity).filter(|public| wanted.contains(&public.as_str()))
}

/// The files of a folder that may be private keys.
fn key_files(folder: &Path) -> BTreeSet<PathBuf> {
    let paths = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let public_files = paths.filter(|path| path.extension().is_some_and(|extension| extension == "pub"));
    let usual = USUAL_SSH_KEYS.map(|name| folder.join(name));
    public_files.map(|path| path.with_extension("")).chain(usual).filter(|path| path.is_file()).collect()
}

fn has_wanted_pub_file(private: &Path, wanted: &[&str]) -> bool {
    let text = fs::read_to_string(private.with_added_extension("pub")).unwrap_or_default();
    wanted.iter().any(|key| text.starts_with(key))
}

fn read(file: &Path) -> Result<Vec<u8>, SealError> {
    let mut bytes = Vec::new();
    let read = File::open(file).and_then(|opened| opened.take(LARGEST).read_to_end(&mut bytes));
    read.map(|_| bytes).map_err(|cause| unusable(file, cause.to_string()))
}

/// The text of a key file, also after an editor or a pipeline's form has changed its encoding or its line ends.
fn text_of(file: &Path, bytes: &[u8]) -> Result<String, SealError> {
    let text = settings::decode(FileFormat::Yaml, bytes).map_err(|why| unusable(file, why))?;
    Ok(text.trim().lines().flat_map(|line| [line.trim(), "\n"]).collect())
}

fn ssh_identity(file: &Path, text: &str) -> Result<ssh::Identity, SealError> {
    let convert = "`ssh-keygen -p -Z aes256-ctr -f FILE` saves it in a form that age reads";
    match ssh::Identity::from_buffer(text.as_bytes(), None) {
        Ok(ssh::Identity::Unsupported(ssh::UnsupportedKey::Hardware(kind) | ssh::UnsupportedKey::Type(kind))) => {
            Err(unusable(file, format!("age can't use a key of the type {}", kind.escape_debug())))
        }
        Ok(ssh::Identity::Unsupported(_)) => Err(unusable(file, format!("age does not support its cipher; {convert}"))),
        Ok(identity) => Ok(identity),
        Err(_) => Err(unusable(file, format!("it is damaged, or has another format; if `ssh` can use it, {convert}"))),
    }
}

/// Asks for the passphrase until it decrypts the key.
fn with_passphrase<T>(file: &Path, decrypt: impl Fn(SecretString) -> Result<T, DecryptError>) -> Result<T, SealError> {
    let locked = |why: String| SealError::LockedKey { key: file.to_owned(), why };
    for _ in 0..TRIES {
        let prompt = format!("Passphrase of {}, for the sealed secrets: ", file.display());
        let typed = ask_passphrase(&prompt).map_err(|why| locked(why.to_string()))?;
        match decrypt(String::from_utf8_lossy(&typed).into_owned().into()) {
            Ok(key) => return Ok(key),
            Err(DecryptError::DecryptionFailed | DecryptError::KeyDecryptionFailed) => {}
            Err(other) => return Err(unusable(file, other.to_string())),
        }
    }
    Err(locked("the passphrase was wrong".to_owned()))
}

fn unusable(file: &Path, why: impl Into<String>) -> SealError {
    SealError::UnusableKey { key: file.to_owned(), why: why.into() }
}
