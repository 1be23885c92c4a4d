//! The rules of ARCHITECTURE.md that a look at the sources can keep.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// Longest file, in lines.
const LONGEST_FILE: usize = 400;

/// Words that only the feature `io` may use.
const IMPURE: &[&str] = &[
    "std::net",
    "std::process",
    "std::env",
    "std::fs",
    "std::thread",
    "Instant::now",
    "SystemTime",
    "tokio",
    "async fn",
    "HashMap",
    "HashSet",
];

/// Modules whose names are words of the tool itself: its two supervisors, the beat of a lock, what a client needs.
const WORDS: &[&str] = &["supervisord", "systemd", "heartbeat", "jdk", "scheduler"];

/// Where the probe kind that speaks a protocol is read, told, and carried out: it has the name of who made the protocol.
const PROTOCOL: &[&str] = &[
    "src/config/module/probe.rs",
    "src/probe/exchange.rs",
    "src/probe/given.rs",
    "src/probe/kafka.rs",
    "src/probe/kafka/",
    "src/probe/mod.rs",
    "src/probe/request.rs",
    "src/render/explain/sentences.rs",
];

/// Names that belong into `modules/`, beside those of all modules that are there.
const SERVICES: &[&str] = &[
    "elasticsearch",
    "kibana",
    "zookeeper",
    "kafka",
    "redis",
    "nginx",
    "memcached",
    "openresty",
    "filebeat",
    "metricbeat",
    "packetbeat",
    "elastalert",
    "streamsets",
    "curator",
];

fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Files of a folder that are texts, by their names.
pub fn texts(folder: &str) -> BTreeMap<String, String> {
    fn walk(folder: &Path, found: &mut Vec<PathBuf>) {
        for entry in fs::read_dir(folder).expect("folder").flatten() {
            let path = entry.path();
            if path.is_dir() {
                walk(&path, found);
            } else {
                found.push(path);
            }
        }
    }
    let mut found = Vec::new();
    walk(&root().join(folder), &mut found);
    let name = |path: &Path| path.strip_prefix(root()).expect("below the root").display().to_string();
    found.iter().filter_map(|path| Some((name(path), fs::read_to_string(path).ok()?))).collect()
}

fn is(file: &str, extension: &str) -> bool {
    Path::new(file).extension().is_some_and(|own| own == extension)
}

pub fn rust_files(folder: &str) -> BTreeMap<String, String> {
    texts(folder).into_iter().filter(|(name, _)| is(name, "rs")).collect()
}

/// The stage of `src/STAGE/…` or `src/STAGE.rs`.
fn stage(file: &str) -> &str {
    let rest = file.strip_prefix("src/").unwrap_or(file);
    rest.split(['/', '.']).next().unwrap_or(rest)
}

/// Lines that are neither comments nor inside a `#[cfg(test)]` tail.
pub fn code_lines<'a>(file: &str, text: &'a str) -> Vec<(usize, &'a str)> {
    // A snapshot is what a test has seen.
    let tests_only = file.ends_with("tests.rs") || file.contains("/tests/") || file.contains("/snapshots/");
    let end = text.find("#[cfg(test)]\nmod tests {").unwrap_or(text.len());
    let lines = if tests_only { "" } else { &text[..end] };
    lines
        .lines()
        .enumerate()
        .map(|(index, line)| (index + 1, line.trim_start()))
        .filter(|(_, line)| !(line.starts_with("//") || is(file, "sh") && line.starts_with('#')))
        .collect()
}

/// A row of the tables of folders in ARCHITECTURE.md.
struct FolderRow {
    folder: String,
    may_import: Vec<String>,
    is_pure: bool,
}

/// The rows of both tables, in their order. The first table has the pure folders.
fn folder_rows() -> Vec<FolderRow> {
    let text = fs::read_to_string(root().join("ARCHITECTURE.md")).expect("ARCHITECTURE.md");
    let (mut rows, mut tables) = (Vec::new(), 0);
    for line in text.lines() {
        tables += usize::from(line.starts_with("| folder "));
        let Some((folder, rest)) = line.strip_prefix("| `src/").and_then(|line| line.split_once("` | ")) else {
            continue;
        };
        let imports = rest.trim_end_matches(" |").rsplit(" | ").next().expect("a last column");
        let may_import = imports.split(", ").filter(|name| *name != "-").map(str::to_owned).collect();
        rows.push(FolderRow { folder: folder.to_owned(), may_import, is_pure: tables == 1 });
    }
    rows
}

fn is_core(file: &str) -> bool {
    static PURE: LazyLock<BTreeSet<String>> =
        LazyLock::new(|| folder_rows().into_iter().filter(|row| row.is_pure).map(|row| row.folder).collect());
    PURE.contains(stage(file))
}

/// The names behind `crate::` in a piece of code, also of `crate::{a, b}`.
fn imports(code: &str) -> Vec<&str> {
    let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let name = |text: &str| text.find(|c| !is_name(c)).unwrap_or(text.len());
    let mut names = Vec::new();
    for part in code.split("crate::").skip(1) {
        match part.strip_prefix('{').and_then(|list| list.split_once('}')) {
            Some((list, _)) => names.extend(list.split(',').map(str::trim).map(|part| &part[..name(part)])),
            None => names.push(&part[..name(part)]),
        }
    }
    names.retain(|name| !name.is_empty());
    names
}

pub fn report(broken: &[String]) {
    assert!(broken.is_empty(), "\n{}\n", broken.join("\n"));
}

#[test]
fn imports_go_upward() {
    let rows = folder_rows();
    let mut broken = Vec::new();
    for (number, row) in rows.iter().enumerate() {
        let above: BTreeSet<&str> = rows[..number].iter().map(|row| row.folder.as_str()).collect();
        let imports_all = row.may_import == ["everything"];
        for name in row.may_import.iter().filter(|name| !imports_all && !above.contains(name.as_str())) {
            broken.push(format!("ARCHITECTURE.md: {name} does not stand above {}, which may import it", row.folder));
        }
    }
    let mut used: BTreeSet<(String, String)> = BTreeSet::new();
    for (file, text) in rust_files("src") {
        let Some(row) = rows.iter().find(|row| row.folder == stage(&file)) else {
            if !matches!(stage(&file), "lib" | "bin") {
                broken.push(format!("{file}: ARCHITECTURE.md has no row for its folder"));
            }
            continue;
        };
        for (number, line) in code_lines(&file, &text) {
            for name in imports(line).into_iter().filter(|name| *name != row.folder) {
                used.insert((row.folder.clone(), name.to_owned()));
                if row.may_import != ["everything"] && !row.may_import.iter().any(|allowed| allowed == name) {
                    broken.push(format!("{file}:{number}: {} may not import {name}", row.folder));
                }
            }
        }
    }
    for row in rows.iter().filter(|row| row.may_import != ["everything"]) {
        for name in row.may_import.iter().filter(|name| !used.contains(&(row.folder.clone(), (*name).clone()))) {
            broken.push(format!("ARCHITECTURE.md: {} imports nothing from {name}", row.folder));
        }
    }
    report(&broken);
}

/// Two types never share a name.
#[test]
fn two_types_never_share_a_name() {
    let mut places: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (file, text) in rust_files("src") {
        for (number, line) in code_lines(&file, &text) {
            let line =
                line.trim_start_matches("pub ").trim_start_matches("pub(crate) ").trim_start_matches("pub(super) ");
            let definition = ["struct ", "enum ", "trait "].iter().find_map(|word| line.strip_prefix(word));
            let Some(definition) = definition else { continue };
            let name: String = definition.chars().take_while(char::is_ascii_alphanumeric).collect();
            places.entry(name).or_default().push(format!("{file}:{number}"));
        }
    }
    let several = places.iter().filter(|(_, places)| places.len() > 1);
    report(&several.map(|(name, places)| format!("{name}: {}", places.join(", "))).collect::<Vec<_>>());
}

#[test]
fn core_is_pure() {
    let mut broken = Vec::new();
    for (file, text) in rust_files("src").iter().filter(|(file, _)| is_core(file)) {
        for (number, line) in code_lines(file, text) {
            for word in IMPURE.iter().filter(|word| line.contains(**word)) {
                broken.push(format!("{file}:{number}: `{word}` in the pure core"));
            }
        }
    }
    report(&broken);
}

#[test]
fn no_service_names() {
    let mut broken = Vec::new();
    let modules = fs::read_dir(root().join("modules")).expect("modules").flatten();
    let modules: Vec<String> = modules
        .filter_map(|entry| entry.file_name().into_string().ok()?.strip_suffix(".kdl").map(str::to_owned))
        .filter(|name| !WORDS.contains(&name.as_str()))
        .collect();
    let services: BTreeSet<&str> = SERVICES.iter().copied().chain(modules.iter().map(String::as_str)).collect();
    for (file, text) in &texts("src") {
        let protocol = PROTOCOL.iter().any(|place| file.starts_with(place));
        for (number, line) in code_lines(file, text) {
            let lower = line.to_ascii_lowercase();
            for word in services.iter().filter(|word| !(protocol && **word == "kafka")) {
                if lower.contains(word) {
                    broken.push(format!("{file}:{number}: names {word}; its module should say it"));
                }
            }
        }
    }
    report(&broken);
}

/// A file has at most 400 lines.
#[test]
fn files_are_short() {
    let mut broken = Vec::new();
    for (file, text) in rust_files("src").into_iter().chain(rust_files("tests")) {
        let lines = text.lines().count();
        if lines > LONGEST_FILE {
            broken.push(format!("{file}: {lines} lines, at most {LONGEST_FILE}"));
        }
    }
    report(&broken);
}

/// Everything that goes into a shell is quoted by `model::sh_quote`.
#[test]
fn only_one_function_quotes_text_for_a_shell() {
    let mut broken = Vec::new();
    for (file, text) in rust_files("src").iter().filter(|(file, _)| file.as_str() != "src/model/quote.rs") {
        for (number, line) in code_lines(file, text) {
            if line.contains(r"'\\''") || line.contains("shell_escape") || line.contains("shlex") {
                broken.push(format!("{file}:{number}: quotes for a shell by itself"));
            }
        }
    }
    report(&broken);
}

#[test]
fn invariants_are_kept_by_tests_that_exist() {
    let text = fs::read_to_string(root().join("ARCHITECTURE.md")).expect("ARCHITECTURE.md");
    let tests: String = rust_files("tests").into_values().collect();
    let (mut broken, mut count) = (Vec::new(), 0);
    for line in text.lines().filter(|line| line.ends_with(']') && line.starts_with(|c: char| c.is_ascii_digit())) {
        let name = line.rsplit('[').next().unwrap_or_default().trim_end_matches(']');
        let function = name.rsplit("::").next().unwrap_or_default();
        count += 1;
        if !tests.contains(&format!("fn {function}(")) {
            broken.push(format!("no test {name}, which ARCHITECTURE.md names"));
        }
    }
    assert!(count >= 10, "ARCHITECTURE.md lists its invariants");
    report(&broken);
}

#[test]
fn nothing_names_a_registry_or_a_machine() {
    // Spelt in parts, so that this file does not name them either.
    let hosts = ["repo1.", "repo.maven", "files.python", "pypi.", "crates.", "deb.debian"].map(str::to_owned);
    let tops = ["org", "io", "apache.org"];
    let mut broken = Vec::new();
    for folder in ["src", "tests", "modules", "docs", "fixtures"] {
        for (file, text) in texts(folder) {
            for (number, line) in text.lines().enumerate() {
                let named = hosts.iter().any(|host| tops.iter().any(|top| line.contains(&format!("{host}{top}"))));
                if named || line.contains(concat!("/work", "/")) {
                    broken.push(format!("{file}:{}: {line}", number + 1));
                }
            }
        }
    }
    report(&broken);
}
