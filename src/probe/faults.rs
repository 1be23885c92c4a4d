//! Finds the faults that a module describes, and tells those of before a run from new ones.

use super::judge;
use super::scope::ProbeScope;
use super::values::ask;
use crate::expr::Context;
use crate::inventory::{Verdict, printable};
use crate::model::{Expr, FaultRule, Name, ServiceGate, ServiceName, ValueProbe};
use futures::future::join_all;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// How many keys a message names.
const NAMED: usize = 5;

/// For how many of them a plan has the reason. A gate asks in every round, and so only for one.
const EXPLAINED: usize = 3;

/// Longest key and longest reason in a message, in characters.
const KEY: usize = 120;
const REASON: usize = 450;

/// What has a fault, each with its count.
type FaultCounts = BTreeMap<String, u64>;

/// How much of a fault the gates accept.
#[derive(Debug)]
enum AcceptedFault {
    Everything,
    UpTo(FaultCounts),
}

/// What the gates accept, by service and fault. Clones share it.
#[derive(Debug, Clone, Default)]
pub(super) struct AcceptedFaults(Arc<Mutex<BTreeMap<(ServiceName, Name), AcceptedFault>>>);

impl AcceptedFaults {
    /// Accepts what has the fault now.
    pub(super) async fn add_present(
        &self,
        service: &ServiceName,
        rule: &FaultRule,
        scope: &ProbeScope<'_>,
    ) -> Result<(), String> {
        self.add(service, &rule.name, counts(rule, None, scope).await?);
        Ok(())
    }

    pub(super) fn add(&self, service: &ServiceName, fault: &Name, counts: FaultCounts) {
        self.all().insert((service.clone(), fault.clone()), AcceptedFault::UpTo(counts));
    }

    pub(super) fn add_everything(&self, service: &ServiceName, fault: &Name) {
        self.all().insert((service.clone(), fault.clone()), AcceptedFault::Everything);
    }

    /// The verdict of the first fault that blocks a gate. Without one, a fault that can't be read makes the gate unknown.
    pub(super) async fn blocking(
        &self,
        service: &ServiceName,
        rules: &[FaultRule],
        gate: ServiceGate,
        scope: &ProbeScope<'_>,
    ) -> Option<Verdict> {
        let mut unread = None;
        for rule in rules {
            let Some(blocked) = rule.blocks.iter().find(|blocked| blocked.gate == gate) else { continue };
            let mut new = match counts(rule, blocked.condition.as_ref(), scope).await {
                Ok(counts) => counts,
                Err(why) => {
                    unread.get_or_insert(why);
                    continue;
                }
            };
            match self.all().get(&(service.clone(), rule.name.clone())) {
                Some(AcceptedFault::Everything) => continue,
                Some(AcceptedFault::UpTo(before)) => new.retain(|key, count| *count > *before.get(key).unwrap_or(&0)),
                None => new.retain(|_, count| *count > 0),
            }
            if !new.is_empty() {
                return Some(judge::failed(&message(rule, &new, 1, scope).await));
            }
        }
        unread.map(Verdict::unanswered)
    }

    fn all(&self) -> MutexGuard<'_, BTreeMap<(ServiceName, Name), AcceptedFault>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What has the fault and why, in one line; `None` if nothing has it.
pub(super) async fn describe(rule: &FaultRule, scope: &ProbeScope<'_>) -> Result<Option<String>, String> {
    let counts = counts(rule, None, scope).await?;
    Ok(if counts.is_empty() { None } else { Some(message(rule, &counts, EXPLAINED, scope).await) })
}

/// What has the fault. Nothing has it if `condition` is false for the answer to `when`.
async fn counts(rule: &FaultRule, condition: Option<&Expr>, scope: &ProbeScope<'_>) -> Result<FaultCounts, String> {
    let unreadable = |why: String| printable(&format!("the fault `{}` can't be read: {why}", rule.name), REASON);
    if !can_have(rule, scope).map_err(unreadable)? || !scope.has_member_for(&rule.find.probe) {
        return Ok(FaultCounts::new());
    }
    if let Some(when) = &rule.when {
        let answer = answer_to(when, scope).await.map_err(unreadable)?;
        for Expr(must_hold) in std::iter::once(&when.value).chain(condition) {
            if !answer.eval_bool(must_hold).map_err(|error| unreadable(error.to_string()))? {
                return Ok(FaultCounts::new());
            }
        }
    }
    let rows = ask(&rule.find, scope).await.map_err(unreadable)?;
    let counts = rows.as_array().and_then(|rows| rows.iter().map(key_and_count).collect());
    counts.ok_or_else(|| unreadable("`find` must give a list of texts, or of pairs of a text and a count".to_owned()))
}

/// A member may still run with other parameters, and the declared ones count.
fn can_have(rule: &FaultRule, scope: &ProbeScope<'_>) -> Result<bool, String> {
    let Some(Expr(condition)) = &rule.condition else { return Ok(true) };
    let declared = scope.members.iter().find_map(|member| scope.platform.declared.get(&member.id));
    declared.map_or(Ok(false), |member| member.context.eval_bool(condition).map_err(|error| error.to_string()))
}

fn key_and_count(row: &Value) -> Option<(String, u64)> {
    match row.as_array().map(Vec::as_slice) {
        Some([key, count]) => Some((key.as_str()?.to_owned(), count.as_u64()?)),
        _ => Some((row.as_str()?.to_owned(), 1)),
    }
}

/// `SAYS: a, b and 3 more; a: REASON`. Keys that could block a gate come first, and equal reasons are given once.
async fn message(rule: &FaultRule, counts: &FaultCounts, explained: usize, scope: &ProbeScope<'_>) -> String {
    let with_count = |is_zero: bool| counts.iter().filter(move |(_, count)| (**count == 0) == is_zero);
    let keys: Vec<&str> = with_count(false).chain(with_count(true)).take(NAMED).map(|(key, _)| key.as_str()).collect();
    let named: Vec<String> = keys.iter().map(|key| printable(key, KEY)).collect();
    let more = if counts.len() > NAMED { format!(" and {} more", counts.len() - NAMED) } else { String::new() };
    let mut parts = vec![format!("{}: {}{more}", rule.says, named.join(", "))];
    let reasons = join_all(keys.iter().take(explained).map(|key| reason(rule, key, scope))).await;
    for (number, (key, reason)) in named.iter().zip(&reasons).enumerate() {
        let is_repeated = reasons.iter().take(number).any(|earlier| earlier == reason);
        parts.extend(reason.as_ref().filter(|_| !is_repeated).map(|reason| format!("{key}: {reason}")));
    }
    parts.join("; ")
}

/// Why a key has the fault, if the service tells.
async fn reason(rule: &FaultRule, key: &str, scope: &ProbeScope<'_>) -> Option<String> {
    let mut value = Value::Null;
    for probe in &rule.why {
        let mut names = scope.names.clone();
        names.extend([("row".to_owned(), key.into()), ("value".to_owned(), value)]);
        let scope = ProbeScope { names, ..scope.clone() };
        value = ask(probe, &scope).await.ok()?;
    }
    value.as_str().map(|text| printable(text.trim(), REASON)).filter(|text| !text.is_empty())
}

async fn answer_to(question: &ValueProbe, scope: &ProbeScope<'_>) -> Result<Context, String> {
    let result = scope.judge(&question.probe).await;
    result.context.filter(|_| result.verdict.holds()).ok_or(result.verdict.says)
}
