//! The secured log platform of `fixtures/outputs` on simulated hosts, with the built-in modules.

use crate::modules::{SHIPPED, expanded_with};
use crate::platform::drive::{Applied, How, apply_with, observe};
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::Files;
use es_cluster::desired::{Description, DescriptionOrigin, Platform};
use es_cluster::diff::{AppliedDescription, LastApply, edits};
use es_cluster::host::Connections as _;
use es_cluster::inventory::{Durations, Inventory, zone_losses};
use es_cluster::model::{Digest, Outline};
use es_cluster::pki::{KeyAndCertificate, Signers, new_authority};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, PlanReport, plan};
use es_cluster::probe::{heartbeat_states, judge_zone_losses};
use es_cluster::progress::{self, BriefLines, ProgressStyle};
use es_cluster::render::{self, Detail, DiffStyle, Format, RolePlaces, ShownPlan, Status, TextOptions};
use es_cluster::sim::{Behaviour, SimCluster};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, UNIX_EPOCH};

pub(super) const FILE: &str = include_str!("../../../fixtures/outputs/cluster.kdl");

pub(super) static CA: LazyLock<KeyAndCertificate> =
    LazyLock::new(|| new_authority("logs", SimCluster::epoch()).expect("a CA"));

/// The file with so many hosts that ship their logs. The first five of each third are servers.
pub(super) fn with_hosts(hosts: usize) -> String {
    let lines: Vec<String> = (3..=hosts).map(|n| format!("node{n} address=\"10.0.0.{n}\" number={n}\n")).collect();
    let file = edited(FILE, "node3 address=\"10.0.0.3\" number=3\n", &lines.concat());
    let servers = [0, hosts / 3, hosts / 3 * 2].map(|before| format!("node[{}-{}]", before + 1, before + 5)).join(" ");
    edited(&file, "shipper on=\"node[1-3]", &format!("shipper on=\"node[1-{hosts}]")).replace("node[1-3]", &servers)
}

#[track_caller]
pub(super) fn edited(text: &str, from: &str, to: &str) -> String {
    assert!(text.contains(from), "{from} is not in {text}");
    text.replacen(from, to, 1)
}

struct WithCa<'a>(&'a str);

impl Files for WithCa<'_> {
    fn read(&self, path: &str, limit: u64) -> Result<Vec<u8>, String> {
        match path {
            "cluster.kdl" => Ok(self.0.into()),
            "ca.pem" => Ok(CA.certificate.clone().into()),
            _ => DiskFiles.read(path, limit),
        }
    }

    fn list(&self, folder: &str) -> Result<Vec<String>, String> {
        DiskFiles.list(folder)
    }
}

fn files_of(text: &str) -> BTreeMap<String, Vec<u8>> {
    BTreeMap::from([("cluster.kdl".to_owned(), text.into())])
}

pub(super) fn outline(text: &str) -> Outline {
    Outline::read(&files_of(text), "cluster.kdl").expect("KDL")
}

/// Simulated hosts, and the file that an operator has for them.
pub(super) struct LogPlatform {
    pub(super) cluster: SimCluster,
    pub(super) platform: Platform,
    pub(super) file: String,
    /// The file of the last run that ended well.
    applied: Option<String>,
}

impl LogPlatform {
    /// On empty hosts. Its services take as long to start as real ones.
    pub(super) fn new(file: &str) -> Self {
        let platform = declared(file);
        let behaviour = Behaviour { start: Duration::from_secs(25), ..Behaviour::default() };
        let cluster = SimCluster::new(&platform, behaviour, 1);
        for host in platform.hosts.keys() {
            cluster.by_hand(host, |machine| {
                machine.commands.extend(["openssl", "python3", "/usr/bin/python3"].map(|name| (name.to_owned(), true)));
                machine.kernel.insert("vm.max_map_count".to_owned(), 262_144);
            });
        }
        Self { cluster, platform, file: file.to_owned(), applied: None }
    }

    pub(super) fn declare(&mut self, file: &str) {
        (self.platform, self.file) = (declared(file), file.to_owned());
        self.cluster.declare(&self.platform);
    }

    /// The simulator reads back what was written to a setting, where a real service reports that nothing differs. It has no
    /// settings of single instances, and no module's lines for the status.
    pub(super) async fn observe(&mut self) -> Inventory {
        let mut inventory = observe(&self.cluster, &self.platform).await;
        for (name, service) in &mut inventory.services {
            let module = &self.platform.services[name].module;
            for (setting, value) in &mut service.settings {
                let has_differences = module.settings.get(setting).is_some_and(|setting| setting.differences);
                let is_written = *value == Ok(json!("as declared")) && name.as_str() != "indexer";
                if has_differences || is_written {
                    *value = Ok(json!([]));
                }
            }
            service.own.clear();
            service.lines.clear();
        }
        if let Some((description, last)) = self.platform.description.as_mut().zip(inventory.last_applied()) {
            Arc::make_mut(description).follow(last);
        }
        Inventory { observed_at: Some(self.cluster.now()), ..inventory }
    }

    pub(super) fn plan(&self, inventory: &Inventory) -> (Plan, PlanReport) {
        let (plan, mut report) =
            plan(&PlanInput { platform: &self.platform, inventory, options: &PlanOptions::default() });
        report.open_ports = self.platform.open_ports();
        report.last_apply = self.applied.as_ref().filter(|before| **before != self.file).map(|before| LastApply {
            applied: AppliedDescription { by: "ops@laptop".to_owned(), at: "2026-01-01T00:00:00Z".to_owned() },
            edits: Some(edits(&outline(before), &outline(&self.file))),
        });
        (plan, report)
    }

    /// What `esplan` prints without a terminal, but for the time and the digest.
    pub(super) fn plan_text(&self, inventory: &Inventory, detail: Detail) -> String {
        let (plan, report) = self.plan(inventory);
        let (durations, places) = (&Durations::default(), &RolePlaces::new());
        let shown = ShownPlan { plan: &plan, report: &report, platform: &self.platform, durations, places };
        render::plan(Format::Text, &shown, &TextOptions { detail, diff: DiffStyle::Short, width: 100, colour: false })
    }

    pub(super) async fn apply(&mut self) -> Applied {
        let inventory = self.observe().await;
        let mut signers = Signers::new(PathBuf::new(), UNIX_EPOCH + Duration::from_secs(self.cluster.now()));
        let tls = self.platform.declared.values().find_map(|instance| instance.tls.as_ref()).expect("TLS");
        signers.add_key(&tls.ca, &CA.key).expect("its key");
        let (plan, signers) = (self.plan(&inventory).0, Some(Arc::new(signers)));
        let how = How { parallel: Some(50), ..How::default() };
        let run = apply_with(&self.cluster, &self.platform, &inventory, plan, &how, signers).await;
        if run.exit_code() == 0 {
            self.applied = Some(self.file.clone());
        }
        run
    }

    pub(super) async fn status(&self, inventory: &Inventory) -> Status {
        let (platform, services) = (&self.platform, self.cluster.services());
        let (flow, mut losses) = (platform.flow().expect("a flow"), zone_losses(platform, inventory));
        let heartbeats = heartbeat_states(&flow, inventory, services.heartbeats().expect("heartbeats")).await;
        judge_zone_losses(platform, &mut losses, &*services).await;
        render::status(platform, inventory).with_heartbeats(&flow, heartbeats).with_zones(platform, &losses)
    }
}

fn declared(file: &str) -> Platform {
    let platform =
        expanded_with(&SHIPPED, &WithCa(file), "cluster.kdl").unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let (name, by, from) = ("cluster.kdl".to_owned(), "ops@laptop".to_owned(), "/logs".to_owned());
    let origin = DescriptionOrigin { file: name, modules: None, by, from, commit: None };
    let mut description =
        Description::new(platform.cluster.clone(), Digest::of(file.as_bytes()), origin, files_of(file), Vec::new());
    description.record.set_instances(platform.declared.values().map(|one| (&one.id, &one.service)));
    description.record.at = humantime::format_rfc3339_seconds(SimCluster::epoch()).to_string();
    Platform { description: Some(Arc::new(description)), ..platform }
}

/// What `esapply` prints of a run without a terminal.
pub(super) async fn progress_text(run: &Applied) -> String {
    let (sender, receiver) = tokio::sync::mpsc::channel(run.events.len());
    run.events.iter().for_each(|event| sender.try_send(event.clone()).expect("room"));
    drop(sender);
    let mut text = Vec::new();
    progress::run(receiver, ProgressStyle::Plain, &mut text, None, None, Some(BriefLines::new(&run.plan))).await;
    String::from_utf8(text).expect("text")
}
