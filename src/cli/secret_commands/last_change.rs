//! The sealed file keeps one earlier value. A second change drops it, so that waits until no instance needs it.

use crate::cli::error::CliError;
use crate::cli::flags::CommonFlags;
use crate::cli::{load, observe, planning};
use crate::desired::{DesiredFile, Instance};
use crate::inventory::{Inventory, Observation, ProcessObservation};
use crate::model::{Secret, SecretRef, Value};
use std::collections::BTreeSet;

/// Refuses unless each instance that es_cluster logs in to with this secret has its present value.
pub(super) async fn refuse_unless_finished(common: &CommonFlags, name: &str) -> Result<(), CliError> {
    let (mut platform, _) = load::declared(common, None).await?;
    // A probe would otherwise succeed with either value.
    platform.secrets.entry(name.to_owned()).and_modify(Secret::forget_previous);
    let parameter = Value::Secret(SecretRef(name.to_owned()));
    let has_secret = |instance: &&Instance| instance.params.values().any(|value| *value == parameter);
    let instances: Vec<&Instance> = platform.declared.values().filter(has_secret).collect();
    if instances.is_empty() {
        return Ok(());
    }
    let connections = planning::connect(common, &platform)?;
    let inventory = observe::inventory(&platform, &connections, &BTreeSet::new(), false).await;
    let Some(cause) = instances.into_iter().find_map(|instance| doubt_about(instance, &inventory)) else {
        return Ok(());
    };
    Err(CliError::with_help(
        format!("the last change of secret \"{name}\" may not be finished: {cause}; nothing was written"),
        "run `esapply` for the whole platform first; or, if no instance has the old value, remove `previous` from the line",
    ))
}

/// Why an instance may still have the old value.
fn doubt_about(instance: &Instance, inventory: &Inventory) -> Option<String> {
    let id = &instance.id;
    if let Some(Observation::Unseen(unseen)) = inventory.hosts.get(&id.host) {
        return Some(format!("{} could not be observed: {}", id.host, unseen.why));
    }
    let seen = inventory.instance(id).filter(|seen| seen.current.is_some())?;
    let is_outdated = |file: &DesiredFile| file.secret && seen.applied.get(file.path()) != Some(&file.sha256);
    if seen.current != Some(instance.content_generation) && instance.files.iter().any(is_outdated) {
        return Some(format!("{id} does not have its declared files"));
    }
    // A service may keep its passwords elsewhere, as OpenSearch does in an index.
    let ready = inventory.services.get(&instance.service).and_then(|service| service.ready.get(id));
    let runs = matches!(seen.process, ProcessObservation::Running(_));
    ready.filter(|ready| runs && !ready.holds()).map(|ready| format!("{id} is not ready: {}", ready.says))
}
