//! Faults of the network as lines. A help is a command to paste, so no line is broken.

use crate::inventory::{NetworkFault, printable};

/// Most faults that are shown.
const SHOWN: usize = 20;

/// Longest line.
const LONGEST: usize = 600;

/// A line for each fault, and one for the help of those that follow each other with the same.
pub fn network_faults(faults: &[NetworkFault]) -> Vec<String> {
    let (shown, more) = faults.split_at(faults.len().min(SHOWN));
    let mut lines = Vec::new();
    for alike in shown.chunk_by(|one, next| one.help == next.help) {
        lines.extend(alike.iter().map(|fault| printable(&fault.message, LONGEST)));
        lines.extend(alike.first().map(|fault| format!("  help: {}", printable(&fault.help, LONGEST))));
    }
    if !more.is_empty() {
        lines.push(format!("and {} more; `--format json` has all", more.len()));
    }
    lines
}
