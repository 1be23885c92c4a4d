//! Fleets: the work for a plan grows in step with the number of hosts. The tests count what costs time and memory, since
//! time itself depends on the machine.

use crate::bad::Texts;
use crate::random::size;
use crate::scenarios::platform_of;
use es_cluster::check::check;
use es_cluster::desired::Platform;
use es_cluster::inventory::{HostObservation, Inventory, Observation, ProcessObservation};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, StepKind, plan};
use es_cluster::render::{self, TextOptions};
use es_cluster::sim::{Behaviour, SimCluster};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

/// The modules of the benchmark `planning`, with the supervisor that the platform uses.
fn modules() -> Texts {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut texts = Texts::default();
    for folder in [root.join("modules"), root.join("fixtures/bench/modules")] {
        let below = Texts::below(&folder).0.into_iter();
        texts.0.extend(below.map(|(path, bytes)| (format!("modules/{path}"), bytes)));
    }
    texts
}

/// Three coordinators, and two edge roles on each of the other hosts. The files of `cache` are the same everywhere, those
/// of `probe` differ.
pub(crate) fn fleet(hosts: usize, rollout: &str, memory: &str) -> Platform {
    let mut lines = String::new();
    for (line, first) in (1..=hosts).step_by(100).enumerate() {
        let last = (first + 99).min(hosts);
        let count = last - first + 1;
        _ = writeln!(lines, "\"node[{first}-{last}]\" address=\"10.0.{line}.[1-{count}]\"");
    }
    let cluster = format!(
        "cluster \"fleet\" {{ supervisor \"supervisord\"; }}\n\
         versions {{ supervisord \"4.3.0\"; jdk \"11.0.13\"; zookeeper \"3.4.13\"; cache \"6.2.14\"; probe \"2.0.3\"; }}\n\
         rollout {{ canary 1; {rollout}; }}\nhosts {{\n{lines}}}\n\
         roles {{ zookeeper on=\"node[1-3]\"; probe on=\"node[4-{hosts}]\"; cache on=\"node[4-{hosts}]\" {{ max-memory \"{memory}\"; }}; }}\n"
    );
    platform_of(&modules(), &cluster)
}

/// The size of a plan.
#[derive(Debug)]
struct Work {
    steps: usize,
    edges: usize,
    /// Instances in all lists of members.
    members: usize,
    json: usize,
}

fn work(made: &Plan) -> Work {
    Work {
        steps: made.steps.len(),
        edges: made.steps.iter().map(|step| step.after.len()).sum(),
        members: made.members.iter().map(|list| list.len()).sum(),
        json: render::json(made).len(),
    }
}

/// A plan that passes the check and reads back as it was written.
fn planned(platform: &Platform, inventory: &Inventory) -> Plan {
    let (made, _) = plan(&PlanInput { platform, inventory, options: &PlanOptions::default() });
    assert!(made.applyable(), "{:?}", made.refusals);
    assert_eq!(check(&made, platform, inventory), vec![]);
    assert_eq!(Plan::from_json(&render::json(&made)).expect("a plan"), made);
    made
}

pub(crate) fn converged(platform: &Platform, seen_for: &Platform) -> Inventory {
    let cluster = SimCluster::new(platform, Behaviour::default(), 1);
    cluster.converge(platform);
    cluster.inventory(seen_for)
}

fn empty(platform: &Platform) -> Inventory {
    let host = || HostObservation { user_exists: true, ..HostObservation::default() };
    let hosts = platform.hosts.keys().map(|name| (name.clone(), Observation::Seen(host()))).collect();
    Inventory { hosts, ..Inventory::default() }
}

/// The number of rendered files. Instances that share one text count once.
fn renders(platform: &Platform, role: &str) -> usize {
    let of_role = platform.declared.values().filter(|one| one.id.role.as_str() == role);
    of_role.flat_map(|one| one.files.iter()).map(|file| file.content.as_ptr()).collect::<BTreeSet<_>>().len()
}

/// The work of a plan grows in step with the fleet: steps, edges, lists of members, bytes of JSON.
#[test]
fn work_grows_with_the_fleet_and_not_faster() {
    let sizes = size([50, 200], [100, 400]);
    for rollout in ["batch 1", "batch \"10%\"", "batch \"100%\""] {
        type Case = fn(usize, &str) -> Plan;
        let cases: [(&str, Case); 3] = [
            ("bootstrap", |hosts, rollout| {
                let declared = fleet(hosts, rollout, "64m");
                planned(&declared, &empty(&declared))
            }),
            ("one change on every edge host", |hosts, rollout| {
                let (before, declared) = (fleet(hosts, rollout, "64m"), fleet(hosts, rollout, "65m"));
                planned(&declared, &converged(&before, &declared))
            }),
            ("a power cut on every edge host", |hosts, rollout| {
                let declared = fleet(hosts, rollout, "64m");
                let mut inventory = converged(&declared, &declared);
                for (_, seen) in inventory.hosts.iter_mut().skip(3) {
                    let Observation::Seen(host) = seen else { continue };
                    for one in host.instances.values_mut() {
                        one.process = ProcessObservation::Dead { restart_generation: one.current_restart };
                    }
                }
                planned(&declared, &inventory)
            }),
        ];
        for (name, case) in cases {
            let [small, large] = sizes.map(|hosts| work(&case(hosts, rollout)));
            let grows = |small: usize, large: usize| large * sizes[0] <= small * sizes[1] * 11 / 10;
            let counts = [
                (small.steps, large.steps),
                (small.edges, large.edges),
                (small.members, large.members),
                (small.json, large.json),
            ];
            assert!(
                counts.into_iter().all(|(small, large)| grows(small, large)),
                "{name}, {rollout}: {small:?} {large:?}"
            );
        }
    }
}

/// What is the same on many hosts is rendered once.
#[test]
fn identical_files_are_rendered_once() {
    let [small, large] = [100, 400].map(|hosts| fleet(hosts, "batch 1", "64m"));
    let counts = |role: &str| [renders(&small, role), renders(&large, role)];
    // The configuration, the launcher and the supervisor's entry.
    assert_eq!(counts("cache"), [3, 3]);
    // One configuration for each host; the process is the same.
    assert_eq!(counts("probe"), [97 + 2, 397 + 2]);
    let generations = |platform: &Platform, role: &str| {
        let of_role = platform.declared.values().filter(|one| one.id.role.as_str() == role);
        of_role.map(|one| one.content_generation).collect::<BTreeSet<_>>().len()
    };
    assert_eq!((generations(&large, "cache"), generations(&large, "probe")), (1, 397));
}

#[test]
fn a_fleet_restarts_in_batches_after_its_canary() {
    let (before, declared) = (fleet(103, "batch \"10%\"", "64m"), fleet(103, "batch \"10%\"", "65m"));
    let nothing = planned(&before, &converged(&before, &before));
    assert!(nothing.steps.is_empty() && nothing.changes.is_empty(), "{:?}", nothing.changes.first());
    let inventory = converged(&before, &declared);
    let made = planned(&declared, &inventory);
    let rolls: Vec<_> = made.steps.iter().filter(|step| matches!(step.kind, StepKind::Roll(_))).collect();
    let mut together: Vec<usize> = Vec::new();
    for (number, roll) in rolls.iter().enumerate() {
        match together.last_mut().filter(|_| number > 0 && rolls[number - 1].after == roll.after) {
            Some(size) => *size += 1,
            None => together.push(1),
        }
    }
    assert_eq!(together, [[1].as_slice(), &[10; 9], &[9]].concat(), "the canary, then a tenth of 100 at a time");
    let options = PlanOptions::default();
    let (made, report) = plan(&PlanInput { platform: &declared, inventory: &inventory, options: &options });
    let text = render::text(&made, &report, &TextOptions::default());
    assert!(text.contains("cache@node[4-103]\n") && text.lines().count() < 60, "{text}");
}
