//! Tells which secrets a host knew when it loses all its roles. Its removal revokes none of them.

use super::Safety;
use crate::desired::{Instance, Platform};
use crate::expr::contains_in_any_form;
use crate::model::SecretRef;
use crate::plan::Warning;
use crate::plan::known::Known;
use std::collections::{BTreeMap, BTreeSet};

/// Warns of the hosts that had roles at the last apply, and have none now.
pub(in crate::plan) fn warn(known: &Known<'_>, safety: &mut Safety) {
    let (platform, Some(applied)) = (known.round.declared, known.input.inventory.last_applied()) else { return };
    let mut hosts_by_roles: BTreeMap<Vec<&str>, Vec<String>> = BTreeMap::new();
    for (host, roles) in applied.roles_by_host() {
        if platform.hosts.get(&host).is_none_or(|host| host.idle) {
            hosts_by_roles.entry(roles).or_default().push(host.to_string());
        }
    }
    for (roles, hosts) in hosts_by_roles {
        let parts = known_to(platform, &roles);
        if !parts.is_empty() {
            let (hosts, parts) = (hosts.join(", "), parts.join("; "));
            let message = format!("{hosts} knew {parts}. Removing a host revokes nothing: `esplan manual secrets`");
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
    let in_words = |names: BTreeSet<&str>, of_one: &str, of_several: &str| {
        let what = if names.len() == 1 { of_one } else { of_several };
        (!names.is_empty()).then(|| format!("{what} {}", Vec::from_iter(names).join(", ")))
    };
    let parts = [
        in_words(secrets, "the secret", "the secrets"),
        in_words(sources, "a password that is derived from", "passwords that are derived from"),
        in_words(cas, "the key of a certificate of the CA", "keys of certificates of the CAs"),
        in_words(undeclared_roles, "any secret or key of the removed role", "any secret or key of the removed roles"),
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
