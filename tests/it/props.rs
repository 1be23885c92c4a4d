//! The invariants of ARCHITECTURE.md on random platforms, with random changes and faults, and on a very large one.

use crate::large_rollouts::{ASKS_EACH, NO_GATE, requests_one_by_one};
use crate::platform::declare::declare;
use crate::platform::drive::{
    self, Applied, How, apply_plan, converge, converged, left_to_do, observe, paused, plan_of, state, with_faults,
};
use crate::platform::spec::{Change, Drift, Spec, changes, drift, spec};
use crate::platform::watch::Watch;
use crate::random::{cases, size};
use es_cluster::apply::{Cancel, RunEnd};
use es_cluster::desired::Platform;
use es_cluster::model::InstanceId;
use es_cluster::sim::{Behaviour, Crash, Effect, FaultTime, Faults, GenerationFault, SimCluster};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;

/// How the services of a random platform behave.
fn behaviour() -> impl Strategy<Value = Behaviour> {
    (any::<bool>(), 1_u64..6, 0_u64..6).prop_map(|(leaders_move, start, copies)| Behaviour {
        leaders_move,
        start: Duration::from_secs(start),
        copies: Duration::from_secs(copies),
        ..Behaviour::default()
    })
}

fn bad() -> impl Strategy<Value = GenerationFault> {
    prop_oneof![
        Just(GenerationFault::GivesUp),
        Just(GenerationFault::CrashLoop),
        Just(GenerationFault::NeverReady),
        Just(GenerationFault::Sickens(Duration::from_secs(1))),
    ]
}

fn when() -> impl Strategy<Value = FaultTime> {
    prop_oneof![Just(FaultTime::Before), Just(FaultTime::During), Just(FaultTime::After)]
}

fn all(spec: &Spec, changes: &[Change]) -> Spec {
    changes.iter().fold(spec.clone(), |spec, change| spec.changed(*change))
}

/// A converged platform whose file has changed, and whose hosts have drifted.
async fn changed(
    spec: &Spec,
    changes: &[Change],
    drift: &[Drift],
    behaviour: &Behaviour,
    seed: u64,
) -> (SimCluster, Platform) {
    let (cluster, platform) = converged(spec, behaviour.clone(), seed).await;
    drive::settle(&cluster).await;
    assert_eq!(left_to_do(&cluster, &platform).await, [""; 0], "after the first start");
    for drift in drift {
        drive::drift(&cluster, &platform, *drift);
    }
    let platform = declare(&all(spec, changes));
    cluster.declare(&platform);
    with_faults(&cluster, Faults::default());
    (cluster, platform)
}

/// The violations that the observer finds in a run.
fn unhappy(applied: &Applied, platform: &Platform, behaviour: &Behaviour, drift: &[Drift]) -> Vec<String> {
    Watch { platform, behaviour, recreated: true, drifted: !drift.is_empty() }.violations(applied)
}

/// Asserts that nothing is left to do. The settings of a service that ran nowhere are unknown at first, so their repair
/// comes in a second run.
async fn nothing_left(cluster: &SimCluster, platform: &Platform, drifted: bool) {
    drive::settle(cluster).await;
    let mut left = left_to_do(cluster, platform).await;
    if drifted && left.iter().all(|step| step.starts_with("repair ") || step.contains(" converged:")) {
        let applied = converge(cluster, platform, &How::default()).await;
        assert_eq!(applied.exit_code(), 0, "{}", applied.report());
        left = left_to_do(cluster, platform).await;
    }
    assert_eq!(left, [""; 0]);
}

proptest! {
    #![proptest_config(cases(700))]

    /// Applying a plan leaves an empty plan, planning twice gives the same bytes, and the run violates nothing.
    #[test]
    fn fixed_point(
        spec in spec(), changes in changes(), drift in drift(), behaviour in behaviour(), seed in any::<u64>(),
        flaky in prop_oneof![Just(0_usize), 3_usize..20],
    ) {
        paused(async {
            let (cluster, platform) = changed(&spec, &changes, &drift, &behaviour, seed).await;
            with_faults(&cluster, Faults { flaky, ..Faults::default() });
            let inventory = observe(&cluster, &platform).await;
            let (plan, again) = (plan_of(&platform, &inventory), plan_of(&platform, &inventory));
            let json = |plan| serde_json::to_string(plan).expect("plain data");
            assert_eq!(json(&plan.0), json(&again.0));
            if !plan.0.applyable() {
                return;
            }
            let applied = apply_plan(&cluster, &platform, &inventory, plan.0, &How::default()).await;
            applied.assert_done();
            assert_eq!(unhappy(&applied, &platform, &behaviour, &drift), [""; 0], "{}", applied.report());
            nothing_left(&cluster, &platform, !drift.is_empty()).await;
        });
    }
}

/// Asserts that the instances that were ready before an interrupted run are ready after it. The run does not wait for new
/// voters that it has started. If they are half of all voters, their service lacks its quorum until they are up.
async fn none_is_left_down(cluster: &SimCluster, platform: &Platform, ready_before: &[InstanceId], applied: &Applied) {
    let ready_at_end = cluster.ready();
    drive::settle(cluster).await;
    let ready_later = cluster.ready();
    for id in ready_before {
        let service = &platform.declared[id].service;
        let voters = platform.declared.values().filter(|one| one.votes && one.service == *service);
        let (old, new): (Vec<_>, Vec<_>) = voters.partition(|one| applied.existed.contains(&one.id));
        let started = new.iter().filter(|one| ready_later.contains(&one.id)).count();
        let ready = if started >= old.len().max(1) { &ready_later } else { &ready_at_end };
        assert!(ready.contains(id), "{id} is down: {}", applied.report());
    }
}

proptest! {
    #![proptest_config(cases(400))]

    /// Whenever the operator interrupts, budget and quorum are kept, and the instance in progress is finished.
    #[test]
    fn budget_and_quorum(
        spec in spec(), changes in changes(), behaviour in behaviour(), seed in any::<u64>(), after in 0_u64..60_000, twice in any::<bool>(),
    ) {
        paused(async {
            let (cluster, platform) = changed(&spec, &changes, &[], &behaviour, seed).await;
            let cancel = Cancel::new();
            let how = How::interrupted(cancel.clone());
            let before = cluster.ready();
            let interrupt = async {
                tokio::time::sleep(Duration::from_millis(after)).await;
                cancel.request();
                if twice {
                    cancel.request();
                }
                std::future::pending::<()>().await;
            };
            let applied = tokio::select! {
                applied = converge(&cluster, &platform, &how) => applied,
                () = interrupt => unreachable!("it never ends"),
            };
            let code = applied.exit_code();
            assert!(matches!(code, 0 | 7 | 130), "{:#?} {}", applied.outcome, applied.report());
            assert_eq!(unhappy(&applied, &platform, &behaviour, &[]), [""; 0], "{}", applied.report());
            if !twice {
                none_is_left_down(&cluster, &platform, &before, &applied).await;
            }
            if code != 7 {
                drive::settle(&cluster).await;
                let applied = converge(&cluster, &platform, &How::default()).await;
                applied.assert_done();
                nothing_left(&cluster, &platform, true).await;
            }
        });
    }
}

proptest! {
    #![proptest_config(cases(400))]

    /// A canary that does not work is rolled back, and nothing else is touched. A corrected file is applied.
    #[test]
    fn canary_first(
        spec in spec(), changes in changes(), behaviour in behaviour(), seed in any::<u64>(), which in 0_usize..24, bad in bad(),
    ) {
        paused(async {
            let (cluster, platform) = changed(&spec, &changes, &[], &behaviour, seed).await;
            let new: Vec<_> = platform.declared.values().filter(|one| drive::is_new(&cluster, one)).collect();
            if new.is_empty() {
                return;
            }
            let broken = new[which % new.len()].clone();
            let faults = Faults { bad: BTreeMap::from([(broken.content_generation, bad)]), ..Faults::default() };
            with_faults(&cluster, faults.clone());
            let inventory = observe(&cluster, &platform).await;
            let (plan, _) = plan_of(&platform, &inventory);
            if !plan.applyable() {
                return;
            }
            let applied = apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await;
            let outcome = applied.outcome.as_ref().expect("the controller lives");
            assert_eq!(unhappy(&applied, &platform, &behaviour, &[]), [""; 0], "{}", applied.report());
            let ran_before = applied.existed.contains(&broken.id);
            match &outcome.end {
                RunEnd::Done => assert!(!applied.started(&broken), "{}", applied.report()),
                RunEnd::Failed { bundle } => {
                    assert!(applied.started(&broken), "{:#?} {}", outcome.end, applied.report());
                    let rolled_back = outcome.rolled_back.iter().any(|id| id.role == broken.id.role);
                    let new = applied.plan_starts_new(&broken.id.role);
                    assert!(rolled_back || new || !ran_before, "{bundle:#?} {}", applied.report());
                }
                end => panic!("{end:#?}"),
            }
            if outcome.exit_code() == 4 && !outcome.rolled_back.is_empty() {
                // The next run leaves the role at the working version, and does the rest.
                drive::settle(&cluster).await;
                let next = converge(&cluster, &platform, &How::default()).await;
let stopped = next.trace.iter().any(|traced| matches!(&traced.effect, Effect::Stop { instance, .. }
                    if instance.role == broken.id.role && traced.ready.contains(instance)));
                assert!(!stopped, "{}", next.report());
            }
        });
    }
}

proptest! {
    #![proptest_config(cases(400))]

    /// The controller dies once or twice, anywhere. The next run ends as if it had not.
    #[test]
    fn crash_anywhere(
        spec in spec(), changes in changes(), behaviour in behaviour(), seed in any::<u64>(), at in prop::collection::vec((any::<prop::sample::Index>(), when()), 1..=2),
    ) {
        paused(async {
            let (cluster, platform) = changed(&spec, &changes, &[], &behaviour, seed).await;
            let uninterrupted = cluster.fork();
            let applied = converge(&uninterrupted, &platform, &How::default()).await;
            if applied.exit_code() == 7 {
                return;
            }
            let operations = uninterrupted.operations();
            drive::settle(&uninterrupted).await;
            for (at, when) in at.iter().filter(|_| operations > 0) {
                let crash = Crash { at: at.index(operations), when: *when };
                with_faults(&cluster, Faults { crash: Some(crash), ..Faults::default() });
                let applied = converge(&cluster, &platform, &How::default()).await;
                assert_eq!(unhappy(&applied, &platform, &behaviour, &[Drift::Kill(0)]), [""; 0], "{}", applied.report());
            }
            with_faults(&cluster, Faults::default());
            ends_whole(&cluster, &platform).await;
            assert_eq!(drive::differences(&state(&uninterrupted, &platform), &state(&cluster, &platform)), [""; 0]);
            assert_eq!(went_on_from_older(&cluster, &platform), [""; 0]);
        });
    }
}

/// Runs other controllers until nothing is left to do; at most three.
async fn ends_whole(cluster: &SimCluster, platform: &Platform) {
    for _ in 0..3 {
        drive::settle(cluster).await;
        if left_to_do(cluster, platform).await.is_empty() {
            return;
        }
        let applied = converge(cluster, platform, &How::default()).await;
        let outcome = applied.outcome.as_ref().expect("the controller lives");
        assert_eq!(outcome.end, RunEnd::Done, "{}", applied.report());
    }
    drive::settle(cluster).await;
    assert_eq!(left_to_do(cluster, platform).await, [""; 0]);
}

/// Instances that were started without the newest data that they had written.
fn went_on_from_older(cluster: &SimCluster, platform: &Platform) -> Vec<String> {
    let machines = platform.hosts.keys().filter_map(|host| Some((host, cluster.machine(host)?)));
    let of = machines.flat_map(|(host, machine)| {
        let older = machine.instances.into_iter().filter(|(_, one)| one.went_on_from_older);
        older.map(move |(role, _)| format!("{role}@{host}")).collect::<Vec<_>>()
    });
    of.collect()
}

proptest! {
    #![proptest_config(cases(150))]

    /// Nothing outside the prefix and the declared folders is written but units, their masks, their exemption from
    /// needrestart and kernel settings that the plan lists, and no data directory is deleted.
    #[test]
    fn stays_inside(spec in spec(), changes in changes(), drift in drift(), behaviour in behaviour(), seed in any::<u64>()) {
        paused(async {
            let (cluster, platform) = changed(&spec, &changes, &drift, &behaviour, seed).await;
            let had = |cluster: &SimCluster| -> Vec<String> {
                let machines = platform.hosts.keys().filter_map(|host| Some((host, cluster.machine(host)?)));
                let data = machines.flat_map(|(host, machine)| {
                    let with = machine.instances.into_iter().filter(|(_, one)| one.has_data);
                    with.map(move |(role, _)| format!("{role}@{host}")).collect::<Vec<_>>()
                });
                data.collect()
            };
            let before = had(&cluster);
            let applied = converge(&cluster, &platform, &How::default()).await;
            let outside: Vec<String> = unhappy(&applied, &platform, &behaviour, &drift);
            assert_eq!(outside, [""; 0], "{}", applied.report());
            let after = had(&cluster);
            assert!(before.iter().all(|one| after.contains(one)), "{before:?} {after:?}");
        });
    }

    /// Observing and planning change nothing on any host.
    #[test]
    fn observing_changes_nothing(spec in spec(), changes in changes(), drift in drift(), behaviour in behaviour(), seed in any::<u64>()) {
        paused(async {
            let (cluster, platform) = changed(&spec, &changes, &drift, &behaviour, seed).await;
            let before = state(&cluster, &platform);
            let inventory = observe(&cluster, &platform).await;
            let _ = plan_of(&platform, &inventory);
            assert_eq!(cluster.take_trace(), []);
            assert_eq!(cluster.operations(), 0);
            assert_eq!(before, state(&cluster, &platform));
        });
    }
}

proptest! {
    #![proptest_config(cases(150))]

    /// After any change a host that boots comes back as it was, and nothing is left to do. If nothing starts at boot, the
    /// next run only has to start things.
    #[test]
    fn a_host_that_boots_comes_back(
        spec in spec(), changes in changes(), behaviour in behaviour(), seed in any::<u64>(), which in 0_usize..8,
    ) {
        paused(async {
            let (cluster, platform) = changed(&spec, &changes, &[], &behaviour, seed).await;
            let applied = converge(&cluster, &platform, &How::default()).await;
            if applied.exit_code() != 0 {
                return;
            }
            nothing_left(&cluster, &platform, true).await;
            drive::drift(&cluster, &platform, Drift::Reboot(which));
            drive::settle(&cluster).await;
            if platform.hosts.values().all(|host| host.boot.is_some()) {
                assert_eq!(left_to_do(&cluster, &platform).await, [""; 0]);
            } else {
                assert!(!left_to_do(&cluster, &platform).await.is_empty(), "everything on that host is down");
                let applied = converge(&cluster, &platform, &How::default()).await;
                applied.assert_done();
                nothing_left(&cluster, &platform, true).await;
            }
            for id in platform.declared.keys() {
                let machine = cluster.machine(&id.host).expect("a machine");
                let one = &machine.instances[id.role.as_str()];
                let runs = one.process.map(|process| process.content);
                let same = runs == one.current || id.host != *platform.hosts.keys().nth(which % platform.hosts.len()).expect("one");
                assert!(same, "{id} runs {runs:?} and not {:?}", one.current);
            }
        });
    }
}

/// A node's children, in the order that the keys give.
fn shuffled(document: &str, keys: &[u64]) -> String {
    let mut document = kdl::KdlDocument::parse_v2(document).expect("the base scenario");
    let sort = |document: &mut kdl::KdlDocument| {
        let mut nodes: Vec<_> = document.nodes_mut().drain(..).enumerate().collect();
        nodes.sort_by_key(|(index, _)| {
            keys.get(index % keys.len().max(1)).map(|key| key.rotate_left(u32::try_from(*index).expect("few")))
        });
        document.nodes_mut().extend(nodes.into_iter().map(|(_, node)| node));
    };
    for node in document.nodes_mut() {
        if let Some(children) = node.children_mut().as_mut() {
            sort(children);
        }
    }
    sort(&mut document);
    document.to_string()
}

proptest! {
    #![proptest_config(cases(100))]

    /// The order of hosts and roles in the file changes neither what is declared nor the plan.
    #[test]
    fn order_does_not_matter(keys in prop::collection::vec(any::<u64>(), 1..8)) {
        let base = crate::bad::Texts::below(&crate::scenarios::folder().join("_base"));
        let text = String::from_utf8(base.0["cluster.kdl"].clone()).expect("text");
        let text = text.replace("\"node[1-3]\" address=\"10.0.0.[1-3]\";", "\nnode1 address=\"10.0.0.1\"\nnode2 address=\"10.0.0.2\"\nnode3 address=\"10.0.0.3\"\n");
        let planned = |text: &str| {
            let platform = crate::scenarios::platform_of(&base, text);
            let (mut plan, _) = plan_of(&platform, &crate::scenarios::nothing(&platform));
            plan.inputs.file = es_cluster::model::Digest::of(b"");
            let generations: Vec<_> = platform.declared.values().map(|one| (one.id.clone(), one.content_generation, one.restart_generation)).collect();
            (generations, serde_json::to_string(&plan).expect("plain data"))
        };
        prop_assert_eq!(planned(&text), planned(&shuffled(&text, &keys)));
    }
}

/// The requests of a rollout grow in step with the service. In `large_rollouts` this test would make the group
/// `it-rest` too long: 1,000 instances take minutes.
#[test]
fn requests_grow_with_the_service_and_not_faster() {
    let sizes = size([20, 60], [100, 1000]);
    for healthy in size(&[ASKS_EACH, NO_GATE][..], &[ASKS_EACH]) {
        let [small, large] = sizes.map(|instances| requests_one_by_one(instances, healthy));
        println!("{sizes:?} instances: {small} and {large} requests");
        assert!(large * sizes[0] * 10 <= small * sizes[1] * 12, "{healthy}: {small} and {large} requests");
    }
}
