//! The secured log platform that `esplan init --secure --with logs` writes, on machines over SSH and with small heaps.

use crate::flow_support::{LineCount, WrittenLines, await_lines, provide_collector};
use crate::ingest_build::provide_ingest_build;
use crate::lab::Lab;
use crate::machines::Machines;
use crate::secrets::{become_operator, new_operator};
use crate::secured_search::{PATIENCE, SMALL, SearchClient};
use std::fs;

/// The number of machines, and the hosts of each role.
pub struct LogPlatform {
    pub machines: u8,
    pub kafka: &'static str,
    pub opensearch: &'static str,
    pub indexer: &'static str,
    /// It reads the file of a `LineWriter`.
    pub shipper: &'static str,
    /// Whether the secrets are sealed for the operator ann, or in files.
    pub is_sealed: bool,
}

impl LogPlatform {
    pub fn declare(&self, name: &str) -> Lab {
        let mut lab = Lab::over_ssh(name, "cluster \"{cluster}\" {}", Machines::up(self.machines, "root", false));
        lab.is_brief = true;
        provide_ingest_build(&lab, "2.19.4");
        provide_collector(&lab);
        let addresses: Vec<String> = (1..=self.machines).map(|number| lab.address(number)).collect();
        let addresses = addresses.join(",");
        let mut init = vec!["init", "--secure", "--hosts", &addresses, "--with", "logs"];
        let anns_key = self.is_sealed.then(|| new_operator(&lab, "ann"));
        if let Some(key) = &anns_key {
            become_operator(&lab, "ann");
            init.extend(["--seal-for", key]);
        }
        lab.init(&init);
        let ssh = lab.machines.as_ref().expect("machines").ssh_node();
        lab.edit("cluster \"controller\" {", &format!("cluster \"{}\" {{\n    {ssh}", lab.cluster));
        lab.edit("hosts {", "rollout { canary 1 soak=\"1s\"; }\nhosts {");
        let all_hosts: Vec<String> = (1..=self.machines).map(|number| format!("node{number}")).collect();
        let place = |role: &str, hosts: &str, lines: &str| {
            lab.edit(
                &format!("{role} on=\"{}\" {{", all_hosts.join(" ")),
                &format!("{role} on=\"{hosts}\" {{ {lines}"),
            );
        };
        place("kafka", self.kafka, "heap \"256m\"; offsets-partitions 3");
        place("opensearch", self.opensearch, SMALL);
        place("indexer", self.indexer, "");
        place("shipper", self.shipper, r#"logs "app" files="/opt/apps/app.log""#);
        lab.esplan(&["lock"]).expect(0);
        lab
    }
}

pub fn sealed_value(lab: &Lab, secret: &str) -> String {
    lab.esplan(&["secrets", "show", secret]).expect(0).stdout.trim_end().to_owned()
}

/// A client of node1 that trusts the folder's CA. `login` is `USER:PASSWORD`.
pub fn search_client(lab: &Lab, login: &str) -> SearchClient {
    fs::copy(lab.controller.join("ca.pem"), lab.controller.join("trusted.pem")).expect("the CA");
    SearchClient::new(lab, 1, Some(login))
}

/// Waits until the index has each of these lines once.
pub fn await_all(lab: &Lab, admin_password: &str, lines: WrittenLines) {
    let admin = search_client(lab, &format!("admin:{admin_password}"));
    let ask = |method: &str, path: &str, body: Option<&serde_json::Value>| {
        let (status, answer) = admin.send(method, path, body);
        (status == 200).then_some(answer)
    };
    assert_eq!(await_lines(&ask, &[lines], PATIENCE), LineCount::default());
}
