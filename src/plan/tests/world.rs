//! Small clusters for tests: declared in Rust, and observed as if they had been converged.

mod gate;
mod module;
mod seen;

pub(crate) use module::module;
pub(crate) use seen::{at, kill, not_ready, of, process};

use super::machine::desired_host;
use crate::desired::{
    DesiredFile, DesiredProcess, DesiredService, FilePlace, Inputs, Instance, LiveSettingsCache, Platform, Software,
};
use crate::diag::Spanned;
use crate::inventory::{
    FileObservation, HostObservation, InstanceObservation, Inventory, Observation, ProcessObservation, Running,
    ServiceObservation, SoftwareObservation, SupervisorObservation, Verdict,
};
use crate::model::{
    Bundle, Digest, Expr, Hook, HostName, InstanceId, Module, ModuleName, Name, OnChange, Repair, RoleId, Rollout,
    ServiceName, Settled, Strategy, SupervisorKind, TierNames, Version,
};
use gate::{gate, probe};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

pub(crate) fn host(name: &str) -> HostName {
    HostName::new(name).expect(name)
}

pub(crate) fn name(text: &str) -> Name {
    Name::new(text).expect(text)
}

pub(crate) fn id(text: &str) -> InstanceId {
    InstanceId::try_from(text.to_owned()).expect(text)
}

pub(crate) fn service(text: &str) -> ServiceName {
    ServiceName::new(text).expect(text)
}

fn spanned<T>(value: T) -> Spanned<T> {
    Spanned::new(value, crate::diag::Span::default())
}

pub(crate) fn expr(text: &str) -> Expr {
    Expr(spanned(text.to_owned()))
}

/// A service with voters of which the leader goes last.
pub(crate) fn coord() -> Module {
    let mut coord = module("coord");
    coord.quorum = Some(expr("true"));
    coord.rolling.last = vec![probe()];
    coord
}

/// A service in tiers, with a setting around each restart, and no way back from a new version.
pub(crate) fn store() -> Module {
    let mut store = module("store");
    store.after = vec![spanned(ModuleName::new("coord").expect("name"))];
    let tiers = |order: &[&str]| order.iter().map(|tier| (*tier).to_owned()).collect();
    store.order = TierNames { start: tiers(&["lead", "hot"]), upgrade: tiers(&["hot", "lead"]), change: vec![] };
    store.converged = Some(gate(3600));
    store.rolling.before_stop = vec![Hook::Set { setting: name("moves"), to: "off".into(), when: None }];
    store.rolling.after_ready = vec![Hook::Restore { setting: name("moves") }];
    store.rolling.no_return = Some(expr("version_below(from, to)"));
    store.settled = vec![Settled {
        setting: name("moves"),
        expect: expr("value != 'off'"),
        repair: Repair::To(serde_json::Value::Null),
        majority: false,
        at_start: false,
        before_start: false,
        after_clients: false,
        waiver: None,
    }];
    store
}

/// A service whose versions can't be mixed.
pub(crate) fn view() -> Module {
    let mut view = module("view");
    view.after = vec![spanned(ModuleName::new("store").expect("name"))];
    view.strategy = Strategy::Recreate { on_version_only: true };
    view
}

/// One role, to be placed.
#[derive(Clone)]
pub(crate) struct RoleSpec {
    pub(crate) role: &'static str,
    pub(crate) module: Module,
    pub(crate) hosts: Vec<&'static str>,
    pub(crate) tier: &'static str,
    pub(crate) votes: bool,
    pub(crate) version: &'static str,
    /// Path, content, what a change asks; an absolute path is placed outside the generation.
    pub(crate) files: Vec<(&'static str, String, OnChange)>,
    pub(crate) memory: u64,
    pub(crate) port: u16,
}

impl RoleSpec {
    pub(crate) fn new(role: &'static str, module: Module, hosts: &[&'static str]) -> Self {
        let votes = module.quorum.is_some();
        Self {
            role,
            module,
            hosts: hosts.to_vec(),
            tier: "",
            votes,
            version: "1.0.0",
            files: vec![("main.conf", "a=1\nb=2\n".to_owned(), OnChange::Restart)],
            memory: 0,
            port: 1000,
        }
    }

    pub(crate) fn file(mut self, path: &'static str, content: &str, on_change: OnChange) -> Self {
        self.files.retain(|(known, ..)| *known != path);
        self.files.push((path, content.to_owned(), on_change));
        self
    }
}

pub(crate) const ALL: [&str; 3] = ["node1", "node2", "node3"];

/// Voters on three hosts, two tiers of a store, two views.
pub(crate) fn example_roles() -> Vec<RoleSpec> {
    let mut lead = RoleSpec::new("store-lead", store(), &ALL);
    (lead.tier, lead.port) = ("lead", 2000);
    let mut hot = RoleSpec::new("store-hot", store(), &ALL);
    (hot.tier, hot.port) = ("hot", 2001);
    let mut view = RoleSpec::new("view", view(), &["node1", "node2"]);
    view.port = 3000;
    vec![RoleSpec::new("coord", coord(), &ALL), lead, hot, view]
}

fn software(spec: &RoleSpec) -> Arc<Software> {
    let module = spec.module.name.value.clone();
    let bundle = Digest::of(format!("{module} {}", spec.version).as_bytes());
    let folder = format!("{module}-{}-{}", spec.version, bundle.short());
    let part = Bundle { bundle, name: module.to_string(), size: 1024, into: String::new() };
    Arc::new(Software {
        folder,
        module,
        version: Version::parse(spec.version).expect("version"),
        parts: vec![part],
        contents: None,
        incomplete: None,
    })
}

/// What these roles mean.
pub(crate) fn platform_of(roles: &[RoleSpec]) -> Platform {
    let (cluster, rollout) = (name("test"), Rollout::default());
    let inputs = Inputs { file: Digest::of(b"file"), modules: Digest::of(b"modules"), lock: Digest::of(b"lock") };
    let (hosts, instances, services) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    let (secrets, accepted, jobs, declared) = (<_>::default(), <_>::default(), vec![], <_>::default());
    let (anew, leaving) = (None, BTreeMap::new());
    let mut platform = Platform {
        cluster,
        rollout,
        inputs,
        hosts,
        declared: instances,
        removed: leaving,
        unconfirmed: BTreeMap::new(),
        running_elsewhere: BTreeMap::new(),
        external: BTreeMap::new(),
        services,
        secrets,
        jobs,
        metrics_files: BTreeMap::new(),
        helper_roles: BTreeSet::new(),
        clients: Vec::new(),
        accepted,
        file_conflicts: declared,
        objections: BTreeMap::new(),
        phase_renderer: anew,
        observed_certificates: BTreeMap::new(),
        description: None,
    };
    for spec in roles {
        let software = software(spec);
        for (number, at) in spec.hosts.iter().enumerate() {
            let instance = instance(spec, &host(at), &software, number);
            let of = instance.service.clone();
            let entry = platform.services.entry(of.clone()).or_insert_with(|| DesiredService {
                name: of,
                module: Arc::new(spec.module.clone()),
                instances: vec![],
            });
            entry.instances.push(instance.id.clone());
            let entry = platform.hosts.entry(host(at)).or_insert_with(|| desired_host(at));
            entry.software.insert(software.folder.clone(), Arc::clone(&software));
            platform.declared.insert(instance.id.clone(), instance);
        }
    }
    platform
}

fn instance(spec: &RoleSpec, at: &HostName, software: &Software, number: usize) -> Instance {
    let prefix = format!("/hosts/{at}");
    let data_dir = format!("{prefix}/data/{}", spec.role);
    let launch = format!("exec {prefix}/software/{}/bin/run\n", software.folder);
    let own = spec.files.iter().map(|(path, content, on_change)| (*path, content.clone(), *on_change));
    let files: Vec<DesiredFile> = own
        .chain([("launch", launch, OnChange::Restart)])
        .map(|(path, content, on_change)| {
            let place = match path.strip_prefix("data:") {
                Some(rest) => FilePlace::Absolute(format!("{data_dir}/{rest}")),
                None => FilePlace::Generation(path.to_owned()),
            };
            let (identity, secret) = (path.ends_with("myid"), path.ends_with("secret"));
            DesiredFile { identity, secret, ..DesiredFile::new(place, content, on_change) }
        })
        .collect();
    let digest = |wanted: &dyn Fn(&DesiredFile) -> bool| {
        let parts: Vec<String> =
            files.iter().filter(|file| wanted(file)).map(|file| format!("{:?} {}", file.place, file.sha256)).collect();
        Digest::of_parts(parts.iter().map(String::as_bytes))
    };
    Instance {
        id: InstanceId::new(RoleId::new(spec.role).expect("role"), at.clone()),
        service: service(spec.module.name.as_str()),
        module: Arc::new(spec.module.clone()),
        version: software.version.clone(),
        ordinal: i64::try_from(number).expect("small") + 1,
        tier: spec.tier.to_owned(),
        votes: spec.votes,
        params: Arc::default(),
        ports: Arc::new(BTreeMap::from([(name("port"), spec.port)])),
        memory: spec.memory,
        requirements: Arc::new([]),
        free_disk: 0,
        live_settings_cache: LiveSettingsCache::default(),
        context: crate::expr::Context::new(&serde_json::Value::Null),
        software: [software.folder.clone()].into(),
        content_generation: digest(&|file| matches!(file.place, FilePlace::Generation(_))),
        restart_generation: digest(&|file| file.on_change == OnChange::Restart),
        files: files.into(),
        process: Arc::new(DesiredProcess {
            command: vec!["/bin/run".to_owned()],
            env: BTreeMap::new(),
            program: spec.role.to_owned(),
            stop_signal: "TERM".to_owned(),
            stop_within: Duration::from_secs(30),
            reload_signal: Some("HUP".to_owned()),
            ..DesiredProcess::default()
        }),
        unit: format!("es_cluster-test:{at}:{}.service", spec.role),
        data_dir,
        disks: Arc::default(),
        adopts: None,
        tls: None,
        run_as: None,
        log_dir: format!("{prefix}/log/{}", spec.role),
        conf_dir: format!("{prefix}/conf/{}", spec.role),
    }
}

/// Hosts with nothing on them.
pub(crate) fn empty(platform: &Platform) -> Inventory {
    let seen = |at: &HostName| {
        let (boot_id, memory, user_exists) = ("boot".to_owned(), 1 << 40, true);
        (at.clone(), Observation::Seen(HostObservation { boot_id, memory, user_exists, ..HostObservation::default() }))
    };
    Inventory { hosts: platform.hosts.keys().map(seen).collect(), ..Inventory::default() }
}

/// Everything as declared, running, ready and healthy.
pub(crate) fn converged(platform: &Platform) -> Inventory {
    let mut inventory = empty(platform);
    for (at, host) in &platform.hosts {
        let Some(Observation::Seen(seen)) = inventory.hosts.get_mut(at) else { continue };
        seen.prepared = true;
        let config = host.supervisor.supervisord().map(|own| Digest::of(own.config.as_bytes()));
        let (pid, version) = (Some(1), Some("4.2".to_owned()));
        seen.supervisor = SupervisorObservation { pid, config, running_config: config, version, ..seen.supervisor };
        seen.software = host.software.keys().map(|folder| (folder.clone(), SoftwareObservation::Intact)).collect();
        let parts = host.software.values().flat_map(|software| &software.parts);
        seen.artifacts = parts.map(Bundle::file_name).collect::<BTreeSet<_>>();
        for instance in platform.declared.values().filter(|instance| instance.id.host == *at) {
            seen.instances.insert(instance.id.role.to_string(), running(instance));
        }
    }
    for service in platform.services.values() {
        let holds = Verdict::yes("yes");
        let ready = service.instances.iter().map(|id| (id.clone(), holds.clone())).collect();
        let settings = service.module.settled.iter().map(|rule| (rule.setting.clone(), Ok("all".into()))).collect();
        let observed = ServiceObservation { ready, healthy: Some(holds), settings, ..ServiceObservation::default() };
        inventory.services.insert(service.name.clone(), observed);
    }
    inventory
}

fn running(instance: &Instance) -> InstanceObservation {
    let file = |file: &DesiredFile| {
        let (FilePlace::Generation(path) | FilePlace::Absolute(path)) = &file.place;
        let content = (!file.secret).then(|| file.content.to_string());
        (path.clone(), FileObservation { sha256: file.sha256, mode: file.mode, content })
    };
    InstanceObservation {
        current: Some(instance.content_generation),
        generations: vec![instance.content_generation],
        current_restart: Some(instance.restart_generation),
        files: instance.files.iter().map(file).collect(),
        process: ProcessObservation::Running(Running {
            pid: 100 + u32::from(instance.ports.values().next().copied().unwrap_or(0)),
            start_time: 1,
            uptime: 3600,
            restart_generation: instance.restart_generation,
            supervised: Some(SupervisorKind::Supervisord),
            reload_owed: false,
            stranger: false,
        }),
        has_data: true,
        software: instance.software.to_vec(),
        ..InstanceObservation::default()
    }
}
