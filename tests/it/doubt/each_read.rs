//! Each read of a scenario in turn fails, hangs, or answers late. The run still ends as the faultless one does, or is
//! refused because a host was not observed.

use crate::heartbeats::flow;
use crate::leaving::{look, moved, redeclare};
use crate::maintenance::fleet::Fleet;
use crate::platform::drive::{How, converge, converged, paused, settle};
use crate::platform::spec::{Change, Spec, example};
use crate::platform::zoned::Zoned;
use crate::random::size;
use es_cluster::apply::ApplyOutcome;
use es_cluster::desired::Platform;
use es_cluster::model::InstanceId;
use es_cluster::sim::{Behaviour, Effect, Faults, FlowCause, FlowPart, GenerationFault, ReadFault, SimCluster, Traced};
use std::collections::BTreeMap;
use std::time::Duration;

/// How many reads of each scenario CI tries.
const SAMPLE: usize = 4;

struct Scenario {
    cluster: SimCluster,
    platform: Platform,
    faults: Faults,
}

/// What a run has cost the platform.
#[derive(Debug, PartialEq, Eq)]
struct Harm {
    exit_code: u8,
    stops: BTreeMap<InstanceId, usize>,
    rolled_back: Vec<InstanceId>,
    fewest_serving: Option<usize>,
}

impl Scenario {
    async fn of_spec(change: impl Fn(&Spec) -> Spec) -> Self {
        let (cluster, before) = converged(&example(), Behaviour::default(), 1).await;
        settle(&cluster).await;
        Self { platform: redeclare(&cluster, &change(&example()), &before), cluster, faults: Faults::default() }
    }

    /// The limits are short, so that a wait that fails has few reads.
    async fn of_flow(edit: (&str, &str), faults: impl Fn(&Platform) -> Faults) -> Self {
        let (cluster, platform) = (flow::flowing().await, flow::edited(&[edit, ("/* writer */", r#"within "15s";"#)]));
        cluster.declare(&platform);
        Self { faults: faults(&platform), cluster, platform }
    }

    /// Observes, plans and applies.
    async fn run(mut self, reads: BTreeMap<usize, ReadFault>) -> (Harm, SimCluster) {
        look(&self.cluster, &mut self.platform).await;
        let Self { cluster, platform, faults } = self;
        cluster.set_faults(Faults { reads, ..faults });
        let run = converge(&cluster, &platform, &How::default()).await;
        (Harm::of(run.outcome.expect("the controller lives"), &run.trace), cluster)
    }
}

impl Harm {
    const REFUSED: Self = Self { exit_code: 7, stops: BTreeMap::new(), rolled_back: Vec::new(), fewest_serving: None };

    fn of(outcome: ApplyOutcome, trace: &[Traced]) -> Self {
        let mut stops = BTreeMap::new();
        for traced in trace {
            if let Effect::Stop { instance, .. } = &traced.effect {
                *stops.entry(instance.clone()).or_default() += 1;
            }
        }
        let fewest_serving = trace.iter().map(|traced| traced.ready.len()).min();
        Self { exit_code: outcome.exit_code(), stops, rolled_back: outcome.rolled_back, fewest_serving }
    }
}

fn sweep(exit_code: u8, scenario: impl AsyncFn() -> Scenario) {
    sweep_runs(exit_code, async |reads| scenario().await.run(reads).await);
}

fn sweep_runs(exit_code: u8, run: impl AsyncFn(BTreeMap<usize, ReadFault>) -> (Harm, SimCluster)) {
    let run = |reads| paused(Box::pin(run(reads)));
    let (faultless, cluster) = run(BTreeMap::new());
    assert_eq!(faultless.exit_code, exit_code, "{faultless:?}");
    let (reads, hosts) = (cluster.reads(), cluster.hosts().len());
    let stride = size(reads.div_ceil(SAMPLE), 1);
    for (place, fault) in [ReadFault::Fails, ReadFault::Hangs, ReadFault::IsLate].into_iter().enumerate() {
        for read in (place * stride / 3..reads).step_by(stride) {
            let harm = run([(read, fault)].into()).0;
            // The first reads observe the hosts.
            let may_be_refused = read < hosts && !matches!(fault, ReadFault::IsLate);
            if !may_be_refused || harm != Harm::REFUSED {
                assert_eq!(harm, faultless, "read {read} of {reads} {fault:?}");
            }
        }
    }
}

#[test]
fn a_first_start() {
    sweep(0, async || {
        let platform = flow::edited(&[]);
        Scenario { cluster: SimCluster::new(&platform, Behaviour::default(), 1), platform, faults: Faults::default() }
    });
}

#[test]
fn the_start_of_a_dead_voter() {
    sweep(0, async || {
        let scenario = Scenario::of_spec(Spec::clone).await;
        scenario.cluster.kill(&flow::id("alpha-a", "node2"));
        scenario
    });
}

#[test]
fn a_maintenance() {
    sweep_runs(0, async |reads| {
        let mut spec = example();
        spec.services.truncate(1);
        spec.services[0].rules = true;
        let fleet = Fleet::of(&spec).await;
        let run = fleet.run(Faults { reads, ..Faults::default() }).await;
        let outcome = ApplyOutcome::new(run.end.expect("the controller lives"), 0, 0);
        (Harm::of(outcome, &run.trace), fleet.cluster)
    });
}

#[test]
fn a_rollout_of_voters() {
    sweep(0, async || Scenario::of_spec(|spec| spec.changed(Change::Conf(0, 0))).await);
}

#[test]
fn a_canary_that_sickens_in_its_soak() {
    sweep(4, async || {
        let mut scenario = Scenario::of_spec(|spec| spec.changed(Change::Conf(1, 0))).await;
        let canary = scenario.platform.declared[&flow::id("beta-a", "node1")].content_generation;
        scenario.faults.bad.insert(canary, GenerationFault::Sickens(Duration::from_secs(7)));
        scenario
    });
}

#[test]
fn a_removal_with_a_drain() {
    sweep(0, async || Scenario::of_spec(|spec| moved(spec, (1, 0, 2), None, false)).await);
}

#[test]
fn waves_of_zones() {
    sweep(0, async || {
        let (cluster, platform) = Zoned::new("abb").changed(Behaviour::default(), 1).await;
        Scenario { cluster, platform, faults: Faults::default() }
    });
}

#[test]
fn a_change_under_heartbeats() {
    sweep(0, async || Scenario::of_flow(("/* store */", r#"word "b";"#), |_| Faults::default()).await);
}

#[test]
fn a_canary_that_stops_the_lines_of_one_host() {
    let faults = |platform: &Platform| flow::blocked_by(platform, "queue", FlowPart::Host(flow::host("app3")));
    sweep(4, async || Scenario::of_flow(("/* queue */", r#"word "b";"#), faults).await);
}

#[test]
fn a_setting_that_stops_large_lines() {
    let faults = |_: &Platform| flow::blocked(FlowCause::Setting("small".into()), FlowPart::Large);
    sweep(4, async || Scenario::of_flow(("/* queue */", r#"limit "small";"#), faults).await);
}
