//! Scenarios on machines that are reached over SSH as root. `canary` reaches its machines as a user with `sudo -n`.

use crate::lab::Lab;
use crate::machines::Machines;
use crate::{canary, lost};

#[test]
fn a_run_that_dies_during_its_canary_is_finished_by_the_next() {
    let machines = Machines::up(3, "root", false);
    lost::the_next_run_finishes(canary::converged(Lab::over_ssh("lost-ssh", canary::CLUSTER, machines)));
}
