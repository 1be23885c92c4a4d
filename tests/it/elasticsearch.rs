//! What Elasticsearch is started with, by version: docs of the vendor, and what 8.19 and 9.2 did.

use crate::modules::{Golden, platform_of};
use es_cluster::desired::Instance;

/// The only instance of a role.
fn instance(versions: &str, role: &str) -> Instance {
    let text = format!(
        "cluster \"versions\" {{ supervisor \"supervisord\"; }}\n\
         versions {{ supervisord \"4.3.0\"; {versions} }}\n\
         secret \"word\" from=\"env\" \"WORD\"\n\
         hosts {{ node1 address=\"10.0.0.1\"; }}\n\
         roles {{ elasticsearch on=\"node1\" {{ {role} }}; }}\n"
    );
    platform_of(&Golden(&text), "golden.kdl").declared.into_values().next().expect("an instance")
}

fn file(instance: &Instance, path: &str) -> String {
    let file = instance.files.iter().find(|file| file.path() == path);
    file.unwrap_or_else(|| panic!("no {path}")).content.to_string()
}

#[test]
fn it_runs_with_the_declared_jdk_before_8_0_or_on_request() {
    let java = |versions: &str, role| {
        let instance = instance(versions, role);
        instance.process.env.get("ES_JAVA_HOME").is_some_and(|home| home.contains("/jdk-"))
    };
    assert!(java("jdk \"11.0.13\"; elasticsearch \"7.10.2\";", ""));
    assert!(java("jdk \"17.0.9\"; elasticsearch \"8.19.0\";", "bundled-jdk #false"), "17 is enough for 8.x");
    assert!(!java("jdk \"25.0.2\"; elasticsearch \"9.2.0\";", ""));
    assert!(!java("jdk \"17.0.9\"; elasticsearch \"9.2.0\";", ""), "9.x needs 21");
    assert!(!java("elasticsearch \"9.2.0\";", ""), "no JDK has to be declared");
    assert!(!java("jdk \"25.0.2\"; elasticsearch \"9.2.0\";", "bundled-jdk #true"));
}

#[test]
fn security_is_off_from_8_0_on_unless_the_role_says_something_about_it() {
    let says = |version: &str, role| {
        file(&instance(&format!("jdk \"17.0.9\"; elasticsearch \"{version}\";"), role), "elasticsearch.yml")
    };
    assert!(!says("7.17.29", "").contains("xpack"), "7.x has it off, and the open-source one does not know it");
    assert!(says("8.19.0", "").contains("xpack.security.enabled: false\n"));
    let own = says("8.19.0", "config { xpack.security.enabled #false; }");
    assert_eq!(own.matches("xpack.security").count(), 1, "{own}");
    for role in ["config { xpack.security.http.ssl.enabled #true; }", "user \"elastic\"; password \"word\""] {
        assert!(!says("8.19.0", role).contains("xpack.security.enabled: false"), "{role}");
    }
}

#[test]
fn a_certificate_secures_both_ports() {
    let role = "certificate \"golden.pem\"; certificate-key \"word\"; ca \"golden.pem\"; user \"ops\"; password \"word\"; \
        account \"ops\" hash=\"word\" roles=\"superuser monitor\"";
    let node = instance("jdk \"17.0.9\"; elasticsearch \"8.19.0\";", role);
    let said = file(&node, "elasticsearch.yml");
    for port in ["http", "transport"] {
        assert!(said.contains(&format!("xpack.security.{port}.ssl.enabled: true\n")), "{said}");
        assert!(said.contains(&format!("xpack.security.{port}.ssl.key: \"certificate.key\"\n")), "{said}");
    }
    assert!(file(&node, "users_roles").ends_with("\nsuperuser:ops\nmonitor:ops\n"), "{}", file(&node, "users_roles"));
    let key = node.files.iter().find(|file| file.path() == "certificate.key").expect("the key");
    assert!(key.secret && key.mode == 0o600, "only its user reads it");
}

#[test]
fn a_data_tier_is_a_place_for_data_and_masters_change_last() {
    let tier = |roles| instance("elasticsearch \"9.2.0\";", roles).tier;
    assert_eq!(tier("node-roles \"data_hot\" \"data_content\""), "hot");
    assert_eq!(tier("node-roles \"data_frozen\""), "frozen");
    assert_eq!(tier("node-roles \"master\" \"voting_only\""), "master");
    let node = instance("elasticsearch \"9.2.0\";", "node-roles \"data_hot\"");
    let stores = node.module.drain.as_ref().and_then(|drain| drain.when.as_ref()).expect("a condition");
    assert_eq!(node.context.eval_bool(&stores.0.value), Ok(true), "its shards are moved away before it is removed");
}
