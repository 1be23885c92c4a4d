//! The end of a whole platform: killed at any operation and run again, `esapply destroy` comes to the same end; what others
//! made stays; and without `--purge-data` the platform comes back with all its data.

use crate::platform::drive::{self, Applied, How, apply_plan, converged, observe, paused, with_faults};
use crate::platform::spec::{Spec, example, spec};
use crate::random::{cases, interrupted_operations};
use es_cluster::apply::RunEnd;
use es_cluster::desired::Platform;
use es_cluster::model::{HostName, InstanceId};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, Request, plan};
use es_cluster::sim::{Behaviour, Crash, Effect, FaultTime, Faults, SimCluster, SimInstance, SimMachine};
use proptest::prelude::*;

/// A file and a process that es_cluster does not know.
const FOREIGN: &str = "notes";

async fn planned(cluster: &SimCluster, platform: &Platform, request: Option<Request>) -> Plan {
    let inventory = observe(cluster, platform).await;
    let options = PlanOptions { request, ..PlanOptions::default() };
    plan(&PlanInput { platform, inventory: &inventory, options: &options }).0
}

async fn destroy(cluster: &SimCluster, platform: &Platform, purge_data: bool) -> Applied {
    let inventory = observe(cluster, platform).await;
    let options = PlanOptions { request: Some(Request::Destroy { purge_data }), ..PlanOptions::default() };
    let (plan, _) = plan(&PlanInput { platform, inventory: &inventory, options: &options });
    apply_plan(cluster, platform, &inventory, plan, &How::default()).await
}

/// A converged platform, on whose first host somebody else has a file and a process.
async fn with_neighbour(spec: &Spec, seed: u64) -> (SimCluster, Platform) {
    let (cluster, platform) = converged(spec, Behaviour::default(), seed).await;
    drive::settle(&cluster).await;
    cluster.by_hand(platform.hosts.keys().next().expect("a host"), |machine| {
        machine.others.insert(FOREIGN.to_owned());
        let mut foreign = machine.instances.values().next().expect("an instance").clone();
        foreign.start_by_hand();
        machine.instances.insert(FOREIGN.to_owned(), foreign);
    });
    (cluster, platform)
}

fn machines(cluster: &SimCluster) -> Vec<(HostName, SimMachine)> {
    cluster.hosts().into_iter().filter_map(|host| Some((host.clone(), cluster.machine(&host)?))).collect()
}

/// Everything that is left on the hosts, without journals.
fn left(cluster: &SimCluster) -> Vec<String> {
    let instance = |(role, one): (&String, &SimInstance)| format!("{role} {:?} {:?}", one.process, one.data);
    let told = machines(cluster).into_iter().map(|(host, machine)| {
        let instances: Vec<String> = machine.instances.iter().map(instance).collect();
        let files = (machine.prepared, &machine.software, &machine.artifacts, &machine.units, &machine.boot);
        let rest = (machine.supervisor, &machine.left_data, &machine.debris, &machine.others, &machine.destroying);
        format!("{host}: {instances:?} {files:?} {rest:?}")
    });
    told.collect()
}

/// Fails unless only the neighbour is left, and the data without a purge.
fn assert_ended(cluster: &SimCluster, purge_data: bool) {
    for (host, machine) in machines(cluster) {
        for (role, one) in &machine.instances {
            assert_eq!(one.process.is_some(), role == FOREIGN, "{role}@{host} runs");
            assert!(role == FOREIGN || (!purge_data && one.has_data && one.current.is_none()), "{role}@{host} is left");
        }
        assert!(!machine.prepared && machine.supervisor.is_none() && machine.destroying.is_none(), "{host}");
        assert!(machine.software.is_empty() && machine.units.is_empty() && machine.boot.is_none(), "{host}");
        assert!(!purge_data || machine.history.is_empty(), "{host}: journals");
    }
    let (_, first) = machines(cluster).into_iter().next().expect("a host");
    assert!(first.others.contains(FOREIGN) && first.instances.contains_key(FOREIGN), "the neighbour stays");
}

/// How many hosts had the record when the first instance stopped.
fn records_before_first_stop(applied: &Applied) -> usize {
    let effects = applied.trace.iter().map(|traced| &traced.effect);
    let before = effects.take_while(|effect| !matches!(effect, Effect::Stop { .. }));
    let written = before.filter_map(|effect| match effect {
        Effect::Wrote { paths, .. } => Some(paths),
        _ => None,
    });
    written.flatten().filter(|path| path.ends_with("/run/destroy")).count()
}

/// Loses the controller, checks that a plain run is refused from the first record on, and runs the command again.
async fn lost_and_finished(cluster: &SimCluster, platform: &Platform, purge_data: bool, crash: Crash) {
    with_faults(cluster, Faults { crash: Some(crash), ..Faults::default() });
    destroy(cluster, platform, purge_data).await;
    with_faults(cluster, Faults::default());
    drive::settle(cluster).await;
    let has_begun = machines(cluster).iter().any(|(_, machine)| machine.destroying.is_some());
    let runs = |id: &InstanceId| {
        let machine = cluster.machine(&id.host).expect("a machine");
        machine.instances.get(id.role.as_str()).is_some_and(|one| one.process.is_some())
    };
    let is_whole = platform.declared.keys().all(runs);
    let has_ended = machines(cluster).iter().all(|(_, machine)| !machine.prepared);
    assert!(has_begun || is_whole || has_ended, "{crash:?}: instances have stopped, and no host says why");
    let plain = planned(cluster, platform, None).await;
    let is_refused = plain.standing_refusals().any(|refusal| refusal.name.as_str() == "destroying");
    assert_eq!(is_refused, has_begun, "{crash:?}");
    let applied = destroy(cluster, platform, purge_data).await;
    assert_eq!(*applied.end(), RunEnd::Done, "{crash:?} {}", applied.report());
    assert_ended(cluster, purge_data);
}

/// The platform comes back, and each instance goes on with the data that it had.
async fn comes_back(cluster: &SimCluster, platform: &Platform) {
    cluster.by_hand(platform.hosts.keys().next().expect("a host"), |machine| _ = machine.instances.remove(FOREIGN));
    cluster.declare(platform);
    drive::converge(cluster, platform, &How::default()).await.assert_done();
    for id in platform.declared.keys() {
        let machine = cluster.machine(&id.host).expect("a machine");
        let one = &machine.instances[id.role.as_str()];
        assert!(one.process.is_some() && !one.went_on_from_older, "{id}");
        assert!(one.data.values().any(|data| data.writes > 1), "{id} has lost its data: {:?}", one.data);
    }
}

/// A destruction that is lost at any operation is finished by the same command, and until then every other plan is
/// refused; what others made stays, and without `--purge-data` the platform comes back with its data.
#[test]
fn killed_at_every_operation_it_comes_to_the_same_end() {
    for purge_data in [false, true] {
        paused(async {
            let (cluster, platform) = with_neighbour(&example(), 6).await;
            let uninterrupted = cluster.fork();
            with_faults(&uninterrupted, Faults::default());
            let applied = destroy(&uninterrupted, &platform, purge_data).await;
            applied.assert_done();
            assert_eq!(records_before_first_stop(&applied), platform.hosts.len(), "{}", applied.report());
            assert_ended(&uninterrupted, purge_data);
            let again = planned(&uninterrupted, &platform, Some(Request::Destroy { purge_data })).await;
            assert!(again.steps.is_empty() && again.applyable(), "nothing is left to do");
            for at in interrupted_operations(uninterrupted.operations()) {
                for when in [FaultTime::Before, FaultTime::During, FaultTime::After] {
                    let cluster = cluster.fork();
                    lost_and_finished(&cluster, &platform, purge_data, Crash { at, when }).await;
                    assert_eq!(left(&cluster), left(&uninterrupted), "lost at {at} {when:?}");
                }
            }
            if !purge_data {
                comes_back(&uninterrupted, &platform).await;
            }
        });
    }
}

proptest! {
    #![proptest_config(cases(60))]

    /// The same on random platforms.
    #[test]
    fn a_lost_destruction_is_finished_and_the_data_comes_back(
        spec in spec(), seed in any::<u64>(), at in any::<prop::sample::Index>(), purge_data in any::<bool>(),
        when in prop_oneof![Just(FaultTime::Before), Just(FaultTime::During), Just(FaultTime::After)],
    ) {
        paused(async {
            let (cluster, platform) = with_neighbour(&spec, seed).await;
            let uninterrupted = cluster.fork();
            with_faults(&uninterrupted, Faults::default());
            destroy(&uninterrupted, &platform, purge_data).await.assert_done();
            let crash = Crash { at: at.index(uninterrupted.operations()), when };
            lost_and_finished(&cluster, &platform, purge_data, crash).await;
            assert_eq!(left(&cluster), left(&uninterrupted));
            if !purge_data {
                comes_back(&cluster, &platform).await;
            }
        });
    }
}
