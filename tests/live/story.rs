//! The life of one secured log platform over SSH, across the headline features: `init`, zones, a backup, a rollout under
//! numbered lines, a change that stops the lines, a restore, a maintenance, and `destroy`.

use crate::flow_support::{
    Ask, INDICES, LineCount, LineWriter, WrittenLines, await_lines, count_lines, provide_collector,
};
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, Ran, alive, in_one_line, until};
use crate::machines::Machines;
use crate::running::watch_closed_port;
use crate::secured_search::{PATIENCE, SMALL, administrator};
use serde_json::Value;
use std::time::Duration;

const HOSTS: [&str; 4] = ["node1", "node2", "node3", "node4"];
const ZONES: [&str; 4] = ["a", "b", "c", "c"];
const APPLICATION_HOSTS: [&str; 2] = ["node3", "node4"];

/// `init` puts every role on all hosts. Two cores carry one controller, one search node and these brokers.
const BROKERS: &str = r#"kafka "broker" on="node[2-4]" {
        process-roles "broker"; heap "200m"; offsets-partitions 3
        tls ca="internal"; broker-password "kafka-broker"; acls "strict"
        account "admin" password="kafka-admin" admin=#true
        /* topics */
    }
    pulse on="node3" { every "1s"; late "10s"; within "30s"; burst 2; }"#;

/// Whether the first plan of a command was refused because a service answered too late. Nothing was changed then.
fn is_refused_for_a_late_answer(ran: &Ran) -> bool {
    let unwrapped = in_one_line(&ran.text());
    let mut refusals = unwrapped.split("refused: ").skip(1);
    ran.code == 7 && !unwrapped.contains("planning again") && refusals.any(|refusal| refusal.contains("answer within"))
}

/// Runs a program, and shows what it has printed. Runs it once more if a late answer has refused its plan: in CI the other
/// tests can slow a service down that much.
fn run_patiently(lab: &Lab, program: &str, words: &[&str]) -> Ran {
    let run = || {
        let ran = lab.run(program, words);
        println!("{}", ran.text());
        assert!(!ran.text().contains("{{") && !ran.text().contains("null ->"), "template text or JSON");
        ran
    };
    let first = run();
    if is_refused_for_a_late_answer(&first) { run() } else { first }
}

fn esapply(lab: &Lab, words: &[&str]) -> Ran {
    run_patiently(lab, "esapply", words)
}

fn esplan(lab: &Lab, words: &[&str]) -> Ran {
    run_patiently(lab, "esplan", words)
}

/// What `esplan init` writes, with the edits of an operator.
fn declared() -> Lab {
    let mut lab = Lab::over_ssh("story", "cluster \"{cluster}\" {}", Machines::up(4, "root", false));
    lab.is_brief = true;
    let machines = lab.machines.as_ref().expect("machines");
    provide_ingest_build(&lab, "2.19.4");
    provide_collector(&lab);
    let addresses = [1, 2, 3, 4].map(|number| lab.address(number)).join(",");
    lab.init(&["init", "--secure", "--hosts", &addresses, "--with", "logs"]);

    lab.edit("cluster \"controller\" {", &format!("cluster \"{}\" {{\n    {}", lab.cluster, machines.ssh_node()));
    lab.edit("hosts {", "rollout { canary 1 soak=\"1s\"; batch \"zone\"; }\nhosts {");
    for (number, zone) in (1..).zip(ZONES) {
        lab.edit(&format!("number={number}"), &format!("number={number} zone=\"{zone}\""));
    }
    let place = |role: &str, placed: &str| lab.edit(&format!("{role} on=\"{}\" {{", HOSTS.join(" ")), placed);
    place("kafka", &format!("{BROKERS}\n kafka on=\"node1\" {{ heap \"256m\"; offsets-partitions 3; /* topics */"));
    let repository = r#"repository "backups" folder="/mnt/backups" keep="7d""#;
    place("opensearch", &format!("opensearch on=\"node1\" {{ {SMALL} {repository}"));
    place("shipper", r#"shipper on="node[3-4]" { logs "app" files="/opt/apps/app.log""#);
    place("indexer", "indexer on=\"node2\" {");
    // In place of the shared folder that the manual asks to mount.
    machines.inside("node1", "mkdir -m 1777 -p /mnt/backups");
    lab.esplan(&["lock"]).expect(0);
    lab
}

/// The platform, while its applications write numbered lines.
struct Story<'a> {
    lab: &'a Lab,
    ask: Ask<'a>,
    writers: [LineWriter; 2],
}

/// A snapshot, and lines that were in the index before it began.
struct Backup {
    snapshot: String,
    lines: Vec<WrittenLines>,
}

impl Story<'_> {
    /// Every line so far reaches the index, once. Returns these lines.
    #[track_caller]
    fn has_every_line_once(&self) -> Vec<WrittenLines> {
        let lines: Vec<WrittenLines> = self.writers.iter().map(LineWriter::so_far).collect();
        assert!(lines.iter().all(|written| written.count > 0), "{lines:?}");
        assert_eq!(await_lines(self.ask, &lines, PATIENCE), LineCount::default());
        lines
    }

    fn back_up(&self) -> Backup {
        let lines = self.has_every_line_once();
        esapply(self.lab, &["run", "backup", "--yes"]).expect(0);
        let listed = esapply(self.lab, &["restore"]).expect(0).stdout;
        let snapshot = listed.lines().last().and_then(|line| line.split(' ').next()).expect("a snapshot");
        Backup { snapshot: snapshot.to_owned(), lines }
    }

    /// Zone c has two of the three copies of a partition, so its brokers must not stop together.
    fn roll_out_by_zone(&self) {
        let create = ["tool", "kafka", "topics", "--create", "--topic", "orders", "--replica-assignment", "3:4:1"];
        esapply(self.lab, &create).expect(0);
        self.lab.edit("heap \"200m\"", "heap \"210m\"");
        let watcher = watch_closed_port(self.lab, &HOSTS, 9092);
        let ran = esapply(self.lab, &["--yes"]);
        let away_together = Vec::from_iter(watcher.end());
        let report = ran.expect(0).text();
        assert_eq!(away_together, [["node2"], ["node3"], ["node4"]], "the brokers that were away together");
        assert!(report.lines().any(|line| line.contains("zone c is split") && line.contains("orders-0")));
        assert!(
            report.contains(r#"~ roles > kafka "broker": heap "200m" -> "210m""#),
            "the hosts have the earlier file"
        );
        assert!(report.contains(" sent, 0 missing") && report.contains("restarted in "));
        self.has_every_line_once();
    }

    /// Every process stays healthy with this limit of messages. Only the heartbeats show that it stops lines.
    fn a_change_that_stops_the_lines_goes_back(&self) {
        let (before, smaller_limit) = ("/* topics */", "topic \"log-lines\" max.message.bytes=100000");
        self.lab.edit(before, smaller_limit);
        let report = esapply(self.lab, &["--yes"]).expect(4).text();
        assert!(report.contains("lines do not arrive after the change of kafka"));
        self.lab.edit(smaller_limit, before);
        // Kafka has its earlier limit again.
        esplan(self.lab, &["--detailed-exitcode"]).expect(0);
        self.has_every_line_once();
    }

    /// The restored indices have the lines of the backup, and not those that came later.
    fn restore(&self, backup: &Backup) {
        esapply(self.lab, &["restore", INDICES, "--from", &backup.snapshot, "--prefix", "restored-"]).expect(0);
        let ask_restored = |method: &str, path: &str, body: Option<&Value>| {
            (self.ask)(method, &path.replace(INDICES, &format!("restored-{INDICES}")), body)
        };
        assert_eq!(count_lines(&ask_restored, &backup.lines), Some(LineCount::default()));
        let of_all_lines = count_lines(&ask_restored, &self.has_every_line_once()).expect("a count");
        assert!(of_all_lines.missing > 0);
    }

    /// The command runs once, while no broker runs on its host.
    fn maintain_a_host(&self) {
        let command = "{ pgrep -f 'kafka[.]Kafka' || echo patched; } >>/root/maintained";
        esapply(self.lab, &["maintain", "node4", "--yes", "--", "sh", "-c", command]).expect(0);
        let machines = self.lab.machines.as_ref().expect("machines");
        assert_eq!(machines.inside("node4", "cat /root/maintained"), "patched\n");
        self.has_every_line_once();
        esplan(self.lab, &["status"]).expect(0);
        esplan(self.lab, &["--detailed-exitcode"]).expect(0);
    }
}

/// Nothing of the platform stays but its backups.
fn destroy(lab: &Lab) {
    let instances = [
        ("kafka", "node1"),
        ("opensearch", "node1"),
        ("indexer", "node2"),
        ("shipper", "node3"),
        ("kafka-broker", "node4"),
    ];
    let processes = instances.map(|(role, host)| lab.pid(role, host));
    assert!(processes.into_iter().all(alive));
    esapply(lab, &["destroy", "--purge-data", "--confirm", &lab.cluster]).expect(0);
    until("the end of all processes", Duration::from_secs(10), || !processes.into_iter().any(alive));
    assert_eq!(HOSTS.map(|host| lab.prefix(host).exists()), [false; 4]);
    lab.machines.as_ref().expect("machines").inside("node1", "ls /mnt/backups/snap-*");
}

#[test]
fn a_secured_log_platform_from_init_to_destroy() {
    let lab = &declared();
    let writers = APPLICATION_HOSTS.map(|host| LineWriter::start(lab, host, 10));
    let report = esapply(lab, &["--yes"]).expect(0).text();
    assert!(report.contains(" sent, 0 missing"));
    esplan(lab, &["--detailed-exitcode"]).expect(0);

    let story = Story { lab, ask: &administrator(lab), writers };
    let backup = story.back_up();
    story.roll_out_by_zone();
    story.a_change_that_stops_the_lines_goes_back();
    story.restore(&backup);
    story.maintain_a_host();
    destroy(lab);
}
