//! Free `config { … }`: keys that are not parameters of the module. They are written into the service's own file
//! unchanged.

use super::escape::{self, properties};
use super::keys;
use super::render::{Renderer, inside};
use crate::diag::{Code, Diag, Spanned};
use crate::model::{Escape, FileFormat, FreeEntry, FreeFormat, HostName, Name, Role, SecretRef, Template, Value};
use indexmap::IndexMap;
use serde_json::{Map, Value as Json, json};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The entries of a role for a host, by key. Entries for this host alone win.
pub(super) fn of<'a>(role: &'a Role, host: &HostName) -> Vec<&'a FreeEntry> {
    let (own, general): (Vec<&FreeEntry>, Vec<&FreeEntry>) = role
        .free
        .iter()
        .filter(|entry| entry.host.as_ref().is_none_or(|only| only == host))
        .partition(|entry| entry.host.is_some());
    let keys: BTreeSet<&str> = own.iter().map(|entry| entry.key.as_str()).collect();
    let general = general.into_iter().filter(|entry| !keys.contains(entry.key.as_str()));
    let mut entries: Vec<&FreeEntry> = general.chain(own.iter().copied()).collect();
    // A stable sort: repeated directives keep their order.
    entries.sort_by(|a, b| a.key.value.cmp(&b.key.value));
    entries
}

/// The same as texts, by their names with dots.
pub(super) fn flat(role: &Role, host: &HostName) -> Map<String, Json> {
    let mut settings = Map::new();
    for entry in of(role, host) {
        add_flat(&mut settings, entry.key.value.clone(), &entry.value);
    }
    settings
}

fn add_flat(settings: &mut Map<String, Json>, key: String, value: &Value) {
    match value {
        Value::Map(values) => values.iter().for_each(|(name, one)| add_flat(settings, format!("{key}.{name}"), one)),
        _ => _ = settings.insert(key, as_text(value).into()),
    }
}

fn as_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Text(text) => text.clone(),
        Value::Secret(secret) => format!("<secret {}>", secret.0),
        Value::List(values) => values.iter().map(as_text).collect::<Vec<_>>().join(","),
        _ => json!(value).to_string(),
    }
}

/// Adds the module's own settings that the entries do not set.
pub(super) fn add_defaults<'a>(
    entries: &mut Vec<&'a FreeEntry>,
    module: &'a FreeFormat,
    renderer: &mut Renderer<'_>,
) -> Option<()> {
    let names = |entry: &&FreeEntry| keys::names(&entry.key.value, &entry.value, module.format);
    let given: Vec<String> = entries.iter().flat_map(names).collect();
    for default in &module.defaults {
        if !given.iter().any(|key| default.is_replaced_by(key)) && renderer.holds(default.when.as_ref())? {
            entries.push(&default.entry);
        }
    }
    entries.sort_by(|a, b| a.key.value.cmp(&b.key.value));
    Some(())
}

/// Separates the values of secrets, at the end of a rendered template.
const VALUE_OF_SECRET: char = '\u{1}';

/// Prefix of the variables for the secrets of free configuration; a number follows.
const VARIABLE: &str = "config-secret-";

/// The secrets in the entries, each once.
fn secrets<'a>(entries: &[&'a FreeEntry]) -> Vec<&'a SecretRef> {
    let by_name: BTreeMap<&str, &SecretRef> =
        entries.iter().flat_map(|entry| entry.value.secrets()).map(|secret| (secret.0.as_str(), secret)).collect();
    by_name.into_values().collect()
}

/// The parameters of an instance, followed by the secrets of its free configuration.
pub(super) fn with_secrets<'p>(
    params: &'p IndexMap<Name, Value>,
    role: &Role,
    host: &HostName,
) -> Cow<'p, IndexMap<Name, Value>> {
    if role.free.iter().all(|entry| entry.value.secrets().is_empty()) {
        return Cow::Borrowed(params);
    }
    let mut all = params.clone();
    for (number, secret) in secrets(&of(role, host)).into_iter().enumerate() {
        let name = Name::new(&format!("{VARIABLE}{number}"));
        all.extend(name.ok().map(|name| (name, Value::Secret(secret.clone()))));
    }
    Cow::Owned(all)
}

/// Adds the secrets of the entries to the end of a template. So the file is sealed and masked like one with secrets in
/// its own template.
pub(super) fn template<'t>(template: &'t Template, entries: &[&FreeEntry]) -> Cow<'t, Template> {
    let secrets = secrets(entries);
    if secrets.is_empty() {
        return Cow::Borrowed(template);
    }
    let mut text = template.0.value.clone();
    for (number, secret) in secrets.into_iter().enumerate() {
        let variable = format!("{VARIABLE}{number}").replace('-', "_");
        _ = write!(text, "{VALUE_OF_SECRET}{{{{ [{variable} | default('<secret {}>')] | string | safe }}}}", secret.0);
    }
    Cow::Owned(Template(Spanned::new(text, template.0.span)))
}

/// Removes the values of secrets from the end of a text that was rendered from [`template`], and returns them.
fn take_secrets<'a>(text: &mut String, entries: &[&'a FreeEntry]) -> BTreeMap<&'a str, String> {
    let mut values = BTreeMap::new();
    for secret in secrets(entries).into_iter().rev() {
        let Some(start) = text.rfind(VALUE_OF_SECRET) else { break };
        let value = text.split_off(start);
        let value = serde_json::from_str::<[String; 1]>(&value[VALUE_OF_SECRET.len_utf8()..]);
        values.extend(value.ok().map(|[value]| (secret.0.as_str(), value)));
    }
    values
}

/// Replaces the secrets in a value by their texts. `${…}` is a variable of the service in all other texts of free
/// configuration, but not in a secret.
fn open(value: &Value, secrets: &BTreeMap<&str, String>, escape: Option<Escape>) -> Result<Value, &'static str> {
    let mut texts = BTreeMap::new();
    for (name, text) in value.secrets().into_iter().filter_map(|secret| secrets.get_key_value(secret.0.as_str())) {
        let text = escape.map_or_else(|| Ok(text.clone()), |escape| escape::without_variables(escape, text))?;
        texts.insert(*name, Value::Text(text));
    }
    Ok(value.replace_secrets(&|secret| texts.get(secret.0.as_str()).cloned().unwrap_or(Value::Null)))
}

/// The file of a module that entries are added to.
#[derive(Clone, Copy)]
pub(super) struct FileOfEntries<'a> {
    pub(super) syntax: FileFormat,
    pub(super) escape: Option<Escape>,
    pub(super) template: &'a Template,
    pub(super) module: &'a str,
}

/// Adds entries to a rendered file of a module. The errors have the conflicting place in the template.
pub(super) fn add(mut text: String, entries: &[&FreeEntry], file: FileOfEntries<'_>) -> Result<String, Vec<Diag>> {
    let FileOfEntries { syntax, escape, template, module } = file;
    if entries.is_empty() {
        return Ok(text);
    }
    let secrets = take_secrets(&mut text, entries);
    let already_set = keys::set_in(&text, syntax);
    let mut mistakes = Vec::new();
    let mut added: Vec<(&str, String)> = Vec::new();
    for entry in entries {
        let names = keys::names(&entry.key.value, &entry.value, syntax);
        if let Some(line) = names.iter().find_map(|name| already_set.get(name)) {
            mistakes.push(conflict(entry, text.lines().nth(*line).unwrap_or_default(), template, module));
            continue;
        }
        match open(&entry.value, &secrets, escape).and_then(|value| line(&entry.key.value, &value, file)) {
            Ok(line) => {
                let is_repeated = added.last().is_some_and(|(key, _)| *key == entry.key.value);
                if is_repeated && syntax != FileFormat::KeyValue {
                    added.pop();
                }
                added.push((entry.key.value.as_str(), line));
            }
            Err(why) => {
                let message = format!("`{}` can't be written into the service's file", entry.key.value);
                mistakes.push(Diag::at(Code::WrongType, entry.key.span, message).label(why));
            }
        }
    }
    if mistakes.is_empty() { Ok(insert(text, &added, syntax)) } else { Err(mistakes) }
}

fn conflict(entry: &FreeEntry, rendered: &str, template: &Template, module: &str) -> Diag {
    let key = &entry.key.value;
    // The line of the template that begins like the rendered one. There is none if the key itself is computed.
    let begin = rendered.trim_start().split([':', '=', ' ']).next().unwrap_or_default();
    let found = template.0.value.lines().find(|line| !begin.is_empty() && line.trim_start().starts_with(begin));
    let span = found.map_or(template.0.span, |line| {
        let start = line.as_ptr() as usize - template.0.value.as_ptr() as usize;
        inside(&template.0, start, line.len())
    });
    let other = Diag::at(Code::KeyConflict, span, format!("the module's template sets `{key}`")).label("set here");
    Diag::at(Code::KeyConflict, entry.key.span, format!("the module already sets `{key}`"))
        .label("set again")
        .help(format!("remove it, or use the module's parameter for it (`esplan explain {module}` lists them)"))
        .also(other)
}

fn insert(mut text: String, added: &[(&str, String)], syntax: FileFormat) -> String {
    if !text.is_empty() && !text.ends_with('\n') {
        text.push('\n');
    }
    if syntax != FileFormat::Ini {
        for (_, line) in added {
            _ = writeln!(text, "{line}");
        }
        return text;
    }
    for (key, line) in added {
        let (section, _) = keys::in_section(key);
        text = into_section(&text, section, line);
    }
    text
}

/// Adds a line to the end of a section; makes a missing section.
fn into_section(text: &str, section: &str, line: &str) -> String {
    let mut lines: Vec<&str> = text.lines().collect();
    let begin = match section {
        "" => Some(0),
        name => lines.iter().position(|line| keys::section(line) == Some(name)).map(|header| header + 1),
    };
    let header = format!("[{section}]");
    if let Some(begin) = begin {
        let next = lines[begin..].iter().position(|line| keys::section(line).is_some());
        let mut end = next.map_or(lines.len(), |next| begin + next);
        while end > begin && lines[end - 1].trim().is_empty() {
            end -= 1;
        }
        lines.insert(end, line);
    } else {
        lines.extend([header.as_str(), line]);
    }
    lines.join("\n") + "\n"
}

fn line(key: &str, value: &Value, file: FileOfEntries<'_>) -> Result<String, &'static str> {
    if key.is_empty() || key.chars().any(char::is_control) {
        return Err("a key is not empty and has no control characters");
    }
    match file.syntax {
        FileFormat::Yaml if file.escape.is_some() => {
            let value = escape::yaml_value(&serde_json::json!(value), &|text| Ok(text.to_owned()))?;
            Ok(format!("{}: {value}", yaml_key(key)))
        }
        FileFormat::Yaml => Ok(format!("{}: {}", yaml_key(key), json(value)?)),
        FileFormat::Properties => Ok(format!("{}={}", properties(key, true), properties(&plain(value, ",")?, false))),
        FileFormat::Ini => Ok(format!("{} = {}", keys::in_section(key).1, one_line(&plain(value, ",")?)?)),
        FileFormat::KeyValue => Ok(format!("{key} {}", words(value)?).trim_end().to_owned()),
        FileFormat::Lines => Err("the lines of this file have no keys"),
    }
}

/// A value as one text; the elements of a list with a separator between them.
fn plain(value: &Value, separator: &str) -> Result<String, &'static str> {
    match value {
        Value::Null => Ok(String::new()),
        Value::Bool(value) => Ok(value.to_string()),
        Value::Int(value) => Ok(value.to_string()),
        Value::Float(value) => Ok(value.to_string()),
        Value::Size(value) | Value::Duration(value) => Ok(value.to_string()),
        Value::Text(value) => Ok(value.clone()),
        Value::List(values) => {
            let texts: Result<Vec<String>, _> = values.iter().map(|value| plain(value, separator)).collect();
            texts.map(|texts| texts.join(separator))
        }
        Value::Map(_) => Err("this file format has no maps"),
        Value::Secret(_) => Err("give a secret through a parameter of the module"),
    }
}

fn one_line(text: &str) -> Result<String, &'static str> {
    if text.chars().any(char::is_control) {
        Err("in this file format a value is one line")
    } else {
        Ok(text.to_owned())
    }
}

fn words(value: &Value) -> Result<String, &'static str> {
    match value {
        Value::List(values) => values.iter().map(words).collect::<Result<Vec<_>, _>>().map(|words| words.join(" ")),
        value => {
            let text = one_line(&plain(value, " ")?)?;
            let bare = |c: char| c.is_ascii_graphic() && !matches!(c, '"' | '\'' | '\\' | '#');
            if !text.is_empty() && text.chars().all(bare) {
                return Ok(text);
            }
            Ok(format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"")))
        }
    }
}

/// A value as JSON, which is YAML too.
fn json(value: &Value) -> Result<String, &'static str> {
    if matches!(value, Value::Secret(_)) {
        return Err("give a secret through a parameter of the module");
    }
    serde_json::to_string(value).map_err(|_| "this file format can't express the value")
}

fn yaml_key(key: &str) -> String {
    let bare = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-' | '/' | '*' | '+');
    if key.starts_with(|c: char| c.is_ascii_alphabetic()) && key.chars().all(bare) {
        return key.to_owned();
    }
    serde_json::Value::from(key).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diag::{Span, Spanned};

    fn entry(key: &str, value: Value) -> FreeEntry {
        FreeEntry { key: Spanned::new(key.to_owned(), Span::default()), value, host: None }
    }

    const fn file(syntax: FileFormat, template: &Template) -> FileOfEntries<'_> {
        FileOfEntries { syntax, escape: None, template, module: "store" }
    }

    fn added(text: &str, syntax: FileFormat, entries: &[(&str, Value)]) -> String {
        let entries: Vec<FreeEntry> = entries.iter().map(|(key, value)| entry(key, value.clone())).collect();
        let template = Template(Spanned::new(text.to_owned(), Span::default()));
        add(text.to_owned(), &entries.iter().collect::<Vec<_>>(), file(syntax, &template)).expect("fits")
    }

    fn text(text: &str) -> Value {
        Value::Text(text.to_owned())
    }

    #[test]
    fn free_configuration_is_written_in_the_syntax_of_its_file() {
        let list = Value::List(vec![text("a"), text("b c")]);
        let entries = [("x.flag", Value::Bool(true)), ("x.list", list), ("x.text", text("it's #1: \"ü\""))];
        let yaml = added("a: 1", FileFormat::Yaml, &entries);
        assert_eq!(yaml, "a: 1\nx.flag: true\nx.list: [\"a\",\"b c\"]\nx.text: \"it's #1: \\\"ü\\\"\"\n");
        let properties = added("a=1\n", FileFormat::Properties, &entries);
        assert_eq!(properties, "a=1\nx.flag=true\nx.list=a,b c\nx.text=it's #1: \"\\u00fc\"\n");
        let words = added("a 1\n", FileFormat::KeyValue, &entries);
        assert_eq!(words, "a 1\nx.flag true\nx.list a \"b c\"\nx.text \"it's #1: \\\"ü\\\"\"\n");
    }

    #[test]
    fn directives_repeat_and_lists_and_maps_nest() {
        let pair = |a: i64, b: i64| Value::List(vec![Value::Int(a), Value::Int(b)]);
        let entries = [("save", pair(900, 1)), ("save", pair(60, 10000)), ("user", text(""))];
        assert_eq!(added("", FileFormat::KeyValue, &entries), "save 900 1\nsave 60 10000\nuser \"\"\n");
        let map = |name: &str, value: Value| Value::Map([(name.to_owned(), value)].into_iter().collect());
        let entries = [("a", Value::List(Vec::new())), ("b", Value::List(vec![map("drop", map("x", Value::Null))]))];
        assert_eq!(added("", FileFormat::Yaml, &entries), "a: []\nb: [{\"drop\":{\"x\":null}}]\n");
    }

    #[test]
    fn ini_keys_go_into_their_section() {
        let text = "top = 1\n\n[one]\na = 1\n\n[two]\nb = 2\n";
        let entries = [("one.c", Value::Int(3)), ("new", Value::Int(4)), ("three.d", Value::Int(5))];
        let ini = added(text, FileFormat::Ini, &entries);
        assert_eq!(ini, "top = 1\nnew = 4\n\n[one]\na = 1\nc = 3\n\n[two]\nb = 2\n[three]\nd = 5\n");
    }

    #[test]
    fn free_configuration_cannot_repeat_a_key_of_the_template() {
        let template = "one: 1\npath:\n  data: /x\n";
        let spanned = Spanned::new(template.to_owned(), Span { start: 100, len: template.len(), ..Span::default() });
        let data = entry("path.data", text("/y"));
        let wrong =
            add(template.to_owned(), &[&data], file(FileFormat::Yaml, &Template(spanned))).expect_err("conflict");
        assert_eq!(wrong[0].code, Code::KeyConflict);
        assert_eq!(wrong[0].related[0].span.map(|span| (span.start, span.len)), Some((113, 10)));
    }

    #[test]
    fn a_value_can_not_add_further_lines() {
        for (syntax, fits) in [
            (FileFormat::Yaml, true),
            (FileFormat::Properties, true),
            (FileFormat::Ini, false),
            (FileFormat::KeyValue, false),
        ] {
            let entries = [entry("a", text("x\nb: y"))];
            let template = Template(Spanned::new(String::new(), Span::default()));
            let result = add(String::new(), &[&entries[0]], file(syntax, &template));
            assert_eq!(result.is_ok(), fits, "{syntax:?}");
            assert!(result.map_or(1, |text| text.lines().count()) == 1, "{syntax:?}");
        }
    }
}
