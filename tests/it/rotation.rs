//! Plans that replace a secret of the secured log platform, and those that remove a host which knew some.

use crate::modules::SHIPPED;
use crate::needs::{on_host, secret, secured, secured_with};
use es_cluster::cases::converged;
use es_cluster::check::check;
use es_cluster::desired::{Description, DescriptionOrigin, Instance, Platform};
use es_cluster::inventory::{Hold, HoldKind, HostObservation, Inventory, Observation, ProcessObservation, Verdict};
use es_cluster::model::{Digest, HostName, InstanceId, Name, RoleId, Secret, ServiceName};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, Step, StepKind, Warning, plan, rounds};
use serde_json::json;
use std::collections::BTreeMap;

const OLD: &str = "the first value of it";
const NEW: &str = "the second value of it";
const PHASES: [&str; 5] = ["spare-added", "spare-used", "password-changed", "password-used", "spare-removed"];

fn changed() -> (String, Secret) {
    let (name, new) = secret("broker", NEW);
    (name, new.with_previous(OLD))
}

fn checked(platform: &Platform, inventory: &Inventory, options: &PlanOptions) -> Plan {
    let (plan, _) = plan(&PlanInput { platform, inventory, options });
    assert_eq!(check(&plan, platform, inventory), []);
    plan
}

fn plain_plan(platform: &Platform, inventory: &Inventory) -> Plan {
    checked(platform, inventory, &PlanOptions::default())
}

/// A plan with these waivers, and with that for the platform's OpenSearch, which runs as root.
fn waiving(platform: &Platform, inventory: &Inventory, rules: &[&str]) -> Plan {
    let waiver = |rule: &&str| (Name::new(rule).expect("a name"), "a test".to_owned());
    let waivers = rules.iter().chain(&["opensearch.root"]).map(waiver).collect();
    checked(platform, inventory, &PlanOptions { waivers, ..PlanOptions::default() })
}

fn reject_login(inventory: &mut Inventory, host: &str) {
    let broker = InstanceId::new(RoleId::new("kafka").expect("a name"), HostName::new(host).expect("a name"));
    let answers = inventory.services.entry(ServiceName::new("kafka").expect("a name")).or_default();
    answers.ready.insert(broker, Verdict::rejected("it rejects the value of secret `broker`"));
    answers.healthy = Some(Verdict::rejected("a broker rejects the value of secret `broker`"));
}

fn asks_for_outage(plan: &Plan) -> bool {
    plan.refusals.iter().any(|refusal| refusal.name.as_str() == "kafka.outage")
}

fn phases_of(plan: &Plan) -> Vec<&str> {
    let rolling = plan.steps.iter().filter(|step| !step.kind.rolls().is_empty());
    let mut phases: Vec<&str> = rolling.filter_map(|step| Some(step.phase.as_ref()?.as_str())).collect();
    phases.dedup();
    phases
}

fn warning<'a>(plan: &'a Plan, name: &str) -> Option<&'a str> {
    plan.warnings.iter().find(|warning| warning.name.as_str() == name).map(|warning| warning.message.as_str())
}

fn host<'a>(inventory: &'a mut Inventory, name: &str) -> &'a mut HostObservation {
    match inventory.hosts.get_mut(&HostName::new(name).expect("a name")) {
        Some(Observation::Seen(seen)) => seen,
        _ => panic!("{name} was not observed"),
    }
}

/// The platform before the change, and after each of its phases.
fn stages() -> Vec<Platform> {
    let (before, after) = (secured(secret("broker", OLD)), secured(changed()));
    let phases: Vec<Platform> =
        rounds(&after, &converged(&before)).list().map(|round| (*round.platform).clone()).collect();
    [vec![before], phases].concat()
}

#[test]
fn without_the_old_password_of_the_brokers_the_plan_asks_for_an_outage() {
    let running = converged(&secured(secret("broker", OLD)));
    assert!(asks_for_outage(&plain_plan(&secured(secret("broker", NEW)), &running)));
    assert!(!asks_for_outage(&plain_plan(&secured(secret("broker", OLD)), &running)));
}

/// Without the old password es_cluster can't log in either. The brokers then count as down, but refuse each other all the same.
#[test]
fn the_waiver_for_brokers_that_reject_the_login_does_not_replace_the_outage() {
    let (platform, mut running) = (secured(secret("broker", NEW)), converged(&secured(secret("broker", OLD))));
    for name in ["node1", "node2", "node3"] {
        reject_login(&mut running, name);
    }
    let refused = waiving(&platform, &running, &["unasked"]);
    assert!(asks_for_outage(&refused) && !refused.applyable(), "{:?}", refused.refusals);
    let plan = waiving(&platform, &running, &["unasked", "kafka.outage"]);
    assert!(plan.applyable(), "{:?}", plan.refusals);
    let stops_all = plan.steps.iter().filter(|step| step.id.0.starts_with("stop kafka@")).count();
    assert_eq!(stops_all, 3);
}

fn forget_records(inventory: &mut Inventory, hosts: &[&str]) {
    for name in hosts {
        host(inventory, name).instances.get_mut("kafka").expect("a broker").about = None;
    }
}

#[test]
fn brokers_with_another_generation_and_no_record_do_not_count_as_changed() {
    let (platform, mut running) = (secured(secret("broker", NEW)), converged(&secured(secret("broker", OLD))));
    forget_records(&mut running, &["node1", "node2"]);
    reject_login(&mut running, "node3");
    assert!(asks_for_outage(&waiving(&platform, &running, &["unasked"])));
}

/// The plan with the waiver `unasked`, when these brokers have missed the new password and the others have it.
fn plan_after_missed_password(late_hosts: &[&str]) -> Plan {
    let platform = secured(secret("broker", NEW));
    let (mut running, mut earlier) = (converged(&platform), converged(&secured(secret("broker", OLD))));
    // Hosts send no record of a generation that is as declared.
    forget_records(&mut running, &["node1", "node2", "node3"]);
    for name in late_hosts {
        let late = host(&mut earlier, name).instances["kafka"].clone();
        host(&mut running, name).instances.insert("kafka".to_owned(), late);
        reject_login(&mut running, name);
    }
    waiving(&platform, &running, &["unasked"])
}

#[test]
fn one_broker_that_has_missed_the_new_password_is_repaired_without_an_outage() {
    let plan = plan_after_missed_password(&["node3"]);
    assert!(plan.applyable(), "{:?}", plan.refusals);
    let rolled: Vec<String> =
        plan.steps.iter().flat_map(|step| step.kind.rolls()).map(|roll| roll.instance.to_string()).collect();
    assert_eq!(rolled, ["kafka@node3"]);
}

/// The first of them could not get in sync with the second one.
#[test]
fn two_brokers_that_have_missed_the_new_password_need_an_outage_beside_a_ready_one() {
    assert!(asks_for_outage(&plan_after_missed_password(&["node2", "node3"])));
}

#[test]
fn an_interrupted_change_goes_on_with_its_phase() {
    let (stages, declared) = (stages(), secured(changed()));
    for (done, pair) in stages.windows(2).enumerate() {
        let (mut inventory, mut further) = (converged(&pair[0]), converged(&pair[1]));
        let after_a_phase = plain_plan(&declared, &inventory);
        *host(&mut inventory, "node2") = host(&mut further, "node2").clone();
        for plan in [after_a_phase, plain_plan(&declared, &inventory)] {
            assert!(!asks_for_outage(&plan));
            assert_eq!(phases_of(&plan), PHASES[done..]);
        }
    }
    assert_eq!(phases_of(&plain_plan(&declared, &converged(&stages[5]))), [""; 0]);
}

#[test]
fn only_the_first_two_phases_need_the_old_password_and_no_client_gets_it() {
    let without_previous = secured(secret("broker", NEW));
    for (done, stage) in stages().iter().enumerate() {
        assert_eq!(on_host(stage, "node1").contains(OLD), done <= 2, "after {done} phases");
        assert_eq!(
            asks_for_outage(&plain_plan(&without_previous, &converged(stage))),
            done <= 2,
            "after {done} phases"
        );
        assert!(!on_host(stage, "app1").contains(OLD) && !on_host(stage, "app1").contains(NEW));
    }
}

#[test]
fn a_broker_from_a_backup_does_not_take_the_others_back_to_the_old_password() {
    let declared = secured(changed());
    let (mut inventory, mut backup) = (converged(&declared), converged(&secured(secret("broker", OLD))));
    let mut restored = host(&mut backup, "node2").instances.remove("kafka").expect("the broker");
    restored.process = ProcessObservation::Absent;
    host(&mut inventory, "node2").instances.insert("kafka".to_owned(), restored);
    assert_eq!(rounds(&declared, &inventory).first.phases.len(), 0);
}

#[test]
fn the_phases_do_not_go_on_while_a_removed_broker_runs() {
    let (stages, mut declared) = (stages(), secured(changed()));
    let mut inventory = converged(&stages[1]);
    let first_phase = |platform: &Platform, inventory: &Inventory| {
        rounds(platform, inventory).first.phases.values().map(|one| one.phase.name.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(first_phase(&declared, &inventory), ["spare-used"]);
    let id = InstanceId::new(RoleId::new("kafka-old").expect("a name"), HostName::new("node3").expect("a name"));
    let broker = stages[0].declared.values().find(|one| one.id.role.as_str() == "kafka").expect("a broker");
    declared.removed.insert(id.clone(), Instance { id, ..broker.clone() });
    let running = host(&mut converged(&stages[0]), "node3").instances["kafka"].clone();
    host(&mut inventory, "node3").instances.insert("kafka-old".to_owned(), running);
    assert_eq!(first_phase(&declared, &inventory), ["spare-added"]);
}

/// The platform runs with the old password, and Kafka reports the account that the shipper has from it.
fn with_retired_account() -> Inventory {
    let mut inventory = converged(&secured(secret("broker", OLD)));
    answer_of_kafka(&mut inventory, "retired-accounts", "shipper-0123abcd");
    inventory
}

fn answer_of_kafka(inventory: &mut Inventory, setting: &str, entry: &str) {
    let kafka = inventory.services.get_mut(&ServiceName::new("kafka").expect("a name")).expect("Kafka");
    kafka.settings.insert(Name::new(setting).expect("a name"), Ok(json!([entry])));
}

/// The place of the step that writes a setting of Kafka.
fn repair_in(plan: &Plan, name: &str) -> Option<usize> {
    plan.steps.iter().position(|step| match &step.kind {
        StepKind::Repair { service, setting, .. } => service.as_str() == "kafka" && setting.as_str() == name,
        _ => false,
    })
}

fn deletion_in(plan: &Plan) -> Option<usize> {
    repair_in(plan, "retired-accounts")
}

#[test]
fn the_old_account_of_a_client_is_deleted_after_all_clients_have_changed() {
    let plan = plain_plan(&secured(changed()), &with_retired_account());
    let last_roll = |role: &str| {
        plan.steps.iter().rposition(|step| step.kind.rolls().iter().any(|roll| roll.instance.role.as_str() == role))
    };
    for client in ["indexer", "shipper"] {
        assert!(last_roll(client).expect(client) < deletion_in(&plan).expect("a deletion"));
    }
    assert_eq!(warning(&plan, Warning::OLD_LOGINS), None);
}

#[test]
fn the_old_account_stays_with_a_warning_while_a_client_can_not_change() {
    let (declared, mut inventory) = (secured(changed()), with_retired_account());
    let canaries = checked(&declared, &inventory, &PlanOptions { canary_only: true, ..PlanOptions::default() });
    assert!(deletion_in(&canaries).is_none() && warning(&canaries, Warning::OLD_LOGINS).is_some());

    let shipper = host(&mut inventory, "app1").instances.get_mut("shipper").expect("the shipper");
    let (by, why) = (String::new(), String::new());
    shipper.held = Some(Hold { by, why, what: HoldKind::Stopped, from: None, to: None, failed: false });
    let held = plain_plan(&declared, &inventory);
    assert_eq!(deletion_in(&held), None);
    let says =
        "kafka still accepts earlier passwords of its clients, until all instances of shipper run their declared files";
    assert_eq!(warning(&held, Warning::OLD_LOGINS), Some(says));
}

#[test]
fn the_old_accounts_are_deleted_also_if_the_service_could_not_name_them() {
    let (before, after) = (secured(secret("broker", OLD)), secured(changed()));
    assert!(deletion_in(&plain_plan(&after, &converged(&before))).is_some());
    assert_eq!(deletion_in(&plain_plan(&after, &converged(&after))), None);
}

#[test]
fn a_client_on_a_canary_host_does_not_change_before_its_account_exists() {
    let edits = [("hosts {", "rollout { scope \"host\"; }\nhosts {"), ("shipper on=\"app1\"", "shipper on=\"node1\"")];
    let mut inventory = converged(&secured_with(&SHIPPED, secret("broker", OLD), &edits));
    answer_of_kafka(&mut inventory, "accounts", "shipper-89abcdef does not exist");
    let plan = plain_plan(&secured_with(&SHIPPED, changed(), &edits), &inventory);
    let is_of_shipper = |step: &Step| step.kind.rolls().iter().any(|roll| roll.instance.role.as_str() == "shipper");
    let accounts = repair_in(&plan, "accounts").expect("a step for the accounts");
    assert!(accounts < plan.steps.iter().position(is_of_shipper).expect("a step for the shipper"));
}

/// What the plan says of secrets after these edits. The platform had a shipper on app1 and app2.
fn known_after(edits: &[(&str, &str)]) -> Option<String> {
    let second_app =
        [(r#"app1 address="10.0.1.1""#, r#""app[1-2]" address="10.0.1.[1-2]""#), ("on=\"app1\"", "on=\"app[1-2]\"")];
    let before = secured_with(&SHIPPED, secret("broker", OLD), &second_app);
    let origin =
        DescriptionOrigin { file: String::new(), modules: None, by: String::new(), from: String::new(), commit: None };
    let mut record =
        Description::new(before.cluster.clone(), Digest::of(b""), origin, BTreeMap::new(), Vec::new()).record;
    record.set_instances(before.declared.values().map(|one| (&one.id, &one.service)));
    let after = secured_with(&SHIPPED, secret("broker", OLD), &[&second_app, edits].concat());
    let mut inventory = converged(&after);
    host(&mut inventory, "node1").description = Some(record);
    warning(&plain_plan(&after, &inventory), Warning::KNOWN_SECRETS).map(|says| says.split(". ").take(1).collect())
}

#[test]
fn the_removal_of_a_host_names_the_secrets_that_it_knew() {
    assert_eq!(known_after(&[]), None);
    let of_app = Some("app2 knew a password that is derived from broker".to_owned());
    assert_eq!(known_after(&[("on=\"app[1-2]\"", "on=\"app1\"")]), of_app, "it stays in `hosts`");
    assert_eq!(known_after(&[("app[1-2]", "app1"), ("10.0.1.[1-2]", "10.0.1.1")]), of_app);
    let of_server = known_after(&[("on=\"node[1-3]\"", "on=\"node[1-2]\"")]);
    assert_eq!(
        of_server.as_deref(),
        Some("node3 knew the secrets broker, search; the key of a certificate of the CA internal")
    );
    let of_last_shippers = known_after(&[("; shipper on", "; /-shipper on")]);
    assert_eq!(
        of_last_shippers.as_deref(),
        Some("app1, app2 knew any secret or key of the removed roles pulse, shipper")
    );
}
