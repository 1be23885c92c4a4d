//! `esplan import`: the folder of the scripts that this tool replaces becomes a file that validates.

mod addresses;
mod behaviour;
mod field;
mod secrets;
mod written;
mod zones;

use crate::bad::Texts;
use crate::cli::{folder, run};
use crate::scenarios;
use es_cluster::check::check;
use es_cluster::inventory::{Durations, Observation};
use es_cluster::plan::{PlanInput, PlanOptions, plan};
use es_cluster::render::{self, Format, ShownPlan};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

fn legacy() -> String {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/legacy").display().to_string()
}

#[test]
fn the_example_becomes_a_file_that_validates() {
    let folder = folder("");
    fs::remove_file(folder.path().join("cluster.kdl")).expect("removed");
    let did = run(folder.path(), "esplan", &["import", &legacy()]);
    assert_eq!(did.code, 0, "{did:?}");
    insta::assert_snapshot!("legacy", did.stdout);
    let did = run(folder.path(), "esplan", &["import", &legacy(), "--out", "cluster.kdl"]);
    assert_eq!(did.code, 0, "{did:?}");
    let did = run(folder.path(), "esplan", &["validate"]);
    assert_eq!(did.code, 0, "{}", did.stderr);
    let did = run(folder.path(), "esplan", &["fmt", "--check"]);
    assert_eq!(did.code, 0, "{did:?}");
    let did = run(folder.path(), "esplan", &["import", &legacy(), "--out", "cluster.kdl"]);
    assert!(did.code == 1 && did.stderr.contains("exists already"), "nothing is overwritten: {did:?}");
}

#[test]
fn a_hostile_folder_is_reported_and_not_followed() {
    let folder = folder("");
    let conf = folder.path().join("old/conf");
    fs::create_dir_all(conf.join("zookeeper")).expect("folders");
    fs::write(folder.path().join("secret.txt"), "top secret").expect("written");
    std::os::unix::fs::symlink(folder.path().join("secret.txt"), conf.join("zookeeper/zoo.cfg")).expect("a link");
    fs::write(conf.join("zookeeper.list"), "node1\nno de\n$(reboot)\n\u{1b}[31mred\n\"} evil {\n").expect("written");
    fs::write(conf.join("kafka.list"), [0xff, 0xfe, 0x00]).expect("written");
    fs::write(conf.join("other.list"), "a".repeat(2 << 20)).expect("written");
    let did = run(folder.path(), "esplan", &["import", "old"]);
    assert_eq!(did.code, 0, "{did:?}");
    for part in
        ["a link is not followed", "not valid UTF-16", "more than", "is not a host name", "zookeeper on=\"node1\""]
    {
        assert!(did.stdout.contains(part), "{part}:\n{}", did.stdout);
    }
    assert!(!did.stdout.contains("top secret") && !did.stdout.contains('\u{1b}'), "{}", did.stdout);
    assert!(did.stdout.lines().all(|line| !line.trim_start().starts_with("evil")), "{}", did.stdout);
    let did = run(folder.path(), "esplan", &["import", "nowhere"]);
    assert!(did.code == 1 && did.stderr.contains("no folder `conf`"), "{did:?}");
}

/// The file that the example becomes.
fn imported() -> String {
    let folder = folder("");
    let did = run(folder.path(), "esplan", &["import", &legacy()]);
    assert_eq!(did.code, 0, "{did:?}");
    did.stdout
}

/// On fresh hosts with systemd everything is installed and started, each service after those that it needs. Nothing is
/// refused, and nothing else is done.
#[test]
fn the_plan_of_the_example_on_fresh_hosts_is_what_an_operator_expects() {
    let texts = Texts::shipped_modules();
    // Elasticsearch does not start as root.
    let with_user = imported().replacen("supervisor \"systemd\"", "supervisor \"systemd\"\nuser \"logs\"", 1);
    let platform = scenarios::platform_of(&texts, &with_user);
    let mut inventory = scenarios::nothing(&platform);
    for seen in inventory.hosts.values_mut() {
        let Observation::Seen(host) = seen else { panic!("{seen:?}") };
        (host.uid, host.init.systemd) = (0, true);
    }
    let options = PlanOptions::default();
    let input = PlanInput { platform: &platform, inventory: &inventory, options: &options };
    let (made, report) = plan(&input);
    assert!(made.applyable(), "{:?}", made.refusals);
    assert_eq!(check(&made, &platform, &inventory), vec![]);
    // Seven nodes vote there, so the one of the first tier alone could never elect a master: it starts with the next tier.
    let needs = |id: &str| made.steps.iter().find(|step| step.id.0 == id).map(|step| &step.after).expect(id);
    assert_eq!(needs("start elasticsearch-master@node1"), needs("start elasticsearch-hot@node2"));
    let places = BTreeMap::new();
    let shown = ShownPlan {
        plan: &made,
        report: &report,
        platform: &platform,
        durations: &Durations::default(),
        places: &places,
    };
    let text = render::plan(Format::Text, &shown, &render::TextOptions::default());
    insta::assert_snapshot!("legacy_plan", scenarios::numbered(&scenarios::numbered(&text, 64), 12));
}
