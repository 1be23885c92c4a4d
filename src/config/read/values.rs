//! How single KDL values become typed ones: numbers, texts, versions, sizes, durations.

use crate::diag::{Code, Diag, Span};
use crate::primitives::{HostName, ModuleName, Name, Share, Value, Version, ZoneName, is_name};
use kdl::KdlValue;
use std::time::Duration;

/// A parsed value, and its text in the file.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Raw<'a> {
    pub(crate) value: &'a KdlValue,
    pub(crate) repr: &'a str,
}

/// What was expected instead of a value.
#[derive(Debug)]
pub(crate) struct ExpectedValue {
    pub(crate) code: Code,
    pub(crate) what: String,
    pub(crate) help: Option<String>,
}

impl ExpectedValue {
    pub(crate) fn new(what: impl Into<String>) -> Self {
        Self { code: Code::WrongType, what: what.into(), help: None }
    }

    pub(crate) fn help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }

    /// The report of a value that is not as expected.
    pub(crate) fn report(self, span: Span, message: String) -> Diag {
        let diag = Diag::at(self.code, span, message).label(format!("expected {}", self.what));
        self.help.into_iter().fold(diag, Diag::help)
    }

    /// `Ok` if the value is as expected.
    pub(crate) fn unless(self, is_valid: bool) -> Result<(), Self> {
        if is_valid { Ok(()) } else { Err(self) }
    }

    /// For a text that is not a name. The help shows the nearest valid name, with the range that the text may have.
    pub(crate) fn name(what: &str, text: &str) -> Self {
        let rule = "it has 1 to 63 of these characters, and begins with a letter or digit";
        let lower = text.to_ascii_lowercase();
        if is_name(&lower.replace(['[', ']'], "")) {
            return Self { code: Code::BadName, ..Self::new(what) }.help(format!("{rule}, such as \"{lower}\""));
        }
        let usable =
            |c: char| if c.is_ascii_alphanumeric() || matches!(c, '_' | '.') { c.to_ascii_lowercase() } else { '-' };
        let near: String = text.trim().chars().map(usable).collect();
        let near = near.trim_start_matches(['-', '_', '.']);
        let help = if is_name(near) { format!("{rule}, such as \"{near}\"") } else { rule.to_owned() };
        Self { code: Code::BadName, ..Self::new(what) }.help(help)
    }
}

/// A type that a KDL value can be read as.
pub(crate) trait FromKdl: Sized {
    /// The expected value with its article, for messages.
    const WHAT: &'static str;
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue>;
}

/// A value in a message: shortened and without control characters. Numbers are as written in the file.
pub(crate) fn found(raw: &Raw<'_>) -> String {
    match raw.value {
        KdlValue::String(text) => {
            let mut shown: String = text.chars().take(40).flat_map(char::escape_debug).collect();
            if text.chars().nth(40).is_some() {
                shown.push('…');
            }
            format!("\"{shown}\"")
        }
        KdlValue::Integer(_) | KdlValue::Float(_) if !raw.repr.is_empty() => raw.repr.to_owned(),
        KdlValue::Integer(number) => number.to_string(),
        KdlValue::Float(number) => number.to_string(),
        KdlValue::Bool(truth) => format!("#{truth}"),
        KdlValue::Null => "#null".to_owned(),
    }
}

fn text<'a>(raw: &Raw<'a>, expected: impl FnOnce() -> ExpectedValue) -> Result<&'a str, ExpectedValue> {
    let text = raw.value.as_string().ok_or_else(|| {
        let expected = expected();
        if expected.help.is_some() || raw.repr.is_empty() {
            expected
        } else {
            let help = format!("put it in quotes: \"{}\"", raw.repr);
            expected.help(help)
        }
    })?;
    if text.chars().any(|c| c.is_control() && c != '\n' && c != '\t') {
        return Err(ExpectedValue::new("text without control characters"));
    }
    Ok(text)
}

impl FromKdl for String {
    const WHAT: &'static str = "a text";
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        text(raw, || ExpectedValue::new(Self::WHAT)).map(str::to_owned)
    }
}

impl FromKdl for bool {
    const WHAT: &'static str = "#true or #false";
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        raw.value.as_bool().ok_or_else(|| {
            let expected = ExpectedValue::new(Self::WHAT);
            match raw.value.as_string().map(str::to_ascii_lowercase).as_deref() {
                Some("yes" | "true" | "on" | "1" | "y") => expected.help("write #true"),
                Some("no" | "false" | "off" | "0" | "n") => expected.help("write #false"),
                _ => expected,
            }
        })
    }
}

/// For a value that is not a whole number. If it is one in quotes, the help shows it without them.
pub(crate) fn whole(raw: &Raw<'_>, what: impl Into<String>) -> ExpectedValue {
    let text = raw.value.as_string().map(str::trim).filter(|text| text.parse::<i64>().is_ok());
    let expected = ExpectedValue::new(what);
    match text {
        Some(number) => expected.help(format!("write the number without quotes: {number}")),
        None => expected,
    }
}

macro_rules! whole_numbers {
    ($($kind:ty, $what:literal;)+) => {$(
        impl FromKdl for $kind {
            const WHAT: &'static str = $what;
            fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
                raw.value.as_integer().and_then(|n| n.try_into().ok()).ok_or_else(|| whole(raw, Self::WHAT))
            }
        }
    )+};
}

whole_numbers! {
    i64, "a whole number";
    u64, "a whole number, 0 or more";
    u32, "a whole number, 0 or more";
}

impl FromKdl for Share {
    const WHAT: &'static str = "a whole number, or a percentage such as \"25%\"";
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        let part = raw.value.as_string().and_then(Self::percent);
        part.or_else(|| u32::from_kdl(raw).ok().map(Self::Count)).ok_or_else(|| ExpectedValue::new(Self::WHAT))
    }
}

/// A TCP port.
impl FromKdl for u16 {
    const WHAT: &'static str = "a port, 1 to 65535";
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        let number = raw.value.as_integer().and_then(|n| Self::try_from(n).ok());
        number.filter(|n| *n > 0).ok_or_else(|| whole(raw, Self::WHAT))
    }
}

impl FromKdl for Version {
    const WHAT: &'static str = "a version such as \"1.2.3\"";
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        let expected = || ExpectedValue::new(Self::WHAT);
        let text = text(raw, || {
            expected().help(format!(
                "put the version in quotes: \"{}\" (a number would lose its last zero: 7.10 is not 7.1)",
                raw.repr
            ))
        })?;
        Version::parse(text).map_err(|bad| expected().help(bad.to_string()))
    }
}

macro_rules! named {
    ($($kind:ty, $what:literal;)+) => {$(
        impl FromKdl for $kind {
            const WHAT: &'static str = $what;
            fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
                let text = text(raw, || ExpectedValue::new(Self::WHAT))?;
                Self::new(text).map_err(|_| ExpectedValue::name(Self::WHAT, text))
            }
        }
    )+};
}

named! {
    Name, "a name of lowercase letters, digits, '-', '_' and '.'";
    HostName, "a host name of lowercase letters, digits, '-', '_' and '.'";
    ModuleName, "a module's name";
}

impl FromKdl for ZoneName {
    const WHAT: &'static str = "the name of a zone, such as \"eu-west-1a\"";
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        let text = text(raw, || ExpectedValue::new(Self::WHAT))?;
        Self::new(text).map_err(|bad| {
            ExpectedValue { code: Code::BadName, ..ExpectedValue::new(Self::WHAT) }.help(bad.to_string())
        })
    }
}

impl FromKdl for Duration {
    const WHAT: &'static str = "a duration such as \"30s\"";
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        let expected =
            || ExpectedValue::new(Self::WHAT).help("write a number and its unit in quotes: ms, s, m, h or d");
        let text = text(raw, expected)?;
        duration(text).map(Duration::from_millis).ok_or_else(expected)
    }
}

/// Milliseconds of `"200ms"`, `"30s"`, `"5m"`, `"6h"`, `"1d"`.
pub fn duration(text: &str) -> Option<u64> {
    let (number, unit) = split_unit(text)?;
    let factor = match unit {
        "ms" => 1,
        "s" => 1_000,
        "m" | "min" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return None,
    };
    // The limit is a century. So sums of durations can't overflow.
    number.checked_mul(factor).filter(|millis| *millis <= 100 * 366 * 86_400_000)
}

/// Bytes of `"512m"`, `"1g"`, `"1gb"`, `"64kib"`, `"1000"`: all units are powers of 1024, as a JVM reads them.
pub fn size(text: &str) -> Option<u64> {
    let (number, unit) = split_unit(text)?;
    let shift = match unit.to_ascii_lowercase().trim_end_matches("ib").trim_end_matches('b') {
        "" => 0,
        "k" => 10,
        "m" => 20,
        "g" => 30,
        "t" => 40,
        _ => return None,
    };
    number.checked_mul(1 << shift).filter(|bytes| i64::try_from(*bytes).is_ok())
}

fn split_unit(text: &str) -> Option<(u64, &str)> {
    let cut = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(cut);
    Some((number.parse().ok()?, unit))
}

/// A value without a declared type.
impl FromKdl for Value {
    const WHAT: &'static str = "a text, a number, #true, #false or #null";
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        Ok(match raw.value {
            KdlValue::String(_) => Self::Text(String::from_kdl(raw)?),
            KdlValue::Integer(number) => Self::Int(i64::try_from(*number).map_err(|_| {
                ExpectedValue::new(format!("a whole number, {} to {}", i64::MIN, i64::MAX))
                    .help(format!("to pass it on as a text, put it in quotes: \"{number}\""))
            })?),
            KdlValue::Float(number) if number.is_finite() => Self::Float(*number),
            KdlValue::Float(_) => return Err(ExpectedValue::new("a finite number")),
            KdlValue::Bool(truth) => Self::Bool(*truth),
            KdlValue::Null => Self::Null,
        })
    }
}

/// The value of a service's setting. Unlike other texts, it may have control characters.
impl FromKdl for serde_json::Value {
    const WHAT: &'static str = Value::WHAT;
    fn from_kdl(raw: &Raw<'_>) -> Result<Self, ExpectedValue> {
        match raw.value.as_string() {
            Some(text) => Ok(text.into()),
            None => Value::from_kdl(raw).map(|value| serde_json::json!(value)),
        }
    }
}

/// The description of a path.
pub(crate) const PATH: &str = "an absolute path";

/// A path that is absolute and safe to put into files and commands: no blanks, quotes or `..`.
pub(crate) fn safe_path(text: &str) -> Result<String, ExpectedValue> {
    let safe = |c: char| c.is_ascii_alphanumeric() || matches!(c, '/' | '.' | '_' | '-' | '+' | '@' | ':' | ',' | '=');
    let segments = || text.split('/').skip(1);
    if text.starts_with('/') && text.len() > 1 && text.chars().all(safe) && segments().all(|s| s != ".." && s != ".") {
        let parts: Vec<&str> = segments().filter(|s| !s.is_empty()).collect();
        return Ok(format!("/{}", parts.join("/")));
    }
    Err(ExpectedValue::new(PATH).help("it starts with `/` and has no blanks, quotes, `.` or `..` in it"))
}

/// Reads one of these words.
pub(crate) fn meaning_of<T: Copy>(raw: &Raw<'_>, choices: &[(&str, T)]) -> Result<T, ExpectedValue> {
    let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
    let text = raw.value.as_string().unwrap_or_default();
    let found = choices.iter().find(|(word, _)| *word == text);
    found.map(|(_, value)| *value).ok_or_else(|| {
        let expected = ExpectedValue::new(format!("one of {}", words.join(", ")));
        match crate::diag::nearest(text, words.iter().copied()) {
            Some(near) => expected.help(format!("did you mean \"{near}\"?")),
            None => expected,
        }
    })
}
