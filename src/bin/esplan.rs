//! Shows what differs from `cluster.kdl`, and in which order it would be changed. Never changes anything on a host.

use git_version::git_version;
use include_dir::{Dir, include_dir};
use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

static MODULES: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/modules");
static DOCS: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/docs");
const COMMIT: &str =
    git_version!(args = ["--always", "--abbrev=8", "--exclude=*", "--dirty=-modified"], fallback = "unknown");

// Cargo notices a change of an embedded file, but not a new file. `./test` sets this variable from the files' names.
const _: Option<&str> = option_env!("ES_CLUSTER_EMBEDDED_FILES");

fn main() -> ExitCode {
    es_cluster::cli::esplan(&MODULES, &DOCS, COMMIT).into()
}
