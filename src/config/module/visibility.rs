//! Which `let`s each file of a module sees: its own, and those that it `takes` from a file that `gives` them.
//!
//! The files of a module without any `takes` or `gives` share all their names, as the modules of earlier releases do.

use super::names::snake;
use crate::config::read::report::{duplicate, suggest};
use crate::config::read::{Child, Cx, Node, arg, child, name, parts, prop, text};
use crate::diag::{Code, Diag, SourceId, Span, Spanned, nearest};
use indexmap::IndexMap;
use std::cell::Cell;

/// Names as expressions have them, with their places.
type PlacedNames = Vec<Spanned<String>>;

/// A `let`: the file that defines it, and its name in expressions.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct LetId {
    pub(super) file: SourceId,
    pub(super) name: String,
}

/// A node `takes`.
pub(super) struct TakenNames {
    names: PlacedNames,
    from: Option<Spanned<String>>,
}

/// The nodes `takes`.
pub(super) fn takes() -> Child<TakenNames, ()> {
    let content = parts! {
        /// A `let` that the other file `gives`.
        names = arg("NAME", name().spanned()).called("the name of a `let`").at_least_one(),
        /// The other file, as its `include` names it.
        from = prop("from", text().spanned()).optional("the module's own file"),
        => TakenNames { names: names.into_iter().map(|name| name.map(|name| snake(name.as_str()))).collect(), from }
    };
    child("takes", content)
}

/// The nodes `gives`.
pub(super) fn gives() -> Child<PlacedNames, ()> {
    let content = parts! {
        /// A `let` of this file, or a name that it `takes`.
        names = arg("NAME", name().spanned()).called("the name of a `let`").at_least_one(),
        => names.into_iter().map(|name| name.map(|name| snake(name.as_str()))).collect::<PlacedNames>()
    };
    child("gives", content)
}

/// The names of all files of a module. Its own file is the first.
#[derive(Debug, Default)]
pub(super) struct Visibility {
    files: IndexMap<SourceId, FileNames>,
    is_one_namespace: bool,
}

#[derive(Debug, Default)]
struct FileNames {
    /// Below the modules' folder.
    path: String,
    defined: IndexMap<String, Span>,
    taken: IndexMap<String, TakenName>,
    given: IndexMap<String, GivenName>,
}

#[derive(Debug)]
struct TakenName {
    span: Span,
    /// `None` after a mistake in the path.
    from: Option<SourceId>,
    is_used: Cell<bool>,
}

#[derive(Debug)]
struct GivenName {
    span: Span,
    is_taken: Cell<bool>,
}

impl Visibility {
    /// Reads `takes` and `gives`. `paths` has the module's own file first.
    pub(super) fn read(module: &Node<'_>, paths: &IndexMap<SourceId, String>) -> Self {
        let file =
            |(source, path): (&SourceId, &String)| (*source, FileNames { path: path.clone(), ..FileNames::default() });
        let is_one_namespace = takes().nodes(module).is_empty() && gives().nodes(module).is_empty();
        let mut visibility = Self { files: paths.iter().map(file).collect(), is_one_namespace };
        for name in gives().many().read(module, &()).into_iter().flatten().flatten() {
            visibility.give(name, module.cx);
        }
        for taken in takes().many().read(module, &()).into_iter().flatten() {
            visibility.take(taken, module.cx);
        }
        visibility
    }

    fn give(&mut self, name: Spanned<String>, cx: &Cx) {
        let Some(file) = self.files.get_mut(&name.span.source) else { return };
        if let Some(first) = file.given.get(&name.value) {
            return cx.report(duplicate(&format!("`{name}` in `gives`"), name.span, first.span, "remove one of them"));
        }
        file.given.insert(name.value, GivenName { span: name.span, is_taken: Cell::new(false) });
    }

    fn take(&mut self, TakenNames { names, from }: TakenNames, cx: &Cx) {
        let from = from.map_or_else(|| Some(self.own_file()), |path| self.file_at(&path, cx));
        for name in names {
            let Some(file) = self.files.get_mut(&name.span.source) else { continue };
            if let Some(first) = file.taken.get(&name.value) {
                cx.report(duplicate(&format!("`{name}` in `takes`"), name.span, first.span, "remove one of them"));
            } else {
                file.taken.insert(name.value, TakenName { span: name.span, from, is_used: Cell::new(false) });
            }
        }
    }

    fn file_at(&self, path: &Spanned<String>, cx: &Cx) -> Option<SourceId> {
        let found = self.files.iter().find(|(_, file)| file.path == path.value).map(|(source, _)| *source);
        found.or_else(|| {
            let known: Vec<&str> = self.files.values().map(|file| file.path.as_str()).collect();
            let diag = Diag::at(Code::BadInclude, path.span, format!("the module does not include `{path}`"));
            let with_folder = known.iter().find(|known| known.ends_with(&format!("/{path}")));
            cx.fail(match with_folder.copied().or_else(|| nearest(path, known.iter().copied())) {
                Some(meant) => {
                    diag.label(format!("did you mean `{meant}`?")).help("write the path as its `include` has it")
                }
                None => {
                    diag.label("no `include` names this file").help(format!("add include \"{path}\" to {}", known[0]))
                }
            })
        })
    }

    fn own_file(&self) -> SourceId {
        self.files.keys().next().copied().unwrap_or_default()
    }

    /// The file whose names the texts of this one see.
    fn namespace(&self, file: SourceId) -> SourceId {
        if self.is_one_namespace { self.own_file() } else { file }
    }

    /// Adds a `let` to its file. Reports a name that the file has already.
    pub(super) fn define(&mut self, name: &Spanned<String>, cx: &Cx) -> Option<LetId> {
        let id = LetId { file: self.namespace(name.span.source), name: name.value.clone() };
        let file = self.files.get_mut(&id.file)?;
        if let Some(first) = file.defined.get(&id.name).or(file.taken.get(&id.name).map(|taken| &taken.span)) {
            return cx.fail(duplicate(&format!("`let {name}`"), name.span, *first, "give one of them another name"));
        }
        file.defined.insert(id.name.clone(), name.span);
        Some(id)
    }

    /// Whether a file defines or takes a name.
    pub(super) fn has(&self, file: SourceId, name: &str) -> bool {
        let file = self.files.get(&self.namespace(file));
        file.is_some_and(|file| file.defined.contains_key(name) || file.taken.contains_key(name))
    }

    /// The names that a file defines or takes.
    pub(super) fn names(&self, file: SourceId) -> impl Iterator<Item = &str> {
        let file = self.files.get(&self.namespace(file)).into_iter();
        file.flat_map(|file| file.defined.keys().chain(file.taken.keys())).map(String::as_str)
    }

    /// The `let` that a name stands for in a file.
    pub(super) fn resolve(&self, file: SourceId, name: &str) -> Option<LetId> {
        let mut source = self.namespace(file);
        // Files that pass a name on in a circle have no `let` for it.
        for _ in 0..self.files.len() {
            let file = self.files.get(&source)?;
            if file.defined.contains_key(name) {
                return Some(LetId { file: source, name: name.to_owned() });
            }
            source = file.taken.get(name)?.from?;
        }
        None
    }

    /// Notes that a text of a file uses a name.
    pub(super) fn note_use(&self, file: SourceId, name: &str) {
        if let Some(taken) = self.files.get(&file).and_then(|file| file.taken.get(name)) {
            taken.is_used.set(true);
        }
    }

    /// The lines with which a file would see a `let` of another one.
    pub(super) fn how_to_take(&self, name: &str) -> Option<String> {
        let owners = || self.files.iter().filter(|(_, file)| file.defined.contains_key(name));
        let (source, owner) = owners().find(|(_, file)| file.given.contains_key(name)).or_else(|| owners().next())?;
        let (word, path) = (name.replace('_', "-"), &owner.path);
        let from = if *source == self.own_file() { String::new() } else { format!(" from=\"{path}\"") };
        let gives = if owner.given.contains_key(name) { String::new() } else { format!(", and `gives {word}` there") };
        Some(format!("{path} has a `let` of this name: write `takes {word}{from}` here{gives}"))
    }

    /// Reports names that are taken and not given, and those that are given and do not exist.
    pub(super) fn check_names(&self, cx: &Cx) {
        for (source, file) in &self.files {
            for (name, taken) in &file.taken {
                self.check_taken(name, taken, cx);
            }
            for (name, given) in file.given.iter().filter(|(name, _)| !self.has(*source, name)) {
                let diag = Diag::at(Code::Unresolved, given.span, format!("this file has no `let {name}` to give"));
                cx.report(suggest(diag, name, &self.names(*source).collect::<Vec<_>>(), "unknown name"));
            }
        }
    }

    fn check_taken(&self, name: &str, taken: &TakenName, cx: &Cx) {
        let Some((&from, other)) = taken.from.and_then(|from| self.files.get_key_value(&from)) else { return };
        let Some(given) = other.given.get(name) else {
            let diag = Diag::at(Code::Unresolved, taken.span, format!("`{}` does not give `{name}`", other.path));
            let known: Vec<&str> = other.given.keys().map(String::as_str).collect();
            return cx.report(if from != taken.span.source && self.has(from, name) {
                diag.label("private to that file").help(format!("write `gives {}` there", name.replace('_', "-")))
            } else if let Some(help) = self.how_to_take(name) {
                diag.label("not in that file").help(help)
            } else {
                suggest(diag, name, &known, "no such `let`; a parameter or variable needs no `takes`")
            });
        };
        given.is_taken.set(true);
        let next = |source: &SourceId| self.files.get(source)?.taken.get(name)?.from;
        if std::iter::successors(Some(from), next).nth(self.files.len()).is_some() {
            let diag = Diag::at(Code::Unresolved, taken.span, format!("`{name}` is passed on, and no file defines it"));
            cx.report(diag.label("taken here").help("write its `let` into one of the files that give it"));
        }
    }

    /// Whether other modules may use a `let` that this one does not.
    pub(super) fn may_be_unused(&self, name: &Spanned<String>) -> bool {
        let source = name.span.source;
        if self.is_one_namespace {
            return source != self.own_file();
        }
        self.files.get(&source).is_some_and(|file| file.given.contains_key(&name.value))
    }

    /// Reports names that a file takes in vain, and those that a file of this module alone gives in vain.
    pub(super) fn check_use(&self, cx: &Cx) {
        let own_path = self.files.values().next().map_or("", |file| file.path.as_str());
        let own_folder = format!("{}/", own_path.trim_end_matches(".kdl"));
        for file in self.files.values() {
            let is_idle = |name: &String, taken: &TakenName| !taken.is_used.get() && !file.given.contains_key(name);
            for (name, taken) in file.taken.iter().filter(|(name, taken)| is_idle(name, taken)) {
                let diag = Diag::at(Code::UnknownName, taken.span, format!("this file never uses `{name}`"));
                cx.report(diag.label("not used").help("remove it from `takes`"));
            }
            let is_shared = file.path != own_path && !file.path.starts_with(&own_folder);
            for (name, given) in file.given.iter().filter(|(_, given)| !is_shared && !given.is_taken.get()) {
                let diag = Diag::at(Code::UnknownName, given.span, format!("no file takes `{name}`"));
                cx.report(diag.label("not used").help("remove it from `gives`"));
            }
        }
    }
}
