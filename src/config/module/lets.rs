//! `let NAME "expression"`: a value that is computed where it is needed. `let "NAME(a, b)" "expression"` is a function.
//!
//! A name means the `let` that its file sees, see `visibility.rs`. When the module is read, each use is compiled into the text
//! around it. So no other stage knows of `let`, and `a and NAME` does not evaluate the named expression if `a` is false.
//! The variables of a template file don't change what the `let`s in that file mean: see [`written_into_template`].

use super::visibility::{LetId, Visibility};
use crate::config::read::Cx;
use crate::diag::{Code, Diag, SourceId, Spanned};
use crate::expr::{self, NamedExpression};
use crate::primitives::ModuleName;
use indexmap::IndexMap;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

/// The name that stands for the module's own name.
const MODULE: &str = "module";

/// The named expressions of a module.
#[derive(Debug, Default)]
pub(super) struct Lets {
    pub(super) visibility: Visibility,
    compiled: IndexMap<LetId, Let>,
    /// The module's name, which every file sees.
    module: Option<Let>,
}

/// One named expression.
#[derive(Debug, Clone)]
pub(super) struct Let {
    pub(super) name: Spanned<String>,
    pub(super) parameters: Vec<String>,
    /// The expression, with the names of other expressions replaced; `None` after a mistake in it.
    pub(super) expression: Option<String>,
    /// The names that it needs in its context.
    pub(super) needs: BTreeSet<String>,
    /// Those of them that it and the `let`s in it name only in sliced values; see [`expr::is_only_sliced`].
    pub(super) sliced_needs: BTreeSet<String>,
    pub(super) used: Cell<bool>,
}

impl Let {
    /// The needs that must be known where it is used, and that no variable there can hide.
    pub(super) fn unsliced_needs(&self) -> impl Iterator<Item = &str> {
        self.needs.difference(&self.sliced_needs).map(String::as_str)
    }

    /// The same with other names for some of the variables that it needs.
    fn with_renamed(&self, new_names: &BTreeMap<&str, String>) -> Result<Self, String> {
        let new_name = |name: &str| new_names.get(name).map(String::as_str);
        let expression = self.expression.as_ref().map(|text| expr::with_renamed(text, new_name)).transpose()?;
        let needs = self.needs.iter().map(|need| new_names.get(need.as_str()).unwrap_or(need).clone()).collect();
        Ok(Self { expression, needs, ..self.clone() })
    }
}

/// The names in a text, and those that its context has.
#[derive(Debug, Clone, Copy)]
pub(super) struct TextNames<'a> {
    /// The file whose `let`s it sees.
    pub(super) file: SourceId,
    /// Names that the text uses and does not set itself.
    pub(super) used: &'a BTreeSet<String>,
    /// Names in its context.
    pub(super) known: &'a [&'a str],
    /// Those of them that a `let` does not hide.
    pub(super) fixed: &'a [&'a str],
    /// A mistake elsewhere may hide names, so unknown names are not reported.
    pub(super) loose: bool,
}

impl Lets {
    /// Begins with `module`, the module's own name, unless `taken` has a parameter or a required module called
    /// `module`.
    pub(super) fn of(module: &Spanned<ModuleName>, taken: &BTreeSet<String>) -> Self {
        let name = Spanned::new(MODULE.to_owned(), module.span);
        let expression = Some(format!("'{}'", module.value));
        let own = Let {
            name,
            parameters: Vec::new(),
            expression,
            needs: BTreeSet::new(),
            sliced_needs: BTreeSet::new(),
            used: Cell::new(true),
        };
        Self { module: (!taken.contains(MODULE)).then_some(own), ..Self::default() }
    }

    /// Whether this name stands for the module's own.
    pub(super) fn is_module(&self, name: &str) -> bool {
        name == MODULE && self.module.is_some()
    }

    /// Whether a file sees an expression of this name.
    pub(super) fn has(&self, file: SourceId, name: &str) -> bool {
        self.is_module(name) || self.visibility.has(file, name)
    }

    /// The names that a file sees.
    pub(super) fn names(&self, file: SourceId) -> impl Iterator<Item = &str> {
        self.module.iter().map(|own| own.name.as_str()).chain(self.visibility.names(file))
    }

    /// All that the files define.
    pub(super) fn all(&self) -> impl Iterator<Item = &Let> {
        self.compiled.values()
    }

    pub(super) fn insert(&mut self, id: LetId, expression: Let) {
        self.compiled.insert(id, expression);
    }

    /// The expression that a name stands for in a file.
    pub(super) fn get(&self, file: SourceId, name: &str) -> Option<&Let> {
        if self.is_module(name) {
            self.module.as_ref()
        } else {
            self.compiled.get(&self.visibility.resolve(file, name)?)
        }
    }

    /// Whether a file has this name, and a mistake has left it without an expression.
    pub(super) fn is_broken(&self, file: SourceId, name: &str) -> bool {
        self.has(file, name) && self.get(file, name).is_none_or(|one| one.expression.is_none())
    }

    /// Replaces the names of expressions in a text.
    pub(super) fn put_into(
        &self,
        text: Spanned<String>,
        names: TextNames<'_>,
        template: bool,
        cx: &Cx,
    ) -> Spanned<String> {
        let TextNames { file, used, known, fixed, loose } = names;
        let candidates = used.iter().filter(|name| !fixed.contains(&name.as_str()));
        let named: Vec<&Let> = candidates.filter_map(|name| self.get(file, name)).collect();
        for one in &named {
            one.used.set(true);
            self.visibility.note_use(file, &one.name);
        }
        if named.is_empty() || named.iter().any(|one| one.expression.is_none()) {
            return text;
        }
        let is_variable = |name: &&str| named.iter().all(|one| one.name.value != *name);
        let mut want: BTreeSet<&str> = used.iter().map(String::as_str).filter(is_variable).collect();
        for one in &named {
            want.extend(one.needs.iter().map(String::as_str));
            if let Some(need) = one.unsliced_needs().find(|need| !known.contains(need) && !loose) {
                let message = format!("`{}` needs `{need}`, which is not known here", one.name.value);
                let diag = Diag::at(Code::BadTemplate, cx.word_in(&text, &one.name.value), message);
                let place = Diag::at(Code::BadTemplate, one.name.span, "the expression").label("declared here");
                cx.report(
                    diag.label("not known here").help("write an expression here that does not need it").also(place),
                );
                return text;
            }
        }
        let own_variables = if template { expr::own_variables(&text.value) } else { BTreeSet::new() };
        if let Some(hidden) =
            named.iter().find(|one| !one.parameters.is_empty() && own_variables.contains(one.name.as_str()))
        {
            let message = format!("the template calls the function `{}`, and has a variable of that name", hidden.name);
            let place = Diag::at(Code::BadTemplate, hidden.name.span, "the function").label("declared here");
            let diag = Diag::at(Code::BadTemplate, cx.word_in(&text, &hidden.name), message).label("one of the two");
            cx.report(diag.help("rename the variable").also(place));
            return text;
        }
        let made = if template {
            written_into_template(&text, &own_variables, &named)
        } else {
            written_out(&text.value, &named, false)
        };
        let made = match made {
            Ok(made) => made,
            Err(why) => {
                let diag = Diag::at(Code::BadTemplate, text.span, why).label("a `let` can't be used like this");
                cx.report(diag.help("give it one argument for each parameter, in their order and without names; `where` and `each` take its name alone"));
                return text;
            }
        };
        let names = if template { expr::template_names(&made) } else { expr::expression_names(&made) };
        let is_compared = |name: &&str| !(own_variables.contains(*name) && expr::is_only_sliced(name, &made, template));
        let wrong = match names {
            Ok(found)
                if found
                    .iter()
                    .map(String::as_str)
                    .filter(is_compared)
                    .eq(want.iter().copied().filter(is_compared)) =>
            {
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

/// A template's own variable may have the name of a `let`, or of a variable that a `let` needs. The template then begins with
/// a `set` for that name: the `let` becomes a variable that can be hidden, and a needed variable gets a second name that can't.
fn written_into_template(template: &Spanned<String>, own: &BTreeSet<String>, named: &[&Let]) -> Result<String, String> {
    // An included file must not overwrite the second names of the including one.
    let file = template.span.source.0;
    let (mut first_statements, mut in_place) = (BTreeSet::new(), Vec::new());
    for one in named {
        if let Some(expression) = one.expression.as_ref().filter(|_| own.contains(one.name.as_str())) {
            first_statements.insert(format!("{{% set {} = {expression} %}}", one.name.value));
            continue;
        }
        let hidden = one.unsliced_needs().filter(|&need| own.contains(need));
        let second_names: BTreeMap<&str, String> = hidden.map(|need| (need, format!("outer_{file}_{need}"))).collect();
        first_statements.extend(second_names.iter().map(|(name, second)| format!("{{% set {second} = {name} %}}")));
        in_place.push(one.with_renamed(&second_names)?);
    }
    let body = written_out(template, &in_place.iter().collect::<Vec<_>>(), true)?;
    Ok(first_statements.into_iter().chain([body]).collect())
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
