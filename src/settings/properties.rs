//! Java's properties, as `java.util.Properties.load` reads them.

use super::{Setting, SettingValue};

/// The settings. If a name is repeated, its last value counts, as in Java.
pub(super) fn parse(text: &str) -> Vec<Setting> {
    let mut settings: Vec<Setting> = Vec::new();
    let mut lines = text.lines().enumerate();
    while let Some((number, first)) = lines.next() {
        let first = first.trim_start_matches(BLANK);
        if first.is_empty() || first.starts_with(['#', '!']) {
            continue;
        }
        let mut whole = first.to_owned();
        while continues(&whole) {
            whole.pop();
            let Some((_, next)) = lines.next() else { break };
            whole.push_str(next.trim_start_matches(BLANK));
        }
        let (name, value) = split(&whole);
        let setting =
            Setting { path: vec![unescape(name)], value: SettingValue::text(unescape(value)), line: number + 1 };
        settings.retain(|earlier| earlier.path != setting.path);
        settings.push(setting);
    }
    settings
}

/// White space between names and values. A no-break space is part of the text.
const BLANK: [char; 3] = [' ', '\t', '\u{c}'];

/// Whether the next line continues this one: it ends with an odd number of backslashes.
fn continues(line: &str) -> bool {
    line.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1
}

/// Splits a line into name and value. The name ends at the first `=`, `:` or blank that is not escaped. Blanks around
/// the `=` or `:` are left out.
fn split(line: &str) -> (&str, &str) {
    let mut escaped = false;
    let end = line.char_indices().find(|(_, c)| {
        let ends = !escaped && (matches!(c, '=' | ':') || BLANK.contains(c));
        escaped = !escaped && *c == '\\';
        ends
    });
    let end = end.map_or(line.len(), |(at, _)| at);
    let (name, rest) = line.split_at(end);
    let rest = rest.trim_start_matches(BLANK);
    let value = rest.strip_prefix(['=', ':']).unwrap_or(rest);
    (name, value.trim_start_matches(BLANK))
}

fn unescape(text: &str) -> String {
    if !text.contains('\\') {
        return text.to_owned();
    }
    let mut units: Vec<u16> = Vec::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        if c != '\\' {
            units.extend(c.encode_utf16(&mut [0; 2]).iter());
            continue;
        }
        let plain = match chars.next() {
            Some('t') => '\t',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('f') => '\u{c}',
            Some('u') => {
                let digits: String = chars.clone().take(4).collect();
                match u16::from_str_radix(&digits, 16).ok().filter(|_| digits.len() == 4) {
                    Some(unit) => {
                        units.push(unit);
                        chars.nth(3);
                        continue;
                    }
                    None => 'u',
                }
            }
            Some(other) => other,
            None => continue,
        };
        units.extend(plain.encode_utf16(&mut [0; 2]).iter());
    }
    String::from_utf16_lossy(&units)
}
