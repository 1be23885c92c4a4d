//! After an operator has left, one run replaces all secrets together, without an outage.

use crate::flow_support::LineWriter;
use crate::rotation::{PLATFORM, StolenLogin, assert_distrusted, assert_replaced};
use crate::secrets::new_operator;
use crate::secured_logs::{await_all, sealed_value};
use std::fs;

const PASSWORDS: [&str; 4] = ["kafka-admin", "kafka-broker", "opensearch-admin", "opensearch-es-cluster"];

#[test]
#[ignore = "seven starts of each broker"]
fn the_commands_that_the_removal_prints_and_one_run_replace_all_secrets() {
    let lab = &PLATFORM.declare("operator-leaves");
    lab.esplan(&["secrets", "add-operator", &new_operator(lab, "bob")]).expect(0);
    lab.esapply(&[]).expect(0);
    let writer = LineWriter::start(lab, "node3", 5);
    let stolen = PASSWORDS.map(|secret| StolenLogin::all_of(lab, secret)).concat();
    let old_ca = fs::read_to_string(lab.controller.join("ca.pem")).expect("the CA");

    let removal = lab.esplan(&["secrets", "remove-operator", "bob"]).expect(0).stdout;
    for (_, command) in removal.lines().filter_map(|line| line.split_once("  esplan ")) {
        lab.esplan(&command.split(' ').collect::<Vec<_>>()).expect(0);
    }
    println!("{}", lab.esapply(&[]).expect(0).text());

    assert_replaced(lab, &PASSWORDS, &stolen);
    assert_distrusted(lab, &old_ca);
    await_all(lab, &sealed_value(lab, "opensearch-admin"), writer.finish());
    for secret in PASSWORDS {
        // The next change needs no edit of the file.
        lab.esplan(&["secrets", "set", secret, "--random"]).expect(0);
    }
}
