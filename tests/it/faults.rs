//! What plans, runs and `status` make of the faults that a module finds. How it finds them is in the module's cases.

use crate::bad::Texts;
use crate::platform::drive::{How, converge, observe, paused, settle};
use crate::scenarios::platform_of;
use async_trait::async_trait;
use es_cluster::apply::{self, Cancel, EventKind};
use es_cluster::desired::{Instance, Platform};
use es_cluster::host::{
    AwaitedWork, Connections, Heartbeats, HookTime, Host, Question, Services, SilenceRequest, WorkLeft, WriteError,
};
use es_cluster::inventory::{Inventory, ValueReading, Verdict};
use es_cluster::model::{Digest, HostName, InstanceId, Name, ServiceName};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, plan};
use es_cluster::render;
use es_cluster::sim::{Behaviour, Effect, SimCluster};
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

const STORE: &str = r#"module "store" {
    doc "A store."
    params { port type="port" default=7000; size type="int" default=1; }
    process { command "/usr/bin/store" "{{ size }}"; }
    ready { tcp; }
    healthy { tcp; }
    converged { tcp; }
    fault "lost" says="rows are lost" help="restore them" unhealthy=#true needs-waiver=#true {
        find { http "GET" "/lost" value="body"; }
        blocks "healthy"
    }
    fault "single" says="rows have one copy" passes-at-start=#true {
        find { http "GET" "/single" value="body"; }
        blocks "converged"
    }
}"#;

fn store(size: u32) -> Platform {
    let mut texts = Texts::shipped_modules();
    texts.0.insert("modules/store.kdl".to_owned(), STORE.into());
    let cluster = format!(
        r#"cluster "faults" {{ supervisor "supervisord"; }}
        versions {{ supervisord "4.3.0"; }}
        hosts {{ "node[1-3]" address="10.0.0.[1-3]"; }}
        roles {{ store on="node[1-3]" {{ size {size}; }} }}"#
    );
    platform_of(&texts, &cluster)
}

/// A store that runs with size 1.
async fn running() -> SimCluster {
    let cluster = SimCluster::new(&store(1), Behaviour::default(), 1);
    converge(&cluster, &store(1), &How::default()).await.assert_done();
    settle(&cluster).await;
    cluster
}

async fn observed_with(fault: &str, cluster: &SimCluster, platform: &Platform) -> Inventory {
    cluster.declare(platform);
    let mut inventory = observe(cluster, platform).await;
    let service = inventory.services.values_mut().next().expect("the store");
    service.faults.insert(Name::new(fault).expect("a name"), Ok(format!("{fault}: a, b")));
    inventory
}

fn planned(platform: &Platform, inventory: &Inventory, waived: Option<&str>) -> Plan {
    let waivers = waived.map(|name| (Name::new(name).expect("a name"), "a test".to_owned())).into_iter().collect();
    plan(&PlanInput { platform, inventory, options: &PlanOptions { waivers, ..PlanOptions::default() } }).0
}

/// The simulated hosts, with a store in which `single` is found. Notes what the run tells the gates to accept.
#[derive(Clone)]
struct NotingStore {
    cluster: SimCluster,
    noted: Arc<Mutex<Vec<String>>>,
}

impl NotingStore {
    fn note(&self, what: String) {
        let has_changed = self.cluster.take_trace().iter().any(|one| matches!(one.effect, Effect::Start { .. }));
        assert!(!has_changed, "{what} comes after a change");
        self.noted.lock().expect("the notes").push(what);
    }
}

impl Connections for NotingStore {
    fn host(&self, name: &HostName) -> Option<Arc<dyn Host>> {
        self.cluster.host(name)
    }

    fn services(&self) -> Arc<dyn Services> {
        Arc::new(self.clone())
    }
}

#[async_trait]
impl Services for NotingStore {
    async fn ask(&self, question: &Question) -> Verdict {
        self.cluster.services().ask(question).await
    }

    async fn fault(&self, _: &ServiceName, fault: &Name) -> Result<Option<String>, String> {
        Ok((fault.as_str() == "single").then(|| "single: a, b".to_owned()))
    }

    async fn accept_fault(&self, _: &ServiceName, fault: &Name) -> Result<(), String> {
        self.note(format!("accept {fault}"));
        Ok(())
    }

    fn ignore_fault(&self, _: &ServiceName, fault: &Name) {
        self.note(format!("ignore {fault}"));
    }

    async fn read_setting(&self, _: &ServiceName, _: &Name) -> Result<Value, String> {
        unreachable!("the store has no setting")
    }

    async fn write_setting(&self, _: &ServiceName, _: &Name, _: &Value) -> Result<(), WriteError> {
        unreachable!("the store has no setting")
    }

    async fn call(&self, _: &InstanceId, _: HookTime, _: usize) -> Result<(), String> {
        unreachable!("the store has no hook")
    }

    async fn remaining_data(&self, _: &InstanceId) -> Result<Vec<Value>, String> {
        unreachable!("the store has no drain")
    }

    async fn why_data_remains(&self, _: &InstanceId, _: &[Value]) -> Option<String> {
        None
    }

    async fn status(&self, _: &ServiceName) -> Vec<String> {
        Vec::new()
    }

    fn for_one_look(&self) -> Option<Arc<dyn Services>> {
        None
    }

    async fn unhealthy(&self, _: &ServiceName, _: &[InstanceId]) -> BTreeSet<InstanceId> {
        BTreeSet::new()
    }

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

/// Applies a plan. Returns what its gates were told to accept, followed by its warnings.
async fn noted_by(plan: &Plan, cluster: &SimCluster, platform: &Platform, inventory: &Inventory) -> Vec<String> {
    cluster.take_trace();
    let store = NotingStore { cluster: cluster.clone(), noted: Arc::default() };
    let (sender, mut events) = tokio::sync::mpsc::channel(10_000);
    let options = How::default().options(9);
    let outcome = apply::apply(plan, platform, inventory, &store, options, sender, Cancel::default()).await;
    assert_eq!(outcome.exit_code(), 0, "{outcome:#?}");
    let mut noted = store.noted.lock().expect("the notes").clone();
    while let Ok(event) = events.try_recv() {
        if let EventKind::Warned { text, .. } = event.what {
            noted.push(text);
        }
    }
    noted
}

#[test]
fn a_fault_is_a_warning_of_an_empty_plan_and_a_line_of_the_status() {
    paused(async {
        let (cluster, platform) = (running().await, store(1));
        for (fault, verdict) in [("single", "store: healthy\n"), ("lost", "store: serves, but is not healthy: lost\n")]
        {
            let inventory = observed_with(fault, &cluster, &platform).await;
            let plan = planned(&platform, &inventory, None);
            assert!(plan.steps.is_empty() && plan.refusals.is_empty(), "{plan:?}");
            let warns = plan.warnings.iter().any(|one| one.message.starts_with(&format!("store: {fault}: a, b")));
            assert!(warns, "{:?}", plan.warnings);
            let status = render::status(&platform, &inventory);
            assert!(
                status.text(false).starts_with(&format!("{verdict}  3 of 3 serve\n  {fault}: {fault}: a, b\n")),
                "{status:?}"
            );
            assert_eq!(status.healthy, fault == "single");
        }
    });
}

#[test]
fn a_restart_needs_the_waiver_of_an_unsafe_fault_and_its_gates_then_accept_it() {
    paused(async {
        let (cluster, platform) = (running().await, store(2));
        let inventory = observed_with("lost", &cluster, &platform).await;
        let refused = planned(&platform, &inventory, None);
        assert_eq!(refused.standing_refusals().map(|one| one.name.as_str()).collect::<Vec<_>>(), ["store.lost"]);
        let waived = planned(&platform, &inventory, Some("store.lost"));
        assert_eq!(waived.fingerprints, planned(&platform, &observe(&cluster, &platform).await, None).fingerprints);
        let noted = noted_by(&waived, &cluster, &platform, &inventory).await;
        assert_eq!(noted, ["accept lost", "accept single", "single: a, b"]);
    });
}

/// The start may mend it. If it does not, a canary of a lost run may be the cause.
#[test]
fn an_unsafe_fault_of_a_service_with_an_instance_down_is_neither_refused_nor_accepted() {
    paused(async {
        let (cluster, platform) = (running().await, store(2));
        cluster.kill(platform.declared.keys().next().expect("an instance"));
        settle(&cluster).await;
        let inventory = observed_with("lost", &cluster, &platform).await;
        let plan = planned(&platform, &inventory, None);
        assert!(plan.warnings.iter().any(|one| one.message.contains("--waive store.lost=")), "{:?}", plan.warnings);
        assert_eq!(noted_by(&plan, &cluster, &platform, &inventory).await, ["accept single", "single: a, b"]);
    });
}

#[test]
fn a_fault_that_the_plan_has_named_is_not_named_again() {
    paused(async {
        let (cluster, platform) = (running().await, store(2));
        let inventory = observed_with("single", &cluster, &platform).await;
        let plan = planned(&platform, &inventory, None);
        assert_eq!(noted_by(&plan, &cluster, &platform, &inventory).await, ["accept single"]);
    });
}

#[test]
fn a_start_of_the_whole_service_passes_the_faults_that_allow_it_and_names_them() {
    paused(async {
        let platform = store(1);
        let cluster = SimCluster::new(&platform, Behaviour::default(), 1);
        let inventory = observe(&cluster, &platform).await;
        let plan = planned(&platform, &inventory, None);
        assert_eq!(noted_by(&plan, &cluster, &platform, &inventory).await, ["ignore single", "single: a, b"]);
    });
}
