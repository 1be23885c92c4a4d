//! `esapply maintain --reboot` on lab hosts with systemd. Each is a container with a boot id of its own, and its reboot
//! ends only that container.

use crate::lab::{Ran, until};
use crate::load::{Load, Watched};
use crate::systemd::Booted;
use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" {
    user "es_cluster"
    supervisor SUPERVISOR
    ssh user="ops" sudo=#true identity="FOLDER/id_ed25519" known-hosts="FOLDER/known_hosts"
}
rollout { canary 1 soak="2s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="NETWORK.1.[1-3]"; }
"#;

const REDIS: &str = r#"
versions { supervisord "4.3.0"; redis "6.2.14"; }
roles { redis on="node[1-3]"; }
"#;

const KAFKA_AND_SEARCH: &str = r#"
versions { jdk "17.0.9"; kafka "4.4.0"; opensearch "2.19.4"; }
roles {
    kafka on="node[1-3]" {
        heap "256m"; offsets-partitions 3
        config { controller.quorum.election.timeout.ms 3000; controller.quorum.fetch.timeout.ms 8000; }
    }
    opensearch on="node[1-3]" {
        heap "256m"
        config { cluster.routing.allocation.disk.threshold_enabled #false; }
    }
}
"#;

/// Stands in for a package manager: it notes its user, and waits until the test lets it end.
const PATCH: &str =
    "id -un >>/root/patched; echo patching $(hostname); until [ -e /root/go ]; do sleep 0.2; done; echo done";

const MAINTAIN: &[&str] = &["maintain", "all", "--reboot", "--yes", "--lock-timeout", "1m", "--", "sh", "-c", PATCH];

/// Writes a line for each boot from now on.
const COUNT_BOOTS: &str = "printf '[Service]\\nExecStart=/bin/sh -c \"echo boot >>/root/boots\"\\n[Install]\\n\
    WantedBy=multi-user.target\\n' >/etc/systemd/system/count-boots.service; systemctl enable count-boots.service";

fn platform(name: &str, supervisor: &str, roles: &str) -> Booted {
    let booted = Booted::with(name, &(CLUSTER.replace("SUPERVISOR", supervisor) + roles));
    booted.lab.renew_modules();
    booted.lab.esplan(&["lock"]).expect(0);
    booted.lab.esapply(&[]).expect(0);
    on_each_host(&booted, COUNT_BOOTS);
    booted
}

fn on_each_host(booted: &Booted, script: &str) -> Vec<String> {
    (1..=3).map(|host| booted.inside(host, script)).collect()
}

fn maintain(booted: &Booted, words: &[&str]) -> Ran {
    let ran = booted.lab.run("esapply", words);
    println!("{}", ran.text());
    ran
}

/// Runs the maintenance, and kills it when it prints this text.
fn killed_at(booted: &Booted, text: &str) {
    let mut run = booted.lab.command("esapply", MAINTAIN).stderr(Stdio::piped()).spawn().expect("esapply");
    let lines = BufReader::new(run.stderr.take().expect("its output")).lines().map_while(Result::ok);
    let has_printed_it = lines.inspect(|line| println!("{line}")).any(|line| line.contains(text));
    run.kill().expect("kill -9");
    run.wait().expect("gone");
    assert!(has_printed_it, "it ended before `{text}`");
}

/// The first controller dies while the command runs on the canary, the second one while that host reboots.
fn killed_twice_each_host_boots_once(booted: &mut Booted) {
    let boot_ids = |booted: &Booted| on_each_host(booted, "cat /proc/sys/kernel/random/boot_id");
    let before = boot_ids(booted);
    killed_at(booted, "| patching");
    for unfinished in [booted.lab.esplan(&["status"]), booted.lab.esplan(&[])] {
        println!("{}", unfinished.text());
        assert!(unfinished.text().contains("a maintenance is unfinished"));
    }
    on_each_host(booted, "touch /root/go");
    killed_at(booted, "back from its reboot");
    booted.lab.move_controller("another-controller");
    maintain(booted, MAINTAIN).expect(0);
    assert_eq!(on_each_host(booted, "cat /root/patched /root/boots"), ["root\nboot\n"; 3]);
    assert_eq!(before.into_iter().chain(boot_ids(booted)).collect::<BTreeSet<_>>().len(), 6);
    assert!(!booted.is_clean().text().contains("maintenance"));
    booted.lab.esplan(&["status"]).expect(0);
    let history = booted.lab.esplan(&["history", "last"]).expect(0).stdout;
    println!("{history}");
    assert!(history.contains("reboot"), "{history}");
}

#[test]
#[ignore = "boots three hosts several times"]
fn hosts_with_supervisord_are_patched_and_a_lost_one_stops_the_run() {
    let mut booted = platform("maintain", "\"supervisord\" boot=#true", REDIS);
    killed_twice_each_host_boots_once(&mut booted);

    let failed =
        maintain(&booted, &["maintain", "all", "--reboot", "--yes", "--", "ls", "/no\u{1b}[2Jthing"]).expect(4);
    assert!(failed.text().contains("exit code 2") && !failed.text().contains('\u{1b}'));
    booted.lab.esplan(&["status"]).expect(0);
    maintain(&booted, MAINTAIN).expect(7);
    maintain(&booted, &["maintain", "--abandon", "--yes", "--lock-timeout", "1m"]).expect(0);

    let without_sshd = ["--boot-timeout", "10s", "--", "touch", "/etc/ssh/sshd_not_to_be_run"];
    let words = [&["maintain", "all", "--reboot", "--yes", "--lock-timeout", "1m"], &without_sshd[..]].concat();
    assert!(maintain(&booted, &words).expect(4).text().contains("node1 was not back from its reboot within 10s"));
    until("the second boot of node1", Duration::from_mins(2), || booted.inside(1, "cat /root/boots") == "boot\nboot\n");
    booted.inside(1, "rm /etc/ssh/sshd_not_to_be_run; systemctl start ssh");
    maintain(&booted, &["maintain", "--abandon", "--yes", "--lock-timeout", "1m"]).expect(0);
    assert_eq!(on_each_host(&booted, "wc -l </root/boots"), ["2\n", "1\n", "1\n"]);
    booted.is_clean();
}

#[test]
#[ignore = "six Java processes on three hosts that boot"]
fn kafka_and_opensearch_lose_no_write_in_a_maintenance() {
    let mut booted = platform("maintain-java", "\"systemd\"", KAFKA_AND_SEARCH);
    let watched = [
        Watched { service: "kafka", role: "kafka", port: 9092, ask: "", hosts: 1..=3 },
        Watched { service: "elasticsearch", role: "opensearch", port: 9200, ask: "/", hosts: 1..=3 },
    ];
    let load = Load::light(&booted.lab, 1..=3, &watched);
    killed_twice_each_host_boots_once(&mut booted);
    load.finish();
}
