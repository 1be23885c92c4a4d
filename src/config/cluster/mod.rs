//! The language of `cluster.kdl`: one file for each section, and the checks across sections.

pub(super) mod accept;
pub(super) mod allow;
pub(super) mod attached;
pub(super) mod checks;
mod continued;
pub(super) mod default_versions;
pub(super) mod folders;
mod free;
pub(super) mod given;
pub(super) mod head;
pub(super) mod hosts;
pub(super) mod ids;
mod keys;
pub(super) mod merge;
mod named;
pub(super) mod ports;
pub(super) mod roles;
pub(super) mod schedules;
mod ssh;
pub(super) mod versions;
