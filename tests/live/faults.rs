//! Failures of a host, on machines whose network, disk, clock, power and sshd really fail. Each has a clear message,
//! nothing else is disturbed, and the next run converges. Redis starts at once, which keeps the tests short.

use crate::canary::{CLUSTER, all_answer, converged, journals, restarted};
use crate::checks::Checks;
use crate::hostile;
use crate::lab::{Lab, until};
use crate::look;
use crate::machines::Machines;
use std::time::Duration;

fn lab(name: &str) -> Lab {
    let lab = converged(Lab::over_ssh(name, CLUSTER, Machines::up(3, "root", true)));
    all_answer(&lab);
    lab
}

#[test]
#[ignore = "two minutes"]
fn a_faulty_host_is_reported_and_disturbs_nothing_else() {
    let lab = lab("faults");
    let mut checks = Checks::on(&lab);
    checks.run("an unreachable host", unreachable);
    checks.run("a host that accepts connections and sends nothing", hung);
    checks.run("a full disk", |lab| no_disk(lab, "full", "empty", "No space left"));
    checks.run("a read-only disk", |lab| no_disk(lab, "readonly", "writable", "Read-only"));
    checks.run("/tmp without programs", noexec);
    checks.run("a clock that is hours off", clock);
    checks.run("hostile answers", hostile::answers);
    checks.finish();
}

#[test]
#[ignore = "two minutes; the simulator loses hosts in CI"]
fn a_host_that_is_lost_during_a_run_disturbs_nothing_else() {
    let lab = lab("lost-host");
    let mut checks = Checks::on(&lab);
    checks.run("a connection that breaks", connection_lost);
    checks.run("a network that is cut during a restart", cut_in_its_own_restart);
    checks.run("a power cut", power_cut);
    checks.run("another host key", another_key);
    checks.finish();
}

const ELASTICSEARCH: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "11.0.13"; elasticsearch "6.4.2"; }
rollout { canary 1 soak="2s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="{network}.[1-3]" transport="local"; }
roles {
    elasticsearch on="node[1-3]" { heap "256m"; config { cluster.routing.allocation.disk.threshold_enabled #false; }; }
}
"#;

/// The network of a host is cut during its own restart, in a rolling upgrade of real Elasticsearch.
#[test]
#[ignore = "accept tier"]
fn an_elasticsearch_upgrade_survives_a_network_cut() {
    let lab = Lab::over_ssh("cut-upgrade", ELASTICSEARCH, Machines::up(3, "root", false));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.edit("elasticsearch \"6.4.2\"", "elasticsearch \"6.7.0\"");
    lab.esplan(&["lock"]).expect(0);
    cut_off(&lab, "elasticsearch", "start");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let nodes = look::json(&lab.address(2), 9200, "/_cat/nodes?format=json&h=version");
    let nodes = nodes.as_array().expect("nodes");
    assert!(nodes.len() == 3 && nodes.iter().all(|node| node["version"] == "6.7.0"), "{nodes:?}");
}

fn machines(lab: &Lab) -> &Machines {
    lab.machines.as_ref().expect("machines")
}

/// Changes a setting that restarts every instance, to another value each time.
fn change(lab: &Lab) {
    let text = std::fs::read_to_string(lab.controller.join("cluster.kdl")).expect("cluster.kdl");
    let now: u32 =
        text.split("databases ").nth(1).and_then(|rest| rest.split(';').next()?.parse().ok()).expect("a number");
    lab.edit(&format!("databases {now};"), &format!("databases {};", now + 1));
}

#[track_caller]
fn converges(lab: &Lab) {
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    all_answer(lab);
}

/// An unreachable host is reported, and the plan shows the others. They can't be changed, since one of three is already
/// down.
fn unreachable(lab: &Lab) {
    let before = lab.pids("redis");
    machines(lab).make("cut", "node2");
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(3);
    assert!(plan.text().contains("node2"), "{}", plan.text());
    change(lab);
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(7);
    assert!(plan.stdout.contains("write redis@node[1,3]") && plan.stdout.contains("node2"), "{}", plan.text());
    assert!(plan.stdout.contains("--without"), "{}", plan.text());
    lab.esapply(&[]).expect(7);
    // The host comes back while the kernel still looks for it, right before it would report that there is no route.
    machines(lab).almost_given_up(2);
    machines(lab).make("mend", "node2");
    assert!(restarted(lab, &before).is_empty(), "nothing was touched");
    converges(lab);
}

/// A host accepts connections and sends nothing.
fn hung(lab: &Lab) {
    machines(lab).make("freeze", "node3");
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(3);
    assert!(plan.text().contains("node3"), "{}", plan.text());
    machines(lab).make("thaw", "node3");
    converges(lab);
}

/// A disk that can't be written is found while files are prepared, before anything is stopped.
fn no_disk(lab: &Lab, begin: &str, end: &str, words: &str) {
    let before = lab.pids("redis");
    change(lab);
    machines(lab).make(begin, "node2");
    let failed = lab.esapply(&[]);
    machines(lab).make(end, "node2");
    assert!([1, 4].contains(&failed.code), "{} {}", failed.code, failed.text());
    assert!(failed.text().contains(words) && failed.text().contains("node2"), "{}", failed.text());
    assert!(restarted(lab, &before).is_empty(), "nothing was stopped:\n{}", failed.text());
    converges(lab);
}

/// es_cluster runs no program from /tmp, so `noexec` there changes nothing.
fn noexec(lab: &Lab) {
    for host in ["node1", "node2", "node3"] {
        machines(lab).make("noexec", host);
    }
    change(lab);
    converges(lab);
}

/// The clock of a host is hours off.
fn clock(lab: &Lab) {
    machines(lab).lab(&["clock"], &["node2", "+5h"]);
    change(lab);
    converges(lab);
    machines(lab).lab(&["clock"], &["node2", "0"]);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// A connection that breaks in the middle of a run is opened again, and the run goes on.
fn connection_lost(lab: &Lab) {
    lab.edit("soak=\"1s\"", "soak=\"6s\"");
    change(lab);
    let apply = lab.command("esapply", &["--yes"]).stderr(std::process::Stdio::piped()).spawn().expect("esapply");
    let pid = apply.id();
    until("the soak", Duration::from_mins(1), || journals(lab, pid).contains("\"action\":\"soak\""));
    for host in ["node1", "node2", "node3"] {
        // Ends the sessions, not the server that listens.
        machines(lab).inside(host, "pkill -KILL -f '[s]shd: root' || true");
    }
    let output = apply.wait_with_output().expect("esapply ends");
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{said}");
    lab.edit("soak=\"6s\"", "soak=\"1s\"");
    converges(lab);
}

/// The network of a host is cut during its own restart. The run stops and touches nothing else.
fn cut_in_its_own_restart(lab: &Lab) {
    change(lab);
    cut_off(lab, "redis", "stop");
    converges(lab);
}

/// Starts a run, and cuts off the canary's host as soon as the journal shows that `moment` has begun there.
fn cut_off(lab: &Lab, role: &str, moment: &str) {
    let before = lab.pids(role);
    let apply = lab.command("esapply", &["--yes"]).stderr(std::process::Stdio::piped()).spawn().expect("esapply");
    let pid = apply.id();
    let begun = format!("\"action\":\"{moment}\"");
    let mut canary = None;
    until("the restart of the canary", Duration::from_mins(3), || {
        let written = journals(lab, pid);
        let line = written.lines().find(|line| line.contains(&begun)).unwrap_or_default();
        canary = ["node1", "node2", "node3"].into_iter().find(|host| line.contains(&format!("{role}@{host}")));
        canary.is_some()
    });
    let canary = canary.expect("a canary");
    machines(lab).make("cut", canary);
    let begin = std::time::Instant::now();
    let output = apply.wait_with_output().expect("esapply ends");
    let said = String::from_utf8_lossy(&output.stderr);
    println!("{canary} cut off at its {moment}: ended with {:?} after {:.1?}", output.status.code(), begin.elapsed());
    assert_eq!(output.status.code(), Some(4), "{said}");
    assert!(said.contains(canary), "{said}");
    machines(lab).make("mend", canary);
    // The canary itself may be down, if its stop was already finished.
    for (host, before) in ["node1", "node2", "node3"].iter().zip(&before).filter(|(host, _)| **host != canary) {
        assert_eq!(lab.pid(role, host), *before, "{host} was touched:\n{said}");
    }
}

/// A host without power counts as down, and one of three may be down. With `--without` the others can be changed, and a run
/// converges the host when it is back.
fn power_cut(lab: &Lab) {
    change(lab);
    machines(lab).make("kill", "node3");
    let without = ["--without", "node3"];
    let refused = lab.esplan(&[&["--detailed-exitcode"], &without[..]].concat()).expect(7);
    assert!(refused.text().contains("redis@node3") && refused.text().contains("max-unavailable"), "{}", refused.text());
    let dead = [&without[..], &["--waive", "max-unavailable=node3 has no power"]].concat();
    lab.esapply(&dead).expect(0);
    lab.esplan(&[&["--detailed-exitcode"], &dead[..]].concat()).expect(0);
    machines(lab).make("boot", "node3");
    converges(lab);
}

/// A host shows another key than before. It is refused, with the file and line that have the old key.
fn another_key(lab: &Lab) {
    let key = "/etc/ssh/ssh_host_ed25519_key";
    machines(lab).inside("node2", &format!("cp -p {key} /root/key; rm {key}; ssh-keygen -q -t ed25519 -N '' -f {key}"));
    machines(lab).make("reboot", "node2");
    let refused = lab.esplan(&["--detailed-exitcode"]).expect(3);
    assert!(refused.text().contains("known_hosts") && refused.text().contains("node2"), "{}", refused.text());
    assert!(refused.text().to_lowercase().contains("changed"), "{}", refused.text());
    machines(lab).inside("node2", &format!("cp -p /root/key {key}"));
    machines(lab).make("reboot", "node2");
    converges(lab);
}
