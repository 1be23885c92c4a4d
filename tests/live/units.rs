//! Software in the layout of its vendor's package, run by units of systemd, is adopted: `fixtures/packaged` installs it.

use crate::lab::{in_one_line, until};
use crate::load::{Load, Watched};
use crate::look;
use crate::systemd::Booted;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::Duration;

const HOSTS: &str = r#"
cluster "{cluster}" {
    supervisor "systemd"
    ssh user="ops" sudo=#true identity="FOLDER/id_ed25519" known-hosts="FOLDER/known_hosts"
}
rollout { canary 1 soak="1s"; batch 1; on-failure "rollback"; }
hosts { "node[1-3]" address="NETWORK.1.[1-3]"; }
"#;

/// Six Java processes start at once on two processors.
const START: Duration = Duration::from_mins(10);

/// A service as its package runs it.
struct Packaged {
    role: &'static str,
    unit: &'static str,
    /// `USER:GROUP` of its process and its data.
    account: &'static str,
}

const KAFKA: Packaged = Packaged { role: "kafka", unit: "confluent-kafka.service", account: "cp-kafka:confluent" };
const SEARCH: Packaged = Packaged { role: "opensearch", unit: "opensearch.service", account: "opensearch:opensearch" };
const REDIS: Packaged = Packaged { role: "redis", unit: "cache.service", account: "cache:stores" };

/// Settings that name a folder of es_cluster afterwards. The data folders are links to the old ones.
const MOVED: &[&str] = &["log.dirs", "path.data", "path.home", "path.logs", "node.pidfile"];

/// Settings that are written in another way afterwards, with the same effect.
const REWRITTEN: &[&str] = &[
    // `log.retention.ms` overrules it, before and after.
    "log.retention.hours",
    // In another order; `advertised.listeners` is compared.
    "listeners",
    // Without it, brokers use the listener PLAINTEXT, too.
    "inter.broker.listener.name",
    // Only the first start of a cluster reads it.
    "cluster.initial_cluster_manager_nodes",
    // They name the port that was the default, or the first one of the default range.
    "discovery.seed_hosts",
    "http.port",
    "transport.port",
];

impl Packaged {
    /// Installs it on all hosts from bundles of the lock, such as `kafka-3.9.2`.
    fn install(&self, booted: &Booted, bundles: &[&str]) {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("fixtures/packaged/{}.sh", self.role));
        for host in 1..=3 {
            for bundle in bundles {
                let (software, _) = bundle.split_once('-').expect("a name and a version");
                booted.copy(host, &booted.lab.bundle(bundle), &format!("/opt/{software}.tar"));
            }
            booted.copy(host, &script, "/opt/install.sh");
            let install =
                format!("sh /opt/install.sh {} {host} && rm /opt/*.tar && echo installed", booted.lab.network);
            let said = booted.inside(host, &install);
            assert!(said.contains("installed"), "{said}");
        }
    }

    fn on_each_host(&self, booted: &Booted, script: &str) -> Vec<String> {
        let script = script.replace("UNIT", self.unit).replace("ROLE", self.role);
        (1..=3).map(|host| booted.inside(host, &script).trim().to_owned()).collect()
    }

    fn pids_of_unit(&self, booted: &Booted) -> Vec<String> {
        self.on_each_host(booted, "systemctl show --value -p MainPID UNIT")
    }

    /// An adoption fails at its canary, whose unit then runs again as it was. The other hosts are not touched.
    fn goes_back(&self, booted: &Booted, working: &str, broken: &str) {
        let describe = "systemctl is-active UNIT; systemctl is-enabled UNIT; systemctl cat UNIT";
        let (units, pids) = (self.on_each_host(booted, describe), self.pids_of_unit(booted));
        booted.lab.edit(working, broken);
        let failed = booted.lab.esapply(&["--only", self.role]).expect(4).text();
        let words = in_one_line(&failed);
        assert!(words.contains(&format!("rolled back to its unit {} and is healthy again", self.unit)), "{failed}");
        assert_eq!(self.on_each_host(booted, describe), units);
        let restarted = self.pids_of_unit(booted).into_iter().zip(pids).filter(|(now, before)| now != before);
        assert_eq!(restarted.count(), 1, "only the canary was touched");
        let held = booted.lab.esplan(&["--only", self.role]).expect(0).stdout;
        assert!(held.contains("held, rolled back") && !held.contains("mask "), "{held}");
        booted.lab.edit(broken, working);
    }

    /// Its unit can't start, and es_cluster runs it with the user and the group that it had.
    fn is_adopted(&self, booted: &Booted) {
        for said in self.on_each_host(booted, "systemctl restart UNIT") {
            assert!(said.contains("is masked"), "{said}");
        }
        let process = "stat -c %U:%G /proc/$(sed -n s/^pid=//p /opt/es_cluster/run/ROLE.proc)";
        assert_eq!(self.on_each_host(booted, process), [self.account; 3]);
        let owners = "find /var/lib/ROLE -printf '%u:%g\\n' 2>/dev/null | sort -u; readlink /opt/es_cluster/data/ROLE";
        let in_place = format!("{}\n/var/lib/{}", self.account, self.role);
        assert_eq!(self.on_each_host(booted, owners), [in_place.as_str(); 3]);
    }
}

/// Locks software for the hosts' own installation. The cluster file is gone afterwards; `hosts.kdl` has the hosts.
fn fetch(booted: &Booted, software: &str) {
    let (file, hosts) = (booted.lab.controller.join("cluster.kdl"), booted.lab.controller.join("hosts.kdl"));
    fs::copy(&file, &hosts).expect("hosts.kdl");
    fs::write(&file, fs::read_to_string(&hosts).expect("hosts.kdl") + software).expect("cluster.kdl");
    booted.lab.esplan(&["lock"]).expect(0);
    fs::remove_file(file).expect("cluster.kdl");
}

/// `esplan adopt` and `esplan lock`. Returns the plan.
fn adopt(booted: &Booted) -> String {
    fs::remove_file(booted.lab.controller.join("cluster.lock")).expect("the lock of the installation");
    booted.lab.esplan(&["adopt", "hosts.kdl", "--out", "cluster.kdl"]).expect(0);
    println!("{}", fs::read_to_string(booted.lab.controller.join("cluster.kdl")).expect("cluster.kdl"));
    booted.lab.esplan(&["lock"]).expect(0);
    let plan = booted.lab.esplan(&[]).expect(0).stdout;
    println!("{plan}");
    plan
}

/// All settings of each broker and node, with their defaults, as the services report them.
fn effective_settings(booted: &Booted) -> BTreeMap<(String, String), String> {
    let mut settings = BTreeMap::new();
    for host in 1..=3 {
        let address = booted.lab.address(host);
        let describe = format!(
            "java -XX:TieredStopAtLevel=1 -cp '/usr/share/java/kafka/*' kafka.admin.ConfigCommand \
             --bootstrap-server {address}:9092 --describe --all --broker {host}"
        );
        let described = booted.inside(host, &describe);
        let of_broker = described.lines().filter_map(|line| line.trim().split_once(" sensitive=")?.0.split_once('='));
        settings
            .extend(of_broker.map(|(key, value)| ((key.to_owned(), format!("kafka@node{host}")), value.to_owned())));
        let answer = look::json(&address, 9200, "/_cluster/settings?include_defaults=true&flat_settings=true");
        for source in ["defaults", "persistent", "transient"] {
            for (key, value) in answer[source].as_object().expect(source) {
                settings.insert((key.clone(), format!("opensearch@node{host}")), value.to_string());
            }
        }
        for (key, value) in [("log.retention.ms", "604800000"), ("indices.query.bool.max_clause_count", "\"2048\"")] {
            let is_reported = |((name, instance), reported): (&(String, String), &String)| {
                name == key && instance.ends_with(&host.to_string()) && reported == value
            };
            assert!(settings.iter().any(is_reported), "node{host} does not report {key}={value}: {described}");
        }
    }
    settings
}

#[test]
#[ignore = "six Java processes on three hosts that boot"]
fn kafka_and_opensearch_from_packages_are_adopted_under_a_writer() {
    let booted = Booted::with("packaged", HOSTS);
    let versions = "versions { jdk \"17.0.9\"; kafka \"3.9.2\"; opensearch \"2.19.4\"; }\n";
    fetch(
        &booted,
        &format!(
            "{versions}roles {{ kafka on=\"node[1-3]\" {{ metadata \"kraft\"; }}; opensearch on=\"node[1-3]\"; }}"
        ),
    );
    KAFKA.install(&booted, &["kafka-3.9.2", "jdk-17.0.9"]);
    SEARCH.install(&booted, &["opensearch-2.19.4", "jdk-17.0.9"]);
    KAFKA.on_each_host(&booted, "systemctl start UNIT");
    SEARCH.on_each_host(&booted, "systemctl start UNIT");
    until("three brokers and three nodes", START, || {
        let health =
            look::http("GET", &booted.lab.address(1), 9200, "/_cluster/health?wait_for_nodes=3&timeout=1s", None);
        let has_started = "grep -c 'Kafka Server started' /var/log/kafka/server.log";
        health.is_some_and(|(status, _)| status == 200)
            && !KAFKA.on_each_host(&booted, has_started).contains(&"0".to_owned())
    });
    let watched = [
        Watched { service: "kafka", role: "kafka", port: 9092, ask: "", hosts: 1..=3 },
        Watched { service: "elasticsearch", role: "opensearch", port: 9200, ask: "/", hosts: 1..=3 },
    ];
    let load = Load::light(&booted.lab, 1..=3, &watched);
    let before = effective_settings(&booted);

    let plan = adopt(&booted);
    for service in [KAFKA, SEARCH] {
        assert!(plan.contains(&format!("{} is stopped and masked", service.unit)), "{plan}");
    }
    KAFKA.goes_back(&booted, "MaxGCPauseMillis=77", "MaxGCPauseMillis=soon");
    SEARCH.goes_back(&booted, "MaxGCPauseMillis=88", "MaxGCPauseMillis=soon");
    booted.lab.esapply(&[]).expect(0);
    load.finish();
    booted.is_clean();
    KAFKA.is_adopted(&booted);
    SEARCH.is_adopted(&booted);

    keeps_its_settings(&booted, &before);
}

/// Each effective setting is the same, or has the same effect.
fn keeps_its_settings(booted: &Booted, before: &BTreeMap<(String, String), String>) {
    let after = effective_settings(booted);
    let may_differ = |key: &str| MOVED.contains(&key) || REWRITTEN.contains(&key);
    let settings: BTreeSet<_> = before.keys().chain(after.keys()).collect();
    let differing: Vec<_> =
        settings.iter().copied().filter(|setting| before.get(setting) != after.get(setting)).collect();
    println!("{} of {} effective settings differ:", differing.len(), settings.len());
    for setting in &differing {
        println!("  {} of {}: {:?} -> {:?}", setting.0, setting.1, before.get(setting), after.get(setting));
    }
    let changed: Vec<_> = differing.iter().filter(|(key, _)| !may_differ(key)).collect();
    assert!(changed.is_empty(), "{changed:?}");
}

#[test]
#[ignore = "boots three hosts"]
fn a_unit_is_stopped_cleanly_and_stays_masked() {
    let booted = Booted::with("unit", HOSTS);
    fetch(&booted, "versions { redis \"6.2.14\"; }\nroles { redis on=\"node[1-3]\"; }");
    REDIS.install(&booted, &["redis-6.2.14"]);
    REDIS.on_each_host(&booted, "systemctl start UNIT");
    let ask = |host: u8, command: &str| look::tcp(&booted.lab.address(host), 6379, &format!("{command}\r\nQUIT\r\n"));
    for host in 1..=3 {
        until("a stored key", START, || ask(host, "SET kept unsaved").is_some_and(|said| said.starts_with("+OK")));
    }
    adopt(&booted);
    refuses_to_stop_a_dependent_unit(&booted);
    REDIS.goes_back(&booted, "rdb-key-save-delay", "no-such-directive");
    booted.lab.esapply(&[]).expect(0);
    booted.is_clean();
    REDIS.is_adopted(&booted);
    for host in 1..=3 {
        assert!(
            ask(host, "GET kept").is_some_and(|said| said.contains("unsaved")),
            "node{host} was killed in its stop"
        );
    }
    booted.comes_back(1);

    // Another tool puts the unit back.
    let pid = booted.pid(2);
    booted
        .inside(2, "cd /etc/systemd/system; mv cache.service.before-es_cluster cache.service; systemctl daemon-reload");
    assert!(
        booted.lab.esplan(&["--detailed-exitcode"]).expect(2).stdout.contains("cache.service is stopped and masked")
    );
    booted.lab.esapply(&["--lock-timeout", "1m"]).expect(0);
    assert_eq!(booted.pid(2), pid, "masking it again restarts nothing");
    REDIS.is_adopted(&booted);
}

fn refuses_to_stop_a_dependent_unit(booted: &Booted) {
    booted.inside(2, "systemd-run --unit=shop --property=Requires=cache.service sleep infinity");
    let refused = booted.lab.esplan(&[]).expect(7).text();
    assert!(refused.contains("shop.service would stop together with cache.service"), "{refused}");
    booted.inside(2, "systemctl stop shop.service");
}
