//! `heartbeats`: how to read the numbered lines that instances write, and which of them have arrived.

use super::kinds::param_of;
use super::param_types::ParamType;
use super::probe::{Use, ValueProbe, value_probe, value_probe_for};
use super::scope::Scope;
use crate::config::read::{Part, child, node, prop};
use crate::primitives::Name;

node! {
    /// Numbered lines that each instance writes, and that other services carry to a store.
    #[derive(Debug, Clone)]
    pub struct HeartbeatSection in Scope {
        /// The time between two heartbeats.
        every: Name = duration_param("every"),
        /// A heartbeat that has not arrived after this time is late.
        late: Name = duration_param("late"),
        /// How long a run waits for heartbeats without progress.
        within: Name = duration_param("within"),
        /// The last heartbeat of an instance: a map with `series`, `number`, `time`, and the `clock` of the host.
        written: ValueProbe = child("written", value_probe())
            .needed("`heartbeats` needs `written`", "no `written`", "add written { exec … value=\"…\"; }"),
        /// Makes an instance write heartbeats that test every way through `via`, and then tells the same as `written`.
        burst: Option<ValueProbe> = child("burst", value_probe_for(Use::BURST)).optional(),
        /// What has arrived of `ranges` in `stores`: a map with the `clock` of the store, and the list `series`.
        arrived: ValueProbe = child("arrived", value_probe_for(Use::RANGES))
            .needed("`heartbeats` needs `arrived`", "no `arrived`", "add arrived { http … value=\"…\"; }"),
        /// The most milliseconds between the writing and the arrival of a heartbeat in `ranges`, or `none`.
        longest_delay: Option<ValueProbe> = child("longest-delay", value_probe_for(Use::RANGES)).optional(),
    }
}

fn duration_param(word: &'static str) -> Part<Name, Scope> {
    prop(word, param_of(ParamType::Duration, "duration")).needed()
}
