//! Large and slow answers: how often they are fetched, and how long they may take.

use super::support::{gate, get, http, http_in_turn, id, module, on, prober, read_some, response, serve, service};
use crate::host::{Question, Services};
use crate::model::{Module, Probe, ProbeOn};
use crate::plan::GateKind;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::io::AsyncWriteExt as _;

fn healthy(probes: impl Into<Vec<Probe>>) -> Module {
    Module { healthy: Some(gate(probes)), ..module() }
}

fn of_all(count: usize) -> Question {
    Question::of_service(service(), GateKind::Healthy, (1..=count).map(id).collect())
}

/// A server that sends the first bytes of an answer at once, and the rest after a pause; and how often it was asked.
async fn slow(answer: &str, at_once: usize, pause: Duration) -> (u16, Arc<AtomicUsize>) {
    let (answer, asked) = (Arc::<[u8]>::from(answer.as_bytes()), Arc::new(AtomicUsize::new(0)));
    let count = Arc::clone(&asked);
    let port = serve(move |mut stream| {
        let answer = Arc::clone(&answer);
        count.fetch_add(1, Ordering::SeqCst);
        async move {
            read_some(&mut stream).await?;
            stream.write_all(&answer[..at_once]).await?;
            tokio::time::sleep(pause).await;
            stream.write_all(&answer[at_once..]).await
        }
    })
    .await;
    (port, asked)
}

fn patient(until: &str) -> Probe {
    Probe { timeout: Duration::from_mins(1), ..on(ProbeOn::Any, get(until)) }
}

#[tokio::test]
async fn a_look_keeps_its_answers_and_the_next_round_asks_again() {
    let (port, asked) = http_in_turn(&[("200 OK", "1"), ("200 OK", "2")]).await;
    let prober = prober(healthy([patient("body == 1"), patient("body < 2")]), &[port]);
    let look = prober.for_one_look().unwrap();
    assert!(look.ask(&of_all(1)).await.holds() && look.ask(&of_all(1)).await.holds());
    assert!(!prober.ask(&of_all(1)).await.holds());
    assert_eq!(asked.load(Ordering::SeqCst), 2);
}

#[tokio::test]
async fn a_look_waits_for_a_silent_member_once() {
    let (silent, asked) = slow("", 0, Duration::from_hours(1)).await;
    let prober = prober(healthy([patient("body == 2")]), &[silent, http("200 OK", "2").await]);
    let look = prober.for_one_look().unwrap();
    assert!(look.ask(&of_all(2)).await.holds() && look.ask(&of_all(2)).await.holds());
    assert_eq!(asked.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn a_large_answer_gets_more_time_and_no_second_member_is_asked_while_it_arrives() {
    let answer = response("200 OK", &" ".repeat(17 << 20));
    let (port, asked) = slow(&answer, 16 << 20, Duration::from_millis(2100)).await;
    let probe = Probe { timeout: Duration::from_secs(2), ..patient("status == 200") };
    let verdict = prober(healthy([probe]), &[port; 3]).ask(&of_all(3)).await;
    assert!(verdict.holds(), "{verdict:?}");
    assert_eq!(asked.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn a_request_that_keeps_members_busy_is_not_sent_to_all() {
    let (port, asked) = slow(&response("200 OK", "1"), 0, Duration::from_millis(3200)).await;
    assert!(prober(healthy([patient("body == 1")]), &[port; 9]).ask(&of_all(9)).await.holds());
    assert_eq!(asked.swap(0, Ordering::SeqCst), 2);
    let hasty = Probe { timeout: Duration::from_millis(50), ..patient("body == 1") };
    let verdict = prober(healthy([hasty]), &[port; 9]).ask(&of_all(9)).await;
    assert!(verdict.says.ends_with("no complete answer within 50 ms (and 4 more)"), "{verdict:?}");
}

#[tokio::test]
async fn an_answer_past_a_limit_is_named_and_not_fetched_from_all() {
    let too_long = "HTTP/1.1 200 OK\r\nContent-Length: 67108865\r\n\r\n".to_owned();
    let too_many = response("200 OK", &format!("[{}0]", "0,".repeat(4_000_000)));
    for (answer, limit) in [(too_long, "64 MiB"), (too_many, "4 million values")] {
        let (port, asked) = slow(&answer, answer.len(), Duration::ZERO).await;
        let verdict = prober(healthy([patient("true")]), &[port; 9]).ask(&of_all(9)).await;
        let expected =
            format!("the answer has more than {limit}, which is the most that es_cluster reads (and 1 more)");
        assert!(!verdict.holds() && verdict.says.ends_with(&expected), "{verdict:?}");
        assert_eq!(asked.load(Ordering::SeqCst), 2);
    }
}

#[tokio::test]
async fn the_instance_that_became_ready_last_answers_for_each_one() {
    let ports = [http("200 OK", "1").await, http("200 OK", "2").await];
    let module = Module { ready: Some(gate([get("")])), ..healthy([on(ProbeOn::Latest, get("body == 1"))]) };
    let (prober, members) = (prober(module, &ports), vec![id(1), id(2)]);
    assert!(prober.ask(&of_all(2)).await.holds());
    assert!(prober.ask(&Question::Ready(id(2))).await.holds());
    assert!(prober.ask(&of_all(2)).await.says.contains("store@n2"));
    let (asked, unhealthy) = ([id(1)].into(), BTreeSet::new());
    let sample = Question::HealthySample { service: service(), members: members.clone(), asked, unhealthy };
    assert!(!prober.ask(&sample).await.holds(), "a sample narrows only the probes of each instance");
    // What was wrong before a run does not keep it from mending that.
    let unhealthy = prober.unhealthy(&service(), &members).await;
    assert_eq!(unhealthy, [id(1), id(2)].into());
    let question = Question::Service { service: service(), gate: GateKind::Healthy, members, unhealthy };
    assert!(prober.ask(&question).await.holds());
}
