//! Tells which secrets a host knew when it loses all its roles. Its removal revokes none of them.

use super::Safety;
use crate::desired::{Instance, Platform};
use crate::expr::contains_in_any_form;
use crate::model::SecretRef;
use crate::plan::{PlanInput, Warning};
use std::collections::{BTreeMap, BTreeSet};

/// Warns of the hosts that had roles at the last apply, and have none now.
pub(in crate::plan) fn warn(input: &PlanInput<'_>, safety: &mut Safety) {
    let (platform, Some(applied)) = (input.platform, input.inventory.last_applied()) else { return };
    let mut hosts_by_roles: BTreeMap<Vec<&str>, Vec<String>> = BTreeMap::new();
    for (host, roles) in applied.roles_by_host() {
        if platform.hosts.get(&host).is_none_or(|host| host.idle) {
            hosts_by_roles.entry(roles).or_default().push(host.to_string());
        }
    }
    for (roles, hosts) in hosts_by_roles {
        let known = known_to(platform, &roles);
        if !known.is_empty() {
            let (hosts, known) = (hosts.join(", "), known.join("; "));
            let message =
                format!("{hosts} knew {known}. A removal revokes none of that; to replace it: `esplan manual secrets`");
            safety.warn(Warning::KNOWN_SECRETS, message);
        }
    }
}

/// What a host with these roles has, in words. Only the present declaration tells the secrets of a role.
fn known_to(platform: &Platform, roles: &[&str]) -> Vec<String> {
    let (mut secrets, mut sources, mut cas) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    let mut undeclared_roles = BTreeSet::new();
    for role in roles {
        let instances: Vec<&Instance> =
            platform.declared.values().filter(|one| one.id.role.as_str() == *role).collect();
        let Some(first) = instances.first() else {
            undeclared_roles.extend((!platform.secrets.is_empty()).then_some(*role));
            continue;
        };
        cas.extend(first.tls.iter().map(|tls| tls.ca.name.as_str()));
        // A secret that only some hosts of the role have is their own.
        for (name, secret) in platform.secrets.iter().filter(|(name, _)| instances.iter().all(|one| has(one, name))) {
            match secret.source() {
                Some(source) => sources.insert(source),
                None => secrets.insert(name.as_str()),
            };
        }
    }
    sources.retain(|source| !secrets.contains(source));
    let in_words = |names: BTreeSet<&str>, before: &str, after: &str| {
        (!names.is_empty()).then(|| format!("{before}{}{after}", Vec::from_iter(names).join(", ")))
    };
    let parts = [
        in_words(secrets, "", ""),
        in_words(sources, "a password that is derived from ", ""),
        in_words(cas, "the key of a certificate of the CA ", ""),
        in_words(undeclared_roles, "any secret that the file gave to ", " before"),
    ];
    parts.into_iter().flatten().collect()
}

/// Whether a secret is in the files of an instance, or in its parameters: a server sees the passwords of its accounts.
fn has(instance: &Instance, secret: &str) -> bool {
    let secret = SecretRef(secret.to_owned());
    let mut files = instance.files.iter().filter(|file| file.secret);
    instance.params.values().any(|value| value.secrets().contains(&&secret))
        || files.any(|file| contains_in_any_form(&file.content, &secret.shown()))
}
