//! Hosts, resolvers and programs that give no answer.

use super::operator;
use crate::canary;
use crate::lab::Lab;
use crate::machines::Machines;
use std::fs;

/// A stand-in for `getent` with a resolver that does not answer.
const SILENT_RESOLVER: &str = r#"cat >/usr/local/bin/getent <<'END'
#!/bin/sh
[ "$1" != ahosts ] || exec sleep 60
exec /usr/bin/getent "$@"
END
chmod 755 /usr/local/bin/getent"#;

const HANGING_PYTHON: &str =
    r"rm /usr/bin/python3; printf '#!/bin/sh\nexec sleep 600\n' >/usr/bin/python3; chmod 755 /usr/bin/python3";

#[test]
#[ignore = "waits for time limits"]
fn init_writes_addresses_and_sudo_although_no_resolver_answers() {
    let hosts = ["node1", "node2", "node3", "node4", "node5"];
    let lab = operator("resolver", Machines::up(5, "ops", false), "ops");
    for host in hosts {
        lab.machines.as_ref().expect("machines").inside(host, SILENT_RESOLVER);
    }
    let notes = lab.init(&["init", "--hosts", &hosts.join(","), "--with", "redis"]).text();
    let written = fs::read_to_string(lab.controller.join("cluster.kdl")).expect("cluster.kdl");
    assert!(written.contains(&format!("address=\"{}\"", lab.address(5))), "{notes}{written}");
    assert!(written.contains("sudo=#true"), "{notes}{written}");
}

#[test]
#[ignore = "waits for time limits"]
fn the_plan_refuses_a_python_that_hangs() {
    let lab = Lab::over_ssh("hanging", canary::CLUSTER, Machines::up(3, "root", false));
    lab.edit("redis \"6.2.7\"", "redis \"6.2.14\"");
    lab.machines.as_ref().expect("machines").inside("node2", HANGING_PYTHON);
    lab.esplan(&["lock"]).expect(0);
    let plan = lab.esplan(&[]).expect(7).text();
    assert!(plan.contains("node2: /usr/bin/python3 is no working Python"), "{plan}");
}

#[test]
#[ignore = "waits for time limits"]
fn rules_are_printed_only_if_each_host_answers_or_is_left_out() {
    let lab = canary::converged(Lab::over_ssh("rules", canary::CLUSTER, Machines::up(3, "root", false)));
    lab.machines.as_ref().expect("machines").make("kill", "node3");
    let rules = ["firewall", "node1", "--format", "nftables"];
    let refused = lab.esplan(&rules).expect(3);
    assert!(refused.stdout.is_empty() && refused.text().contains("add --without node3"), "{}", refused.text());
    let printed = lab.esplan(&[&rules[..], &["--without", "node3"]].concat()).expect(0).stdout;
    assert!(printed.contains("dport 6379"), "{printed}");
}
