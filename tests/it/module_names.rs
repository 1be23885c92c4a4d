//! A name in a module can be followed: a `let` is private to its file unless that gives it and another one takes it.

use crate::cli::Did;
use crate::module_cases::{blocks, esplan, with_module};
use crate::module_guide::module_of_guide;
use std::fs;

const CASE: &str = r#"case "it" {
    roles { clock on="node1"; }
    answer "/lag" "{\"lag\": 3001}"
    gate "ready" holds=#false says="lags by 3001"
    status { has "late"; }
}"#;

/// Tests the module in two files of the guide, after replacing texts in either of them.
fn edited_clock(edits: &[(&str, &str)]) -> Did {
    let fragment = blocks("module-expressions.md", "kdl").into_iter().find(|block| block.starts_with("takes "));
    let mut files = [module_of_guide("clock"), fragment.expect("a fragment")];
    for (from, to) in edits {
        let file = files.iter_mut().find(|file| file.contains(from)).expect(from);
        *file = file.replacen(from, to, 1);
    }
    let folder = with_module("clock", &files[0], CASE);
    fs::write(folder.path().join("modules/clock/gates.kdl"), &files[1]).expect("written");
    let did = esplan(folder.path(), &["modules", "test", "clock"]);
    // Reports are wrapped.
    Did { stderr: did.stderr.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" "), ..did }
}

#[track_caller]
fn assert_passes(edits: &[(&str, &str)]) {
    let did = edited_clock(edits);
    assert!(did.stdout.ends_with("1 passed, 0 failed\n"), "{did:?}");
}

#[test]
fn files_share_the_names_that_they_give_and_take() {
    assert_passes(&[]);
}

#[test]
fn two_files_can_have_private_names_that_are_alike() {
    assert_passes(&[
        ("let most-lag \"tick * 3\"", "let limit \"3\"; let most-lag \"tick * limit\""),
        ("let is-late \"body.lag > most_lag\"", "let limit \"most_lag\"; let is-late \"body.lag > limit\""),
    ]);
}

#[test]
fn the_files_of_a_module_without_takes_and_gives_share_all_names() {
    let lines = [
        "takes is-late from=\"clock/gates.kdl\"",
        "gives most-lag",
        "takes most-lag from=\"clock.kdl\"",
        "gives is-late",
    ];
    assert_passes(&lines.map(|line| (line, "")));
}

#[test]
fn a_parameter_does_not_hide_a_variable_from_another_let() {
    let lets = "let lag \"body.lag\"; let \"exceeds(body)\" \"lag > body\"; let is-late \"[most_lag] | where(exceeds) and exceeds(0)\"";
    assert_passes(&[("let is-late \"body.lag > most_lag\"", lets)]);
}

#[test]
fn a_sliced_let_parameter_or_variable_counts_as_used() {
    let lets = r#"let limits "[most_lag, 9000]"; let "exceeds(limit)" "[body.lag][:1] > [limit][:1]"
                  let is-late "limits[:1] | where(exceeds) | length == 1""#;
    assert_passes(&[("let is-late \"body.lag > most_lag\"", lets)]);
}

#[test]
fn an_unknown_name_that_is_sliced_fails_only_when_it_is_evaluated() {
    assert_passes(&[("tick * 3", "tick * 3 if tick else tikc[:1]")]);
    let did = edited_clock(&[("tick * 3", "tikc[:1]")]);
    assert!(did.code != 0 && did.stdout.contains("tikc"), "{did:?}");
}

#[test]
fn a_name_that_is_not_taken_is_one_mistake_however_many_texts_need_it() {
    for edit in [("takes most-lag from=\"clock.kdl\"", ""), ("from=\"clock.kdl\"", "from=\"../clock.kdl\"")] {
        let did = edited_clock(&[edit]);
        assert!(did.stderr.ends_with(" 1 mistake"), "{did:?}");
    }
}

#[test]
fn a_wrong_name_is_reported_with_its_place_and_the_line_to_write() {
    for (from, to, place, says) in [
        ("takes most-lag from=\"clock.kdl\"", "", "gates.kdl:4", "write `takes most-lag` here"),
        (
            "takes is-late from=\"clock/gates.kdl\"",
            "",
            "clock.kdl:",
            "write `takes is-late from=\"clock/gates.kdl\"` here",
        ),
        ("gives is-late", "", "clock.kdl:4", "write `gives is-late` there"),
        ("gives is-late", "gives is-late is-early", "gates.kdl:2", "this file has no `let is_early` to give"),
        ("from=\"clock.kdl\"", "from=\"clok.kdl\"", "gates.kdl:1", "did you mean `clock.kdl`?"),
        ("from=\"clock/gates.kdl\"", "from=\"gates.kdl\"", "clock.kdl:4", "did you mean `clock/gates.kdl`?"),
        (
            "from=\"clock/gates.kdl\"",
            "from=\"clock/other/rules.kdl\"",
            "clock.kdl:4",
            "add include \"clock/other/rules.kdl\"",
        ),
        (" from=\"clock/gates.kdl\"", "", "clock.kdl:4", "write `takes is-late from=\"clock/gates.kdl\"` here"),
        ("tick * 3", "tick\u{a0}* 3", "clock.kdl:6", "a no-break space"),
        ("tick * 3", "tick ? '’'", "clock.kdl:6", "the syntax is that of minijinja"),
        ("tick * 3", "{{ tick }}", "clock.kdl:6", "write it without `{{` and `}}`"),
        ("body.lag > most_lag", "body.lag | most_lag", "gates.kdl:4", "call it as most_lag(…)"),
        ("body.lag > most_lag", "body.lag > 1", "gates.kdl:1", "this file never uses `most_lag`"),
        ("gives is-late", "gives is-late; let spare \"1\"", "gates.kdl:2", "the expression `spare` is never used"),
        ("gives is-late", "gives is-late spare; let spare \"1\"", "gates.kdl:2", "no file takes `spare`"),
        ("gives is-late", "gives is-late; let most-lag \"1\"", "gates.kdl:2", "`let most_lag` is given twice"),
        ("body.lag > most_lag", "body.lag > most-lag", "gates.kdl:4", "write `most_lag`"),
        ("tick * 3", "is_late", "clock.kdl:", "most_lag → is_late → most_lag"),
        (
            "let most-lag \"tick * 3\"",
            "takes most-lag",
            "clock.kdl:",
            "`most_lag` is passed on, and no file defines it",
        ),
    ] {
        let did = edited_clock(&[(from, to)]);
        assert!(did.code == 1 && did.stderr.contains(place) && did.stderr.contains(says), "{from} -> {to}: {did:?}");
    }
}

#[test]
fn a_template_includes_the_lines_of_another_one_with_its_names() {
    let module = r#"module "app" {
        doc "Has a file of two templates."
        let twice "port * 2"
        params { port type="port" default=4000; }
        files { "app.conf" template="app.conf" on-change="restart"; }
        process { command "/usr/bin/app"; }
    }"#;
    let case = r#"case "it" { roles { app on="node1"; }; file "app.conf" { has "first\nport 8000\nlast"; } }"#;
    let with_templates = |included: &str, text: &str| {
        let folder = with_module("app", module, case);
        let including = format!("first\n{{% include \"{included}\" %}}\nlast\n");
        fs::write(folder.path().join("modules/app/app.conf"), including).expect("written");
        fs::write(folder.path().join("modules/app/port.conf"), text).expect("written");
        esplan(folder.path(), &["modules", "test", "app"])
    };
    let did = with_templates("port.conf", "port {{ twice }}\n");
    assert_eq!(did.code, 0, "{did:?}");
    for (included, text, says, place) in [
        ("prot.conf", "{{ twice }}", "there is no template `prot.conf`", "app.conf:2"),
        ("port.conf", "\n\n{{ twise }}", "`twise` is not defined", "port.conf:3"),
        ("port.conf", "{% include 'app.conf' %}", "can't include `app.conf`", "port.conf:1"),
    ] {
        let did = with_templates(included, text);
        assert!(did.code == 1 && did.stderr.contains(says) && did.stderr.contains(place), "{did:?}");
    }
}

#[test]
fn the_variables_of_a_template_do_not_change_what_a_let_means() {
    let module = r#"module "names" {
        doc "A service."
        let own-name "host.name"
        let digit "own_name[4:]"
        let "is-other(node)" "node.host != host.name"
        let ids "service.instances | map(attribute='ordinal') | list"
        files {
            "loop" on-change="nothing" content="{% for host in service.instances %}{{ own_name }}>{{ host.host }} {% endfor %}"
            "slice" on-change="nothing" content="{% for host in [{'name': 'other'}] %}<{{ digit }}>{% endfor %}"
            "filter" on-change="nothing" content="{% set host = 1 %}{{ service.instances | where(is_other) | map(attribute='host') | join }}"
            "hidden" on-change="nothing" content="{{ ids | join }}/{% set ids = ids | reverse %}{{ ids | join }}"
        }
        process { command "/bin/true"; }
    }"#;
    let case = r#"case "it" {
        roles { names on="node[1-2]"; }
        file "loop" { has "node1>node1 node1>node2"; }
        file "slice" { has "<1>"; }
        file "filter" { has "node2"; lacks "node1"; }
        file "hidden" { has "12/21"; }
    }"#;
    let did = esplan(with_module("names", module, case).path(), &["modules", "test", "names"]);
    assert!(did.stdout.ends_with("1 passed, 0 failed\n"), "{did:?}");
}

#[test]
fn slices_render_as_in_released_modules() {
    let module = r#"module "names" {
        doc "A service."
        let short "host.name[:4]"
        let "with-short(row)" "row.x ~ of_row"
        let of-row "row.y[:1]"
        let "with-text(p)" "p ~ (text | default('none'))[:2]"
        let all "[1] | each(with_text) | join"
        files {
            "loop" on-change="nothing" content="{% for host in [{'name': 'other'}] %}{{ short }}.{% endfor %}"
            "macro" on-change="nothing" content="{% macro m() %}{{ short }}.{% endmacro %}{% for host in [1] %}{{ m() }}{% endfor %}"
            "call" on-change="nothing" content="{{ with_short({'x': 'a', 'y': 'bc'}) }}.{{ all }}."
            "branch" on-change="nothing" content="{% if true %}{% set z = 'abc' %}{% endif %}{{ z[:2] or unknown[:1] }}."
        }
        process { command "/bin/true"; }
    }"#;
    let case = r#"case "it" {
        roles { names on="node1"; }
        file "loop" { has "othe."; }
        file "macro" { has "node."; }
        file "call" { has "ab.1no."; }
        file "branch" { has "ab."; }
    }"#;
    let did = esplan(with_module("names", module, case).path(), &["modules", "test", "names"]);
    assert!(did.stdout.ends_with("1 passed, 0 failed\n"), "{did:?}");
}

#[test]
fn a_failure_in_a_template_with_a_let_quotes_its_line() {
    let module = r#"module "names" {
        doc "A service."
        let own-name "host.name"
        files { "a" on-change="nothing" template="a.txt"; }
        process { command "/bin/true"; }
    }"#;
    let folder = with_module("names", module, r#"case "it" { roles { names on="node1"; }; file "a"; }"#);
    fs::write(folder.path().join("modules/names/a.txt"), "{{ own_name }}\nzone={{ host.zon + 1 }}\n").expect("written");
    let did = esplan(folder.path(), &["modules", "test", "names"]);
    assert!(did.stdout.contains("in: zone={{ host.zon + 1 }} (for `names@node1`)"), "{did:?}");
}

#[test]
fn an_included_file_can_not_hide_a_let_that_it_uses() {
    let module = r#"module "names" {
        doc "A service."
        let me "host.name"
        files { "a" on-change="nothing" template="a.txt"; }
        process { command "/bin/true"; }
    }"#;
    let folder = with_module("names", module, "");
    for (name, text) in [("a.txt", "{% include 'b.txt' %}"), ("b.txt", "{{ me }}{% set me = 1 %}")] {
        fs::write(folder.path().join("modules/names").join(name), text).expect("written");
    }
    let did = esplan(folder.path(), &["explain", "names"]);
    assert!(did.code == 1 && did.stderr.contains("`b.txt` is included"), "{did:?}");
}
