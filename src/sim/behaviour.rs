//! How long things take, and how services behave.

use std::time::Duration;

/// Times of the simulated services; the same for all of them.
#[derive(Debug, Clone)]
pub struct Behaviour {
    /// From a start to `ready`.
    pub start: Duration,
    /// From `ready` of the newest member to `healthy`.
    pub heal: Duration,
    /// From `ready` of all others until the safety rules allow a stop.
    pub copies: Duration,
    /// A clean stop.
    pub stop: Duration,
    /// How long a service has no leader after it lost one.
    pub election: Duration,
    /// Copying or unpacking something.
    pub transfer: Duration,
    /// Any other operation.
    pub operation: Duration,
    /// Whether leadership may move whenever a member stops.
    pub leaders_move: bool,
    /// Whether no member serves until each role of its service has one up, as when one role stores the accounts of all.
    pub serves_with_all_roles: bool,
    /// Whether a service is unhealthy while any member with data is missing, expected or not.
    pub healthy_with_all_data: bool,
}

impl Default for Behaviour {
    fn default() -> Self {
        Self {
            start: Duration::from_secs(3),
            heal: Duration::from_secs(2),
            copies: Duration::from_secs(2),
            stop: Duration::from_secs(1),
            election: Duration::from_secs(1),
            transfer: Duration::from_millis(400),
            operation: Duration::from_millis(5),
            leaders_move: false,
            serves_with_all_roles: false,
            healthy_with_all_data: false,
        }
    }
}
