//! `let NAME "expression"`: the name stands for the expression, which is evaluated wherever the name is used. With
//! `let "NAME(a, b)" "expression"` it takes arguments.
//!
//! When the module is read, the names are replaced by their expressions. So no other stage knows of `let`, and
//! `a and NAME` does not evaluate the named expression if `a` is false.

use crate::config::read::Cx;
use crate::diag::{Code, Diag, Spanned};
use crate::expr::{self, NamedExpression};
use crate::primitives::ModuleName;
use indexmap::IndexMap;
use std::cell::Cell;
use std::collections::BTreeSet;

/// The name that stands for the module's own name.
const MODULE: &str = "module";

/// The named expressions of a module, by their names as templates see them.
#[derive(Debug, Default)]
pub(super) struct Lets(IndexMap<String, Let>);

/// One named expression.
#[derive(Debug)]
pub(super) struct Let {
    pub(super) name: Spanned<String>,
    pub(super) parameters: Vec<String>,
    /// The expression, with the names of other expressions replaced; `None` after a mistake in it.
    pub(super) expression: Option<String>,
    /// The names that it needs in its context.
    pub(super) needs: BTreeSet<String>,
    pub(super) used: Cell<bool>,
}

/// The names in a text, and those that its context has.
#[derive(Debug, Clone, Copy)]
pub(super) struct TextNames<'a> {
    /// Names that the text uses and does not set itself.
    pub(super) used: &'a BTreeSet<String>,
    /// Names in its context.
    pub(super) known: &'a [&'a str],
    /// A mistake elsewhere may hide names, so unknown names are not reported.
    pub(super) loose: bool,
}

impl Lets {
    /// Begins with `module`, the module's own name, unless `taken` has a parameter or a required module called
    /// `module`.
    pub(super) fn of(module: &Spanned<ModuleName>, taken: &BTreeSet<String>) -> Self {
        let name = Spanned::new(MODULE.to_owned(), module.span);
        let expression = Some(format!("'{}'", module.value));
        let own = Let { name, parameters: Vec::new(), expression, needs: BTreeSet::new(), used: Cell::new(true) };
        Self((!taken.contains(MODULE)).then(|| (MODULE.to_owned(), own)).into_iter().collect())
    }

    /// Whether there is an expression of this name.
    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Their names.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// All of them.
    pub(super) fn all(&self) -> impl Iterator<Item = &Let> {
        self.0.values()
    }

    /// Adds an expression under its name in templates.
    pub(super) fn insert(&mut self, called: String, expression: Let) {
        self.0.insert(called, expression);
    }

    /// One of them.
    pub(super) fn get(&self, name: &str) -> Option<&Let> {
        self.0.get(name)
    }

    /// Replaces the names of expressions in a text.
    pub(super) fn put_into(
        &self,
        text: Spanned<String>,
        names: TextNames<'_>,
        template: bool,
        cx: &Cx,
    ) -> Spanned<String> {
        let TextNames { used, known, loose } = names;
        let named: Vec<&Let> =
            used.iter().filter(|name| !known.contains(&name.as_str())).filter_map(|name| self.0.get(name)).collect();
        if named.is_empty() || named.iter().any(|one| one.expression.is_none()) {
            for one in &named {
                one.used.set(true);
            }
            return text;
        }
        let mut want: BTreeSet<&str> = used.iter().map(String::as_str).collect();
        for one in &named {
            one.used.set(true);
            want.remove(one.name.as_str());
            want.extend(one.needs.iter().map(String::as_str));
            if let Some(need) = one.needs.iter().find(|need| !known.contains(&need.as_str()) && !loose) {
                let message = format!("`{}` needs `{need}`, which is not known here", one.name.value);
                let diag = Diag::at(Code::BadTemplate, cx.word_in(&text, &one.name.value), message);
                let place = Diag::at(Code::BadTemplate, one.name.span, "the expression").label("declared here");
                cx.report(
                    diag.label("not known here").help("write an expression here that does not need it").also(place),
                );
                return text;
            }
        }
        let made = match written_out(&text.value, &named, template) {
            Ok(made) => made,
            Err(why) => {
                let diag = Diag::at(Code::BadTemplate, text.span, why).label("a `let` can't be used like this");
                cx.report(diag.help("give it one argument for each parameter; `where` and `each` take its name alone"));
                return text;
            }
        };
        let names = if template { expr::template_names(&made) } else { expr::expression_names(&made) };
        let wrong = match names {
            Ok(found) if found.iter().map(String::as_str).eq(want.iter().copied()) => {
                return placeless(made, &text, template);
            }
            Ok(_) => "the template sets a variable whose name a `let` has or uses".to_owned(),
            Err(error) => format!("with the expressions of `let` in it: {error}"),
        };
        let diag = Diag::at(Code::BadTemplate, text.span, wrong).label("the names of `let` can't be replaced here");
        cx.report(diag.help("rename the variable of the template, or shorten the expressions"));
        text
    }
}

/// Marks a text that was not written like this in the file. Its length differs from its place, so reports never look
/// for a part of it there.
pub(super) fn placeless(mut value: String, text: &Spanned<String>, template: bool) -> Spanned<String> {
    let mut span = text.span;
    if span.len == text.value.len() {
        // Reports about a template file point to its beginning, not to the whole text.
        span.len = 0;
    }
    while matches!(span.len.checked_sub(value.len()), Some(0 | 2)) {
        value.push_str(if template { "{##}" } else { " " });
    }
    Spanned::new(value, span)
}

fn written_out(text: &str, named: &[&Let], template: bool) -> Result<String, String> {
    let find = |name: &str| {
        let one = named.iter().find(|one| one.name.value == name)?;
        let stands_alone = name == MODULE || !template && text.trim() == name;
        let (text, parameters, needs) = (one.expression.as_deref()?, &one.parameters[..], &one.needs);
        Some(NamedExpression { text, parameters, needs, stands_alone })
    };
    // In paths and sentences, the most common use, the plain name is easier to read than an expression.
    let text = match find(MODULE).filter(|_| template) {
        Some(own) => text.replace("{{ module }}", own.text.trim_matches('\'')),
        None => text.to_owned(),
    };
    expr::with_named(&text, template, &find)
}
