//! `host.certificates` in templates: the certificates that the instances on the host present or trust, for a module that
//! watches their ends.

use super::draft::InstanceDraft;
use super::host_lists::add_host_list;
use super::tls::{CertificateOrigin, InstanceTls};
use crate::certificates::Certificate;
use crate::model::{InstanceId, Name, ParamType, Value};
use serde_json::{Value as Json, json};
use std::collections::BTreeMap;

/// Gives `host.certificates` to the instances whose template files read it. The drafts have their `tls`.
pub(super) fn add(drafts: &mut BTreeMap<InstanceId, InstanceDraft<'_>>) {
    add_host_list(drafts, "certificates", |draft| {
        let role = draft.id.role.as_str();
        let mut rows = draft.tls.as_ref().map_or_default(|tls| of_tls(role, &tls.declared));
        rows.extend(of_parameters(draft));
        rows
    });
}

/// Only the host knows which certificate the instance has. Of the CA the one that ends first counts.
fn of_tls(role: &str, tls: &InstanceTls) -> Vec<Json> {
    let source =
        if matches!(tls.origin, CertificateOrigin::Signed) { "tls".to_owned() } else { format!("role {role}") };
    let renew_before = u64::try_from(tls.ca.renew_before.as_millis()).unwrap_or(u64::MAX);
    let own = json!({ "role": role, "source": source, "folder": tls.folder, "renew_before": renew_before });
    let first_of_ca = tls.ca.certificates.iter().min_by_key(|certificate| certificate.not_after);
    let of_ca = first_of_ca.map(|certificate| declared(role, &format!("ca {}", tls.ca.name), certificate));
    [own].into_iter().chain(of_ca).collect()
}

/// The first certificate in each file that a parameter names.
fn of_parameters<'a>(draft: &'a InstanceDraft<'_>) -> impl Iterator<Item = Json> + 'a {
    let is_file = |name: &Name| draft.module.params.get(name).is_some_and(|param| param.kind == ParamType::File);
    draft.common.params.iter().filter(move |(name, _)| is_file(name)).filter_map(|(name, value)| {
        let Value::Text(text) = value else { return None };
        Some(declared(draft.id.role.as_str(), &format!("parameter {name}"), &Certificate::from_pem(text).ok()?))
    })
}

fn declared(role: &str, source: &str, certificate: &Certificate) -> Json {
    json!({ "role": role, "source": source, "begins": certificate.not_before, "ends": certificate.not_after })
}
