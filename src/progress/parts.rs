//! The parts of a run that each get one line: the staging, instances that change together, the settings of a service.

use super::lines::{about, short};
use crate::model::{HostName, InstanceId};
use crate::plan::{GateKind, Plan, Step, StepId, StepKind, Wave};
use crate::render::{self, verb};
use indexmap::{IndexMap, IndexSet};
use std::collections::BTreeMap;
use std::time::Duration;

/// A gate that holds sooner has no line.
const NOTABLE_WAIT: Duration = Duration::from_secs(15);

/// Steps that share a line.
#[derive(Debug)]
pub(super) struct RunPart {
    kind: PartKind,
    /// Its hosts, instances or service.
    pub(super) subject: String,
    /// What it has done at its end: `restarted`.
    pub(super) deed: String,
    pub(super) steps: usize,
    pub(super) done: usize,
    pub(super) began: Option<Duration>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PartKind {
    Staging,
    Gate,
    /// It has no line of its own: it only tidies up, or each of its batches has one.
    Silent,
    Work,
}

/// The parts of a plan. A step that is in none has its own line.
#[derive(Debug)]
pub(super) struct RunParts {
    all: Vec<RunPart>,
    by_step: BTreeMap<StepId, usize>,
}

impl RunParts {
    pub(super) fn of(plan: &Plan) -> Self {
        let (staged, others): (Vec<&Step>, Vec<&Step>) = plan.steps.iter().partition(|step| step.kind.stages());
        let mut parts = Self { all: Vec::new(), by_step: BTreeMap::new() };
        for steps in std::iter::once(staged.as_slice()).chain(others.chunk_by(|one, next| share_line(one, next))) {
            let Some(part) = RunPart::of(steps) else { continue };
            parts.by_step.extend(steps.iter().map(|step| (step.id.clone(), parts.all.len())));
            parts.all.push(part);
        }
        parts
    }

    pub(super) fn index(&self, step: &StepId) -> Option<usize> {
        self.by_step.get(step).copied()
    }

    pub(super) fn get(&self, step: &StepId) -> Option<&RunPart> {
        self.all.get(self.index(step)?)
    }

    pub(super) fn staging(&self) -> Option<&RunPart> {
        self.all.first().filter(|part| part.is_staging())
    }

    /// Notes that a step has begun, and returns its part.
    pub(super) fn begin(&mut self, step: &StepId, at: Duration) -> Option<&RunPart> {
        let part = self.all.get_mut(*self.by_step.get(step)?)?;
        part.began.get_or_insert(at);
        Some(part)
    }

    /// Notes that a step has ended. Returns its part if that was the last step of it.
    pub(super) fn end(&mut self, step: &StepId) -> Option<&RunPart> {
        let part = self.all.get_mut(*self.by_step.get(step)?)?;
        part.done += 1;
        (part.done == part.steps).then_some(part)
    }
}

fn share_line(one: &Step, next: &Step) -> bool {
    match (&one.kind, &next.kind) {
        (StepKind::Roll(roll), StepKind::Roll(other)) => {
            one.after == next.after
                && one.wave == next.wave
                && roll.service == other.service
                && verb(roll) == verb(other)
        }
        (StepKind::Repair { service, .. }, StepKind::Repair { service: other, .. }) => service == other,
        (StepKind::BeginDestroy { .. }, StepKind::BeginDestroy { .. })
        | (StepKind::Destroy { .. }, StepKind::Destroy { .. }) => true,
        _ => false,
    }
}

impl RunPart {
    fn of(steps: &[&Step]) -> Option<Self> {
        let first = steps.first()?;
        let instances = || steps.iter().flat_map(|step| step.kind.instances());
        let hosts = || {
            let of_instances = instances().map(|id: &InstanceId| &id.host);
            render::hosts(
                steps.iter().filter_map(|step| step.kind.host()).chain(of_instances).collect::<Vec<&HostName>>(),
            )
        };
        let canary = if first.wave == Some(Wave::Canary) { "canary " } else { "" };
        let roll_deed = || first.kind.rolls().first().map(|roll| format!("{canary}{}", verb(roll).1));
        let (kind, subject, deed) = match &first.kind {
            kind if kind.stages() => (PartKind::Staging, hosts(), "staged".to_owned()),
            StepKind::Roll(_) => (PartKind::Work, render::instances(instances()), roll_deed()?),
            StepKind::PickNext { .. } => (PartKind::Silent, String::new(), roll_deed()?),
            StepKind::Repair { service, .. } => {
                (PartKind::Work, service.to_string(), written_settings(steps.iter().map(|step| &step.kind)))
            }
            StepKind::Gate { service, gate, .. } => {
                let state = if *gate == GateKind::Healthy { "healthy" } else { "reached its final state" };
                (PartKind::Gate, service.to_string(), state.to_owned())
            }
            StepKind::Destroy { .. } => (PartKind::Work, hosts(), "cleared".to_owned()),
            StepKind::Describe { .. } | StepKind::Collect { .. } | StepKind::BeginDestroy { .. } => {
                (PartKind::Silent, String::new(), String::new())
            }
            _ => return None,
        };
        Some(Self { kind, subject, deed, steps: steps.len(), done: 0, began: None })
    }

    pub(super) fn is_staging(&self) -> bool {
        self.kind == PartKind::Staging
    }

    /// The line at its end.
    pub(super) fn line(&self, at: Duration) -> Option<String> {
        let took = at.saturating_sub(self.began?);
        let is_shown = self.kind != PartKind::Silent && (self.kind != PartKind::Gate || took >= NOTABLE_WAIT);
        is_shown.then(|| about(at, &self.subject, &format!("{} in {}", self.deed, short(took))))
    }
}

/// Such as `set roles, accounts and deleted the undeclared accounts`.
fn written_settings<'a>(steps: impl IntoIterator<Item = &'a StepKind>) -> String {
    let mut by_verb: IndexMap<&str, IndexSet<&str>> = IndexMap::new();
    for step in steps {
        let StepKind::Repair { setting, value, .. } = step else { continue };
        let (verb, name) = match render::deleted_resource(setting.as_str(), value) {
            Some(resource) => ("deleted the undeclared", resource),
            None => ("set", setting.as_str()),
        };
        by_verb.entry(verb).or_default().insert(name);
    }
    let deeds = by_verb.into_iter().map(|(verb, names)| format!("{verb} {}", Vec::from_iter(names).join(", ")));
    deeds.collect::<Vec<_>>().join(" and ")
}

#[cfg(test)]
mod tests {
    use super::written_settings;
    use crate::model::{Name, ServiceName};
    use crate::plan::StepKind;

    #[test]
    fn the_deletion_of_entries_is_called_so() {
        let write = |setting, value: &str| StepKind::Repair {
            service: ServiceName::new("mailer").unwrap(),
            instance: None,
            setting: Name::new(setting).unwrap(),
            value: value.into(),
        };
        let steps = [write("queues", "as declared"), write("undeclared-queues", "deleted")];
        assert_eq!(written_settings(&steps), "set queues and deleted the undeclared queues");
    }
}
