//! The platform that a [`Spec`] declares, as the stages before the planner would give it.

use super::bare::bare_module;
use super::spec::{SERVICES, ServiceSpec, Spec};
use es_cluster::desired::{
    Boot, Description, DescriptionOrigin, DesiredFile, DesiredHost, DesiredProcess, DesiredService, Disks, FilePlace,
    Inputs, Instance, LiveSettingsCache, Platform, Software, Supervisor, Supervisord,
};
use es_cluster::diag::{Span, Spanned};
use es_cluster::model::Bundle;
use es_cluster::model::{
    CanaryScope, Digest, Drain, DrainSetting, Expr, Gate, Hook, HostName, InstanceId, Module, ModuleName, Name,
    OlderDrainNodes, OnChange, OnFailure, Parse, Per, Probe, ProbeKind, ProbeOn, Repair, RoleId, Rolling, Rollout,
    SafetyRule, ServiceName, Settled, Strategy, SupervisorKind, TierNames, TransportKind, ValueProbe, Version,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The value that the hooks of these services set.
pub(crate) const CHANGED: &str = "held-back";

pub(crate) fn host(number: u8) -> HostName {
    HostName::new(&format!("node{number}")).expect("name")
}

pub(crate) fn setting() -> Name {
    Name::new("moves").expect("name")
}

/// The setting that makes a service move its data away from an instance.
pub(crate) fn away() -> Name {
    Name::new("away").expect("name")
}

pub(crate) fn service_name(index: usize) -> ServiceName {
    ServiceName::new(SERVICES[index]).expect("name")
}

pub(crate) fn spanned<T>(value: T) -> Spanned<T> {
    Spanned::new(value, Span::default())
}

fn probe(twice: bool) -> Probe {
    Probe {
        kind: ProbeKind::Tcp { send: None },
        on: ProbeOn::SelfInstance,
        of: None,
        port: None,
        parse: Parse::Auto,
        until: None,
        doc: None,
        twice,
        says: None,
        timeout: Duration::from_secs(5),
    }
}

#[expect(clippy::unnecessary_wraps, reason = "the fields of a module are options")]
fn gate(within: u64, twice: bool) -> Option<Gate> {
    Some(Gate {
        within: Duration::from_secs(within),
        probes: vec![probe(twice)],
        heartbeats: None,
        span: Span::default(),
    })
}

fn module(index: usize, spec: &ServiceSpec) -> Module {
    let name = |index: usize| spanned(ModuleName::new(SERVICES[index]).expect("name"));
    let hook = || Hook::Set { setting: setting(), to: CHANGED.into(), when: None };
    let call = || Hook::Call { probe: Box::new(probe(false)), best_effort: true, tries: 2, when: None };
    let rule = || SafetyRule {
        name: Name::new("only-copy").expect("name"),
        when: None,
        help: None,
        passes: false,
        probe: probe(false),
    };
    let settled = || Settled {
        setting: setting(),
        expect: Expr(spanned(format!("value != '{CHANGED}'"))),
        repair: Repair::To(serde_json::Value::Null),
        majority: false,
        at_start: false,
        before_start: false,
        after_clients: false,
        waiver: None,
    };
    let drain = || Drain {
        within: Duration::from_hours(1),
        when: None,
        rules: vec![],
        sets: vec![DrainSetting {
            setting: away(),
            to: Expr(spanned("'leave ' ~ leaving".to_owned())),
            put_back: true,
            every: Duration::from_mins(1),
            when: None,
        }],
        left: ValueProbe { probe: probe(false), value: Expr(spanned("[]".to_owned())) },
        stuck: None,
        finish: vec![],
        older: OlderDrainNodes::default(),
    };
    Module {
        name: name(index),
        order: TierNames { start: vec!["a".into(), "b".into()], upgrade: vec!["b".into(), "a".into()], change: vec![] },
        // Only an earlier service, so that there is no circle.
        after: spec.after.filter(|after| *after < index).map(name).into_iter().collect(),
        ready: gate(60, false),
        healthy: gate(120, true),
        converged: if spec.converged { gate(240, false) } else { None },
        safe_to_stop: spec.rules.then(rule).into_iter().collect(),
        by_file: spec.voters,
        drain: spec.rules.then(drain),
        quorum: spec.voters.then(|| Expr(spanned("true".to_owned()))),
        strategy: if spec.recreate { Strategy::Recreate { on_version_only: true } } else { Strategy::Rolling },
        rolling: Rolling {
            max_unavailable: spec.max.into(),
            per: if spec.per_host { Per::Host } else { Per::Instance },
            stops_together: false,
            last: spec.leader.then(|| probe(false)).into_iter().collect(),
            before_stop: if spec.hooks { vec![hook(), call()] } else { vec![] },
            after_ready: if spec.hooks { vec![Hook::Restore { setting: setting() }] } else { vec![] },
            after_healthy: vec![],
            no_return: None,
            no_return_of_files: None,
        },
        settled: if spec.hooks { vec![settled()] } else { vec![] },
        ..bare_module(SERVICES[index])
    }
}

fn software(module: &str, version: u64) -> Arc<Software> {
    let bundle = Digest::of(format!("{module} {version}").as_bytes());
    let version = Version::parse(&format!("{version}.0.0")).expect("version");
    let part = Bundle { bundle, name: module.to_owned(), size: 1024, into: String::new() };
    let folder = format!("{module}-{version}-{}", bundle.short());
    Arc::new(Software {
        contents: None,
        incomplete: None,
        folder,
        module: ModuleName::new(module).expect("name"),
        version,
        parts: vec![part],
    })
}

fn desired_host(name: HostName, spec: &Spec) -> DesiredHost {
    let prefix = format!("/hosts/{name}");
    DesiredHost {
        units: format!("es_cluster-test:{name}"),
        name,
        address: "127.0.0.1".to_owned(),
        transport: TransportKind::Local,
        ssh: es_cluster::model::SshOptions::default(),
        user: None,
        log_group: None,
        processor: es_cluster::model::Processor::default(),
        zone: None,
        software: BTreeMap::new(),
        supervisor: if spec.systemd {
            Supervisor::Systemd
        } else {
            Supervisor::Supervisord(Supervisord {
                command: vec!["supervise".to_owned()],
                requirements: Vec::new(),
                control: Vec::new(),
                version: Version::parse("4.2").expect("version"),
                env: BTreeMap::new(),
                config_path: format!("{prefix}/conf/supervisord/supervisord.conf"),
                config: "[supervisor]\n".to_owned(),
                socket: format!("{prefix}/run/supervisord.sock"),
                pidfile: format!("{prefix}/run/supervisord.pid"),
            })
        },
        idle: false,
        carries_description: true,
        python: None,
        tools: Vec::new(),
        boot: spec.boot.then(|| Boot { script: format!("start {}", spec.systemd), unit: "[Service]".to_owned() }),
        prefix,
    }
}

/// The platform that a spec declares.
pub(crate) fn declare(spec: &Spec) -> Platform {
    let rollout = Rollout {
        canary: spec.canary,
        soak: Duration::from_secs(spec.soak),
        scope: if spec.scope_host { CanaryScope::Host } else { CanaryScope::Role },
        batch: spec.batch.into(),
        on_failure: OnFailure::Rollback,
    };
    let inputs = Inputs {
        file: Digest::of(format!("{spec:?}").as_bytes()),
        modules: Digest::of(b"modules"),
        lock: Digest::of(b"lock"),
    };
    let (hosts, instances, services) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    let cluster = Name::new("test").expect("name");
    let origin = DescriptionOrigin {
        file: "cluster.kdl".to_owned(),
        modules: None,
        by: "ops@laptop".to_owned(),
        from: "/home/ops/test".to_owned(),
        commit: None,
    };
    let files = BTreeMap::from([(origin.file.clone(), format!("{spec:?}").into_bytes())]);
    let description = Description::new(cluster.clone(), inputs.file, origin, files, Vec::new());
    let mut platform = Platform {
        cluster,
        rollout,
        inputs,
        hosts,
        declared: instances,
        services,
        secrets: BTreeMap::new(),
        jobs: Vec::new(),
        accepted: BTreeMap::new(),
        file_conflicts: es_cluster::model::FileConflicts::default(),
        objections: BTreeMap::new(),
        phase_renderer: None,
        observed_certificates: BTreeMap::new(),
        description: Some(Arc::new(description)),
        removed: BTreeMap::new(),
        unconfirmed: BTreeMap::new(),
        running_elsewhere: BTreeMap::new(),
        external: BTreeMap::new(),
        metrics_files: BTreeMap::new(),
        helper_roles: std::collections::BTreeSet::new(),
        clients: Vec::new(),
    };
    let runtime = software("runtime", spec.runtime);
    for (index, service) in spec.services.iter().enumerate() {
        let module = Arc::new(module(index, service));
        let mut folders = vec![software(SERVICES[index], service.version)];
        folders.extend(service.uses_runtime.then(|| Arc::clone(&runtime)));
        let name = service_name(index);
        let mut members = Vec::new();
        for (number, role) in service.roles.iter().enumerate() {
            for at in &role.hosts {
                let instance = instance(spec, index, number, host(*at), &module, &folders);
                let entry = platform.hosts.entry(host(*at)).or_insert_with_key(|name| desired_host(name.clone(), spec));
                entry.software.extend(folders.iter().map(|one| (one.folder.clone(), Arc::clone(one))));
                members.push(instance.id.clone());
                platform.declared.insert(instance.id.clone(), instance);
            }
        }
        members.sort();
        platform.services.insert(name.clone(), DesiredService { name, module, instances: members });
    }
    platform
}

fn instance(
    spec: &Spec,
    index: usize,
    number: usize,
    at: HostName,
    module: &Arc<Module>,
    software: &[Arc<Software>],
) -> Instance {
    let (service, role) = (&spec.services[index], &spec.services[index].roles[number]);
    let tier = ["a", "b"][number];
    let kind = if spec.systemd { SupervisorKind::Systemd } else { SupervisorKind::Supervisord };
    let id = format!("{}-{tier}", SERVICES[index]);
    let prefix = format!("/hosts/{at}");
    let on_disk = (role.disk > 0).then(|| format!("/disk{}/{id}", role.disk));
    let data_dir = on_disk.clone().unwrap_or_else(|| format!("{prefix}/data/{id}"));
    let folders: Vec<String> = software.iter().map(|one| one.folder.clone()).collect();
    let file = |place: FilePlace, content: String, on_change: OnChange, identity: bool| DesiredFile {
        identity,
        ..DesiredFile::new(place, content, on_change)
    };
    let inside = |path: &str| FilePlace::Generation(path.to_owned());
    let placed = |path: &str| FilePlace::Absolute(format!("{data_dir}/{path}"));
    let files = vec![
        file(inside("main.conf"), format!("conf={}\ndata={data_dir}\n", role.conf), OnChange::Restart, false),
        file(inside("live.conf"), format!("live={}\n", role.live), OnChange::Reload, false),
        file(inside("notes"), format!("note={}\n", role.note), OnChange::Nothing, false),
        file(inside("launch"), format!("exec {} as {id}\n", folders.join(" ")), OnChange::Restart, false),
        file(inside(kind.entry()), format!("run {id}\n"), OnChange::Restart, false),
        file(placed("extra"), format!("placed={}\n", role.placed), OnChange::Restart, false),
        file(placed("id"), format!("{at}\n"), OnChange::Restart, true),
    ];
    let digest = |wanted: &dyn Fn(&DesiredFile) -> bool| {
        let parts = files.iter().filter(|file| wanted(file)).map(|file| format!("{:?} {}", file.place, file.sha256));
        Digest::of_parts(parts.collect::<Vec<_>>().iter().map(String::as_bytes))
    };
    let unit = format!("es_cluster-test:{at}:{id}.service");
    let port = 1000 + u16::try_from(index * 10 + number).expect("small");
    Instance {
        id: InstanceId::new(RoleId::new(&id).expect("role"), at),
        service: service_name(index),
        module: Arc::clone(module),
        version: software[0].version.clone(),
        ordinal: 1,
        tier: tier.to_owned(),
        votes: service.voters && number == 0,
        params: Arc::default(),
        ports: Arc::new(BTreeMap::from([(Name::new("port").expect("name"), port)])),
        memory: 0,
        requirements: Arc::new([]),
        free_disk: 0,
        live_settings_cache: LiveSettingsCache::default(),
        context: es_cluster::expr::Context::new(&serde_json::Value::Null),
        software: folders.into(),
        content_generation: digest(&|file| matches!(file.place, FilePlace::Generation(_))),
        restart_generation: digest(&|file| file.on_change == OnChange::Restart),
        process: Arc::new(DesiredProcess {
            command: vec!["/bin/run".to_owned()],
            prepare: Vec::new(),
            first_start: vec![],
            check: vec![],
            env: BTreeMap::new(),
            program: id.clone(),
            stop_signal: "TERM".to_owned(),
            stop_within: Duration::from_secs(30),
            reload_signal: Some("HUP".to_owned()),
            reload_command: Vec::new(),
            logs: vec![],
            rotated_logs: Vec::new(),
        }),
        files: files.into(),
        unit,
        data_dir,
        disks: Arc::new(Disks { data: on_disk.into_iter().collect(), ..Disks::default() }),
        run_as: None,
        tls: None,
        adopts: Some(es_cluster::desired::HandStartedProcess {
            words: vec!["by hand".to_owned()],
            ..Default::default()
        }),
        log_dir: format!("{prefix}/log/{id}"),
        conf_dir: format!("{prefix}/conf/{id}"),
    }
}
