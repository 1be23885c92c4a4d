//! Each case goes through the shell function of hosts, and through its counterpart in Rust.

use super::*;
use crate::inventory::OBSERVE_FUNCTIONS;
use crate::inventory::answer::Section;
use crate::model::{Digest, sh_quote};
use std::fs;

const TEMPLATE: &str =
    "id={{ id }}\n{% if old %}mode=old\n{% endif %}last=1\n{% for n in all %}peer.{{ n }}=h\n{% endfor %}";

fn rules(template: &str, separator: char) -> ExtractRules {
    let keys = TemplateKeys::of(template, BTreeSet::from(["password".to_owned()])).expect("readable");
    let others = if keys.secret.is_empty() { vec!["*".to_owned()] } else { Vec::new() };
    ExtractRules { separator, keys, others }
}

/// What a host prints of a file that was written with one text, and has another one now.
fn on_host(rules: &ExtractRules, written: &str, text: &str) -> Option<String> {
    let prefix = tempfile::tempdir().expect("a folder");
    let generation = prefix.path().join("conf/store/current");
    fs::create_dir_all(&generation).expect("a generation");
    fs::write(generation.join("file"), text).expect("a file");
    let record = format!("{} keyed conf/store/current/file\n", Digest::of(written.as_bytes()));
    fs::write(generation.join("secrets"), record).expect("a record");
    let arguments: Vec<String> = rules.arguments().iter().map(|word| sh_quote(word)).collect();
    let script = format!("{OBSERVE_FUNCTIONS}\nextract store declared file {}\nflush\n", arguments.join(" "));
    let mut shell = std::process::Command::new("sh");
    let output = shell.args(["-c", &script]).current_dir(prefix.path()).output().expect("sh");
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    let answer = String::from_utf8(output.stdout).expect("text");
    let (name, hex) = answer.split_once('\n')?;
    assert_eq!(name, "[extract store file]");
    String::from_utf8(Section { name, lines: hex.lines().collect() }.bytes().expect("hexadecimal")).ok()
}

fn extract(template: &str, separator: char, text: &str) -> Option<String> {
    let rules = rules(template, separator);
    let extract = rules.apply(text).map(|extract| extract.content);
    assert_eq!(on_host(&rules, text, text), extract, "{text}");
    extract
}

#[test]
fn free_configuration_gives_no_value_even_under_a_key_of_the_template() {
    let text = "# SECRET \\\nid = 7\n\nlast=1\npeer.1=h\nmode=SECRET\ntoken=SECRET\\\\\nzone=SECRET";
    let expected = "id = 7\nlast=1\npeer.1= <withheld>\nmode= <withheld>\ntoken= <withheld>\nzone= <withheld>\n";
    assert_eq!(extract(TEMPLATE, '=', text).as_deref(), Some(expected));
}

#[test]
fn a_key_that_an_earlier_template_wrote_gives_no_value() {
    let extract = extract(TEMPLATE, '=', "gone=SECRET\nmode=old\nlast=1\n");
    assert_eq!(extract.as_deref(), Some("gone= <withheld>\nmode=old\nlast=1\n"));
}

#[test]
fn an_entry_of_several_lines_gives_only_its_key() {
    let extract = extract(TEMPLATE, '=', "id=a \\\nmode=SECRET \\\\\\\n#SECRET \\\nSECRET=\nlast=1\n");
    assert_eq!(extract.as_deref(), Some("id= <withheld>\nlast=1\n"));
}

#[test]
fn a_secret_of_the_template_gives_only_its_key_and_one_of_several_lines_nothing() {
    let template = "{% if a %}\npass {{ password }}\n{% else %}\npass none\n{% endif %}\nport {{ port }}\n";
    assert_eq!(extract(template, ' ', "pass SECRET\nport 1\n").as_deref(), Some("pass  <withheld>\nport 1\n"));
    assert_eq!(extract(template, ' ', "pass SECRET\nSECRET too\nport 1\n"), None);
}

#[test]
fn a_file_with_other_lines_than_plain_entries_gives_nothing() {
    for text in ["id=1\n-----END SECRET\nlast=1\n", "id=1\nSECRET\n", "id=1\rtoken=SECRET\nlast=1\n", "=SECRET\n"] {
        assert_eq!(extract(TEMPLATE, '=', text), None, "{text}");
    }
    assert_eq!(extract("a: 1\n", ':', "a: [1]\nb: \"SECRET\"\n").as_deref(), Some("a: [1]\nb: <withheld>\n"));
    for text in ["a:\n  b: SECRET\n", "a: 1\nb: {\"c\":\"SECRET\"}\n"] {
        assert_eq!(extract("a: 1\n", ':', text), None, "{text}");
    }
}

#[test]
fn a_file_that_was_edited_on_the_host_gives_nothing() {
    assert_eq!(on_host(&rules(TEMPLATE, '='), "last=1\nmode=SECRET\n", "mode=SECRET\nlast=1\n"), None);
}
