//! Works out `tls` for each instance: what it declares, and its value in templates.

use super::declaration::Declaration;
use super::draft::{InstanceDraft, TlsDraft, prefix};
use super::render::Renderer;
use super::tls::{CertificateOrigin, CertificateSubject, DeclaredCa, EarlierTrust, InstanceTls, ServedPort};
use crate::certificates::Certificate;
use crate::diag::{Code, Diag, Diagnostics};
use crate::expr::{Context, SharedValue};
use crate::model::{Authority, Cluster, Expr, InstanceId, Name, RoleTls, ServiceName};
use core::net::IpAddr;
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// What the instances of a service have in common.
struct ServiceTrust {
    trusted: Arc<[Certificate]>,
    /// The same as a part of `tls` in templates, with the subjects.
    names: SharedValue,
}

/// Adds `tls` to the drafts whose role has the line.
pub(super) fn add(
    declaration: Declaration<'_>,
    drafts: &mut BTreeMap<InstanceId, InstanceDraft<'_>>,
    mistakes: &mut Diagnostics,
) {
    let cluster = declaration.cluster;
    let cas: BTreeMap<&Name, Arc<DeclaredCa>> =
        cluster.authorities.iter().map(|(name, ca)| (name, Arc::new(declared_ca(cluster, ca)))).collect();
    let mut services: BTreeMap<ServiceName, Vec<(InstanceId, InstanceTls)>> = BTreeMap::new();
    for draft in drafts.values().filter(|draft| draft.sound) {
        let Some(line) = &draft.role.tls else { continue };
        let Some(ca) = cas.get(&line.ca.value) else { continue };
        let member = (draft.id.clone(), instance_tls(cluster, draft, line, ca, mistakes));
        services.entry(draft.role.service.clone()).or_default().push(member);
    }
    for (service, members) in services {
        let earlier = declaration.earlier_trusts.and_then(|all| all.get(&service)).cloned().unwrap_or_default();
        let trust = ServiceTrust::of(cluster, &service, &members, &earlier);
        for (id, tls) in members {
            let value = SharedValue::merged([trust.names.clone(), own_names(cluster, &service, &tls)]);
            let declared = InstanceTls { trusted: Arc::clone(&trust.trusted), ..tls };
            if let Some(draft) = drafts.get_mut(&id) {
                draft.tls = Some(TlsDraft { declared, value });
            }
        }
    }
}

fn declared_ca(cluster: &Cluster, authority: &Authority) -> DeclaredCa {
    let key = authority.key().and_then(|key| cluster.secrets.get(key.as_str()));
    DeclaredCa {
        name: authority.name.value.clone(),
        text: authority.certificate.value.clone(),
        // The cases of modules have a placeholder for the file.
        certificates: Certificate::all_from_pem(&authority.certificate).unwrap_or_default(),
        signer: authority.signer.clone(),
        key: key.cloned(),
        passphrase: key.and_then(|key| cluster.secrets.get(key.passphrase.as_ref()?.as_str())).cloned(),
        lifetime: authority.lifetime,
        renew_before: authority.renewal_period(),
    }
}

fn instance_tls(
    cluster: &Cluster,
    draft: &InstanceDraft<'_>,
    line: &RoleTls,
    ca: &Arc<DeclaredCa>,
    mistakes: &mut Diagnostics,
) -> InstanceTls {
    let own = draft.role.own_certificates.get(&draft.id.host).and_then(|own| {
        Some(CertificateOrigin::Own { chain: Certificate::all_from_pem(&own.chain).ok()?, key: own.key.clone() })
    });
    InstanceTls {
        folder: format!("{}/tls/{}", prefix(cluster, draft.host), draft.id.role),
        ca: Arc::clone(ca),
        origin: if line.own.is_some() { own.unwrap_or(CertificateOrigin::NotRead) } else { CertificateOrigin::Signed },
        subject: CertificateSubject::of_node(cluster.name.as_str(), &draft.role.service, draft.id.host.as_str()),
        names: certificate_names(cluster, draft, line, mistakes),
        client: None,
        trusted: Arc::from([]),
        served: Vec::new(),
        keeps_earlier_certificate: false,
    }
}

/// The host's address and name, and the further names of the role and of the module.
fn certificate_names(
    cluster: &Cluster,
    draft: &InstanceDraft<'_>,
    line: &RoleTls,
    mistakes: &mut Diagnostics,
) -> BTreeSet<String> {
    let host = draft.id.host.as_str();
    let mut written = vec![draft.host.address.value.clone()];
    written.extend(line.names.iter().map(|name| name.replace("{host}", host)));
    if let Some(list) = draft.module.tls.as_ref().and_then(|section| section.names.as_ref()) {
        let context = draft.common.context(cluster).and(&Context::of(draft.own_names()));
        let renderer = &mut Renderer::new(&context, None, draft.id.to_string(), mistakes);
        written.extend(rows(list, renderer).iter().filter_map(Json::as_str).map(str::to_owned));
    }
    // Nothing connects to a host by its name alone, and the operator's own certificate need not have that.
    let known_as = [host].into_iter().chain(draft.host.ssh.host.as_deref()).filter(|_| line.own.is_none());
    let mut names: BTreeSet<String> = known_as.filter_map(certificate_name).collect();
    for name in written.iter().filter(|name| !name.is_empty()) {
        if let Some(name) = certificate_name(name) {
            names.insert(name);
        } else {
            let diag = Diag::at(Code::BadName, line.span, format!("a certificate can't have the name {name:?}"));
            mistakes.push(diag.label("not a name").help("use an IP address, or a DNS name of letters, digits and `-`"));
        }
    }
    names
}

/// An address or a DNS name as [`Certificate::names`] gives it. It is safe in a configuration of openssl.
fn certificate_name(name: &str) -> Option<String> {
    if let Ok(address) = name.parse::<IpAddr>() {
        return Some(address.to_string());
    }
    let name = name.trim_end_matches('.');
    let is_label = |label: &str| {
        (1..=63).contains(&label.len()) && label.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
    };
    name.strip_prefix("*.").unwrap_or(name).split('.').all(is_label).then(|| name.to_ascii_lowercase())
}

/// The rows of a list, without those that are `none`.
fn rows(list: &Expr, renderer: &mut Renderer<'_>) -> Vec<Json> {
    match renderer.value(list) {
        Some(Json::Array(rows)) => rows.into_iter().filter(|row| !row.is_null()).collect(),
        Some(_) => {
            let diag = Diag::at(Code::RenderFailed, list.0.span, "this expression does not give a list");
            renderer.report(diag.help("put the value into brackets"));
            Vec::new()
        }
        None => Vec::new(),
    }
}

/// Each service has its own subject, so that the host of one service is no client of another one.
fn client_subject(cluster: &Cluster, service: &ServiceName) -> CertificateSubject {
    CertificateSubject::of_client(cluster.name.as_str(), &format!("es_cluster.{service}"))
}

/// The subject in `client.pem`. With the operator's own certificate, that file is a copy of the instance's.
fn declared_client_subject(cluster: &Cluster, service: &ServiceName, tls: &InstanceTls) -> String {
    tls.own_certificate().map_or_else(|| client_subject(cluster, service).to_string(), |leaf| leaf.subject.clone())
}

impl ServiceTrust {
    fn of(
        cluster: &Cluster,
        service: &ServiceName,
        members: &[(InstanceId, InstanceTls)],
        earlier: &EarlierTrust,
    ) -> Self {
        let members = || members.iter().map(|(_, tls)| tls);
        let cas: BTreeMap<&Name, &DeclaredCa> = members().map(|tls| (&tls.ca.name, &*tls.ca)).collect();
        let mut trusted: Vec<Certificate> = Vec::new();
        for certificate in cas.values().flat_map(|ca| &ca.certificates).chain(&earlier.cas) {
            if !trusted.contains(certificate) {
                trusted.push(certificate.clone());
            }
        }
        let mut text = String::new();
        for part in cas.values().map(|ca| ca.text.clone()).chain(earlier.cas.iter().map(Certificate::pem)) {
            if !text.is_empty() && !text.ends_with('\n') {
                text.push('\n');
            }
            text.push_str(&part);
        }
        let any_host = CertificateSubject::of_node(cluster.name.as_str(), service, "*").to_string();
        let of_node = |tls: &InstanceTls| tls.own_certificate().map_or(&any_host, |leaf| &leaf.subject).clone();
        let earlier_subjects = || earlier.subjects.iter().cloned();
        let node_subjects: BTreeSet<String> = members().map(of_node).chain(earlier_subjects()).collect();
        let client_subjects: BTreeSet<String> =
            members().map(|tls| declared_client_subject(cluster, service, tls)).chain(earlier_subjects()).collect();
        let names = json!({ "ca": text, "node_subjects": node_subjects, "client_subjects": client_subjects });
        Self { trusted: trusted.into(), names: SharedValue::new(&names) }
    }
}

fn own_names(cluster: &Cluster, service: &ServiceName, tls: &InstanceTls) -> SharedValue {
    let path = |name: &str| format!("{}/{name}.pem", tls.folder);
    SharedValue::new(&json!({
        "folder": tls.folder, "key": path("key"), "certificate": path("certificate"), "keystore": path("keystore"),
        "trusted": path("trusted"), "client_keystore": path("client"), "subject": tls.declared_subject(),
        "client_subject": declared_client_subject(cluster, service, tls),
    }))
}

/// Completes `tls` of an instance with what needs all names of its templates.
pub(super) fn complete(
    cluster: &Cluster,
    draft: &InstanceDraft<'_>,
    context: &Context,
    mistakes: &mut Diagnostics,
) -> Option<Arc<InstanceTls>> {
    let (tls, section) = draft.tls.as_ref().zip(draft.module.tls.as_ref())?;
    let renderer = &mut Renderer::new(context, None, draft.id.to_string(), mistakes);
    let has_client = section.client.is_some() && renderer.holds(section.client.as_ref()) == Some(true);
    let first_port = draft.module.client_port().and_then(|name| draft.common.ports.get(name));
    let served = match &section.serves {
        Some(list) => served_ports(list, renderer),
        None => first_port.map(|port| ServedPort { address: None, port: *port }).into_iter().collect(),
    };
    let client = has_client.then(|| client_subject(cluster, &draft.role.service));
    Some(Arc::new(InstanceTls { client, served, ..tls.declared.clone() }))
}

fn served_ports(list: &Expr, renderer: &mut Renderer<'_>) -> Vec<ServedPort> {
    let served = |row: &Json| {
        let port = u16::try_from(row.get("port").unwrap_or(row).as_u64()?).ok()?;
        Some(ServedPort { address: row.get("address").and_then(Json::as_str).map(str::to_owned), port })
    };
    let ports: Option<Vec<ServedPort>> = rows(list, renderer).iter().map(served).collect();
    if ports.is_none() {
        let diag = Diag::at(Code::RenderFailed, list.0.span, "this list has a row that is no port");
        renderer.report(diag.help("give numbers, or maps with `port` and `address`"));
    }
    ports.unwrap_or_default()
}
