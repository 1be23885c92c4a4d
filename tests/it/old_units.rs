//! Processes that a unit of systemd runs are adopted: on simulated hosts with lost controllers and boots, and the refusals
//! of the plan.

use crate::held::held;
use crate::ids::{cluster, file, host};
use crate::platform::declare::declare;
use crate::platform::drive::{self, How, converge, converged, left_to_do, paused, with_faults};
use crate::platform::spec::{Spec, example};
use crate::random::interrupted_operations;
use crate::scenarios;
use es_cluster::desired::Platform;
use es_cluster::inventory::{Adoption, HoldKind, HostObservation, Observation, OldUnit, ProcessObservation};
use es_cluster::model::InstanceId;
use es_cluster::plan::{PlanInput, PlanOptions, plan};
use es_cluster::sim::{Behaviour, Crash, FaultTime, Faults, GenerationFault, SimCluster, SimInstance};

/// One service with a leader and hooks on three hosts, each process in a unit of its own.
async fn in_units() -> (SimCluster, Platform) {
    let mut spec = Spec { systemd: true, boot: true, soak: 1, ..example() };
    spec.services.truncate(1);
    spec.services[0].hooks = true;
    let (cluster, _) = converged(&spec, Behaviour::default(), 7).await;
    let mut platform = declare(&spec);
    for instance in platform.declared.values_mut() {
        instance.adopts.as_mut().expect("adopt").unit = Some("old.service".to_owned());
        cluster.by_hand(&instance.id.host, |machine| {
            machine.units.remove(&instance.unit);
            machine.instances.get_mut(instance.id.role.as_str()).expect("an instance").start_in_unit("old.service");
        });
    }
    drive::settle(&cluster).await;
    with_faults(&cluster, Faults::default());
    (cluster, platform)
}

fn simulated(cluster: &SimCluster, id: &InstanceId) -> SimInstance {
    cluster.machine(&id.host).expect("a host").instances[id.role.as_str()].clone()
}

fn broken(platform: &Platform) -> Faults {
    let bad = platform.declared.values().map(|instance| (instance.content_generation, GenerationFault::GivesUp));
    Faults { bad: bad.collect(), ..Faults::default() }
}

/// Loses the controller at the operations of a run, boots all hosts in every other case, and runs again.
async fn after_each_lost_run(
    cluster: &SimCluster,
    platform: &Platform,
    faults: &Faults,
    judge: impl AsyncFn(&SimCluster, &str),
) {
    let whole = cluster.fork();
    with_faults(&whole, faults.clone());
    converge(&whole, platform, &How::default()).await;
    judge(&whole, "no loss").await;
    let times = [FaultTime::During, FaultTime::After];
    let crashes = interrupted_operations(whole.operations()).flat_map(|at| times.map(|when| Crash { at, when }));
    for crash in crashes {
        let lost = cluster.fork();
        with_faults(&lost, Faults { crash: Some(crash), ..faults.clone() });
        converge(&lost, platform, &How::default()).await;
        with_faults(&lost, faults.clone());
        drive::settle(&lost).await;
        if crash.when == FaultTime::After {
            platform.hosts.keys().for_each(|host| lost.reboot(host));
            drive::settle(&lost).await;
        }
        converge(&lost, platform, &How::default()).await;
        drive::settle(&lost).await;
        judge(&lost, &format!("{crash:?}")).await;
    }
}

#[test]
fn an_adoption_that_is_lost_anywhere_ends_with_masked_units() {
    paused(async {
        let (cluster, platform) = in_units().await;
        after_each_lost_run(&cluster, &platform, &Faults::default(), async |cluster, case| {
            for (id, declared) in &platform.declared {
                let instance = simulated(cluster, id);
                let unit = instance.old_unit.expect("a unit");
                assert!(unit.masked && !unit.on_trial && !unit.ran_twice, "{case}: {id}: {unit:?}");
                assert_eq!(
                    instance.process.map(|process| process.content),
                    Some(declared.content_generation),
                    "{case}"
                );
            }
            assert_eq!(left_to_do(cluster, &platform).await, [""; 0], "{case}");
        })
        .await;
    });
}

/// An adoption that is lost at any operation ends with the old unit masked, or after a failure with that unit running;
/// a boot never starts both.
#[test]
fn a_failed_canary_ends_in_its_unit_wherever_the_controller_is_lost() {
    paused(async {
        let (cluster, platform) = in_units().await;
        after_each_lost_run(&cluster, &platform, &broken(&platform), async |cluster, case| {
            for id in platform.declared.keys() {
                let instance = simulated(cluster, id);
                assert!(instance.runs_in_old_unit() && instance.current.is_none(), "{case}: {id}: {instance:?}");
                assert!(instance.old_unit.is_some_and(|unit| !unit.masked && !unit.ran_twice), "{case}: {id}");
            }
            let holds: Vec<HoldKind> = platform.declared.keys().filter_map(|id| held(cluster, id)).collect();
            assert_eq!(holds, [HoldKind::RolledBack], "{case}");
            assert_eq!(left_to_do(cluster, &platform).await, [""; 0], "{case}");
        })
        .await;
    });
}

/// The refusals and warnings of an adoption of one process in `zookeeper.service`, after a change of what is observed.
fn objections(adopt: &str, change: impl Fn(&mut HostObservation, &mut Adoption)) -> Vec<String> {
    let platform = cluster("node1 address=\"10.0.0.1\"", &format!("zookeeper on=\"node1\" {{ {adopt}; }}"));
    let mut inventory = scenarios::converged(&platform);
    let Some(Observation::Seen(observed)) = inventory.hosts.get_mut(&host("node1")) else {
        panic!("node1 is observed")
    };
    (observed.uid, observed.init.systemd) = (0, true);
    let declared = platform.declared.values().find_map(|instance| instance.adopts.as_ref()?.unit.clone());
    let mut adoption = Adoption {
        unit: Some("zookeeper.service".to_owned()),
        old_unit: declared.map(|name| OldUnit { name, may_start: true, active: true, ..OldUnit::default() }),
        versions: ["3.4.13".to_owned()].into(),
        ..Adoption::default()
    };
    change(observed, &mut adoption);
    let instance = observed.instances.get_mut("zookeeper").expect("an instance");
    (instance.current, instance.current_restart, instance.adoption) = (None, None, Some(adoption));
    let ProcessObservation::Running(running) = &mut instance.process else { panic!("it runs") };
    (running.stranger, running.supervised) = (true, None);
    let (made, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &PlanOptions::default() });
    let refusals = made.refusals.iter().map(|refusal| format!("{}: {}", refusal.name, refusal.message));
    let warnings = made.warnings.iter().map(|warning| format!("{} (warning): {}", warning.name, warning.message));
    refusals.chain(warnings).filter(|line| line.starts_with("adopt")).collect()
}

#[test]
fn a_unit_is_adopted_only_where_that_harms_nothing() {
    const DECLARED: &str = "adopt unit=\"zookeeper.service\"";
    let objects = |adopt: &str, change: &dyn Fn(&mut HostObservation, &mut Adoption), wanted: &str| {
        let found = objections(adopt, change);
        assert!(found.iter().any(|line| line.starts_with(wanted)), "{wanted}: {found:?}");
    };
    assert_eq!(objections(DECLARED, |_, _| {}), [""; 0]);
    objects("adopt", &|_, _| {}, "adopted-unit: zookeeper@node1: the process belongs to zookeeper.service");
    objects("adopt unit=\"ssh.service\"", &|_, _| {}, "adopted-unit: zookeeper@node1: ssh.service is active, and none");
    objects(DECLARED, &|host, _| host.uid = 1000, "adoption: zookeeper@node1: only root can stop and mask");
    let user = "adoption: zookeeper@node1: the process runs as zk";
    objects(DECLARED, &|_, seen| seen.other_user = Some("zk".to_owned()), user);
    let version = "adopted-version: zookeeper@node1: the process runs version 3.4.1, and 3.4.13 is declared";
    objects(DECLARED, &|_, seen| seen.versions = ["3.4.1".to_owned()].into(), version);
    let is_required = |unit: &mut OldUnit| _ = unit.dependents.insert("kafka.service".to_owned());
    let dependent = "adopted-unit: zookeeper@node1: kafka.service would stop together with zookeeper.service";
    objects(DECLARED, &|_, seen| seen.old_unit.iter_mut().for_each(is_required), dependent);
    let boot = "adoption (warning): zookeeper.service starts at boot, and zookeeper will not";
    objects(DECLARED, &|_, seen| seen.old_unit.iter_mut().for_each(|unit| unit.enabled = true), boot);
}

#[test]
fn each_instance_is_launched_as_the_user_of_its_role_and_host() {
    let role = "zookeeper on=\"node[1-3]\" { run-as \"zk\" group=\"stores\"; on \"node2\" { run-as \"old\"; }; }";
    let platform = cluster("\"node[1-3]\" address=\"10.0.0.[1-3]\"", role);
    for (id, user, has_group) in [("node1", "zk", true), ("node2", "old", false), ("node3", "zk", true)] {
        let launcher = file(&platform, &format!("zookeeper@{id}"), "launch").replace('\'', "");
        assert!(launcher.contains(&format!("\nuser={user}\n")), "{launcher}");
        assert_eq!(
            launcher.contains("declared_group=stores\n") && launcher.contains("--regid=$declared_group"),
            has_group
        );
    }
}
