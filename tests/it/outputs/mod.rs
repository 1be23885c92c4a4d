//! Outputs for people are short, name each cause once, and raise no false alarm. `fixtures/outputs` has those of a secured log
//! platform on three hosts.

mod commands;
mod edits;
mod log_platform;

use crate::golden;
use crate::platform::drive::{paused, settle};
use es_cluster::inventory::{Inventory, NotObserved, Observation, Verdict};
use es_cluster::model::{HostName, InstanceId, ModuleName, Name, RoleId, ServiceName};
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

fn with_external(module: &str, block: &str) -> String {
    let (before, role) = FILE.split_once(&format!("    {module} on=")).expect("a role");
    let after = role.split_once("\n    }\n").expect("its end").1;
    format!("{before}{module} external=\"{module}.example.com\" {{ {block} }}\n{after}")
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
fn the_second_try_of_a_first_install_deletes_nothing_and_calls_no_run_lost() {
    paused(async {
        let mut logs = LogPlatform::new(FILE);
        logs.cluster.set_faults(Faults { unstartable: [id("opensearch", "node2")].into(), ..Faults::default() });
        assert_eq!(logs.apply().await.exit_code(), 4);
        let inventory = logs.observe().await;
        let text = logs.plan_text(&inventory, Detail::Full);
        assert!(text.contains("bootstrap scheduler") && !text.contains("deletes") && !text.contains("lost"), "{text}");

        let text = logs.plan_text(&with_dead_host(inventory), Detail::Full);
        assert!(text.contains("deletes the indices"), "node3 may have older indices: {text}");

        // As after a first run with `--only`, whose plan did not have the job.
        let mut inventory = logs.observe().await;
        for host in inventory.hosts.values_mut() {
            let Observation::Seen(host) = host else { panic!("an observed host") };
            host.instances.remove("scheduler");
        }
        assert!(logs.plan_text(&inventory, Detail::Full).contains("deletes the indices"));

        // The first plan did not have this limit.
        logs.declare(&edited(FILE, "\"30d\"", "\"7d\""));
        inventory = logs.observe().await;
        assert!(logs.plan_text(&inventory, Detail::Full).contains("deletes the indices"));
        logs.declare(FILE);

        // After days of this state the indices may be old enough.
        tokio::time::sleep(std::time::Duration::from_hours(48)).await;
        inventory = logs.observe().await;
        assert!(logs.plan_text(&inventory, Detail::Brief).contains("POINT OF NO RETURN: scheduler@node[1-3] deletes"));
    });
}

#[test]
fn a_first_install_deletes_data_that_it_finds_on_the_hosts_or_in_an_external_service() {
    paused(async {
        let mut logs = LogPlatform::new(FILE);
        let mut inventory = logs.observe().await;
        assert!(!logs.plan_text(&inventory, Detail::Brief).contains("deletes"));
        let Some(Observation::Seen(host)) = inventory.hosts.values_mut().next() else { panic!("an observed host") };
        host.instances.entry("opensearch".to_owned()).or_default().has_data = true;
        assert!(logs.plan_text(&inventory, Detail::Brief).contains("deletes the indices lines-*"));

        let mut logs = LogPlatform::new(&with_external("opensearch", ""));
        let inventory = logs.observe().await;
        assert!(logs.plan_text(&inventory, Detail::Brief).contains("deletes the indices lines-*"));
    });
}

#[test]
fn a_job_deletes_nothing_where_only_other_services_have_data_or_are_unknown() {
    paused(async {
        let file = edited(FILE, "hosts {", "hosts {\napp1 address=\"10.0.1.1\" number=9");
        let mut logs = LogPlatform::new(&edited(&file, "shipper on=\"node[1-3]\"", "shipper on=\"app1\""));
        let mut inventory = logs.observe().await;
        let unseen = Observation::Unseen(NotObserved { why: "no answer".to_owned() });
        inventory.hosts.insert(HostName::new("app1").expect("a host"), unseen);
        let Some(Observation::Seen(host)) = inventory.hosts.values_mut().last() else { panic!("an observed host") };
        host.instances.entry("kafka".to_owned()).or_default().has_data = true;
        let deletes = |inventory: &Inventory| logs.plan_text(inventory, Detail::Full).contains("deletes the indices");
        assert!(!deletes(&inventory));
        assert!(deletes(&with_dead_host(inventory)), "node3 may have indices");

        let topics = r#"topic "log-lines" partitions=6 max.message.bytes=2097152
            topic "log-lines-refused" partitions=1 max.message.bytes=2097152"#;
        let mut logs = LogPlatform::new(&with_external("kafka", topics));
        let inventory = logs.observe().await;
        let text = logs.plan_text(&inventory, Detail::Full);
        assert!(text.contains("bootstrap scheduler") && !text.contains("deletes"), "{text}");
    });
}

#[test]
fn a_job_without_a_declared_service_may_delete_what_any_instance_has() {
    paused(async {
        let cleaner = "roles {\ncleaner on=\"node1\" { schedule \"clean\" every=\"1d\"; }";
        let file = edited(FILE, "roles {", cleaner);
        let mut logs = LogPlatform::new(&edited(&file, "acls \"strict\"", "acls \"strict\"; log \"/var/log/kafka\""));
        let mut inventory = logs.observe().await;
        for holds in [false, true] {
            for host in inventory.hosts.values_mut() {
                let Observation::Seen(host) = host else { panic!("an observed host") };
                host.facts.disks.entry("/var/log/kafka".to_owned()).or_default().holds = holds;
            }
            assert_eq!(logs.plan_text(&inventory, Detail::Full).contains("deletes old logs"), holds);
        }

        let mut logs = LogPlatform::new(FILE);
        logs.apply().await.assert_done();
        logs.declare(&edited(FILE, "\"30d\"", "\"7d\""));
        let inventory = logs.observe().await;
        logs.platform
            .jobs
            .iter_mut()
            .for_each(|job| job.needed_modules = vec![ModuleName::new("redis").expect("a name")]);
        assert!(logs.plan_text(&inventory, Detail::Brief).contains("deletes the indices lines-*"));
    });
}

#[test]
fn a_job_that_can_delete_existing_data_is_a_point_of_no_return() {
    paused(async {
        let mut logs = LogPlatform::new(FILE);
        logs.apply().await.assert_done();
        logs.declare(&edited(FILE, "\"30d\"", "\"7d\""));
        let inventory = logs.observe().await;
        let text = logs.plan_text(&inventory, Detail::Brief);
        assert!(text.contains("deletes the indices lines-*") && text.contains("keep \"30d\" -> \"7d\""), "{text}");

        // The repository is registered already, or that is not known.
        logs.declare(&with_zones_metrics_and_backup(FILE));
        for answer in [Ok(json!({})), Err("no answer".to_owned())] {
            let mut inventory = logs.observe().await;
            let settings = &mut inventory.services.get_mut(&search()).expect("a service").settings;
            settings.insert(Name::new("repository").expect("a name"), answer);
            assert!(logs.plan_text(&inventory, Detail::Brief).contains("deletes its snapshots"));
        }
    });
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
            r#"on "node2" { log-level "debug"; }; on "node3" { log-level "warn"; }; on "node4" { log-level "error"; }"#;
        logs.declare(&edited(&file, "logs \"platform\"", &format!("logs \"platform\"; {own}")));
        let inventory = logs.observe().await;
        let text = logs.plan_text(&inventory, Detail::Brief);
        assert!(text.contains("restart shipper@node[2-4]: a canary, then together\n"), "{text}");
    });
}

#[test]
fn a_platform_whose_instances_have_changed_is_no_first_install() {
    paused(async {
        let mut logs = LogPlatform::new(&edited(FILE, "keep \"30d\"", ""));
        logs.apply().await.assert_done();
        logs.declare(&edited(FILE, "keep \"30d\"", "log-level \"warn\""));
        logs.apply().await.assert_done();
        // As after `description=#false`, and a run that has only written the description.
        logs.declare(FILE);
        let record = logs.platform.description.as_ref().map(|description| description.record.clone());
        for host in logs.cluster.hosts() {
            logs.cluster.by_hand(&host, |machine| machine.description.clone_from(&record));
        }
        let inventory = logs.observe().await;
        assert!(logs.plan_text(&inventory, Detail::Brief).contains("deletes the indices lines-*"));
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
