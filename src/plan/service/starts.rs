//! The steps for instances that do not serve: a service that runs nowhere, and the broken instances of one that runs.
//!
//! They may need each other: voters a majority, and one tier the data of another. So all of them get their start or their
//! correction before any of them is judged.

use super::membership::has_never_run;
use super::roll::{self, RollOptions};
use super::waves::Waves;
use super::{Service, joins};
use crate::inventory::{Doubt, Truth, Verdict};
use crate::plan::known::facts::{ChangeLevel, Facts};
use crate::plan::sequence::StepDraft;
use crate::plan::{Members, Note, Reason, Roll, StepKind, Wave};

/// Instances of one service that do not serve.
#[derive(Default)]
struct Broken<'p, 'a> {
    /// They do not run.
    stopped: Vec<&'p Facts<'a>>,
    /// They run, and have a change.
    stuck: Vec<&'p Facts<'a>>,
    /// They run as declared.
    waiting: Vec<&'p Facts<'a>>,
}

impl<'p, 'a> Broken<'p, 'a> {
    fn all(&self) -> Vec<&'p Facts<'a>> {
        [&self.stopped[..], &self.stuck, &self.waiting].concat()
    }
}

/// Why instances are started, and how.
#[derive(Clone, Copy)]
struct Start<'r> {
    wave: Wave,
    manner: RollOptions,
    /// The reason of all of them; `None` when each has its own.
    reason: Option<&'r Reason>,
}

impl Start<'_> {
    /// The step with all actions of an instance.
    fn step(&self, facts: &Facts<'_>, members: &Members) -> StepDraft {
        self.draft(facts, roll::roll(facts, members.clone(), self.manner))
    }

    fn draft(&self, facts: &Facts<'_>, roll: Roll) -> StepDraft {
        let verb = match facts.level {
            ChangeLevel::Start => "start",
            ChangeLevel::Wait => "await",
            _ => "roll",
        };
        let reason = self.reason.map_or_else(|| facts.reasons.clone(), |reason| vec![reason.clone()]);
        let draft = StepDraft::new(format!("{verb} {}", facts.id()), StepKind::Roll(roll), reason);
        StepDraft { no_return: facts.no_return(), ..draft.in_wave(self.wave) }
    }

    /// The step that waits for an instance which an earlier step has started.
    fn wait(&self, facts: &Facts<'_>, members: &Members) -> StepDraft {
        if facts.level == ChangeLevel::Wait {
            return self.step(facts, members);
        }
        let kind = StepKind::Roll(roll::await_only(facts, members.clone()));
        StepDraft::new(format!("await {}", facts.id()), kind, vec![Reason::Follows]).in_wave(self.wave)
    }
}

fn is_unready_and_changes(facts: &Facts<'_>) -> bool {
    facts.runs_unready() && facts.level >= ChangeLevel::Place
}

impl<'p, 'a> Service<'p, 'a> {
    /// Whether the service has never run: all its hosts were observed, and none has a process or data of it.
    pub(in crate::plan) fn is_new(&self) -> bool {
        self.instances().all(has_never_run)
    }

    /// Starts a service that runs nowhere.
    pub(super) fn bootstrap(&mut self, work: &[&'p Facts<'a>]) {
        let first = self.is_new();
        let reason = if first { Reason::New } else { Reason::Revived };
        let manner = RollOptions { first, ..self.manner() };
        let broken = Broken { stopped: work.to_vec(), ..Broken::default() };
        self.bring_up(&broken, Start { wave: Wave::Bootstrap, manner, reason: Some(&reason) });
    }

    /// Starts a service that the plan has stopped. Its instances can't return to their previous generations one by one.
    pub(super) fn start_after_outage<'f>(&mut self, stopped: Vec<&'f Facts<'a>>, waiting: Vec<&'f Facts<'a>>) {
        joins::refuse_start_with_all(self, &stopped);
        let manner = RollOptions { no_rollback: true, ..RollOptions::default() };
        let broken = Broken { stopped, waiting, ..Broken::default() };
        self.bring_up(&broken, Start { wave: Wave::Bootstrap, manner, reason: Some(&Reason::Outage) });
    }

    /// Repairs the instances that do not serve, together. Then those on trial, those that may serve although they are not
    /// ready, and those without a supervisor.
    pub(super) fn repair(&mut self, work: &[&'p Facts<'a>]) {
        let with = |is_wanted: fn(&Facts<'_>) -> bool| work.iter().copied().filter(move |facts| is_wanted(facts));
        let (on_trial, waiting): (Vec<_>, Vec<_>) =
            with(|facts| facts.level == ChangeLevel::Wait).partition(|facts| facts.is_up());
        let (doubtful, stuck): (Vec<_>, Vec<_>) =
            with(is_unready_and_changes).partition(|facts| self.is_doubtful(facts));
        self.notes.extend(waiting.iter().copied().map(waited_for));
        // Without a member that is up nothing can join. The refusal is waived where the others wait for a voter that has joined.
        let can_join = |facts: &&Facts<'_>| !self.up.is_empty() && joins::must_join(self.known, facts);
        let (joining, stopped): (Vec<_>, Vec<_>) = with(|facts| facts.level == ChangeLevel::Start).partition(can_join);
        let broken = Broken { stopped, stuck, waiting };
        match broken.all().as_slice() {
            [] => {}
            [only] => self.repair_batch(&[only]),
            _ => self.bring_up(&broken, Start { wave: Wave::Repair, manner: self.manner(), reason: None }),
        }
        self.check_on_trial(&on_trial);
        let at_once = if doubtful.iter().copied().any(Facts::is_unanswered) { 1 } else { self.batch() };
        for batch in doubtful.chunks(at_once) {
            self.repair_batch(batch);
        }
        let restarted: Vec<&Facts<'a>> = work.iter().copied().filter(|facts| facts.is_repaired_by_restart()).collect();
        if !restarted.is_empty() {
            Waves::one_by_one(self, &restarted);
        }
        for facts in joining {
            joins::add(self, facts);
        }
    }

    /// Gates the instances that serve and were not seen healthy, one after the other. Of a lost wave only the first one
    /// soaks: its gate watches the others, too.
    fn check_on_trial(&mut self, on_trial: &[&Facts<'_>]) {
        let has_waves = self.known.input.platform.rollout.batch.asks_rules();
        for (number, facts) in on_trial.iter().enumerate() {
            if number == 0 || !has_waves {
                self.repair_batch(&[facts]);
            } else {
                let step =
                    Start { wave: Wave::Repair, manner: self.manner(), reason: None }.step(facts, &self.members());
                self.sequence.group(vec![step]);
            }
        }
    }

    /// Whether an instance changes, and may serve although it was not seen ready. Such instances are repaired apart.
    pub(super) fn is_doubtful(&self, facts: &Facts<'_>) -> bool {
        is_unready_and_changes(facts) && self.may_serve(facts)
    }

    /// Whether an instance that is not ready may have clients: it can't be probed, or its service is healthy with it. To
    /// restart all such instances together could be an outage. The waiver `unasked` takes silent instances for broken: voters
    /// that hang need each other to get ready.
    fn may_serve(&self, facts: &Facts<'_>) -> bool {
        facts.is_unanswered()
            || self.known.input.inventory.services.get(&self.declared.name).is_some_and(|answers| {
                answers.ready.get(facts.id()).is_some_and(|verdict| verdict.truth == Truth::Unknown(Doubt::Rejected))
                    || answers.healthy.as_ref().is_some_and(Verdict::holds)
            })
    }

    /// Starts or corrects all of the instances, waits until each is ready, and then until the service is healthy.
    fn bring_up(&mut self, broken: &Broken<'_, 'a>, start: Start<'_>) {
        let all = broken.all();
        let Some(first) = all.first() else { return };
        let waits_apart = all.iter().any(|facts| facts.declared.tier != first.declared.tier);
        // A rollback holds its role at the previous generation. Among several roles, the one that fails its gate need not
        // be the one with the mistake.
        let has_several_roles = all.iter().any(|facts| facts.id().role != first.id().role);
        let no_rollback = start.manner.no_rollback || waits_apart || has_several_roles;
        let start = Start { manner: RollOptions { gated_apart: true, no_rollback, ..start.manner }, ..start };
        let tiers = self.startable_tiers(&broken.stopped);
        self.up.extend(all.iter().map(|facts| facts.id().clone()));
        let members = self.members();
        if waits_apart {
            let launch =
                |facts: &&Facts<'_>| start.draft(facts, roll::without_gates(facts, members.clone(), start.manner));
            // Stuck instances come last: one that has recovered meanwhile waits for the others before it stops.
            for group in tiers.iter().chain([&broken.stuck]) {
                self.sequence.group(group.iter().map(launch).collect());
            }
            let awaited = tiers.iter().flatten().chain(&broken.stuck).chain(&broken.waiting);
            self.sequence.group(awaited.map(|facts| start.wait(facts, &members)).collect());
        } else {
            let changed = broken.stopped.iter().chain(&broken.stuck);
            self.sequence.group(changed.map(|facts| start.step(facts, &members)).collect());
            self.sequence.group(broken.waiting.iter().map(|facts| start.step(facts, &members)).collect());
        }
        self.add_healthy_gate();
    }

    /// The tiers of some instances, in order. A tier starts together with the next one until there is a majority of the
    /// voters.
    fn startable_tiers<'f>(&self, instances: &[&'f Facts<'a>]) -> Vec<Vec<&'f Facts<'a>>> {
        let is_voter = |facts: &&Facts<'_>| facts.declared.votes;
        let majority = match self.instances().filter(is_voter).count() {
            0 => 0,
            voters => voters / 2 + 1,
        };
        let mut voters_up = self.instances().filter(is_voter).filter(|facts| self.up.contains(facts.id())).count();
        let mut tiers: Vec<Vec<&'f Facts<'a>>> = Vec::new();
        let mut can_start_next = true;
        for stage in &self.tiers {
            let tier: Vec<&'f Facts<'a>> = instances.iter().copied().filter(|facts| stage.has(facts.id())).collect();
            voters_up += tier.iter().copied().filter(is_voter).count();
            match tiers.last_mut() {
                _ if tier.is_empty() => {}
                Some(previous) if !can_start_next => previous.extend(tier),
                _ => tiers.push(tier),
            }
            can_start_next = voters_up >= majority;
        }
        tiers
    }

    /// Repairs some instances at the same time, each with its own gates. All of them are up at these gates.
    fn repair_batch(&mut self, batch: &[&Facts<'_>]) {
        self.up.extend(batch.iter().map(|facts| facts.id().clone()));
        let (members, manner, soak) = (self.members(), self.manner(), self.known.input.platform.rollout.soak);
        let step = |facts: &&Facts<'_>| {
            // An instance that an interrupted run was changing is watched like a canary, which it may have been. That
            // works only for a single one: it would take the restarts of others for its own failure.
            let is_watched = batch.len() == 1 && (facts.on_trial() || facts.replaces_generation());
            let manner = RollOptions { soak: is_watched.then_some(soak), ..manner };
            Start { wave: Wave::Repair, manner, reason: None }.step(facts, &members)
        };
        self.sequence.group(batch.iter().map(step).collect());
    }
}

fn waited_for(facts: &Facts<'_>) -> Note {
    let says = facts.reasons.iter().find_map(|reason| match reason {
        Reason::NotReady(says) => Some(says.clone()),
        Reason::Unknown(says) => Some(format!("its state is unknown: {says}")),
        _ => None,
    });
    Note::WaitedFor { instance: facts.id().clone(), says: says.unwrap_or_default() }
}
