//! What the expressions of a probe can see. What they never name is not fetched or made.

use crate::model::Probe;

/// The texts that are evaluated on the answer to a probe, with their `let`s expanded. `None`: they are not known.
#[derive(Clone, Copy)]
pub(super) struct AnswerReaders<'a>(Option<[&'a str; 3]>);

impl<'a> AnswerReaders<'a> {
    /// The probe's condition and message, and a text that its caller evaluates.
    pub(super) fn of(probe: &'a Probe, own: Option<&'a str>) -> Self {
        let until = probe.until.as_ref().map_or("", |until| until.0.value.as_str());
        let says = probe.says.as_ref().map_or("", |says| says.0.value.as_str());
        Self(own.map(|own| [until, says, own]))
    }

    /// Whether they may use a variable.
    pub(super) fn may_use(self, name: &str) -> bool {
        self.any(|text| text.contains(name))
    }

    /// Whether they may read a field of `body`: they name it, or use `body` as a whole.
    pub(super) fn may_read(self, field: &str) -> bool {
        self.any(|text| {
            // This is how `where` and `each` pass it to an expression, whose text stands beside it.
            let text = text.replace("'body': body", "");
            let is_other_field = |after: &str| after.strip_prefix('.').is_some_and(|name| !name.starts_with(field));
            !text.split("body").skip(1).all(is_other_field)
        })
    }

    fn any(self, may_do: impl Fn(&str) -> bool) -> bool {
        self.0.is_none_or(|texts| texts.into_iter().any(may_do))
    }
}

#[cfg(test)]
mod tests {
    use super::AnswerReaders;

    #[test]
    fn a_field_counts_as_read_unless_only_others_are_named() {
        let reads = |text| AnswerReaders(Some(["true", "", text])).may_read("partitions");
        for text in ["body.partitions", "body['partitions']", "(body).x", "answers | map(attribute='body')", "body"] {
            assert!(reads(text), "{text}");
        }
        for text in ["{{ body.brokers }} have no partitions", "where(f('row.id in body.brokers', {'body': body}))"] {
            assert!(!reads(text), "{text}");
        }
    }
}
