//! What a plan says of names, clocks, reboots and missing programs.

use super::{declared, host};
use es_cluster::cases::{converged, empty_hosts};
use es_cluster::desired::Platform;
use es_cluster::inventory::{HostFacts, Inventory, Observation};
use es_cluster::model::Version;
use es_cluster::plan::{PlanInput, PlanOptions, plan, requirement_checks};

const BOOTS: &str = r#"supervisor "supervisord" boot=#true;"#;
const NUMBERED: &str = r#""node[1-3]" address="10.0.0.[1-3]""#;
const NAMED: &str = r#""node[1-3]" address="node[1-3]""#;
const STORES: &str = r#"store on="node[1-3]""#;

fn facts<'a>(inventory: &'a mut Inventory, name: &str) -> &'a mut HostFacts {
    let Some(Observation::Seen(seen)) = inventory.hosts.get_mut(&host(name)) else { panic!("{name} was not seen") };
    &mut seen.facts
}

/// The refusals with their helps, and the warnings, of this name.
fn findings(platform: &Platform, inventory: &Inventory, name: &str) -> Vec<String> {
    let (plan, _) = plan(&PlanInput { platform, inventory, options: &PlanOptions::default() });
    let refusals = plan.refusals.iter().filter(|refusal| refusal.name.as_str().starts_with(name));
    let refusals = refusals.map(|refusal| format!("refused: {}; {}", refusal.message, refusal.help));
    let warnings = plan.warnings.iter().filter(|warning| warning.name.as_str().starts_with(name));
    refusals.chain(warnings.map(|warning| format!("warning: {}", warning.message))).collect()
}

#[test]
fn a_name_on_loopback_is_refused_with_the_line_to_write_and_only_warned_of_where_it_runs() {
    let platform = declared(BOOTS, NAMED, STORES);
    for (mut inventory, word) in [(empty_hosts(&platform), "refused"), (converged(&platform), "warning")] {
        let addresses = &mut facts(&mut inventory, "node2").addresses;
        addresses.names.insert("node2".to_owned(), "127.0.1.1".parse().ok());
        addresses.reachable = "10.0.0.2".parse().ok();
        let expected = format!(
            "{word}: node2: `node2` is 127.0.1.1 there, so no other host can reach its services; in `hosts` give node2 \
             `address=\"10.0.0.2\"` and the block `{{ ssh host=\"node2\"; }}`, or correct its /etc/hosts"
        );
        assert_eq!(findings(&platform, &inventory, "host-name"), [expected]);
    }
}

#[test]
fn a_name_on_loopback_keeps_no_healthy_instance_from_a_restart() {
    let mut inventory = converged(&declared(BOOTS, NAMED, STORES));
    facts(&mut inventory, "node2").addresses.names.insert("node2".to_owned(), None);
    let changed = declared(BOOTS, NAMED, r#"store on="node[1-3]" { note "second"; }"#);
    assert!(findings(&changed, &inventory, "host-name")[0].starts_with("warning"));
}

#[test]
fn a_name_that_could_not_be_looked_up_is_warned_of() {
    let platform = declared(BOOTS, NAMED, STORES);
    let mut inventory = empty_hosts(&platform);
    facts(&mut inventory, "node2").addresses.lookup_failed = true;
    let [warning] = &findings(&platform, &inventory, "host-name")[..] else { panic!("one finding") };
    assert!(warning.starts_with("warning: node2: the lookup of the host's own `address` has failed"), "{warning}");
}

#[test]
fn a_python_that_may_not_be_started_is_listed_as_unknown() {
    let platform = declared(BOOTS, NUMBERED, STORES);
    let mut inventory = empty_hosts(&platform);
    facts(&mut inventory, "node2").denied_pythons.insert("/usr/bin/python3".to_owned());
    let input = PlanInput { platform: &platform, inventory: &inventory, options: &PlanOptions::default() };
    let pythons = requirement_checks(&input).into_iter().filter(|check| check.need == "python");
    let rows: Vec<_> = pythons.map(|check| (check.state.word(), check.hosts)).collect();
    assert_eq!(rows, [("unknown", [host("node2")].into())]);
    assert_eq!(findings(&platform, &inventory, "python"), [""; 0]);
}

#[test]
fn a_missing_python_is_refused_although_nothing_restarts() {
    let mut inventory = converged(&declared(BOOTS, NUMBERED, STORES));
    facts(&mut inventory, "node1").pythons.insert("/opt/python".to_owned(), None);
    let changed = declared(&format!(r#"{BOOTS} python "/opt/python";"#), NUMBERED, STORES);
    assert!(findings(&changed, &inventory, "python")[0].starts_with("refused: node1: /opt/python is not a Python"));
}

#[test]
fn the_usual_python_is_refused_if_it_is_installed_and_does_not_work() {
    let platform = declared(BOOTS, NUMBERED, STORES);
    let mut inventory = empty_hosts(&platform);
    let broken = facts(&mut inventory, "node1");
    broken.commands.insert("python3".to_owned(), true);
    broken.pythons.insert("/usr/bin/python3".to_owned(), None);
    let refusal = &findings(&platform, &inventory, "python")[0];
    assert!(refusal.starts_with("refused: node1: /usr/bin/python3 is not a Python"), "{refusal}");
}

#[test]
fn a_host_that_no_other_must_reach_may_have_its_name_on_loopback() {
    let platform = declared(BOOTS, r#"node1 address="node1""#, r#"store on="node1"; agent on="node1""#);
    let mut inventory = empty_hosts(&platform);
    facts(&mut inventory, "node1").addresses.names.insert("node1".to_owned(), "127.0.1.1".parse().ok());
    assert!(findings(&platform, &inventory, "host-name")[0].starts_with("warning"));
    facts(&mut inventory, "node1").addresses.names.insert("node1".to_owned(), None);
    assert!(
        findings(&platform, &inventory, "host-name")[0].starts_with("refused: node1: `node1` has no address there")
    );
}

#[test]
fn the_clock_that_differs_from_the_others_is_named() {
    let platform = declared(BOOTS, NUMBERED, STORES);
    let with = |ahead: [i64; 3]| {
        let mut inventory = converged(&platform);
        for (name, seconds) in ["node1", "node2", "node3"].into_iter().zip(ahead) {
            facts(&mut inventory, name).clock_ahead = Some(seconds);
        }
        findings(&platform, &inventory, "clock")
    };
    assert_eq!(with([0, 20, -10]), [""; 0]);
    assert!(with([0, -600, 0])[0].starts_with("warning: node2: the clock is about 10 minutes behind the others"));
    assert_eq!(
        with([600, 600, 605]),
        ["warning: the clock of this machine is about 10 minutes behind those of the hosts"]
    );
}

#[test]
fn hosts_over_ssh_that_start_nothing_at_boot_are_warned_of() {
    let platform = declared("", NUMBERED, STORES);
    let expected = "warning: node[1-3]: after a reboot no service starts; write `supervisor \"supervisord\" boot=#true` into `cluster`";
    assert_eq!(findings(&platform, &converged(&platform), "boot"), [expected]);
    let sandbox = declared("", r#""node[1-3]" address="127.0.0.[1-3]" transport="local""#, STORES);
    assert_eq!(findings(&sandbox, &converged(&sandbox), "boot"), [""; 0]);
}

#[test]
fn one_plan_names_all_that_a_host_lacks_and_one_line_names_another_python() {
    let roles = r#"store on="node[1-3]"; agent on="node1""#;
    let minimal = |platform: &Platform| {
        let mut inventory = empty_hosts(platform);
        let versions = [("/usr/bin/python3", "3.6.8"), ("/usr/bin/python3.12", "3.12.1")];
        *facts(&mut inventory, "node1") = HostFacts {
            commands: [("tar".to_owned(), false)].into(),
            installs: Some(true),
            installer: Some("dnf".to_owned()),
            pythons: versions.map(|(path, version)| (path.to_owned(), Version::parse(version).ok())).into(),
            newest_python: Some("/usr/bin/python3.12".to_owned()),
            ..HostFacts::default()
        };
        [findings(platform, &inventory, "command.tar"), findings(platform, &inventory, "python")].concat()
    };
    let [tar, python] = &minimal(&declared(BOOTS, NUMBERED, roles))[..] else { panic!("two refusals") };
    assert!(tar.contains("`allow \"command.tar\"`") && tar.contains("`dnf install tar`"), "{tar}");
    assert!(python.contains("is 3.6.8") && python.contains("write `python \"/usr/bin/python3.12\"`"), "{python}");

    let mended = declared(&format!(r#"{BOOTS} allow "command.tar"; python "/usr/bin/python3.12";"#), NUMBERED, roles);
    assert_eq!(minimal(&mended), [""; 0]);
}
