//! Declares the processor of the hosts whose processes run on another one than the file of hosts says.

use super::notes::AdoptionNotes;
use crate::inventory::FoundProcess;
use crate::model::{Cluster, HostName, HostSpec, Processor};
use std::collections::BTreeMap;

/// The text of the file of hosts, with `processor=` after the address of each node that needs it. Gets a note instead: a
/// range of hosts with different processors, and a file that says something about processors itself.
pub(super) fn declare<'a>(
    given: &str,
    cluster: &Cluster,
    processes: impl Iterator<Item = (&'a HostName, &'a FoundProcess)>,
    notes: &mut AdoptionNotes,
) -> String {
    let mut by_end_of_address: BTreeMap<usize, Vec<(&HostSpec, Processor)>> = BTreeMap::new();
    for (name, process) in processes {
        if let Some((host, observed)) = cluster.hosts.get(name).zip(Processor::named(&process.processor)) {
            let end = host.address.span.start + host.address.span.len;
            by_end_of_address.entry(end).or_default().push((host, observed));
        }
    }
    let mut text = given.to_owned();
    // From the end, so that the earlier places stay right.
    for (end, hosts) in by_end_of_address.into_iter().rev() {
        let differing: Vec<_> = hosts.iter().filter(|(host, observed)| host.processor != *observed).collect();
        let Some((_, processor)) = differing.first() else { continue };
        if differing.len() == hosts.len() && !given.contains("processor") && text.is_char_boundary(end) {
            text.insert_str(end, &format!(" processor=\"{processor}\""));
            continue;
        }
        for (host, observed) in differing {
            let help =
                format!("it is {observed}; write processor=\"{observed}\" above, in a line for such hosts alone");
            notes.about("the processor", &host.name.value, &help);
        }
    }
    text
}
