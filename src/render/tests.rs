//! What people read.

use super::*;
use crate::inventory::{Durations, Typical};
use crate::model::{Batch, OnChange};
use crate::plan::tests::world::*;
use crate::plan::{Action, PlanInput, PlanOptions, Warning, plan};
use std::time::Duration;

fn shown(roles: &[RoleSpec], inventory: &crate::inventory::Inventory) -> String {
    let platform = platform_of(roles);
    let options = PlanOptions::default();
    let (mut plan, report) = plan(&PlanInput { platform: &platform, inventory, options: &options });
    // These hosts have no `user`. The scenarios show that warning.
    plan.warnings.retain(|warning| warning.name.as_str() != Warning::RUNS_AS_ROOT);
    text(&plan, &report, &TextOptions::default())
}

#[test]
fn one_setting_shows_the_diff_once_for_all_hosts() {
    let before = converged(&platform_of(&example_roles()));
    let mut roles = example_roles();
    roles[0] = roles[0].clone().file("main.conf", "a=1\nb=3\n", OnChange::Restart);
    insta::assert_snapshot!(shown(&roles, &before));
}

#[test]
fn bootstrap_reads_as_a_few_lines() {
    insta::assert_snapshot!(shown(&example_roles(), &empty(&platform_of(&example_roles()))));
}

#[test]
fn an_upgrade_says_where_there_is_no_way_back() {
    let before = converged(&platform_of(&example_roles()));
    let mut roles = example_roles();
    for role in &mut roles[1..] {
        role.version = "2.0.0";
    }
    insta::assert_snapshot!(shown(&roles, &before));
}

#[test]
fn broken_instances_and_leftovers_are_shown_in_plan_and_status() {
    let mut before = converged(&platform_of(&example_roles()));
    kill(&mut before, "coord@node2");
    not_ready(&mut before, "store-hot@node3");
    process(&mut before, "store-lead@node1").supervised = None;
    process(&mut before, "view@node1").restart_generation = crate::model::Digest::of(b"older");
    before.services.get_mut(&service("store")).expect("store").settings.insert(name("moves"), Ok("off".into()));
    at(&mut before, "node1").debris = vec![".tmp-1".to_owned()];
    of(&mut before, "store-lead@node2").files.get_mut("main.conf").expect("file").mode = 0o600;
    insta::assert_snapshot!(shown(&example_roles(), &before));
    insta::assert_snapshot!(status(&platform_of(&example_roles()), &before).text(false));
}

#[test]
fn the_instances_of_a_host_that_is_left_out_are_not_called_as_declared() {
    let platform = platform_of(&example_roles());
    let mut inventory = converged(&platform);
    let (dead, _) = inventory.hosts.pop_last().expect("a host");
    let options = PlanOptions { without: [dead].into(), ..PlanOptions::default() };
    let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
    assert_eq!(headline::headline(&plan), "test: nothing to do on 2 hosts, 1 left out");
}

#[test]
fn nothing_to_do_is_one_line() {
    let platform = platform_of(&example_roles());
    assert_eq!(
        shown(&example_roles(), &converged(&platform)),
        "test: nothing to do, 3 hosts and 11 instances are as declared\n"
    );
    let status = status(&platform, &converged(&platform));
    assert!(status.healthy);
}

#[test]
fn diffs_can_be_shortened_or_hidden_and_colour_changes_no_text() {
    let lines = |first: u32| (first..first + 40).map(|n| format!("key{n}={n}")).collect::<Vec<_>>().join("\n") + "\n";
    let mut roles = example_roles();
    roles[3] = roles[3].clone().file("main.conf", &lines(0), OnChange::Restart);
    let before = converged(&platform_of(&roles));
    roles[3] = roles[3].clone().file("main.conf", &lines(100), OnChange::Restart);
    let declared = platform_of(&roles);
    let (plan, report) = plan(&PlanInput { platform: &declared, inventory: &before, options: &PlanOptions::default() });
    let shown = |diff, colour| text(&plan, &report, &TextOptions { diff, width: 80, colour, ..TextOptions::default() });
    let short = shown(DiffStyle::Short, false);
    assert!(short.contains("-key0=0") && !short.contains("+key100=100"), "{short}");
    assert!(short.contains("      ... 69 more lines, shown by --diff full\n"), "{short}");
    let none = shown(DiffStyle::None, false);
    assert!(none.contains("~ main.conf") && !none.contains("key0"), "{none}");
    let full = shown(DiffStyle::Full, false);
    assert!(full.contains("+key100=100"), "{full}");
    let mut plain = shown(DiffStyle::Full, true);
    for code in ["1", "32", "31", "33", "1;31", "2", "0"] {
        plain = plain.replace(&format!("\u{1b}[{code}m"), "");
    }
    assert_eq!(plain, full);
    assert!(full.lines().all(|line| line.chars().count() <= 80), "{full}");
}

#[test]
fn the_estimate_compares_waves_with_a_rollout_one_by_one() {
    const HOSTS: [&str; 9] = ["a1", "a2", "a3", "b1", "b2", "b3", "c1", "c2", "c3"];
    let mut queue = module("queue");
    queue.rolling.stops_together = true;
    let role = RoleSpec::new("queue", queue, &HOSTS);
    let inventory = converged(&platform_of(std::slice::from_ref(&role)));
    let mut platform = platform_of(&[role.file("main.conf", "a=5\n", OnChange::Restart)]);
    platform.rollout.batch = Batch::Zone { up_to: None };
    platform.rollout.soak = Duration::ZERO;
    for (host, declared) in &mut platform.hosts {
        declared.zone = crate::model::ZoneName::new(&host.as_str()[..1]).ok();
    }
    let (plan, report) =
        plan(&PlanInput { platform: &platform, inventory: &inventory, options: &PlanOptions::default() });
    let mut durations = Durations::default();
    for action in plan.steps.iter().flat_map(|step| step.kind.rolls()).flat_map(|roll| &roll.actions) {
        let millis = if matches!(action, Action::AwaitReady { .. }) { 10_000 } else { 0 };
        durations.note("queue".to_owned(), action.kind().to_string(), Typical { millis, of: 1 });
    }
    let expected = "at least 40s (1m30s one by one), judging by earlier runs";
    assert!(takes(&plan, &durations).is_some_and(|time| time.starts_with(expected)), "{:?}", takes(&plan, &durations));
    let places = RolePlaces::new();
    let shown = ShownPlan { plan: &plan, report: &report, platform: &platform, durations: &durations, places: &places };
    assert!(super::plan(Format::Html, &shown, &TextOptions::default()).contains(expected));
}

#[test]
fn a_failed_change_and_an_unread_setting_are_not_called_nothing_to_do() {
    use crate::inventory::{Hold, HoldKind};
    let platform = platform_of(&example_roles());
    let (mut failed, mut unread) = (converged(&platform), converged(&platform));
    let from = Some(platform.declared[&id("coord@node1")].content_generation);
    of(&mut failed, "coord@node1").held =
        Some(Hold { by: String::new(), why: String::new(), what: HoldKind::RolledBack, from, to: None, failed: true });
    unread.services.get_mut(&service("store")).expect("store").settings.insert(name("moves"), Err("late".to_owned()));
    let waivers = [(name("setting-unread"), "it is slow".to_owned())].into();
    let options = PlanOptions { waivers, ..PlanOptions::default() };
    for inventory in [&failed, &unread] {
        let (plan, report) = plan(&PlanInput { platform: &platform, inventory, options: &options });
        assert!(plan.steps.is_empty() && plan.applyable());
        let (durations, places) = (&inventory.durations, &RolePlaces::new());
        let shown = ShownPlan { plan: &plan, report: &report, platform: &platform, durations, places };
        for format in [Format::Text, Format::Markdown, Format::Html] {
            let text = super::plan(format, &shown, &TextOptions::default());
            assert!(!text.to_lowercase().contains("nothing to do"), "{format:?}");
        }
    }
}
