//! The text of `docs/reference.md`, from the tables of the decoders.

use super::super::values::FromKdl as _;
use super::probe::{PROBES, READS};
use super::{Absent, Called, Field, Spec, Times, languages};
use crate::model::Name;
use std::fmt::Write as _;

/// The whole page.
pub fn reference() -> String {
    let mut page = String::from(
        "# Reference\n\n\
         Every node of `cluster.kdl` and of modules, with its values, properties and block.\n\
         `UPDATE=1 cargo test --test it reference::` generates this page. [language.md](language.md) and\n\
         [modules.md](modules.md) explain both languages.\n\n\
         Nodes are bold. Words in capitals stand for names and values that you choose; `…` means that there can be several.\n\
         A name has lowercase letters, digits, `-`, `_` and `.`.\n",
    );
    for (file, top) in languages() {
        _ = writeln!(page, "\n## `{file}`\n\n{}", top.about);
        for spec in top.block {
            section(&mut page, spec);
        }
    }
    page.push_str(
        "\n## Probes\n\n\
         Requests in gates, rules, hooks, settings and status lines. In `read` of a `setting` and in `left` of a `drain`, a\n\
         probe also needs `value=`: an expression for the value in the answer.\n",
    );
    head(&mut page);
    let common: Vec<&'static Field> = PROBES.last().iter().flat_map(|last| last.fields()).collect();
    for spec in PROBES {
        _ = writeln!(page, "| **`{}`** | | | {} |", synopsis(spec), spec.about);
        for field in spec.args {
            row(&mut page, field, "");
        }
        for field in spec.fields().filter(|field| !common.contains(field)) {
            row(&mut page, field, "=");
        }
    }
    _ = writeln!(page, "| **any of them** | | | |");
    for field in common {
        row(&mut page, field, "=");
    }
    page
}

fn section(page: &mut String, spec: &'static Spec) {
    _ = writeln!(page, "\n### `{}`\n\n{}", shown(spec.name), spec.about);
    head(page);
    nodes(page, spec, &[], &mut Described::default());
}

fn head(page: &mut String) {
    page.push_str("\n| | type | default | meaning |\n| --- | --- | --- | --- |\n");
}

/// What a table has described already.
#[derive(Default)]
struct Described {
    nodes: Vec<&'static Spec>,
    fields: Vec<&'static Field>,
}

impl Described {
    /// Adds a field. Returns whether it is new: the table has none with the same name and meaning.
    fn add(&mut self, field: &'static Field) -> bool {
        let same = |other: &&Field| (other.name, other.kind, other.about) == (field.name, field.kind, field.about);
        let is_new = !self.fields.iter().any(same);
        if is_new {
            self.fields.push(field);
        }
        is_new
    }
}

/// Rows for a node, its values and properties, and the nodes in its block. `within` are the nodes around it, without the one that
/// the table is about. A node in several blocks is described once.
fn nodes(page: &mut String, spec: &'static Spec, within: &[&str], described: &mut Described) {
    let (times, needed) = match spec.times {
        Times::Once => ("", ""),
        Times::Needed => ("", "required"),
        Times::Many => ("several", ""),
    };
    let is_top = described.nodes.is_empty();
    let about = if is_top { "" } else { spec.about };
    let way: String = within.iter().flat_map(|name| ["`", name, "` › "]).collect();
    _ = writeln!(page, "| {way}**`{}`** | {times} | {needed} | {about} |", synopsis(spec));
    if described.nodes.contains(&spec) {
        return;
    }
    described.nodes.push(spec);
    for field in spec.args {
        row(page, field, "");
    }
    let properties = spec.fields().filter(|field| field.absent != Absent::Older);
    let (new, known): (Vec<&'static Field>, Vec<&'static Field>) = properties.partition(|field| described.add(field));
    for field in new {
        row(page, field, "=");
    }
    if !known.is_empty() {
        let names: Vec<String> = known.iter().map(|field| format!("`{}=`", shown(field.name))).collect();
        _ = writeln!(page, "| {} | as above | | |", names.join(", "));
    }
    let inside = if is_top { Vec::new() } else { [within, &[shown(spec.name)]].concat() };
    let is_probe = |child: &&Spec| PROBES.contains(child) || READS.contains(child);
    for child in spec.block.iter().filter(|child| !is_probe(child)) {
        nodes(page, child, &inside, described);
    }
    if spec.block.iter().any(is_probe) {
        _ = writeln!(page, "| a probe | [below](#probes) | required | The request. |");
    }
}

/// A row for a value, or for a property with `sign` `=`.
fn row(page: &mut String, field: &Field, sign: &str) {
    let absent = match field.absent {
        Absent::Older => return,
        Absent::Mistake => "required",
        Absent::Means(means) => means,
        Absent::Several => "none",
    };
    let several = if field.absent == Absent::Several { "…" } else { "" };
    let name = shown(field.name);
    let kind = if field.kind == Name::WHAT { "a name" } else { field.kind };
    _ = writeln!(page, "| `{name}{sign}`{several} | {kind} | {absent} | {} |", field.about);
}

/// The form of a node: its name, the placeholders of its values, and whether it has a block.
fn synopsis(spec: &Spec) -> String {
    let mut text = shown(spec.name).to_owned();
    for field in spec.args {
        let (open, close) = if matches!(field.absent, Absent::Means(_)) { ("[", "]") } else { ("", "") };
        let several = if field.absent == Absent::Several { "…" } else { "" };
        _ = write!(text, " {open}{}{several}{close}", shown(field.name));
    }
    if !spec.block.is_empty() {
        text.push_str(" { … }");
    }
    text
}

const fn shown(name: Called) -> &'static str {
    match name {
        Called::Word(name) | Called::Any(name) => name,
    }
}
