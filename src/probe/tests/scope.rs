//! Which instances a probe is sent to.

use super::support::{
    asking, closed, gate, get, http, http_in_turn, id, line, module, on, platform_of, prober, read_some, says, serve,
    service,
};
use crate::host::{Question, Services as _};
use crate::inventory::Verdict;
use crate::model::{Digest, HttpMethod, Module, Probe, ProbeKind, ProbeOn, SafetyRule};
use crate::plan::GateKind;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

fn healthy(probes: impl Into<Vec<Probe>>) -> Module {
    Module { healthy: Some(gate(probes)), ..module() }
}

async fn ask(module: Module, ports: &[u16], members: &[usize]) -> Verdict {
    let members = members.iter().map(|number| id(*number)).collect();
    prober(module, ports).ask(&Question::of_service(service(), GateKind::Healthy, members)).await
}

#[tokio::test]
async fn a_probe_on_any_member_uses_the_first_that_answers() {
    let ports = [closed().await, http("200 OK", "2").await, http("200 OK", "3").await];
    assert!(ask(healthy([on(ProbeOn::Any, get("body == 2"))]), &ports, &[1, 2, 3]).await.holds());
    assert!(ask(healthy([on(ProbeOn::Any, get("body == 3"))]), &ports, &[3]).await.holds());
    // A question about a service has no self.
    assert!(ask(healthy([get("body == 2")]), &ports, &[1, 2, 3]).await.holds());
    let ports = [closed().await, closed().await];
    let verdict = ask(healthy([on(ProbeOn::Any, get("true"))]), &ports, &[1, 2]).await;
    assert!(verdict.says.starts_with("store@n1: GET"), "{verdict:?}");
    assert!(verdict.says.ends_with("nothing listens there (and 1 more)"), "{verdict:?}");
    let verdict = ask(healthy([on(ProbeOn::Any, get("true"))]), &ports, &[]).await;
    assert_eq!((verdict.holds(), verdict.says.as_str()), (false, "no instance can be probed"));
}

#[tokio::test]
async fn a_removed_instance_answers_for_its_service_when_no_member_can() {
    let module = healthy([on(ProbeOn::Any, get("body == 3"))]);
    let leaving = async |ports: &[u16]| {
        let mut platform = platform_of(module.clone(), ports);
        let removed = platform.declared.remove(&id(3)).expect("an instance");
        platform.removed.insert(id(3), removed);
        asking(platform).ask(&Question::of_service(service(), GateKind::Healthy, vec![id(1), id(2)])).await
    };
    assert!(leaving(&[closed().await, closed().await, http("200 OK", "3").await]).await.holds());
    let verdict = leaving(&[closed().await, http("200 OK", "2").await, http("200 OK", "3").await]).await;
    assert!(!verdict.holds(), "a member's answer counts: {verdict:?}");
}

#[tokio::test]
async fn a_probe_on_any_member_prefers_one_that_can_serve() {
    for status in ["503 Service Unavailable", "429 Too Many Requests"] {
        let ports = [http(status, "1").await, http("200 OK", "2").await];
        assert!(ask(healthy([on(ProbeOn::Any, get("body == 2"))]), &ports, &[1, 2]).await.holds(), "{status}");
    }
    let ports = [http("503 Service Unavailable", "1").await, closed().await];
    assert!(ask(healthy([on(ProbeOn::Any, get("status == 503 and body == 1"))]), &ports, &[1, 2]).await.holds());
}

#[tokio::test]
async fn a_silent_member_does_not_hold_up_the_answer_of_another() {
    let silent = serve(|mut stream| async move {
        read_some(&mut stream).await?;
        std::future::pending().await
    })
    .await;
    let ports = [silent, http("200 OK", "2").await];
    let slow = Probe { timeout: Duration::from_hours(24), ..on(ProbeOn::Any, get("body == 2")) };
    let verdict = tokio::time::timeout(Duration::from_mins(5), ask(healthy([slow]), &ports, &[1, 2])).await;
    assert!(verdict.expect("it does not hang").holds());
}

#[tokio::test]
async fn a_change_is_sent_to_no_third_member_after_two_that_were_too_slow() {
    let asked = Arc::new(AtomicUsize::new(0));
    let slow = async || {
        let asked = asked.clone();
        serve(move |mut stream| {
            let asked = asked.clone();
            async move {
                read_some(&mut stream).await?;
                asked.fetch_add(1, Ordering::Relaxed);
                std::future::pending().await
            }
        })
        .await
    };
    let mut flush = on(ProbeOn::Any, get("true"));
    let ProbeKind::Http { method, .. } = &mut flush.kind else { panic!("a request over HTTP") };
    *method = HttpMethod::Post;
    let verdict = ask(healthy([flush.clone()]), &[slow().await, slow().await, slow().await], &[1, 2, 3]).await;
    assert!(!verdict.holds() && verdict.says.ends_with("(and 1 more)"), "{verdict:?}");
    assert_eq!(asked.load(Ordering::Relaxed), 2);
    let ports = [slow().await, closed().await, http("200 OK", "3").await];
    assert!(ask(healthy([flush]), &ports, &[1, 2, 3]).await.holds(), "a member that hangs does not prevent a change");
}

#[tokio::test]
async fn a_probe_on_each_member_names_the_first_that_fails() {
    let ports = [http("200 OK", "1").await, http("200 OK", "2").await, closed().await];
    assert!(ask(healthy([on(ProbeOn::Each, get("body < 3"))]), &ports, &[1, 2]).await.holds());
    let verdict = ask(healthy([on(ProbeOn::Each, get("body == 1"))]), &ports, &[1, 2, 3]).await;
    assert!(verdict.says.starts_with("store@n2: GET") && verdict.says.ends_with("(and 1 more)"), "{verdict:?}");
}

#[tokio::test]
async fn what_failed_before_does_not_count_for_each_member() {
    let ports = [http("200 OK", "1").await, http("200 OK", "2").await, closed().await];
    let prober = prober(healthy([on(ProbeOn::Each, get("body == 1")), on(ProbeOn::Any, get("true"))]), &ports);
    let members = vec![id(1), id(2), id(3)];
    let unhealthy = prober.unhealthy(&service(), &members).await;
    assert_eq!(unhealthy, [id(2), id(3)].into());
    let gate = GateKind::Healthy;
    let question = |unhealthy| Question::Service { service: service(), gate, members: members.clone(), unhealthy };
    assert!(prober.ask(&question(unhealthy)).await.holds());
    let verdict = prober.ask(&question([id(2)].into())).await;
    assert!(!verdict.holds() && verdict.says.starts_with("store@n3"), "{verdict:?}");
}

#[tokio::test]
async fn a_probe_on_all_members_sees_their_answers_and_errors() {
    let ports = [says("Mode: leader\n").await, says("Mode: follower\n").await, closed().await];
    let leaders =
        on(ProbeOn::All, line("srvr", "answers | selectattr('kv.Mode', 'equalto', 'leader') | list | length == 1"));
    assert!(ask(healthy([leaders]), &ports, &[1, 2, 3]).await.holds());
    let missing = "answers | rejectattr('error', 'none') | map(attribute='instance') | list == ['store@n3']";
    assert!(ask(healthy([on(ProbeOn::All, line("srvr", missing))]), &ports, &[1, 2, 3]).await.holds());
    let count = "answers | length == service.expected and members == ['store@n1', 'store@n2']";
    assert!(ask(healthy([on(ProbeOn::All, line("srvr", count))]), &ports, &[2, 1]).await.holds());
}

#[tokio::test]
async fn service_expected_counts_gate_members_and_elsewhere_declared_instances() {
    let ports = [http("200 OK", "2").await, closed().await, closed().await];
    let count = on(ProbeOn::Any, get("service.expected == 2 and service.name == 'store'"));
    assert!(ask(healthy([count]), &ports, &[1, 2]).await.holds());
    let module = Module { ready: Some(gate([get("service.expected == 3")])), ..module() };
    assert!(prober(module, &ports).ask(&Question::Ready(id(1))).await.holds());
}

#[tokio::test]
async fn a_probe_on_the_leader_asks_the_instance_that_changes_last() {
    let ports = [says("Mode: follower\n").await, says("Mode: leader\n").await];
    let mut with_last = healthy([on(ProbeOn::Leader, line("srvr", "kv.Mode == 'leader'"))]);
    with_last.rolling.last = vec![line("srvr", "kv.Mode == 'leader'")];
    assert!(ask(with_last.clone(), &ports, &[1, 2]).await.holds());
    assert!(!ask(with_last.clone(), &ports, &[1]).await.holds());
    let prober = prober(with_last, &ports);
    assert!(!prober.ask(&Question::GoesLast(id(1))).await.holds());
    assert!(prober.ask(&Question::GoesLast(id(2))).await.holds());
    let mut circle = healthy([on(ProbeOn::Leader, line("srvr", "true"))]);
    circle.rolling.last = vec![on(ProbeOn::Leader, line("srvr", "true"))];
    assert!(!ask(circle, &ports, &[1, 2]).await.holds());
}

#[tokio::test]
async fn a_rule_about_one_instance_may_ask_another_one() {
    let (port, asked) = http_in_turn(&[("200 OK", r#"["store@n1"]"#)]).await;
    let rule = SafetyRule {
        name: super::support::name("copies"),
        when: None,
        help: None,
        passes: false,
        probe: on(ProbeOn::Any, get("instance.name not in body")),
    };
    let module = Module { safe_to_stop: vec![rule], ..module() };
    let prober = prober(module, &[closed().await, port]);
    let safe = |number, rule| Question::Safe { instance: id(number), rule: super::support::name(rule) };
    assert!(!prober.ask(&safe(1, "copies")).await.holds());
    assert!(prober.ask(&safe(2, "copies")).await.holds());
    assert_eq!(asked.load(Ordering::SeqCst), 2);
    for unknown in [safe(1, "other"), safe(7, "copies"), Question::Ready(id(7)), Question::GoesLast(id(7))] {
        assert!(!prober.ask(&unknown).await.holds(), "{unknown:?}");
    }
}

#[tokio::test]
async fn a_gate_needs_all_its_probes_and_defaults_to_all_instances_ready() {
    let ports = [http("200 OK", "1").await, http("200 OK", "2").await];
    let verdict = ask(healthy([get("body == 1"), on(ProbeOn::Each, get("body == 1"))]), &ports, &[1, 2]).await;
    assert!(!verdict.holds() && verdict.says.starts_with("store@n2"), "{verdict:?}");
    let only_ready = Module { ready: Some(gate([get("body == 1")])), ..module() };
    assert!(ask(only_ready.clone(), &ports, &[1]).await.holds());
    assert!(!ask(only_ready, &ports, &[1, 2]).await.holds());
}

#[tokio::test]
async fn an_instance_is_probed_on_its_old_port_until_it_is_switched() {
    let (old, new) = (http("200 OK", "1").await, http("200 OK", "2").await);
    let module = || Module { ready: Some(gate([get("body == 1")])), ..healthy([on(ProbeOn::Each, get("body == 1"))]) };
    let mut platform = platform_of(module(), &[new]);
    platform.running_elsewhere.extend(platform_of(module(), &[old]).declared);
    let declared = platform.declared[&id(1)].content_generation;
    let prober = asking(platform);
    let whole = Question::of_service(service(), GateKind::Healthy, vec![id(1)]);
    let both = || async { [prober.ask(&Question::Ready(id(1))).await.holds(), prober.ask(&whole).await.holds()] };
    assert_eq!(both().await, [true, true], "it is probed where it runs");
    prober.switched(&id(1), declared);
    assert_eq!(both().await, [false, false], "it is probed where it is declared");
    prober.switched(&id(1), Digest::of(b"before"));
    assert_eq!(both().await, [true, true], "it went back");
}

#[tokio::test]
async fn an_instance_is_probed_on_the_port_of_its_phase() {
    let (in_phase, declared) = (http("200 OK", "1").await, http("200 OK", "2").await);
    let module = || Module { ready: Some(gate([get("body == 1")])), ..healthy([get("body == 1")]) };
    let mut instance = platform_of(module(), &[in_phase]).declared.remove(&id(1)).unwrap();
    instance.content_generation = Digest::of(b"phase");
    let prober = asking(platform_of(module(), &[declared]));
    prober.expect_phases(vec![instance.into()]);
    assert!(!prober.ask(&Question::Ready(id(1))).await.holds());
    prober.switched(&id(1), Digest::of(b"phase"));
    assert!(prober.ask(&Question::Ready(id(1))).await.holds());
}

#[tokio::test]
async fn silence_is_unknown_and_only_evidence_fails() {
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let ports = [silent.local_addr().unwrap().port(), closed().await, http("200 OK", "").await];
    let judged = async |to, until, members: &[usize]| ask(healthy([on(to, get(until))]), &ports, members).await;
    assert!(judged(ProbeOn::Each, "", &[1, 3]).await.is_unanswered());
    assert!(judged(ProbeOn::Each, "", &[1, 2]).await.fails());
    assert!(judged(ProbeOn::Any, "", &[1, 2]).await.is_unanswered());
    assert!(judged(ProbeOn::All, "", &[1, 2]).await.fails());
    assert!(judged(ProbeOn::All, "answers[0].status == 200", &[1, 3]).await.is_unanswered());
    let services = prober(healthy([on(ProbeOn::Each, get(""))]), &ports);
    assert_eq!(services.unhealthy(&service(), &[id(1), id(2), id(3)]).await, [id(2)].into());
}
