//! Finds a misspelt `on` in the answer of a platform. Such an answer may be for an instance that only some cases declare, so
//! no single case can tell.

use crate::diag::{Span, Spanned};
use crate::model::ModuleCase;

/// The targets of the answers that the cases of a module have had.
#[derive(Default)]
pub(super) struct AnswerTargets {
    /// Those that name an instance of a case.
    known: Vec<Span>,
    unknown: Vec<Span>,
}

impl AnswerTargets {
    /// Notes which targets of a case name one of its instances.
    pub(super) fn note(&mut self, case: &ModuleCase, is_known: impl Fn(&Spanned<String>) -> bool) {
        for target in of_platforms(case) {
            self.unknown.retain(|span| *span != target.span);
            if !self.known.contains(&target.span) {
                let spans = if is_known(target) { &mut self.known } else { &mut self.unknown };
                spans.push(target.span);
            }
        }
    }

    /// The failures of a case for targets that no case has. Each is reported once.
    pub(super) fn take_unknown(&mut self, case: &ModuleCase) -> Vec<Spanned<String>> {
        let failure = |target: &Spanned<String>| {
            let span = self.unknown.extract_if(.., |span| *span == target.span).next()?;
            Some(Spanned::new(format!("`{}` names no instance of any case with this platform", target.value), span))
        };
        of_platforms(case).filter_map(failure).collect()
    }
}

fn of_platforms(case: &ModuleCase) -> impl Iterator<Item = &Spanned<String>> {
    case.answers.iter().filter(|answer| answer.distance > 0).flat_map(|answer| &answer.on)
}
