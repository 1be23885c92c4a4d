//! Checks the attributes that a text reads from the services of `uses`, and from their endpoints.

use super::endpoints::{ExportedEndpoint, ExportedService};
use super::names::{EXTERNAL, UNMET};
use crate::config::read::Cx;
use crate::config::read::report::suggest;
use crate::diag::{Code, Diag, Spanned};
use crate::expr;
use std::ops::Range;

/// Reports attributes that no service exports. `services` are the names that `uses` gives.
pub(super) fn check(text: &Spanned<String>, template: bool, services: &[String], cx: &Cx) {
    if !services.iter().any(|name| text.contains(name.as_str())) {
        return;
    }
    let word = |place: &Range<usize>| &text.value[place.clone()];
    let check = |place: Option<&Range<usize>>, what: &str, known: &[&str]| {
        let Some(place) = place.filter(|place| !known.contains(&word(place))) else { return };
        let diag =
            Diag::at(Code::BadTemplate, cx.place_in(text, place), format!("{what} exports no `{}`", word(place)));
        cx.report(suggest(diag, word(place), known, "unknown name"));
    };
    let paths = expr::attribute_paths(&text.value, template);
    let mut loop_variables = Vec::new();
    for path in paths.iter().filter(|path| services.iter().any(|name| name == word(&path[0]))) {
        check(path.get(1), "a service", &[ExportedService::NAMES, &[UNMET, EXTERNAL]].concat());
        if path.get(1).is_some_and(|list| ExportedService::LISTS_OF_ENDPOINTS.contains(&word(list))) {
            check(path.get(2), "an endpoint", ExportedEndpoint::NAMES);
            loop_variables.extend(loop_variable(&text.value, path));
        }
    }
    for path in paths.iter().filter(|path| loop_variables.contains(&word(&path[0]))) {
        check(path.get(1), "an endpoint", ExportedEndpoint::NAMES);
    }
}

/// `node` of `for node in search.endpoints`, unless a filter changes the list or the name has another meaning elsewhere.
fn loop_variable<'t>(text: &'t str, list: &[Range<usize>]) -> Option<&'t str> {
    let (before, after) = (&text[..list.first()?.start], &text[list.last()?.end..]);
    let (before, name) = before.strip_suffix(" in ")?.rsplit_once(' ')?;
    let is_set_once = text.matches(&format!("for {name} in ")).count() == 1 && !text.contains(&format!("set {name} "));
    (before.ends_with("for") && list.len() == 2 && !after.trim_start().starts_with('|') && is_set_once).then_some(name)
}
