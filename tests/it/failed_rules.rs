//! A rule of a module that can't be evaluated refuses the plan, and can be waived by its name.

use crate::bad::Texts;
use crate::scenarios::{converged, platform_of};
use es_cluster::desired::Platform;
use es_cluster::inventory::{Inventory, Verdict};
use es_cluster::model::Name;
use es_cluster::plan::{Plan, PlanInput, PlanOptions, Request, plan};
use serde_json::{Value, json};

const STORE: &str = r#"module "store" {
    doc "A store."
    params {
        port type="port" default=7000 doc="a port"
        size type="int" default=1 doc="a size"
    }
    artifact { file "store-{{ version }}.tar.gz"; }
    process { command "{{ software }}/bin/store"; stop signal="TERM" within="30s"; PROCESS }
    setting "limit" {
        read { http "GET" "/limit" value="body.limit"; }
        write { http "PUT" "/limit" body="{{ value }}"; }
    }
    RULES
}"#;

/// Fails for every instance, and only when it is evaluated.
const FAILS: &str = "version_below(host.name, '1.0.0')";

fn store(version: &str, process: &str, rules: &str) -> Platform {
    let mut texts = Texts::shipped_modules();
    let module = STORE.replace("PROCESS", process).replace("RULES", rules).replace("FAILS", FAILS);
    texts.0.insert("modules/store.kdl".to_owned(), module.into_bytes());
    let cluster = format!(
        r#"cluster "failed" {{ supervisor "supervisord"; }}
        versions {{ supervisord "4.3.0"; store "{version}"; }}
        hosts {{ node1 address="10.0.0.1"; }}
        roles {{ store on="node1"; }}"#
    );
    platform_of(&texts, &cluster)
}

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

/// A converged store that has this value for its setting.
fn with_limit(platform: &Platform, limit: Value) -> Inventory {
    let mut inventory = converged(platform);
    inventory.services.values_mut().next().expect("a service").settings.insert(name("limit"), Ok(limit));
    inventory
}

fn planned(platform: &Platform, inventory: &Inventory, options: &PlanOptions) -> Plan {
    plan(&PlanInput { platform, inventory, options }).0
}

#[track_caller]
fn assert_refused(platform: &Platform, inventory: &Inventory, rule: &str, error: &str) {
    let refused = planned(platform, inventory, &PlanOptions::default());
    let [refusal] = refused.refusals.as_slice() else { panic!("{:#?}", refused.refusals) };
    assert_eq!(refusal.name.as_str(), rule);
    assert!(refusal.message.contains(&format!("the rule {rule} can't be evaluated: ")), "{refusal:?}");
    assert!(refusal.message.contains(error) && refusal.help.contains("in the module `store`"), "{refusal:?}");
    let waivers = [(name(rule), "it is known".to_owned())].into();
    assert!(planned(platform, inventory, &PlanOptions { waivers, ..PlanOptions::default() }).applyable());
}

#[test]
fn a_rule_about_a_setting_refuses_when_it_fails() {
    for rules in [
        r#"settled { setting "limit" until="FAILS" repair=1; }"#,
        r#"settled { setting "limit" until="value == 1" value="FAILS"; }"#,
        r#"settled { setting "limit" majority=#true until="value == 5 or FAILS" value="1"; }"#,
        r#"live { param "size" setting="limit" when="FAILS"; }"#,
    ] {
        let platform = store("1.0.0", "", rules);
        let inventory = with_limit(&platform, json!(5));
        assert_refused(&platform, &inventory, "store.limit", "`node1`");
        let start = PlanOptions { request: Some(Request::Start), ..PlanOptions::default() };
        assert!(planned(&platform, &inventory, &start).applyable(), "{rules}");
    }
}

#[test]
fn a_service_that_has_given_no_value_is_no_failure() {
    let platform = store("1.0.0", "", r#"settled { setting "limit" at-start=#true until="value + 1 > 1" repair=1; }"#);
    assert_refused(&platform, &with_limit(&platform, Value::Null), "store.limit", "+");
    let settled = planned(&platform, &with_limit(&platform, json!(5)), &PlanOptions::default());
    assert!(settled.refusals.is_empty() && settled.steps.is_empty(), "{settled:#?}");
    let down = crate::scenarios::nothing(&platform);
    assert_eq!(planned(&platform, &down, &PlanOptions::default()).refusals, []);
    let mut unread = converged(&platform);
    unread.services.values_mut().next().expect("a service").settings.insert(name("limit"), Err("timeout".to_owned()));
    let refusals = planned(&platform, &unread, &PlanOptions::default()).refusals;
    assert_eq!(refusals.iter().map(|refusal| refusal.name.as_str()).collect::<Vec<_>>(), ["setting-unread"]);
}

#[test]
fn an_unread_source_of_overrides_refuses_a_plan_that_repairs_nothing() {
    let rules = r#"files { "store.conf" content="a=1" on-change="restart"; }
        config file="store.conf" format="properties"
        overrides { source "api" setting="limit"; }"#;
    let platform = store("1.0.0", "", rules);
    let mut unread = converged(&platform);
    unread.services.values_mut().next().expect("a service").settings.insert(name("limit"), Err("timeout".to_owned()));
    let refused = planned(&platform, &unread, &PlanOptions::default());
    assert!(refused.may_lack_steps() && !refused.applyable());
    let with_new_files = store("1.0.0", "", &rules.replace("a=1", "a=2"));
    assert!(!planned(&with_new_files, &unread, &PlanOptions::default()).may_lack_steps(), "they may be the cure");
    for verdict in unread.services.values_mut().flat_map(|service| service.ready.values_mut()) {
        *verdict = Verdict::no("refused");
    }
    assert!(planned(&platform, &unread, &PlanOptions::default()).applyable());
}

#[test]
fn a_rule_about_an_upgrade_refuses_when_it_fails() {
    for (process, rules, rule) in [
        (r#"first-start upgrade="FAILS" "--new";"#, "", "store.first-start"),
        ("", r#"upgrade { step "format" if="FAILS" says="-" help="its own help"; }"#, "store.format"),
    ] {
        let before = store("1.0.0", process, rules);
        assert_eq!(planned(&before, &converged(&before), &PlanOptions::default()).refusals, []);
        assert_refused(&store("2.0.0", process, rules), &converged(&before), rule, "`node1`");
    }
}
