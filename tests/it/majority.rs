//! The number of masters that Elasticsearch 6 needs never lets two parts of a cluster each elect one.

use crate::bad::Texts;
use crate::scenarios::{converged, platform_of};
use es_cluster::desired::Platform;
use es_cluster::inventory::{Observation, ProcessObservation, Verdict};
use es_cluster::model::Name;
use es_cluster::plan::{Plan, PlanInput, PlanOptions, Refusal, Step, StepKind, plan};
use serde_json::json;
use std::sync::LazyLock;

const SETTING: &str = "minimum-master-nodes";
const NO_CHANGE: [u64; 0] = [];

#[derive(Debug, Clone, Copy, PartialEq)]
enum Master {
    Serves,
    /// It runs, and does not serve.
    CutOff,
    Stopped,
}
use Master::{CutOff, Serves, Stopped};

/// With one to five masters.
static PLATFORMS: LazyLock<[Platform; 5]> = LazyLock::new(|| [1, 2, 3, 4, 5].map(platform));

fn platform(masters: usize) -> Platform {
    let texts = Texts::shipped_modules();
    let cluster = format!(
        r#"cluster "logs" {{ supervisor "supervisord"; }}
        versions {{ supervisord "4.3.0"; jdk "11.0.13"; elasticsearch "6.7.0"; }}
        hosts {{ "node[1-5]" address="10.0.0.[1-5]"; }}
        roles {{ elasticsearch on="node[1-{masters}]"; }}"#
    );
    platform_of(&texts, &cluster)
}

fn planned(observed: u64, declared: &[Master], removed: &[Master]) -> Plan {
    let (before, mut after) = (&PLATFORMS[declared.len() + removed.len() - 1], PLATFORMS[declared.len() - 1].clone());
    let mut inventory = converged(before);
    let service = inventory.services.values_mut().next().expect("a service");
    service.settings.insert(Name::new(SETTING).expect("a name"), Ok(json!(observed)));
    for ((id, instance), &state) in before.declared.iter().zip(declared.iter().chain(removed)) {
        if state != Serves {
            service.ready.insert(id.clone(), Verdict::no("it answers 503"));
        }
        if state == Stopped {
            let Some(Observation::Seen(host)) = inventory.hosts.get_mut(&id.host) else { panic!("{id} has no host") };
            host.instances.get_mut(id.role.as_str()).expect("an instance").process = ProcessObservation::Absent;
        }
        if !after.declared.contains_key(id) {
            after.removed.insert(id.clone(), instance.clone());
        }
    }
    plan(&PlanInput { platform: &after, inventory: &inventory, options: &PlanOptions::default() }).0
}

fn value_set_by(step: &Step) -> Option<u64> {
    match &step.kind {
        StepKind::Repair { setting, value, .. } if setting.as_str() == SETTING => value.as_u64(),
        _ => None,
    }
}

/// The values that a plan sets, in order.
fn planned_values(observed: u64, declared: &[Master], removed: &[Master]) -> Vec<u64> {
    planned(observed, declared, removed).steps.iter().filter_map(value_set_by).collect()
}

/// Every way in which so many masters can run, apart from their order.
fn all_states(masters: usize) -> impl Iterator<Item = Vec<Master>> {
    (0..=masters).flat_map(move |serving| {
        (0..=masters - serving).map(move |cut_off| {
            [vec![Serves; serving], vec![CutOff; cut_off], vec![Stopped; masters - serving - cut_off]].concat()
        })
    })
}

/// Follows the plan for a cluster that begins with the right number. Returns `false` for a plan that is refused
/// because the masters that stay would have no majority.
fn follow_plan(declared: &[Master], removed: &[Master]) -> bool {
    let majority_of = |masters: usize| masters as u64 / 2 + 1;
    let mut number = majority_of(declared.len() + removed.len());
    let plan = planned(number, declared, removed);
    if plan.refusals.iter().any(|refusal| refusal.name.as_str() == Refusal::QUORUM_OUTAGE) {
        return false;
    }
    // The plan brings up all declared masters.
    let running_after = |steps: &[Step]| -> Vec<Master> {
        let has_left = |host: usize| steps.iter().any(|step| step.id.0 == format!("leave elasticsearch@node{host}"));
        let remaining =
            (declared.len() + 1..).zip(removed).filter(|(host, state)| **state != Stopped && !has_left(*host));
        remaining.map(|(_, state)| *state).chain(vec![Serves; declared.len()]).collect()
    };
    for (index, step) in plan.steps.iter().enumerate() {
        let Some(value) = value_set_by(step) else { continue };
        // The number falls one step early if the masters that serve after that step could not set it.
        let after_next = running_after(plan.steps.get(..index + 2).unwrap_or(&plan.steps));
        let is_last_chance = (after_next.iter().filter(|state| **state == Serves).count() as u64) < number;
        let voters = if is_last_chance { after_next } else { running_after(&plan.steps[..index]) };
        assert!(value >= majority_of(voters.len()), "{declared:?}, {removed:?}: {} sets {value}", step.id.0);
        number = value;
    }
    assert_eq!(number, majority_of(declared.len()), "{declared:?}, {removed:?}: the number at the end");
    true
}

#[test]
fn no_repair_or_removal_among_five_masters_sets_a_number_of_half_or_less() {
    let mut followed = 0;
    for declared in (1..=5).flat_map(all_states) {
        for removed in (0..=5 - declared.len()).flat_map(all_states) {
            followed += usize::from(follow_plan(&declared, &removed));
        }
    }
    assert!(followed >= 200, "only {followed} plans were followed");
}

#[test]
fn no_master_starts_with_the_new_list_while_only_removed_ones_serve() {
    let is_refused = |declared: &[Master], removed: &[Master]| {
        planned(3, declared, removed).refusals.iter().any(|refusal| refusal.name.as_str() == Refusal::MEMBERSHIP)
    };
    assert!(is_refused(&[Stopped; 2], &[Serves; 3]));
    assert!(!is_refused(&[Serves, Stopped, Stopped], &[Serves; 2]), "they find the master through the first one");
    assert!(!is_refused(&[Stopped; 3], &[Stopped; 2]));
    assert!(is_refused(&[Serves], &[Serves; 2]), "it restarts with itself as its only seed");
    assert!(!is_refused(&[Serves], &[Serves]));
}

#[test]
fn masters_that_do_not_serve_do_not_lower_the_number() {
    assert_eq!(planned_values(2, &[Serves, CutOff, CutOff], &[]), NO_CHANGE);
    assert_eq!(planned_values(3, &[Serves, Serves, CutOff, CutOff, Stopped], &[]), NO_CHANGE);
}

#[test]
fn a_number_that_is_too_high_falls_to_the_majority() {
    assert_eq!(planned_values(3, &[Serves, CutOff, CutOff], &[]), [2]);
}

#[test]
fn a_number_that_is_too_low_rises_as_masters_serve() {
    assert_eq!(planned_values(1, &[Serves, Serves, CutOff, CutOff, CutOff], &[]), [2, 3]);
}

#[test]
fn the_removal_of_stopped_masters_leaves_the_majority_of_the_others() {
    assert_eq!(planned_values(3, &[Serves; 3], &[Stopped; 2]), [2]);
}

#[test]
fn removed_masters_count_until_they_have_stopped() {
    for removed in [[Serves; 2], [CutOff; 2]] {
        assert_eq!(planned_values(3, &[Serves; 3], &removed), [3, 2]);
    }
}
