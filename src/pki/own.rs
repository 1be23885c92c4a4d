//! Opens the users' own keys and PKCS #12 files, between reading `cluster.kdl` and rendering it.
//!
//! A key of a parameter keeps its text if the service can read that, so that what runs is not restarted. Any other key
//! becomes PKCS #8 in PEM.

use super::own_key::{OwnKey, UnreadableKey, open_pkcs12};
use crate::certificates::{Certificate, CertificateFile, Container, KeyFacts, OpenedFiles, is_usual_pem, pem_blocks};
use crate::config::Loaded;
use crate::diag::{Code, Diag, Diagnostics, Span, Spanned};
use crate::model::{
    CertificatePaths, CertificatePlace, Cluster, Digest, Hidden, HostName, Module, Name, OwnCertificate,
    OwnCertificateFiles, Role, Secret, SecretSpec, Value, for_host,
};
use indexmap::IndexMap;
use std::collections::{BTreeMap, BTreeSet};

/// What a snapshot has in place of the values of secrets.
#[derive(Debug, Default)]
pub struct RecordedSecrets {
    /// By the name of the secret.
    pub marks: BTreeMap<String, Digest>,
    /// What was found with the values.
    pub opened: OpenedFiles,
}

/// The users' own certificates and keys, after they were opened.
#[derive(Debug)]
pub struct OwnCertificates {
    /// By path.
    pub(super) files: BTreeMap<String, CertificateFile>,
    /// For a snapshot.
    pub opened: OpenedFiles,
}

impl OwnCertificates {
    /// Gives the roles their certificates, and the secrets their converted keys. `read_files` has the bytes of the files
    /// by path. Hosts carry those, so a file with a key in it is replaced by its certificates.
    pub fn open(
        loaded: &mut Loaded,
        secrets: &mut IndexMap<String, Secret>,
        read_files: &mut BTreeMap<String, Vec<u8>>,
        recorded: RecordedSecrets,
    ) -> Result<Self, Diagnostics> {
        let Cluster { name, roles, external, secrets: specs, .. } = &mut loaded.cluster;
        let mut opener = Opener {
            cluster: name.as_str(),
            specs,
            paths: &loaded.certificate_paths,
            read_files,
            declared: secrets.clone(),
            secrets,
            marks: recorded.marks,
            own: Self { files: BTreeMap::new(), opened: recorded.opened },
            keys_of_params: BTreeSet::new(),
            mistakes: BTreeMap::new(),
        };
        for role in roles.iter_mut().chain(external) {
            if let Some(module) = loaded.modules.get(&role.module.value) {
                opener.open_params(role, module);
            }
        }
        for role in roles.iter_mut() {
            opener.open_tls(role);
        }
        let Opener { own, mistakes, .. } = opener;
        if !mistakes.is_empty() {
            let mut all = Diagnostics::new();
            for mistake in mistakes.into_values() {
                all.push(mistake);
            }
            return Err(all);
        }
        let with_keys = own.files.iter().filter(|(_, file)| file.holds_key);
        read_files.extend(with_keys.map(|(path, file)| (path.clone(), file.pem().into_bytes())));
        Ok(own)
    }
}

/// The names of the secrets that are private keys. Their files may be binary.
pub fn key_secrets(loaded: &Loaded) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for role in &loaded.cluster.roles {
        let identities = loaded.modules.get(&role.module.value).map(|module| module.identity_params());
        for identity in identities.unwrap_or_default() {
            let values = [&role.params].into_iter().chain(role.overrides.values());
            names.extend(values.filter_map(|values| Some(secret_in(values.get(identity.key)?)?.value)));
        }
        if let Some(key) = role.tls.as_ref().and_then(|tls| tls.own.as_ref()?.key.as_ref()) {
            names.extend(role.hosts.iter().map(|host| for_host(&key.value, &host.value)));
        }
    }
    names
}

fn secret_in(value: &Spanned<Value>) -> Option<Spanned<String>> {
    value.value.secrets().first().map(|secret| Spanned::new(secret.0.clone(), value.span))
}

/// A passphrase is needed, and its secret has no value here.
struct UnknownPassphrase;

struct Opener<'a> {
    cluster: &'a str,
    specs: &'a IndexMap<String, SecretSpec>,
    paths: &'a CertificatePaths,
    read_files: &'a BTreeMap<String, Vec<u8>>,
    /// The secrets before any conversion.
    declared: IndexMap<String, Secret>,
    secrets: &'a mut IndexMap<String, Secret>,
    marks: BTreeMap<String, Digest>,
    own: OwnCertificates,
    /// The secrets that parameters use as keys.
    keys_of_params: BTreeSet<String>,
    /// By the file or the secret that they are about, so that each is reported once.
    mistakes: BTreeMap<String, Diag>,
}

impl Opener<'_> {
    fn open_params(&mut self, role: &mut Role, module: &Module) {
        let (identities, cas) = (module.identity_params(), module.ca_params());
        let hosts = [None].into_iter().chain(role.overrides.keys().cloned().map(Some)).collect::<Vec<_>>();
        for host in hosts {
            let key_in = |role: &Role, param: &Name| {
                let own = host.as_ref().and_then(|host| role.overrides.get(host)?.get(param));
                secret_in(own.or_else(|| role.params.get(param))?)
            };
            let keys: Vec<_> = identities.iter().map(|identity| key_in(role, identity.key)).collect();
            // A store of trusted CAs often has the passphrase of the key.
            let any_passphrase = keys.iter().flatten().find_map(|key| self.passphrase_of(&key.value));
            for param in &cas {
                self.open_param(role, host.as_ref(), param, any_passphrase.as_deref(), CertificateFile::pem);
            }
            for (identity, key) in identities.iter().zip(keys) {
                let passphrase = key.as_ref().and_then(|key| self.passphrase_of(&key.value));
                let (param, text) = (identity.certificate, CertificateFile::chain_pem);
                let shares_file = self.open_param(role, host.as_ref(), param, passphrase.as_deref(), text);
                if let Some(key) = key {
                    self.open_key_of_param(&key, module, shares_file);
                }
            }
        }
    }

    /// Reads the file of a parameter, and gives it its text if that needs a passphrase. Returns whether it holds a key.
    fn open_param(
        &mut self,
        role: &mut Role,
        host: Option<&HostName>,
        param: &Name,
        passphrase: Option<&str>,
        text: fn(&CertificateFile) -> String,
    ) -> bool {
        let place = CertificatePlace { role: role.id.clone(), host: host.cloned(), param: Some(param.clone()) };
        let Some(path) = self.paths.get(&place) else { return false };
        let is_pkcs12 = matches!(Container::of(self.bytes(path)), Container::Pkcs12(_));
        let Some(file) = self.file(path, passphrase) else { return false };
        let values = match host {
            Some(host) => role.overrides.get_mut(host),
            None => Some(&mut role.params),
        };
        if let Some(value) = values.and_then(|values| values.get_mut(param)).filter(|_| is_pkcs12) {
            value.value = Value::Text(text(file));
        }
        file.holds_key
    }

    /// `shares_file`: the certificate's file has a key in it too, so the instance gets other files in any case.
    fn open_key_of_param(&mut self, name: &Spanned<String>, module: &Module, shares_file: bool) {
        self.keys_of_params.insert(name.value.clone());
        let Some(text) = self.declared.get(&name.value).and_then(Secret::value).cloned() else { return };
        let Ok(passphrase) = self.value_of(self.passphrase_of(&name.value).as_deref()) else {
            return self.seal(&name.value, name.span);
        };
        let (text, passphrase) = (text.expose(), passphrase.as_ref().map(Hidden::expose));
        let may_be_kept = passphrase.is_none() && is_usual_pem(text);
        let has_block = |label: &str| pem_blocks(text).iter().any(|block| block.label == label);
        let needs_pkcs8 = module.reads_only_pkcs8() && !has_block("PRIVATE KEY");
        let needs_key_alone = (module.reads_only_pkcs8() || shares_file) && has_block("CERTIFICATE");
        let facts = match OwnKey::read(text.as_bytes(), passphrase) {
            Ok(key) if may_be_kept && !needs_pkcs8 && !needs_key_alone => KeyFacts::Public(key.public),
            Ok(key) => return self.replace(&name.value, &key, passphrase),
            Err(UnreadableKey::Missing | UnreadableKey::Damaged) => KeyFacts::Missing,
            Err(UnreadableKey::Encrypted) if may_be_kept => KeyFacts::Encrypted,
            Err(UnreadableKey::Several | UnreadableKey::OtherAlgorithm) if may_be_kept => KeyFacts::Foreign,
            Err(why) => return self.report(format!("secret \"{}\"", name.value), name.span, why),
        };
        self.own.opened.keys.insert(name.value.clone(), facts);
    }

    fn open_tls(&mut self, role: &mut Role) {
        let Some(own) = role.tls.as_ref().and_then(|tls| tls.own.as_ref()) else { return };
        for host in role.hosts.iter().map(|host| &host.value) {
            let place = CertificatePlace { role: role.id.clone(), host: Some(host.clone()), param: None };
            let opened = self.paths.get(&place).and_then(|path| self.open_tls_on(own, host, path));
            role.own_certificates.extend(opened.map(|opened| (host.clone(), opened)));
        }
    }

    fn open_tls_on(
        &mut self,
        own: &OwnCertificateFiles,
        host: &HostName,
        path: &Spanned<String>,
    ) -> Option<OwnCertificate> {
        let on_host = |name: &Spanned<String>| name.clone().map(|name| for_host(&name, host));
        let key = own.key.as_ref().map(on_host);
        let passphrase = own.passphrase.as_ref().map(|name| on_host(name).value);
        let passphrase = passphrase.or_else(|| self.passphrase_of(&key.as_ref()?.value));
        let chain = self.file(path, passphrase.as_deref())?.chain();
        // Clients have the root.
        let is_sent = |(index, certificate): &(usize, &Certificate)| *index == 0 || !certificate.is_self_issued();
        let chain: String = chain.into_iter().enumerate().filter(is_sent).map(|(_, one)| one.pem()).collect();
        if chain.is_empty() {
            let help = "name the file that the CA has sent, in PEM, DER, PKCS #7 or PKCS #12";
            self.report_with(format!("`{}`", path.value), path.span, "holds no certificate", help);
            return None;
        }
        let key = if let Some(key) = key {
            let text = self.declared.get(&key.value).and_then(Secret::value).cloned();
            // A parameter may need the secret's own text.
            let suffix = if self.keys_of_params.contains(&key.value) { " in PKCS #8" } else { "" };
            let (name, source) = (format!("{}{suffix}", key.value), key.map(|key| format!("secret \"{key}\"")));
            self.open_key(&name, source, text.as_ref().map(|text| text.expose().as_bytes()), passphrase.as_deref());
            name
        } else {
            let name = format!("key in {}", path.value.rsplit('/').next().unwrap_or_default());
            // Files in several folders may have one name, and a folder's path depends on the checkout.
            let name = format!("{name} ({})", Digest::of(chain.as_bytes()).short());
            let bytes = self.bytes(path).to_vec();
            self.open_key(&name, path.clone().map(|path| format!("`{path}`")), Some(&bytes), passphrase.as_deref());
            name
        };
        Some(OwnCertificate { chain, key })
    }

    /// Makes the secret `name` from a key in any form. `source` names it in messages.
    fn open_key(&mut self, name: &str, source: Spanned<String>, bytes: Option<&[u8]>, passphrase: Option<&str>) {
        if self.secrets.get(name) != self.declared.get(name) {
            return;
        }
        let (Some(bytes), Ok(passphrase)) = (bytes, self.value_of(passphrase)) else {
            return self.seal(name, source.span);
        };
        let passphrase = passphrase.as_ref().map(Hidden::expose);
        match OwnKey::read(bytes, passphrase) {
            Ok(key) => self.replace(name, &key, passphrase),
            Err(why) => self.report(source.value, source.span, why),
        }
    }

    fn replace(&mut self, name: &str, key: &OwnKey, passphrase: Option<&str>) {
        self.own.opened.keys.insert(name.to_owned(), KeyFacts::Public(key.public));
        let pem = key.pem();
        // Marks are slow to compute, and many roles and hosts may share a key.
        if self.secrets.get(name).and_then(Secret::value) == Some(&pem) {
            return;
        }
        let previous = self.declared.get(name).and_then(Secret::previous);
        let previous = previous.and_then(|text| OwnKey::read(text.expose().as_bytes(), passphrase).ok());
        let secret = Secret::new(self.cluster, name, pem.expose());
        let secret = match previous {
            Some(previous) => secret.with_previous(previous.pem().expose()),
            None => secret,
        };
        self.secrets.insert(name.to_owned(), secret);
    }

    /// Takes a key that can't be opened here from the snapshot.
    fn seal(&mut self, name: &str, span: Span) {
        match self.marks.get(name) {
            Some(mark) => _ = self.secrets.insert(name.to_owned(), Secret::unknown(*mark)),
            None => self.report_not_recorded(format!("secret \"{name}\""), span),
        }
    }

    /// The certificates in a file; `None` after a mistake.
    fn file(&mut self, path: &Spanned<String>, passphrase: Option<&str>) -> Option<&CertificateFile> {
        if !self.own.files.contains_key(&path.value) {
            let mut file = CertificateFile::read(self.bytes(path));
            if let Container::Pkcs12(der) = Container::of(self.bytes(path)) {
                file.certificates = self.certificates_in(&der, path, passphrase)?;
            }
            self.own.files.insert(path.value.clone(), file);
        }
        self.own.files.get(&path.value)
    }

    fn certificates_in(
        &mut self,
        pkcs12: &[u8],
        path: &Spanned<String>,
        passphrase: Option<&str>,
    ) -> Option<Vec<Certificate>> {
        let (digest, source) = (Digest::of(pkcs12), format!("`{}`", path.value));
        if let Some(recorded) = self.own.opened.pkcs12.get(&digest) {
            return Some(recorded.clone());
        }
        let Ok(passphrase) = self.value_of(passphrase) else {
            self.report_not_recorded(source, path.span);
            return None;
        };
        let archive = open_pkcs12(pkcs12, passphrase.as_ref().map(Hidden::expose));
        let archive = archive.map_err(|why| self.report(source, path.span, why)).ok()?;
        let certificates = archive.certs.iter().filter_map(|bag| Certificate::from_der(bag.cert.as_der()).ok());
        Some(self.own.opened.pkcs12.entry(digest).or_insert(certificates.collect()).clone())
    }

    fn bytes(&self, path: &Spanned<String>) -> &[u8] {
        self.read_files.get(&path.value).map_or(&[], Vec::as_slice)
    }

    /// The secret that `passphrase=` of a secret names.
    fn passphrase_of(&self, key: &str) -> Option<String> {
        Some(self.specs.get(key)?.passphrase.as_ref()?.value.clone())
    }

    fn value_of(&self, passphrase: Option<&str>) -> Result<Option<Hidden>, UnknownPassphrase> {
        let value = |name: &str| self.declared.get(name).and_then(Secret::value).cloned().ok_or(UnknownPassphrase);
        passphrase.map(value).transpose()
    }

    fn report(&mut self, source: String, span: Span, why: UnreadableKey) {
        self.report_with(source, span, &why.to_string(), why.help());
    }

    fn report_not_recorded(&mut self, source: String, span: Span) {
        let why = "can't be opened without the values of secrets, and the snapshot does not have it";
        self.report_with(source, span, why, "take a new snapshot with these files: esplan observe --out FILE");
    }

    fn report_with(&mut self, source: String, span: Span, why: &str, help: &str) {
        let mistake = Diag::at(Code::Unreadable, span, format!("{source} {why}")).label("named here").help(help);
        self.mistakes.entry(source).or_insert(mistake);
    }
}
