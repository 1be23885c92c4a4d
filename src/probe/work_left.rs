//! Reads the `progress` of a module.

use super::scope::ProbeScope;
use super::services::Prober;
use crate::host::{AwaitedWork, WorkLeft};
use crate::inventory::printable;
use crate::model::ProgressProbe;
use serde_json::Value;

/// Longest name of a piece of work, and longest excerpt of a wrong value, in characters.
const NAME: usize = 300;

impl Prober {
    /// Sends all probes that the module has for a wait. One that fails does not hide the others.
    pub(super) async fn read_progress(&self, awaited: &AwaitedWork) -> WorkLeft {
        let found = match awaited {
            AwaitedWork::Start(id) | AwaitedWork::Drain(id) => {
                self.scope_of(id).map(|(one, scope)| (&one.module, scope))
            }
            AwaitedWork::Recovery(name) | AwaitedWork::Convergence(name) => {
                self.service(name).map(|service| (&service.module, self.scope(self.members(service, false), None)))
            }
        };
        let mut left = WorkLeft::default();
        let Ok((module, scope)) = found else { return left };
        for progress in module.progress.iter().filter(|progress| progress.waits.contains(&awaited.kind())) {
            let is_about_subject = scope.subject.is_none_or(|subject| subject.is_probed_by(&progress.probe));
            if is_about_subject
                && scope.has_member_for(&progress.probe)
                && let Err(why) = add(&mut left, progress, &scope).await
            {
                left.failure.get_or_insert(why);
            }
        }
        left
    }
}

async fn add(left: &mut WorkLeft, progress: &ProgressProbe, scope: &ProbeScope<'_>) -> Result<(), String> {
    let result = scope.judge(&progress.probe).await;
    let context = result.context.filter(|_| result.verdict.holds()).ok_or(result.verdict.says)?;
    for measure in &progress.measures {
        let wrong = |why: String| format!("`left` with the unit {}: {}", measure.unit, printable(&why, NAME));
        let value = context.eval(&measure.value.0).map_err(|error| wrong(error.to_string()))?;
        let pieces = pieces(&value).ok_or_else(|| wrong(format!("expected a number or pairs, and got {value}")))?;
        left.add(measure.unit.as_str(), pieces);
    }
    Ok(())
}

/// A number, or pairs of a name and a number. A difference below 0 is no work.
fn pieces(value: &Value) -> Option<Vec<(String, u64)>> {
    let amount = |value: &Value| value.as_u64().or_else(|| value.as_i64().map(|_| 0));
    let piece = |pair: &Value| match pair.as_array()?.as_slice() {
        [Value::String(name), left] => Some((printable(name, NAME), amount(left)?)),
        _ => None,
    };
    match value {
        Value::Array(pairs) => pairs.iter().map(piece).collect(),
        number => Some(vec![(String::new(), amount(number)?)]),
    }
}

#[cfg(test)]
mod tests {
    use super::pieces;
    use serde_json::json;

    #[test]
    fn work_is_a_number_or_pairs_and_nothing_else() {
        assert_eq!(pieces(&json!(7)), Some(vec![(String::new(), 7)]));
        assert_eq!(pieces(&json!([["a", 2], ["b", -1]])), Some(vec![("a".to_owned(), 2), ("b".to_owned(), 0)]));
        for wrong in [json!("7"), json!(1.5), json!(null), json!([7]), json!([["a"]]), json!([[1, 2]])] {
            assert_eq!(pieces(&wrong), None, "{wrong}");
        }
    }
}
