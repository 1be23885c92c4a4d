//! `./test accept` is in Python, and so are its tests: `tests/groups`.

use crate::stand_ins::run_python_tests;

#[test]
fn the_runner_of_groups_passes_its_own_tests() {
    run_python_tests("python3", "tests/groups");
}
