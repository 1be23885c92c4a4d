//! A secured platform with zones, Prometheus and hosts of applications, under its own printed rules and through a power cut.

use super::{only_ssh, operator, paste};
use crate::flow_support::{LineCount, LineWriter, await_lines};
use crate::lab::{Lab, until};
use crate::machines::Machines;
use crate::secured_search::{PATIENCE, SMALL, administrator};
use serde_json::Value;
use std::net::TcpStream;
use std::time::Duration;

const HOSTS: [&str; 5] = ["node1", "node2", "node3", "node4", "node5"];
const APPLICATION_HOSTS: [&str; 2] = ["node4", "node5"];
const NEEDRESTART_FILES: &str = "cat /etc/needrestart/conf.d/*";

/// Every path begins at one of these. The only search node would block a rollout by itself.
const GATES: [&str; 5] = ["gates", "--only=kafka", "--only=indexer", "--only=shipper", "--only=prometheus"];

fn machines(lab: &Lab) -> &Machines {
    lab.machines.as_ref().expect("machines")
}

/// What `esplan init` writes, with the edits of an operator.
fn declared() -> Lab {
    let lab = operator("firewalled", Machines::with_systemd(5), "root");
    // For a name the modules would ask for a kernel setting, which the lab's hosts can't change.
    let addresses = [1, 2, 3, 4, 5].map(|number| lab.address(number)).join(",");
    lab.init(&["init", "--secure", "--hosts", &addresses, "--with", "logs"]);
    lab.edit("hosts {", "rollout { canary 1 soak=\"1s\"; batch \"zone\"; }\nhosts {");
    for (number, zone) in (1..).zip(["a", "b", "c", "a", "b"]) {
        lab.edit(&format!("number={number}"), &format!("number={number} zone=\"{zone}\""));
    }
    let place = |role: &str, placed: &str| lab.edit(&format!("{role} on=\"{}\" {{", HOSTS.join(" ")), placed);
    place("kafka", "prometheus on=\"node3\"\n kafka on=\"node[1-3]\" { heap \"200m\"; offsets-partitions 3");
    place("opensearch", &format!("opensearch on=\"node1\" {{ {SMALL}"));
    place("shipper", r#"shipper on="node[4-5]" { logs "app" files="/opt/apps/app.log""#);
    place("indexer", "indexer on=\"node2\" {");
    lab.edit("versions {", "versions {\n prometheus \"2.42.0\"");
    lab.esplan(&["lock"]).expect(0);
    lab
}

/// Drops everything but SSH, and keeps the printed rules as their first lines say.
fn apply_printed_rules(lab: &Lab, host: &str) {
    machines(lab).inside(host, &only_ssh("drop"));
    paste(lab, &format!("esplan firewall {host} --format nftables | ssh {host} 'cat >/etc/es_cluster.nft'"));
    let keep = "echo 'include \"/etc/es_cluster.nft\"' >>/etc/nftables.conf; systemctl enable nftables";
    machines(lab).inside(host, &format!("{keep}; /usr/sbin/nft -f /etc/nftables.conf"));
}

/// Takes away one rule of each host at a time.
fn each_rule_is_needed(lab: &Lab) {
    let accepts = |host| -> Vec<String> {
        let rules = machines(lab).inside(host, "cat /etc/es_cluster.nft");
        rules.lines().filter(|line| line.contains(" accept ")).map(str::to_owned).collect()
    };
    let rules = HOSTS.map(accepts);
    for round in 0..rules.iter().map(Vec::len).max().expect("hosts") {
        let mut missing = Vec::new();
        for ((number, host), rules) in (1..).zip(HOSTS).zip(&rules) {
            let rule = rules.get(round).map_or("none", String::as_str);
            machines(lab).inside(host, &format!("grep -vxF '{rule}' /etc/es_cluster.nft | /usr/sbin/nft -f -"));
            let port = rule.split(" dport ").nth(1).and_then(|rest| rest.split(' ').next());
            missing.extend(port.map(|port| format!("{}:{port}: no answer", lab.address(number))));
        }
        let gates: Value =
            serde_json::from_str(&lab.esplan(&[&GATES[..], &["--format", "json"]].concat()).expect(4).stdout)
                .expect("JSON");
        let closed = gates["network"]["closed"].as_array().expect("closed paths");
        let mut named: Vec<&str> =
            closed.iter().filter_map(|fault| fault["message"].as_str()?.split(" at ").nth(1)).collect();
        named.sort_unstable();
        assert_eq!(named, missing);
        for host in HOSTS {
            machines(lab).inside(host, "/usr/sbin/nft -f /etc/nftables.conf");
        }
    }
}

#[test]
#[ignore = "a secured log platform on five hosts with systemd: minutes"]
fn a_platform_works_under_its_own_rules_and_comes_back_after_a_power_cut() {
    let lab = declared();
    let machines = machines(&lab);
    machines.inside("node1", "mkdir -p /etc/needrestart/conf.d");
    for host in HOSTS {
        apply_printed_rules(&lab, host);
    }
    println!("{}", lab.esplan(&["firewall"]).expect(0).stdout);
    let writers = APPLICATION_HOSTS.map(|host| LineWriter::start(&lab, host, 5));
    println!("{}", lab.esapply(&[]).expect(0).text());
    assert!(machines.inside("node1", NEEDRESTART_FILES).contains("qr(^es_cluster-)} = 0"));

    // Even where the host lets in everything else, a port without a login is only for its clients.
    for host in ["node1", "node3"] {
        let open_to_this_machine =
            format!("add rule inet filter input ip saddr {} accept", machines.controller_address());
        machines.inside(
            host,
            &format!("sed -i 's/^ *drop$//' /etc/nftables.conf; echo '{open_to_this_machine}' >>/etc/nftables.conf"),
        );
        machines.inside(host, "/usr/sbin/nft -f /etc/nftables.conf");
    }
    let connects = |number, port| {
        let address = format!("{}:{port}", lab.address(number)).parse().expect("an address");
        TcpStream::connect_timeout(&address, Duration::from_secs(3)).is_ok()
    };
    assert_eq!([connects(3, 9092), connects(3, 9090)], [true, false]);

    let ask = administrator(&lab);
    lab.edit("heap \"200m\"", "heap \"210m\"");
    assert!(lab.esapply(&[]).expect(0).text().contains(" sent, 0 missing"));
    assert_eq!(await_lines(&ask, &writers.each_ref().map(LineWriter::so_far), PATIENCE), LineCount::default());
    assert!(lab.esplan(&GATES).expect(0).stdout.contains("paths open\n"));
    each_rule_is_needed(&lab);

    machines.lab(&["kill"], &HOSTS);
    machines.lab(&["boot"], &HOSTS);
    let at_boot = writers[0].written();
    until("lines after the boot", PATIENCE, || writers[0].written() > at_boot + 20);
    assert_eq!(await_lines(&ask, &writers.map(LineWriter::finish), 2 * PATIENCE), LineCount::default());
    until("a clean plan", PATIENCE, || lab.esplan(&["--detailed-exitcode"]).code == 0);
}
