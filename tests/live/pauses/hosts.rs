//! Pauses hosts at random, as a busy hypervisor does.

use crate::lab::{Lab, signal};
use crate::machines::Machines;
use proptest::prelude::Strategy as _;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use std::fs;
use std::ops::Range;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

pub const HOSTS: [&str; 3] = ["node1", "node2", "node3"];

pub fn machines(lab: &Lab) -> &Machines {
    lab.machines.as_ref().expect("machines")
}

/// The processes of a host that pause.
#[derive(Debug, Clone, Copy)]
pub enum PausedPart {
    /// A plan then mostly waits for its observation of the host, before it sends any probe.
    WholeHost,
    /// Kafka and OpenSearch. The host answers, so probes run out of time.
    Voters,
}

impl PausedPart {
    fn set_paused(self, lab: &Lab, host: &str, is_paused: bool) {
        match self {
            Self::WholeHost => machines(lab).make(if is_paused { "freeze" } else { "thaw" }, host),
            Self::Voters => {
                for role in ["kafka", "opensearch"] {
                    signal(lab.pid(role, host), if is_paused { "STOP" } else { "CONT" });
                }
            }
        }
    }

    fn has_waiting_request(self, lab: &Lab, host: &str) -> bool {
        let tables = ["tcp", "tcp6"].map(|name| lab.proc(host).join("1/net").join(name));
        let rows: String = tables.iter().flat_map(fs::read_to_string).collect();
        rows.lines().any(|row| {
            // The columns are: number, local address, remote address, state, unsent:unread.
            let [_, local, _, state, queues, ..] = row.split_whitespace().collect::<Vec<_>>()[..] else { return false };
            let is_for_es_cluster = match self {
                // Port 22.
                Self::WholeHost => local.ends_with(":0016"),
                // The listener of port 9200: a plan opens new connections, while indexers keep theirs.
                Self::Voters => local.ends_with(":23F0") && state == "0A",
            };
            is_for_es_cluster && !queues.ends_with(":00000000")
        })
    }
}

/// A pause that has ended.
pub struct Pause {
    pub lasted: Duration,
    /// At its end a request of es_cluster was waiting.
    pub delayed_a_request: bool,
}

/// One host after the other pauses. `PROPTEST_RNG_SEED` decides which, when, and for how long.
pub struct PauseSchedule {
    pub part: PausedPart,
    pub pause_seconds: Range<u64>,
    pub gap_seconds: Range<u64>,
}

impl PauseSchedule {
    /// Does the work while hosts pause. All hosts run again when it returns or panics.
    pub fn during<T>(&self, lab: &Lab, work: impl FnOnce() -> T) -> (T, Vec<Pause>) {
        thread::scope(|scope| {
            let (working, end) = mpsc::channel();
            let pauses = scope.spawn(move || self.pause_until(lab, &end));
            let result = work();
            drop(working);
            (result, pauses.join().expect("the pauses"))
        })
    }

    fn pause_until(&self, lab: &Lab, end: &Receiver<()>) -> Vec<Pause> {
        let work_outlasts = |seconds| end.recv_timeout(Duration::from_secs(seconds)) == Err(RecvTimeoutError::Timeout);
        let choices = (self.gap_seconds.clone(), 0..HOSTS.len(), self.pause_seconds.clone());
        let (mut random, mut pauses) = (TestRunner::default(), Vec::new());
        loop {
            let (gap, index, seconds) = choices.new_tree(&mut random).expect("a choice").current();
            if !work_outlasts(gap) {
                return pauses;
            }
            let host = HOSTS[index];
            self.part.set_paused(lab, host, true);
            let began = Instant::now();
            work_outlasts(seconds);
            let (lasted, delayed_a_request) = (began.elapsed(), self.part.has_waiting_request(lab, host));
            self.part.set_paused(lab, host, false);
            println!(
                "{host} paused for {lasted:.0?}{}",
                if delayed_a_request { ", and delayed a request" } else { "" }
            );
            pauses.push(Pause { lasted, delayed_a_request });
        }
    }
}
