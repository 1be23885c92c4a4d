//! A service restarts only for a change that it would notice. Comments, order and quotes in its files restart nothing, and
//! neither do changes within es_cluster.

use crate::bad::Texts;
use crate::scenarios::{converged, platform_of};
use es_cluster::desired::Platform;
use es_cluster::inventory::{Inventory, Observation, ProcessObservation};
use es_cluster::model::{Digest, OnChange};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, Roll, StepKind, plan};
use es_cluster::render::compare;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::collections::{BTreeMap, BTreeSet};

const CLUSTER: &str = r#"
cluster "restarts" { supervisor "supervisord"; }
versions { supervisord "4.3.0"; store "1.0.0"; }
hosts { "node[1-2]" address="10.0.0.[1-2]"; }
roles { store on="node[1-2]"; }
"#;

/// A module with one file, whose text is the template.
fn texts(file: &str, format: &str, template: &str) -> Texts {
    let module = format!(
        r#"module "store" {{
    doc "A store."
    artifact {{ file "store-{{{{ version }}}}.tar.gz"; }}
    files {{ "{file}" template="{file}" format="{format}" on-change="restart"; }}
    process {{ command "{{{{ software }}}}/bin/store"; stop signal="TERM" within="30s"; }}
    rolling {{ max-unavailable 1; }}
}}"#
    );
    let mut texts = Texts::shipped_modules();
    texts.0.retain(|path, _| path.starts_with("modules/supervisord") || path.starts_with("modules/systemd"));
    texts.0.insert("modules/store.kdl".to_owned(), module.into_bytes());
    texts.0.insert(format!("modules/store/{file}"), template.as_bytes().to_vec());
    texts
}

/// The plan from an observed platform to the declared one.
fn planned(wanted: Platform, inventory: &Inventory) -> Plan {
    let wanted = wanted.with_observed(inventory, &|_| None, None);
    plan(&PlanInput { platform: &wanted, inventory, options: &PlanOptions::default() }).0
}

/// The observation that an earlier release would have left: it computed its hashes in another way.
fn by_an_earlier_release(mut inventory: Inventory) -> Inventory {
    let earlier = |now: Digest| Digest::of(format!("the restart generation of an earlier release: {now}").as_bytes());
    for seen in inventory.hosts.values_mut() {
        let Observation::Seen(host) = seen else { continue };
        for found in host.instances.values_mut() {
            found.current_restart = found.current_restart.map(earlier);
            if let ProcessObservation::Running(running) = &mut found.process {
                running.restart_generation = earlier(running.restart_generation);
            }
        }
    }
    inventory
}

/// How a text spells its settings.
#[derive(Debug, Clone)]
struct Spelling {
    format: &'static str,
    order: Vec<usize>,
    quotes: bool,
    comments: bool,
}

fn spelled(settings: &BTreeMap<String, String>, spelling: &Spelling) -> String {
    let mut lines: Vec<(usize, String)> = Vec::new();
    for (at, (name, value)) in settings.iter().enumerate() {
        let quoted = format!("\"{value}\"");
        let line = match (spelling.format, spelling.quotes) {
            ("yaml", true) => format!("\"{name}\":   {quoted}"),
            ("yaml", false) => format!("{name}: {value}"),
            ("properties", true) => format!("  {name} : {}", value.replace('a', "\\u0061")),
            ("properties", false) => format!("{name}={value}"),
            ("ini", true) => format!("{name}: {value}   ; why"),
            ("ini", false) => format!("{name} = {value}"),
            (_, true) => format!("{name}   {quoted}"),
            (_, false) => format!("{name} {value}"),
        };
        lines.push((spelling.order.get(at).copied().unwrap_or(at), line));
    }
    lines.sort();
    let comment = if spelling.comments { "# a comment\n\n" } else { "" };
    let section = if spelling.format == "ini" { "[all]\n" } else { "" };
    let lines: Vec<String> = lines.into_iter().map(|(_, line)| format!("{comment}{line}\n")).collect();
    format!("{section}{}", lines.concat())
}

/// Settings whose values mean the same with and without quotes: `1e3` is a number and `"1e3"` a text.
fn settings() -> impl Strategy<Value = BTreeMap<String, String>> {
    let value = "[a-z0-9]{1,4}".prop_filter("a word or a whole number", |value| {
        value != "null" && (value.parse::<u64>().is_ok() || value.parse::<f64>().is_err())
    });
    prop::collection::btree_map("[a-z]{1,6}(\\.[a-z]{1,6})?", value, 1..6)
}

fn spelling(format: &'static str) -> impl Strategy<Value = Spelling> {
    let order = prop::collection::vec(0_usize..100, 6);
    (order, any::<bool>(), any::<bool>()).prop_map(move |(order, quotes, comments)| Spelling {
        format,
        order,
        quotes,
        comments,
    })
}

fn case() -> impl Strategy<Value = (Spelling, Spelling)> {
    prop::sample::select(vec!["yaml", "properties", "ini", "key-value"])
        .prop_flat_map(|format| (spelling(format), spelling(format)))
}

/// The same cases each time, as in `props`.
fn cases(count: u32) -> ProptestConfig {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let cases = number("PROPTEST_CASES").and_then(|cases| u32::try_from(cases).ok()).unwrap_or(count);
    let rng_seed = RngSeed::Fixed(number("PROPTEST_RNG_SEED").unwrap_or(11));
    ProptestConfig { cases, rng_seed, ..ProptestConfig::default() }
}

proptest! {
    #![proptest_config(cases(48))]

    /// The same settings in another spelling restart nothing, and other settings always restart, also on a platform that an
    /// earlier release has converged.
    #[test]
    fn a_restart_follows_from_settings(
        before in settings(),
        change in prop::option::of(settings()),
        (was, is) in case(),
        earlier in any::<bool>(),
    ) {
        let after = change.unwrap_or_else(|| before.clone());
        let old = platform_of(&texts("store.conf", was.format, &spelled(&before, &was)), CLUSTER);
        let new = platform_of(&texts("store.conf", is.format, &spelled(&after, &is)), CLUSTER);
        let inventory = if earlier { by_an_earlier_release(converged(&old)) } else { converged(&old) };
        let planned = planned(new, &inventory);
        let restarts = if before == after { 0 } else { 2 };
        prop_assert_eq!(planned.summary.restarts, restarts, "{:#?}", planned.changes);
    }
}

/// The shipped modules with other comments and blank lines, and with the settings of each file in another order.
fn reworded() -> Texts {
    let mut texts = Texts::shipped_modules();
    for (path, bytes) in &mut texts.0 {
        let known = [".properties", ".yml", ".yaml", ".cfg", "redis.conf", ".options"];
        if known.iter().any(|ending| path.ends_with(ending)) {
            let text = String::from_utf8(bytes.clone()).expect("a text");
            *bytes = format!("# Reworded.\n\n{text}\n# The end.\n").into_bytes();
        }
    }
    texts
}

#[test]
fn reworded_templates_restart_nothing() {
    let cluster = crate::effects::CLUSTER.to_owned()
        + "zookeeper on=\"node[1-3]\"; kafka on=\"node[1-3]\"; elasticsearch on=\"node[1-3]\"; kibana on=\"node1\"\n\
           redis on=\"node[1-3]\"; filebeat on=\"node[1-3]\"; elastalert on=\"node1\"; opensearch on=\"node[4-6]\"\n}\n";
    let texts = Texts::shipped_modules();
    let inventory = by_an_earlier_release(converged(&platform_of(&texts, &cluster)));
    let same = planned(platform_of(&texts, &cluster), &inventory);
    assert_eq!(same.steps, [], "an update of es_cluster alone changes nothing: {:#?}", same.changes);
    let planned = planned(platform_of(&reworded(), &cluster), &inventory);
    assert_eq!((planned.summary.restarts, planned.summary.reloads), (0, 0), "{:#?}", planned.changes);
    assert!(planned.summary.files > 10, "the comments are written");
}

/// An observation with the launcher of another release.
fn with_another_launcher(mut inventory: Inventory) -> Inventory {
    for seen in inventory.hosts.values_mut() {
        let Observation::Seen(host) = seen else { continue };
        for found in host.instances.values_mut() {
            let generation = Digest::of(b"an earlier generation");
            (found.current, found.generations) = (Some(generation), vec![generation]);
            let launcher = found.files.get_mut("launch").expect("a launcher");
            let text = launcher.content.as_ref().expect("its text").replace("umask 022", "umask 0022");
            (launcher.sha256, launcher.content) = (Digest::of(text.as_bytes()), Some(text));
            found.applied.insert("launch".to_owned(), launcher.sha256);
        }
    }
    inventory
}

#[test]
fn a_newer_launcher_waits_for_the_next_restart() {
    let old = platform_of(&texts("store.conf", "properties", "a=1\n"), CLUSTER);
    let inventory = with_another_launcher(converged(&old));
    let waits = planned(old, &inventory);
    assert_eq!((waits.steps.len(), waits.summary.changes), (0, 0), "it is no change");
    assert_eq!(waits.changes.len(), 2, "and it is told: {:#?}", waits.changes);
    // The next restart brings the new launcher.
    let new = platform_of(&texts("store.conf", "properties", "a=2\n"), CLUSTER);
    let rendered = planned(new, &inventory);
    assert_eq!(rendered.summary.restarts, 2);
}

#[test]
fn a_restart_names_the_settings_that_cause_it() {
    let old = platform_of(&texts("store.conf", "properties", "num.partitions=3\nother=1\n"), CLUSTER);
    let new = platform_of(&texts("store.conf", "properties", "# more\nother=1\nnum.partitions=6\n"), CLUSTER);
    let planned = planned(new, &converged(&old));
    let text = format!("{:?}", planned.steps.iter().map(|step| &step.reason).collect::<Vec<_>>());
    assert!(text.contains("num.partitions") && !text.contains("other"), "{text}");
}

#[test]
fn any_change_to_a_file_of_unknown_format_causes_a_restart() {
    let old = platform_of(&texts("store.conf", "text", "a 1\n"), CLUSTER);
    let new = platform_of(&texts("store.conf", "text", "a  1\n"), CLUSTER);
    assert!(new.declared.values().all(|one| one.files.iter().any(|file| file.on_change == OnChange::Restart)));
    assert_eq!(planned(new, &converged(&old)).summary.restarts, 2);
}

/// A platform with a role of each module on some hosts.
fn with_hosts(hosts: &str, of_zookeeper: &str) -> Platform {
    let cluster = format!(
        r#"cluster "seeds" {{ supervisor "supervisord"; }}
versions {{
    supervisord "4.3.0"; jdk "11.0.13"; zookeeper "3.6.3"; kafka "3.9.2"; opensearch "2.19.4"; opensearch-dashboards "2.19.4"
    filebeat "7.12.1"
}}
hosts {{ "node[1-5]" address="10.0.0.[1-5]"; }}
roles {{
    zookeeper on="{of_zookeeper}"
    kafka on="{hosts}"
    opensearch on="{hosts}" {{ config {{ compatibility.override_main_response_version #true; }} }}
    opensearch-dashboards on="node1"
    filebeat on="node1"
}}
"#
    );
    platform_of(&Texts::shipped_modules(), &cluster)
}

/// The roles whose instances restart in a plan, and by the comparison of the two files.
fn restarted(before: &Platform, after: &Platform) -> BTreeSet<String> {
    let compared = compare(before, after).changed.into_iter().filter(|group| group.takes == OnChange::Restart);
    let compared: BTreeSet<String> = compared.flat_map(|group| group.instances).map(|id| id.role.to_string()).collect();
    let stay =
        |roll: &&Roll| before.declared.contains_key(&roll.instance) && after.declared.contains_key(&roll.instance);
    let plan = planned(after.clone(), &converged(before));
    let rolls = plan.steps.iter().flat_map(|step| match &step.kind {
        StepKind::Roll(roll) => std::slice::from_ref(roll),
        StepKind::PickNext { candidates, .. } => candidates,
        _ => &[],
    });
    let stopped = rolls.filter(|roll| roll.stops()).filter(stay);
    let planned: BTreeSet<String> = stopped.map(|roll| roll.instance.role.to_string()).collect();
    assert_eq!(planned, compared, "the plan and `esplan diff` agree");
    planned
}

#[test]
fn a_new_host_restarts_only_the_services_with_a_fixed_list_of_members() {
    let small = with_hosts("node[1-3]", "node[1-3]");
    assert_eq!(restarted(&small, &with_hosts("node[1-4]", "node[1-3]")), names(&[]));
    // Kafka goes on with the members that it knows.
    assert_eq!(restarted(&small, &with_hosts("node[1-3]", "node[1-5]")), names(&["zookeeper"]));
}

#[test]
fn a_removed_host_restarts_the_clients_that_could_still_call_it() {
    let large = with_hosts("node[1-4]", "node[1-5]");
    // OpenSearch knows its members from the state of the cluster.
    let without = restarted(&large, &with_hosts("node[1-3]", "node[1-5]"));
    assert_eq!(without, names(&["filebeat", "opensearch-dashboards"]));
    assert_eq!(restarted(&large, &with_hosts("node[1-4]", "node[1-3]")), names(&["kafka", "zookeeper"]));
}

fn names(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}
