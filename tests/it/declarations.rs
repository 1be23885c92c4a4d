//! Declarations that a shipped module refuses, each with its report: `fixtures/declarations.json`.

use crate::golden;
use crate::modules::{Golden, expanded, shipped_modules};
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

const HEAD: &str = r#"
cluster "refused" { supervisor "supervisord"; }
versions { supervisord "4.3.0"; jdk "17.0.9"; zookeeper "3.8.4"; kafka "3.9.2"; }
secret "word" from="env" "WORD"
hosts { "node[1-3]" address="10.0.0.[1-3]"; zoned4 address="10.0.0.4" zone="a"; }
roles {
"#;

#[test]
fn every_refused_declaration_has_a_case_with_its_report() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures");
    let cases = fs::read_to_string(folder.join("declarations.json")).expect("cases");
    let cases: BTreeMap<String, String> = serde_json::from_str(&cases).expect("cases");
    let mut told = String::new();
    for (name, roles) in &cases {
        let refused = expanded(&Golden(&format!("{HEAD}{roles}\n}}\n")), "golden.kdl");
        let report = refused.err().unwrap_or_else(|| panic!("{name} is accepted"));
        _ = writeln!(told, "{name}\n{report}");
    }
    let words = |text: &str| text.split_whitespace().collect::<String>().replace('│', "");
    let (reported, mut without_case) = (words(&told), BTreeMap::new());
    for module in shipped_modules() {
        // The lock of this test records no parts of software. The cases of the module have such a lock.
        let reachable = module.refusals.mistakes.iter().filter(|refusal| !refusal.when.0.value.contains(" in lacks"));
        for refusal in reachable.filter(|refusal| !reported.contains(&words(&refusal.help))) {
            without_case.insert(refusal.help.clone(), module.name.to_string());
        }
    }
    assert!(without_case.is_empty(), "no case is refused with: {without_case:#?}");
    golden::assert_equal(golden::difference(&folder.join("declarations.txt"), &told).as_slice());
}
