//! Reads the files of the last apply from a host, to show what the operator has edited since.

use super::world::LiveConnections;
use crate::desired::{Description, Platform};
use crate::diff::{self, Edits};
use crate::host::Masker;
use crate::inventory::Inventory;
use crate::model::Outline;
use std::time::Duration;

/// Most hosts that are tried.
const HOSTS: usize = 2;

/// How long one host may take: an operator waits for the plan.
const WITHIN: Duration = Duration::from_secs(5);

/// The outline of the description that was applied last; `None` if no host delivers it.
pub(super) async fn read_applied(
    platform: &Platform,
    inventory: &Inventory,
    connections: &LiveConnections,
) -> Option<Outline> {
    let last = inventory.last_applied()?;
    let carriers = platform.hosts.values().filter(|host| {
        let seen = inventory.hosts.get(&host.name).and_then(|host| host.seen());
        host.carries_description && seen.is_some_and(|seen| seen.description.as_ref() == Some(last))
    });
    for host in carriers.take(HOSTS) {
        if let Ok(Some(applied)) = tokio::time::timeout(WITHIN, connections.description(host)).await
            && applied.record == *last
        {
            return masked_outline(applied, &Masker::of(&platform.secrets));
        }
    }
    None
}

/// A value that is a secret now may have stood in the earlier files.
fn masked_outline(mut applied: Description, masker: &Masker) -> Option<Outline> {
    for bytes in applied.files.values_mut() {
        let mut text = String::from_utf8_lossy(bytes).into_owned();
        if masker.occurs_in(&text) {
            masker.mask(&mut text);
            *bytes = text.into_bytes();
        }
    }
    Outline::read(&applied.files, &applied.record.file)
}

/// The edits since the last apply; `None` if the files of that one are not known.
pub(super) fn since_last_apply(platform: &Platform, inventory: &Inventory) -> Option<Edits> {
    let (applied, declared) = (inventory.applied_files.as_ref()?, platform.description.as_deref()?);
    Some(diff::edits(applied, &Outline::read(&declared.files, &declared.record.file)?))
}
