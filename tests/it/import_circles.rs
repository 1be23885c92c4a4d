//! Files of one folder never import each other in a circle: each can be read after those that it imports.

use crate::tidy::{code_lines, report, rust_files};
use petgraph::algo::tarjan_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use std::collections::{BTreeMap, BTreeSet};

/// A module's place: `plan`, `input` for `src/plan/input.rs`.
type ModulePath = Vec<String>;

fn module_path(file: &str) -> ModulePath {
    let path = file.trim_start_matches("src/").trim_end_matches(".rs");
    path.split('/').filter(|part| *part != "mod").map(str::to_owned).collect()
}

/// The paths after a `super::` or `crate::`, with lists in braces written out: `a::{b, c::d}` is `a::b` and `a::c::d`.
fn written_out(text: &str) -> (Vec<ModulePath>, &str) {
    let text = text.trim_start();
    if let Some(mut rest) = text.strip_prefix('{') {
        let mut all = Vec::new();
        loop {
            let (paths, after) = written_out(rest);
            all.extend(paths);
            match after.trim_start().strip_prefix(',') {
                Some(more) => rest = more,
                None => return (all, after.trim_start().strip_prefix('}').unwrap_or("")),
            }
        }
    }
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len());
    let (name, rest) = text.split_at(end);
    match rest.strip_prefix("::") {
        Some(inner) if !name.is_empty() => {
            let (paths, rest) = written_out(inner);
            (paths.into_iter().map(|path| [vec![name.to_owned()], path].concat()).collect(), rest)
        }
        _ => (vec![vec![name.to_owned()]], rest),
    }
}

/// Everything that a file names by a path from the crate or from a module above it.
fn named_paths(module: &[String], code: &str) -> Vec<ModulePath> {
    let mut found = Vec::new();
    for (at, word) in code.match_indices("crate::").chain(code.match_indices("super::")) {
        if code[..at].ends_with(|c: char| c.is_ascii_alphanumeric() || c == '_' || c == ':') {
            continue;
        }
        let mut rest = &code[at..];
        let mut base = if word == "crate::" { &module[..0] } else { module };
        rest = rest.strip_prefix("crate::").unwrap_or(rest);
        while let Some(above) = rest.strip_prefix("super::") {
            (rest, base) = (above, &base[..base.len().saturating_sub(1)]);
        }
        found.extend(written_out(rest).0.into_iter().map(|path| [base, &path].concat()));
    }
    found
}

/// What `mod.rs` of a folder has from its files, by name: `use step::Step`.
fn passed_on(code: &str, files: &BTreeSet<&str>) -> BTreeMap<String, String> {
    let mut names = BTreeMap::new();
    for statement in code.split(';').filter_map(|statement| statement.split("use ").nth(1)) {
        for path in written_out(statement).0.into_iter().filter(|path| files.contains(path[0].as_str())) {
            names.insert(path[path.len() - 1].clone(), path[0].clone());
        }
    }
    names
}

/// Files of one folder never import each other in a circle.
#[test]
fn files_of_a_folder_import_no_circle() {
    let mut sources: BTreeMap<ModulePath, String> = BTreeMap::new();
    for (file, text) in rust_files("src") {
        let code: Vec<&str> = code_lines(&file, &text).into_iter().map(|(_, line)| line).collect();
        sources.insert(module_path(&file), code.join("\n"));
    }
    let folders: BTreeSet<&[String]> = sources.keys().filter_map(|path| Some(path.split_last()?.1)).collect();
    let mut circles = Vec::new();
    for folder in folders.into_iter().filter(|folder| !folder.is_empty()) {
        let below = |path: &ModulePath| path.starts_with(folder) && path.len() > folder.len();
        let files: BTreeSet<&str> =
            sources.keys().filter(|path| below(path)).map(|path| path[folder.len()].as_str()).collect();
        let passed_on = sources.get(folder).map_or_default(|code| passed_on(code, &files));
        let mut imports: DiGraph<&str, ()> = DiGraph::new();
        let nodes: BTreeMap<&str, NodeIndex> = files.iter().map(|file| (*file, imports.add_node(file))).collect();
        for (module, code) in sources.iter().filter(|(path, _)| below(path)) {
            for path in named_paths(module, code).iter().filter(|path| below(path)) {
                let name = path[folder.len()].as_str();
                let file = files.get(name).copied().or_else(|| passed_on.get(name).map(String::as_str));
                if let Some(file) = file.filter(|file| *file != module[folder.len()]) {
                    imports.update_edge(nodes[module[folder.len()].as_str()], nodes[file], ());
                }
            }
        }
        let several = tarjan_scc(&imports).into_iter().filter(|circle| circle.len() > 1);
        circles.extend(several.map(|circle| {
            let names: Vec<&str> = circle.into_iter().map(|node| imports[node]).collect();
            format!("src/{}: {}", folder.join("/"), names.join(", "))
        }));
    }
    report(&circles);
}
