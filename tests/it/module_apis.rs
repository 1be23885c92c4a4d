//! `resource` and `members`, when a service answers badly or the declaration asks for too much.

use crate::module_cases::{esplan, with_module};
use crate::module_guide::{module_of_guide, tutorial_steps};
use crate::modules::expanded_with;
use es_cluster::cases::converged;
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::{KnownModules, ModuleSearchPath};
use es_cluster::inventory::Observation;
use es_cluster::plan::{PlanInput, PlanOptions, Target, plan};
use std::fs;

#[track_caller]
pub(crate) fn assert_passes(name: &str, module: &str, cases: &str) {
    let did = esplan(with_module(name, module, cases).path(), &["modules", "test", name]);
    assert_eq!(did.code, 0, "{}{}", did.stdout, did.stderr);
}

#[test]
fn an_answer_that_can_not_be_compared_is_never_taken_for_no_difference() {
    let case = |answer: &str, says: &str| {
        format!(
            r#"case "it" {{
                roles {{ mailer on="node1" {{ queue "a"; }} }}
                answer "GET /queues" {answer}
                writes "queues" value=1 holds=#false says="{says}" {{ lacks "POST" "PUT"; }}
                writes "undeclared-queues" value=1 holds=#false says="{says}" {{ lacks "DELETE"; }}
            }}"#
        )
    };
    let cases = [
        case(r#""{}" status=500"#, "500"),
        case(r#""[1]""#, "must give a list of maps"),
        case(r##"#"[{"name": "a"}, {"name": "a"}]"#"##, "has two entries named `a`"),
        case(r#""null""#, "has no API for its queues yet"),
        case(r##"#"{"a": null, "b": null}"#"##, "can't be compared"),
    ];
    assert_passes("mailer", &module_of_guide("mailer").replace(" | default('')", ""), &cases.join("\n"));
}

#[test]
fn a_failed_request_names_its_entry_and_an_entry_of_others_is_never_written() {
    let cases = r##"
        case "refused" {
            roles { mailer on="node1" { queue "a"; queue "b"; } }
            answer "GET /queues" "{}"
            answer "/queues/a" "full" status=507
            writes "queues" value=1 holds=#false says="a: " { lacks "/queues/b"; }
        }
        case "foreign" {
            roles { mailer on="node[1-2]" { queue "a"; queue "b"; } }
            down "node1"
            answer "GET /queues" #"{"a": {"owner": "ann"}}"#
            answer "/queues/"
            writes "queues" value=1 holds=#false says="a: not made by es_cluster" { has "POST /queues/b"; lacks "/queues/a"; }
        }"##;
    assert_passes("mailer", &module_of_guide("mailer"), cases);
}

#[test]
fn mistakes_in_a_resource_are_found_when_its_module_is_read() {
    for (from, to, says) in [
        ("ours \"", "// \"", "a resource with `delete` needs `ours`"),
        ("resource \"queues\"", "resource \"queues\" together=#true", "with `together` a request has no `row`"),
        ("resource \"queues\"", "resource \"queues\" before-start=#true", "the service itself can't answer yet"),
        ("params {", "params { rows type=\"int\" default=1;", "a resource has a variable `rows`"),
    ] {
        let module = module_of_guide("mailer").replace(from, to);
        let did = esplan(with_module("mailer", &module, "").path(), &["explain", "mailer"]);
        assert!(did.code == 1 && did.stderr.contains(says), "{did:?}");
    }
}

#[test]
fn voters_join_one_at_a_time_and_not_while_another_one_leaves() {
    let (module, _) = tutorial_steps().pop().expect("the whole module");
    let case = |hosts: &str, expected: &str| {
        format!(
            r#"case "it" platform="three" {{ before platform="three"; roles {{ etcd on="{hosts}"; }}; plan {{ {expected}; }} }}"#
        )
    };
    let cases = [
        r#"platform "three" { versions { etcd "3.4.23"; }; roles { etcd on="node[1-3]"; } }"#.to_owned(),
        case(
            "node[1-5]",
            r#"has "etcd@node4, etcd@node5 would join etcd at the same time" "1 add etcd@node[4-5], one after the other""#,
        ),
        case("node[2-4]", r#"has "etcd@node4 would join etcd before etcd@node1 has left""#),
        case("node[4-6]", r#"has "etcd@node4 would join etcd before etcd@node1 has left""#),
        case("node[1-4]", r#"has "join its service"; lacks "would join""#),
        case("node[2-3]", r#"has "leave its service"; lacks "join""#),
    ];
    assert_passes("etcd", &module, &cases.join("\n"));

    let recreated = module.replace("votes \"true\"", "votes \"true\"; strategy \"recreate\"");
    let cases = r#"
        case "second" {
            versions { etcd "3.4.23"; }
            before { roles { etcd on="node1"; } }
            roles { etcd on="node[1-2]"; }
            plan { has "etcd has no majority from the join of etcd@node2"; }
        }
        case "with all" {
            versions { etcd "3.4.23"; }
            before { roles { etcd on="node[1-3]"; } }
            roles { etcd on="node[1-4]" { snapshot-count 5; } }
            plan { has "etcd@node4 would join etcd while all its instances restart"; }
        }"#;
    assert_passes("etcd", &recreated, cases);
}

#[test]
fn no_voter_joins_while_one_that_has_lost_its_data_stays_down() {
    let (module, _) = tutorial_steps().pop().expect("the whole module");
    let folder = with_module("etcd", &module, "");
    let file = r#"cluster "c"; versions { etcd "3.4.23"; }
        hosts { "node[1-4]" address="192.0.2.[1-4]"; }; roles { etcd on="node[1-4]"; }"#;
    let path = |name| folder.path().join(name).display().to_string();
    fs::write(path("cluster.kdl"), file).expect("written");
    let folders =
        [path("modules").as_str(), concat!(env!("CARGO_MANIFEST_DIR"), "/modules")].map(ModuleSearchPath::from);
    let modules = KnownModules::new(ModuleSearchPath(folders.into_iter().flat_map(|path| path.0).collect()));
    let platform = expanded_with(&modules, &DiskFiles, &path("cluster.kdl")).expect("a platform");
    let refusals = |empty_hosts: &[&str]| {
        let mut inventory = converged(&platform);
        for (name, host) in &mut inventory.hosts {
            if let (true, Observation::Seen(host)) = (empty_hosts.contains(&name.as_str()), host) {
                host.instances.clear();
            }
        }
        let only = vec![Target::parse("etcd@node4", &platform).expect("a target")];
        let options = PlanOptions { only, ..PlanOptions::default() };
        let (plan, _) = plan(&PlanInput { platform: &platform, inventory: &inventory, options: &options });
        plan.refusals.into_iter().map(|refusal| refusal.message).collect::<Vec<_>>()
    };
    assert_eq!(refusals(&["node4"]), [""; 0]);
    let found = refusals(&["node2", "node4"]);
    assert!(found.iter().any(|message| message.contains("while etcd@node2 is not up")), "{found:?}");
}

#[test]
fn entries_that_can_not_be_evaluated_for_one_instance_refuse_the_declaration() {
    let assert_refused = |old: &str, new: &str, says: &str| {
        let case = format!(r#"case "it" {{ roles {{ mailer on="node[1-2]" {{ queue "a"; }} }}; refused "{says}"; }}"#);
        assert_passes("mailer", &module_of_guide("mailer").replace(old, new), &case);
    };
    let on_node2 = |entries: &str| format!("wanted \"queue if host.name == 'node1' else {entries}\"");
    assert_refused("wanted \"queue\"", &on_node2("[{'name': 'b', 'size': host.name + 1}]"), "can't be evaluated");
    assert_refused(
        "wanted \"queue\"",
        &on_node2("[{'name': 'a', 'size': host.nope}]"),
        "`[0].size` of the result is undefined",
    );
    assert_refused("wanted \"queue\"", &on_node2("queue + ['b']"), "entry 2 is no map");
    assert_refused("wanted \"queue\"", &on_node2("[{'name': ''}]"), "an empty `name`");
    assert_refused("wanted \"queue\"", &on_node2("queue + queue"), "has two entries named `a`");
    assert_refused("\"queues\" {", "\"queues\" when=\"host.name == 'node1' or host.name + 1\" {", "can't be evaluated");
}

#[test]
fn a_request_with_an_undefined_value_is_not_sent() {
    let case = r#"case "it" {
        roles { mailer on="node1" { queue "a"; } }
        answer "GET /queues" "{}"
        answer "POST /queues"
        writes "queues" value=1 holds=#false says="`size` of the result is undefined" { lacks "POST"; }
    }"#;
    let misspelt = module_of_guide("mailer").replace("'size': row.size", "'size': row.sise");
    for body in ["entry(row)", "entry(row) | tojson", "entry(row) | string"] {
        assert_passes("mailer", &misspelt.replace("{{ entry(row) }}", &format!("{{{{ {body} }}}}")), case);
    }
    let as_text = misspelt.replace("'es_cluster'}", "'es_cluster'} | tojson");
    assert_passes("mailer", &as_text.replace("{{ entry(row) }}", "{{ [row] | each(entry) | join }}"), case);
}

#[test]
fn the_entries_of_a_single_instance_are_checked_too() {
    let module = module_of_guide("mailer").replace("wanted \"queue\"", "wanted \"[{'name': 'a' | mark}]\"");
    let case = r#"case "it" { roles { mailer on="node1"; }; refused "no secrets are known here"; }"#;
    assert_passes("mailer", &module, case);
}

#[test]
fn roles_of_one_service_must_want_the_same_entries() {
    let roles =
        r#"roles { mailer "one" on="node1" { queue "a"; }; mailer "two" on="node2" { port 8001; queue "b"; } }"#;
    let refused =
        format!(r#"case "it" {{ {roles}; refused "mailer-one@node1 and mailer-two@node2 differ in the entry `a`"; }}"#);
    assert_passes("mailer", &module_of_guide("mailer").replace(" shared=#true", ""), &refused);

    let on_one_host =
        module_of_guide("mailer").replace("wanted \"queue\"", "wanted \"queue if host.name == 'node2' else []\"");
    let case = r#"case "it" { roles { mailer on="node[1-3]" { queue "a"; } }; refused "mailer@node2 differ"; }"#;
    assert_passes("mailer", &on_one_host, case);

    let optional =
        module_of_guide("mailer").replace(" shared=#true", "").replace("\"queues\" {", "\"queues\" when=\"queue\" {");
    let case = r#"case "it" {
        roles { mailer "one" on="node1"; mailer "two" on="node2" { queue "b"; } }
        answer "/queues" "{}"
        drift { has "POST /queues/b"; }
    }"#;
    assert_passes("mailer", &optional, case);

    let shared = format!(
        r##"case "it" {{
            {roles}
            answer "GET /queues" #"{{"b": {{"size": 100, "owner": "es_cluster"}}}}"#
            answer "/queues/"
            drift {{ has "POST /queues/a"; lacks "DELETE"; }}
        }}"##
    );
    assert_passes("mailer", &module_of_guide("mailer"), &shared);
}

#[test]
fn the_plan_of_a_case_knows_that_entries_could_not_be_read() {
    let case = r#"case "it" {
        roles { mailer on="node1" { queue "a"; } }
        answer "GET /queues" "{}" status=500
        drift { has "500"; lacks "nothing to do"; }
    }"#;
    assert_passes("mailer", &module_of_guide("mailer"), case);
}

#[test]
fn the_plan_of_a_case_fails_if_a_request_can_not_be_rendered() {
    let case = r#"case "it" {
        roles { mailer on="node1" { queue "a"; } }
        answer "/queues" "{}"
        drift { lacks "DELETE"; }
    }"#;
    for (typo, says) in
        [("'size': row.sise", "`size` of the result is undefined"), ("'size': row.sise + 1", "row.sise")]
    {
        let module = module_of_guide("mailer").replace("'size': row.size", typo);
        let did = esplan(with_module("mailer", &module, case).path(), &["modules", "test", "mailer"]);
        assert!(did.code == 1 && did.stdout.contains("queues of mailer: the request can't be made"), "{did:?}");
        assert!(did.stdout.contains(says), "{did:?}");
    }
}

#[test]
fn the_plan_of_a_case_shows_a_write_that_the_service_refuses() {
    let case = r#"case "it" {
        roles { mailer on="node1" { queue "a"; } }
        answer "GET /queues" "{}"
        answer "POST /queues" "full" status=507
        drift { has "queues is not written" "507"; }
    }"#;
    assert_passes("mailer", &module_of_guide("mailer"), case);
}

#[test]
fn no_case_is_needed_for_foreign_entries_if_there_can_be_none() {
    let case =
        r#"case "it" { roles { mailer on="node1"; }; answer "GET /queues" "{}"; settled "queues" holds=#true; }"#;
    for (ours, needs_case) in [
        (r#""present.mine""#, true),
        (r#""true""#, false),
        (r#""present.mine" take-over="true""#, false),
        (r#""present.mine" accept="true""#, false),
    ] {
        let module = module_of_guide("mailer").replace("ours \"", &format!("ours {ours} // \""));
        let did = esplan(with_module("mailer", &module, case).path(), &["modules", "test", "mailer"]);
        assert_eq!((did.code, did.stdout.contains("foreign-queues")), (0, needs_case), "{ours}: {did:?}");
    }
}

#[test]
fn a_service_may_list_its_entries() {
    let case = r##"case "it" {
        roles { mailer on="node1" { queue "a"; } }
        answer "GET /queues" #"[{"name": "a", "size": 1, "owner": "es_cluster"}, {"name": "b", "owner": "es_cluster"}]"#
        answer "/queues/"
        drift { has "PUT /queues/a" "DELETE /queues/b" "delete the undeclared queues of mailer"; }
    }"##;
    assert_passes("mailer", &module_of_guide("mailer"), case);
}
