//! `esapply maintain` on simulated hosts: each one gets its command and its reboot once, while its instances are down and
//! all others serve, wherever the controller is lost.

pub(crate) mod fleet;

use crate::heartbeats::flow;
use crate::held::{ask, held};
use crate::platform::declare::{declare, host, service_name, setting};
use crate::platform::drive::{self, How, left_to_do, paused, state, with_faults};
use crate::platform::spec::{Change, Spec, example};
use crate::random::interrupted_operations;
use crate::silences;
use es_cluster::apply::{Cancel, RunEnd};
use es_cluster::inventory::{HoldKind, HostObservation, Observation};
use es_cluster::model::{Batch, HostName, Name, TransportKind, ZoneName};
use es_cluster::plan::{PlanOptions, Request, Target};
use es_cluster::sim::{Crash, Effect, FaultTime, Faults, Traced};
use fleet::{Fleet, Maintained, all_hosts_once, as_fleet, patch};
use std::collections::BTreeSet;
use std::time::Duration;

#[test]
fn each_host_has_its_turn_and_the_platform_is_as_before() {
    for (systemd, boot) in [(false, false), (false, true), (true, true)] {
        paused(async {
            let fleet = Fleet::of(&Spec { systemd, boot, ..example() }).await;
            let before = state(&fleet.cluster, &fleet.platform);
            let run = fleet.finish().await;
            fleet.assert_one_host_at_a_time(&run.trace);
            assert!(all_hosts_once(&[&run], Maintained::commands) && run.commands() == run.reboots());
            assert_eq!(state(&fleet.cluster, &fleet.platform), before);
            assert!(!fleet.is_unfinished().await);

            let is_alpha = |traced: &Traced| {
                traced.effect.disturbs().is_some_and(|id| fleet.platform.declared[id].service == service_name(0))
            };
            let order: Vec<bool> =
                run.trace.iter().filter(|traced| traced.effect.disturbs().is_some()).map(is_alpha).collect();
            assert_eq!(order, [false, false, true, true, false, false].repeat(3), "clients stop first, and start last");
            let first_stop = run.trace.iter().find(|traced| traced.effect.disturbs().is_some()).expect("a stop");
            let leader = first_stop.leaders.first().map(|leader| &leader.host);
            assert_eq!(run.reboots().last(), leader, "the host of the leader goes last");
            let soaks =
                run.hosts(|effect| matches!(effect, Effect::Recorded { line, .. } if line.contains("\"soak\"")));
            assert_eq!(soaks.first().into_iter().collect::<BTreeSet<_>>(), soaks.iter().collect(), "one canary");
            assert_eq!(soaks.first(), run.reboots().first());

            assert!(all_hosts_once(&[&fleet.finish().await], Maintained::reboots), "the same words begin a new one");
        });
    }
}

/// A maintenance that is lost at any operation is finished by the same command: each host runs the command once and
/// boots once.
#[test]
fn killed_at_every_operation_each_host_is_patched_and_booted_once() {
    paused(async {
        let fleet = Fleet::of(&Spec { boot: true, ..example() }).await;
        let before = state(&fleet.cluster, &fleet.platform);
        let uninterrupted = fleet.fork();
        uninterrupted.finish().await;
        for at in interrupted_operations(uninterrupted.cluster.operations()) {
            let (fleet, crash) = (fleet.fork(), Crash { at, when: FaultTime::After });
            let lost = fleet.run(Faults { crash: Some(crash), ..Faults::default() }).await;
            with_faults(&fleet.cluster, Faults::default());
            let mut runs = vec![lost];
            if fleet.is_unfinished().await {
                runs.push(fleet.finish().await);
            }
            let runs: Vec<&Maintained> = runs.iter().collect();
            assert!(
                all_hosts_once(&runs, Maintained::commands) && all_hosts_once(&runs, Maintained::reboots),
                "{crash:?}"
            );
            for run in &runs {
                fleet.assert_one_host_at_a_time(&run.trace);
            }
            assert_eq!(drive::differences(&before, &state(&fleet.cluster, &fleet.platform)), [""; 0], "{crash:?}");
        }
    });
}

#[test]
fn no_instance_stops_while_another_one_of_its_host_may_not() {
    paused(async {
        // The client, which stops first, has no rule.
        let mut spec = example();
        spec.services[0].rules = true;
        spec.services[1] = spec.services[0].clone();
        (spec.services[1].rules, spec.services[1].after) = (false, Some(0));
        let never_safe = [Name::new("only-copy").expect("a name")].into();
        let run = Fleet::of(&spec).await.run(Faults { never_safe, ..Faults::default() }).await;
        assert!(run.failure().why.contains("alpha: only-copy"), "{:?}", run.failure());
        assert_eq!(run.hosts(|effect| effect.disturbs().is_some()), []);
    });
}

#[test]
fn a_failed_command_brings_the_instances_back_and_is_tried_again() {
    paused(async {
        let fleet = Fleet::of(&example()).await;
        let failed = fleet.run(Faults { failing_command: [1, 2, 3].map(host).into(), ..Faults::default() }).await;
        let report = failed.failure();
        assert!(report.why.contains("exit code 1") && report.then.contains("run again"), "{report:?}");
        assert_eq!(
            (report.log.as_slice(), failed.commands().len(), failed.reboots().len()),
            (&["patched".to_owned()][..], 1, 0)
        );
        assert!(report.next.starts_with("esapply maintain all --reboot -- upgrade"));
        assert_eq!(left_to_do(&fleet.cluster, &fleet.platform).await, [""; 0]);
        assert!(all_hosts_once(&[&fleet.finish().await], Maintained::commands));
    });
}

#[test]
fn a_failed_command_is_tried_again_on_a_host_that_sends_heartbeats() {
    paused(async {
        let options = PlanOptions { only: vec![Target::Host(flow::host("app1"))], ..PlanOptions::default() };
        let (cluster, platform) = (flow::flowing().await, as_fleet(flow::edited(&[])));
        let mut fleet = Fleet { cluster, platform, request: patch("upgrade"), options };
        fleet.request.work.as_mut().expect("work").reboot = false;
        let failed = fleet.run(Faults { failing_command: [flow::host("app1")].into(), ..Faults::default() }).await;
        assert!(failed.failure().then.contains("run again"), "{:?}", failed.failure());
        assert_eq!(fleet.finish().await.commands(), [flow::host("app1")]);
    });
}

/// Leaves a maintenance in which the command runs on the canary, and returns that host.
async fn left_in_its_command(fleet: &Fleet) -> HostName {
    let mut impatient = fleet.fork();
    (impatient.cluster, impatient.request.command_within) = (fleet.cluster.clone(), Duration::from_secs(1));
    let run = impatient.run(Faults::default()).await;
    assert!(run.failure().then.contains("stay stopped"), "{:?}", run.failure());
    run.commands().remove(0)
}

#[test]
fn a_command_that_was_cut_off_is_reported_before_it_runs_again() {
    paused(async {
        let fleet = Fleet::of(&example()).await;
        fleet.cluster.reboot(&left_in_its_command(&fleet).await);
        let reported = fleet.run(Faults::default()).await;
        assert!(reported.failure().why.contains("cut off") && reported.commands().is_empty());
        assert_eq!(left_to_do(&fleet.cluster, &fleet.platform).await, [""; 0]);
        assert!(all_hosts_once(&[&fleet.finish().await], Maintained::commands));
    });
}

#[test]
fn a_host_that_does_not_return_stops_the_run() {
    paused(async {
        let fleet = Fleet::of(&example()).await;
        let settled = fleet.cluster.setting(&service_name(1), &setting());
        let lost = fleet.run(Faults { never_boots: [1, 2, 3].map(host).into(), ..Faults::default() }).await;
        assert!(lost.failure().why.contains("was not back from its reboot within 20s"), "{:?}", lost.failure());
        assert_eq!(fleet.cluster.ready().len(), 6);
        assert_eq!(fleet.cluster.setting(&service_name(1), &setting()), settled, "the service may replace it");
        assert!(all_hosts_once(&[&lost, &fleet.finish().await], Maintained::reboots));
    });
}

#[test]
fn other_words_are_refused_until_the_maintenance_is_abandoned() {
    paused(async {
        let mut fleet = Fleet::of(&example()).await;
        let before = state(&fleet.cluster, &fleet.platform);
        left_in_its_command(&fleet).await;
        fleet.request = patch("another");
        fleet.waive("maintenance");
        fleet.assert_refused(&fleet.inventory().await, "maintenance", "ann began it at today, 3 hosts are left");
        fleet.request.work = None;
        let abandoned = fleet.finish().await;
        assert_eq!((abandoned.commands(), abandoned.reboots()), (vec![], vec![]));
        assert_eq!(state(&fleet.cluster, &fleet.platform), before);
        fleet.request = patch("another");
        assert!(all_hosts_once(&[&fleet.finish().await], Maintained::reboots));
    });
}

#[test]
fn an_interrupt_and_canary_only_end_after_a_whole_turn() {
    paused(async {
        let mut fleet = Fleet::of(&example()).await;
        let cancel = Cancel::new();
        let interrupt = async {
            tokio::time::sleep(Duration::from_secs(3)).await;
            cancel.request();
        };
        let (interrupted, ()) = tokio::join!(fleet.run_with(Faults::default(), cancel.clone()), interrupt);
        assert_eq!((&interrupted.end, interrupted.reboots().len()), (&Some(RunEnd::Interrupted), 1));
        assert_eq!(left_to_do(&fleet.cluster, &fleet.platform).await, [""; 0]);
        fleet.request.canary_only = true;
        let canary = fleet.finish().await;
        assert_eq!((canary.turns().len(), canary.reboots().len()), (1, 0), "it only repeats the soak");
        fleet.request.canary_only = false;
        assert!(all_hosts_once(&[&interrupted, &fleet.finish().await], Maintained::reboots));
    });
}

#[test]
fn holds_stay_and_a_pending_change_is_not_applied() {
    paused(async {
        let mut spec = example();
        (spec.services[1].rules, spec.services[1].max) = (false, 3);
        let mut fleet = Fleet::of(&spec).await;
        let stopped = fleet.platform.services[&service_name(1)].instances[0].clone();
        let stop =
            ask(&fleet.cluster, &fleet.platform, Request::Stop, std::slice::from_ref(&stopped), &How::default()).await;
        stop.expect("allowed").assert_done();
        let before = state(&fleet.cluster, &fleet.platform);
        let converged = std::mem::replace(&mut fleet.platform, as_fleet(declare(&spec.changed(Change::Version(0)))));
        fleet.assert_refused(&fleet.inventory().await, "differs", "and 2 more differ");
        fleet.waive("differs");
        assert!(all_hosts_once(&[&fleet.finish().await], Maintained::reboots));
        assert_eq!(drive::differences(&before, &state(&fleet.cluster, &converged)), [""; 0]);
        assert_eq!(held(&fleet.cluster, &stopped), Some(HoldKind::Stopped));
    });
}

#[test]
fn a_refusal_about_later_hosts_does_not_keep_the_begun_one_down() {
    paused(async {
        let mut fleet = Fleet::of(&example()).await;
        left_in_its_command(&fleet).await;
        fleet.platform = as_fleet(declare(&example().changed(Change::Conf(0, 0))));
        assert_eq!(fleet.finish().await.reboots().len(), 1);
        assert_eq!(fleet.cluster.ready().len(), 9);
        fleet.assert_refused(&fleet.inventory().await, "differs", "differ from what is declared");
    });
}

#[test]
fn a_zone_goes_at_once_or_in_parts_with_the_reason() {
    paused(async {
        // Zone c has both voters that the canary leaves.
        let mut spec = example();
        spec.services[0].roles[0].hosts = [1, 4, 5].into();
        spec.services[0].leader = false;
        spec.services[1].roles.iter_mut().for_each(|role| role.hosts = (1..=6).collect());
        let mut fleet = Fleet::of(&spec).await;
        fleet.platform.rollout.batch = Batch::Zone { up_to: None };
        for (host, zone) in fleet.platform.hosts.values_mut().zip(["a", "b", "b", "c", "c", "c"]) {
            host.zone = Some(ZoneName::new(zone).expect("a name"));
        }
        let run = fleet.finish().await;
        let (hosts, reasons): (Vec<_>, Vec<_>) = run.turns().into_iter().unzip();
        assert_eq!(hosts, ["node1", "node[2-3]", "node[4,6]", "node5"]);
        assert!(reasons[2].starts_with("zone c; only 2 of 3 hosts, because of alpha: "), "{reasons:?}");
        assert_eq!(left_to_do(&fleet.cluster, &fleet.platform).await, [""; 0]);
    });
}

#[test]
fn only_a_machine_of_its_own_is_rebooted() {
    paused(async {
        let mut fleet = Fleet::of(&example()).await;
        fleet.waive("reboot");
        let inventory = fleet.inventory().await;
        let with = |change: &dyn Fn(&mut HostObservation)| {
            let mut changed = inventory.clone();
            let Some(Observation::Seen(seen)) = changed.hosts.get_mut(&host(2)) else { panic!("observed") };
            change(seen);
            changed
        };
        let boot_id = fleet.cluster.machine(&host(1)).expect("a host").boot_id();
        fleet.assert_refused(
            &with(&|seen| seen.boot_id.clone_from(&boot_id)),
            "reboot",
            "node1 and node2 have the same",
        );
        fleet.assert_refused(&with(&|seen| seen.uid = 1000), "privilege", "only root can reboot node2");
        fleet.request.controller_boot_id = Some(boot_id);
        fleet.assert_refused(&inventory, "reboot", "node1 has the boot id of the machine that esapply runs on");
        fleet.platform.hosts.get_mut(&host(3)).expect("a host").transport = TransportKind::Local;
        fleet.assert_refused(&inventory, "reboot", "node3 is a sandbox host");
        let refused = fleet.run(Faults::default()).await;
        assert!(matches!(refused.end, Some(RunEnd::Refused { .. })) && refused.trace.is_empty());
        fleet.request.work.iter_mut().for_each(|work| work.reboot = false);
        assert_eq!(fleet.finish().await.reboots(), []);
    });
}

#[test]
fn instances_of_one_host_that_no_rule_judges_together_need_a_waiver() {
    paused(async {
        let mut fleet = Fleet::of(&example()).await;
        fleet.platform = declare(&example());
        fleet.request.work.iter_mut().for_each(|work| work.reboot = false);
        fleet.assert_refused(&fleet.inventory().await, "max-unavailable", "has no `stops-together`");
        fleet.waive("max-unavailable");
        fleet.assert_one_host_at_a_time(&fleet.finish().await.trace);
    });
}

#[test]
fn a_host_is_silenced_for_its_own_reboot_alone() {
    paused(async {
        let (cluster, platform) = (silences::running().await, as_fleet(silences::with_pager(1)));
        let fleet = Fleet { cluster, platform, request: patch("upgrade"), options: PlanOptions::default() };
        let run = fleet.finish().await;
        let mut open = BTreeSet::new();
        for traced in &run.trace {
            match &traced.effect {
                Effect::Silence { instance, host, lasts, .. } if *lasts == Some(Duration::from_mins(10)) => {
                    open.insert((host, instance.as_ref()));
                }
                Effect::Silence { instance, host, .. } => assert!(open.remove(&(host, instance.as_ref()))),
                Effect::Reboot { host } => {
                    let instances = fleet.platform.declared.keys().filter(|id| id.host == *host).map(Some);
                    assert_eq!(open, instances.chain([None]).map(|instance| (host, instance)).collect());
                }
                _ => {}
            }
        }
        assert!(open.is_empty() && run.reboots().len() == 3, "{open:?}");
    });
}
