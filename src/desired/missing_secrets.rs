//! Secrets that are used and have no value.

use super::draft::InstanceDraft;
use super::free;
use super::used_services::UsedNames;
use crate::diag::{Code, Diag, Diagnostics};
use crate::model::Secret;
use indexmap::IndexMap;

/// Reports secrets that an instance needs and that have no value.
pub(super) fn missing_secrets(
    draft: &InstanceDraft<'_>,
    names: &UsedNames,
    secrets: &IndexMap<String, Secret>,
    mistakes: &mut Diagnostics,
) {
    let params = free::with_secrets(&draft.common.params, draft.role, &draft.id.host);
    for (name, secret) in params
        .iter()
        .chain(&names.accounts)
        .flat_map(|(name, value)| value.secrets().into_iter().map(move |one| (name, one)))
    {
        if !secrets.contains_key(&secret.0) {
            let message = format!("the secret `{}` has no value", secret.0);
            let diag = Diag::at(Code::Unresolved, draft.role.span, message).label(format!("`{name}` uses it"));
            mistakes.push(diag.help("declare its source in `secrets`, and check that the source can be read"));
        }
    }
}
