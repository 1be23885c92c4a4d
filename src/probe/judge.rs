//! Judges answers: whether one is what the module expects, and a line that says why not.

use super::clauses::{clauses, comparison};
use crate::expr::{Context, ExprError, ExprErrorKind};
use crate::inventory::{Doubt, Truth, Verdict, printable};
use crate::model::{Expr, Probe};

/// Longest line of a verdict, in characters.
const LINE: usize = 700;

/// Longest part of an expression in a message, in characters.
const PART: usize = 200;

/// Longest two sides of a comparison in a message, in bytes.
const SIDES: usize = 120;

/// A verdict that does not hold.
pub(super) fn failed(says: &str) -> Verdict {
    Verdict::no(printable(says, LINE))
}

/// A verdict in words that are safe for a terminal.
pub(super) fn verdict(truth: Truth, says: &str) -> Verdict {
    Verdict { truth, says: printable(says, LINE) }
}

/// A verdict that holds.
pub(super) fn holds(says: &str) -> Verdict {
    Verdict::yes(printable(says, LINE))
}

/// An answer to a probe, ready to be judged.
pub(super) struct ProbeAnswer<'a> {
    pub(super) probe: &'a Probe,
    /// Whether it is a success by its status or exit code.
    pub(super) is_success: bool,
    /// The context of the module's expressions, with the answer in it.
    pub(super) context: &'a Context,
    /// The answer in a few words, for a verdict that holds.
    pub(super) short: &'a str,
    /// The answer in words, for a verdict that does not hold.
    pub(super) long: &'a str,
    /// The instance to name before the module's own words, when the question does not name it.
    pub(super) instance: Option<String>,
}

impl ProbeAnswer<'_> {
    /// Judges by the probe's expression; without one, by whether the answer is a success.
    pub(super) fn judge(&self) -> Verdict {
        let Some(until) = &self.probe.until else {
            return if self.is_success { holds(self.short) } else { self.unmet(self.long) };
        };
        match self.context.eval_bool(&until.0) {
            Ok(true) => holds(self.short),
            Ok(false) => self.unmet(&format!("{}; waiting for {}", self.long, self.false_part(until))),
            Err(error) => {
                let (part, error) = self.broken_part(until, error);
                let part = printable(part, PART);
                failed(&format!("{}; `{part}` can't be evaluated on that: {error}", self.long))
            }
        }
    }

    /// A verdict that does not hold, in the module's own words if it has any.
    fn unmet(&self, default_text: &str) -> Verdict {
        match self.probe.says.as_ref().map(|says| self.context.render(&says.0)) {
            Some(Ok(says)) if !says.trim().is_empty() => match &self.instance {
                Some(instance) => failed(&format!("{instance}: {}", says.trim())),
                None => failed(says.trim()),
            },
            Some(Err(error)) => failed(&format!("{default_text} (its `says` can't be rendered: {error})")),
            _ => failed(default_text),
        }
    }

    /// The part of the expression that does not hold, with the values of its two sides.
    fn false_part(&self, until: &Expr) -> String {
        let part = clauses(&until.0).into_iter().find(|part| self.context.eval_bool(part) == Ok(false));
        let part = part.unwrap_or_else(|| until.0.trim());
        let sides = comparison(part).and_then(|(left, right)| {
            let (left, right) = (self.context.eval(left).ok()?, self.context.eval(right).ok()?);
            Some(format!(" ({left} against {right})")).filter(|sides| sides.len() < SIDES)
        });
        format!("`{}`{}", printable(part, PART), sides.unwrap_or_default())
    }

    /// The part of the expression that can't be evaluated, and why. An expression that takes too long is not tried in
    /// parts.
    fn broken_part<'e>(&self, until: &'e Expr, error: ExprError) -> (&'e str, ExprError) {
        let parts = if error.kind == ExprErrorKind::Limit { Vec::new() } else { clauses(&until.0) };
        let broken = parts.into_iter().find_map(|part| Some((part, self.context.eval_bool(part).err()?)));
        broken.unwrap_or_else(|| (until.0.trim(), error))
    }
}

/// The first of the verdicts that decide whether all hold. A failure decides, whatever is unknown.
fn worst(verdicts: &[Verdict]) -> Option<&Verdict> {
    verdicts.iter().min_by_key(|verdict| match verdict.truth {
        Truth::Fails => 0,
        Truth::Unknown(Doubt::Rejected) => 1,
        Truth::Unknown(Doubt::Unanswered) => 2,
        Truth::Holds => 3,
    })
}

/// Several verdicts as one: it fails if one fails, holds if each holds, and is unknown otherwise.
pub(super) fn all(verdicts: Vec<Verdict>) -> Verdict {
    if let Some(first) = worst(&verdicts).filter(|verdict| !verdict.holds()) {
        return first.clone();
    }
    let says: Vec<String> = verdicts.into_iter().map(|verdict| verdict.says).collect();
    holds(&says.join("; "))
}

/// The verdicts about several instances as one, in fewer words: the first instance, and how many more are like it.
pub(super) fn each(verdicts: &[Verdict]) -> Verdict {
    let Some(first) = worst(verdicts) else { return holds("") };
    let alike = verdicts.iter().filter(|other| other.truth == first.truth).count();
    verdict(first.truth, &and_more(&first.says, alike))
}

/// A text that stands for `alike` similar ones.
pub(super) fn and_more(first: &str, alike: usize) -> String {
    if alike > 1 { format!("{first} (and {} more)", alike - 1) } else { first.to_owned() }
}
