//! The commands of `docs/lost-secrets.md` take back a secured log platform, with its lines.

use crate::flow_support::LineWriter;
use crate::lab::{Lab, until};
use crate::secrets::{become_operator, new_operator};
use crate::secured_logs::{LogPlatform, await_all, sealed_value, search_client};
use crate::secured_search::{PATIENCE, password_of};
use std::fs;
use std::process::Command;

const PAGE: &str = include_str!("../../docs/lost-secrets.md");

const PLATFORM: LogPlatform = LogPlatform {
    machines: 3,
    kafka: "node1",
    opensearch: "node[1-3]",
    indexer: "node2",
    shipper: "node3",
    is_sealed: false,
};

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

#[test]
#[ignore = "four Java processes, and a new CA"]
fn the_steps_of_the_manual_end_with_an_empty_plan_and_all_lines() {
    let lab = PLATFORM.declare("lost-secrets");
    let machines = lab.machines.as_ref().expect("machines");
    lab.esapply(&[]).expect(0);
    let writer = LineWriter::start(&lab, "node3", 5);
    let old_logins = [("admin", "opensearch-admin"), ("es_cluster", "opensearch-es-cluster")].map(|(user, secret)| {
        let password = fs::read_to_string(lab.controller.join("secrets").join(secret)).expect(secret);
        format!("{user}:{}", password.trim_end())
    });
    for login in &old_logins {
        assert_eq!(search_client(&lab, login).status("GET", "/"), 200);
    }
    until("some lines", PATIENCE, || writer.written() >= 20);
    await_all(&lab, password_of(&old_logins[0]), writer.so_far());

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
    await_all(&lab, &sealed_value(&lab, "opensearch-admin"), writer.finish());
    for login in &old_logins {
        assert_eq!(search_client(&lab, login).status("GET", "/"), 401);
    }
    let as_node = format!(
        "cd /opt/es_cluster/tls/opensearch; \
         curl -s -o /dev/null -w '%{{http_code}}' --cacert trusted.pem --cert keystore.pem https://{}:9200/",
        lab.address(1)
    );
    assert_eq!(machines.inside("node1", &as_node), "401", "the node's certificate is no administrator again");
}
