//! A plan with everything that its formats show.

use crate::desired::Platform;
use crate::diag::Place;
use crate::inventory::Durations;
use crate::model::RoleId;
use crate::plan::{Plan, PlanReport};
use std::collections::BTreeMap;

/// A plan with everything that its formats show.
#[derive(Debug, Clone, Copy)]
pub struct ShownPlan<'a> {
    /// The plan.
    pub plan: &'a Plan,
    /// What the plan leaves out, and why.
    pub report: &'a PlanReport,
    /// The platform that the plan is for.
    pub platform: &'a Platform,
    /// How long actions took in earlier runs.
    pub durations: &'a Durations,
    /// Where roles are declared, for annotations.
    pub places: &'a RolePlaces,
}

/// Where roles are declared.
pub type RolePlaces = BTreeMap<RoleId, Place>;
