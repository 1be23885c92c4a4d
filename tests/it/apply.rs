//! The executor on a simulated platform: what an operator sees of runs that succeed and of runs that fail.

use crate::platform::declare::{CHANGED, declare, host, service_name, setting};
use crate::platform::drive::{
    self, Applied, How, apply_plan, converge, converged, left_to_do, observe, paused, plan_of, state, with_faults,
};
use crate::platform::spec::{Change, Spec, example};
use crate::platform::watch::Watch;
use crate::random::interrupted_operations;
use es_cluster::apply::{Cancel, EventKind};
use es_cluster::desired::Platform;
use es_cluster::inventory::HoldKind;
use es_cluster::model::{InstanceId, Name};
use es_cluster::sim::{Behaviour, Crash, FaultTime, Faults, GenerationFault, SimCluster};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

fn id(text: &str) -> InstanceId {
    InstanceId::try_from(text.to_owned()).expect(text)
}

/// The converged example, with a declared change of the store's first role.
pub(crate) async fn store_changed() -> (SimCluster, Platform) {
    let (cluster, _) = converged(&example(), Behaviour::default(), 7).await;
    drive::settle(&cluster).await;
    let platform = declare(&example().changed(Change::Conf(1, 0)));
    cluster.declare(&platform);
    with_faults(&cluster, Faults::default());
    (cluster, platform)
}

fn pids(cluster: &SimCluster) -> BTreeMap<String, u32> {
    let machines = cluster.hosts().into_iter().filter_map(|host| Some((host.clone(), cluster.machine(&host)?)));
    let runs = machines.flat_map(|(host, machine)| {
        let instances = machine.instances.into_iter();
        instances.filter_map(move |(role, one)| Some((format!("{role}@{host}"), one.process?.pid))).collect::<Vec<_>>()
    });
    runs.collect()
}

fn touched(applied: &Applied) -> Vec<String> {
    applied.disturbed().iter().map(ToString::to_string).collect()
}

#[test]
fn a_canary_that_does_not_work_is_rolled_back_and_nothing_else_is_touched() {
    for bad in [
        GenerationFault::GivesUp,
        GenerationFault::CrashLoop,
        GenerationFault::NeverReady,
        GenerationFault::Sickens(Duration::from_secs(7)),
    ] {
        paused(async {
            let (cluster, platform) = store_changed().await;
            let before = pids(&cluster);
            let new = platform.declared[&id("beta-a@node1")].content_generation;
            with_faults(&cluster, Faults { bad: BTreeMap::from([(new, bad)]), ..Faults::default() });
            let applied = converge(&cluster, &platform, &How::default()).await;
            let bundle = applied.failure();
            assert_eq!(applied.exit_code(), 4);
            assert_eq!(touched(&applied), ["beta-a@node1"], "{bad:?} {}", applied.report());
            assert!(bundle.then.contains("rolled back"), "{bundle:#?}");
            assert_eq!(bundle.log, [format!("fatal: {bad:?}")]);
            let after = pids(&cluster);
            assert!(before.iter().all(|(one, pid)| one == "beta-a@node1" || after[one] == *pid));
            let one = cluster.machine(&host(1)).expect("a host").instances["beta-a"].clone();
            let held = one.held.expect("it says that it was rolled back");
            assert_eq!((held.what, held.from), (HoldKind::RolledBack, Some(new)));
            assert_ne!(one.process.expect("it runs").content, new);
            assert_eq!(cluster.setting(&service_name(1), &setting()), serde_json::Value::Null);
            drive::settle(&cluster).await;
            assert_eq!(left_to_do(&cluster, &platform).await, [""; 0], "the next run leaves it");
            // A corrected file is applied, and the hold is gone.
            let corrected = declare(&example().changed(Change::Conf(1, 0)).changed(Change::Conf(1, 0)));
            cluster.declare(&corrected);
            let applied = converge(&cluster, &corrected, &How::default()).await;
            applied.assert_done();
            assert!(cluster.machine(&host(1)).expect("a host").instances["beta-a"].held.is_none());
        });
    }
}

#[test]
fn a_crashed_canary_fails_before_its_time_limit() {
    paused(async {
        let (cluster, platform) = store_changed().await;
        let new = platform.declared[&id("beta-a@node1")].content_generation;
        for (bad, at_most) in
            [(GenerationFault::GivesUp, 20), (GenerationFault::CrashLoop, 20), (GenerationFault::NeverReady, 90)]
        {
            let cluster = cluster.fork();
            with_faults(&cluster, Faults { bad: BTreeMap::from([(new, bad)]), ..Faults::default() });
            let began = tokio::time::Instant::now();
            converge(&cluster, &platform, &How::default()).await.failure();
            assert!(began.elapsed() < Duration::from_secs(at_most), "{bad:?} took {:?}", began.elapsed());
        }
    });
}

#[test]
fn a_rollback_that_fails_stops_and_says_so() {
    paused(async {
        let (cluster, platform) = store_changed().await;
        let new = platform.declared[&id("beta-a@node1")].content_generation;
        let bad = BTreeMap::from([(new, GenerationFault::GivesUp)]);
        with_faults(&cluster, Faults { bad, broken_after_failure: true, ..Faults::default() });
        let applied = converge(&cluster, &platform, &How::default()).await;
        let bundle = applied.failure();
        assert!(bundle.then.contains("rollback of beta-a@node1 failed too"), "{bundle:#?}");
        assert!(bundle.then.contains("no space left"), "{bundle:#?}");
        assert_eq!(touched(&applied), ["beta-a@node1"]);
        assert_eq!(applied.exit_code(), 4);
    });
}

#[test]
fn a_corrupt_artifact_is_found_before_anything_is_stopped() {
    paused(async {
        let (cluster, _) = converged(&example(), Behaviour::default(), 7).await;
        let platform = declare(&example().changed(Change::Version(1)));
        cluster.declare(&platform);
        with_faults(&cluster, Faults { corrupt: BTreeSet::from([host(2)]), ..Faults::default() });
        let applied = converge(&cluster, &platform, &How::default()).await;
        assert!(applied.failure().why.contains("sha256"), "{:#?}", applied.failure());
        assert_eq!(applied.disturbed().len(), 0);
    });
}

/// Fails unless a run with these faults ends for this reason, disturbs only these instances, and restores the setting.
async fn ends_early(faults: Faults, why: &str, disturbed: &[&str]) {
    let (cluster, platform) = store_changed().await;
    with_faults(&cluster, faults);
    let applied = converge(&cluster, &platform, &How::default()).await;
    assert!(applied.failure().why.contains(why), "{:#?}", applied.failure());
    assert_eq!(touched(&applied), disturbed);
    assert_eq!(cluster.setting(&service_name(1), &setting()), serde_json::Value::Null, "the setting is restored");
}

#[test]
fn a_process_that_does_not_end_is_never_killed() {
    let faults = Faults { stuck: BTreeSet::from([id("beta-a@node1")]), ..Faults::default() };
    paused(ends_early(faults, "has not ended", &["beta-a@node1"]));
}

#[test]
fn an_instance_that_is_never_safe_to_stop_is_not_stopped() {
    let rule = Name::new("only-copy").expect("name");
    let faults = Faults { never_safe: BTreeSet::from([rule]), ..Faults::default() };
    paused(ends_early(faults, "not safe to stop", &[]));
}

#[test]
fn no_instance_is_stopped_while_the_leader_is_unknown() {
    paused(async {
        let (cluster, _) = converged(&example(), Behaviour::default(), 7).await;
        let platform = declare(&example().changed(Change::Conf(0, 0)));
        cluster.declare(&platform);
        with_faults(&cluster, Faults { leaderless: true, ..Faults::default() });
        let applied = converge(&cluster, &platform, &How::default()).await;
        assert!(applied.failure().why.contains("able to name its leader"), "{:#?}", applied.failure());
        assert_eq!(applied.disturbed().len(), 0);
    });
}

#[test]
fn a_host_that_is_lost_in_the_middle_ends_the_rollout() {
    paused(async {
        let (cluster, platform) = store_changed().await;
        let inventory = observe(&cluster, &platform).await;
        let (plan, _) = plan_of(&platform, &inventory);
        let unreachable = BTreeMap::from([(host(1), Duration::from_secs(3))]);
        with_faults(&cluster, Faults { unreachable, ..Faults::default() });
        let applied = apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await;
        assert_eq!(applied.exit_code(), 4);
        assert!(touched(&applied).iter().all(|one| one == "beta-a@node1"), "{}", applied.report());
    });
}

#[test]
fn a_stale_plan_is_not_applied() {
    paused(async {
        let (cluster, platform) = store_changed().await;
        let inventory = observe(&cluster, &platform).await;
        let (plan, _) = plan_of(&platform, &inventory);
        cluster.kill(&id("beta-b@node2"));
        let applied = apply_plan(&cluster, &platform, &inventory, plan.clone(), &How::default()).await;
        assert_eq!(applied.exit_code(), 5);
        assert_eq!(applied.disturbed().len(), 0);
        let other = declare(&example().changed(Change::Conf(0, 0)));
        let applied = apply_plan(&cluster, &other, &inventory, plan, &How::default()).await;
        assert_eq!(applied.exit_code(), 5, "the file has changed");
    });
}

#[test]
fn an_empty_plan_writes_nothing() {
    paused(async {
        let (cluster, platform) = converged(&example(), Behaviour::default(), 7).await;
        drive::settle(&cluster).await;
        let histories = |cluster: &SimCluster| -> Vec<_> {
            cluster.hosts().iter().filter_map(|host| cluster.machine(host)).map(|machine| machine.history).collect()
        };
        let before = (state(&cluster, &platform), histories(&cluster));
        let applied = converge(&cluster, &platform, &How::default()).await;
        applied.assert_done();
        assert_eq!(applied.trace, []);
        assert_eq!((state(&cluster, &platform), histories(&cluster)), before);
    });
}

#[test]
fn an_interrupted_run_leaves_the_service_whole() {
    paused(async {
        let (cluster, platform) = store_changed().await;
        let cancel = Cancel::new();
        let how = How::interrupted(cancel.clone());
        let stopped = async {
            while cluster.ready().len() == 9 {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            cancel.request();
            std::future::pending::<()>().await;
        };
        let applied = tokio::select! {
            applied = converge(&cluster, &platform, &how) => applied,
            () = stopped => unreachable!("it waits for ever"),
        };
        assert_eq!(applied.exit_code(), 130);
        assert_eq!(touched(&applied), ["beta-a@node1"]);
        assert_eq!(cluster.ready().len(), 9);
        assert_eq!(cluster.setting(&service_name(1), &setting()), serde_json::Value::Null);
    });
}

#[test]
fn a_wait_says_what_it_waits_for() {
    paused(async {
        let (cluster, platform) = store_changed().await;
        let applied = converge(&cluster, &platform, &How::default()).await;
        let waits: Vec<String> = applied
            .events
            .iter()
            .filter_map(|event| match &event.what {
                EventKind::Waiting { subject, what, .. } => Some(format!("{subject} {what}")),
                _ => None,
            })
            .collect();
        for wait in ["beta-a@node1 ready", "beta-a@node1 part of a healthy service"] {
            assert!(waits.iter().any(|said| said == wait), "{wait} is not in {waits:?}");
        }
        assert!(matches!(applied.events.last().map(|event| &event.what), Some(EventKind::Ended { .. })));
    });
}

#[test]
fn the_journal_tells_the_whole_run_on_each_host() {
    paused(async {
        let (cluster, platform) = store_changed().await;
        converge(&cluster, &platform, &How::default()).await;
        let machine = cluster.machine(&host(1)).expect("a host");
        let lines = machine.history.values().last().expect("a journal");
        let records: Vec<serde_json::Value> =
            lines.iter().map(|line| serde_json::from_str(line).expect("a line of JSON")).collect();
        assert_eq!(records[0]["record"], "run");
        assert_eq!(records[0]["who"], "tester@here pid 1");
        let last = records.last().expect("lines");
        assert_eq!((last["record"].as_str(), last["exit"].as_u64()), (Some("outcome"), Some(0)));
        let begun: Vec<&str> = records
            .iter()
            .filter(|record| record["record"] == "begin" && record["subject"] == "beta-a@node1")
            .filter_map(|record| record["action"].as_str())
            .collect();
        let wanted = [
            "render",
            "check safe",
            "before stop",
            "stop",
            "switch",
            "start",
            "await ready",
            "after ready",
            "await healthy",
            "soak",
        ];
        assert_eq!(begun, wanted);
    });
}

/// A setting that the operator set on purpose is restored, wherever the controller died.
#[test]
fn a_setting_of_the_operator_survives_a_crash_anywhere() {
    paused(async {
        let (cluster, platform) = store_changed().await;
        cluster.set_setting(&service_name(1), &setting(), "some".into());
        let uninterrupted = cluster.fork();
        converge(&uninterrupted, &platform, &How::default()).await;
        for at in interrupted_operations(uninterrupted.operations()) {
            let cluster = cluster.fork();
            let crash = Crash { at, when: FaultTime::Before };
            with_faults(&cluster, Faults { crash: Some(crash), ..Faults::default() });
            converge(&cluster, &platform, &How::default()).await;
            with_faults(&cluster, Faults::default());
            converge(&cluster, &platform, &How::default()).await;
            assert_eq!(cluster.setting(&service_name(1), &setting()), "some", "died at operation {at}");
        }
    });
}

/// The controller dies before, during and after every operation of each of these changes.
#[test]
fn a_crash_at_any_operation_is_continued() {
    let scenarios: [(&str, &[Change]); 4] = [
        ("upgrade", &[Change::Version(1), Change::Runtime]),
        ("one setting", &[Change::Conf(0, 0)]),
        ("files only", &[Change::Note(1, 0), Change::Live(1, 1), Change::Placed(0, 0)]),
        ("new instance", &[Change::NewHost(1, 1, 4)]),
    ];
    for (name, changes) in scenarios {
        paused(dies_everywhere(name, changes, None));
    }
}

/// The same with a canary that does not work: the next run finishes the same rollback.
#[test]
fn a_crash_at_any_operation_of_a_rollback_is_continued() {
    for bad in [GenerationFault::GivesUp, GenerationFault::NeverReady, GenerationFault::Sickens(Duration::from_secs(7))]
    {
        paused(dies_everywhere("bad canary", &[Change::Conf(1, 0)], Some(bad)));
    }
}

/// After a rollback over a version change, gates compare with the old version, in the next run too.
#[test]
fn a_crash_in_a_rollback_over_a_version_is_continued() {
    paused(dies_everywhere("bad version", &[Change::Version(1)], Some(GenerationFault::NeverReady)));
}

/// After a failed canary the rest of a role stays at the working version. If one of these instances dies, it is started at
/// that version, and nothing else changes.
#[test]
fn an_instance_behind_a_failed_canary_restarts_at_its_old_version() {
    paused(async {
        let (cluster, _) = converged(&example(), Behaviour::default(), 7).await;
        let platform = declare(&example().changed(Change::Version(1)));
        cluster.declare(&platform);
        let new = platform.declared[&id("beta-a@node1")].content_generation;
        with_faults(&cluster, Faults { bad: [(new, GenerationFault::NeverReady)].into(), ..Faults::default() });
        let failed = converge(&cluster, &platform, &How::default()).await;
        assert_eq!(failed.exit_code(), 4, "{}", failed.report());
        let before = state(&cluster, &platform);
        cluster.kill(&id("beta-a@node2"));
        let applied = converge(&cluster, &platform, &How::default()).await;
        assert_eq!(applied.exit_code(), 0, "{}", applied.report());
        drive::settle(&cluster).await;
        assert_eq!(drive::differences(&before, &state(&cluster, &platform)), [""; 0]);
    });
}

async fn dies_everywhere(name: &str, changes: &[Change], bad: Option<GenerationFault>) {
    let (cluster, _) = converged(&example(), Behaviour::default(), 7).await;
    drive::settle(&cluster).await;
    let platform = declare(&changes.iter().fold(example(), |spec: Spec, change| spec.changed(*change)));
    cluster.declare(&platform);
    let new = platform.declared[&id("beta-a@node1")].content_generation;
    let faults = Faults { bad: bad.map(|bad| (new, bad)).into_iter().collect(), ..Faults::default() };
    let behaviour = Behaviour::default();
    let watch = Watch { platform: &platform, behaviour: &behaviour, recreated: false, drifted: true };
    let uninterrupted = cluster.fork();
    with_faults(&uninterrupted, faults.clone());
    let applied = converge(&uninterrupted, &platform, &How::default()).await;
    assert_eq!(applied.exit_code(), if bad.is_some() { 4 } else { 0 });
    let operations = uninterrupted.operations();
    drive::settle(&uninterrupted).await;
    for at in interrupted_operations(operations) {
        // The moment after an operation is the one before the next. Only operations that write aside, early in a run, have
        // a middle.
        let whens: &[FaultTime] =
            if at * 3 < operations { &[FaultTime::Before, FaultTime::During] } else { &[FaultTime::Before] };
        for when in whens.iter().copied().chain((at + 1 == operations).then_some(FaultTime::After)) {
            let cluster = cluster.fork();
            with_faults(&cluster, Faults { crash: Some(Crash { at, when }), ..faults.clone() });
            let applied = converge(&cluster, &platform, &How::default()).await;
            let died = format!("{name}: died {when:?} operation {at}");
            assert_eq!(watch.violations(&applied), [""; 0], "{died} {}", applied.report());
            with_faults(&cluster, faults.clone());
            drive::settle(&cluster).await;
            let mut runs = 0;
            while !left_to_do(&cluster, &platform).await.is_empty() {
                let applied = converge(&cluster, &platform, &How::default()).await;
                assert_eq!(watch.violations(&applied), [""; 0], "{died} {}", applied.report());
                drive::settle(&cluster).await;
                runs += 1;
                assert!(runs < 4, "{died}: it comes to no end {}", applied.report());
            }
            let differs = drive::differences(&state(&uninterrupted, &platform), &state(&cluster, &platform));
            assert_eq!(differs, [""; 0], "{died}");
            assert_ne!(cluster.setting(&service_name(1), &setting()), CHANGED, "{died}");
        }
    }
}
