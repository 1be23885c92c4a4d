//! The instances that the templates of other instances see: `service`, `services`, `peers`, and the
//! services of `uses`.

use super::context::{params_for_others, snake};
use super::declaration::Declaration;
use super::draft::InstanceDraft;
use super::exports::{EndpointWithAccount, Exporter};
use super::external::ExternalInstance;
use super::metrics::monitored;
use super::needs::{NeedsCollector, PlatformNeeds};
use super::port_address::PortAddress;
use super::used_services::{Providers, UsedNames};
use crate::config::{params_of, ports_of, template_params, version_of, with_nodes_of_ports};
use crate::diag::Diagnostics;
use crate::expr::{self, Context, SharedValue};
use crate::model::{
    Cluster, FileContent, InstanceId, Module, ModuleName, ParamType, Secret, ServiceName, TLS, Version,
};
use indexmap::IndexMap;
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The name of an instance's first endpoint in its entry.
const EXPORTS: &str = "exports";

/// All instances with a process, as templates see them, sorted by name. Each value exists once, however many templates
/// use it.
pub(super) struct Neighbours {
    /// The index of an instance in its service.
    places: BTreeMap<InstanceId, usize>,
    /// Instances by module, in snake case.
    modules: BTreeMap<String, SharedValue>,
    /// The entry `neighbours` of `service`: the same, with the instances that serve no clients.
    all_instances: SharedValue,
    services: BTreeMap<ServiceName, ServiceValues>,
    providers: Providers,
    /// The name `monitored`, if a role collects metrics.
    pub(super) monitored: Option<Context>,
    /// The ports that it reads.
    pub(super) metrics_ports: BTreeSet<PortAddress>,
    needs: PlatformNeeds,
    /// The instances of external roles.
    pub(super) external: BTreeMap<InstanceId, ExternalInstance>,
    none: SharedValue,
}

struct ServiceValues {
    /// `service.instances`.
    instances: SharedValue,
    /// `service`, and its entries.
    service: SharedValue,
    entries: Vec<(String, SharedValue)>,
}

impl Neighbours {
    pub(super) fn of(
        declaration: Declaration<'_>,
        drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
        mistakes: &mut Diagnostics,
    ) -> Self {
        let mut providers = Providers::default();
        let mut places = BTreeMap::new();
        let mut modules: BTreeMap<String, Vec<SharedValue>> = BTreeMap::new();
        let mut all_instances = modules.clone();
        let mut services: BTreeMap<ServiceName, ServiceMembers> = BTreeMap::new();
        let uses = declaration.modules.values().flat_map(|module| &module.uses);
        let used: BTreeSet<&ModuleName> = uses.flat_map(|used| &used.modules).map(|module| &module.value).collect();
        for draft in drafts.values().filter(|draft| draft.module.process.is_some()) {
            let exports = match exporter(declaration.cluster, draft) {
                // Few templates read the endpoints of these, and a fleet can have tens of thousands of them.
                Some(exporter) if draft.module.exports.is_none() && !used.contains(&draft.module.name.value) => {
                    SharedValue::lazy_entry(EXPORTS, move || first_of(&exporter.endpoints(&mut Diagnostics::new())))
                }
                exporter => {
                    let endpoints = exporter.as_ref().map_or_default(|exporter| exporter.endpoints(mistakes));
                    let exports = SharedValue::new(&json!({ EXPORTS: first_of(&endpoints) }));
                    providers.add(&draft.module.name.value, &draft.role.service, endpoints);
                    if let Some(exporter) = &exporter {
                        providers.add_provisions(&draft.role.service, exporter, mistakes);
                    }
                    exports
                }
            };
            let entry = entry(draft, exports);
            let of_module = modules.entry(snake(draft.module.name.as_str())).or_default();
            of_module.extend(serves_clients(draft).then(|| entry.clone()));
            all_instances.entry(snake(draft.module.name.as_str())).or_default().push(entry.clone());
            let members = services.entry(draft.role.service.clone()).or_default();
            places.insert(draft.id.clone(), members.all.len());
            members.add(draft, entry);
        }
        let mut external = BTreeMap::new();
        for (module, entry) in external_entries(declaration, &mut providers, &mut external, mistakes) {
            modules.entry(snake(module.as_str())).or_default().push(entry);
        }
        let mut clients = providers.clients(drafts.values());
        let services = services.into_iter().map(|(name, members)| {
            let values = ServiceValues::new(&name, members, clients.remove(&name).unwrap_or_default());
            (name, values)
        });
        let (monitored, metrics_ports) = monitored(declaration, drafts, exporter).unzip();
        let all_instances = all_instances.into_iter().map(|(name, entries)| (name, SharedValue::list(entries)));
        Self {
            places,
            all_instances: SharedValue::map([("neighbours".to_owned(), SharedValue::map(all_instances))]),
            modules: modules.into_iter().map(|(name, entries)| (name, SharedValue::list(entries))).collect(),
            services: services.collect(),
            providers,
            monitored,
            metrics_ports: metrics_ports.unwrap_or_default(),
            needs: PlatformNeeds::default(),
            external,
            none: SharedValue::list([]),
        }
    }

    /// Evaluates what clients need, which may depend on everything else here, and adds `service.needs`. Derived passwords
    /// are added to `secrets`.
    pub(super) fn with_needs(
        mut self,
        cluster: &Cluster,
        drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
        secrets: &mut IndexMap<String, Secret>,
        mistakes: &mut Diagnostics,
    ) -> Self {
        let (providers, needs) = (&self.providers, PlatformNeeds::default());
        let mut collector = NeedsCollector { cluster: cluster.name.as_str(), providers, secrets, needs };
        let mut contexts = ServiceContexts::new(cluster, &self);
        let mut seen = BTreeSet::new();
        let clients = drafts.values().filter(|InstanceDraft { module, .. }| {
            !module.needs.is_empty() || !module.logins.is_empty() || !module.previous_secrets.is_empty()
        });
        for client in clients.filter(|client| seen.insert(client.common.number)) {
            // A service that it lacks is reported when the role is rendered.
            if let Some(names) = contexts.of(client, &mut Diagnostics::new()) {
                collector.add(client, &names.context, mistakes);
            }
        }
        self.needs = collector.needs;
        for (name, values) in &mut self.services {
            values.entries.push(("needs".to_owned(), self.needs.of_service(name)));
            values.service = SharedValue::map(values.entries.clone());
        }
        self
    }

    /// `service` and `services` for the instances of a service, and `monitored` if they collect metrics. Modules that the
    /// templates name and that have no instance are empty lists.
    fn context(&self, service: &ServiceName, module: &Module) -> Context {
        let named = named_modules(module);
        let with_instances = self.modules.iter().map(|(name, instances)| (name.clone(), instances.clone()));
        let without = named.iter().filter(|name| !self.modules.contains_key(*name));
        let services = with_instances.chain(without.map(|name| (name.clone(), self.none.clone())));
        let service = self.services.get(service).map_or_else(
            || self.none.clone(),
            |values| SharedValue::merged([values.service.clone(), self.all_instances.clone()]),
        );
        let names = [("service".to_owned(), service), ("services".to_owned(), SharedValue::map(services))];
        match self.monitored.as_ref().filter(|_| module.collects_metrics.is_some()) {
            Some(monitored) => Context::of(names).and(monitored),
            None => Context::of(names),
        }
    }

    /// `peers`: the other instances of its service.
    pub(super) fn peers(&self, draft: &InstanceDraft<'_>) -> (String, SharedValue) {
        let instances = self.services.get(&draft.role.service).map(|values| &values.instances);
        let peers = instances.zip(self.places.get(&draft.id)).map(|(instances, place)| instances.without(*place));
        ("peers".to_owned(), peers.unwrap_or_else(|| self.none.clone()))
    }
}

/// Whether an instance listens on the port for clients, if its module has one.
fn serves_clients(draft: &InstanceDraft<'_>) -> bool {
    draft.module.serves_clients(&draft.common.ports)
}

/// The instances of a service, as templates see them.
#[derive(Default)]
struct ServiceMembers {
    all: Vec<SharedValue>,
    /// Those that listen on a port, by its parameter in snake case.
    by_port: BTreeMap<String, Vec<SharedValue>>,
}

impl ServiceMembers {
    fn add(&mut self, draft: &InstanceDraft<'_>, entry: SharedValue) {
        for (name, _) in draft.module.params.iter().filter(|(_, param)| param.kind == ParamType::Port) {
            let listening = self.by_port.entry(snake(name.as_str())).or_default();
            listening.extend(draft.common.ports.contains_key(name).then(|| entry.clone()));
        }
        self.all.push(entry);
    }
}

impl ServiceValues {
    fn new(name: &ServiceName, members: ServiceMembers, clients: Vec<SharedValue>) -> Self {
        let expected = SharedValue::new(&members.all.len().into());
        let instances = SharedValue::list(members.all);
        let by_port = members.by_port.into_iter().map(|(port, listening)| (port, SharedValue::list(listening)));
        let entries = vec![
            ("name".to_owned(), SharedValue::new(&name.as_str().into())),
            ("expected".to_owned(), expected),
            ("instances".to_owned(), instances.clone()),
            ("by_port".to_owned(), SharedValue::map(by_port)),
            ("clients".to_owned(), SharedValue::list(clients)),
        ];
        Self { instances, service: SharedValue::map(entries.clone()), entries }
    }
}

/// An entry of `service.instances` and of `services.NAME`. Its parameters are in `params`, and also beside it unless
/// another value has the same name.
fn entry(draft: &InstanceDraft<'_>, exports: SharedValue) -> SharedValue {
    let own = json!({
        "name": draft.id.to_string(), "host": draft.id.host.as_str(), "address": draft.host.address.as_str(),
        "ordinal": draft.ordinal, "role": draft.id.role.as_str(), "label": draft.role.label, "tier": draft.tier,
        "version": draft.common.used.own.version.as_str(), "votes": draft.votes,
        "service_name": draft.role.service.as_str(),
    });
    // Modules had parameters called `zone` before hosts had zones, and these still win.
    let zone = SharedValue::new(&json!({ "zone": draft.host.zone }));
    let parts = [exports, zone, draft.common.params_for_others.clone(), SharedValue::new(&own)];
    let tls = || draft.tls.as_ref().map_or_else(|| SharedValue::new(&Json::Null), |tls| tls.value.clone());
    let tls = draft.module.tls.as_ref().map(|_| SharedValue::map([(TLS.to_owned(), tls())]));
    SharedValue::merged(parts.into_iter().chain(tls))
}

fn first_of(endpoints: &[EndpointWithAccount]) -> Json {
    json!(endpoints.first().map(|first| &first.endpoint))
}

/// `None` for an instance that has no clients.
fn exporter(cluster: &Cluster, draft: &InstanceDraft<'_>) -> Option<Exporter> {
    (draft.sound && serves_clients(draft)).then(|| Exporter {
        module: Arc::clone(draft.module),
        params: Arc::clone(&draft.common.params),
        context: draft.common.context(cluster).and(&Context::of(draft.own_names())),
        name: draft.id.to_string(),
        host: draft.id.host.to_string(),
        address: draft.host.address.value.clone(),
        ordinal: draft.ordinal,
        version: Some(draft.common.used.own.version.clone()),
    })
}

/// The instances that es_cluster does not manage, as templates see them, each with its module. Adds them to `providers`
/// and `instances`.
fn external_entries(
    Declaration { cluster, modules, .. }: Declaration<'_>,
    providers: &mut Providers,
    instances: &mut BTreeMap<InstanceId, ExternalInstance>,
    mistakes: &mut Diagnostics,
) -> Vec<(ModuleName, SharedValue)> {
    let mut entries = Vec::new();
    for role in &cluster.external {
        let Some(module) = modules.get(&role.module.value) else { continue };
        let version = version_of(cluster, role, &role.module.value);
        let params = params_of(role, None, module);
        let ports = ports_of(module, &params, version);
        let params = Arc::new(with_nodes_of_ports(module, params, &ports, false));
        let (own_version, version) = (version, version.map(Version::as_str));
        let no_tls = if module.tls.is_some() { json!({ TLS: null }) } else { json!({}) };
        let common = Context::new(&template_params(&params).into()).with(&no_tls);
        let for_others = params_for_others(&params);
        for (ordinal, address) in (1..).zip(&role.external) {
            let name = format!("{}@{address}", role.id);
            let own = json!({
                "name": name, "host": address, "address": address, "ordinal": ordinal, "role": role.id.as_str(),
                "label": role.label, "tier": "", "version": version, "votes": false,
                "service_name": role.service.as_str(),
            });
            let context = common.with(&json!({
                "cluster": { "name": cluster.name.as_str() }, "version": version, "instance": own,
                "host": { "name": address, "address": address, "number": ordinal, "labels": {}, "zone": null },
            }));
            let exporter = Exporter {
                module: Arc::clone(module),
                params: Arc::clone(&params),
                context,
                name,
                host: address.clone(),
                address: address.clone(),
                ordinal: Some(ordinal),
                version: own_version.cloned(),
            };
            let endpoints = exporter.endpoints(mistakes);
            let exports = SharedValue::new(&json!({ EXPORTS: first_of(&endpoints), "zone": null }));
            let entry =
                SharedValue::merged([exports, for_others.clone(), SharedValue::new(&no_tls), SharedValue::new(&own)]);
            entries.push((role.module.value.clone(), entry));
            providers.add(&role.module.value, &role.service, endpoints);
            let instance = ExternalInstance::new(role, &exporter, ports.clone().into_iter().collect());
            instances.extend(instance.map(|one| (one.instance.id.clone(), one)));
        }
    }
    entries
}

/// The names in the templates of a role that describe other instances. They are made once.
pub(super) struct ServiceContexts<'a> {
    cluster: &'a Cluster,
    neighbours: &'a Neighbours,
    /// `service` and `services`, for each module in each service.
    of_services: BTreeMap<(&'a ServiceName, &'a ModuleName), Context>,
    /// All names, by the number of a [`super::draft::RoleCommon`].
    of_roles: BTreeMap<usize, Option<UsedNames>>,
}

impl<'a> ServiceContexts<'a> {
    pub(super) const fn new(cluster: &'a Cluster, neighbours: &'a Neighbours) -> Self {
        Self { cluster, neighbours, of_services: BTreeMap::new(), of_roles: BTreeMap::new() }
    }

    /// All names in templates, except those of the single instance; `None` if the role lacks a service that it uses.
    pub(super) fn of(&mut self, draft: &InstanceDraft<'a>, mistakes: &mut Diagnostics) -> Option<&UsedNames> {
        let (service, module) = (&draft.role.service, draft.module);
        let names = self.of_roles.entry(draft.common.number).or_insert_with(|| {
            let make = || self.neighbours.context(service, module);
            let services = self.of_services.entry((service, &module.name.value)).or_insert_with(make);
            let context = draft.common.context(self.cluster).and(services);
            let used = self.neighbours.providers.names_for(draft, &context, mistakes)?;
            let names = UsedNames { context: context.and(&used.context), ..used };
            Some(self.neighbours.needs.added_to(names, draft))
        });
        names.as_ref()
    }
}

/// The modules that a module's templates use through `services.NAME`.
fn named_modules(module: &Module) -> BTreeSet<String> {
    let mut named: BTreeSet<String> = module.after.iter().map(|name| snake(name.as_str())).collect();
    named.extend(module.compat.iter().map(|rule| snake(rule.with.as_str())));
    named.extend(module.jobs.values().flat_map(|job| &job.needs).map(|name| snake(name.as_str())));
    let contents = module.files.iter().map(|file| &file.content);
    let contents = contents.chain(module.jobs.values().flat_map(|job| job.files.values()).map(|file| &file.content));
    let inline = contents.filter_map(|content| match content {
        FileContent::Inline(template) => Some(template),
        FileContent::TemplateFile(_) | FileContent::Given(_) | FileContent::ScheduledJobs => None,
    });
    let process = module.process.iter().flat_map(|process| {
        process
            .command
            .iter()
            .chain(&process.first_start)
            .chain(&process.check)
            .chain(process.env.values())
            .chain(&process.logs)
    });
    let jobs = module.jobs.values().flat_map(|job| job.command.iter().chain(&job.dry_run).chain(job.env.values()));
    let paths = module.files.iter().map(|file| &file.path);
    let texts = module.templates.values().chain(inline).chain(process).chain(paths).chain(jobs);
    named.extend(texts.flat_map(|template| expr::attributes(&template.0.value, "services")));
    named
}
