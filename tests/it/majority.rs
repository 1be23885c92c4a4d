//! The number of masters that Elasticsearch 6 needs never lets two parts of a cluster each elect one.

use crate::bad::Texts;
use crate::scenarios::{converged, platform_of};
use es_cluster::desired::Platform;
use es_cluster::inventory::{Observation, ProcessObservation, Verdict};
use es_cluster::model::Name;
use es_cluster::plan::{PlanInput, PlanOptions, StepKind, plan};
use serde_json::json;
use std::path::Path;

const SETTING: &str = "minimum-master-nodes";
const NO_CHANGE: [u64; 0] = [];

#[derive(Clone, Copy, PartialEq)]
enum Master {
    Serves,
    /// It runs, and does not serve.
    CutOff,
    Stopped,
}
use Master::{CutOff, Serves, Stopped};

fn platform(masters: usize) -> Platform {
    let shipped = Texts::below(&Path::new(env!("CARGO_MANIFEST_DIR")).join("modules"));
    let texts = Texts(shipped.0.into_iter().map(|(path, bytes)| (format!("modules/{path}"), bytes)).collect());
    let cluster = format!(
        r#"cluster "logs" {{ supervisor "supervisord"; }}
        versions {{ supervisord "4.3.0"; jdk "11.0.13"; elasticsearch "6.7.0"; }}
        hosts {{ "node[1-5]" address="10.0.0.[1-5]"; }}
        roles {{ elasticsearch on="node[1-{masters}]"; }}"#
    );
    platform_of(&texts, &cluster)
}

/// The values that a plan sets, in order.
fn planned_values(observed: u64, declared: &[Master], removed: &[Master]) -> Vec<u64> {
    let (before, mut after) = (platform(declared.len() + removed.len()), platform(declared.len()));
    let mut inventory = converged(&before);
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
    let (plan, _) = plan(&PlanInput { platform: &after, inventory: &inventory, options: &PlanOptions::default() });
    let values = plan.steps.iter().filter_map(|step| match &step.kind {
        StepKind::Repair { setting, value, .. } if setting.as_str() == SETTING => value.as_u64(),
        _ => None,
    });
    values.collect()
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
