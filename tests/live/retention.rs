//! Real Kafka: an adoption deletes no message, and a plan that deletes some says how many.

use crate::by_hand::ByHand;
use crate::lab::{Lab, in_one_line, until};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; kafka "4.4.0"; }
rollout { canary 1 soak="1s"; }
hosts { node1 address="{network}.1" transport="local"; }
roles {
    kafka on="node1" {
        adopt data="/DATA"
        heap "256m"; retention "1d"
        config { log.retention.check.interval.ms 1000; log.initial.task.delay.ms 1000; }
    }
}
"#;

const ONE_BROKER: [&str; 4] = ["--waive", "quorum-outage=one host", "--waive", "kafka.only-copy=one host"];

fn java(by_hand: &ByHand, words: &[&str]) -> Command {
    let mut java = Command::new(by_hand.folder.join("jdk-17.0.9/bin/java"));
    java.args(["-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp"])
        .arg(by_hand.folder.join("kafka-4.4.0/libs/*"))
        .args(words);
    java
}

/// Starts a broker that keeps messages for a week, although its file also says 24 hours. Returns its data folder.
fn start_by_hand(by_hand: &mut ByHand, address: &str) -> PathBuf {
    let (home, data) = (by_hand.folder.clone(), by_hand.folder.join("data"));
    let settings = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@{address}:9093\n\
         controller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://{address}:9092,CONTROLLER://{address}:9093\n\
         log.dirs={}\nlog.retention.hours=24\nlog.retention.ms=604800000\nlog.cleaner.dedupe.buffer.size=8000000\n",
        data.display()
    );
    fs::write(home.join("server.properties"), settings).expect("a file");
    let format = ["kafka.tools.StorageTool", "format", "-t", "q1Sh-9_ISia_zwGINzRvyQ", "-c", "server.properties"];
    assert!(java(by_hand, &format).current_dir(&home).output().expect("java").status.success());
    let mut broker = java(by_hand, &["kafka.Kafka", "server.properties"]);
    by_hand.start(&mut broker, &home);
    data
}

fn write_100_messages(by_hand: &ByHand, address: &str) {
    let (messages, broker) = (by_hand.folder.join("messages"), format!("{address}:9092"));
    fs::write(&messages, "a line of a log\n".repeat(100)).expect("a file");
    until("a broker", Duration::from_mins(5), || std::net::TcpStream::connect(&broker).is_ok());
    let words = ["org.apache.kafka.tools.ConsoleProducer", "--bootstrap-server", &broker, "--topic", "logs"];
    let ended = java(by_hand, &words).stdin(File::open(messages).expect("a file")).output().expect("java");
    assert!(ended.status.success(), "{ended:?}");
}

/// The plan, with one blank between all words.
fn plan(lab: &Lab) -> String {
    in_one_line(&lab.esplan(&ONE_BROKER).text())
}

/// Messages become older than a limit of seconds, and a busy broker may answer too late for one plan.
fn until_the_plan_says(lab: &Lab, part: &str) -> String {
    let mut text = String::new();
    until(part, Duration::from_mins(3), || {
        text = plan(lab);
        text.contains(part)
    });
    println!("{}", lab.esplan(&ONE_BROKER).text());
    text
}

fn has_first_segment(data: &Path) -> bool {
    data.join("logs-0/00000000000000000000.log").exists()
}

#[test]
#[ignore = "three starts of a broker"]
fn an_adoption_keeps_all_messages_and_a_shorter_retention_deletes_what_the_plan_says() {
    let lab = Lab::new("retention", CLUSTER);
    lab.esplan(&["lock"]).expect(0);
    let mut by_hand = ByHand::new(&lab, &["jdk-17.0.9", "kafka-4.4.0"]);
    let data = start_by_hand(&mut by_hand, &lab.address(1));
    write_100_messages(&by_hand, &lab.address(1));
    lab.edit("/DATA", &data.display().to_string());

    until_the_plan_says(&lab, "(adoption-deletes) help: write retention \"7d\" into its role");
    let refused = lab.esapply(&[&ONE_BROKER[..], &["--waive", "adoption-deletes=it is fine"]].concat());
    assert!(refused.text().contains("refused: adoption-deletes; nothing was changed"), "{}", refused.text());
    lab.edit("retention \"1d\"", "retention \"7d\"");
    assert!(!lab.esapply(&ONE_BROKER).expect(0).text().contains("NO RETURN"));

    lab.edit("retention \"7d\"", "retention \"7d\"; topic \"logs\" retention.ms=2000 retention.bytes=10");
    let text = until_the_plan_says(&lab, "up to 100 messages and up to ");
    assert!(text.contains("POINT OF NO RETURN: this deletes messages of logs older than 2s (until now: 7d)"), "{text}");
    lab.edit("retention \"7d\"; topic \"logs\" retention.ms=2000 retention.bytes=10", "retention \"1h\"");
    until_the_plan_says(&lab, "older than 1h (until now: 7d): up to 0 messages");

    lab.edit("heap \"256m\"; retention \"1h\"", "heap \"288m\"; retention \"2s\"");
    let text = until_the_plan_says(&lab, "older than 2s (until now: 7d): up to 100 messages");
    assert!(text.find("canary kafka").expect("a canary") < text.find("POINT OF NO RETURN").expect("a mark"), "{text}");
    assert!(has_first_segment(&data));
    lab.esapply(&ONE_BROKER).expect(0);
    until("the deletion", Duration::from_mins(2), || !has_first_segment(&data));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
