//! The replacement of a CA, and the move from parameters to `tls`.

use super::{
    NEW, OLD, WITH_PARAMETERS, apply, apply_as, declared, files_of, host, left_to_do, member, observed, planned,
    running, stopped,
};
use crate::platform::drive::{Applied, paused, with_faults};
use crate::random::{interrupted_operations, size};
use es_cluster::certificates::Certificate;
use es_cluster::check::{Violation, check};
use es_cluster::desired::{Platform, leads_to};
use es_cluster::inventory::TlsFiles;
use es_cluster::model::InstanceId;
use es_cluster::pki::new_authority;
use es_cluster::plan::{PlanOptions, Request, StepKind, Target};
use es_cluster::sim::{Crash, Effect, FaultTime, Faults, SimCluster};
use std::collections::BTreeMap;
use std::time::Duration;

const NOTHING: [&str; 0] = [];
const TO_NEW_CA: (&str, &str) = ("old.pem", "new.pem");

fn certificate(pem: &str) -> Certificate {
    Certificate::from_pem(pem).expect("a certificate")
}

/// What each process has read, from the trace alone.
#[derive(Clone)]
struct Processes {
    members: BTreeMap<InstanceId, TlsFiles>,
    trusted_by_reader: Vec<Certificate>,
}

impl Processes {
    fn of(cluster: &SimCluster) -> Self {
        let members = (1..=3).map(|number| (member(number), files_of(cluster, number))).collect();
        Self { members, trusted_by_reader: vec![certificate(&OLD.certificate)] }
    }

    /// Fails if at some moment of a run a member or the reader does not trust a member.
    fn follow(&mut self, cluster: &SimCluster, applied: &Applied) {
        let first_host = cluster.machine(&host(1)).expect("a host");
        for traced in &applied.trace {
            match &traced.effect {
                Effect::ReadTls { instance, files } => _ = self.members.insert(instance.clone(), files.clone()),
                Effect::Start { instance, generation: Some(generation), .. } if instance.role.as_str() == "reader" => {
                    let files = &first_host.instances["reader"].generation(generation).expect("it is kept").files;
                    self.trusted_by_reader = Certificate::all_from_pem(&files["ca.pem"].2).expect("CAs");
                }
                _ => continue,
            }
            let trusts = self.members.values().map(|files| &files.trusted).chain([&self.trusted_by_reader]);
            for (trusted, (id, files)) in trusts.flat_map(|trusted| self.members.iter().map(move |one| (trusted, one)))
            {
                assert!(leads_to(&files.chain, trusted), "{id} is refused at {:?}\n{}", traced.at, applied.report());
            }
        }
    }

    fn assert_only_new_ca(&self) {
        let new = [certificate(&NEW.certificate)];
        assert!(self.members.values().all(|files| files.trusted == new && leads_to(&files.chain, &new)));
        assert_eq!(self.trusted_by_reader, new);
    }
}

/// Applies a platform once without a crash, and then with one after each sampled operation. Returns the first run.
async fn survives_crashes(before: &Platform, after: &Platform) -> Applied {
    let start = running(before).await;
    let whole = start.fork();
    with_faults(&whole, Faults::default());
    let mut processes = Processes::of(&start);
    let applied = apply(&whole, after).await;
    applied.assert_done();
    processes.follow(&whole, &applied);
    processes.assert_only_new_ca();
    assert_eq!(left_to_do(&whole, after).await, NOTHING);
    for at in interrupted_operations(whole.operations()).step_by(size(3, 1)) {
        let (cluster, mut processes) = (start.fork(), Processes::of(&start));
        with_faults(&cluster, Faults { crash: Some(Crash { at, when: FaultTime::After }), ..Faults::default() });
        processes.follow(&cluster, &apply(&cluster, after).await);
        with_faults(&cluster, Faults::default());
        let rest = apply(&cluster, after).await;
        rest.assert_done();
        processes.follow(&cluster, &rest);
        processes.assert_only_new_ca();
        assert_eq!(left_to_do(&cluster, after).await, NOTHING, "after a crash at {at}");
    }
    applied
}

#[test]
fn all_trust_each_other_while_a_ca_is_replaced_wherever_the_controller_dies() {
    let applied = paused(survives_crashes(&declared(&[]), &declared(&[TO_NEW_CA])));
    assert_eq!(stopped(&applied), ["reader@node1", "reader@node1"], "the members reload");
    assert_eq!(phases_of(&applied), ["both-trusted", "new-certificates", "old-ca-out"]);
}

fn phases_of(applied: &Applied) -> Vec<String> {
    let disturbing = applied.plan.steps.iter().filter(|step| step.kind.disturbs());
    let mut phases: Vec<String> = disturbing.filter_map(|step| Some(step.phase.as_ref()?.to_string())).collect();
    phases.dedup();
    phases
}

#[test]
fn the_same_holds_beside_the_phases_of_a_service() {
    let after = declared(&[TO_NEW_CA, ("tls ca=", "dialect \"new\"; tls ca=")]);
    let applied = paused(survives_crashes(&declared(&[]), &after));
    assert_eq!(phases_of(&applied), ["understand", "both-trusted", "speak", "new-certificates", "old-ca-out"]);
}

#[test]
fn a_member_leaves_in_the_first_phase_and_no_other_phase_begins_before() {
    paused(async {
        let after = declared(&[TO_NEW_CA, ("tls ca=", "dialect \"new\"; tls ca="), ("node[1-3]", "node[1-2]")]);
        let cluster = running(&declared(&[])).await;
        let inventory = observed(&cluster, &after).await;
        let after = after.with_observed(&inventory, &|_| None, None);
        let only = [1, 2].map(|number| Target::Host(host(number))).into();
        let without_it = planned(&cluster, &after, &PlanOptions { only, ..PlanOptions::default() }).await;
        assert!(without_it.steps.iter().all(|step| step.phase.as_ref().is_none_or(|phase| phase.as_str() != "speak")));

        let inventory = observed(&cluster, &after).await;
        let applied = apply(&cluster, &after).await;
        applied.assert_done();
        assert_eq!(check(&applied.plan, &after, &inventory), []);
        assert_eq!(phases_of(&applied).last().map(String::as_str), Some("old-ca-out"));
        assert_eq!(stopped(&applied).iter().filter(|id| *id == "ring@node3").count(), 1);
    });
}

#[test]
fn the_same_holds_for_a_service_that_restarts() {
    let restarts = ("tls ca=", "reloads #false; tls ca=");
    let applied = paused(survives_crashes(&declared(&[restarts]), &declared(&[restarts, TO_NEW_CA])));
    assert_eq!(stopped(&applied).len(), 3 * 3 + 2);
}

#[test]
fn the_same_holds_for_the_move_from_parameters_with_one_restart() {
    let applied = paused(survives_crashes(&declared(&WITH_PARAMETERS), &declared(&[TO_NEW_CA])));
    assert_eq!(stopped(&applied), ["ring@node1", "ring@node2", "ring@node3", "reader@node1", "reader@node1"]);
}

#[test]
fn a_change_that_is_taken_back_halfway_has_phases_too() {
    paused(async {
        let (before, after) = (declared(&[]), declared(&[TO_NEW_CA]));
        let cluster = running(&before).await;
        let mut processes = Processes::of(&cluster);
        let whole = cluster.fork();
        with_faults(&whole, Faults::default());
        apply(&whole, &after).await.assert_done();
        let crash = Crash { at: whole.operations() * 6 / 10, when: FaultTime::After };
        with_faults(&cluster, Faults { crash: Some(crash), ..Faults::default() });
        processes.follow(&cluster, &apply(&cluster, &after).await);
        assert!(leads_to(&files_of(&cluster, 1).chain, &[certificate(&NEW.certificate)]));
        with_faults(&cluster, Faults::default());
        let back = apply(&cluster, &before).await;
        back.assert_done();
        processes.follow(&cluster, &back);
        assert_eq!(files_of(&cluster, 1).trusted, [certificate(&OLD.certificate)]);
    });
}

#[test]
fn no_certificate_changes_while_an_instance_or_a_client_is_left_out() {
    paused(async {
        let (before, after) = (declared(&[]), declared(&[TO_NEW_CA]));
        let start = running(&before).await;
        let without_host = PlanOptions { without: [host(3)].into(), ..PlanOptions::default() };
        let without_client = PlanOptions { only: vec![Target::Role(member(1).role)], ..PlanOptions::default() };
        let stop =
            PlanOptions { request: Some(Request::Stop), only: vec![Target::Host(host(3))], ..PlanOptions::default() };
        for (first, options) in [(None, without_host), (None, without_client), (Some(stop), PlanOptions::default())] {
            let cluster = start.fork();
            if let Some(first) = first {
                apply_as(&cluster, &before, &first).await.assert_done();
            }
            apply_as(&cluster, &after, &options).await.assert_done();
            let files = files_of(&cluster, 1);
            assert_eq!((files.chain, files.trusted.len()), (files_of(&start, 1).chain, 2), "{options:?}");
        }
    });
}

#[test]
fn the_old_ca_stays_while_a_host_that_may_need_it_is_down() {
    paused(async {
        let after = declared(&[TO_NEW_CA]);
        let cluster = running(&declared(&[])).await;
        apply(&cluster, &after).await.assert_done();
        let trust_old = |folder: &mut es_cluster::inventory::TlsObservation| {
            folder.files.trusted.push(certificate(&OLD.certificate));
        };
        for number in 1..=3 {
            cluster.by_hand(&host(number), |machine| {
                machine
                    .instances
                    .get_mut("ring")
                    .and_then(|ring| ring.tls.folder.as_mut())
                    .map(trust_old)
                    .expect("files");
            });
        }
        with_faults(&cluster, Faults { unreachable: [(host(3), Duration::ZERO)].into(), ..Faults::default() });
        let plan =
            planned(&cluster, &after, &PlanOptions { without: [host(3)].into(), ..PlanOptions::default() }).await;
        assert!(!plan.steps.iter().any(|step| step.kind.instances().contains(&&member(1))), "{:?}", plan.steps);
        with_faults(&cluster, Faults::default());
        assert!(left_to_do(&cluster, &after).await.contains(&"roll ring@node1".to_owned()));
    });
}

#[test]
fn a_ca_that_one_host_trusts_is_not_passed_on() {
    paused(async {
        let cluster = running(&declared(&[])).await;
        let stranger = certificate(&new_authority("test", SimCluster::epoch()).expect("a CA").certificate);
        cluster.by_hand(&host(1), |machine| {
            let folder = machine.instances.get_mut("ring").and_then(|ring| ring.tls.folder.as_mut()).expect("files");
            folder.files.trusted.push(stranger.clone());
        });
        let applied = apply(&cluster, &declared(&[TO_NEW_CA])).await;
        applied.assert_done();
        let has_stranger =
            |effect: &Effect| matches!(effect, Effect::ReadTls { files, .. } if files.trusted.contains(&stranger));
        assert!(!applied.trace.iter().any(|traced| has_stranger(&traced.effect)));
    });
}

#[test]
fn a_new_instance_waits_until_the_others_trust_its_ca() {
    paused(async {
        let cluster = running(&declared(&[])).await;
        let plan =
            planned(&cluster, &declared(&[TO_NEW_CA, ("node[1-3]", "node[1-4]")]), &PlanOptions::default()).await;
        let messages: Vec<&str> = plan.refusals.iter().map(|refusal| refusal.message.as_str()).collect();
        assert_eq!(
            messages,
            ["ring@node4 needs a certificate of the CA `internal`, which ring@node1 does not trust yet"]
        );
    });
}

#[test]
fn all_roles_of_a_service_move_from_parameters_together() {
    paused(async {
        let cluster = running(&declared(&WITH_PARAMETERS)).await;
        let moved =
            ("ring on=\"node[1-3]\"", "ring \"new\" on=\"node4\" { tls ca=\"internal\"; }\nring on=\"node[1-3]\"");
        let plan =
            planned(&cluster, &declared(&[WITH_PARAMETERS[0], WITH_PARAMETERS[1], moved]), &PlanOptions::default())
                .await;
        let why = "ring-new gets `tls` while ring keeps `certificate`, so they would not accept each other";
        assert!(plan.refusals.iter().any(|refusal| refusal.message == why), "{:?}", plan.refusals);
    });
}

#[test]
fn the_check_finds_a_phase_that_begins_early_and_a_certificate_that_is_not_prepared() {
    paused(async {
        let after = declared(&[TO_NEW_CA]);
        let cluster = running(&declared(&[])).await;
        let (inventory, plan) =
            (observed(&cluster, &after).await, planned(&cluster, &after, &PlanOptions::default()).await);
        let position = |id: &str| plan.steps.iter().position(|step| step.id.0 == id).expect(id);

        let mut early = plan.clone();
        let client_waits_for = plan.steps[position("roll reader@node1 (both-trusted)")].after.clone();
        early.steps[position("roll ring@node1 (new-certificates)")].after = client_waits_for;
        assert!(check(&early, &after, &inventory).iter().any(|found| matches!(found, Violation::PhaseTooEarly { .. })));

        let mut unprepared = plan.clone();
        unprepared.steps[position("certify ring@node2 (new-certificates)")].kind = StepKind::Barrier;
        assert!(
            check(&unprepared, &after, &inventory).iter().any(|found| matches!(found, Violation::NotCertified { .. }))
        );
    });
}
