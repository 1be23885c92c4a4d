//! A user for each service, on the platform of `esplan init --secure --with logs` with Prometheus. It begins as earlier releases
//! wrote it, with one user for all.

use crate::flow_support::{INDICES, provide_collector};
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, until};
use crate::machines::Machines;
use crate::secured_search::{PATIENCE, SMALL, administrator};
use serde_json::json;
use std::collections::BTreeSet;

const PER_SERVICE: &str = "user \"es_cluster\" per-service=#true";
/// The role of OpenSearch has a `user` of the same name, so this line differs from it in its quotes.
const ONE_USER: &str = "user es_cluster";

fn declared() -> Lab {
    let lab = Lab::over_ssh("own-users", "cluster \"{cluster}\" {}", Machines::up(1, "root", false));
    let ssh = lab.machines.as_ref().expect("machines").ssh_node();
    provide_ingest_build(&lab, "2.19.4");
    provide_collector(&lab);
    lab.init(&["init", "--secure", "--hosts", &lab.address(1), "--with", "logs"]);
    lab.edit("cluster \"controller\" {", &format!("cluster \"{}\" {{\n {ssh}", lab.cluster));
    lab.edit("hosts {", "rollout { canary 1 soak=\"1s\"; }\nhosts {");
    lab.edit("broker-password", "heap \"256m\"; offsets-partitions 3; broker-password");
    lab.edit("password \"opensearch-es-cluster\"", &format!("password \"opensearch-es-cluster\"; {SMALL}"));
    lab.edit("versions {", "versions {\n prometheus \"2.42.0\"");
    lab.edit("roles {", "roles {\n prometheus on=\"node1\"\n pulse on=\"node1\" { burst 2; }");
    lab.esplan(&["lock"]).expect(0);
    lab
}

/// Runs a script in the prefix of the host, as root.
fn on_host(lab: &Lab, script: &str) -> String {
    lab.machines.as_ref().expect("machines").inside("node1", &format!("cd /opt/es_cluster\n{script}"))
}

/// Runs a command with the user and the groups of a role's process.
fn as_role(lab: &Lab, role: &str, command: &str) -> String {
    let status = format!("/proc/$(sed -n 's/^pid=//p' run/{role}.proc)/status");
    let first_number = |field: &str| format!("$(awk '/^{field}:/ {{ print $2 }}' {status})");
    let (user, group) = (first_number("Uid"), first_number("Gid"));
    on_host(lab, &format!("setpriv --reuid={user} --regid={group} --init-groups {command}"))
}

/// The files of other roles that the process of a role can read, and that are not for every user. Logs are left out.
fn private_files_open_to(lab: &Lab, role: &str) -> String {
    let readable = format!("! -path '*/{role}/*' ! -path run/lock -type f ! -perm -004 -readable");
    as_role(lab, role, &format!("find conf data run tls {readable} 2>/dev/null || :"))
}

/// The generations of other roles into which the process of a role can write.
fn generations_writable_by(lab: &Lab, role: &str) -> String {
    as_role(lab, role, &format!("find conf ! -path '*/{role}/*' ! -type l -writable 2>/dev/null || :"))
}

#[test]
#[ignore = "two starts of a whole platform"]
fn no_role_reads_the_private_files_of_another_and_the_logs_still_arrive() {
    let lab = &declared();
    lab.edit(PER_SERVICE, ONE_USER);
    let report = lab.esapply(&[]).expect(0).text();
    assert!(report.contains("the user of shipper can read") && report.contains(PER_SERVICE), "{report}");
    assert!(private_files_open_to(lab, "shipper").contains("jaas.conf"));
    assert!(generations_writable_by(lab, "shipper").contains("conf/opensearch"));

    lab.edit(ONE_USER, PER_SERVICE);
    let waivers =
        ["quorum-outage", "kafka.only-copy", "opensearch.only-copy"].map(|rule| format!("--waive={rule}=one host"));
    let report = lab.esapply(&waivers.each_ref().map(String::as_str)).expect(0).text();
    assert!(!report.contains("the user of shipper") && report.contains(" sent, 0 missing"), "{report}");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    lab.esplan(&["status"]).expect(0);

    let roles = on_host(lab, "cd run; ls *.proc").replace(".proc", "");
    let roles: Vec<&str> = roles.lines().collect();
    let users: BTreeSet<String> = roles.iter().map(|role| as_role(lab, role, "id -un")).collect();
    assert!(roles.len() >= 9 && users.len() == roles.len(), "{roles:?} {users:?}");
    assert_eq!(
        as_role(lab, "opensearch", "id -u").trim(),
        "309",
        "the id follows from the name, as on all other hosts"
    );
    for role in &roles {
        assert_eq!(private_files_open_to(lab, role), "", "{role}");
        assert_eq!(generations_writable_by(lab, role), "", "{role}");
    }

    // A file that a service makes later, as at a rotation.
    let ask = administrator(lab);
    for role in ["kafka", "opensearch", "indexer", "prometheus"] {
        let line = format!("2026-01-01T00:00:00Z INFO rotated{role}");
        as_role(lab, role, &format!("sh -c 'umask 027; echo {line} >log/{role}/console.log.7'"));
        let query = json!({ "query": { "match": { "message": format!("rotated{role}") } } });
        until(&format!("the new log of {role}"), PATIENCE, || {
            ask("POST", &format!("/{INDICES}/_count"), Some(&query)).is_some_and(|answer| answer["count"] == 1)
        });
    }

    on_host(lab, "chgrp -R es_cluster-kafka log/kafka");
    assert!(lab.esplan(&["--detailed-exitcode"]).expect(2).stdout.contains("log/kafka"));
    let broker = lab.pid("kafka", "node1");
    lab.esapply(&[]).expect(0);
    assert_eq!(lab.pid("kafka", "node1"), broker);
    lab.esplan(&["status"]).expect(0);
    lab.run("esapply", &["run", "expire", "--yes"]).expect(0);
}
