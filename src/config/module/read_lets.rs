//! Reads the nodes `let NAME "expression"`, and replaces the names of expressions in other expressions.

use super::lets::{Let, TextNames};
use super::names::{self, snake};
use super::scope::Scope;
use crate::config::read::report::{duplicate, shown};
use crate::config::read::values::{ExpectedValue, FromKdl};
use crate::config::read::{Child, Cx, Kind, arg, child, parts, text};
use crate::diag::{Code, Diag, SourceId, Spanned};
use crate::expr;
use crate::primitives::Name;
use indexmap::IndexMap;
use std::cell::Cell;
use std::collections::BTreeSet;

/// An expression as written in the file.
pub(super) struct WrittenLet {
    name: Spanned<String>,
    parameters: Vec<String>,
    text: Spanned<String>,
    /// The names that it uses; `None` if it can't be compiled.
    used: Option<BTreeSet<String>>,
}

/// Expressions by their names in templates.
type WrittenLets = IndexMap<String, WrittenLet>;

/// The nodes `let`.
pub(super) fn named_expression() -> Child<WrittenLet, ()> {
    let content = parts! {
        /// Its name, or `"name(a, b)"` with parameters; `my-rows` is `my_rows` in expressions.
        head = arg("NAME", head().spanned()).called("a name").needed(),
        /// The expression. It may name others.
        text = arg("EXPR", text().is("an expression").spanned()).needed(),
        => {
            let Spanned { value: (name, parameters), span } = head;
            WrittenLet { name: Spanned::new(snake(name.as_str()), span), parameters, text, used: None }
        }
    };
    child("let", content)
}

impl Scope {
    /// Adds the module's named expressions. Texts that use them must be read later.
    pub(super) fn add_lets(&mut self, lets: Vec<WrittenLet>) {
        let mut written = WrittenLets::new();
        for one in lets {
            let name = &one.name;
            if let Some(first) = written.get(&name.value) {
                let what = format!("`let {}`", name.value);
                self.cx.report(duplicate(&what, name.span, first.name.span, "give one of them another name"));
            } else if self.is_taken(&name.value) || self.lets.has(&name.value) {
                let message = format!("`{}` is already a parameter or a variable", name.value);
                let diag = Diag::at(Code::BadName, name.span, message).label("this name is taken");
                self.cx.report(diag.help("choose another name; `esplan manual modules` lists the variables"));
            } else {
                written.insert(name.value.clone(), one);
            }
        }
        let all: Vec<String> = written.keys().cloned().collect();
        for one in written.values_mut() {
            let variables = names::ALL.iter().flat_map(|names| names.iter().copied());
            let known: Vec<&str> = variables.chain(all.iter().chain(&one.parameters).map(String::as_str)).collect();
            one.used = self.names_of(&one.text, &known).filter(|used| self.check_parameters(one, used, &all));
        }
        self.put_lets_into_each_other(written);
    }

    /// Whether each parameter of an expression is used, and hides no name that the whole module sees.
    fn check_parameters(&self, one: &WrittenLet, used: &BTreeSet<String>, lets: &[String]) -> bool {
        for parameter in &one.parameters {
            let (message, help) =
                if self.is_of_instance(parameter) || self.lets.has(parameter) || lets.contains(parameter) {
                    (
                        format!("`{parameter}` is already a parameter of the module, a variable or a `let`"),
                        "choose another name",
                    )
                } else if !used.contains(parameter) {
                    (format!("`{}` does not use its parameter `{parameter}`", one.name.value), "remove the parameter")
                } else {
                    continue;
                };
            self.cx.report(Diag::at(Code::BadName, one.name.span, message).label("declared here").help(help));
            return false;
        }
        true
    }

    /// Adds the expressions to the scope, beginning with those that use no others.
    fn put_lets_into_each_other(&mut self, mut waiting: WrittenLets) {
        while !waiting.is_empty() {
            let is_free = |one: &WrittenLet| !one.used.iter().flatten().any(|name| waiting.contains_key(name));
            let free = waiting.values().position(is_free);
            let Some((called, one)) = free.and_then(|index| waiting.shift_remove_index(index)) else {
                report_circle(&waiting, &self.cx);
                for (called, WrittenLet { name, parameters, .. }) in waiting {
                    let broken =
                        Let { name, parameters, expression: None, needs: BTreeSet::new(), used: Cell::new(true) };
                    self.lets.insert(called, broken);
                }
                return;
            };
            let (name, parameters) = (one.name.clone(), one.parameters.clone());
            let expression = self.complete_expression(one);
            let mut needs =
                expression.as_deref().and_then(|text| expr::expression_names(text).ok()).unwrap_or_default();
            needs.retain(|name| !parameters.contains(name));
            self.lets.insert(called, Let { name, parameters, expression, needs, used: Cell::new(false) });
        }
    }

    /// An expression on one line, with the names of other expressions replaced.
    fn complete_expression(&self, one: WrittenLet) -> Option<String> {
        let used = one.used?;
        // The places of its use are not known yet, so every variable counts as known.
        let needs = used.iter().filter_map(|name| self.lets.get(name)).flat_map(|other| &other.needs);
        if let Some(hidden) = needs.clone().find(|need| one.parameters.contains(need)) {
            let message =
                format!("`{}` uses a `let` that needs `{hidden}`, which is also its parameter", one.name.value);
            let diag = Diag::at(Code::BadName, one.name.span, message).label("declared here");
            self.cx.report(diag.help("give the parameter another name"));
            return None;
        }
        let is_variable = |name: &&String| !self.lets.has(name);
        let known: Vec<&str> = used.iter().chain(needs).filter(is_variable).map(String::as_str).collect();
        let names = TextNames { used: &used, known: &known, loose: self.loose };
        let complete = self.lets.put_into(one.text, names, false, &self.cx);
        Some(expr::on_one_line(&complete.value))
    }

    /// Reports named expressions of the module's own file that are not used.
    pub(super) fn check_lets(&self, file: SourceId) {
        for one in self.lets.all().filter(|one| !one.used.get() && one.name.span.source == file) {
            let message = format!("the expression `{}` is never used", one.name.value);
            let diag = Diag::at(Code::UnknownName, one.name.span, message).label("not used");
            self.cx.report(diag.help(format!("remove it, or use it in an expression as `{}`", one.name.value)));
        }
    }
}

/// The name of an expression and its parameters: `lags` or `lags(partition)`.
fn head() -> Kind<(Name, Vec<String>), ()> {
    text().is(Name::WHAT).and_then(|head, cx, ()| {
        let Some((name, rest)) = head.split_once('(') else {
            let message = || format!("a name can't be \"{}\"", shown(&head));
            let refuse = || cx.fail(ExpectedValue::name(Name::WHAT, &head).report(head.span, message()));
            return Some((Name::new(&head).ok().or_else(refuse)?, Vec::new()));
        };
        let is_word = |word: &String| {
            word.starts_with(|c: char| c.is_ascii_lowercase())
                && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        };
        let are_valid = |parameters: &Vec<String>| {
            parameters.iter().all(is_word) && parameters.iter().collect::<BTreeSet<_>>().len() == parameters.len()
        };
        let parameters = rest.strip_suffix(')').map(|list| list.split(',').map(str::trim).map(snake).collect());
        Name::new(name).ok().zip(parameters.filter(are_valid)).or_else(|| {
            let diag = Diag::at(Code::BadName, head.span, "this is not a name with parameters");
            cx.fail(diag.label("expected different words in the brackets").help("write let \"name(a, b)\" \"…\""))
        })
    })
}

/// Reports one circle among expressions that need each other.
fn report_circle(waiting: &WrittenLets, cx: &Cx) {
    let next = |one: &WrittenLet| one.used.iter().flatten().find_map(|name| waiting.get(name));
    let mut way: Vec<&Spanned<String>> = Vec::new();
    let mut at = waiting.values().next();
    while let Some(one) = at.filter(|one| !way.contains(&&one.name)) {
        way.push(&one.name);
        at = next(one);
    }
    let Some(first) = at.map(|one| &one.name) else { return };
    let circle = way.iter().skip_while(|name| **name != first).chain([&first]);
    let circle: Vec<&str> = circle.map(|name| name.as_str()).collect();
    let diag = Diag::at(Code::Cycle, first.span, format!("expressions need each other: {}", circle.join(" → ")));
    cx.report(diag.label("needs itself").help("write one of them without the others"));
}
