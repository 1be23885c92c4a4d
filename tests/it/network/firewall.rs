//! The rules of firewalls for the built-in modules.

use super::{HOSTS, ROLES, declared, host};
use crate::modules::{expanded, shipped_modules};
use es_cluster::cli::files::DiskFiles;
use es_cluster::desired::FirewallPort;
use es_cluster::inventory::FirewallKind;
use es_cluster::model::ParamType;
use es_cluster::render::{FirewallRule, firewall_rules, firewall_table};
use std::fs;

const LOGS: &str = r#"
cluster "logs"
versions { kafka "4.4.0"; opensearch "2.19.1"; prometheus "2.42.0"; alertmanager "0.25.0"; }
hosts { "node[1-3]" address="10.0.0.[1-3]"; "app[1-40]" address="10.0.1.[1-40]"; watch address="10.0.2.1"; }
roles {
    kafka on="node[1-3]"
    opensearch on="node[1-2]"
    indexer on="node3" { keep "30d"; }
    shipper on="app[1-40]" { logs "app" files="/var/log/app.log"; syslog-port 5514; }
    prometheus on="watch"
    alertmanager on="watch node1" { webhook "ops" url="http://192.0.2.9/"; }
}
"#;

fn ports_of(text: &str) -> Vec<FirewallPort> {
    let file = tempfile::NamedTempFile::with_suffix(".kdl").expect("a file");
    fs::write(file.path(), text).expect("written");
    let platform = expanded(&DiskFiles, file.path().to_str().expect("a path")).unwrap_or_else(|why| panic!("{why}"));
    platform.network().firewall()
}

#[test]
fn the_table_of_a_log_platform_has_each_port_with_its_clients() {
    insta::assert_snapshot!(firewall_table(&ports_of(LOGS)));
}

#[test]
fn a_beat_is_a_client_of_its_output_alone() {
    for (output, expected) in [("kafka", 9092), ("elasticsearch", 9200)] {
        let ports = ports_of(&format!(
            r#"cluster "logs"
            versions {{ kafka "3.9.1"; elasticsearch "7.10.2"; metricbeat "7.10.2"; }}
            hosts {{ node1 address="10.0.0.1"; app1 address="10.0.1.1"; }}
            roles {{ kafka on="node1"; elasticsearch on="node1"; metricbeat on="app1" {{ output "{output}"; }}; }}"#
        ));
        let reached = ports.iter().filter(|one| one.sources().contains(&host("app1")));
        assert_eq!(reached.map(|one| one.port.bound.port).collect::<Vec<_>>(), [expected], "{output}");
    }
}

#[test]
fn each_firewall_lets_the_clients_in_before_it_keeps_others_out() {
    let platform = declared("", HOSTS, ROLES);
    let ports = platform.network().firewall();
    let port = ports.iter().find(|port| port.port.bound.to_string() == "10.0.0.2:7001").expect("the port");
    let sources = ["10.0.0.1", "fd00::3"].map(|address| address.parse().expect(address)).into();
    let rules = [FirewallRule { port, sources }];
    let kinds = [FirewallKind::Nftables, FirewallKind::Firewalld, FirewallKind::Ufw];
    insta::assert_snapshot!(
        kinds.map(|kind| firewall_rules(kind, &platform.cluster, &host("node2"), &rules)).join("\n")
    );
}

#[test]
fn the_rules_let_in_what_runs_until_a_move_and_a_new_port_are_done() {
    let before = declared("", HOSTS, r#"store on="node[1-2]""#);
    let mut after = declared("", HOSTS, r#"store on="node1 node3" { peer-port 7002; }"#);
    for (id, instance) in before.declared {
        let running = if after.declared.contains_key(&id) { &mut after.running_elsewhere } else { &mut after.removed };
        running.insert(id, instance);
    }
    let ports = after.network().firewall();
    let is_open = |from: &str, to: &str, number: u16| {
        let on_host = ports.iter().filter(|one| one.port.instance.host == host(to) && one.port.bound.port == number);
        on_host.flat_map(|one| one.sources()).any(|source| *source == host(from))
    };
    assert!(is_open("node2", "node1", 7001) && is_open("node1", "node2", 7001) && is_open("node2", "node3", 7002));
    assert!(!is_open("app1", "node1", 7001));
}

#[test]
fn the_rules_let_in_the_last_client_and_a_whole_service_until_they_are_removed() {
    let before = declared("", HOSTS, r#"store on="node1"; agent on="app1""#);
    for roles in [r#"store on="node1""#, r#"store on="node2" service="other""#] {
        let mut after = declared("", HOSTS, roles);
        after.removed =
            before.declared.clone().into_iter().filter(|(id, _)| !after.declared.contains_key(id)).collect();
        let ports = after.network().firewall();
        let port = ports.iter().find(|one| one.port.bound.to_string() == "10.0.0.1:7000").expect(roles);
        assert!(port.sources().contains(&host("app1")), "{roles}");
    }
}

#[test]
fn every_built_in_module_says_who_connects_to_its_ports() {
    for module in shipped_modules() {
        let has_ports = module.params.values().any(|param| param.kind == ParamType::Port);
        let describes_all = module.inbound.iter().any(|rule| rule.ports.is_empty() && rule.when.is_none());
        assert!(describes_all || !has_ports, "{}", module.name.value);
    }
}
