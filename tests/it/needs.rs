//! What shippers and indexers need of Kafka and OpenSearch, with real secrets and with the modules of the last release. The
//! modules' cases have the plans.

use crate::modules::{Golden, SHIPPED, expanded_with, modules, platform_of, shown};
use crate::released_modules::{SECOND_RELEASE, THIRD_RELEASE, release};
use es_cluster::cases::made_up_lock;
use es_cluster::cli::files::DiskFiles;
use es_cluster::config::{KnownModules, ModuleFolder, ModuleOrigin, ModuleSearchPath};
use es_cluster::desired::{Instance, Platform, expand};
use es_cluster::host::Masker;
use es_cluster::model::{Digest, ProbeKind, Secret};
use serde_json::{Value, json};
use std::path::Path;

const HEAD: &str = r#"
cluster "flow"
versions { kafka "4.4.0"; opensearch "2.19.1"; }
hosts { "node[1-3]" address="10.0.0.[1-3]"; app1 address="10.0.1.1"; }
secrets { secret "ca-key" "A" from="env"; secret "broker" "B" from="env"; secret "search" "C" from="env"; }
"#;
const CA: &str = r#"ca "internal" certificate="golden.pem" key="ca-key""#;
const KAFKA: &str = r#"kafka on="node[1-3]" { tls ca="internal"; broker-password "broker"; acls "strict"; }"#;
const SEARCH: &str = r#"opensearch on="node[1-3]" { tls ca="internal"; user "ops"; password "search"; }"#;
const FLOW: &str = r#"indexer on="node[1-3]"; shipper on="app1" { logs "app" files="/var/log/app.log"; }"#;

fn file_with(roles: &[&str]) -> String {
    let ca = if roles.concat().contains("tls ca") { CA } else { "" };
    format!("{HEAD}{ca}\nroles {{\n{}\n}}\n", roles.join("\n"))
}

pub(crate) fn secret(name: &str, value: &str) -> (String, Secret) {
    (name.to_owned(), Secret::new("flow", name, value))
}

/// The secured flow, with this secret of the brokers.
pub(crate) fn secured(broker: (String, Secret)) -> Platform {
    secured_with(&SHIPPED, broker, &[])
}

/// The same with other modules, and with some texts of its file replaced.
pub(crate) fn secured_with(modules: &KnownModules, broker: (String, Secret), edits: &[(&str, &str)]) -> Platform {
    let file = edits.iter().fold(file_with(&[KAFKA, SEARCH, FLOW]), |file, (from, to)| file.replace(from, to));
    let (loaded, found, sources) = modules.load(&Golden(&file), "golden.kdl");
    let loaded = loaded.unwrap_or_else(|| panic!("{}", shown(found, &sources)));
    let secrets = [broker, secret("search", "of the search service")].into_iter().collect();
    let (platform, found) = expand(&loaded, &made_up_lock(&loaded.cluster), Digest::of(b""), &secrets);
    platform.unwrap_or_else(|| panic!("{}", shown(found, &sources)))
}

#[test]
fn a_version_that_is_not_locked_is_the_only_mistake_although_other_roles_need_its_service() {
    let load = |file: &str| SHIPPED.load(&Golden(file), "golden.kdl").0.expect("a valid file");
    let locked = file_with(&[r#"kafka on="node[1-3]"; opensearch on="node[1-3]""#, FLOW]);
    let edited = load(&locked.replace("4.4.0", "4.3.0"));
    let (_, found) = expand(&edited, &made_up_lock(&load(&locked).cluster), Digest::of(b""), &[].into());
    let messages: Vec<&str> = found.iter().map(|mistake| mistake.message.as_str()).collect();
    assert_eq!(messages, ["`kafka` 4.3.0 is not in `cluster.lock`"]);
}

/// The modules of a release, and today's ones that it lacks.
fn pinned_in(release: &Path) -> KnownModules {
    let folder = |path: String, origin| ModuleFolder { path, origin, required: true };
    let pinned = folder(release.join("modules").display().to_string(), ModuleOrigin::Pinned);
    KnownModules::read(&DiskFiles, ModuleSearchPath(vec![pinned, folder(modules(), ModuleOrigin::BuiltIn)]))
}

fn instance<'a>(platform: &'a Platform, role: &str) -> &'a Instance {
    platform.declared.values().find(|instance| instance.id.role.as_str() == role).expect(role)
}

/// The `topics` or `acls` that Kafka is compared with.
fn declared_in_kafka(platform: &Platform, setting: &str) -> Value {
    let broker = instance(platform, "kafka");
    let (_, found) = broker.module.settings.iter().find(|(name, _)| name.as_str() == setting).expect(setting);
    let ProbeKind::Kafka(probe) = &found.read.probe.kind else { panic!("{setting} is read in another way") };
    let template = probe.topics.as_ref().or(probe.acls.as_ref()).expect("a declaration");
    serde_json::from_str(&broker.context.render(&template.0.value).expect("it renders")).expect("JSON")
}

fn accounts_in_kafka(platform: &Platform, role: &str) -> Vec<Value> {
    let users = declared_in_kafka(platform, "acls")["users"].as_array().expect("users").clone();
    users.into_iter().filter(|user| user["name"].as_str().expect("a name").starts_with(role)).collect()
}

/// All files that a host gets, with the values of secrets.
pub(crate) fn on_host(platform: &Platform, host: &str) -> String {
    let instances = platform.declared.values().filter(|instance| instance.id.host.as_str() == host);
    let of_jobs = platform.jobs.iter().filter(|job| job.host.as_str() == host).flat_map(|job| job.files.iter());
    let files = instances.flat_map(|instance| instance.files.iter()).chain(of_jobs);
    files.map(|file| file.open.as_ref().map_or(&*file.content, |open| open.expose())).collect()
}

fn password_of<'a>(platform: &'a Platform, account: &Value) -> &'a str {
    let name = account["password"].as_str().and_then(|shown| shown.strip_prefix("<secret ")?.strip_suffix('>'));
    platform.secrets[name.expect("a secret")].value().expect("a value").expose()
}

#[test]
fn only_a_short_secret_that_passwords_are_derived_from_can_be_guessed() {
    let guessable = |value: &str| -> Vec<String> {
        let platform = secured(secret("broker", value));
        platform.secrets.into_iter().filter(|(_, secret)| secret.is_guessable_source()).map(|(name, _)| name).collect()
    };
    assert_eq!(guessable("fifteen-letters"), ["broker"]);
    assert_eq!(guessable("sixteen-letters!"), [""; 0]);
    assert!(!secret("unused", "short").1.is_guessable_source());
}

#[test]
fn the_host_of_an_application_gets_one_password_which_only_writes() {
    let platform = secured(secret("broker", "of the brokers"));
    let [shipper] = &accounts_in_kafka(&platform, "shipper-")[..] else { panic!("one account") };
    let rights = |account: &Value| json!([account["writes"], account["reads"], account["groups"], account["admin"]]);
    assert_eq!(rights(shipper), json!([["log-lines"], [], [], null]));
    let [indexer] = &accounts_in_kafka(&platform, "indexer-")[..] else { panic!("one account") };
    assert_eq!(rights(indexer), json!([[], ["log-lines"], ["log-lines-indexer"], null]));

    let files = on_host(&platform, "app1");
    let is_there = |secret: &Secret| files.contains(secret.value().expect("a value").expose());
    let found: Vec<&str> = platform.secrets.iter().filter(|(_, one)| is_there(one)).map(|(name, _)| &**name).collect();
    assert_eq!(found, ["shipper at kafka"]);
    assert!(files.contains(shipper["name"].as_str().expect("a name")), "{files}");
    assert!(Masker::of(&platform.secrets).occurs_in(password_of(&platform, shipper)));
}

#[test]
fn a_pinned_kafka_keeps_the_earlier_account_while_its_secret_has_a_previous_value() {
    let release = release(THIRD_RELEASE);
    let pinned = pinned_in(release.path());
    let secured = |broker| secured_with(&pinned, broker, &[]);
    let before = secured(secret("broker", "first"));
    let [old] = &accounts_in_kafka(&before, "shipper-")[..] else { panic!("one account") };
    let (name, second) = secret("broker", "second");
    let during = secured((name, second.with_previous("first")));
    let [new, kept] = &accounts_in_kafka(&during, "shipper-")[..] else { panic!("two accounts") };
    assert_eq!((&kept["name"], &kept["writes"]), (&old["name"], &old["writes"]));
    assert_eq!(password_of(&during, kept), password_of(&before, old));
    let files = on_host(&during, "app1");
    assert!(files.contains(password_of(&during, new)) && !files.contains(password_of(&during, kept)));

    // Without `previous` the old account goes, and no client restarts.
    let after = secured(secret("broker", "second"));
    assert_eq!(accounts_in_kafka(&after, "shipper-"), std::slice::from_ref(new));
    assert_eq!(instance(&after, "shipper").content_generation, instance(&during, "shipper").content_generation);
}

#[test]
fn a_declared_topic_goes_first_and_gets_the_rest_from_its_clients() {
    let topics = |lines: &str| {
        let kafka = format!("kafka on=\"node[1-3]\" {{ {lines} }}");
        let platform = platform_of(&Golden(&file_with(&[&kafka, "opensearch on=\"node1\"", FLOW])), "golden.kdl");
        let row = |one: &Value| json!([one["name"], one["partitions"], one["replicas"], one["settings"]]);
        declared_in_kafka(&platform, "topics")["topics"].as_array().expect("topics").iter().map(row).collect::<Vec<_>>()
    };
    let limit = json!({ "max.message.bytes": 2_097_152 });
    let refused = json!(["log-lines-refused", 1, null, limit]);
    assert_eq!(topics(""), [json!(["log-lines", 6, null, limit]), refused.clone()]);
    let both = json!({ "max.message.bytes": 2_097_152, "retention.ms": "1000" });
    let declared = topics(r#"topic "log-lines" partitions=2 replicas=2 retention.ms="1000""#);
    assert_eq!(declared, [json!(["log-lines", 2, 2, both]), refused]);
    assert_eq!(topics(r#"topic "log-lines" max.message.bytes="7""#)[0][3], json!({ "max.message.bytes": "7" }));
}

#[test]
fn with_a_pinned_kafka_the_operator_is_told_what_to_declare() {
    let release = release(SECOND_RELEASE);
    let modules = pinned_in(release.path());
    let with = |lines: &str| {
        let kafka = format!("kafka on=\"node[1-3]\" {{ {lines} }}");
        expanded_with(&modules, &Golden(&file_with(&[&kafka, "opensearch on=\"node1\"", FLOW])), "golden.kdl")
    };
    let refusal = with("").expect_err("it is refused").replace('│', "");
    let refusal = refusal.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(refusal.contains("\"log-lines\" partitions=6") && refusal.contains("update-modules"), "{refusal}");
    with(r#"topic "log-lines"; topic "log-lines-refused""#).unwrap_or_else(|mistakes| panic!("{mistakes}"));
}
