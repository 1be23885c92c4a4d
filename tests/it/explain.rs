//! `esplan explain`: the text about a module for its users.

use crate::bad::{base, shown};
use crate::cli::run;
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

#[test]
fn long_expressions_are_only_shown_on_request() {
    let folder = tempfile::tempdir().expect("a folder");
    let [brief, verbose] = [&["explain", "kafka"][..], &["explain", "kafka", "-v"]]
        .map(|words| run(folder.path(), "esplan", words).stdout);
    assert!(!brief.contains("_row_expression") && brief.contains("{{ heap | mib }}"), "{brief}");
    assert!(brief.ends_with("{{…}} stands for a long expression; -v shows it.\n"), "{brief}");
    assert!(verbose.contains("_row_expression") && !verbose.contains("{{…}}"), "{verbose}");
}
