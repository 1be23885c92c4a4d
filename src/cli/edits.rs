//! Reads the files of the last apply from a host, to show what the operator has edited since.

use super::world::LiveConnections;
use crate::desired::Platform;
use crate::diff::{self, AppliedDescription, LastApply};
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
            return Outline::read(&applied.files, &last.file).map(|outline| masked(outline, platform));
        }
    }
    None
}

/// A value that is a secret now may have stood in the earlier files.
fn masked(mut outline: Outline, platform: &Platform) -> Outline {
    let masker = Masker::of(&platform.secrets);
    outline.change_texts(&|text| masker.mask(text));
    outline
}

/// The last apply, if its files mean something else than the present ones. Without `connections` the inventory has them.
pub(super) async fn last_apply(
    platform: &Platform,
    inventory: &Inventory,
    connections: Option<&LiveConnections>,
) -> Option<LastApply> {
    let declared = platform.description.as_deref()?;
    let last = inventory.last_applied().filter(|last| last.meaning != declared.record.meaning)?;
    let before = match connections {
        Some(connections) => read_applied(platform, inventory, connections).await,
        None => inventory.applied_files.clone().map(|outline| masked(outline, platform)),
    };
    let outlines = before.zip(Outline::read(&declared.files, &declared.record.file));
    let edits = outlines.map(|(before, after)| diff::edits(&before, &after));
    Some(LastApply { applied: AppliedDescription { by: last.by.clone(), at: last.at.clone() }, edits })
}
