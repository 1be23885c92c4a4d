//! A plan says that a job deletes data where something old can exist or that is unknown, and nowhere else.

use super::log_platform::{FILE, LogPlatform, edited};
use super::{id, search, with_dead_host, with_zones_metrics_and_backup};
use crate::platform::drive::paused;
use es_cluster::inventory::{Inventory, NotObserved, Observation, ProcessObservation};
use es_cluster::model::{HostName, ModuleName, Name};
use es_cluster::render::Detail;
use es_cluster::sim::Faults;
use serde_json::json;

fn with_external(module: &str, block: &str) -> String {
    let (before, role) = FILE.split_once(&format!("    {module} on=")).expect("a role");
    let after = role.split_once("\n    }\n").expect("its end").1;
    format!("{before}{module} external=\"{module}.example.com\" {{ {block} }}\n{after}")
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

        // Nor did it have this folder.
        logs.declare(&edited(FILE, "user \"es_cluster\"\n", "user \"es_cluster\"\ndata \"/found\"\n"));
        inventory = logs.observe().await;
        for holds in [false, true] {
            for host in inventory.hosts.values_mut() {
                let Observation::Seen(host) = host else { panic!("an observed host") };
                let disk = host.facts.disks.entry("/found".to_owned()).or_default();
                (disk.holds, disk.new) = (holds, true);
            }
            assert_eq!(logs.plan_text(&inventory, Detail::Full).contains("deletes the indices"), holds);
        }

        // Nor this limit.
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
fn a_job_deletes_nothing_in_a_service_that_has_never_worked_and_has_no_data() {
    paused(async {
        let mut logs = LogPlatform::new(FILE);
        logs.apply().await.assert_done();
        logs.declare(&edited(FILE, "\"30d\"", "\"7d\""));
        let mut inventory = logs.observe().await;
        for (has_data, has_worked) in [(true, false), (false, true), (false, false)] {
            for host in inventory.hosts.values_mut() {
                let Observation::Seen(host) = host else { panic!("an observed host") };
                let node = host.instances.get_mut("opensearch").expect("an instance");
                (node.has_data, node.on_trial, node.process) = (has_data, !has_worked, ProcessObservation::Absent);
            }
            assert_eq!(
                logs.plan_text(&inventory, Detail::Full).contains("deletes the indices"),
                has_data || has_worked
            );
        }
    });
}

#[test]
fn a_job_without_a_declared_service_may_delete_what_any_instance_has() {
    paused(async {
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
