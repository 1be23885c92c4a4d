//! The fields that a query names. A store finds nothing in a field that it does not have, and reports no error.

use super::store::StoredField;
use crate::cli::error::CliError;
use crate::diag::nearest;
use crate::inventory::visible;
use std::collections::BTreeSet;

/// The fields in a query of Lucene's syntax.
pub(super) fn named_in(query: &str) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let (mut word, mut has_word_ended, mut is_name) = (String::new(), false, false);
    let mut rest = query.chars().chain([' ']);
    while let Some(character) = rest.next() {
        let ends_word = character.is_whitespace() || "()!^~\"/[{".contains(character);
        if ends_word && is_name && !word.is_empty() {
            names.insert(std::mem::take(&mut word));
            is_name = false;
        }
        if has_word_ended && !ends_word && character != ':' {
            word.clear();
        }
        has_word_ended = ends_word;
        match character {
            '\\' => word.extend(rest.next()),
            '"' | '/' => skip_to(&[character], &mut rest),
            '[' | '{' => skip_to(&[']', '}'], &mut rest),
            ':' => {
                is_name = word == "_exists_";
                names.extend(Some(std::mem::take(&mut word)).filter(|name| !is_name && !name.is_empty()));
            }
            '+' | '-' if word.is_empty() => {}
            _ if ends_word => {}
            _ => word.push(character),
        }
        is_name &= character != '"';
    }
    names
}

fn skip_to(ends: &[char], rest: &mut impl Iterator<Item = char>) {
    while let Some(character) = rest.next().filter(|character| !ends.contains(character)) {
        if character == '\\' {
            rest.next();
        }
    }
}

/// The field that a query means by a name. Of a name with `*`, the one that most indices have.
pub(super) fn queried<'a>(name: &str, fields: &'a [StoredField]) -> Result<&'a StoredField, CliError> {
    let pattern = glob::Pattern::new(name).ok().filter(|_| name.contains('*'));
    let fits = |field: &&StoredField| field.name == name || pattern.iter().any(|one| one.matches(&field.name));
    fields.iter().filter(fits).min_by_key(|field| field.lacking.len()).ok_or_else(|| {
        let similar = || nearest(name, fields.iter().map(|field| field.name.as_str()));
        let others =
            format!("fields:\"{name}=VALUE\" finds a field without a type; a text with a colon needs double quotes");
        let help = match ending_with(name, fields).map(|field| field.name.as_str()).or_else(similar) {
            Some(meant) => format!("did you mean `{meant}`? Otherwise {others}"),
            None => others,
        };
        CliError::with_help(visible(&format!("no index has the field `{name}`")), visible(&help))
    })
}

/// The field of `--count-by`, which may lack its first part.
pub(super) fn counted<'a>(name: &str, fields: &'a [StoredField]) -> Result<&'a StoredField, CliError> {
    let message = match fields.iter().find(|field| field.name == name).or_else(|| ending_with(name, fields)) {
        Some(field) if field.is_countable => return Ok(field),
        Some(_) => format!("lines can't be counted by `{name}`"),
        None => format!("no index has the field `{name}`"),
    };
    let countable = fields.iter().filter(|field| field.is_countable && !field.name.starts_with('_'));
    let mut names: Vec<&str> = countable.map(|field| field.name.as_str()).collect();
    names.sort_unstable();
    let help = format!("count by one of {}; `esplan manual indexing` shows how a field gets a type", names.join(", "));
    Err(CliError::with_help(visible(&message), visible(&help)))
}

fn ending_with<'a>(name: &str, fields: &'a [StoredField]) -> Option<&'a StoredField> {
    fields.iter().find(|field| field.name.split_once('.').is_some_and(|(_, rest)| rest == name))
}
