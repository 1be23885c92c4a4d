//! Outputs for people are short, name each cause once, and raise no false alarm. `fixtures/outputs` has those of a secured log
//! platform on three hosts.

mod commands;
mod deletions;
mod edits;
mod log_platform;

use crate::golden;
use crate::platform::drive::{paused, settle};
use es_cluster::inventory::{Inventory, NotObserved, Observation, Verdict};
use es_cluster::model::{HostName, InstanceId, Name, RoleId, ServiceName};
use es_cluster::plan::{PlanOptions, Target};
use es_cluster::render::Detail;
use es_cluster::sim::{Faults, GenerationFault};
use log_platform::{FILE, LogPlatform, edited, progress_text, with_hosts};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::Path;

/// The most lines of each output, on three hosts.
const LIMITS: [(&str, usize); 9] = [
    ("first-plan", 50),
    ("first-run", 60),
    ("one-setting", 25),
    ("zones-metrics-backup", 70),
    ("status", 30),
    ("status-dead-host", 30),
    ("plan-dead-host", 15),
    ("wrong-password", 15),
    ("failed-canary", 20),
];

/// `esplan` adds the time and the digest to a plan that can be applied.
const BELOW_PLAN: usize = 2;

/// Fails for template text, escaped JSON and `null`.
#[track_caller]
pub(crate) fn assert_no_machine_talk(text: &str) {
    let is_diff = |line: &&str| line.strip_prefix("      ").is_some_and(|line| line.starts_with(['+', '-', ' ', '@']));
    for line in text.lines().filter(|line| !is_diff(line)) {
        let has_null = line.split(|c: char| !c.is_alphanumeric()).any(|word| word == "null");
        assert!(!has_null && !["{{", "{%", "\\\"", "{\""].iter().any(|part| line.contains(part)), "{line}\nin\n{text}");
    }
}

fn id(role: &str, host: &str) -> InstanceId {
    InstanceId::new(RoleId::new(role).expect("a role"), HostName::new(host).expect("a host"))
}

fn search() -> ServiceName {
    ServiceName::new("opensearch").expect("a name")
}

fn with_dead_host(mut inventory: Inventory) -> Inventory {
    let why = "looking at the host: the host can't be reached: no answer from 10.0.0.3:22 within 10 s; \
               help: check that the host is up and that no firewall blocks the port";
    let host = HostName::new("node3").expect("a host");
    inventory.services.values_mut().for_each(|service| service.ready.retain(|id, _| id.host != host));
    inventory.hosts.insert(host, Observation::Unseen(NotObserved { why: why.to_owned() }));
    inventory
}

/// The answers of a real OpenSearch, as the probes report them.
fn with_wrong_password(mut inventory: Inventory) -> Inventory {
    let says = |id: &InstanceId| {
        format!(
            "{id}: GET :9200/: it rejects the value of secret `opensearch-es-cluster` (it answered 401); if it still runs \
             with the previous value, declare where that is with `previous` in the secret's block"
        )
    };
    let of_first = says(&id("opensearch", "node1"));
    for (name, service) in &mut inventory.services {
        if *name == search() {
            service.ready.iter_mut().for_each(|(id, verdict)| *verdict = Verdict::rejected(says(id)));
            service.healthy = Some(Verdict::rejected(of_first.clone()));
        }
        if ["opensearch", "indexer"].contains(&name.as_str()) {
            service.settings.values_mut().for_each(|value| *value = Err(of_first.clone()));
        }
    }
    inventory
}

/// The setting of a repository that OpenSearch does not know yet.
fn without_repository(mut inventory: Inventory) -> Inventory {
    let settings = &mut inventory.services.get_mut(&search()).expect("a service").settings;
    settings.insert(Name::new("repository").expect("a name"), Ok(json!({ "backups": "new" })));
    settings.insert(Name::new("refuse.foreign-repository").expect("a name"), Ok(json!("")));
    inventory
}

fn with_zones_metrics_and_backup(file: &str) -> String {
    let hosts = file.matches("number=").count();
    let zoned = (1..=hosts).fold(file.to_owned(), |text, number| {
        let zone = ["a", "b", "c"][(number - 1) * 3 / hosts];
        edited(&text, &format!("number={number}\n"), &format!("number={number} zone=\"{zone}\"\n"))
    });
    let text = edited(&zoned, "versions {", "versions {\nprometheus \"2.42.0\"");
    let text = edited(&text, "roles {", "roles {\nprometheus on=\"node1\"");
    edited(
        &text,
        "user \"es_cluster\"\n",
        "user \"es_cluster\"\nrepository \"backups\" folder=\"/mnt/backups\" keep=\"7d\"\n",
    )
}

/// The outputs of `LIMITS`, from the life of one platform.
async fn outputs(file: &str) -> BTreeMap<&'static str, String> {
    let (mut logs, mut texts) = (LogPlatform::new(file), BTreeMap::new());
    let mut add_plan = |name, logs: &LogPlatform, inventory: &Inventory| {
        assert_no_machine_talk(&logs.plan_text(inventory, Detail::Full));
        texts.insert(name, logs.plan_text(inventory, Detail::Brief));
    };
    let empty = logs.observe().await;
    add_plan("first-plan", &logs, &empty);
    let first_run = logs.apply().await;
    first_run.assert_done();
    settle(&logs.cluster).await;

    let well = logs.observe().await;
    let dead = with_dead_host(well.clone());
    let statuses = [("status", logs.status(&well).await), ("status-dead-host", logs.status(&dead).await)];
    add_plan("plan-dead-host", &logs, &dead);
    add_plan("wrong-password", &logs, &with_wrong_password(well));

    logs.declare(&with_zones_metrics_and_backup(file));
    let inventory = without_repository(logs.observe().await);
    add_plan("zones-metrics-backup", &logs, &inventory);

    logs.declare(&edited(file, "acls \"strict\"", "acls \"strict\"\nconfig { num.io.threads 4; }"));
    let inventory = logs.observe().await;
    add_plan("one-setting", &logs, &inventory);
    let brokers = logs.platform.declared.values().filter(|instance| instance.id.role.as_str() == "kafka");
    let bad = brokers.map(|broker| (broker.content_generation, GenerationFault::GivesUp)).collect();
    logs.cluster.set_faults(Faults { bad, ..Faults::default() });
    let failed = progress_text(&logs.apply().await).await;
    let from_failure = failed.lines().skip_while(|line| !line.contains("FAILED")).map(|line| format!("{line}\n"));

    texts.insert("failed-canary", from_failure.collect::<Vec<_>>().concat());
    texts.insert("first-run", texts["first-plan"].clone() + &progress_text(&first_run).await);
    texts.extend(statuses.map(|(name, status)| (name, status.brief(false))));
    for text in texts.values() {
        assert_no_machine_talk(text);
    }
    texts
}

fn lines(text: &str) -> usize {
    text.lines().count() + if text.contains("\nPlan: ") { BELOW_PLAN } else { 0 }
}

#[test]
fn the_outputs_of_a_log_platform_are_short_on_three_hosts_and_on_many() {
    // The simulator needs minutes for the starts of 90 hosts.
    let hosts = if crate::random::is_tier("accept") { 90 } else { 18 };
    let (few, many) = (paused(outputs(FILE)), paused(outputs(&with_hosts(hosts))));
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/outputs");
    let difference = |(name, text): (&&str, &String)| {
        golden::difference(&folder.join(format!("{name}.txt")), &crate::scenarios::numbered(text, 12))
    };
    golden::assert_equal(&few.iter().filter_map(difference).collect::<Vec<_>>());
    for (name, limit) in LIMITS {
        let (few, many) = (&few[name], &many[name]);
        println!("{name}: {} lines, and {} with {hosts} hosts", lines(few), lines(many));
        assert!((1..=limit).contains(&lines(few)), "{few}");
        assert!(lines(many) * 2 <= lines(few) * 3, "{few}\nand with {hosts} hosts:\n{many}");
        assert!(
            !["deletes", "NO RETURN", "lost run"].iter().any(|alarm| few.contains(alarm) || many.contains(alarm)),
            "{few}"
        );
    }
}

#[test]
fn waves_are_not_counted_where_their_number_depends_on_the_leader() {
    paused(async {
        let more_hosts = "hosts {\nnode4 address=\"10.0.0.4\" number=4\nnode5 address=\"10.0.0.5\" number=5";
        let file = edited(&edited(FILE, "hosts {", more_hosts), "kafka on=\"node[1-3]", "kafka on=\"node[1-5]");
        let file = format!("{file}\nrollout {{ batch \"safe\" up-to=2; }}\n");
        let mut logs = LogPlatform::new(&file);
        logs.apply().await.assert_done();
        logs.declare(&edited(&file, "acls \"strict\"", "acls \"strict\"; heap \"2g\""));
        let inventory = logs.observe().await;
        let text = logs.plan_text(&inventory, Detail::Brief);
        assert!(text.contains("kafka@node[1-5]: a canary, then waves of up to 2, the leader last\n"), "{text}");
    });
}

#[test]
fn instances_with_edits_of_their_own_are_all_counted_and_each_has_its_reason() {
    paused(async {
        let mut logs = LogPlatform::new(FILE);
        logs.apply().await.assert_done();
        let own =
            r#"on "node1" { log-level "debug"; }; on "node2" { log-level "warn"; }; on "node3" { log-level "error"; }"#;
        logs.declare(&edited(FILE, "keep \"30d\"", &format!("keep \"30d\"; {own}")));
        let inventory = logs.observe().await;
        let text = logs.plan_text(&inventory, Detail::Brief);
        assert!(text.contains("restart indexer@node[1-3]: a canary, then one after the other\n"), "{text}");
        assert!((1..=3).all(|number| text.contains(&format!("indexer@node{number}: because"))), "{text}");
    });
}

#[test]
fn instances_that_restart_at_the_same_time_are_not_called_one_after_the_other() {
    paused(async {
        let file = edited(&with_hosts(18), "hosts {", "rollout { canary 1; batch 2; }\nhosts {");
        let mut logs = LogPlatform::new(&file);
        logs.apply().await.assert_done();
        let own =
            r#"on "node2" { log-level "debug"; }; on "node3" { log-level "info"; }; on "node4" { log-level "error"; }"#;
        logs.declare(&edited(&file, "logs \"platform\"", &format!("logs \"platform\"; {own}")));
        let inventory = logs.observe().await;
        let text = logs.plan_text(&inventory, Detail::Brief);
        assert!(text.contains("restart shipper@node[2-4]: a canary, then together\n"), "{text}");
    });
}

#[test]
fn a_zone_with_only_shippers_has_no_verdict_and_a_target_limits_the_status() {
    paused(async {
        let file = edited(FILE, "hosts {", "hosts {\napp1 address=\"10.0.1.1\" number=9 zone=\"apps\"");
        let file = (1..=3)
            .fold(file, |text, n| edited(&text, &format!("number={n}\n"), &format!("number={n} zone=\"z{n}\"\n")));
        let mut logs = LogPlatform::new(&edited(&file, "shipper on=\"node[1-3]\"", "shipper on=\"app1\""));
        logs.apply().await.assert_done();
        settle(&logs.cluster).await;
        let inventory = logs.observe().await;
        let text = logs.status(&inventory).await.brief(false);
        assert!(
            text.contains("zones z1, z2, z3: the platform would survive") && !text.contains("not survive"),
            "{text}"
        );

        logs.cluster.kill(&id("indexer", "node2"));
        let inventory = logs.observe().await;
        let status = logs.status(&inventory).await;
        assert!(
            status.brief(false).ends_with("not serving: indexer@node2; next: `esplan logs indexer@node2 --errors`\n")
        );
        let of = |target: &str| {
            let options = PlanOptions {
                only: vec![Target::parse(target, &logs.platform).expect(target)],
                ..PlanOptions::default()
            };
            status.clone().of_selection(&logs.platform, &inventory, &options, target)
        };
        let (brokers, neighbour) = (of("kafka"), of("indexer@node1"));
        assert!(brokers.healthy && brokers.brief(false).ends_with("logs (kafka): everything is healthy\n"));
        assert!(!brokers.json().contains("indexer"));
        let text = neighbour.text(false);
        assert!(!neighbour.healthy && text.contains("indexer@node2") && !text.contains("indexer@node3"), "{text}");
    });
}
