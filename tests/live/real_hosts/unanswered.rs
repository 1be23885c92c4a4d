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

/// Scripts in the place of `python3`, and whether the plan refuses them.
const PYTHONS: [(&str, bool); 4] = [
    ("exec sleep 600", true),
    ("echo 'error while loading shared libraries' >&2; exit 127", true),
    (r#"echo before; /srv/python3 "$@"; echo after >&2"#, false),
    (r#"set -e; echo started >>/root/python.log; exec /srv/python3 "$@""#, false),
];

/// Puts a script in the place of node2's `python3`, which becomes `/srv/python3`.
fn wrap_python(lab: &Lab, script: &str) {
    let keep = "[ -e /srv/python3 ] || cp -L /usr/bin/python3 /srv/python3; rm /usr/bin/python3";
    let write = format!("cat >/usr/bin/python3 <<'END'\n#!/bin/sh\n{script}\nEND\nchmod 755 /usr/bin/python3");
    lab.machines.as_ref().expect("machines").inside("node2", &format!("{keep}\n{write}"));
}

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
fn the_plan_refuses_a_python_that_hangs_or_is_broken_and_says_if_it_may_not_start_one() {
    let lab = Lab::over_ssh("pythons", canary::CLUSTER, Machines::up(3, "root", false));
    lab.edit("redis \"6.2.7\"", "redis \"6.2.14\"");
    lab.esplan(&["lock"]).expect(0);
    for (script, is_refused) in PYTHONS {
        wrap_python(&lab, script);
        let plan = lab.esplan(&[]).expect(if is_refused { 7 } else { 0 }).text();
        assert_eq!(plan.contains("node2: /usr/bin/python3 is not a Python"), is_refused, "{script}\n{plan}");
    }
    lab.machines.as_ref().expect("machines").inside("node2", "chmod 700 /usr/bin/python3");
    let plan = lab.esplan(&[]).expect(0).text();
    let unknown = plan.lines().find(|line| line.trim_start().starts_with("unknown  python"));
    assert!(unknown.is_some_and(|line| line.ends_with("node2")), "{plan}");
}

#[test]
#[ignore = "waits for time limits"]
fn the_plan_says_that_a_name_is_not_checked_if_its_resolver_does_not_answer() {
    let lab = Lab::over_ssh("lookup", canary::CLUSTER, Machines::up(3, "root", false));
    lab.edit("redis \"6.2.7\"", "redis \"6.2.14\"");
    let [first, second, third] = [1, 2, 3].map(|number| lab.address(number));
    let named = format!(r#"node2 address="node2" {{ ssh host="{second}"; }}"#);
    let hosts = format!(r#"node1 address="{first}"; {named}; node3 address="{third}""#);
    lab.edit(&format!(r#""node[1-3]" address="{}.[1-3]""#, lab.network), &hosts);
    lab.esplan(&["lock"]).expect(0);
    lab.machines.as_ref().expect("machines").inside("node2", SILENT_RESOLVER);
    let plan = lab.esplan(&[]).expect(0).text();
    assert!(plan.contains("node2: the lookup of the host's own `address` has failed"), "{plan}");
}

#[test]
#[ignore = "waits for time limits"]
fn rules_are_printed_only_if_each_host_answers_or_is_left_out() {
    let lab = Lab::over_ssh("rules", canary::CLUSTER, Machines::up(3, "root", false));
    let path = lab.controller.join("modules/redis.kdl");
    let module = fs::read_to_string(&path).expect("the module");
    fs::write(path, module.replace(r#"inbound from="clients""#, r#"inbound from="members""#)).expect("the module");
    let lab = canary::converged(lab);
    lab.machines.as_ref().expect("machines").make("kill", "node3");
    let rules = ["firewall", "node1", "--format", "nftables"];
    let refused = lab.esplan(&rules).expect(3);
    assert!(refused.stdout.is_empty() && refused.text().contains("add --without node3"), "{}", refused.text());
    let printed = lab.esplan(&[&rules[..], &["--without", "node3"]].concat()).expect(0).stdout;
    let accepting = printed.lines().find(|line| line.contains("dport 6379") && line.contains("saddr"));
    assert!(accepting.is_some_and(|line| [2, 3].iter().all(|&n| line.contains(&lab.address(n)))), "{printed}");
}

#[test]
#[ignore = "a platform on three hosts"]
fn a_wrapper_of_python_may_print_after_it_and_is_named_if_it_prints_before() {
    let lab = canary::converged(Lab::over_ssh("wrappers", canary::CLUSTER, Machines::up(3, "root", false)));
    wrap_python(&lab, r#"/srv/python3 "$@"; echo after"#);
    assert!(lab.esplan(&["logs", "redis@node2"]).expect(0).stdout.contains("Ready to accept connections"));
    wrap_python(&lab, r#"echo before; exec /srv/python3 "$@""#);
    let logs = lab.esplan(&["logs", "redis@node2"]);
    assert!(logs.code != 0 && logs.text().contains("prints a text at its start"), "{}", logs.text());
}
