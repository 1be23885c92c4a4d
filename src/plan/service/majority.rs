//! A setting that is a majority: as many voters have to agree. It must never be half of the voters or less, or two
//! halves could agree without each other; nor more than the voters that are up, or none could agree.
//!
//! It is raised before voters join and lowered after they have left, and set for all members at once, because files are
//! exchanged one after the other. The vendor's guide and ECK do the same.

use crate::desired::{DesiredService, Instance};
use crate::model::{InstanceId, Name};
use crate::plan::known::majority_settings::is_in_use;
use crate::plan::known::removed::{self, RemovedInstance};
use crate::plan::sequence::StepDraft;
use crate::plan::{PlanInput, Reason, StepKind};
use std::collections::BTreeSet;

/// Whether a setting of a service is a majority.
pub(in crate::plan) fn is_majority(service: &DesiredService, setting: &Name) -> bool {
    service.module.settled.iter().any(|rule| rule.majority && rule.setting == *setting)
}

const fn majority_of(voters: u64) -> u64 {
    voters / 2 + 1
}

fn count_voters<'a>(instances: impl Iterator<Item = &'a Instance>) -> u64 {
    u64::try_from(instances.filter(|instance| instance.votes).count()).unwrap_or(u64::MAX)
}

/// The voters among some instances.
fn voters_in(input: &PlanInput<'_>, ids: &BTreeSet<InstanceId>) -> u64 {
    count_voters(ids.iter().filter_map(|id| input.platform.instance(id)))
}

/// All voters: the declared ones, and the removed ones that run.
fn all_voters(input: &PlanInput<'_>, service: &DesiredService) -> u64 {
    let declared = service.instances.iter().filter_map(|id| input.platform.declared.get(id));
    count_voters(declared.chain(removed::running(input, &service.name)))
}

/// The value to set while these instances are up. It rises only as far as voters are up. Voters that do not serve never
/// lower it: they may be cut off and still vote.
fn value_for(input: &PlanInput<'_>, service: &DesiredService, up: &BTreeSet<InstanceId>) -> u64 {
    let observed = observed_settings(input, service).into_iter().filter_map(|(_, value)| u64::try_from(value).ok());
    let upper_limit = voters_in(input, up).max(observed.max().unwrap_or(0));
    majority_of(all_voters(input, service)).min(upper_limit).max(1)
}

/// The settings that are a majority at the declared version, with their observed values.
fn observed_settings<'a>(input: &PlanInput<'_>, service: &'a DesiredService) -> Vec<(&'a Name, i64)> {
    let answers = input.inventory.services.get(&service.name);
    // `failed_rules` has the rules that fail.
    let rules = service.module.settled.iter().filter(|rule| is_in_use(input, service, rule) == Ok(true));
    let value = |setting: &Name| answers?.settings.get(setting)?.as_ref().ok()?.as_i64();
    rules.filter_map(|rule| Some((&rule.setting, value(&rule.setting)?))).collect()
}

fn set(service: &DesiredService, verb: &str, setting: &Name, value: u64, reason: Reason) -> StepDraft {
    let (service, setting) = (service.name.clone(), setting.clone());
    let id = format!("{verb} {setting} of {service}");
    StepDraft::new(id, StepKind::Repair { service, instance: None, setting, value: value.into() }, vec![reason])
}

/// Sets the value before anything is rolled: as high as possible for the voters that join. Where voters are removed it
/// is set also when it is right already, because the files of the others change before the removal and must not lower
/// it earlier.
pub(in crate::plan) fn early(
    input: &PlanInput<'_>,
    service: &DesiredService,
    up: &BTreeSet<InstanceId>,
) -> Vec<StepDraft> {
    let value = value_for(input, service, up);
    let draft = |(setting, observed): (&Name, i64)| {
        if u64::try_from(observed).ok() != Some(value) {
            return Some(set(service, "repair", setting, value, Reason::NotSettled));
        }
        let must_keep = removed::voters_are_removed(input, service);
        must_keep.then(|| set(service, "keep", setting, value, Reason::UntilLeft))
    };
    observed_settings(input, service).into_iter().filter_map(draft).collect()
}

/// Raises the value when new voters are up.
pub(in crate::plan) fn raise(
    input: &PlanInput<'_>,
    service: &DesiredService,
    up_before: &BTreeSet<InstanceId>,
    up: &BTreeSet<InstanceId>,
) -> Vec<StepDraft> {
    let value = value_for(input, service, up);
    if up_before.is_empty() || value <= value_for(input, service, up_before) {
        return Vec::new();
    }
    let settings = observed_settings(input, service).into_iter();
    settings.map(|(setting, _)| set(service, "raise", setting, value, Reason::Follows)).collect()
}

/// The value while instances are removed one after the other.
pub(in crate::plan) struct LoweredMajority {
    value: u64,
    voters: u64,
}

/// The steps that lower the value for one removal.
#[derive(Default)]
pub(in crate::plan) struct LoweringSteps {
    /// Before the removal, when too few voters are up afterwards to set it.
    pub(in crate::plan) before: Vec<StepDraft>,
    pub(in crate::plan) after: Vec<StepDraft>,
}

impl LoweredMajority {
    pub(in crate::plan) fn new(input: &PlanInput<'_>, service: &DesiredService, up: &BTreeSet<InstanceId>) -> Self {
        Self { value: value_for(input, service, up), voters: all_voters(input, service) }
    }

    /// Lowers the value for the removal of one instance; `up` are the instances that are up after it.
    pub(in crate::plan) fn remove(
        &mut self,
        input: &PlanInput<'_>,
        service: &DesiredService,
        removed: &RemovedInstance<'_>,
        up: &BTreeSet<InstanceId>,
    ) -> LoweringSteps {
        // A voter that does not run is not among `self.voters`.
        if !removed.instance.votes || !removed.runs() {
            return LoweringSteps::default();
        }
        self.voters = self.voters.saturating_sub(1);
        let (previous, voters_up) = (self.value, voters_in(input, up));
        self.value = majority_of(self.voters).min(previous);
        if self.value == previous || voters_up == 0 {
            return LoweringSteps::default();
        }
        let verb = format!("when {} leaves lower", removed.id());
        let settings = observed_settings(input, service).into_iter();
        let drafts = settings.map(|(setting, _)| set(service, &verb, setting, self.value, Reason::Follows)).collect();
        if voters_up < previous {
            LoweringSteps { before: drafts, after: Vec::new() }
        } else {
            LoweringSteps { before: Vec::new(), after: drafts }
        }
    }
}
