//! The gates now, outside of a rollout: the same questions that a rollout waits for, about every running instance.
//! Nothing is changed or locked.

use crate::desired::{DesiredService, Instance, Platform};
use crate::host::{Connections, Question, Services};
use crate::inventory::{GateAnswer, InstanceObservation, Inventory, ProcessObservation, Verdict};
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
    let selected = platform
        .services
        .values()
        .filter(|service| service.instances.iter().any(|id| options.selects(id, &service.name)));
    let mut gates: BTreeMap<ServiceName, Vec<GateAnswer>> = BTreeMap::new();
    let mut questions = Vec::new();
    for service in selected {
        gates.insert(service.name.clone(), Vec::new());
        questions.extend(questions_about(platform, inventory, service, options));
    }
    let services = &*services;
    let answers = questions.into_iter().map(|question| async move {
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
    platform: &'a Platform,
    inventory: &Inventory,
    service: &'a DesiredService,
    options: &PlanOptions,
) -> Vec<PendingQuestion<'a>> {
    let mut ids: Vec<&InstanceId> = service.instances.iter().collect();
    ids.sort();
    let running: Vec<InstanceId> =
        ids.iter().filter(|id| seen(inventory, id).is_some_and(runs)).map(|id| (*id).clone()).collect();
    if running.is_empty() {
        return Vec::new();
    }
    let selected: Vec<&InstanceId> = ids.into_iter().filter(|id| options.selects(id, &service.name)).collect();
    let mut questions = service_questions(service, &running);
    questions.extend(ready_questions(platform, inventory, service, &selected));
    for rule in &service.module.safe_to_stop {
        for id in selected.iter().filter(|id| running.contains(id)) {
            let question = Question::Safe { instance: (*id).clone(), rule: rule.name.clone() };
            questions.push(PendingQuestion {
                service: &service.name,
                gate: rule.name.to_string(),
                instance: Some((*id).clone()),
                source: AnswerSource::Question(question),
                twice: false,
            });
        }
    }
    questions
}

/// The gates of the whole service, and whether it has a leader.
fn service_questions<'a>(service: &'a DesiredService, running: &[InstanceId]) -> Vec<PendingQuestion<'a>> {
    let module = &service.module;
    let question = |gate: &str, source: AnswerSource, twice: bool| PendingQuestion {
        service: &service.name,
        gate: gate.to_owned(),
        instance: None,
        source,
        twice,
    };
    let mut questions = Vec::new();
    let gates =
        [("healthy", GateKind::Healthy, &module.healthy), ("converged", GateKind::Converged, &module.converged)];
    for (name, kind, gate) in gates {
        let Some(gate) = gate else { continue };
        let question_to_service = Question::of_service(service.name.clone(), kind, running.to_vec());
        questions.push(question(name, AnswerSource::Question(question_to_service), Gate::wants_twice(gate)));
    }
    if !module.rolling.last.is_empty() && running.len() > 1 {
        questions.push(question("leader", AnswerSource::Leader(running.to_vec()), false));
    }
    questions
}

/// Whether each selected instance on an observed host is ready.
fn ready_questions<'a>(
    platform: &Platform,
    inventory: &Inventory,
    service: &'a DesiredService,
    selected: &[&InstanceId],
) -> Vec<PendingQuestion<'a>> {
    let is_observed = |id: &&&InstanceId| inventory.hosts.get(&id.host).is_some_and(|host| host.seen().is_some());
    let question = |id: &&InstanceId| {
        let observation = seen(inventory, id);
        let source = match observation.filter(|observation| runs(observation)) {
            None => AnswerSource::Known(down(observation)),
            Some(observation) => AnswerSource::Question(serves(platform.declared.get(*id)?, observation)),
        };
        let twice = service.module.ready.as_ref().is_some_and(Gate::wants_twice);
        Some(PendingQuestion {
            service: &service.name,
            gate: "ready".to_owned(),
            instance: Some((*id).clone()),
            source,
            twice,
        })
    };
    selected.iter().filter(is_observed).filter_map(question).collect()
}

fn seen<'i>(inventory: &'i Inventory, id: &InstanceId) -> Option<&'i InstanceObservation> {
    inventory.hosts.get(&id.host)?.seen()?.instances.get(id.role.as_str())
}

const fn runs(observation: &InstanceObservation) -> bool {
    matches!(observation.process, ProcessObservation::Running(_))
}

/// Asks whether an instance serves at the version that it runs: one that waits for its upgrade is not broken.
fn serves(declared: &Instance, observation: &InstanceObservation) -> Question {
    let version = observation.version_of(&declared.module);
    Question::Serves { instance: declared.id.clone(), version }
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
