//! Reads the modules that a run needs, each once, and reports circles among them.

use super::definition::Module;
use super::fragments::{self, Fragments};
use super::reading::{ModuleSource, read_module};
use super::search_path::{ModuleFolder, ModuleOrigin, ModuleSearchPath};
use super::texts::Template;
use crate::config::Files;
use crate::config::read::{Cx, MOST_BYTES, Node, utf8};
use crate::diag::{Code, Diag, Sources, Span, Spanned};
use crate::primitives::{Digest, ModuleName};
use indexmap::IndexMap;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Limit of one template file, in bytes.
const MOST_TEMPLATE_BYTES: u64 = 1024 * 1024;
/// Limit of template files in one module.
const MOST_TEMPLATES: usize = 200;

/// A file of a module: its own, a template, or a fragment that it includes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ModuleFile {
    /// The module.
    pub module: ModuleName,
    /// The path below the folder of modules.
    pub path: String,
    /// Its bytes.
    pub bytes: Arc<[u8]>,
}

/// A module without mistakes, and its files.
#[derive(Debug, Clone)]
pub(crate) struct KnownModule {
    pub(crate) module: Arc<Module>,
    pub(crate) files: Vec<ModuleFile>,
}

/// The modules that exist, and those that were read.
pub(crate) struct Library<'f> {
    files: &'f dyn Files,
    folders: BTreeMap<String, ModuleFolder>,
    /// Modules that were read before.
    known: Option<&'f BTreeMap<ModuleName, KnownModule>>,
    /// The folders in which modules are searched.
    pub(crate) searched: Vec<String>,
    /// All modules that exist, by name and sorted.
    pub(crate) names: Vec<String>,
    /// The modules that were read; `None` if a module can't be used.
    pub(crate) read: IndexMap<ModuleName, Option<Arc<Module>>>,
    /// Modules with mistakes. A name that such a module lacks may still exist.
    pub(crate) broken: Vec<ModuleName>,
    read_files: Vec<ModuleFile>,
    fragments: Fragments,
}

impl<'f> Library<'f> {
    pub(crate) fn open(files: &'f dyn Files, folders: &ModuleSearchPath, cx: &Cx) -> Self {
        let searched = folders.0.iter().map(|folder| folder.path.clone()).collect();
        let (folders, mistakes) = folders.modules(files);
        for mistake in mistakes {
            cx.report(mistake);
        }
        Self {
            files,
            names: folders.keys().cloned().collect(),
            folders,
            known: None,
            searched,
            read: IndexMap::new(),
            broken: Vec::new(),
            read_files: Vec::new(),
            fragments: Fragments::new(),
        }
    }

    pub(crate) fn with_known(self, known: &'f BTreeMap<ModuleName, KnownModule>) -> Self {
        Self { known: Some(known), ..self }
    }

    /// Where a module comes from.
    pub(crate) fn origin(&self, name: &ModuleName) -> ModuleOrigin {
        self.folders.get(name.as_str()).map_or(ModuleOrigin::Own, |folder| folder.origin)
    }

    /// Reads a module and what it requires, unless they were read before.
    pub(crate) fn need(&mut self, name: &ModuleName, cx: &Cx, sources: &mut Sources) {
        let mut wanted = vec![name.clone()];
        while let Some(name) = wanted.pop() {
            if self.read.contains_key(&name) || !self.names.iter().any(|known| known == name.as_str()) {
                continue;
            }
            let module = if let Some(known) = self.known.and_then(|known| known.get(&name)) {
                self.read_files.extend(known.files.iter().cloned());
                Some(Arc::clone(&known.module))
            } else {
                let before = cx.count();
                let module = self.read_one(&name, cx, sources).map(Arc::new);
                if cx.count() > before || module.is_none() {
                    self.broken.push(name.clone());
                }
                module
            };
            wanted
                .extend(module.iter().flat_map(|module| module.requires.iter().map(|need| need.module.value.clone())));
            self.read.insert(name, module);
        }
    }

    fn read_one(&mut self, name: &ModuleName, cx: &Cx, sources: &mut Sources) -> Option<Module> {
        let folder = self.folders.get(name.as_str())?.path.clone();
        let path = format!("{folder}/{name}.kdl");
        let bytes = match self.files.read(&path, MOST_BYTES) {
            Ok(bytes) => bytes,
            Err(why) => {
                cx.report(Diag::nowhere(Code::Unreadable, format!("`{path}` can't be read: {why}")));
                return None;
            }
        };
        let text = utf8(&path, &bytes, None, cx)?;
        let source = sources.add(&path, text.clone());
        let document = cx.parse(&path, &text, source);
        self.add_file(name, &folder, &path, bytes);
        let document = document?;
        let top = Node::of_file(cx, source, &document);
        let included = fragments::included(&top, self.files, &folder, &mut self.fragments, sources)?;
        let mut paths = IndexMap::from([(source, below(&folder, &path).to_owned())]);
        for fragment in &included {
            let (path, bytes) = fragment.text();
            paths.insert(fragment.source, below(&folder, &path).to_owned());
            self.add_file(name, &folder, &path, bytes);
        }
        let mut templates = self.templates(name, &folder, &format!("{folder}/{name}"), cx, sources);
        let mut template_owners = Vec::new();
        for fragment in &included {
            // The module's own template wins over one of the fragment.
            for (file, template) in self.templates(name, &folder, fragment.templates(), cx, sources) {
                template_owners.push((file.clone(), fragment.source));
                templates.entry(file).or_insert(template);
            }
        }
        let fragments = included.iter().flat_map(|fragment| fragment.nodes(cx)).collect();
        let modules: Vec<&str> = self.names.iter().map(String::as_str).collect();
        read_module(
            &top,
            ModuleSource { name: name.as_str(), templates, template_owners, modules: &modules, fragments, paths },
        )
    }

    /// The files in `folder`, that of the module or of a fragment, without the fragments among them. Either can lack a folder.
    fn templates(
        &mut self,
        name: &ModuleName,
        modules_folder: &str,
        folder: &str,
        cx: &Cx,
        sources: &mut Sources,
    ) -> IndexMap<String, Template> {
        let mut names = self.files.list(folder).unwrap_or_default();
        names.retain(|file| !self.has_file(name, below(modules_folder, &format!("{folder}/{file}"))));
        names.sort_unstable();
        if names.len() > MOST_TEMPLATES {
            let message = format!("`{folder}` has more than {MOST_TEMPLATES} files");
            cx.report(Diag::nowhere(Code::Unreadable, message).help("it can only have the module's templates"));
            names.truncate(MOST_TEMPLATES);
        }
        let mut templates = IndexMap::new();
        for file in names {
            let path = format!("{folder}/{file}");
            let bytes = match self.files.read(&path, MOST_TEMPLATE_BYTES) {
                Ok(bytes) => bytes,
                Err(why) => {
                    cx.report(Diag::nowhere(Code::Unreadable, format!("`{path}` can't be read: {why}")));
                    continue;
                }
            };
            let Some(text) = utf8(&path, &bytes, None, cx) else { continue };
            let source = sources.add(&path, text.clone());
            let span = Span { source, start: 0, len: text.len() };
            self.add_file(name, modules_folder, &path, bytes);
            templates.insert(file, Template(Spanned::new(text, span)));
        }
        templates
    }

    fn add_file(&mut self, module: &ModuleName, folder: &str, path: &str, bytes: Vec<u8>) {
        self.read_files.push(ModuleFile {
            module: module.clone(),
            path: below(folder, path).to_owned(),
            bytes: bytes.into(),
        });
    }

    fn has_file(&self, module: &ModuleName, path: &str) -> bool {
        self.read_files.iter().any(|file| file.module == *module && file.path == path)
    }

    /// Reads every module of the operator. Those of a release have no mistakes.
    pub(crate) fn need_all(&mut self, cx: &Cx, sources: &mut Sources) {
        let own = self.folders.iter().filter(|(_, folder)| folder.origin == ModuleOrigin::Own);
        let own: Vec<ModuleName> = own.filter_map(|(name, _)| ModuleName::new(name).ok()).collect();
        for name in own {
            self.need(&name, cx, sources);
        }
    }

    /// The files of some modules, by path. A fragment is there once for each module that includes it.
    pub(crate) fn files_of(&self, modules: &[ModuleName]) -> Vec<ModuleFile> {
        let mut files: Vec<ModuleFile> =
            self.read_files.iter().filter(|file| modules.contains(&file.module)).cloned().collect();
        files.sort_unstable_by(|a, b| (&a.path, &a.module).cmp(&(&b.path, &b.module)));
        files
    }

    /// Reports each circle of `requires` and `after` once.
    pub(crate) fn cycles(&self, cx: &Cx) {
        let mut done: Vec<&ModuleName> = Vec::new();
        for name in self.read.keys() {
            let mut way: Vec<Spanned<ModuleName>> = Vec::new();
            self.walk(name, &mut way, &mut done, cx);
        }
    }

    fn walk<'m>(
        &'m self,
        name: &'m ModuleName,
        way: &mut Vec<Spanned<ModuleName>>,
        done: &mut Vec<&'m ModuleName>,
        cx: &Cx,
    ) {
        if done.contains(&name) {
            return;
        }
        let Some(Some(module)) = self.read.get(name) else { return };
        let edges = module.requires.iter().map(|need| &need.module).chain(&module.after);
        for edge in edges {
            way.push(Spanned::new(name.clone(), edge.span));
            if let Some(first) = way.iter().position(|step| step.value == edge.value) {
                cx.report(circle(&way[first..]));
            } else {
                self.walk(&edge.value, way, done, cx);
            }
            way.pop();
        }
        done.push(name);
    }
}

/// A path without the modules' folder.
fn below<'p>(folder: &str, path: &'p str) -> &'p str {
    path.strip_prefix(folder).unwrap_or(path).trim_start_matches('/')
}

/// The report of a circle, with the place of each step.
fn circle(way: &[Spanned<ModuleName>]) -> Diag {
    let mut names: Vec<&str> = way.iter().map(|step| step.as_str()).collect();
    names.extend(names.first().copied());
    let span = way.first().map_or_else(Span::default, |step| step.span);
    let mut diag = Diag::at(Code::Cycle, span, format!("modules need each other in a circle: {}", names.join(" → ")))
        .label(format!("`{}` needs `{}`", names.first().unwrap_or(&""), names.get(1).unwrap_or(&"")))
        .help("none of them could start first: remove one of these lines");
    for (step, next) in way.iter().zip(names.iter().skip(1)).skip(1) {
        let needs = format!("`{}` needs `{next}`", step.value);
        diag = diag.also(Diag::at(Code::Cycle, step.span, "another step of the circle").label(needs));
    }
    diag
}

/// A digest of modules with their templates. It depends neither on the folder's location nor on the order of reading.
pub(crate) fn digest(files: &[ModuleFile]) -> Digest {
    let mut texts: Vec<(String, &[u8])> = files.iter().map(|file| (format!("/{}", file.path), &*file.bytes)).collect();
    texts.sort_unstable();
    texts.dedup(); // a fragment counts once
    Digest::of_parts(texts.iter().flat_map(|(path, bytes)| [path.as_bytes(), bytes]))
}
