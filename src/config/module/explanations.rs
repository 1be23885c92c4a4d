//! `because`: what a changed value in a rendered file means, in words for the plan.

use super::kinds::template;
use super::scope::Scope;
use super::texts::Template;
use crate::config::read::{arg, node, prop, text};

node! {
    /// Words for a change that the operator did not write, but that follows from the declaration. The short form of a plan
    /// gives them as the reason of a step, in place of the names of these settings.
    #[derive(Debug, Clone)]
    pub struct Explanation in Scope {
        /// The clause after "because", over the declared instance.
        says: Template = arg("CLAUSE", template(&[])).called("the reason in words").needed(),
        /// The file, by its name in `files`.
        file: String = prop("file", text()).needed(),
        /// The beginnings of the names of settings in that file, separated by blanks.
        settings: Option<String> = prop("settings", text()).optional("the file is added or removed"),
    }
}

impl Explanation {
    /// Whether it is about this setting of its file.
    pub fn covers(&self, setting: &str) -> bool {
        self.settings.iter().flat_map(|all| all.split_whitespace()).any(|beginning| setting.starts_with(beginning))
    }
}
