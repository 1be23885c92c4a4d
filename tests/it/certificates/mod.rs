//! `tls` on simulated hosts, with the modules of `fixtures/tls`: real keys and signatures, and a clock that skips months.

mod ca_change;
mod mistakes;
mod removed;
mod renewal;
mod signing;

use crate::modules::{expanded_with, modules};
use crate::platform::drive::{Applied, How, apply_with, observe};
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::{Files, KnownModules, ModuleFolder, ModuleOrigin, ModuleSearchPath};
use es_cluster::desired::Platform;
use es_cluster::inventory::{Inventory, TlsFiles};
use es_cluster::model::{HostName, InstanceId, RoleId};
use es_cluster::pki::{KeyAndCertificate, Signers, new_authority};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, plan};
use es_cluster::sim::{Behaviour, Effect, SimCluster};
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, UNIX_EPOCH};

const CLUSTER: &str = r#"
cluster "test" { supervisor "supervisord"; }
versions { supervisord "4.3.0"; }
rollout { canary 1 soak="5s"; }
hosts { "node[1-4]" address="10.0.0.[1-4]"; }
secret "ca-key" "ca.key" from="file"
ca "internal" certificate="old.pem" key="ca-key" lifetime="90d" renew-before="30d"
roles {
    ring on="node[1-3]" { tls ca="internal"; }
    reader on="node1"
}
"#;

/// The edits that give the members one certificate of the old CA in their parameters.
const WITH_PARAMETERS: [(&str, &str); 2] = [
    ("tls ca=\"internal\";", "certificate \"shared.pem\"; key \"node-key\"; ca \"old.pem\";"),
    ("roles {", "secret \"node-key\" \"node.key\" from=\"file\"\nroles {"),
];

const DAY: Duration = Duration::from_hours(24);

static OLD: LazyLock<KeyAndCertificate> = LazyLock::new(|| new_authority("test", SimCluster::epoch()).expect("a CA"));
static NEW: LazyLock<KeyAndCertificate> = LazyLock::new(|| new_authority("test", SimCluster::epoch()).expect("a CA"));

/// A certificate of the old CA for the parameter `certificate`.
static SHARED: LazyLock<String> = LazyLock::new(|| {
    let key = es_cluster::pki::SigningKey::new(&OLD.certificate, &OLD.key).expect("its key");
    key.client_certificate("test", "any member", 365 * DAY, SimCluster::epoch()).expect("signed").certificate
});

static MODULES: LazyLock<KnownModules> = LazyLock::new(|| {
    let folder = |path: String| ModuleFolder { path, origin: ModuleOrigin::Own, required: true };
    let own = format!("{}/fixtures/tls/modules", env!("CARGO_MANIFEST_DIR"));
    let mut known = KnownModules::new(ModuleSearchPath(vec![folder(own), folder(modules())]));
    known.add(&DiskFiles, ["ring", "reader", "supervisord"]);
    known
});

/// A cluster file, with the certificates beside it.
struct WithCertificates<'a>(&'a str);

impl Files for WithCertificates<'_> {
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String> {
        let text = match path {
            "cluster.kdl" => self.0,
            "old.pem" => &OLD.certificate,
            "new.pem" => &NEW.certificate,
            "shared.pem" => &SHARED,
            _ => return DiskFiles.read(path, limit),
        };
        Ok(text.as_bytes().to_vec())
    }

    fn list(&self, folder: &str) -> Result<Vec<String>, String> {
        DiskFiles.list(folder)
    }
}

/// [`CLUSTER`] with some texts replaced, or its mistakes.
fn read(edits: &[(&str, &str)]) -> Result<Platform, String> {
    let edit = |text: String, (from, to): &(&str, &str)| {
        assert!(text.contains(from), "{from} is not in {text}");
        text.replace(from, to)
    };
    expanded_with(&MODULES, &WithCertificates(&edits.iter().fold(CLUSTER.to_owned(), edit)), "cluster.kdl")
}

fn declared(edits: &[(&str, &str)]) -> Platform {
    read(edits).unwrap_or_else(|mistakes| panic!("{mistakes}"))
}

fn host(number: u8) -> HostName {
    HostName::new(&format!("node{number}")).expect("a name")
}

fn member(number: u8) -> InstanceId {
    InstanceId::new(RoleId::new("ring").expect("a name"), host(number))
}

/// Hosts on which a platform was applied a minute ago.
async fn running(platform: &Platform) -> SimCluster {
    let cluster = SimCluster::new(platform, Behaviour::default(), 1);
    (1..=4).for_each(|number| {
        cluster.by_hand(&host(number), |machine| _ = machine.commands.insert("openssl".into(), true));
    });
    apply(&cluster, platform).await.assert_done();
    tokio::time::sleep(Duration::from_mins(1)).await;
    cluster
}

async fn observed(cluster: &SimCluster, platform: &Platform) -> Inventory {
    cluster.declare(platform);
    Inventory { observed_at: Some(cluster.now()), ..observe(cluster, platform).await }
}

async fn planned(cluster: &SimCluster, platform: &Platform, options: &PlanOptions) -> Plan {
    plan(&PlanInput { platform, inventory: &observed(cluster, platform).await, options }).0
}

async fn apply(cluster: &SimCluster, platform: &Platform) -> Applied {
    apply_as(cluster, platform, &PlanOptions::default()).await
}

/// Plans and applies, with the key of the declared CA.
async fn apply_as(cluster: &SimCluster, platform: &Platform, options: &PlanOptions) -> Applied {
    let inventory = observed(cluster, platform).await;
    let (plan, _) = plan(&PlanInput { platform, inventory: &inventory, options });
    let mut signers = Signers::new(PathBuf::new(), UNIX_EPOCH + Duration::from_secs(cluster.now()));
    if let Some(tls) = platform.declared.values().find_map(|instance| instance.tls.as_ref()) {
        let key = if tls.ca.text == OLD.certificate { &OLD.key } else { &NEW.key };
        signers.add_key(&tls.ca, key).expect("its key");
    }
    apply_with(cluster, platform, &inventory, plan, &How::default(), Some(Arc::new(signers))).await
}

/// The ids of the steps of a plain plan.
async fn left_to_do(cluster: &SimCluster, platform: &Platform) -> Vec<String> {
    planned(cluster, platform, &PlanOptions::default()).await.steps.into_iter().map(|step| step.id.0).collect()
}

/// What the process of a member has read.
fn files_of(cluster: &SimCluster, number: u8) -> TlsFiles {
    cluster.machine(&host(number)).expect("a host").instances["ring"].tls.read.clone().expect("it has read them")
}

/// The instances that were stopped, in order.
fn stopped(applied: &Applied) -> Vec<String> {
    let stops = applied.trace.iter().filter_map(|traced| match &traced.effect {
        Effect::Stop { instance, .. } => Some(instance.to_string()),
        _ => None,
    });
    stops.collect()
}
