//! Reads the files of the users' own certificates: those of `tls`, and those that parameters name.
//!
//! A parameter gets the text of its file unchanged if the service can read that, so that what runs is not restarted.
//! Any other form becomes PEM. PKCS #12 is opened later, when the secrets are known.

use super::attached::MOST_BYTES;
use super::authorities::Authority;
use super::includes::FileTree;
use super::role::{Role, for_host};
use crate::certificates::{CONVERT_JKS, Certificate, CertificateFile, Container};
use crate::config::Files;
use crate::config::module::Module;
use crate::config::module::library::Library;
use crate::config::read::Cx;
use crate::diag::{Code, Diag, Span, Spanned};
use crate::primitives::{Digest, HostName, Name, RoleId, SecretRef, Value};
use std::collections::BTreeMap;

/// Where a role names a file with certificates.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct CertificatePlace {
    /// The role.
    pub role: RoleId,
    /// The only host that has it; `None`: all others.
    pub host: Option<HostName>,
    /// The parameter; `None`: the line `tls`.
    pub param: Option<Name>,
}

/// The paths of the files with certificates, each with the place that names it.
pub type CertificatePaths = BTreeMap<CertificatePlace, Spanned<String>>;

/// Reads each file once.
pub(super) struct CertificateFiles<'r> {
    tree: &'r FileTree,
    files: &'r dyn Files,
    cx: &'r Cx,
    /// By path; `None` if it can't be used, which is reported.
    contents: BTreeMap<String, Option<Vec<u8>>>,
    pub(super) paths: CertificatePaths,
    pub(super) authority_paths: BTreeMap<Name, String>,
}

impl<'r> CertificateFiles<'r> {
    pub(super) fn new(tree: &'r FileTree, files: &'r dyn Files, cx: &'r Cx) -> Self {
        Self {
            tree,
            files,
            cx,
            contents: BTreeMap::new(),
            paths: CertificatePaths::new(),
            authority_paths: BTreeMap::new(),
        }
    }

    /// The bytes of the files by path, for the digest.
    pub(super) fn contents(&self) -> impl Iterator<Item = (&String, &[u8])> {
        self.contents.iter().filter_map(|(path, bytes)| Some((path, bytes.as_deref()?)))
    }

    /// Replaces the paths in parameters by texts.
    pub(super) fn read_roles(&mut self, roles: &mut [Role], library: &Library<'_>) {
        for role in roles {
            let Some(Some(module)) = library.read.get(&role.module.value) else { continue };
            for identity in module.identity_params() {
                give_to_each_host(role, identity.key);
                self.read_param(role, identity.certificate, |file, _| chain_text(file, module));
            }
            for param in module.ca_params() {
                self.read_param(role, param, |file, text| trusted_text(file, text, module, param));
            }
            self.read_tls(role);
        }
    }

    /// Replaces the path of a CA's file by its certificates in PEM. They keep their order, because the first one signs.
    pub(super) fn read_authority(&mut self, authority: &mut Authority) {
        let Spanned { value: text, span } = &mut authority.certificate;
        let (path, cx) = (self.tree.beside(*span, text), self.cx);
        self.authority_paths.insert(authority.name.value.clone(), path.clone());
        let Some(bytes) = self.bytes(&path, *span) else { return };
        let file = CertificateFile::read(bytes);
        if matches!(Container::of(bytes), Container::Pkcs12(_)) {
            let diag =
                Diag::at(Code::Unsupported, *span, format!("`{path}` is PKCS #12, and a CA takes only certificates"));
            cx.report(diag.label("this file").help("take them out: openssl pkcs12 -nokeys -in OLD.p12 -out NEW.pem"));
        } else if file.holds_key || file.is_damaged || file.certificates.is_empty() {
            *text = String::from_utf8_lossy(bytes).into_owned();
        } else {
            *text = file.certificates.iter().map(Certificate::pem).collect();
        }
    }

    fn read_tls(&mut self, role: &Role) {
        let Some(own) = role.tls.as_ref().and_then(|tls| tls.own.as_ref()) else { return };
        for host in &role.hosts {
            let span = own.certificate.span;
            let path = self.tree.beside(span, &for_host(&own.certificate.value, &host.value));
            self.bytes(&path, span);
            let place = CertificatePlace { role: role.id.clone(), host: Some(host.value.clone()), param: None };
            self.paths.insert(place, Spanned::new(path, span));
        }
    }

    /// `convert` gets the certificates and the text of a file, and returns the text in its place, if it needs one.
    fn read_param(
        &mut self,
        role: &mut Role,
        param: &Name,
        convert: impl Fn(&CertificateFile, &str) -> Option<String>,
    ) {
        give_to_each_host(role, param);
        let of_hosts = role.overrides.iter_mut().map(|(host, own)| (Some(host), own));
        for (host, values) in [(None, &mut role.params)].into_iter().chain(of_hosts) {
            let Some(Spanned { value: Value::Text(text), span }) = values.get_mut(param) else { continue };
            let path = self.tree.beside(*span, text);
            let Some(bytes) = self.bytes(&path, *span) else { continue };
            *text = if matches!(Container::of(bytes), Container::Pkcs12(_)) {
                format!("<PKCS #12 file {}>", Digest::of(bytes).short())
            } else {
                let as_it_is = String::from_utf8_lossy(bytes);
                let file = CertificateFile::read(bytes);
                let converted = if file.certificates.is_empty() { None } else { convert(&file, &as_it_is) };
                converted.unwrap_or_else(|| as_it_is.into_owned())
            };
            let place = CertificatePlace { role: role.id.clone(), host: host.cloned(), param: Some(param.clone()) };
            self.paths.insert(place, Spanned::new(path, *span));
        }
    }

    fn bytes(&mut self, path: &str, span: Span) -> Option<&[u8]> {
        let (files, cx) = (self.files, self.cx);
        let report = |why: &str, help: &str| {
            cx.report(Diag::at(Code::Unreadable, span, format!("`{path}` {why}")).label("this file").help(help));
            None
        };
        let read = || match files.read(path, MOST_BYTES) {
            Err(why) => report(&format!("can't be read: {why}"), "the path is relative to the file that names it"),
            Ok(bytes) => match why_unusable(&bytes) {
                Some((why, help)) => report(why, help),
                None => Some(bytes),
            },
        };
        self.contents.entry(path.to_owned()).or_insert_with(read).as_deref()
    }
}

/// The cause and the help for a file that can't become a parameter. The plan judges any other text.
fn why_unusable(bytes: &[u8]) -> Option<(&'static str, &'static str)> {
    let file = CertificateFile::read(bytes);
    let container = Container::of(bytes);
    let is_binary = matches!(container, Container::Der(_)) || str::from_utf8(bytes).is_err();
    match container {
        Container::JavaKeystore => Some(("is a Java keystore (JKS), which es_cluster does not read", CONVERT_JKS)),
        Container::Pkcs12(_) => None,
        _ if file.certificates.is_empty() && file.holds_key => {
            Some(("holds a private key and no certificate", "name the certificate's file here; the key is a `secret`"))
        }
        _ if file.certificates.is_empty() && is_binary => {
            Some(("holds no certificate", "name a file with certificates in PEM, DER, PKCS #7 or PKCS #12"))
        }
        _ => None,
    }
}

/// Every server takes the first certificate as its own. A private key is never kept: plans show this text.
fn chain_text(file: &CertificateFile, module: &Module) -> Option<String> {
    let begins_with_holder = file.chain().first().copied() == file.certificates.first();
    let is_in_order = begins_with_holder && (file.is_one_chain() || !module.runs_on_java());
    (!(file.is_usual_pem && is_in_order)).then(|| file.chain_pem())
}

/// Probes of earlier releases did not read behind a byte-order mark. So a module that probes every port that has TLS has
/// never run with one.
fn trusted_text(file: &CertificateFile, text: &str, module: &Module, param: &Name) -> Option<String> {
    let has_never_run =
        text.starts_with("\u{feff}-") && module.probes_ca() == Some(param) && !module.reads_only_pkcs8();
    (!file.is_usual_pem || has_never_run).then(|| file.pem())
}

/// Turns a value with `{host}` into one for each host.
fn give_to_each_host(role: &mut Role, param: &Name) {
    let on_host = |value: &Value, host: &HostName| match value {
        Value::Text(path) => Value::Text(for_host(path, host)),
        Value::Secret(secret) => Value::Secret(SecretRef(for_host(&secret.0, host))),
        other => other.clone(),
    };
    let mut of_first_host = None;
    for host in role.hosts.iter().map(|host| &host.value) {
        let own = role.overrides.get(host).and_then(|own| own.get(param));
        let Some(written) = own.or_else(|| role.params.get(param)) else { continue };
        let value = Spanned::new(on_host(&written.value, host), written.span);
        if value.value != written.value {
            if own.is_none() {
                of_first_host.get_or_insert_with(|| value.clone());
            }
            role.overrides.entry(host.clone()).or_default().insert(param.clone(), value);
        }
    }
    // Checks of the whole role must find the parameter set.
    role.params.extend(of_first_host.map(|value| (param.clone(), value)));
}
