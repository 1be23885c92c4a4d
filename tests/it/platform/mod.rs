//! Random platforms on simulated hosts: declarations, changes and faults, and an observer that judges the trace without
//! knowing the executor.

pub(crate) mod bare;
pub(crate) mod declare;
pub(crate) mod drive;
pub(crate) mod spec;
pub(crate) mod watch;
pub(crate) mod zoned;
