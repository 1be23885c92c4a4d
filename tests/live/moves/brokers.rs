//! Brokers as Kafka's own tools and a client see them.

use crate::lab::{Lab, until};
use serde::Deserialize;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

#[derive(Debug, Deserialize)]
pub struct SeenPartition {
    pub topic: String,
    pub number: u32,
    pub leader: i32,
    pub replicas: Vec<i32>,
    pub in_sync: Vec<i32>,
}

/// How many copies a broker has.
pub fn copies_on(partitions: &[SeenPartition], broker: i32) -> usize {
    partitions.iter().filter(|one| one.replicas.contains(&broker)).count()
}

/// How many copies are on a broker that did not have them.
pub fn new_copies(before: &[SeenPartition], after: &[SeenPartition]) -> usize {
    assert_eq!(before.len(), after.len());
    let new = |(old, new): (&SeenPartition, &SeenPartition)| {
        new.replicas.iter().filter(|broker| !old.replicas.contains(broker)).count()
    };
    before.iter().zip(after).map(new).sum()
}

/// Asks through the broker on `node2`, which stays in every test.
pub struct BrokerClient<'a>(pub &'a Lab);

impl BrokerClient<'_> {
    fn address(&self) -> String {
        format!("{}:9092", self.0.address(2))
    }

    fn script(&self, args: &[&str]) -> String {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/live/moves/partitions.py");
        printed(Command::new("python3").arg("-B").arg(script).arg(self.address()).args(args))
    }

    pub fn partitions(&self) -> Vec<SeenPartition> {
        serde_json::from_str(&self.script(&["list"])).expect("partitions")
    }

    /// Waits until a condition holds for the list of partitions. A look at thousands of them keeps a processor busy, so
    /// there is a pause after each.
    pub fn await_until(&self, what: &str, holds: impl Fn(&[SeenPartition]) -> bool) {
        until(what, Duration::from_mins(20), || {
            let is_met = holds(&self.partitions());
            if !is_met {
                std::thread::park_timeout(Duration::from_secs(1));
            }
            is_met
        });
    }

    /// Waits until a condition holds for all partitions.
    pub fn await_all(&self, what: &str, holds: impl Fn(&SeenPartition) -> bool) {
        self.await_until(what, |all| all.iter().all(&holds));
    }

    /// Writes one message of this size into each partition of a topic.
    pub fn fill(&self, topic: &str, bytes: usize) {
        self.await_all("leaders", |one| one.leader >= 0 && one.in_sync.len() == one.replicas.len());
        // A broker names itself as the leader before it has made the partition's folder.
        let has_folder = |one: &SeenPartition, broker: &i32| {
            let roles = fs::read_dir(self.0.prefix(&format!("node{broker}")).join("data")).expect("data").flatten();
            roles.into_iter().any(|role| {
                role.path().join(format!("{}-{}/partition.metadata", one.topic, one.number)).exists()
                    || role.path().join(format!("{}-{}/leader-epoch-checkpoint", one.topic, one.number)).exists()
            })
        };
        self.await_all("folders", |one| one.replicas.iter().all(|broker| has_folder(one, broker)));
        self.script(&["fill", topic, &bytes.to_string()]);
    }

    /// Fails unless each partition has exactly that message.
    pub fn verify(&self, topic: &str, bytes: usize) {
        self.script(&["verify", topic, &bytes.to_string()]);
    }

    /// The folder of the newest software with this name.
    fn software(&self, name: &str) -> PathBuf {
        let folders = fs::read_dir(self.0.prefix("node2").join("software")).expect("software").flatten();
        let named = folders.filter(|entry| entry.file_name().to_string_lossy().starts_with(name));
        named.map(|entry| entry.path()).filter(|path| path.is_dir()).max().expect(name)
    }

    /// Runs a tool of Kafka with these words. `{servers}` in them is the option that names the broker.
    pub fn tool(&self, class: &str, words: &str) -> String {
        let mut java = Command::new(self.software("jdk-").join("bin/java"));
        java.args(["-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp"])
            .arg(self.software("kafka-").join("libs/*"))
            .arg(class);
        printed(java.args(words.replace("{servers}", &format!("--bootstrap-server {}", self.address())).split(' ')))
    }

    fn config_tool(&self) -> &'static str {
        let is_moved = self.software("kafka-").to_string_lossy().contains("/kafka-4.");
        if is_moved { "org.apache.kafka.tools.ConfigCommand" } else { "kafka.admin.ConfigCommand" }
    }

    pub fn configure(&self, words: &str) {
        self.tool(self.config_tool(), &format!("{{servers}} --alter {words}"));
    }

    /// The throttles of all live brokers and all topics, as `KEY=VALUE`.
    pub fn throttles(&self) -> Vec<String> {
        let describe = |kind| self.tool(self.config_tool(), &format!("{{servers}} --describe --entity-type {kind}"));
        let text = describe("brokers") + &describe("topics");
        let settings = text.lines().filter_map(|line| line.split_whitespace().next());
        settings.filter(|setting| setting.contains(".throttled.")).map(str::to_owned).collect()
    }

    /// The version of the metadata that the cluster has finalized, such as `3.9-IV0`.
    pub fn metadata_version(&self) -> String {
        let text = self.tool("org.apache.kafka.tools.FeatureCommand", "{servers} describe");
        let line = text.lines().find(|line| line.contains("metadata.version")).expect(&text);
        let mut words = line.split_whitespace().skip_while(|word| *word != "FinalizedVersionLevel:");
        words.nth(1).expect(line).to_owned()
    }

    /// The ids of the registered brokers, also of those that are down, or of the registered controllers. From 4.0 on.
    pub fn registered(&self, kind: &str) -> Vec<i32> {
        let servers = match kind {
            "brokers" => "{servers} --include-fenced-brokers".to_owned(),
            _ => format!("--bootstrap-controller {}:9093", self.0.address(2)),
        };
        let text = self.tool("org.apache.kafka.tools.ClusterTool", &format!("list-endpoints {servers}"));
        let mut ids: Vec<i32> = text.lines().filter_map(|line| line.split(' ').next()?.parse().ok()).collect();
        ids.sort_unstable();
        ids
    }
}

fn printed(command: &mut Command) -> String {
    let output = command.stdin(Stdio::null()).output().expect("it starts");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{command:?}\n{text}{}", String::from_utf8_lossy(&output.stderr));
    text
}
