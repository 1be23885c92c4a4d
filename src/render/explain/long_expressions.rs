//! Folds long expressions. A module's `let`s are expanded in them, so one can fill a screen.

/// What stands in place of a long expression.
pub(super) const FOLDED: &str = "{{…}}";

/// The longest expression that is always shown, in bytes.
const LONGEST: usize = 80;

/// Puts a long expression into the braces of a template, where [`folded`] finds it.
pub(super) fn marked(expression: String) -> String {
    if expression.len() > LONGEST { format!("{{{{ {expression} }}}}") } else { expression }
}

/// A text with [`FOLDED`] for each long `{{ expression }}`.
pub(super) fn folded(text: &str) -> String {
    let (mut result, mut rest) = (String::new(), text);
    while let Some((before, opened)) = rest.split_once("{{ ")
        && let Some((expression, after)) = opened.split_once(" }}")
    {
        if expression.len() > LONGEST {
            result.extend([before, FOLDED]);
        } else {
            result.extend([before, "{{ ", expression, " }}"]);
        }
        rest = after;
    }
    result + rest
}
