//! The tables of `docs/disk-use.md`.

use regex_lite::Regex;
use std::sync::LazyLock;

static CAPITALS: LazyLock<Regex> = LazyLock::new(|| Regex::new("[A-Z]+").expect("a pattern"));

/// A row of a table. Those of es_cluster's own files name no module.
pub(super) struct LimitRow {
    pub(super) modules: Vec<String>,
    pub(super) paths: Vec<String>,
    pub(super) limit: String,
}

impl LimitRow {
    pub(super) fn is_of(&self, module: &str) -> bool {
        self.modules.iter().any(|own| own == module)
    }

    /// Whether it names this path, and not only a folder above it. A word in capitals stands for any name on both sides.
    pub(super) fn names(&self, path: &str) -> bool {
        let path = with_placeholders(path);
        self.paths.iter().any(|own| {
            let pattern = regex_lite::escape(&with_placeholders(own)).replace(r"\*", "[^/]*");
            Regex::new(&format!("^{pattern}$")).expect("a pattern").is_match(&path)
        })
    }
}

fn with_placeholders(path: &str) -> String {
    CAPITALS.replace_all(path, "NAME").into_owned()
}

pub(super) fn rows() -> Vec<LimitRow> {
    let row = |line: &str| {
        let cells: Vec<&str> = line.strip_prefix("| `")?.strip_suffix(" |")?.split(" | ").collect();
        let [first, second, limit] = cells[..] else { panic!("a row has three cells: {line}") };
        let first = quoted(&format!("`{first}"));
        let is_of_modules = second.starts_with('`');
        let (modules, paths) = if is_of_modules { (first, quoted(second)) } else { (Vec::new(), first) };
        Some(LimitRow { modules, paths: with_stems(paths), limit: limit.to_owned() })
    };
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/disk-use.md")).expect("the page");
    page.lines().filter_map(row).collect()
}

fn quoted(cell: &str) -> Vec<String> {
    cell.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

/// After `run/ROLE.proc`, `.held` is short for `run/ROLE.held`.
fn with_stems(mut paths: Vec<String>) -> Vec<String> {
    let mut stem = String::new();
    for path in &mut paths {
        if path.starts_with('.') {
            path.insert_str(0, &stem);
        } else {
            path.split('.').next().unwrap_or_default().clone_into(&mut stem);
        }
    }
    paths
}
