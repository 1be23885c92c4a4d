//! `batch` in `rollout`: which instances change at the same time after the canary.

use super::hosts::HostSpec;
use super::role::Role;
use crate::config::read::report::quoted;
use crate::config::read::values::{ExpectedValue, FromKdl, Raw};
use crate::config::read::{Cx, Kind, Node, Part, arg, parts, prop, share};
use crate::diag::{Code, Diag, nearest};
use crate::primitives::{HostName, Share};
use indexmap::IndexMap;
use std::collections::BTreeSet;
use std::fmt;

/// Which instances change at the same time after the canary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Batch {
    /// So many by name, and at most the module's `max-unavailable`.
    Share(Share),
    /// Those of one zone, as far as they are safe to stop together.
    Zone {
        /// The most in one wave.
        up_to: Option<Share>,
    },
    /// Any that are safe to stop together.
    Safe {
        /// The most in one wave.
        up_to: Share,
    },
}

impl Batch {
    /// The most instances that change together, in a service that has `all`.
    pub fn most(self, all: usize) -> usize {
        match self {
            Self::Share(share) | Self::Zone { up_to: Some(share) } | Self::Safe { up_to: share } => share.of(all),
            Self::Zone { up_to: None } => all,
        }
    }

    /// Whether the safety rules of a module may allow more instances to stop than its `max-unavailable`.
    pub const fn asks_rules(self) -> bool {
        !matches!(self, Self::Share(_))
    }
}

impl From<u32> for Batch {
    fn from(count: u32) -> Self {
        Self::Share(count.into())
    }
}

impl fmt::Display for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Share(share) => write!(f, "{share}"),
            Self::Zone { up_to: None } => write!(f, "zone"),
            Self::Zone { up_to: Some(share) } => write!(f, "zone up-to={share}"),
            Self::Safe { up_to } => write!(f, "safe up-to={up_to}"),
        }
    }
}

/// The value of `batch`, without its property.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BatchWord {
    Share(Share),
    Zone,
    Safe,
}

const WHAT: &str = "a whole number, a percentage such as \"25%\", \"zone\" or \"safe\"";

const NOT_ZERO: &str = "with 0 a rollout would never end";

/// The content of the node `batch`.
pub(super) fn batch() -> Part<Batch, ()> {
    let word = Kind::new(WHAT, read_word)
        .only(|word| ExpectedValue::new("1 or more").help(NOT_ZERO).unless(*word != BatchWord::Share(Share::Count(0))));
    let written = parts! {
        /// A number or a percentage is capped by the module's `max-unavailable`. `zone`: the instances of one zone, as far
        /// as they are safe to stop together. `safe`: any instances that are safe to stop together.
        word = arg("WHICH", word).without_node("1"),
        /// The most instances in one wave of `zone` or `safe`.
        up_to = prop("up-to", share(NOT_ZERO)).optional("the whole zone; `safe` needs it"),
        => (word, up_to)
    };
    written.and_then(|(word, up_to), node, ()| with_limit(word, up_to, node))
}

fn read_word(raw: &Raw<'_>) -> Result<BatchWord, ExpectedValue> {
    match raw.value.as_string() {
        Some("zone") => Ok(BatchWord::Zone),
        Some("safe") => Ok(BatchWord::Safe),
        text => Share::from_kdl(raw).map(BatchWord::Share).map_err(|_| {
            let near = text.and_then(|text| nearest(text, ["zone", "safe"]));
            let help = near.map(|near| format!("did you mean \"{near}\"?"));
            ExpectedValue { help, ..ExpectedValue::new(WHAT) }
        }),
    }
}

fn with_limit(word: BatchWord, up_to: Option<Share>, node: &Node<'_>) -> Option<Batch> {
    match (word, up_to) {
        (BatchWord::Share(share), _) => {
            node.takes_no_prop("up-to", "after a number");
            Some(Batch::Share(share))
        }
        (BatchWord::Zone, up_to) => Some(Batch::Zone { up_to }),
        (BatchWord::Safe, Some(up_to)) => Some(Batch::Safe { up_to }),
        // Its value is wrong, which is reported.
        (BatchWord::Safe, None) if node.has_prop("up-to") => None,
        (BatchWord::Safe, None) => {
            let diag = Diag::at(Code::Missing, node.span(), "`batch \"safe\"` needs `up-to=…`");
            let help = "add the most instances that may stop together: batch \"safe\" up-to=5";
            node.cx.fail(diag.label("`up-to` is not set").help(help))
        }
    }
}

/// Reports the hosts that have a role and no zone, if the rollout goes by zone.
pub(super) fn check_zones(batch: Batch, hosts: &IndexMap<HostName, HostSpec>, roles: &[Role], cx: &Cx) {
    if !matches!(batch, Batch::Zone { .. }) {
        return;
    }
    let used: BTreeSet<&HostName> = roles.iter().flat_map(|role| &role.hosts).map(|host| &host.value).collect();
    let lacks_zone = |host: &&HostSpec| host.zone.is_none() && used.contains(&host.name.value);
    let without_zone: Vec<&HostSpec> = hosts.values().filter(lacks_zone).collect();
    let Some(first) = without_zone.first() else { return };
    let names: Vec<&str> = without_zone.iter().map(|host| host.name.as_str()).collect();
    let verb = if names.len() == 1 { "has" } else { "have" };
    let message = format!("the rollout has `batch \"zone\"`, and {} {verb} no zone", quoted(&names));
    let help = "add zone=\"…\" to each host; without zones, write batch \"safe\" up-to=5";
    cx.report(Diag::at(Code::Missing, first.name.span, message).label("`zone` is not set").help(help));
}
