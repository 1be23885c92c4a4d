//! Where the copies of a service's data are, and the safety rule that looks at them.

use crate::model::InstanceId;
use std::collections::BTreeSet;

/// The name of the safety rule that judges the placement. Every other rule waits until all copies are in sync.
pub const PLACEMENT_RULE: &str = "enough-copies";

/// A unit of data, such as a partition or a shard.
#[derive(Debug, Clone)]
pub struct DataPiece {
    /// Its name in the answers of the rule.
    pub name: String,
    /// The instances that have a copy.
    pub copies: BTreeSet<InstanceId>,
    /// How many copies have to serve.
    pub minimum: usize,
}

/// An error names the pieces that would have too few copies without these instances. Like a list of replicas, the placement
/// does not tell which of the other instances serve.
pub(super) fn keeps_enough_copies(placement: &[DataPiece], absent: &[InstanceId]) -> Result<(), String> {
    let is_short = |piece: &&DataPiece| piece.copies.iter().filter(|id| !absent.contains(id)).count() < piece.minimum;
    let short: Vec<&str> = placement.iter().filter(is_short).map(|piece| piece.name.as_str()).collect();
    if short.is_empty() { Ok(()) } else { Err(format!("too few copies would remain: {}", short.join(", "))) }
}
