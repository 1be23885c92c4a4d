//! A change that deletes data says so in every format, comes after the canary, and is never made by an adoption.

use crate::bad::Texts;
use crate::scenarios::{converged, platform_of};
use es_cluster::check::{Violation, check};
use es_cluster::desired::Platform;
use es_cluster::inventory::{
    Durations, Hold, HoldKind, InstanceObservation, Inventory, Observation, ProcessObservation,
};
use es_cluster::model::Name;
use es_cluster::plan::{Plan, PlanInput, PlanOptions, Request, Step, StepKind, Wave, plan};
use es_cluster::render::{self, Format, RolePlaces, ShownPlan, TextOptions};
use serde_json::json;

const WEEK: i64 = 604_800_000;

fn brokers(role: &str) -> Platform {
    let texts = Texts::shipped_modules();
    let cluster = format!(
        r#"cluster "logs" {{ supervisor "supervisord"; }}
        versions {{ supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; }}
        hosts {{ "node[1-3]" address="127.0.0.[1-3]"; }}
        roles {{ kafka on="node[1-3]" {{ {role} }}; }}"#
    );
    platform_of(&texts, &cluster)
}

fn adopting(role: &str) -> Platform {
    brokers(&format!(r#"adopt data="/var/lib/kafka"; {role}"#))
}

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

/// Brokers that keep messages for a week, of which each has 100 that are older than a day.
fn keeping_a_week() -> Inventory {
    let platform = brokers("");
    let mut inventory = converged(&platform);
    let answers = inventory.services.values_mut().next().expect("a service");
    for id in platform.declared.keys() {
        let own = [
            ("log-defaults", json!({ "log.retention.ms": WEEK, "log.segment.bytes": 1 << 30 })),
            ("deletes.retention", json!([{ "messages": 100, "bytes": null }])),
            ("deletes.cleanup", json!([])),
        ];
        answers.own.insert(id.clone(), own.map(|(setting, value)| (name(setting), Ok(value))).into());
    }
    inventory
}

fn instances(inventory: &mut Inventory) -> impl Iterator<Item = &mut InstanceObservation> {
    inventory.hosts.values_mut().filter_map(|host| match host {
        Observation::Seen(host) => host.instances.get_mut("kafka"),
        Observation::Unseen(_) => None,
    })
}

fn started_by_hand() -> Inventory {
    let mut inventory = keeping_a_week();
    for instance in instances(&mut inventory) {
        let ProcessObservation::Running(mut running) = instance.process.clone() else { panic!("it runs") };
        (running.stranger, running.supervised) = (true, None);
        let process = ProcessObservation::Running(running);
        *instance = InstanceObservation { process, has_data: true, ..InstanceObservation::default() };
    }
    inventory
}

fn planned(platform: &Platform, inventory: &Inventory, options: &PlanOptions) -> Plan {
    let plan = plan(&PlanInput { platform, inventory, options }).0;
    assert_eq!(check(&plan, platform, inventory), []);
    plan
}

/// The steps that change settings or instances, or wait; a `!` marks those that delete.
fn order(plan: &Plan) -> Vec<String> {
    let is_shown = |step: &&Step| step.kind.service().is_some() || !step.kind.rolls().is_empty();
    let line = |step: &Step| format!("{}{}", step.id.0, if step.deletes.is_empty() { "" } else { " !" });
    plan.steps.iter().filter(is_shown).map(line).collect()
}

#[test]
fn a_shorter_retention_comes_last_and_the_canary_restarts_with_the_old_one() {
    let plan = planned(&brokers(r#"retention "1d"; heap "2g""#), &keeping_a_week(), &PlanOptions::default());
    let expected = [
        "keep log-defaults of kafka@node1",
        "keep log-defaults of kafka@node2",
        "keep log-defaults of kafka@node3",
        "canary kafka",
        "rest kafka",
        "kafka healthy",
        "set log-defaults of kafka@node1 !",
        "kafka healthy (2)",
        "set log-defaults of kafka@node2 !",
        "set log-defaults of kafka@node3 !",
        "kafka healthy (3)",
    ];
    assert_eq!(order(&plan), expected);
    let first_value = plan.steps.iter().find_map(|step| match &step.kind {
        StepKind::Repair { value, .. } => Some(&value["log.retention.ms"]),
        _ => None,
    });
    assert_eq!(first_value, Some(&json!(WEEK)));
    assert_eq!(Plan::from_json(&plan.to_json(None)).expect("it is read again"), plan);
}

#[test]
fn a_longer_retention_comes_first_and_is_no_point_of_no_return() {
    let plan = planned(&brokers(r#"retention "30d""#), &keeping_a_week(), &PlanOptions::default());
    assert_eq!(order(&plan)[0], "set log-defaults of kafka@node1");
    assert!(!plan.deletes_data() && !plan.to_json(None).contains("\"deletes\""));
}

#[test]
fn every_format_says_what_is_deleted_and_how_much() {
    let (platform, inventory) = (&brokers(r#"retention "1d""#), &keeping_a_week());
    let (plan, report) = plan(&PlanInput { platform, inventory, options: &PlanOptions::default() });
    let shown = ShownPlan {
        plan: &plan,
        report: &report,
        platform,
        durations: &Durations::default(),
        places: &RolePlaces::new(),
    };
    for format in Format::ALL {
        let text = render::plan(*format, &shown, &TextOptions::default());
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase();
        let mark = if *format == Format::Json { "\"deletes\":" } else { "point of no return" };
        for part in [mark, "messages older than 1d (until now: 7d)", "up to 100 messages"] {
            assert!(text.contains(part), "{} lacks `{part}`: {text}", format.name());
        }
    }
}

#[test]
fn nothing_is_deleted_by_a_canary_alone_after_a_failed_one_or_by_a_start() {
    let platform = brokers(r#"retention "1d"; heap "2g""#);
    let deletes = |inventory: &Inventory, options: PlanOptions| planned(&platform, inventory, &options).deletes_data();
    assert!(!deletes(&keeping_a_week(), PlanOptions { canary_only: true, ..PlanOptions::default() }));
    assert!(!deletes(&keeping_a_week(), PlanOptions { request: Some(Request::Start), ..PlanOptions::default() }));

    let mut failed = keeping_a_week();
    let canary = instances(&mut failed).next().expect("an instance");
    let from = platform.declared.values().next().map(|declared| declared.content_generation);
    let (by, why) = (String::new(), String::new());
    canary.held = Some(Hold { by, why, what: HoldKind::RolledBack, from, to: canary.current, failed: false });
    assert_eq!(order(&planned(&platform, &failed, &PlanOptions::default())), [""; 0]);
}

#[test]
fn a_broker_that_is_down_deletes_at_its_start() {
    let mut inventory = keeping_a_week();
    instances(&mut inventory).next().expect("an instance").process = InstanceObservation::default().process;
    let answers = inventory.services.values_mut().next().expect("a service");
    answers.own.pop_first();
    answers.ready.pop_first();
    let plan = planned(&brokers(r#"retention "1d""#), &inventory, &PlanOptions::default());
    assert_eq!(order(&plan)[0], "start kafka@node1 !");
}

/// The brokers have `log.retention.ms` of a week beside `log.retention.hours=24`, and the role says a day.
#[test]
fn an_adoption_that_would_delete_is_refused_with_the_line_to_write_and_has_no_waiver() {
    let waivers = [(name("adoption-deletes"), "I know".to_owned())].into();
    let options = PlanOptions { waivers, ..PlanOptions::default() };
    let plan = planned(&adopting(r#"retention "1d""#), &started_by_hand(), &options);
    let refusals: Vec<_> =
        plan.standing_refusals().filter(|refusal| refusal.name == name("adoption-deletes")).collect();
    let [refusal] = refusals.as_slice() else { panic!("{:#?}", plan.refusals) };
    assert!(refusal.message.ends_with("node3: the adoption would delete messages older than 1d (until now: 7d)"));
    assert!(refusal.help.starts_with("write retention \"7d\" into its role"), "{}", refusal.help);

    let plan = planned(&adopting(""), &started_by_hand(), &PlanOptions::default());
    assert!(!plan.deletes_data() && plan.refusals.iter().all(|refusal| !refusal.message.contains("delete")));
}

#[test]
fn the_removal_of_a_larger_dynamic_limit_is_a_point_of_no_return_that_no_adoption_makes() {
    let role = "config { log.retention.bytes 1000; }";
    let with_larger_limit = |mut inventory: Inventory| {
        let answers = inventory.services.values_mut().next().expect("a service");
        answers.settings.insert(name("default-settings"), Ok(json!({ "log.retention.bytes": "5000" })));
        for id in brokers(role).declared.keys() {
            answers.own.entry(id.clone()).or_default().insert(name("broker-settings"), Ok(json!({})));
        }
        inventory
    };
    let options = PlanOptions {
        waivers: [(name("kafka.shorter-retention"), "I know".to_owned())].into(),
        ..PlanOptions::default()
    };
    let plan = planned(&brokers(role), &with_larger_limit(converged(&brokers(role))), &options);
    assert!(
        plan.applyable() && order(&plan).contains(&"remove default-settings of kafka !".to_owned()),
        "{:#?}",
        order(&plan)
    );

    let plan = planned(&adopting(role), &with_larger_limit(started_by_hand()), &options);
    let says = "kafka: the adoption would delete messages that the overriding log.retention.bytes keeps";
    assert!(plan.standing_refusals().any(|refusal| refusal.message == says), "{:#?}", plan.refusals);
}

#[test]
fn an_adoption_is_refused_while_it_is_not_known_what_the_process_keeps() {
    let mut inventory = started_by_hand();
    for own in inventory.services.values_mut().flat_map(|answers| answers.own.values_mut()) {
        own.insert(name("deletes.cleanup"), Err("error 31: not authorized".to_owned()));
    }
    let plan = planned(&adopting(""), &inventory, &PlanOptions::default());
    let refusal = plan.refusals.iter().find(|refusal| refusal.name == name("kafka.cleanup")).expect("a refusal");
    assert!(refusal.message.ends_with("whether the adoption would delete data: error 31: not authorized"));
}

#[test]
fn the_check_finds_a_deletion_that_comes_too_early_or_in_an_adoption() {
    let (platform, inventory) = (brokers(r#"retention "1d""#), keeping_a_week());
    let good = planned(&platform, &inventory, &PlanOptions::default());
    let mut early = good.clone();
    let canary = early.steps.iter().find(|step| step.wave == Some(Wave::Canary)).expect("a canary").after.clone();
    early.steps.iter_mut().find(|step| !step.deletes.is_empty()).expect("a deletion").after = canary;
    let violations = check(&early, &platform, &inventory);
    assert!(violations.iter().any(|one| matches!(one, Violation::DeletesBeforeCanary { .. })), "{violations:?}");
    assert!(violations.iter().any(|one| matches!(one, Violation::DeletesUngated { .. })), "{violations:?}");

    let violations = check(&good, &platform, &started_by_hand());
    assert!(violations.iter().any(|one| matches!(one, Violation::AdoptionDeletes { .. })), "{violations:?}");
}
