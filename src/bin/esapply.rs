//! Converges the platform to `cluster.kdl`: canary first, gated on health, with rollback.

use git_version::git_version;
use include_dir::{Dir, include_dir};
use std::process::ExitCode;

static MODULES: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/modules");
const COMMIT: &str =
    git_version!(args = ["--always", "--abbrev=8", "--exclude=*", "--dirty=-modified"], fallback = "unknown");

// Cargo notices a change of an embedded file, but not a new file. `./test` sets this variable from the files' names.
const _: Option<&str> = option_env!("ES_CLUSTER_EMBEDDED_FILES");

fn main() -> ExitCode {
    es_cluster::cli::esapply(&MODULES, COMMIT).into()
}
