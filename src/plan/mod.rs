//! The plan: an ordered graph of steps, as data. [`plan`] is pure: the same input gives the same bytes.
//!
//! A plan leaves the executor one choice ([`StepKind::PickNext`]), because the leader is known only during the run.
//! What the plan leaves out, and why, is in the [`PlanReport`] beside it.
//!
//! Read `commands/planner.rs` first. Each folder imports only those above it:
//!
//! | folder | job | state |
//! | --- | --- | --- |
//! | `data` | the plan, its steps and its saved form | `Plan` |
//! | `known` | changes, and the facts about each instance | `Known` |
//! | `rules` | refusals and warnings | `Safety` |
//! | `service` | the steps of one service | `Service` |
//! | `steps` | the steps on hosts, and the order of all steps | `AllRounds` |
//! | `requirements` | what instances need of their hosts | `RequirementTable` |
//! | `commands` | the plan of each command | `PlanParts` |
//! | `maintenance` | the plan of `esapply maintain` | `MaintenancePlan` |

mod commands;
mod data;
mod input;
mod known;
mod maintenance;
mod maintenance_request;
mod requirements;
mod rules;
mod sequence;
mod service;
mod steps;
#[cfg(test)]
pub(crate) mod tests;

pub use commands::plan;
pub use commands::rehearsal::{rehearsal, rehearsal_on};
pub use data::action::Action;
pub use data::action_kind::ActionKind;
pub use data::expected_waves::ExpectedWaves;
pub use data::fingerprint::{Fingerprint, Reliance, Stale};
pub use data::heartbeat_gates::{HeartbeatGate, HeartbeatGates};
pub use data::members::Members;
pub use data::reason::{FileSetting, Reason, Refusal, Summary, Warning};
pub use data::report::{Note, PlanReport, WhyStays};
pub use data::requirement_check::{RequirementCheck, RequirementState};
pub use data::roll::Roll;
pub use data::saved::{BadPlan, Provenance, Saved};
pub use data::step::{CertificateSource, Deletion, GateKind, PickRule, Step, StepId, StepKind, Wave};
pub use data::together::Together;
pub use data::{FORMAT, LaterRound, Outcome, Plan};
pub use input::{CommitOrder, PlanInput, PlanOptions, Request, Target, UnknownTarget};
pub use known::predict::running_instance;
pub use maintenance::{MaintenancePlan, plan_maintenance};
pub use maintenance_request::{MaintenanceRequest, MaintenanceWork};
pub use requirements::requirement_checks;
pub use rules::budget::{Budget, Voters};
pub use rules::faults::health_waiver;
pub use rules::singleton::declared_twice;
pub use rules::stops::PhaseRule;

pub use crate::diff::{TlsChanges, rounds};
