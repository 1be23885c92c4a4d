//! The number of masters that Elasticsearch 6 needs never lets two parts of a cluster each elect one.

use crate::bad::Texts;
use crate::scenarios::{converged, platform_of};
use es_cluster::inventory::Verdict;
use es_cluster::model::Name;
use es_cluster::plan::{PlanInput, PlanOptions, StepKind, plan};
use serde_json::json;
use std::path::Path;

const SETTING: &str = "minimum-master-nodes";

/// The values that a plan sets, in order, when only the first `serving` of the masters serve.
fn planned_values(masters: usize, serving: usize, observed: u64) -> Vec<u64> {
    let shipped = Texts::below(&Path::new(env!("CARGO_MANIFEST_DIR")).join("modules"));
    let texts = Texts(shipped.0.into_iter().map(|(path, bytes)| (format!("modules/{path}"), bytes)).collect());
    let cluster = format!(
        r#"cluster "logs" {{ supervisor "supervisord"; }}
        versions {{ supervisord "4.3.0"; jdk "11.0.13"; elasticsearch "6.7.0"; }}
        hosts {{ "node[1-{masters}]" address="10.0.0.[1-{masters}]"; }}
        roles {{ elasticsearch on="node[1-{masters}]"; }}"#
    );
    let platform = platform_of(&texts, &cluster);
    let mut inventory = converged(&platform);
    let service = inventory.services.values_mut().next().expect("a service");
    service.settings.insert(Name::new(SETTING).expect("a name"), Ok(json!(observed)));
    for verdict in service.ready.values_mut().skip(serving) {
        *verdict = Verdict::no("it answers 503");
    }
    let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &PlanOptions::default() });
    let values = plan.steps.iter().filter_map(|step| match &step.kind {
        StepKind::Repair { setting, value, .. } if setting.as_str() == SETTING => value.as_u64(),
        _ => None,
    });
    values.collect()
}

#[test]
fn masters_that_do_not_serve_do_not_lower_the_number() {
    assert_eq!(planned_values(3, 1, 2), [0; 0]);
    assert_eq!(planned_values(5, 2, 3), [0; 0]);
}

#[test]
fn a_number_that_is_too_high_falls_to_the_majority() {
    assert_eq!(planned_values(3, 1, 3), [2]);
}

#[test]
fn a_number_that_is_too_low_rises_as_masters_serve() {
    assert_eq!(planned_values(5, 2, 1), [2, 3]);
}
