//! What a file says, whatever its layout and its comments are.

use crate::diag::{Code, SourceId};
use crate::primitives::Digest;
use crate::syntax;
use kdl::{KdlDocument, KdlEntry};
use std::fmt::Write as _;

/// The digest of what a file means: of KDL its nodes without comments and layout, of any other file its bytes.
pub fn meaning(path: &str, bytes: &[u8]) -> Digest {
    let is_kdl = matches!(path.rsplit('.').next(), Some("kdl" | "lock"));
    let text = std::str::from_utf8(bytes).ok().filter(|_| is_kdl);
    match text.and_then(|text| syntax::parse(path, text, SourceId(0), Code::Syntax).ok()) {
        None => Digest::of(bytes),
        Some(document) => {
            let mut plain = String::new();
            write_nodes(&document, &mut plain);
            Digest::of(plain.as_bytes())
        }
    }
}

/// Writes all nodes in one form. The parser limits how deep they are nested.
fn write_nodes(document: &KdlDocument, out: &mut String) {
    for node in document.nodes() {
        let kind = node.ty().map(kdl::KdlIdentifier::value);
        _ = write!(out, "{kind:?}{:?}", node.name().value());
        for entry in node.entries() {
            write_entry(entry, out);
        }
        if let Some(children) = node.children() {
            out.push('{');
            write_nodes(children, out);
            out.push('}');
        }
        out.push(';');
    }
}

fn write_entry(entry: &KdlEntry, out: &mut String) {
    let (name, kind) = (entry.name().map(kdl::KdlIdentifier::value), entry.ty().map(kdl::KdlIdentifier::value));
    _ = write!(out, " {name:?}{kind:?}{:?}", entry.value());
}

#[cfg(test)]
mod tests {
    use super::meaning;

    #[test]
    fn comments_and_layout_mean_nothing() {
        let of = |text: &str| meaning("cluster.kdl", text.as_bytes());
        let plain = of("roles {\n    store on=node1 { heap \"1g\"; }\n}\n");
        assert_eq!(plain, of("// ours\nroles { store on=\"node1\" {\n heap #\"1g\"#\n}\n /- old on=node2\n}"));
        assert_ne!(plain, of("roles { store on=node1 { heap \"2g\"; }; }"));
        assert_ne!(plain, of("roles { store on=node1; heap \"1g\"; }"));
        assert_ne!(meaning("rule.yaml", b"a: 1"), meaning("rule.yaml", b"a: 1 # one"));
    }
}
