//! Fragments: files with the nodes of one topic, of one module or of several. `include "PATH"` adds them to a module.

use crate::config::Files;
use crate::config::read::{Child, Cx, MOST_BYTES, Node, arg, child, text, utf8};
use crate::diag::{Code, Diag, SourceId, Sources, Spanned};
use indexmap::IndexMap;
use kdl::KdlDocument;
use std::sync::Arc;

/// A fragment's file.
#[derive(Debug)]
pub(super) struct Fragment {
    path: String,
    bytes: Vec<u8>,
    pub(super) source: SourceId,
    document: KdlDocument,
}

/// The fragments that were read, by path; `None` if a fragment can't be used.
pub(super) type Fragments = IndexMap<String, Option<Arc<Fragment>>>;

impl Fragment {
    /// Its nodes, as if they stood in a module.
    pub(super) fn nodes<'a>(&'a self, cx: &'a Cx) -> impl Iterator<Item = Node<'a>> {
        self.document.nodes().iter().map(move |kdl| Node::new(cx, self.source, kdl))
    }

    /// The folder with its templates: that of `shared/java/a.kdl` is `shared/java/a`.
    pub(super) fn templates(&self) -> &str {
        self.path.strip_suffix(".kdl").unwrap_or(&self.path)
    }

    /// Its path and bytes, for the digest of a module.
    pub(super) fn text(&self) -> (String, Vec<u8>) {
        (self.path.clone(), self.bytes.clone())
    }
}

/// The nodes `include`.
pub(super) fn include() -> Child<Spanned<String>, ()> {
    let path = arg("PATH", text().spanned()).called("the path of a fragment").needed();
    child("include", path.about("Its path below the modules' folder."))
}

/// The fragments that a module's file includes. `None` when one of them can't be used.
pub(super) fn included(
    top: &Node<'_>,
    files: &dyn Files,
    folder: &str,
    known: &mut Fragments,
    sources: &mut Sources,
) -> Option<Vec<Arc<Fragment>>> {
    let (include, cx) = (include(), top.cx);
    let mut found = Vec::new();
    for node in top.children().iter().flat_map(|module| include.nodes(module)) {
        let path = include.read(&node, &()).filter(|path| is_below(path, cx))?;
        let path = path.map(|path| format!("{folder}/{path}"));
        if !known.contains_key(&path.value) {
            let fragment = read(files, &path, cx, sources).map(Arc::new);
            known.insert(path.value.clone(), fragment);
        }
        found.push(known.get(&path.value).cloned().flatten()?);
    }
    Some(found)
}

fn is_below(path: &Spanned<String>, cx: &Cx) -> bool {
    let below = path.split('/').all(|part| !matches!(part, "" | "." | ".."));
    if !below {
        let diag =
            Diag::at(Code::BadInclude, path.span, format!("`{}` is not a path below the modules' folder", path.value));
        cx.report(diag.label("included here").help("write a path such as \"MODULE/TOPIC.kdl\""));
    }
    below
}

fn read(files: &dyn Files, path: &Spanned<String>, cx: &Cx, sources: &mut Sources) -> Option<Fragment> {
    let bytes = match files.read(path, MOST_BYTES) {
        Ok(bytes) => bytes,
        Err(why) => {
            let diag = Diag::at(Code::BadInclude, path.span, format!("`{}` can't be read: {why}", path.value));
            cx.report(diag.label("included here").help("the path is relative to the modules' folder"));
            return None;
        }
    };
    let text = utf8(path, &bytes, Some(path.span), cx)?;
    let source = sources.add(path, text.clone());
    let document = cx.parse(path, &text, source)?;
    if let Some(node) = include().nodes(&Node::of_file(cx, source, &document)).first() {
        let diag =
            Diag::at(Code::BadInclude, node.span(), "a fragment can't include another one").label("not expected here");
        cx.report(diag.help("include both in the module"));
        return None;
    }
    Some(Fragment { path: path.value.clone(), bytes, source, document })
}
