//! Tests of the short forms in modules: named expressions, offenders and fragments.

use super::module::Module;
use super::{Files, load_module};
use crate::diag::{Diagnostics, Place, Sources};
use crate::expr::Context;
use serde_json::json;

/// The module `log`, and the fragment that it may include.
struct ModuleText(String);

const FRAGMENT: &str = r#"
params { level type="text" default="info"; }
process { log "/{{ module }}.log"; }
let quiet "level == 'error' and module == 'log'"
"#;

impl Files for ModuleText {
    fn read(&self, path: &str, _: u64) -> Result<Vec<u8>, String> {
        match path {
            "modules/log.kdl" => Ok(self.0.clone().into_bytes()),
            "modules/fragments/shared.kdl" => Ok(FRAGMENT.as_bytes().to_vec()),
            _ => Err("no such file".to_owned()),
        }
    }

    fn list(&self, folder: &str) -> Result<Vec<String>, String> {
        if folder == "modules" { Ok(vec!["log.kdl".to_owned()]) } else { Err("no such folder".to_owned()) }
    }
}

fn read(body: &str) -> (Option<Module>, Diagnostics, Sources) {
    let mut sources = Sources::new();
    let head = "params { port type=\"port\" default=1; }\nprocess { command \"/bin/log\"; }";
    let texts = ModuleText(format!("module \"log\" {{\n{head}\n{body}\n}}\n"));
    let (module, found) = load_module(&texts, "log", "modules", &mut sources);
    (module.map(|module| (*module).clone()), found, sources)
}

fn module(body: &str) -> Module {
    let (module, found, _) = read(body);
    module.unwrap_or_else(|| panic!("{found:#?}"))
}

fn places(body: &str) -> Vec<(String, Place)> {
    let (_, found, sources) = read(body);
    let found = found.into_reports(&sources);
    found.into_iter().map(|diag| (diag.message.clone(), diag.place().expect("a place"))).collect()
}

#[test]
fn a_named_expression_is_evaluated_only_where_it_is_needed() {
    let module = module(
        "let rows \"body.rows | list\"\nlet two-rows \"rows | length == 2\"\n\
         ready { http \"GET\" \"/\" until=\"status == 200 and two_rows\"; }",
    );
    let until = module.ready.and_then(|gate| gate.probes[0].until.clone()).expect("a condition").0;
    assert_eq!(Context::new(&json!({ "status": 500 })).eval_bool(&until), Ok(false), "the rows are not needed");
    assert_eq!(Context::new(&json!({ "status": 200, "body": { "rows": [1, 2] } })).eval_bool(&until), Ok(true));
    Context::new(&json!({ "status": 200 })).eval_bool(&until).expect_err("no rows");
}

/// The value of a condition that is read with these nodes, for an answer with this body.
fn evaluated(nodes: &str, expression: &str, body: &serde_json::Value) -> Result<serde_json::Value, String> {
    let module = module(&format!("{nodes}\nready {{ http \"GET\" \"/\" until=\"{expression}\"; }}"));
    let until = module.ready.and_then(|gate| gate.probes[0].until.clone()).expect("a condition").0;
    Context::new(&json!({ "body": body, "port": 10 })).eval(&until).map_err(|error| error.message)
}

#[test]
fn a_named_expression_takes_arguments() {
    let lets = "let \"plus(a, b)\" \"a + b\"\nlet \"twice(a)\" \"plus(a, a) + port - port\"";
    assert_eq!(evaluated(lets, "twice(body + 1) * plus(twice(1), port)", &json!(2)), Ok(json!(72)));
}

#[test]
fn a_named_expression_is_applied_to_each_row() {
    let lets = r#"
        let "is-large(number)" "number > port"
        let "large-ones(row)" "row.sizes | where(is_large)"
        let "named(row)" "row.name ~ '}}' ~ large_ones(row) | length"
    "#;
    let rows = json!([{ "name": "a", "sizes": [11, 12] }, { "name": "b", "sizes": [3] }]);
    assert_eq!(evaluated(lets, "body | where(large_ones) | each(named) | listed", &rows), Ok(json!("a}}2")));
    assert_eq!(
        evaluated(lets, "(body | each(large_ones) | flatten, named(body[1]))", &rows),
        Ok(json!([[11, 12], "b}}0"]))
    );
    for damaged in [json!(null), json!({ "error": "down" }), json!([{ "name": "a" }])] {
        evaluated(lets, "body | where(large_ones) | each(named)", &damaged)
            .expect_err("missing data must not look safe");
    }
}

#[test]
fn work_in_rows_counts_for_the_whole_expression() {
    let lets = "let \"inner(b)\" \"b > 0\"\nlet \"outer(a)\" \"body | where(inner) | length > a\"";
    let rows: Vec<u32> = (0..2000).collect();
    let error = evaluated(lets, "body | where(outer)", &json!(rows)).expect_err("four million rows");
    assert!(error.contains("takes too long"), "{error}");
}

#[test]
fn mistakes_in_parameters_and_exports_are_found_when_the_module_is_read() {
    let uses = "uses \"source\" \"log\"\n";
    for (nodes, expected) in [
        ("let \"f(a, a)\" \"a\"".to_owned(), "this is not a name with parameters"),
        ("let \"f(port)\" \"port\"\nvotes \"f(1)\"".to_owned(), "`port` is already a parameter of the module"),
        ("let \"f(a)\" \"1\"\nvotes \"f(1)\"".to_owned(), "`f` does not use its parameter `a`"),
        ("let \"f(a)\" \"a\"\nvotes \"f(1, 2)\"".to_owned(), "`f` is called as f(a)"),
        (
            "let g \"row\"\nlet \"f(row)\" \"g + row\"\nvotes \"f(1)\"".to_owned(),
            "`f` needs `row`, which is not known here",
        ),
        ("uses \"port\" \"log\"".to_owned(), "`port` is already a parameter"),
        ("uses \"source\" \"lag\"".to_owned(), "`lag`"),
        (format!("{uses}votes \"source.adresses\""), "a service exports no `adresses`"),
        (format!("{uses}votes \"source.endpoints[0].prot\""), "an endpoint exports no `prot`"),
        (
            format!("{uses}tier \"{{% for one in source.preferred %}}{{{{ one.uri }}}}{{% endfor %}}\""),
            "an endpoint exports no `uri`",
        ),
    ] {
        let found = places(&nodes);
        assert!(matches!(&found[..], [(message, _)] if message.contains(expected)), "{nodes}: {found:?}");
    }
}

#[test]
fn a_failed_none_of_rule_names_the_first_five_matching_rows() {
    let module = module(
        "safe-to-stop { rule \"copies\" {\n    http \"GET\" \"/\"\n    none-of \"body | selectattr('copies', 'equalto', 1)\"\n    \
         each \"{{ row.name }}\"\n    says \"{{ service.name }} has single copies\"\n}; }",
    );
    let probe = &module.safe_to_stop[0].probe;
    let (until, says) = (&probe.until.as_ref().expect("a condition").0, &probe.says.as_ref().expect("a message").0);
    let answer = |count: usize| {
        let rows: Vec<_> = (0..count).map(|n| json!({ "name": format!("r{n}"), "copies": 1 })).collect();
        Context::new(&json!({ "body": rows, "service": { "name": "log" } }))
    };
    assert_eq!(answer(0).eval_bool(until), Ok(true));
    assert_eq!(answer(1).eval_bool(until), Ok(false));
    assert_eq!(answer(1).render(says).as_deref(), Ok("log has single copies: r0"));
    assert_eq!(answer(5).render(says).as_deref(), Ok("log has single copies: r0, r1, r2, r3, r4"));
    assert_eq!(answer(17).render(says).as_deref(), Ok("log has single copies: r0, r1, r2, r3, r4 and 12 more"));
    Context::new(&json!({})).eval_bool(until).expect_err("a missing answer must not look safe");
}

#[test]
fn a_fragment_adds_to_the_sections_of_the_module() {
    let module = module("include \"fragments/shared.kdl\"\nvotes \"quiet\"");
    let names: Vec<&str> = module.params.keys().map(crate::primitives::Name::as_str).collect();
    assert_eq!(names, ["port", "level"]);
    let process = module.process.expect("a process");
    assert_eq!((process.command.len(), process.logs[0].0.as_str()), (1, "/log.log"));
    let votes = module.quorum.expect("voters").0;
    assert_eq!(Context::new(&json!({ "level": "error" })).eval_bool(&votes), Ok(true));
}

#[test]
fn older_words_for_conditions_mean_the_same() {
    let refused = |condition: &str| {
        let rule = format!("compat \"same\" with=\"log\" {condition} says=\"no\"");
        let must = module(&rule).compat[0].must.0.clone();
        ["1", "2"].map(|other| Context::new(&json!({ "version": "1", "other": other })).eval_bool(&must))
    };
    assert_eq!(refused("must=\"version == other\""), [Ok(true), Ok(false)]);
    assert_eq!(refused("if=\"version != other\""), refused("must=\"version == other\""));
    let both = places("compat \"same\" with=\"log\" if=\"version != other\" must=\"version == other\" says=\"no\"");
    assert!(both.len() == 1 && both[0].0.contains("given twice"), "{both:?}");
}

#[test]
fn a_mistake_in_a_text_of_several_lines_has_its_line_and_column() {
    let found = places(
        "ready {\n    http \"GET\" \"/\" until=\"\"\"\n        status == 200\n          and text != 'é' and nowhere\n        \"\"\"\n}",
    );
    assert!(found.len() == 1 && found[0].0.contains("nowhere"), "{found:?}");
    let place = &found[0].1;
    assert_eq!((place.line, place.column, place.end_column), (7, 31, 38));
    let found = places("tier \"data \\\n      {{ nowhere }}\"");
    assert_eq!((found[0].1.line, found[0].1.column), (5, 10), "{found:?}");
}
