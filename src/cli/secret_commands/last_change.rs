//! The sealed file keeps one earlier value. A second change drops it, so that waits until no instance needs it.

use crate::cli::error::CliError;
use crate::cli::flags::CommonFlags;
use crate::cli::{load, observe, planning};
use crate::desired::{DesiredFile, Instance, Platform};
use crate::expr::contains_in_any_form;
use crate::inventory::{InstanceObservation, Inventory, Observation, ProcessObservation, printable};
use crate::model::{Secret, SecretRef, Value};
use std::collections::BTreeSet;

/// Characters of a role's name, as a host reports it, that a message shows.
const LONGEST_ROLE: usize = 80;

/// Refuses unless each instance that depends on the previous value of this secret has the present one.
pub(super) async fn refuse_unless_finished(common: &CommonFlags, name: &str) -> Result<(), CliError> {
    let (mut platform, _) = load::declared(common, None).await?;
    // A probe would otherwise succeed with either value.
    platform.secrets.entry(name.to_owned()).and_modify(Secret::forget_previous);
    let secret = ChangedSecret::of(&platform, name);
    let instances: Vec<&Instance> = platform.declared.values().filter(|instance| secret.concerns(instance)).collect();
    if instances.is_empty() {
        return Ok(());
    }
    let connections = planning::connect(common, &platform)?;
    let inventory = observe::inventory(&platform, &connections, &BTreeSet::new(), false).await;
    let doubt = instances.into_iter().find_map(|instance| secret.doubt_about(instance, &inventory));
    let Some(cause) = doubt.or_else(|| secret.doubt_about_removed(&platform, &inventory)) else { return Ok(()) };
    Err(CliError::with_help(
        format!("the last change of secret \"{name}\" may not be finished: {cause}; nothing was written"),
        "run `esapply` for the whole platform first; or, if no instance has the old value, remove `previous` from the line",
    ))
}

/// Where the value of a secret shows in instances.
struct ChangedSecret {
    /// The secret in a parameter, where probes use it.
    parameter: SecretRef,
    /// The passwords that are derived from it, if their old accounts exist only as long as its previous value.
    logins: Vec<SecretRef>,
}

impl ChangedSecret {
    fn of(platform: &Platform, name: &str) -> Self {
        let derived =
            platform.secrets.iter().filter(|(_, secret)| secret.source() == Some(name)).map(|(login, _)| login);
        let logins = derived.filter(|login| platform.secrets.contains_key(&Secret::name_of_previous(login)));
        Self { parameter: SecretRef(name.to_owned()), logins: logins.cloned().map(SecretRef).collect() }
    }

    fn concerns(&self, instance: &Instance) -> bool {
        let has_login = |file: &DesiredFile| self.logins.iter().any(|login| has(file, login));
        instance.params.values().any(|value| matches!(value, Value::Secret(named) if *named == self.parameter))
            || instance.files.iter().any(has_login)
    }

    /// Why an instance may still have the old value.
    fn doubt_about(&self, instance: &Instance, inventory: &Inventory) -> Option<String> {
        let id = &instance.id;
        if let Some(Observation::Unseen(unseen)) = inventory.hosts.get(&id.host) {
            return Some(format!("{} could not be observed: {}", id.host, unseen.why));
        }
        let seen = inventory.instance(id).filter(|seen| seen.current.is_some())?;
        let has_value =
            |file: &&DesiredFile| self.logins.iter().chain([&self.parameter]).any(|secret| has(file, secret));
        let is_outdated = |file: &DesiredFile| seen.applied.get(file.path()) != Some(&file.sha256);
        if seen.current != Some(instance.content_generation) && instance.files.iter().filter(has_value).any(is_outdated)
        {
            return Some(format!("{id} does not have its declared files"));
        }
        // A service may keep its passwords elsewhere, as OpenSearch does in an index.
        let ready = inventory.services.get(&instance.service).and_then(|service| service.ready.get(id));
        ready.filter(|ready| runs(seen) && !ready.holds()).map(|ready| format!("{id} is not ready: {}", ready.says))
    }

    /// No run gives a removed instance a new value. Of a role that the file lacks it is unknown whether it has the secret.
    fn doubt_about_removed(&self, platform: &Platform, inventory: &Inventory) -> Option<String> {
        let may_have_it = |role: &str| {
            let of_role = platform.declared.values().find(|instance| instance.id.role.as_str() == role);
            of_role.is_none_or(|instance| self.concerns(instance))
        };
        let declared = platform.by_host();
        inventory.hosts.iter().find_map(|(host, observation)| {
            let on_host = declared.get(host).map_or(&[][..], Vec::as_slice);
            let seen = match observation {
                Observation::Seen(seen) => seen,
                Observation::Unseen(unseen) => {
                    return on_host.is_empty().then(|| format!("{host} could not be observed: {}", unseen.why));
                }
            };
            let is_removed = |role: &str| on_host.iter().all(|instance| instance.id.role.as_str() != role);
            let (role, _) =
                seen.instances.iter().find(|(role, one)| runs(one) && is_removed(role) && may_have_it(role))?;
            Some(format!("the removed instance {}@{host} still runs", printable(role, LONGEST_ROLE)))
        })
    }
}

fn has(file: &DesiredFile, secret: &SecretRef) -> bool {
    file.secret && contains_in_any_form(&file.content, &secret.shown())
}

const fn runs(seen: &InstanceObservation) -> bool {
    matches!(seen.process, ProcessObservation::Running(_))
}
