//! What the description that real runs leave on the hosts tells later commands.

use crate::lab::{Lab, alive};
use crate::machines::TWO_HOSTS;
use std::fs;

#[test]
#[ignore = "CI tests the plans, and descriptions that no run has written"]
fn a_platform_is_recovered_after_a_failed_first_run() {
    let lab = Lab::new("failed-first", TWO_HOSTS);
    lab.edit("on=\"node[1-2]\"", "on=\"node[1-2]\" { limits ready=\"5s\"; config { no-such-directive 1; }; }");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(4);
    lab.esplan(&["recover", &lab.prefix("node2").to_string_lossy(), "--out", "copy"]).expect(0);
    let read = |name: &str| fs::read_to_string(lab.controller.join(name)).expect(name);
    assert_eq!(read("copy/cluster.kdl"), read("cluster.kdl"));
    assert_eq!(read("copy/cluster.lock"), read("cluster.lock"));
}

#[test]
#[ignore = "CI tests the plans, and descriptions that no run has written"]
fn plan_and_run_name_a_host_that_was_deleted_from_the_file() {
    let lab = Lab::new("deleted-host", TWO_HOSTS);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    lab.edit("[1-2]", "1");
    for ran in [lab.esplan(&[]), lab.esapply(&[])] {
        let text = ran.expect(0).text();
        assert!(text.contains("node2 is no longer declared, and may still run redis"), "{text}");
    }
    assert!(alive(lab.pid("redis", "node2")));
}
