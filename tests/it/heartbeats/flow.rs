//! A simulated platform whose lines go from three hosts through a queue to a store.

use crate::bad::Texts;
use crate::platform::drive::{Applied, How, apply_plan, observe, settle};
use crate::scenarios::platform_of;
use es_cluster::apply::{EventKind, HeartbeatReport};
use es_cluster::desired::Platform;
use es_cluster::model::{HostName, InstanceId, Name, RoleId, ServiceName};
use es_cluster::plan::{PlanInput, PlanOptions, plan};
use es_cluster::probe::heartbeat_states;
use es_cluster::render::{self, Status};
use es_cluster::sim::{Behaviour, Faults, FlowCause, FlowFault, FlowPart, SimCluster};

const QUEUE: &str = r#"
    params { port type="port" default=7000; word type="text" default="a"; limit type="text" default="large"; }
    ready { tcp; }
    healthy { tcp; }
    setting "limit" { read { tcp value="text"; }; write { tcp; }; }
    live { param "limit" setting="limit"; }
    setting "rights" undo="earlier-rights" { read { tcp value="text"; }; write { tcp; }; }
    setting "earlier-rights" { read { tcp value="text"; }; write { tcp; }; }
    setting "format" { read { tcp value="text"; }; write { tcp; }; }
    settled {
        setting "rights" until="value != 'outdated'" repair="revoked"
        setting "format" until="value != 'outdated'" repair="new"
    }"#;

/// It has no gate `healthy`, and so no soak.
const STORE: &str = r#"params { port type="port" default=7001; word type="text" default="a"; }
    ready { tcp; }"#;

const WRITER: &str = r#"
    params {
        word type="text" default="a"
        every type="duration" default="3s"
        late type="duration" default="30s"
        within type="duration" default="2m"
    }
    heartbeats every="every" late="late" within="within" {
        written { exec "/bin/last" value="body"; }
        arrived { exec "/bin/arrived" value="body"; }
    }"#;

const SENDER: &str = r#"params { word type="text" default="a"; }
    after "queue" "writer"
    healthy within="1m" { heartbeats from="host" via="'lines'"; }"#;

const FORWARDER: &str = r#"params { word type="text" default="a"; }
    after "queue" "store"
    healthy within="1m" { heartbeats from="all" via="'lines'" store="'index'"; }"#;

const CLUSTER: &str = r#"cluster "flow" { supervisor "systemd"; }
    rollout { canary 1 soak="0s"; }
    hosts { "node[1-3]" address="10.0.0.[1-3]"; "app[1-3]" address="10.0.1.[1-3]"; }
    roles {
        queue on="node[1-3]" { /* queue */ }
        store on="node1" { /* store */ }
        forwarder on="node[2-3]" { /* forwarder */ }
        writer on="app[1-3]" { /* writer */ }
        sender on="app[1-3]" { /* sender */ }
    }"#;

/// The platform after these replacements in its file.
pub(crate) fn edited(edits: &[(&str, &str)]) -> Platform {
    with_modules(QUEUE, FORWARDER, edits)
}

/// A change of the forwarders, whose module does not let old and new instances run together.
pub(crate) fn forwarders_recreated() -> Platform {
    with_modules(QUEUE, &format!("{FORWARDER}\nstrategy \"recreate\""), &[("/* forwarder */", r#"word "b";"#)])
}

/// The platform in which each instance of the queue keeps the limit for itself.
pub(crate) fn with_own_limits(limit: &str) -> Platform {
    let queue = QUEUE.replace(r#"setting="limit""#, r#"setting="limit" each=#true"#);
    with_modules(&queue, FORWARDER, &[("/* queue */", &format!("limit \"{limit}\";"))])
}

fn with_modules(queue: &str, forwarder: &str, edits: &[(&str, &str)]) -> Platform {
    let mut texts =
        Texts([("modules/systemd.kdl".to_owned(), include_bytes!("../../../modules/systemd.kdl").to_vec())].into());
    for (name, nodes) in
        [("queue", queue), ("store", STORE), ("writer", WRITER), ("sender", SENDER), ("forwarder", forwarder)]
    {
        let process = r#"process { command "/usr/bin/run" "{{ word }}"; }"#;
        let module = format!("module \"{name}\" {{\ndoc \"A part.\"\n{process}\n{nodes}\n}}");
        texts.0.insert(format!("modules/{name}.kdl"), module.into_bytes());
    }
    platform_of(&texts, &edits.iter().fold(CLUSTER.to_owned(), |text, (old, new)| text.replace(old, new)))
}

/// The platform with a change that restarts one role.
pub(crate) fn changed(role: &str) -> Platform {
    edited(&[(&format!("/* {role} */"), r#"word "b";"#)])
}

pub(crate) fn host(name: &str) -> HostName {
    HostName::new(name).expect("a name")
}

pub(crate) fn id(role: &str, on: &str) -> InstanceId {
    InstanceId::new(RoleId::new(role).expect("a name"), host(on))
}

pub(crate) fn queue() -> ServiceName {
    ServiceName::new("queue").expect("a name")
}

pub(crate) fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

/// Heartbeats wait while the first instance of a role runs what this platform declares.
pub(crate) fn blocked_by(platform: &Platform, role: &str, part: FlowPart) -> Faults {
    let first = platform.declared.values().find(|one| one.id.role.as_str() == role).expect("an instance");
    blocked(FlowCause::Generation(first.content_generation), part)
}

pub(crate) fn blocked(cause: FlowCause, part: FlowPart) -> Faults {
    Faults { flow: vec![FlowFault { cause, part, drops: false }], ..Faults::default() }
}

/// The platform after its first start, with lines that have flowed for a minute.
pub(crate) async fn flowing() -> SimCluster {
    let cluster = SimCluster::new(&edited(&[]), Behaviour::default(), 1);
    applied(&cluster, &edited(&[])).await.assert_done();
    cluster.set_setting(&queue(), &name("limit"), "large".into());
    settle(&cluster).await;
    cluster
}

pub(crate) async fn applied(cluster: &SimCluster, platform: &Platform) -> Applied {
    applied_with(cluster, platform, &PlanOptions::default(), &How::default()).await
}

pub(crate) async fn applied_with(
    cluster: &SimCluster,
    platform: &Platform,
    options: &PlanOptions,
    how: &How,
) -> Applied {
    cluster.declare(platform);
    let inventory = observe(cluster, platform).await;
    let (plan, _) = plan(&PlanInput { platform, inventory: &inventory, options });
    apply_plan(cluster, platform, &inventory, plan, how).await
}

pub(crate) async fn status(cluster: &SimCluster) -> Status {
    let platform = edited(&[]);
    let (inventory, flow) = (observe(cluster, &platform).await, platform.flow().expect("a flow"));
    render::status(&platform, &inventory).with_heartbeats(&flow, heartbeat_states(&flow, &inventory, cluster).await)
}

impl Applied {
    #[track_caller]
    pub(crate) fn heartbeats(&self) -> &HeartbeatReport {
        self.outcome.as_ref().and_then(|outcome| outcome.heartbeats.as_ref()).expect("a report of heartbeats")
    }

    /// The warnings of the run, one on each line.
    pub(crate) fn warned(&self) -> String {
        let warnings = self.events.iter().filter_map(|event| match &event.what {
            EventKind::Warned { text, .. } => Some(text.as_str()),
            _ => None,
        });
        warnings.collect::<Vec<_>>().join("\n")
    }
}
