//! The keys to log in with: files, encrypted files, certificates, the running agent.

use super::passphrase;
use russh::keys::agent::AgentIdentity;
use russh::keys::agent::client::AgentClient;
use russh::keys::{Certificate, HashAlg, PrivateKey, PublicKey};
use std::collections::HashMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::timeout;

/// Longest wait for the agent's list of keys.
const LIST_WITHIN: Duration = Duration::from_secs(5);
/// Largest key file, in bytes.
const LARGEST: u64 = 1 << 20;
/// Attempts to type a passphrase.
const TRIES: usize = 3;

/// A key file, read without a passphrase.
#[derive(Debug, Clone)]
pub(super) enum KeyFile {
    Plain(Arc<PrivateKey>),
    /// The public key comes from the file itself or from the `.pub` file beside it.
    Encrypted {
        text: Arc<str>,
        public: Option<PublicKey>,
    },
    /// The public key alone: the agent has the private one.
    Public(PublicKey),
}

impl KeyFile {
    pub(super) fn public(&self) -> Option<&PublicKey> {
        match self {
            Self::Plain(key) => Some(key.public_key()),
            Self::Encrypted { public, .. } => public.as_ref(),
            Self::Public(public) => Some(public),
        }
    }
}

/// Why a key file can't be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum BadKey {
    #[error("{} does not exist", .0.display())]
    Absent(PathBuf),
    #[error("{}: {why}", .path.display())]
    Unreadable { path: PathBuf, why: String },
    #[error("{} is encrypted, and {why}; help: add it to an agent: `ssh-add {}`", .path.display(), .path.display())]
    Locked { path: PathBuf, why: String },
}

/// The keys of this run. Each file is read once, and each passphrase is typed once.
#[derive(Debug, Default)]
pub(super) struct Identities {
    files: Mutex<HashMap<PathBuf, Result<KeyFile, BadKey>>>,
    /// Decrypted keys. The lock also keeps the questions apart.
    opened: Mutex<HashMap<PathBuf, Result<Arc<PrivateKey>, BadKey>>>,
}

impl Identities {
    /// A key file.
    pub(super) async fn file(&self, path: &Path) -> Result<KeyFile, BadKey> {
        let mut files = self.files.lock().await;
        if let Some(known) = files.get(path) {
            return known.clone();
        }
        let read = read(path);
        files.insert(path.to_owned(), read.clone());
        read
    }

    /// The private key in an encrypted file. The first call asks for the passphrase on the terminal.
    pub(super) async fn open(&self, path: &Path, text: &Arc<str>) -> Result<Arc<PrivateKey>, BadKey> {
        let mut opened = self.opened.lock().await;
        if let Some(known) = opened.get(path) {
            return known.clone();
        }
        let (file, text) = (path.to_owned(), Arc::clone(text));
        let unlocked = tokio::task::spawn_blocking(move || unlock(&file, &text)).await;
        let result =
            unlocked.unwrap_or_else(|error| Err(BadKey::Unreadable { path: path.to_owned(), why: error.to_string() }));
        opened.insert(path.to_owned(), result.clone());
        result
    }
}

fn read(path: &Path) -> Result<KeyFile, BadKey> {
    let unreadable = |why: &dyn std::fmt::Display| BadKey::Unreadable { path: path.to_owned(), why: why.to_string() };
    match std::fs::metadata(path) {
        Err(absent) if absent.kind() == ErrorKind::NotFound => {
            return public_beside(path).map(KeyFile::Public).ok_or_else(|| BadKey::Absent(path.to_owned()));
        }
        Err(cause) => return Err(unreadable(&cause)),
        Ok(meta) if meta.len() > LARGEST => return Err(unreadable(&"it is too large to be a key")),
        Ok(_) => {}
    }
    let text = std::fs::read_to_string(path).map_err(|cause| unreadable(&cause))?;
    if let Ok(public) = PublicKey::from_openssh(&text) {
        return Ok(KeyFile::Public(public));
    }
    match russh::keys::decode_secret_key(&text, None) {
        Ok(key) => Ok(KeyFile::Plain(Arc::new(key))),
        Err(error) => {
            let inside = PrivateKey::from_openssh(&text).ok();
            let encrypted = inside.as_ref().is_some_and(PrivateKey::is_encrypted)
                || matches!(error, russh::keys::Error::KeyIsEncrypted)
                || text.contains("ENCRYPTED");
            if !encrypted {
                let why = format!("it is not a private key that can be read here ({error}); if `ssh` can use it, run");
                return Err(unreadable(&format!("{why} `ssh-add {}`", path.display())));
            }
            let public = inside.map(|key| key.public_key().clone()).or_else(|| public_beside(path));
            Ok(KeyFile::Encrypted { text: text.into(), public })
        }
    }
}

fn public_beside(path: &Path) -> Option<PublicKey> {
    russh::keys::load_public_key(with_suffix(path, ".pub")).ok()
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// The certificate in a file, or in the one with `.pub` at the end.
pub(super) fn certificate(path: &Path) -> Option<Certificate> {
    let text =
        [path.to_owned(), with_suffix(path, ".pub")].into_iter().find_map(|path| std::fs::read_to_string(path).ok());
    Certificate::from_openssh(text?.trim()).ok()
}

/// The certificate beside a key file.
pub(super) fn certificate_beside(path: &Path) -> Option<Certificate> {
    certificate(&with_suffix(path, "-cert"))
}

fn unlock(path: &Path, text: &str) -> Result<Arc<PrivateKey>, BadKey> {
    let locked = |why: &dyn std::fmt::Display| BadKey::Locked { path: path.to_owned(), why: why.to_string() };
    for _ in 0..TRIES {
        let typed = passphrase::ask(&format!("Passphrase of {}: ", path.display())).map_err(|why| locked(&why))?;
        let typed = String::from_utf8(typed).map_err(|_| locked(&"the passphrase is not text"))?;
        if let Ok(key) = russh::keys::decode_secret_key(text, Some(&typed)) {
            return Ok(Arc::new(key));
        }
    }
    // russh also fails with the right passphrase for an OpenSSH key with 3DES, and for traditional PEM other than RSA
    // with AES-128.
    Err(locked(&"the passphrase was wrong, or es_cluster can't decrypt a key of this format"))
}

/// The keys and certificates of the running agent. Empty when it does not answer: the key files remain.
pub(super) async fn agent(socket: &Path) -> Vec<AgentIdentity> {
    let ask = async { AgentClient::connect_uds(socket).await.ok()?.request_identities().await.ok() };
    timeout(LIST_WITHIN, ask).await.ok().flatten().unwrap_or_default()
}

/// Where a private key is.
#[derive(Debug, Clone)]
pub(super) enum PrivateHalf {
    Agent(Box<AgentIdentity>),
    File { path: PathBuf, key: KeyFile },
}

/// The public key or the certificate that a host sees.
#[derive(Debug, Clone)]
pub(super) enum ShownKey {
    Key(PublicKey),
    Certificate(Box<Certificate>),
    /// Known only after the encrypted file is opened.
    Hidden,
}

/// A key to offer.
#[derive(Debug, Clone)]
pub(super) struct Offer {
    pub(super) private: PrivateHalf,
    pub(super) shown: ShownKey,
    /// Its name in messages.
    pub(super) name: String,
}

impl Offer {
    fn of_agent(identity: &AgentIdentity) -> Self {
        let shown = match identity {
            AgentIdentity::PublicKey { key, .. } => ShownKey::Key(key.clone()),
            AgentIdentity::Certificate { certificate, .. } => ShownKey::Certificate(Box::new(certificate.clone())),
        };
        let name = format!("the agent's {} {}", identity.comment(), short(&identity.public_key()));
        Self { private: PrivateHalf::Agent(Box::new(identity.clone())), shown, name }
    }

    fn of_file(path: PathBuf, key: KeyFile) -> Self {
        let kind = key.public().map_or_default(short);
        let shown = key.public().cloned().map_or(ShownKey::Hidden, ShownKey::Key);
        Self { name: format!("{} {kind}", path.display()), private: PrivateHalf::File { path, key }, shown }
    }

    /// Whether this identity of an agent is the same key or certificate.
    fn is(&self, identity: &AgentIdentity) -> bool {
        match (&self.shown, identity) {
            (ShownKey::Key(own), AgentIdentity::PublicKey { key, .. }) => own.key_data() == key.key_data(),
            (ShownKey::Certificate(own), AgentIdentity::Certificate { certificate, .. }) => **own == *certificate,
            _ => false,
        }
    }
}

/// The keys to offer, in the order of OpenSSH: named keys that the agent has, its other keys (unless `only` named ones
/// are allowed), then key files.
pub(super) fn offers(
    files: Vec<(PathBuf, KeyFile)>,
    certificates: Vec<(PathBuf, Certificate)>,
    agent: &[AgentIdentity],
    only: bool,
) -> Vec<Offer> {
    let mut named: Vec<Offer> = files.into_iter().map(|(path, key)| Offer::of_file(path, key)).collect();
    for (path, certificate) in certificates {
        let shown = ShownKey::Certificate(Box::new(certificate.clone()));
        let same = |key: &PublicKey| key.key_data() == certificate.public_key();
        let in_agent = agent.iter().find(|identity| same(&identity.public_key())).cloned();
        let in_agent = in_agent.map(|identity| PrivateHalf::Agent(Box::new(identity)));
        let in_file = named.iter().find(|offer| matches!(&offer.shown, ShownKey::Key(key) if same(key)));
        let Some(private) = in_agent.or_else(|| in_file.map(|offer| offer.private.clone())) else { continue };
        named.push(Offer { private, shown, name: format!("the certificate for {}", path.display()) });
    }
    let (mut preferred, mut others) = (Vec::new(), Vec::new());
    for identity in agent {
        match named.iter().position(|offer| offer.is(identity)) {
            Some(index) => {
                let private = PrivateHalf::Agent(Box::new(identity.clone()));
                preferred.push(Offer { private, ..named.remove(index) });
            }
            None if only => {}
            None => others.push(Offer::of_agent(identity)),
        }
    }
    preferred.into_iter().chain(others).chain(named).collect()
}

/// Kind and fingerprint of a key.
fn short(key: &PublicKey) -> String {
    format!("({} {})", key.algorithm(), key.fingerprint(HashAlg::Sha256))
}

#[cfg(test)]
mod tests {
    use super::{BadKey, Identities, KeyFile, PrivateHalf, ShownKey, offers};
    use russh::keys::agent::AgentIdentity;
    use russh::keys::ssh_key::LineEnding;
    use russh::keys::{Algorithm, PrivateKey};
    use std::path::{Path, PathBuf};
    use std::sync::Arc;

    fn key() -> PrivateKey {
        PrivateKey::random(&mut russh::keys::key::safe_rng(), Algorithm::Ed25519).unwrap()
    }

    #[test]
    fn keys_are_offered_in_the_order_of_openssh() {
        let [plain, held, other] = [key(), key(), key()].map(Arc::new);
        let files = vec![
            (PathBuf::from("/plain"), KeyFile::Plain(Arc::clone(&plain))),
            (PathBuf::from("/held"), KeyFile::Plain(Arc::clone(&held))),
        ];
        let agent = [&other, &held].map(|key| AgentIdentity::from(key.public_key().clone()));
        let order = |only| -> Vec<(bool, String)> {
            let of_agent = |private: &PrivateHalf| matches!(private, PrivateHalf::Agent(_));
            let text = |shown: &ShownKey| match shown {
                ShownKey::Key(key) => key.to_openssh().unwrap(),
                other => panic!("{other:?}"),
            };
            let offers = offers(files.clone(), Vec::new(), &agent, only);
            offers.iter().map(|offer| (of_agent(&offer.private), text(&offer.shown))).collect()
        };
        let text = |key: &PrivateKey| key.public_key().to_openssh().unwrap();
        assert_eq!(order(false), [(true, text(&held)), (true, text(&other)), (false, text(&plain))]);
        assert_eq!(order(true), [(true, text(&held)), (false, text(&plain))]);
    }

    #[tokio::test]
    async fn an_encrypted_key_tells_its_public_half_and_names_the_agent_as_the_way_out() {
        let (folder, key) = (tempfile::tempdir().unwrap(), key());
        let path = folder.path().join("id");
        let encrypted = key.encrypt(&mut russh::keys::key::safe_rng(), "secret").unwrap();
        std::fs::write(&path, encrypted.to_openssh(LineEnding::LF).unwrap()).unwrap();
        let found = Identities::default().file(&path).await.unwrap();
        assert!(matches!(&found, KeyFile::Encrypted { .. }));
        assert_eq!(found.public().unwrap().key_data(), key.public_key().key_data());
        let locked = BadKey::Locked { path: "/id".into(), why: "there is no terminal".to_owned() };
        assert!(locked.to_string().ends_with("`ssh-add /id`"));
    }

    #[tokio::test]
    async fn missing_and_invalid_private_keys_are_reported() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("id");
        let keys = Identities::default();
        assert_eq!(keys.file(Path::new("/nonexistent")).await.unwrap_err(), BadKey::Absent("/nonexistent".into()));
        std::fs::write(&path, "hello").unwrap();
        assert!(keys.file(&path).await.unwrap_err().to_string().contains("not a private key"));
    }
}
