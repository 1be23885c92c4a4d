//! The controller is killed while its canary is on trial, or while it rolls the canary back. Another controller, which has
//! none of the first one's files, finishes the run. Redis starts at once, which keeps the test short.

use crate::canary::{add_config, all_answer, journals, platform, redis, remove_config, restarted, set_databases};
use crate::lab::{Lab, alive, kill_moments, signal, until};
use std::fs;
use std::time::Duration;

/// A second run reports which run holds the lock. After `kill -9` of the first run the lock is free.
#[test]
fn the_lock_of_a_run_refuses_a_second_one_and_ends_with_it() {
    let lab = platform("two-runs");
    lab.edit("soak=\"1s\"", "soak=\"10m\"");
    set_databases(&lab, 17);
    let mut first = lab.command("esapply", &["--yes", "--quiet"]).spawn().expect("esapply");
    until("the soak", Duration::from_mins(1), || journals(&lab, first.id()).contains("\"action\":\"soak\""));
    lab.edit("soak=\"10m\"", "soak=\"1s\"");
    let second = lab.esapply(&[]);
    first.kill().expect("kill -9");
    first.wait().expect("gone");
    let second = second.expect(6);
    assert!(second.text().contains(&first.id().to_string()), "names the holder:\n{}", second.text());
    lab.esapply(&[]).expect(0);
    all_answer(&lab);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// A safety rule that keeps a server from being stopped while it has the key `busy`.
const BUSY_RULE: &str = r#"
    safe-to-stop {
        rule "idle" passes=#true { tcp send="EXISTS busy\nQUIT" until="':0' in text" says="it is busy"; }
    }
    healthy within="2m""#;

/// The stop that a lost run began ends only after the next run has observed the instance as running.
#[test]
fn an_instance_that_ends_after_it_was_observed_is_started_by_a_new_plan() {
    let lab = platform("late-stop");
    let path = lab.controller.join("modules/redis.kdl");
    let module = fs::read_to_string(&path).expect("the module");
    fs::write(path, module.replace("healthy within=\"6s\"", BUSY_RULE)).expect("the module");
    let before = lab.pids("redis");
    redis(&lab, 1, "SET busy 1").expect("an answer");
    set_databases(&lab, 17);

    let mut apply = lab.command("esapply", &["--yes"]).spawn().expect("esapply");
    until("the safety check", Duration::from_mins(1), || journals(&lab, apply.id()).contains("check safe"));
    signal(before[1], "TERM");
    until("the end of node2", Duration::from_mins(1), || !alive(before[1]));
    redis(&lab, 1, "DEL busy").expect("an answer");

    assert_eq!(apply.wait().expect("esapply ends").code(), Some(0));
    all_answer(&lab);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// Kills controllers in a soak and in a rollback, on a converged platform.
pub fn the_next_run_finishes(mut lab: Lab) {
    dies_in_the_soak(&mut lab);
    for (round, moment) in kill_moments(&["hold", "roll back: stop", "roll back: switch", "roll back: start"]) {
        dies_in_the_rollback(&mut lab, round, moment);
    }
}

/// The canary serves, its controller dies in the soak, and then the canary makes its service unhealthy.
fn dies_in_the_soak(lab: &mut Lab) {
    let before = lab.pids("redis");
    lab.edit("soak=\"1s\"", "soak=\"20s\"");
    set_databases(lab, 17);
    killed_at(lab, "soak");
    let canary = restarted(lab, &before);
    assert_eq!(canary.len(), 1);
    redis(lab, u8::try_from(canary[0]).expect("small"), "CONFIG SET requirepass x").expect("an answer");
    lab.move_controller("controller-soak");
    let plan = lab.esplan(&["--detailed-exitcode"]).expect(2);
    assert!(plan.stdout.contains("never saw it healthy"), "the plan gives the reason:\n{}", plan.stdout);
    let ended = lab.esapply(&[]).expect(4);
    assert!(ended.text().contains("rolled back"), "{}", ended.text());
    assert_eq!(restarted(lab, &before), canary, "the others were never touched");
    all_answer(lab);
    set_databases(lab, 16);
    lab.edit("soak=\"20s\"", "soak=\"1s\"");
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// The canary fails, and its controller dies during the rollback.
fn dies_in_the_rollback(lab: &mut Lab, round: usize, moment: &str) {
    let before = lab.pids("redis");
    // Another value each time: one that has failed is not tried again.
    let bad = format!("no-such-directive {round}");
    add_config(lab, &bad);
    killed_at(lab, moment);
    lab.move_controller(&format!("controller-rollback-{round}"));
    let next = lab.esapply(&[]);
    println!("killed at {moment}: the next run ends with {}", next.code);
    assert_eq!(next.code, 4, "{}", next.text());
    all_answer(lab);
    assert_eq!(restarted(lab, &before).len(), 1, "the others were never touched");
    let held = lab.esplan(&["--detailed-exitcode"]).expect(4);
    assert!(held.stdout.contains("held"), "the report says that it was rolled back:\n{}", held.stdout);
    remove_config(lab, &bad);
    lab.esapply(&[]).expect(0);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}

/// Starts a run, and kills it as soon as the journal shows that `moment` has begun.
pub fn killed_at(lab: &Lab, moment: &str) {
    let mut apply = lab.command("esapply", &["--yes", "--quiet"]).spawn().expect("esapply");
    let begun = format!("\"action\":\"{moment}\"");
    until(moment, Duration::from_mins(1), || journals(lab, apply.id()).contains(&begun));
    signal(apply.id(), "KILL");
    apply.wait().expect("gone");
}
