//! Real instances of a large service fail during its rollout.

use crate::lab::{Lab, alive, signal, until};
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Stdio};
use std::time::Duration;

const INSTANCES: usize = 36;

const CLUSTER: &str = r#"
cluster "{cluster}" { user "es_cluster"; supervisor "supervisord"; }
versions { supervisord "4.3.0"; redis "7.0.15"; }
rollout { canary 1 soak="0s"; }
hosts { "node[01-36]" address="{network}.[1-36]" transport="local"; }
roles { redis on="node[01-36]" { max-memory "8m"; databases 16; } }
"#;

/// A run that outlived the test would start the instances again.
pub struct KilledAtEnd(pub Child);

impl Drop for KilledAtEnd {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

#[test]
#[ignore = "starts 36 supervisors"]
fn an_instance_that_hangs_or_dies_blocks_the_rollout() {
    let lab = Lab::new("large", CLUSTER);
    lab.esplan(&["lock"]).expect(0);
    lab.esapply(&[]).expect(0);
    let pid = |number: usize| lab.pid("redis", &format!("node{number:02}"));
    let old_pids: Vec<u32> = (1..=INSTANCES).map(pid).collect();
    let stopped = || old_pids.iter().filter(|pid| !alive(**pid)).count();
    let await_stops = |count| until("the rollout", Duration::from_mins(5), || stopped() >= count);

    lab.edit("databases 16", "databases 8");
    let mut command = lab.command("esapply", &["--yes", "--format", "json"]);
    let mut apply = KilledAtEnd(command.stdout(Stdio::piped()).spawn().expect("a run"));
    let mut events = BufReader::new(apply.0.stdout.take().expect("a pipe")).lines().map_while(Result::ok);
    let mut await_blame = |number: usize| {
        let (answer, own_step) = (format!("redis@node{number:02}: "), format!("roll redis@node{number:02}"));
        let is_blame = |event: String| event.contains(&answer) && !event.contains(&own_step);
        assert!(events.any(is_blame), "the run has ended without waiting for node{number:02}");
    };

    await_stops(3);
    signal(pid(1), "STOP");
    let before = stopped();
    await_blame(1);
    // One more may have passed its check already.
    assert!(stopped() <= before + 1 + INSTANCES / 6, "{before} before, {} after", stopped());
    signal(pid(1), "CONT");

    await_stops(stopped() + 3);
    // The instance with the newest answers. After a clean end its supervisor does not start it again.
    let victim = stopped() - 1;
    let victim_pid = pid(victim);
    signal(victim_pid, "TERM");
    until("its end", Duration::from_mins(1), || !alive(victim_pid));
    let before = stopped();
    await_blame(victim);
    assert!(stopped() <= before + 1 && stopped() < INSTANCES, "{before} before, {} after", stopped());
}
