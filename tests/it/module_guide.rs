//! The guide for authors of modules: its modules pass their cases, and it shows what the commands print.

use crate::cli::Did;
use crate::module_cases::{blocks, esplan, with_module};
use std::fs;

const TOPICS: [&str; 6] = ["expressions", "files", "gates", "settings", "changes", "clients"];

fn is_cases(block: &str) -> bool {
    block.starts_with("case ") || block.starts_with("platform ")
}

fn name_of(module: &str) -> Option<&str> {
    module.strip_prefix("module \"")?.split('"').next()
}

fn test(module: &str, cases: &str, flags: &[&str]) -> Did {
    let name = name_of(module).expect("a module");
    esplan(with_module(name, module, cases).path(), &[&["modules", "test", name], flags].concat())
}

/// The module of a topic's page.
pub(crate) fn module_of_guide(name: &str) -> String {
    let mut all = TOPICS.iter().flat_map(|topic| blocks(&format!("module-{topic}.md"), "kdl"));
    all.find(|block| name_of(block) == Some(name)).expect(name)
}

/// The module and the cases that a reader of the tutorial has after each block of cases.
pub(crate) fn tutorial_steps() -> Vec<(String, String)> {
    let kdl = blocks("modules.md", "kdl");
    let (mut module, mut cases, mut steps) = (kdl[0].clone(), Vec::new(), Vec::new());
    for block in kdl[1..].iter().filter(|block| !block.starts_with("cluster ")) {
        if is_cases(block) {
            cases.push(block.as_str());
            steps.push((module.clone(), cases.join("\n")));
        } else {
            module.insert_str(module.len() - 1, &format!("{block}\n"));
        }
    }
    steps
}

#[test]
fn each_step_of_the_tutorial_passes_its_cases() {
    let steps = tutorial_steps();
    let [(module, cases), later @ ..] = &steps[..] else { panic!("a first case") };
    assert_eq!(test(module, cases, &[]).stdout.trim_end(), blocks("modules.md", "console")[0]);
    assert_eq!(later.len(), 3);
    for (module, cases) in later {
        let did = test(module, cases, &["--strict"]);
        assert_eq!(did.code, 0, "{}{}", did.stdout, did.stderr);
    }
}

#[test]
fn the_cases_of_each_topic_pass_with_the_module_above_them() {
    let mut tested = 0;
    for topic in TOPICS {
        let mut module = String::new();
        for block in blocks(&format!("module-{topic}.md"), "kdl") {
            if name_of(&block).is_some() {
                module = block;
            } else if is_cases(&block) {
                let did = test(&module, &block, if name_of(&module) == Some("mailer") { &["--strict"] } else { &[] });
                assert_eq!(did.code, 0, "{}{}", did.stdout, did.stderr);
                tested += 1;
            }
        }
    }
    assert!(tested >= 9, "{tested}");
    let case = "case \"it\" { roles { index on=\"node1\"; }; exports metrics=\"http://192.0.2.1:9200/metrics\"; }";
    let exported = test(&module_of_guide("index"), case, &[]);
    assert_eq!(exported.code, 0, "{exported:?}");
}

#[test]
fn the_page_about_cases_shows_a_real_failure() {
    let (module, cases) = (module_of_guide("log"), &blocks("module-tests.md", "kdl")[0]);
    let with_shared_answers = test(&module, &blocks("module-tests.md", "kdl")[..2].join("\n"), &[]);
    assert!(
        with_shared_answers.code == 0 && with_shared_answers.stdout.contains("2 passed"),
        "{with_shared_answers:?}"
    );
    let did = test(&module, &cases.replace("isr=\"\"", "isr=\"\" leader=2"), &[]);
    assert!(did.stdout.starts_with(&blocks("module-tests.md", "console")[0]), "{did:?}");
}

#[test]
fn explain_names_the_line_of_a_rule() {
    let folder = tempfile::tempdir().expect("a folder");
    let without_numbers = |text: &str| text.replace(|c: char| c.is_ascii_digit(), "");
    let shown = without_numbers(&blocks("module-expressions.md", "console")[0]);
    let place = esplan(folder.path(), &["explain", "kafka.min-insync"]).stdout;
    assert_eq!(without_numbers(&place).trim(), shown.trim());
    let did = esplan(folder.path(), &["explain", "kafka.min-insinc"]);
    assert!(did.code == 1 && did.stderr.contains("kafka has no gate or rule `min-insinc`"), "{did:?}");
    assert_eq!(esplan(folder.path(), &["modules", "copy", "kafka"]).code, 0);
    let page = esplan(folder.path(), &["explain", "kafka"]).stdout;
    let row = page.lines().rfind(|line| line.starts_with("  min-insync ")).expect("a row");
    let (path, line) = row.split_whitespace().last().and_then(|place| place.split_once(':')).expect("a place");
    let text = fs::read_to_string(folder.path().join(path)).expect(path);
    let above: Vec<&str> = text.lines().take(line.parse().expect("a number")).collect();
    let rule = above.iter().rfind(|line| line.trim_start().starts_with("rule ")).expect("a rule");
    assert!(path.ends_with("kafka/rollout.kdl") && rule.contains("\"min-insync\""), "{row}: {rule}");
}
