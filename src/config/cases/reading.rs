//! Reads the test cases of a module: `modules/NAME/tests/*.kdl`, and the same below each fragment that it includes.

use super::answers::{answer_files, over_answers};
use super::case::{ModuleCase, case, platform_of};
use super::platform::{self, platform};
use super::scope::CaseScope;
use crate::config::Files;
use crate::config::module::library::ModuleFile;
use crate::config::read::report::duplicate;
use crate::config::read::{Cx, MOST_BYTES, Node, Spec, utf8};
use crate::diag::{Code, Diag, Diagnostics, SourceId, Sources, Span, Spanned};
use crate::primitives::ModuleName;
use indexmap::IndexMap;
use kdl::KdlDocument;

/// The folder with the cases, below that of a module or fragment.
const FOLDER: &str = "tests";

/// In the cases of a fragment it stands for the module that includes the fragment.
const MODULE: &str = "$module";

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
    let (platform, case) = (platform(), case());
    let table = Spec { block: vec![platform.spec().clone(), case.spec().clone()], ..Spec::default() };
    let (mut platform_nodes, mut case_nodes) = (Vec::new(), Vec::new());
    for (folder, source, document) in &documents {
        let top = Node::of_file(&cx, *source, document);
        top.check_children(&table, "in a file of cases");
        platform_nodes.extend(platform.nodes(&top).into_iter().map(|node| (*folder, node)));
        case_nodes.extend(case.nodes(&top).into_iter().map(|node| (*folder, node)));
    }
    let mut scope = CaseScope::default();
    let mut platforms = IndexMap::new();
    for (folder, node) in platform_nodes {
        scope.files = texts_of_answers(files, folder, &node, &cx);
        let Some(written) = platform.read(&node, &scope) else { continue };
        let name = written.name.clone();
        if let Some(first) = platforms.insert(name.value.clone(), written) {
            let what = format!("the platform `{name}`");
            cx.report(duplicate(&what, name.span, first.name.span, "give one of them another name"));
        }
    }
    let bases = platform::completed(&platforms, &cx);
    scope.platforms = bases.iter().map(|(name, base)| (name.clone(), base.sections.clone())).collect();
    let mut cases = Vec::new();
    for (folder, node) in case_nodes {
        scope.files = texts_of_answers(files, folder, &node, &cx);
        scope.folder.clone_from(folder);
        let Some(mut read) = case.read(&node, &scope) else { continue };
        if let Some(base) = platform_of(&node).and_then(|name| bases.get(name)) {
            read.answers = over_answers(&base.answers, read.answers);
        }
        cases.push(read);
    }
    (cases, cx.into_diagnostics())
}

/// The files that the answers of a case or platform name, with their texts.
fn texts_of_answers(files: &dyn Files, folder: &str, node: &Node<'_>, cx: &Cx) -> IndexMap<String, String> {
    let with_text = |name: Spanned<String>| {
        let text = read_text(files, &format!("{folder}/{name}"), Some(name.span), cx)?;
        Some((name.value, text))
    };
    answer_files(node).into_iter().filter_map(with_text).collect()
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
                Some(span) => Diag::at(Code::Unreadable, span, message).help("the path is relative to this file"),
                None => Diag::nowhere(Code::Unreadable, message),
            });
            None
        }
    }
}
