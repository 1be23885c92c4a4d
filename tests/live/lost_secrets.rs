//! The commands of `docs/lost-secrets.md` take back a secured log platform, with its lines.

use crate::flow_support::{LineCount, LineWriter, WrittenLines, await_lines, provide_collector};
use crate::ingest_build::provide_ingest_build;
use crate::lab::{Lab, until};
use crate::machines::Machines;
use crate::secrets::{become_operator, new_operator};
use crate::secured_search::{PATIENCE, SMALL, SearchClient};
use std::fs;
use std::process::Command;

const PAGE: &str = include_str!("../../docs/lost-secrets.md");

/// What `esplan init --secure` writes, with secrets in files. Only OpenSearch has several instances.
fn platform() -> Lab {
    let mut lab = Lab::over_ssh("lost-secrets", "cluster \"{cluster}\" {}", Machines::up(3, "root", false));
    lab.is_brief = true;
    let machines = lab.machines.as_ref().expect("machines");
    provide_ingest_build(&lab, "2.19.4");
    provide_collector(&lab);
    let addresses = [1, 2, 3].map(|number| lab.address(number)).join(",");
    lab.init(&["init", "--secure", "--hosts", &addresses, "--with", "logs"]);
    lab.edit("cluster \"controller\" {", &format!("cluster \"{}\" {{\n    {}", lab.cluster, machines.ssh_node()));
    lab.edit("hosts {", "rollout { canary 1 soak=\"1s\"; }\nhosts {");
    let place = |role: &str, placed: &str| lab.edit(&format!("{role} on=\"node1 node2 node3\" {{"), placed);
    place("kafka", "kafka on=\"node1\" { heap \"256m\"; offsets-partitions 3");
    place("opensearch", &format!("opensearch on=\"node[1-3]\" {{ {SMALL}"));
    place("indexer", "indexer on=\"node2\" {");
    place("shipper", r#"shipper on="node3" { logs "app" files="/opt/apps/app.log""#);
    lab.esplan(&["lock"]).expect(0);
    lab
}

/// The edit of step 1.
fn declare_all_as_sealed(lab: &Lab) {
    let text = fs::read_to_string(lab.controller.join("cluster.kdl")).expect("cluster.kdl");
    let names = text.lines().filter_map(|line| line.trim().strip_prefix("secret \"")?.split('"').next());
    for name in names {
        lab.edit(&format!("\"secrets/{name}\" from=\"file\""), "from=\"sealed\"");
    }
}

/// Runs the page's blocks of commands in their order, and returns what they print.
fn follow_the_page(lab: &Lab) -> String {
    let machines = lab.machines.as_ref().expect("machines");
    // The one broker restarts for the new CA.
    let waivers = "--waive quorum-outage=test --waive kafka.only-copy=test";
    let setting = format!(
        r#"ssh() {{ command ssh -F '{}' "$@"; }}
           esplan() {{ '{}' "$@"; }}
           esapply() {{ '{}' "$@" --yes {waivers}; }}"#,
        machines.folder.join("ssh_config").display(),
        env!("CARGO_BIN_EXE_esplan"),
        env!("CARGO_BIN_EXE_esapply"),
    );
    let model = lab.command("esplan", &[]);
    let mut printed = String::new();
    for block in PAGE.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next()) {
        let script = format!("{setting}\n{}", block.replace("10.0.0.1", &lab.address(1)));
        let mut shell = Command::new("bash");
        shell.args(["-e", "-o", "pipefail", "-c", &script]).current_dir(&lab.controller);
        shell.envs(model.get_envs().filter_map(|(name, value)| Some((name, value?))));
        let output = shell.env_remove("ES_CLUSTER_KEY_FILE").output().expect("bash");
        let text = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).concat();
        println!("{block}{text}");
        assert!(output.status.success(), "{block}{text}");
        printed += &text;
    }
    printed
}

/// A client of node1 with the folder's CA.
fn client(lab: &Lab, login: &str) -> SearchClient {
    fs::copy(lab.controller.join("ca.pem"), lab.controller.join("trusted.pem")).expect("the CA");
    SearchClient::new(lab, 1, Some(login))
}

fn await_all(admin: &SearchClient, lines: WrittenLines) {
    let ask = |method: &str, path: &str, body: Option<&serde_json::Value>| {
        let (status, answer) = admin.send(method, path, body);
        (status == 200).then_some(answer)
    };
    assert_eq!(await_lines(&ask, &[lines], PATIENCE), LineCount::default());
}

#[test]
#[ignore = "four Java processes, and a new CA"]
fn the_steps_of_the_manual_end_with_an_empty_plan_and_all_lines() {
    let lab = platform();
    let machines = lab.machines.as_ref().expect("machines");
    lab.esapply(&[]).expect(0);
    let writer = LineWriter::start(&lab, "node3", 5);
    let old_logins = [("admin", "opensearch-admin"), ("es_cluster", "opensearch-es-cluster")].map(|(user, secret)| {
        let password = fs::read_to_string(lab.controller.join("secrets").join(secret)).expect(secret);
        format!("{user}:{}", password.trim_end())
    });
    for login in &old_logins {
        assert_eq!(client(&lab, login).status("GET", "/"), 200);
    }
    until("some lines", PATIENCE, || writer.written() >= 20);
    await_all(&client(&lab, &old_logins[0]), writer.so_far());

    fs::remove_dir_all(lab.controller.join("secrets")).expect("the secrets");
    let refused = lab.esplan(&[]).expect(1).text();
    assert!(refused.contains("esplan manual lost-secrets"), "{refused}");
    new_operator(&lab, "ann");
    become_operator(&lab, "ann");
    declare_all_as_sealed(&lab);
    let printed = follow_the_page(&lab);
    let shown = PAGE.split("```console\n").nth(1).and_then(|rest| rest.lines().next()).expect("an output");
    assert!(printed.contains(shown), "{printed}");

    lab.esplan(&["--detailed-exitcode"]).expect(0);
    let password = lab.esplan(&["secrets", "show", "opensearch-admin"]).expect(0).stdout;
    await_all(&client(&lab, &format!("admin:{}", password.trim_end())), writer.finish());
    for login in &old_logins {
        assert_eq!(client(&lab, login).status("GET", "/"), 401);
    }
    let as_node = format!(
        "cd /opt/es_cluster/tls/opensearch; \
         curl -s -o /dev/null -w '%{{http_code}}' --cacert trusted.pem --cert keystore.pem https://{}:9200/",
        lab.address(1)
    );
    assert_eq!(machines.inside("node1", &as_node), "401", "the node's certificate is no administrator again");
}
