//! A service is backed up before a step without a way back, and its backups are in no folder that es_cluster deletes.

use crate::bad::Texts;
use crate::platform::drive::{How, converge, observe, paused, with_faults};
use crate::scenarios::platform_of;
use es_cluster::check::{Violation, check};
use es_cluster::desired::Platform;
use es_cluster::inventory::Inventory;
use es_cluster::model::Name;
use es_cluster::plan::{Plan, PlanInput, PlanOptions, Request, StepKind, plan};
use es_cluster::sim::{Behaviour, Faults, SimCluster};
use std::collections::BTreeSet;
use std::path::Path;

const STORE: &str = r#"module "store" {
    params { port type="port" default=8000; vault type="path" optional=#true; }
    artifact { file "store-{{ version }}.tar.gz"; }
    process { command "{{ software }}/bin/store" "{{ port }}"; }
    ready { http "GET" "/"; }
    healthy { http "GET" "/health" on="any"; }
    rolling { no-return "version_below(from, to)"; }
    setting "vault" {
        read { http "GET" "/vault" value="body"; }
        write { http "PUT" "/vault" body="{{ value | tojson }}"; }
    }
    settled { setting "vault" at-start=#true until="value == vault" value="vault"; }
    backup when="vault" {
        needs "vault"
        folder "vault"
        start { http "PUT" "/backups/{{ value }}"; }
        ended { http "GET" "/backups/{{ value }}" until="body.ended"; }
        whole { http "GET" "/backups/{{ value }}" until="body.whole"; }
    }
}"#;

const VAULT: &str = r#"vault "/mnt/vault""#;

fn store(version: &str, role: &str) -> Platform {
    let shipped = Texts::below(&Path::new(env!("CARGO_MANIFEST_DIR")).join("modules"));
    let supervisor = shipped.0.into_iter().filter(|(path, _)| path.starts_with("supervisord"));
    let mut texts = Texts(supervisor.map(|(path, bytes)| (format!("modules/{path}"), bytes)).collect());
    texts.0.insert("modules/store.kdl".to_owned(), STORE.into());
    let cluster = format!(
        r#"cluster "logs" {{ supervisor "supervisord"; }}
        versions {{ supervisord "4.3.0"; store "{version}"; }}
        hosts {{ "node[1-3]" address="10.0.0.[1-3]" prefix="/opt/logs"; }}
        roles {{ store on="node[1-3]" {{ {role}; }}; }}"#
    );
    platform_of(&texts, &cluster)
}

/// Hosts that run version 1.0 with these lines, and for which `next` is declared.
async fn running(role: &str, next: &Platform) -> SimCluster {
    let platform = store("1.0", role);
    let cluster = SimCluster::new(&platform, Behaviour::default(), 7);
    converge(&cluster, &platform, &How::default()).await.assert_done();
    cluster.declare(next);
    cluster
}

fn planned(platform: &Platform, inventory: &Inventory, options: &PlanOptions) -> Plan {
    let plan = plan(&PlanInput { platform, inventory, options }).0;
    assert_eq!(check(&plan, platform, inventory), []);
    plan
}

fn has_backup(plan: &Plan) -> bool {
    plan.steps.iter().any(|step| matches!(step.kind, StepKind::Backup { .. }))
}

fn refusals(plan: &Plan) -> Vec<String> {
    plan.standing_refusals().map(|refusal| format!("{}: {}", refusal.name, refusal.message)).collect()
}

#[test]
fn a_partial_backup_ends_an_upgrade_before_its_first_stop() {
    paused(async {
        let upgraded = store("2.0", VAULT);
        let cluster = running(VAULT, &upgraded).await;
        let backup = Name::new("backup").expect("a name");
        with_faults(&cluster, Faults { never_safe: BTreeSet::from([backup]), ..Faults::default() });
        let applied = converge(&cluster, &upgraded, &How::default()).await;
        let why = &applied.failure().why;
        assert!(why.contains("the backup is partial; --waive store.backup=REASON"), "{why}");
        assert_eq!(applied.disturbed().len(), 0);

        with_faults(&cluster, Faults::default());
        let applied = converge(&cluster, &upgraded, &How::default()).await;
        applied.assert_done();
        assert!(has_backup(&applied.plan));
        assert_eq!(Plan::from_json(&applied.plan.to_json(None)).expect("it is read again"), applied.plan);
    });
}

#[test]
fn the_checker_finds_a_point_of_no_return_that_does_not_wait_for_the_backup() {
    paused(async {
        let upgraded = store("2.0", VAULT);
        let inventory = observe(&running(VAULT, &upgraded).await, &upgraded).await;
        let mut plan = planned(&upgraded, &inventory, &PlanOptions::default());
        plan.steps.iter_mut().for_each(|step| step.after.retain(|needed| needed.0 != "back up store"));
        let violations = check(&plan, &upgraded, &inventory);
        assert!(violations.iter().any(|one| matches!(one, Violation::BeforeBackup { .. })), "{violations:?}");
    });
}

#[test]
fn a_change_with_a_way_back_and_a_service_without_backups_get_none() {
    paused(async {
        for (had, next) in
            [(VAULT, store("1.0", &format!("{VAULT}; port 8001"))), ("port 8000", store("2.0", "port 8000"))]
        {
            let plan = planned(&next, &observe(&running(had, &next).await, &next).await, &PlanOptions::default());
            assert!(plan.steps.iter().any(|step| step.kind.disturbs()));
            assert!(!has_backup(&plan) && plan.refusals.is_empty(), "{plan:#?}");
        }
    });
}

#[test]
fn backups_that_are_declared_together_with_an_upgrade_refuse_it_until_they_are_waived() {
    paused(async {
        let upgraded = store("2.0", VAULT);
        let inventory = observe(&running("port 8000", &upgraded).await, &upgraded).await;
        let expected = "store.backup: store can't be backed up before its point of no return: its vault is set only \
                        after that point";
        assert_eq!(refusals(&planned(&upgraded, &inventory, &PlanOptions::default())), [expected]);

        let waivers = [(Name::new("store.backup").expect("a name"), "a test".to_owned())].into();
        let waived = planned(&upgraded, &inventory, &PlanOptions { waivers, ..PlanOptions::default() });
        assert!(waived.applyable() && waived.refusals.len() == 1 && !has_backup(&waived), "{waived:#?}");
    });
}

#[test]
fn a_folder_that_a_destruction_would_delete_is_refused() {
    paused(async {
        let destroy = PlanOptions { request: Some(Request::Destroy { purge_data: true }), ..PlanOptions::default() };
        for (role, deleted) in [
            (r#"vault "/opt/logs/data/store/vault""#, Some("/opt/logs")),
            (r#"vault "/var/log/store/vault"; on "node3" { log "/var/log/store"; }"#, Some("/var/log/store")),
            (r#"vault "/opt/logs-vault""#, None),
        ] {
            let platform = store("1.0", role);
            let inventory = observe(&running("port 8000", &platform).await, &platform).await;
            for options in [&PlanOptions::default(), &destroy] {
                let refused = refusals(&plan(&PlanInput { platform: &platform, inventory: &inventory, options }).0);
                let found = refused.iter().find(|refusal| refusal.starts_with("store.backup-folder"));
                let named = found.and_then(|refusal| refusal.split("can delete ").nth(1)?.split(' ').next());
                assert_eq!(named, deleted, "{role}: {refused:?}");
            }
        }
    });
}
