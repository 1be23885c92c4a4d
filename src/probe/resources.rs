//! Compares the entries of a `resource` with the declared ones, and sends the requests that remove the differences.

use super::scope::ProbeScope;
use super::source::ProbeSource;
use crate::desired::entries_by_name;
use crate::expr::{COMPLETE, Context, ExprError};
use crate::host::WriteError;
use crate::inventory::printable;
use crate::model::{EntryState, Expr, Probe, Resource, ResourceEntries, ServiceSetting};
use serde_json::{Map, Value, json};

/// Longest message, in characters.
const LONGEST: usize = 700;

/// An entry that is not as declared.
struct EntryDifference {
    name: String,
    state: EntryState,
    /// The declared entry; of an undeclared one only its name.
    row: Value,
    /// The entry that exists, or `null`.
    present: Value,
}

/// The state of each entry that differs, by its name; `null` while the service has no such API.
pub(super) async fn read(
    setting: &ServiceSetting,
    entries: &ResourceEntries,
    scope: &ProbeScope<'_>,
) -> Result<Value, String> {
    let state = |one: EntryDifference| (one.name, Value::from(one.state.word()));
    let differences = differences(setting, entries, scope).await?;
    Ok(differences.map_or(Value::Null, |differences| differences.into_iter().map(state).collect()))
}

/// Removes the differences that exist now: the plan may have been made while the service was down, or long ago. Then
/// reads again, because a service may accept a request and store something else.
pub(super) async fn write(
    setting: &ServiceSetting,
    entries: &ResourceEntries,
    scope: &ProbeScope<'_>,
) -> Result<(), WriteError> {
    let (ResourceEntries::Declared(resource)
    | ResourceEntries::Undeclared(resource)
    | ResourceEntries::Retired(resource)) = entries;
    let no_api = || format!("the service has no API for its {} yet", resource.name);
    let found = differences(setting, entries, scope).await?.ok_or_else(no_api)?;
    let (foreign, own): (Vec<_>, Vec<_>) = found.iter().partition(|one| one.state == EntryState::Foreign);
    let exists = |one: &&EntryDifference| matches!(one.state, EntryState::Changed | EntryState::TakenOver);
    let (updated, others): (Vec<_>, Vec<_>) = own.into_iter().partition(|one| resource.update.is_some() && exists(one));
    send(&setting.write, &others, resource, scope).await?;
    if let Some(update) = &resource.update {
        send(&update.of_service(), &updated, resource, scope).await?;
    }
    none_of(&foreign, "not made by es_cluster")?;
    // The answers of a module's case don't change.
    if found.is_empty() || matches!(scope.source, ProbeSource::Case(_)) {
        return Ok(());
    }
    let left = differences(setting, entries, scope).await?.ok_or_else(no_api)?;
    none_of(&left.iter().collect::<Vec<_>>(), "still not as declared, although the service has accepted the request")
}

/// An error that names these entries, if there are any.
fn none_of(differences: &[&EntryDifference], says: &str) -> Result<(), WriteError> {
    let names: Vec<&str> = differences.iter().map(|one| one.name.as_str()).collect();
    if names.is_empty() { Ok(()) } else { Err(printable(&format!("{}: {says}", names.join(", ")), LONGEST).into()) }
}

async fn send(
    request: &Probe,
    differences: &[&EntryDifference],
    resource: &Resource,
    scope: &ProbeScope<'_>,
) -> Result<(), WriteError> {
    let at_once = if resource.together { differences.len().max(1) } else { 1 };
    for chunk in differences.chunks(at_once) {
        let mut scope = scope.clone();
        scope.names.insert(COMPLETE.to_owned(), true.into());
        scope.names.insert("rows".to_owned(), chunk.iter().map(|one| one.row.clone()).collect());
        let only = chunk.first().filter(|_| !resource.together);
        if let Some(only) = only {
            scope.names.extend([("row".to_owned(), only.row.clone()), ("present".to_owned(), only.present.clone())]);
        }
        let entry = only.map_or_else(String::new, |one| format!("{}: ", printable(&one.name, LONGEST)));
        if let Err(error) = scope.write(request).await {
            // The next try reads the entry again, and may be able to render that.
            let uses_present = request.kind.texts().iter().any(|text| text.uses("present"));
            let is_permanent = error.is_permanent && !uses_present;
            return Err(WriteError { why: format!("{entry}{error}"), is_permanent });
        }
    }
    Ok(())
}

/// `None` while the service has no such API.
async fn differences(
    setting: &ServiceSetting,
    entries: &ResourceEntries,
    scope: &ProbeScope<'_>,
) -> Result<Option<Vec<EntryDifference>>, String> {
    let result = scope.judge(&setting.read.probe).await;
    let context = result.context.filter(|_| result.verdict.holds()).ok_or_else(|| result.verdict.says.clone())?;
    // The answer is left out: it may have the credentials of others.
    let unreadable = |why: &str| printable(&format!("its entries can't be compared: {why}"), LONGEST);
    let present = match context.eval(&setting.read.value.0) {
        Ok(Value::Null) => return Ok(None),
        Ok(Value::Object(present)) => present,
        Ok(rows @ Value::Array(_)) => entries_by_name(rows, "`value` of `read`").map_err(|why| unreadable(&why))?,
        Ok(_) => return Err(unreadable("`value` of `read` must give a list of them, a map by name, or `none`")),
        Err(error) => return Err(unreadable(&format!("`value` of `read` fails: {error}"))),
    };
    let compared = match entries {
        ResourceEntries::Declared(resource) => ResourceState { resource, context, present }.declared(),
        ResourceEntries::Undeclared(resource) => ResourceState { resource, context, present }.undeclared(false),
        ResourceEntries::Retired(resource) => ResourceState { resource, context, present }.undeclared(true),
    };
    compared.map(Some).map_err(|why| unreadable(&why))
}

/// A resource, and the entries that its service has.
struct ResourceState<'a> {
    resource: &'a Resource,
    context: Context,
    present: Map<String, Value>,
}

impl ResourceState<'_> {
    fn declared(&self) -> Result<Vec<EntryDifference>, String> {
        let mut differences = Vec::new();
        for (name, row) in self.wanted()? {
            let present = self.present.get(&name);
            let state = present.map_or(Ok(Some(EntryState::New)), |present| self.state_of(&row, present));
            if let Some(state) = state.map_err(|error| format!("{name}: {error}"))? {
                differences.push(EntryDifference { name, state, row, present: present.cloned().unwrap_or_default() });
            }
        }
        Ok(differences)
    }

    /// The undeclared entries of ours: those whose deletion waits for the clients, or the others.
    fn undeclared(&self, after_clients: bool) -> Result<Vec<EntryDifference>, String> {
        let declared = self.wanted()?;
        let Some(ours) = &self.resource.ours else { return Ok(Vec::new()) };
        let mut differences = Vec::new();
        for (name, present) in self.present.iter().filter(|(name, _)| !declared.contains_key(*name)) {
            let row = json!({ "name": name });
            let context = self.context.with(&json!({ "row": row, "present": present }));
            let holds = |condition: &Expr| context.eval_bool(&condition.0).map_err(|error| format!("{name}: {error}"));
            if holds(&ours.condition)?
                && self.resource.after_clients.as_ref().map_or(Ok(false), holds)? == after_clients
            {
                let (name, present) = (name.clone(), present.clone());
                differences.push(EntryDifference { name, state: EntryState::Undeclared, row, present });
            }
        }
        Ok(differences)
    }

    /// The declared entries by their names.
    fn wanted(&self) -> Result<Map<String, Value>, String> {
        entries_by_name(
            self.context.eval(&self.resource.wanted.0).map_err(|error| format!("`wanted` fails: {error}"))?,
            "`wanted`",
        )
    }

    /// How an entry that exists differs from the declared one.
    fn state_of(&self, row: &Value, present: &Value) -> Result<Option<EntryState>, ExprError> {
        let context = self.context.with(&json!({ "row": row, "present": present }));
        let holds =
            |condition: Option<&Expr>, without: bool| condition.map_or(Ok(without), |one| context.eval_bool(&one.0));
        let ours = self.resource.ours.as_ref();
        Ok(if holds(ours.map(|ours| &ours.condition), true)? {
            (!holds(self.resource.same.as_ref(), true)?).then_some(EntryState::Changed)
        } else if holds(ours.and_then(|ours| ours.take_over.as_ref()), false)? {
            Some(EntryState::TakenOver)
        } else {
            (!holds(ours.and_then(|ours| ours.accept.as_ref()), false)?).then_some(EntryState::Foreign)
        })
    }
}
