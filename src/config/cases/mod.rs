//! Reads the test cases of a module: `modules/NAME/tests/*.kdl`, and the same below each fragment that it includes.

mod answers;
mod expectations;
mod table;

use table::CASE_FILE;

use super::body::Body;
use super::files::{MOST_BYTES, utf8};
use super::reader::{Cx, Node};
use super::report::{duplicate, suggest};
use super::{Files, ModuleFile};
use crate::diag::{Code, Diag, Diagnostics, SourceId, Sources, Span, Spanned};
use crate::model::{ModuleCase, ModuleName, Name};
use indexmap::IndexMap;
use kdl::KdlDocument;

/// The folder with the cases, below that of a module or fragment.
const FOLDER: &str = "tests";

/// In the cases of a fragment it stands for the module that includes the fragment.
const MODULE: &str = "{module}";

/// The nodes of `cluster.kdl` that a case can have, with the text of those that it need not have. The addresses are
/// reserved for documentation (RFC 5737).
const SECTIONS: [(&str, &str); 7] = [
    ("cluster", "cluster \"test\""),
    ("hosts", "hosts { \"node[1-9]\" address=\"192.0.2.[1-9]\"; }"),
    ("versions", ""),
    ("rollout", ""),
    ("secrets", ""),
    ("secret", ""),
    ("roles", ""),
];

/// The sections of a `cluster.kdl`, by name.
type CaseSections = IndexMap<&'static str, String>;

/// The folders with the cases of a module, below the folder of modules. `module_files` are the module's own.
pub fn case_folders(module_files: &[ModuleFile]) -> Vec<String> {
    let declarations = module_files.iter().filter_map(|file| file.path.strip_suffix(".kdl"));
    declarations.map(|path| format!("{path}/{FOLDER}")).collect()
}

/// Reads all cases in these folders.
pub fn load_cases(
    files: &dyn Files,
    module: &ModuleName,
    folders: &[String],
    sources: &mut Sources,
) -> (Vec<ModuleCase>, Diagnostics) {
    let cx = Cx::default();
    let mut documents = Vec::new();
    for folder in folders {
        // Most fragments have no cases.
        for name in files.list(folder).unwrap_or_default().iter().filter(|name| name.strip_suffix(".kdl").is_some()) {
            let parsed = parse(files, &format!("{folder}/{name}"), module, &cx, sources);
            documents.extend(parsed.map(|(source, document)| (folder, source, document)));
        }
    }
    let (mut platforms, mut case_nodes) = (IndexMap::new(), Vec::new());
    for (folder, source, document) in &documents {
        let nodes = document.nodes().iter().map(|kdl| Node::new(&cx, *source, kdl, &CASE_FILE)).collect();
        let mut top = Body::new(nodes, &CASE_FILE, "in a file of cases");
        top.many("platform").iter().for_each(|node| add_platform(node, &mut platforms));
        case_nodes.extend(top.many("case").into_iter().map(|node| (*folder, node)));
    }
    let cases = case_nodes.iter().filter_map(|(folder, node)| case(node, folder, &platforms, files)).collect();
    drop(case_nodes);
    (cases, cx.into_diagnostics())
}

fn parse(
    files: &dyn Files,
    path: &str,
    module: &ModuleName,
    cx: &Cx,
    sources: &mut Sources,
) -> Option<(SourceId, KdlDocument)> {
    let text = read_text(files, path, None, cx)?.replace(MODULE, module.as_str());
    let source = sources.add(path, text.clone());
    Some((source, cx.parse(path, &text, source)?))
}

/// The text of a file. `named_at` is the place of its name.
fn read_text(files: &dyn Files, path: &str, named_at: Option<Span>, cx: &Cx) -> Option<String> {
    match files.read(path, MOST_BYTES) {
        Ok(bytes) => utf8(path, &bytes, named_at, cx),
        Err(why) => {
            let message = format!("`{path}` can't be read: {why}");
            cx.report(match named_at {
                Some(span) => Diag::at(Code::Unreadable, span, message).help("the path is relative to the case's file"),
                None => Diag::nowhere(Code::Unreadable, message),
            });
            None
        }
    }
}

fn add_platform(node: &Node<'_>, platforms: &mut IndexMap<String, Spanned<CaseSections>>) {
    let name = node.arg::<String>(0, "a name");
    let sections = with_sections(CaseSections::new(), &mut node.body());
    node.finish();
    let Some(name) = name else { return };
    if let Some(first) = platforms.insert(name.value.clone(), Spanned::new(sections, name.span)) {
        let what = format!("the platform `{}`", name.value);
        node.cx.report(duplicate(&what, name.span, first.span, "give one of them another name"));
    }
}

fn case(
    node: &Node<'_>,
    folder: &str,
    platforms: &IndexMap<String, Spanned<CaseSections>>,
    files: &dyn Files,
) -> Option<ModuleCase> {
    let name = node.arg::<String>(0, "a sentence that says what it shows");
    let mut body = node.body();
    let sections = with_sections(platform(node, platforms).unwrap_or_default(), &mut body);
    let before = body.one("before").map(|before| {
        let earlier =
            with_sections(platform(&before, platforms).unwrap_or_else(|| sections.clone()), &mut before.body());
        before.finish();
        declaration(&earlier)
    });
    let down = words(&body.many("down"), "a host or an instance");
    let found = words::<Name>(&body.many("found"), "the name of a `find`").into_iter().map(|name| name.value).collect();
    let refused = words(&body.many("refused"), "a part of the message");
    let answers = answers::read(&mut body, folder, files);
    let expectations: Vec<_> = body.rest().iter().filter_map(expectations::read).collect();
    if let (Some(refusal), false) = (refused.first(), expectations.is_empty()) {
        let diag = Diag::at(Code::Duplicate, refusal.span, "nothing else can be expected of a refused declaration");
        node.cx.report(diag.label("refused here").help("move the other expectations into a case of their own"));
    }
    node.finish();
    let declaration = declaration(&sections);
    Some(ModuleCase {
        name: name?,
        folder: folder.to_owned(),
        declaration,
        before,
        down,
        found,
        answers,
        refused,
        expectations,
    })
}

/// The sections of the platform that a node names.
fn platform(node: &Node<'_>, platforms: &IndexMap<String, Spanned<CaseSections>>) -> Option<CaseSections> {
    let name = node.prop::<String>("platform")?;
    let found = platforms.get(&name.value);
    if found.is_none() {
        let known: Vec<&str> = platforms.keys().map(String::as_str).collect();
        let diag = Diag::at(Code::Unresolved, name.span, format!("there is no platform `{}`", name.value));
        node.cx.report(suggest(diag, &name.value, &known, "no file of this module's cases declares it"));
    }
    found.map(|sections| sections.value.clone())
}

/// Replaces the sections that the block has too.
fn with_sections(mut sections: CaseSections, body: &mut Body<'_>) -> CaseSections {
    for (name, _) in SECTIONS {
        let texts: Vec<String> = body.many(name).iter().map(Node::text).collect();
        if !texts.is_empty() {
            sections.insert(name, texts.join("\n"));
        }
    }
    sections
}

fn declaration(sections: &CaseSections) -> String {
    let text = |(name, default): (&str, &'static str)| sections.get(name).map_or(default, String::as_str);
    SECTIONS.map(text).into_iter().filter(|text| !text.is_empty()).flat_map(|text| [text, "\n"]).collect()
}

/// The values of these nodes, of which each has at least one.
fn words<T: super::values::FromKdl>(nodes: &[Node<'_>], what: &str) -> Vec<Spanned<T>> {
    let values = |node: &Node<'_>| {
        if node.arg_count() == 0 {
            node.arg::<T>(0, what);
        }
        let values = node.args(0, what);
        node.finish();
        values
    };
    nodes.iter().flat_map(values).collect()
}
