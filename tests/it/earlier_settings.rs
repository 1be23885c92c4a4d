//! Rules of modules read the settings of the current generation, also from a file that holds a secret.

use crate::bad::Texts;
use crate::scenarios::platform_of;
use es_cluster::config;
use es_cluster::desired::{self, Platform};
use es_cluster::diag::Sources;
use es_cluster::host::{Host, Op};
use es_cluster::inventory::{self, Inventory, Observation, Snapshot};
use es_cluster::lock::{Lock, LockKey, Locked};
use es_cluster::model::{Bundle, Digest, Name, Secret};
use es_cluster::plan::{Plan, PlanInput, PlanOptions, plan};
use es_cluster::remote::{Local, RemoteHost};
use es_cluster::sim::{Behaviour, SimCluster};
use indexmap::IndexMap;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

const VALUE: &str = "made-up-value";
const WITH_SECRET: &str = r#"config { delegation.token.secret.key secret="token"; }"#;

const STORE: &str = r#"module "store" {
    doc "A store."
    params {
        mode type="text" optional=#true doc="a mode"
        size type="int" default=1 doc="a size"
        protocol type="text" optional=#true doc="a protocol"
    }
    artifact { file "store-{{ version }}.tar.gz"; }
    files { "store.properties" template="store.properties" on-change="restart"; }
    config file="store.properties" format="properties"
    process { command "{{ software }}/bin/store"; stop signal="TERM" within="30s"; }
    RULES
}"#;
const TEMPLATE: &str = "{% if mode %}mode={{ mode }}\n{% endif %}{% if protocol %}protocol={{ protocol }}\n{% endif %}\
                        size={{ size }}\n";

/// The modules of this repository, and a store with these rules.
fn modules(rules: &str) -> Texts {
    let mut texts = Texts::shipped_modules();
    texts.0.insert("modules/store.kdl".to_owned(), STORE.replace("RULES", rules).into_bytes());
    texts.0.insert("modules/store/store.properties".to_owned(), TEMPLATE.into());
    texts
}

fn step(condition: &str) -> Texts {
    modules(&format!(
        r#"upgrade {{ step "rule" same-version=#true if="{condition}" says="it holds" help="its help"; }}"#
    ))
}

/// A sandbox host, and a simulated one that gets the same.
struct Site {
    folder: tempfile::TempDir,
    modules: Texts,
    applied: Platform,
}

/// One role on one host.
fn declare(folder: &Path, modules: &Texts, module: &str, version: &str, role: &str) -> Platform {
    let secret = if role.contains("secret=") { r#"secret "token" "token.txt" from="file""# } else { "" };
    let jdk = if module == "store" { "" } else { r#"jdk "17.0.9";"# };
    let cluster = format!(
        r#"cluster "earlier" {{ supervisor "supervisord"; }}
        versions {{ supervisord "4.3.0"; {jdk} {module} "{version}"; }}
        hosts {{ node1 address="127.0.0.1" transport="local" prefix="{}/node1"; }}
        {secret}
        roles {{ {module} on="node1" {{ {role} }}; }}"#,
        folder.display()
    );
    if secret.is_empty() {
        return platform_of(modules, &cluster);
    }
    let mut texts = modules.clone();
    texts.0.insert("cluster.kdl".to_owned(), cluster.into_bytes());
    let (loaded, mistakes) = config::load(&texts, "cluster.kdl", "modules", &mut Sources::new());
    let loaded = loaded.unwrap_or_else(|| panic!("{mistakes:#?}"));
    let mut lock = Lock::default();
    for (module, spec) in &loaded.cluster.versions {
        let (name, version) = (format!("{module}-{}", spec.version.value), spec.version.value.clone());
        let bundle = Bundle { bundle: Digest::of(name.as_bytes()), name: name.clone(), size: 1, into: String::new() };
        let locked = Locked { source: name, files: vec![], bundle: Some(bundle), ..Locked::default() };
        lock.artifacts.insert(LockKey::new(module.clone(), None, version), locked);
    }
    let secrets = IndexMap::from([("token".to_owned(), Secret::new("earlier", "token", VALUE))]);
    let (platform, mistakes) = desired::expand(&loaded, &lock, Digest::of(b"lock"), &secrets);
    platform.unwrap_or_else(|| panic!("{mistakes:#?}"))
}

impl Site {
    /// Writes the generation of a role, and starts nothing.
    async fn with(modules: Texts, module: &str, version: &str, role: &str) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let applied = declare(folder.path(), &modules, module, version, role);
        let host = Arc::new(applied.hosts.values().next().expect("a host").clone());
        let instance = Arc::new(applied.declared.values().next().expect("an instance").clone());
        let no_bundles = |_: &Bundle| Err("nothing is installed".to_owned());
        let machine = RemoteHost::new(host.name.clone(), Arc::new(Local), Arc::new(no_bundles));
        for op in [
            Op::Prepare { host: host.clone(), instances: vec![instance.clone()], debris: Vec::new() },
            Op::Render { host: host.clone(), instance: instance.clone() },
            Op::Switch { host, to: instance.content_generation, instance },
        ] {
            machine.run(&op).await.expect("done");
        }
        Self { folder, modules, applied }
    }

    fn declare(&self, version: &str, role: &str) -> Platform {
        let module = &self.applied.declared.values().next().expect("an instance").module;
        declare(self.folder.path(), &self.modules, module.name.as_str(), version, role)
    }

    /// Observes the sandbox host. The secret is not in its answer, and the observation goes through a snapshot.
    fn observe(&self, platform: &Platform) -> Inventory {
        let host = platform.hosts.values().next().expect("a host");
        let instances: Vec<_> = platform.declared.values().cloned().map(Arc::new).collect();
        let script = self.folder.path().join("observe.sh");
        std::fs::write(&script, inventory::request(host, &instances, false).expect("a script")).expect("written");
        let answer = std::process::Command::new("sh").arg(script).output().expect("sh").stdout;
        let words: String = String::from_utf8_lossy(&answer).split_whitespace().collect();
        assert!(!words.contains(VALUE) && !words.contains(&data_encoding::HEXLOWER.encode(VALUE.as_bytes())));
        let seen = Observation::Seen(inventory::parse(&answer, host, &instances).expect("an answer"));
        let inventory = Inventory { hosts: BTreeMap::from([(host.name.clone(), seen)]), ..Inventory::default() };
        let snapshot = Snapshot::new(Name::new("earlier").expect("a name"), BTreeMap::new(), inventory).to_json();
        Snapshot::from_json(&snapshot).expect("a snapshot").inventory
    }

    /// The refusals of the module's rules, which are the same on both hosts.
    fn refusals(&self, version: &str, role: &str) -> Vec<String> {
        let platform = self.declare(version, role);
        let simulated = SimCluster::new(&self.applied, Behaviour::default(), 1);
        simulated.converge(&self.applied);
        let refusals = of_modules(&planned(&platform, &self.observe(&platform)));
        assert_eq!(of_modules(&planned(&platform, &simulated.inventory(&platform))), refusals);
        refusals
    }
}

fn planned(platform: &Platform, inventory: &Inventory) -> Plan {
    plan(&PlanInput { platform, inventory, options: &PlanOptions::default() }).0
}

fn of_modules(plan: &Plan) -> Vec<String> {
    let refusals = plan.refusals.iter().filter(|refusal| refusal.name.as_str().contains('.'));
    refusals.map(|refusal| format!("{}: {} ({})", refusal.name, refusal.message, refusal.help)).collect()
}

const HOLDS: [&str; 1] = ["store.rule: store@node1: it holds (its help)"];

#[tokio::test]
async fn a_secret_in_the_configuration_of_kafka_neither_refuses_a_change_nor_switches_a_rule_off() {
    let site = Site::with(modules(""), "kafka", "4.4.0", WITH_SECRET).await;
    assert_eq!(site.refusals("4.4.0", &format!("num-partitions 6; {WITH_SECRET}")), [""; 0]);
    assert_eq!(site.refusals("4.4.0", "num-partitions 6;"), [""; 0]);
    let site = Site::with(modules(""), "kafka", "3.9.2", &format!("metadata \"kraft\"; {WITH_SECRET}")).await;
    let mut cluster = site.declare("3.9.2", &format!("metadata \"kraft\"; num-partitions 6; {WITH_SECRET}"));
    let inventory = site.observe(&cluster);
    for broker in cluster.declared.values_mut() {
        broker.context = broker.context.with(&serde_json::json!({ "metadata": "zookeeper" }));
    }
    let refusals = of_modules(&planned(&cluster, &inventory));
    assert!(refusals.iter().any(|refusal| refusal.contains("its topics is with controllers")), "{refusals:#?}");
}

#[tokio::test]
async fn a_rule_reads_the_same_with_a_secret_without_one_and_when_one_comes_or_goes() {
    let condition = "earlier['store.properties'].mode | default('') == 'old' and 'mode=old' in was['store.properties'] \
                     and 'zone' in earlier['store.properties'] and 'protocol' not in earlier['store.properties']";
    let (plain, secret) = (r#"config { zone "a"; }"#, r#"config { zone secret="token"; }"#);
    for before in [plain, secret] {
        let site = Site::with(step(condition), "store", "1.0.0", &format!("mode \"old\"; {before}")).await;
        for now in [plain, secret] {
            assert_eq!(site.refusals("1.0.0", now), HOLDS, "from {before} to {now}");
        }
        // The file stays the same.
        assert_eq!(site.refusals("1.0.1", &format!("mode \"old\"; {before}")), HOLDS, "{before}");
    }
}

#[tokio::test]
async fn a_secret_under_a_key_of_the_template_stays_on_the_host_and_a_rule_that_reads_it_refuses() {
    let rule = step("earlier['store.properties'].mode | default('') == 'old'");
    let site = Site::with(rule, "store", "1.0.0", r#"config { mode secret="token"; }"#).await;
    let expected = "store.rule: store@node1: the rule store.rule can't be evaluated: `mode` in store.properties may be a \
                    secret, and is not read (look at the setting on the host, and waive this rule if the change is safe)";
    assert_eq!(site.refusals("1.0.0", "mode \"new\";"), [expected]);
}

#[tokio::test]
async fn rules_refuse_when_a_file_with_a_secret_was_edited() {
    let rules = r#"upgrade { step "rule" same-version=#true if="was['store.properties'] | default('') == 'x'" says="-"; }
        rolling { max-unavailable 1; no-return "false" files="earlier['store.properties'] | default({}) | length == 9"; }"#;
    let site = Site::with(modules(rules), "store", "1.0.0", WITH_SECRET).await;
    let file = site.folder.path().join("node1/conf/store/current/store.properties");
    std::fs::write(file, format!("mode={VALUE}\nsize=1\n")).expect("edited");
    let platform = site.declare("1.0.0", "size 2;");
    let expected = |rule: &str| {
        format!(
            "{rule}: store@node1: the rule {rule} can't be evaluated: store.properties was edited on the host, and is \
             not read (apply the files that were applied last, which undoes the edit; then make this change)"
        )
    };
    let refusals = of_modules(&planned(&platform, &site.observe(&platform)));
    assert_eq!(refusals, ["store.no-return", "store.rule"].map(expected));
}

#[tokio::test]
async fn a_rule_reads_a_file_that_only_an_earlier_phase_changes() {
    let rules = r#"upgrade { step "rule" if="earlier['store.properties'].size == '1'" says="it holds" help="its help"; }
        phases when="version_below(from, to)" {
            phase "binaries" { set protocol="{{ from }}"; }
            phase "protocol" no-return=#true
        }"#;
    for role in ["size 1;", WITH_SECRET] {
        let site = Site::with(modules(rules), "store", "1.0.0", role).await;
        let platform = site.declare("2.0.0", role);
        assert_eq!(planned(&platform, &site.observe(&platform)).later.len(), 1);
        assert_eq!(site.refusals("2.0.0", role), HOLDS, "{role}");
    }
}
