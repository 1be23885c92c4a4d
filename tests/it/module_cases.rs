//! `esplan modules test`: the cases of the built-in modules, those of the manual, and what the command tells an author.

use crate::cli::Did;
use crate::docs::blocks_in;
use std::fs;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

const MODULE: &str = r#"
module "files" {
    params { port type="port" default=8000; }
    files { "files.yml" content="server: {port: {{ port }}}\n" on-change="restart"; }
    process { command "/usr/bin/files"; }
    ready { http "GET" "/" until="body.up" says="it is not up"; }
}
"#;

/// Runs the program as it is installed: with no other modules than those in the folder, and without an environment.
pub(crate) fn esplan(folder: &Path, args: &[&str]) -> Did {
    let mut command = Command::new(env!("CARGO_BIN_EXE_esplan"));
    let output = command.args(args).current_dir(folder).env_clear().output().expect("it runs");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    Did { code: output.status.code().unwrap_or(-1), stdout: text(&output.stdout), stderr: text(&output.stderr) }
}

pub(crate) fn with_module(name: &str, module: &str, cases: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let tests = folder.path().join(format!("modules/{name}/tests"));
    fs::create_dir_all(&tests).expect("a folder");
    fs::write(folder.path().join(format!("modules/{name}.kdl")), module).expect("written");
    fs::write(tests.join("cases.kdl"), cases).expect("written");
    folder
}

/// Tests [`MODULE`] with one case that has these nodes.
fn one_case(nodes: &str, flags: &[&str]) -> Did {
    let cases = format!("case \"it\" {{\n    roles {{ files on=\"node[1-2]\"; }}\n    {nodes}\n}}\n");
    esplan(with_module("files", MODULE, &cases).path(), &[&["modules", "test", "files"], flags].concat())
}

/// Every gate and rule of a built-in module has a case that holds and one that fails.
#[test]
fn every_gate_and_rule_holds_in_one_case_and_fails_in_another() {
    let did = esplan(tempfile::tempdir().expect("a folder").path(), &["modules", "test", "--strict"]);
    assert_eq!(did.code, 0, "{}{}", did.stdout, did.stderr);
    assert!(did.stdout.contains("\nzookeeper ") && did.stdout.ends_with(" passed, 0 failed\n"), "{}", did.stdout);
}

#[test]
fn an_expectation_that_is_not_met_fails_with_its_place() {
    let up = r#"answer "GET /" "{\"up\": true}";"#;
    let unmet = [
        (format!(r#"{up} gate "ready" holds=#false says="not up""#), "the gate should fail, and holds"),
        (
            r#"answer "GET /" "{\"up\": 0}"; gate "ready" holds=#true"#.to_owned(),
            "should hold, and fails: it is not up",
        ),
        (r#"answer "GET /" "{}"; gate "ready" holds=#false says="not up""#.to_owned(), "can't be evaluated"),
        (
            r#"answer "GET /other"; gate "ready" holds=#false says="GET""#.to_owned(),
            "the case has no `answer` to `GET /",
        ),
        (format!(r#"{up} gate "healthy" holds=#true"#), "the module has no such gate"),
        (format!(r#"{up} rule "safe" holds=#true"#), "the module has no rule `safe`"),
        (format!(r#"{up} gate "ready" holds=#true on="node3""#), "`node3` names no instance"),
        (r#"down "nod1""#.to_owned(), "`nod1` names no instance"),
        (r#"file "files.yml" { setting "server.port" 80; }"#.to_owned(), "should be `80`, and is `8000`"),
        (r#"file "files.yml" { unset "server.port"; }"#.to_owned(), "should be not set"),
        (r#"file "files.yml" { lacks "port"; }"#.to_owned(), "files.yml has `port`"),
        (r#"file "files.yml" exists=#false"#.to_owned(), "should have no file files.yml"),
        (r#"command { has "--port"; }"#.to_owned(), "the command lacks `--port`"),
        (r#"exports scheme="https""#.to_owned(), r#"and exports "http""#),
        (r#"refused "port""#.to_owned(), "should be refused, and is accepted"),
        (r#"plan { has "restart"; }"#.to_owned(), "this needs `before`"),
    ];
    // One case on each line.
    let cases =
        unmet.iter().map(|(nodes, _)| format!("case \"it\" {{ roles {{ files on=\"node[1-2]\"; }}; {nodes}; }}"));
    let folder = with_module("files", MODULE, &cases.collect::<Vec<_>>().join("\n"));
    let did = esplan(folder.path(), &["modules", "test", "files"]);
    assert!(did.code == 1 && did.stdout.ends_with(&format!("0 passed, {} failed\n", unmet.len())), "{did:?}");
    for ((line, (nodes, expected)), failure) in (1..).zip(&unmet).zip(did.stdout.split("\nfailed: ").skip(1)) {
        let place = format!("modules/files/tests/cases.kdl:{line}\n");
        assert!(failure.contains(expected) && failure.contains(&place), "{nodes}: {failure}");
    }
}

#[test]
fn a_case_that_could_not_fail_or_is_misspelt_is_a_mistake() {
    for (nodes, expected) in [
        (r#"gate "ready" holds=#false"#, "what fails needs its message"),
        ("status", "`status` expects nothing"),
        (r#"gaet "ready" holds=#true"#, "did you mean `gate`?"),
        (r#"before platform="none""#, "there is no platform `none`"),
        (r#"metadata brokers="one""#, "`brokers` takes ids"),
        (r#"answer "GET /" file="missing.json""#, "missing.json` can't be read"),
        (r#"refused "x"; file "files.yml""#, "nothing else can be expected"),
    ] {
        let did = one_case(nodes, &[]);
        assert!(
            did.code == 1 && did.stderr.contains(expected) && did.stderr.contains("cases.kdl:3"),
            "{nodes}: {did:?}"
        );
    }
    let did = esplan(with_module("files", MODULE, "").path(), &["modules", "test", "files"]);
    assert!(did.code == 1 && did.stderr.contains("there is no case"), "{did:?}");
}

#[test]
fn a_case_has_the_sections_and_answers_of_its_platforms_unless_it_has_its_own() {
    let cases = r##"
        case "inherited" platform="down" { gate "ready" on="node2" holds=#false says="not up"; }
        case "own" platform="down" { answer "/" #"{"up": true}"#; gate "ready" holds=#true; }
        platform "down" platform="up" { answer "GET /" #"{"up": false}"#; }
        platform "up" { roles { files on="node[1-2]"; }; answer "GET /" #"{"up": true}"#; }
    "##;
    let test = |cases: &str| esplan(with_module("files", MODULE, cases).path(), &["modules", "test", "files"]);
    let did = test(cases);
    assert!(did.code == 0 && did.stdout.contains("2 passed"), "{}{}", did.stdout, did.stderr);
    for (base, says) in [("down", "each other: down → up → down"), ("upp", "there is no platform `upp`")] {
        let did = test(&cases.replace(r#"platform "up""#, &format!(r#"platform "up" platform="{base}""#)));
        assert!(did.code == 1 && did.stderr.matches(says).count() == 1, "{}{}", did.stdout, did.stderr);
    }
}

#[test]
fn a_gate_is_covered_only_by_an_answer_that_was_judged() {
    let nodes = r#"answer "GET /" "{\"up\": true}"; down "node2"
        gate "ready" holds=#true; gate "ready" on="node2" holds=#false says="nothing listens""#;
    assert_eq!(one_case(nodes, &[]).code, 0);
    assert!(one_case(nodes, &["--strict"]).stdout.contains("so --strict fails:\n  files: gate \"ready\" never fails"));
    let did = one_case(nodes, &["--strict", "--format", "json"]);
    let report: serde_json::Value = serde_json::from_str(&did.stdout).expect("JSON");
    let uncovered =
        serde_json::json!([{ "name": "gate \"ready\"", "at": "modules/files.kdl:6", "holds": true, "fails": false }]);
    assert_eq!((did.code, &report["modules"][0]["uncovered"]), (1, &uncovered), "{did:?}");
}

#[test]
fn a_copied_module_has_its_cases() {
    let folder = tempfile::tempdir().expect("a folder");
    assert_eq!(esplan(folder.path(), &["modules", "copy", "memcached"]).code, 0);
    assert_eq!(esplan(folder.path(), &["modules", "test", "memcached", "--strict"]).code, 0);
    let module = folder.path().join("modules/memcached.kdl");
    fs::write(&module, fs::read_to_string(&module).expect("copied").replace("memory | mib", "memory"))
        .expect("written");
    let did = esplan(folder.path(), &["modules", "test", "memcached"]);
    assert!(did.code == 1 && did.stdout.contains("modules/memcached/tests/cases.kdl"), "{did:?}");
}

/// The blocks of a page in one language.
pub(crate) fn blocks(page: &str, language: &str) -> Vec<String> {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs").join(page);
    blocks_in(language, &fs::read_to_string(page).expect("a page"))
}

#[test]
fn the_tool_of_the_manual_passes_its_case() {
    let kdl = blocks("module-tools.md", "kdl");
    let did = esplan(with_module("shop", &kdl[0], &kdl[1]).path(), &["modules", "test", "shop"]);
    assert_eq!(did.code, 0, "{did:?}");
}

#[test]
fn the_backup_of_the_manual_passes_its_case() {
    let kdl = blocks("module-metrics.md", "kdl");
    let [.., module, case] = &kdl[..] else { panic!("a module and its case") };
    let did = esplan(with_module("ledger", module, case).path(), &["modules", "test", "ledger"]);
    assert_eq!(did.code, 0, "{did:?}");
}

#[test]
fn an_answer_of_a_platform_for_an_instance_that_no_case_has_is_one_failure() {
    let with_target = |host: &str| {
        let cases = format!(
            r#"platform "one" {{ roles {{ files on="node1"; }}; answer "GET /" "{{}}" on="{host}"; }}
            case "alone" platform="one" {{ command {{ lacks "unusual"; }}; }}
            case "with a second" platform="one" {{ roles {{ files on="node[1-2]"; }}; command {{ lacks "unusual"; }}; }}"#
        );
        esplan(with_module("files", MODULE, &cases).path(), &["modules", "test", "files"]).stdout
    };
    assert!(with_target("node2").ends_with("2 passed, 0 failed\n"), "{}", with_target("node2"));
    let misspelt = with_target("nod2");
    assert!(misspelt.contains("`nod2` names no instance") && misspelt.ends_with("1 passed, 1 failed\n"), "{misspelt}");
}
