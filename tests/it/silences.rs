//! A run silences the alerts of what it stops, only those, and only as long as it takes.

use crate::bad::Texts;
use crate::platform::drive::{How, apply_plan, converge, observe, paused, plan_of, settle, with_faults};
use crate::scenarios::platform_of;
use es_cluster::apply::EventKind;
use es_cluster::desired::Platform;
use es_cluster::model::InstanceId;
use es_cluster::sim::{Behaviour, Crash, Effect, FaultTime, Faults, GenerationFault, SimCluster, Traced};
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

const STORE: &str = r#"module "store" {
    params { port type="port" default=7000; size type="int" default=1; }
    process { command "/usr/bin/store" "{{ size }}"; }
    ready within="30m" { tcp; }
    healthy { tcp; }
}"#;

const PAGER: &str = r#"module "pager" {
    params { port type="port" default=7001; }
    process { command "/usr/bin/pager"; }
    ready { tcp; }
    silence "all" {
        set { http "POST" "/silences" on="any" body="{{ silence | tojson }}" value="body.id"; }
        end { http "DELETE" "/silences/{{ silence.id }}" on="any"; }
    }
}"#;

/// A store on three hosts, and a service that sends alerts on two of them.
pub(crate) fn with_pager(size: u32) -> Platform {
    let mut texts = Texts::shipped_modules();
    texts.0.insert("modules/store.kdl".to_owned(), STORE.into());
    texts.0.insert("modules/pager.kdl".to_owned(), PAGER.into());
    let cluster = format!(
        r#"cluster "alerts"
        // The boot id of a simulated host follows from its prefix.
        hosts {{
            node1 address="10.0.0.1" prefix="/hosts/node1"
            node2 address="10.0.0.2" prefix="/hosts/node2"
            node3 address="10.0.0.3" prefix="/hosts/node3"
        }}
        roles {{ store on="node[1-3]" {{ size {size}; }}; pager on="node[2-3]"; }}"#
    );
    platform_of(&texts, &cluster)
}

/// The platform with size 1, whose next run changes the size.
pub(crate) async fn running() -> SimCluster {
    let cluster = SimCluster::new(&with_pager(1), Behaviour::default(), 1);
    let first = converge(&cluster, &with_pager(1), &How::default()).await;
    first.assert_done();
    assert!(silences(&first.trace).is_empty(), "a first start needs no silence");
    settle(&cluster).await;
    cluster
}

/// The time in which each instance or host was silenced, from its first silence on. Fails if one has lapsed in between.
pub(crate) fn silences(trace: &[Traced]) -> BTreeMap<String, Range<Duration>> {
    let mut times: BTreeMap<String, Range<Duration>> = BTreeMap::new();
    for traced in trace {
        let Effect::Silence { instance, host, lasts, .. } = &traced.effect else { continue };
        let name = instance.as_ref().map_or_else(|| host.to_string(), ToString::to_string);
        let time = times.entry(name).or_insert(traced.at..traced.at);
        assert!(traced.at <= time.end, "it has lapsed before {traced:?}");
        time.end = traced.at + lasts.unwrap_or_default();
    }
    times
}

/// Stops, starts and the requests for silences, each with the minutes that it lasts.
fn in_words(trace: &[Traced]) -> Vec<String> {
    let in_words = |traced: &Traced| match &traced.effect {
        Effect::Stop { instance, .. } => Some(format!("stop {instance}")),
        Effect::Start { instance, .. } => Some(format!("start {instance}")),
        Effect::Silence { instance: Some(instance), lasts, .. } => {
            let state = if traced.ready.contains(instance) { "serving" } else { "down" };
            Some(format!("silence {state} {instance} {}m", lasts.unwrap_or_default().as_secs() / 60))
        }
        _ => None,
    };
    trace.iter().filter_map(in_words).collect()
}

fn instances(platform: &Platform, role: &str) -> Vec<InstanceId> {
    platform.declared.keys().filter(|id| id.role.as_str() == role).cloned().collect()
}

fn broken(platform: &Platform, role: &str, fault: GenerationFault) -> Faults {
    let bad = instances(platform, role).iter().map(|id| (platform.declared[id].content_generation, fault)).collect();
    Faults { bad, ..Faults::default() }
}

/// A run silences only the instances that it stops, from before the stop until they are healthy.
#[test]
fn each_instance_is_silenced_from_before_its_stop_until_it_is_healthy() {
    paused(async {
        let (cluster, changed) = (running().await, with_pager(2));
        cluster.declare(&changed);
        let run = converge(&cluster, &changed, &How::default()).await;
        run.assert_done();
        let restart = |id: &InstanceId| {
            let silence = |minutes: u8| format!("silence serving {id} {minutes}m");
            [silence(10), format!("stop {id}"), format!("start {id}"), silence(2)]
        };
        assert_eq!(in_words(&run.trace), instances(&changed, "store").iter().flat_map(restart).collect::<Vec<_>>());
    });
}

#[test]
fn a_slow_start_stays_silenced_until_its_rollback_is_healthy() {
    paused(async {
        let (cluster, changed) = (running().await, with_pager(2));
        cluster.declare(&changed);
        with_faults(&cluster, broken(&changed, "store", GenerationFault::NeverReady));
        let run = converge(&cluster, &changed, &How::default()).await;
        run.failure();
        let silenced = silences(&run.trace);
        assert_eq!(silenced.keys().collect::<Vec<_>>(), ["store@node1"]);
        assert!(silenced.values().all(|time| time.end >= time.start + Duration::from_mins(30)), "{silenced:?}");
        assert_eq!(in_words(&run.trace).pop().as_deref(), Some("silence serving store@node1 2m"));
    });
}

#[test]
fn the_silence_of_an_instance_that_is_left_down_ends_at_once() {
    paused(async {
        let (cluster, changed) = (running().await, with_pager(2));
        cluster.declare(&changed);
        let faults = Faults { broken_after_failure: true, ..broken(&changed, "store", GenerationFault::GivesUp) };
        with_faults(&cluster, faults);
        let run = converge(&cluster, &changed, &How::default()).await;
        run.failure();
        assert_eq!(in_words(&run.trace).pop().as_deref(), Some("silence down store@node1 0m"));
    });
}

#[test]
fn the_silences_of_a_lost_controller_expire() {
    paused(async {
        let (cluster, changed) = (running().await, with_pager(2));
        cluster.declare(&changed);
        let whole = cluster.fork();
        with_faults(&whole, Faults::default());
        converge(&whole, &changed, &How::default()).await.assert_done();
        let crash = Crash { at: whole.operations() * 3 / 4, when: FaultTime::After };
        with_faults(&cluster, Faults { crash: Some(crash), ..Faults::default() });
        let lost = converge(&cluster, &changed, &How::default()).await;
        let lost_at = lost.trace.last().expect("an effect").at;
        let last_end = silences(&lost.trace).values().map(|time| time.end).max().expect("a silence");
        assert!(lost.outcome.is_none() && last_end <= lost_at + Duration::from_mins(10));
    });
}

#[test]
fn a_service_for_alerts_that_is_away_is_one_warning() {
    paused(async {
        let (cluster, changed) = (running().await, with_pager(2));
        cluster.declare(&changed);
        let inventory = observe(&cluster, &changed).await;
        let (plan, _) = plan_of(&changed, &inventory);
        with_faults(&cluster, broken(&changed, "pager", GenerationFault::NeverReady));
        let run = apply_plan(&cluster, &changed, &inventory, plan, &How::default()).await;
        run.assert_done();
        let warnings = run.events.iter().filter_map(|event| match &event.what {
            EventKind::Warned { subject, text } => Some(format!("{subject}: {text}")),
            _ => None,
        });
        let expected =
            "pager: alerts that this run causes may be sent: they can't be silenced: no member of pager answers";
        assert_eq!(warnings.collect::<Vec<_>>(), [expected]);
        assert_eq!(run.disturbed().len(), 3);
    });
}
