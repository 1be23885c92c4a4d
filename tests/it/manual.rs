//! What the programs tell of themselves: their manual, and their version.

use crate::docs::pages;
use clap::CommandFactory as _;
use es_cluster::cli::args::{Esapply, Esplan};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

fn esplan(words: &[&str]) -> (Option<i32>, String, String) {
    let mut command = assert_cmd::Command::cargo_bin("esplan").expect("esplan");
    let ran = command.args(words).output().expect("it runs");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("text");
    (ran.status.code(), text(ran.stdout), text(ran.stderr))
}

/// The names in the list of `esplan manual`, in their order.
fn listed_pages() -> Vec<String> {
    let (code, list, _) = esplan(&["manual"]);
    assert_eq!(code, Some(0));
    list.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next()).map(str::to_owned).collect()
}

#[test]
fn the_list_begins_with_the_start_and_has_each_page_for_users_once() {
    let mut listed = listed_pages();
    assert_eq!(listed[..3], ["install", "sandbox", "first-platform"]);
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs");
    let name = |page: &Path| {
        let path = page.strip_prefix(&docs).ok()?.to_str()?;
        let is_for_users = path != "README.md" && !path.starts_with("internals/");
        is_for_users.then(|| path.trim_end_matches("/README.md").trim_end_matches(".md").to_owned())
    };
    let mut written: Vec<String> = pages().iter().filter_map(|page| name(page)).collect();
    listed.sort();
    written.sort();
    assert_eq!(listed, written, "docs/README.md needs a line `- [Title](name.md): summary` for each page");
}

#[test]
fn a_page_is_printed_by_its_name_or_by_a_link_to_it() {
    let names = [
        ("kafka", "# Kafka"),
        ("docs/kafka.md", "# Kafka"),
        ("../kafka.md#topics", "# Kafka"),
        ("ci/README.md", "# Pipelines"),
        ("modules", "# Writing a module"),
        ("internals/performance.md", "# Performance"),
        // Earlier releases listed this name.
        ("performance", "# Performance"),
    ];
    for (name, title) in names {
        let (code, page, _) = esplan(&["manual", name]);
        assert!(code == Some(0) && page.starts_with(title), "{name}: {page}");
    }
    let (code, _, said) = esplan(&["manual", "kafak"]);
    assert!(code == Some(1) && said.contains("did you mean `kafka`?"), "{said}");
}

#[test]
fn the_page_of_commands_has_every_command() {
    let (_, page, _) = esplan(&["manual", "commands"]);
    for program in [Esplan::command(), Esapply::command()] {
        for command in program.get_subcommands() {
            let typed = format!("`{} {}`", program.get_name(), command.get_name());
            assert!(page.contains(&typed), "docs/commands.md lacks {typed}");
        }
    }
}

#[test]
fn both_programs_tell_their_version_and_commit() {
    let git = Command::new("git").args(["rev-parse", "--short=8", "HEAD"]).output().expect("git");
    let commit = if git.status.success() { String::from_utf8(git.stdout).expect("text") } else { "unknown".to_owned() };
    for program in ["esplan", "esapply"] {
        let ran = assert_cmd::Command::cargo_bin(program).expect(program).arg("--version").output().expect("it runs");
        let told = String::from_utf8_lossy(&ran.stdout).replace("-modified", "");
        assert_eq!(told, format!("{program} {} (commit {})\n", env!("CARGO_PKG_VERSION"), commit.trim()));
    }
}

/// Messages send an operator to pages of the manual.
#[test]
fn every_page_that_a_message_names_exists() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let (mut folders, mut named) = (vec![root.join("src"), root.join("modules")], BTreeSet::new());
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).expect("a folder").flatten().map(|entry| entry.path()) {
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            let text = fs::read_to_string(&path).unwrap_or_default();
            let pages = text.split("`esplan manual ").skip(1).filter_map(|rest| rest.split_once('`'));
            named.extend(pages.map(|(page, _)| page.to_owned()));
        }
    }
    assert!(named.len() > 3, "{named:?}");
    let lacking: Vec<&String> = named.iter().filter(|page| !root.join(format!("docs/{page}.md")).exists()).collect();
    assert!(lacking.is_empty(), "{lacking:?}");
}
