//! An application host changes each field of its answer in turn, also of the records that it copies from a server. Whatever it
//! says, it gets no other secret, and the plan has no work for another host or service.

use crate::leaving::redeclare;
use crate::platform::declare::{host, service_name, setting};
use crate::platform::drive::{converged, observe, paused, plan_of};
use crate::platform::spec::example;
use es_cluster::desired::{Instance, Platform};
use es_cluster::host::Connections as _;
use es_cluster::inventory::{ClaimCheck, HostObservation, Inventory, Observation, UndoRecord};
use es_cluster::model::{Connection, Digest, Module, Name, SecretRef, Value};
use es_cluster::plan::{Step, StepKind};
use es_cluster::sim::{Behaviour, SimCluster};
use serde_json::{Value as Json, json};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The index of the service on the application host. The others run on node1 to node3.
const APPLICATION: usize = 2;
const APPLICATION_HOST: u8 = 4;

/// Gives each service a login, with a secret of its own name.
fn with_logins(mut platform: Platform) -> Platform {
    for service in platform.services.values_mut() {
        let connection = Some(Connection { address: None, auth: None, logins: Vec::new(), tls: None });
        service.module = Arc::new(Module { connection, ..(*service.module).clone() });
        let password = (Name::new("password").expect("a name"), Value::Secret(SecretRef(service.name.to_string())));
        for instance in platform.declared.values_mut().filter(|instance| instance.service == service.name) {
            instance.module = Arc::clone(&service.module);
            instance.params = Arc::new([password.clone()].into_iter().collect());
        }
    }
    platform
}

/// A converged platform, of which only the application host has a change to come.
struct Scene {
    cluster: SimCluster,
    platform: Platform,
    inventory: Inventory,
}

impl Scene {
    async fn new() -> Self {
        let mut spec = example();
        let mut application = spec.services[1].clone();
        (application.hooks, application.rules) = (false, false);
        application.roles.truncate(1);
        application.roles[0].hosts = [APPLICATION_HOST].into();
        spec.services.push(application);
        let (cluster, before) = converged(&spec, Behaviour::default(), 1).await;
        spec.services[APPLICATION].roles[0].conf += 1;
        let platform = with_logins(redeclare(&cluster, &spec, &before));
        let inventory = observe(&cluster, &platform).await;
        Self { cluster, platform, inventory }
    }

    fn answer_of(&self, number: u8) -> Json {
        json!(self.inventory.hosts[&host(number)].seen().expect("an answer"))
    }

    /// The honest answer, and that answer with each kind of record that another role or a server could have.
    fn answers_to_change(&self) -> Vec<Json> {
        let (honest, server) = (self.answer_of(APPLICATION_HOST), self.answer_of(1));
        let with = |pointer: &str, name: &str, record: Json| {
            let mut answer = honest.clone();
            answer.pointer_mut(pointer).expect(pointer)[name] = record;
            answer
        };
        let hold =
            json!({ "by": "ann", "why": "it failed", "what": "rolled-back", "from": Digest::of(b""), "failed": true });
        let maintenance = json!({ "number": 1, "words": "true", "by": "ann", "since": "now", "stage": "begun" });
        let mut answers = vec![honest.clone(), with("", "maintenance", maintenance)];
        for instance in self.platform.declared.values().filter(|instance| instance.id.host == host(1)) {
            let role = instance.id.role.as_str();
            let mut copied = server["instances"][role].clone();
            (copied["about"], copied["drained"]) = (instance.about().into(), true.into());
            answers.push(with("/instances", role, copied.clone()));
            copied["held"] = hold.clone();
            copied["held"]["from"] = json!(instance.content_generation);
            answers.push(with("/instances", role, copied));
            let (service, instance) = (instance.service.clone(), instance.id.clone());
            let record = UndoRecord { service, instance, setting: setting(), value: "planted".into(), trial: None };
            answers.push(with("/undo", &format!("{role}.json"), json!(record)));
        }
        answers
    }

    /// The texts that a lie puts into a field: names that mean something elsewhere on the platform.
    fn names(&self) -> Vec<String> {
        let of_instance =
            |one: &Instance| [one.id.to_string(), one.service.to_string(), one.content_generation.to_string()];
        let on_server = self.platform.declared.values().filter(|instance| instance.id.host == host(1));
        on_server.flat_map(of_instance).chain([String::new()]).collect()
    }

    /// Fails if this answer of the application host gets it a secret, or causes work elsewhere. Returns whether its plan has steps
    /// that `esapply` would run.
    async fn assert_harmless(&self, answer: HostObservation, lie: &str) -> bool {
        let (own_host, own_service) = (host(APPLICATION_HOST), service_name(APPLICATION));
        let mut inventory = self.inventory.clone();
        inventory.hosts.insert(own_host.clone(), Observation::Seen(answer));
        let check = ClaimCheck { waived: &BTreeSet::new(), verify: |_, _, _| false };
        let platform = self.platform.clone().with_observed(&inventory, &|_| None, Some(check));

        // A probe logs in with the secrets of the instance that it asks.
        let probed =
            platform.declared.values().chain(platform.removed.values()).chain(platform.running_elsewhere.values());
        for instance in probed.filter(|instance| instance.id.host == own_host) {
            let secrets: Vec<&SecretRef> = instance.params.values().flat_map(Value::secrets).collect();
            assert!(secrets.iter().all(|secret| secret.0 == own_service.as_str()), "{lie}: it gets {secrets:?}");
        }

        let services = self.cluster.services();
        inventory.services = es_cluster::probe::observe_services(&platform, &inventory.hosts, services.as_ref()).await;
        let (plan, _) = plan_of(&platform, &inventory);
        let is_foreign = |service| self.platform.services.contains_key(service) && *service != own_service;
        for Step { id, kind, .. } in plan.steps.iter().filter(|_| plan.applyable()) {
            let mut hosts = kind.instances().into_iter().map(|instance| &instance.host).chain(kind.host());
            let mut services = kind.rolls().iter().map(|roll| &roll.service).chain(kind.service());
            let only_waits = matches!(kind, StepKind::Gate { .. });
            let only_describes = matches!(kind, StepKind::Describe { .. });
            assert!(only_describes || hosts.all(|host| *host == own_host), "{lie}: {}", id.0);
            assert!(only_waits || !services.any(is_foreign), "{lie}: {}", id.0);
        }
        plan.applyable() && !plan.steps.is_empty()
    }
}

/// Each value that differs from `value` in one field, with the path and the new content of that field. A text that is JSON, such
/// as `about.json`, has fields too.
fn lies_about(value: &Json, names: &[String]) -> Vec<(String, Json)> {
    let replaced = |others: Vec<Json>| others.into_iter().map(|other| (format!(" = {other}"), other)).collect();
    match value {
        Json::Bool(truth) => replaced(vec![json!(!truth)]),
        Json::Number(_) => replaced(vec![json!(0), json!(4711)]),
        Json::String(text) if text.starts_with("{\"") => {
            let inner = lies_about(&serde_json::from_str(text).expect("JSON"), names);
            inner.into_iter().map(|(path, lie)| (path, lie.to_string().into())).collect()
        }
        Json::String(_) | Json::Null => replaced(names.iter().map(|name| json!(name)).chain([Json::Null]).collect()),
        Json::Array(_) => replaced(vec![json!([]), json!(names)]),
        Json::Object(fields) => {
            let mut lies = Vec::new();
            for (name, field) in fields {
                let mut others = fields.clone();
                others.remove(name);
                lies.push((format!("/{name} is left out"), Json::Object(others)));
                for (path, lie) in lies_about(field, names) {
                    let mut changed = value.clone();
                    changed[name] = lie;
                    lies.push((format!("/{name}{path}"), changed));
                }
            }
            lies
        }
    }
}

#[test]
fn no_answer_of_an_application_host_gets_it_a_secret_or_work_on_another_host() {
    paused(async {
        let scene = Scene::new().await;
        let names = scene.names();
        let (mut tried, mut applyable) = (Vec::new(), 0);
        for (number, answer) in scene.answers_to_change().into_iter().enumerate() {
            let unchanged = (String::new(), answer.clone());
            for (lie, changed) in [unchanged].into_iter().chain(lies_about(&answer, &names)) {
                // The parser refuses a field of the wrong type.
                let Ok(readable) = serde_json::from_value(changed) else { continue };
                applyable += usize::from(scene.assert_harmless(readable, &format!("answer {number}: {lie}")).await);
                tried.push(lie);
            }
        }
        assert!(tried.iter().any(|lie| lie.contains("/about/secrets/password = ")), "{} lies", tried.len());
        assert!(applyable * 4 > tried.len(), "only {applyable} of {} plans have steps to judge", tried.len());
    });
}
