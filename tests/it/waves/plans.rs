//! Where a plan keeps waves small, and that `check` refuses one that does not.

use super::{NINE, rolled};
use crate::platform::declare::{host, service_name};
use crate::platform::drive::{observe, paused, plan_of};
use crate::platform::zoned::{Zoned, waves};
use es_cluster::check::check;
use es_cluster::desired::Platform;
use es_cluster::inventory::Inventory;
use es_cluster::model::{Module, ModuleName, Name};
use es_cluster::plan::{Note, Plan, PlanInput, PlanOptions, StepKind, Together, plan};
use es_cluster::sim::Behaviour;

fn observed(zoned: &Zoned) -> (Platform, Inventory) {
    paused(async {
        let (cluster, platform) = zoned.changed(Behaviour::default(), 1).await;
        let inventory = observe(&cluster, &platform).await;
        (platform, inventory)
    })
}

/// The budget and the waves of the step that has them.
fn limits(plan: &mut Plan) -> (&mut u32, &mut Together) {
    let limits = plan.steps.iter_mut().find_map(|step| match &mut step.kind {
        StepKind::PickNext { budget, together: Some(together), .. } => Some((budget, together)),
        _ => None,
    });
    limits.expect("a step with waves")
}

/// A module that says nothing of sets, and allows two instances to be down.
fn older(module: &mut Module) {
    (module.rolling.stops_together, module.rolling.max_unavailable) = (false, 2.into());
    module.safe_to_stop.clear();
}

#[test]
fn without_stops_together_a_zone_goes_in_parts_of_max_unavailable() {
    let zoned = Zoned { edit: older, ..Zoned::new("abcabcabc") };
    let (_, applied) = paused(rolled(&zoned, 1));
    assert_eq!(waves(&applied), [vec![1], vec![4, 7], vec![2, 5], vec![8], vec![3, 6], vec![9]]);
    let (platform, inventory) = observed(&zoned);
    let note = Note::SmallWaves { service: service_name(0), module: ModuleName::new("alpha").expect("name"), most: 2 };
    assert_eq!(plan_of(&platform, &inventory).1.notes, [note]);
}

#[test]
fn a_plain_number_stays_capped_by_max_unavailable() {
    let (_, applied) = paused(rolled(&Zoned { batch: 3.into(), ..Zoned::new("aabb") }, 1));
    assert_eq!(waves(&applied), [[1], [2], [3], [4]]);
}

#[test]
fn with_a_waived_rule_instances_go_one_at_a_time() {
    let (platform, inventory) = observed(&Zoned::new(NINE));
    for waived in ["alpha.enough-copies", "alpha.healthy"].map(|name| Name::new(name).expect("name")) {
        let options = PlanOptions { waivers: [(waived.clone(), "known".to_owned())].into(), ..PlanOptions::default() };
        let (mut plan, report) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
        assert_eq!(*limits(&mut plan).0, 1);
        assert_eq!(report.notes, [Note::OneAtATime { service: service_name(0), waived }]);
    }
}

#[test]
fn check_finds_waves_that_nothing_makes_safe() {
    let found = |zoned: &Zoned, spoil: fn(&mut u32, &mut Together)| {
        let (platform, inventory) = observed(zoned);
        let (mut plan, _) = plan_of(&platform, &inventory);
        assert_eq!(check(&plan, &platform, &inventory), []);
        let (budget, together) = limits(&mut plan);
        spoil(budget, together);
        check(&plan, &platform, &inventory).iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
    };
    let voting = Zoned { voters: [1, 3, 5].into(), ..Zoned::new("aabbcc") };
    assert!(found(&voting, |_, together| together.voters = None).contains("no majority"));
    assert!(found(&voting, |_, together| together.by_rules = false).contains("may take 2 of alpha down"));
    assert!(found(&voting, |_, together| _ = together.zones.remove(&host(2))).contains("not the declared ones"));
    assert!(found(&voting, |budget, _| *budget = 7).contains("larger than the rollout allows"));
    let older = Zoned { edit: older, ..Zoned::new("aabb") };
    assert!(found(&older, |_, together| together.by_rules = true).contains("judge only single instances"));
}
