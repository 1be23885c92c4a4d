//! Every path in the sources of es_cluster and of its modules has a row.

use super::page::{LimitRow, rows};
use crate::modules::{CLUSTER, Golden, platform_of, shipped_modules};
use crate::tidy::{code_lines, report, texts};
use es_cluster::inventory::folders;
use regex_lite::Regex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The folders of the prefix whose entries differ in their limits. Any other has one row for all its content.
const MIXED_FOLDERS: [&str; 6] = ["bin", "conf", "data", "log", "run", "tls"];

/// Texts that only look like a written path: the shell, and a loop over records that are named elsewhere.
const NOT_WRITTEN: [&str; 2] = ["bin/sh", "run/NAME.NAME"];

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("a pattern")
}

/// The part of a path that a row of es_cluster's own files has to name.
fn listed_part(path: &str) -> Option<String> {
    let mut names = path.split('/');
    let first = names.next()?;
    if first.is_empty() {
        return Some(path.trim_end_matches("/NAME.d").to_owned());
    }
    if !MIXED_FOLDERS.contains(&first) {
        return (!first.starts_with('.') && first != "NAME").then(|| first.to_owned());
    }
    // Temporary names have one row. Patterns and variables stand for paths that are named elsewhere.
    let is_name = |name: &&str| {
        !(name.is_empty() || name.starts_with(".tmp-") || name.contains('*') || name.trim_matches('.').is_empty())
    };
    names.next().filter(is_name).map(|name| format!("{first}/{}", name.trim_end_matches('.')))
}

/// The paths in the code that works on hosts, each with a place. Variables become `NAME`.
fn paths_of_the_engine() -> BTreeMap<String, String> {
    let variable = regex(r"\$\{[^{}]*\}|\$\w+|\{\w*\}");
    let patterns = [
        r#"(?:[\s"'=<>(]|NAME/)((?:bin|conf|data|log|run|tls)/[\w.*+/-]*)"#,
        r#"\b(?:mkdir|make_folder)(?: -p| -m 7\d\d| --)* "?([\w/][\w./-]*)"#,
        r#"_FOLDER: &str = "(/[^"]*)""#,
    ]
    .map(regex);
    let below_prefix = regex(r#"(?:\{prefix\}|\$prefix)/([a-z]+)|"\{\}/([a-z]+)[^"]*", [\w.]*prefix\b"#);
    let mut paths = BTreeMap::new();
    for (file, text) in ["src/desired", "src/remote"].into_iter().flat_map(texts) {
        for (number, line) in code_lines(&file, &text) {
            let plain = variable.replace_all(line, "NAME");
            let found = patterns.iter().flat_map(|pattern| pattern.captures_iter(&plain));
            let found = found.chain(below_prefix.captures_iter(line));
            let found = found.filter_map(|groups| listed_part(groups.get(1).or_else(|| groups.get(2))?.as_str()));
            paths.extend(found.map(|path| (path, format!("{file}:{number}"))));
        }
    }
    paths
}

#[test]
fn every_path_of_the_engine_has_a_limit() {
    let mut paths = paths_of_the_engine();
    for known in ["run/NAME.launch", "description", "log/history", "/etc/sysctl.d"] {
        assert!(paths.contains_key(known), "the search has not found {known}");
    }
    let platform = platform_of(&Golden(CLUSTER), "golden.kdl");
    let redis = platform.declared.values().find(|one| one.id.role.as_str() == "redis").expect("an instance");
    for folder in folders(&platform.hosts[&redis.id.host], &[Arc::new(redis.clone())]).into_keys() {
        let folder = folder.replace("redis", "NAME").replace("supervisord", "NAME");
        let listed = if folder.matches('/').count() > 1 { Some(folder) } else { listed_part(&folder) };
        paths.extend(listed.map(|path| (path, "a folder that a run prepares".to_owned())));
    }
    let rows = rows();
    let is_listed = |path: &str| {
        // The supervisor has the name of its module.
        let spellings = [path.to_owned(), path.replace("NAME", "supervisord")];
        NOT_WRITTEN.contains(&path) || rows.iter().any(|row| spellings.iter().any(|path| row.names(path)))
    };
    let unlisted = paths.iter().filter(|(path, _)| !is_listed(path));
    report(&unlisted.map(|(path, place)| format!("{place}: add {path} to docs/disk-use.md")).collect::<Vec<_>>());
}

/// The text of a file of modules, with its templates and the fragments that it includes.
fn whole_text(files: &BTreeMap<String, String>, file: &str) -> String {
    let folder = format!("modules/{}/", file.trim_end_matches(".kdl"));
    let own = &files[&format!("modules/{file}")];
    let is_template = |name: &str| name.starts_with(&folder) && !name.contains("/tests/") && !name.ends_with("kdl");
    let templates = files.iter().filter(|(name, _)| is_template(name)).map(|(_, text)| text.clone());
    let includes = own.lines().filter_map(|line| line.trim().strip_prefix("include \"")?.split('"').next());
    [own.clone()].into_iter().chain(templates).chain(includes.map(|file| whole_text(files, file))).collect()
}

/// The paths that a module makes from `dirs`, or from the name of log4j's folder. A variable in one becomes `NAME`.
fn paths_of_module(text: &str) -> BTreeSet<String> {
    let text = regex(r"\$\{sys:[^\n]*?base_path\}\$\{sys:file.separator\}\$\{sys:[^\n]*?cluster_name\}")
        .replace_all(text, "{{ dirs.log }}/{{ cluster }}");
    let path = regex(r#"[^\w.]dirs\.(\w+)(?: \}\}| ~ ['"])?((?:/(?:[\w.-]|\{\{.*?\}\})+)*)"#);
    let (variables, earlier_part) = (regex(r"(\{\{.*?\}\})+"), regex(r"[.-]$"));
    let below_prefix = |groups: regex_lite::Captures<'_>| {
        let folder = match &groups[1] {
            "conf" => return None,
            "all_data" => "data/ROLE".to_owned(),
            "tmp" => "run/ROLE/tmp".to_owned(),
            kind => format!("{kind}/ROLE"),
        };
        // `server.log.%i` is the name of the earlier parts of a log, which has its own match.
        (!earlier_part.is_match(&groups[2])).then(|| folder + &variables.replace_all(&groups[2], "NAME"))
    };
    path.captures_iter(&text).filter_map(below_prefix).collect()
}

fn is_listed_for(module: &str, path: &str, rows: &[LimitRow]) -> bool {
    let own_rows = || rows.iter().filter(|row| row.is_of(module));
    // A service that gets a whole folder chooses the names in it.
    let has_row_below = || own_rows().flat_map(|row| &row.paths).any(|own| own.starts_with(&format!("{path}/")));
    // Every instance has these; es_cluster's own rows cover them.
    ["run/ROLE", "run/ROLE/tmp"].contains(&path) || own_rows().any(|row| row.names(path)) || has_row_below()
}

/// Every path that a built-in module writes on a host is in the manual, with its limit.
#[test]
fn every_path_of_a_module_has_a_limit() {
    let (files, rows, modules) = (texts("modules"), rows(), shipped_modules());
    let mut wrong = Vec::new();
    // The supervisor's `dirs` are the folders of the prefix itself.
    for module in modules.iter().filter(|module| module.name.as_str() != "supervisord") {
        let name = module.name.as_str();
        let rotations = module.process.iter().flat_map(|process| &process.rotations);
        let rotated = rotations.filter(|log| log.name != "console.log").map(|log| format!("log/ROLE/{}", log.name));
        let paths = paths_of_module(&whole_text(&files, &format!("{name}.kdl"))).into_iter().chain(rotated);
        let unlisted = paths.filter(|path| !is_listed_for(name, path, &rows));
        wrong.extend(unlisted.map(|path| format!("add {path} of `{name}` to docs/disk-use.md")));
    }
    let named = rows.iter().flat_map(|row| &row.modules);
    let unknown = named.filter(|name| modules.iter().all(|module| module.name.as_str() != *name));
    wrong.extend(unknown.map(|name| format!("docs/disk-use.md names `{name}`, which is no module")));
    report(&wrong);
}

#[test]
fn a_further_log_or_folder_of_a_module_is_noticed() {
    let text = r#"file={{ dirs.log }}/audit.log
        let spool "dirs.data ~ '/spool'"
        old={{ dirs.log }}/server.log.%i new={{ dirs.log }}/server.log data={{ dirs.all_data | join(',') }}"#;
    let rows = rows();
    let unlisted: Vec<String> =
        paths_of_module(text).into_iter().filter(|path| !is_listed_for("kafka", path, &rows)).collect();
    assert_eq!(unlisted, ["data/ROLE/spool", "log/ROLE/audit.log"]);
    assert!(!is_listed_for("memcached", "data/ROLE", &rows) && !is_listed_for("memcached", "log/ROLE", &rows));
}
