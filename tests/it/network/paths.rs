//! The paths of the network in runs and in `esplan gates`, on simulated hosts.

use super::{HOSTS, ROLES, declared, host};
use crate::platform::drive::{Applied, How, apply_plan, converge, observe, paused, plan_of, with_faults};
use es_cluster::apply::{EventKind, EventSubject, try_network};
use es_cluster::desired::{Platform, PortAddress};
use es_cluster::host::ConnectEnd;
use es_cluster::inventory::{FirewallKind, NetworkFault, NotObserved, Observation};
use es_cluster::model::Name;
use es_cluster::plan::{ActionKind, Outcome, PlanInput, PlanOptions, StepKind, plan, rehearsal_on};
use es_cluster::render;
use es_cluster::sim::{Behaviour, Effect, Faults, GenerationFault, SimCluster};
use std::collections::{BTreeMap, BTreeSet};

fn closed(sources: impl IntoIterator<Item = String>, address: &str, port: u16, end: ConnectEnd) -> Faults {
    let to = PortAddress { address: address.to_owned(), port };
    let closed_paths = sources.into_iter().map(|source| ((host(&source), to.clone()), end)).collect();
    Faults { closed_paths, ..Faults::default() }
}

fn all_apps() -> impl Iterator<Item = String> {
    (1..=40).map(|number| format!("app{number}"))
}

fn messages(faults: &[NetworkFault]) -> Vec<&str> {
    faults.iter().map(|fault| fault.message.as_str()).collect()
}

fn network_warnings(applied: &Applied) -> Vec<&str> {
    let warnings = applied.events.iter().filter_map(|event| match &event.what {
        EventKind::Warned { subject: EventSubject::Network {}, text } => Some(text.as_str()),
        _ => None,
    });
    warnings.collect()
}

fn tries_paths(applied: &Applied) -> bool {
    applied.plan.steps.iter().any(|step| matches!(step.kind, StepKind::TryPaths { .. }))
}

fn starts_anything(applied: &Applied) -> bool {
    applied.trace.iter().any(|traced| matches!(traced.effect, Effect::Start { .. }))
}

async fn running(platform: &Platform) -> SimCluster {
    let cluster = SimCluster::new(platform, Behaviour::default(), 1);
    converge(&cluster, platform, &How::default()).await.assert_done();
    cluster
}

/// A change of the stores whose canary never becomes ready, with these further faults.
async fn failed_rollout(faults: Faults) -> Applied {
    let cluster = running(&declared("", HOSTS, ROLES)).await;
    let changed = declared("", HOSTS, r#"store on="node[1-3]" { note "second"; }; agent on="app[1-40]""#);
    cluster.declare(&changed);
    let inventory = observe(&cluster, &changed).await;
    let stores = changed.declared.values().filter(|instance| instance.id.role.as_str() == "store");
    let bad = stores.map(|instance| (instance.content_generation, GenerationFault::NeverReady)).collect();
    with_faults(&cluster, Faults { bad, ..faults });
    apply_plan(&cluster, &changed, &inventory, plan_of(&changed, &inventory).0, &How::default()).await
}

#[test]
fn a_closed_path_stops_the_first_run_before_any_start() {
    paused(async {
        let platform = declared("", HOSTS, ROLES);
        for (end, words) in [
            (ConnectEnd::Silent, "no answer"),
            (ConnectEnd::Refused, "the connection is refused"),
            (ConnectEnd::Unreachable, "no route, or a firewall rejects it"),
        ] {
            let cluster = SimCluster::new(&platform, Behaviour::default(), 1);
            with_faults(&cluster, closed(all_apps(), "10.0.0.2", 7000, end));
            let applied = converge(&cluster, &platform, &How::default()).await;
            let expected = format!("app[1-40] can't reach store@node2 at 10.0.0.2:7000: {words}");
            assert_eq!(messages(&applied.failure().network), [expected]);
            assert!(applied.failure().network[0].help.starts_with("esplan firewall node2"));
            assert!(!starts_anything(&applied), "{}", applied.report());
        }
    });
}

#[test]
fn a_waiver_starts_without_the_check() {
    paused(async {
        let platform = declared("", HOSTS, ROLES);
        let cluster = SimCluster::new(&platform, Behaviour::default(), 1);
        with_faults(&cluster, closed(all_apps(), "10.0.0.2", 7000, ConnectEnd::Silent));
        let waivers = [(Name::new("network").expect("a name"), "opened later".to_owned())].into();
        let (inventory, options) =
            (observe(&cluster, &platform).await, PlanOptions { waivers, ..PlanOptions::default() });
        let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
        assert_eq!(plan.refusals[0].waived.as_deref(), Some("opened later"));
        apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await.assert_done();
    });
}

#[test]
fn a_new_host_is_tried_before_anything_is_disturbed_and_a_restart_is_not() {
    paused(async {
        let cluster = running(&declared("", HOSTS, r#"store on="node[1-3]"; agent on="app[1-39]""#)).await;
        let changed = r#"store on="node[1-3]" { note "second"; }"#;
        let grown = declared("", HOSTS, &format!(r#"{changed}; agent on="app[1-40]""#));
        cluster.declare(&grown);
        with_faults(&cluster, closed(["app40".to_owned()], "10.0.0.1", 7000, ConnectEnd::Silent));
        let applied = converge(&cluster, &grown, &How::default()).await;
        assert_eq!(messages(&applied.failure().network), ["app40 can't reach store@node1 at 10.0.0.1:7000: no answer"]);
        assert_eq!(applied.disturbed(), BTreeSet::new());

        let restarted = declared("", HOSTS, &format!(r#"{changed}; agent on="app[1-39]""#));
        cluster.declare(&restarted);
        let applied = converge(&cluster, &restarted, &How::default()).await;
        applied.assert_done();
        assert!(!tries_paths(&applied) && starts_anything(&applied));
    });
}

#[test]
fn a_port_without_a_listener_is_neither_open_nor_closed() {
    paused(async {
        let platform = declared("", HOSTS, ROLES);
        let cluster = running(&platform).await;
        let sources = ["node1", "node2", "node3"].map(str::to_owned);
        with_faults(&cluster, closed(sources, "10.0.0.2", 7001, ConnectEnd::Refused));
        let report =
            try_network(&platform, &observe(&cluster, &platform).await, &cluster, &PlanOptions::default()).await;
        assert_eq!((report.open, report.blocking().count()), (40 * 3 + 4, 0));
        let expected = "the path from node[1,3] to store@node2 is not proven: nothing listens at 10.0.0.2:7001";
        assert_eq!(messages(&report.unproven), [expected]);
    });
}

#[test]
fn a_failed_gate_names_the_closed_paths_of_its_service() {
    paused(async {
        let mut faults = closed(["node3".to_owned()], "10.0.0.1", 7001, ConnectEnd::Silent);
        faults.closed_paths.extend(closed(all_apps(), "10.0.0.2", 7000, ConnectEnd::Silent).closed_paths);
        let applied = failed_rollout(faults).await;
        assert_eq!(messages(&applied.failure().network), ["node3 can't reach store@node1 at 10.0.0.1:7001: no answer"]);
    });
}

#[test]
fn a_failed_start_names_the_closed_paths_of_its_service() {
    paused(async {
        let faults = closed(["node1".to_owned()], "10.0.0.2", 7001, ConnectEnd::Silent);
        let unstartable = declared("", HOSTS, ROLES).declared.into_keys().collect();
        let applied = failed_rollout(Faults { unstartable, ..faults }).await;
        assert_eq!(applied.failure().action, Some(ActionKind::Start));
        assert_eq!(messages(&applied.failure().network), ["node1 can't reach store@node2 at 10.0.0.2:7001: no answer"]);
    });
}

#[test]
fn a_failed_gate_names_the_host_that_could_not_try_its_paths() {
    paused(async {
        let node3 = || [host("node3")].into();
        for (faults, why) in [
            (Faults { failing_path_testers: node3(), ..Faults::default() }, "node3 could not try the network"),
            (Faults { without_python: node3(), ..Faults::default() }, "the paths from node3 are not tried"),
        ] {
            let applied = failed_rollout(faults).await;
            let [warning] = network_warnings(&applied)[..] else { panic!("{}", applied.report()) };
            assert!(warning.starts_with(&format!("a closed path may be the cause: {why}")), "{warning}");
        }
    });
}

#[test]
fn a_failed_gate_names_the_host_that_is_left_out() {
    paused(async {
        let cluster = running(&declared("", HOSTS, ROLES)).await;
        let changed = declared("", HOSTS, r#"store on="node[1-3]"; agent on="app[1-40]" { python "/opt/python"; }"#);
        cluster.declare(&changed);
        let mut inventory = observe(&cluster, &changed).await;
        inventory.hosts.insert(host("node3"), Observation::Unseen(NotObserved { why: "left out".to_owned() }));
        let options = PlanOptions { without: [host("node3")].into(), ..PlanOptions::default() };
        let (plan, _) = plan(&PlanInput { platform: &changed, inventory: &inventory, options: &options });
        let agents = changed.declared.values().filter(|instance| instance.id.role.as_str() == "agent");
        let bad = agents.map(|instance| (instance.content_generation, GenerationFault::NeverReady)).collect();
        with_faults(&cluster, Faults { bad, ..Faults::default() });
        let applied = apply_plan(&cluster, &changed, &inventory, plan, &How::default()).await;
        let [warning] = network_warnings(&applied)[..] else { panic!("{:?}", applied.plan.refusals) };
        assert!(warning.starts_with("a closed path may be the cause: node3 could not be observed"), "{warning}");
    });
}

#[test]
fn a_failed_gate_does_not_blame_the_network_for_a_port_without_a_listener() {
    paused(async {
        let sources = ["node1", "node2", "node3"].map(str::to_owned);
        let applied = failed_rollout(closed(sources, "10.0.0.1", 7001, ConnectEnd::Refused)).await;
        assert_eq!((messages(&applied.failure().network), network_warnings(&applied)), (vec![], vec![]));
    });
}

#[test]
fn the_help_for_a_firewall_asks_for_the_address_of_each_client_that_is_left_out() {
    paused(async {
        let hosts = r#""node[1-3]" address="10.0.0.[1-3]"; "app[1-3]" address="app[1-3]""#;
        let platform = declared("", hosts, r#"store on="node[1-3]"; agent on="app[2-3]""#);
        let cluster = running(&platform).await;
        let mut inventory = observe(&cluster, &platform).await;
        for name in ["app1", "app2", "app3"] {
            inventory.hosts.insert(host(name), Observation::Unseen(NotObserved { why: "left out".to_owned() }));
        }
        let faults = closed(["node1".to_owned()], "10.0.0.2", 7001, ConnectEnd::Silent);
        with_faults(&cluster, Faults { firewall: Some(FirewallKind::Ufw), ..faults });
        let report = try_network(&platform, &inventory, &cluster, &PlanOptions::default()).await;
        let (edits, command) = report.closed[0].help.split_once(", then run: ").expect("edits and a command");
        assert_eq!(["give app1", "give app2", "give app3"].map(|edit| edits.contains(edit)), [false, true, true]);
        let expected = "esplan firewall node2 --format ufw --without app1 --without app2 --without app3 | ";
        assert!(command.starts_with(expected), "{command}");
    });
}

#[test]
fn a_run_and_gates_without_a_host_say_that_its_paths_are_not_tried() {
    paused(async {
        let platform = declared("", HOSTS, ROLES);
        let cluster = SimCluster::new(&platform, Behaviour::default(), 1);
        let mut inventory = observe(&cluster, &platform).await;
        inventory.hosts.insert(host("app7"), Observation::Unseen(NotObserved { why: "left out".to_owned() }));
        let options = PlanOptions { without: [host("app7")].into(), ..PlanOptions::default() };
        let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
        let applied = apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await;
        applied.assert_done();
        let [warning] = network_warnings(&applied)[..] else { panic!("{}", applied.report()) };
        assert!(warning.starts_with("app7 could not be observed, so no path"), "{warning}");

        let mut inventory = observe(&cluster, &platform).await;
        inventory.hosts.insert(host("app7"), Observation::Unseen(NotObserved { why: "left out".to_owned() }));
        let report = try_network(&platform, &inventory, &cluster, &options).await;
        assert!(warning.starts_with(&report.unproven[0].message), "{report:?}");
    });
}

#[test]
fn gates_have_no_verdict_while_a_host_can_not_try_its_paths() {
    paused(async {
        let (platform, options) = (declared("", HOSTS, ROLES), PlanOptions::default());
        let cluster = running(&platform).await;
        let inventory = observe(&cluster, &platform).await;
        with_faults(&cluster, Faults { failing_path_testers: [host("app7")].into(), ..Faults::default() });
        let gates = render::gates(&platform, &rehearsal_on(&platform, &inventory, &options), &BTreeMap::new());
        assert!(gates.passes);
        let gates = gates.with_network(try_network(&platform, &inventory, &cluster, &options).await);
        assert_eq!((gates.passes, gates.outcome), (false, Outcome::Unobserved));
    });
}

#[test]
fn the_paths_grow_in_step_with_the_fleet_and_cover_every_port_twice() {
    for count in [25, 250] {
        let hosts = format!(r#""node[1-{count}]" address="10.0.0.[1-{count}]""#);
        let platform = declared("", &hosts, &format!(r#"store on="node[1-{count}]""#));
        let network = platform.network();
        let mut sources: BTreeMap<&PortAddress, usize> = BTreeMap::new();
        network.paths().for_each(|path| *sources.entry(path.to).or_default() += 1);
        assert!(sources.len() == count && sources.values().all(|tried| (2..=16).contains(tried)), "{sources:?}");
        assert_eq!(network.paths().map(|path| path.source).collect::<BTreeSet<_>>().len(), count);
    }
}
