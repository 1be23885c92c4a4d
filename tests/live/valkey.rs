//! Debian's Redis and Valkey, both run by the module `redis`.

use crate::canary::redis;
use crate::lab::Lab;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; }
versions { redis "7.0.15"; }
rollout { canary 1 soak="1s"; }
hosts { "node[1-2]" address="{network}.[1-2]" transport="local"; }
roles { redis on="node[1-2]" { max-memory "32m"; } }
"#;

#[test]
#[ignore = "fetches from two registries"]
fn valkey_takes_over_the_data_of_debians_redis() {
    let lab = Lab::new("valkey", CLUSTER);
    let locked = lab.esplan(&["lock"]).expect(0).text();
    assert!(!locked.contains("Python package"), "{locked}");
    lab.esapply(&[]).expect(0);
    let libraries = std::fs::read_to_string(format!("/proc/{}/maps", lab.pid("redis", "node1"))).expect("its maps");
    let allocator = libraries.lines().find(|line| line.contains("libjemalloc")).expect("its allocator");
    assert!(allocator.contains("/software/redis-7.0.15-"), "{allocator}");
    assert!(redis(&lab, 2, "SET line kept").expect("an answer").contains("OK"));

    lab.edit("7.0.15", "9.1.0+valkey");
    lab.esplan(&["lock"]).expect(0);
    assert!(lab.esplan(&[]).expect(0).stdout.contains("POINT OF NO RETURN"));
    lab.esapply(&[]).expect(0);
    assert!(redis(&lab, 2, "INFO server").expect("an answer").contains("valkey_version:9.1.0"));
    assert!(redis(&lab, 2, "GET line").expect("an answer").contains("kept"));
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
