//! Converges the platform to `cluster.kdl`: canary first, gated on health, with rollback.

use include_dir::{Dir, include_dir};
use std::process::ExitCode;

static MODULES: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/modules");

fn main() -> ExitCode {
    es_cluster::cli::esapply(&MODULES).into()
}
