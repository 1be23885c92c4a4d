//! The fields that a query names. A store finds nothing in a field that it does not have, and reports no error.

use super::store::StoredField;
use crate::cli::error::CliError;
use crate::diag::nearest;
use crate::inventory::visible;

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
