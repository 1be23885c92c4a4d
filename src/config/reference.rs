//! The text of `docs/reference.md`, from the tables of the declared nodes.

use super::cluster::reading::CLUSTER_FILE;
use super::module::probe::{PROBE, Use, one_probe};
use super::module::reading::MODULE_FILE;
use super::read::values::FromKdl;
use super::read::{Absent, Field, Spec, Times};
use crate::primitives::Name;
use std::fmt::Write as _;

/// The nodes at the top of `cluster.kdl` and of a module's file.
pub fn languages() -> [(&'static str, &'static Spec); 2] {
    [("cluster.kdl", &CLUSTER_FILE), ("modules/NAME.kdl", &MODULE_FILE)]
}

/// The whole page.
pub fn reference() -> String {
    let mut page = String::from(
        "# Reference\n\n\
         Every node of `cluster.kdl` and of modules, with its values, properties and block.\n\
         `UPDATE=1 cargo test --test it reference::` generates this page. [language.md](language.md) and\n\
         [modules.md](modules.md) explain both languages.\n\n\
         Nodes are bold. Words in capitals stand for names and values that you choose; `…` means that there can be several.\n\
         A name has lowercase letters, digits, `-`, `_` and `.`. The rows for `rollout`, `canary` and `soak=` describe this line:\n\n\
         ```kdl\nrollout { canary 1 soak=\"5m\"; }\n```\n",
    );
    for (file, top) in languages() {
        _ = writeln!(page, "\n## `{file}`\n\n{}", top.about);
        for spec in &top.block {
            _ = writeln!(page, "\n### `{}`\n\n{}", spec.name.shown(), spec.about);
            head(&mut page);
            nodes(&mut page, spec, &[], &mut Described::default());
        }
    }
    probes(&mut page, &one_probe(Use::GATE).table.block);
    page
}

fn probes(page: &mut String, kinds: &[Spec]) {
    page.push_str(
        "\n## Probes\n\n\
         Requests in gates, rules, hooks, settings and status lines. In `read` of a `setting` and in `left` of a `drain`, a\n\
         probe also needs `value=`: an expression for the value in the answer.\n",
    );
    head(page);
    let is_common = |field: &&Field| kinds.iter().all(|kind| kind.props.contains(field));
    for spec in kinds {
        _ = writeln!(page, "| **`{}`** | | | {} |", synopsis(spec), spec.about);
        spec.args.iter().for_each(|field| row(page, field, ""));
        spec.fields().filter(|field| !is_common(field)).for_each(|field| row(page, field, "="));
    }
    _ = writeln!(page, "| **any of them** | | | |");
    kinds.iter().take(1).flat_map(Spec::fields).filter(is_common).for_each(|field| row(page, field, "="));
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
        let same = |other: &&Field| (other.name, &other.kind, other.about) == (field.name, &field.kind, field.about);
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
    for field in &spec.args {
        row(page, field, "");
    }
    let properties = spec.fields();
    let (new, known): (Vec<&'static Field>, Vec<&'static Field>) = properties.partition(|field| described.add(field));
    for field in new {
        row(page, field, "=");
    }
    if !known.is_empty() {
        let names: Vec<String> = known.iter().map(|field| format!("`{}=`", field.name.shown())).collect();
        _ = writeln!(page, "| {} | as above | | |", names.join(", "));
    }
    let inside = if is_top { Vec::new() } else { [within, &[spec.name.shown()]].concat() };
    let is_probe = |child: &Spec| child.kind_of == Some(PROBE);
    for child in spec.children().filter(|child| !is_probe(child)) {
        nodes(page, child, &inside, described);
    }
    if spec.block.iter().any(is_probe) {
        _ = writeln!(page, "| a probe | [below](#probes) | required | The request. |");
    }
}

/// A row for a value, or for a property with `sign` `=`.
fn row(page: &mut String, field: &Field, sign: &str) {
    let mut about = field.about.to_owned();
    let absent = match field.absent {
        Absent::Older => return,
        Absent::Mistake => "required".to_owned(),
        Absent::WithoutNode(value) => {
            about = format!("Without the node: {}. {about}", quoted_value(value));
            "required".to_owned()
        }
        Absent::Value(value) => quoted_value(value),
        Absent::Means(means) => means.to_owned(),
        Absent::Other(other) => format!("`{other}` is given"),
        Absent::Several => "none".to_owned(),
    };
    let several = if field.absent == Absent::Several { "…" } else { "" };
    let kind = if field.kind == Name::WHAT { "a name" } else { &field.kind };
    _ = writeln!(page, "| `{}{sign}`{several} | {kind} | {absent} | {} |", field.name.shown(), about.trim_end());
}

/// A default. Words are marked as code, so that they differ from a default that is described in words.
fn quoted_value(value: &str) -> String {
    if value.starts_with(|c: char| c.is_ascii_digit() || c == '#') { value.to_owned() } else { format!("`{value}`") }
}

/// The form of a node: its name, the placeholders of its values, and whether it has a block.
fn synopsis(spec: &Spec) -> String {
    let mut text = spec.name.shown().to_owned();
    for field in &spec.args {
        let (open, close) =
            if matches!(field.absent, Absent::Means(_) | Absent::Value(_)) { ("[", "]") } else { ("", "") };
        let several = if field.absent == Absent::Several { "…" } else { "" };
        _ = write!(text, " {open}{}{several}{close}", field.name.shown());
    }
    if !spec.block.is_empty() {
        text.push_str(" { … }");
    }
    text
}
