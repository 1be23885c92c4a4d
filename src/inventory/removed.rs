//! Removed instances, made from the `about.json` of their generations: they can be probed, drained and stopped, and
//! have no rendered files. Also declared instances that still run on other ports: they are probed there until they are
//! switched.

use super::claims::{ClaimCheck, RemovedClaim, claim_name};
use super::{InstanceObservation, Inventory, Observation, ProcessObservation};
use crate::desired::{About, DesiredHost, DesiredProcess, DesiredService, Instance, LiveSettingsCache, Platform};
use crate::expr::{Context, SharedValue};
use crate::model::{
    Digest, InstanceId, Module, ModuleName, Name, RoleId, RunAs, SecretRef, ServiceName, Value, Version, ZoneName,
};
use indexmap::IndexMap;
use serde_json::{Value as Json, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// How long a stop may take when the module has no `process`.
const STOP_WITHIN: Duration = Duration::from_mins(5);

/// Finds a module that no role uses.
pub type FindModule<'a> = &'a dyn Fn(&ModuleName) -> Option<Arc<Module>>;

/// Observed instances that are not declared as they run.
#[derive(Default)]
struct Undeclared {
    removed: BTreeMap<InstanceId, Instance>,
    /// Declared instances that run on other ports.
    running_elsewhere: BTreeMap<InstanceId, Instance>,
}

const fn is_secret(value: &Value) -> bool {
    matches!(value, Value::Secret(_))
}

impl Platform {
    /// A declared or a removed instance.
    pub fn instance(&self, id: &InstanceId) -> Option<&Instance> {
        self.declared.get(id).or_else(|| self.removed.get(id))
    }

    /// The removed instances of a service, by name.
    pub fn removed_of<'a>(&'a self, service: &'a ServiceName) -> impl Iterator<Item = &'a Instance> + use<'a> {
        self.removed.values().filter(move |instance| instance.service == *service)
    }

    /// Adds the observed instances that the declaration does not have: removed ones, and those that run on other ports.
    /// `find` reads a module that no role uses. Without `check` all hosts are believed, which suits made-up observations only.
    #[must_use]
    pub fn with_observed(self, inventory: &Inventory, find: FindModule<'_>, check: Option<ClaimCheck<'_>>) -> Self {
        let mut platform = self.keep_recorded_restart_generations(inventory);
        let Undeclared { mut removed, running_elsewhere } = platform.undeclared(inventory, find);
        if let Some(ClaimCheck { waived, verify }) = check {
            let lacks_evidence =
                |instance: &&Instance| RemovedClaim { platform: &platform, inventory, instance }.lacks_evidence(verify);
            platform.unconfirmed =
                removed.values().filter(lacks_evidence).map(|one| (one.id.clone(), one.service.clone())).collect();
            removed.retain(|id, one| {
                !platform.unconfirmed.contains_key(id) || waived.contains(&claim_name(&one.service, &id.host))
            });
        }
        for instance in removed.values() {
            platform.services.entry(instance.service.clone()).or_insert_with(|| DesiredService {
                name: instance.service.clone(),
                module: Arc::clone(&instance.module),
                instances: Vec::new(),
            });
        }
        let platform = Self { removed, running_elsewhere, ..platform };
        Self { observed_certificates: platform.certificates_in(inventory), ..platform }
    }

    fn undeclared(&self, inventory: &Inventory, find: FindModule<'_>) -> Undeclared {
        let mut undeclared = Undeclared::default();
        for host in self.hosts.values() {
            let Some(seen) = inventory.hosts.get(&host.name).and_then(Observation::seen) else { continue };
            for (role, observed) in &seen.instances {
                let Ok(role) = RoleId::new(role) else { continue };
                let id = InstanceId::new(role, host.name.clone());
                let declared = self.declared.get(&id);
                let runs = matches!(observed.process, ProcessObservation::Running(_));
                if declared.is_some_and(|declared| !runs || observed.current == Some(declared.content_generation)) {
                    continue;
                }
                match (self.instance_from_about(host, &id, observed, find), declared) {
                    (Some(instance), None) => _ = undeclared.removed.insert(id, instance),
                    (Some(mut instance), Some(declared))
                        if instance.service == declared.service && !instance.listens_like(declared) =>
                    {
                        // The host must not choose the secrets that we send it.
                        let mut params = (*instance.params).clone();
                        params.retain(|name, value| !is_secret(value) || declared.params.get(name) == Some(value));
                        instance.params = Arc::new(params);
                        undeclared.running_elsewhere.insert(id, instance);
                    }
                    _ => {}
                }
            }
        }
        undeclared
    }

    /// Makes an instance from the `about.json` of its generation. `None` when that is missing or unusable.
    fn instance_from_about(
        &self,
        host: &DesiredHost,
        id: &InstanceId,
        observed: &InstanceObservation,
        find: FindModule<'_>,
    ) -> Option<Instance> {
        let about = About::parse(observed.about.as_deref()?)?;
        let (name, service) = (ModuleName::new(&about.module).ok()?, ServiceName::new(&about.service).ok()?);
        let module = self.module_of(&service, &name, find)?;
        let version = observed.version_of(&module).or_else(|| Version::parse(&about.version).ok())?;
        let params = self.params_from(&about, &id.role, &service);
        let ports = about.ports.iter().filter_map(|(name, port)| Some((Name::new(name).ok()?, *port))).collect();
        let (prefix, role) = (&host.prefix, &id.role);
        let (conf, data, log) =
            (format!("{prefix}/conf/{role}"), format!("{prefix}/data/{role}"), format!("{prefix}/log/{role}"));
        let (nothing, process) = (Digest::of(b""), module.process.as_ref());
        Some(Instance {
            id: id.clone(),
            service: service.clone(),
            version: version.clone(),
            ordinal: about.ordinal,
            tier: about.tier.clone(),
            votes: about.votes,
            params: Arc::new(params),
            ports: Arc::new(ports),
            memory: 0,
            requirements: Arc::from([]),
            free_disk: 0,
            live_settings_cache: LiveSettingsCache::default(),
            context: self.names(host, id, &about, &service, &version),
            software: observed.software.clone().into(),
            files: Arc::from([]),
            process: Arc::new(DesiredProcess {
                program: role.to_string(),
                stop_signal: process.map_or_else(|| "TERM".to_owned(), |process| process.stop_signal.clone()),
                stop_within: process.map_or(STOP_WITHIN, |process| process.stop_within),
                logs: vec![format!("{log}/console.log")],
                ..DesiredProcess::default()
            }),
            unit: host.unit_of(role.as_str()),
            data_dir: data,
            disks: Arc::default(),
            adopts: None,
            tls: None,
            run_as: about.run_as.as_deref().map(RunAs::parse),
            log_dir: log,
            conf_dir: conf,
            content_generation: observed.current.unwrap_or(nothing),
            restart_generation: observed.current_restart.unwrap_or(nothing),
            module,
        })
    }

    /// The module of a removed instance. `None` if the service now belongs to another module, or the module does not
    /// exist.
    fn module_of(&self, service: &ServiceName, name: &ModuleName, find: FindModule<'_>) -> Option<Arc<Module>> {
        if let Some(known) = self.services.get(service) {
            let continues = |module: &Module| module.continues.as_ref().is_some_and(|earlier| earlier.value == *name);
            return Some(&known.module).filter(|module| module.name.value == *name || continues(module)).cloned();
        }
        let with_module = self.services.values().find(|known| known.module.name.value == *name);
        with_module.map(|known| Arc::clone(&known.module)).or_else(|| find(name))
    }

    /// The parameters in an `about.json`. The host must not choose the secrets that we send it, so only those of
    /// its role count, or those of its service if the whole role is removed.
    fn params_from(&self, about: &About, role: &RoleId, service: &ServiceName) -> IndexMap<Name, Value> {
        let text = |(name, text): (&String, &String)| Some((Name::new(name).ok()?, Value::Text(text.clone())));
        let secret = |(name, secret): (&String, &String)| {
            let (name, value) = (Name::new(name).ok()?, Value::Secret(SecretRef(secret.clone())));
            let has_role = self.declared_members(service).any(|member| member.id.role == *role);
            let mut declared = self.declared_members(service).filter(|member| !has_role || member.id.role == *role);
            declared.any(|declared| declared.params.get(&name) == Some(&value)).then_some((name, value))
        };
        about.texts.iter().filter_map(text).chain(about.secrets.iter().filter_map(secret)).collect()
    }

    /// The names in templates and expressions for a removed instance. `service.instances` has only the declared ones.
    fn names(
        &self,
        host: &DesiredHost,
        id: &InstanceId,
        about: &About,
        service: &ServiceName,
        version: &Version,
    ) -> Context {
        let (prefix, role) = (&host.prefix, &id.role);
        let names = &about.names;
        let label = names.get("instance").and_then(|instance| instance.get("label")).cloned().unwrap_or(Json::Null);
        let of_host = |name: &str| names.get("host").and_then(|host| host.get(name)).cloned().unwrap_or(Json::Null);
        let (number, labels) = (of_host("number"), of_host("labels"));
        // A host without roles needs no zone in the file.
        let zone = host.zone.clone().or_else(|| ZoneName::new(of_host("zone").as_str()?).ok());
        let first = self.services.get(service).and_then(|service| service.instances.first());
        let declared = first.and_then(|first| self.declared.get(first));
        // Shared, not copied: they list all instances, and each changed instance gets such a context.
        let of_declared = |name: &str| declared.and_then(|declared| declared.context.shared(name));
        let or_empty = |value: Option<SharedValue>, empty: Json| value.unwrap_or_else(|| SharedValue::new(&empty));
        let none = json!({ "name": service.as_str(), "expected": 0, "instances": [], "by_port": {}, "clients": [], "needs": [] });
        let of_service = or_empty(of_declared("service"), none);
        let neighbours = [
            ("peers".to_owned(), or_empty(of_service.entry("instances"), json!([]))),
            ("services".to_owned(), or_empty(of_declared("services"), json!({}))),
            ("service".to_owned(), of_service),
        ];
        let run = format!("{prefix}/run/{role}");
        let known = json!({
            "cluster": { "name": self.cluster.as_str() },
            "host": {
                "name": host.name.as_str(), "address": host.address, "number": number, "labels": labels,
                "prefix": prefix, "zone": zone, "logs": Some(of_host("logs")).filter(Json::is_array).unwrap_or(json!([])),
            },
            "instance": {
                "name": id.to_string(), "role": role.as_str(), "label": label, "ordinal": about.ordinal,
                "tier": about.tier,
            },
            "version": version.number(),
            "conf": format!("{prefix}/conf/{role}/current"),
            "dirs": {
                "data": format!("{prefix}/data/{role}"), "log": format!("{prefix}/log/{role}"), "run": run,
                "tmp": format!("{run}/tmp"), "conf": format!("{prefix}/conf/{role}"),
            },
        });
        let used = declared.into_iter().flat_map(|declared| &declared.module.uses);
        let used = used.filter_map(|used| Some((used.name.clone(), of_declared(&used.name)?)));
        Context::new(&names.clone().into()).and(&Context::of(used)).with(&known).and(&Context::of(neighbours))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::tests::world::*;
    use std::collections::BTreeSet;

    /// The secrets of an instance whose host names this one. Declared instances have the secret `ours`.
    fn secrets_after(secret_on_host: &str, is_declared: bool) -> BTreeSet<String> {
        let word = |name: &str| Value::Secret(SecretRef(name.to_owned()));
        let mut before = platform_of(&example_roles());
        for one in before.declared.values_mut() {
            one.params = Arc::new([(name("password"), word("ours"))].into_iter().collect());
        }
        let gone = id("store-hot@node3");
        let mut about: Json = serde_json::from_str(&before.declared[&gone].about()).unwrap();
        about["secrets"]["password"] = secret_on_host.into();
        about["ports"]["port"] = 4711.into();
        let mut inventory = converged(&before);
        let found = at(&mut inventory, "node3").instances.get_mut("store-hot").unwrap();
        (found.about, found.current) = (Some(about.to_string()), Some(Digest::of(b"before")));
        let mut now = before;
        if !is_declared {
            now.declared.remove(&gone);
        }
        let now = now.with_observed(&inventory, &|_| None, None);
        let one = now.running_elsewhere.get(&gone).or_else(|| now.removed.get(&gone)).expect("it is there");
        assert_eq!(one.ports.values().collect::<Vec<_>>(), [&4711]);
        let secrets = one.params.values().filter_map(|value| match value {
            Value::Secret(secret) => Some(secret.0.clone()),
            _ => None,
        });
        secrets.collect()
    }

    #[test]
    fn a_member_gets_no_other_secret_by_naming_it() {
        for is_declared in [true, false] {
            assert_eq!(secrets_after("ours", is_declared), ["ours".to_owned()].into());
            assert_eq!(secrets_after("another", is_declared), BTreeSet::new());
        }
    }
}
