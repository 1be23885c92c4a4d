//! `esplan explain`: the text about a module for its users.

use crate::bad::{base, shown};
use es_cluster::config;
use es_cluster::diag::Sources;
use es_cluster::render::explain;

fn explained(name: &str) -> String {
    let mut sources = Sources::new();
    let (module, diagnostics) = config::load_module(&base(), name, "modules", &mut sources);
    explain(&module.unwrap_or_else(|| panic!("{}", shown(diagnostics.iter().cloned(), &sources))), &sources, false)
}

#[test]
fn a_module_is_explained_completely() {
    insta::assert_snapshot!(explained("store"));
}

#[test]
fn a_module_without_a_process_shows_its_source() {
    insta::assert_snapshot!(explained("runtime"));
}
