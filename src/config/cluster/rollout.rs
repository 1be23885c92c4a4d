//! `rollout`: how a change goes through a role.

use super::batch::{Batch, batch};
use crate::config::read::{Part, arg, child, duration, node, of, one_of, prop};
use std::time::Duration;

node! {
    /// How changes are rolled out.
    #[derive(Debug, Clone)]
    pub struct Rollout in () {
        /// How many instances of a role go first, alone.
        "canary" {
            /// With 0 there is no canary.
            canary: u32 = arg("COUNT", of()).without_node("1"),
            /// How long they must stay healthy.
            soak: Duration = prop("soak", duration()).or("30s"),
        }
        /// The scope of a canary.
        "scope" {
            /// With `host` all roles of the canary's host change before any other host.
            scope: CanaryScope =
                arg("WHAT", one_of(&[("role", CanaryScope::Role), ("host", CanaryScope::Host)])).without_node("role"),
        }
        /// How many instances are changed at a time after the canary.
        "batch" {
            batch: Batch = batch(),
        }
        /// What to do with an instance whose gate fails.
        "on-failure" {
            on_failure: OnFailure = arg("WHAT", one_of(&[("rollback", OnFailure::Rollback), ("stop", OnFailure::Stop)]))
                .without_node("rollback"),
        }
    }
}

impl Default for Rollout {
    fn default() -> Self {
        Self::parts().defaults()
    }
}

/// The node `rollout`.
pub(super) fn rollout_section() -> Part<Rollout, ()> {
    child("rollout", Rollout::parts()).or_defaults().about("How a change goes through a role.")
}

/// The scope of a canary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CanaryScope {
    /// The first instances of each role.
    Role,
    /// All roles of one host, before any other host changes.
    Host,
}

/// What happens to a canary that fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnFailure {
    /// It goes back to its previous generation.
    Rollback,
    /// It stays as it is, so that the operator can inspect it.
    Stop,
}
