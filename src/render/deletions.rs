//! What steps delete, in sentences for all formats.

use super::fold;
use super::words::count;
use crate::inventory::printable;
use crate::model::InstanceId;
use crate::plan::{Deletion, Plan};
use std::collections::BTreeMap;

/// Most sentences for a step, or for a plan.
const SHOWN: usize = 8;

/// Longest text of a rule, in characters.
const LONGEST: usize = 800;

/// What all steps of a plan delete.
pub(super) fn of_plan(plan: &Plan) -> Vec<String> {
    sentences(plan.steps.iter().flat_map(|step| &step.deletes))
}

/// `log@node[1-3] deletes messages older than 1d: up to 100 messages`. Instances that delete the same share a sentence.
pub(super) fn sentences<'a>(deletions: impl IntoIterator<Item = &'a Deletion>) -> Vec<String> {
    let mut alike: BTreeMap<(&str, Option<&str>), Vec<&InstanceId>> = BTreeMap::new();
    for deletion in deletions {
        alike.entry((&deletion.what, deletion.amount.as_deref())).or_default().extend(&deletion.instance);
    }
    let sentence = |((what, amount), instances): (&(&str, Option<&str>), &Vec<&InstanceId>)| {
        let subject = if instances.is_empty() { "this".to_owned() } else { fold::instances(instances.iter().copied()) };
        let amount = amount.map_or_default(|amount| format!(": {}", printable(amount, LONGEST)));
        format!("{subject} deletes {}{amount}", printable(what, LONGEST))
    };
    let more = alike.len().saturating_sub(SHOWN);
    let rest = (more > 0).then(|| format!("{}: --format json lists all", count(more, "more deletion")));
    alike.iter().take(SHOWN).map(sentence).chain(rest).collect()
}
