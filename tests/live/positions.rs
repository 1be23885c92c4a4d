//! A real Collector whose file of positions is damaged, and the cure of docs/problems.md.

use crate::flow_support::{LineCount, LineWriter, ask_open, await_lines, one_host_flow};
use crate::lab::until;
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

const PATIENCE: Duration = Duration::from_mins(2);

/// The size of a page in a file of positions. The first two pages say which others are in use.
const PAGE: usize = 4096;

/// The command that the manual runs on the shipper's host.
fn cure_of_the_manual(prefix: &Path) -> String {
    let page = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/problems.md")).expect("a page");
    let line = page.lines().find(|line| line.contains("PREFIX/data/shipper")).expect("a cure");
    line.split('\'').nth(1).expect("a quoted command").replace("PREFIX", &prefix.to_string_lossy())
}

#[test]
#[ignore = "a search node, and waits for a crash loop"]
fn a_shipper_with_damaged_positions_does_not_serve_until_they_are_moved_away() {
    let lab = one_host_flow("positions");
    let (writer, ask) = (LineWriter::start(&lab, "app1", 5), ask_open(&lab.address(1)));
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    await_lines(&ask, &[writer.so_far()], PATIENCE);
    let stop = || lab.run("esapply", &["stop", "shipper", "--yes", "--waive", "outage=a test"]).expect(0);
    let start = || lab.run("esapply", &["start", "shipper", "--yes"]);

    stop();
    let positions = File::options().write(true).open(lab.prefix("app1").join("data/shipper/receiver_filelog_app"));
    positions.expect("positions").write_all_at(&vec![0; 6 * PAGE], 2 * PAGE as u64).expect("lost pages");
    let failure = start().expect(4).text();
    assert!(failure.contains("Page expected to be"), "it quotes the panic: {failure}");
    until("a status that names the crashes", PATIENCE, || {
        let status = lab.esplan(&["status"]);
        status.code == 4 && status.stdout.contains("its process keeps ending")
    });
    lab.esplan(&["--detailed-exitcode"]).expect(2);

    stop();
    assert!(Command::new("sh").args(["-c", &cure_of_the_manual(&lab.prefix("app1"))]).status().expect("sh").success());
    start().expect(0);
    assert_eq!(await_lines(&ask, &[writer.finish()], PATIENCE), LineCount::default());
    lab.esplan(&["--detailed-exitcode"]).expect(0);
}
