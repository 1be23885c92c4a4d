//! Which instances a probe is sent to, and the verdict over their answers.

use super::answer::{Answer, ProbeError, entry};
use super::judge::{self, ProbeAnswer};
use super::request::ProbeRequest;
use super::source::ProbeSource;
use super::target::ProbedInstance;
use crate::desired::{Instance, Platform};
use crate::expr::Context;
use crate::inventory::Verdict;
use crate::model::{InstanceId, Probe, ProbeOn};
use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt as _};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::time::Duration;

/// Most instances that are probed at the same time.
const AT_ONCE: usize = 16;

/// When an instance has not answered for this long, the next one is probed too, if the probe changes nothing.
const PATIENCE: Duration = Duration::from_millis(1500);

const NO_INSTANCE: &str = "no instance can be probed";

/// What a question needs for its probes: the instances, and the names that expressions see beside the answers.
pub(super) struct ProbeScope<'a> {
    pub(super) platform: &'a Platform,
    pub(super) source: &'a ProbeSource,
    /// Instances that may be probed, by name.
    pub(super) members: Vec<&'a Instance>,
    /// Removed instances of the service, which may still run, and may be the only ones that can answer for it: a leader
    /// that leaves leads until it is stopped.
    pub(super) leaving: Vec<&'a Instance>,
    /// Those of them whose own answers do not count, because they were not healthy before, or have answered lately.
    pub(super) unhealthy: &'a BTreeSet<InstanceId>,
    /// The instance that the question is about; a question about a service has none.
    pub(super) subject: Option<&'a Instance>,
    /// Whether `service.expected` is the number of members, and not the declared number of instances.
    pub(super) expects_members: bool,
    /// Whether only a successful answer is judged. For a safety rule, an error has no rows, and no rows look safe.
    pub(super) needs_success: bool,
    /// Further names (`value`).
    pub(super) names: Map<String, Value>,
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
    fn failed(why: &str) -> Self {
        Self { verdict: judge::failed(why), context: None, answer_text: why.to_owned() }
    }

    /// Without an answer that counts.
    fn unanswered(reply: &Reply<'_>, why: &str) -> Self {
        let unknown = reply.outcome.as_ref().is_err_and(ProbeError::is_unknown);
        let failed = Self::failed(why);
        Self { verdict: Verdict { unknown, ..failed.verdict }, ..failed }
    }
}

/// The reply of one instance.
struct Reply<'a> {
    instance: &'a Instance,
    /// What expressions see beside the answer.
    context: Context,
    /// The instance and the request, for messages.
    request: String,
    outcome: Result<Answer, ProbeError>,
}

impl Reply<'_> {
    fn short(&self) -> String {
        match &self.outcome {
            Ok(answer) => format!("{} answered{}", self.request, answer.code()),
            Err(_) => self.long(),
        }
    }

    fn long(&self) -> String {
        match &self.outcome {
            Ok(answer) => format!("{} answered {}", self.request, answer.excerpt()),
            Err(error) => format!("{}: {error}", self.request),
        }
    }

    fn is_success(&self) -> bool {
        self.outcome.as_ref().is_ok_and(Answer::is_plain_success)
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
        Some(Self { members, leaving: self.leaving.clone(), names: self.names.clone(), ..*self })
    }

    /// Sends the probe to the instances that it names, and judges their answers. Instances that do not listen on its
    /// port are left out; if it is about no member, it holds.
    pub(super) async fn judge(&self, probe: &Probe) -> ProbeResult {
        match self.narrowed(probe) {
            None => self.judge_members(probe).await,
            Some(scope) if scope.members.is_empty() => ProbeResult {
                verdict: judge::holds("no instance listens on its port"),
                context: None,
                answer_text: String::new(),
            },
            Some(scope) => scope.judge_members(probe).await,
        }
    }

    async fn judge_members(&self, probe: &Probe) -> ProbeResult {
        match (probe.on, self.subject) {
            (ProbeOn::SelfInstance, Some(subject)) => self.judge_reply(probe, &self.send(probe, subject).await),
            // A question about a service has no *self*: one answer is enough.
            (ProbeOn::SelfInstance, None) | (ProbeOn::Any, _) => self.judge_any(probe).await,
            (ProbeOn::Each, _) => self.judge_each(probe).await,
            (ProbeOn::All, _) => self.judge_all_together(probe).await,
            (ProbeOn::Leader, _) => match self.leader().await {
                Ok(leader) => self.judge_reply(probe, &self.send(probe, leader).await),
                Err(why) => ProbeResult::failed(&why),
            },
        }
    }

    /// The context of expressions: that of the instance that the question is about, else of the probed one.
    fn context(&self, probed: &Instance) -> Context {
        let instance = self.subject.unwrap_or(probed);
        let mut names = self.names.clone();
        let members: Vec<String> = self.members.iter().map(|member| member.id.to_string()).collect();
        if self.expects_members {
            let mut service = instance.context.get("service").unwrap_or_else(|| json!({}));
            if let Some(service) = service.as_object_mut() {
                service.insert("expected".to_owned(), members.len().into());
            }
            names.insert("service".to_owned(), service);
        }
        names.insert("members".to_owned(), members.into());
        names.insert("now".to_owned(), self.source.now().into());
        names.entry("as_declared").or_insert(true.into());
        names.entry("stops_with").or_insert(Value::Array(Vec::new()));
        instance.context.with(&Value::Object(names))
    }

    async fn send(&self, probe: &Probe, instance: &'a Instance) -> Reply<'a> {
        let context = self.context(instance);
        let mut request_text = instance.id.to_string();
        let target = match self.platform.hosts.get(&instance.id.host) {
            Some(host) => Ok(ProbedInstance { instance, host }),
            None => Err(ProbeError::Request(format!("host {} is not declared", instance.id.host))),
        };
        let outcome = match target.and_then(|target| Ok((target, ProbeRequest::render(probe, target, &context)?))) {
            Ok((target, request)) => {
                request_text = format!("{request_text}: {request}");
                self.source.answer(self.platform, target, probe, &request).await
            }
            Err(error) => Err(error),
        };
        Reply { instance, context, request: request_text, outcome }
    }

    fn judge_reply(&self, probe: &Probe, reply: &Reply<'_>) -> ProbeResult {
        let long = reply.long();
        let answer = match &reply.outcome {
            Ok(answer) if !self.needs_success || answer.is_plain_success() => answer,
            _ => return ProbeResult::unanswered(reply, &long),
        };
        let context = reply.context.with(&Value::Object(answer.names()));
        let names_instance = matches!(probe.on, ProbeOn::Each | ProbeOn::Leader);
        let answer = ProbeAnswer {
            probe,
            is_success: answer.is_plain_success(),
            context: &context,
            short: &reply.short(),
            long: &long,
            instance: names_instance.then(|| reply.instance.id.to_string()),
        };
        ProbeResult { verdict: self.source.judged(probe, answer.judge()), context: Some(context), answer_text: long }
    }

    /// Judges the answer of the first member, by name, that gives one. After HTTP 5xx or 429 the next member is
    /// probed; if none does better, the error counts. A question that no member answers goes to removed instances.
    async fn judge_any(&self, probe: &Probe) -> ProbeResult {
        let mut failures = match self.first_answer(probe, &self.members).await {
            Ok(reply) => return self.judge_reply(probe, &reply),
            Err(failures) => failures,
        };
        failures.sort_by(|a, b| a.instance.id.cmp(&b.instance.id));
        if let Some(reply) = failures.iter().find(|reply| reply.outcome.is_ok()) {
            return self.judge_reply(probe, reply);
        }
        let Some(first) = failures.first() else { return ProbeResult::failed(NO_INSTANCE) };
        if ProbeRequest::only_reads(probe) {
            let leaving: Vec<_> = self.leaving.iter().copied().filter(|one| one.is_probed_by(probe)).collect();
            if let Ok(reply) = self.first_answer(probe, &leaving).await {
                return self.judge_reply(probe, &reply);
            }
        }
        ProbeResult::unanswered(first, &judge::and_more(&first.long(), failures.len()))
    }

    /// The first answer of an instance that can serve, or else the replies of these instances. A request that changes
    /// something is sent to one at a time, and to no third after two that did not answer in time: they are all busy then,
    /// and each would add its time limit.
    async fn first_answer(&self, probe: &Probe, instances: &[&'a Instance]) -> Result<Reply<'a>, Vec<Reply<'a>>> {
        let mut waiting = instances.iter().copied();
        let mut requests: FuturesUnordered<BoxFuture<'_, Reply<'a>>> = FuturesUnordered::new();
        let mut failures: Vec<Reply<'a>> = Vec::new();
        let only_reads = ProbeRequest::only_reads(probe);
        loop {
            if requests.is_empty() {
                let too_late = failures.iter().filter(|reply| matches!(reply.outcome, Err(ProbeError::TooLong(_))));
                match waiting.next() {
                    Some(member) if only_reads || too_late.count() < 2 => {
                        requests.push(Box::pin(self.send(probe, member)));
                    }
                    _ => return Err(failures),
                }
            }
            let patience = async {
                if only_reads {
                    tokio::time::sleep(PATIENCE).await;
                } else {
                    std::future::pending::<()>().await;
                }
            };
            tokio::select! {
                Some(reply) = requests.next() => match &reply.outcome {
                    Ok(answer) if !answer.is_unavailable() => return Ok(reply),
                    _ => failures.push(reply),
                },
                () = patience => if let Some(member) = waiting.next() {
                    requests.push(Box::pin(self.send(probe, member)));
                },
            }
        }
    }

    async fn send_to_all(&self, probe: &Probe) -> Vec<Reply<'a>> {
        self.send_to(probe, &self.members).await
    }

    async fn send_to(&self, probe: &Probe, members: &[&'a Instance]) -> Vec<Reply<'a>> {
        // Collected first: a stream over the borrowed list would not be `Send` for all lifetimes.
        let requests: Vec<BoxFuture<'_, Reply<'a>>> =
            members.iter().map(|member| Box::pin(self.send(probe, member)) as BoxFuture<'_, _>).collect();
        futures::stream::iter(requests).buffered(AT_ONCE).collect().await
    }

    /// Members whose own answer does not hold.
    pub(super) async fn failing(&self, probe: &Probe) -> BTreeSet<InstanceId> {
        let replies = self.send_to_all(probe).await;
        let replies = replies.iter().filter(|reply| reply.instance.is_probed_by(probe));
        let failing = replies.filter(|reply| !self.judge_reply(probe, reply).verdict.holds);
        failing.map(|reply| reply.instance.id.clone()).collect()
    }

    /// Judges the answer of each member on its own: every one must hold.
    async fn judge_each(&self, probe: &Probe) -> ProbeResult {
        if self.members.is_empty() {
            return ProbeResult::failed(NO_INSTANCE);
        }
        let counted: Vec<_> = self.members.iter().copied().filter(|one| !self.unhealthy.contains(&one.id)).collect();
        let replies = self.send_to(probe, &counted).await;
        let verdicts: Vec<Verdict> = replies.iter().map(|reply| self.judge_reply(probe, reply).verdict).collect();
        let verdict = judge::each(&verdicts);
        ProbeResult { answer_text: verdict.says.clone(), verdict, context: None }
    }

    /// Judges all answers at once: the expression sees them as `answers`.
    async fn judge_all_together(&self, probe: &Probe) -> ProbeResult {
        let replies = self.send_to_all(probe).await;
        let Some(first) = replies.first() else {
            return ProbeResult::failed(NO_INSTANCE);
        };
        let failure = replies.iter().find(|reply| !reply.is_success());
        if let Some(reply) = failure.filter(|_| self.needs_success) {
            return ProbeResult::failed(&reply.long());
        }
        let entry = |reply: &Reply<'_>| entry(&reply.instance.id.to_string(), &reply.outcome);
        let entries: Vec<Value> = replies.iter().map(entry).collect();
        let context = first.context.with(&json!({ "answers": entries }));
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
        let verdict = self.source.judged(probe, answer.judge());
        let is_answered = replies.iter().any(|reply| reply.outcome.is_ok());
        ProbeResult { verdict, context: is_answered.then_some(context), answer_text: long }
    }

    /// Whether the instance that the question is about leads: one of the probes in the module's `last` holds. A probe that
    /// is about no member does not.
    pub(super) async fn leads(&self, subject: &Instance) -> Verdict {
        let mut verdict = judge::failed("the module has no `last`");
        for probe in subject.module.rolling.last.iter().filter(|probe| self.has_member_for(probe)) {
            verdict = self.judge(probe).await.verdict;
            if verdict.holds {
                break;
            }
        }
        verdict
    }

    /// The first member for which the module's `last` holds.
    async fn leader(&self) -> Result<&'a Instance, String> {
        let module = self.members.first().map(|member| &member.module);
        let last = module.map_or(&[][..], |module| &module.rolling.last);
        if last.is_empty() {
            return Err("the module has no `last`, which would tell the leader".to_owned());
        }
        if last.iter().any(|probe| probe.on == ProbeOn::Leader) {
            return Err("the module's `last` is a probe of the leader, which it has to find".to_owned());
        }
        let mut why = String::new();
        for member in &self.members {
            let verdict = self.goes_last(member).await;
            if verdict.holds {
                return Ok(member);
            }
            why = verdict.says;
        }
        Err(format!("no instance is known to lead: {why}"))
    }

    fn goes_last<'b>(&'b self, member: &'b Instance) -> BoxFuture<'b, Verdict> {
        let (members, leaving) = (self.members.clone(), self.leaving.clone());
        Box::pin(async move {
            let scope = ProbeScope {
                platform: self.platform,
                source: self.source,
                members,
                leaving,
                unhealthy: self.unhealthy,
                subject: Some(member),
                expects_members: self.expects_members,
                needs_success: false,
                names: Map::new(),
            };
            scope.leads(member).await
        })
    }
}
