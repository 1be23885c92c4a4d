//! [`expand`]: from the operator's file and its modules to the whole platform.

use super::declaration::Declaration;
use super::phase_rendering::RenderSource;
use super::{Inputs, Instance, Platform, platform};
use crate::config::Loaded;
use crate::diag::Diagnostics;
use crate::lock::Lock;
use crate::model::{Digest, Secret};
use indexmap::IndexMap;
use std::sync::Arc;

/// Renders everything. `secrets` are the values of the declared secrets by name; a used secret without a value is a
/// mistake. `None` after any mistake; the diagnostics have each mistake once.
pub fn expand(
    loaded: &Loaded,
    lock: &Lock,
    lock_digest: Digest,
    secrets: &IndexMap<String, Secret>,
) -> (Option<Platform>, Diagnostics) {
    let inputs = Inputs { file: loaded.file_digest, modules: loaded.modules_digest(), lock: lock_digest };
    with_inputs(loaded, lock, inputs, secrets)
}

/// Like [`expand`], for a platform that no plan is saved for. It lacks the digests of the modules and the lock.
pub fn expand_for_checks(
    loaded: &Loaded,
    lock: &Lock,
    secrets: &IndexMap<String, Secret>,
) -> (Option<Platform>, Diagnostics) {
    with_inputs(loaded, lock, only_file(loaded), secrets)
}

fn only_file(loaded: &Loaded) -> Inputs {
    Inputs { file: loaded.file_digest, modules: Digest::of(b""), lock: Digest::of(b"") }
}

fn with_inputs(
    loaded: &Loaded,
    lock: &Lock,
    inputs: Inputs,
    secrets: &IndexMap<String, Secret>,
) -> (Option<Platform>, Diagnostics) {
    let declaration = Declaration { cluster: &loaded.cluster, modules: &loaded.modules, lock, earlier_trusts: None };
    let mut mistakes = Diagnostics::new();
    let mut platform = platform::render(declaration, secrets, inputs.clone(), &mut mistakes);
    platform.file_conflicts.clone_from(&loaded.declared);
    let has_phases = platform.services.values().any(|service| !service.module.phases.is_empty());
    if has_phases || !loaded.cluster.authorities.is_empty() {
        let (cluster, modules) = (loaded.cluster.clone(), loaded.modules.clone());
        // With the derived ones, which are slow to compute.
        let secrets = platform.secrets.clone().into_iter().collect();
        platform.phase_renderer =
            Some(Arc::new(RenderSource { cluster, modules, lock: lock.clone(), secrets, inputs }));
    }
    (mistakes.is_empty().then_some(platform), mistakes)
}

/// The instances as they would be if their modules refused no declaration. What can't be rendered is missing. An import
/// compares these with the hand-made files, also while a role lacks its certificate.
pub fn without_refusals(loaded: &Loaded, lock: &Lock, secrets: &IndexMap<String, Secret>) -> Vec<Instance> {
    let mut modules = loaded.modules.clone();
    for module in modules.values_mut() {
        Arc::make_mut(module).refusals.mistakes.clear();
    }
    let inputs = only_file(loaded);
    let declaration = Declaration { cluster: &loaded.cluster, modules: &modules, lock, earlier_trusts: None };
    platform::render(declaration, secrets, inputs, &mut Diagnostics::new()).declared.into_values().collect()
}
