//! Reads the nodes `let NAME "expression"`, and replaces the names of expressions in other expressions.

use super::filters::FUNCTIONS;
use super::lets::{Let, TextNames, placeless};
use super::names::{self, snake};
use super::scope::Scope;
use super::visibility::{LetId, Visibility};
use crate::config::read::report::shown;
use crate::config::read::values::{ExpectedValue, FromKdl};
use crate::config::read::{Child, Cx, Kind, arg, child, parts, text};
use crate::diag::{Code, Diag, Spanned};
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
    /// The expressions among them.
    others: Vec<LetId>,
}

type WrittenLets = IndexMap<LetId, WrittenLet>;

/// The nodes `let`.
pub(super) fn named_expression() -> Child<WrittenLet, ()> {
    let content = parts! {
        /// Its name, or `"name(a, b)"` with parameters; `my-rows` is `my_rows` in expressions.
        head = arg("NAME", head().spanned()).called("a name").needed(),
        /// The expression. It may name others.
        text = arg("EXPR", text().is("an expression").spanned()).needed(),
        => {
            let Spanned { value: (name, parameters), span } = head;
            WrittenLet { name: Spanned::new(snake(name.as_str()), span), parameters, text, used: None, others: Vec::new() }
        }
    };
    child("let", content)
}

impl Scope {
    /// Adds the module's named expressions. Texts that use them must be read later.
    pub(super) fn add_lets(&mut self, lets: Vec<WrittenLet>, visibility: Visibility) {
        self.lets.visibility = visibility;
        let mut written = WrittenLets::new();
        for one in lets {
            let name = &one.name;
            if self.is_taken(&name.value) || self.lets.is_module(&name.value) {
                let message = format!("`{}` is already a parameter or a variable", name.value);
                let diag = Diag::at(Code::BadName, name.span, message).label("this name is taken");
                self.cx
                    .report(diag.help("choose another name; `esplan manual module-expressions` lists the variables"));
            } else if let Some(id) = self.lets.visibility.define(name, &self.cx) {
                written.insert(id, one);
            }
        }
        self.lets.visibility.check_names(&self.cx);
        let variables: Vec<&str> = names::ALL.iter().flat_map(|names| names.iter().copied()).collect();
        for (id, one) in &mut written {
            let known: Vec<&str> = variables.iter().copied().chain(one.parameters.iter().map(String::as_str)).collect();
            let earlier_mistakes = self.cx.count();
            let used = self.names_of(&one.text, &known).filter(|used| self.check_parameters(one, used));
            one.used = used.filter(|_| self.cx.count() == earlier_mistakes);
            let others = one.used.iter().flatten().filter_map(|name| self.lets.visibility.resolve(id.file, name));
            one.others = others.collect();
        }
        self.put_lets_into_each_other(written);
    }

    /// Whether each parameter of an expression is used, and hides no name that its file sees.
    fn check_parameters(&self, one: &WrittenLet, used: &BTreeSet<String>) -> bool {
        for parameter in &one.parameters {
            let (message, help) = if self.is_of_instance(parameter) || self.lets.has(one.name.span.source, parameter) {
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
            let is_free = |one: &WrittenLet| !one.others.iter().any(|other| waiting.contains_key(other));
            let free: Vec<LetId> = waiting.iter().filter(|(_, one)| is_free(one)).map(|(id, _)| id.clone()).collect();
            if free.is_empty() {
                report_circle(&waiting, &self.cx);
                waiting.values_mut().for_each(|one| (one.used, one.others) = (None, Vec::new()));
            }
            for (id, one) in free.iter().filter_map(|id| waiting.shift_remove_entry(id)) {
                let compiled = self.compiled(one);
                self.lets.insert(id, compiled);
            }
        }
    }

    /// An expression on one line, with the names of other expressions replaced.
    fn compiled(&self, mut one: WrittenLet) -> Let {
        let file = one.name.span.source;
        let others = one.used.iter().flatten().filter_map(|name| self.lets.get(file, name));
        let needs_of_others: BTreeSet<&str> = others.flat_map(Let::unsliced_needs).collect();
        one.rename_parameters(&needs_of_others);
        let WrittenLet { name, parameters, text, used, .. } = one;
        let is_unsliced = |name: &&String| !expr::is_only_sliced(name, &text, false);
        let mut unsliced_needs: BTreeSet<String> = used.iter().flatten().filter(is_unsliced).cloned().collect();
        unsliced_needs.extend(needs_of_others.iter().map(|&need| need.to_owned()));
        // The mistake in another `let` is reported there.
        let is_sound = |used: &BTreeSet<String>| used.iter().all(|name| !self.lets.is_broken(file, name));
        let expression = used.filter(is_sound).map(|used| {
            // The places of its use are not known yet, so every variable counts as known.
            let known: Vec<&str> = needs_of_others.iter().copied().collect();
            let names = TextNames { file, used: &used, known: &known, fixed: &[], loose: self.loose };
            expr::on_one_line(&self.lets.put_into(text, names, false, &self.cx).value)
        });
        let mut needs = expression.as_deref().and_then(|text| expr::expression_names(text).ok()).unwrap_or_default();
        needs.retain(|name| !parameters.contains(name));
        let sliced_needs = &needs - &unsliced_needs;
        Let { name, parameters, expression, needs, sliced_needs, used: Cell::new(false) }
    }

    /// Reports named expressions that are not used.
    pub(super) fn check_lets(&self) {
        let visibility = &self.lets.visibility;
        for one in self.lets.all().filter(|one| !one.used.get() && !visibility.may_be_unused(&one.name)) {
            let message = format!("the expression `{}` is never used", one.name.value);
            let diag = Diag::at(Code::UnknownName, one.name.span, message).label("not used");
            self.cx.report(if FUNCTIONS.contains(&one.name.as_str()) {
                diag.help("a built-in function has this name; choose another one")
            } else {
                diag.help(format!("remove it, or use it in an expression as `{}`", one.name.value))
            });
        }
        visibility.check_use(&self.cx);
    }
}

impl WrittenLet {
    /// Renames the parameters that would hide one of these variables from the expressions that it uses.
    fn rename_parameters(&mut self, variables: &BTreeSet<&str>) {
        let Some(used) = &mut self.used else { return };
        for parameter in self.parameters.iter_mut().filter(|parameter| variables.contains(parameter.as_str())) {
            // No parameter or `let` begins like this.
            let renamed = format!("_{parameter}");
            let new_name = |name: &str| (name == parameter).then_some(renamed.as_str());
            let Ok(text) = expr::with_renamed(&self.text, new_name) else { continue };
            self.text = placeless(text, &self.text, false);
            used.remove(parameter.as_str());
            used.insert(renamed.clone());
            *parameter = renamed;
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
    let next = |one: &WrittenLet| one.others.iter().find_map(|other| waiting.get(other));
    let mut way: Vec<&Spanned<String>> = Vec::new();
    let mut at = waiting.values().next();
    while let Some(one) = at.filter(|one| way.iter().all(|name| name.span != one.name.span)) {
        way.push(&one.name);
        at = next(one);
    }
    let Some(first) = at.map(|one| &one.name) else { return };
    let circle = way.iter().skip_while(|name| name.span != first.span).chain([&first]);
    let circle: Vec<&str> = circle.map(|name| name.as_str()).collect();
    let diag = Diag::at(Code::Cycle, first.span, format!("expressions need each other: {}", circle.join(" → ")));
    cx.report(diag.label("needs itself").help("write one of them without the others"));
}
