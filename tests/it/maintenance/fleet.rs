//! Plans and runs maintenances on a simulated platform, as `esapply maintain` does.

use crate::platform::declare::host;
use crate::platform::drive::{self, converged, observe, plan_of, with_faults};
use crate::platform::spec::Spec;
use es_cluster::apply::{ApplyOptions, Cancel, EventKind, FailureReport, RunEnd, maintain};
use es_cluster::desired::Platform;
use es_cluster::host::Claim;
use es_cluster::inventory::Inventory;
use es_cluster::model::{HostName, Name, TransportKind};
use es_cluster::plan::{
    MaintenancePlan, MaintenanceRequest, MaintenanceWork, PlanInput, PlanOptions, plan_maintenance,
};
use es_cluster::sim::{Behaviour, Effect, Faults, SimCluster, Traced};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;

/// A simulated platform with hosts that may be rebooted, and rules that judge sets.
pub(crate) struct Fleet {
    pub(crate) cluster: SimCluster,
    pub(crate) platform: Platform,
    pub(super) request: MaintenanceRequest,
    pub(super) options: PlanOptions,
}

/// One run. `end` is `None` when its controller died.
pub(crate) struct Maintained {
    pub(crate) end: Option<RunEnd>,
    events: Vec<EventKind>,
    pub(crate) trace: Vec<Traced>,
}

pub(super) fn patch(command: &str) -> MaintenanceRequest {
    let work = MaintenanceWork { targets: ["all".to_owned()].into(), command: vec![command.to_owned()], reboot: true };
    let limit = Duration::from_secs(20);
    let (number, controller_boot_id) = (None, None);
    MaintenanceRequest {
        work: Some(work),
        number,
        controller_boot_id,
        command_within: limit,
        boot_within: limit,
        canary_only: false,
    }
}

pub(super) fn as_fleet(mut platform: Platform) -> Platform {
    platform.hosts.values_mut().for_each(|host| host.transport = TransportKind::Ssh);
    for service in platform.services.values_mut().filter(|service| !service.module.safe_to_stop.is_empty()) {
        Arc::make_mut(&mut service.module).rolling.stops_together = true;
    }
    for instance in platform.declared.values_mut() {
        instance.module = Arc::clone(&platform.services[&instance.service].module);
    }
    platform
}

impl Fleet {
    pub(crate) async fn of(spec: &Spec) -> Self {
        let (cluster, platform) = converged(spec, Behaviour::default(), 1).await;
        drive::settle(&cluster).await;
        with_faults(&cluster, Faults::default());
        Self { cluster, platform: as_fleet(platform), request: patch("upgrade"), options: PlanOptions::default() }
    }

    pub(super) fn fork(&self) -> Self {
        let (request, options) = (self.request.clone(), self.options.clone());
        Self { cluster: self.cluster.fork(), platform: self.platform.clone(), request, options }
    }

    pub(super) fn waive(&mut self, name: &str) {
        self.options.waivers.insert(Name::new(name).expect("a name"), "known".to_owned());
    }

    pub(super) fn plan_from(&self, inventory: &Inventory) -> MaintenancePlan {
        plan_maintenance(&PlanInput { platform: &self.platform, inventory, options: &self.options }, &self.request)
    }

    pub(super) async fn inventory(&self) -> Inventory {
        observe(&self.cluster, &self.platform).await
    }

    pub(super) async fn is_unfinished(&self) -> bool {
        let (plan, _) = plan_of(&self.platform, &self.inventory().await);
        plan.warnings.iter().any(|warning| warning.message.contains("a maintenance is unfinished"))
    }

    #[track_caller]
    pub(super) fn assert_refused(&self, inventory: &Inventory, name: &str, words: &str) {
        let plan = self.plan_from(inventory).plan;
        let mut standing = plan.standing_refusals();
        assert!(standing.any(|one| one.name.as_str() == name && one.message.contains(words)), "{:#?}", plan.refusals);
    }

    pub(crate) async fn run(&self, faults: Faults) -> Maintained {
        self.run_with(faults, Cancel::new()).await
    }

    pub(super) async fn run_with(&self, faults: Faults, cancel: Cancel) -> Maintained {
        with_faults(&self.cluster, faults);
        let inventory = self.inventory().await;
        let maintenance = self.plan_from(&inventory);
        let runs = self
            .cluster
            .hosts()
            .iter()
            .filter_map(|host| self.cluster.machine(host))
            .map(|one| one.history.len())
            .max();
        let claim = Claim { who: "ann".into(), why: "esapply maintain".into(), since: "today".into(), job: None };
        let options = ApplyOptions::new(claim, format!("2026{:04}", runs.unwrap_or(0)), false);
        let (sender, mut receiver) = mpsc::channel(1 << 14);
        let end = tokio::select! {
            biased;
            () = self.cluster.died() => None,
            outcome = maintain(&maintenance, &self.platform, &inventory, &self.cluster, options, sender, cancel) => Some(outcome.end),
        };
        let events = std::iter::from_fn(|| receiver.try_recv().ok()).map(|event| event.what).collect();
        Maintained { end, events, trace: self.cluster.take_trace() }
    }

    pub(super) async fn finish(&self) -> Maintained {
        let run = self.run(Faults::default()).await;
        assert_eq!(run.end, Some(RunEnd::Done));
        run
    }

    /// At each command and each reboot, exactly the instances of the other hosts serve.
    #[track_caller]
    pub(super) fn assert_one_host_at_a_time(&self, trace: &[Traced]) {
        for traced in trace {
            assert!(traced.locked && traced.announced, "{traced:?}");
            let (Effect::Command { host } | Effect::Reboot { host }) = &traced.effect else { continue };
            let others: BTreeSet<_> = self.platform.declared.keys().filter(|id| id.host != *host).cloned().collect();
            assert_eq!(traced.ready, others, "{:?}", traced.effect);
        }
    }
}

impl Maintained {
    pub(super) fn hosts(&self, of: fn(&Effect) -> bool) -> Vec<HostName> {
        self.trace
            .iter()
            .filter(|traced| of(&traced.effect))
            .filter_map(|traced| traced.effect.host().cloned())
            .collect()
    }

    pub(super) fn commands(&self) -> Vec<HostName> {
        self.hosts(|effect| matches!(effect, Effect::Command { .. }))
    }

    pub(super) fn reboots(&self) -> Vec<HostName> {
        self.hosts(|effect| matches!(effect, Effect::Reboot { .. }))
    }

    pub(super) fn turns(&self) -> Vec<(String, &str)> {
        let turns = self.events.iter().filter_map(|event| match event {
            EventKind::Turn { hosts, why } => Some((es_cluster::render::hosts(hosts), why.as_str())),
            _ => None,
        });
        turns.collect()
    }

    #[track_caller]
    pub(super) fn failure(&self) -> &FailureReport {
        match &self.end {
            Some(RunEnd::Failed { bundle }) => bundle,
            end => panic!("{end:#?}"),
        }
    }
}

pub(super) fn all_hosts_once(runs: &[&Maintained], of: fn(&Maintained) -> Vec<HostName>) -> bool {
    let mut hosts: Vec<HostName> = runs.iter().flat_map(|run| of(run)).collect();
    hosts.sort();
    hosts == [1, 2, 3].map(host)
}
