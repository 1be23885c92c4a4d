//! A shipper's positions: those that it takes over from the Collector, and damaged ones.

use crate::file_platform::{FilePlatform, numbered};
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;

/// The size of a page in the Collector's file of positions. The first two pages say which others are in use.
const PAGE: usize = 4096;

const SOURCES: &str = r#"
    follow #false
    logs "app" files="LOGS/*.log"
    logs "own" files="LOGS/own.txt"
    config { receivers { "file_log/own" { poll_interval "1s"; }; }; }
"#;

#[test]
#[ignore = "Kafka and OpenSearch; 3 minutes"]
fn positions_are_taken_over_and_damaged_ones_are_set_aside() {
    let platform = FilePlatform::declared("positions", SOURCES);
    let append_to_both = |word: &str| {
        for name in ["kern.log", "own.txt"] {
            platform.append(name, &numbered(word, 300));
        }
    };
    append_to_both("boot");
    // The Collector takes it for a copy of kern.log.
    platform.append("sys.log", &(numbered("boot", 300) + "overlooked\n"));
    platform.lab.esapply(&[]).expect(0);
    platform.await_exactly("boot", 600);
    let before = platform.with_word("boot");

    platform.lab.edit("follow #false", "");
    platform.lab.esapply(&[]).expect(0);
    platform.append("new.log", &numbered("fresh", 10));
    append_to_both("followed");
    platform.await_exactly("followed", 600);
    platform.await_exactly("overlooked", 1);
    let after = platform.with_word("boot");
    assert!(before.iter().all(|document| after.contains(document)), "no line was sent again");

    platform.stop("shipper");
    let data = platform.lab.prefix("app1").join("data/shipper");
    for (name, offset) in [("receiver_filelog_own", 2 * PAGE as u64), ("positions", 0)] {
        let positions = File::options().write(true).open(data.join(name)).expect("positions");
        positions.write_all_at(&vec![0; 6 * PAGE], offset).expect("lost pages");
    }
    append_to_both("mended");
    platform.start("shipper");
    for (word, count) in [("mended", 600), ("followed", 600), ("boot", 900), ("fresh", 10)] {
        platform.await_exactly(word, count);
    }
    assert!(data.join("positions.damaged").exists() && data.join("receiver_filelog_own.damaged").exists());
    platform.await_status("source app: 3 files, nothing waits").expect(0);
    platform.lab.esplan(&["--detailed-exitcode"]).expect(0);

    let audit = platform.lab.prefix("node1").join("conf/indexer/current/audit.py");
    fs::write(audit, "print('no account')").expect("a damaged program");
    platform.await_status("the fault `incomplete` can't be read").expect(4);
}
