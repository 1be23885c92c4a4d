//! Accounts, roles and mappings of a real OpenSearch follow `cluster.kdl`, and the platform's clients work with the least rights.

use crate::alerts::rule;
use crate::lab::{Lab, until};
use crate::secured::ca;
use crate::secured_search::{
    APP, APP_LINES, CA, OPS, PATIENCE, SMALL, SearchClient, TLS, cluster, password_of, put, write_files,
};
use serde_json::json;
use std::fs;
use std::time::SystemTime;

const API: &str = "/_plugins/_security/api";
const MAPPING: &str = r#"role-mapping "readall" users="app";"#;
const READER: &str = r#"account "reader" password="client" roles="reader"
    security-role "reader" cluster="cluster_composite_ops_ro" indices="lines-* .kibana*" allow="read";"#;
const CLIENTS: &str = r#"
    elastalert on="node1" { rules "rules/"; run-every "3s"; search-user "alerts"; search-password "client"; }
    metricbeat on="node1" { output "elasticsearch"; period "2s"; search-user "beat"; search-password "client"; }
    curator on="node[1-2]" {
        delete-after 7; shard-size "1g"; search-user "curator"; search-password "client"
        schedule "delete" every="10s"
    }
    scheduler on="node1" { search-user "jobs"; search-password "client"; }
"#;
const CLIENT_PASSWORD: &str = "of the clients";
const BY_HAND: &str = "guest:Made-by-hand-71!";

fn client(lab: &Lab, login: &str) -> SearchClient {
    SearchClient::new(lab, 1, Some(login))
}

fn a_role_limits_its_account(lab: &Lab) {
    let (app, document) = (client(lab, APP), json!({ "message": "x" }));
    assert_eq!(app.send("POST", "/logs-1/_doc", Some(&document)).0, 201);
    assert_eq!(app.send("POST", "/other/_doc", Some(&document)).0, 403);
    assert_eq!(app.status("GET", "/other*/_count"), 200, "the mapping lets it read everything");
    assert_eq!(client(lab, "app:guessed").status("GET", "/"), 401);
}

fn a_reader_sees_dashboards_and_lines_and_changes_none(lab: &Lab) {
    let index = json!({ "aliases": { ".kibana": {} }, "settings": { "number_of_replicas": 0 } });
    assert_eq!(client(lab, OPS).send("PUT", "/.kibana_1", Some(&index)).0, 200);
    let reader = client(lab, &format!("reader:{CLIENT_PASSWORD}"));
    assert_eq!(reader.status("GET", "/.kibana/_search"), 200);
    assert_eq!(reader.status("DELETE", "/.kibana/_doc/1"), 403);
    let index = json!({ "settings": { "number_of_replicas": 0 } });
    assert_eq!(client(lab, OPS).send("PUT", "/lines-1", Some(&index)).0, 200);
    assert_eq!(reader.status("GET", "/lines-1/_search"), 200);
    assert_eq!(reader.status("DELETE", "/lines-1/_doc/1"), 403);
}

/// The stand-in for Beats has no TLS, so the test sends their requests.
fn a_beat_may_load_its_template_and_write(lab: &Lab) {
    let beat = client(lab, &format!("beat:{CLIENT_PASSWORD}"));
    let template = json!({ "index_patterns": ["metricbeat-7.12.1-*"] });
    assert_eq!(beat.status("GET", "/"), 200);
    assert_eq!(beat.status("GET", "/_cat/templates/metricbeat-7.12.1"), 200);
    assert_eq!(beat.send("PUT", "/_template/metricbeat-7.12.1", Some(&template)).0, 200);
    assert_eq!(beat.send("POST", "/metricbeat-7.12.1-2030.01.01/_doc", Some(&json!({ "load": 1 }))).0, 201);
    assert_eq!(beat.status("GET", "/metricbeat-7.12.1-2030.01.01/_count"), 403);
}

fn the_clients_do_their_work_and_no_other(lab: &Lab) {
    let ops = client(lab, OPS);
    let now = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    let event = json!({ "@timestamp": now, "message": "boom" });
    assert_eq!(ops.send("POST", "/app-1/_doc?refresh=true", Some(&event)).0, 201);
    assert_eq!(ops.status("PUT", "/logs-2020.01.01?wait_for_active_shards=0"), 200);
    let console = lab.prefix("node1").join("log/elastalert/console.log");
    until("the alert", PATIENCE, || fs::read_to_string(&console).unwrap_or_default().contains("Alert for boom"));
    until("the deletion", PATIENCE, || ops.status("GET", "/logs-2020.01.01") == 404);
    let count = |index: &str| ops.send("GET", &format!("/{index}/_count"), None).1["count"].as_u64();
    for index in ["es_cluster-jobs", "elastalert_status"] {
        until(index, PATIENCE, || count(index) > Some(0));
    }
    lab.run("esapply", &["run", "tomorrow", "--yes"]).expect(0);
    for user in ["alerts", "beat", "curator", "jobs"] {
        let limited = client(lab, &format!("{user}:{CLIENT_PASSWORD}"));
        assert_eq!(limited.status("DELETE", "/app-1"), 403, "{user}");
        assert_eq!(limited.status("GET", &format!("{API}/internalusers")), 403, "{user}");
    }
}

/// Returns everything that was printed.
fn passwords_change(lab: &Lab) -> String {
    put(lab, "app.password", "second of app");
    put(lab, "new.password", "second of ops");
    lab.edit(r#""ops.password" from="file""#, r#""new.password" from="file" { previous "ops.password" from="file"; }"#);
    let changed = lab.esapply(&[]).expect(0).text();
    assert!(changed.contains("app=changed") && changed.contains("ops=changed"), "{changed}");
    for (login, status) in [(APP, 401), (OPS, 401), ("app:second of app", 200), ("ops:second of ops", 200)] {
        assert_eq!(client(lab, login).status("GET", "/logs-1/_count"), status, "{login}");
    }
    lab.edit(r#" { previous "ops.password" from="file"; }"#, "");
    changed
}

fn a_foreign_account_stays_until_it_is_taken_over(lab: &Lab) {
    let line = r#"account "guest" password="app" roles="readall""#;
    assert_eq!(client(lab, BY_HAND).status("GET", "/logs-1/_count"), 200, "earlier runs have left it");
    lab.edit(MAPPING, &format!("{MAPPING} {line};"));
    let refused = lab.esapply(&[]).expect(7).text();
    assert!(refused.contains("opensearch.foreign-account"), "{refused}");
    assert_eq!(client(lab, BY_HAND).status("GET", "/logs-1/_count"), 200);
    lab.edit(line, &format!("{line} take-over=#true"));
    lab.esapply(&[]).expect(0);
    assert_eq!(client(lab, BY_HAND).status("GET", "/logs-1/_count"), 401);
    assert_eq!(client(lab, "guest:second of app").status("GET", "/logs-1/_count"), 200);
}

#[test]
#[ignore = "five minutes"]
fn accounts_follow_the_file_without_a_restart() {
    let secrets = format!("{CA}secret \"client\" \"client.password\" from=\"file\"");
    let roles = format!("opensearch on=\"node1\" {{ {SMALL} {TLS} {READER} {APP_LINES} {MAPPING} }}{CLIENTS}");
    let lab = Lab::new("search-accounts", &cluster(&secrets, &roles));
    write_files(&lab, &[("first", &ca("first"))]);
    put(&lab, "client.password", CLIENT_PASSWORD);
    rule(&lab, "boom", "boom");
    lab.esplan(&["lock"]).expect(0);
    let all_but_the_beat = ["opensearch", "elastalert", "scheduler"].map(|role| ["--only", role]).concat();
    let mut printed = lab.esapply(&all_but_the_beat).expect(0).text();
    let node = lab.pid("opensearch", "node1");
    a_role_limits_its_account(&lab);
    a_reader_sees_dashboards_and_lines_and_changes_none(&lab);
    a_beat_may_load_its_template_and_write(&lab);
    the_clients_do_their_work_and_no_other(&lab);

    let guest = json!({ "password": password_of(BY_HAND), "opendistro_security_roles": ["readall"] });
    assert_eq!(client(&lab, OPS).send("PUT", &format!("{API}/internalusers/guest"), Some(&guest)).0, 201);
    lab.edit(CLIENTS, "\n");
    printed += &passwords_change(&lab);
    assert_eq!(client(&lab, &format!("beat:{CLIENT_PASSWORD}")).status("GET", "/"), 401, "it went with its client");
    a_foreign_account_stays_until_it_is_taken_over(&lab);

    lab.edit(APP_LINES, "");
    lab.edit(MAPPING, "");
    let deleted = lab.esapply(&[]).expect(0).text();
    assert!(deleted.contains(r#"undeclared-accounts: app=undeclared -> "deleted""#), "{deleted}");
    for entry in ["internalusers/app", "roles/logs", "rolesmapping/readall"] {
        assert_eq!(client(&lab, "ops:second of ops").status("GET", &format!("{API}/{entry}")), 404, "{entry}");
    }
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert_eq!(lab.pid("opensearch", "node1"), node, "it was never restarted");

    for journal in fs::read_dir(lab.prefix("node1").join("log/history")).expect("journals").flatten() {
        printed += &fs::read_to_string(journal.path()).expect("a journal");
    }
    for secret in ["first of", "second of", CLIENT_PASSWORD, "$2a$"] {
        assert!(!printed.contains(secret), "{secret} is in:\n{printed}");
    }
}
