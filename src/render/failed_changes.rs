//! Declared changes that are held because they failed, for `esplan status`.

use super::style::{Style, Tone};
use crate::desired::Platform;
use crate::diff::rounds;
use crate::inventory::{Hold, Inventory};
use crate::model::{InstanceId, RoleId};
use serde::Serialize;

/// A role that does not run what is declared.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FailedChange {
    instance: InstanceId,
    message: String,
    help: String,
}

impl FailedChange {
    /// One for each role.
    pub(super) fn find(platform: &Platform, inventory: &Inventory) -> Vec<Self> {
        let mut found: Vec<Self> = Vec::new();
        // In a change with phases, a hold names the generation of its phase.
        for (id, declared) in &rounds(platform, inventory).first.platform.declared {
            let host = inventory.hosts.get(&id.host);
            let Some(hold) = host.and_then(|host| host.seen()?.instances.get(id.role.as_str())?.held.as_ref()) else {
                continue;
            };
            if hold.has_failed(declared.content_generation) && found.iter().all(|one| one.instance.role != id.role) {
                let (message, help) = (hold.failure(id), Hold::help_after_failure([id]));
                found.push(Self { instance: id.clone(), message, help });
            }
        }
        found
    }

    pub(super) const fn role(&self) -> &RoleId {
        &self.instance.role
    }

    /// The end of the status: the failed changes, and a line with the verdict on the platform.
    pub(super) fn with_verdict(failed: &[Self], cluster: &str, not_healthy: Option<String>, style: Style) -> String {
        let held = format!("not as declared, {} held", super::count(failed.len(), "failed change"));
        let (tone, verdict) = match not_healthy {
            None if failed.is_empty() => (Tone::Added, "everything is healthy".to_owned()),
            None => (Tone::Bad, format!("serves, but is {held}")),
            Some(why) if failed.is_empty() => (Tone::Bad, why),
            Some(why) => (Tone::Bad, format!("{why}; {held}")),
        };
        let lines = failed.iter().map(|one| format!("{}\n  {}\n\n", style.paint(Tone::Bad, &one.message), one.help));
        lines.chain([format!("{cluster}: {}\n", style.paint(tone, &verdict))]).collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::inventory::{Hold, HoldKind};
    use crate::plan::tests::world::{converged, example_roles, id, of, platform_of};
    use crate::render::status;

    #[test]
    fn status_names_a_failed_change_and_not_the_rollback_of_an_operator() {
        let platform = platform_of(&example_roles());
        let mut inventory = converged(&platform);
        let from = Some(platform.declared[&id("coord@node1")].content_generation);
        for (failed, end) in [(true, "1 failed change held\n"), (false, "everything is healthy\n")] {
            let (by, why, what) = (String::new(), String::new(), HoldKind::RolledBack);
            of(&mut inventory, "coord@node1").held = Some(Hold { by, why, what, from, to: None, failed });
            let status = status(&platform, &inventory);
            assert!(status.text(false).ends_with(end), "{}", status.text(false));
            assert_eq!(status.json().contains("esapply release coord"), failed);
        }
    }
}
