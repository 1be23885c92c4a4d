//! Kinds of values and parts that several sections have. Most of them refer to other parts of the module.

use super::lets::placeless;
use super::names::snake;
use super::param_types::ParamType;
use super::scope::Scope;
use super::texts::{Expr, Template};
use crate::config::read::report::suggest;
use crate::config::read::{EntrySlot, Kind, Part, arg, name, of, parts, text};
use crate::diag::{Code, Diag, Spanned};
use crate::primitives::{ModuleName, Name};

const EXPRESSION: &str = "an expression";
const TEMPLATE: &str = "a template";

/// An expression over an instance's context and these names.
pub(super) fn expr(more: &[&'static str]) -> Kind<Expr, Scope> {
    let more = more.to_vec();
    text().is(EXPRESSION).and_then(move |text, _, scope: &Scope| Some(scope.expr(text, &more)))
}

/// A template over an instance's context and these names.
pub(super) fn template(more: &[&'static str]) -> Kind<Template, Scope> {
    template_of(text(), more)
}

/// Like [`template`], for a text with checks of its own.
pub(super) fn template_of(text: Kind<String, Scope>, more: &[&'static str]) -> Kind<Template, Scope> {
    let more = more.to_vec();
    text.is(TEMPLATE).and_then(move |text, _, scope| Some(scope.template(text, &more)))
}

/// An expression over these names alone.
pub(super) fn only_expr(only: &'static [&'static str]) -> Kind<Expr, Scope> {
    text().is(EXPRESSION).and_then(move |text, _, scope: &Scope| Some(scope.only_expr(text, only)))
}

/// A template over these names alone.
pub(super) fn only_template(only: &'static [&'static str]) -> Kind<Template, Scope> {
    text().is(TEMPLATE).and_then(move |text, _, scope: &Scope| Some(scope.only_template(text, only)))
}

/// A condition that refuses something, read as what must hold.
pub(super) fn negated(only: &'static [&'static str]) -> Kind<Expr, Scope> {
    only_expr(only).map(|Expr(text)| Expr(placeless(format!("not ({})", text.value), &text, false)))
}

/// The words of a command.
pub(super) fn command_words() -> EntrySlot<Template, Scope> {
    command_words_over(&[])
}

/// The words of a command, over an instance's context and these names.
pub(super) fn command_words_over(more: &[&'static str]) -> EntrySlot<Template, Scope> {
    arg("WORD", template(more)).called("a word of the command")
}

/// The value of a node that says something to people.
pub(super) fn sentence() -> Part<String, Scope> {
    arg("TEXT", text()).needed().about("One sentence.")
}

/// A node whose first value is its key in a map. Reports call that value `called`.
pub(super) fn named<T: 'static>(
    called: &'static str,
    about: &'static str,
    content: Part<T, Scope>,
) -> Part<(Name, T), Scope> {
    parts! {
        name = arg("NAME", name()).called(called).about(about).needed(),
        content = content,
        => (name, content)
    }
}

/// The values of a node that lists modules.
pub(super) fn module_names() -> Part<Vec<Spanned<ModuleName>>, Scope> {
    arg("MODULE", module_name()).several().about("A module.")
}

/// The value of a node that is about a setting.
pub(super) fn setting_value() -> Part<Name, Scope> {
    arg("SETTING", setting_name()).called("the name of a setting").needed().about("A `setting` of the module.")
}

/// A module that exists.
pub(super) fn module_name() -> Kind<Spanned<ModuleName>, Scope> {
    of::<ModuleName, Scope>().and_then(|name, _, scope| scope.has_module(name.as_str(), name.span).then_some(name))
}

/// A `setting` of the module.
pub(super) fn setting_name() -> Kind<Name, Scope> {
    name().and_then(|name, cx, scope: &Scope| {
        let known: Vec<&str> = scope.settings.get().into_iter().flatten().map(Name::as_str).collect();
        if known.contains(&name.as_str()) {
            return Some(name.value);
        }
        let diag = Diag::at(Code::Unresolved, name.span, format!("the module has no setting `{name}`"));
        cx.fail(if known.is_empty() {
            diag.label("no such setting").help("declare it: setting \"name\" { read { … }; write { … }; }")
        } else {
            suggest(diag, name.as_str(), &known, "no such setting")
        })
    })
}

/// The name that a `uses` gives to a service, as templates have it.
pub(super) fn used_service_name() -> Kind<String, Scope> {
    text().is("the name of a `uses`").and_then(|name, cx, scope: &Scope| {
        let called = snake(&name.value);
        if scope.used_services.contains(&called) {
            return Some(called);
        }
        let known: Vec<&str> = scope.used_services.iter().map(String::as_str).collect();
        let diag = Diag::at(Code::Unresolved, name.span, format!("the module uses no service `{name}`"));
        cx.fail(if known.is_empty() {
            diag.label("no such service").help(format!("declare it: uses \"{name}\" \"MODULE\""))
        } else {
            suggest(diag, &called, &known, "no such service")
        })
    })
}

/// A parameter of the module.
pub(super) fn param_name() -> Kind<Name, Scope> {
    text().is("a parameter of the module").and_then(|name, _, scope: &Scope| Some(scope.param(&name)?.0.clone()))
}

/// A parameter of a type, whose word in `params` is `word`.
pub(super) fn param_of(kind: ParamType, word: &'static str) -> Kind<Name, Scope> {
    let what = format!("a parameter of type `{word}`");
    text().is(&what).and_then(move |name, _, scope: &Scope| scope.param_of(&name, &kind, word))
}

/// The name of a parameter of the type `named`.
pub(super) fn named_param() -> Kind<Name, Scope> {
    text().is("a parameter of type `named`").and_then(|name, _, scope: &Scope| {
        scope.param_where(&name, |kind| matches!(kind, ParamType::Named(_)), "named")
    })
}

/// The name of a file in the module's folder.
pub(super) fn template_file() -> Kind<String, Scope> {
    text()
        .is("a file in the module's folder")
        .and_then(|name, _, scope: &Scope| scope.has_file(&name).then_some(name.value))
}

/// A path with `*` in it. It must not leave the folder, and a shell must not read it as anything but a pattern.
pub(super) fn pattern() -> Kind<String, Scope> {
    text().and_then(|pattern, cx, _| {
        let allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-' | '/' | '*');
        let inside = pattern.split('/').all(|part| !part.is_empty() && part != "." && part != "..");
        if inside && pattern.chars().all(allowed) {
            return Some(pattern.value);
        }
        let diag = Diag::at(Code::WrongType, pattern.span, format!("`{pattern}` can't be a path in the data folder"));
        let help = "use letters, digits, `.`, `_`, `-` and `*`, with `/` between folders";
        cx.fail(diag.label("expected a relative path").help(help))
    })
}

/// The path of one of the module's `files`.
pub(super) fn own_file() -> Kind<String, Scope> {
    text().and_then(|file, cx, scope: &Scope| match scope.file_paths.get() {
        Some(paths) if !paths.contains(&file.value) => {
            let known: Vec<&str> = paths.iter().map(String::as_str).collect();
            let diag = Diag::at(Code::Unresolved, file.span, format!("`{file}` is not a file of the module"));
            cx.report(suggest(diag, &file, &known, "not in `files`"));
            Some(file.value)
        }
        _ => Some(file.value),
    })
}
