//! Throwaway servers and a cluster of one service whose instances are those servers.

use crate::desired::{
    DesiredHost, DesiredProcess, DesiredService, Inputs, Instance, LiveSettingsCache, Platform, Supervisor,
};
use crate::diag::{Span, Spanned};
use crate::model::{
    Digest, Expr, Gate, HostName, HttpMethod, InstanceId, MemberChanges, Module, ModuleName, Name, Param, ParamType,
    Parse, Per, Probe, ProbeKind, ProbeOn, ReleaseNotes, RoleId, Rolling, Rollout, ServiceName, Strategy, Template,
    TierNames, TransportKind, Version,
};
use crate::probe::{Prober, Tunnels};
use crate::remote::Local;
use indexmap::IndexMap;
use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

fn at<T>(value: T) -> Spanned<T> {
    Spanned::new(value, Span::default())
}

pub(super) fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

pub(super) fn id(number: usize) -> InstanceId {
    InstanceId::new(RoleId::new("store").unwrap(), HostName::new(&format!("n{number}")).unwrap())
}

pub(super) fn service() -> ServiceName {
    ServiceName::new("store").unwrap()
}

pub(super) fn expr(text: &str) -> Expr {
    Expr(at(text.to_owned()))
}

pub(super) fn template(text: &str) -> Template {
    Template(at(text.to_owned()))
}

pub(super) fn probe(kind: ProbeKind, until: &str) -> Probe {
    let until = (!until.is_empty()).then(|| expr(until));
    let timeout = Duration::from_millis(400);
    Probe {
        kind,
        on: ProbeOn::SelfInstance,
        of: None,
        port: None,
        parse: Parse::Auto,
        until,
        doc: None,
        twice: false,
        says: None,
        timeout,
    }
}

/// A request for the metadata of a broker.
pub(super) fn kafka() -> ProbeKind {
    ProbeKind::Kafka(Box::default())
}

pub(super) fn get(until: &str) -> Probe {
    probe(ProbeKind::Http { method: HttpMethod::Get, path: template("/"), body: None, also: None }, until)
}

pub(super) fn on(on: ProbeOn, probe: Probe) -> Probe {
    Probe { on, ..probe }
}

pub(super) fn line(send: &str, until: &str) -> Probe {
    Probe { parse: Parse::KeyValue, ..probe(ProbeKind::Tcp { send: Some(template(send)) }, until) }
}

pub(super) fn gate(probes: impl Into<Vec<Probe>>) -> Gate {
    Gate { within: Duration::from_secs(9), probes: probes.into(), heartbeats: None, span: Span::default() }
}

pub(super) fn module() -> Module {
    let port = Param {
        kind: ParamType::Port,
        node: None,
        tls_node: None,
        default: None,
        optional: false,
        when: None,
        doc: String::new(),
        span: Span::default(),
    };
    Module {
        name: at(ModuleName::new("store").unwrap()),
        doc: String::new(),
        changes_after: Vec::new(),
        continues: None,
        needs: Vec::new(),
        logins: Vec::new(),
        previous_secrets: Vec::new(),
        provides: Vec::new(),
        heartbeats: None,
        lines: None,
        try_source: None,
        backup: None,
        metrics: None,
        alerts: Vec::new(),
        collects_metrics: None,
        tools: IndexMap::new(),
        logs: crate::model::LogFormat::default(),
        requires: Vec::new(),
        brings: Vec::new(),
        silences: Vec::new(),
        status_values: Vec::new(),
        preview: None,
        params: IndexMap::from([(name("client-port"), port)]),
        artifact: None,
        plugins: None,
        files: Vec::new(),
        templates: IndexMap::new(),
        free_config: None,
        exports: None,
        client: crate::model::ClientSpec::default(),
        port_security: Vec::new(),
        inbound: Vec::new(),
        outbound: None,
        uses: Vec::new(),
        folders: crate::model::ModuleFolders::default(),
        service_owned: Vec::new(),
        live: Vec::new(),
        connection: None,
        tls: None,
        process: None,
        decodes_secrets: false,
        has_ships_logs_node: false,
        ordinal: None,
        tier: None,
        order: TierNames::default(),
        after: Vec::new(),
        compat: Vec::new(),
        refusals: crate::model::DeclarationRules::default(),
        host: crate::model::HostRequirements::default(),
        settings: IndexMap::new(),
        ready: None,
        healthy: None,
        converged: None,
        faults: vec![],
        safe_to_stop: Vec::new(),
        quorum: None,
        by_file: false,
        members: MemberChanges::default(),
        resources: Vec::new(),
        strategy: Strategy::Rolling,
        import: None,
        adopt: None,
        rolling: Rolling {
            max_unavailable: 1.into(),
            per: Per::Instance,
            stops_together: false,
            last: Vec::new(),
            before_stop: Vec::new(),
            after_ready: Vec::new(),
            after_healthy: vec![],
            no_return: None,
            no_return_of_files: None,
        },
        phases: Vec::new(),
        drain: None,
        settled: Vec::new(),
        overrides: crate::model::Overrides::default(),
        status: Vec::new(),
        zone_help: None,
        singleton: None,
        progress: Vec::new(),
        consequences: Vec::new(),
        explanations: Vec::new(),
        release: ReleaseNotes::default(),
        jobs: IndexMap::default(),
        upgrade: crate::model::Upgrade::default(),
    }
}

/// One instance for each port, on hosts n1, n2, ….
pub(super) fn platform_of(module: Module, ports: &[u16]) -> Platform {
    let module = Arc::new(module);
    let mut hosts = BTreeMap::new();
    let mut instances = BTreeMap::new();
    for (index, port) in ports.iter().enumerate() {
        let id = id(index + 1);
        hosts.insert(id.host.clone(), host(&id.host));
        instances.insert(id.clone(), instance(&id, &module, *port, ports.len()));
    }
    let members = instances.keys().cloned().collect();
    let service = DesiredService { name: service(), module, instances: members };
    let nothing = Digest::of(b"");
    Platform {
        cluster: name("lab"),
        rollout: Rollout::default(),
        inputs: Inputs { file: nothing, modules: nothing, lock: nothing },
        hosts,
        declared: instances,
        services: [(service.name.clone(), service)].into(),
        secrets: BTreeMap::new(),
        jobs: Vec::new(),
        metrics_files: BTreeMap::new(),
        helper_roles: std::collections::BTreeSet::new(),
        clients: Vec::new(),
        accepted: BTreeMap::new(),
        file_conflicts: crate::model::FileConflicts::default(),
        objections: BTreeMap::new(),
        phase_renderer: None,
        observed_certificates: BTreeMap::new(),
        description: None,
        removed: BTreeMap::new(),
        unconfirmed: BTreeMap::new(),
        running_elsewhere: BTreeMap::new(),
        external: BTreeMap::new(),
    }
}

fn host(name: &HostName) -> DesiredHost {
    DesiredHost {
        name: name.clone(),
        address: "127.0.0.1".to_owned(),
        transport: TransportKind::Local,
        ssh: crate::model::SshOptions::default(),
        prefix: "/nowhere".to_owned(),
        user: None,
        log_group: None,
        processor: crate::model::Processor::default(),
        zone: None,
        software: BTreeMap::new(),
        supervisor: Supervisor::Systemd,
        units: String::new(),
        boot: None,
        idle: false,
        carries_description: true,
        python: None,
        tools: Vec::new(),
    }
}

fn instance(id: &InstanceId, module: &Arc<Module>, port: u16, expected: usize) -> Instance {
    let nothing = Digest::of(b"");
    let [data_dir, log_dir, conf_dir] = [const { String::new() }; 3];
    Instance {
        id: id.clone(),
        service: service(),
        module: Arc::clone(module),
        version: Version::parse("1.2.3").unwrap(),
        ordinal: 1,
        tier: String::new(),
        votes: false,
        params: Arc::default(),
        ports: Arc::new([(name("client-port"), port)].into()),
        memory: 0,
        requirements: Arc::new([]),
        free_disk: 0,
        live_settings_cache: LiveSettingsCache::default(),
        context: crate::expr::Context::new(&serde_json::json!({
            "instance": {"name": id.to_string()}, "version": "1.2.3",
            "service": {"name": "store", "expected": expected},
        })),
        software: Arc::default(),
        files: Arc::default(),
        process: Arc::new(DesiredProcess {
            command: Vec::new(),
            prepare: Vec::new(),
            first_start: Vec::new(),
            check: Vec::new(),
            env: BTreeMap::new(),
            program: String::new(),
            stop_signal: "TERM".to_owned(),
            stop_within: Duration::ZERO,
            reload_signal: None,
            reload_command: Vec::new(),
            logs: Vec::new(),
            rotated_logs: Vec::new(),
        }),
        unit: String::new(),
        data_dir,
        disks: Arc::default(),
        adopts: None,
        tls: None,
        run_as: None,
        log_dir,
        conf_dir,
        content_generation: nothing,
        restart_generation: nothing,
    }
}

/// Asks over real connections to this machine.
pub(super) fn prober(module: Module, ports: &[u16]) -> Prober {
    asking(platform_of(module, ports))
}

/// The same about these instances.
pub(super) fn asking(platform: Platform) -> Prober {
    let local: Arc<dyn crate::remote::Transport> = Arc::new(Local);
    let transports = platform.hosts.keys().map(|host| (host.clone(), Arc::clone(&local))).collect();
    Prober::new(Arc::new(platform), Arc::new(Tunnels::new(transports)))
}

/// A server that treats each connection in this way; its port.
pub(super) async fn serve<F>(treat: impl Fn(TcpStream) -> F + Send + 'static) -> u16
where
    F: Future<Output = std::io::Result<()>> + Send + 'static,
{
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(treat(stream));
        }
    });
    port
}

/// A server that reads a request and sends these bytes, then ends the stream.
pub(super) async fn says(bytes: impl Into<Vec<u8>>) -> u16 {
    let bytes: Arc<[u8]> = bytes.into().into();
    serve(move |mut stream| {
        let bytes = Arc::clone(&bytes);
        async move {
            read_some(&mut stream).await?;
            stream.write_all(&bytes).await
        }
    })
    .await
}

/// An HTTP server with one answer.
pub(super) async fn http(status: &str, body: &str) -> u16 {
    says(response(status, body)).await
}

/// An HTTP server that gives these answers in turn, the last one for ever; and how often it was asked.
pub(super) async fn http_in_turn(answers: &[(&str, &str)]) -> (u16, Arc<AtomicUsize>) {
    let answers: Arc<[String]> = answers.iter().map(|(status, body)| response(status, body)).collect();
    let asked = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&asked);
    let port = serve(move |mut stream| {
        let turn = count.fetch_add(1, Ordering::SeqCst).min(answers.len() - 1);
        let answer = answers[turn].clone();
        async move {
            read_some(&mut stream).await?;
            stream.write_all(answer.as_bytes()).await
        }
    })
    .await;
    (port, asked)
}

pub(super) fn response(status: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}

pub(super) async fn read_some(stream: &mut TcpStream) -> std::io::Result<Vec<u8>> {
    let mut buffer = vec![0; 4096];
    let length = stream.read(&mut buffer).await?;
    buffer.truncate(length);
    Ok(buffer)
}

/// A port at which nothing listens.
pub(super) async fn closed() -> u16 {
    TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap().port()
}
