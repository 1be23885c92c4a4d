//! `esplan --detailed-exitcode` as a gate: it gives 0 exactly when an apply would write nothing, and wait for no instance.

use crate::platform::drive::{self, How, apply_plan, converge, observe, paused, plan_of, state};
use crate::platform::spec::{Change, Drift, Spec, changes, drift, spec};
use crate::random::cases;
use es_cluster::plan::{Action, Outcome, Plan, StepKind};
use es_cluster::sim::{Behaviour, Effect};
use proptest::prelude::*;

/// What has happened to a platform since it was converged: nothing, one thing, or anything.
fn history() -> impl Strategy<Value = (Vec<Change>, Vec<Drift>)> {
    prop_oneof![
        2 => Just((Vec::new(), Vec::new())),
        2 => drift().prop_map(|drift| (Vec::new(), drift.into_iter().take(1).collect())),
        1 => (changes(), drift()),
    ]
}

/// Whether an effect leaves a change on a host or in a service. A lock disappears with its run.
fn writes(effect: &Effect) -> bool {
    !matches!(effect, Effect::Locked { .. })
}

fn only_waits(plan: &Plan) -> bool {
    plan.steps.iter().all(|step| match &step.kind {
        StepKind::Roll(roll) => {
            roll.actions.iter().all(|action| matches!(action, Action::AwaitReady { .. } | Action::AwaitHealthy { .. }))
        }
        other => matches!(other, StepKind::Gate { .. }),
    })
}

async fn gate_tells_what_an_apply_does(spec: &Spec, changes: &[Change], drift: &[Drift], seed: u64) {
    let (cluster, _) = drive::converged(spec, Behaviour::default(), seed).await;
    let declared = changes.iter().fold(spec.clone(), |spec, change| spec.changed(*change));
    let platform = crate::platform::declare::declare(&declared);
    drive::settle(&cluster).await;
    for drift in drift {
        drive::drift(&cluster, &platform, *drift);
    }
    cluster.declare(&platform);
    let all_serve = || platform.declared.keys().all(|id| cluster.ready().contains(id));
    let served_before = all_serve();
    let inventory = observe(&cluster, &platform).await;
    let served_after = all_serve();
    let (plan, _) = plan_of(&platform, &inventory);
    let before = state(&cluster, &platform);
    let outcome = plan.outcome();
    let applied_to = cluster.fork();
    let applied = converge(&applied_to, &platform, &How::default()).await;
    let written: Vec<_> = applied.trace.iter().map(|traced| &traced.effect).filter(|effect| writes(effect)).collect();
    match outcome {
        // After a reboot, instances start by themselves.
        Outcome::Changes if only_waits(&plan) => assert!(!served_before, "exit 2, and there is nothing to wait for"),
        Outcome::Changes => assert!(!written.is_empty(), "exit 2, and nothing was written\n{}", applied.report()),
        Outcome::Nothing => {
            assert!(served_after, "exit 0, and an instance does not serve");
            assert!(written.is_empty(), "exit 0, and this was written: {written:#?}");
            assert_eq!(drive::differences(&before, &state(&applied_to, &platform)), [""; 0]);
            // Applying the empty plan itself writes nothing either.
            let applied = apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await;
            assert!(!applied.trace.iter().any(|traced| writes(&traced.effect)), "{}", applied.report());
        }
        Outcome::Refused | Outcome::Unobserved => {
            assert!(written.is_empty(), "refused, and this was written: {written:#?}");
        }
    }
}

proptest! {
    #![proptest_config(cases(200))]

    /// `--detailed-exitcode` is 0 exactly when a following apply has nothing to write or wait for, no failed change is
    /// held, and `setting-unread` is not waived. A refused plan writes nothing either.
    #[test]
    fn exit_code_0_means_that_an_apply_writes_nothing(spec in spec(), (changes, drift) in history(), seed in any::<u64>()) {
        paused(gate_tells_what_an_apply_does(&spec, &changes, &drift, seed));
    }
}
