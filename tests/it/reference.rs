//! The tables of both languages: the reference is written from them, and `fixtures/everything` uses all of their rows.

use crate::bad::{Texts, base, load, shown};
use es_cluster::config::{self, Absent, Spec};
use es_cluster::diag::Sources;
use kdl::{KdlDocument, KdlNode};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// The files of `fixtures/everything`, over those of the good base.
fn everything() -> Texts {
    let mut texts = base();
    texts.0.extend(Texts::below(&Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/everything")).0);
    // A role can adopt a process only if its module says how to recognise one.
    let queue = text(&texts, "modules/queue.kdl").replace("    process {", "    adopt \"queue.Main\"\n    process {");
    texts.0.insert("modules/queue.kdl".to_owned(), queue.into_bytes());
    texts
}

fn text(texts: &Texts, path: &str) -> String {
    String::from_utf8(texts.0[path].clone()).expect("text")
}

/// What a node or a property is, wherever it stands: its name and its meaning.
type Row = (&'static str, &'static str);

/// Every node and property of the tables, with its path for people.
fn all(spec: &Spec, way: &str, found: &mut BTreeMap<Row, String>) {
    for child in spec.children() {
        let way = format!("{way} {}", child.name.shown());
        found.insert((child.name.shown(), child.about), way.clone());
        for field in child.fields() {
            found.insert((field.name.shown(), field.about), format!("{way} {}=", field.name.shown()));
        }
        all(child, &way, found);
    }
}

/// Takes away the nodes and properties that a text uses.
fn said(nodes: &[KdlNode], within: &Spec, left: &mut BTreeMap<Row, String>) {
    for node in nodes {
        let name = node.name().value();
        let spec = within.child(name).unwrap_or_else(|| panic!("`{name}` is not in the tables"));
        left.remove(&(spec.name.shown(), spec.about));
        for property in node.entries().iter().filter_map(|entry| entry.name()) {
            let field = spec.fields().find(|field| field.name.fits(property.value()));
            let field = field.unwrap_or_else(|| panic!("`{name}` has no `{property}` in the tables"));
            left.remove(&(field.name.shown(), field.about));
        }
        said(node.children().map_or(&[][..], KdlDocument::nodes), spec, left);
    }
}

/// The nodes and properties of the tables that no text uses.
fn left<'a>(spec: &Spec, texts: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let mut left = BTreeMap::new();
    all(spec, "", &mut left);
    for text in texts {
        let document = KdlDocument::parse_v2(text).expect("KDL");
        said(document.nodes(), spec, &mut left);
    }
    left.into_values().collect()
}

/// The text in the reference is a doc comment, which the compiler does not ask for inside a declaration.
#[test]
fn every_node_value_and_property_says_what_it_means() {
    fn unexplained(spec: &Spec, way: &str, found: &mut Vec<String>) {
        let way = format!("{way} {}", spec.name.shown());
        found.extend(spec.about.is_empty().then(|| way.clone()));
        let fields = spec.args.iter().chain(spec.fields());
        let silent = fields.filter(|field| field.about.is_empty() && !matches!(field.absent, Absent::WithoutNode(_)));
        found.extend(silent.map(|field| format!("{way} {}", field.name.shown())));
        spec.children().for_each(|child| unexplained(child, &way, found));
    }
    let mut found = Vec::new();
    for (file, top) in config::languages() {
        unexplained(top, file, &mut found);
    }
    assert_eq!(found, Vec::<String>::new());
}

/// The decoders read everything that the tables of both languages have, and the reference is made from the tables.
#[test]
fn the_decoders_read_everything_in_the_tables() {
    let texts = everything();
    let mut sources = Sources::new();
    let (_, found) = load(&texts, &mut sources);
    assert_eq!(shown(found.iter().cloned(), &sources), "\n", "the decoders read everything in the tables");
    let (_, found) = config::load_module(&texts, "all", "modules", &mut sources);
    assert_eq!(shown(found.iter().cloned(), &sources), "\n", "the decoders read everything in the tables");
    let [(_, cluster), (_, module)] = config::languages();
    let [main, more, all] = ["cluster.kdl", "more.kdl", "modules/all.kdl"].map(|path| text(&texts, path));
    assert_eq!(left(cluster, [main.as_str(), &more]), Vec::<String>::new(), "say it in fixtures/everything");
    assert_eq!(left(module, [all.as_str()]), Vec::<String>::new(), "say it in fixtures/everything");
}

#[test]
fn the_reference_is_up_to_date() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference.md");
    let page = config::reference();
    if std::env::var_os("UPDATE").is_some() {
        fs::write(&path, &page).expect("written");
    }
    let there = fs::read_to_string(&path).unwrap_or_default();
    assert!(there == page, "docs/reference.md differs from the tables: UPDATE=1 writes it");
}

/// A misspelt node is reported with the nearest name from the tables.
#[test]
fn a_node_outside_of_the_tables_is_a_mistake() {
    let mut texts = everything();
    let cluster = text(&texts, "cluster.kdl").replace("soak=", "soka=").replace("scope ", "scoep ");
    let more = text(&texts, "more.kdl").replace("label ", "lable ");
    texts.0.insert("cluster.kdl".to_owned(), cluster.into_bytes());
    texts.0.insert("more.kdl".to_owned(), more.into_bytes());
    let mut sources = Sources::new();
    let (_, found) = load(&texts, &mut sources);
    let labels: Vec<&str> = found.iter().map(|diag| diag.label.as_str()).collect();
    for name in ["soak", "scope", "label"] {
        assert!(labels.contains(&format!("did you mean `{name}`?").as_str()), "{name}: {labels:?}");
    }
}
