//! The look of `esplan init` at a host that no file declares yet.

use super::answer::{BadAnswer, sections};
use super::facts::NEED_FUNCTIONS;
use super::names::HostAddresses;
use super::request::OBSERVE_FUNCTIONS;
use crate::model::{script_with_functions, sh_quote};

/// What `esplan init` learns of a host before it writes the file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FirstLook {
    /// Whether the login user is not root, and becomes it with `sudo -n`.
    pub needs_sudo: bool,
    /// The names of all hosts, as this one sees them.
    pub addresses: HostAddresses,
}

/// The script for a [`FirstLook`] at a host that is to resolve these names.
pub fn first_look_request(names: &[&str]) -> String {
    let names: Vec<String> = names.iter().map(|name| sh_quote(name)).collect();
    let mut calls = format!("say '[observation 1]'\nsay '[needs]'\nneed_addresses\nneed_names {}\n", names.join(" "));
    calls.push_str("is_root || ! sudo -n -- /bin/sh -c : >/dev/null 2>&1 || say sudo\nsay '[end]'\nflush\n");
    script_with_functions(&[OBSERVE_FUNCTIONS, NEED_FUNCTIONS].concat(), &calls)
}

impl FirstLook {
    /// Reads the answer to [`first_look_request`].
    pub fn parse(answer: &[u8]) -> Result<Self, BadAnswer> {
        let mut look = Self::default();
        for section in sections(answer)? {
            for line in &section.lines {
                match line.split_once(' ').unwrap_or((line, "")) {
                    ("name", words) => look.addresses.take_name(words),
                    ("addresses", words) => look.addresses.take_own(words),
                    ("sudo", _) => look.needs_sudo = true,
                    _ => return Err(section.garbage(line)),
                }
            }
        }
        Ok(look)
    }
}
