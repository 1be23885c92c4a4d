//! Live settings that need the declared files on all instances of their service. They are set when everything else is
//! done; `settings.rs` removes them before anything changes.

use super::settings::{is_after_rollout, service_draft};
use crate::diff::Change;
use crate::model::ServiceName;
use crate::plan::known::Known;
use crate::plan::rules::Safety;
use crate::plan::sequence::Sequence;
use std::collections::BTreeSet;

/// Adds the steps. `completed` are the services whose declared instances are up to date by then.
pub(in crate::plan) fn add(
    known: &Known<'_>,
    completed: &BTreeSet<ServiceName>,
    sequence: &mut Sequence,
    safety: &mut Safety,
) {
    if known.continued.is_some() {
        return;
    }
    let (platform, options) = (known.input.platform, known.input.options);
    for service in platform.services.values() {
        if !known.of_service(service).any(|facts| known.selects(facts)) {
            continue;
        }
        let name = &service.name;
        let loses_removed = platform.removed_of(name).all(|instance| known.input.selects(instance));
        let is_due = completed.contains(name) && loses_removed && !options.canary_only;
        for change in known.changes.iter().filter(|change| is_after_rollout(change, service)) {
            if is_due {
                sequence.one_by_one(service_draft(change, service).into_iter().collect());
            } else if let Change::Setting { setting, .. } = change {
                let message =
                    format!("{setting} of {name} is not set until all its instances run their declared files");
                safety.warn("setting-waits", message);
            }
        }
    }
}
