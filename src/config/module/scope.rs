//! Checks the syntax and the names of a module's templates and expressions.

use super::lets::{Lets, TextNames, placeless};
use super::names::{self, snake};
use super::param_types::{Param, ParamType};
use super::texts::{Expr, Template};
use super::{export_names, filters};
use crate::config::read::Cx;
use crate::config::read::report::{no_module, suggest};
use crate::diag::{Code, Diag, SourceId, Span, Spanned};
use crate::expr;
use crate::primitives::{ModuleName, Name};
use indexmap::IndexMap;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

/// Characters that look like a blank or a quote, and are neither in an expression.
const PASTED_CHARACTERS: [char; 5] = ['\u{a0}', '‘', '’', '“', '”'];

/// What the nodes of a module can refer to.
#[derive(Debug, Default)]
pub(crate) struct Scope {
    pub(super) cx: Cx,
    /// The module's name.
    pub(super) name: Option<Spanned<ModuleName>>,
    pub(super) params: IndexMap<Name, Param>,
    pub(super) lets: Lets,
    /// The names that `uses` gives to other services.
    pub(super) used_services: Vec<String>,
    /// The paths in `files`, once it has been read without a mistake.
    pub(super) file_paths: OnceCell<Vec<String>>,
    /// The names of the settings, once they have been read.
    pub(super) settings: OnceCell<Vec<Name>>,
    /// A mistake elsewhere may hide names, so unknown names are not reported.
    pub(super) loose: bool,
    /// The names that all texts about an instance can use.
    instance: BTreeSet<String>,
    /// All modules that exist.
    modules: Vec<String>,
    /// The files in the module's folder, each with the file whose `let`s it sees.
    templates: BTreeMap<String, OnceCell<SourceId>>,
}

/// The names that a text can use where it stands.
struct TextPlace<'k> {
    /// The file whose `let`s it sees.
    file: SourceId,
    /// The variables.
    known: Vec<&'k str>,
    /// Those of them that a `let` does not hide.
    fixed: &'k [&'k str],
    /// There may be more variables.
    loose: bool,
}

impl<'k> TextPlace<'k> {
    fn with_only(file: SourceId, only: &'k [&'k str]) -> Self {
        Self { file, known: only.to_vec(), fixed: only, loose: false }
    }
}

impl Scope {
    /// `required` are the modules that it requires, `modules` all that exist.
    pub(super) fn new(
        cx: &Cx,
        module: &Spanned<ModuleName>,
        params: IndexMap<Name, Param>,
        required: &[&str],
        modules: &[&str],
        templates: &IndexMap<String, Template>,
    ) -> Self {
        let declared = params.keys().map(Name::as_str).chain(required.iter().copied());
        let instance = names::INSTANCE.iter().copied().chain(declared).map(snake).collect();
        Self {
            cx: cx.clone(),
            name: Some(module.clone()),
            lets: Lets::of(module, &instance),
            modules: modules.iter().map(ToString::to_string).collect(),
            templates: templates.keys().map(|name| (name.clone(), OnceCell::new())).collect(),
            instance,
            params,
            ..Self::default()
        }
    }

    /// Adds a name that all texts about an instance can use.
    pub(super) fn add_name(&mut self, name: String) {
        self.instance.insert(name);
    }

    /// Whether the module has a parameter of type port, or a mistake may hide one.
    pub(super) fn has_port(&self) -> bool {
        self.loose || self.params.values().any(|param| param.kind == ParamType::Port)
    }

    /// Whether all texts about an instance can use this name.
    pub(super) fn is_of_instance(&self, name: &str) -> bool {
        self.instance.contains(name)
    }

    /// Whether a parameter, a required module or a variable has this name.
    pub(super) fn is_taken(&self, name: &str) -> bool {
        let is_variable = names::ALL.iter().any(|names| names.contains(&name));
        self.instance.contains(name) || is_variable && !names::NOT_RESERVED.contains(&name)
    }

    /// A template that can use an instance's context and more names.
    pub(super) fn template(&self, text: Spanned<String>, more: &[&str]) -> Template {
        let place = self.of_instance(text.span.source, more);
        Template(self.made(text, &place, true))
    }

    /// The same for a file in the module's folder. It sees the `let`s of its fragment, or else of the first file that names it.
    pub(super) fn template_file(&self, name: &str, text: Spanned<String>, more: &[&str]) -> Template {
        let owner = self.templates.get(name).and_then(|owner| owner.get().copied());
        let place = self.of_instance(owner.unwrap_or(text.span.source), more);
        Template(self.made(text, &place, true))
    }

    /// An expression that can use an instance's context and more names.
    pub(super) fn expr(&self, text: Spanned<String>, more: &[&str]) -> Expr {
        let place = self.of_instance(text.span.source, more);
        Expr(self.made(text, &place, false))
    }

    /// A template that can only use these names, without an instance's context.
    pub(super) fn only_template(&self, text: Spanned<String>, only: &[&str]) -> Template {
        let place = TextPlace::with_only(text.span.source, only);
        Template(self.made(text, &place, true))
    }

    /// An expression that can only use these names.
    pub(super) fn only_expr(&self, text: Spanned<String>, only: &[&str]) -> Expr {
        let place = TextPlace::with_only(text.span.source, only);
        Expr(self.made(text, &place, false))
    }

    fn of_instance<'k>(&'k self, file: SourceId, more: &[&'k str]) -> TextPlace<'k> {
        let known = self.instance.iter().map(String::as_str).chain(more.iter().copied()).collect();
        TextPlace { file, known, fixed: &[], loose: self.loose }
    }

    /// The names that an expression uses; `None` if it can't be compiled.
    pub(super) fn names_of(&self, text: &Spanned<String>, more: &[&str]) -> Option<BTreeSet<String>> {
        self.check(text, &self.of_instance(text.span.source, more), false)
    }

    /// Checks a text, and replaces the names of expressions in it. An expression becomes one line.
    fn made(&self, text: Spanned<String>, place: &TextPlace<'_>, template: bool) -> Spanned<String> {
        let Some(used) = self.check(&text, place, template) else { return text };
        let names =
            TextNames { file: place.file, used: &used, known: &place.known, fixed: place.fixed, loose: place.loose };
        let made = self.lets.put_into(text, names, template, &self.cx);
        if template || !made.value.contains('\n') {
            return made;
        }
        placeless(expr::on_one_line(&made.value), &made, false)
    }

    /// Reports syntax errors and unknown names. Returns the names that the text uses.
    fn check(&self, text: &Spanned<String>, place: &TextPlace<'_>, template: bool) -> Option<BTreeSet<String>> {
        let names = if template { expr::template_names } else { expr::expression_names };
        let mut used = match names(&text.value) {
            Ok(used) => used,
            Err(error) => {
                let span = error.range.clone().map_or(text.span, |range| self.cx.place_in(text, &range));
                let what = if template { "this template" } else { "this expression" };
                let diag = Diag::at(Code::BadTemplate, span, format!("{what} has a syntax error"));
                let rest = error.range.as_ref().and_then(|range| text.value.get(range.start..));
                let help = if !template && text.trim_start().starts_with("{{") {
                    "an expression is no template: write it without `{{` and `}}`"
                } else if rest.is_some_and(|rest| rest.starts_with(PASTED_CHARACTERS)) {
                    "it has a no-break space or a curly quote, as pasted text often does; type a plain one"
                } else {
                    "the syntax is that of minijinja (Jinja2); `esplan manual module-expressions` lists names, functions, filters"
                };
                self.cx.report(diag.label(error.message).help(help));
                return None;
            }
        };
        if template {
            let own = expr::own_variables(text);
            used.retain(|name| !(own.contains(name) && expr::is_only_sliced(name, text, true)));
        }
        for name in used.iter().filter(|name| !place.known.contains(&name.as_str()) && !self.lets.has(place.file, name))
        {
            let is_of_another_file = self.lets.visibility.how_to_take(name).is_some();
            if is_of_another_file || !expr::is_only_sliced(name, text, template) {
                self.report_unknown(name, text, place);
            }
        }
        export_names::check(text, template, &self.used_services, &self.cx);
        for unknown in filters::unknown(&text.value, template) {
            let span = self.cx.place_in(text, &(unknown.at..unknown.at + unknown.name.len()));
            let message = format!("there is no {} `{}`", unknown.what, unknown.name);
            let diag = Diag::at(Code::BadTemplate, span, message);
            let known = if unknown.what == "filter" { filters::FILTERS } else { filters::TESTS };
            self.cx.report(if self.lets.has(place.file, &unknown.name) {
                diag.label("this is a `let`")
                    .help(format!("call it as {0}(…), or write LIST | each({0})", unknown.name))
            } else {
                suggest(diag, &unknown.name, known, "unknown name")
            });
        }
        Some(used)
    }

    fn report_unknown(&self, name: &str, text: &Spanned<String>, place: &TextPlace<'_>) {
        let diag = |what: String| Diag::at(Code::BadTemplate, self.cx.word_in(text, name), what);
        let rest = text.value.get(text.value.find(name).unwrap_or_default() + name.len()..);
        let has_dashes = |own: &&str| own.split('_').any(|part| part == name) && text.contains(&own.replace('_', "-"));
        if let Some(own) = place.known.iter().copied().chain(self.lets.names(place.file)).find(has_dashes) {
            let diag = diag(format!("`{name}` is not defined here")).label("`-` subtracts");
            self.cx.report(diag.help(format!("write `{own}`")));
        } else if let Some(help) = self.lets.visibility.how_to_take(name) {
            self.cx.report(diag(format!("`{name}` is not defined here")).label("a name of another file").help(help));
        } else if rest.is_some_and(|rest| rest.trim_start().starts_with('(')) {
            let known: Vec<&str> =
                filters::FUNCTIONS.iter().copied().chain(self.lets.visibility.names(place.file)).collect();
            self.cx.report(suggest(diag(format!("there is no function `{name}`")), name, &known, "unknown name"));
        } else if !place.loose {
            let known: Vec<&str> = place.known.iter().copied().chain(self.lets.names(place.file)).collect();
            self.cx.report(suggest(diag(format!("`{name}` is not defined here")), name, &known, "unknown name"));
        }
    }

    /// Lets a template see the `let`s of a file, unless another file has claimed it.
    pub(super) fn claim_template(&self, name: &str, file: SourceId) {
        if let Some(owner) = self.templates.get(name) {
            owner.get_or_init(|| file);
        }
    }

    /// Lets an included template see the `let`s that the including one sees, unless a file has claimed it.
    pub(super) fn share_owner(&self, including: &str, included: &str) {
        if let Some(owner) = self.templates.get(including).and_then(|owner| owner.get()) {
            self.claim_template(included, *owner);
        }
    }

    /// A `let` that a template file uses, and also hides with a variable of its own.
    pub(super) fn hidden_let(&self, name: &str, text: &str) -> Option<String> {
        let owner = *self.templates.get(name)?.get()?;
        let used = expr::template_names(text).ok()?;
        let is_used = |own: &str| used.contains(own) && !expr::is_only_sliced(own, text, true);
        expr::own_variables(text).into_iter().find(|own| is_used(own) && self.lets.has(owner, own))
    }

    /// Whether the module's folder has a file. Reports a missing one.
    pub(super) fn has_file(&self, name: &Spanned<String>) -> bool {
        if self.templates.contains_key(&name.value) {
            self.claim_template(name, name.span.source);
            return true;
        }
        let known: Vec<&str> = self.templates.keys().map(String::as_str).collect();
        let message = format!("there is no template `{}` in the module's folder", name.value);
        self.cx.report(suggest(Diag::at(Code::Unresolved, name.span, message), &name.value, &known, "no such file"));
        false
    }

    /// Whether a module exists. Reports a missing one.
    pub(super) fn has_module(&self, name: &str, span: Span) -> bool {
        let known: Vec<&str> = self.modules.iter().map(String::as_str).collect();
        if !known.contains(&name) {
            self.cx.report(no_module(name, span, &known));
        }
        known.contains(&name)
    }

    /// The parameter with this name. Reports a missing one.
    pub(super) fn param(&self, name: &Spanned<String>) -> Option<(&Name, &Param)> {
        let found = self.params.iter().find(|(known, _)| known.as_str() == name.value);
        if found.is_none() && !self.loose {
            let known: Vec<&str> = self.params.keys().map(Name::as_str).collect();
            let diag = Diag::at(Code::Unresolved, name.span, format!("the module has no parameter `{name}`"));
            self.cx.report(suggest(diag, name, &known, "not in `params`"));
        }
        found
    }

    /// The parameter with this name and type, whose word in `params` is `word`. Reports a missing one.
    pub(super) fn param_of(&self, name: &Spanned<String>, kind: &ParamType, word: &str) -> Option<Name> {
        self.param_where(name, |other| other == kind, word)
    }

    /// The same for all types that pass a test.
    pub(super) fn param_where(
        &self,
        name: &Spanned<String>,
        fits: impl Fn(&ParamType) -> bool,
        word: &str,
    ) -> Option<Name> {
        let of_type = self.params.iter().filter(|(_, param)| fits(&param.kind)).map(|(known, _)| known);
        let found = of_type.clone().find(|known| known.as_str() == name.value);
        if found.is_none() && !self.loose {
            let message = if self.params.keys().any(|known| known.as_str() == name.value) {
                let wanted = if fits(&ParamType::Port) { "a port".to_owned() } else { format!("of type {word}") };
                format!("the parameter `{name}` is not {wanted}")
            } else {
                format!("there is no parameter `{name}`")
            };
            let known: Vec<&str> = of_type.map(Name::as_str).collect();
            let label = format!("expected a parameter of type {word}");
            self.cx.report(suggest(Diag::at(Code::Unresolved, name.span, message), name, &known, &label));
        }
        found.cloned()
    }
}
