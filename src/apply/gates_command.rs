//! The gates now, outside of a rollout: the same questions that a rollout waits for, about every running instance.
//! Nothing is changed or locked.

use crate::desired::{DesiredService, Platform};
use crate::host::{Connections, Question, Services};
use crate::inventory::{GateAnswer, InstanceObservation, Inventory, Observation, ProcessObservation, Verdict};
use crate::model::{Gate, InstanceId, ServiceName};
use crate::plan::{GateKind, PlanOptions};
use futures::StreamExt as _;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout_at};

/// How many questions are asked at the same time.
const AT_ONCE: usize = 32;

/// How long one answer may take.
const ANSWER_WITHIN: Duration = Duration::from_secs(20);

/// How long all answers may take: an operator waits for them. A missing answer does not hold.
const ALL_WITHIN: Duration = Duration::from_mins(2);

/// The pause before the second look at a gate that does not hold, since a request can get lost, or that must hold
/// twice.
const PAUSE: Duration = Duration::from_millis(500);

/// One gate or rule to ask about.
struct PendingQuestion<'a> {
    service: &'a ServiceName,
    gate: String,
    instance: Option<InstanceId>,
    source: AnswerSource,
    /// Two answers in a row must hold.
    twice: bool,
}

/// How a gate gets its answer.
enum AnswerSource {
    /// The service answers it.
    Question(Question),
    /// One of these instances must lead.
    Leader(Vec<InstanceId>),
    /// The observation of the host has answered it.
    Known(Verdict),
}

/// Asks the gates and rules of every selected service. The list is empty for a service that runs nowhere, since a
/// rollout has no gate before its start. Instances on hosts that could not be observed are left out: the plan reports
/// those hosts.
pub async fn gates(
    platform: &Platform,
    inventory: &Inventory,
    connections: &dyn Connections,
    options: &PlanOptions,
) -> BTreeMap<ServiceName, Vec<GateAnswer>> {
    let services = connections.services();
    let deadline = Instant::now() + ALL_WITHIN;
    let is_selected = |service: &&DesiredService| service.instances.iter().any(|id| options.selects(id, &service.name));
    let selected = || platform.services.values().filter(is_selected);
    let mut gates: BTreeMap<_, _> = selected().map(|service| (service.name.clone(), Vec::new())).collect();
    let questions = selected().flat_map(|service| questions_about(inventory, service, options));
    let services = &*services;
    let answers = questions.map(|question| async move {
        let verdict = answer(services, &question, deadline).await;
        (question.service.clone(), GateAnswer { gate: question.gate, instance: question.instance, verdict })
    });
    // In the order of the questions, not of the answers.
    let mut answers = futures::stream::iter(answers).buffered(AT_ONCE);
    while let Some((service, answer)) = answers.next().await {
        gates.entry(service).or_default().push(answer);
    }
    gates
}

/// The questions about one service: its gates first, then those about each instance.
fn questions_about<'a>(
    inventory: &Inventory,
    service: &'a DesiredService,
    options: &PlanOptions,
) -> Vec<PendingQuestion<'a>> {
    let mut ids: Vec<&InstanceId> = service.instances.iter().collect();
    ids.sort();
    let running = |id| inventory.instance(id).filter(|seen| matches!(seen.process, ProcessObservation::Running(_)));
    let members: Vec<InstanceId> = ids.iter().copied().filter(|id| running(id).is_some()).cloned().collect();
    let (module, service, mut questions) = (&service.module, &service.name, Vec::new());
    if members.is_empty() {
        return questions;
    }
    let mut add = |name: &str, instance: Option<&InstanceId>, source, gate: Option<&Gate>| {
        let twice = gate.is_some_and(Gate::wants_twice);
        questions.push(PendingQuestion { service, gate: name.to_owned(), instance: instance.cloned(), source, twice });
    };
    let gates =
        [("healthy", GateKind::Healthy, &module.healthy), ("converged", GateKind::Converged, &module.converged)];
    for (name, kind, gate) in gates.into_iter().filter(|(_, _, gate)| gate.is_some()) {
        let question = Question::of_service(service.clone(), kind, members.clone());
        add(name, None, AnswerSource::Question(question), gate.as_ref());
    }
    if !module.rolling.last.is_empty() && members.len() > 1 {
        add("leader", None, AnswerSource::Leader(members), None);
    }
    ids.retain(|id| {
        options.selects(id, service) && inventory.hosts.get(&id.host).and_then(Observation::seen).is_some()
    });
    for id in ids.iter().copied() {
        // At the version that it runs: one that waits for its upgrade is not broken.
        let source = match running(id).map(|seen| seen.version_of(module)) {
            Some(version) => AnswerSource::Question(Question::Serves { instance: id.clone(), version }),
            None => AnswerSource::Known(down(inventory.instance(id))),
        };
        add("ready", Some(id), source, module.ready.as_ref());
    }
    for rule in &module.safe_to_stop {
        for id in ids.iter().copied().filter(|id| running(id).is_some()) {
            let question = Question::Safe { instance: id.clone(), rule: rule.name.clone() };
            add(rule.name.as_str(), Some(id), AnswerSource::Question(question), None);
        }
    }
    questions
}

/// The answer for an instance that does not run.
fn down(observation: Option<&InstanceObservation>) -> Verdict {
    let held = observation.and_then(|observation| observation.held.as_ref());
    let says = match held {
        Some(held) => format!("it does not run, and is held by {}: {}", held.by, held.why),
        None => "it does not run; a rollout starts it and waits until it is ready, before it stops another instance"
            .to_owned(),
    };
    Verdict::no(says)
}

/// One answer, with a second look where that is needed.
async fn answer(services: &dyn Services, question: &PendingQuestion<'_>, deadline: Instant) -> Verdict {
    let first = look(services, &question.source, deadline).await;
    let is_final = matches!(question.source, AnswerSource::Known(_));
    if is_final || (first.holds() && !question.twice) || Instant::now() + PAUSE >= deadline {
        return first;
    }
    sleep(PAUSE).await;
    let second = look(services, &question.source, deadline).await;
    // An answer that holds only the second time needs a third look, where two in a row must hold.
    if question.twice && !first.holds() && second.holds() {
        sleep(PAUSE).await;
        return look(services, &question.source, deadline).await;
    }
    second
}

async fn look(services: &dyn Services, source: &AnswerSource, deadline: Instant) -> Verdict {
    let began = Instant::now();
    let deadline = deadline.min(began + ANSWER_WITHIN);
    let work = async {
        match source {
            AnswerSource::Known(verdict) => verdict.clone(),
            AnswerSource::Question(question) => services.ask(question).await,
            AnswerSource::Leader(members) => leader(services, members).await,
        }
    };
    let late = |_| Verdict::unanswered(format!("no answer within {} s", (deadline - began).as_secs()));
    timeout_at(deadline, work).await.unwrap_or_else(late)
}

/// Whether an instance leads: a rollout stops nothing while it does not know the leader.
async fn leader(services: &dyn Services, members: &[InstanceId]) -> Verdict {
    let mut why = None;
    for id in members {
        let verdict = services.ask(&Question::GoesLast(id.clone())).await;
        if verdict.holds() {
            return Verdict::yes(format!("{id} goes last"));
        }
        why = why.or(Some(verdict.says).filter(|says| !says.is_empty()));
    }
    Verdict::no(why.unwrap_or_else(|| "no instance leads".to_owned()))
}
