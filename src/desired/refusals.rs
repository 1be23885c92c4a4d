//! Declarations that their module can't make work: `refuse` in modules.

use super::draft::InstanceDraft;
use super::render::Renderer;
use crate::diag::{Code, Diag};

/// Reports a declaration that its module can't make work; `None` when a condition can't be evaluated.
pub(super) fn refuse(draft: &InstanceDraft<'_>, renderer: &mut Renderer<'_>) -> Option<bool> {
    for refusal in &draft.module.refusals {
        if renderer.holds(Some(&refusal.when))? {
            let says = renderer.text(&refusal.says)?;
            let diag = Diag::at(Code::Unsupported, draft.role.span, says).help(refusal.help.clone());
            renderer.report(diag.by_rule(refusal.when.0.span));
            return Some(true);
        }
    }
    Some(false)
}
