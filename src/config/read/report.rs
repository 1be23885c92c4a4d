//! Reports that several decoders need: given twice, or unknown.

use crate::diag::{Code, Diag, Span, nearest};

/// Something that is given twice: the second place, with the first as a related note.
pub(crate) fn duplicate(what: &str, second: Span, first: Span, help: &str) -> Diag {
    Diag::at(Code::Duplicate, second, format!("{what} is given twice"))
        .label("again here")
        .help(help)
        .also(Diag::at(Code::Duplicate, first, format!("{what} was first given here")).label("first here"))
}

/// An unknown name, with the nearest known one or all of them.
pub(crate) fn unknown_name(message: String, span: Span, wanted: &str, known: &[&str]) -> Diag {
    let diag = Diag::at(Code::UnknownName, span, message);
    suggest(diag, wanted, known, "unknown name")
}

/// Adds the nearest of some names as label and help, or lists all of them.
pub(crate) fn suggest(diag: Diag, wanted: &str, known: &[&str], label: &str) -> Diag {
    let mut names: Vec<&str> = known.to_vec();
    names.sort_unstable();
    names.dedup();
    match nearest(wanted, names.iter().copied()) {
        Some(name) => diag.label(format!("did you mean `{name}`?")).help(format!("known here: {}", listed(&names))),
        None if names.is_empty() => diag.label(label),
        None => diag.label(label).help(format!("known here: {}", listed(&names))),
    }
}

/// Names for people, each quoted, shortened when there are many.
pub(crate) fn quoted(names: &[&str]) -> String {
    let quoted: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    listed(&quoted.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Names for people, shortened when there are many.
pub(crate) fn listed(names: &[&str]) -> String {
    const MOST: usize = 30;
    let shown: Vec<&str> = names.iter().take(MOST).copied().collect();
    let more = names.len().saturating_sub(MOST);
    if more == 0 { shown.join(", ") } else { format!("{}, and {more} more", shown.join(", ")) }
}

/// A module that does not exist.
pub(crate) fn no_module(name: &str, span: Span, modules: &[&str]) -> Diag {
    let diag = Diag::at(Code::Unresolved, span, format!("there is no module `{name}`"));
    suggest(diag, name, modules, "no file of this name in the modules' folder")
}

/// The operator's text in a message: at most 60 characters.
pub(crate) fn shown(text: &str) -> String {
    let mut shown: String = text.chars().take(60).collect();
    if text.chars().nth(60).is_some() {
        shown.push('…');
    }
    shown
}
