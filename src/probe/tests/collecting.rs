//! One look at all services.

use super::support::{expr, id, module, name, platform_of};
use crate::host::{HookTime, Question, Services};
use crate::inventory::{
    HostObservation, InstanceObservation, NotObserved, Observation, ProcessObservation, Running, ServiceObservation,
    Verdict,
};
use crate::model::{Digest, HostName, InstanceId, Module, Name, Repair, ServiceName, Settled};
use crate::probe::collect::QUESTIONS;
use crate::probe::{LOOK_WITHIN, observe_services};
use async_trait::async_trait;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// Services that note what they are asked, and hang when told to.
#[derive(Default)]
struct Noted {
    asked: Mutex<Vec<String>>,
    silent: bool,
}

impl Noted {
    async fn note(&self, what: String) {
        self.asked.lock().unwrap().push(what);
        if self.silent {
            std::future::pending::<()>().await;
        }
    }
}

#[async_trait]
impl Services for Noted {
    async fn ask(&self, question: &Question) -> Verdict {
        self.note(format!("{question:?}")).await;
        Verdict::yes("yes")
    }

    async fn read_setting(&self, _: &ServiceName, setting: &Name) -> Result<Value, String> {
        self.note(format!("read {setting}")).await;
        Ok(json!("all"))
    }

    async fn write_setting(&self, _: &ServiceName, setting: &Name, _: &Value) -> Result<(), String> {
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
        waiver: None,
    };
    Module { settled: vec![rule("allocation"), rule("allocation")], ..module() }
}

async fn look(noted: &Noted, running: &[usize]) -> ServiceObservation {
    let platform = platform_of(with_rule(), &[1, 2, 3]);
    observe_services(&platform, &hosts(running), noted).await.remove(&super::support::service()).unwrap()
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
async fn all_questions_to_a_silent_service_share_one_time_limit() {
    let noted = Noted { silent: true, ..Noted::default() };
    let begun = Instant::now();
    let seen = look(&noted, &[1, 2]).await;
    assert!(begun.elapsed() < LOOK_WITHIN + Duration::from_secs(1));
    assert_eq!(seen.ready.len(), 2);
    assert!(seen.ready.values().chain(seen.healthy.as_ref()).all(|verdict| !verdict.holds()), "{seen:?}");
    assert!(seen.settings[&name("allocation")].is_err());
    assert_eq!(seen.lines, ["no answer within 10 s"]);
}

#[tokio::test(start_paused = true)]
async fn a_large_service_is_asked_a_few_questions_at_a_time() {
    let hosts = (1..=2 * QUESTIONS).map(|number| host(number, true)).collect();
    let silent = Noted { silent: true, ..Noted::default() };
    observe_services(&platform_of(module(), &[9000; 2 * QUESTIONS]), &hosts, &silent).await;
    assert_eq!(silent.asked.lock().unwrap().len(), QUESTIONS);
}
