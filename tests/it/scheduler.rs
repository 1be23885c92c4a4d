//! The programs of modules are in Python, and so are their tests: `tests/scheduler`, `tests/files` and `tests/alerts`.

use crate::stand_ins::{HOST_PYTHON, run_python_tests};

/// A scheduled job starts at most once for each time, unless a repeatable run was lost, and no time passes in silence.
#[test]
fn claims_and_times_of_scheduled_jobs_pass_their_own_tests() {
    run_python_tests(HOST_PYTHON, "tests/scheduler");
}

#[test]
fn the_follower_and_the_audit_of_log_files_pass_their_own_tests() {
    run_python_tests(HOST_PYTHON, "tests/files");
}

#[test]
fn the_sources_of_alerts_pass_their_own_tests() {
    run_python_tests(HOST_PYTHON, "tests/alerts");
}
