//! Shows what differs from `cluster.kdl`, and in which order it would be changed. Never changes anything on a host.

use include_dir::{Dir, include_dir};
use std::process::ExitCode;

static MODULES: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/modules");
static DOCS: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/docs");

fn main() -> ExitCode {
    es_cluster::cli::esplan(&MODULES, &DOCS).into()
}
