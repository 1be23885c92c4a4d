//! One look at all services.

use super::support::{asking, expr, gate, get, http_in_turn, id, module, name, platform_of, service};
use crate::desired::Instance;
use crate::host::{AwaitedWork, Heartbeats, HookTime, Question, Services, SilenceRequest, WorkLeft, WriteError};
use crate::inventory::{
    Doubt, HostObservation, InstanceObservation, NotObserved, Observation, ProcessObservation, Running,
    ServiceObservation, Truth, ValueReading, Verdict,
};
use crate::model::{Digest, HostName, InstanceId, Module, Name, Repair, ServiceName, Settled};
use crate::probe::questioning::{LAST_TURN, QUESTIONS, SLOW_READ};
use crate::probe::{LOOK_WITHIN, observe_services};
use async_trait::async_trait;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::Instant;

/// Services that note what they are asked, and hang when told to.
#[derive(Default)]
struct Noted {
    asked: Mutex<Vec<String>>,
    silent: bool,
    /// Only the first try of each question hangs.
    silent_once: bool,
    delay: Duration,
    /// Answers fail in these seconds since a beginning.
    failing: Option<(Instant, &'static [Range<u64>])>,
}

impl Noted {
    async fn note(&self, what: String) {
        let is_first = !self.asked.lock().unwrap().contains(&what);
        self.asked.lock().unwrap().push(what);
        tokio::time::sleep(self.delay).await;
        if self.silent || (self.silent_once && is_first) {
            std::future::pending::<()>().await;
        }
    }
}

#[async_trait]
impl Services for Noted {
    async fn ask(&self, question: &Question) -> Verdict {
        self.note(format!("{question:?}")).await;
        let fails = |(begun, times): (Instant, &[Range<u64>])| {
            times.iter().any(|time| time.contains(&begun.elapsed().as_secs()))
        };
        if self.failing.is_some_and(fails) { Verdict::no("no") } else { Verdict::yes("yes") }
    }

    async fn read_setting(&self, _: &ServiceName, setting: &Name) -> Result<Value, String> {
        self.note(format!("read {setting}")).await;
        Ok(json!("all"))
    }

    async fn write_setting(&self, _: &ServiceName, setting: &Name, _: &Value) -> Result<(), WriteError> {
        self.note(format!("write {setting}")).await;
        Ok(())
    }

    async fn call(&self, _: &InstanceId, _: HookTime, _: usize) -> Result<(), String> {
        self.note("call".to_owned()).await;
        Ok(())
    }

    async fn remaining_data(&self, _: &InstanceId) -> Result<Vec<Value>, String> {
        Ok(Vec::new())
    }

    async fn why_data_remains(&self, _: &InstanceId, _: &[Value]) -> Option<String> {
        None
    }

    async fn status(&self, service: &ServiceName) -> Vec<String> {
        self.note(format!("status {service}")).await;
        vec!["fine".to_owned()]
    }

    fn for_one_look(&self) -> Option<Arc<dyn Services>> {
        None
    }

    async fn unhealthy(&self, _: &ServiceName, _: &[InstanceId]) -> BTreeSet<InstanceId> {
        BTreeSet::new()
    }

    async fn fault(&self, _: &ServiceName, _: &Name) -> Result<Option<String>, String> {
        Ok(None)
    }

    async fn accept_fault(&self, _: &ServiceName, _: &Name) -> Result<(), String> {
        Ok(())
    }

    fn ignore_fault(&self, _: &ServiceName, _: &Name) {}

    fn expect_phases(&self, _: Vec<Arc<Instance>>) {}

    fn switched(&self, _: &InstanceId, _: Digest) {}

    async fn read_own_setting(&self, instance: &InstanceId, setting: &Name) -> Result<Value, String> {
        Err(format!("{instance} has no setting {setting} of its own"))
    }

    async fn write_own_setting(&self, instance: &InstanceId, setting: &Name, _: &Value) -> Result<(), WriteError> {
        Err(format!("{instance} has no setting {setting} of its own").into())
    }

    async fn work_left(&self, _: &AwaitedWork) -> WorkLeft {
        WorkLeft::default()
    }

    fn heartbeats(&self) -> Option<&dyn Heartbeats> {
        None
    }

    async fn status_values(&self, _: &ServiceName) -> Vec<ValueReading> {
        Vec::new()
    }

    async fn silence(&self, _: &SilenceRequest) -> Result<Option<String>, String> {
        Ok(None)
    }
}

/// A host and its instance.
fn host(number: usize, runs: bool) -> (HostName, Observation<HostObservation>) {
    let process = if runs {
        ProcessObservation::Running(Running {
            pid: 1,
            start_time: 1,
            uptime: 1,
            restart_generation: Digest::of(b""),
            supervised: None,
            reload_owed: false,
            stranger: false,
        })
    } else {
        ProcessObservation::Dead { restart_generation: None }
    };
    let instance = InstanceObservation { process, ..InstanceObservation::default() };
    let instances = [("store".to_owned(), instance)].into();
    (id(number).host, Observation::Seen(HostObservation { instances, ..HostObservation::default() }))
}

/// Hosts on which these instances run; n3 was not observed.
fn hosts(running: &[usize]) -> BTreeMap<HostName, Observation<HostObservation>> {
    let unseen = (id(3).host, Observation::Unseen(NotObserved { why: "gone".to_owned() }));
    [host(1, running.contains(&1)), host(2, running.contains(&2)), unseen].into()
}

fn with_rule() -> Module {
    let rule = |setting| Settled {
        setting: name(setting),
        expect: expr("true"),
        repair: Repair::To(Value::Null),
        majority: false,
        at_start: false,
        before_start: false,
        after_clients: false,
        waiver: None,
    };
    Module { settled: vec![rule("allocation"), rule("allocation")], ..module() }
}

async fn look(noted: &Noted, running: &[usize]) -> ServiceObservation {
    let platform = platform_of(with_rule(), &[1, 2, 3]);
    observe_services(&platform, &hosts(running), noted).await.remove(&service()).unwrap()
}

#[tokio::test]
async fn a_service_without_running_instances_is_not_probed() {
    let noted = Noted::default();
    assert_eq!(look(&noted, &[]).await, ServiceObservation::default());
    assert_eq!(*noted.asked.lock().unwrap(), Vec::<String>::new());
}

#[tokio::test]
async fn each_running_instance_is_probed_once() {
    let noted = Noted::default();
    let seen = look(&noted, &[2]).await;
    assert_eq!(seen.ready.keys().collect::<Vec<_>>(), [&id(2)]);
    assert!(seen.healthy.unwrap().holds());
    assert_eq!(seen.settings, [(name("allocation"), Ok(json!("all")))].into());
    assert_eq!(seen.lines, ["fine"]);
    let mut asked = noted.asked.lock().unwrap().clone();
    asked.sort();
    let expected = [
        "Serves { instance: store@n2, version: None }",
        "Service { service: store, gate: Healthy, members: [store@n2], unhealthy: {} }",
        "read allocation",
        "status store",
    ];
    assert_eq!(asked, expected);
}

#[tokio::test(start_paused = true)]
async fn a_silent_service_is_unknown_after_two_limits() {
    let noted = Noted { silent: true, ..Noted::default() };
    let begun = Instant::now();
    let seen = look(&noted, &[1, 2]).await;
    assert!(begun.elapsed() < LOOK_WITHIN + SLOW_READ + Duration::from_secs(1));
    assert_eq!(seen.ready.len(), 2);
    assert!(seen.ready.values().chain(seen.healthy.as_ref()).all(Verdict::is_unanswered), "{seen:?}");
    assert!(seen.settings[&name("allocation")].is_err());
    assert_eq!(seen.lines, ["no answer within 10 s"]);
}

#[tokio::test(start_paused = true)]
async fn questions_and_reads_without_an_answer_are_repeated() {
    let late = Noted { silent_once: true, ..Noted::default() };
    assert_eq!(look(&late, &[1, 2]).await, look(&Noted::default(), &[1, 2]).await);
}

#[tokio::test(start_paused = true)]
async fn a_setting_that_is_always_slow_is_read() {
    let slow = Noted { delay: 2 * LOOK_WITHIN, ..Noted::default() };
    assert!(look(&slow, &[1, 2]).await.settings[&name("allocation")].is_ok());
}

async fn ready_of_fleet(noted: &Noted, count: usize) -> Vec<Verdict> {
    let hosts = (1..=count).map(|number| host(number, true)).collect();
    let seen = observe_services(&platform_of(module(), &vec![9000; count]), &hosts, noted).await;
    seen.into_values().flat_map(|service| service.ready.into_values()).collect()
}

#[tokio::test(start_paused = true)]
async fn the_time_of_a_question_counts_from_its_turn() {
    let slow = Noted { delay: Duration::from_secs(9), ..Noted::default() };
    assert!(ready_of_fleet(&slow, 5 * QUESTIONS).await.iter().all(Verdict::holds));
}

#[tokio::test(start_paused = true)]
async fn a_large_fleet_that_hangs_is_asked_a_few_at_a_time_and_not_for_ever() {
    let (silent, begun) = (Noted { silent: true, ..Noted::default() }, Instant::now());
    assert!(ready_of_fleet(&silent, 10 * QUESTIONS).await.iter().all(Verdict::is_unanswered));
    assert!(begun.elapsed() < LAST_TURN + LOOK_WITHIN);
    assert_eq!(silent.asked.lock().unwrap().len(), 2 * QUESTIONS);
}

#[tokio::test]
async fn a_second_try_does_not_get_the_shared_answer_of_the_first() {
    let (port, _) = http_in_turn(&[("503 Busy", ""), ("200 OK", "")]).await;
    let platform = platform_of(Module { ready: Some(gate([get("status == 200")])), ..module() }, &[port]);
    let seen = observe_services(&platform, &hosts(&[1]), &asking(platform.clone())).await;
    assert!(seen[&service()].serves(), "{seen:?}");
}

#[tokio::test]
async fn a_process_that_keeps_ending_does_not_serve_whatever_it_answers() {
    let mut hosts = hosts(&[1, 2]);
    let Some(Observation::Seen(first)) = hosts.get_mut(&id(1).host) else { panic!("it is observed") };
    first.facts.crash_loops.insert("store".to_owned(), 3);
    let seen = observe_services(&platform_of(module(), &[1, 2]), &hosts, &Noted::default()).await;
    let ready = &seen[&service()].ready;
    assert!(ready[&id(1)].fails() && ready[&id(2)].holds(), "{ready:?}");
}

#[tokio::test(start_paused = true)]
async fn an_instance_with_new_files_is_broken_only_if_its_failure_lasts() {
    let (platform, mut hosts) = (platform_of(module(), &[1]), hosts(&[1]));
    let Some(Observation::Seen(first)) = hosts.get_mut(&id(1).host) else { panic!("it is observed") };
    first.instances.values_mut().for_each(|instance| instance.current = Some(Digest::of(b"earlier files")));
    // Each answer takes a second, so the first look ends at second 3, and the next answer comes at second 6.
    for (times, truth) in [
        (&[0..5, 90..99], Truth::Holds),
        (&[0..5, 7..99], Truth::Unknown(Doubt::Unanswered)),
        (&[0..5, 5..99], Truth::Fails),
    ] {
        let waking =
            Noted { delay: Duration::from_secs(1), failing: Some((Instant::now(), times)), ..Noted::default() };
        let seen = &observe_services(&platform, &hosts, &waking).await[&service()];
        assert_eq!(seen.ready[&id(1)].truth, truth, "{times:?}");
        assert_eq!(seen.healthy.as_ref().map(Verdict::holds), Some(truth == Truth::Holds));
    }
}
