//! Lists of known host keys (`known_hosts` of `sshd(8)`): plain and hashed names, patterns, `[host]:port`,
//! `@cert-authority`, `@revoked`. An unknown key is refused unless new keys are accepted; a changed key is always
//! refused.

mod lines;

use super::pattern::matches_host_list;
use data_encoding::BASE64;
use hmac::{Hmac, KeyInit as _, Mac as _};
use russh::keys::ssh_key::certificate::CertType;
use russh::keys::ssh_key::public::KeyData;
use russh::keys::{Algorithm, Certificate, EcdsaCurve, HashAlg, PublicKey};
use sha1::Sha1;
use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

/// Largest file, in bytes.
const LARGEST: u64 = 64 << 20;
/// Accepted kinds of keys, the cheapest to verify first. No RSA with SHA-1.
const KINDS: [Algorithm; 6] = [
    Algorithm::Ed25519,
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP256 },
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP384 },
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP521 },
    Algorithm::Rsa { hash: Some(HashAlg::Sha512) },
    Algorithm::Rsa { hash: Some(HashAlg::Sha256) },
];

/// The names of a host in lists of known hosts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Names {
    /// With its port, unless that is 22.
    pub(super) listed: String,
    /// Without the port: used when the name with the port is not listed.
    without_port: Option<String>,
    /// The name that a host certificate must contain.
    principal: String,
}

impl Names {
    /// Of a host with this name or address.
    pub(super) fn of(host: &str, port: u16) -> Self {
        let host = host.to_lowercase();
        let (listed, without_port) =
            if port == 22 { (host.clone(), None) } else { (format!("[{host}]:{port}"), Some(host.clone())) };
        Self { listed, without_port, principal: host }
    }

    /// Of a host with a `HostKeyAlias`, which is listed without a port.
    pub(super) fn alias(alias: &str) -> Self {
        let alias = alias.to_lowercase();
        Self { listed: alias.clone(), without_port: None, principal: alias }
    }
}

/// How the key of one host is checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Trust {
    pub(super) names: Names,
    /// Lists of known hosts.
    pub(super) files: Vec<PathBuf>,
    /// The list that gets new keys.
    pub(super) learn_in: Option<PathBuf>,
    /// New names are written as digests.
    pub(super) hashes_names: bool,
    /// Lists of keys that are refused from every host.
    pub(super) revoked: Vec<PathBuf>,
    /// The key of a new host is recorded and trusted from then on.
    pub(super) accepts_new: bool,
}

/// The place of a line in a list of known hosts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct KeyPlace {
    file: Arc<Path>,
    line: usize,
}

impl KeyPlace {
    pub(super) fn file(&self) -> &Path {
        &self.file
    }
}

impl std::fmt::Display for KeyPlace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.file.display(), self.line)
    }
}

/// The meaning of a key in a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum KeyRole {
    /// The key of the hosts themselves.
    HostKey,
    /// It signs the certificates of the hosts.
    Authority,
    /// It is refused.
    Revoked,
}

/// A line with a key.
#[derive(Debug, Clone)]
struct KeyLine {
    place: KeyPlace,
    role: KeyRole,
    names: String,
    key: String,
}

impl KeyLine {
    fn key(&self) -> Option<PublicKey> {
        PublicKey::from_openssh(&self.key).ok()
    }

    fn has(&self, key: &KeyData) -> bool {
        self.key().is_some_and(|own| own.key_data() == key)
    }
}

/// The result of looking up the key that a host shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum KeyVerdict {
    /// The key is listed for this host.
    Known,
    /// No key is listed for this host.
    Unknown,
    /// Another key is listed for this host.
    Changed { place: KeyPlace, fingerprint: String },
    /// The key is revoked.
    Revoked { place: KeyPlace },
}

/// The lists of known hosts, read once.
#[derive(Debug, Default)]
pub(super) struct KnownHosts {
    lines: Vec<KeyLine>,
    /// Lines with plain names, by name.
    plain: HashMap<String, Vec<usize>>,
    /// Lines with patterns or hashed names.
    others: Vec<usize>,
    /// Lists that can't be read, with the reason: an unknown key may be in one of them.
    pub(super) unread: Vec<String>,
    /// Keys that were accepted in this run.
    added: Mutex<Vec<(String, PublicKey)>>,
}

pub(super) fn fingerprint(key: &PublicKey) -> String {
    key.fingerprint(HashAlg::Sha256).to_string()
}

impl KnownHosts {
    /// Reads lists of known hosts, and lists of revoked keys. A missing list of known hosts is empty.
    ///
    /// # Errors
    /// When a list of revoked keys can't be read: no key can be trusted then.
    pub(super) fn read(files: &[PathBuf], revoked: &[PathBuf]) -> Result<Self, String> {
        let mut known = Self::default();
        for file in files {
            match read(file) {
                Ok(text) => known.add_file(file, &text, Self::add),
                Err(cause) if cause.kind() == std::io::ErrorKind::NotFound => {}
                Err(cause) => known.unread.push(format!("{}: {cause}", file.display())),
            }
        }
        for file in revoked {
            let text = read(file).map_err(|cause| format!("{}: {cause}", file.display()))?;
            if text.starts_with(b"SSHKRL") {
                return Err(format!(
                    "{} is a binary list (KRL), which is not supported\nhelp: name a file with one public key in each \
                     line",
                    file.display()
                ));
            }
            known.add_file(file, &text, |known, line, place| known.add(&format!("@revoked * {line}"), place));
        }
        Ok(known)
    }

    fn add_file(&mut self, file: &Path, text: &[u8], add: impl Fn(&mut Self, &str, KeyPlace)) {
        let path: Arc<Path> = file.into();
        for (number, line) in String::from_utf8_lossy(text).lines().enumerate() {
            add(self, line, KeyPlace { file: Arc::clone(&path), line: number + 1 });
        }
    }

    fn add(&mut self, text: &str, place: KeyPlace) {
        let mut words = text.split_ascii_whitespace();
        let Some(first) = words.next().filter(|first| !first.starts_with('#')) else { return };
        let (role, names) = match first {
            "@revoked" => (KeyRole::Revoked, words.next()),
            "@cert-authority" => (KeyRole::Authority, words.next()),
            _ if first.starts_with('@') => return,
            _ => (KeyRole::HostKey, Some(first)),
        };
        let (Some(names), Some(kind), Some(key)) = (names, words.next(), words.next()) else { return };
        let index = self.lines.len();
        if names.contains(['*', '?', '!', '|']) {
            self.others.push(index);
        } else {
            for name in names.split(',') {
                self.plain.entry(name.to_lowercase()).or_default().push(index);
            }
        }
        self.lines.push(KeyLine { place, role, names: names.to_owned(), key: format!("{kind} {key}") });
    }

    /// Lines about a name, in the order of the files.
    fn about(&self, name: &str) -> Vec<&KeyLine> {
        let mut found: Vec<usize> = self.plain.get(name).cloned().unwrap_or_default();
        let is_about = |index: &&usize| self.lines.get(**index).is_some_and(|line| names_match(&line.names, name));
        found.extend(self.others.iter().filter(is_about));
        found.sort_unstable();
        found.iter().filter_map(|index| self.lines.get(*index)).collect()
    }

    /// Lines about the name without the port, for a host at another port than 22.
    fn about_without_port(&self, names: &Names) -> Vec<&KeyLine> {
        names.without_port.as_deref().map_or_default(|name| self.about(name))
    }

    /// The kinds of keys to ask a host for: those of its listed keys, so that it shows a key that we can verify. All
    /// kinds for an unknown host.
    pub(super) fn kinds(&self, names: &Names) -> Vec<Algorithm> {
        let lines = self.about(&names.listed);
        let keys: Vec<PublicKey> =
            lines.iter().filter(|line| line.role == KeyRole::HostKey).filter_map(|line| line.key()).collect();
        let known = |kind: &Algorithm| keys.iter().any(|key| same_kind(&key.algorithm(), kind));
        let kinds: Vec<Algorithm> = KINDS.iter().filter(|kind| known(kind)).cloned().collect();
        if kinds.is_empty() { KINDS.to_vec() } else { kinds }
    }

    /// The kinds of certificates to ask a host for: none without a trusted authority.
    pub(super) fn certificate_kinds(&self, names: &Names) -> Vec<Algorithm> {
        if self.authorities(names).is_empty() { Vec::new() } else { KINDS.to_vec() }
    }

    /// The keys that sign the certificates of a host.
    fn authorities(&self, names: &Names) -> Vec<&KeyLine> {
        let own = with_role(self.about(&names.listed), KeyRole::Authority);
        if own.is_empty() { with_role(self.about_without_port(names), KeyRole::Authority) } else { own }
    }

    /// The place of a host's first key.
    pub(super) fn place(&self, names: &Names) -> Option<KeyPlace> {
        self.about(&names.listed).iter().find(|line| line.role == KeyRole::HostKey).map(|line| line.place.clone())
    }

    /// Where a key is revoked for a host.
    fn revoked(&self, names: &Names, key: &KeyData) -> Option<KeyPlace> {
        let lines = [self.about(&names.listed), self.about_without_port(names)].concat();
        let line = lines.into_iter().find(|line| line.role == KeyRole::Revoked && line.has(key));
        line.map(|line| line.place.clone())
    }

    /// Looks up the key that a host shows.
    pub(super) fn check(&self, names: &Names, key: &PublicKey) -> KeyVerdict {
        if let Some(place) = self.revoked(names, key.key_data()) {
            return KeyVerdict::Revoked { place };
        }
        let lines = with_role(self.about(&names.listed), KeyRole::HostKey);
        let added = self.added.lock().unwrap_or_else(PoisonError::into_inner);
        let mut added = added.iter().filter(|(known, _)| *known == names.listed).map(|(_, key)| key);
        if lines.iter().any(|line| line.has(key.key_data()))
            || added.clone().any(|known| known.key_data() == key.key_data())
        {
            return KeyVerdict::Known;
        }
        if let Some((place, known)) = lines.iter().find_map(|line| Some((line.place.clone(), line.key()?))) {
            return KeyVerdict::Changed { place, fingerprint: fingerprint(&known) };
        }
        if let Some(known) = added.next() {
            let place = KeyPlace { file: Path::new("accepted in this run").into(), line: 1 };
            return KeyVerdict::Changed { place, fingerprint: fingerprint(known) };
        }
        // As in OpenSSH, a key that is listed without a port is good for every port.
        let portless = with_role(self.about_without_port(names), KeyRole::HostKey);
        if portless.iter().any(|line| line.has(key.key_data())) { KeyVerdict::Known } else { KeyVerdict::Unknown }
    }

    /// Checks the certificate that a host shows.
    ///
    /// # Errors
    /// When the certificate is not accepted. Its key may still be listed.
    pub(super) fn check_certificate(&self, names: &Names, certificate: &Certificate) -> Result<KeyVerdict, String> {
        let signer = certificate.signature_key();
        if let Some(place) = self.revoked(names, signer).or_else(|| self.revoked(names, certificate.public_key())) {
            return Ok(KeyVerdict::Revoked { place });
        }
        if !self.authorities(names).iter().any(|line| line.has(signer)) {
            return Err("no trusted authority has signed its certificate".to_owned());
        }
        let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |now| now.as_secs());
        let usable = certificate.verify_signature().is_ok()
            && certificate.signature().algorithm() != Algorithm::Rsa { hash: None };
        let why = match certificate {
            _ if !usable => "its signature is wrong",
            shown if shown.cert_type() != CertType::Host => "it is for a user",
            shown if now < shown.valid_after() => "it is not valid yet",
            shown if now >= shown.valid_before() => "it has expired",
            shown if !shown.valid_principals().contains(&names.principal) => "it is for other host names",
            shown if !shown.critical_options().is_empty() => "it has unknown critical options",
            _ => return Ok(KeyVerdict::Known),
        };
        Err(format!("its certificate is not accepted: {why}"))
    }

    /// Accepts the key of a new host for the rest of the run, and writes it to the list for new keys.
    ///
    /// # Errors
    /// When it can't be written: then the key is trusted in this run only.
    pub(super) fn learn(&self, trust: &Trust, key: &PublicKey) -> std::io::Result<()> {
        let mut plain = key.clone();
        plain.set_comment("");
        let text = plain.to_openssh().map_err(std::io::Error::other)?;
        let name = trust.names.listed.clone();
        let written = if trust.hashes_names { hashed(&name) } else { name.clone() };
        let mut added = self.added.lock().unwrap_or_else(PoisonError::into_inner);
        added.push((name, plain));
        let Some(file) = &trust.learn_in else { return Ok(()) };
        append(file, &format!("{written} {}\n", text.trim()))
    }
}

fn with_role(lines: Vec<&KeyLine>, role: KeyRole) -> Vec<&KeyLine> {
    lines.into_iter().filter(|line| line.role == role).collect()
}

/// The bytes of a file; an error when it is larger than [`LARGEST`].
fn read(file: &Path) -> std::io::Result<Vec<u8>> {
    if std::fs::metadata(file)?.len() > LARGEST {
        return Err(std::io::ErrorKind::FileTooLarge.into());
    }
    std::fs::read(file)
}

/// Appends a line in one write, after a line end.
fn append(file: &Path, line: &str) -> std::io::Result<()> {
    use std::io::{Read as _, Seek as _, SeekFrom};
    use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
    if let Some(folder) = file.parent().filter(|folder| !folder.as_os_str().is_empty()) {
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    }
    let mut open = std::fs::OpenOptions::new().read(true).append(true).create(true).mode(0o600).open(file)?;
    let mut last = *b"\n";
    // A device has no end to look at.
    if open.metadata()?.len() > 0 && open.seek(SeekFrom::End(-1)).is_ok() {
        open.read_exact(&mut last)?;
    }
    let whole = if last == *b"\n" { line.to_owned() } else { format!("\n{line}") };
    open.write_all(whole.as_bytes())?;
    open.sync_data()
}

/// Whether both are the same kind of key. An RSA key can sign with either hash.
fn same_kind(key: &Algorithm, kind: &Algorithm) -> bool {
    matches!((key, kind), (Algorithm::Rsa { .. }, Algorithm::Rsa { .. })) || key == kind
}

/// Whether the names of a line (patterns, or one hashed name) match a host.
fn names_match(names: &str, name: &str) -> bool {
    match names.strip_prefix("|1|").and_then(|rest| rest.split_once('|')) {
        Some((salt, hash)) => hashed_matches(salt, hash, name).unwrap_or_default(),
        None => matches_host_list(names.split(','), &[name]),
    }
}

fn hashed_matches(salt: &str, hash: &str, name: &str) -> Option<bool> {
    let [salt, hash] = [salt, hash].map(|text| BASE64.decode(text.as_bytes()).ok());
    let mac = Hmac::<Sha1>::new_from_slice(&salt?).ok()?;
    Some(mac.chain_update(name.as_bytes()).verify_slice(&hash?).is_ok())
}

/// A name as a digest with a salt of its own.
fn hashed(name: &str) -> String {
    let salt: Vec<u8> = (0..3).flat_map(|_| RandomState::new().hash_one(name).to_le_bytes()).take(20).collect();
    // It never fails: HMAC takes a key of any length.
    let Ok(mac) = Hmac::<Sha1>::new_from_slice(&salt) else { return name.to_owned() };
    let digest = mac.chain_update(name.as_bytes()).finalize().into_bytes();
    format!("|1|{}|{}", BASE64.encode(&salt), BASE64.encode(&digest))
}

#[cfg(test)]
mod tests;
