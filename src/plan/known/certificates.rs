//! The work on the key and the certificate of an instance.

use super::facts::{ChangeLevel, Facts, InstanceState};
use crate::desired::Instance;
use crate::diff::{CertificateFlaw, TlsDifference};
use crate::inventory::{InstanceObservation, TlsObservation};
use crate::plan::{PlanInput, Reason};

/// Adds the work on the certificate of an instance that is not kept stopped. One that is held at its previous generation
/// is renewed like the others: a hold can last longer than a certificate.
pub(in crate::plan) fn add(input: &PlanInput<'_>, facts: &mut Facts<'_>) {
    let Some(now) = input.inventory.observed_at else { return };
    let Some(difference) = TlsDifference::of(facts.declared, facts.observed, now) else { return };
    let becomes_declared = facts.target == facts.declared.content_generation;
    if !(difference.is_in_use || becomes_declared) || !is_part_of_command(input, facts, &difference) {
        return;
    }
    let level = match facts.state {
        InstanceState::Unseen => return,
        // The generation that begins to use the files makes the instance start.
        _ if !difference.is_in_use => facts.level,
        InstanceState::Down => ChangeLevel::Start,
        InstanceState::Up | InstanceState::Unanswered if reloads(facts.declared, &difference) => ChangeLevel::Reload,
        InstanceState::Up | InstanceState::NotReady | InstanceState::Unanswered => ChangeLevel::Restart,
    };
    facts.level = facts.level.max(level);
    if difference.is_in_use {
        facts.reasons.extend(reasons(&difference));
    }
    facts.tls = Some(difference);
}

/// A command renews nothing, so it needs no key of a CA. Only an instance that starts gets what it can't serve without.
fn is_part_of_command(input: &PlanInput<'_>, facts: &Facts<'_>, difference: &TlsDifference) -> bool {
    let is_due = matches!(difference.flaw, Some(CertificateFlaw::Due { .. }));
    match input.options.request {
        None => true,
        Some(_) if facts.level == ChangeLevel::Start => !is_due,
        Some(_) => facts.level == ChangeLevel::Restart && difference.flaw.is_none() && !difference.changes_trust(),
    }
}

/// Whether the instance takes new files while it runs. If the module's condition can't be evaluated, it restarts.
fn reloads(declared: &Instance, difference: &TlsDifference) -> bool {
    let condition = declared.module.tls.as_ref().and_then(|section| section.reloads.as_ref());
    let context = declared.context.with(&difference.changes.for_templates());
    condition.is_some_and(|condition| context.eval_bool(&condition.0).unwrap_or(false))
}

pub(in crate::plan) fn reasons(difference: &TlsDifference) -> impl Iterator<Item = Reason> {
    let certificate = difference.flaw.as_ref().map(|flaw| match flaw {
        CertificateFlaw::Due { .. } => Reason::CertificateDue,
        CertificateFlaw::Expired { .. } => Reason::CertificateExpired,
        _ => Reason::Certificate,
    });
    let trust = difference.changes_trust().then_some(Reason::Trust);
    certificate.into_iter().chain(trust).chain(difference.is_unread.then_some(Reason::CertificateUnread))
}

/// The folder `tls/ROLE` of an instance after a round that has brought it up to date.
pub(in crate::plan) fn predicted(
    declared: &Instance,
    before: &InstanceObservation,
    now: Option<u64>,
) -> Option<TlsObservation> {
    let tls = declared.tls.as_ref()?;
    let mut seen = before.tls.clone().unwrap_or_default();
    match TlsDifference::of(declared, Some(before), now?).and_then(|difference| difference.flaw) {
        Some(CertificateFlaw::InParameters) => seen.files = before.tls_of_parameters(&declared.module)?,
        Some(_) => (seen.is_renewed, seen.files.chain) = (true, Vec::new()),
        None => {}
    }
    seen.files.trusted = tls.trusted.to_vec();
    Some(TlsObservation { replaced: None, is_intact: true, is_in_use: true, ..seen })
}
