//! Plans and states in every format, for people and for programs. The same input gives the same bytes.
//!
//! All text is readable without colour. Text of hosts and services is made safe to print.

mod actions;
pub mod cases;
mod change_groups;
mod change_line;
mod changes;
mod compare;
mod deletions;
mod destroy_steps;
mod duration;
mod explain;
mod faults;
pub mod findings;
mod fold;
mod format;
mod gates;
mod github;
mod graph;
mod headline;
mod history;
mod host_requirements;
mod html;
mod jobs;
mod json;
mod junit;
mod lanes;
mod maintenance;
mod markdown;
mod notes;
mod service_steps;
mod shown_plan;
mod staged_steps;
mod status;
mod step_group;
mod step_groups;
mod step_reason;
mod steps;
mod style;
#[cfg(test)]
mod tests;
mod text;
mod text_writer;
mod waves;
mod words;
mod zones;

pub use compare::{Changed, Comparison, FileDifference, HostDifference, ValueChange, compare};
pub use duration::{takes, takes_text};
pub use explain::explain;
pub use faults::FaultStatus;
pub use fold::{hosts, instances};
pub use format::{Format, plan};
pub use gates::{GateState, Gates, ServiceGates, gates};
pub use graph::{GraphFormat, graph};
pub use history::History;
pub use host_requirements::needs;
pub use jobs::{JobList, JobStatus, jobs};
pub use json::{json, printable as printable_json};
pub use maintenance::maintenance;
pub use shown_plan::{RolePlaces, ShownPlan};
pub use status::{InstanceStatus, ServiceStatus, Status, status};
pub use text::text;
pub use text_writer::{DiffStyle, TextOptions};
pub use words::{bytes, count, duration};
pub use zones::{ZoneFinding, ZoneStatus};
