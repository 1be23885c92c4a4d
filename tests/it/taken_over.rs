//! A hand-started ensemble that is not complete: members that hang or are down are repaired first, an observer has no vote,
//! and all data is kept.

use crate::ids::{cluster, file};
use crate::scenarios;
use es_cluster::check::check;
use es_cluster::desired::Platform;
use es_cluster::inventory::{Adoption, InstanceObservation, Inventory, Observation, ProcessObservation, Verdict};
use es_cluster::model::{InstanceId, Name};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, StepKind, Wave, plan};

const HOSTS: &str = "\"node[1-4]\" address=\"10.0.0.[1-4]\"";

/// Three voters and an observer, with more lines for the role.
fn ensemble(more: &str) -> Platform {
    let role = format!(
        "zookeeper on=\"node[1-4]\" {{\nadopt data=\"/srv/zookeeper\"\n{more}\non \"node4\" {{ peer-type \"observer\"; }}\n}}"
    );
    cluster(HOSTS, &role)
}

fn seen<'a>(inventory: &'a mut Inventory, host: &str) -> &'a mut InstanceObservation {
    match inventory.hosts.get_mut(&crate::ids::host(host)) {
        Some(Observation::Seen(host)) => host.instances.get_mut("zookeeper").expect("an instance"),
        other => panic!("{host}: {other:?}"),
    }
}

/// All members run, started by hand, and answer.
fn by_hand(platform: &Platform) -> Inventory {
    let mut inventory = scenarios::converged(platform);
    for host in ["node1", "node2", "node3", "node4"] {
        let one = seen(&mut inventory, host);
        (one.current, one.current_restart) = (None, None);
        one.generations.clear();
        one.files.retain(|path, _| path.ends_with("/myid"));
        one.adoption = Some(Adoption { keeps: Some(true), ..Adoption::default() });
        one.found = ["data", "snapshot", "log"].map(|name| Name::new(name).expect("a name")).into();
        let ProcessObservation::Running(running) = &mut one.process else { panic!("{host} runs") };
        (running.stranger, running.supervised) = (true, None);
    }
    inventory
}

fn silent(inventory: &mut Inventory, host: &str) {
    let id = InstanceId::try_from(format!("zookeeper@{host}")).expect("an id");
    let silent = Verdict::unanswered("no answer within 3 s");
    for service in inventory.services.values_mut() {
        service.ready.insert(id.clone(), silent.clone());
        service.healthy = Some(silent.clone());
    }
}

/// A plan that passes the independent check.
fn planned(platform: &Platform, inventory: &Inventory) -> Plan {
    let options = PlanOptions::default();
    let (made, _) = plan(&PlanInput { platform, inventory, options: &options });
    assert_eq!(check(&made, platform, inventory), vec![]);
    made
}

/// The steps that disturb instances, in order: the wave, and the hosts that may be taken.
fn disturbs(made: &Plan) -> Vec<(Wave, String)> {
    let steps = made.steps.iter().filter(|step| matches!(step.kind, StepKind::Roll(_) | StepKind::PickNext { .. }));
    let hosts = |step: &es_cluster::plan::Step| {
        let hosts: Vec<&str> = step.kind.rolls().iter().map(|roll| roll.instance.host.as_str()).collect();
        hosts.join(" ")
    };
    steps.map(|step| (step.wave.expect("a wave"), hosts(step))).collect()
}

#[test]
fn a_member_that_hangs_is_replaced_before_any_other_is_stopped() {
    let platform = ensemble("");
    let mut inventory = by_hand(&platform);
    let made = planned(&platform, &inventory);
    assert!(made.applyable(), "{:?}", made.refusals);
    assert_eq!(disturbs(&made)[0], (Wave::Canary, "node1 node2 node3 node4".to_owned()));

    silent(&mut inventory, "node3");
    let made = planned(&platform, &inventory);
    assert!(made.applyable(), "{:?}", made.refusals);
    let repaired = (Wave::Repair, "node3".to_owned());
    assert_eq!(disturbs(&made)[..2], [repaired, (Wave::Canary, "node1 node2 node4".to_owned())]);
    let warned = |warning: &es_cluster::plan::Warning| warning.message.contains("zookeeper@node3 does not answer");
    assert!(made.warnings.iter().any(warned), "{:?}", made.warnings);

    // Two of three voters may only be slow. With the waiver there is no majority left to lose, and each is replaced on its own.
    silent(&mut inventory, "node2");
    let refused = planned(&platform, &inventory);
    let unasked = refused.standing_refusals().find(|refusal| refusal.name.as_str() == "unasked").expect("a refusal");
    let options =
        PlanOptions { waivers: [(unasked.name.clone(), "they hang".to_owned())].into(), ..PlanOptions::default() };
    let (made, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
    assert_eq!(check(&made, &platform, &inventory), vec![]);
    assert_eq!(disturbs(&made)[..2], [(Wave::Repair, "node2".to_owned()), (Wave::Repair, "node3".to_owned())]);
}

#[test]
fn a_member_that_is_down_is_started_before_any_other_is_stopped() {
    let platform = ensemble("");
    let mut inventory = by_hand(&platform);
    seen(&mut inventory, "node2").process = ProcessObservation::Absent;
    inventory.services.values_mut().for_each(|service| service.ready.retain(|id, _| id.host.as_str() != "node2"));
    let made = planned(&platform, &inventory);
    assert!(made.applyable(), "{:?}", made.refusals);
    assert_eq!(disturbs(&made)[0], (Wave::Repair, "node2".to_owned()));
}

#[test]
fn an_observer_stays_one_and_has_no_vote() {
    let platform = ensemble("");
    let voters: Vec<&str> =
        platform.declared.values().filter(|one| one.votes).map(|one| one.id.host.as_str()).collect();
    assert_eq!(voters, ["node1", "node2", "node3"]);
    let (observer, voter) =
        (file(&platform, "zookeeper@node4", "zoo.cfg"), file(&platform, "zookeeper@node1", "zoo.cfg"));
    assert!(observer.contains("\npeerType=observer\n") && !voter.contains("peerType"), "{observer}{voter}");
    assert!(voter.contains("\nserver.3=10.0.0.3:2888:3888\nserver.4=10.0.0.4:2888:3888:observer\n"), "{voter}");
    // A hung observer costs no vote, and neither does its replacement.
    let mut inventory = by_hand(&platform);
    silent(&mut inventory, "node4");
    let made = planned(&platform, &inventory);
    assert!(made.applyable(), "{:?}", made.refusals);
    assert_eq!(disturbs(&made)[0], (Wave::Repair, "node4".to_owned()));
}

/// The refusals of a plan, with their names.
fn refused(made: &Plan) -> Vec<String> {
    made.refusals.iter().map(|refusal| format!("{}: {} / {}", refusal.name, refusal.message, refusal.help)).collect()
}

#[test]
fn a_log_of_transactions_is_never_left_behind() {
    let platform = ensemble("data-log-dir \"/ssd/zookeeper\"");
    assert!(file(&platform, "zookeeper@node1", "zoo.cfg").contains("\ndataLogDir=/ssd/zookeeper\n"));
    let name = |name: &str| Name::new(name).expect("a name");
    let mut inventory = by_hand(&platform);
    let all = |inventory: &mut Inventory, found: &[&str]| {
        for host in ["node1", "node2", "node3", "node4"] {
            seen(inventory, host).found = found.iter().map(|found| name(found)).collect();
        }
    };
    let rule = "zookeeper.data-log-dir: zookeeper@node1: `data-log-dir` names /ssd/zookeeper";
    let told = refused(&planned(&platform, &inventory));
    assert!(told.iter().any(|one| one.starts_with(&format!("{rule}, which does not exist"))), "{told:#?}");
    all(&mut inventory, &["data", "snapshot", "log", "data-log-dir"]);
    assert_eq!(refused(&planned(&platform, &inventory)), Vec::<String>::new());

    // The process has such a folder, and the file does not declare it.
    let forgot = ensemble("");
    let adoption = seen(&mut inventory, "node1").adoption.as_mut().expect("it was seen");
    adoption.elsewhere.insert(name("data-log-dir"), "/ssd/zookeeper".to_owned());
    let told = refused(&planned(&forgot, &inventory));
    assert!(told.iter().any(|one| one.contains("write `data-log-dir \"/ssd/zookeeper\"` into its role")), "{told:#?}");

    // The log of an instance of es_cluster is moved to its new folder and back, but not from a folder that only an earlier
    // release knew.
    let folder = "/ssd/zookeeper";
    let declared = format!("data-log-dir \"{folder}\"");
    for (was, is, known, moved) in
        [("", declared.as_str(), None, true), (&declared, "", Some(folder), true), (&declared, "", None, false)]
    {
        let (was, is) = (ensemble(was), ensemble(is));
        let mut inventory = scenarios::converged(&was);
        let old = file(&was, "zookeeper@node1", "zoo.cfg");
        for host in ["node1", "node2", "node3", "node4"] {
            let one = seen(&mut inventory, host);
            one.files.get_mut("zoo.cfg").expect("the file").content = Some(old.clone());
            one.parts = known.map(|folder| (name("data-log-dir"), folder.to_owned())).into_iter().collect();
        }
        all(&mut inventory, &["data", "snapshot", "data-log-dir"]);
        let told = refused(&planned(&is, &inventory));
        let left_behind = told.iter().any(|one| one.contains("would start without its last writes"));
        assert_eq!(left_behind, !moved, "{told:#?}");
        all(&mut inventory, &["data", "snapshot", "data-log-dir", "log"]);
        assert_eq!(refused(&planned(&is, &inventory)), Vec::<String>::new());
    }
}

#[test]
fn a_process_that_cannot_be_declared_is_not_taken_over() {
    let role = "zookeeper on=\"node[1-3]\"\nkafka on=\"node[1-3]\" { adopt data=\"/srv/kafka\"; }";
    let platform = cluster(HOSTS, role);
    let mut inventory = scenarios::converged(&platform);
    let Some(Observation::Seen(host)) = inventory.hosts.get_mut(&crate::ids::host("node1")) else {
        panic!("node1 was seen")
    };
    let unfit = vec!["its listeners are SASL_SSL://:9092".to_owned()];
    let adoption = Adoption { keeps: Some(true), unfit, ..Adoption::default() };
    host.instances.get_mut("kafka").expect("a broker").adoption = Some(adoption);
    let told = refused(&planned(&platform, &inventory));
    assert!(told.iter().any(|one| one.starts_with("adoption: kafka@node1: its listeners are SASL_SSL")), "{told:#?}");
}
