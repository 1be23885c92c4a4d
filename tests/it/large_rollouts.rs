//! Rollouts of large services: the rolls of a wave share their checks, and an instance that fails meanwhile is noticed.

use crate::bad::Texts;
use crate::platform::drive::{Applied, How, converge, paused, settle};
use crate::scenarios::platform_of;
use es_cluster::apply::{Cancel, EventKind};
use es_cluster::desired::Platform;
use es_cluster::model::InstanceId;
use es_cluster::sim::{Behaviour, Effect, SimCluster};
use std::convert::Infallible;
use std::fmt::Write as _;
use std::time::Duration;
use tokio::time::sleep;

pub(crate) const ASKS_EACH: &str = r#"healthy within="10s" { tcp send="PING" on="each" until="'PONG' in text"; }"#;
pub(crate) const NO_GATE: &str = "";

/// Instances of the service in which one fails.
const INSTANCES: usize = 48;

/// A service, and how it is rolled out.
#[derive(Clone, Copy)]
struct LargeService {
    instances: usize,
    healthy: &'static str,
    batch: usize,
}

impl LargeService {
    const fn one_by_one(instances: usize, healthy: &'static str) -> Self {
        Self { instances, healthy, batch: 1 }
    }

    fn declared(self, word: &str) -> Platform {
        let Self { instances, healthy, batch } = self;
        let module = format!(
            r#"module "cache" {{
                doc "A cache."
                params {{ port type="port" default=7000 doc="clients"; word type="text" default="a" doc="restarts it"; }}
                artifact {{ system "/usr/bin/cache"; }}
                process {{ command "/usr/bin/cache" "{{{{ port }}}}" "{{{{ word }}}}"; stop signal="TERM" within="10s"; }}
                ready within="10s" {{ tcp send="PING" until="'PONG' in text"; }}
                {healthy}
                rolling {{ max-unavailable {batch}; }}
            }}"#
        );
        let mut hosts = String::new();
        for number in 0..instances {
            _ = writeln!(hosts, "\"node{number:04}\" address=\"10.0.{}.{}\"", number / 200, number % 200 + 1);
        }
        let cluster = format!(
            "cluster \"fleet\" {{ supervisor \"systemd\"; }}\nversions {{ cache \"1.0\"; }}\n\
             rollout {{ canary 1 soak=\"0s\"; batch {batch}; on-failure \"stop\"; }}\nhosts {{\n{hosts}}}\n\
             roles {{ cache on=\"node[0000-{:04}]\" {{ word \"{word}\"; }}; }}\n",
            instances - 1
        );
        let modules = [("cache", module.as_str()), ("systemd", include_str!("../../modules/systemd.kdl"))];
        let texts = modules.map(|(name, text)| (format!("modules/{name}.kdl"), text.as_bytes().to_vec()));
        platform_of(&Texts(texts.into()), &cluster)
    }

    /// Restarts all instances. `meanwhile` runs beside the rollout, and never ends.
    async fn restart(
        self,
        how: &How,
        meanwhile: impl AsyncFnOnce(&SimCluster, Vec<InstanceId>) -> Infallible,
    ) -> (Applied, usize) {
        let (before, after) = (self.declared("before"), self.declared("after"));
        // Quick restarts, so that answers are renewed before they expire.
        let moment = Duration::from_millis(100);
        let behaviour = Behaviour { start: moment, heal: moment, stop: moment, ..Behaviour::default() };
        let cluster = SimCluster::new(&before, behaviour, 1);
        cluster.converge(&before);
        settle(&cluster).await;
        cluster.declare(&after);
        tokio::select! {
            applied = converge(&cluster, &after, how) => (applied, cluster.requests()),
            never = meanwhile(&cluster, after.declared.keys().cloned().collect()) => match never {},
        }
    }

    /// The requests of a whole rollout.
    async fn requests(self) -> usize {
        // The trace has all instances for each effect, and would take gigabytes.
        let drop_trace = async |cluster: &SimCluster, _| loop {
            sleep(Duration::from_secs(1)).await;
            cluster.take_trace();
        };
        let (applied, requests) = self.restart(&How::default(), drop_trace).await;
        applied.assert_done();
        requests
    }

    /// Lets the instance before `stopped` fail while `stopped` restarts: it has the newest answers. Returns how many
    /// instances are stopped after `stopped`.
    async fn stops_after(self, failure: fn(&SimCluster, &InstanceId), stopped: usize) -> usize {
        let cancel = Cancel::new();
        let fail = async |cluster: &SimCluster, instances: Vec<InstanceId>| {
            while cluster.ready().contains(&instances[stopped]) {
                sleep(Duration::from_millis(50)).await;
            }
            failure(cluster, &instances[stopped - 1]);
            // Long enough for all other restarts, and shorter than the limit of a wait for a safe stop.
            sleep(Duration::from_secs(40)).await;
            cancel.request();
            std::future::pending().await
        };
        let (applied, _) = self.restart(&How::interrupted(cancel.clone()), fail).await;
        let last_wait = applied.events.iter().rev().find_map(|event| match &event.what {
            EventKind::Waiting { says, .. } => Some(says.as_str()),
            _ => None,
        });
        let failed = format!("cache@node{:04}", stopped - 1);
        assert!(applied.exit_code() != 0 && last_wait.is_some_and(|says| says.contains(&failed)), "{last_wait:?}");
        applied.trace.iter().filter(|traced| matches!(traced.effect, Effect::Stop { .. })).count() - stopped - 1
    }
}

/// The requests of a rollout that restarts one instance at a time.
pub(crate) fn requests_one_by_one(instances: usize, healthy: &'static str) -> usize {
    paused(LargeService::one_by_one(instances, healthy).requests())
}

#[test]
fn the_rolls_of_a_wave_share_their_checks() {
    let requests = |instances, batch| paused(LargeService { instances, healthy: ASKS_EACH, batch }.requests());
    let (small, large) = (requests(21, 7), requests(63, 21));
    assert!(large * 10 <= small * 3 * 12, "{small} and {large} requests");
}

/// An instance that dies during a rollout blocks the next stop, also where not every instance is asked.
#[test]
fn an_instance_that_dies_blocks_the_next_stop() {
    for healthy in [ASKS_EACH, NO_GATE] {
        let stops = paused(LargeService::one_by_one(INSTANCES, healthy).stops_after(SimCluster::kill, 10));
        assert_eq!(stops, 0, "{healthy}");
    }
}

/// Before each stop the six oldest answers are renewed.
#[test]
fn an_instance_that_hangs_blocks_a_later_stop() {
    for healthy in [ASKS_EACH, NO_GATE] {
        let stops = paused(LargeService::one_by_one(INSTANCES, healthy).stops_after(SimCluster::hang, 10));
        assert!(stops <= INSTANCES / 6, "{healthy}: {stops} further stops");
    }
}

#[test]
fn in_a_small_service_an_instance_that_hangs_blocks_the_next_stop() {
    assert_eq!(paused(LargeService::one_by_one(12, NO_GATE).stops_after(SimCluster::hang, 3)), 0);
}

#[test]
fn the_last_gate_asks_every_instance() {
    let service = LargeService::one_by_one(INSTANCES, ASKS_EACH);
    assert_eq!(paused(service.stops_after(SimCluster::hang, INSTANCES - 1)), 0);
}
