//! Accounts of SCRAM on one node.

use super::{PASSWORD, SECURED, TOPIC, converge, lab, login, serves, write};
use crate::lab::{Lab, until};
use crate::listeners::can_write;
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

const APP: &str = r#"account "app" password="app" reads="accept-*" writes="accept-*""#;

/// Runs a tool of Kafka with the brokers' own login, and returns what it prints.
fn tool(lab: &Lab, class: &str, arguments: &[&str]) -> String {
    let prefix = lab.prefix("node1");
    let software = |name: &str| {
        let mut folders = fs::read_dir(prefix.join("software")).expect("software").flatten().map(|entry| entry.path());
        folders
            .find(|path| path.is_dir() && path.to_string_lossy().contains(&format!("/software/{name}-")))
            .expect(name)
    };
    let mut java = Command::new(software("jdk").join("bin/java"));
    java.args(["-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp"]).arg(software("kafka").join("libs/*")).arg(class);
    java.arg("--bootstrap-server").arg(format!("{}:9092", lab.address(1)));
    let ran =
        java.arg("--command-config").arg(prefix.join("conf/kafka/current/client.properties")).args(arguments).output();
    let ran = ran.expect("java");
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    String::from_utf8_lossy(&ran.stdout).into_owned()
}

/// Makes the account `other` with Kafka's own tool, and returns its login.
fn add_account_by_hand(lab: &Lab) -> PathBuf {
    let arguments = ["--alter", "--add-config", "SCRAM-SHA-512=[password=theirs]", "--user", "other"];
    tool(lab, "org.apache.kafka.tools.ConfigCommand", &arguments);
    let theirs = login(lab, "other", "theirs");
    until("the account", Duration::from_mins(1), || serves(lab, 9092, &[&theirs]));
    theirs
}

#[test]
#[ignore = "a broker, and Kafka's tools"]
fn accounts_follow_the_file_without_a_restart_and_those_of_others_stay() {
    let (lab, _) = lab("accounts", &format!("kafka on=\"node1\" {{ {{small}}; {TOPIC}{SECURED}// more\n}}"));
    converge(&lab);
    let (broker, pid) = (format!("{}:9092", lab.address(1)), lab.pid("kafka", "node1"));
    let first = login(&lab, "app", PASSWORD);
    assert!(can_write(&lab, &first, &broker));
    assert!(!serves(&lab, 9093, &[&first]), "an account can't log in to the controller");

    write(&lab, "app.password", "an0ther one");
    let plan = lab.esplan(&["--format", "json"]).expect(0).text();
    assert!(plan.contains("app has another password") && !plan.contains("an0ther"), "{plan}");
    lab.esapply(&[]).expect(0);
    assert!(serves(&lab, 9092, &[&login(&lab, "app", "an0ther one")]) && !serves(&lab, 9092, &[&first]));

    let theirs = add_account_by_hand(&lab);
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert!(!can_write(&lab, &theirs, &broker), "it has no permissions");
    lab.edit("// more", "account \"other\" password=\"app\" admin=#true");
    assert!(lab.esapply(&[]).expect(7).text().contains("kafka.foreign-account"));
    assert!(serves(&lab, 9092, &[&theirs]));

    lab.edit("admin=#true", "admin=#true take-over=#true");
    lab.edit(APP, "");
    let applied = lab.esapply(&[]).expect(0).text();
    assert!(applied.contains("app is not declared, and is deleted; other is taken over"), "{applied}");
    assert!(can_write(&lab, &login(&lab, "other", "an0ther one"), &broker));
    assert!(!serves(&lab, 9092, &[&theirs]) && !serves(&lab, 9092, &[&login(&lab, "app", "an0ther one")]));
    let permissions = tool(&lab, "org.apache.kafka.tools.AclCommand", &["--list"]);
    assert!(permissions.contains("User:other") && !permissions.contains("User:app"), "{permissions}");
    lab.esplan(&["--detailed-exitcode"]).expect(0);
    assert_eq!(lab.pid("kafka", "node1"), pid);
}

/// Kafka replays `app` before the other names, which is the order that loses them. No run could make `other` again.
#[test]
#[ignore = "two starts of a broker"]
fn a_restart_after_the_deletion_of_an_account_keeps_the_others() {
    let (lab, _) = lab("anchor", &format!("kafka on=\"node1\" {{ {{small}}; {TOPIC}{SECURED}}}"));
    converge(&lab);
    let theirs = add_account_by_hand(&lab);
    lab.edit(APP, "");
    lab.esapply(&[]).expect(0);

    let waivers = ["--waive", "quorum-outage=one node", "--waive", "kafka.only-copy=one node"];
    lab.run("esapply", &[&["restart", "kafka", "--yes"][..], &waivers].concat()).expect(0);
    assert!(serves(&lab, 9092, &[&theirs]));
    assert!(!serves(&lab, 9092, &[&login(&lab, "app", PASSWORD)]));
}
