//! The real [`Services`](crate::host::Services): probes the running services through their own APIs, and judges the
//! answers with the modules' expressions.
//!
//! A question goes through these files: [`services`](Prober) finds the module's probes, `scope` and `one_answer` choose
//! the instances, `request` renders what is sent, `connection` opens TLS and logs in, `http`, `tcp` or `kafka` exchange it
//! over a [`Dial`], and `judge` evaluates the answer.
//!
//! Answers are untrusted: every exchange is bounded in time and size. An answer that can't be evaluated does not hold,
//! and the verdict shows it.

mod answer;
mod backup;
mod clauses;
mod client_identity;
mod collect;
mod connection;
mod dial;
mod differences;
mod exchange;
mod faults;
mod given;
mod heartbeat_states;
mod heartbeats;
mod http;
mod judge;
mod kafka;
mod known_certificates;
mod one_answer;
mod presented;
mod questioning;
mod readers;
mod rejected_secrets;
mod reply;
mod request;
mod requested;
mod resources;
mod running;
mod scope;
mod services;
mod shared_answers;
mod silences;
mod source;
mod sources;
mod status_values;
mod stop_rules;
mod target;
mod tcp;
#[cfg(test)]
mod tests;
mod tls;
mod traffic;
mod tunnels;
mod values;
mod work_left;
mod writes;
mod zone_losses;

pub use collect::{LOOK_WITHIN, observe_services, observe_services_once};
pub use dial::{Dial, DialError, ExecAnswer, ExecLimits, ProgramUser};
pub use given::{GivenAnswers, ProbeRecord, is_named};
pub use heartbeat_states::heartbeat_states;
pub use requested::RequestFailure;
pub use services::Prober;
pub use stop_rules::{check_phase_rules, check_stop_rules, running_with_stop_rules};
pub use tunnels::Tunnels;
pub use zone_losses::judge_zone_losses;
