//! The words of the command line, and errors before any host is contacted.

use super::log_platform::{CA, FILE};
use crate::cli::{CLUSTER, folder, run};
use clap::CommandFactory as _;
use es_cluster::cli::args::{Esapply, Esplan};
use es_cluster::cli::parse;
use es_cluster::render::Format;
use std::fs;

#[test]
fn all_missing_secrets_are_named_at_once() {
    let folder = folder(FILE);
    fs::write(folder.path().join("ca.pem"), &CA.certificate).expect("written");
    fs::write(folder.path().join("cluster.lock"), include_str!("../../../cluster.lock")).expect("written");
    let did = run(folder.path(), "esplan", &[]);
    assert!(did.code == 1 && did.stderr.starts_with("error: 4 secrets have no value\n"), "{did:?}");
    for name in ["kafka-broker", "kafka-admin", "opensearch-es-cluster", "opensearch-admin"] {
        assert!(did.stderr.contains(&format!("secrets/{name}: no such file")), "{did:?}");
    }
    assert!(did.stderr.lines().count() <= 15 && did.stderr.ends_with("run the same command again\n"), "{did:?}");
}

#[test]
fn the_help_lists_each_command_once_under_a_task() {
    for (program, heading) in [(Esplan::command(), "\nSee how it is:\n"), (Esapply::command(), "\nGo back:\n")] {
        let help = run(folder(CLUSTER).path(), program.get_name(), &["--help"]).stdout;
        assert!(help.contains(heading) && help.contains("--report <FILE>") && help.contains("Exit codes"), "{help}");
        for name in program.get_subcommands().map(clap::Command::get_name) {
            assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "{name} in {help}");
        }
    }
}

#[test]
fn targets_and_reports_have_the_same_words_in_each_command() {
    for command in ["status", "gates"] {
        for words in [&["node1", "db"][..], &["--only", "node1"]] {
            assert!(parse::<Esplan>([&["esplan", command], words].concat()).is_ok(), "{command} {words:?}");
        }
    }
    let args =
        parse::<Esapply>(["esapply", "--report", "plan.md", "--report", "run.xml", "--junit", "run"]).expect("flags");
    let formats: Vec<Format> = args.run.reports().iter().map(|file| file.format).collect();
    assert_eq!(formats, [Format::Markdown, Format::Junit, Format::Junit]);
}
