//! Which instances a probe is sent to, and the verdict over their answers.

use super::answer::{ProbeError, entry};
use super::dial::DialError;
use super::judge::{self, ProbeAnswer};
use super::readers::AnswerReaders;
use super::reply::Reply;
use super::request::ProbeRequest;
use super::running::RunningInstances;
use super::source::ProbeSource;
use super::target::{AskingClient, ProbedInstance, hosts_to_reach};
use super::traffic::TrafficWatch;
use crate::desired::{Instance, Platform};
use crate::expr::{Context, SharedValue};
use crate::inventory::Verdict;
use crate::model::{InstanceId, Probe, ProbeOn};
use futures::future::BoxFuture;
use futures::stream::StreamExt as _;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// Most instances that are probed at the same time.
const AT_ONCE: usize = 16;

/// From how many hosts an external instance is tried, if the first ones can't be reached.
const MOST_HOSTS: usize = 3;

pub(super) const NO_INSTANCE: &str = "no instance can be probed";

/// What a question needs for its probes: the instances, and the names that expressions see beside the answers.
#[derive(Clone)]
pub(super) struct ProbeScope<'a> {
    pub(super) platform: &'a Platform,
    pub(super) source: &'a ProbeSource,
    pub(super) running: &'a RunningInstances,
    /// Instances that may be probed, by name.
    pub(super) members: Vec<&'a Instance>,
    /// Removed instances of the service, which may still run, and may be the only ones that can answer for it: a leader
    /// that leaves leads until it is stopped.
    pub(super) leaving: Vec<&'a Instance>,
    /// Those of them whose own answers do not count, because they were not healthy before.
    pub(super) unhealthy: &'a BTreeSet<InstanceId>,
    /// The only members that a probe of each one goes to; `None`: all.
    pub(super) sample: Option<&'a BTreeSet<InstanceId>>,
    /// The instance that the question is about; a question about a service has none.
    pub(super) subject: Option<&'a Instance>,
    /// The instance of the service that this run has last seen become ready.
    pub(super) latest: Option<&'a Instance>,
    /// The instance that asks, if the members are those of a service that it uses.
    pub(super) client: Option<AskingClient<'a>>,
    /// Whether `service.expected` is the number of members, and not the declared number of instances.
    pub(super) expects_members: bool,
    /// Whether only a successful answer is judged. For a safety rule, an error has no rows, and no rows look safe.
    pub(super) needs_success: bool,
    /// Further names (`value`).
    pub(super) names: Map<String, Value>,
    /// The expression or template that the caller evaluates on the answer; `None` if it may be any.
    pub(super) reader: Option<&'a str>,
}

/// The result of a probe.
pub(super) struct ProbeResult {
    pub(super) verdict: Verdict,
    /// The context with the answers in it; `None` without an answer.
    pub(super) context: Option<Context>,
    /// The answers in words; not yet safe for a terminal.
    pub(super) answer_text: String,
}

impl ProbeResult {
    pub(super) fn holds(why: &str) -> Self {
        Self { verdict: judge::holds(why), context: None, answer_text: String::new() }
    }

    pub(super) fn failed(why: &str) -> Self {
        Self { verdict: judge::failed(why), context: None, answer_text: why.to_owned() }
    }

    /// Without an answer that counts.
    pub(super) fn unanswered(reply: &Reply<'_>, why: &str) -> Self {
        Self { verdict: judge::verdict(reply.truth_if_unmet(), why), ..Self::failed(why) }
    }
}

impl<'a> ProbeScope<'a> {
    /// Whether a probe is about one of the members.
    pub(super) fn has_member_for(&self, probe: &Probe) -> bool {
        self.members.iter().any(|member| member.is_probed_by(probe))
    }

    /// The same scope with the members that the probe is about; `None` if that is all of them.
    fn narrowed(&self, probe: &Probe) -> Option<Self> {
        if self.members.iter().all(|member| member.is_probed_by(probe)) {
            return None;
        }
        let members = self.members.iter().copied().filter(|member| member.is_probed_by(probe)).collect();
        Some(Self { members, ..self.clone() })
    }

    /// The same scope for a probe that needs none of the members' own ports: it is about what they are declared to be.
    pub(super) fn as_declared(&self) -> Self {
        let members = self.members.iter().map(|member| self.declared_form(member)).collect();
        Self { members, subject: self.subject.map(|subject| self.declared_form(subject)), ..self.clone() }
    }

    /// The declared instance in place of one that its host has reported with other ports.
    fn declared_form(&self, instance: &'a Instance) -> &'a Instance {
        let reported = self.platform.running_elsewhere.get(&instance.id);
        let is_reported = reported.is_some_and(|reported| std::ptr::eq(reported, instance));
        self.platform.declared.get(&instance.id).filter(|_| is_reported).unwrap_or(instance)
    }

    /// The scope with the instances of the service that a probe names in `of`; `None` for a probe of the service itself.
    pub(super) fn of_used_service(&self, probe: &Probe) -> Option<Self> {
        // The names in an `about.json` come from a host, so the declared ones are preferred. A removed instance still asks
        // with its own names if it is the subject, or if no declared member is left.
        let declared = self.members.iter().find(|member| self.platform.declared.contains_key(&member.id));
        let asking = self.declared_form(self.subject.or(declared.or(self.members.first()).copied())?);
        let name = asking.used_service(probe.of.as_ref()?)?;
        let ours = self.platform.services.get(&name).into_iter().flat_map(|service| &service.instances);
        let mut members: Vec<_> = ours.filter_map(|id| self.running.now(self.platform, id)).collect();
        members.extend(self.platform.external_of(&name));
        members.retain(|member| member.listens_for(probe));
        let others = self.members.iter().copied().filter(|member| member.id != asking.id);
        let hosts = std::iter::once(asking).chain(others).filter_map(|one| self.platform.hosts.get(&one.id.host));
        let client = AskingClient {
            context: self.context(asking, AnswerReaders::of(probe, self.reader)),
            hosts: hosts.take(MOST_HOSTS).collect(),
        };
        Some(Self {
            members,
            leaving: Vec::new(),
            unhealthy: const { &BTreeSet::new() },
            sample: None,
            subject: None,
            latest: None,
            client: Some(client),
            names: self.names.clone(),
            ..*self
        })
    }

    /// Sends the probe to the instances that it names, and judges their answers. Instances that do not listen on its
    /// port are left out; if it is about no member, it holds.
    pub(super) async fn judge(&self, probe: &Probe) -> ProbeResult {
        match self.narrowed(probe) {
            None => self.judge_members(probe).await,
            Some(scope) if scope.members.is_empty() => ProbeResult::holds("no instance listens on its port"),
            Some(scope) => scope.judge_members(probe).await,
        }
    }

    /// The same for a caller that evaluates only this expression or template on the answer, which may then be smaller.
    pub(super) async fn judge_for(&self, probe: &Probe, reader: &str) -> ProbeResult {
        ProbeScope { reader: Some(reader), ..self.clone() }.judge(probe).await
    }

    /// The same for a caller that evaluates nothing.
    pub(super) async fn verdict(&self, probe: &Probe) -> Verdict {
        self.judge_for(probe, "").await.verdict
    }

    async fn judge_members(&self, probe: &Probe) -> ProbeResult {
        let scope = self.of_used_service(probe).or_else(|| probe.kind.needs_no_instance().then(|| self.as_declared()));
        scope.as_ref().unwrap_or(self).judge_chosen(probe).await
    }

    async fn judge_chosen(&self, probe: &Probe) -> ProbeResult {
        match (probe.on, self.subject) {
            (ProbeOn::SelfInstance, Some(subject)) => self.judge_reply(probe, &self.send(probe, subject).await),
            // A question about a service has no *self*: one answer is enough.
            (ProbeOn::SelfInstance, None) | (ProbeOn::Any, _) => self.judge_first(probe, &self.members).await,
            (ProbeOn::Latest, _) => self.judge_latest(probe).await,
            (ProbeOn::Each, _) => self.judge_each(probe).await,
            (ProbeOn::All, _) => self.judge_all_together(probe).await,
            (ProbeOn::Leader, _) => match self.leader().await {
                Ok(leader) => self.judge_reply(probe, &self.send(probe, leader).await),
                Err(verdict) => ProbeResult { answer_text: verdict.says.clone(), verdict, context: None },
            },
        }
    }

    /// The context of expressions: that of the instance that the question is about, else of the probed one.
    pub(super) fn context(&self, probed: &Instance, readers: AnswerReaders<'_>) -> Context {
        if let Some(client) = &self.client {
            return client.context.clone();
        }
        let instance = self.subject.unwrap_or(probed);
        let mut names = self.names.clone();
        if readers.may_use("members") {
            names.insert("members".to_owned(), self.members.iter().map(|member| member.id.to_string()).collect());
        }
        names.insert("now".to_owned(), self.source.now().into());
        names.entry("as_declared").or_insert(true.into());
        names.entry("stops_with").or_insert(Value::Array(Vec::new()));
        let context = instance.context.with(&Value::Object(names));
        if !self.expects_members {
            return context;
        }
        let expected = SharedValue::new(&json!({ "expected": self.members.len() }));
        let service = SharedValue::merged(instance.context.shared("service").into_iter().chain([expected]));
        context.and(&Context::of([("service".to_owned(), service)]))
    }

    async fn send(&self, probe: &Probe, instance: &'a Instance) -> Reply<'a> {
        self.send_watched(probe, instance, TrafficWatch::default()).await
    }

    pub(super) async fn send_watched(&self, probe: &Probe, instance: &'a Instance, watch: TrafficWatch) -> Reply<'a> {
        let readers = AnswerReaders::of(probe, self.reader);
        let context = self.context(instance, readers);
        let mut request_text = instance.id.to_string();
        let mut outcome = Err(ProbeError::Request(format!("host {} is not declared", instance.id.host)));
        for host in hosts_to_reach(self.platform, instance, self.client.as_ref()) {
            let target = ProbedInstance { instance, host: &host };
            outcome = match ProbeRequest::render(probe, target, &context, readers) {
                Ok(request) => {
                    request_text = format!("{}: {request}", instance.id);
                    self.source.answer(self.platform, target, probe, &request, &watch).await
                }
                Err(error) => {
                    self.source.note_unrendered(&error);
                    Err(error)
                }
            };
            if !matches!(outcome, Err(ProbeError::Dial(DialError::Unreachable(_)))) {
                break;
            }
        }
        Reply { instance, context, request: request_text, outcome }
    }

    pub(super) fn judge_reply(&self, probe: &Probe, reply: &Reply<'_>) -> ProbeResult {
        let long = reply.long();
        let answer = match &reply.outcome {
            Ok(answer) if !self.needs_success || answer.is_plain_success() => answer,
            _ => return ProbeResult::unanswered(reply, &long),
        };
        let context = reply.context.with_answer(answer.names(), answer.size);
        let names_instance = matches!(probe.on, ProbeOn::Each | ProbeOn::Latest | ProbeOn::Leader);
        let answer = ProbeAnswer {
            probe,
            is_success: answer.is_plain_success(),
            context: &context,
            short: &reply.short(),
            long: &long,
            instance: names_instance.then(|| reply.instance.id.to_string()),
        };
        let mut verdict = self.source.judged(probe, answer.judge());
        if verdict.fails() {
            verdict.truth = reply.truth_if_unmet();
        }
        ProbeResult { verdict, context: Some(context), answer_text: long }
    }

    async fn send_to_all(&self, probe: &Probe) -> Vec<Reply<'a>> {
        // Collected first: a stream over the borrowed list would not be `Send` for all lifetimes.
        let requests: Vec<BoxFuture<'_, Reply<'a>>> =
            self.members.iter().map(|member| Box::pin(self.send(probe, member)) as BoxFuture<'_, _>).collect();
        futures::stream::iter(requests).buffered(AT_ONCE).collect().await
    }

    /// The verdict of each of these instances. An answer is dropped as soon as it is judged.
    async fn verdicts(&self, probe: &Probe, instances: &[&'a Instance]) -> Vec<Verdict> {
        let mut requests: Vec<BoxFuture<'_, Verdict>> = Vec::new();
        for &instance in instances {
            requests.push(Box::pin(async move { self.judge_reply(probe, &self.send(probe, instance).await).verdict }));
        }
        futures::stream::iter(requests).buffered(AT_ONCE).collect().await
    }

    /// The members that were not unhealthy before.
    pub(super) fn members_that_count(&self) -> Vec<&'a Instance> {
        self.members.iter().copied().filter(|member| !self.unhealthy.contains(&member.id)).collect()
    }

    /// Members whose own answer is known to fail, or the one that stands for theirs.
    pub(super) async fn failing(&self, probe: &Probe) -> BTreeSet<InstanceId> {
        let probed: Vec<_> = self.members.iter().copied().filter(|member| member.is_probed_by(probe)).collect();
        let verdicts = match probe.on {
            _ if probe.of.is_some() => Vec::new(),
            ProbeOn::Each => Self { reader: Some(""), ..self.clone() }.verdicts(probe, &probed).await,
            ProbeOn::Latest => vec![self.verdict(probe).await; probed.len()],
            _ => Vec::new(),
        };
        probed
            .iter()
            .zip(verdicts)
            .filter(|(_, verdict)| verdict.fails())
            .map(|(member, _)| member.id.clone())
            .collect()
    }

    /// Judges the answer of each member on its own: every one must hold.
    async fn judge_each(&self, probe: &Probe) -> ProbeResult {
        if self.members.is_empty() {
            return ProbeResult::failed(NO_INSTANCE);
        }
        let mut members = self.members_that_count();
        members.retain(|member| self.sample.is_none_or(|sample| sample.contains(&member.id)));
        let verdict = judge::each(&self.verdicts(probe, &members).await);
        ProbeResult { answer_text: verdict.says.clone(), verdict, context: None }
    }

    /// Judges all answers at once: the expression sees them as `answers`.
    async fn judge_all_together(&self, probe: &Probe) -> ProbeResult {
        let replies = self.send_to_all(probe).await;
        let Some(first) = replies.first() else {
            return ProbeResult::failed(NO_INSTANCE);
        };
        let failure = replies.iter().filter(|reply| !reply.is_success()).min_by_key(|reply| reply.is_unknown());
        if let Some(reply) = failure.filter(|_| self.needs_success) {
            return ProbeResult::unanswered(reply, &reply.long());
        }
        let entry = |reply: &Reply<'_>| entry(&reply.instance.id.to_string(), &reply.outcome);
        let entries = SharedValue::list(replies.iter().map(entry));
        let size = replies.iter().filter_map(|reply| reply.outcome.as_ref().ok()).map(|answer| answer.size).sum();
        let context = first.context.with_answer([("answers".to_owned(), entries)], size);
        let long = match failure {
            Some(reply) if probe.until.is_none() => reply.long(),
            _ => replies.iter().map(Reply::long).collect::<Vec<_>>().join("; "),
        };
        let answer = ProbeAnswer {
            probe,
            is_success: failure.is_none(),
            context: &context,
            short: &judge::and_more(&first.short(), replies.len()),
            long: &long,
            instance: None,
        };
        let mut verdict = self.source.judged(probe, answer.judge());
        // An expression might hold with an answer that is missing.
        let deciding = if probe.until.is_some() { replies.iter().find(|reply| reply.is_unknown()) } else { failure };
        if let Some(reply) = deciding.filter(|_| verdict.fails()) {
            verdict.truth = reply.truth_if_unmet();
        }
        let is_answered = replies.iter().any(|reply| reply.outcome.is_ok());
        ProbeResult { verdict, context: is_answered.then_some(context), answer_text: long }
    }

    /// Whether the instance that the question is about leads: one of the probes in the module's `last` holds. A probe that
    /// is about no member does not.
    pub(super) async fn leads(&self, subject: &Instance) -> Verdict {
        let mut verdict = judge::failed("the module has no `last`");
        for probe in subject.module.rolling.last.iter().filter(|probe| self.has_member_for(probe)) {
            let next = self.verdict(probe).await;
            if next.holds() {
                return next;
            }
            if !verdict.is_unknown() {
                verdict = next;
            }
        }
        verdict
    }

    /// The first member for which the module's `last` holds.
    async fn leader(&self) -> Result<&'a Instance, Verdict> {
        let module = self.members.first().map(|member| &member.module);
        let last = module.map_or(&[][..], |module| &module.rolling.last);
        if last.is_empty() {
            return Err(judge::failed("the module has no `last`, which would tell the leader"));
        }
        if last.iter().any(|probe| probe.on == ProbeOn::Leader) {
            return Err(judge::failed("the module's `last` is a probe of the leader, which it has to find"));
        }
        let mut deciding = judge::failed("");
        for member in &self.members {
            let verdict = self.goes_last(member).await;
            if verdict.holds() {
                return Ok(member);
            }
            if !deciding.is_unknown() {
                deciding = verdict;
            }
        }
        Err(judge::verdict(deciding.truth, &format!("no instance is known to lead: {}", deciding.says)))
    }

    fn goes_last<'b>(&'b self, member: &'b Instance) -> BoxFuture<'b, Verdict> {
        Box::pin(async move {
            let scope = ProbeScope { subject: Some(member), needs_success: false, names: Map::new(), ..self.clone() };
            scope.leads(member).await
        })
    }
}
