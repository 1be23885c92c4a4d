//! Compares texts and verdicts with what a case expects. Each function returns what differs, in words.

use crate::inventory::printable;
use crate::model::{ExpectedText, ExpectedVerdict, FileFormat};
use crate::settings::{self, SettingValue};

/// Most lines of a text that a failure shows.
const SHOWN_LINES: usize = 60;

/// Longest line of it, in characters.
const SHOWN_WIDTH: usize = 400;

/// What is not as expected, in words.
pub(super) type Unmet = Result<(), String>;

/// `what` names the text. Without a format it has no settings.
pub(super) fn compare(what: &str, text: &str, format: Option<FileFormat>, expected: &ExpectedText) -> Unmet {
    let missing = expected.has.iter().filter(|part| !has(text, part)).map(|part| format!("{what} lacks `{part}`"));
    let unwanted = expected.lacks.iter().filter(|part| has(text, part)).map(|part| format!("{what} has `{part}`"));
    let mut differences: Vec<String> = missing.chain(unwanted).collect();
    if !expected.settings.is_empty() {
        let format =
            format.ok_or_else(|| format!("the format of {what} is not known: use `has` in place of `setting`"))?;
        let found = settings::parse(format, text)
            .map_err(|error| format!("{what} can't be parsed: {error}\n{}", shown(text)))?;
        for (name, expected) in &expected.settings {
            let value = found.iter().rfind(|setting| setting.name() == *name).map(|setting| items(&setting.value));
            if value != *expected {
                let in_words = |value: &Option<Vec<String>>| {
                    value.as_ref().map_or("not set".to_owned(), |items| format!("`{}`", items.join("` `")))
                };
                differences.push(format!(
                    "{name} in {what} should be {}, and is {}",
                    in_words(expected),
                    in_words(&value)
                ));
            }
        }
    }
    if differences.is_empty() { Ok(()) } else { Err(format!("{}\n{}", differences.join("\n"), shown(text))) }
}

/// `message` is `None` if the gate or rule holds.
pub(super) fn compare_verdict(what: &str, message: Option<&str>, expected: &ExpectedVerdict) -> Unmet {
    match (expected, message) {
        (ExpectedVerdict::Holds, None) => Ok(()),
        (ExpectedVerdict::Fails(part), Some(message)) if has(message, part) => Ok(()),
        (ExpectedVerdict::Holds, Some(message)) => Err(format!("{what} should hold, and fails: {message}")),
        (ExpectedVerdict::Fails(_), None) => Err(format!("{what} should fail, and holds")),
        (ExpectedVerdict::Fails(part), Some(message)) => {
            Err(format!("{what} should say `{part}`, and says: {message}"))
        }
    }
}

/// Whether a text has a part. Blanks and line ends count as one blank, so it does not matter where lines are wrapped.
pub(super) fn has(text: &str, part: &str) -> bool {
    let on_one_line = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    text.contains(part) || on_one_line(text).contains(&on_one_line(part))
}

fn items(value: &SettingValue) -> Vec<String> {
    match value {
        SettingValue::Scalar(scalar) => vec![scalar.text.clone()],
        SettingValue::List(values) => values.iter().flat_map(items).collect(),
        SettingValue::Map(entries) => {
            entries.iter().map(|(name, value)| format!("{name}: {}", items(value).join(" "))).collect()
        }
    }
}

fn shown(text: &str) -> String {
    let mut lines: Vec<String> =
        text.lines().take(SHOWN_LINES).map(|line| format!("  | {}", printable(line, SHOWN_WIDTH))).collect();
    lines.extend(text.lines().nth(SHOWN_LINES).map(|_| "  | …".to_owned()));
    lines.join("\n")
}
