//! Why instances change, in the words of their module where it has some.

use crate::desired::Instance;
use crate::diff::Change;
use crate::inventory::printable;
use crate::model::Explanation;
use crate::plan::{Reason, Step};
use crate::render::{ShownPlan, step_reason, words};
use indexmap::IndexSet;
use std::collections::BTreeSet;

/// Longest clause of a module, in characters.
const LONGEST: usize = 200;

/// Most files that a reason names.
const FILES: usize = 3;

/// `because its metrics are turned on and coord.cfg changes`; `None` for a step that only follows from the one before it.
pub(super) fn reason(step: &Step, shown: &ShownPlan<'_>) -> Option<String> {
    let first = step.kind.rolls().first().and_then(|roll| shown.platform.declared.get(&roll.instance));
    let mut explainer = Explainer { instance: first?, shown, clauses: IndexSet::new(), files: BTreeSet::new() };
    let mut reasons = step.reason.clone();
    for reason in &mut reasons {
        if let Reason::Settings(settings) = reason {
            settings.retain(|one| !explainer.explains(&one.file, |rule| rule.covers(&one.setting.name)));
        }
    }
    for reason in &mut reasons {
        if let Reason::Files(paths) = reason {
            paths.retain(|path| !explainer.explains_file(path));
            if paths.len() > FILES {
                *paths = vec![format!("the content of {}", words::count(paths.len(), "file"))];
            }
        }
    }
    let mut clauses = explainer.clauses;
    clauses.extend(step_reason::clauses(&reasons));
    (!clauses.is_empty()).then(|| format!("because {}", words::and(&Vec::from_iter(clauses))))
}

/// Collects the clauses of a module for the changes of one instance.
struct Explainer<'a> {
    instance: &'a Instance,
    shown: &'a ShownPlan<'a>,
    clauses: IndexSet<String>,
    /// The files that these clauses are about.
    files: BTreeSet<String>,
}

impl Explainer<'_> {
    /// Adds the clause of the first rule that applies to a file. One that can't be rendered explains nothing.
    fn explains(&mut self, file: &str, applies: impl Fn(&Explanation) -> bool) -> bool {
        let rule = self.instance.module.explanations.iter().find(|rule| rule.file == file && applies(rule));
        let Some(Ok(clause)) = rule.map(|rule| self.instance.context.render(&rule.says.0)) else { return false };
        self.clauses.insert(printable(clause.trim(), LONGEST));
        self.files.insert(file.to_owned());
        true
    }

    fn explains_file(&mut self, file: &str) -> bool {
        let comes_or_goes = self.shown.plan.changes.iter().any(|change| match change {
            Change::File { instance, path, from, to, by_hand: false, .. } => {
                *instance == self.instance.id && path == file && (from.is_none() || to.is_none())
            }
            _ => false,
        });
        self.files.contains(file) || (comes_or_goes && self.explains(file, |rule| rule.settings.is_none()))
    }
}
