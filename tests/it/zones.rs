//! Zones in plans that no case of a module can ask for, and in `esplan status`.

use crate::bad::Texts;
use crate::scenarios::platform_of;
use es_cluster::cases::converged;
use es_cluster::check::check;
use es_cluster::desired::Platform;
use es_cluster::inventory::{InstanceObservation, Inventory, Observation, Previous, ProcessObservation, zone_losses};
use es_cluster::model::{AnswerContent, CaseAnswer, InstanceId, Name};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, Request, StepKind, Target, plan};
use es_cluster::probe::{GivenAnswers, Prober, judge_zone_losses};
use es_cluster::render::{self, Status};
use serde_json::{Value, json};
use std::sync::{Arc, LazyLock};

static SHIPPED: LazyLock<Texts> = LazyLock::new(Texts::shipped_modules);

const SEARCH: &str = r#"opensearch on="node[1-4]""#;

/// A platform whose hosts are in these zones, one letter for each; `-` is no zone.
fn declared(zones: &str, roles: &str) -> Platform {
    let host = |(number, zone)| {
        let zone = if zone == '-' { String::new() } else { format!("zone=\"{zone}\"") };
        format!("node{number} address=\"127.0.0.{number}\" {zone}\n")
    };
    let hosts: String = (1..).zip(zones.chars()).map(host).collect();
    let cluster = format!(
        r#"cluster "logs" {{ supervisor "supervisord"; user "search"; }}
        versions {{ supervisord "4.3.0"; jdk "17.0.9"; opensearch "2.19.4"; }}
        hosts {{ {hosts} }}
        roles {{ {roles}; }}"#
    );
    platform_of(&SHIPPED, &cluster)
}

fn running(platform: &Platform, awareness: Value) -> Inventory {
    let mut inventory = converged(platform);
    let service = inventory.services.values_mut().next().expect("a service");
    service.settings.insert(Name::new("awareness").expect("a name"), Ok(awareness));
    inventory
}

fn observed<'a>(inventory: &'a mut Inventory, id: &InstanceId) -> &'a mut InstanceObservation {
    let Some(Observation::Seen(host)) = inventory.hosts.get_mut(&id.host) else { panic!("{id} was not seen") };
    host.instances.get_mut(id.role.as_str()).expect("an instance")
}

fn planned(platform: &Platform, inventory: &Inventory, options: &PlanOptions) -> Plan {
    let plan = plan(&PlanInput { platform, inventory, options }).0;
    assert_eq!(check(&plan, platform, inventory), []);
    plan
}

/// The values that a plan gives to awareness, and `roll` for each run of steps that change instances.
fn course(plan: &Plan) -> Vec<String> {
    let word = |kind: &StepKind| match kind {
        StepKind::Repair { setting, value, .. } if setting.as_str() == "awareness" => Some(value.to_string()),
        _ => (!kind.rolls().is_empty()).then(|| "roll".to_owned()),
    };
    let mut words: Vec<String> = plan.steps.iter().filter_map(|step| word(&step.kind)).collect();
    words.dedup();
    words
}

fn only(target: &str, platform: &Platform) -> PlanOptions {
    PlanOptions { only: vec![Target::parse(target, platform).expect("a target")], ..PlanOptions::default() }
}

#[test]
fn awareness_waits_until_every_node_has_its_zone() {
    let (platform, inventory) = (declared("abca", SEARCH), running(&declared("----", SEARCH), Value::Null));
    assert_eq!(course(&planned(&platform, &inventory, &PlanOptions::default())), ["roll", "\"zone\""]);
    let canary = PlanOptions { canary_only: true, ..PlanOptions::default() };
    assert_eq!(course(&planned(&platform, &inventory, &canary)), ["roll"]);
    let one_zone = planned(&platform, &inventory, &only("zone:a", &platform));
    assert_eq!(course(&one_zone), ["roll"]);
    let mut hosts: Vec<&str> =
        one_zone.steps.iter().flat_map(|step| step.kind.rolls()).map(|roll| roll.instance.host.as_str()).collect();
    hosts.sort_unstable();
    hosts.dedup();
    assert_eq!(hosts, ["node1", "node4"]);
    // A run that was lost after the last restart.
    assert_eq!(course(&planned(&platform, &running(&platform, Value::Null), &PlanOptions::default())), ["\"zone\""]);
}

#[test]
fn awareness_waits_for_the_removal_of_a_node_without_a_zone() {
    let inventory = running(&declared("----", SEARCH), Value::Null);
    let platform = declared("abc-", r#"opensearch on="node[1-3]""#).with_observed(&inventory, &|_| None, None);
    let plan = planned(&platform, &inventory, &PlanOptions::default());
    assert!(plan.steps.iter().flat_map(|step| step.kind.rolls()).any(|roll| roll.instance.host.as_str() == "node4"));
    assert_eq!(course(&plan), ["roll", "\"zone\""]);
}

#[test]
fn a_rollback_of_one_node_to_no_zone_ends_awareness_first() {
    let (before, platform) = (declared("----", SEARCH), declared("abca", SEARCH));
    let mut inventory = running(&platform, "zone".into());
    for (id, earlier) in &before.declared {
        let (generation, software) = (earlier.content_generation, earlier.software.to_vec());
        let (restart, about) = (Some(earlier.restart_generation), Some(earlier.about()));
        let instance = observed(&mut inventory, id);
        instance.generations.push(generation);
        instance.previous = Some(Previous { generation, software, phased: false, restart, about });
    }
    let options = PlanOptions { request: Some(Request::Rollback), ..only("node2", &platform) };
    assert_eq!(course(&planned(&platform, &inventory, &options)), ["null", "roll"]);
}

#[test]
fn a_service_that_loses_its_zones_while_it_is_down_ends_awareness_at_its_start() {
    let before = declared("abca", SEARCH);
    let mut inventory = converged(&before);
    inventory.services.clear();
    before.declared.keys().for_each(|id| observed(&mut inventory, id).process = ProcessObservation::Absent);
    assert_eq!(course(&planned(&declared("----", SEARCH), &inventory, &PlanOptions::default())), ["roll", "null"]);
}

/// The status of search nodes that have the copies of each shard on these hosts. The nodes of `down` do not serve.
async fn status(platform: Platform, shards: &[&[u8]], down: &[&str]) -> Status {
    let mut inventory = converged(&platform);
    for service in inventory.services.values_mut() {
        service.ready.retain(|id, _| !down.contains(&id.host.as_str()));
    }
    let copies = shards.iter().enumerate().flat_map(|(shard, hosts)| hosts.iter().map(move |host| (shard, host)));
    let row = |(shard, host)| json!({ "index": "logs", "shard": format!("{shard}"), "state": "STARTED", "node": format!("opensearch@node{host}") });
    let text = copies.map(row).collect::<Value>().to_string();
    let content = AnswerContent::Text { to: "/_cat/shards".to_owned(), status: None, headers: <_>::default(), text };
    let down = down.iter().map(ToString::to_string).collect();
    let platform = Arc::new(platform);
    let answers = GivenAnswers::new(vec![CaseAnswer { content, on: None, distance: 0 }], down);
    let prober = Prober::with_answers(Arc::clone(&platform), Arc::new(answers));
    let mut losses = zone_losses(&platform, &inventory);
    judge_zone_losses(&platform, &mut losses, &prober).await;
    render::status(&platform, &inventory).with_zones(&platform, &losses)
}

fn verdicts(status: &Status) -> Vec<Option<bool>> {
    status.zones.iter().map(|zone| zone.survives).collect()
}

const THREE_VOTERS: &str = r#"opensearch on="node[1-4]" { on "node4" { node-roles "data"; }; }"#;

#[tokio::test]
async fn status_names_the_shards_that_a_zone_would_take_along() {
    let status = status(declared("abca", THREE_VOTERS), &[&[1, 2], &[1, 4], &[3, 4]], &[]).await;
    assert_eq!(verdicts(&status), [Some(false), Some(true), Some(true)]);
    assert!(status.healthy, "zones do not count for the exit code");
    let text = status.text(false);
    let expected = "zone a: the platform would not survive its loss\n  \
        opensearch: a shard has all its started copies on these nodes: [logs][1]";
    assert!(text.contains(expected) && text.contains("    help: give the index a replica; awareness"), "{text}");
    assert!(text.contains("zone b: the platform would survive its loss\n") && !text.contains("[logs][0]"), "{text}");
    let json: Value = serde_json::from_str(&status.json()).expect("JSON");
    assert_eq!(json["zones"][0]["failures"][0]["rule"], "opensearch.only-copy");
    assert_eq!(json["services"][0]["instances"][3]["zone"], "a");
}

#[tokio::test]
async fn an_instance_that_is_down_counts_as_lost_with_every_zone() {
    let status = status(declared("abca", THREE_VOTERS), &[&[1, 2], &[3, 4]], &["node4"]).await;
    assert_eq!(verdicts(&status), [Some(true), Some(true), Some(false)]);
    let [failure] = status.zones[2].failures.as_slice() else { panic!("{status:?}") };
    assert!(failure.says.contains("[logs][1]"), "{failure:?}");
    assert_eq!(failure.help.as_deref(), Some("first bring back opensearch@node4"));
}

#[tokio::test]
async fn status_counts_voters_and_finds_a_service_in_one_zone() {
    let text = status(declared("abca", SEARCH), &[], &[]).await.text(false);
    assert_eq!(text.matches("opensearch: 2 of 4 voters would remain, and a majority is 3").count(), 1, "{text}");
    let without_one = status(declared("abca", THREE_VOTERS), &[], &["node1"]).await;
    assert_eq!(verdicts(&without_one), [Some(true), Some(false), Some(false)]);
    let text = status(declared("aaaa", SEARCH), &[], &[]).await.text(false);
    assert!(text.contains("opensearch: all its instances are in this zone\n    help: add an instance"), "{text}");
    let without_zones = status(declared("----", SEARCH), &[], &[]).await;
    assert!(!without_zones.json().contains("zone") && !without_zones.text(false).contains("zone"));
}

#[tokio::test]
async fn rules_that_judge_one_instance_or_were_not_asked_leave_it_unknown() {
    let mut platform = declared("abca", THREE_VOTERS);
    let inventory = converged(&platform);
    let of_snapshot = render::status(&platform, &inventory).with_zones(&platform, &zone_losses(&platform, &inventory));
    assert_eq!(verdicts(&of_snapshot), [None; 3]);
    for service in platform.services.values_mut() {
        Arc::make_mut(&mut service.module).rolling.stops_together = false;
    }
    let status = status(platform, &[&[1, 4]], &[]).await;
    assert_eq!(verdicts(&status), [None; 3]);
    assert!(status.text(false).contains("opensearch: not known: the safety rules of its module judge only one"));
}
