//! A change that instances can't make one after the other, by an `outage` of their module. The plan is refused until the
//! operator waives that rule. Then all instances stop, and start together as a service that runs nowhere.

use super::{Service, ServiceProgress, roll};
use crate::diff::ran_with;
use crate::expr::{Context, ExprError};
use crate::model::OutageRule;
use crate::plan::known::facts::{ChangeLevel, Facts, InstanceState};
use crate::plan::known::removed;
use crate::plan::rules::failed_rules;
use crate::plan::sequence::StepDraft;
use crate::plan::{Note, Reason, Refusal, Roll, StepKind, Wave};

/// The help of a rule that knows no other way.
const HELP: &str = "choose a time at which the service may be down";

/// The rules that ask for an outage, each with the context of the first instance that it holds for. A rule that can't be
/// evaluated has its error instead.
pub(in crate::plan) struct OutageCauses<'a>(Vec<(&'a OutageRule, Result<Context, ExprError>)>);

impl<'a> OutageCauses<'a> {
    /// `None` if the service needs no outage. Instances that are surely broken ask for none: they are repaired together anyway.
    pub(in crate::plan) fn of(service: &Service<'_, 'a>) -> Option<Self> {
        let changes_while_serving = |facts: &&Facts<'_>| facts.is_changed() || service.is_doubtful(facts);
        let cause = |rule: &'a OutageRule| {
            let mut changing = service.work().filter(|facts| facts.is_free()).filter(changes_while_serving);
            let (facts, context) = changing.find_map(|facts| Some((facts, context_if_holding(rule, facts)?)))?;
            (!is_left_behind(service, rule, facts)).then_some((rule, context))
        };
        let causes: Vec<_> = service.declared.module.upgrade.outages.iter().filter_map(cause).collect();
        (!causes.is_empty()).then_some(Self(causes))
    }

    /// Stops all instances that change, and then starts all that are down.
    pub(in crate::plan) fn plan(self, service: &mut Service<'_, 'a>) -> ServiceProgress {
        let work: Vec<&Facts<'a>> = service.work().collect();
        if service.known.input.options.canary_only {
            let rest = work.iter().map(|facts| facts.id().clone()).collect();
            service.notes.push(Note::CanaryOnly { service: service.declared.name.clone(), rest });
            return ServiceProgress::Partial;
        }
        self.refuse(service);
        refuse_those_that_stay(service);
        let (waiting, changed): (Vec<_>, Vec<_>) = work.into_iter().partition(|facts| facts.level == ChangeLevel::Wait);
        stop(service, &changed);
        let when_stopped =
            |facts: &&Facts<'a>| Facts { state: InstanceState::Down, level: ChangeLevel::Start, ..(*facts).clone() };
        let stopped: Vec<Facts<'a>> = changed.iter().map(when_stopped).collect();
        service.start_after_outage(stopped.iter().collect(), waiting);
        ServiceProgress::Complete
    }

    fn refuse(self, service: &mut Service<'_, '_>) {
        let (name, module) = (&service.declared.name, &service.declared.module);
        for (rule, context) in self.0 {
            let called = module.rule(rule.name.as_str());
            let in_words = context.and_then(|context| {
                let help = rule.help.as_ref().map(|help| context.render(&help.0)).transpose()?;
                Ok((context.render(&rule.says.0)?, help.unwrap_or_else(|| HELP.to_owned())))
            });
            let (message, help) = match in_words {
                Ok((says, help)) => (format!("{name} is down while all its instances restart: {says}"), help),
                Err(error) => (failed_rules::message(&called, &error), failed_rules::help(module)),
            };
            service.safety.refuse(called.as_str(), message, &help);
        }
    }
}

/// The context of the rule for this instance; `None` if the rule does not hold.
fn context_if_holding(rule: &OutageRule, facts: &Facts<'_>) -> Option<Result<Context, ExprError>> {
    let observed = facts.observed?;
    let context = facts.declared.in_outage_rules(&ran_with(observed)?, &observed.applied);
    context.eval_bool(&rule.condition.0).map(|holds| holds.then_some(context)).transpose()
}

/// Whether an instance is not ready, and is the only running one that lacks the change. It is then repaired alone.
fn is_left_behind(service: &Service<'_, '_>, rule: &OutageRule, facts: &Facts<'_>) -> bool {
    let runs_beside = |other: &&Facts<'_>| other.id() != facts.id() && other.running().is_some();
    let others: Vec<&Facts<'_>> = service.instances().filter(runs_beside).collect();
    // A rule may never hold for other roles, so they don't show that the change has begun.
    let has_peer = others.iter().any(|other| other.id().role == facts.id().role);
    service.is_doubtful(facts) && has_peer && others.iter().all(|other| has_change(rule, other))
}

/// Whether an instance is known not to need the outage. One with the declared generation comes without its record.
fn has_change(rule: &OutageRule, facts: &Facts<'_>) -> bool {
    let Some(observed) = facts.observed else { return false };
    observed.current == Some(facts.after_all_phases.content_generation)
        || ran_with(observed).is_some() && context_if_holding(rule, facts).is_none()
}

/// Refuses the outage while an instance would keep running as it is: it is held, not selected, or removed.
fn refuse_those_that_stay(service: &mut Service<'_, '_>) {
    let (known, name) = (service.known, &service.declared.name);
    let stays = |facts: &&Facts<'_>| {
        let is_left_out = !known.selects(facts) && facts.level == ChangeLevel::Restart;
        facts.running().is_some() && (!facts.is_free() || is_left_out)
    };
    let declared = service.instances().filter(stays).map(|facts| facts.id().to_string());
    let undeclared = removed::running(&known.input, name).into_iter().map(|instance| instance.id.to_string());
    let staying: Vec<String> = declared.chain(undeclared).collect();
    if !staying.is_empty() {
        let message = format!("all instances of {name} must change together, and {} would not", staying.join(", "));
        let help = "select the whole service, release held instances (`esapply release TARGET`), and remove instances in \
                    a run of their own";
        service.safety.refuse(Refusal::MIXED_VERSIONS, message, help);
    }
}

/// Stops those that run, tier by tier in the reverse of their starts. No rule is asked: no instance stays that needs them.
fn stop(service: &mut Service<'_, '_>, changed: &[&Facts<'_>]) {
    for facts in changed {
        service.up.remove(facts.id());
    }
    let members = service.members();
    let draft = |facts: &&Facts<'_>| {
        let actions = vec![roll::stop_process(facts.declared, Some(facts.running()?))];
        let (instance, service) = (facts.id().clone(), facts.declared.service.clone());
        let kind = StepKind::Roll(Roll { instance, service, actions, members: members.clone(), rollback: None });
        Some(StepDraft::new(format!("stop {}", facts.id()), kind, vec![Reason::Outage]).in_wave(Wave::Recreate))
    };
    for tier in service.tiers.iter().rev() {
        service.sequence.group(changed.iter().filter(|facts| tier.has(facts.id())).filter_map(draft).collect());
    }
}
