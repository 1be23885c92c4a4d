//! A test for each folder of `fixtures/scenarios`: it plans what the folder declares, and compares the plan with its golden
//! files. The README there describes the files.

use super::{converged, folder, nothing, numbered, platform_of};
use crate::bad::Texts;
use crate::outputs::assert_no_machine_talk;
use crate::{golden, schemas};
use es_cluster::check::check;
use es_cluster::desired::Platform;
use es_cluster::diag;
use es_cluster::inventory::{Durations, Inventory, Observation};
use es_cluster::model::{HostName, Name};
use es_cluster::plan::{CommitOrder, Plan, PlanInput, PlanOptions, Request, Target, plan};
use es_cluster::render::{self, Detail, Format, GraphFormat, RolePlaces, ShownPlan, TextOptions};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

/// The test of a folder has its name, with `_` for `-`.
macro_rules! folders {
    ($($name:ident,)*) => {
        const FOLDERS: &[&str] = &[$(stringify!($name)),*];
        $(
            #[test]
            fn $name() {
                Scenario::of(stringify!($name)).compare();
            }
        )*
    };
}

folders! {
    adopted,
    adopted_refused,
    bootstrap,
    broken_first,
    canary_only,
    damaged_software,
    dead_host,
    downgrade,
    edited_by_hand,
    failed_canary,
    held,
    interrupted,
    kernel_allowed,
    kernel_lacks,
    leftover_setting,
    nothing_to_do,
    one_setting,
    one_that_moves,
    only_a_role,
    orphan,
    passes_nothing_on,
    phases_interrupted,
    phases_kafka,
    power_cut,
    quorum_lost,
    quorum_of_two,
    quorum_of_two_waived,
    reload,
    restart_asked,
    restart_pending,
    runtime_upgrade,
    start_asked,
    stop_asked,
    stop_refused,
    successor,
    systemd_move,
    systemd_refused,
    too_little_memory,
    two_of_one,
    unobserved_host,
    unsupervised,
    upgrade,
    wrong_data,
    zones,
}

/// The scenarios that have golden files of every format. Together they show nearly all that a format can show: steps of
/// every wave, phases, repairs, refusals and warnings. `SHOWN_ELSEWHERE` has the rest.
const IN_EVERY_FORMAT: [&str; 4] = ["interrupted", "kernel-lacks", "phases-interrupted", "systemd-refused"];

/// What a format shows of a scenario that has no golden file of it, and of none that has. White space counts as one blank.
const SHOWN_ELSEWHERE: &[(&str, Format, &[&str])] = &[
    (
        "adopted",
        Format::Json,
        &[
            r#""pid": 811, "data": "/var/lib/coord" }"#,
            r#"{ "do": "stop-unsupervised", "pid": 811, "started": 4242, "within": 30000 }"#,
        ],
    ),
    ("dead-host", Format::Html, &[r#"<div class="notice" role="note"> <ul> <li><span class="label">Note:</span>"#]),
    ("dead-host", Format::Junit, &[r#"<skipped message="not observed, which this plan allows: no route to host"/>"#]),
    ("dead-host", Format::Json, &[r#""host": "node3", "why": "no route to host" }"#]),
    ("downgrade", Format::Html, &[r#"<span class="wave recreate">"#, r#"<g class="g-mark g-recreate""#]),
    ("downgrade", Format::Json, &[r#""at": "cluster.kdl:11:11""#]),
    ("edited-by-hand", Format::Json, &[r#""by_hand": true"#]),
    ("failed-canary", Format::Html, &[r#"<span class="sign kept""#]),
    (
        "failed-canary",
        Format::Json,
        &[r#""held": { "by": "esapply", "why": "merge.threads: unknown setting", "what": "rolled-back" }"#],
    ),
    (
        "kernel-allowed",
        Format::Json,
        &[
            r#""kept": {}, "keep": { "vm.max_map_count": 262144, "vm.swappiness": 1 }, "set": {"#,
            r#""kind": "provide", "host": "node1", "keep": { "vm.max_map_count": 262144, "vm.swappiness": 1 }, "set": {"#,
        ],
    ),
    (
        "leftover-setting",
        Format::Json,
        &[
            r#""setting": "moves", "observed": "off", "repair": null }"#,
            r#""kind": "repair", "service": "store", "setting": "moves", "value": null"#,
        ],
    ),
    ("leftover-setting", Format::Junit, &[r#"<skipped message="&quot;off&quot; -&gt; null"/>"#]),
    ("nothing-to-do", Format::Html, &[r#"<span class="pill nothing">"#]),
    ("zones", Format::Html, &[r#"<ol class="zones"><li><b>zone a</b> store-hot@node[2-4]</li><li><b>zone b</b>"#]),
    ("zones", Format::Json, &[r#""together": { "zones": {"#, r#""by_rules": true"#]),
    ("nothing-to-do", Format::Markdown, &["**Nothing to do:**"]),
    ("one-that-moves", Format::Json, &[r#""host": "node1", "role": "alarm", "running": true }"#]),
    ("power-cut", Format::Json, &[r#""died": true"#]),
    ("quorum-of-two-waived", Format::Html, &[r#"<div class="notice warm" role="note">"#, r#"<p class="help">"#]),
    ("quorum-of-two-waived", Format::Junit, &[r#"<skipped message="waived: maintenance at night"/> <system-out>"#]),
    (
        "stop-asked",
        Format::Html,
        &[r#"<span class="wave stop">"#, r#"<g class="g-mark g-stop""#, r#"<text class="g-small""#],
    ),
    ("stop-asked", Format::Json, &[r#"{ "do": "hold", "what": "stopped" }"#, r#""stops": 2"#]),
    ("unobserved-host", Format::Junit, &[r#"<error type="unobserved" message="not observed: connection refused">"#]),
];

const GRAPHS: [(GraphFormat, &str); 4] =
    [(GraphFormat::Text, "txt"), (GraphFormat::Dot, "dot"), (GraphFormat::Mermaid, "mmd"), (GraphFormat::Svg, "svg")];

/// A folder of `fixtures/scenarios`.
struct Scenario {
    name: String,
    path: PathBuf,
    declared: Platform,
    inventory: Inventory,
    options: PlanOptions,
}

impl Scenario {
    /// The scenario of a test.
    fn of(test: &str) -> Self {
        let name = test.replace('_', "-");
        let path = folder().join(&name);
        let base = Texts::below(&folder().join("_base"));
        let own = |file: &str| fs::read_to_string(path.join(file)).ok();
        let json = |file: &str| own(file).map(|text| serde_json::from_str::<Value>(&text).expect(file));
        let common = String::from_utf8(base.0["cluster.kdl"].clone()).expect("text");
        let before = platform_of(&base, own("before.kdl").as_ref().unwrap_or(&common));
        let declared = platform_of(&base, own("cluster.kdl").as_ref().unwrap_or(&common));
        let given = json("options.json").unwrap_or_default();
        let mut inventory = if given["before"] == "nothing" { nothing(&declared) } else { converged(&before) };
        for id in given["come_through"].as_array().into_iter().flatten() {
            finish_first_phase(&declared, &mut inventory, id.as_str().expect("an instance"));
        }
        let mut observed = serde_json::to_value(&inventory).expect("data");
        if let Some(patch) = json("observed.json") {
            merge(&mut observed, &patch);
        }
        let inventory = serde_json::from_value(observed).expect("observed.json makes an inventory");
        let options = options(&given, &declared);
        Self { name, path, declared, inventory, options }
    }

    /// Plans, and compares every text with its golden file.
    fn compare(&self) {
        let input = PlanInput { platform: &self.declared, inventory: &self.inventory, options: &self.options };
        let (made, report) = plan(&input);
        let json = render::json(&made);
        assert_eq!(json, render::json(&plan(&input).0), "planning twice gives the same bytes");
        assert_eq!(made, Plan::from_json(&json).expect("a plan reads back"));
        if made.applyable() {
            assert_eq!(check(&made, &self.declared, &self.inventory), vec![], "the independent check finds nothing");
        }
        let places = places(&self.declared);
        let shown = ShownPlan {
            plan: &made,
            report: &report,
            platform: &self.declared,
            durations: &Durations::default(),
            places: &places,
        };
        let (mut differences, mut texts) = (Vec::new(), Vec::new());
        for format in Format::ALL {
            let text = render::plan(*format, &shown, &TextOptions::default());
            texts.push((*format, text.clone()));
            let text = if *format == Format::Html { numbered(&without_looks(&text), 12) } else { text };
            let text = numbered(&numbered(&text, 64), 16);
            differences.extend(self.difference(&format!("plan.{}", format.extension()), &text));
        }
        for (format, extension) in GRAPHS {
            let text = render::graph(&self.declared, &made, format).expect("services in an order");
            differences.extend(self.difference(&format!("graph.{extension}"), &without_looks(&text)));
        }
        let status = render::status(&self.declared, &self.inventory);
        differences.extend(self.difference("status.txt", &numbered(&status.text(false), 12)));
        let options = TextOptions { detail: Detail::Brief, ..TextOptions::default() };
        let (brief_plan, brief_status) = (render::plan(Format::Text, &shown, &options), status.brief(false));
        let brief = format!("$ esplan\n{brief_plan}\n$ esplan status\n{brief_status}");
        differences.extend(self.difference("brief.txt", &numbered(&brief, 12)));
        for text in [&brief, &status.text(false), &render::text(&made, &report, &TextOptions::default())] {
            assert_no_machine_talk(text);
            assert!(!text.contains("lost run"), "{text}");
        }
        assert_nothing_is_hidden(&made, &brief_plan);
        golden::assert_equal(&differences);
        for (format, text) in &texts {
            self.check_format(*format, text);
        }
    }

    /// How a text differs from its golden file, if the scenario has one.
    fn difference(&self, file: &str, text: &str) -> Option<String> {
        let kept =
            ["plan.txt", "status.txt", "brief.txt"].contains(&file) || IN_EVERY_FORMAT.contains(&self.name.as_str());
        if kept { golden::difference(&self.path.join(file), text) } else { None }
    }

    /// What holds for a format whether or not there is a golden file of it.
    fn check_format(&self, format: Format, text: &str) {
        match format {
            Format::Json => schemas::assert_plan(text),
            Format::Junit => schemas::assert_test_report(text),
            _ => {}
        }
        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        for (_, _, parts) in SHOWN_ELSEWHERE.iter().filter(|(name, of, _)| *name == self.name && *of == format) {
            for part in *parts {
                assert!(words.contains(part), "{} lacks {part}:\n{text}", format.name());
            }
        }
    }
}

/// The short form names each refusal and warning. If the plan can be applied, it also names each role that stops, and has a
/// point of no return exactly if a step is one.
fn assert_nothing_is_hidden(plan: &Plan, brief: &str) {
    let names =
        plan.refusals.iter().map(|refusal| &refusal.name).chain(plan.warnings.iter().map(|warning| &warning.name));
    for name in names {
        assert!(brief.contains(name.as_str()), "{name} is not in\n{brief}");
    }
    if plan.applyable() {
        let steps = brief.split("\nsteps").nth(1).unwrap_or_default();
        for (_, roll) in plan.rolls().filter(|(_, roll)| roll.stops()) {
            assert!(steps.contains(&format!("{}@", roll.instance.role)), "{} is not in\n{brief}", roll.instance);
        }
        let has_no_return = plan.rolls().any(|(step, roll)| step.no_return && roll.rollback.is_none());
        assert_eq!(steps.contains("POINT OF NO RETURN"), has_no_return || plan.deletes_data(), "{brief}");
    }
}

#[test]
fn every_folder_has_a_test() {
    let entries = fs::read_dir(folder()).expect("scenarios").flatten().filter(|entry| entry.path().is_dir());
    let names = entries.map(|entry| entry.file_name().into_string().expect("a name").replace('-', "_"));
    let folders: BTreeSet<String> = names.filter(|name| name != "_base").collect();
    let tests: BTreeSet<String> = FOLDERS.iter().map(ToString::to_string).collect();
    let missing: Vec<_> = folders.difference(&tests).collect();
    assert!(missing.is_empty(), "add these folders to `folders!` in {}: {missing:?}", file!());
    let named = IN_EVERY_FORMAT.iter().chain(SHOWN_ELSEWHERE.iter().map(|(name, ..)| name));
    let unknown: Vec<_> = named.filter(|name| !tests.contains(&name.replace('-', "_"))).collect();
    assert!(unknown.is_empty(), "no scenarios: {unknown:?}");
}

/// Applies a merge patch (RFC 7396).
fn merge(target: &mut Value, patch: &Value) {
    let Value::Object(fields) = patch else {
        *target = patch.clone();
        return;
    };
    if !target.is_object() {
        *target = Value::Object(serde_json::Map::new());
    }
    let Value::Object(map) = target else { return };
    for (key, value) in fields {
        if value.is_null() {
            map.remove(key);
        } else {
            merge(map.entry(key.clone()).or_insert(Value::Null), value);
        }
    }
}

/// The options of a plan that `options.json` asks for.
fn options(given: &Value, platform: &Platform) -> PlanOptions {
    let words = |key: &str| -> Vec<String> {
        let list = given[key].as_array().into_iter().flatten();
        list.map(|word| word.as_str().expect("text").to_owned()).collect()
    };
    let waivers = given["waive"].as_object().into_iter().flatten();
    PlanOptions {
        commits: CommitOrder::default(),
        only: words("only").iter().map(|word| Target::parse(word, platform).expect("a target")).collect(),
        without: words("without").iter().map(|word| HostName::new(word).expect("a host")).collect(),
        canary_only: given["canary_only"].as_bool().unwrap_or(false),
        waivers: waivers
            .map(|(name, why)| (Name::new(name).expect("a name"), why.as_str().expect("text").to_owned()))
            .collect(),
        purge: BTreeSet::new(),
        request: given["asked"].as_str().map(|word| match word {
            "restart" => Request::Restart { since: 0 },
            "reload" => Request::Reload,
            "start" => Request::Start,
            "stop" => Request::Stop,
            "release" => Request::Release,
            "rollback" => Request::Rollback,
            other => panic!("options.json: `asked` is {other}"),
        }),
    }
}

/// A line for each role, in the order of their names.
fn places(platform: &Platform) -> RolePlaces {
    let roles: BTreeSet<_> = platform.declared.keys().map(|id| id.role.clone()).collect();
    let place =
        |line: usize| diag::Place { file: "cluster.kdl".to_owned(), line, column: 5, end_line: line, end_column: 9 };
    roles.into_iter().enumerate().map(|(number, role)| (role, place(number + 1))).collect()
}

/// A page without its style sheet and its script, which are files of their own, and their hashes.
fn without_looks(page: &str) -> String {
    let mut text = page.to_owned();
    for (begin, end) in [("<style>", "</style>"), ("<script>", "</script>"), ("'sha256-", "'"), ("'sha256-", "'")] {
        // Found from behind: what was replaced is not found again.
        let Some(at) = text.rfind(begin).map(|at| at + begin.len()) else { continue };
        let Some(length) = text[at..].find(end) else { continue };
        text.replace_range(at..at + length, "…");
        text = text.replacen("'sha256-…'", "'…'", 1);
    }
    text
}

/// Puts an instance into the state after the first phase of a change.
fn finish_first_phase(declared: &Platform, inventory: &mut Inventory, id: &str) {
    let rounds = es_cluster::plan::rounds(declared, inventory);
    let (role, host) = id.split_once('@').expect("role@host");
    let host = HostName::new(host).expect("a host");
    let mut there = converged(&rounds.first.platform);
    let (Some(Observation::Seen(from)), Some(Observation::Seen(to))) =
        (there.hosts.get_mut(&host), inventory.hosts.get_mut(&host))
    else {
        panic!("no host {host}");
    };
    to.instances.insert(role.to_owned(), from.instances.remove(role).expect("an instance"));
    to.software.append(&mut from.software);
    to.artifacts.append(&mut from.artifacts);
}
