//! The cause of a failure, from the log of its instance. The end of a log mostly has only the shutdown that followed.

use crate::desired::Instance;
use crate::host::{Host, LogQuery, LogStart};
use std::time::Duration;

/// Most errors that are quoted. The first one is the cause of most later ones.
const ERRORS: usize = 3;
/// Most lines of one error.
const LINES: usize = 8;

/// The first errors that an instance has logged with its present files, in a run of this age. Empty if the host can't tell.
pub(super) async fn first_errors(host: &dyn Host, instance: &Instance, age_of_run: Duration) -> Vec<String> {
    let since = LogStart::LastSwitch(age_of_run);
    let query = LogQuery { since, only_errors: true, texts: Vec::new(), ignore_case: false, follow: false };
    let Ok(mut reader) = host.logs(&[instance], &query).await else { return Vec::new() };
    while let Ok(batch) = reader.next().await {
        if batch.ends_round || !batch.entries.is_empty() {
            return quoted(batch.entries.iter().map(|entry| entry.text.as_str()));
        }
    }
    Vec::new()
}

/// Each error once, although a service that is started again repeats it, and without the frames of stack traces.
fn quoted<'a>(errors: impl Iterator<Item = &'a str>) -> Vec<String> {
    let (mut seen, mut quoted) = (Vec::new(), Vec::new());
    for error in errors {
        let is_message = |line: &&str| line.starts_with(|first: char| !first.is_whitespace());
        let mut lines: Vec<&str> = error.lines().filter(is_message).collect();
        if lines.len() > LINES {
            // The innermost cause comes last.
            lines.drain(LINES / 2..lines.len() - LINES / 2);
        }
        let words = lines.concat().replace(|c: char| c.is_ascii_digit(), "");
        if seen.len() < ERRORS && !seen.contains(&words) {
            seen.push(words);
            quoted.extend(lines.into_iter().map(str::to_owned));
        }
    }
    quoted
}

#[cfg(test)]
mod tests {
    use super::quoted;

    #[test]
    fn a_repeated_error_is_quoted_once_with_its_causes() {
        let trace = " ERROR no start\na.OuterException: x\n\tat a.B.c(B.java:1)\nCaused by: a.BindException: in use\n\t... 3 more";
        let errors = [format!("12:00:01{trace}"), format!("12:00:07{trace}"), "12:00:09 ERROR exit".to_owned()];
        assert_eq!(
            quoted(errors.iter().map(String::as_str)),
            [
                "12:00:01 ERROR no start",
                "a.OuterException: x",
                "Caused by: a.BindException: in use",
                "12:00:09 ERROR exit"
            ]
        );
    }
}
