//! Every rule that can refuse a plan, of the modules and of the planner, has a case: `fixtures/refusals/`.
//!
//! The rules and nearly all cases come from the modules' own tables: a new row, rule, port or file with an id has a case at
//! once. A rule that the tables do not describe completely, such as a step of `upgrade`, needs a line in
//! `fixtures/refusals/cases.json`. The test says what to write.

mod cases;
mod certificate_rules;
mod messages;
mod planner_rules;
mod ports;
mod table;
mod versions;

use crate::apply::store_changed;
use crate::golden;
use crate::platform::drive::{How, apply_plan, observe, paused, plan_of};
use crate::tidy::rust_files;
use cases::{Case, Says};
use es_cluster::history::{Journal, JournalText};
use es_cluster::plan::Refusal;
use messages::{Meanings, WHY, told};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use table::{Found, MODULES};

/// Waivers in one run. A reader of journals keeps the first 50, and the run may have some of its own.
const WAIVERS: usize = 40;

pub(crate) fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/refusals")
}

/// Every rule of the modules and of the planner; `None` for a rule without a case.
fn rules() -> Found {
    let usual = planner_rules::usual();
    let of_planner = planner_rules::cases()
        .into_iter()
        .chain(certificate_rules::cases())
        .map(|case| (case.rule.clone(), Some(case.or_declaring(&usual))));
    MODULES.iter().flat_map(table::rules).chain(of_planner).collect()
}

#[test]
fn every_rule_refuses_with_its_name_and_a_way_out_and_can_be_waived() {
    let rules = rules();
    let without: Vec<&String> = rules.iter().filter(|(_, case)| case.is_none()).map(|(rule, _)| rule).collect();
    assert!(
        without.is_empty(),
        "rules without a case: {without:?}; for a step of `upgrade` or a rule before a phase add to \
         fixtures/refusals/cases.json: \"MODULE.RULE\": {{\"from\": \"VERSION\", \"to\": \"VERSION\"}}, with \"role\": \
         \"PARAMETERS\", \"with\": {{\"MODULE\": \"VERSION\"}} and \"finds\": [\"NAME\"] where the rule asks for them; any \
         other is one that refuses nothing near to what goes together, or that no plan judges where it stands"
    );
    assert!(rules.len() >= 40, "{} rules", rules.len());
    let (mut meanings, mut broken) = (Meanings::default(), Vec::new());
    let mut texts: BTreeMap<String, String> = BTreeMap::new();
    for case in rules.iter().filter_map(|(_, case)| case.as_ref()) {
        let told = steady(&told(case, &mut meanings, &mut broken));
        let of = MODULES.iter().map(|module| module.name.as_str());
        let of = of.into_iter().find(|name| case.rule.split(['.', ' ']).next() == Some(name)).unwrap_or("planner");
        let text = texts.entry(format!("{of}.txt")).or_default();
        _ = write!(text, "{}\n  {}", case.rule, told.replace('\n', "\n  ").trim_end_matches(' '));
    }
    let named: BTreeSet<&str> = rules.iter().filter_map(|(_, case)| Some(case.as_ref()?.name.as_str())).collect();
    let unnamed: Vec<&&str> = Refusal::ALL.iter().filter(|name| !named.contains(**name)).collect();
    assert!(
        unnamed.is_empty(),
        "rules of the planner without a case in tests/it/refusals/planner_rules.rs: {unnamed:?}"
    );
    assert!(broken.is_empty(), "\n{}", broken.join("\n"));
    compare(&texts);
}

/// Compares the messages with `fixtures/refusals/expected/`, which has no other files.
fn compare(texts: &BTreeMap<String, String>) {
    let folder = folder().join("expected");
    let differences: Vec<String> =
        texts.iter().filter_map(|(name, text)| golden::difference(&folder.join(name), text)).collect();
    golden::assert_equal(&differences);
    let there = fs::read_dir(&folder).expect("expected").flatten();
    let there = there.map(|entry| entry.file_name().into_string().expect("a name"));
    let stale: Vec<String> = there.filter(|name| !texts.contains_key(name)).collect();
    if golden::updating() {
        for name in &stale {
            fs::remove_file(folder.join(name)).expect("removed");
        }
    } else {
        assert!(stale.is_empty(), "{stale:?}: no rule gives these messages (UPDATE=1 removes the files)");
    }
}

/// The text without line numbers, which depend on other modules.
fn steady(text: &str) -> String {
    let mut steady = String::new();
    for (number, part) in text.split("golden.kdl:").enumerate() {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ':');
        let place = if number > 0 { "golden.kdl:…" } else { "" };
        _ = write!(steady, "{place}{}", if number > 0 { rest } else { part });
    }
    steady
}

/// Every host that a run has changed records each waiver of the run, and `esplan history` shows it. The test above checks
/// that the plan has it.
#[test]
fn every_waiver_is_in_the_journal() {
    let waivable = |case: &Case| case.says != Says::Wish;
    let cases = rules().into_iter().filter_map(|(_, case)| case.filter(waivable));
    let names: BTreeSet<String> =
        cases.map(|case| case.name).chain(Refusal::ALL.iter().map(|&name| name.to_owned())).collect();
    let names: Vec<String> = names.into_iter().collect();
    for names in names.chunks(WAIVERS) {
        paused(async {
            let (cluster, platform) = store_changed().await;
            let inventory = observe(&cluster, &platform).await;
            let (mut plan, _) = plan_of(&platform, &inventory);
            let refused = |name: &String| {
                let refusal = Refusal::called(name, "what would be wrong".to_owned(), "the way out".to_owned());
                Refusal { waived: Some(WHY.to_owned()), ..refusal.expect(name) }
            };
            plan.refusals.extend(names.iter().map(refused));
            let applied = apply_plan(&cluster, &platform, &inventory, plan, &How::default()).await;
            applied.assert_done();
            let mut told = 0;
            for host in cluster.hosts() {
                let last = cluster.machine(&host).and_then(|mut machine| machine.history.pop_last());
                let Some((run, lines)) = last else { continue };
                let journal = Journal::read(&host, &JournalText { run, lines, complete: true });
                let waived = journal.header.expect("a first line").waived;
                let ours: BTreeSet<String> =
                    waived.into_iter().filter(|(_, why)| why == WHY).map(|(name, _)| name).collect();
                // A host that this run has not changed has the journal of an earlier run.
                if !ours.is_empty() {
                    assert!(names.iter().eq(&ours), "{host}: {ours:?}");
                    told += 1;
                }
            }
            assert!(told > 0, "no journal has a waiver: {names:?}");
        });
    }
}

/// The name of each refusal of the planner is a constant, so that the test above knows it.
#[test]
fn the_planner_refuses_by_names_that_are_listed() {
    for (file, text) in rust_files("src/plan") {
        assert!(!text.contains("refuse(\""), "{file}: a name in quotes; make it a constant of `Refusal::ALL`");
    }
}
