//! Renders the hosts, services and instances of a platform.

use super::context;
use super::declaration::Declaration;
use super::disks::Disks;
use super::draft::{self, InstanceDraft, remembered};
use super::free;
use super::host_requirements::RenderedRequirements;
use super::missing_secrets::missing_secrets;
use super::neighbours::{Neighbours, ServiceContexts};
use super::network::client_groups;
use super::process_definition::{ProcessDefinition, definition};
use super::refusals::{FreeConfigs, Objections, Objector, refuse};
use super::render::Renderer;
use super::scheduled::{ScheduledJobs, with_software};
use super::used_services::UsedNames;
use super::{
    Acceptance, DesiredFile, DesiredProcess, DesiredService, Inputs, Instance, LiveSettingsCache, Platform, adoption,
    files, generations, hook_secrets, host_certificates, host_logs, host_requirements, hosts, jobs, limits,
    metrics_files, overruled_keys, resources, systemd, tls_names,
};
use crate::diag::{Code, Diag, Diagnostics};
use crate::expr::{Context, Memo, SharedValue, Watched};
use crate::model::{Cluster, Digest, FileConflicts, InstanceId, Name, RoleId, Secret, ServiceName};
use indexmap::IndexMap;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Renders everything that is declared. Mistakes are added to `mistakes`.
pub(super) fn render(
    declaration: Declaration<'_>,
    secrets: &IndexMap<String, Secret>,
    inputs: Inputs,
    mistakes: &mut Diagnostics,
) -> Platform {
    let cluster = declaration.cluster;
    let mut drafts = draft::all(declaration, mistakes);
    // A role whose software is not locked has no drafts, so the roles that need it would report it as undeclared.
    let mut dropped_mistakes = Diagnostics::new();
    let lacks_software = mistakes.iter().any(|mistake| mistake.code == Code::NotLocked);
    let mistakes = if lacks_software { &mut dropped_mistakes } else { mistakes };
    host_logs::add(cluster, &mut drafts);
    tls_names::add(declaration, &mut drafts, mistakes);
    host_certificates::add(&mut drafts);
    let secrets = &mut secrets.clone();
    let neighbours = Neighbours::of(declaration, &drafts, mistakes).with_needs(cluster, &drafts, secrets, mistakes);
    let jobs = jobs::all(declaration, &drafts, &neighbours, secrets, mistakes);
    let scheduled = ScheduledJobs::of(&jobs);
    let (mut instances, objections) = instances(cluster, &drafts, &neighbours, &scheduled, secrets, mistakes);
    let mut services = services(&drafts, mistakes);
    for service in services.values() {
        resources::check_agreement(service, &instances, &drafts, mistakes);
    }
    limits::set(cluster, &mut instances, &mut services);
    let hosts = hosts::all(declaration, &drafts, mistakes);
    let clients = client_groups(declaration, &drafts, &neighbours, &scheduled, mistakes);
    Platform {
        cluster: cluster.name.value.clone(),
        rollout: cluster.rollout.clone(),
        inputs,
        hosts,
        declared: instances,
        removed: BTreeMap::new(),
        unconfirmed: BTreeMap::new(),
        running_elsewhere: BTreeMap::new(),
        external: neighbours.external,
        observed_certificates: BTreeMap::new(),
        services,
        helper_roles: cluster.roles.iter().filter(|role| role.is_helper).map(|role| role.id.clone()).collect(),
        secrets: secrets.iter().map(|(name, secret)| (name.clone(), secret.clone())).collect(),
        jobs,
        clients,
        metrics_files: metrics_files::all(declaration, neighbours.monitored.as_ref(), mistakes),
        accepted: accepted(cluster),
        file_conflicts: FileConflicts::default(),
        objections,
        phase_renderer: None,
        description: None,
    }
}

fn instances(
    cluster: &Cluster,
    drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
    neighbours: &Neighbours,
    scheduled: &ScheduledJobs<'_>,
    secrets: &IndexMap<String, Secret>,
    mistakes: &mut Diagnostics,
) -> (BTreeMap<InstanceId, Instance>, Objections) {
    let configs = FreeConfigs::of(drafts.values());
    let mut objections = Objections::new();
    let mut service_contexts = ServiceContexts::new(cluster, neighbours);
    let mut layers: BTreeMap<usize, RenderLayer> = BTreeMap::new();
    let mut instances = BTreeMap::new();
    let mut first_members = BTreeMap::new();
    for draft in drafts.values().filter(|draft| draft.module.process.is_some() && draft.sound) {
        let Some(names) = service_contexts.of(draft, mistakes) else { continue };
        missing_secrets(draft, names, secrets, mistakes);
        let layer =
            layers.entry(draft.common.number).or_insert_with(|| RenderLayer::new(draft, names, &configs, secrets));
        if let Some(instance) = layer.instance(cluster, draft, neighbours.peers(draft), scheduled, mistakes) {
            let user = instance.run_as.as_ref().map(|run_as| run_as.user.as_str()).or(cluster.user.as_deref());
            layer.objector.judge(draft, neighbours.peers(draft), user, &mut objections);
            overruled_keys::judge(draft, &instance.files, &mut objections);
            let first_id = *first_members.entry(instance.service.clone()).or_insert(&draft.id);
            let first_member = instances.get(first_id).unwrap_or(&instance);
            hook_secrets::judge(&instance, first_member, draft.role.span, secrets, &mut objections);
            instances.insert(draft.id.clone(), instance);
        }
    }
    (instances, objections)
}

fn accepted(cluster: &Cluster) -> BTreeMap<InstanceId, BTreeMap<String, Acceptance>> {
    let mut all: BTreeMap<InstanceId, BTreeMap<String, Acceptance>> = BTreeMap::new();
    for accepted in &cluster.accepted {
        let Ok(role) = RoleId::new(&accepted.role.value) else { continue };
        for host in accepted.hosts_among(&cluster.roles) {
            let acceptance = Acceptance { until: accepted.until.value.clone(), reason: accepted.reason.clone() };
            let files = all.entry(InstanceId::new(role.clone(), host.value.clone())).or_default();
            files.insert(accepted.path.value.clone(), acceptance);
        }
    }
    all
}

/// The rendered parts of an instance.
#[derive(Clone)]
struct RenderedInstance {
    disks: Arc<Disks>,
    /// Folder names of its software, and of that of its jobs.
    software: Arc<[String]>,
    files: Arc<[DesiredFile]>,
    process: Arc<DesiredProcess>,
    memory: u64,
    needs: RenderedRequirements,
    content_generation: Digest,
    restart_generation: Digest,
}

impl RenderedInstance {
    /// Adds the scheduled jobs of its host. They are no part of what hosts share.
    fn add_jobs(&mut self, scheduled: &ScheduledJobs<'_>, draft: &InstanceDraft<'_>) {
        let mut files = self.files.to_vec();
        files.extend(scheduled.files(draft.module, &draft.id.host));
        files.sort_by(|a, b| a.place.cmp(&b.place));
        self.software = with_software(&self.software, scheduled.software(draft.module, &draft.id.host));
        self.content_generation = generations::content_generation(&files, &self.software, &self.disks);
        self.files = files.into();
    }
}

/// Renders the instances with a common [`draft::RoleCommon`]. The memos keep results that are the same for several of
/// them.
struct RenderLayer {
    /// All names in templates, except those of the single instance.
    context: Context,
    objector: Objector,
    /// The secrets in its parameters.
    secrets: context::Secrets,
    ports: Arc<BTreeMap<Name, u16>>,
    rendered: Memo<RenderedInstance>,
    files: Vec<Memo<Option<DesiredFile>>>,
    definition: Memo<ProcessDefinition>,
    memory: Memo<u64>,
    needs: Memo<RenderedRequirements>,
}

impl RenderLayer {
    fn new(
        draft: &InstanceDraft<'_>,
        names: &UsedNames,
        configs: &FreeConfigs,
        secrets: &IndexMap<String, Secret>,
    ) -> Self {
        let params = free::with_secrets(&draft.common.params, draft.role, &draft.id.host);
        // A parameter hides one of these names.
        let context = configs.names(draft).and(&names.context);
        Self {
            objector: Objector::new(context.clone()),
            context,
            secrets: context::secrets(params.iter().chain(&names.accounts), secrets),
            ports: Arc::clone(&draft.common.ports),
            rendered: Memo::default(),
            files: draft.module.files.iter().map(|_| Memo::default()).collect(),
            definition: Memo::default(),
            memory: Memo::default(),
            needs: Memo::default(),
        }
    }

    fn instance(
        &mut self,
        cluster: &Cluster,
        draft: &InstanceDraft<'_>,
        peers: (String, SharedValue),
        scheduled: &ScheduledJobs<'_>,
        mistakes: &mut Diagnostics,
    ) -> Option<Instance> {
        let watched = Watched::new(
            draft.own_names().into_iter().chain([peers]).chain(scheduled.names(draft.module, &draft.id.host)),
        );
        let mut memo = std::mem::take(&mut self.rendered);
        let rendered = remembered(&mut memo, &watched, |watched| self.render(cluster, draft, watched, mistakes));
        self.rendered = memo;
        let mut rendered = rendered?;
        if draft.module.scheduled_jobs().is_some() {
            rendered.add_jobs(scheduled, draft);
        }
        let folders = &draft.common.folders;
        let context = watched.plain(&self.context);
        Some(Instance {
            id: draft.id.clone(),
            service: draft.role.service.clone(),
            module: Arc::clone(draft.module),
            version: draft.common.used.own.version.clone(),
            ordinal: draft.ordinal.unwrap_or(0),
            tier: draft.tier.clone(),
            votes: draft.votes,
            params: Arc::clone(&draft.common.params),
            ports: Arc::clone(&self.ports),
            memory: rendered.memory,
            requirements: rendered.needs.requirements,
            free_disk: rendered.needs.free_disk,
            live_settings_cache: LiveSettingsCache::default(),
            tls: tls_names::complete(cluster, draft, &context, mistakes),
            context,
            software: rendered.software,
            files: rendered.files,
            process: rendered.process,
            unit: format!("{}:{}.service", systemd::units(cluster, &draft.id.host), draft.id.role),
            data_dir: folders.data.clone(),
            disks: rendered.disks,
            adopts: adoption::adopts(draft),
            run_as: draft.role.run_as_on(&draft.id.host).cloned(),
            log_dir: folders.log.clone(),
            conf_dir: folders.conf.clone(),
            content_generation: rendered.content_generation,
            restart_generation: rendered.restart_generation,
        })
    }

    fn render(
        &mut self,
        cluster: &Cluster,
        draft: &InstanceDraft<'_>,
        watched: &Watched,
        mistakes: &mut Diagnostics,
    ) -> Option<RenderedInstance> {
        let spec = draft.module.process.as_ref()?;
        let context = watched.over(&self.context);
        let mut renderer = Renderer::new(&context, Some(&self.secrets), draft.id.to_string(), mistakes);
        if refuse(draft, &mut renderer)? {
            return None;
        }
        let memory = match &draft.module.host.memory {
            Some(expr) => remembered(&mut self.memory, watched, |_| {
                renderer.number(expr).and_then(|bytes| u64::try_from(bytes).ok())
            }),
            None => Some(0),
        };
        let needs = remembered(&mut self.needs, watched, |_| host_requirements::needs(cluster, draft, &mut renderer));
        let mut files = files::render(draft, watched, &mut self.files, &mut renderer);
        let definition =
            remembered(&mut self.definition, watched, |_| definition(cluster, draft, spec, &mut renderer))?;
        files.extend(definition.files.clone());
        files.sort_by(|a, b| a.place.cmp(&b.place));
        let disks = Arc::new(Disks::of(draft));
        let content_generation = generations::content_generation(&files, &draft.common.software, &disks);
        draft.module.live.iter().for_each(|live| _ = renderer.value(&live.value));
        // A live parameter changes without a restart, so the restart generation is made with its default value.
        let with_defaults =
            self.files_with_defaults(draft, watched, mistakes).map(|own| [own, definition.files.into()].concat());
        let restart_generation =
            generations::restart_generation(with_defaults.as_ref().unwrap_or(&files), &draft.common.software);
        Some(RenderedInstance {
            disks,
            software: Arc::clone(&draft.common.software),
            files: files.into(),
            process: definition.process,
            memory: memory?,
            needs: needs?,
            content_generation,
            restart_generation,
        })
    }

    /// The module's files with the defaults of all live parameters. `None` if the instance has these values anyway.
    fn files_with_defaults(
        &self,
        draft: &InstanceDraft<'_>,
        watched: &Watched,
        mistakes: &mut Diagnostics,
    ) -> Option<Vec<DesiredFile>> {
        let context = watched.over(&self.context);
        let defaults = context::by_default(draft.module, &context);
        if defaults.as_object()?.iter().all(|(name, default)| context.get(name).as_ref() == Some(default)) {
            return None;
        }
        let mut renderer = Renderer::new(&context.with(&defaults), Some(&self.secrets), draft.id.to_string(), mistakes);
        let mut memos: Vec<_> = draft.module.files.iter().map(|_| Memo::default()).collect();
        Some(files::render(draft, watched, &mut memos, &mut renderer))
    }
}

fn services(
    drafts: &BTreeMap<InstanceId, InstanceDraft<'_>>,
    mistakes: &mut Diagnostics,
) -> BTreeMap<ServiceName, DesiredService> {
    let mut services: BTreeMap<ServiceName, DesiredService> = BTreeMap::new();
    for draft in drafts.values().filter(|draft| draft.module.process.is_some()) {
        let name = &draft.role.service;
        let service = services.entry(name.clone()).or_insert_with(|| DesiredService {
            name: name.clone(),
            module: Arc::clone(draft.module),
            instances: Vec::new(),
        });
        if service.module.name.value != draft.module.name.value {
            let message =
                format!("two modules have a service `{name}`: `{}` and `{}`", service.module.name, draft.module.name);
            let diag = Diag::at(Code::BadName, draft.role.span, message).label("the same name");
            mistakes.push(diag.help("give one of them another name with service=\"…\""));
        }
        service.instances.push(draft.id.clone());
    }
    services
}
