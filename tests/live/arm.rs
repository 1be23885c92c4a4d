//! One platform with an x86 host and an emulated ARM host.

use crate::lab::{Lab, in_one_line};
use crate::machines::Machines;
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; libevent "2.1.12"; memcached "1.6.18"; }
rollout { canary 1 soak="0s"; batch 1; on-failure "stop"; }
hosts {
    node1 address="{network}.1"
    node2 address="{network}.2"
}
roles { memcached on="node[1-2]"; }
"#;

/// Stores a value in the memcached of a host, and returns the answer to a request for it.
fn store_and_read(lab: &Lab, host: u8) -> String {
    let mut stream = TcpStream::connect((lab.address(host), 11211)).expect("connected");
    stream.set_read_timeout(Some(Duration::from_secs(30))).expect("a timeout");
    stream.write_all(b"set a 0 0 5\r\nhello\r\nget a\r\nquit\r\n").expect("sent");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    answer
}

#[test]
#[ignore = "needs qemu and Debian's packages for arm64"]
fn an_arm_host_is_refused_with_x86_software_and_runs_its_own() {
    let lab = Lab::over_ssh("arm", CLUSTER, Machines::x86_and_arm());
    lab.esplan(&["lock"]).expect(0);
    let refused = lab.esapply(&[]).expect(7).text();
    println!("{refused}");
    let refused = in_one_line(&refused);
    let message = "node2: the processor is aarch64; memcached 1.6.18 has programs only for x86_64";
    assert!(refused.contains(message) && refused.contains("write `processor=\"aarch64\"`"), "{refused}");
    assert!(!lab.prefix("node1").exists() && !lab.prefix("node2").exists(), "nothing is written");

    lab.edit("node2 address=", "node2 processor=\"aarch64\" address=");
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    for (number, host, libraries) in [(1, "node1", "x86_64-linux-gnu"), (2, "node2", "aarch64-linux-gnu")] {
        assert!(store_and_read(&lab, number).contains("VALUE a 0 5\r\nhello"), "{host}");
        let maps = fs::read_to_string(format!("/proc/{}/maps", lab.pid("memcached", host))).expect("it runs");
        let is_own_libevent = |line: &str| line.contains("/software/libevent-") && line.contains(libraries);
        assert!(maps.lines().any(is_own_libevent), "{host}: {maps}");
    }
    let converged = lab.esplan(&["--detailed-exitcode"]).expect(0).text();
    assert!(!converged.contains("processor"), "{converged}");
}
