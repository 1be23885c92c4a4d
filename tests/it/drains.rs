//! The end of a drain: `finish` tidies up before the instance stops.

use crate::leaving::{moved, redeclare, run};
use crate::platform::declare::service_name;
use crate::platform::drive::{Applied, converged, paused, settle, with_faults};
use crate::platform::spec::example;
use es_cluster::apply::EventKind;
use es_cluster::diag::{Span, Spanned};
use es_cluster::model::{DrainSetting, Expr, Name};
use es_cluster::sim::{Behaviour, Effect, Faults};
use std::sync::Arc;
use std::time::Duration;

fn throttle() -> Name {
    Name::new("throttle").expect("name")
}

/// Removes an instance whose drain has `finish "throttle" to=…`.
async fn removed(to: &str, faults: Faults) -> Applied {
    let (cluster, before) = converged(&example(), Behaviour::default(), 1).await;
    settle(&cluster).await;
    let mut platform = redeclare(&cluster, &moved(&example(), (1, 0, 2), None, false), &before);
    let service = platform.services.get_mut(&service_name(1)).expect("the store");
    let drain = Arc::make_mut(&mut service.module).drain.as_mut().expect("a drain");
    let to = Expr(Spanned::new(to.to_owned(), Span::default()));
    drain.finish.push(DrainSetting { setting: throttle(), to, put_back: false, every: Duration::ZERO, when: None });
    cluster.set_setting(&service_name(1), &throttle(), "on".into());
    with_faults(&cluster, faults);
    run(&cluster, &mut platform).await.expect("no refusal")
}

fn unwritable() -> Faults {
    Faults { unwritable: [throttle()].into(), ..Faults::default() }
}

#[test]
fn a_finish_with_the_present_value_is_written_before_the_stop() {
    let applied = paused(removed("value", Faults::default()));
    applied.assert_done();
    let mut before_stop = applied.trace.iter().take_while(|traced| !matches!(traced.effect, Effect::Stop { .. }));
    assert!(
        before_stop.any(|traced| matches!(&traced.effect, Effect::Setting { setting, .. } if *setting == throttle()))
    );
}

#[test]
fn a_failure_to_tidy_up_is_a_warning() {
    let applied = paused(removed("value", unwritable()));
    applied.assert_done();
    let warns =
        |what: &EventKind| matches!(what, EventKind::Warned { text, .. } if text.contains("`throttle` may still"));
    assert!(applied.events.iter().any(|event| warns(&event.what)));
}

#[test]
fn a_failure_to_write_another_value_keeps_the_instance() {
    let applied = paused(removed("'off'", unwritable()));
    assert!(applied.failure().why.contains("throttle"), "{}", applied.report());
    assert!(applied.disturbed().is_empty(), "{}", applied.report());
}
