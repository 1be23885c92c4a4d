//! The sealed file beside the cluster's file: reads it, opens it with the operator's key, and writes it.

use super::error::CliError;
use super::files::{DiskFiles, beside};
use super::format;
use super::terminal::Terminal;
use crate::config::Files as _;
use crate::model::{Cluster, FileFormat, SecretSource, SecretSpec};
use crate::sealed::{BadPublicKey, NamedRecipient, OperatorKey, PrivateKeyPlace, SealError, SealedFile, SealedSecrets};
use crate::settings;
use std::fs::{File, TryLockError};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// The variable that names the file of the operator's private key.
const KEY_VARIABLE: &str = "ES_CLUSTER_KEY_FILE";

/// Largest sealed file, in bytes: the largest file that a description takes.
const LARGEST: u64 = 16 << 20;

/// Largest file of a public key, in bytes.
const LARGEST_PUBLIC_KEY: u64 = 64 << 10;

/// The key that this process has found. A command may read the files several times, but a passphrase is typed only once,
/// and a pipe can be read only once.
static FOUND_KEY: Mutex<Option<OperatorKey>> = Mutex::new(None);

/// A sealed file with its place.
pub(super) struct StoredSecrets {
    pub(super) path: PathBuf,
    pub(super) file: SealedFile,
}

/// `cluster.secrets` for `cluster.kdl`. So two platforms in one folder share no secret.
pub(super) fn path(cluster_file: &Path) -> PathBuf {
    cluster_file.with_extension("secrets")
}

/// Whether a declaration needs the sealed file.
pub(super) fn is_needed_by(spec: &SecretSpec) -> bool {
    [Some(&spec.source), spec.previous.as_ref()].contains(&Some(&SecretSource::Sealed))
}

/// Locks the folder of the cluster's file until the result is dropped, so that two commands don't overwrite each other's
/// change. `None` where the file system has no such locks; [`StoredSecrets::replace`] then still notices most of them.
pub(super) fn lock_folder(cluster_file: &Path, terminal: &Terminal) -> Option<File> {
    let folder = File::open(beside(cluster_file, ".")).ok()?;
    if let Err(TryLockError::WouldBlock) = folder.try_lock() {
        terminal.complain("waiting for another `esplan secrets` in this folder\n");
    }
    folder.lock().ok().map(|()| folder)
}

impl StoredSecrets {
    /// Reads the sealed file of a cluster's file; `None` if there is none.
    pub(super) fn read(cluster_file: &Path) -> Result<Option<Self>, CliError> {
        Self::read_at(path(cluster_file))
    }

    fn read_at(path: PathBuf) -> Result<Option<Self>, CliError> {
        if path.symlink_metadata().is_err_and(|cause| cause.kind() == ErrorKind::NotFound) {
            return Ok(None);
        }
        let bytes = DiskFiles.read(&path.to_string_lossy(), LARGEST);
        let bytes = bytes.map_err(|why| CliError::new(format!("{} can't be read: {why}", path.display())))?;
        let file = SealedFile::parse(&bytes).map_err(|error| failure(&path, &error))?;
        Ok(Some(Self { path, file }))
    }

    /// Like [`Self::read`], for a command that can't do without the file.
    pub(super) fn read_existing(cluster_file: &Path) -> Result<Self, CliError> {
        Self::read(cluster_file)?.ok_or_else(|| {
            CliError::with_help(
                format!("{} does not exist", path(cluster_file).display()),
                "take it from git, or from a host: `esplan recover HOST --out DIR`; \
                 or make the first one: `esplan secrets seal --for KEY`",
            )
        })
    }

    /// The sealed file if the cluster declares sealed secrets. It must list them all. This needs no key.
    pub(super) fn of_cluster(cluster_file: &Path, cluster: &Cluster) -> Result<Option<Self>, CliError> {
        let needed: Vec<&str> =
            cluster.secrets.values().filter(|spec| is_needed_by(spec)).map(|spec| spec.name.as_str()).collect();
        if needed.is_empty() {
            return Ok(None);
        }
        let stored = Self::read_existing(cluster_file)?;
        let missing: Vec<&str> = needed.into_iter().filter(|name| !stored.has(name)).collect();
        let Some(first) = missing.first() else { return Ok(Some(stored)) };
        Err(CliError::with_help(
            format!("{} has no value for {}", stored.path.display(), missing.join(", ")),
            format!(
                "type one: `esplan secrets set {first}`; or take a random one: `esplan secrets set {first} --random`"
            ),
        ))
    }

    pub(super) fn has(&self, secret: &str) -> bool {
        self.file.index.secrets.contains_key(secret)
    }

    /// The names of the operators, as a list for people.
    pub(super) fn operators(&self) -> String {
        self.file.index.operator_names()
    }

    /// Seals secrets for the first time, and writes nothing. Refuses if this operator could not open them again.
    pub(super) fn new(cluster_file: &Path, secrets: &SealedSecrets) -> Result<Self, CliError> {
        let path = path(cluster_file);
        let stored = Self { file: secrets.seal().map_err(|error| failure(&path, &error))?, path };
        match stored.decrypt(&key_place()?) {
            Ok(_) => Ok(stored),
            Err(SealError::NotAnOperator { searched, .. }) => Err(CliError::with_help(
                format!("you could not open secrets for {}: {searched}; nothing was written", stored.operators()),
                format!("also seal them for your own public key, or name its private key: {KEY_VARIABLE}=FILE"),
            )),
            Err(error) => Err(failure(&stored.path, &error)),
        }
    }

    /// Decrypts the secrets with the operator's key. May ask for its passphrase.
    pub(super) fn open(&self) -> Result<SealedSecrets, CliError> {
        self.decrypt(&key_place()?).map_err(|error| failure(&self.path, &error))
    }

    /// Whether it is sealed for the key that this process has opened a file with.
    pub(super) fn is_for_found_key(&self) -> bool {
        FOUND_KEY.lock().unwrap_or_else(PoisonError::into_inner).as_ref().is_some_and(|key| self.file.is_for(key))
    }

    fn decrypt(&self, place: &PrivateKeyPlace) -> Result<SealedSecrets, SealError> {
        let mut found = FOUND_KEY.lock().unwrap_or_else(PoisonError::into_inner);
        let key = match found.take().filter(|key| self.file.is_for(key)) {
            Some(key) => key,
            None => self.file.find_key(place)?,
        };
        self.file.open(found.insert(key))
    }

    /// Writes the file, completely or not at all.
    pub(super) fn write(&self) -> Result<(), CliError> {
        // A link stays a link.
        let real = std::fs::canonicalize(&self.path).unwrap_or_else(|_| self.path.clone());
        format::write(&real, &self.text()?)
    }

    /// The file as es_cluster writes it.
    pub(super) fn text(&self) -> Result<String, CliError> {
        self.file.to_text().map_err(|why| CliError::new(format!("{} can't be encoded: {why}", self.path.display())))
    }

    /// Replaces the file by one with these secrets, unless another command has changed it since it was read.
    pub(super) fn replace(&mut self, secrets: &SealedSecrets) -> Result<(), CliError> {
        let sealed = secrets.seal().map_err(|error| failure(&self.path, &error))?;
        if Self::read_at(self.path.clone())?.is_none_or(|now| now.file != self.file) {
            let message = format!("{} has changed while this command ran; it was not written", self.path.display());
            return Err(CliError::with_help(message, "run the same command again"));
        }
        self.file = sealed;
        self.write()
    }
}

fn key_place() -> Result<PrivateKeyPlace, CliError> {
    let Some(named) = std::env::var_os(KEY_VARIABLE).filter(|named| !named.is_empty()) else {
        return Ok(PrivateKeyPlace::SshFolder(std::env::home_dir().unwrap_or_default().join(".ssh")));
    };
    if NamedRecipient::is_private_key(&named.to_string_lossy()) {
        return Err(CliError::with_help(
            format!("{KEY_VARIABLE} holds a private key, and not the name of a file"),
            "write the key into a file that only you can read, and name that",
        ));
    }
    Ok(PrivateKeyPlace::Named(named.into()))
}

/// The operator with this public key: the name of its file, or the key itself.
pub(super) fn operator(argument: &str) -> Result<NamedRecipient, CliError> {
    let path = Path::new(argument);
    let is_key = NamedRecipient::is_private_key(argument) || argument.contains(" AAAA") || argument.starts_with("age1");
    if is_key && !path.exists() {
        return NamedRecipient::parse(argument, None)
            .map_err(|bad| bad_public_key("the key on the command line", &bad));
    }
    let text =
        DiskFiles.read(argument, LARGEST_PUBLIC_KEY).and_then(|bytes| settings::decode(FileFormat::Yaml, &bytes));
    let text = text.map_err(|why| {
        CliError::with_help(
            format!("{argument}: {why}"),
            "name the file of a public key, such as ~/.ssh/id_ed25519.pub",
        )
    })?;
    NamedRecipient::parse(&text, path.file_stem().and_then(|stem| stem.to_str()))
        .map_err(|bad| bad_public_key(argument, &bad))
}

fn bad_public_key(subject: &str, bad: &BadPublicKey) -> CliError {
    let help = match bad {
        BadPublicKey::Private => "name the public key: the `.pub` file of SSH, or what `age-keygen -y FILE` prints",
        BadPublicKey::Several(_) => "put each key into a file of its own",
        BadPublicKey::Nameless => "write the operator's name after the key, within the same quotes",
        BadPublicKey::Unsupported(_) | BadPublicKey::RsaSize | BadPublicKey::Unknown => {
            "use the `.pub` file of `ssh-keygen -t ed25519`, or the public key of `age-keygen`"
        }
    };
    CliError::with_help(format!("{subject} {bad}; nothing was written"), help)
}

fn failure(path: &Path, error: &SealError) -> CliError {
    let shown = path.display();
    let help = match error {
        SealError::Damaged(_) => "take it from git, or from a host: esplan recover HOST --out DIR".to_owned(),
        SealError::Conflict => "each side may have the only copy of a value, so follow \"Merge two branches\" in `esplan manual secrets`".to_owned(),
        SealError::NewerFormat(_) => "update es_cluster".to_owned(),
        SealError::NotAnOperator { .. } => format!(
            "name your private key: {KEY_VARIABLE}=FILE; or ask an operator to run `esplan secrets add-operator YOUR_KEY.pub`. \
             If all their keys are lost: esplan manual lost-secrets"
        ),
        SealError::UnusableKey { .. } => format!("name the file of your private key: {KEY_VARIABLE}=FILE"),
        SealError::LockedKey { .. } => {
            "run it in a terminal and type the passphrase; an SSH agent can't decrypt. Give a pipeline a key of its own, without \
             a passphrase"
                .to_owned()
        }
        SealError::MixedKeys => "give all operators keys that begin with `age1pq1`, or none".to_owned(),
        SealError::Encryption(_) => return CliError::new(format!("{shown} {error}")),
    };
    CliError::with_help(format!("{shown} {error}"), help)
}
